#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A queue while its log and its broker change: J3, J12, J15 and J17 of the ABI text."""
import glob
import json
import os
import select

from device_lib import (BATCH, DEV, DIR, RECORD, Thread, batch, batch_records, batches_in, commit,
                        gzip_, kbroker, lz4, open_, record, records_of, snappy, topic, txn_abort,
                        txn_begin, txn_commit, zstd)
from queue_lib import (ACCEPT, EXPLICIT, HOUR_MS, REJECT, RELEASE, Worker, brief, configure, dead_letters, numbered,
                       outcome, put, remaining, run_parts, values_of)
from tap import equal, say
from waits import comes_true, wait_for


def start():
    kbroker("broker", "start", "--dir", DIR)


def restart(*options):
    kbroker("broker", "stop", "--now", *options)
    start()


def lost(group):
    return sum(part["queue"]["lost"] for part in json.loads(kbroker("group", "describe", group, "--json"))[0]["offsets"])


def stored():
    """The bytes in the logs of the coordinators"""
    return sum(len(batches_in(path)) for path in glob.glob(f"{DIR}/__consumer_offsets-*/*.log"))


def unasked(q):
    put(q, b"job")
    worker = Worker(q, q)
    worker.take()
    worker.sync()
    put(q, b"next")
    before = stored()
    worker.take()
    worker.idle()
    say(comes_true(lambda: stored() > before), "J12 an acceptance is written without fsync() or close()")


def restarts(q):
    for name, store, options in (("a stop", lambda fd: None, ()), ("fsync() and a crash", os.fsync, ("--crash",)),
                                 ("COMMIT and a crash", commit, ("--crash",))):
        put(q, *numbered(8))
        with Worker(q, q, 6, EXPLICIT) as worker:
            jobs = worker.gather(6)
            for number in 0, 2, 5:
                worker.ack(ACCEPT, jobs[number])
            worker.ack(RELEASE, jobs[3])
            worker.ack(RELEASE, jobs[4], HOUR_MS)
            store(worker.fd)
            restart(*options)
        again = remaining(q, q)
        equal(f"J12 after {name}, acceptances and pauses hold, and the other jobs come", values_of(again), [b"1", b"3", b"6", b"7"])
        equal("J5 with their counts", [job.attempt for job in again[1:]], [2, 1, 1])


def cut(q):
    kbroker("topic", "alter", q, "--config", "flush.policy=async")
    path = f"{DIR}/{q}-0/{0:020}.log"
    put(q, b"kept", b"kept, too")
    size = len(batches_in(path))
    put(q, *numbered(5))
    for group in "early", "late", "later":
        with Worker(q, group, 7, EXPLICIT) as worker:
            for job in worker.gather(7):
                worker.ack(RELEASE if job.offset in (1, 3) else ACCEPT, job)
            worker.sync()
    kbroker("broker", "stop", "--crash")
    os.truncate(path, size)
    for checkpoint in glob.glob(f"{DIR}/re*-offset-checkpoint"):
        os.unlink(checkpoint)
    start()
    new = [b"new %d" % number for number in range(9)]
    wanted = [(b"kept, too", 2)] + [(value, 1) for value in new]
    with Worker(q, "early") as worker:
        first = worker.take()
        put(q, *new)
        worker.sync()
        equal("J15 records that take the offsets which a crash has cut are new jobs", [brief(job) for job in [first] + remaining(q, "early")], wanted)
    equal("J15 also if the log has grown past them before a worker comes", [brief(job) for job in remaining(q, "late")], wanted)
    restart()
    equal("J15 and after another restart", [brief(job) for job in remaining(q, "later")], wanted)
    equal("J12 but only once", remaining(q, "late"), [])


def ending(q):
    for name, end, again in (("the broker stops", ("broker", "stop", "--now"), start),
                             ("the topic is deleted", ("topic", "delete", q), lambda: kbroker("topic", "undelete", q))):
        put(q, b"done", b"held")
        holder, sleeper, poller = (Worker(q, q) for _ in range(3))
        holder.take()
        holder.sync()
        holder.take()
        os.set_blocking(sleeper.fd, True)
        poller.idle()
        read, poll = Thread(os.read, sleeper.fd, 99), Thread(poller.events, 100)
        read.sleeps()
        poll.sleeps()
        kbroker(*end)
        equal(f"J17 {name}: read() and poll() wake up", (read.result(), poll.result()), (b"", select.POLLIN | select.POLLHUP))
        equal("J17 acknowledgements fail", [outcome(holder.ack, ACCEPT), outcome(holder.sync), outcome(commit, holder.fd)], ["ENODEV"] * 3)
        again()
        equal("P12 when it is back, an old open stays at its end", holder.read(), b"")
        equal("J12 and a new one gets the unfinished job only", values_of(remaining(q, q)), [b"held"])
    with Worker(q, q):
        kbroker("topic", "delete", q, "--now")
        topic(q)
        put(q, b"new")
        equal("J3 a new topic of that name begins at its start", [brief(job) for job in remaining(q, q)], [(b"new", 1)])


