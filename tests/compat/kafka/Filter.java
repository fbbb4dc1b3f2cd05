// SPDX-License-Identifier: GPL-2.0-only
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HexFormat;

import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecords.RecordFilter;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.internals.BufferSupplier;

/**
 * Compares what kbroker makes of batches with what Kafka's MemoryRecords.filterTo() makes of
 * them. Standard input has the batches, the rules and kbroker's results, as
 * tests/unit/gen/cleaned.c writes them.
 */
public class Filter {
    private static final int KEYS = 8;
    private static final int MUST_STAY = 1;
    private static final int UNNEEDED = 2;
    private static final int HEADER = 61;

    /** The answers of Kafka's Cleaner to filterTo(). */
    private static final class Rules extends RecordFilter {
        private final int flags;
        private final long[] last;
        private boolean discard;

        Rules(long now, long deleteRetention, int flags, long[] last) {
            super(now, deleteRetention);
            this.flags = flags;
            this.last = last;
        }

        @Override
        protected BatchRetentionResult checkBatchRetention(RecordBatch batch) {
            boolean unneeded = (flags & UNNEEDED) != 0;

            discard = unneeded && (!batch.isControlBatch() ||
                batch.deleteHorizonMs().isPresent() && batch.deleteHorizonMs().getAsLong() <= currentTime);
            BatchRetention retention = discard ? BatchRetention.DELETE : BatchRetention.DELETE_EMPTY;
            if ((flags & MUST_STAY) != 0)
                retention = BatchRetention.RETAIN_EMPTY;
            return new BatchRetentionResult(retention, unneeded && batch.isControlBatch());
        }

        @Override
        protected boolean shouldRetainRecord(RecordBatch batch, Record record) {
            if (discard || batch.isControlBatch())
                return !discard;
            if (!record.hasKey())
                return false;
            return record.offset() >= last[record.key().get(0) - 'a'] && (record.hasValue() ||
                batch.deleteHorizonMs().isEmpty() || currentTime < batch.deleteHorizonMs().getAsLong());
        }
    }

    private static byte[] bytes(DataInputStream in) throws IOException {
        return in.readNBytes(in.readInt());
    }

    /** The records as they are when decompressed. */
    private static byte[] records(byte[] batch) throws IOException {
        CompressionType type = CompressionType.forId(batch[22] & 7);
        ByteBuffer packed = ByteBuffer.wrap(batch, HEADER, batch.length - HEADER).slice();

        if (type == CompressionType.NONE)
            return Arrays.copyOfRange(batch, HEADER, batch.length);
        try (InputStream in = Compression.of(type).build().wrapForInput(packed, batch[16], BufferSupplier.NO_CACHING)) {
            return in.readAllBytes();
        }
    }

    /** The header without length and checksum, which depend on how the compressor works. */
    private static byte[] header(byte[] batch) {
        byte[] header = Arrays.copyOf(batch, HEADER);

        Arrays.fill(header, 8, 12, (byte) 0);
        Arrays.fill(header, 17, 21, (byte) 0);
        return header;
    }

    private static boolean equal(byte[] ours, byte[] kafkas) throws IOException {
        if (Arrays.equals(ours, kafkas))
            return true;
        if (ours.length < HEADER || kafkas.length < HEADER || (ours[22] & 7) == 0)
            return false;
        for (MutableRecordBatch batch : MemoryRecords.readableRecords(ByteBuffer.wrap(ours)).batches())
            batch.ensureValid();
        return Arrays.equals(header(ours), header(kafkas)) && Arrays.equals(records(ours), records(kafkas));
    }

    public static void main(String[] args) throws IOException {
        DataInputStream in = new DataInputStream(new BufferedInputStream(System.in));
        int count = 0;
        int wrong = 0;

        for (;; count++) {
            long now;
            try {
                now = in.readLong();
            } catch (EOFException end) {
                break;
            }
            long retention = in.readLong();
            int flags = in.readInt();
            long[] last = new long[KEYS];
            for (int i = 0; i < KEYS; i++)
                last[i] = in.readLong();
            byte[] batch = bytes(in);
            byte[] ours = bytes(in);
            ByteBuffer out = ByteBuffer.allocate(1 << 16);
            MemoryRecords.readableRecords(ByteBuffer.wrap(batch))
                .filterTo(new Rules(now, retention, flags, last), out, BufferSupplier.NO_CACHING,
                    Integer.MAX_VALUE);
            byte[] kafkas = Arrays.copyOf(out.array(), out.position());
            if (equal(ours, kafkas))
                continue;
            if (wrong++ < 5)
                System.err.printf("batch %d, now %d, flags %d, last %s%n  batch   %s%n  kbroker %s%n  Kafka   %s%n", count,
                    now, flags, Arrays.toString(last), HexFormat.of().formatHex(batch), HexFormat.of().formatHex(ours),
                    HexFormat.of().formatHex(kafkas));
        }
        System.out.println(count + " batches, " + wrong + " differ");
        System.exit(wrong > 0 || count == 0 ? 1 : 0);
    }
}
