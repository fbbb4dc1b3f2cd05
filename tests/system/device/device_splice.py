#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""splice() with a file system that is frozen, writes that fail, and pipes that others use: W15a and W16 of the ABI text."""
import contextlib
import errno
import fcntl
import os
import struct
import subprocess
import termios
import time

from device_lib import (DIR, RECORD, Thread, drain, fails, kbroker, lines_of, open_, record,
                        records_of, run, topic)
from tap import equal, say
from waits import wait_for

PAGE = os.sysconf("SC_PAGE_SIZE")
DISK = os.path.dirname(DIR)


def fsfreeze(option):
    return subprocess.call(("fsfreeze", option, DISK))


@contextlib.contextmanager
def frozen():
    assert fsfreeze("-f") == 0
    try:
        yield
    finally:
        fsfreeze("-u")


def pipe(pages=16):
    """Its ends do not block; the third is an end for reading that does."""
    out, into = os.pipe2(os.O_NONBLOCK)
    fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, pages * PAGE)
    return out, into, os.open(f"/proc/self/fd/{out}", os.O_RDONLY)


def unread(fd):
    return struct.unpack("i", fcntl.ioctl(fd, termios.FIONREAD, bytes(4)))[0]


def fill(into):
    """Write whole pages until the pipe is full; what was written"""
    data = b""
    with contextlib.suppress(BlockingIOError):
        while True:
            data += b"f" * os.write(into, b"f" * PAGE)
    return data


def waits_for_thaw(thread):
    """Nothing else makes it sleep uninterruptibly for long."""
    def state():
        with open(f"/proc/self/task/{thread.tid}/stat", encoding="ascii") as stat:
            return stat.read().rsplit(")", 1)[1].split()[0]
    return thread.sleeps() and wait_for(lambda: state() == "D")


def untaken():
    node = topic("untaken", 1, "max.message.bytes=1000")
    fd = os.open(node, os.O_WRONLY)
    out, into, _ = pipe()
    good, long = b"a line\n" * 1000, b"x" * (3 * PAGE) + b"\n"
    os.write(into, good + long)
    equal("W15a: the length is kept", os.splice(out, fd, 14), 14)
    equal("W15a: lines for several batches are written, up to one that is too long", os.splice(out, fd, 1 << 20), len(good) - 14)
    fails("W15a: which fails as in write()", errno.EMSGSIZE, os.splice, out, fd, 1 << 20)
    fails("W15a: also with a length that ends within a page", errno.EMSGSIZE, os.splice, out, fd, 2 * PAGE + 5)
    os.write(into, b"later")
    equal("W15a: and stays in the pipe", drain(out), long + b"later")
    equal("W15a: the others are records", lines_of(node), good)
    full = fill(into)
    fails("W15a: from a full pipe", errno.EMSGSIZE, os.splice, out, fd, 1 << 20)
    equal("W15a: nothing is lost", drain(out), full)
    fails("W15a: an empty pipe", errno.EAGAIN, os.splice, out, fd, 100, None, None, os.SPLICE_F_NONBLOCK)
    os.close(into)
    equal("W15a: and one without writers", os.splice(out, fd, 100), 0)
    with open(f"{DIR}.source", "w+b", buffering=0) as source:
        os.unlink(source.name)
        source.write(good + long)
        source.seek(0)
        equal("W15: sendfile() ends before that line, too", (os.sendfile(fd, source.fileno(), None, 1 << 20), source.tell()), (len(good),) * 2)
        fails("W15: and then fails", errno.EMSGSIZE, os.sendfile, fd, source.fileno(), None, 1 << 20)
    equal("W15: its records", lines_of(node), 2 * good)


def writing():
    """The first write to a topic grows its file, so it needs the file system."""
    node = topic("frozen")
    fd = os.open(node, os.O_WRONLY)
    out, into, _ = pipe()
    os.write(into, b"one\n")
    with frozen():
        splicer = Thread(os.splice, out, fd, 100)
        say(waits_for_thaw(splicer), "splice() to the device waits for a frozen file system")
        free = Thread(os.write, into, b"two\n").result() == 4
        say(free, "W16: without blocking writers of the pipe")
        if free:
            equal("W15a: another reader gets only what is behind its bytes", drain(out), b"two\n")
    equal("W16: it goes on after the thaw", (splicer.result(), lines_of(node)), (4, b"one\n"))
    return free


def failing(name, other_reader):
    """A write waits behind another one through the same open, and then fails; meanwhile the pipe is filled."""
    fd = open_(topic(name), os.O_WRONLY, RECORD)
    out, into, _ = pipe(4)
    wrong = b"\xff" * (PAGE + 100)
    os.write(into, wrong)
    with frozen():
        first = Thread(os.write, fd, record(b"first"))
        waits_for_thaw(first)
        splicer = Thread(os.splice, out, fd, 1 << 20)
        wait_for(lambda: not unread(out))
        if other_reader:
            drain(out)
        more = b"m" * os.write(into, b"m" * 10) + fill(into)
    first.result()
    return splicer.result(), drain(out), wrong, more


def failures():
    result, left, wrong, more = failing("failing", False)
    say(result in ("EINVAL", "EMSGSIZE") and left == wrong + more, "W15a: writers leave room for the bytes of a write that fails", f"{result}")
    result, left, _, more = failing("lost", True)
    equal("W15a: unless another reader has made room for them", (result, left), ("EIO", more))


