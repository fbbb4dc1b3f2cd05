// SPDX-License-Identifier: GPL-2.0-only
import java.nio.charset.StandardCharsets;
import java.util.Random;

/** Orders in JSON. There are so many that a batch hardly ever has one twice. */
final class Values {
    private static final int BYTES = 1024, COUNT = 16 << 10, ITEMS = 6;
    private static final String[] STATES = { "created", "paid", "packed", "shipped", "delivered", "returned" };
    private static final byte[][] ALL = new byte[COUNT][];

    static {
        Random random = new Random(1);
        String[] words = new String[500];

        for (int i = 0; i < words.length; i++)
            words[i] = Long.toString(random.nextLong() >>> 24 + random.nextInt(24), 36);
        for (int i = 0; i < COUNT; i++)
            ALL[i] = order(random, words).getBytes(StandardCharsets.US_ASCII);
    }

    private static String order(Random random, String[] words) {
        StringBuilder text = new StringBuilder("{\"id\":\"").append(Long.toHexString(random.nextLong()))
            .append(Long.toHexString(random.nextLong())).append("\",\"time\":").append(1_800_000_000_000L + random.nextInt(1 << 30))
            .append(",\"customer\":").append(random.nextInt(10_000_000)).append(",\"state\":\"")
            .append(STATES[random.nextInt(STATES.length)]).append("\",\"items\":[");

        for (int i = 0; i < ITEMS; i++)
            text.append(i > 0 ? "," : "").append("{\"article\":").append(random.nextInt(1_000_000)).append(",\"name\":\"")
                .append(words[random.nextInt(words.length)]).append("\",\"quantity\":").append(1 + random.nextInt(9))
                .append(",\"cents\":").append(random.nextInt(100_000)).append(",\"currency\":\"EUR\"}");
        for (text.append("],\"note\":\""); text.length() < BYTES;)
            text.append(words[random.nextInt(words.length)]).append(' ');
        return text.substring(0, BYTES - 2) + "\"}";
    }

    static byte[] get(long number) {
        return ALL[(int) (number % COUNT)];
    }
}
