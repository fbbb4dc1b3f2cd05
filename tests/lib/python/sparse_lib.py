# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of M1 to M9 of the ABI text: batches that cover offsets without records, and the
opens that write them to a mirror.
"""
import fcntl
import glob
import json
import os
import struct
import time

from device_lib import BATCH, SET_MIRROR, batches_in, crc32c, gzip_, kbroker, open_, varint

SPAN_MAX = 1 << 31
GZIP, APPEND_TIME, TRANSACTIONAL, CONTROL = 1, 8, 16, 32
NOW = int(time.time() * 1000)
MIRROR = "mirror.source=elsewhere"


def sparse(base, span, deltas=(), stamp=NOW, max_stamp=None, attributes=0, producer=(-1, -1, -1), key=b"k", value=b"%d"):
    """A batch of @span offsets with records at @deltas. Their values have their offsets, and their times rise by 1."""
    body = b""
    for number, delta in enumerate(deltas):
        text = value % (base + delta)
        one = b"\0" + varint(number) + varint(delta) + (varint(-1) if key is None else varint(len(key)) + key)
        one += varint(len(text)) + text + b"\0"
        body += varint(len(one)) + one
    if max_stamp is None:
        max_stamp = stamp + len(deltas) - 1 if deltas else -1
    tail = struct.pack(">hiqqqhii", attributes, span - 1, stamp if deltas else -1, max_stamp, *producer, len(deltas))
    tail += gzip_(body) if attributes & 7 == GZIP else body
    return struct.pack(">qiibI", base, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def split(data):
    """The batches in @data"""
    batches, at = [], 0
    while at < len(data):
        size = 12 + struct.unpack_from(">i", data, at + 8)[0]
        batches.append(data[at:at + size])
        at += size
    return batches


def base_of(batch):
    return struct.unpack_from(">q", batch)[0]


def end_of(batch):
    return base_of(batch) + struct.unpack_from(">i", batch, 23)[0] + 1


def without_epochs(data):
    """The batches in @data as sparse() makes them"""
    return [batch[:12] + b"\xff" * 4 + batch[16:] for batch in split(data)]


def stored(directory):
    """The batches in all segments of a partition; None while segments come and go"""
    try:
        return b"".join(batches_in(path) for path in sorted(glob.glob(f"{directory}/*.log")))
    except FileNotFoundError:
        return None


def complaints(directory):
    """What "kbroker log check" finds, apart from the files of deleted segments, which any topic keeps for a while"""
    found = json.loads(kbroker("log", "check", directory, "--json"))[0]["problems"]
    return [each["problem"] for each in found if "left over from a deletion" not in each["problem"]]


def set_mirror(fd):
    fcntl.ioctl(fd, SET_MIRROR)


def mirror_writer(path, flags=os.O_WRONLY):
    fd = open_(path, flags, BATCH)
    set_mirror(fd)
    return fd


class Gaps:
    """A log with empty batches at both ends, sparse ones, and a gap of several times 2^31 offsets.
    Its records have the keys k0 and k1, and rising times."""

    def __init__(self, stamp=NOW - 100000):
        self.batches, self.offsets, self.stamps, self.keys, self.end = [], [], [], [], 0
        for span, deltas, more in ((5, (), {}), (10, (2, 3, 9), {}), (3, (0, 1, 2), {}), (4, (), {"max_stamp": stamp + 350}),
                                   (10, (0, 4), {"attributes": GZIP}), *[(SPAN_MAX, (), {})] * 3, (7, (), {}),
                                   (SPAN_MAX, (1, SPAN_MAX - 1), {}), (6, (1, 2), {}), (SPAN_MAX, (), {}), (3, (), {})):
            first, key = stamp + 100 * len(self.batches), b"k%d" % (len(self.batches) % 2)
            self.batches.append(sparse(self.end, span, deltas, first, key=key, **more))
            self.offsets += [self.end + delta for delta in deltas]
            self.stamps += range(first, first + len(deltas))
            self.keys += [key] * len(deltas)
            self.end += span
        # both sides of each border between batches, and of each record
        self.places = sorted({at + step for at in [*map(base_of, self.batches), *self.offsets] for step in (-1, 0, 1)} - {-1})

    def write(self, path):
        fd = mirror_writer(path)
        for batch in self.batches:
            os.write(fd, batch)
        os.close(fd)

    def next_record(self, offset):
        return next((found for found in self.offsets if found >= offset), None)

    def at_time(self, stamp):
        """(offset, timestamp) of the first record from that time on, or None"""
        return next((pair for pair in zip(self.offsets, self.stamps) if pair[1] >= stamp), None)

    def times(self):
        return sorted({0} | {stamp + step for stamp in self.stamps for step in (0, 1)})
