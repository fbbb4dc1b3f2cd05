// SPDX-License-Identifier: GPL-2.0-only
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The only member of a new share group. It accepts the records of a topic with one partition, from
 * the oldest on, and fails unless it gets each of them once and in order.
 */
record ShareWorker(Map<String, Object> configs, String topic, Window window) {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private Map<String, Object> configsOfNewGroup()
            throws ExecutionException, InterruptedException {
        var group = new ConfigResource(ConfigResource.Type.GROUP, UUID.randomUUID().toString());
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"),
                                         AlterConfigOp.OpType.SET);
        var result = new HashMap<>(configs);

        try (var admin = Admin.create(configs)) {
            admin.incrementalAlterConfigs(Map.of(group, List.of(earliest))).all().get();
        }
        result.put("group.id", group.name());
        return result;
    }

    void run() throws ExecutionException, InterruptedException {
        var bytes = new ByteArrayDeserializer();
        long next = 0;

        try (var consumer = new KafkaShareConsumer<>(configsOfNewGroup(), bytes, bytes)) {
            consumer.setAcknowledgementCommitCallback((_, failure) -> {
                if (failure != null)
                    Client.fail(failure);
            });
            consumer.subscribe(List.of(topic));
            while (window.isOpen()) {
                var records = consumer.poll(PATIENCE);

                if (records.isEmpty())
                    throw new IllegalStateException("offset " + next + " does not arrive");
                for (var record : records) {
                    if (record.offset() != next)
                        throw new IllegalStateException(record.offset() + " instead of " + next);
                    next++;
                }
                window.add(records.count());
            }
            consumer.commitSync();
        }
    }
}
