// SPDX-License-Identifier: GPL-2.0-only
// Numbers SERVERS INPUT OUTPUT PARTITIONS SUFFIX: writes numbered records to INPUT, and expects
// each once and in order in the same partition of OUTPUT, followed by SUFFIX.
//
// A line "pace N" on standard input lets the producer approach N records, ever more slowly, so that
// records flow however long a fault lasts. "rush N" sends them all. It prints these lines:
//
//   sent N             the producer has taken N records
//   seen N...          the consumer has read so many correct records of each partition
//   wrong P VALUE ...  the consumer has read another record than the next one of partition P
//   died ERROR         a client has failed
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Numbers {
    // At each tick, the producer sends one in PACE of the records that it may still send.
    private static final int TICK_MS = 20, PACE = 500;
    private static volatile long allowed;
    private static volatile boolean rushes;

    private static void die(Throwable error) {
        error.printStackTrace();
        System.out.println("died " + error.toString().replace('\n', ' '));
        Runtime.getRuntime().halt(1);
    }

    private static void produce(String servers, String topic, int partitions) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers,
            "delivery.timeout.ms", Integer.MAX_VALUE, "request.timeout.ms", 5000);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        for (long next = 0; ; ) {
            long left = allowed - next, end = next + (rushes ? left : (left + PACE - 1) / PACE);
            for (; next < end; next++) {
                producer.send(new ProducerRecord<>(topic, (int) (next % partitions), null,
                    Long.toString(next)), (metadata, error) -> {
                        if (error != null)
                            die(error);
                    });
            }
            if (left > 0)
                System.out.println("sent " + next);
            try {
                Thread.sleep(TICK_MS);
            } catch (InterruptedException error) {
                die(error);
            }
        }
    }

    private static void consume(String servers, String topic, int partitions, String suffix) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers,
            "isolation.level", "read_committed", "auto.offset.reset", "none",
            "max.poll.records", 100000, "request.timeout.ms", 5000);
        var strings = new StringDeserializer();
        var consumer = new KafkaConsumer<>(config, strings, strings);
        long[] seen = new long[partitions];

        consumer.assign(IntStream.range(0, partitions)
            .mapToObj(index -> new TopicPartition(topic, index)).toList());
        consumer.assignment().forEach(partition -> consumer.seek(partition, 0));
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                int index = record.partition();
                String next = (seen[index] * partitions + index) + suffix;
                if (next.equals(record.value()))
                    seen[index]++;
                else
                    System.out.printf("wrong %d %s at offset %d instead of %s%n", index,
                        record.value(), record.offset(), next);
            }
            System.out.println("seen " +
                Arrays.stream(seen).mapToObj(Long::toString).collect(Collectors.joining(" ")));
        }
    }

    public static void main(String[] args) {
        int partitions = Integer.parseInt(args[3]);

        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> die(error));
        new Thread(() -> produce(args[0], args[1], partitions)).start();
        new Thread(() -> consume(args[0], args[2], partitions, args[4])).start();
        for (var orders = new Scanner(System.in); orders.hasNext(); ) {
            rushes = orders.next().equals("rush");
            allowed = orders.nextLong();
        }
        System.exit(0);
    }
}
