#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""ShareFetch and ShareAcknowledge: sessions, acknowledgements, locks, limits and rights."""
import os
import pathlib
import subprocess
import time

from device_lib import DEV, DIR, kbroker, open_, set_isolation, topic, txn_abort, txn_begin
from listener_client import HOST, Connection
from queue_lib import (HOUR_MS, Worker, brief, configure, numbered, put, put_jobs, remaining,
                       run_parts, values_of)
from queue_view_lib import shows
from sasl_lib import authenticate
from share_client import (ACCEPT, BATCH_OPTIMIZED, CLOSE, GAP, INVALID_REQUEST, INVALID_STATE, NO_ROOM, NO_SESSION,
                          NOT_LEADER, OPEN, REJECT, RELEASE, RENEW, UNKNOWN_ID, WRONG_EPOCH,
                          ShareConsumer, acks_of, consumers, counts, offsets)
from tap import equal, say
from waits import comes_true, wait_for

TOPIC_DENIED, GROUP_DENIED = 29, 30
KIB, ANY_SIZE = 1024, 50 << 20


def park(consumer):
    """Send a fetch that outlasts the test, and wait until the broker has it."""
    consumer.conn.client_id = name = f"{consumer.member}-{consumer.epoch}"
    consumer.send_fetch(wait_ms=HOUR_MS)
    assert comes_true(lambda: name in kbroker("--json", "connection", "list"))


def twin(consumer, conn=None):
    """The same member on another connection"""
    other = ShareConsumer(consumer.group, consumer.topics, conn, consumer.member)
    other.epoch = consumer.epoch
    return other


def errors(answer):
    return {partition: part.error for partition, part in answer.parts.items()}


def bounds(q):
    a, b, c = consumers(q, 3)
    kbroker("broker", "alter", "--config", "group.share.max.share.sessions=2")
    equal("sessions are opened up to the limit, and opened again", [each.fetch(epoch=OPEN).error for each in (a, b, b)], [0, 0, 0])
    began = time.monotonic()
    refused = c.fetch(wait_ms=200)
    say(refused.error == NO_ROOM and "group.share.max.share.sessions" in refused.message and time.monotonic() - began > 0.15,
        "the next one is refused after its wait", str(refused))
    a.conn.close()
    say(comes_true(lambda: not c.fetch().error), "and accepted when a connection has closed")
    kbroker("broker", "alter", "--delete-config", "group.share.max.share.sessions")
    equal("a session with too many partitions ends", [b.fetch(add=[(q, n) for n in range(50001)]).error, b.fetch().error],
          [NO_ROOM, NO_SESSION])


def sessions(q):
    a, b = consumers(q, 2)
    p = q, 0
    equal("requests need a session", [a.fetch(epoch=1).error, a.fetch(epoch=CLOSE).error, a.acknowledge({}, epoch=1).error], [NO_SESSION] * 3)
    equal("acknowledgements do not open one", [a.acknowledge({}).error, a.fetch(acks={p: [(0, 0, ACCEPT)]}).error], [WRONG_EPOCH, INVALID_REQUEST])
    for group, member in (None, "m"), ("", "m"), ("g" * 250, "m"), (q, None), (q, ""), (q, "m" * 37):
        odd = ShareConsumer(group, [q])
        odd.member = member
        equal(f"the ids {group!r:.8} and {member!r:.8} are refused", odd.fetch().error, INVALID_REQUEST)
    equal("a partition without news is named only at first", [errors(a.fetch()) for _ in range(2)], [{p: 0}, {}])
    equal("both requests raise one epoch", [a.acknowledge({}).error] + [a.fetch(epoch=n).error for n in (2, 4, -2, 3)], [0] + [WRONG_EPOCH] * 3 + [0])
    put(q, *numbered(4))
    held = a.take(3)
    answer = a.fetch(acks=acks_of(held[:1]), forget=[p], wait_ms=HOUR_MS)
    equal("a forgotten partition is acknowledged, and not fetched", (answer.parts[p].ack_error, answer.jobs), (0, []))
    equal("a refused ShareAcknowledge does not add it", (a.acknowledge({p: [(1, 0, ACCEPT)]}).error, a.fetch().jobs), (0, []))
    again = twin(a)
    equal("a session that is opened again keeps its jobs locked", offsets(again.fetch(epoch=OPEN).jobs), [3])
    a.conn.socket.shutdown(1)
    equal("its old connection does not end it", (a.conn.closed(), again.fetch().error, b.fetch().jobs), (True, 0, []))
    park(again)
    closed = twin(again).acknowledge(acks_of(held[1:2]), epoch=CLOSE)
    equal("another connection closes it, and displaces its fetch", (closed.parts[p].ack_error, again.answer().error), (0, WRONG_EPOCH))
    equal("the jobs that it has not accepted are released", (counts(b.take(2)), again.fetch().error), ([(2, 2), (3, 2)], NO_SESSION))
    park(b)
    b.conn.close()
    again.epoch = OPEN
    equal("so are those of a connection that closes", counts(again.fetch(wait_ms=20000).jobs[:1]), [(2, 3)])
    again.ids["unknown"] = bytes(range(16))
    missing = {(q, -1): 3, (q, 1): 3, ("unknown", 0): UNKNOWN_ID}
    equal("unknown partitions end a wait", errors(again.fetch(wait_ms=HOUR_MS, add=missing, forget=[p])), missing)


