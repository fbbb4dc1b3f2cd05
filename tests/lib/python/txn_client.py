# SPDX-License-Identifier: GPL-2.0-only
"""A transactional producer and a reader of committed records for a cluster whose brokers come and go,
written from Kafka's protocol guide. The producer speaks the protocol from before KIP-890, or that of
transaction.version 2.
"""
import random
import socket
import struct
import time

from cluster_nodes import PORT, leader_of
from device_lib import batch
from listener_client import FETCH, LIST_OFFSETS, PRODUCE, Connection, array, string, take_unsigned

FIND_COORDINATOR, API_VERSIONS, INIT, ADD_PARTITIONS, ADD_OFFSETS, END_TXN, COMMIT_OFFSETS = 10, 18, 22, 24, 25, 26, 28
GROUP, TRANSACTION = 0, 1
TRANSACTIONAL, CONTROL = 0x10, 0x20
OUT_OF_RANGE = 1
# not now, or not here: the same request again
AGAIN = (3, 5, 6, 7, 14, 15, 16, 19, 20, 51, 56, 78)
BROKEN = (OSError, EOFError)
# What ends a structure, and the header of a request, in flexible versions
TAGS = b"\0"


class Unanswered(Exception):
    """The request may or may not have had its effect."""


def compact(data):
    """A string or bytes of a flexible version"""
    data = data.encode() if isinstance(data, str) else data
    length, head = len(data) + 1, b""
    while length >= 128:
        head += bytes((length & 127 | 128,))
        length >>= 7
    return head + bytes((length,)) + data


def one(element):
    """An array of a flexible version with one structure"""
    return b"\2" + element + TAGS


def take_signed(reader):
    number = take_unsigned(reader)
    return number >> 1 ^ -(number & 1)


def to_partition(reader, flexible):
    """Skip to the one partition of the one topic of a response, and over its number."""
    if flexible:
        take_unsigned(reader)
        reader.bytes(take_unsigned(reader) - 1)
        take_unsigned(reader)
    else:
        reader.take("i")
        reader.string()
        reader.take("i")
    reader.take("i")


def transaction_version(address):
    """The finalized level of the feature that a broker announces, 0 none"""
    conn = Connection(address)
    conn.send(API_VERSIONS, 4, TAGS + compact("selftest") + compact("1") + TAGS)
    reader = conn.receive()
    conn.close()
    reader.take("h")
    reader.bytes(7 * (take_unsigned(reader) - 1))
    reader.take("i")
    fields = {take_unsigned(reader): reader.bytes(take_unsigned(reader)) for _ in range(take_unsigned(reader))}
    reader.end()
    _, name, levels = fields.get(2, b"").partition(compact("transaction.version"))
    return struct.unpack_from(">h", levels)[0] if name and struct.unpack(">q", fields[1])[0] >= 0 else 0


class Client:
    """Connections, and which broker is asked about what: a partition, or (GROUP or TRANSACTION, name)"""

    def __init__(self, nodes):
        self.nodes, self.conns, self.known = {node.id: node for node in nodes}, {}, {}

    def call(self, number, key, version, body, sent=None):
        try:
            if number not in self.conns:
                self.conns[number] = Connection((self.nodes[number].address, PORT), timeout=4)
            self.conns[number].send(key, version, body)
            if sent:
                sent()
            return self.conns[number].receive()
        except BROKEN:
            conn = self.conns.pop(number, None)
            # TCP would still deliver it, after the repeat, and then it fences its own producer.
            if conn and key == INIT:
                conn.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if conn:
                conn.close()
            raise

    def broker_of(self, what):
        """node.id, or None"""
        if self.known.get(what) is None:
            node = random.choice(list(self.nodes.values()))
            if isinstance(what[0], str):
                self.known[what] = leader_of([node], *what)
                return self.known[what]
            try:
                reader = self.call(node.id, FIND_COORDINATOR, 1, string(what[1]) + struct.pack(">b", what[0]))
            except BROKEN:
                return None
            _, error = reader.take("ih")
            reader.string()
            self.known[what] = None if error else reader.take("i")
        return self.known[what]

    def ask(self, what, key, version, body, read, seconds=300, sent=None):
        """What read() makes of the answer, which begins with an error that is not one of AGAIN"""
        end, answer = time.monotonic() + seconds, None
        while True:
            number = self.broker_of(what)
            try:
                if number is not None:
                    answer = read(self.call(number, key, version, body, sent))
                    if answer[0] not in AGAIN:
                        return answer
            except BROKEN as error:
                answer = error
            self.known[what] = None
            if time.monotonic() >= end:
                raise Unanswered(f"request {key} about {what}, last at broker {number}: {answer!r}")
            time.sleep(0.2)

    def close(self):
        for conn in self.conns.values():
            conn.close()


