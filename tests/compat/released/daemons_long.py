#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# needs: build-released
# timeout: 600
"""Released daemons with the current module, replaced by current ones one node after the other
while clients write: both versions decide together meanwhile. They are the last release's, unless
KBROKER_RELEASED_VERSION names another folder of build/released.
"""
import os
import signal

import cluster_nodes
from content import level
from tap import equal, say
from versions import PEERS, built, highest_level, lowest_level
from waits import comes_true

PARTITIONS = 3


def begin():
    version = os.environ.get("KBROKER_RELEASED_VERSION", PEERS[0])
    cluster_nodes.Node.program = f"{built(version)}/tools/kbrokerd"
    return cluster_nodes.cluster()


def replace_daemon(node, nodes, producers):
    node.kill_daemon(signal.SIGTERM)
    node.program = "kbrokerd"
    node.start_daemon()
    say(comes_true(lambda: all(other.alive() == {1, 2, 3} for other in nodes)),
        f"node {node.id} has the current daemon: all are alive")
    say(all(cluster_nodes.whole(nodes, "t", partition) for partition in range(PARTITIONS)), "all replicas are in sync")
    say(all(producer.writes() for producer in producers), "all producers continue")
    name = f"after-{node.id}"
    for other in nodes:
        other.run("topic", "create", f"{name}-at-{other.id}", "--partitions", "1")
    say(all(cluster_nodes.whole(nodes, f"{name}-at-{other.id}") for other in nodes), "topics can be created at each node")


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    say(all(cluster_nodes.whole(nodes, "t", partition) for partition in range(PARTITIONS)), "released daemons make a cluster")
    producers = [cluster_nodes.Producer(nodes, "t", partition) for partition in range(PARTITIONS)]
    for producer in producers:
        producer.start()
    say(all(producer.writes() for producer in producers), "all producers write")
    for node in nodes:
        replace_daemon(node, nodes, producers)
    equal("the cluster keeps its level", level(nodes[0]), lowest_level())
    cluster_nodes.upgrade(nodes)
    equal("until it is raised", level(nodes[0]), highest_level())
    say(all(producer.writes() for producer in producers), "all producers continue")
    say(all([producer.stop() for producer in producers]), "all producers end")
    for node in nodes:
        say(all(cluster_nodes.check_readback(node, producer) for producer in producers), f"node {node.id} has all that was acknowledged")


cluster_nodes.run(main, begin)
