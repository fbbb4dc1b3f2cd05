// SPDX-License-Identifier: GPL-2.0-only
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The client of field.py, which stays for all runs of a part so that it is warm. Each line of its input is a command, a tab and
 * options: "create" or "delete" for a Topic, or "run" for a Run. It answers with a line of JSON, or with "failed".
 */
public class Client {
    private static Map<String, Number> obey(String command, Options options) throws Exception {
        switch (command) {
        case "create" -> Topic.of(options).create(options);
        case "delete" -> Topic.of(options).delete();
        case "run" -> {
            return new Run(options).measure();
        }
        default -> throw new IllegalArgumentException(command);
        }
        return Map.of();
    }

    public static void main(String[] arguments) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));

        // The values are made before any record is due.
        Values.get(0);
        for (String line; (line = in.readLine()) != null;) {
            String[] words = line.split("\t", 2);

            try {
                System.out.println(obey(words[0], new Options(words[1])).entrySet().stream()
                                   .map(figure -> "\"" + figure.getKey() + "\": " + figure.getValue())
                                   .collect(Collectors.joining(", ", "{", "}")));
            } catch (Exception e) {
                System.err.println(line);
                e.printStackTrace();
                System.out.println("failed: " + e.toString().replace('\n', ' '));
            }
        }
    }
}