def in_order():
    """Two splices from one pipe wait behind a write through the same open, and then both fail."""
    fd = open_(topic("order"), os.O_WRONLY, RECORD)
    out, into, _ = pipe()
    wrong = b"\xff" * 100 + b"\xfe" * 100
    os.write(into, wrong)
    with frozen():
        threads = [Thread(os.write, fd, record(b"first"))]
        waits_for_thaw(threads[0])
        for _ in range(2):
            threads.append(Thread(os.splice, out, fd, 100))
            wait_for(lambda: unread(out) <= 100)
            threads[-1].sleeps()
        equal("W15a: a second splice from the pipe takes nothing before the first has ended", unread(out), 100)
    for thread in threads:
        thread.result()
    equal("W15a: so the bytes that both leave are in order", drain(out), wrong)


def reading():
    """The broker must open old segments again. That waits for a frozen file system unless their names are cached."""
    nodes = [topic(name, 1, "segment.bytes=16384") for name in ("old1", "old2", "old3")]
    line = b"r" * 2999 + b"\n"
    for node in nodes * 8:
        with open(node, "wb", buffering=0) as device:
            device.write(line)
    kbroker("broker", "stop")
    # The scrub would open them first.
    kbroker("broker", "start", "--dir", DIR, "--config", "log.segment.files.max=16", "--config", "log.scrub.bytes.per.second=0")
    # The file cache spares what was used in the last tenth of a second.
    time.sleep(0.2)
    many = topic("many", 24)
    for node in many * 2:
        with open(node, "wb", buffering=0) as device:
            device.write(b"x\n")
    fds = [os.open(node, os.O_RDONLY) for node in nodes]
    # The kernel releases the files that a worker has closed at a later tick.
    time.sleep(0.1)
    with open("/proc/sys/vm/drop_caches", "w", encoding="ascii") as caches:
        caches.write("2")
    out, into, _ = pipe(2)
    blocking = os.open(f"/proc/self/fd/{into}", os.O_WRONLY)
    with frozen():
        splicer = Thread(os.splice, fds[0], blocking, len(line))
        say(waits_for_thaw(splicer), "splice() from the device waits for a frozen file system")
        second = Thread(os.splice, fds[1], blocking, len(line))
        second.sleeps()
        fifo_out, fifo = os.pipe()
        orphan = Thread(os.splice, fds[2], fifo, len(line))
        waits_for_thaw(orphan)
        os.close(fifo_out)
        full = Thread(fill, into).result()
        free = full == b"f" * (2 * PAGE)
        say(free, "W16: without blocking writers of the pipe")
    got = bytearray()
    wait_for(lambda: got.extend(drain(out)) or not splicer.is_alive() and not second.is_alive())
    if free:
        equal("W16: it waits for room, and loses nothing", (splicer.result(), second.result(), got + drain(out)),
              (len(line), len(line), full + 2 * line))
        equal("W16: records stay in a pipe whose reader has left meanwhile",
              (orphan.result(), drain(os.open(f"/proc/self/fd/{fifo}", os.O_RDONLY | os.O_NONBLOCK))), (len(line), line))
    return free


def sharing():
    nodes = topic("two", 2)
    for number, node in enumerate(nodes):
        fd = open_(node, os.O_WRONLY, RECORD)
        for _ in range(20):
            os.write(fd, record(b"%d" % number * (PAGE // 2)))
    out, into = os.pipe()
    sink = topic("sink")
    size = len(record(bytes(PAGE // 2)))

    def move(source, target, left):
        while left:
            left -= os.splice(source, target, min(left, 3 * size))
    movers = [Thread(move, open_(node, os.O_RDONLY), into, 20 * (PAGE // 2 + 1)) for node in nodes]
    data = b""
    while len(data) < 40 * (PAGE // 2 + 1):
        data += os.read(out, 1000)
    equal("W16: two devices fill one pipe", ([m.result() for m in movers], data.count(b"0"), data.count(b"1")),
          ([None, None], 10 * PAGE, 10 * PAGE))

    def empty(fd):
        while os.splice(out, fd, 40):
            pass
    movers = [Thread(empty, os.open(sink, os.O_WRONLY)) for _ in range(2)]
    lines = [b"%03d" % number for number in range(200)]
    for line in lines:
        os.write(into, line + b"\n")
    os.close(into)
    equal("W15a: two calls that empty one pipe write each line once",
          ([m.result() for m in movers], sorted(r["value"] for r in records_of(sink))), ([None, None], lines))


def snapshot():
    """The freeze waits for the splice() to the file, which waits for the pipe."""
    node = topic("snapshot")
    out, into, blocking = pipe()
    file = os.open(f"{DIR}.file", os.O_RDWR | os.O_CREAT)
    os.unlink(f"{DIR}.file")
    splicers = []
    for fd in os.open(node, os.O_WRONLY), file:
        splicers.append(Thread(os.splice, blocking, fd, 2))
        splicers[-1].sleeps()
    freezer = subprocess.Popen(("fsfreeze", "-f", DISK))
    wait_for(lambda: "D (disk sleep)" in open(f"/proc/{freezer.pid}/status", encoding="ascii").read())
    os.write(into, b"a\nb\n")
    equal("a freeze ends while one pipe is spliced to a device and to a file", (freezer.wait(60), fsfreeze("-u")), (0, 0))
    equal("and each gets one line", ([s.result() for s in splicers], sorted((lines_of(node), os.pread(file, 9, 0)))), ([2, 2], [b"a\n", b"b\n"]))
    os.close(file)


def main():
    untaken()
    # With a pipe that stays locked the others would hang the machine.
    if all([writing(), reading()]):
        failures()
        in_order()
        sharing()
        snapshot()


run(main)
