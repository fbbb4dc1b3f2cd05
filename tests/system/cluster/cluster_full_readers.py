#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A full disk or a failed link stops a node's replicas. Nothing takes their ends for those of the
partitions."""
import json
import os
import subprocess

from cluster_nodes import Node, metadata, run, whole
from cluster_queues import OFFSETS, dev, place
from device_lib import drain, share
from library_lib import Reader
from network import ip
from queue_lib import put
from tap import equal, say
from waits import comes_true, wait_for

# It does not fit in what a full file system has left.
BULKY = b"x" * 50000
TXNS = "__transaction_state"


def attempt(node, *argv):
    return subprocess.run(("timeout", "60", "kbroker", "--netns", node.net, "--broker", node.name,
                           *argv), capture_output=True, text=True, check=False)


def reset(node, group, *options):
    return [each["new_offset"] for each in json.loads(
        node.run("group", "reset-offsets", group, "--topic", "t", "--json", *options))]


def has_left(nodes, full):
    return all(full.id not in isr for node in nodes for _, isr in metadata(node, ["t"]).values())


def lag(node, group):
    shown, = json.loads(node.run("group", "describe", group, "--json"))
    return shown["lag_records"], shown["unknown_partitions"]


def shares(members):
    return [share(fd)["count"] for fd in members]


def txn_leaders(node):
    return [leader for leader, _ in metadata(node, [TXNS]).values()]


def failed_link(nodes):
    """Only the leader and one follower cannot reach each other."""
    one, two, three = nodes

    def routes(verb):
        for node, other in (two, three), (three, two):
            ip("-n", node.net, "route", verb, "blackhole", other.address)

    one.run("group", "reset-offsets", "link", "--topic", "t", "--to-latest")
    pair = [os.open(f"{dev(node)}/t/@link", os.O_RDONLY | os.O_NONBLOCK) for node in (one, three)]
    wait_for(lambda: shares(pair) == [1, 1])
    routes("add")
    for index in 0, 1:
        put("t", b"cut", partition=index, dev=dev(two))
    say(comes_true(lambda: shares(pair) == [2, 0], 60),
        "after a link has failed, the node that reaches the leader gets the group's partitions",
        shares(pair))
    equal("and their records", drain(pair[0]), b"cut\n" * 2)
    routes("del")
    say(comes_true(lambda: shares(pair) == [1, 1]), "with the link they share the group again")
    for fd in pair:
        os.close(fd)


def main(nodes):
    one, two, three = nodes
    one.run("topic", "create", "t", "--partitions", "2", "--replication-factor", "3")
    for index in 0, 1:
        place(nodes, "t", two, three, one, partition=index)
    put("t", b"first", dev=dev(two))
    equal("a follower resets to the leader's ends", reset(one, "idle", "--to-latest"), [1, 0])
    two.run("group", "reset-offsets", "half", "--topic", "t:0", "--to-latest")
    place(nodes, OFFSETS, *nodes)
    one.run("transaction", "run", "true")
    for index in range(3):
        place(nodes, TXNS, *nodes, partition=index)

    readers = [Reader(kind, "t", dev=dev(one)) for kind in ("consumer", "member")]
    equal("its readers catch up", [each.take() for each in readers], [b"first"] * 2)
    blocked = {name: subprocess.Popen(("timeout", "60", "grep", "-m", "1", "^last",
                                       f"{dev(one)}/t/{name}"), stdout=subprocess.PIPE)
               for name in ("0", "1", "all")}
    pair = [os.open(f"{dev(node)}/t/@pair", os.O_RDONLY) for node in (one, two)]
    say(comes_true(lambda: shares(pair) == [1, 1]), "two nodes share a group", shares(pair))

    one.fill_disk()
    for index in 0, 1:
        put("t", BULKY, b"last", partition=index, dev=dev(two))
    say(comes_true(lambda: has_left(nodes, one)), "the full node's replicas are out of sync")
    equal("it still resets to the leader's ends", reset(one, "new", "--to-latest", "-n"), [3, 2])
    equal("and to an offset that it lacks", reset(one, "new", "--to-offset", "2", "-n"), [2, 2])
    for name, reader in blocked.items():
        equal(f"a blocked reader of {name} continues", reader.communicate()[0], b"last\n")
    for reader in readers:
        equal(f"so does a {reader.kind}", [reader.take(20000) for _ in range(4)].count(b"last"), 2)
        reader.call("close")
    done = attempt(one, "consume", "t", "--exit")
    equal("--exit ends with all records", (done.returncode, done.stdout.count("\n")), (0, 5))
    equal("a healthy node corrects the full coordinator's lag", lag(two, "idle"), (4, 0))
    equal("the full node shows it as unknown", [lag(one, "idle"), lag(one, "half")], [(0, 2)] * 2)
    say(comes_true(lambda: shares(pair) == [0, 2], 60),
        "the healthy node gets the group's partitions", shares(pair))
    say(comes_true(lambda: set(txn_leaders(two)) <= {two.id, three.id}, 60),
        "and other nodes get the transactions, although none has failed", txn_leaders(two))
    done = attempt(one, "transaction", "run", "true")
    say(done.returncode == 1 and "disk is full" in done.stderr and one.id not in txn_leaders(two),
        "a transaction there names the cause, and takes none back", done)

    one.free_disk()
    say(whole(nodes, "t", 0) and whole(nodes, "t", 1), "with room they are in sync again")
    say(comes_true(lambda: shares(pair) == [1, 1]), "and the nodes share the group again")
    equal("the node has transactions again", attempt(one, "transaction", "run", "true").stderr, "")
    for fd in pair:
        os.close(fd)
    failed_link(nodes)


Node.configs = ("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=3")
run(main, disk=64)
