// SPDX-License-Identifier: GPL-2.0-only
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;

/**
 * Kafka's own clients at full speed, for java_client.py. One JVM makes all runs, so that it is
 * warm. Each line of input starts a run:
 *
 *   produce ADDRESS TOPIC LEAD_IN_MS MS MAX_RECORDS PRODUCERS VALUE_BYTES [CONFIG=VALUE]...
 *   share ADDRESS TOPIC LEAD_IN_MS MS MAX_RECORDS
 *
 * The output is "begin" and "end" around the measured time, and then a line of JSON. A failure
 * ends the program.
 */
public class Client {
    static void fail(Throwable failure) {
        failure.printStackTrace();
        System.exit(1);
    }

    private static void run(String[] words) throws Exception {
        var window = new Window(Long.parseLong(words[3]), Long.parseLong(words[4]),
                                Long.parseLong(words[5]));
        Map<String, Object> configs = new HashMap<>(Map.of("bootstrap.servers", words[1]));

        Arrays.stream(words).skip(8).map(each -> each.split("=", 2))
              .forEach(pair -> configs.put(pair[0], pair[1]));
        // No collection is left over from the run before.
        System.gc();
        switch (words[0]) {
            case "produce" -> new Producers(configs, words[2], Integer.parseInt(words[7]), window)
                .run(Integer.parseInt(words[6]));
            case "share" -> new ShareWorker(configs, words[2], window).run();
            default -> throw new IllegalArgumentException(words[0]);
        }
        System.out.println(window.json());
    }

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> fail(failure));
        for (Scanner in = new Scanner(System.in); in.hasNextLine();)
            run(in.nextLine().split(" "));
    }
}