def codecs(q):
    a, b, rejected = Worker(q, q), Worker(q, q), []
    for number, pack in enumerate((gzip_, snappy, lz4, zstd), 1):
        name = pack.__name__.strip("_")
        values = [name.encode() * 50 + value for value in numbered(4)]
        with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, BATCH), "wb", buffering=0) as out:
            out.write(batch(values, pack(batch_records(values)), number))
        jobs = [worker.take() for worker in (a, b, a, a)]
        b.ack(RELEASE)
        equal(f"J4 {name}: workers share a batch, and go back in it", values_of(jobs + [a.take()]), values + [values[1]])
        a.ack(REJECT)
        rejected.append(values[1])
    equal("J10 dead letters come out of compressed batches", {letter["value"] for letter in dead_letters(f"dlq.{q}.{q}", 4)}, set(rejected))


def transactions(q):
    def begin(*values):
        with open(f"{DEV}/{q}/0", "wb") as out:
            txn = txn_begin(out)
            out.write(b"".join(value + b"\n" for value in values))
        return open(txn, "rb", buffering=0)

    kbroker("broker", "alter", "--config", "transaction.state.log.num.partitions=1")
    configure(q, "share.partition.max.record.locks=100")
    configure("dirty", "share.isolation.level=read_uncommitted")
    worker = Worker(q, q)
    with begin(*numbered(150)) as aborted, begin(b"committed") as committed:
        put(q, b"plain")
        say(worker.idle(0.1), "J3 an open transaction holds the jobs back")
        equal("J3 unless the configs say otherwise", values_of(Worker(q, "dirty", 200).gather(152)), numbered(150) + [b"committed", b"plain"])
        read = Thread(worker.gather, 2)
        txn_abort(aborted)
        txn_commit(committed)
    equal("J15 aborted records are no jobs, and do not count for J14", values_of(read.result()), [b"committed", b"plain"])
    equal("J15 nor are markers", (worker.idle(), worker.events()), (True, 0))
    equal("J15 the queue goes on behind them, and nothing is lost", (remaining(q, q), lost(q)), ([], 0))


def compaction(q):
    kbroker("broker", "alter", "--config", "log.cleaner.backoff.ms=50", "--config", "log.flush.offset.checkpoint.interval.ms=200")
    kbroker("topic", "alter", q, "--config", "segment.bytes=16384", "--config", "min.cleanable.dirty.ratio=0")
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, RECORD), "wb", buffering=0) as out:
        for key in b"abaacaaa":
            out.write(record(b"x" * 3000, bytes((key,))))
        out.write(record(b"x" * 15000, b"z"))
    with Worker(q, q, 4, EXPLICIT) as worker:
        jobs = worker.gather(4)
        worker.ack(RELEASE, jobs[0])
        kbroker("topic", "alter", q, "--config", "cleanup.policy=compact")
        say(comes_true(lambda: len(records_of(f"{DEV}/{q}/0")) == 4), "compaction removes jobs that are released, held and new")
        equal("J8 one that is held can still be accepted", outcome(worker.ack, ACCEPT, jobs[2]), 0)
    worker = Worker(q, q)
    equal("J15 the others are no jobs any more", [job[1:3] for job in worker.gather(4)], [(1, 2), (4, 1), (7, 1), (8, 1)])
    worker.sync()
    equal("J15 and are not counted as lost", (worker.idle(), worker.events(), lost(q)), (True, 0, 0))


def retention(q):
    put(q, *numbered(10))
    worker = Worker(q, q, 3, EXPLICIT)
    jobs = worker.gather(3)
    worker.ack(RELEASE, jobs[0])
    worker.ack(ACCEPT, jobs[1])
    kbroker("partition", "delete-records", q, "0", "--offset", "7")
    equal("J15 a queue goes on at a log start within a batch", values_of(remaining(q, q)), numbered(10)[7:])
    worker.ack(ACCEPT, jobs[2])
    worker.sync()
    equal("J15 the jobs that were not finished are counted as lost", lost(q), 5)
    equal("J3 a new group begins there, and has lost nothing", (values_of(remaining(q, "new")), lost("new")), (numbered(10)[7:], 0))
    worker.close()
    remaining(q, q)
    put(q, *numbered(4))
    kbroker("broker", "alter", "--config", "log.retention.check.interval.ms=100")
    kbroker("topic", "alter", q, "--config", "retention.ms=1")
    wait_for(lambda: not records_of(f"{DEV}/{q}/0"))
    kbroker("topic", "alter", q, "--config", "retention.ms=-1")
    equal("J15 so are jobs that expire while there is no worker", (remaining(q, q), lost(q)), ([], 9))


def latest(q):
    configure(q, "share.auto.offset.reset=latest")
    put(q, b"old")
    with Worker(q, q) as worker:
        say(worker.idle(), "J3 a config lets a group begin at the end")
    put(q, b"new")
    restart()
    equal("J12 that start is kept, although its worker got nothing", values_of(remaining(q, q)), [b"new"])


run_parts(unasked, restarts, cut, latest, ending, codecs, transactions, compaction, retention)
