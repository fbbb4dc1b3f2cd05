#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""When "kbroker consume" and "kbroker work --idle" end, and what they write then."""
import fcntl
import os
import socket
import subprocess
import sys
import tempfile
import termios
import time

from device_lib import DEV, kbroker, txn_begin
from queue_lib import EXPLICIT, RELEASE, Worker, configure, put, run_parts
from tap import equal, say
from waits import wait_for

SO_SNDBUFFORCE = 32
# Each line fills a page of a pipe.
PAGES = [b"%04095d" % number for number in range(200)]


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


def blocked(*argv):
    """Starts a consumer, and returns it once it has filled its pipe."""
    process = subprocess.Popen(("kbroker", "consume", "-q", *argv), stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE)
    full = fcntl.fcntl(process.stdout, fcntl.F_GETPIPE_SZ).to_bytes(4, sys.byteorder)
    wait_for(lambda: fcntl.ioctl(process.stdout, termios.FIONREAD, bytes(4)) == full)
    return process


def writes(name):
    put(name, *PAGES)
    for argv in ("consume", name, "-e"), ("produce", name, "--tee"):
        ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        theirs.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, 4 << 20)
        with ours, theirs, tempfile.TemporaryFile() as lines:
            lines.write(b"\n".join(PAGES))
            lines.seek(0)
            subprocess.run(("kbroker", *argv), stdin=lines, stdout=theirs, check=True)
            theirs.close()
            got = list(iter(lambda: ours.recv(1 << 20), b""))  # noqa: B023
        say(b"".join(got).split() == PAGES and len(got) < 20,
            f"{argv[0]} prints 800 KiB with a few writes", len(got))
    for options, line in ((), b"a\n"), (("--input", "json"), b'{"payload":"a"}\n'):
        with subprocess.Popen(("timeout", "50", "kbroker", "produce", name, "--tee", *options),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
            process.stdin.write(line)
            say(process.stdout.readline() == line and process.communicate() and
                not process.returncode, f"--tee writes {line} before it waits for more")


def signals(name):
    put(name, *PAGES)
    process = blocked(name, "--from-beginning")
    process.terminate()
    equal("one signal ends a consumer whose reader has stalled", process.wait(50), 1)
    process = blocked(name, "--from-beginning", "--delimiter", ",\n")
    process.terminate()
    output = process.communicate(timeout=50)[0]
    equal("a reader that resumes gets whole records", (process.returncode, output[-2:]),
          (0, b",\n"))


def unwritten(name):
    put(name, *PAGES)
    for how in "kill", "terminate", "close":
        process = blocked(name, "--group", how)
        written = fcntl.fcntl(process.stdout, fcntl.F_GETPIPE_SZ) // 4096
        getattr(process.stdout if how == "close" else process, how)()
        process.wait(50)
        rest = call("consume", name, "--group", how, "--exit").stdout.encode().split()
        say(rest == PAGES[written:], f"a group gets just the unwritten records: {how}",
            written, len(rest))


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


run_parts(until, added, writes, signals, unwritten, transaction)
