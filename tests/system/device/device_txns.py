#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Transactions on devices: T4 to T14 of the ABI text."""
import array
import ctypes
import errno
import json
import os
import select
import shutil
import signal
import socket
import subprocess

from device_lib import (BATCH, DEV, DIR, RECORD, batch, fails, kbroker, lines_of, position, record,
                        run, set_format, topic, txn_abort, txn_begin, txn_commit, txn_join)
from syscalls import RWF_NOWAIT, pwritev2
from tap import equal, say
from waits import comes_true

NONBLOCK = os.O_NONBLOCK


def show(*argv):
    return json.loads(subprocess.run(["kbroker", "--json", *argv], stdout=subprocess.PIPE, check=True).stdout)


def polled(fd):
    """What poll() says of a descriptor now"""
    poll = select.poll()
    poll.register(fd, 0)
    return sum(events for _, events in poll.poll(0))


def ends(fd):
    """It has ended, or will be aborted: wait for that"""
    return comes_true(lambda: polled(fd))


def formats():
    """Everything that an open writes is part of its transaction, in all formats."""
    nodes = topic("formats", 2)
    reader = os.open(nodes[0], os.O_RDONLY | NONBLOCK)
    fd = os.open(nodes[0], os.O_WRONLY)
    os.write(fd, b"before\n")
    txn = txn_begin(fd)
    os.write(fd, b"one\ntwo\n")
    os.write(fd, b"thr")
    fails("T6: COMMIT with an unfinished line", errno.EBUSY, txn_commit, txn)
    fails("T5: nor can the open leave", errno.EBUSY, txn_join, fd, -1)
    os.write(fd, b"ee\n")
    set_format(fd, RECORD)
    os.write(fd, record(b"four", key=b"k"))
    set_format(fd, BATCH)
    os.write(fd, batch((b"five", b"six")) + batch((b"seven",)))
    equal("T1: none of it can be read", os.read(reader, 100), b"before\n")
    fails("T1: yet", errno.EAGAIN, os.read, reader, 100)
    equal("T13: nothing to poll for", polled(txn), 0)
    txn_commit(txn)
    equal("T6: after COMMIT all of it can, at once", os.read(reader, 100), b"one\ntwo\nthree\nfour\nfive\nsix\nseven\n")
    equal("T13: POLLHUP", polled(txn), select.POLLHUP)
    equal("T6: a second COMMIT changes nothing", txn_commit(txn), None)
    fails("T7: nor does ABORT", errno.EALREADY, txn_abort, txn)
    fails("T8: nothing continues outside of it", errno.ECANCELED, os.write, fd, batch((b"late",)))
    txn_join(fd, -1)
    os.write(fd, batch((b"plain",)))
    equal("T5: but after JOIN -1", os.read(reader, 100), b"plain\n")

    txn = txn_begin(fd)
    fails("T12: a batch with a producer", errno.EBADMSG, os.write, fd, batch((b"x",), producer=(7, 0, 0)))
    fails("T8: a failed write", errno.ECANCELED, txn_commit, txn)
    equal("T13: POLLERR", polled(txn), select.POLLHUP | select.POLLERR)
    txn = txn_begin(fd)
    broken = bytearray(batch((b"x",)))
    broken[-1] ^= 1
    fails("T12: a damaged batch", errno.EBADMSG, os.write, fd, bytes(broken))
    fails("T5: BEGIN", errno.EINVAL, txn_begin, fd, 0, 1)
    fails("T9: longer than transaction.max.timeout.ms", errno.EINVAL, txn_begin, fd, 900001)
    fails("T4: an open for reading", errno.EBADF, txn_begin, reader)
    fails("T5: no transaction", errno.EINVAL, txn_join, fd, reader)
    fails("T5: no descriptor", errno.EBADF, txn_join, fd, 999)
    for one in (fd, reader):
        os.close(one)


