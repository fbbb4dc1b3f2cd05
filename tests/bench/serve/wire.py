# SPDX-License-Identifier: GPL-2.0-only
"""Small clients: of metadata, of equal batches that are read repeatedly, and of single records."""
import contextlib
import random
import socket
import ssl
import struct
import time
from typing import NamedTuple

from device_lib import batch
from listener_client import FETCH, LIST_OFFSETS, PRODUCE, Connection, array, blob, string
from timed.clients import VALUE_BYTES
from timed.servers import CERTIFICATE, PATIENCE, Server

MIB, METADATA = 1 << 20, 3
# The size of a value in the rows with small records
SMALL_BYTES = 100
# The small records in a batch of 16 KB, and the others in a batch that nearly fills a MiB
BATCH_16K_RECORDS, MIB_RECORDS = 150, 1014
IN_FLIGHT = 16
# A batch's header, up to the offset of its last record
HEADER = struct.Struct(">qi11xi")
# A partition in the answer to a Fetch: its number, error, end offset and the size of its batches
FETCHED = struct.Struct(">ihq12xi")
# UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE and NOT_LEADER_OR_FOLLOWER
NOT_READY = 3, 5, 6


def connect(server: Server, tls: bool = False) -> Connection:
    host, port = (server.tls_target() if tls else server.target()).split(":")
    link = Connection((host, int(port)), None)
    link.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if tls:
        trust = ssl.create_default_context(cafile=CERTIFICATE)
        link.socket = trust.wrap_socket(link.socket, server_hostname=host)
        link.socket.settimeout(PATIENCE)
    else:
        # With Python's own timeout, the socket would not block, and MSG_WAITALL would not wait.
        link.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO,
                               struct.pack("ll", PATIENCE, 0))
    return link


class Topic(NamedTuple):
    """The addresses of the brokers by their ids, and that of each partition's leader if it has one

    "in_sync" is the size of the smallest ISR.
    """
    brokers: dict[int, str]
    leaders: dict[int, str]
    in_sync: int


def describe_topic(server: Server, topic: str) -> Topic:
    """Without a name, only the brokers are described. A failure raises OSError."""
    with contextlib.closing(connect(server)) as link:
        link.send(METADATA, 4, array([string(topic)] if topic else []) + b"\0")
        try:
            reply = link.receive()
        except EOFError:
            raise ConnectionResetError(f"{server.name} has closed the connection") from None
    brokers, leaders, sizes = {}, {}, []
    for _ in range(reply.take("4xi")):
        number = reply.take("i")
        brokers[number] = f"{reply.string()}:{reply.take('i')}"
        reply.string()
    reply.string()
    for _ in range(reply.take("4xi")):
        reply.take("h")
        reply.string()
        for _ in range(reply.take("xi")):
            partition, leader = reply.take("2xii")
            reply.array(lambda: reply.take("i"))
            sizes.append(len(reply.array(lambda: reply.take("i"))))
            if leader in brokers:
                leaders[partition] = brokers[leader]
    return Topic(brokers, leaders, min(sizes, default=0))


def receive(link: socket.socket, into: memoryview) -> memoryview:
    rest, flags = into, 0 if isinstance(link, ssl.SSLSocket) else socket.MSG_WAITALL
    while rest:
        if not (size := link.recv_into(rest, 0, flags)):
            raise SystemExit("the server has closed the connection")
        rest = rest[size:]
    return into


def stored(server: Server, topic: str, partitions: int) -> int:
    """Return the sum of the partitions' end offsets."""
    latest = array([struct.pack(">iq", number, -1) for number in range(partitions)])
    with contextlib.closing(connect(server)) as link:
        link.send(LIST_OFFSETS, 1, struct.pack(">i", -1) + array([string(topic) + latest]))
        reply = link.receive()
    reply.take("i")
    reply.string()
    errors, ends = zip(*reply.array(lambda: reply.take("4xh8xq")))
    if any(errors):
        raise SystemExit(f"{server.name} answers {errors} instead of the offsets of {topic}")
    return sum(ends)


def check_growth(grown: int, sent: int) -> None:
    if grown != sent:
        raise SystemExit(f"{sent} records were sent, but the topic has grown by {grown}")


