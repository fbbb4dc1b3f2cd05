// SPDX-License-Identifier: GPL-2.0-only
// Sums DIRECTORY BROKER FROM TO: a Flink job that counts the words of a topic, and writes each new
// count into another one, exactly once. DIRECTORY has Flink's config.yaml.
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class Sums {
    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env =
            StreamExecutionEnvironment.getExecutionEnvironment(GlobalConfiguration.loadConfiguration(args[0]));
        KafkaSource<String> words = KafkaSource.<String>builder()
            .setBootstrapServers(args[1]).setTopics(args[2]).setGroupId(args[2] + "-flink")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        KafkaSink<String> sums = KafkaSink.<String>builder()
            .setBootstrapServers(args[1])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(args[3])
            .setProperty("transaction.timeout.ms", "600000")
            .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                .setTopic(args[3]).setValueSerializationSchema(new SimpleStringSchema()).build())
            .build();
        env.fromSource(words, WatermarkStrategy.noWatermarks(), "words")
            .map(word -> Tuple2.of(word, 1L)).returns(Types.TUPLE(Types.STRING, Types.LONG))
            .keyBy(count -> count.f0, Types.STRING).sum(1)
            .map(count -> count.f0 + " " + count.f1).returns(Types.STRING)
            .sinkTo(sums);
        env.execute("sums");
    }
}