def several():
    """Several topics, partitions and processes; the descriptor goes over a socket."""
    first, second = topic("several", 3), topic("other")
    every = os.open(f"{DEV}/several/all", os.O_WRONLY)
    txn = txn_begin(every)
    for i in range(6):
        os.write(every, b"all %d\n" % i)
    ours, theirs = socket.socketpair()
    child = os.fork()
    if not child:
        os.close(txn)
        _, control, _, _ = theirs.recvmsg(1, socket.CMSG_SPACE(4))
        received = array.array("i", control[0][2])[0]
        fd = os.open(second, os.O_WRONLY)
        txn_join(fd, received)
        os.write(fd, b"from a child")
        os.close(fd)            # L5: a record, and T7: not the last close of the descriptor
        os._exit(0)
    ours.sendmsg([b"x"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [txn]))])
    equal("T5: a process that received the descriptor", os.waitpid(child, 0)[1], 0)
    equal("T1: nothing can be read", [lines_of(node) for node in (*first, second)], [b""] * 4)
    txn_commit(txn)
    equal("T6: all partitions of both topics", sorted(b"".join(lines_of(node) for node in (*first, second)).splitlines()),
          sorted([b"all %d" % i for i in range(6)] + [b"from a child"]))

    os.close(txn)
    txn = txn_begin(every)
    os.write(every, b"gone\n")
    one = os.open(first[0], os.O_WRONLY)
    fails("T5: an open transaction keeps its opens", errno.EBUSY, txn_begin, every)
    txn_join(one, txn)
    keeper = os.dup(txn)
    os.close(txn)
    os.write(one, b"still open\n")
    os.close(keeper)
    say(comes_true(lambda: position(os.open(first[0], os.O_RDONLY))["high_watermark"] > 0 and
                   not any(part.get("transaction_producer_id") for i in range(3)
                           for part in show("partition", "describe", "several", str(i))["partitions"])),
        "T7: the last close() aborts")
    equal("T2: none of it is read", b"gone" in b"".join(map(lines_of, first)) or b"still" in lines_of(first[0]), False)
    fails("T8: nor more written", errno.ECANCELED, os.write, one, b"late\n")
    os.close(one)

    txn = txn_begin(every)
    child = os.fork()
    if not child:
        os.write(every, b"half of ")
        os.kill(os.getpid(), signal.SIGKILL)
    os.waitpid(child, 0)
    fails("T8: a writer was killed", errno.ECANCELED, txn_commit, txn)
    os.close(every)


def ends_of_others():
    """Time-outs, administrators, deleted topics, and who holds readers up"""
    node = topic("ends")
    fd = os.open(node, os.O_WRONLY)
    txn = txn_begin(fd, 100)
    os.write(fd, b"slow\n")
    say(ends(txn), "T9: the time is over")
    fails("T8: a write after it", errno.ECANCELED, os.write, fd, b"late\n")
    fails("T8: COMMIT after it", errno.ECANCELED, txn_commit, txn)
    equal("T7: ABORT after it", txn_abort(txn), None)

    txn = txn_begin(fd)
    os.write(fd, b"held\n")
    part = show("partition", "describe", "ends", "0")["partitions"][0]
    held = [one for one in show("transaction", "list") if one["producer_id"] == part["transaction_producer_id"]]
    equal("T1: who holds readers up", [(one["state"], one.get("pid")) for one in held], [("ongoing", os.getpid())])
    text = kbroker("partition", "describe", "ends", "0")
    say(f"process {os.getpid()}" in text, "T1: partition describe names the process", text)
    kbroker("transaction", "abort", held[0]["transactional_id"])
    say(ends(txn), "T8: an administrator has aborted it")
    fails("T8: COMMIT after that", errno.ECANCELED, txn_commit, txn)

    gone = topic("gone")
    other = os.open(gone, os.O_WRONLY)
    txn = txn_begin(fd)
    txn_join(other, txn)
    os.write(fd, b"one\n")
    os.write(other, b"two\n")
    kbroker("topic", "delete", "gone")
    fails("T8: a topic of it was deleted", errno.ECANCELED, txn_commit, txn)
    fails("T8a: a write to it", errno.ECANCELED, os.write, other, b"three\n")

    topic("unwritten")
    other = os.open(f"{DEV}/unwritten/0", os.O_WRONLY)
    txn = txn_begin(fd)
    txn_join(other, txn)
    os.write(fd, b"one\n")
    kbroker("topic", "delete", "unwritten")
    fails("T8a: the first write to a deleted topic", errno.ECANCELED, os.write, other, b"two\n")
    fails("T8: it failed", errno.ECANCELED, txn_commit, txn)
    equal("T2: nothing of all this is read", lines_of(node), b"")
    os.close(fd)


def aborted():
    """What an open can do after an abort"""
    node = topic("aborted")
    fd, other = (os.open(node, os.O_WRONLY) for _ in range(2))
    first, second = txn_begin(fd), txn_begin(other)
    os.write(fd, b"half")
    txn_abort(first)
    txn_abort(second)
    fails("T8a: the rest of a line", errno.ECANCELED, os.write, fd, b" of it")
    fails("T5: JOIN fails after the end", errno.ECANCELED, txn_join, fd, second)
    fails("T8a: the open is still in its own transaction", errno.ECANCELED, os.write, fd, b"late\n")
    fails("T8a: also for half a line", errno.ECANCELED, os.write, other, b"half")
    txn_join(fd, -1)
    os.write(fd, b"plain\n")
    equal("T5: the unfinished line does not keep it from leaving", lines_of(node), b"plain\n")
    for one in (fd, other, first, second):
        os.close(one)


