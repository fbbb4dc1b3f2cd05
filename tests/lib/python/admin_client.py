# SPDX-License-Identifier: GPL-2.0-only
"""A client for the requests that change topics and partitions, written from the protocol guide."""
import struct
from collections import namedtuple

from config_client import Configs
from flexible_lib import ask, numbers, structs
from txn_client import compact

CREATE_TOPICS, DELETE_RECORDS, CREATE_PARTITIONS = 19, 21, 37
ELECT_LEADERS, ALTER_REASSIGNMENTS, ALTER_QUOTAS = 43, 45, 49
TIMEOUT = struct.pack(">i", 60000)
FIRST = struct.pack(">i", 0)

Created = namedtuple("Created", "error partitions factor configs")


class Admin(Configs):
    """Each request has one topic. Those for partitions are for partition 0."""

    def create(self, name, shape=(-1, -1), assigned=(), configs=(), validate=False):
        """@shape is (partitions, factor). A validation has the timeout 0, as some clients' has."""
        topic = (compact(name) + struct.pack(">ih", *shape) +
                 structs([struct.pack(">i", i) + numbers(ids) for i, ids in enumerate(assigned)]) +
                 structs([compact(key) + compact(value) for key, value in configs]))
        tail = struct.pack(">i?", 0, True) if validate else TIMEOUT + b"\0"
        r = ask(self, CREATE_TOPICS, 5, structs([topic]) + tail)
        _, _, error, self.message = r.take("iB"), r.string(), r.take("h"), r.string()
        return Created(error, *r.take("ih"),
                       dict(r.structs(lambda: (r.string(), (r.string(), r.take("?b?")[1])))))

    def grow(self, name, count, assigned=(), validate=False):
        """CreatePartitions; its error"""
        lists = structs([numbers(ids) for ids in assigned]) if assigned else b"\0"
        topic = compact(name) + struct.pack(">i", count) + lists
        r = ask(self, CREATE_PARTITIONS, 2, structs([topic]) + TIMEOUT + bytes([validate]))
        _, _, error, self.message = r.take("iB"), r.string(), r.take("h"), r.string()
        return error

    def elect(self, name):
        """(error of the request, error of the partition)"""
        r = ask(self, ELECT_LEADERS, 2, b"\0" + structs([compact(name) + numbers([0])]) + TIMEOUT)
        error, _ = r.take("ihB")[1], r.string()
        return error, r.take("Bih")[2]

    def elect_all(self):
        """{topic: [(partition, error, message)]}"""
        r = ask(self, ELECT_LEADERS, 2, b"\0\0" + TIMEOUT)
        r.take("ih")
        return dict(r.structs(lambda: (r.string(), r.structs(lambda: (*r.take("ih"), r.string())))))

    def reassign(self, name, ids):
        """(error of the request, error of the partition)"""
        topic = compact(name) + structs([FIRST + numbers(ids)])
        r = ask(self, ALTER_REASSIGNMENTS, 0, TIMEOUT + structs([topic]))
        error, *_ = r.take("ih")[1], r.string(), r.take("B"), r.string()
        return error, r.take("Bih")[2]

    def delete_records(self, name):
        """Delete all of them; the error"""
        topic = compact(name) + structs([FIRST + struct.pack(">q", -1)])
        r = ask(self, DELETE_RECORDS, 2, structs([topic]) + TIMEOUT)
        r.take("iB")
        r.string()
        return r.take("Biqh")[3]

    def limit(self, user, validate=False, remove=False):
        """Set or remove a quota of @user; the error"""
        entry = (structs([compact("user") + compact(user)]) +
                 structs([compact("producer_byte_rate") + struct.pack(">d?", 1e6, remove)]))
        return ask(self, ALTER_QUOTAS, 1, structs([entry]) + bytes([validate])).take("iBh")[2]
