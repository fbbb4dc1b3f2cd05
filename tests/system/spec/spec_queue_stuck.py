#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""What must not stop a queue: a job that is too large for its reader, a damaged batch, a missing dead-letter topic
and a job with many headers (J4, J10 and J15 of the ABI text)."""
import contextlib
import json
import os
import signal
import subprocess
import tempfile
import time

from device_lib import DEV, DIR, RECORD, batches_in, kbroker, open_, record
from queue_lib import (ACCEPT, DEAD, EXPLICIT, NO_PAUSE, REJECT, RELEASE, Worker, configure, dead_letters, numbered, outcome,
                       put, remaining, run_parts, values_of)
from queue_view_lib import described, shows
from tap import equal, say
from waits import comes_true, wait_for

MIB = 1 << 20
DAMAGED = "the record is damaged"


def write(path, text):
    with open(path, "w", encoding="ascii") as file:
        file.write(text)


def stuck(group):
    return described(group)["offsets"][0]["queue"]["stuck"] or ""


def logged(text):
    return text.encode() in subprocess.check_output(("dmesg",))


def redrive(group):
    done = subprocess.run(("kbroker", "group", "redrive", group, "--json"), capture_output=True, check=False)
    return done.returncode, *(json.loads(done.stdout)[0][key] for key in ("redriven", "gone", "left"))


@contextlib.contextmanager
def cgroup(limit, size):
    with tempfile.TemporaryDirectory() as top:
        subprocess.run(("mount", "-t", "cgroup2", "none", top), check=True)
        try:
            write(f"{top}/cgroup.subtree_control", "+memory")
            os.mkdir(f"{top}/reader")
            write(f"{top}/reader/{limit}", str(size))
            yield f"{top}/reader"
        finally:
            wait_for(lambda: outcome(os.rmdir, f"{top}/reader") != "EBUSY")
            subprocess.run(("umount", top), check=True)


def reader_in(path, name, group):
    return subprocess.Popen(("sh", "-c", 'echo $$ >"$0"/cgroup.procs && exec dd if="$1" of=/dev/null count=1 status=none',
                             path, f"{DEV}/{name}/+{group}"))


def kernel_bytes(path):
    with open(f"{path}/memory.stat", encoding="ascii") as file:
        return int(dict(map(str.split, file))["kernel"])


def too_large(q):
    kbroker("topic", "alter", q, "--config", f"max.message.bytes={20 * MIB}")
    put(q, b"x" * (12 * MIB))
    put(q, b"small")
    for group, size in ("batch", 8 * MIB), ("copy", 20 * MIB):
        configure(group, NO_PAUSE, "share.delivery.count.limit=2", DEAD + "copy.record.enable=false")
        with Worker(q, group) as other, cgroup("memory.max", size) as path:
            # The broker counts the attempt after the reader has gone.
            ends = [reader_in(path, q, group).wait()]
            wait_for(lambda group=group: described(group)["offsets"][0]["queue"]["next_offset"] > 0)
            ends.append(reader_in(path, q, group).wait())
            equal("J10 a job that kills its readers becomes a dead letter",
                  [(each["about"]["offset"], each["about"]["delivery.count"]) for each in dead_letters(f"dlq.{q}.{group}", 1)], [("0", "2")])
            equal(f"J4 readers without memory for the {group} of a job are killed, and the next job goes on",
                  (ends, other.take(16 * MIB)[1:3]), ([-signal.SIGKILL] * 2, (1, 1)))
    configure(q, "share.delivery.count.limit=2", NO_PAUSE)
    # Above memory.high a reader sleeps in its allocation.
    with Worker(q, q) as other:
        for how in signal.SIGTERM, signal.SIGKILL:
            with cgroup("memory.high", 3 * MIB) as path:
                reader = reader_in(path, q, q)
                wait_for(lambda: kernel_bytes(path) > 2 * MIB)
                reader.send_signal(how)
                reader.wait()
        equal("J4 a reader that is stopped while it waits for memory costs no attempt", other.take(16 * MIB)[1:3], (0, 1))


def too_large_in_order(q):
    kbroker("topic", "alter", q, "--config", f"max.message.bytes={20 * MIB}")
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, RECORD), "wb", buffering=0) as out:
        for value, key in (b"x" * (12 * MIB), b"a"), (b"successor", b"a"), (b"other", b"b"):
            out.write(record(value, key))
    configure(q, "share.order.by.key=true")
    with Worker(q, q, 3, EXPLICIT) as worker, cgroup("memory.max", 8 * MIB) as path:
        reader_in(path, q, q).wait()
        wait_for(lambda: described(q)["offsets"][0]["queue"]["next_offset"] > 0)
        equal("J4 a job that has killed its reader keeps its key", [job[1:3] for job in worker.gather(2, 16 * MIB)], [(0, 2), (2, 1)])


def no_memory(q):
    if not os.path.exists("/sys/kernel/debug/failslab"):
        subprocess.run(("mount", "-t", "debugfs", "none", "/sys/kernel/debug"), stderr=subprocess.DEVNULL, check=False)
    if not os.path.exists("/sys/kernel/debug/failslab"):
        say(True, "J4 a reader's ENOMEM # SKIP this kernel injects no faults")
        return
    write("/sys/kernel/debug/failslab/ignore-gfp-wait", "N")
    write("/sys/kernel/debug/failslab/verbose", "0")
    nth, results, attempts = os.open("/proc/thread-self/fail-nth", os.O_RDWR), set(), set()
    with Worker(q, q, 1, EXPLICIT) as other:
        for number in range(1, 5):
            put(q, b"job")
            with Worker(q, q) as worker:
                os.pwrite(nth, b"%d" % number, 0)
                result = outcome(os.read, worker.fd, 4096)
                os.pwrite(nth, b"0", 0)
            results.add((result, bool(other.events())))
            wait_for(lambda: described(q)["offsets"][0]["queue"]["next_offset"] == number)
            attempts.add(other.take().attempt)
            other.ack(ACCEPT)
    os.close(nth)
    equal("J4 a reader's ENOMEM is an attempt, and pauses no other worker", (results - {(0, True)}, attempts), ({("ENOMEM", True)}, {2}))


def damage(name, batch, at):
    """Change byte @at of that batch in the log."""
    path, start = f"{DIR}/{name}-0/{0:020}.log", 0
    data = batches_in(path)
    for _ in range(batch):
        start += 12 + int.from_bytes(data[start + 8:start + 12], "big")
    with open(path, "r+b") as log:
        os.pwrite(log.fileno(), bytes((data[start + at] ^ 0x40,)), start + at)


def damaged(q):
    for values in (b"first",), numbered(5), (b"behind",):
        put(q, *values)
    configure(q, "share.partition.max.record.locks=3")
    configure("ordered", "share.order.by.key=true")
    configure("bare", DEAD + "enable=false")
    with Worker(q, "held") as worker:
        worker.gather(2)
        damage(q, 1, 70)
        worker.ack(REJECT)
        equal("J10 a job whose record is damaged after its delivery gets a letter with headers only",
              [(each["value"], each["about"]["message"]) for each in dead_letters(f"dlq.{q}.held", 1)], [(None, DAMAGED)])
    for group in q, "ordered":
        with Worker(q, group) as worker:
            equal(f"J15 {group}: the jobs around a damaged batch are delivered", values_of(worker.gather(2)), [b"first", b"behind"])
            equal("J15 each of its offsets gets a letter with headers only",
                  sorted((each["about"]["offset"], each["value"], each["about"]["message"]) for each in dead_letters(f"dlq.{q}.{group}", 5)),
                  [(str(offset), None, DAMAGED) for offset in range(1, 6)])
    say(logged(f"{q}-0: no replica can read offsets 1 to 5; share group {q} "), "the kernel's log names them")
    remaining(q, "bare")
    shows("without dead letters they count as dropped", "bare", dropped=5, stuck_partitions=0)
    equal("a redrive fails for their letters", redrive(q), (1, 0, 5, 0))


def damaged_header(q):
    kbroker("topic", "alter", q, "--config", "index.interval.bytes=1")
    for values in (b"first",), numbered(3), (b"second",), numbered(2), (b"third",):
        put(q, *values)
    with Worker(q, "earlier") as worker:
        for _ in range(5):
            worker.take()
            worker.ack(REJECT)
        dead_letters(f"dlq.{q}.earlier", 5)
    damage(q, 3, 60)    # the count of records
    damage(q, 1, 16)    # the magic
    with Worker(q, q) as worker:
        equal("J15 damaged headers cost only the jobs of their batches", values_of(worker.gather(3)), [b"first", b"second", b"third"])
        equal("J15 which get letters", sorted(each["about"]["offset"] for each in dead_letters(f"dlq.{q}.{q}", 5)), list("12356"))
    equal("a redrive leaves the copies of damaged records, takes the others, and fails", redrive("earlier"), (1, 2, 0, 3))


def unreadable(q):
    put(q, b"x" * 9000)
    path = f"{DIR}/{q}-0/{0:020}.log"
    data = batches_in(path)
    with Worker(q, q) as worker, open(path, "r+b") as log:
        log.truncate(100)
        say(worker.idle(0.1) and "cannot be read" in stuck(q) and logged(f"{q}-0: share group {q} cannot read offset 0"),
            "a read that fails is shown and logged", stuck(q))
        os.pwrite(log.fileno(), data, 0)
        equal("J15 it is no damage: the job comes when the log can be read", worker.take()[1:3], (0, 1))


def as_user(uid, function, *args):
    os.setresuid(uid, uid, 0)
    try:
        return function(*args)
    finally:
        os.setresuid(0, 0, 0)


def owner(q):
    def rejecting(name, group, uid=1000):
        worker = as_user(uid, Worker, name, group)
        worker.take()
        worker.ack(REJECT)
        return worker

    def boxes():
        return [name for name in os.listdir(DEV) if name.startswith(f"dlq.{q}.")]

    kbroker("topic", "alter", q, "--owner", "1000", "--mode", "0600")
    put(q, b"job")
    with as_user(1000, Worker, q, q) as worker:
        worker.take()
        equal("an open creates no dead-letter topic", boxes(), [])
        worker.ack(REJECT)
        equal("J10b the first letter does",
              [each["value"] for each in dead_letters(f"dlq.{q}.{q}", 1)], [b"job"])
    configure("named", DEAD + "topic.name=common")
    configure("off", DEAD + "auto.create.topics.enable=false")
    workers = [rejecting(q, "named"), rejecting(q, "off"), rejecting(f"dlq.{q}.{q}", "again")]
    equal("J10b also with a configured name, and for dead letters of dead letters",
          [len(dead_letters(name, 1)) for name in ("common", f"dlq.dlq.{q}.{q}.again")], [1, 1])
    say(comes_true(lambda: "does not exist" in stuck("off")), "J10b but not if a config forbids it")
    for number in range(62):
        kbroker("topic", "create", f"dlq.{q}.old{number}", "--partitions", "1")
    groups = [f"g{number}" for number in range(3)]
    kbroker("topic", "alter", q, "--mode", "0644")
    workers += [rejecting(q, group, 1001) for group in groups]
    wait_for(lambda: sum("64 dead-letter topics" in stuck(group) for group in groups) == 2)
    equal("J10b readers get 64 of them, and describe says so", len(boxes()), 64)
    workers.append(rejecting(q, "writer"))
    wait_for(lambda: stuck("writer") or f"dlq.{q}.writer" in boxes())
    equal("J10b which leaves room for the group of a writer", stuck("writer"), "")
    refused = next(group for group in groups if stuck(group))
    configure(refused, DEAD + "auto.create.topics.enable=true")
    equal("J10 a config allows more", len(dead_letters(f"dlq.{q}.{refused}", 1)), 1)


def refusal(q):
    write(f"{DIR}/dlq.{q}.{q}-0", "a file in the place of the log")
    cause = ""
    try:
        kbroker("topic", "create", f"dlq.{q}.{q}")
    except RuntimeError as error:
        cause = str(error)
    put(q, b"job")
    with Worker(q, q) as worker:
        worker.take()
        worker.ack(REJECT)
        wait_for(lambda: "it cannot be created" in stuck(q))
        told = stuck(q).partition("it cannot be created: ")[2]
        say(told and told in cause, "describe says why the dead-letter topic cannot be created", f"{stuck(q)}\n{cause}")


def headers(q):
    own = [(b"h%d" % number, b"v") for number in range(10000)]
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, RECORD), "wb", buffering=0) as out:
        for count in 9992, 9995, 10000:
            out.write(record(b"%d" % count, headers=own[:count]))
    with Worker(q, q) as worker:
        for _ in range(3):
            worker.take(MIB)
            worker.ack(REJECT)
        letters = dead_letters(f"dlq.{q}.{q}", 3)
        shows("J10 jobs with as many headers as a record may have get their letters", q, dead_letters=3)
    equal("J10 the surplus is in one header", [(each["headers"][:9991] == own[:9991], each["headers"][9991][0]) for each in letters],
          [(True, b"h9991"), (True, b"__dlq.errors.headers"), (True, b"__dlq.errors.headers")])
    equal("they can be redriven", redrive(q), (0, 3, 0, 0))


def reasons(q):
    configure(q, "share.delivery.count.limit=2", NO_PAUSE, DEAD + "topic.name=late", DEAD + "auto.create.topics.enable=false")
    put(q, b"rejected")
    before = int(time.time() * 1000)
    with open(f"{DEV}/{q}/+{q}", "r+b", buffering=0) as worker:
        worker.read(99)
        worker.write("reject zu groß: 100%s\n".encode())
        after = time.time() * 1000
        wait_for(lambda: stuck(q))
        time.sleep(0.005)
        kbroker("topic", "create", "late")
        about = dead_letters("late", 1)[0]["about"]
    equal("J10 a letter has the worker's reason and the time of the failure, also if it is written later",
          (about["message"], about["reason"], before - 2 <= int(about["time"]) <= after + 2), ("rejected by the worker", "zu groß: 100%s", True))
    put(q, b"failing")
    with Worker(q, q) as worker:
        for _ in range(2):
            worker.take()
            worker.ack(RELEASE)
        equal("J10 without a reason that header is empty", dead_letters("late", 2)[1]["about"]["reason"], "")


run_parts(unreadable, too_large, too_large_in_order, no_memory, damaged, damaged_header, owner, refusal, headers, reasons)
