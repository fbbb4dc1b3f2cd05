#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The names with .pipe on one broker: D1 to D8 of the ABI, and how many flushes writers take."""
import errno
import os
import signal
import subprocess

from device_lib import (BATCH, DEV, DIR, RECORD, Thread, fails, flushes, kbroker, lines_of, open_,
                        position, record, run, set_format, topic, txn_begin, txn_commit)
from tap import diag, equal, say
from waits import comes_true

LINE = b"x" * 1023 + b"\n"


def pipe(node):
    return os.open(f"{node}.pipe", os.O_WRONLY)


def shell(line):
    return subprocess.run(("bash", "-c", line), capture_output=True, check=False).returncode


def committed(*nodes):
    count = 0
    for node in nodes:
        with open(node, "rb", buffering=0) as device:
            count += position(device)["high_watermark"]
    return count


def counts():
    with open("/run/big", "wb") as big:
        big.write(LINE * 32768)
    nodes = topic("big", 8)
    for command, name, records, most in (
            ("cat /run/big", "0.pipe", 32768, 150),
            ("head -c 8M /run/big | grep x", "1.pipe", 8192, 40),
            ("head -c 8M /run/big | cat", "all.pipe", 8192, 100),
            ("for i in {1..500}; do echo $i; done", "2.pipe", 500, 20),
            ("dd if=/run/big bs=128K count=32", "3", 4096, 80)):
        had, before = committed(*nodes), flushes()
        status = shell(f"{command} >{DEV}/big/{name}")
        got, count = committed(*nodes) - had, flushes() - before
        diag(f"{count} flushes")
        equal(f"D2: {command} >{name} commits all", (status, got), (0, records))
        say(0 < count <= most, f"D1: that takes at most {most} flushes")
    os.unlink("/run/big")
    kbroker("topic", "delete", "big")


def waits():
    node = topic("t")
    equal("D1: the names are not listed", sorted(os.listdir(f"{DEV}/t")), ["0", "all"])
    for name in ".pipe", "1.pipe", "0.pipe.now", "0.pipes":
        fails(f"N4: there is no {name}", errno.ENOENT, os.stat, f"{DEV}/t/{name}")
    equal("D8: the device number", os.stat(f"{node}.pipe").st_rdev, os.stat(node).st_rdev)
    fd = pipe(node)
    fails("D1: batches are refused", errno.EINVAL, set_format, fd, BATCH)
    os.write(fd, b"a\n")
    say(comes_true(lambda: lines_of(node) == b"a\n"), "D1: a record needs no further call")
    os.write(fd, b"b\nc")
    os.close(os.dup(fd))
    equal("D2: the close of a copy waits, and keeps a line open", lines_of(node), b"a\nb\n")
    os.fsync(fd)
    equal("L4: fsync() stores that line", lines_of(node), b"a\nb\nc\n")
    source, sink = os.pipe()
    os.write(sink, b"d\ne")
    os.splice(source, fd, 3)
    os.close(fd)
    equal("W15, L5: splice() and the last close()", lines_of(node), b"a\nb\nc\nd\ne\n")
    os.write(open_(f"{node}.pipe", os.O_WRONLY | os.O_DSYNC, RECORD), record(b"f"))
    equal("D6: O_DSYNC waits", committed(node), 6)
    equal("a writer is killed", shell(f"exec >{node}.pipe; printf 'g\\nhalf'; kill -9 $$"),
          -signal.SIGKILL)
    say(comes_true(lambda: lines_of(node).endswith(b"f\ng\n")), "L6: its whole lines are stored")


def failures():
    node = topic("small", 1, "max.message.bytes=2000")
    fd = pipe(node)
    equal("D5: a write takes several batches", os.write(fd, LINE * 9), 9 * len(LINE))
    equal("D5: it is short before a failure", os.write(fd, b"a\n" + bytes(3000) + b"\nb\n"), 2)
    fails("D3: the next write fails", errno.EMSGSIZE, os.write, fd, b"c")
    fails("D3: so does fsync()", errno.EMSGSIZE, os.fsync, fd)
    for each in os.dup(fd), fd:
        fails("D3: and each close()", errno.EMSGSIZE, os.close, each)
    equal("D4: nothing follows the failure", lines_of(node), LINE * 9 + b"a\n")
    equal("D3: the kernel logs it once",
          subprocess.check_output("dmesg").count(b"small: process %d closed" % os.getpid()), 1)


def transactions():
    node = topic("x")
    fd = pipe(node)
    txn = txn_begin(fd)
    os.write(fd, b"a\n")
    os.close(os.dup(fd))
    equal("T1: close() does not end a transaction", lines_of(node), b"")
    os.write(fd, b"b\n")
    txn_commit(txn)
    equal("T6: the commit waits for the writes", lines_of(node), b"a\nb\n")
    txn = txn_begin(fd)
    os.write(fd, b"c\n" + bytes(2 << 20))
    fails("T8: a failure behind a short count aborts", errno.ECANCELED, txn_commit, txn)


def stops():
    node = topic("s")
    fd, other = pipe(node), pipe(node)
    for count, (how, each) in enumerate((("restart", fd), ("stop", other))):
        # A child waits for the records when it closes its copies, so it starts before the write.
        with subprocess.Popen(f"echo; read -r _; kbroker broker {how} >/dev/null", shell=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
            child.stdout.readline()
            os.write(each, b"%d\n" % count)
        equal(f"the {how} succeeds", child.returncode, 0)
    equal("D7: close() does not wait for a stopped broker", Thread(os.close, other).result(), None)
    waiting = Thread(os.write, fd, b"2\n")
    waiting.sleeps()
    kbroker("broker", "start", "--dir", DIR)
    waiting.result()
    os.close(fd)
    equal("D7: a restart and a stop lose nothing", lines_of(node), b"0\n1\n2\n")


def main():
    counts()
    waits()
    failures()
    transactions()
    stops()


run(main)
