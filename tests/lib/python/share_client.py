# SPDX-License-Identifier: GPL-2.0-only
"""A share consumer (KIP-932), written from the protocol guide.

    consumer = ShareConsumer("workers", ["jobs"]).join()
    jobs = consumer.take(10)
    consumer.finish(jobs, ACCEPT)

It talks to one broker, sends heartbeats only when told to, and fetches all partitions whatever its assignment.
A partition is (topic, number); acknowledgements are {partition: [(first, last, type, ...)]}.
"""
import struct
import uuid
from collections import namedtuple

from flexible_lib import ask, nullable, receive, send, structs
from listener_client import Connection, Reader, listen, take_unsigned
from queue_lib import configure
from txn_client import CONTROL, TAGS, compact, take_signed
from waits import comes_true, wait_for

METADATA, FIND_COORDINATOR, SHARE_HEARTBEAT, SHARE_FETCH, SHARE_ACKNOWLEDGE = 3, 10, 76, 78, 79
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
BATCH_OPTIMIZED, RECORD_LIMIT = 0, 1
OPEN, CLOSE = 0, -1
NOT_LEADER, INVALID_REQUEST, UNKNOWN_ID, INVALID_STATE, NO_SESSION, WRONG_EPOCH, NO_ROOM = 6, 42, 100, 121, 122, 123, 133

# The value is None for an offset without a record, and in a compressed batch.
Job = namedtuple("Job", "partition offset deliveries value")
Part = namedtuple("Part", "error ack_error leader records acquired")
Answer = namedtuple("Answer", "throttle_ms error message lock_ms parts nodes jobs")


def counted(items):
    return compact(bytes(len(items)))[:-len(items) or None] + b"".join(items)


def values_in(batches):
    """{offset: value} of the uncompressed data records"""
    values, outer = {}, Reader(batches)
    while outer.at < len(batches):
        base, length = outer.take("qi")
        inner = Reader(outer.bytes(length))
        attributes, count = inner.take("9xh34xi")
        for _ in range(0 if attributes & (CONTROL | 7) else count):
            record = Reader(inner.bytes(take_signed(inner))[1:])
            _, delta = take_signed(record), take_signed(record)
            record.bytes(take_signed(record))
            values[base + delta] = record.bytes(take_signed(record))
    return values


def acks_of(jobs, kind=ACCEPT):
    acks = {}
    for job in sorted(jobs):
        acks.setdefault(job.partition, []).append((job.offset, job.offset, kind))
    return acks


