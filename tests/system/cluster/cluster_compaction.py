#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Compacted topics in a cluster: each replica compacts its own log, and all have the same newest
values, also after leaders changed, and where a replica was away longer than tombstones are kept.
"""
import json
import os
import shutil
import struct
import subprocess
import time

from cluster_nodes import PORT, Node, leader_of, run, whole
from device_lib import batch
from listener_client import Connection
from tap import equal, say
from waits import comes_true, wait_for

COMPACT = ("cleanup.policy=compact", "segment.bytes=16384", "min.cleanable.dirty.ratio=0", "delete.retention.ms=500")
QUICK = ("log.cleaner.backoff.ms=50", "log.flush.offset.checkpoint.interval.ms=200", "log.retention.check.interval.ms=200")
KEYS = 10


class Guarded(Node):
    """Its daemon knows the broker's directory, and so can recognize an old copy of it."""

    def configure(self, join=None, **more):
        super().configure(join, **more, **{"broker.dir": self.dir})


def configs(pairs):
    return [word for pair in pairs for word in ("--config", pair)]


class Writer:
    """Writes records with keys to whoever leads, with acks=all; knows the newest values."""

    def __init__(self, nodes, name):
        self.nodes, self.name, self.conn, self.newest, self.count = nodes, name, None, {}, 0

    def try_put(self, key, value):
        try:
            if not self.conn:
                leader = leader_of(self.nodes, self.name, 0)
                if leader is None:
                    return False
                node = next(node for node in self.nodes if node.id == leader)
                self.conn = Connection((node.address, PORT), timeout=2)
            if not self.conn.produce(self.name, 0, batch((value,), key=key), timeout_ms=2000)[0]:
                return True
        except (OSError, EOFError, ValueError, StopIteration, struct.error):
            pass
        if self.conn:
            self.conn.close()
        self.conn = None
        return False

    def put(self, key, value):
        if not comes_true(lambda: self.try_put(key, value)):
            raise RuntimeError(f"{self.name} takes no records")
        self.newest[key.decode()] = value.decode() if value else None
        self.count += 1

    def fill(self, rounds):
        for number in range(rounds):
            for key in range(KEYS):
                self.put(b"key%d" % key, b"%d.%d.%s" % (self.count, number, b"x" * 400))


def log(node, name):
    """[(offset, key, value or None)] in the log of one replica"""
    done = subprocess.run(("kbroker", "log", "dump", f"{node.dir}/{name}-0", "--format", "%o %k %S %s\\n"),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, check=False)
    lines = [line.split(" ", 3) for line in done.stdout.splitlines()]
    return [(int(words[0]), words[1], None if words[2] == "-1" else words[3]) for words in lines if len(words) == 4]


def newest(node, name):
    """What a reader of the whole log ends with; deleted keys are left out."""
    return {key: value for key, value in {key: value for _, key, value in log(node, name)}.items() if value is not None}


def same(nodes, writer):
    """Do all replicas come to have the newest values, and nothing that was deleted?"""
    wanted = {key: value for key, value in writer.newest.items() if value is not None}
    if comes_true(lambda: all(newest(node, writer.name) == wanted for node in nodes)):
        return True
    for node in nodes:
        there = newest(node, writer.name)
        wrong = sorted(key for key in {*there, *wanted} if there.get(key) != wanted.get(key))
        print(f"# node {node.id}: {len(log(node, writer.name))} records, other values of {wrong}", flush=True)
    return False


def small(nodes, name, most=120):
    """Are superseded records removed from all replicas?"""
    return comes_true(lambda: all(len(log(node, name)) <= most for node in nodes))


def state(node, name):
    return json.loads(node.run("partition", "describe", name, "0", "--json"))["partitions"][0]


def quick(node):
    node.run("broker", "alter", *configs(QUICK))


def create(nodes, name):
    nodes[0].run("topic", "create", name, "--partitions", "1", "--replication-factor", "3", *configs(COMPACT))
    whole(nodes, name)
    return Writer(nodes, name)


