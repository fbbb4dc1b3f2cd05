// SPDX-License-Identifier: GPL-2.0-only
// Clients SERVERS STATE-DIRECTORY: runs all Java clients, each in a thread. They report to the
// ledger on standard output, as README.rst describes, and stop writing when standard input ends.
import java.io.OutputStream;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Clients {
    static final String RECORDS = "records", TRANSACTIONS = "transactions";
    static final int PARTITIONS = 3;
    static volatile boolean writing = true;
    private static String servers;

    interface Client {
        void run(String name) throws Exception;
    }

    static void report(Object... words) {
        System.out.println(Arrays.stream(words).map(String::valueOf)
            .collect(Collectors.joining(" ")).replace('\n', ' '));
    }

    static void died(String name, Throwable error) {
        error.printStackTrace();
        Throwable cause = error.getCause();
        report(name, "died", error, cause == null ? "" : cause);
    }

    /** Returns the defaults with the given pairs of names and values. */
    static Map<String, Object> config(String name, Object... pairs) {
        Map<String, Object> config = new HashMap<>();
        config.put("bootstrap.servers", servers);
        config.put("client.id", name);
        for (int i = 0; i < pairs.length; i += 2) {
            config.put((String) pairs[i], pairs[i + 1]);
        }
        return config;
    }

    static StringSerializer serializer() {
        return new StringSerializer();
    }

    static StringDeserializer deserializer() {
        return new StringDeserializer();
    }

    private static void start(String name, Client client) {
        new Thread(() -> {
            try {
                client.run(name);
            } catch (Throwable error) {
                died(name, error);
            }
        }, name).start();
    }

    public static void main(String[] args) throws Exception {
        servers = args[0];
        start("java-idempotent", Producers::idempotent);
        start("java-transactional", Producers::transactional);
        // Two members give a group something to rebalance.
        for (int member = 0; member < 2; member++) {
            start("java-classic", name -> Consumers.group(name, RECORDS,
                "group.protocol", "classic"));
            start("java-consumer", name -> Consumers.group(name, RECORDS,
                "group.protocol", "consumer"));
        }
        start("java-committed", name -> Consumers.group(name, TRANSACTIONS,
            "isolation.level", "read_committed"));
        start("java-share", Consumers::share);
        start("streams-at-least-once", name -> Counter.start(name, args[1], "at_least_once"));
        start("streams-exactly-once", name -> Counter.start(name, args[1], "exactly_once_v2"));
        start("java-admin", name -> new Administrator(name).run());
        System.in.transferTo(OutputStream.nullOutputStream());
        writing = false;
    }
}
