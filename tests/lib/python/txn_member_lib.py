# SPDX-License-Identifier: GPL-2.0-only
"""For tests of group members in transactions: X1 to X8 of the ABI text.

A job copies the topic NAME.in to the topic NAME, in the group NAME. The value of each record is
its partition and its offset, such as "1:25".
"""
import errno
import os
import select
import signal

from device_lib import (DEV, RECORD, lines_of, open_, parse_record, position, share, txn_abort,
                        txn_begin, txn_commit, txn_join)
from group_client import Groups
from waits import wait_for

UNSTABLE_OFFSET_COMMIT = 88


def values(*offsets, partition=0):
    return [b"%d:%d" % (partition, offset) for offset in offsets]


def fill(name, count, partitions=1, dev=DEV, first=0):
    """Append one batch to each partition of the input, and return all values."""
    written = []
    for partition in range(partitions):
        some = values(*range(first, first + count), partition=partition)
        with open(f"{dev}/{name}.in/{partition}", "wb", buffering=0) as device:
            device.write(b"\n".join(some) + b"\n")
        written += some
    return written


def output(name, dev=DEV):
    """The committed output by partition of the input, and otherwise in the order of the log"""
    return sorted(lines_of(f"{dev}/{name}/0").split(), key=lambda value: value.split(b":")[0])


def stored(address, name, partitions=1, group=None):
    """The offsets that OffsetFetch with require_stable returns, each perhaps "unstable" """
    connection = Groups(address)
    try:
        error, found = connection.committed(group or name, {f"{name}.in": range(partitions)}, 7)
    finally:
        connection.close()
    names = {UNSTABLE_OFFSET_COMMIT: "unstable"}
    return [names.get(error or one[3], f"error {error or one[3]}") if error or one[3] else one[0]
            for _, one in sorted(found.items())]


def is_readable(fd):
    return bool(select.select([fd], [], [], 0)[0])


def is_doomed(txn):
    """T13: the transaction was or will be aborted."""
    poll = select.poll()
    poll.register(txn, 0)
    return any(events & select.POLLERR for _, events in poll.poll(0))


class Job:
    """A member, an open of the output, and their transaction"""

    def __init__(self, name, dev=DEV, group=None, format_=RECORD):
        self.fd = open_(f"{dev}/{name}.in/@{group or name}", os.O_RDONLY | os.O_NONBLOCK, format_)
        self.out = os.open(f"{dev}/{name}/0", os.O_WRONLY)
        self.txn = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.drop("fd", "txn", "out")

    def drop(self, *names):
        for name in names:
            if (fd := getattr(self, name)) is not None:
                setattr(self, name, None)
                os.close(fd)

    def begin(self, timeout_ms=0):
        self.drop("txn")
        self.txn = txn_begin(self.out, timeout_ms)
        txn_join(self.fd, self.txn)
        return self

    def commit(self):
        txn_commit(self.txn)

    def abort(self):
        txn_abort(self.txn)

    def leave(self):
        txn_join(self.fd, -1)

    def read(self):
        """The next value, None, or the name of the errno"""
        try:
            return parse_record(os.read(self.fd, 4096))["value"]
        except BlockingIOError:
            return None
        except OSError as error:
            return errno.errorcode[error.errno]

    def take(self, count):
        return [wait_for(self.read, 200) for _ in range(count)]

    def copy(self, count):
        taken = self.take(count)
        if any(isinstance(value, str) for value in taken):
            raise RuntimeError(f"the member has read {taken}")
        os.write(self.out, b"\n".join(taken) + b"\n")
        return taken

    def has(self):
        return share(self.fd)["partitions"]

    def counted(self, partition=0):
        return position(self.fd, partition)["position"]


class Victim:
    """A process that has copied records in a transaction, and commits when it is told to"""

    def __init__(self, name, count, dev=DEV):
        ready, orders = os.pipe(), os.pipe()
        self.pid = os.fork()
        if not self.pid:
            try:
                job = Job(name, dev).begin()
                job.copy(count)
                os.write(ready[1], b".")
                os.read(orders[0], 1)
                os.write(ready[1], b".")
                job.commit()
            finally:
                os._exit(0)
        os.close(ready[1])
        os.close(orders[0])
        self.ready, self.orders = ready[0], orders[1]
        if not os.read(self.ready, 1):
            raise RuntimeError("the victim could not copy its records")

    def is_asleep(self):
        with open(f"/proc/{self.pid}/stat", encoding="ascii") as stat:
            return stat.read().rsplit(")", 1)[1].split()[0] in "SD"

    def commit(self):
        """Return while the commit waits."""
        os.write(self.orders, b".")
        os.read(self.ready, 1)
        wait_for(self.is_asleep)

    def kill(self):
        os.kill(self.pid, signal.SIGKILL)

    def reap(self):
        """Whether it was killed"""
        os.close(self.ready)
        os.close(self.orders)
        return os.WIFSIGNALED(os.waitpid(self.pid, 0)[1])


def finish(job, wanted, name, dev=DEV):
    """Copy records, one in each transaction, until the output has as many as are wanted."""
    def done():
        if value := job.read():
            os.write(job.out, value + b"\n")
            job.commit()
            job.begin()
        return not value and len(output(name, dev)) >= len(wanted)
    job.begin()
    wait_for(done, 200, pause=0.05)
    job.abort()
    job.leave()
    return output(name, dev)
