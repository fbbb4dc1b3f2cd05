#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Dead letters and redrives of a queue: J10 and J16 of the ABI text, and the rights that they need."""
import contextlib
import errno
import fcntl
import json
import os
import struct
import time

from device_lib import DEV, DIR, RECORD, fails, ioc, kbroker, open_, opens_as, record, topic
from queue_lib import (ACCEPT, DEAD, EXPLICIT, HOUR_MS, NO_PAUSE, REDRIVE, REJECT, RELEASE, Worker,
                       after, brief, configure, dead_letters, numbered, outcome, put, put_jobs,
                       remaining, run_parts, values_of)
from queue_view_lib import described, shows
from tap import equal, say
from waits import comes_true, wait_for

GET_RETENTION = ioc(2, 25, 16)
TWICE = ("share.delivery.count.limit=2", "share.retry.backoff.ms=10", "share.retry.backoff.max.ms=50")


@contextlib.contextmanager
def user(uid):
    os.setgroups([])
    os.setresgid(uid, uid, 0)
    os.setresuid(uid, uid, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)
        os.setresgid(0, 0, 0)


def fail(worker, kind):
    job = worker.take(2 << 20)
    worker.ack(kind)
    return job


def dead_values(name, count):
    return [letter["value"] for letter in dead_letters(name, count)]


def letters(q):
    kbroker("topic", "alter", q, "--partitions", "2")
    configure(q, NO_PAUSE)
    headers, then = [(b"h", b"1"), (b"null", None), (b"h", b"")], int(time.time() * 1000) - 99999
    with open(open_(f"{DEV}/{q}/1", os.O_WRONLY, RECORD), "wb", buffering=0) as out:
        out.write(record(b"\0two\nlines", b"key", headers, timestamp=then))
        out.write(record(None))
    worker = Worker(q, q)
    fail(worker, REJECT)
    first, = dead_letters(f"dlq.{q}.{q}", 1)
    equal("J10 a rejected job becomes a dead letter with its key, value, timestamp and headers",
          (first["key"], first["value"], first["timestamp"], first["headers"][:-8]), (b"key", b"\0two\nlines", then, headers))
    equal("J10 followed by its origin", list(first["about"].items())[:5],
          [("topic", q), ("partition", "1"), ("offset", "0"), ("group", q), ("delivery.count", "1")])
    equal("J5 the attempts are counted", [fail(worker, RELEASE).attempt for _ in range(5)], [1, 2, 3, 4, 5])
    _, second = dead_letters(f"dlq.{q}.{q}", 2)
    equal("J10 the release after the last makes a dead letter; nulls stay null",
          (second["key"], second["value"], second["about"]["offset"], second["about"]["delivery.count"]), (None, None, "1", "5"))
    say(first["about"]["message"] != second["about"]["message"], "J10 the message tells the two causes apart")
    worker.close()
    put(q, b"poison", partition=1)
    for _ in range(5):
        Worker(q, q).take()
    equal("J10 so does a job that ends each of its workers, also the last one", dead_values(f"dlq.{q}.{q}", 3)[2:], [b"poison"])
    equal("J10 all are finished", remaining(q, q, 2), [])


def crowd(q):
    put(q, *numbered(300))
    with Worker(q, q, 300, EXPLICIT) as worker:
        for job in worker.gather(300):
            worker.ack(REJECT if job.offset % 3 else ACCEPT, job)
    equal("J10 of one batch, only the rejected jobs become dead letters", sorted(map(int, dead_values(f"dlq.{q}.{q}", 200))),
          [number for number in range(300) if number % 3])
    before = set(os.listdir(DEV))
    for group in "a b", "a:b", "x" * 249:
        fail(Worker(q, group), REJECT)
    wait_for(lambda: len(set(os.listdir(DEV)) - before) == 3)
    equal("J10 groups whose names do not fit into a topic's have a topic each",
          sorted(dead_letters(name, 1)[0]["about"]["group"] for name in set(os.listdir(DEV)) - before), ["a b", "a:b", "x" * 249])


