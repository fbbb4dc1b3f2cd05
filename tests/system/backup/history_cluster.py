#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The nodes of a cluster share a history: a leader, a follower, and a node without a replica."""
import os
import shutil

from backup_lib import PLACE
from cluster_nodes import Node, leader_of, run
from history_lib import YEAR, Place
from hold_lib import GROUPS, OFTEN, SHORT, age, options, starts
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = "offsets.topic.num.partitions=1", OFTEN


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
    shutil.rmtree(PLACE)


run(main)
