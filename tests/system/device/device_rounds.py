#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The ioctls of libkbroker's producer on one broker: WRITE_ROUND, TXN_FAIL and GET_RETENTION."""
import ctypes
import errno
import fcntl
import os
import shutil
import struct
import time

from device_lib import (BATCH, DEV, DIR, Thread, batch, fails, kbroker, lines_of, open_, run, topic,
                        txn_begin, txn_commit, txn_fail, txn_join)
from library_lib import Message
from round_lib import NOWAIT, WRITE_ROUND, write_round
from tap import equal

A, B, BAD = batch([b"a"]), batch([b"b"]), batch([b"c"], crc=1)
SIZE = len(A)
ONE = [(0, [A])]


def writer(name):
    return open_(f"{DEV}/{name}/all", os.O_WRONLY, BATCH)


def results():
    nodes, fd = topic("t", 3), writer("t")
    equal("A8: each write has its result", write_round(fd, [(2, [A, B]), (1, [A, BAD]), (0, [B])]),
          [(0, 2 * SIZE, None), (-1, 0, "EBADMSG"), (0, SIZE, None)])
    equal("A9: and is stored or not", [lines_of(node) for node in nodes], [b"b\n", b"", b"a\nb\n"])
    equal("A9: the offsets go on", write_round(fd, [(2, [A])]), [(2, SIZE, None)])
    equal("A8: a write without a batch", write_round(fd, [(0, [])]), [(-1, 0, "EINVAL")])
    for name, writes, flags in (("no writes", [], 0), ("too many", ONE * 1025, 0),
                                ("no such partition", [*ONE, (3, [A])], 0), ("a flag", ONE, 2)):
        fails(f"A12: {name}", errno.EINVAL, write_round, fd, writes, flags)
    fails("A12: no array", errno.EFAULT, fcntl.ioctl, fd, WRITE_ROUND, struct.pack("=QII", 0, 1, 0))
    fails("A12: lines", errno.EINVAL, write_round, open_(f"{DEV}/t/all", os.O_WRONLY), ONE)
    fails("A12: a partition", errno.ENOTTY, write_round, open_(nodes[0], os.O_WRONLY, BATCH), ONE)
    fails("I3: a reader", errno.EBADF, write_round, open_(f"{DEV}/t/all", os.O_RDONLY, BATCH), ONE)
    equal("A12: those calls have stored nothing", lines_of(nodes[0]), b"b\n")
    topic("small", 1, "segment.bytes=500000")
    large = batch([bytes(60000)])
    equal("A10: more than a segment", write_round(writer("small"), [(0, [large] * 20)]),
          [(0, len(large), None)])


def steps():
    def write_all(letter):
        """Return the offsets that the results name."""
        own, left, offsets = writer("steps"), [batch([letter * 200_000])] * 24, []
        while left:
            (offset, size, error), = write_round(own, [(1, left)])
            assert not error, error
            count = size // len(large)
            offsets += range(offset, offset + count)
            del left[:count]
        return offsets

    nodes, fd, large = topic("steps", 2), writer("steps"), batch([bytes(200_000)])
    equal("A10: a large write is whole", write_round(fd, [(0, [large] * 25)]),
          [(0, 25 * len(large), None)])
    equal("A10: a step that is refused ends it", write_round(fd, [(0, [*[large] * 7, BAD, A])]),
          [(25, 5 * len(large), None)])
    equal("A9: the rest is not stored", write_round(fd, ONE), [(30, SIZE, None)])
    threads = {letter: Thread(write_all, letter) for letter in (b"a", b"b", b"c")}
    told = {offset: letter for letter, thread in threads.items() for offset in thread.result()}
    equal("A9: the offsets are right beside other writers", told,
          {offset: line[:1] for offset, line in enumerate(lines_of(nodes[1]).splitlines())})


def transactions():
    nodes, fd = topic("x", 2), writer("x")
    txn = txn_begin(fd)
    write_round(fd, [(0, [A]), (1, [BAD])])
    fails("A13: a failed write aborts", errno.ECANCELED, txn_commit, txn)
    txn = txn_begin(fd)
    write_round(fd, ONE)
    txn_fail(fd)
    fails("T8b: so does KBROKER_IOC_TXN_FAIL", errno.ECANCELED, txn_commit, txn)
    txn = txn_begin(fd)
    for _ in range(2):
        write_round(fd, [(0, [A, B]), (1, [B])])
    equal("A13: nothing is readable before the commit", lines_of(f"{DEV}/x/all"), b"")
    txn_commit(txn)
    equal("A13: and all after it", [lines_of(node) for node in nodes], [b"a\nb\n" * 2, b"b\n" * 2])
    txn_join(fd, -1)


def jobs_for_later():
    lib = ctypes.CDLL(os.path.join(os.path.dirname(shutil.which("kbroker")), "libkbroker.so.0"))
    producer, job = ctypes.c_void_p(), Message(partition=-1, timestamp=-1 << 63)

    def send(hours):
        due = ctypes.c_int64(int(time.time() + hours * 3600) * 1000)
        return lib.kbroker_producer_send_at(producer, ctypes.byref(job), due, None)

    topic("later", 1, "retention.ms=7200000")
    lib.kbroker_producer_open(ctypes.byref(producer), b"later", None)
    equal("I5: a job beyond the retention is refused", (send(1), send(3)), (0, -errno.ETIME))
    kbroker("topic", "alter", "later", "--config", "retention.hold.groups=g",
            "--config", "retention.hold.max.ms=14400000")
    equal("I5: a hold allows more", (send(3), send(5)), (0, -errno.ETIME))
    kbroker("topic", "alter", "later", "--config", "retention.ms=-1")
    equal("I5: no limit but that of all delays, 366 days",
          (send(365 * 24), send(367 * 24), lib.kbroker_producer_close(producer)),
          (0, -errno.ETIME, 0))


def stopped():
    topic("s")
    fd, joined = writer("s"), writer("s")
    txn_begin(joined)
    kbroker("broker", "stop")
    fails("A12: KBROKER_ROUND_NOWAIT", errno.ENODEV, write_round, fd, ONE, NOWAIT)
    fails("T8a: a stop has ended the transaction", errno.ECANCELED, write_round, joined, ONE)
    equal("T5: leaving it does not wait", Thread(txn_join, joined, -1).result(), None)
    waiting = Thread(write_round, fd, ONE)
    waiting.sleeps()
    kbroker("broker", "start", "--dir", DIR)
    equal("A12: a round waits for the broker", waiting.result(), [(0, SIZE, None)])
    kbroker("topic", "delete", "s")
    fails("P12: a deleted topic", errno.ENODEV, write_round, fd, ONE)


def main():
    results()
    steps()
    transactions()
    jobs_for_later()
    stopped()


run(main)
