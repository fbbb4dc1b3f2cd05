# SPDX-License-Identifier: GPL-2.0-only
"""Writers with transactions on devices that commit, abort, fail and are killed at random, and what
readers of committed records must see of them.

A writer is a process of its own. Its transactions have numbers; each writes some records to some
partitions, and each record says which transaction it belongs to and how many that has there.
"""
import errno
import os
import random
import signal
import socket
import struct
import threading
from collections import Counter

from device_lib import (BATCH, LINES, RECORD, batch, drain, open_, record, txn_abort, txn_begin,
                        txn_commit, txn_join)
from listener_client import Connection, array, string
from waits import wait_for

ADD_PARTITIONS, END_TXN = 24, 26
TRANSACTIONAL = 0x10
COMMITTED, ABORTED, DOUBT = "committed", "aborted", "doubt"


class Device:
    """An open of a partition for writing, in a random format"""

    def __init__(self, rng, path):
        self.format = rng.choice((LINES, RECORD, BATCH))
        self.path, self.fd = path, open_(path, os.O_WRONLY, self.format)

    def write(self, values):
        if self.format == RECORD:
            for value in values:
                os.write(self.fd, record(value))
        elif self.format == BATCH:
            os.write(self.fd, batch(values))
        else:
            os.write(self.fd, b"".join(value + b"\n" for value in values))


def value_of(writer, number, count, index):
    return b"%s %d %d %d" % (writer.encode(), number, count, index)


def one_transaction(rng, writer, number, paths):
    """Write and end one; what has become of it"""
    devices, txn = [], None
    how = rng.choices(("commit", "abort", "close", "time", "kill"), (60, 12, 12, 4, 12))[0]
    try:
        for path in rng.sample(paths, rng.randint(1, min(3, len(paths)))):
            devices.append(Device(rng, path))
        txn = txn_begin(devices[0].fd, 50 if how == "time" else 0)
        for device in devices[1:]:
            txn_join(device.fd, txn)
        for device in devices:
            count = rng.randint(1, 20)
            values = [value_of(writer, number, count, i) for i in range(count)]
            split = rng.randint(0, count)
            for part in (values[:split], values[split:]):
                if part:
                    device.write(part)
                if how == "kill" and rng.random() < 0.3:
                    os.kill(os.getpid(), signal.SIGKILL)
        if how in ("kill", "close"):
            return ABORTED
        if how == "abort":
            txn_abort(txn)
            return ABORTED
        # a time that was short may have been enough
        txn_commit(txn)
        return COMMITTED
    except OSError as error:
        return DOUBT if error.errno in (errno.ENODEV, errno.ETIMEDOUT) else ABORTED
    finally:
        if txn is not None:
            os.close(txn)
        for device in devices:
            os.close(device.fd)


class Writer(threading.Thread):
    """Processes that write transactions, one after the other; a killed one has a successor."""

    def __init__(self, seed, name, paths):
        super().__init__(daemon=True)
        self.seed, self.name_, self.paths = seed, name, paths
        self.fates, self.number, self.ended = {}, 0, False
        self.start()

    def work(self, parent):
        """In the child: a transaction for each number that comes"""
        while number := parent.recv(16):
            number = int(number)
            rng = random.Random(f"{self.seed}/{self.name_}/{number}")
            parent.send(one_transaction(rng, self.name_, number, self.paths).encode())

    def child(self):
        ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        pid = os.fork()
        if not pid:
            ours.close()
            try:
                self.work(theirs)
            finally:
                os._exit(0)
        theirs.close()
        return pid, ours

    def run(self):
        while not self.ended:
            pid, child = self.child()
            while not self.ended:
                child.send(b"%d" % self.number)
                answer = child.recv(100)
                # killed while it wrote: aborted
                self.fates[self.number] = answer.decode() or ABORTED
                self.number += 1
                if not answer:
                    break
            child.close()
            os.waitpid(pid, 0)

    def writes(self, more):
        """Wait until it has committed this many more."""
        want = self.committed() + more
        return wait_for(lambda: self.committed() >= want, 300)

    def committed(self):
        return sum(fate == COMMITTED for fate in list(self.fates.values()))

    def stop(self):
        self.ended = True
        self.join(120)
        return not self.is_alive()


class Client(threading.Thread):
    """A Kafka client with transactions; every third is aborted."""

    def __init__(self, name, topic, partitions):
        super().__init__(daemon=True)
        self.name_, self.topic, self.partitions = name, topic, partitions
        self.fates, self.ended = {}, False
        self.start()

    def ask(self, conn, key, who, body):
        conn.send(key, 0, string(self.name_) + struct.pack(">qh", *who) + body)
        reader = conn.receive()
        reader.take("i")
        return reader

    def transaction(self, conn, who, number, sequence):
        count = 3
        self.ask(conn, ADD_PARTITIONS, who, array([string(self.topic) + array([struct.pack(">i", p) for p in self.partitions])]))
        for partition in self.partitions:
            for i in range(count):
                error = conn.produce(self.topic, partition, batch((value_of(self.name_, number, count, i),), attributes=TRANSACTIONAL,
                                                                  producer=(*who, sequence + i)), transactional_id=self.name_)[0]
                if error:
                    raise RuntimeError(f"Produce: error {error}")
        commit = number % 3 != 2
        error = 51
        while error == 51:
            error = self.ask(conn, END_TXN, who, struct.pack(">?", commit)).take("h")
        if error:
            raise RuntimeError(f"EndTxn: error {error}")
        return (COMMITTED if commit else ABORTED), sequence + count

    def run(self):
        conn, who, sequence, number = Connection(), [], 0, 0

        def begun():
            who[:] = conn.producer_id(self.name_)
            return not who[0]
        wait_for(begun)
        while not self.ended:
            self.fates[number], sequence = self.transaction(conn, tuple(who[1:]), number, sequence)
            number += 1
        conn.close()

    def stop(self):
        self.ended = True
        self.join(120)
        return not self.is_alive()


def read(path):
    """{(writer, number): [records that it has there, records that are there]}, and records that come twice"""
    fd = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    try:
        lines = drain(fd).splitlines()
    finally:
        os.close(fd)
    seen, there = Counter(lines), {}
    for line in seen:
        writer, number, count, _ = line.split()
        there.setdefault((writer.decode(), int(number)), [int(count), 0])[1] += 1
    return there, [line for line, times in seen.items() if times > 1]


def wrong(writers, paths, early=()):
    """What readers got that they must not, and what they lack, once all transactions have ended; @early are
    transactions of which records were read before"""
    found, there = [], set()
    for path in paths:
        shown, twice = read(path)
        found += [f"{txn} in {path}: {counts[1]} of {counts[0]} records" for txn, counts in shown.items() if counts[0] != counts[1]]
        found += twice
        there |= set(shown)
    fates = {(writer.name_, number): fate for writer in writers for number, fate in writer.fates.items()}
    found += [f"{txn}: {fates.get(txn, 'unknown')}, but it is there" for txn in there if fates.get(txn) not in (COMMITTED, DOUBT)]
    found += [f"{txn}: it was read before it was aborted" for txn in early if txn not in there]
    return found + [f"{txn}: missing" for txn, fate in fates.items() if fate == COMMITTED and txn not in there]
