// SPDX-License-Identifier: GPL-2.0-only
// ReadBack SERVERS TOPIC PARTITION: prints a partition from its beginning to its end, one value a
// line. It fails unless the offsets count up from 0.
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class ReadBack {
    public static void main(String[] args) throws IOException {
        Map<String, Object> configs =
            Map.of("bootstrap.servers", args[0], "auto.offset.reset", "none");
        TopicPartition partition = new TopicPartition(args[1], Integer.parseInt(args[2]));
        ByteArrayDeserializer bytes = new ByteArrayDeserializer();
        OutputStream stdout = new FileOutputStream(FileDescriptor.out);

        try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(configs, bytes, bytes);
             OutputStream out = new BufferedOutputStream(stdout, 1 << 20)) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            long next = 0, end = consumer.endOffsets(List.of(partition)).get(partition);
            while (next < end) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.offset() != next)
                        throw new IOException("offset " + record.offset() + " instead of " + next);
                    out.write(record.value());
                    out.write('\n');
                    next++;
                }
            }
        }
    }
}
