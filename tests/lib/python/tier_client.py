# SPDX-License-Identifier: GPL-2.0-only
"""Readers of a partition whose records may take a while to come from the remote storage."""
import os
import select
import struct
import subprocess

from flexible_lib import ask, structs
from listener_client import FETCH, LIST_OFFSETS, array, string
from txn_client import committed_records, compact, to_partition
from waits import TimedOut, wait_for

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = range(-1, -7, -1)
OUT_OF_RANGE, CORRUPT_MESSAGE, TIMED_OUT = 1, 2, 7


def list_offset(conn, name, timestamp, partition=0):
    """Return the error, the timestamp and the offset of ListOffsets in version 11."""
    topic = compact(name) + structs([struct.pack(">iiq", partition, -1, timestamp)])
    reader = ask(conn, LIST_OFFSETS, 11,
                 struct.pack(">ib", -1, 0) + structs([topic]) + struct.pack(">i", 30000))
    reader.take("i")
    to_partition(reader, True)
    return reader.take("hqq")


def fetched(conn, name, offset, end, committed=True):
    """Fetch partition 0 up to @end as a consumer does, and return its offsets and values."""
    found = []

    def advances():
        nonlocal offset
        conn.send(FETCH, 4, struct.pack(">iiiib", -1, 500, 1, 1 << 20, committed) +
                  array([string(name) + array([struct.pack(">iqi", 0, offset, 1 << 20)])]))
        reader = conn.receive()
        reader.take("i")
        to_partition(reader, False)
        if error := reader.take("hqq")[0]:
            raise RuntimeError(f"Fetch of {name} at offset {offset} has failed with error {error}")
        aborted = sorted(reader.array(lambda: reader.take("qq")), key=lambda txn: txn[1])
        reader.take("i")
        before = offset
        records, offset = committed_records(reader, aborted, offset)
        found.extend(records)
        return offset > before
    while offset < end:
        wait_for(advances)
    return found


def take(fd, size=1 << 20):
    """Return the result of one read(). The device has O_NONBLOCK, and must wake poll()."""
    for _ in range(1000):
        try:
            return os.read(fd, size)
        except BlockingIOError:
            if not select.select([fd], [], [], 60)[0]:
                raise TimedOut("the device does not become readable") from None
    raise TimedOut("poll() reports records that read() does not return")


def take_bytes(fd, size):
    data = b""
    while len(data) < size and (part := take(fd, size - len(data))):
        data += part
    return data


def start_cat(path):
    return subprocess.Popen(("cat", f"{path}.now"), stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def end_of(process):
    """Return the output and the errors of a cat."""
    try:
        return process.communicate(timeout=120)
    finally:
        process.kill()


def cat(path):
    """Return all lines of a partition. An error of cat follows them."""
    return b"".join(end_of(start_cat(path)))