class ShareConsumer:
    def __init__(self, group, topics, conn=None, member=None, version=2):
        self.group, self.topics, self.version = group, topics, version
        self.conn, self.member = conn or Connection(), member or str(uuid.uuid4())
        self.epoch, self.member_epoch, self.ids, self.partitions = OPEN, 0, {}, []
        for name in topics:
            r = ask(self.conn, METADATA, 12, structs([bytes(16) + compact(name)]) + b"\0\0")
            r.take("i")
            r.structs(lambda: (r.take("i"), r.string(), r.take("i"), r.string()))
            r.string()
            assert r.take("4xxh") == 0 and r.string() == name, f"no topic {name}"
            self.ids[name] = r.take("16sx")
            self.partitions += [(name, number) for number in range(take_unsigned(r) - 1)]

    def heartbeat(self, epoch=None):
        """Whether the coordinator accepts it and assigns partitions"""
        r = ask(self.conn, FIND_COORDINATOR, 3, compact(self.group) + b"\0")
        error, _, _, address = r.take("4xh"), r.string(), r.take("i"), (r.string(), r.take("i"))
        if error:
            return False
        conn = self.conn if address == self.conn.socket.getpeername() else Connection(address)
        body = compact(self.group) + compact(self.member) + struct.pack(">i", self.member_epoch if epoch is None else epoch)
        r = ask(conn, SHARE_HEARTBEAT, 1, body + nullable(None) + counted([compact(name) for name in self.topics]))
        if conn is not self.conn:
            conn.close()
        error, _, _, (epoch, assigned) = r.take("4xh"), r.string(), r.string(), r.take("i4xb")
        self.member_epoch = max(epoch, 0)
        return not error and assigned == 1 and take_unsigned(r) > 1

    def join(self):
        assert comes_true(self.heartbeat), f"{self.group} assigns nothing"
        return self

    def by_topic(self, partitions, element):
        return counted([self.ids[name] + counted([element(part) for part in partitions if part[0] == name]) + TAGS
                        for name in dict.fromkeys(name for name, _ in partitions)])

    def request(self, key, epoch, limits, renew, acks, rest=b""):
        def element(part):
            return struct.pack(">i", part[1]) + counted([struct.pack(">qq", first, last) + compact(bytes(types)) + TAGS
                                                         for first, last, *types in acks[part]]) + TAGS
        self.sent = key, self.epoch if epoch is None else epoch
        send(self.conn, key, self.version, nullable(self.group) + nullable(self.member) + struct.pack(">i", self.sent[1]) +
             limits + bytes([renew] * (self.version >= 2)) + self.by_topic(acks, element) + rest)

    def send_fetch(self, records=500, wait_ms=0, acks=None, add=None, forget=(), mode=RECORD_LIMIT, size=1 << 20,
                   renew=False, epoch=None):
        if add is None:
            add = self.partitions if (self.epoch if epoch is None else epoch) == OPEN else ()
        limits = struct.pack(">5i", wait_ms, min(size, 1), size, records, records) + bytes([mode] * (self.version >= 2))
        self.request(SHARE_FETCH, epoch, limits, renew, dict.fromkeys(add, ()) | (acks or {}),
                     self.by_topic(forget, lambda part: struct.pack(">i", part[1])))

    def answer(self):
        def code():
            return (r.take("h"), r.string())[0]

        def part():
            if key == SHARE_ACKNOWLEDGE:
                return r.take("i"), Part(0, code(), r.take("iix"), b"", [])
            return r.take("i"), Part(code(), code(), r.take("iix"), r.bytes(take_unsigned(r) - 1), r.structs(lambda: r.take("qqh")))
        (key, epoch), r, names = self.sent, receive(self.conn), {value: name for name, value in self.ids.items()}
        head = *r.take("ih"), r.string(), r.take("i") if key == SHARE_FETCH or self.version >= 2 else None
        parts = {(name, number): found for name, some in r.structs(lambda: (names[r.bytes(16)], r.structs(part)))
                 for number, found in some}
        nodes = dict(r.structs(lambda: (r.take("i"), (r.string(), r.take("i"), r.string())[:2])))
        r.last_tags()
        if not head[1]:
            self.epoch = epoch + 1
        jobs = []
        for partition, found in parts.items():
            values = values_in(found.records)
            jobs += [Job(partition, offset, deliveries, values.get(offset))
                     for first, last, deliveries in found.acquired for offset in range(first, last + 1)]
        return Answer(*head, parts, nodes, jobs)

    def fetch(self, *args, **options):
        self.send_fetch(*args, **options)
        return self.answer()

    def acknowledge(self, acks, renew=False, epoch=None):
        self.request(SHARE_ACKNOWLEDGE, epoch, b"", renew, acks)
        return self.answer()

    def take(self, count, **options):
        """Wait for so many jobs; fewer come back after a minute."""
        jobs = []

        def enough():
            answer = self.fetch(count - len(jobs), 60000, **options)
            assert not answer.error, answer
            jobs.extend(answer.jobs)
            return len(jobs) >= count
        wait_for(enough)
        return jobs

    def finish(self, jobs, kind=ACCEPT):
        """Acknowledge jobs; the highest error"""
        answer = self.acknowledge(acks_of(jobs, kind), kind == RENEW)
        return answer.error or max((part.ack_error for part in answer.parts.values()), key=abs)

    def close(self):
        """End the session, and leave the group."""
        self.acknowledge({}, epoch=CLOSE)
        self.heartbeat(CLOSE)
        self.conn.close()


def consumers(name, count, *configs):
    """Members of the group @name, which reads the topic @name from its start. The broker gets a listener if it has none."""
    try:
        Connection().close()
    except ConnectionRefusedError:
        listen()
    configure(name, "share.auto.offset.reset=earliest", *configs)
    return [ShareConsumer(name, [name]).join() for _ in range(count)]


def offsets(jobs):
    return [job.offset for job in jobs]


def counts(jobs):
    return [(job.offset, job.deliveries) for job in jobs]
