#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A backup of a cluster has each offset of each group once, or says that it has not, while coordinators and leaders are lost."""
import json
import os
import shutil

import cluster_nodes
from backup_lib import PLACE, as_json, ends_with, manifests, now_ms, write
from cluster_nodes import Node, whole
from device_lib import LINES
from tap import equal, say
from waits import wait_for

GROUPS = [f"g{number}" for number in range(6)]
Node.configs = ("offsets.topic.num.partitions=3",)


def saved_groups():
    with open(manifests()[-1], encoding="utf-8") as file:
        return sorted(line["group"] for line in map(json.loads, file) if line.get("type") == "offset")


def offline(nodes):
    first, _, third = nodes
    command, place = ("--netns", first.net, "--broker", first.name), f"{PLACE}-offline"
    backup = (*command, "backup", place, "--topic", "one")
    first.run("topic", "create", "one", "--partitions", "6", "--replication-factor", "1")
    wait_for(lambda: os.path.exists(f"/dev/{first.name}/one/5"))
    ends_with("a topic without further replicas is backed up", 0, backup)
    for number in range(6):
        write(f"/dev/{first.name}/one/{number}", LINES, b"a\n")
    then = now_ms() + 1
    third.stop_broker("--now")
    wait_for(lambda: third.id not in first.alive())
    text = ends_with("without one of its leaders the backup is partial", 1, backup, "waiting for the leaders of 2 partitions", "4 records")
    equal("and names their partitions", text.count("it has no leader"), 2)
    third.start_broker()
    say(all(whole(nodes, "__consumer_offsets", number) for number in range(3)), "the node is back")
    ends_with("the next backup is whole", 0, backup, "6 records")
    equal("and --until goes on to it", as_json(*command, "restore", place, "--as", "x", "--until", str(then), "-n")["topics"][0]["records"], 6)
    first.run("topic", "delete", "one")
    shutil.rmtree(place)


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

    offline(nodes)

    for node in nodes:
        node.stop_broker()
        wait_for(lambda gone=node: gone.id not in second.alive())
    first.start_broker()
    ends_with("a backup is partial if groups have no coordinator", 1, backup, "no coordinator", "--exclude __consumer_offsets")
    ends_with("unless they are left out", 0, (*backup, "--exclude", "__consumer_offsets"), "lacks the offsets")
    equal("which the broker does not list then", saved_groups(), [])
    shutil.rmtree(PLACE)


cluster_nodes.run(main, failover=True)
