// SPDX-License-Identifier: GPL-2.0-only
// The admin client. In each round it changes something, and then asks about all that it has
// changed. It reports each answer as a fact, which has a name and a value, and judges nothing.
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

class Administrator {
    private static final int PAUSE_MS = 1000;
    // The first topics stay, and the later ones are deleted when there are more than so many.
    private static final int KEPT = 2, LIVING = 6;
    // A request that the client has given up on can still arrive, and create a topic again.
    private static final Duration PROMPT = Duration.ofSeconds(20);
    private static final String ABSENT = "absent", CONFIG = "retention.ms";
    private static final TopicPartition FIRST = new TopicPartition(Clients.RECORDS, 0);
    private static final List<String> GROUPS =
        List.of("java-classic", "java-consumer", "rdkafka-consumer", "franz-consumer");

    private final String name;
    private final Admin admin;
    private final Set<String> created = new TreeSet<>(), described = new TreeSet<>();
    private final Queue<String> deletable = new ArrayDeque<>();

    Administrator(String name) {
        this.name = name;
        admin = Admin.create(Clients.config(name));
    }

    /** Returns the error if it is of the expected kind or retriable, and null after a success. */
    private Throwable failure(KafkaFuture<?> call, Class<?> expected) throws Exception {
        try {
            call.get();
            return null;
        } catch (ExecutionException wrapper) {
            Throwable error = wrapper.getCause();
            if (expected.isInstance(error)) {
                return error;
            }
            if (!(error instanceof RetriableException)) {
                throw wrapper;
            }
            Clients.report(name, "retries", error);
            return error;
        }
    }

    private boolean succeeds(KafkaFuture<?> call) throws Exception {
        return failure(call, Void.class) == null;
    }

    private boolean change(String fact, Object value, KafkaFuture<?> call, Class<?> repeated)
        throws Exception {
        // The library repeats a request whose response is lost, and then finds its own change.
        Throwable error = failure(call, repeated);
        Clients.report(name, error == null ? "changed" : "tried", fact, value);
        return error == null;
    }

    private static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    private void create(int round) throws Exception {
        String topic = "admin-" + round;
        Instant began = Instant.now();
        var request = List.of(new NewTopic(topic, 1, (short) 3));
        created.add(topic);
        if (!change("topic/" + topic, "exists", admin.createTopics(request).all(),
            TopicExistsException.class)) {
            return;
        }
        described.add(topic);
        if (described.size() > KEPT && Instant.now().isBefore(began.plus(PROMPT))) {
            deletable.add(topic);
        }
        String value = String.valueOf(Duration.ofDays(1).toMillis() + round);
        var set = new AlterConfigOp(new ConfigEntry(CONFIG, value), AlterConfigOp.OpType.SET);
        change("config/" + topic, value,
            admin.incrementalAlterConfigs(Map.of(resource(topic), List.of(set))).all(), Void.class);
        change("offset/" + topic, round, admin.alterConsumerGroupOffsets(topic,
            Map.of(FIRST, new OffsetAndMetadata(round))).all(), Void.class);
    }

    private void delete(String topic) throws Exception {
        described.remove(topic);
        change("topic/" + topic, ABSENT, admin.deleteTopics(List.of(topic)).all(),
            UnknownTopicOrPartitionException.class);
    }

    private <T> void answer(String fact, KafkaFuture<T> call, Function<T, Object> value)
        throws Exception {
        Throwable error = failure(call, UnknownTopicOrPartitionException.class);
        if (error == null) {
            Clients.report(name, "answer", fact, value.apply(call.get()));
        } else if (error instanceof UnknownTopicOrPartitionException) {
            Clients.report(name, "answer", fact, ABSENT);
        }
    }

    private void askAboutCluster() throws Exception {
        answer("constant/cluster", admin.describeCluster().clusterId(), id -> id);
        answer("constant/features", admin.describeFeatures().featureMetadata(), features ->
            new TreeSet<>(features.finalizedFeatures().entrySet().stream()
                .map(each -> each.getKey() + "=" + each.getValue().maxVersionLevel()).toList()));
    }

    private void askAboutTopics() throws Exception {
        var listed = admin.listTopics().names();
        if (succeeds(listed)) {
            Set<String> names = listed.get();
            Clients.report(name, "answer", "constant/listed", names.contains(Clients.RECORDS));
            for (String topic : created) {
                Clients.report(name, "answer", "topic/" + topic,
                    names.contains(topic) ? "exists" : ABSENT);
            }
        }
        answer("constant/partitions", admin.describeTopics(List.of(Clients.RECORDS))
            .topicNameValues().get(Clients.RECORDS), topic -> topic.topicId() + " " +
            topic.partitions().stream().map(each -> each.replicas().size()).toList());
        var configs = admin.describeConfigs(described.stream().map(Administrator::resource)
            .toList()).values();
        for (String topic : described) {
            answer("config/" + topic, configs.get(resource(topic)),
                config -> config.get(CONFIG).value());
        }
    }

    private static Object offset(OffsetAndMetadata committed) {
        return committed == null ? -1 : committed.offset();
    }

    private void askAboutOffsets() throws Exception {
        Map<String, ListConsumerGroupOffsetsSpec> groups = new HashMap<>();
        for (var names : List.of(described, GROUPS)) {
            names.forEach(group -> groups.put(group, new ListConsumerGroupOffsetsSpec()));
        }
        var committed = admin.listConsumerGroupOffsets(groups);
        for (String group : described) {
            answer("offset/" + group, committed.partitionsToOffsetAndMetadata(group),
                offsets -> offset(offsets.get(FIRST)));
        }
        for (int index = 0; index < Clients.PARTITIONS; index++) {
            var partition = new TopicPartition(Clients.RECORDS, index);
            for (String group : GROUPS) {
                answer("rising/" + group + "/" + index,
                    committed.partitionsToOffsetAndMetadata(group),
                    offsets -> offset(offsets.get(partition)));
            }
            answer("rising/end/" + index, admin.listOffsets(Map.of(partition, OffsetSpec.latest()))
                .partitionResult(partition), end -> end.offset());
        }
    }

    void run() throws Exception {
        for (int round = 0; ; round++) {
            if (Clients.writing) {
                create(round);
                if (deletable.size() > LIVING) {
                    delete(deletable.remove());
                }
            }
            Clients.report(name, "asks");
            askAboutCluster();
            askAboutTopics();
            askAboutOffsets();
            Thread.sleep(PAUSE_MS);
        }
    }
}
