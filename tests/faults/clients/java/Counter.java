// SPDX-License-Identifier: GPL-2.0-only
// A Streams application that repartitions the records by a new key and counts them in a store. For
// each record it writes "KEY COUNT VALUE" to the topic that has the application's name.
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler;
import org.apache.kafka.streams.processor.api.FixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyProcessorContext;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

class Counter implements FixedKeyProcessor<String, String, String> {
    private static final String STORE = "counts";
    private FixedKeyProcessorContext<String, String> context;
    private KeyValueStore<String, Long> counts;

    @Override
    public void init(FixedKeyProcessorContext<String, String> context) {
        this.context = context;
        counts = context.getStateStore(STORE);
    }

    @Override
    public void process(FixedKeyRecord<String, String> record) {
        Long before = counts.get(record.key());
        long count = before == null ? 1 : before + 1;
        counts.put(record.key(), count);
        context.forward(record.withValue(record.key() + " " + count + " " + record.value()));
        Clients.report(context.applicationId(), "counted", record.value());
    }

    static void start(String name, String directory, String guarantee) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore(STORE),
            Serdes.String(), Serdes.Long()));
        builder.<String, String>stream(Clients.RECORDS)
            .selectKey((key, value) -> value.substring(value.length() - 1))
            .repartition()
            .processValues(Counter::new, STORE)
            .to(name);

        Properties config = new Properties();
        config.putAll(Clients.config(name, "application.id", name, "state.dir", directory,
            "processing.guarantee", guarantee, "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class));
        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            Clients.died(name, error);
            return StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }
}
