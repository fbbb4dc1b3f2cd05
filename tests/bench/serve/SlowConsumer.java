// SPDX-License-Identifier: GPL-2.0-only
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * SlowConsumer SERVERS TOPIC BYTES BYTES_PER_SECOND: reads that many bytes of values from the start
 * of all partitions, with the default configs, and no faster than that.
 */
public class SlowConsumer {
    public static void main(String[] args) throws InterruptedException {
        long wanted = Long.parseLong(args[2]), rate = Long.parseLong(args[3]), read = 0;
        var bytes = new ByteArrayDeserializer();
        Map<String, Object> configs = Map.of("bootstrap.servers", args[0]);

        try (var consumer = new KafkaConsumer<>(configs, bytes, bytes)) {
            consumer.assign(consumer.partitionsFor(args[1]).stream()
                    .map(each -> new TopicPartition(each.topic(), each.partition())).toList());
            consumer.seekToBeginning(consumer.assignment());
            while (read < wanted) {
                long size = 0;

                for (var record : consumer.poll(Duration.ofSeconds(1)))
                    size += record.serializedValueSize();
                read += size;
                Thread.sleep(size * 1000 / rate);
            }
        }
    }
}
