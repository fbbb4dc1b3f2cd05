#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Any node of a cluster backs up a tiered topic, and restores it without a download."""
from backup_lib import PLACE, objects as copies
from tap import equal
from tier_lib import extent, fill, keep_local, lines, offload, offsets, saved
from tier_nodes import all_read, leader, place, run
from waits import wait_for


def restored(name, nodes):
    first = place(name, *nodes[:2])
    offload(name, 100, 100, node=first)
    keep_local(name, node=first)
    fill(name, 50, node=first)
    follower = next(node for node in nodes[:2] if node is not first)
    saved(name, 200, node=follower)
    for node, role in (first, "the leader"), (follower, "a follower"), (nodes[2], "another node"):
        node.run("backup", PLACE)
        equal(f"{role} copies only what the tier lacks", [extent(path) for path in copies()],
              [(200, 250)])
    first.run("topic", "delete", "--now", name)
    wait_for(lambda: all(name not in node.run("topic", "list") for node in nodes))
    nodes[2].run("restore", PLACE, name, "--replication-factor", "3")
    at = offsets(name, node=leader(name, nodes))
    equal("a restore attaches the deleted topic", (at.log_start, at.local_start), (0, 200))
    wait_for(lambda: all(offsets(name, node=node).high_watermark == 250 for node in nodes))
    all_read("each node reads all of it", name, nodes, lines(0, 250))


run(restored)
