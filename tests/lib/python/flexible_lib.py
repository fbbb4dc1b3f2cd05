# SPDX-License-Identifier: GPL-2.0-only
"""Requests and responses in Kafka's flexible versions, written from the protocol guide."""
import struct

from listener_client import Reader, take_unsigned
from txn_client import TAGS, compact

DESCRIBE_QUORUM = 55
METADATA_LOG = "__cluster_metadata"


def nullable(text):
    return b"\0" if text is None else compact(text)


def structs(items):
    """An array of fewer than 127 structures"""
    return bytes((len(items) + 1,)) + b"".join(item + TAGS for item in items)


def numbers(values):
    return bytes((len(values) + 1,)) + struct.pack(f">{len(values)}i", *values)


class Response(Reader):
    def string(self):
        data = self.bytes(take_unsigned(self) - 1)
        return None if data is None else data.decode()

    def array(self, element):
        return [element() for _ in range(take_unsigned(self) - 1)]

    def structs(self, element):
        """An array of structures, without their tagged fields"""
        return self.array(lambda: (element(), self.tags())[0])

    def tags(self):
        return {take_unsigned(self): Response(self.bytes(take_unsigned(self))) for _ in range(take_unsigned(self))}

    def last_tags(self):
        tags = self.tags()
        self.end()
        return tags


def send(conn, key, version, body):
    conn.send(key, version, TAGS + body + TAGS)


def receive(conn, header_tags=True):
    reader = conn.receive()
    return Response(reader.data[reader.at + header_tags:])


def ask(conn, key, version, body):
    send(conn, key, version, body)
    return receive(conn)


def quorum(conn, version=2, name=METADATA_LOG):
    """DescribeQuorum: (error, leader, voters, observers)"""
    def replica():
        number = r.take("i")
        r.bytes(8 + 16 * version)
        return number

    def partition():
        _, failed = r.take("ih")
        if version >= 2:
            r.string()
        return failed, r.take("iiq")[0], r.structs(replica), r.structs(replica)
    r = ask(conn, DESCRIBE_QUORUM, version, structs([compact(name) + structs([struct.pack(">i", 0)])]))
    error = r.take("h")
    if version >= 2:
        r.string()
    topics = r.structs(lambda: (r.string(), r.structs(partition)))
    if version >= 2:
        r.structs(lambda: (r.take("i"), r.structs(lambda: (r.string(), r.string(), r.take("H")))))
    r.last_tags()
    return (error, -1, [], []) if error else topics[0][1][0]