def fill_batches(server: Server, topic: str, partitions: int, batch_records: int, size: int,
                 value_bytes: int = VALUE_BYTES) -> int:
    """Fill a new topic with equal batches: about that many bytes, and at least one in a partition.

    Return the number of records in each partition.
    """
    def check_answer() -> None:
        if errors := {error for error, _, _ in link.receive_produce().values()} - {0}:
            raise SystemExit(f"{server.name} refuses a batch with error {errors.pop()}")

    data = batch([random.randbytes(value_bytes) for _ in range(batch_records)])
    count = max(size // partitions // len(data), 1)
    batches = array([struct.pack(">i", each) + blob(data) for each in range(partitions)])
    request = struct.pack(">hhi", -1, -1, PATIENCE * 1000) + array([string(topic) + batches])
    with contextlib.closing(connect(server)) as link:
        for partition in range(partitions):
            write_first(link, topic, partition, data)
        for _ in range(count - 1):
            link.send(PRODUCE, 7, request)
            if len(link.expected) == IN_FLIGHT:
                check_answer()
        while link.expected:
            check_answer()
    check_growth(stored(server, topic, partitions), partitions * count * batch_records)
    return count * batch_records


class Fetcher:
    """It reads what fill_batches() has written, where each partition has that many records.

    It looks only at each first and last batch, so nearly all its time is the socket's copy.
    """

    def __init__(self, link: Connection, topic: str, partitions: int, records: int) -> None:
        self.link, self.topic, self.records = link, string(topic), records
        self.offsets, self.buffer = [0] * partitions, memoryview(bytearray((partitions + 1) * MIB))

    def take(self, partition: int, batches: memoryview) -> int:
        first = self.offsets[partition]
        base, size, last = HEADER.unpack_from(batches)
        whole = len(batches) // (12 + size)
        final = HEADER.unpack_from(batches, max(whole - 1, 0) * (12 + size))[0]
        count = whole * (last + 1)
        if base != first or final + last + 1 != first + count:
            raise SystemExit(f"a fetch at offset {first} returns {whole} batches of {last + 1} "
                             f"records, which begin at the offsets {base} to {final}")
        self.offsets[partition] = (first + count) % self.records
        return count

    def fetch(self) -> int:
        """Ask for the next MiB of each partition, and return the number of records."""
        link, count = self.link.socket, 0
        places = array([struct.pack(">iqi", *each, MIB) for each in enumerate(self.offsets)])
        self.link.send(FETCH, 4, struct.pack(">iiiib", -1, 0, 1, len(self.offsets) * MIB, 0) +
                       array([self.topic + places]), answered=False)
        reply = receive(link, self.buffer[:int.from_bytes(receive(link, self.buffer[:4]), "big")])
        at = 12 + len(self.topic) + 4
        for _ in self.offsets:
            partition, error, end, size = FETCHED.unpack_from(reply, at)
            at += FETCHED.size + size
            if error or size < HEADER.size or end != self.records:
                raise SystemExit(f"a fetch of {self.records} records returns {size} bytes, the "
                                 f"end offset {end} and error {error}")
            count += self.take(partition, reply[at - size:at])
        return count


def write_first(link: Connection, topic: str, partition: int, data: bytes) -> None:
    """Write a batch to a new partition, as soon as that is possible."""
    end = time.monotonic() + PATIENCE
    while error := link.produce(topic, partition, data)[0]:
        if error not in NOT_READY or time.monotonic() > end:
            raise SystemExit(f"the first record is refused with error {error}")
        time.sleep(0.005)


class Writer:
    """The only producer of a new topic. It writes the first record as soon as that is possible."""

    def __init__(self, link: Connection, topic: str) -> None:
        self.link, self.topic = link, topic
        self.batch, self.offset = batch([bytes(VALUE_BYTES)]), 1
        write_first(link, topic, 0, self.batch)

    def write(self) -> None:
        error, offset, _ = self.link.produce(self.topic, 0, self.batch)
        if error or offset != self.offset:
            raise SystemExit(f"record {self.offset} gets offset {offset} and error {error}")
        self.offset += 1
