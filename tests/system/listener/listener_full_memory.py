#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 7200
"""Clients survive the answers of a broker whose memory is used up."""
import itertools
import struct
import time

from device_lib import kbroker, run, topic
from group_client import Groups
from listener_client import listen, string
from share_admin import ShareAdmin
from tap import equal, say
from txn_client import ADD_OFFSETS, COMMIT_OFFSETS, END_TXN, TAGS, compact, one
from waits import wait_for

NOT_AVAILABLE, NO_MEMBER, ABORTABLE = 15, 25, 120
DESCRIBE_TRANSACTIONS = 65
BULK = "x" * 1000


def alter(config):
    kbroker("broker", "alter", "--config", config)


def ask(c, key, version, body, behind=0):
    """Return the error that ends a response, but for @behind bytes."""
    c.send(key, version, body)
    data = c.receive().data
    return struct.unpack_from(">h", data, len(data) - behind - 2)[0]


def full_groups(c):
    def commit(version, group):
        body = TAGS + compact("first") + compact(group) + who + struct.pack(">i", -1) + compact("")
        offset = struct.pack(">iqi", 0, 7, -1) + compact(4 * BULK)
        body += b"\0" + one(compact("t") + one(offset)) + TAGS
        return (ask(c, ADD_OFFSETS, 1, string("first") + who + string(group)) or
                ask(c, COMMIT_OFFSETS, version, body, 3))

    who = struct.pack(">qh", *c.producer_id("first")[1:])
    for partition in range(100):
        c.commit("wide", {"t": {partition + 1: (1, BULK, -1)}})
    alter("group.memory.max.bytes=65536")
    for group in "wide", "new":
        equal(f"TxnOffsetCommit for a {group} group is retried, or aborts from version 4 on",
              [commit(version, group) for version in (3, 4)], [NOT_AVAILABLE, ABORTABLE])
        equal(f"members of both protocols wait for a {group} group",
              (c.join(group)["error"], c.consumer_heartbeat(group, "a", 0, ["t"], {})[0]),
              (NOT_AVAILABLE,) * 2)
    equal("so does a share consumer", ShareAdmin().beat("new", "a", 0, ["t"]).error, NOT_AVAILABLE)
    equal("the producer aborts", ask(c, END_TXN, 1, string("first") + who + b"\0"), 0)
    alter("group.memory.max.bytes=16777216")
    equal("with more memory, it commits and a member joins",
          (commit(4, "wide"), ask(c, END_TXN, 1, string("first") + who + b"\1"),
           c.consumer_heartbeat("new", "a", 0, ["t"], {})[0]), (0, 0, 0))


def expired_share_group():
    c = ShareAdmin()
    epoch = c.beat("idle", "a", 0, ["later"])[2]
    time.sleep(1500)
    c = ShareAdmin()
    say("idle" not in c.listed(), "a share group without members and topics expires")
    equal("a member that was cut off gets UNKNOWN_MEMBER_ID, and rejoins",
          (c.beat("idle", "a", epoch).error, c.beat("idle", "a", 0, ["later"]).error),
          (NO_MEMBER, 0))


def full_ids():
    def exists(name):
        c.send(DESCRIBE_TRANSACTIONS, 0, TAGS + b"\2" + compact(name) + TAGS)
        return not c.receive().take("6xh")

    alter("transaction.memory.max.bytes=65536")
    names = []
    # The oldest ids are last in the order of names.
    for number in itertools.count(999, -1):
        c = Groups()
        if c.producer_id(f"{number}{BULK}")[0]:
            break
        c.close()
        names.append(f"{number}{BULK}")
        time.sleep(120 if len(names) < 6 else 1)
    time.sleep(2400)
    c = Groups()
    say(all(map(exists, names)), f"none of {len(names)} ids expires within an hour")
    time.sleep(1500)
    c = Groups()
    gone = [index for index, name in enumerate(names) if not exists(name)]
    say(0 < len(gone) <= 2 and max(gone) < 3, "then only the oldest make room", str(gone))
    equal("for a new one", c.producer_id(f"new{BULK}")[0], 0)


def main():
    alter("transaction.state.log.num.partitions=1")
    alter("offsets.topic.num.partitions=1")
    listen()
    topic("t", 101)
    c = Groups()
    wait_for(lambda: not c.producer_id("first")[0])
    wait_for(lambda: not c.commit("wide", {"t": {1: (1, "", -1)}})["t", 1])
    full_groups(c)
    expired_share_group()
    full_ids()


run(main)