def configs(q):
    put(q, b"job")
    topic("named")
    configure(q, DEAD + "topic.name=named", DEAD + "copy.record.enable=false")
    fail(Worker(q, q), REJECT)
    equal("J3 configs name the topic, and leave the record out",
          [(letter["value"], letter["about"]["offset"]) for letter in dead_letters("named", 1)], [(None, "0")])
    configure("without", DEAD + "enable=false")
    worker = Worker(q, "without")
    job = fail(worker, REJECT)
    equal("J3 or turn dead letters off: a rejected job is finished at once",
          (outcome(worker.ack, REDRIVE, job), os.path.exists(f"{DEV}/dlq.{q}.without")), (0, False))


def configs_of(name):
    return json.loads(kbroker("topic", "describe", name, "--json"))[0]["configs"]


def rights_of(name):
    status = os.stat(f"{DEV}/{name}/0")
    return status.st_uid, status.st_gid, status.st_mode & 0o777


def rights(q):
    dead = f"dlq.{q}.{q}"
    kbroker("topic", "alter", q, "--owner", "1000", "--group", "1001", "--mode", "0640", "--config", "retention.ms=3600000")
    configure(q, *TWICE)
    put(q, b"good", b"rejected")
    with user(1001):
        worker = Worker(q, q)
        good = fail(worker, ACCEPT)
        fail(worker, REJECT)
        equal("J1 a user who may only read is a worker", (good.value, outcome(worker.sync)), (b"good", 0))
        equal("J10 and gets a dead-letter topic", dead_values(dead, 1), [b"rejected"])
        fails("J16 that user cannot redrive", errno.EACCES, worker.ack, REDRIVE, good)
    with user(1000):
        fails("J16 the topic's owner cannot redrive either", errno.EACCES, Worker(q, q).ack, REDRIVE, good)
    equal("its topic has the owner, group and mode of the jobs'", rights_of(dead),
          (1000, 1001, 0o640))
    equal("so nobody else reads them there", [opens_as(uid, f"{DEV}/{dead}/0") for uid in (1001, 1002)], [0, errno.EACCES])
    equal("and they do not expire", str(json.loads(kbroker("topic", "describe", dead, "--json"))[0]["configs"]["retention.ms"]), "-1")
    kbroker("broker", "alter", "--owner", "1000")
    with user(1000):
        equal("J16 the broker's owner may redrive", outcome(Worker(q, q).ack, REDRIVE, good), 0)
    kbroker("broker", "alter", "--owner", "root")


def foreign(q):
    """A reader chooses the group, and with it the name of the dead-letter topic."""
    kbroker("topic", "alter", q, "--owner", "1000", "--mode", "0600")
    kbroker("topic", "create", f"dlq.{q}.{q}", "--owner", "1002", "--mode", "0600")
    configure(q, *TWICE)
    put(q, b"private")
    with user(1000):
        worker = Worker(q, q)
        fail(worker, RELEASE)
        fail(worker, RELEASE)
    wait_for(lambda: dead_letters(f"dlq.{q}.{q}") or described(q)["queue"]["stuck_partitions"])
    equal("a worker does not write to another user's topic that has the default name", dead_values(f"dlq.{q}.{q}", 0), [])


def untouched(q):
    def rejects(what, uid, group, options, letters, *configs):
        """A topic with @options has the default name, and a record of its own."""
        name = f"dlq.{q}.{group}"
        kbroker("topic", "create", name, "--partitions", "1", *options.split())
        put_jobs(name, (b"own", b"key"))
        before = rights_of(name), configs_of(name)
        configure(group, NO_PAUSE, *configs)
        with user(uid):
            worker = Worker(q, group)
        fail(worker, REJECT)
        wait_for(lambda: (queue := described(group)["queue"])["stuck_partitions"] or
                 queue["dead_letters"])
        equal(f"J10c {what}", (rights_of(name), configs_of(name),
                               described(group)["queue"]["dead_letters"]), (*before, letters))

    put(q, b"job")
    kbroker("topic", "alter", q, "--owner", "1000", "--group", "1000", "--mode", "0660")
    rejects("a user's worker leaves root's topic alone", 1000, "wide", "--mode 0644", 0)
    rejects("also one that can take the letter", 1000, "narrow", "--mode 0600", 1)
    rejects("a compacted topic is refused unchanged", 0, "compacted",
            "--mode 0644 --config cleanup.policy=compact", 0)
    kbroker("topic", "alter", q, "--mode", "0644")
    rejects("a reader does not change another user's topic", 1001, "reader",
            "--owner 1002 --mode 0600", 1, DEAD + "auto.create.topics.enable=false")
    rejects("nor does root's worker", 0, "root", "--owner 1002 --mode 0600", 1)


