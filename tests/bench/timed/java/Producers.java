// SPDX-License-Identifier: GPL-2.0-only
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Producers of records with random keys. A record counts when it has been acknowledged. */
class Producers {
    private static final int KEY_BYTES = 16;

    private final Map<String, Object> configs;
    private final String topic;
    private final int valueBytes;
    private final Window window;
    private volatile boolean closing;

    Producers(Map<String, Object> configs, String topic, int valueBytes, Window window) {
        this.configs = configs;
        this.topic = topic;
        this.valueBytes = valueBytes;
        this.window = window;
    }

    private void produce() {
        var serializer = new ByteArraySerializer();
        byte[] value = new byte[valueBytes];
        Random random = new Random();

        random.nextBytes(value);
        try (var producer = new KafkaProducer<>(configs, serializer, serializer)) {
            while (!closing) {
                byte[] key = ByteBuffer.allocate(KEY_BYTES).putLong(random.nextLong()).array();

                producer.send(new ProducerRecord<>(topic, key, value), (_, failure) -> {
                    if (failure != null)
                        Client.fail(failure);
                    window.add(1);
                });
            }
        }
    }

    void run(int count) throws InterruptedException {
        List<Thread> threads = new ArrayList<>();

        for (int i = 0; i < count; i++)
            threads.add(Thread.ofPlatform().start(this::produce));
        while (window.isOpen())
            Thread.sleep(10);
        closing = true;
        for (Thread thread : threads)
            thread.join();
    }
}
