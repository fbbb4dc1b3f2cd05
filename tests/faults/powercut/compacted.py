# SPDX-License-Identifier: GPL-2.0-only
"""The compacted topic of the power-cut test, through its devices."""
import contextlib
import os

import history

import device_lib as device
from waits import comes_true

# Compaction begins as soon as a segment is closed, and removes tombstones in its next pass.
BROKER = ("log.cleaner.backoff.ms=20", "log.flush.offset.checkpoint.interval.ms=200", "transaction.state.log.num.partitions=1")
TOPIC = ("cleanup.policy=compact", f"segment.bytes={history.SEGMENT_BYTES}", "min.cleanable.dirty.ratio=0",
         "delete.retention.ms=0", "index.interval.bytes=1024")
CHECKPOINT = "cleaner-offset-checkpoint"
GZIP = 1


def start(directory, *configs):
    os.makedirs(directory, exist_ok=True)
    device.kbroker("broker", "start", "--dir", directory, *(word for config in BROKER + configs for word in ("--config", config)))


def create():
    device.topic(history.TOPIC, history.PARTITIONS, *TOPIC)


def batch(records, gzip=False):
    """Of (key, value)"""
    data = b""
    for delta, (key, value) in enumerate(records):
        body = b"\0\0" + device.varint(delta) + device.varint(len(key)) + key
        body += (device.varint(-1) if value is None else device.varint(len(value)) + value) + b"\0"
        data += device.varint(len(body)) + body
    return device.batch(records=device.gzip_(data) if gzip else data, count=len(records), attributes=GZIP if gzip else 0)


class Partition:
    """One that is open for writing; DIRECTORY is the broker's."""

    def __init__(self, directory, number):
        self.directory, self.number, self.path = directory, number, f"{device.DEV}/{history.TOPIC}/{number}"
        self.fd = device.open_(self.path, os.O_WRONLY, device.BATCH)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.fd)

    def append(self, data):
        """Returns the offset of the batch when it is on disk."""
        os.write(self.fd, data)
        return device.last_write(self.fd)[2]

    def take(self, step):
        """Returns when the step is acknowledged."""
        txn = None if step.kind == history.PLAIN else device.txn_begin(self.fd)
        base = self.append(batch(step.records, step.gzip))
        if txn is not None:
            (device.txn_commit if step.kind == history.COMMITTED else device.txn_abort)(txn)
            device.txn_join(self.fd, -1)
            os.close(txn)
        if base != step.base:
            raise RuntimeError(f"{self.path}: a batch has offset {base} instead of {step.base}")

    def read(self):
        """(offset, key, value) of all committed records"""
        return [(record["offset"], record["key"], record["value"]) for record in device.records_of(self.path)]

    def compacted_end(self):
        """As the checkpoint says; to ask the command again and again would keep an emulated machine busy."""
        with contextlib.suppress(FileNotFoundError), open(f"{self.directory}/{CHECKPOINT}", encoding="ascii") as lines:
            for words in map(str.split, lines):
                if words[:2] == [history.TOPIC, str(self.number)]:
                    return int(words[2])
        return 0

    def await_compaction(self, offset):
        if not comes_true(lambda: self.compacted_end() >= offset):
            raise RuntimeError(f"{self.path} is not compacted up to offset {offset}")