def common(q):
    kbroker("topic", "alter", q, "--owner", "1000", "--mode", "0644")
    put(q, b"job")
    configure(q, DEAD + "topic.name=everybody")
    with user(1000):
        fail(Worker(q, q), REJECT)
    dead_letters("everybody", 1)
    equal("J10b a user's letter does not make that user the owner of a named topic",
          rights_of("everybody"), (0, 0, 0o600))


def adopted(q):
    """Topics that somebody has created without configs, under a broker that keeps little"""
    def config(name, key):
        return str(configs_of(name).get(key))

    def size(name):
        described, = json.loads(kbroker("topic", "describe", name, "--configs", "--json"))
        return next(each["value"] for each in described["all_configs"]
                    if each["name"] == "retention.bytes")

    def kept(name):
        with open(f"{DEV}/{name}/0", "rb", buffering=0) as device:
            return struct.unpack_from("=q", fcntl.ioctl(device, GET_RETENTION, bytes(16)))[0]

    dead = f"dlq.{q}.{q}"
    kbroker("broker", "alter", "--config", "log.retention.ms=3600000",
            "--config", "log.retention.bytes=5000000")
    kbroker("topic", "alter", q, "--mode", "0600")
    kbroker("topic", "create", dead, "--mode", "0666")
    topic("plain")
    topic("brief", 1, "retention.ms=60000")
    equal("J10c a topic whose name begins with dlq. ignores the broker's retention",
          (kept(dead), kept("plain")), (-1, 3600000))
    equal("J10c also its limit of size", (size(dead), size("plain")), ("-1", "5000000"))
    kbroker("broker", "alter", "--delete-config", "log.retention.bytes")
    put(q, b"job")
    for name in "plain", "brief":
        configure(name, DEAD + f"topic.name={name}")
    for group, name in (q, dead), ("plain", "plain"), ("brief", "brief"):
        fail(Worker(q, group), REJECT)
        dead_letters(name, 1)
    equal("J10c any topic keeps its letters, unless it sets its own retention",
          [config(name, "retention.ms") for name in (dead, "plain", "brief")],
          ["-1", "-1", "60000"])
    equal("J10c one with the default name keeps its rights, but admits only readers of the jobs",
          (config(dead, "dead.letter.source"), rights_of(dead), opens_as(1002, f"{DEV}/{dead}/0")),
          (q, (0, 0, 0o666), errno.EACCES))
    kbroker("broker", "alter", "--delete-config", "log.retention.ms")


def unwritable(q):
    configure(q, DEAD + "auto.create.topics.enable=false", "share.partition.max.record.locks=2",
              "share.partition.max.waiting=2", "share.delivery.count.limit=1")
    put(q, *numbered(10))
    with Worker(q, q) as worker:
        equal("J14 jobs whose letters cannot be written hold up no others, and do not come again",
              [fail(worker, kind).offset for kind in (REJECT, RELEASE) * 5], list(range(10)))
        shows("J10 they are shown", q, failed=10, stuck_partitions=1)
        say(worker.idle(1.5), "J10 and stay failed")
    configure(q, DEAD + "auto.create.topics.enable=true")
    equal("J10 until their letters are written", dead_values(f"dlq.{q}.{q}", 10), numbered(10))


