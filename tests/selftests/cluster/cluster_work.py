#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# long
"""The commands "work" and "group redrive" at each node, also at those without a replica of the jobs or their dead letters."""
import json

from cluster_nodes import run
from device_lib import equal, say, wait_for
from queue_lib import outcome, put


def redriven(node, *options):
    return json.loads(node.run("group", "redrive", "g", "--json", *options))[0]["redriven"]


def work(node, script):
    return node.run("work", "t", "--group", "g", "-j", "2", "--count", "2", "sh", "-c", script)


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "1", "--partitions", "1")
    for node, other in zip(nodes, nodes[1:] + nodes[:1]):
        wait_for(lambda: not outcome(lambda: put("t", b"a%d" % node.id, b"b%d" % node.id, dev=f"/dev/{node.name}")))
        equal(f"a worker at node {node.id} rejects two jobs", work(node, "exit 65").count("is rejected"), 2)
        say(wait_for(lambda: redriven(node, "--dry-run") == 2), "the node finds their letters")
        equal("it redrives them, and another node does not repeat that", (redriven(node), redriven(other)), (2, 0))
        equal("the jobs begin anew", sorted(work(node, 'echo "$(cat):$KBROKER_ATTEMPT"').split()), [f"a{node.id}:1", f"b{node.id}:1"])


run(main)
