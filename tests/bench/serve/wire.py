# SPDX-License-Identifier: GPL-2.0-only
"""Small clients: of metadata, of a partition that is read repeatedly, and of single records."""
import contextlib
import socket
import ssl
import struct
import time
from typing import NamedTuple

from device_lib import batch
from listener_client import FETCH, Connection, array, string
from timed.clients import VALUE_BYTES
from timed.servers import CERTIFICATE, PATIENCE, Server

MIB, METADATA = 1 << 20, 3
# A batch's header, up to the offset of its last record
HEADER = struct.Struct(">qi11xi")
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


class Fetcher:
    """It reads only the headers of the batches, so nearly all its time is the socket's copy."""

    def __init__(self, link: Connection, topic: str, records: int) -> None:
        self.link, self.topic, self.records = link, string(topic), records
        self.offset, self.buffer = 0, memoryview(bytearray(2 * MIB))

    def fetch(self) -> int:
        """Ask for the next MiB, and return the number of its records."""
        first, link = self.offset, self.link.socket
        partitions = array([struct.pack(">iqi", 0, first, MIB)])
        self.link.send(FETCH, 4, struct.pack(">iiiib", -1, 0, 1, MIB, 0) +
                       array([self.topic + partitions]), answered=False)
        reply = receive(link, self.buffer[:int.from_bytes(receive(link, self.buffer[:4]), "big")])
        layout = f">12x{len(self.topic)}x8xhq16x"
        (error, end), at = struct.unpack_from(layout, reply), struct.calcsize(layout)
        while at + HEADER.size <= len(reply):
            base, size, last = HEADER.unpack_from(reply, at)
            if base != self.offset:
                raise SystemExit(f"a fetch returns offset {base} instead of {self.offset}")
            at += 12 + size
            if at <= len(reply):
                self.offset += last + 1
        count = self.offset - first
        if error or not count or end != self.records:
            raise SystemExit(f"a fetch at offset {first} of {self.records} returns {count} "
                             f"records, the end offset {end} and error {error}")
        self.offset %= end
        return count


class Writer:
    """The only producer of a new topic. It writes the first record as soon as that is possible."""

    def __init__(self, link: Connection, topic: str) -> None:
        self.link, self.topic = link, topic
        self.batch, self.offset = batch([bytes(VALUE_BYTES)]), 1
        end = time.monotonic() + PATIENCE
        while error := link.produce(topic, 0, self.batch)[0]:
            if error not in NOT_READY or time.monotonic() > end:
                raise SystemExit(f"the first record is refused with error {error}")
            time.sleep(0.005)

    def write(self) -> None:
        error, offset, _ = self.link.produce(self.topic, 0, self.batch)
        if error or offset != self.offset:
            raise SystemExit(f"record {self.offset} gets offset {offset} and error {error}")
        self.offset += 1
