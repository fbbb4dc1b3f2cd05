#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The coordinator of share groups: members, the assignor, one name space with consumer groups, changes of offsets,
deleted topics, memory, ACLs, and what a restart keeps.
"""
import errno
import os
import random
import subprocess
from collections import Counter

from device_lib import DEV, DIR, fails, kbroker, run, topic
from listener_client import listen
from queue_lib import configure, numbered, put
from share_admin import ShareAdmin
from share_client import ShareConsumer
from tap import equal, say
from waits import comes_true

NO_TOPIC, OTHER_PROTOCOL, NO_MEMBER, TOPIC_DENIED, GROUP_DENIED, INVALID, NOT_EMPTY, NO_GROUP, FULL, FENCED = 3, 23, 25, 29, 30, 42, 68, 69, 81, 110
NOT_AVAILABLE = 15
UNKNOWN = (-1, -1, 0)


def set_broker(config):
    kbroker("broker", "alter", "--config", config)


def restart():
    kbroker("broker", "stop")
    kbroker("log", "check", DIR)
    kbroker("broker", "start", "--dir", DIR)
    listen()
    c = ShareAdmin()
    assert comes_true(lambda: not c.groups()[0])
    return c


def members(c):
    equal("malformed heartbeats", [c.beat(*wrong).error for wrong in (
        ("", "a", 0, ["t"]), ("g", "", 0, ["t"]), ("g", "a", 0), ("g", "a", 0, []), ("g", "a", -2), ("g", "a", 0, ["t"], ""))], [INVALID] * 6)
    equal("only a member that joins creates a group", (c.beat("g", "a", 1).error, c.listed()),
          (NO_MEMBER, {}))
    equal("the first heartbeat gets all partitions", c.beat("g", "a", 0, ["t", "later"], "rack"), (0, "a", 1, 5000, [[0, 1]]))
    equal("the next one gets no assignment", c.beat("g", "a", 1), (0, "a", 1, 5000, None))
    equal("a second member gets its partition at once", c.beat("g", "b", 0, ["t"]).assigned, [[1]])
    equal("the first keeps the other, and may miss an answer", [c.beat("g", "a", 1) for _ in range(2)], [(0, "a", 2, 5000, [[0]])] * 2)
    equal("other epochs and members are refused", (c.beat("g", "a", 3).error, c.beat("g", "c", 2).error), (FENCED, NO_MEMBER))
    equal("a known member may join again (KAFKA-19233)", c.beat("g", "b", 0, ["t"]), (0, "b", 2, 5000, [[1]]))
    topic("later", 3)
    equal("a topic that appears is assigned", c.beat("g", "a", 2), (0, "a", 3, 5000, [[0], [0, 1, 2]]))
    kbroker("topic", "delete", "later", "--now")
    equal("and taken away when it is deleted", c.beat("g", "a", 3).assigned, [[0]])
    shown = c.share_describe("g")
    equal("ShareGroupDescribe", (shown[:5], shown.members["a"]._replace(client="")),
          ((0, "g", "Stable", (4, 4), "simple"), ("rack", 4, "", "/127.0.0.1", ["later", "t"], {("t", 0)})))
    set_broker("group.share.max.size=2")
    equal("a full group", c.beat("g", "c", 0, ["t"]).error, FULL)
    set_broker("group.share.max.size=200")
    equal("a group with members cannot be changed", (c.delete("g")["g"], c.alter("g", "t", {0: 0})[0], c.forget("g", "t")[0]), (NOT_EMPTY,) * 3)
    equal("a member leaves its partition to the other", (c.beat("g", "b", -1)[:3], c.beat("g", "a", 4).assigned), ((0, "b", -1), [[0, 1]]))
    configure("g", "share.heartbeat.interval.ms=10", "share.session.timeout.ms=100")
    equal("the group's interval", c.beat("g", "a", 5).interval_ms, 10)
    say(comes_true(lambda: c.share_describe("g").state == "Empty"), "a silent member is removed")


def assignor(c):
    sizes, rng, reads, before, wrong = {"t": 2, "five": 5, "many": 23}, random.Random(1), {}, {}, []
    topic("five", 5)
    topic("many", 23)
    for step in range(80):
        member = f"m{rng.randrange(12)}"
        if reads.pop(member, None) and rng.random() < 0.7:
            c.beat("deal", member, -1)
        else:
            reads[member] = rng.sample(sorted(sizes), rng.randint(1, 3))
            c.beat("deal", member, 0, reads[member])
        for other in list(reads)[:1]:
            c.beat("deal", other, 0, reads[other])
        shown = c.share_describe("deal").members
        for name, size in sizes.items():
            readers = {each for each in reads if name in reads[each]}
            pairs = {(each, number) for each in shown for which, number in shown[each].assigned if which == name}
            loads = [Counter(side) for side in zip(*pairs)]
            covered = [set(load) for load in loads] == ([readers, set(range(size))] if readers else [])
            old_readers, old = before.get(name, (set(), set()))
            moves = 0 if readers == old_readers else -(-size // max(len(readers), len(old_readers)))
            if not covered or any(max(load.values()) - min(load.values()) > 1 for load in loads) or len(pairs - old) > moves:
                wrong.append((step, name, old, pairs))
            before[name] = readers, pairs
    equal("assignments are complete and even, and one member's share moves at most", wrong, [])


def name_space(c):
    c.commit("classic", {"t": {0: 0}})
    equal("a consumer group is no share group", (c.beat("classic", "a", 0, ["t"]).error, c.share_describe("classic").error,
                                                 c.alter("classic", "t", {0: 0})[0], c.forget("classic", "t")[0]), (NO_GROUP,) * 4)
    equal("nor the reverse", (c.commit("g", {"t": {0: 0}})["t", 0], c.committed("g", None)[0], c.delete_offsets("g", {"t": [0]})[0],
                              c.consumer_heartbeat("g", "a", 0, ["t"], {})[0], c.consumer_describe("g")["error"]), (NO_GROUP,) * 5)
    equal("in the classic protocol", (c.join("g")["error"], c.heartbeat("g", 1, "a"), c.state("g")), (OTHER_PROTOCOL, NO_MEMBER, "Dead"))
    fails("or for a device", errno.EBUSY, os.open, f"{DEV}/t/@g", os.O_RDONLY)
    equal("ListGroups tells them apart", (c.listed("Share")["g"], "classic" in c.listed("share"), list(c.listed("classic", "consumer"))),
          (("share", "Empty", "share"), False, ["classic"]))
    equal("deleted groups leave their names to the other kind", (c.delete("g", "classic"), c.commit("g", {"t": {0: 7}}), c.alter("classic", "t", {1: 0})),
          ({"g": 0, "classic": 0}, {("t", 0): 0}, (0, [0])))


def offsets(c):
    put("t", *numbered(10))
    equal("a missing group has no offsets", (c.starts("o"), c.starts("o", {"t": [0]}), c.forget("o", "t")), (({}, 0), ({("t", 0): UNKNOWN}, 0), (NO_GROUP, [])))
    equal("a reset creates it", (c.alter("o", "t", {0: 4, 1: -2, 2: 0, -1: 0}), c.alter("o", "none", {0: 0})),
          ((0, [0, INVALID, NO_TOPIC, NO_TOPIC]), (0, [NO_TOPIC])))
    equal("the lag is known at once (KAFKA-20034)", c.starts("o"), ({("t", 0): (4, 6, 0), ("t", 1): UNKNOWN}, 0))
    c.alter("o", "five", {0: 1 << 62})
    equal("a start beyond the end has no lag", c.starts("o", {"five": [0, 5]})[0], {("five", 0): (1 << 62, 0, 0), ("five", 5): UNKNOWN})
    equal("a topic's offsets are deleted", (c.forget("o", "five", "many", "none"), len(c.starts("o")[0])), ((0, [0, NO_TOPIC, NO_TOPIC]), 2))


def leaders(c):
    c.alter("reset", "t", {0: 4})
    consumer = ShareConsumer("reset", ["t"])
    jobs = consumer.take(3)
    equal("accepted jobs leave the lag", (consumer.finish(jobs[1:]), c.starts("reset")[0]["t", 0]), (0, (4, 4, 0)))
    c.alter("reset", "t", {0: 1})
    equal("a reset fences the leader's state (KAFKA-20910)", (bool(consumer.finish(jobs[:1])), c.starts("reset")[0]["t", 0]), (True, (1, 9, 0)))
    equal("and the jobs come again", [(job.offset, job.deliveries) for job in consumer.take(9)], [(offset, 1) for offset in range(1, 10)])
    topic("grows")
    put("grows", b"old")
    epoch = c.beat("grows", "a", 0, ["grows"]).epoch
    kbroker("topic", "alter", "grows", "--partitions", "2")
    put("grows", b"first", partition=1)
    equal("an added partition is assigned", c.beat("grows", "a", epoch).assigned, [[0, 1]])
    equal("and begins with its first record (KAFKA-20742)", [job.value for job in ShareConsumer("grows", ["grows"]).take(1)], [b"first"])


def stored(c):
    for name in "back", "other":
        topic(name)
        put(name, b"a", b"b")
        c.alter("kept", name, {0: 1})
        kbroker("topic", "delete", name)
    topic("other")
    topic("read")
    put("read", b"a")
    c.commit("heir", {"read": {0: 1}})
    kbroker("topic", "delete", "read")
    assert comes_true(lambda: c.alter("heir", "t", {0: 3}) == (0, [0]))
    kbroker("topic", "undelete", "read")
    epoch, before = c.beat("o", "a", 0, ["t"]).epoch, c.starts("o")
    c = restart()
    equal("a restart keeps the offsets", c.starts("o"), before)
    equal("and the kinds of groups", (c.offset_of("g", "t"), c.listed()["classic"]), (7, ("share", "Empty", "share")))
    equal("also where a topic has come back that a consumer group of the name had read", c.starts("heir")[0].get(("t", 0)), (3, 7, 0))
    equal("members join again", (c.beat("o", "a", epoch).error, c.beat("o", "a", 0, ["t"]).assigned), (NO_MEMBER, [[0, 1]]))
    equal("the states of deleted topics count for no other", c.starts("kept"), ({}, 0))
    kbroker("topic", "undelete", "back")
    equal("but come back with their topic", c.starts("kept"), ({("back", 0): (1, 1, 0)}, 0))
    dump = subprocess.check_output(("kbroker", "log", "dump", "--records", f"{DIR}/__consumer_offsets-0"))
    say(all(text in dump for text in (b"share group: (deleted)", b"start=4 next=4", b"topic_deleted=")), "kbroker log dump decodes the records")
    return c


def memory(c):
    set_broker("group.memory.max.bytes=1048576")
    name = next(name for name in map(str, range(1000)) if c.beat(name, "a", 0, ["many"]).error)
    equal("a member of a group without room waits, and leaves nothing",
          (c.beat(name, "a", 0, ["many"]).error, name in c.listed()), (NOT_AVAILABLE, False))
    for old in "0", "1":
        c.beat(old, "a", -1)
        c.delete(old)
    equal("deleted groups make room", c.beat(name, "a", 0, ["many"]).error, 0)
    set_broker("group.memory.max.bytes=16777216")


def acls(c):
    def errors():
        return c.beat("o", "a", 0, ["t"]).error, c.share_describe("o").error, c.starts("o"), c.alter("kept", "t", {0: 0}), c.forget("kept", "t")
    starts = c.starts("o")
    set_broker("authorizer.class.name=StandardAuthorizer")
    equal("without ACLs for the group", errors(), (GROUP_DENIED, GROUP_DENIED, ({}, GROUP_DENIED), (GROUP_DENIED, []), (GROUP_DENIED, [])))
    kbroker("acl", "add", "*", "read", "group:*")
    equal("without ACLs for the topic", errors(), (TOPIC_DENIED, TOPIC_DENIED, ({}, 0), (0, [TOPIC_DENIED]), (GROUP_DENIED, [])))
    equal("a topic that is named is refused", c.starts("o", {"t": [0]})[0], {("t", 0): (-1, -1, TOPIC_DENIED)})
    equal("a NUL in its name does not get around that", c.beat("nul", "a", 0, ["t\0"]).assigned, [])
    kbroker("acl", "add", "*", "delete", "group:*")
    kbroker("acl", "add", "*", "describe", "topic:t")
    equal("Describe on the topic changes no offsets", errors(), (0, 0, starts, (0, [TOPIC_DENIED]), (0, [TOPIC_DENIED])))
    kbroker("acl", "add", "*", "read", "topic:t")
    equal("Read does", errors()[3:], ((0, [0]), (0, [0])))


def main():
    set_broker("offsets.topic.num.partitions=1")
    # Their members send no regular heartbeats.
    for group in "deal", "o":
        configure(group, "share.session.timeout.ms=600000")
    topic("t", 2)
    listen()
    c = ShareAdmin()
    assert comes_true(lambda: not c.find("g")[0] and not c.groups()[0])
    for part in members, assignor, name_space, offsets, leaders, stored, memory, acls:
        c = part(c) or c


run(main)
