# SPDX-License-Identifier: GPL-2.0-only
"""Writes a whole broker's directory with the topic t, sharing no code with kbroker."""
import base64
import functools
import hashlib
import shutil
import struct

import mklog
from mkcompacted import CONTROL, STAMP, TRANSACTIONAL, batch
from mklog import BLOCK, JOURNAL_ID, TOKEN, entry, with_crc

METADATA = "__cluster_metadata"
META = "node.id=1\ndirectory.id=BBBBBBBBBBBBBBBBBBBBBA\ncluster\\.id=BBBBBBBBBBBBBBBBBBBBBA\n"
# Attributes: name, id, partitions, replicas, uid, gid and mode; the broker has the last three.
TOPIC_ATTRS, BROKER_ATTRS = (2, 3, 4, 5, 6, 7, 8), (4, 5, 6)
crc32c = functools.cache(mklog.crc32c)


def topic_id(name):
    return bytes(15) + b"\1" if name == METADATA else hashlib.sha256(name.encode()).digest()[:16]


@functools.cache
def data(offset, producer=-1, value=None, key=b"k"):
    return batch(offset, offset, [(offset, key, value or b"value %d" % offset)],
                 TRANSACTIONAL if producer >= 0 else 0, producer=producer)


def marker(offset, producer, commit):
    return batch(offset, offset, [(offset, struct.pack(">hh", 0, commit), bytes(6))],
                 TRANSACTIONAL | CONTROL, producer=producer)


def txn_log(*states, version=0, name=b"id"):
    """A log of __transaction_state about producer 5 and t/0, from (state, epoch, milliseconds
    since the other batches); None leaves a hole, as compaction does."""
    def one(offset, state, epoch, delay):
        topics = b"\2\2t\2\0\0\0\0\1\x91\x4e\x10" + topic_id("t") if 0 < state < 4 else b"\1"
        return data(offset, key=struct.pack(">hh", 0, len(name)) + name,
                    value=struct.pack(">hqhib", 1, 5, epoch, 60000, state) + topics +
                    struct.pack(">qq3bh", STAMP + delay, STAMP + delay, 1, 2, 2, version))
    return [[one(at, *each) if each else batch(at, at, []) for at, each in enumerate(states)]]


def setting(offset, name):
    """A batch of the metadata log about a topic, or without a name about the broker"""
    values = [struct.pack(">I", 1000), struct.pack(">I", 1000), struct.pack(">H", 0o666)]
    if name:
        values[:0] = name.encode() + b"\0", topic_id(name), b"\0\0\0\1", b"\0\1"
    return data(offset, value=struct.pack(">hh", 1, 1 if name else 3) + b"".join(
        struct.pack("<HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)
        for kind, value in zip(TOPIC_ATTRS if name else BROKER_ATTRS, values)))


def base_of(one):
    return struct.unpack_from(">q", one)[0]


class Broker:
    """A cleanly stopped broker. Each segment is a list of batches with one offset each."""

    def __init__(self, top, *segments, **others):
        shutil.rmtree(top, ignore_errors=True)
        self.top, self.ends = top, {}
        topics = {"t": segments, **others}
        self.add_log(METADATA, [[setting(*each) for each in enumerate(["", *topics])]])
        for name, log in topics.items():
            self.add_log(name, log)
        self.checkpoint("recovery-point", self.ends)
        self.checkpoint("log-start", dict.fromkeys(self.ends, 0))
        (top / "meta.properties").write_text("version=1\n" + META)
        for name in ".lock", ".kafka_cleanshutdown":
            (top / name).touch()

    def file(self, base=0, suffix="log", topic="t"):
        return self.top / f"{topic}-0" / f"{base:020d}.{suffix}"

    def add_log(self, name, segments):
        (self.top / f"{name}-0").mkdir(parents=True)
        self.set_id(name, topic_id(name))
        for batches in segments:
            for suffix, content in ("log", b"".join(batches)), ("index", b""), ("timeindex", b""):
                self.file(base_of(batches[0]), suffix, name).write_bytes(content)
        self.ends[name] = base_of(segments[-1][-1]) + 1

    def set_id(self, name, raw):
        (self.top / f"{name}-0/partition.metadata").write_bytes(
            b"version: 0\ntopic_id: %s\n" % base64.urlsafe_b64encode(raw)[:22])

    def checkpoint(self, kind, offsets):
        rows = "".join(f"{name} 0 {offset}\n" for name, offset in offsets.items())
        (self.top / f"{kind}-offset-checkpoint").write_text(
            f"0\n{len(offsets) + 1}\n{rows}{METADATA} 1 {crc32c(rows.encode())}\n")

    def aborts(self, *entries):
        """The first segment's index: producer, first offset and marker of each"""
        index = b"".join(struct.pack(">hqqqq", 0, *each, each[1]) for each in entries)
        self.file(0, "txnindex").write_bytes(index)
        self.file(0, "abortsum").write_bytes(struct.pack(">II", len(entries), crc32c(index)))

    def crash(self, batches, base=0, owned=True, idle=True):
        """Only the journal has @batches, each in a round. @idle: a round of receipts follows."""
        topic, position = crc32c(topic_id("t")), self.file(base).stat().st_size
        owner = topic << 32 | crc32c(b"t-0") if owned else 0
        rounds, receipt = [], b""
        for number, one in enumerate(batches + [b""] * idle):
            body = entry(0, number * BLOCK, receipt, 0) + (one and entry(base, position, one))
            rounds.append(struct.pack(">IQI", 20 + len(body), 0x0123456789ABCDEF, 0) + body)
            receipt = one and struct.pack(">QQq", TOKEN, owner, base_of(one) + 1)
            position += len(one)
        for lap, parts in enumerate((rounds, [])):
            head = b"KBJ1" + struct.pack(">IIQQ", JOURNAL_ID, BLOCK, lap,
                                         0x0123456789ABCDEF + lap * 0x9E3779B97F4A7C15)
            blocks = [with_crc(part).ljust(BLOCK, b"\0") for part in [head, *parts]]
            (self.top / f"journal.{lap}").write_bytes(b"".join(blocks) + bytes(BLOCK * (1 - lap)))
        self.marker_file().write_bytes(struct.pack(">II", topic, topic ^ 0xFFFFFFFF))
        (self.top / "meta.properties").write_text(f"version=3\n{META}journal.id={JOURNAL_ID:08x}\n")
        (self.top / ".kafka_cleanshutdown").unlink()
        return self

    def marker_file(self):
        return self.top / f"t-0/journal.{TOKEN:016x}"
