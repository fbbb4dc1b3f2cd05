#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# long
"""A backup of a cluster has each offset of each group once, or says that it has not, while coordinators are lost."""
import json
import shutil

import cluster_nodes
from backup_lib import PLACE, ends_with, manifests
from cluster_nodes import Node, whole
from device_lib import equal, say, wait_for

GROUPS = [f"g{number}" for number in range(6)]
Node.configs = ("offsets.topic.num.partitions=3",)


def saved_groups():
    with open(manifests()[-1], encoding="utf-8") as file:
        return sorted(line["group"] for line in map(json.loads, file) if line.get("type") == "offset")


def main(nodes):
    first, second, third = nodes
    backup = ("--netns", first.net, "--broker", first.name, "backup", PLACE, "--exclude", "t")
    first.run("topic", "create", "t", "--partitions", "1", "--replication-factor", "3")
    ends_with("a cluster without groups is backed up", 0, backup)
    for group in GROUPS:
        first.run("group", "reset-offsets", group, "--topic", "t", "--to-offset", "0")
    say(all(whole(nodes, "__consumer_offsets", number) for number in range(3)), "all nodes have the offsets")
    third.link("down")
    ends_with("a backup waits for the successor of a coordinator", 0, backup)
    equal("and has each offset once", saved_groups(), GROUPS)
    third.link("up")
    say(all(whole(nodes, "__consumer_offsets", number) for number in range(3)), "the node is back")

    for node in nodes:
        node.stop_broker()
        wait_for(lambda gone=node: gone.id not in second.alive())
    first.start_broker()
    ends_with("a backup fails if groups have no coordinator", 1, backup, "no coordinator", "--exclude __consumer_offsets")
    ends_with("unless they are left out", 0, (*backup, "--exclude", "__consumer_offsets"), "lacks the offsets")
    equal("which the broker does not list then", saved_groups(), [])
    shutil.rmtree(PLACE)


cluster_nodes.run(main)
