// SPDX-License-Identifier: GPL-2.0-only
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.atomic.LongAdder;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's own producers at full speed, for clients.py. One JVM makes all runs, so that it is warm.
 *
 * A line of input starts a run: ADDRESS TOPIC LEAD_IN_MS DURATION_MS MAX_BYTES. The output is
 * "begin" and "end" around the measured time, and then a line of JSON. A failure ends the program.
 */
public class Client {
    private static final int PRODUCERS = 4, KEY_BYTES = 16, VALUE_BYTES = 1024;

    private final LongAdder acknowledged = new LongAdder();
    private volatile boolean closing;

    private record Moment(long ns, long records, long ownNs) { }

    private static void fail(Throwable failure) {
        failure.printStackTrace();
        System.exit(1);
    }

    private void produce(String address, String topic) {
        // The kernel sizes the socket's buffer. The defaults include acks=all and idempotence.
        Map<String, Object> configs = new HashMap<>(Map.of(
            "bootstrap.servers", address, "send.buffer.bytes", -1, "enable.metrics.push", false,
            "linger.ms", 1, "batch.size", 128 << 10));
        var serializer = new ByteArraySerializer();
        var producer = new KafkaProducer<>(configs, serializer, serializer);
        byte[] value = new byte[VALUE_BYTES];
        Random random = new Random();

        random.nextBytes(value);
        while (!closing) {
            byte[] key = ByteBuffer.allocate(KEY_BYTES).putLong(random.nextLong()).array();

            producer.send(new ProducerRecord<>(topic, key, value), (where, failure) -> {
                if (failure == null)
                    acknowledged.increment();
                else if (!closing)
                    fail(failure);
            });
        }
        producer.close(Duration.ZERO);
    }

    /** Waits for that time or so many bytes, and in any case for one more record. */
    private Moment mark(String word, long ms, long bytes) throws InterruptedException {
        long end = System.nanoTime() + ms * 1_000_000, before = acknowledged.sum(), more;

        do {
            Thread.sleep(10);
            more = acknowledged.sum() - before;
        } while (more == 0 || (System.nanoTime() < end && more * VALUE_BYTES < bytes));
        System.out.println(word);
        return new Moment(System.nanoTime(), acknowledged.sum(),
                          ProcessHandle.current().info().totalCpuDuration().get().toNanos());
    }

    private void run(String address, String topic, long leadInMs, long ms, long bytes)
            throws InterruptedException {
        List<Thread> threads = new ArrayList<>();

        // No collection is left over from the run before.
        System.gc();
        for (int i = 0; i < PRODUCERS; i++)
            threads.add(new Thread(() -> produce(address, topic)));
        threads.forEach(Thread::start);
        Moment first = mark("begin", leadInMs, bytes / 5), last = mark("end", ms, bytes);
        double records = last.records - first.records, seconds = (last.ns - first.ns) / 1e9;

        closing = true;
        for (Thread thread : threads)
            thread.join();
        System.out.printf(
            "{\"records_per_second\": %s, \"seconds\": %s, \"own_us_per_record\": %s}%n",
            records / seconds, seconds, (last.ownNs - first.ownNs) / 1e3 / records);
    }

    public static void main(String[] arguments) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> fail(failure));
        for (Scanner in = new Scanner(System.in); in.hasNext();)
            new Client().run(in.next(), in.next(), in.nextLong(), in.nextLong(), in.nextLong());
    }
}