def acks(q):
    a, b = consumers(q, 2, "share.delivery.count.limit=2")
    p = q, 0
    put(q, *numbered(7))
    equal("jobs come with their records", [job[1:] for job in a.take(6)], [(n, 1, b"%d" % n) for n in range(6)])
    other = b.take(1)
    for name, bad in {"a reversed range": (2, 1, ACCEPT), "an overlap": (0, 1, ACCEPT), "no type": (1, 1), "too few types": (1, 3, 1, 1),
                      "type 5": (1, 1, 5), "type 5 among others": (1, 2, 1, 5), "type -1": (1, 1, 255),
                      "the widest range": (-2 ** 63, 2 ** 63 - 1)}.items():
        equal(f"{name} is invalid", a.acknowledge({p: [(0, 0, ACCEPT), bad]}, renew=True).parts[p].ack_error, INVALID_REQUEST)
    equal("so is a renewal without its flag", a.acknowledge({p: [(0, 0, RENEW)]}).parts[p].ack_error, INVALID_REQUEST)
    equal("another member's job is refused", a.acknowledge({p: [(0, 6, ACCEPT)]}).parts[p].ack_error, INVALID_STATE)
    park(b)
    answer = a.fetch(0, HOUR_MS, {p: [(0, 3, RELEASE, ACCEPT, REJECT, GAP), (4, 5, ACCEPT)]}, size=0)
    equal("none of these had an effect; a fetch of no records only acknowledges", (answer.parts[p].ack_error, answer.jobs), (0, []))
    retried = b.answer().jobs
    equal("a release wakes a waiting fetch", counts(retried), [(0, 2)])
    equal("a finished job cannot be released", a.acknowledge({p: [(1, 1, RELEASE)]}).parts[p].ack_error, INVALID_STATE)
    equal("a job is given up at the limit of deliveries", (b.finish(retried, RELEASE), b.finish(other), b.fetch().jobs), (0, 0, []))
    shows("both failed jobs become dead letters", q, dead_letters=2, failed=0)
    equal("acknowledgements below the start offset succeed", b.finish(other), 0)
    a.version = 1
    park(a)
    put(q, b"new")
    jobs = a.answer().jobs
    equal("a record wakes a fetch of version 1, which cannot renew", (offsets(jobs), a.finish(jobs, RENEW), a.finish(jobs)), ([7], INVALID_REQUEST, 0))


