# SPDX-License-Identifier: GPL-2.0-only
"""The requests to the coordinator of a share group, written from the protocol guide. A partition is (topic, number)."""
import struct
from collections import namedtuple

from flexible_lib import ask, nullable, numbers, structs
from group_client import LIST, Groups, compact, compact_array

HEARTBEAT, DESCRIBE, DESCRIBE_OFFSETS, ALTER_OFFSETS, DELETE_OFFSETS = 76, 77, 90, 91, 92

Beat = namedtuple("Beat", "error member epoch interval_ms assigned")
Member = namedtuple("Member", "rack epoch client host topics assigned")
Group = namedtuple("Group", "error name state epochs assignor members operations")


def code(r):
    return (r.take("h"), r.string())[0]


def by_partition(r, element):
    """{partition: element()} of an array of topics with names and ids"""
    topics = r.structs(lambda: (r.string(), r.bytes(16), r.structs(lambda: (r.take("i"), element()))))
    return {(name, number): value for name, _, parts in topics for number, value in parts}


class ShareAdmin(Groups):
    def call(self, key, version, body, read):
        r = ask(self, key, version, body)
        r.take("i")
        result = read(r)
        r.last_tags()
        return result

    def beat(self, group, member, epoch=0, topics=None, rack=None):
        """The assignment is None, or a sorted list with the partition numbers of each topic."""
        def assigned(r):
            return (sorted(r.structs(lambda: (r.bytes(16), r.array(lambda: r.take("i")))[1])), r.tags())[0]
        body = compact(group) + compact(member) + struct.pack(">i", epoch) + nullable(rack)
        return self.call(HEARTBEAT, 1, body + compact_array(topics and [compact(name) for name in topics]),
                         lambda r: Beat(code(r), r.string(), *r.take("ii"), assigned(r) if r.take("b") == 1 else None))

    def share_describe(self, group):
        def assigned(r):
            topics, _ = r.structs(lambda: (r.bytes(16), r.string(), r.array(lambda: r.take("i")))), r.tags()
            return {(name, number) for _, name, parts in topics for number in parts}

        def members(r):
            return dict(r.structs(lambda: (r.string(), Member(r.string(), r.take("i"), r.string(), r.string(), r.array(r.string), assigned(r)))))
        return self.call(DESCRIBE, 1, compact_array([compact(group)]) + b"\1", lambda r: r.structs(
            lambda: Group(code(r), r.string(), r.string(), r.take("ii"), r.string(), members(r), r.take("i")))[0])

    def starts(self, group, topics=None):
        """({partition: (start offset, lag, error)}, error); topics: {name: [number]}"""
        some = structs([compact(name) + numbers(parts) for name, parts in topics.items()]) if topics else b"\0"
        return self.call(DESCRIBE_OFFSETS, 1, structs([compact(group) + some]), lambda r: r.structs(
            lambda: (r.string(), by_partition(r, lambda: (*r.take("q4xq"), code(r))), code(r))[1:])[0])

    def alter(self, group, name, offsets):
        """(error, [error]); offsets: {number: start offset}"""
        body = compact(group) + structs([compact(name) + structs([struct.pack(">iq", *part) for part in offsets.items()])])
        return self.call(ALTER_OFFSETS, 0, body, lambda r: (code(r), list(by_partition(r, lambda: code(r)).values())))

    def forget(self, group, *names):
        """(error, [error])"""
        return self.call(DELETE_OFFSETS, 0, compact(group) + structs([compact(name) for name in names]),
                         lambda r: (code(r), r.structs(lambda: (r.string(), r.bytes(16), code(r))[2])))

    def listed(self, *types):
        """{group: (protocol type, state, type)}"""
        return self.call(LIST, 5, b"\1" + compact_array([compact(name) for name in types]),
                         lambda r: (r.take("h"), dict(r.structs(lambda: (r.string(), (r.string(), r.string(), r.string())))))[1])