class Message(ctypes.Structure):
    _fields_ = [("key", ctypes.c_void_p), ("key_len", ctypes.c_size_t), ("value", ctypes.c_char_p),
                ("value_len", ctypes.c_size_t), ("headers", ctypes.c_void_p), ("headers_len", ctypes.c_size_t),
                ("headers_count", ctypes.c_uint32), ("partition", ctypes.c_int32), ("offset", ctypes.c_int64),
                ("timestamp", ctypes.c_int64), ("leader_epoch", ctypes.c_int32)]


def library():
    """libkbroker: a record that comes to no device keeps the transaction from being committed, too."""
    lib = ctypes.CDLL(os.path.join(os.path.dirname(shutil.which("kbroker")), "libkbroker.so.0"))
    nodes = topic("library", 2)
    producers = [ctypes.c_void_p(), ctypes.c_void_p()]

    def send(producer, partition):
        message = Message(value=b"x", value_len=1, partition=partition, offset=-1, timestamp=-1 << 63, leader_epoch=-1)
        return lib.kbroker_producer_send(producer, ctypes.byref(message), None) or lib.kbroker_producer_flush(producer, -1)

    for producer in producers:
        equal("a producer", lib.kbroker_producer_open(ctypes.byref(producer), b"library", None), 0)
    txn = lib.kbroker_producer_begin(producers[0], 0)
    equal("another one joins", lib.kbroker_producer_join(producers[1], txn), 0)
    equal("a record", send(producers[0], 0), 0)
    equal("one for a partition that does not exist", send(producers[1], 2), -errno.ERANGE)
    equal("the transaction is not committed", lib.kbroker_producer_commit(producers[0], txn), -errno.ECANCELED)
    os.close(txn)
    equal("nothing is read", [lines_of(node) for node in nodes], [b"", b""])
    txn = lib.kbroker_producer_begin(producers[0], 0)
    send(producers[0], 0)
    equal("an abort", lib.kbroker_producer_abort(producers[0], txn), 0)
    equal("takes the producer out", send(producers[0], 0), 0)
    equal("and lets readers go on while the descriptor is open", lines_of(nodes[0]), b"x\n")
    os.close(txn)
    for producer in producers:
        lib.kbroker_producer_close(producer)


def waiting():
    """O_NONBLOCK and RWF_NOWAIT"""
    node = topic("waiting")
    fd = os.open(node, os.O_WRONLY | NONBLOCK)
    txn = txn_begin(fd)
    equal("T11: O_NONBLOCK waits for the disk", os.write(fd, b"one\n"), 4)
    txn_commit(txn)
    txn = txn_begin(fd)
    tries = []

    def written():
        try:
            tries.append(pwritev2(fd, [b"two\n"], -1, RWF_NOWAIT))
        except BlockingIOError:
            tries.append(0)
        return tries[-1]
    say(comes_true(written), "T11: RWF_NOWAIT tries again")
    equal("T11: and was refused first", tries[0], 0)
    txn_commit(txn)
    equal("T6: both", lines_of(node), b"one\ntwo\n")
    os.close(fd)


def restart():
    """T8: a write never continues outside of its transaction."""
    node = topic("restart")
    fd = os.open(node, os.O_WRONLY)
    txn = txn_begin(fd)
    os.write(fd, b"before\n")
    kbroker("broker", "stop")
    fails("T8: the broker has stopped", errno.ECANCELED, os.write, fd, b"while\n")
    kbroker("broker", "start", "--dir", DIR)
    fails("T8: and runs again", errno.ECANCELED, os.write, fd, b"after\n")
    fails("T8: COMMIT, too", errno.ECANCELED, txn_commit, txn)
    unwritten = os.open(node, os.O_WRONLY)
    txn = txn_begin(unwritten)
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    fails("T8: the first write comes after a restart", errno.ECANCELED, os.write, unwritten, b"after\n")
    fails("T8: COMMIT after that", errno.ECANCELED, txn_commit, txn)
    say(comes_true(lambda: not show("partition", "describe", "restart", "0")["partitions"][0].get("transaction_producer_id")),
        "T8: the broker aborts it after its start")
    txn = txn_begin(fd)
    os.write(fd, b"new\n")
    txn_commit(txn)
    equal("T4: the next one", lines_of(node), b"new\n")
    os.close(fd)


def main():
    formats()
    several()
    ends_of_others()
    aborted()
    library()
    waiting()
    restart()


run(main)
