// SPDX-License-Identifier: GPL-2.0-only
// Prints the records of partition 0 of a topic as lines "OFFSET VALUE" until it is killed. With
// auto.offset.reset=latest: it gets older records only if it notices by itself that it has to.
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Follow {
    public static void main(String[] args) {
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("auto.offset.reset", "latest");
        config.put("metadata.max.age.ms", "1000");
        config.put("allow.auto.create.topics", "false");
        config.put("reconnect.backoff.max.ms", "200");
        TopicPartition partition = new TopicPartition(args[1], 0);
        try (KafkaConsumer<String, String> consumer =
                new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            while (true)
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1)))
                    System.out.println(record.offset() + " " + record.value());
        }
    }
}
