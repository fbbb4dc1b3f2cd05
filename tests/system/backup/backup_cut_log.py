#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 600
"""A start ends a partition's only replica at damage. A backup at each node is partial, and keeps the saved records."""
import os

import cluster_nodes
from backup_lib import PLACE, ends_with, write
from cluster_nodes import leader_of
from device_lib import LINES
from waits import wait_for

RECORDS = 20


def at(node):
    return "--netns", node.net, "--broker", node.name


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", "1", "--replication-factor", "1")
    wait_for(lambda: all(os.path.exists(f"/dev/{node.name}/t/0") for node in nodes))
    holder = nodes[leader_of(nodes, "t", 0) - 1]
    other = next(node for node in nodes if node is not holder)
    write(f"/dev/{holder.name}/t/0", LINES, *(b"%0100d\n" % number for number in range(RECORDS)))
    ends_with("the first backup is whole", 0, (*at(other), "backup", PLACE))

    holder.stop_broker("--now")
    segment = f"{holder.dir}/t-0/00000000000000000000.log"
    os.truncate(segment, os.path.getsize(segment) // 2 + 1)
    holder.start_broker()
    wait_for(lambda: len(other.alive()) == len(nodes), 100)
    for name, node in (("another node", other), ("the replica's node", holder)):
        ends_with(f"a backup at {name} is partial", 1, (*at(node), "backup", PLACE), f"lacks t partition 0 from offset {RECORDS} on")


cluster_nodes.run(main)
