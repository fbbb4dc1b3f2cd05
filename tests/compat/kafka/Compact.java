// SPDX-License-Identifier: GPL-2.0-only
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.server.common.RequestLocal;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.storage.internals.log.AppendOrigin;
import org.apache.kafka.storage.internals.log.Cleaner;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.LogDirFailureChannel;
import org.apache.kafka.storage.internals.log.LogToClean;
import org.apache.kafka.storage.internals.log.ProducerStateManagerConfig;
import org.apache.kafka.storage.internals.log.SkimpyOffsetMap;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.apache.kafka.storage.internals.log.VerificationGuard;
import org.apache.kafka.storage.internals.utils.Throttler;
import org.apache.kafka.storage.log.metrics.BrokerTopicStats;

/**
 * Writes partition directories with Kafka's log, and compacts them with Kafka's cleaner:
 * "Compact DIR SEED" makes DIR/compacted-0 with every codec, transactions that committed and
 * aborted, tombstones and several segments, and cleans it three times as days go by.
 * It prints the last value of each key. DIR/written has all that was appended, for replay.py.
 */
public class Compact {
    private static final long DAY = 86400000;
    private static final int KEYS = 40;

    private final Random random;
    private final UnifiedLog log;
    private final long now = System.currentTimeMillis();
    private final String[] last = new String[KEYS];
    private final int[] sequences = new int[8];
    private final FileChannel written;
    private int epoch = 1;
    private int values;

    Compact(File dir, long seed, KafkaScheduler scheduler) throws IOException {
        random = new Random(seed);
        log = open(dir, scheduler, true, Optional.of(Uuid.randomUuid()));
        written = FileChannel.open(dir.toPath().resolveSibling("written"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    }

    static UnifiedLog open(File dir, KafkaScheduler scheduler, boolean clean, Optional<Uuid> id) throws IOException {
        LogConfig config = new LogConfig(Map.of("cleanup.policy", "compact", "file.delete.delay.ms", "0",
            "delete.retention.ms", Long.toString(DAY), "index.interval.bytes", "512"));

        return UnifiedLog.create(dir, config, 0, 0, scheduler, new BrokerTopicStats(false), Time.SYSTEM, 3600000,
            new ProducerStateManagerConfig(86400000, false), 600000, new LogDirFailureChannel(1), clean, id);
    }

    static long clean(UnifiedLog log, long firstDirty, long time) throws Exception {
        Cleaner cleaner = new Cleaner(0, new SkimpyOffsetMap(1 << 20), 65536, 1 << 20, 0.9,
            new Throttler(Double.MAX_VALUE, 300, "cleaner", "bytes", Time.SYSTEM), Time.SYSTEM, partition -> { });

        return cleaner.doClean(new LogToClean(log, firstDirty, log.logEndOffset(), false), time).getKey();
    }

    /** B: a batch; T, C, A: begin, commit and abort a transaction */
    private void write(char kind, MemoryRecords batch) throws IOException {
        written.write(ByteBuffer.allocate(5).put((byte) kind).putInt(batch.sizeInBytes()).flip());
        batch.writeFullyTo(written);
    }

    private SimpleRecord record(boolean counts) {
        int key = random.nextInt(KEYS);
        String value = random.nextInt(5) == 0 ? null : "value " + values++ + " ".repeat(random.nextInt(100));

        if (counts)
            last[key] = value;
        return new SimpleRecord(now - 10 * DAY + values, ("key" + key).getBytes(StandardCharsets.UTF_8),
            value == null ? null : value.getBytes(StandardCharsets.UTF_8));
    }

    /** A batch of producer 0, which has no id, or of one of the others. */
    private void append(int producer, boolean transactional, boolean counts) throws IOException {
        Compression codec = Compression.of(CompressionType.forId(random.nextInt(5))).build();
        List<SimpleRecord> list = new ArrayList<>();

        for (int i = random.nextInt(8); i >= 0; i--)
            list.add(record(counts));
        SimpleRecord[] records = list.toArray(new SimpleRecord[0]);
        MemoryRecords batch;
        if (producer == 0)
            batch = MemoryRecords.withRecords(codec, records);
        else if (transactional)
            batch = MemoryRecords.withTransactionalRecords(codec, producer, (short) 0, sequences[producer], records);
        else
            batch = MemoryRecords.withIdempotentRecords(codec, producer, (short) 0, sequences[producer], records);
        // a device gives batches of a transaction their producer itself
        write('B', transactional ? MemoryRecords.withRecords(codec, records) : batch);
        log.appendAsLeader(batch, epoch);
        sequences[producer] += producer == 0 ? 0 : records.length;
    }

    private void end(int producer, boolean commit) throws IOException {
        write(commit ? 'C' : 'A', MemoryRecords.EMPTY);
        log.appendAsLeader(MemoryRecords.withEndTransactionMarker(producer, (short) 0, new EndTransactionMarker(
            commit ? ControlRecordType.COMMIT : ControlRecordType.ABORT, 1)), epoch, AppendOrigin.COORDINATOR,
            RequestLocal.noCaching(), VerificationGuard.SENTINEL, (short) 1);
    }

    private void fill(int batches, boolean transactions) throws IOException {
        for (int i = 0; i < batches; i++) {
            if (transactions && random.nextInt(6) == 0) {
                boolean commit = random.nextBoolean();

                write('T', MemoryRecords.EMPTY);
                for (int n = random.nextInt(3); n >= 0; n--)
                    append(4, true, commit);
                end(4, commit);
            } else {
                append(random.nextInt(4), false, true);
            }
            if (random.nextInt(40) == 0)
                log.roll();
            if (random.nextInt(60) == 0)
                epoch++;
        }
        log.roll();
        log.updateHighWatermark(log.logEndOffset());
    }

    /** As Kafka's broker does at a clean stop. Without the first step the indexes stay padded. */
    static void close(UnifiedLog log) {
        log.prepareActiveSegmentForClose();
        log.close();
    }

    public static void main(String[] args) throws Exception {
        KafkaScheduler scheduler = new KafkaScheduler(1);
        File dir = new File(args[0], "compacted-0");

        if (!dir.mkdirs())
            throw new IOException(dir + " exists");
        scheduler.startup();
        Compact compact = new Compact(dir, Long.parseLong(args[1]), scheduler);
        long dirty = 0;
        for (int day = 0; day < 3; day++) {
            compact.fill(150, true);
            dirty = clean(compact.log, dirty, compact.now + day * (DAY + 1));
        }
        // Kafka's broker writes this file, and its cleaner alone does not
        Files.writeString(dir.toPath().resolveSibling("cleaner-offset-checkpoint"), "0\n1\ncompacted 0 " + dirty + "\n");
        // what is not compacted has no aborted records, which readers of the files would see
        compact.fill(20, false);
        scheduler.shutdown();
        close(compact.log);
        compact.written.close();
        for (int key = 0; key < KEYS; key++)
            if (compact.last[key] != null)
                System.out.println("key" + key + " " + compact.last[key].strip());
    }
}
