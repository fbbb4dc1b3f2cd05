#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Share consumers with transactions, compaction, retention, restarts and dead letters.
A check that is named KAFKA-N looks for the bug that Apache Kafka had under that number.
"""
import os
import time

from device_lib import (DEV, DIR, Thread, batch, batch_records, gzip_, kbroker, records_of, topic,
                        txn_abort, txn_begin, txn_commit)
from queue_lib import DEAD, configure, dead_letters, numbered, put, run_parts, values_of
from share_client import ACCEPT, GAP, REJECT, RELEASE, ShareConsumer, acks_of, consumers, counts, offsets
from tap import equal, say
from waits import comes_true, wait_for


def crash():
    kbroker("broker", "stop", "--now")
    kbroker("broker", "start", "--dir", DIR)


def until(consumer, value):
    """All jobs up to one with that value"""
    jobs = []
    wait_for(lambda: jobs.extend(consumer.fetch(wait_ms=60000).jobs) or value in values_of(jobs))
    return jobs


def data(jobs):
    return [job.value for job in jobs if job.value is not None]


def isolation(q):
    def begin(value):
        fd = os.open(f"{DEV}/{q}/0", os.O_WRONLY)
        txn = txn_begin(fd)
        os.write(fd, value + b"\n")
        return txn
    kbroker("broker", "alter", "--config", "transaction.state.log.num.partitions=1")
    committed, = consumers(q, 1, "share.isolation.level=read_committed")
    configure("all", "share.auto.offset.reset=earliest")
    put(q, b"first")
    txn_abort(begin(b"aborted"))
    txn_commit(begin(b"committed"))
    txn = begin(b"open")
    put(q, b"last")
    equal("by default a group gets all records", data(until(ShareConsumer("all", [q]).join(), b"last")),
          [b"first", b"aborted", b"committed", b"open", b"last"])
    equal("with read_committed no aborted ones, and none behind an open transaction",
          values_of(until(committed, b"committed") + committed.fetch().jobs), [b"first", b"committed"])
    committed.send_fetch(wait_ms=600000)
    txn_commit(txn)
    equal("its commit ends the wait", values_of(committed.answer().jobs), [b"open", b"last"])


def compaction(q):
    def is_compacted():
        a.conn.produce(q, 0, batch([b"filler"], key=b"filler"))
        return records_of(f"{DEV}/{q}/0")[0]["value"] == b"new"
    a, = consumers(q, 1, "share.partition.max.record.locks=3")
    kbroker("broker", "alter", "--config", "log.cleaner.backoff.ms=50", "--config", "log.flush.offset.checkpoint.interval.ms=100")
    for values in [b"old"] * 3, [b"old", b"new"]:
        a.conn.produce(q, 0, batch(values, key=b"key"))
    a.finish(a.take(3), RELEASE)
    kbroker("topic", "alter", q, "--config", "cleanup.policy=compact", "--config", "min.cleanable.dirty.ratio=0", "--config", "segment.ms=100")
    say(comes_true(is_compacted), "compaction removes released jobs")
    jobs = until(a, b"new")
    equal("KAFKA-17351 they leave the window, and are not delivered", (min(offsets(jobs)) >= 3, data(jobs)[0]), (True, b"new"))
    kinds = [(job.offset, job.offset, ACCEPT if job.value else GAP) for job in jobs]
    equal("holes in a batch are acknowledged as gaps", a.acknowledge({(q, 0): kinds}).parts[q, 0].ack_error, 0)
    kbroker("topic", "delete", q)


def retention(q):
    a, = consumers(q, 1)
    put(q, *numbered(8))
    jobs = a.take(3)
    a.finish(jobs[:1], RELEASE)
    kbroker("partition", "delete-records", q, "0", "--offset", "6")
    equal("a group goes on at the log start, without an error", a.fetch(wait_ms=60000).parts[q, 0][::4], (0, [(6, 7, 1)]))
    equal("held jobs below it are acknowledged, and never come back", (a.finish(jobs[1:2]), a.finish(jobs[2:], RELEASE), a.fetch().jobs), (0, 0, []))


def window(q):
    a, b = consumers(q, 2, "share.partition.max.record.locks=6")
    for _ in range(4):
        put(q, b"x" * 100, b"y" * 100)
    jobs = a.fetch(wait_ms=60000, size=1).jobs
    equal("KAFKA-18936 one batch comes although it is larger than MaxBytes", offsets(jobs), [0, 1])
    jobs += a.take(4)
    equal("a full window gives no more", b.fetch().jobs, [])
    a.finish(jobs, RELEASE)
    jobs = a.fetch(size=400).jobs
    say(0 < len(jobs) == len(data(jobs)) <= 2, "KAFKA-19808 a short read acquires only the records that it returns", str(jobs))


def release(q):
    a, b = consumers(q, 2)
    put(q, *numbered(5))
    equal("two members hold alternate jobs", [each.take(1)[0].offset for each in (a, b, a, b, a)], list(range(5)))
    a.close()
    equal("KAFKA-19953 all jobs of one are released, and none of the other", counts(b.take(3) + b.fetch().jobs), [(0, 2), (2, 2), (4, 2)])


def reload(q):
    a, = consumers(q, 1)
    for _ in range(3):
        put(q, *numbered(4))
    jobs = a.take(10)
    late = ShareConsumer("late", [q]).join()
    # Acknowledgements below the start succeed once the leader has chosen it.
    say(comes_true(lambda: not late.fetch().jobs and not late.finish(jobs)), "a group begins at the latest offset")
    late.close()
    put(q, b"last")
    equal("scattered jobs are accepted", a.finish([jobs[n] for n in (0, 1, 5, 8)]), 0)
    crash()
    a, = consumers(q, 1)
    equal("KAFKA-19954, 18494, 19789 after a crash each other job comes once, from within a batch",
          sorted(offsets(until(a, b"last"))), [2, 3, 4, 6, 7, 9, 10, 11, 12])
    equal("a group that has got nothing has kept its start", values_of(ShareConsumer("late", [q]).join().take(1)), [b"last"])


def crowd(q):
    def work(consumer):
        acks = {}
        while acks or len(accepted) < 300:
            answer = consumer.fetch(7, 100, acks)
            failures.extend(part for part in answer.parts.values() if part.error or part.ack_error)
            kinds = {job.offset: RELEASE if job.deliveries == 1 and job.offset % 5 == 0 else ACCEPT for job in answer.jobs}
            accepted.extend(job.offset for job in answer.jobs if kinds[job.offset] == ACCEPT)
            acks = {(q, 0): [(offset, offset, kind) for offset, kind in kinds.items()]} if kinds else {}
        return "done"
    accepted, failures = [], []
    threads = [Thread(work, each) for each in consumers(q, 5, "share.partition.max.record.locks=20")]
    for _ in range(30):
        put(q, *numbered(10))
    equal("KAFKA-20505 acknowledgements wake waiting fetches without a deadlock", {thread.result() for thread in threads}, {"done"})
    equal("KAFKA-19789 and each job is accepted once", (sorted(accepted), failures), (list(range(300)), []))


def default_letters(q):
    a, = consumers(q, 1)
    put(q, b"job")
    for _ in range(5):
        a.finish(a.take(1), RELEASE)
    equal("a client's group has dead letters with the record",
          [(each["value"], each["about"]["delivery.count"])
           for each in dead_letters(f"dlq.{q}.{q}", 1)], [(b"job", "5")])


def letters(q):
    topic("dlq.small", 1, "max.message.bytes=3000")
    a, = consumers(q, 1, DEAD + "topic.name=dlq.small", DEAD + "copy.record.enable=true")
    values = [b"%d" % n * 1000 for n in range(8)]
    a.conn.produce(q, 0, batch(records=gzip_(batch_records([bytes(8 << 20)] + values)), count=9, attributes=1))
    equal("a client rejects a compressed batch", a.acknowledge(acks_of(a.take(9), REJECT)).parts[q, 0].ack_error, 0)
    found = dead_letters("dlq.small", 8)
    equal("KAFKA-20723, 20771 its dead letters are written within max.message.bytes, past a record of 8 MiB",
          sorted(letter["value"] for letter in found), values)
    configure(q, DEAD + "copy.record.enable=false")
    put(q, b"bare")
    a.finish(a.take(1), REJECT)
    equal("dead letters have times of the wall clock, also without the record",
          {(letter["value"] is None, abs(letter["timestamp"] / 1000 - time.time()) < 600) for letter in dead_letters("dlq.small", 9)},
          {(False, True), (True, True)})


run_parts(isolation, compaction, retention, window, release, reload, crowd, default_letters,
          letters)
