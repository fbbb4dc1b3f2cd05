// SPDX-License-Identifier: GPL-2.0-only
import java.util.concurrent.atomic.LongAdder;

/**
 * Counts the records of a run, and decides when its measured time begins and ends. The lead-in
 * begins with the first record, and ends early after a fifth of the most records.
 */
class Window {
    private record Moment(long ns, long records, long ownNs) { }

    private final long leadInNs, ns, maxRecords;
    private final LongAdder records = new LongAdder();
    private Moment start, first, last;

    Window(long leadInMs, long ms, long maxRecords) {
        this.leadInNs = leadInMs * 1_000_000;
        this.ns = ms * 1_000_000;
        this.maxRecords = maxRecords;
    }

    /** Any thread may call this. */
    void add(long count) {
        records.add(count);
    }

    private Moment now() {
        return new Moment(System.nanoTime(), records.sum(),
                          ProcessHandle.current().info().totalCpuDuration().get().toNanos());
    }

    /** However short a part of the run is, it has a record. */
    private boolean hasPassed(Moment since, long ns, long most) {
        long more = records.sum() - since.records;

        return more >= most || (more > 0 && System.nanoTime() - since.ns >= ns);
    }

    /** One thread calls this repeatedly, until it returns false. */
    boolean isOpen() {
        if (start == null) {
            if (records.sum() > 0)
                start = now();
        } else if (first == null) {
            if (hasPassed(start, leadInNs, maxRecords / 5)) {
                System.out.println("begin");
                first = now();
            }
        } else if (hasPassed(first, ns, maxRecords)) {
            last = now();
            System.out.println("end");
        }
        return last == null;
    }

    /** "records" are those of the whole run. */
    String json() {
        double measured = last.records - first.records, seconds = (last.ns - first.ns) / 1e9;

        return ("{\"records_per_second\": %s, \"seconds\": %s, \"own_us_per_record\": %s, "
                + "\"records\": %s}").formatted(
            measured / seconds, seconds, (last.ownNs - first.ownNs) / 1e3 / measured,
            records.sum());
    }
}
