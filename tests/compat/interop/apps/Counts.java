// SPDX-License-Identifier: GPL-2.0-only
// Counts PROPERTIES SUFFIX: a Streams application with a store of each kind. It counts the words of
// topic "words" in all and by the day, and gives each of "orders" the price of its key, which is the
// last one of "prices". Prints "running", and which stores it has restored with how many records.
import java.io.FileReader;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.Stores;

public class Counts {
    static class Restored implements StateRestoreListener {
        public void onRestoreStart(TopicPartition partition, String store, long first, long last) {
        }
        public void onBatchRestored(TopicPartition partition, String store, long last, long records) {
        }
        public void onRestoreEnd(TopicPartition partition, String store, long records) {
            System.out.println("restored " + store + " " + records);
        }
    }

    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        try (FileReader file = new FileReader(args[0])) {
            config.load(file);
        }
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> words = builder.stream("words" + args[1]);
        // another key: the words go through a topic of their own to their counters
        KGroupedStream<String, String> grouped =
            words.groupBy((key, word) -> word, Grouped.with("by-word", Serdes.String(), Serdes.String()));
        grouped.count(Materialized.as("total")).toStream()
            .mapValues(count -> "total " + count).to("counts" + args[1]);
        grouped.windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofDays(1))).count(Materialized.as("daily")).toStream()
            .map((window, count) -> org.apache.kafka.streams.KeyValue.pair(window.key(), "daily " + count)).to("counts" + args[1]);
        KTable<String, String> prices = builder.table("prices" + args[1],
            Materialized.as(Stores.persistentVersionedKeyValueStore("prices", Duration.ofDays(1))));
        builder.<String, String>stream("orders" + args[1])
            .join(prices, (order, price) -> order + " costs " + price).to("counts" + args[1]);

        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        streams.setGlobalStateRestoreListener(new Restored());
        streams.setStateListener((now, before) -> System.out.println(now.toString().toLowerCase()));
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(30))));
        streams.start();
    }
}
