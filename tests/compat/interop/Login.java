// SPDX-License-Identifier: GPL-2.0-only
// Login BOOTSTRAP MECHANISM USER PASSWORD COMMAND [ARGUMENT]...: run a command of Kafka's Java client as
// a user, and print its result, or the first line of what is wrong. With KBROKER_CA it uses TLS: see logins.py.
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;

public class Login {
    static String run(Map<String, Object> config, String[] args) throws Exception {
        try (Admin admin = Admin.create(config)) {
            switch (args[4]) {
            case "topics":
                return new TreeSet<>(admin.listTopics().names().get()).toString();
            case "users":
                return new TreeMap<>(admin.describeUserScramCredentials().all().get()).values().toString();
            case "password": {
                ScramCredentialInfo info = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192);
                admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(args[5], info, args[6]))).all().get();
                return "done";
            }
            case "remove":
                admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(args[5], ScramMechanism.SCRAM_SHA_512))).all().get();
                return "done";
            default:
                return records(config, args[4], Integer.parseInt(args[5]));
            }
        }
    }

    // write records, one each 20 ms, and read them again
    static String records(Map<String, Object> config, String topic, int count) throws Exception {
        TopicPartition partition = new TopicPartition(topic, 0);
        long end = System.currentTimeMillis() + 60000;
        int got = 0;
        try (Producer<String, String> producer = new KafkaProducer<>(config)) {
            for (int i = 0; i < count; i++) {
                producer.send(new ProducerRecord<>(topic, "record " + i)).get();
                Thread.sleep(20);
            }
        }
        try (Consumer<String, String> consumer = new KafkaConsumer<>(config)) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            while (got < count && System.currentTimeMillis() < end)
                got += consumer.poll(java.time.Duration.ofSeconds(1)).count();
        }
        return got + " records";
    }

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = new HashMap<>();
        config.put("bootstrap.servers", args[0]);
        String authority = System.getenv("KBROKER_CA");
        if (authority != null) {
            config.put("ssl.truststore.type", "PEM");
            config.put("ssl.truststore.location", authority);
        }
        if (args[1].equals("SSL")) {
            config.put("security.protocol", "SSL");
            config.put("ssl.keystore.type", "PEM");
            config.put("ssl.keystore.location", System.getenv("KBROKER_KEYSTORE"));
        } else {
            config.put("security.protocol", authority != null ? "SASL_SSL" : "SASL_PLAINTEXT");
            config.put("sasl.mechanism", args[1]);
            config.put("sasl.jaas.config", "org.apache.kafka.common.security."
                       + (args[1].equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule")
                       + " required username=\"" + args[2] + "\" password=\"" + args[3] + "\";");
        }
        for (String kind : List.of("key", "value")) {
            config.put(kind + ".serializer", "org.apache.kafka.common.serialization.StringSerializer");
            config.put(kind + ".deserializer", "org.apache.kafka.common.serialization.StringDeserializer");
        }
        try {
            System.out.println(run(config, args));
        } catch (ExecutionException error) {
            System.out.println(error.getCause().getClass().getSimpleName() + ": " + error.getCause().getMessage());
        }
    }
}
