// SPDX-License-Identifier: GPL-2.0-only
import java.util.HashMap;
import java.util.Map;

/** The words NAME=VALUE of a command, which tabs separate. */
final class Options {
    private final Map<String, String> values = new HashMap<>();

    Options(String words) {
        for (String word : words.split("\t")) {
            String[] sides = word.split("=", 2);

            values.put(sides[0], sides[1]);
        }
    }

    /** Returns "" if the command lacks it. */
    String text(String name) {
        return values.getOrDefault(name, "");
    }

    /** Returns 0 if the command lacks it. */
    double number(String name) {
        return Double.parseDouble(values.getOrDefault(name, "0"));
    }

    int count(String name) {
        return (int) number(name);
    }

    long nanos(String name) {
        return (long) (number(name) * 1e9);
    }

    /** Returns the options whose names have a dot, which are Kafka's configs. */
    Map<String, String> configs() {
        Map<String, String> configs = new HashMap<>(values);

        configs.keySet().removeIf(name -> !name.contains("."));
        return configs;
    }
}
