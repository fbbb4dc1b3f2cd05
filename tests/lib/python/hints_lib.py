# SPDX-License-Identifier: GPL-2.0-only
"""Produce and Fetch for the topic t, with the leaders and addresses that their responses name (KIP-951)."""
import struct

from device_lib import batch
from flexible_lib import ask, receive, send, structs
from listener_client import FETCH, PRODUCE
from txn_client import compact

UUID = bytes(range(64, 80))


def hint(tags, tag):
    """(leader, epoch)"""
    return tags[tag].take("ii") if tag in tags else None


def addresses(tags):
    r = tags.get(0)
    if not r:
        return {}
    found = dict(r.structs(lambda: (r.take("i"), (r.string(), r.take("i"), r.string()))))
    r.end()
    return found


def send_produce(conn, version, indexes=(0,)):
    parts = structs([struct.pack(">i", index) + compact(batch()) for index in indexes])
    send(conn, PRODUCE, version, b"\0" + struct.pack(">hi", -1, 60000) + structs([(UUID if version >= 13 else compact("t")) + parts]))


def receive_produce(conn, version):
    """[(error, hint)], addresses"""
    def partition():
        error = r.take("ihqqq")[1]
        r.structs(lambda: (r.take("i"), r.string()))
        r.string()
        return error, hint(r.tags(), 0)
    r = receive(conn)
    (_, parts), = r.structs(lambda: (r.bytes(16) if version >= 13 else r.string(), r.array(partition)))
    r.take("i")
    return parts, addresses(r.last_tags())


def produce(conn, version, indexes=(0,)):
    send_produce(conn, version, indexes)
    return receive_produce(conn, version)


def fetch(conn, version, epoch, uuid=UUID):
    """(error, hint), addresses"""
    def partition():
        error = r.take("ihqqq")[1]
        r.structs(lambda: r.take("qq"))
        r.take("i")
        r.array(lambda: r.take("b"))
        return error, hint(r.tags(), 1)
    wanted = structs([uuid + structs([struct.pack(">iiqiqi", 0, epoch, 0, -1, -1, 0)])])
    r = ask(conn, FETCH, version, struct.pack(">iiibii", 0, 0, 0, 0, 0, -1) + wanted + structs([]) + compact(""))
    r.take("ihi")
    (_, (part,)), = r.structs(lambda: (r.bytes(16), r.array(partition)))
    return part, addresses(r.last_tags())