def modes(q):
    a, b = consumers(q, 2)
    for _ in range(4):
        put(q, *numbered(4))
    equal("batch_optimized rounds up to a batch", offsets(a.take(5, mode=BATCH_OPTIMIZED)), list(range(8)))
    first, second = (each.fetch(2).parts[q, 0] for each in (a, b))
    equal("with record_limit two members share a batch", (first.acquired, second.acquired, first.records), ([(8, 9, 1)], [(10, 11, 1)], second.records))
    equal("a MaxBytes of 0 acquires nothing", a.fetch(size=0).jobs, [])
    equal("there is no third mode", a.fetch(mode=2).error, INVALID_REQUEST)
    topic("wide", 2)
    for partition in 0, 1:
        put("wide", *numbered(200), partition=partition)
    put(q, *numbered(200))
    c, seen = ShareConsumer(q, [q, "wide"]).join(), set()
    wait_for(lambda: seen.add(c.take(1)[0].partition) or len(seen) == 3)
    equal("topics and partitions take turns, and share MaxRecords", sorted(job.partition for _ in range(4) for job in c.fetch(1).jobs),
          [(q, 0), (q, 0), ("wide", 0), ("wide", 1)])


def bytes_read(function):
    """Call the function with an empty page cache. Returns its result, and what the disk read."""
    def total():
        disk = os.stat(DIR).st_dev
        stat = pathlib.Path(f"/sys/dev/block/{os.major(disk)}:{os.minor(disk)}/stat")
        return int(stat.read_text(encoding="ascii").split()[2]) * 512
    os.sync()
    pathlib.Path("/proc/sys/vm/drop_caches").write_text("1", encoding="ascii")
    before = total()
    return function(), total() - before


def backlog(q):
    a, = consumers(q, 1)
    put_jobs(q, (bytes(100 * KIB), None))
    put_jobs(q, *[(bytes(KIB), None)] * 16, times=1024)
    first = a.take(1, size=ANY_SIZE)
    equal("a large first batch is delivered", [len(job.value) for job in first], [100 * KIB])
    jobs, read = bytes_read(lambda: a.fetch(200, size=ANY_SIZE).jobs)
    equal("a fetch from a backlog gets all jobs that it asks for", offsets(jobs), [*range(1, 201)])
    say(read < 2048 * KIB, "and reads little more of the 16 MiB", f"{read} bytes")
    retried = jobs[::50]
    equal("the others are finished", (a.finish(retried, RELEASE), a.finish({*jobs} - {*retried})),
          (0, 0))
    equal("one fetch passes finished jobs", offsets(a.fetch(6, size=ANY_SIZE).jobs),
          [1, 51, 101, 151, 201, 202])
    equal("MaxBytes still ends a fetch", offsets(a.fetch(200, size=40 * KIB).jobs),
          [*range(203, 225)])


def aborted(q):
    a, = consumers(q, 1, "share.isolation.level=read_committed")
    put(q, b"first")
    equal("the job before a transaction is delivered", offsets(a.take(1)), [0])
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY), "wb", buffering=0) as device:
        txn = txn_begin(device.fileno())
        for _ in range(512):
            device.write(bytes(8 * KIB) + b"\n")
        txn_abort(txn)
        os.close(txn)
    put(q, b"last")
    with open(f"{DEV}/{q}/0", "rb", buffering=0) as device:
        set_isolation(device.fileno(), 1)
        while b"last" not in device.read(KIB):
            pass
    equal("one fetch passes 4 MiB of aborted batches", values_of(a.fetch(1, size=ANY_SIZE).jobs),
          [b"last"])


def locks(q):
    a, b = consumers(q, 2, "share.record.lock.duration.ms=60000")
    put(q, b"kept", b"lost")
    kept, lost = a.take(2)
    equal("a renewal must not fetch", a.fetch(acks=acks_of([lost], RENEW), renew=True).error, INVALID_REQUEST)
    configure(q, "share.record.lock.duration.ms=1000")
    began = time.monotonic()
    answer = a.fetch(0, acks=acks_of([lost], RENEW), size=0, renew=True)
    equal("a renewal starts a lock of the group's current duration", (answer.parts[q, 0].ack_error, answer.lock_ms), (0, 1000))
    equal("when it ends, a waiting member gets the job", (counts(b.fetch(wait_ms=HOUR_MS).jobs), time.monotonic() - began > 0.9), ([(1, 2)], True))
    equal("and the first one has lost it", a.finish([lost]), INVALID_STATE)
    configure(q, "share.renew.acknowledge.enable=false")
    equal("a group can forbid renewals", (a.finish([kept], RENEW), a.finish([kept])), (INVALID_STATE, 0))