def away(nodes, writer):
    """A replica is away while keys are deleted, for longer than their tombstones are kept."""
    leader = leader_of(nodes, writer.name, 0)
    gone = next(node for node in nodes if node.id != leader)
    rest = [node for node in nodes if node is not gone]
    gone.kill_daemon()
    gone.stop_broker("--now")
    for key in range(3):
        writer.put(b"key%d" % key, None)
    for _ in range(4):
        # each time tombstones are old enough to go, and there is something to compact
        for number in range(60):
            writer.put(b"other%d" % (number % 5), b"%d.%s" % (writer.count, b"y" * 400))
        time.sleep(0.6)
        say(small(rest, writer.name), "the others go on compacting")
    say(all({f"key{key}" for key in range(3)} <= {key for _, key, value in log(node, writer.name) if value is None}
            for node in rest), "tombstones stay while a replica is away")
    gone.start_broker()
    quick(gone)
    gone.start_daemon()
    say(whole(nodes, writer.name) and same(nodes, writer), "when it is back no deleted key is")

    def expired():
        for number in range(40):
            writer.put(b"other%d" % (number % 5), b"%d.%s" % (writer.count, b"z" * 400))
        time.sleep(0.6)
        return not any(value is None for node in nodes for _, _, value in log(node, writer.name))
    say(comes_true(expired), "and then the tombstones go from all replicas")
    say(same(nodes, writer), "and nothing that they had deleted is back")


def restored(nodes, writer):
    """A disk goes back to before keys were deleted, and restarts again before it has caught up."""
    *rest, old = nodes

    def generation():
        with open(f"{old.daemon_dir}/generation", encoding="ascii") as file:
            return file.read()

    def start(node):
        node.start_broker()
        quick(node)

    def expired():
        for number in range(40):
            writer.put(b"other%d" % (number % 5), b"%d.%s" % (writer.count, b"r" * 400))
        return not any(key == "key9" for node in nodes for _, key, _ in log(node, writer.name))

    old.stop_broker()
    subprocess.run(("cp", "-a", old.dir, f"{old.dir}.old"), check=True)
    start(old)
    whole(nodes, writer.name)
    writer.put(b"key9", None)
    wait_for(expired)
    for node in (old, *rest):
        node.stop_broker()
    shutil.rmtree(old.dir)
    os.rename(f"{old.dir}.old", old.dir)
    before = generation()
    start(old)
    wait_for(lambda: generation() != before)
    old.stop_broker()
    for node in nodes:
        start(node)
    return whole(nodes, writer.name) and same(nodes, writer)


def elections(nodes, writer):
    """Leaders die while records are written and logs are compacted."""
    for _ in range(3):
        leader = next(node for node in nodes if node.id == leader_of(nodes, writer.name, 0))
        leader.kill_daemon()
        leader.stop_broker("--now")
        writer.fill(10)
        leader.start_broker()
        quick(leader)
        leader.start_daemon()
        writer.fill(5)
        whole(nodes, writer.name)
    return small(nodes, writer.name) and same(nodes, writer)


def main(nodes):
    for node in nodes:
        quick(node)
    writer = create(nodes, "c")
    writer.fill(60)
    say(small(nodes, "c"), "each replica compacts its log")
    say(same(nodes, writer), "and all have the newest value of each key")
    equal("up to the same offset", {state(node, "c")["log_end"] for node in nodes}, {writer.count})

    away(nodes, writer)
    say(elections(nodes, writer), "leaders change, and all have the same")
    say(restored(nodes, writer), "a restored disk does not bring back a deleted key")

    # a replica that is copied anew from a log with gaps
    leader = leader_of(nodes, "c", 0)
    others = [node.id for node in nodes if node.id != leader]
    for replicas in ((leader, others[0]), (leader, *others)):
        nodes[0].run("cluster", "reassign", "c/0", "--replicas", ",".join(map(str, replicas)),
                     "--daemon-dir", nodes[0].daemon_dir)
        wait_for(lambda: set(json.loads(nodes[0].run("replica", "list", "c/0", "--json"))[0]["isr"]) == set(replicas))
    say(whole(nodes, "c") and same(nodes, writer), "a replica that is copied from a compacted log is the same")

    # the policy is another one, and back
    for policy in ("delete", "compact,delete", "compact"):
        nodes[1].run("topic", "alter", "c", "--config", f"cleanup.policy={policy}")
        writer.fill(10)
        for node in nodes[:2]:
            node.kill_daemon()
            node.stop_broker("--now")
            node.start_broker()
            quick(node)
            node.start_daemon()
        say(whole(nodes, "c") and same(nodes, writer), f"with cleanup.policy={policy} all replicas start, and are the same")


run(main, kind=Guarded, failover=True)
