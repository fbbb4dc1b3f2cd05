// SPDX-License-Identifier: GPL-2.0-only
// The members of consumer groups and of the share group. Each group has its client's name.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;

class Consumers {
    private static final Duration POLL = Duration.ofSeconds(1);
    // Fewer and larger fetches leave the processors to the brokers.
    private static final int PAUSE_MS = 100;

    private static void process(String name, ConsumerRecords<String, String> records)
        throws InterruptedException {
        for (var record : records) {
            Clients.report(name, "read", record.partition(), record.offset(), record.value());
        }
        Thread.sleep(PAUSE_MS);
    }

    static void group(String name, String topic, String setting, String value)
        throws InterruptedException {
        Map<String, Object> config = Clients.config(name, "group.id", name,
            "auto.offset.reset", "earliest", setting, value);
        // Members of one process need ids of their own, which the library makes.
        config.remove("client.id");
        var consumer = new KafkaConsumer<>(config, Clients.deserializer(), Clients.deserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            process(name, consumer.poll(POLL));
        }
    }

    static void share(String name) throws InterruptedException {
        var consumer = new KafkaShareConsumer<>(Clients.config(name, "group.id", name),
            Clients.deserializer(), Clients.deserializer());
        consumer.subscribe(List.of(Clients.RECORDS));
        while (true) {
            process(name, consumer.poll(POLL));
        }
    }
}