def devices(q):
    put(q, *numbered(3))
    worker = Worker(q, q)
    client, = consumers(q, 1)
    equal("a device and a client share a group", (worker.take().offset, offsets(jobs := client.take(2))), (0, [1, 2]))
    worker.close()
    equal("the client gets the job of a worker that has gone", counts(left := client.take(1)), [(0, 2)])
    client.finish(left + jobs[:1])
    client.close()
    equal("and a worker that of the client", [brief(job) for job in remaining(q, q)], [(b"2", 2)])
    ShareConsumer("theirs", [q]).join()
    topic("added")
    put("added", b"old")
    equal("a topic that a device adds to a client's group begins at the log start", brief(Worker("added", "theirs").take()), (b"old", 1))


def quotas(q):
    a, b, c = consumers(q, 3)
    for _ in range(2):
        put(q, b"x" * 100000)
    kbroker("quota", "set", "--client-id", "slow", "--consumer-byte-rate", "100")
    a.conn.client_id = b.conn.client_id = "slow"
    answer = a.fetch(wait_ms=HOUR_MS)
    equal("a client with a small quota gets one batch, and has to wait", (offsets(answer.jobs), answer.throttle_ms > 60000), ([0], True))
    answer = b.fetch(wait_ms=HOUR_MS)
    equal("with another connection it acquires nothing", (answer.jobs, answer.throttle_ms > 0), ([], True))
    answer = c.fetch()
    equal("other clients do not wait", (counts(answer.jobs), answer.throttle_ms), ([(1, 1)], 0))


def rights(q):
    def login(name):
        subprocess.run(("kbroker", "user", "add", name, "--password-file", "-"), input=b"secret", stdout=subprocess.DEVNULL, check=True)
        conn = Connection((HOST, 9094))
        authenticate(conn, name, "secret")
        return conn
    anonymous, = consumers(q, 1)
    kbroker("listener", "add", "--sasl", f"{HOST}:9094")
    alice, bob = twin(anonymous, login("alice")), twin(anonymous, login("bob"))
    put(q, *numbered(3))
    held = alice.take(2)
    equal("other principals do not find a session", {each.fetch(epoch=n).error for each in (bob, anonymous) for n in (alice.epoch, CLOSE)}, {NO_SESSION})
    equal("with the same member id they get one of their own", (bob.fetch(0).error, bob.finish(held), alice.finish(held[:1])), (0, INVALID_STATE, 0))
    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    equal("with ACLs both requests need Read on the group", (alice.fetch().error, alice.finish(held[1:])), (GROUP_DENIED,) * 2)
    kbroker("acl", "add", "alice", "read", f"group:{q}")
    equal("and on the topic, also in an open session", (errors(alice.fetch()), alice.finish(held[1:])), ({(q, 0): TOPIC_DENIED}, TOPIC_DENIED))
    kbroker("acl", "add", "alice", "read", f"topic:{q}")
    equal("these suffice", (offsets(alice.take(1)), alice.finish(held[1:])), ([2], 0))
    kbroker("broker", "alter", "--delete-config", "authorizer.class.name")


def ends(q):
    a, = consumers(q, 1)
    park(a)
    kbroker("topic", "delete", q)
    equal("KAFKA-20533 a fetch that waits learns that its topic was deleted", errors(a.answer()), {(q, 0): UNKNOWN_ID})
    topic(q)
    put(q, b"new")
    b, = consumers(q, 1)
    equal("a new topic of that name has another id", (errors(a.fetch()), counts(b.take(1))), ({(q, 0): UNKNOWN_ID}, [(0, 1)]))
    park(b)
    kbroker("broker", "stop", "--now")
    answer = b.answer()
    equal("a broker that stops sends a fetch to the next leader",
          (answer.jobs, errors(answer)), ([], {(q, 0): NOT_LEADER}))


run_parts(bounds, sessions, acks, modes, backlog, aborted, locks, devices, quotas, rights, ends)
