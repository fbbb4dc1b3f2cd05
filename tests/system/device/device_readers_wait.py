#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The readers of libkbroker and "kbroker consume" wait through a stop or an upgrade on request."""
import ctypes
import errno
import os
import select
import shutil
import signal
import subprocess
import time

from backup_lib import PLACE
from device_lib import DIR, Thread, kbroker, topic
from history_lib import YEAR, Place, add, trim
from library_lib import AWAY, SETTINGS, WAIT, Reader
from queue_lib import ACCEPT, numbered, put, run_parts
from tap import equal, say
from waits import comes_true, wait_for


def stop():
    kbroker("broker", "stop", "--now")


def start():
    kbroker("broker", "start", "--dir", DIR)


def upgrade():
    """The user-mode machine has no installed module, and its KASAN trips over a reload."""
    if os.path.exists(f"/lib/modules/{os.uname().release}/modules.dep"):
        kbroker("upgrade", "--reload")
        return
    kbroker("broker", "stop")
    wait_for(module_is_free, 10)
    start()


def module_is_free():
    with open("/sys/module/kbroker/refcnt", encoding="ascii") as file:
        return not int(file.read())


def command(*argv):
    return subprocess.Popen(("kbroker", *argv), stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def result(process):
    out, told = process.communicate(timeout=120)
    print("#", told)
    return process.returncode, out.split()


def close(*readers):
    for reader in readers:
        reader.call("close")


def library(name):
    put(name, b"a", b"b")
    stop()
    opens = [Thread(Reader, kind, name, WAIT) for kind in SETTINGS]
    time.sleep(10)
    say(all(each.is_alive() for each in opens), "the first open waits for the broker")
    start()
    readers = [each.result() for each in opens]
    fds = [each.call("fd") for each in readers]
    equal("and then reads", [each.finish() for each in readers], [b"a"] * 3)
    equal("a missing topic is refused", Reader("member", "missing", WAIT).error, -errno.ENOENT)
    upgrade()
    equal("busy readers outlast an upgrade", [each.finish() for each in readers], [b"b"] * 3)
    stop()
    equal("a stop is no error", [each.take(5000) for each in readers], [0] * 3)
    equal("and not idleness", [each.state()[0] for each in readers], [AWAY] * 3)
    start()
    put(name, b"c")
    for reader, fd in zip(readers, fds):
        value = 0
        while not value and select.select([fd], [], [], 60)[0]:
            value = reader.finish(0)
        equal(f"the {reader.kind}'s descriptor still serves an event loop", value, b"c")
    stop()
    start()
    kbroker("topic", "delete", name)
    equal("a deleted topic is an error", [each.take() for each in readers], [-errno.ENODEV] * 3)
    topic(name)
    put(name, *numbered(9))
    time.sleep(1)
    equal("and so is its namesake", [each.take() for each in readers], [-errno.ENODEV] * 3)
    close(*readers)


def batches(name):
    put(name, *numbered(3000))
    member = Reader("member", name, WAIT)
    values = []
    for _ in range(2):
        values += [member.take() for _ in range(1000)]
        stop()
        say(comes_true(module_is_free), "a member in the middle of a batch frees the module")
        equal("its commit says that it is too late", member.call("commit"), -errno.ESTALE)
        start()
    values += iter(lambda: member.take(5000), 0)
    equal("it misses nothing", list(dict.fromkeys(values)), numbered(3000))
    say(len(values) <= 3002, "and repeats only the records that it was working on", len(values))
    close(member)


def overtaken(name):
    consumer = Reader("consumer", name, WAIT)
    stop()
    start()
    put(name, b"a", b"b")
    trim(name, 1)
    equal("retention meanwhile is reported", (consumer.take(), consumer.take()),
          (-errno.EPIPE, b"b"))
    close(consumer)

    groups = f"{name}-member", "command"
    for group in groups:
        kbroker("group", "reset-offsets", group, "--topic", name, "--to-earliest")
    put(name, b"c")
    trim(name, 2)
    for when, taken, status in ("is told", -errno.EPIPE, 1), ("is told only once", b"c", 0):
        member = Reader("member", name)
        equal(f"a group {when}", member.take(), taken)
        close(member)
        equal(f"consume {when}", result(command("consume", name, "--group", "command", "--exit")),
              (status, [b"c"] * status))

    # The command prints "c" after it has found its start in both partitions.
    kbroker("topic", "alter", name, "--partitions", "2")
    for partition, when in (1, "before"), (0, "after"):
        process = command("consume", name, "--offset", "-1", "--timeout-ms", "30000")
        process.stdout.readline()
        process.send_signal(signal.SIGSTOP)
        add(name, ["lost"], partition)
        trim(name, "latest", partition)
        process.send_signal(signal.SIGCONT)
        equal(f"consume fails at a loss {when} a partition's first record", result(process)[0], 1)


def produce(name, values, *options):
    """All records have the same timestamp."""
    subprocess.run(("kbroker", "produce", name, "--timestamp", "2100-01-01", *options),
                   input=b"\n".join(values) + b"\n", check=True)


def snapshot(name, before=(), after=(), first=2):
    """@before and @after are options of the producers. @first records precede a new marker."""
    kbroker("topic", "alter", name, "--config", f"message.timestamp.after.max.ms={2**62}")
    put(name, b"kept")
    stop()
    subprocess.run(("cp", "-a", DIR, f"{DIR}.old"), check=True)
    start()
    produce(name, [b"lost"] * 2, *before)
    read, skipped = Reader("consumer", name, WAIT), Reader("consumer", name, WAIT)
    process = command("consume", name, "--wait", "--from-beginning", "--timeout-ms", "30000")
    for _ in range(3):
        read.take()
        process.stdout.readline()
    skipped.call("assign", 0, ctypes.c_int64(-1))
    stop()
    start()
    equal(f"{name}: the same log is no news", [read.take(3000), skipped.take(3000)], [0, 0])
    process.send_signal(signal.SIGSTOP)
    stop()
    shutil.rmtree(DIR)
    os.rename(f"{DIR}.old", DIR)
    start()
    produce(name, numbered(4)[:first], *after)
    produce(name, numbered(4)[first:])
    process.send_signal(signal.SIGCONT)
    for what, consumer in ("read", read), ("skipped", skipped):
        equal(f"{name}: new records at offsets that were {what} are reported and read",
              [consumer.take(5000) for _ in range(7)], [-errno.EPIPE, b"kept", *numbered(4), 0])
    equal(f"{name}: consume prints them, too", result(process), (0, [b"kept", *numbered(4)]))
    close(read, skipped)


def old_marker(name):
    """The offset before the readers' position had no record."""
    snapshot(name, before=["--transaction"])


def new_marker(name):
    """The offset of the readers' last record has no record now."""
    snapshot(name, after=["--transaction"], first=1)


def answers(name):
    put(name, b"a", b"b", b"c")
    worker = Reader("worker", name, WAIT, jobs=3)
    worker.finish()
    worker.take()
    stop()
    start()
    equal("a job that still runs does not come again", (worker.finish(), worker.take(3000)),
          (b"c", 0))
    equal("its answer accepts nothing", worker.ack(ACCEPT, 1), -errno.ESTALE)
    equal("then it comes again", worker.finish(), b"b")
    equal("one commit doubts the answers from before", [worker.call("commit") for _ in "12"],
          [-errno.ESTALE, 0])
    close(worker)


def consume(name):
    """Each command is held up by its full pipe during the upgrade."""
    values = [b"%01000d" % number for number in range(1500)]
    for first in range(0, 1500, 100):
        put(name, *values[first:first + 100])
    place = Place(name)
    place.save(*YEAR)
    trim(name, 300)
    modes = {"--from-beginning --timeout-ms 5000": values[300:] + [b"new"],
             "--exit": values[300:], f"--history {place.path} --count 1501": values + [b"new"],
             "--group g --timeout-ms 5000": values[300:] + [b"new"],
             "--group h --exit": values[300:]}
    stop()
    processes = [command("consume", name, "--wait", *mode.split()) for mode in modes]
    say(all(b"is not running" in each.stderr.readline() for each in processes),
        "consume --wait says that it waits for the first start")
    start()
    wait_for(lambda: all(select.select([each.stdout], [], [], 0)[0] for each in processes))
    upgrade()
    put(name, b"new")
    stop()
    results = [Thread(result, each) for each in processes]
    time.sleep(20)
    start()
    for (mode, wanted), thread in zip(modes.items(), results):
        status, got = thread.result()
        if "--group" in mode and len(got) == len(wanted) + 1:
            got = list(dict.fromkeys(got))
        say((status, got) == (0, wanted), f"{mode} outlasts an upgrade and a stop",
            f"status {status}, {len(got)} records")
    processes = [command("consume", name, "--wait", *mode) for mode in (("-o", "-1"), ("-G", "h"))]
    for each in processes:
        each.stdout.readline()
    kbroker("topic", "delete", name)
    equal("a deleted topic ends it", [result(each)[0] for each in processes], [1, 1])
    shutil.rmtree(PLACE)


run_parts(snapshot, old_marker, new_marker, library, batches, overtaken, answers, consume)
