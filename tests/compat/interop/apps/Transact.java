// SPDX-License-Identifier: GPL-2.0-only
// Transact BOOTSTRAP NAME: Kafka's Java producer writes transactions to topic NAME, with that transactional
// id. Each line of the output is "WHAT: RESULT". After "restart" it waits for a line of input.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.coordinator.transaction.TransactionLog;
import org.apache.kafka.coordinator.transaction.TransactionMetadata;
import org.apache.kafka.server.common.TransactionVersion;

public class Transact {
    static final int PARTITIONS = 3;
    static String bootstrap, name;
    static Admin admin;

    static Producer<String, String> producer(int timeoutMs) {
        Producer<String, String> producer = new KafkaProducer<>(
            Map.of("bootstrap.servers", bootstrap, "transactional.id", name, "transaction.timeout.ms", timeoutMs),
            new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    static TransactionDescription describe() throws Exception {
        return admin.describeTransactions(List.of(name)).description(name).get();
    }

    // one record for each partition
    static void write(Producer<String, String> producer, String value) {
        for (int partition = 0; partition < PARTITIONS; partition++)
            producer.send(new ProducerRecord<>(name, partition, null, value));
    }

    static void begin(Producer<String, String> producer, String value) {
        producer.beginTransaction();
        write(producer, value);
        producer.flush();
    }

    static void waitForAbort() throws Exception {
        while (!describe().state().toString().equals("CompleteAbort"))
            Thread.sleep(200);
    }

    static String failure(Runnable call) {
        try {
            call.run();
            return "none";
        } catch (Exception error) {
            Throwable cause = error;
            while (cause.getCause() != null)
                cause = cause.getCause();
            return cause.getClass().getSimpleName();
        }
    }

    // all committed records of a topic
    static List<ConsumerRecord<byte[], byte[]>> read(String topic) {
        List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
        try (Consumer<byte[], byte[]> consumer = new KafkaConsumer<>(
                 Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed", "auto.offset.reset", "earliest"),
                 new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
            Map<TopicPartition, Long> ends = consumer.endOffsets(consumer.assignment());
            while (ends.keySet().stream().anyMatch(p -> consumer.position(p) < ends.get(p)))
                consumer.poll(Duration.ofMillis(200)).forEach(records::add);
        }
        return records;
    }

    // Kafka's coordinator reads the records of the id, and would write the same bytes.
    static void compareRecords() {
        int same = 0, other = 0;
        for (ConsumerRecord<byte[], byte[]> record : read("__transaction_state")) {
            if (!Arrays.equals(record.key(), TransactionLog.keyToBytes(name)))
                continue;
            TransactionMetadata state = ((TransactionLog.TxnRecord) TransactionLog.read(
                ByteBuffer.wrap(record.key()), ByteBuffer.wrap(record.value()))).metadata();
            // Kafka lists partitions in the order of a hash table.
            if (state.clientTransactionVersion() != TransactionVersion.TV_2 || state.topicPartitions().size() > 1)
                continue;
            if (Arrays.equals(record.value(), TransactionLog.valueToBytes(state.prepareNoTransit(), TransactionVersion.TV_2)))
                same++;
            else
                other++;
        }
        System.out.println("records: " + (same > 0 && other == 0 ? "as Kafka's" : same + " are Kafka's, " + other + " are not"));
    }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        name = args[1];
        admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
        admin.createTopics(List.of(new NewTopic(name, PARTITIONS, (short) 1))).all().get();
        System.out.println("feature: " + admin.describeFeatures().featureMetadata().get().finalizedFeatures()
                           .get("transaction.version").maxVersionLevel());

        Producer<String, String> first = producer(60000);
        int epoch = describe().producerEpoch();
        TopicPartition input = new TopicPartition(name, 0);
        for (int i = 0; i < 20; i++) {
            first.beginTransaction();
            write(first, "" + i);
            first.sendOffsetsToTransaction(Map.of(input, new OffsetAndMetadata(i)), new ConsumerGroupMetadata(name));
            if (i % 4 == 3)
                first.abortTransaction();
            else
                first.commitTransaction();
        }
        System.out.println("epochs: " + (describe().producerEpoch() - epoch));

        begin(first, "before");
        System.out.println("restart");
        new Scanner(System.in).nextLine();
        write(first, "after");
        first.commitTransaction();
        System.out.println("offset: " + admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().get(input).offset());

        begin(first, "fenced");
        Producer<String, String> second = producer(3000);
        System.out.println("fenced: " + failure(first::commitTransaction));
        first.close();

        begin(second, "late");
        waitForAbort();
        write(second, "later");
        System.out.println("late: " + failure(second::commitTransaction));
        second.abortTransaction();
        begin(second, "last");
        second.commitTransaction();
        second.close();
        // That waits for the markers.
        producer(60000).close();

        List<ConsumerRecord<byte[], byte[]>> records = read(name);
        for (int partition = 0; partition < PARTITIONS; partition++) {
            int wanted = partition;
            System.out.println("partition " + partition + ": " + String.join(" ", records.stream()
                .filter(record -> record.partition() == wanted).map(record -> new String(record.value())).toList()));
        }
        compareRecords();
        admin.close();
    }
}
