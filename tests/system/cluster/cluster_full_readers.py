#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A full disk stops a node's replicas. Nothing takes their ends for those of the partitions."""
import json

from cluster_nodes import Node, metadata, run, whole
from cluster_queues import OFFSETS, dev, place
from queue_lib import put
from tap import equal, say
from waits import comes_true

# It does not fit in what a full file system has left.
BULKY = b"x" * 50000


def reset(node, group, *options):
    return [each["new_offset"] for each in json.loads(
        node.run("group", "reset-offsets", group, "--topic", "t", "--json", *options))]


def has_left(nodes, full):
    return all(full.id not in isr for node in nodes for _, isr in metadata(node, ["t"]).values())


def main(nodes):
    one, two, three = nodes
    one.run("topic", "create", "t", "--partitions", "2", "--replication-factor", "3")
    for index in 0, 1:
        place(nodes, "t", two, three, one, partition=index)
    put("t", b"first", dev=dev(two))
    equal("a follower resets to the leader's ends", reset(one, "idle", "--to-latest"), [1, 0])
    place(nodes, OFFSETS, *nodes)

    one.fill_disk()
    for index in 0, 1:
        put("t", BULKY, b"last", partition=index, dev=dev(two))
    say(comes_true(lambda: has_left(nodes, one)), "the full node's replicas are out of sync")
    equal("it still resets to the leader's ends", reset(one, "new", "--to-latest", "-n"), [3, 2])
    equal("and to an offset that it lacks", reset(one, "new", "--to-offset", "2", "-n"), [2, 2])

    one.free_disk()
    say(whole(nodes, "t", 0) and whole(nodes, "t", 1), "with room they are in sync again")


Node.configs = ("offsets.topic.num.partitions=1",)
run(main, disk=64)
