// SPDX-License-Identifier: GPL-2.0-only
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

import org.HdrHistogram.AtomicHistogram;
import org.HdrHistogram.Histogram;

/**
 * One run of a load on a topic that exists. Its options are:
 *
 *   producers, and their configs
 *   rate      records a second of all producers together; 0 is full speed
 *   tail      1 for a consumer that reads what they write
 *   lead      seconds before the measurement begins
 *   seconds   its least length
 *   bytes     It goes on until so many have been sent, but not beyond
 *   longest   seconds.
 *   backlog   a topic with backlog_partitions; the measurement lasts until a further consumer has read all of it
 */
final class Run {
    /** At full speed the producers wait while so many records are not done. */
    private static final int AHEAD_MAX = 50_000;
    /** At a fixed rate, the records that were due get so long for their answers. */
    private static final long GRACE_NS = 1_000_000_000;
    private static final long HOUR_US = 3_600_000_000L, TICK_NS = 10_000_000;

    private final Options options;
    private final Topic topic;
    private final double rate;
    private final boolean tail;
    private final List<Topic.Writer> writers = new ArrayList<>();
    private final List<Task> producers = new ArrayList<>(), consumers = new ArrayList<>();
    private final LongAdder sent = new LongAdder(), acknowledged = new LongAdder(), consumed = new LongAdder();
    private final Histogram acknowledgements = new AtomicHistogram(HOUR_US, 3), deliveries = new AtomicHistogram(HOUR_US, 3);
    /** The records that are due between these times are measured, or at full speed those that arrive then. */
    private volatile long from = Long.MAX_VALUE, until = Long.MAX_VALUE;
    private volatile boolean closing;
    private volatile Exception failure;

    /** The counters at one moment. The times of the processors are those of the host and of this program. */
    private record Moment(long ns, long done, double bytes, long busyNs, long ownNs) { }

    Run(Options options) {
        this.options = options;
        topic = Topic.of(options);
        rate = options.number("rate");
        tail = options.count("tail") > 0;
    }

    private void fail(Exception e) {
        if (!closing && failure == null)
            failure = e;
    }

    private void note(Histogram times, long due) {
        long now = System.nanoTime(), when = rate > 0 ? due : now;

        if (when >= from && when < until)
            times.recordValue(Math.max(now - due, 0) / 1000);
    }

    /** At a fixed rate, a record that is given up has waited at least until now. */
    private void answered(long due, Exception e) {
        if (e == null)
            acknowledged.increment();
        else
            fail(e);
        if (e == null || rate > 0)
            note(acknowledgements, due);
    }

    private void produceAtRate(int index, long begin) {
        for (long n = index, due; (due = begin + (long) (n * 1e9 / rate)) < until; n += writers.size()) {
            for (long early; !closing && (early = due - System.nanoTime()) > 0;)
                LockSupport.parkNanos(early);
            try {
                if (closing) {
                    note(acknowledgements, due);
                } else {
                    sent.increment();
                    writers.get(index).send(due, Values.get(n));
                }
            } catch (Exception e) {
                answered(due, e);
            }
        }
    }

    private void produceAtFullSpeed(int index) throws Exception {
        for (long n = index; until == Long.MAX_VALUE; n += writers.size()) {
            while (sent.sum() - done() > AHEAD_MAX)
                Thread.sleep(1);
            sent.increment();
            writers.get(index).send(System.nanoTime(), Values.get(n));
        }
    }

    private Task consume(Topic.Reader reader, LongAdder count, long limit) {
        Task task = new Task(() -> {
            try {
                while (!closing && count.sum() < limit)
                    reader.poll(due -> {
                        count.increment();
                        if (count == consumed)
                            note(deliveries, due);
                    });
            } finally {
                reader.close();
            }
        }, this::fail);

        consumers.add(task);
        return task;
    }

    /** Returns false if the time has run out. */
    private boolean await(BooleanSupplier condition, long ns) throws Exception {
        for (long end = System.nanoTime() + ns; failure == null; Thread.sleep(5)) {
            if (condition.getAsBoolean())
                return true;
            if (System.nanoTime() > end)
                return false;
        }
        throw failure;
    }

    private void expect(BooleanSupplier condition, String what) throws Exception {
        if (!await(condition, TimeUnit.SECONDS.toNanos(Topic.PATIENCE_S)))
            throw new TimeoutException(what);
    }

