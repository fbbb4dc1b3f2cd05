// SPDX-License-Identifier: GPL-2.0-only
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A topic of kbroker or Kafka, through Kafka's client. A key has eight random bytes behind the time. */
final class KafkaTopic implements Topic {
    private static final int KEY_BYTES = 16;

    private final Map<String, Object> common = new HashMap<>();
    private final List<TopicPartition> partitions;
    private final String name;

    KafkaTopic(Options options) {
        name = options.text("topic");
        partitions = IntStream.range(0, options.count("partitions")).mapToObj(n -> new TopicPartition(name, n)).toList();
        // The kernel sizes the buffers.
        common.putAll(Map.of("bootstrap.servers", options.text("server"), "send.buffer.bytes", -1, "receive.buffer.bytes", -1,
                             "enable.metrics.push", false));
        if (!options.text("trust").isEmpty())
            common.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM",
                                 "ssl.truststore.location", options.text("trust")));
    }

    private Map<String, Object> configs(Map<String, ?> more) {
        Map<String, Object> configs = new HashMap<>(common);

        configs.putAll(more);
        return configs;
    }

    private KafkaProducer<byte[], byte[]> producer(Map<String, String> more) {
        return new KafkaProducer<>(configs(more), new ByteArraySerializer(), new ByteArraySerializer());
    }

    private static byte[] key(long due) {
        return ByteBuffer.allocate(KEY_BYTES).putLong(due).putLong(ThreadLocalRandom.current().nextLong()).array();
    }

    @Override
    public void create(Options options) throws Exception {
        NewTopic topic = new NewTopic(name, partitions.size(), (short) options.count("replicas")).configs(options.configs());
        List<Future<?>> answers = new ArrayList<>();

        try (Admin admin = Admin.create(common)) {
            admin.createTopics(List.of(topic)).all().get();
        }
        // A producer that came before the brokers know the topic would have it created.
        records();
        try (var producer = producer(Map.of())) {
            for (TopicPartition partition : partitions)
                answers.add(producer.send(new ProducerRecord<>(name, partition.partition(), key(0), new byte[0])));
        }
        for (Future<?> answer : answers)
            answer.get();
    }

    @Override
    public void delete() throws Exception {
        try (Admin admin = Admin.create(common)) {
            admin.deleteTopics(List.of(name)).all().get();
        }
    }

    @Override
    public long records() throws Exception {
        var ends = partitions.stream().collect(Collectors.toMap(partition -> partition, partition -> OffsetSpec.latest()));
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_S);

        try (Admin admin = Admin.create(common)) {
            for (;; Thread.sleep(20)) {
                try {
                    return admin.listOffsets(ends).all().get().values().stream().mapToLong(found -> found.offset()).sum();
                } catch (ExecutionException e) {
                    if (!(e.getCause() instanceof RetriableException) || System.nanoTime() > end)
                        throw e;
                }
            }
        }
    }

    @Override
    public Writer writer(Options options, Answers answers) {
        var producer = producer(options.configs());
        Metric sent = producer.metrics().values().stream().filter(metric -> metric.metricName().group().equals("producer-metrics") &&
                                                                  metric.metricName().name().equals("outgoing-byte-total")).findAny().get();

        producer.partitionsFor(name);
        return new Writer() {
            public void send(long due, byte[] value) {
                producer.send(new ProducerRecord<>(name, key(due), value), (where, failure) -> answers.answered(due, failure));
            }

            public double bytes() {
                return (Double) sent.metricValue();
            }

            public void close() {
                producer.close(Duration.ZERO);
            }
        };
    }

    @Override
    public Reader reader(boolean fromStart) {
        var consumer = new KafkaConsumer<>(configs(Map.of("max.poll.records", 5000)), new ByteArrayDeserializer(),
                                           new ByteArrayDeserializer());

        consumer.assign(partitions);
        (fromStart ? consumer.beginningOffsets(partitions) : consumer.endOffsets(partitions)).forEach(consumer::seek);
        return new Reader() {
            public void poll(LongConsumer dues) {
                consumer.poll(Duration.ofMillis(50)).forEach(record -> dues.accept(ByteBuffer.wrap(record.key()).getLong()));
            }

            public void close() {
                consumer.close(CloseOptions.timeout(Duration.ZERO));
            }
        };
    }
}
