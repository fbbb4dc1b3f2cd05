#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The nodes of a cluster share a history: a leader, a follower, and a node without a replica."""
import json
import os
import shutil

from backup_lib import PLACE
from cluster_nodes import Node, leader_of, run
from history_lib import YEAR, Place
from hold_lib import GROUPS, OFTEN, SHORT, age, checked, options, starts
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = "offsets.topic.num.partitions=1", OFTEN


def cluster(node, *argv):
    return node.run("cluster", *argv, "--daemon-dir", node.daemon_dir)


def lost_end(nodes):
    """An unclean election cuts a log of which the hold's coordinator has no replica."""
    place, coordinator = Place("cut"), nodes[leader_of(nodes, "__consumer_offsets", 0) - 1]
    old, new = (node for node in nodes if node is not coordinator)
    for name, group, replicas in ("cut", "__backup:near", (old, new)), ("witness", "g", (new,)):
        old.run("topic", "create", name, "--partitions", "1", "--replication-factor", "1",
                *options(*SHORT, f"{GROUPS}={group}", "min.insync.replicas=1"))
        cluster(old, "reassign", f"{name}/0", "--replicas", ",".join(str(n.id) for n in replicas))
    wait_for(lambda: not json.loads(cluster(old, "status", "--json"))["reassigned"])
    age("cut", 2, dev=f"/dev/{old.name}")
    new.stop_broker()
    age("cut", 0, 0, dev=f"/dev/{old.name}")
    old.run(*place.backup(*YEAR, "--hold", "near"))
    old.stop_broker("--now")
    new.start_broker()
    wait_for(lambda: leader_of([new], "witness", 0) == new.id and
             leader_of([new], "cut", 0) is None)
    cluster(new, "elect", "--unclean", "cut/0")
    wait_for(lambda: leader_of([new], "cut", 0) == new.id)
    age("cut", 2, 2, dev=f"/dev/{new.name}")
    checked("witness", command=new.run, dev=f"/dev/{new.name}", group="g")
    equal("a hold goes back with the end of its log", starts("cut", new.run), [1])
    new.run("topic", "delete", "--now", "cut")
    old.start_broker()


def main(nodes):
    place = Place("t")
    nodes[0].run("topic", "create", "t", "--partitions", "1", "--replication-factor", "2",
                 *options(*SHORT, f"{GROUPS}=__backup:far"))
    wait_for(lambda: all(os.path.exists(f"/dev/{node.name}/t/0") for node in nodes))
    for node in nodes:
        age("t", 2, 2, dev=f"/dev/{node.name}")
        node.run(*place.backup(*YEAR, "--hold", "far"))
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    age("t", 2, dev=f"/dev/{leader.name}")
    say(comes_true(lambda: starts("t", leader.run) == [6]), "retention deletes the saved records")
    equal("the backups of all nodes form one extent", place.extents(), [(0, 6)])
    for node in nodes:
        equal(f"node {node.id} reads the history and the log",
              node.run(*place.consume("--count", "7", "--format", "%o")).strip(), "0123456")
    lost_end(nodes)
    shutil.rmtree(PLACE)


run(main)
