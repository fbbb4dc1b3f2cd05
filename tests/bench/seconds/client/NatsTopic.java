// SPDX-License-Identifier: GPL-2.0-only
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A stream of NATS JetStream, with a subject for each partition. The time replaces the first bytes of a value. */
final class NatsTopic implements Topic {
    static final String SCHEME = "nats://";
    /** A batch is as large as a request of Kafka's producer can be, and as many wait for their answers or in the buffer. */
    private static final int BATCH_RECORDS = 1000, IN_FLIGHT = 5, BUFFER_RECORDS = 32 << 10, LINGER_MS = 1;
    private static final int PULL_RECORDS = 5000;
    private static final Pattern LEADER = Pattern.compile("\"leader\":\"(\\d+)\""), MESSAGES = Pattern.compile("\"messages\":(\\d+)"),
                                 BATCH = Pattern.compile("\"batch\":\"([^\"]+)\"");

    private final URI server;
    private final String name;
    private final int subjects;

    NatsTopic(Options options) {
        server = URI.create(options.text("server"));
        name = options.text("topic");
        subjects = options.count("partitions");
    }

    private String ask(String verb, String request) throws IOException {
        try (NatsLink link = new NatsLink(server.getHost(), server.getPort())) {
            return link.ask(verb + "." + name, request);
        }
    }

    /** Clients go to the stream's leader, as Kafka's do. Each server is named after its port. */
    private NatsLink connect() throws IOException {
        Matcher leader = LEADER.matcher(ask("STREAM.INFO", ""));

        return new NatsLink(server.getHost(), leader.find() ? Integer.parseInt(leader.group(1)) : server.getPort());
    }

    @Override
    public void create(Options options) throws IOException {
        ask("STREAM.CREATE", """
            {"name": "%s", "subjects": ["%s.*"], "storage": "file", "num_replicas": %s, "allow_atomic": true, "allow_batched": true}"""
            .formatted(name, name, options.count("replicas")));
    }

    @Override
    public void delete() throws IOException {
        ask("STREAM.DELETE", "");
    }

    @Override
    public long records() throws IOException {
        return Long.parseLong(MESSAGES.matcher(ask("STREAM.INFO", "")).results().findFirst().get().group(1));
    }

    @Override
    public Writer writer(Options options, Answers answers) throws IOException {
        return new Batches(connect(), options.count("durable") > 0, answers);
    }

    @Override
    public Reader reader(boolean fromStart) throws IOException {
        NatsLink link = connect();
        String next = "CONSUMER.MSG.NEXT." + name + ".c", pull = Integer.toString(PULL_RECORDS);

        link.ask("CONSUMER.DURABLE.CREATE." + name + ".c", """
            {"stream_name": "%s", "config": {"durable_name": "c", "deliver_policy": "%s", "ack_policy": "none",
             "mem_storage": true, "num_replicas": 1}}""".formatted(name, fromStart ? "all" : "new"));
        // The second pull is served while the next one is on its way.
        link.tell(next, pull);
        link.tell(next, pull);
        return new Reader() {
            private long received;

            public void poll(LongConsumer dues) throws IOException {
                ByteBuffer value = link.receive();

                if (value == null)
                    return;
                if (!value.hasRemaining())
                    throw new IOException("NATS has ended a pull");
                dues.accept(value.getLong());
                if (++received % PULL_RECORDS == 0)
                    link.tell(next, pull);
            }

            public void close() throws IOException {
                link.close();
            }
        };
    }

    private record Message(long due, byte[] value) { }

    /** A server that syncs gets atomic batches, whose records share their flushes. Any other gets fast batches. */
    private final class Batches implements Writer {
        private final BlockingQueue<Message> buffer = new ArrayBlockingQueue<>(BUFFER_RECORDS);
        private final Map<String, List<Message>> unanswered = new ConcurrentHashMap<>();
        private final Semaphore room = new Semaphore(IN_FLIGHT);
        private final NatsLink link;
        private final boolean atomic;
        private final Answers answers;
        private final Task sender, receiver;
        private volatile double bytes;

        Batches(NatsLink link, boolean atomic, Answers answers) {
            this.link = link;
            this.atomic = atomic;
            this.answers = answers;
            sender = new Task(this::sendAll, failure -> answers.answered(0, failure));
            receiver = new Task(this::receiveAll, failure -> answers.answered(0, failure));
        }

        private void sendAll() throws Exception {
            for (long number = 0;; number++) {
                List<Message> batch = new ArrayList<>(List.of(buffer.take()));
                String id = link.inbox + "-" + number;

                unanswered.put(id, batch);
                if (buffer.size() < BATCH_RECORDS)
                    Thread.sleep(LINGER_MS);
                room.acquire();
                synchronized (link.out) {
                    buffer.drainTo(batch, BATCH_RECORDS - 1);
                    // This shows the whole batch to the receiver's thread.
                    unanswered.put(id, batch);
                    for (int n = 1; n <= batch.size(); n++)
                        write(batch.get(n - 1), id, n, n == batch.size());
                    link.out.flush();
                }
                bytes += batch.size() * batch.get(0).value.length;
            }
        }

        private void write(Message message, String id, int n, boolean last) throws IOException {
            String subject = name + "." + ThreadLocalRandom.current().nextInt(subjects);
            int length = message.value.length;

            if (atomic) {
                String headers = "NATS/1.0\r\nNats-Batch-Id:" + id + "\r\nNats-Batch-Sequence:" + n +
                                 (last ? "\r\nNats-Batch-Commit:1\r\n\r\n" : "\r\n\r\n");

                link.write("HPUB " + subject + (last ? " " + link.inbox + ".a " : " ") + headers.length() + " " +
                           (headers.length() + length) + "\r\n" + headers);
            } else {
                // The reply's subject has the batch, its flow, what a gap does, the number, and start, append or commit.
                link.write("PUB " + subject + " " + link.inbox + "." + id + "." + BATCH_RECORDS + ".fail." + n + "." +
                           (last ? 2 : n == 1 ? 0 : 1) + ".$FI " + length + "\r\n");
            }
            link.out.writeLong(message.due);
            link.out.write(message.value, Long.BYTES, length - Long.BYTES);
            link.write("\r\n");
        }

        /** The answers that name no batch control the flow, which IN_FLIGHT does here. */
        private void receiveAll() throws IOException {
            for (;;) {
                ByteBuffer answer = link.receive();
                Matcher id = BATCH.matcher(answer == null ? "" : NatsLink.text(answer));

                if (id.find()) {
                    room.release();
                    unanswered.remove(id.group(1)).forEach(message -> answers.answered(message.due, null));
                }
            }
        }

        public void send(long due, byte[] value) throws InterruptedException {
            buffer.put(new Message(due, value));
        }

        public double bytes() {
            return bytes;
        }

        public void close() throws Exception {
            Exception closed = new IOException("the connection was closed");

            link.close();
            sender.end();
            receiver.end();
            unanswered.values().forEach(batch -> batch.forEach(message -> answers.answered(message.due, closed)));
            buffer.forEach(message -> answers.answered(message.due, closed));
        }
    }
}
