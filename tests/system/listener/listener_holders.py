#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A client that makes offsets, members and transactional ids without end leaves memory for others."""
import itertools
import struct

from device_lib import DIR, kbroker, run, topic
from group_client import Groups
from listener_client import array, listen, string
from tap import equal, say
from waits import comes_true

LIMIT = 192 << 10
ADD_PARTITIONS, ADD_OFFSETS, COMMIT_OFFSETS = 24, 25, 28
NOT_AVAILABLE, OFFSETS_FULL, GROUPS_FULL = 15, 28, 81
# Texts of this size fill the limits in some hundred requests.
BULK = "x" * 1000
names = (f"name-{number}" for number in itertools.count())


def set_up():
    listen()
    kbroker("broker", "alter", "--config", f"group.memory.max.bytes={LIMIT}", "--config", f"transaction.memory.max.bytes={LIMIT}",
            "--config", "group.initial.rebalance.delay.ms=0")


def commit(c, group, partition=0, metadata=BULK):
    return c.commit(group, {"t": {partition: (1, metadata, -1)}})["t", partition]


def begin(c, name):
    """What requests of a new transactional producer begin with"""
    error, *who = c.producer_id(name)
    assert not error, error
    return struct.pack(">qh", *who)


def last_error(c, key, body):
    c.send(key, 1, body)
    return struct.unpack(">h", c.receive().data[-2:])[0]


def commit_in_transaction(c):
    name = next(names)
    who = begin(c, name)
    offset = array([string("t") + array([struct.pack(">iq", 0, 2) + string(BULK)])])
    return (last_error(c, ADD_OFFSETS, string(name) + who + string("name-0")) or
            last_error(c, COMMIT_OFFSETS, string(name) + string("name-0") + who + offset))


def join(c):
    return c.join_new(next(names), protocols=(("range", BULK.encode()),), session=600000)["error"]


def until_refused(step):
    """How often a step succeeds, and the error that ends that"""
    for count in range(1000):
        if error := step():
            return count, error
    return count, 0


def offsets(greedy, other):
    count, error = until_refused(lambda: commit(greedy, next(names)))
    say(error in (OFFSETS_FULL, GROUPS_FULL) and count * len(BULK) > LIMIT / 3,
        f"one client gets much of the memory for offsets, and no more: {count} commits, then {error}")
    equal("another connection from its address gets none", commit(Groups(source="127.0.0.2"), "name-0", 1), OFFSETS_FULL)
    equal("it still moves the offsets that it has", commit(greedy, "name-0"), 0)
    equal("its open transactions keep only so many copies of them",
          until_refused(lambda: commit_in_transaction(greedy))[1], NOT_AVAILABLE)
    equal("another client makes a group and commits", [commit(other, "other", index) for index in range(4)], [0] * 4)
    for group in greedy.groups()[1]:
        if group != "other":
            greedy.delete(group)
    say(comes_true(lambda: not commit(greedy, "again")), "once its groups are deleted, the first client commits again")


def loaded(greedy, other):
    """Nothing on the disk says whose a group is."""
    partitions = itertools.count()
    until_refused(lambda: commit(greedy, "wide", next(partitions)))
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    set_up()
    greedy, other = Groups(source="127.0.0.2"), Groups(source="127.0.0.3")
    say(comes_true(lambda: other.state("wide") == "Empty"), "after a restart, somebody looks at a large group")
    equal("the client that commits there gets more, up to its limit",
          until_refused(lambda: commit(greedy, "wide", next(partitions)))[1], OFFSETS_FULL)
    equal("the group counts for that one, not for the one that looked", [commit(other, "other", index) for index in range(4, 12)], [0] * 8)
    greedy.delete("wide")
    return greedy, other


def members(greedy, other):
    early = greedy.consumer_heartbeat("early", "member", 0, ["t"], {})
    count, error = until_refused(lambda: join(greedy))
    say(error == NOT_AVAILABLE and count * len(BULK) > LIMIT / 8,
        f"one client gets many members, and no more: {count}, then {error}")
    greedy.client_id = 20 * BULK
    equal("a member that it has cannot grow",
          greedy.consumer_heartbeat("early", "member", early[1], ["t"], {})[0], GROUPS_FULL)
    greedy.client_id = other.client_id
    equal("but goes on", greedy.consumer_heartbeat("early", "member", early[1], ["t"], {})[0], 0)
    equal("another client joins", [join(other) for _ in range(2)], [0, 0])


def transactional_ids(greedy, other):
    producers = [(name, begin(greedy, name)) for name in itertools.islice(names, 20)]
    count, error = until_refused(lambda: greedy.producer_id(next(names) + BULK)[0])
    say(error == NOT_AVAILABLE and count * len(BULK) > LIMIT / 5,
        f"one client gets many transactional ids, and no more: {count}, then {error}")
    equal("it still uses those that it has", greedy.producer_id("first")[0], 0)
    everything = array([string("t") + array([struct.pack(">i", index) for index in range(100)])])
    errors = [last_error(greedy, ADD_PARTITIONS, string(name) + who + everything) for name, who in producers]
    equal("its transactions get partitions, until they get no more", (errors[0], errors[-1]), (0, NOT_AVAILABLE))
    equal("another client gets new ids", [other.producer_id(next(names))[0] for _ in range(2)], [0, 0])


def main():
    set_up()
    topic("t", 250)
    greedy, other = Groups(source="127.0.0.2"), Groups(source="127.0.0.3")
    say(comes_true(lambda: not commit(other, "other")), "groups have a coordinator")
    say(comes_true(lambda: not greedy.producer_id("first")[0]), "so have transactions")
    offsets(greedy, other)
    greedy, other = loaded(greedy, other)
    members(greedy, other)
    transactional_ids(greedy, other)


run(main)
