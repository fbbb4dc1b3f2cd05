// SPDX-License-Identifier: GPL-2.0-only
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.log.LogSegment;
import org.apache.kafka.storage.internals.log.UnifiedLog;

/**
 * "Load DIR": Kafka opens a partition directory of kbroker, as after a clean stop, and finds nothing to change. As
 * after a crash, when it makes new indexes, it keeps all batches. Then it compacts the log further. Prints the last
 * value of each key.
 */
public class Load {
    private static Map<String, byte[]> files(File dir, String kinds) throws IOException {
        Map<String, byte[]> files = new TreeMap<>();

        for (File file : dir.listFiles())
            if (file.getName().matches("\\d{20}\\.(" + kinds + ")") && file.length() > 0)
                files.put(file.getName(), Files.readAllBytes(file.toPath()));
        return files;
    }

    private static void compare(Map<String, byte[]> before, Map<String, byte[]> after, String when) {
        if (!before.keySet().equals(after.keySet()))
            throw new IllegalStateException(when + ": " + before.keySet() + " became " + after.keySet());
        for (String name : before.keySet())
            if (!Arrays.equals(before.get(name), after.get(name)))
                throw new IllegalStateException(when + ": " + name + " has " + after.get(name).length + " bytes instead of " +
                    before.get(name).length + ", or others");
    }

    private static Map<String, String> lastValues(UnifiedLog log) {
        Map<String, String> last = new TreeMap<>();

        for (LogSegment segment : log.logSegments())
            for (var batch : segment.log().batches()) {
                batch.ensureValid();
                if (batch.isControlBatch())
                    continue;
                for (Record record : batch)
                    last.put(Utils.utf8(record.key()), record.hasValue() ? Utils.utf8(record.value()).strip() : null);
            }
        return last;
    }

    public static void main(String[] args) throws Exception {
        File dir = new File(args[0]);
        KafkaScheduler scheduler = new KafkaScheduler(1);

        scheduler.startup();
        for (boolean clean : new boolean[] {true, false}) {
            String kinds = clean ? "log|index|timeindex|txnindex" : "log";
            Map<String, byte[]> before = files(dir, kinds);

            Compact.close(Compact.open(dir, scheduler, clean, Optional.empty()));
            compare(before, files(dir, kinds), clean ? "after a clean stop" : "after a crash");
        }
        UnifiedLog log = Compact.open(dir, scheduler, true, Optional.empty());
        log.roll();
        log.updateHighWatermark(log.logEndOffset());
        Compact.clean(log, 0, System.currentTimeMillis());
        lastValues(log).forEach((key, value) -> {
            if (value != null)
                System.out.println(key + " " + value);
        });
        scheduler.shutdown();
        Compact.close(log);
    }
}
