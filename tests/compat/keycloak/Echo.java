// SPDX-License-Identifier: GPL-2.0-only
import java.io.FileReader;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Echo PROPERTIES: produces each line of the input, and consumes it. It then prints the line, and
 * how often the producer has authenticated again and has opened a connection.
 */
public class Echo {
    static long metric(KafkaProducer<?, ?> producer, String name) {
        return producer.metrics().values().stream().filter(m -> m.metricName().name().equals(name))
            .mapToLong(m -> ((Number) m.metricValue()).longValue()).findAny().orElseThrow();
    }

    public static void main(String[] args) throws Exception {
        var settings = new Properties();
        settings.load(new FileReader(args[0]));
        var in = new StringDeserializer();
        var out = new StringSerializer();
        try (var producer = new KafkaProducer<>(settings, out, out);
             var consumer = new KafkaConsumer<>(settings, in, in)) {
            consumer.assign(List.of(new TopicPartition("orders", 0)));
            for (var lines = new Scanner(System.in); lines.hasNext();) {
                String line = lines.next();
                producer.send(new ProducerRecord<>("orders", 0, null, line)).get();
                for (boolean seen = false; !seen;)
                    for (var record : consumer.poll(Duration.ofSeconds(1)))
                        seen |= record.value().equals(line);
                consumer.commitSync();
                System.out.printf("%s %d %d%n", line,
                                  metric(producer, "successful-reauthentication-total"),
                                  metric(producer, "connection-creation-total"));
            }
        }
    }
}