class Producer(Client):
    """Its methods return Kafka's error. @sent is called between a request and its answer."""

    def __init__(self, nodes, name, version):
        super().__init__(nodes)
        self.name, self.version, self.coordinator = name, version, (TRANSACTION, name)
        self.who, self.sequences, self.added = (-1, -1), {}, set()

    def take_epoch(self, who):
        self.who, self.sequences, self.added = tuple(who), {}, set()

    def head(self):
        return string(self.name) + struct.pack(">qh", *self.who)

    def init(self, timeout_ms):
        """As a producer that has just started: what was open is aborted."""
        error, *who = self.ask(self.coordinator, INIT, 1, string(self.name) + struct.pack(">i", timeout_ms),
                               lambda reader: reader.take("ihqh")[1:])
        self.take_epoch(who)
        return error

    def partition_error(self, reader, flexible=False):
        reader.take("xi" if flexible else "i")
        to_partition(reader, flexible)
        return (reader.take("h"),)

    def add(self, partition, seconds):
        """What the old protocol needs before the first batch"""
        if self.version == 2 or partition in self.added:
            return 0
        body = self.head() + array([string(partition[0]) + array([struct.pack(">i", partition[1])])])
        error, = self.ask(self.coordinator, ADD_PARTITIONS, 2, body, self.partition_error, seconds)
        if not error:
            self.added.add(partition)
        return error

    def produce(self, partition, key, values, seconds, sent=None):
        """(error, offset)"""
        sequence, flexible = self.sequences.get(partition, 0), self.version == 2
        data = batch(values, key=key, attributes=TRANSACTIONAL, producer=(*self.who, sequence))
        acks, index = struct.pack(">hi", -1, 3000), struct.pack(">i", partition[1])
        if flexible:
            body = TAGS + compact(self.name) + acks + one(compact(partition[0]) + one(index + compact(data))) + TAGS
        else:
            body = string(self.name) + acks + array([string(partition[0]) + array([index + struct.pack(">i", len(data)) + data])])

        def read(reader):
            reader.bytes(flexible)
            to_partition(reader, flexible)
            return reader.take("hq")
        error, offset = self.ask(partition, PRODUCE, 12 if flexible else 7, body, read, seconds, sent)
        if not error:
            self.sequences[partition] = sequence + len(values)
        return error, offset

    def commit_offset(self, partition, offset, seconds):
        """For the group that has the producer's name"""
        group, place = (GROUP, self.name), struct.pack(">iqi", partition[1], offset, -1)
        if self.version == 2:
            body = TAGS + 2 * compact(self.name) + struct.pack(">qhi", *self.who, -1) + compact("") + b"\0"
            body += one(compact(partition[0]) + one(place + compact(""))) + TAGS
            return self.ask(group, COMMIT_OFFSETS, 5, body, lambda reader: self.partition_error(reader, True), seconds)[0]
        error, = self.ask(self.coordinator, ADD_OFFSETS, 2, self.head() + string(self.name),
                          lambda reader: reader.take("ih")[1:], seconds)
        body = string(self.name) + self.head() + array([string(partition[0]) + array([place + string("")])])
        return error or self.ask(group, COMMIT_OFFSETS, 2, body, self.partition_error, seconds)[0]

    def end(self, commit, seconds=300, sent=None):
        self.added = set()
        if self.version != 2:
            return self.ask(self.coordinator, END_TXN, 2, self.head() + struct.pack(">?", commit),
                            lambda reader: reader.take("ih")[1:], seconds, sent)[0]
        body = TAGS + compact(self.name) + struct.pack(">qh?", *self.who, commit) + TAGS
        error, *who = self.ask(self.coordinator, END_TXN, 5, body, lambda reader: reader.take("xihqh")[1:], seconds, sent)
        if not error:
            self.take_epoch(who)
        return error


class Consumer(Client):
    """Reads committed records; each call asks once, or raises Unanswered."""

    def start_of(self, partition):
        def read(reader):
            reader.take("i")
            to_partition(reader, False)
            return reader.take("hqq")
        body = struct.pack(">ib", -1, 1) + array([string(partition[0]) + array([struct.pack(">iq", partition[1], -2)])])
        error, _, offset = self.ask(partition, LIST_OFFSETS, 2, body, read, 0)
        if error:
            raise RuntimeError(f"ListOffsets of {partition}: error {error}")
        return offset

    def fetch(self, partition, offset):
        """([(offset, value)], where to go on)"""
        def read(reader):
            reader.take("i")
            to_partition(reader, False)
            error, _, _ = reader.take("hqq")
            return error, reader.array(lambda: reader.take("qq")), reader
        body = struct.pack(">iiiib", -1, 0, 0, 1 << 20, 1)
        body += array([string(partition[0]) + array([struct.pack(">iqi", partition[1], offset, 1 << 20)])])
        error, aborted, reader = self.ask(partition, FETCH, 4, body, read, 0)
        if error == OUT_OF_RANGE:
            return [], max(offset, self.start_of(partition))
        if error:
            raise RuntimeError(f"Fetch of {partition}: error {error}")
        reader.take("i")
        return committed_records(reader, sorted(aborted, key=lambda txn: txn[1]), offset)


def committed_records(reader, aborted, offset):
    """Filter the batches of a Fetch response as Kafka's consumer does."""
    records, skipping = [], set()
    while len(reader.data) - reader.at >= 12:
        base, length = reader.take("qi")
        end = reader.at + length
        if end > len(reader.data):
            break
        attributes, last, producer, count = reader.take("9xhi16xq6xi")
        while aborted and aborted[0][1] <= base + last:
            skipping.add(aborted.pop(0)[0])
        for _ in range(count):
            take_signed(reader)
            reader.take("b")
            take_signed(reader)
            at = base + take_signed(reader)
            key, value = reader.bytes(take_signed(reader)), reader.bytes(take_signed(reader))
            take_signed(reader)
            if attributes & CONTROL and key == bytes(4):
                skipping.discard(producer)
            elif not attributes & CONTROL and at >= offset and not (attributes & TRANSACTIONAL and producer in skipping):
                records.append((at, value))
        reader.at, offset = end, max(offset, base + last + 1)
    return records, offset
