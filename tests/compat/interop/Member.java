// SPDX-License-Identifier: GPL-2.0-only
// A member of group "g" until SIGTERM. Prints "HAS 0,1" whenever its partitions change, and each record
// as "GOT PARTITION OFFSET VALUE"; commits what it has read.
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Member {
    // args: bootstrap, group.protocol, a topic or /expression/
    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("group.id", "g");
        config.put("group.protocol", args[1]);
        config.put("auto.offset.reset", "earliest");
        config.put("enable.auto.commit", "false");
        if (args[1].equals("classic"))
            config.put("partition.assignment.strategy",
                       "org.apache.kafka.clients.consumer.CooperativeStickyAssignor");
        TreeSet<Integer> has = new TreeSet<>();
        KafkaConsumer<String, String> consumer =
            new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
            private void tell() {
                System.out.println("HAS " + has.toString().replaceAll("[\\[\\] ]", ""));
            }
            public void onPartitionsAssigned(Collection<TopicPartition> parts) {
                for (TopicPartition part : parts)
                    has.add(part.partition());
                tell();
            }
            public void onPartitionsRevoked(Collection<TopicPartition> parts) {
                for (TopicPartition part : parts)
                    has.remove(part.partition());
                tell();
            }
        };
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            consumer.wakeup();
            try {
                main.join();
            } catch (InterruptedException e) {
                System.err.println(e);
            }
        }));
        try {
            if (args[2].startsWith("/"))
                consumer.subscribe(new SubscriptionPattern(args[2].replace("/", "")), listener);
            else
                consumer.subscribe(List.of(args[2]), listener);
            while (true) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                for (ConsumerRecord<String, String> record : records)
                    System.out.println("GOT " + record.partition() + " " + record.offset() + " " + record.value());
                if (!records.isEmpty())
                    consumer.commitSync();
            }
        } catch (WakeupException e) {
            System.out.println("END");
        } finally {
            consumer.close();
        }
    }
}