    /** Returns the records that are acknowledged and, if there is a consumer, read. */
    private long done() {
        return tail ? Math.min(acknowledged.sum(), consumed.sum()) : acknowledged.sum();
    }

    private double bytes() {
        return writers.stream().mapToDouble(Topic.Writer::bytes).sum();
    }

    /** The kernel measures idle time, but only samples the rest. */
    private Moment moment() throws IOException {
        List<String> stat = Files.readAllLines(Path.of("/proc/stat"));
        String[] ticks = stat.get(0).split(" +");
        long processors = stat.stream().filter(line -> line.startsWith("cpu")).count() - 1, now = System.nanoTime();
        long idle = Long.parseLong(ticks[4]) + Long.parseLong(ticks[5]) + Long.parseLong(ticks[8]);

        return new Moment(now, done(), bytes(), now * processors - idle * TICK_NS,
                          ProcessHandle.current().info().totalCpuDuration().get().toNanos());
    }

    private void start() throws Exception {
        for (int i = 0; i < options.count("producers"); i++)
            writers.add(topic.writer(options, this::answered));
        if (tail)
            consume(topic.reader(false), consumed, Long.MAX_VALUE);
        // No collection is left over from the run before.
        System.gc();
        long begin = System.nanoTime();

        for (int i = 0; i < writers.size(); i++) {
            int index = i;

            producers.add(new Task(rate > 0 ? () -> produceAtRate(index, begin) :
                                   () -> produceAtFullSpeed(index), this::fail));
        }
        await(() -> false, options.nanos("lead"));
        expect(() -> done() > 0, "the first record does not arrive");
    }

    private void close() throws Exception {
        until = Math.min(until, System.nanoTime());
        closing = true;
        for (Task producer : producers)
            producer.end();
        for (Topic.Writer writer : writers)
            writer.close();
        for (Task consumer : consumers)
            consumer.join();
    }

    Map<String, Number> measure() throws Exception {
        Topic backlog = options.text("backlog").isEmpty() ? null : Topic.of(new Options(
            "server=" + options.text("server") + "\ttopic=" + options.text("backlog") + "\tpartitions=" + options.text("backlog_partitions")));
        long before = topic.records(), waiting = backlog == null ? 0 : backlog.records(), endedMs;
        Topic.Reader late = backlog == null ? null : backlog.reader(true);
        Moment first, last;

        try {
            start();
            from = System.nanoTime();
            first = moment();
            if (late != null) {
                expect(consume(late, new LongAdder(), waiting)::isDone, "the backlog is not read");
            } else {
                await(() -> false, options.nanos("seconds"));
                await(() -> bytes() - first.bytes >= options.number("bytes"), options.nanos("longest") - options.nanos("seconds"));
            }
            expect(() -> done() > first.done, "no record arrives");
            last = moment();
            until = System.nanoTime();
            endedMs = System.currentTimeMillis();
            if (rate > 0)
                await(() -> producers.stream().allMatch(Task::isDone) && done() == sent.sum(), GRACE_NS);
        } finally {
            close();
        }
        long stored = topic.records() - before, records = late == null ? last.done - first.done : waiting;
        double seconds = (last.ns - first.ns) / 1e9, ownNs = last.ownNs - first.ownNs;
        Map<String, Number> figures = new LinkedHashMap<>();

        if (stored < acknowledged.sum())
            throw new IOException(acknowledged.sum() + " records were acknowledged, but the topic has " + stored);
        figures.put("records_per_second", records / seconds);
        if (acknowledgements.getTotalCount() > 0) {
            figures.put("p50_us", acknowledgements.getValueAtPercentile(50));
            figures.put("p99_us", acknowledgements.getValueAtPercentile(99));
        }
        if (deliveries.getTotalCount() > 0)
            figures.put("delivery_p99_us", deliveries.getValueAtPercentile(99));
        figures.put("cpu_us", Math.max(last.busyNs - first.busyNs - ownNs, 0) / 1e3 / records);
        figures.put("client_us", ownNs / 1e3 / records);
        figures.put("sent_mib", (last.bytes - first.bytes) / (1 << 20));
        figures.put("stored", stored);
        figures.put("seconds", seconds);
        figures.put("ended", endedMs / 1e3);
        return figures;
    }
}
