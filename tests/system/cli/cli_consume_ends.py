#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""When "kbroker consume" and "kbroker work --idle" end, and what they say then."""
import os
import subprocess
import time

from device_lib import DEV, kbroker, txn_begin
from queue_lib import EXPLICIT, RELEASE, Worker, configure, put, run_parts
from tap import equal, say


def call(*argv):
    return subprocess.run(("timeout", "50", "kbroker", *argv), capture_output=True, text=True,
                          check=False)


def until(name):
    put(name, b"a")
    time.sleep(2)
    done = call("consume", name, "--until", "-1s")
    equal("a past --until needs no later record", (done.returncode, done.stdout), (0, "a\n"))
    equal("nor does kcat's form", call("consume", name, "-o", "e@-1s").stdout, "a\n")
    end = int(time.time()) + 10
    done = call("consume", name, "--until", f"{end}000")
    equal("a future one ends when it has passed", (done.returncode, time.time() > end), (0, True))


def added(name):
    put(name, b"a")
    with subprocess.Popen(("kbroker", "consume", name, "--from-beginning", "--timeout-ms", "900"),
                          stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        kbroker("topic", "alter", name, "--partitions", "2")
        put(name, b"b", partition=1)
        equal("a short --timeout-ms misses no added partition", process.stdout.read(), b"b\n")


def transaction(name):
    configure(name, "share.isolation.level=read_uncommitted")
    fd = os.open(f"{DEV}/{name}/0", os.O_WRONLY)
    txn = txn_begin(fd, 600000)
    os.write(fd, b"a\n")
    with Worker(name, name, 1, EXPLICIT) as worker:
        worker.ack(RELEASE, worker.take())
        worker.sync()
    configure(name, "share.isolation.level=read_committed")
    time.sleep(3)
    done = call("work", name, "--group", name, "--idle", "1s", "--", "true")
    say(done.returncode == 1 and "open transaction" in done.stderr and "quota" not in done.stderr,
        "work --idle names the transaction that holds a retry", done.stderr)
    os.close(txn)
    os.close(fd)


run_parts(until, added, transaction)
