# SPDX-License-Identifier: GPL-2.0-only
"""Reads a partition with plain Fetch requests, and decides itself which records are committed."""
import collections
import contextlib

import snappy
from device_lib import crc32c
from listener_client import Connection, Reader, take_unsigned

COMPRESSION, SNAPPY, TRANSACTIONAL, CONTROL = 7, 2, 16, 32
COMMIT = b"\0\0\0\1"
# A batch begins with its offset and its length, and its checksum covers all from its attributes on.
FRAME, CHECKED = 12, 21

Record = collections.namedtuple("Record", "offset key value producer attributes")


def take_signed(reader):
    number = take_unsigned(reader)
    return number >> 1 ^ -(number & 1)


def parse_batch(data):
    reader = Reader(data)
    base, _, _, _, checksum, attributes, _, _, _, producer, _, _, count = \
        reader.take("qiibIhiqqqhii")
    if checksum != crc32c(data[CHECKED:]):
        raise ValueError(f"the batch at offset {base} has a wrong checksum")
    # franz-go compresses by default.
    if attributes & COMPRESSION == SNAPPY:
        reader = Reader(snappy.uncompress(data[reader.at:]))
    for _ in range(count):
        fields = Reader(reader.bytes(take_signed(reader)))
        _, _, delta = fields.take("b"), take_signed(fields), take_signed(fields)
        key, value = fields.bytes(take_signed(fields)), fields.bytes(take_signed(fields))
        yield Record(base + delta, key, value, producer, attributes)
    reader.end()


def fetch_all(address, topic, partition):
    """Returns all records below this node's high watermark, with the transactions' markers."""
    records = []
    with contextlib.closing(Connection((address, 9092))) as connection:
        while True:
            offset = records[-1].offset + 1 if records else 0
            error, end, data = connection.fetch(topic, partition, offset, wait_ms=0)
            if error:
                raise ConnectionError(f"{address} answers {topic}-{partition} with error {error}")
            if offset >= end:
                return records
            at = 0
            # The last batch of a response may be incomplete.
            while at + FRAME <= len(data):
                size = FRAME + int.from_bytes(data[at + 8:at + FRAME], "big")
                if at + size <= len(data):
                    records += parse_batch(data[at:at + size])
                at += size


def committed(records):
    """Returns {offset: value} in order, without the records of aborted and open transactions."""
    visible, pending = [], collections.defaultdict(list)
    for record in records:
        if record.attributes & CONTROL:
            ended = pending.pop(record.producer, [])
            visible += ended if record.key == COMMIT else []
        elif record.attributes & TRANSACTIONAL:
            pending[record.producer].append(record)
        else:
            visible.append(record)
    return {record.offset: record.value.decode() for record in sorted(visible)}
