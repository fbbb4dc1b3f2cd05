#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 1800
"""A cluster of three is backed up at each node under load, destroyed, and restored on one broker and on three.

The load has transactions, a topic that is compacted all the time, and all codecs. The topics have two replicas, so each
node leads, follows and lacks some partitions. A leader stops during the last restore. Every record is compared.
"""
import json
import os
import shutil
import threading

import cluster_nodes
from backup_lib import PLACE, all_codecs, as_json, bulk, call, ends_with, extent, finishes, slowed, write
from cluster_nodes import ROOT, Node, cluster, leader_of, whole
from device_lib import LINES, RECORD, kbroker, record
from tap import equal, say
from txn_lib import Writer
from waits import comes_true, wait_for

PARTITIONS = [(name, number) for name in ("codecs", "keys", "txns") for number in range(3)]
KEYS = 20
Node.configs = ("log.cleaner.backoff.ms=50", "log.flush.offset.checkpoint.interval.ms=200")


def at(node):
    return "--netns", node.net, "--broker", node.name


def path(node, name, number):
    return f"/dev/{node.name}/{name}/{number}"


class Load(threading.Thread):
    """All codecs, and ever newer values for the keys; odd keys are deleted at times."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.rounds, self.ended, self.keys = node, 0, False, []
        self.start()

    def run(self):
        while not self.ended:
            records = [(b"k%d" % key, None if key % 2 and self.rounds % 3 == 0 else b"%0400d" % self.rounds) for key in range(KEYS)]
            for number in range(3):
                all_codecs(path(self.node, "codecs", number), b"%d" % self.rounds)
            self.keys += records
            for key, value in records:
                write(path(self.node, "keys", 0), RECORD, record(value, key=key))
            self.rounds += 1

    def goes_on(self, rounds):
        goal = self.rounds + rounds
        if not comes_true(lambda: self.rounds >= goal, 300):
            raise RuntimeError("the load has stopped")


def read_all(node, name, number, end):
    """A node without a replica has nothing to read until the leader has answered."""
    lines = kbroker(*at(node), "consume", name, "--partition", str(number), "--from-beginning", "--exit", "--json").splitlines()
    records = [json.loads(line) for line in lines]
    return [{key: r.get(key) for key in ("offset", "ts", "tstype", "key", "payload", "headers")} for r in records if r["offset"] < end]


def ends_in(backup):
    return {(t["name"], p["partition"]): p["end"] for t in as_json("backup", "list", PLACE, "--backup", backup)["topics"]
            for p in t["partitions"]}


def back_up_under_load(nodes):
    first = nodes[0]
    for name, *configs in (("codecs",), ("txns",), ("keys", "--config", "cleanup.policy=compact", "--config", "segment.bytes=16384",
                                                    "--config", "min.cleanable.dirty.ratio=0")):
        first.run("topic", "create", name, "--partitions", "3", "--replication-factor", "2", *configs)
    first.run("topic", "create", "big", "--replication-factor", "3", "--partitions", "1")
    first.run("topic", "create", "late", "--replication-factor", "3", "--partitions", "3")
    wait_for(lambda: all(os.path.exists(path(node, "late", 2)) for node in nodes))
    bulk(path(first, "big", 0), 12)
    for number in range(3):
        write(path(first, "late", number), LINES, b"0\n1\n", b"2\n3\n")
        nodes[leader_of(nodes, "late", number) - 1].run("partition", "delete-records", "late", str(number), "--offset", "3")
    call(*at(first), "user", "add", "alice", "--password-file", "-", input="a secret word\n")
    first.run("acl", "add", "alice", "read", "topic:txns")
    load, writer = Load(first), Writer(1, "w", [path(nodes[1], "txns", number) for number in range(3)])
    load.goes_on(1)
    say(comes_true(lambda: all(read_all(node, "keys", 0, KEYS) == [] for node in nodes), 100), "the cleaners are at work")
    for node in nodes:
        load.goes_on(3)
        writer.writes(3)
        first.run("group", "reset-offsets", "readers", "--topic", "codecs", "--to-latest")
        committed = {(name, number): extent(path(nodes[leader_of(nodes, name, number) - 1], name, number))[1]
                     for name, number in PARTITIONS}
        backup = as_json(*at(node), "backup", PLACE)["id"]
        ends = ends_in(backup)
        equal(f"a backup at node {node.id} has all that was committed", [key for key in PARTITIONS if ends[key] < committed[key]], [])
    load.ended = True
    load.join(120)
    writer.stop()
    return ends, load.keys


def group_offsets(where):
    return [(o["topic"], o["partition"], o["committed_offset"]) for o in as_json(*where, "group", "describe", "readers")[0]["offsets"]]


def compare(title, node, ends, wanted, keys, offsets):
    for name, number in wanted:
        equal(f"{title}: every record of {name} partition {number}", read_all(node, name, number, 1 << 62), wanted[name, number])
    equal(f"{title}: the ends", {key: extent(path(node, *key))[1] for key in ends}, ends)
    got = read_all(node, "keys", 0, 1 << 62)
    written = [(key.decode(), value and value.decode()) for key, value in keys[:ends["keys", 0]]]
    equal(f"{title}: the compacted topic has gaps, and records at their offsets",
          (len(got) < len(written), [r for r in got if (r["key"], r["payload"]) != written[r["offset"]]]), (True, []))
    equal(f"{title}: and the newest of each key", {r["key"]: r["payload"] for r in got}, dict(written))
    equal(f"{title}: the group's offsets", group_offsets(at(node)), offsets)
    say("alice" in node.run("user", "list") and "txns" in node.run("acl", "list"), f"{title}: the user and the ACL")


def destroy(nodes):
    for node in nodes:
        node.end()
    shutil.rmtree(ROOT)
    os.makedirs(ROOT)
    nodes.clear()


def main(nodes):
    ends, keys = back_up_under_load(nodes)
    wanted = {key: read_all(nodes[0], *key, ends[key]) for key in ends if key[0] != "keys"}
    say(all(len(records) > 0 for records in wanted.values()), "all partitions have records")
    offsets = group_offsets(at(nodes[0]))
    ends_with("the backups are whole", 0, ("backup", "verify", PLACE))
    destroy(nodes)

    nodes.append(Node(1))
    nodes[0].start_broker()
    ends_with("one broker is restored", 0, (*at(nodes[0]), "restore", PLACE))
    compare("one broker", nodes[0], ends, wanted, keys, offsets)
    kbroker(*at(nodes[0]), "backup", f"{PLACE}-one")
    destroy(nodes)

    nodes += cluster()
    here = nodes[0]
    with slowed("restore", PLACE, rate="100k", broker=at(here)) as process:
        wait_for(lambda: os.path.exists(path(here, "big", 0)) and extent(path(here, "big", 0))[1] > 0 and
                 os.path.exists(path(here, "txns", 0)))
        leader = nodes[leader_of(nodes, "big", 0) - 1]
        leader.stop_broker("--now")
        leader.start_broker()
        say(whole(nodes, "big"), f"node {leader.id}, a leader, restarts during the restore")
        said = finishes("three brokers are restored", process)
    compare("three brokers", nodes[2], ends, wanted, keys, offsets)
    equal("the topics have their replicas", [as_json(*at(here), "topic", "describe", name)[0]["replication_factor"]
                                             for name in ("big", "txns")], [3, 2])
    for number in range(3):
        say(comes_true(lambda: extent(path(here, "late", number))[0] == 3),
            f"partition {number} begins where it began", said)
    ends_with("the same command at another node has nothing to do", 0, (*at(nodes[1]), "restore", PLACE), "present")
    kbroker(*at(nodes[1]), "restore", f"{PLACE}-one", "codecs", "--as", "grown")
    equal("a topic of one broker gets the cluster's replicas", as_json(*at(here), "topic", "describe", "grown")[0]["replication_factor"], 3)
    write(path(here, "grown", 0), LINES, b"new\n")
    shutil.rmtree(PLACE)


cluster_nodes.run(main, failover=True)
