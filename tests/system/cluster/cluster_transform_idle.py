#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""Copies of "kbroker transform --idle" on several nodes do not wait for each other for ever."""
import subprocess

from cluster_nodes import Node, leader_of, run, whole
from tap import equal, say
from txn_member_lib import fill, output
from waits import wait_for
from work_lib import ends, says

PARTITIONS = 4


def start(node, *options, inside=True):
    return subprocess.Popen(["kbroker", *["--netns", node.net] * inside, "--broker", node.name,
                             "transform", "t.in", "t", "-G", "g", *options, "cat"])


def main(nodes):
    for name, count in ("t", 1), ("t.in", PARTITIONS):
        nodes[0].run("topic", "create", name, "--partitions", str(count),
                     "--replication-factor", "3")
        for index in range(count):
            whole(nodes, name, index)
    dev = f"/dev/{nodes[0].name}"

    def drain(inside=True):
        fill("t", 6, PARTITIONS, dev)
        copies = [start(node, "--idle", "1s", inside=inside) for node in nodes]
        return [each.wait(100) for each in copies]

    equal("three copies end", drain(), [0] * 3)
    equal("after all records", len(output("t", dev)), 6 * PARTITIONS)
    stays = start(nodes[0])
    equal("also beside a copy that stays", drain(), [0] * 3)
    equal("and outside of the brokers' network namespaces", drain(inside=False), [0] * 3)
    stays.terminate()
    stays.wait(60)

    nodes[0].run("topic", "create", "lone", "--partitions", "3", "--replication-factor", "1")
    for index in range(3):
        wait_for(lambda: leader_of(nodes, "lone", index))
    lost = [leader_of(nodes, "lone", index) for index in range(3)].index(nodes[2].id)
    nodes[2].link("down")
    wait_for(lambda: leader_of(nodes[:2], "lone", lost) is None)
    waiting = subprocess.Popen(["kbroker", "--netns", nodes[0].net, "--broker", nodes[0].name,
                                "transform", "t.in", "lone", "-G", "h", "--idle", "1s", "cat"],
                               stderr=subprocess.PIPE, text=True)
    say(says(waiting, f"waiting for topic lone: partition {lost} has no leader"),
        "a write that waits names its partition and the cause")
    nodes[2].link("up")
    said = ends("it continues with the leader", waiting, 0)
    say("topic lone: partition" not in said, "and has said so once", said)


Node.configs = ("offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3")
run(main, failover=True)
