#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""mkcompacted.py DIR: write a partition directory as compaction leaves it, DIR/compacted-0, and DIR/aborted-0."""
import os
import shutil
import struct
import sys

from mklog import crc32c

STAMP = 1700000000000
HORIZON = 1800000000000
DELETE_HORIZON, TRANSACTIONAL, CONTROL = 0x40, 0x10, 0x20


def varint(value):
    raw = value << 1 ^ value >> 63
    out = bytearray()
    while raw >= 0x80:
        out.append(raw & 0x7F | 0x80)
        raw >>= 7
    out.append(raw)
    return bytes(out)


def record(stamp, offset, key, value):
    body = b"\0" + varint(stamp) + varint(offset) + varint(len(key)) + key
    body += varint(-1) if value is None else varint(len(value)) + value
    return varint(len(body) + 1) + body + varint(0)


def batch(first, last, records, attributes=0, base=STAMP, producer=-1):
    """Records are (offset, key, value); all have the same time."""
    data = b"".join(record(STAMP - base, offset - first, key, value) for offset, key, value in records)
    body = struct.pack(">hiqqqhii", attributes, last - first, base, STAMP, producer, 0, -1, len(records)) + data
    return struct.pack(">qiiBI", first, len(body) + 9, 0, 2, crc32c(body)) + body


def main():
    part = os.path.join(sys.argv[1], "compacted-0")
    os.makedirs(part)
    stem = os.path.join(part, "0" * 20)
    batches = [
        batch(3, 9, [(4, b"a", b"first"), (7, b"b", None)], DELETE_HORIZON, HORIZON),
        # 10 to 19 are gone; an emptied batch, which keeps its producer's sequence
        batch(20, 24, [], base=-1, producer=4),
        # the marker of an aborted transaction, whose data are gone
        batch(30, 30, [(30, bytes(4), bytes(6))], TRANSACTIONAL | CONTROL | DELETE_HORIZON, HORIZON, producer=5),
        # not compacted yet, or so it looks
        batch(31, 32, [(31, b"a", b"new"), (32, b"c", b"new")]),
        batch(40, 40, [(40, b"d", b"new")]),
    ]
    with open(stem + ".log", "wb") as out:
        out.write(b"".join(batches))
    with open(stem + ".index", "wb") as out:
        out.write(struct.pack(">ii", 30, len(batches[0])))
    with open(stem + ".timeindex", "wb") as out:
        out.write(struct.pack(">qi", STAMP, 9))
    with open(stem + ".txnindex", "wb") as out:
        out.write(struct.pack(">hqqqq", 0, 5, 25, 30, 31))
    with open(os.path.join(part, "partition.metadata"), "w", encoding="ascii") as out:
        out.write("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\n")


def write_aborted(top):
    """DIR/aborted-0: a committed transaction, and an aborted one of the same producer"""
    part = os.path.join(top, "aborted-0")
    shutil.copytree(os.path.join(top, "compacted-0"), part)
    stem = os.path.join(part, "0" * 20)
    with open(stem + ".log", "wb") as out:
        for offset, kind in (0, b"\0\0\0\1"), (2, bytes(4)):
            out.write(batch(offset, offset, [(offset, b"k", b"v")], TRANSACTIONAL, producer=5))
            out.write(batch(offset + 1, offset + 1, [(offset + 1, kind, bytes(6))], TRANSACTIONAL | CONTROL, producer=5))
    for suffix in ".index", ".timeindex":
        os.truncate(stem + suffix, 0)
    with open(stem + ".txnindex", "wb") as out:
        out.write(struct.pack(">hqqqq", 0, 5, 2, 3, 4))
    with open(os.path.join(top, "recovery-point-offset-checkpoint"), "w", encoding="ascii") as out:
        out.write("0\n1\naborted 0 4\n")


if __name__ == "__main__":
    main()
    write_aborted(sys.argv[1])
