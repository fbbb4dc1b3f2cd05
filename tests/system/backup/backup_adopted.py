#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A prune removes a cluster's backups, also beside those from before "cluster init"."""
import json
import shutil

import cluster_nodes
from backup_lib import PLACE
from adopt_lib import Machine
from tap import equal


def main(nodes):
    node, = nodes
    node.start_broker()
    node.run("topic", "create", "t", "--partitions", "1")
    node.run("backup", PLACE)
    equal("a cluster adopts the broker", node.set_up("init", "--no-sasl")[0], 0)
    for _ in range(4):
        node.run("backup", PLACE)
    kept = json.loads(node.run("backup", "prune", PLACE, "--keep", "2", "--json"))["kept"]
    equal("its older backups are removed", [each.split("-")[0] for each in kept], ["1", "4", "5"])
    shutil.rmtree(PLACE)


cluster_nodes.run(main, lambda: [Machine(1)], failover=True)