def large(q):
    value = b"x" * 1048500
    put(q, value)
    fail(Worker(q, "default"), REJECT)
    say(dead_values(f"dlq.{q}.default", 1) == [value], "J10 a job of the largest size fits into the default topic, with the added headers")
    topic("small", 1, "max.message.bytes=2000")
    configure(q, DEAD + "topic.name=small", *TWICE)
    put(q, b"y" * 3000, b"z" * 3000, b"fits")
    worker = Worker(q, q, 4, EXPLICIT)
    jobs = worker.gather(4, 2 << 20)
    for job, kind in zip(jobs, (ACCEPT, REJECT, RELEASE, REJECT)):
        worker.ack(kind, job)
    equal("J10 a job that is too large for the topic does not hold up other dead letters", dead_values("small", 1), [b"fits"])
    equal("J9 a released job is retried", fail(worker, ACCEPT)[1:3], (2, 2))
    fails("J10 if it was rejected, it is kept", errno.EAGAIN, worker.ack, REDRIVE, jobs[1])
    worker.sync()
    worker.close()
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR)
    kbroker("topic", "alter", "small", "--config", "max.message.bytes=9000")
    worker = Worker(q, q)
    say(worker.idle(0.1), "J10 and not delivered again, also after a crash")
    equal("J10 until it can be written", dead_values("small", 2), [b"fits", b"y" * 3000])


def deleted(q):
    put(q, b"first", b"second")
    worker = Worker(q, q)
    fail(worker, REJECT)
    dead_letters(f"dlq.{q}.{q}", 1)
    kbroker("topic", "delete", f"dlq.{q}.{q}", "--now")
    fail(worker, REJECT)
    say(comes_true(lambda: b"second" in dead_values(f"dlq.{q}.{q}", 0)), "J10 a dead-letter topic that was deleted is created again")


def redrive(q):
    configure(q, "share.partition.max.waiting=100")
    put(q, *numbered(4))
    remaining(q, "bystander")
    worker = Worker(q, q)
    gone, accepted, _, rejected = (fail(worker, kind) for kind in (ACCEPT, ACCEPT, RELEASE, REJECT))
    held = worker.take()
    equal("J16 a job that is held, or was never delivered", {outcome(worker.ack, REDRIVE, job) for job in (held, (0, 4))}, {"EALREADY"})
    kbroker("partition", "delete-records", q, "0", "--offset", "1")
    equal("J16 offsets that the log does not have", {outcome(worker.ack, REDRIVE, job) for job in (gone, (0, 5), (0, 2 ** 63 - 1))}, {"ERANGE"})
    equal("J16 an accepted job is redriven, once", [outcome(worker.ack, REDRIVE, accepted) for _ in range(2)], [0, "EALREADY"])
    say(comes_true(lambda: not outcome(worker.ack, REDRIVE, rejected)) and dead_letters(f"dlq.{q}.{q}"), "J16 a rejected one when its dead letter is there")
    worker.sync()
    worker.close()
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR)
    equal("J16 they come with no deliveries counted, also after a crash", [brief(job) for job in remaining(q, q)], [(b"1", 1), (b"2", 1)])
    equal("J16 and to no other group", values_of(remaining(q, "bystander")), [])
    put(q, *numbered(100))
    worker = Worker(q, q, 100, EXPLICIT)
    for job in worker.gather(100):
        worker.ack(RELEASE, job, 3600000)
    fails("J16 at the limit of J24", errno.ENOBUFS, worker.ack, REDRIVE, accepted)


def too_far(q):
    configure(q, "share.delay.max.ms=1000")
    put_jobs(q, (b"later", None, after(HOUR_MS)))
    remaining(q, q)
    dead_letters(f"dlq.{q}.{q}", 1)
    configure(q, f"share.delay.max.ms={2 * HOUR_MS}")
    kbroker("group", "redrive", q)
    equal("J23 a redriven job does not run early",
          (remaining(q, q), described(q)["queue"]["delayed"]), ([], 1))


run_parts(redrive, large, letters, crowd, configs, rights, foreign, untouched, common, adopted,
          unwritable, deleted, too_far)
