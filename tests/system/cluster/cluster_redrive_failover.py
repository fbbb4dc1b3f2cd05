#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The command "topic redrive" sends each letter once, although each run loses a node."""
import subprocess

from cluster_nodes import Node, run, whole
from queue_lib import put
from tap import equal, say
from waits import wait_for

Node.configs = ("offsets.topic.num.partitions=1",)


def arrived(node):
    return node.run("-q", "consume", "t", "-o", "earliest", "-e").split()


def start(node):
    return subprocess.Popen(("kbroker", "--netns", node.net, "--broker", node.name, "topic",
                             "redrive", "dead", "--to", "t", "--", "sh", "-c", "sleep 0.3; cat"))


def main(nodes):
    for name in "dead", "t":
        nodes[0].run("topic", "create", name, "-r", "3", "--partitions", "3")
    sent = []
    for node, victim in zip(nodes, nodes[1:] + nodes[:1]):
        before = len(sent)
        for partition in range(3):
            letters = [f"{node.id}-{partition}-{number}" for number in range(10)]
            put("dead", *map(str.encode, letters), partition=partition, dev=f"/dev/{node.name}")
            sent += letters
        with start(node) as process:
            wait_for(lambda node=node, before=before: len(arrived(node)) > before)
            victim.link("down")
            say(process.poll() is None, f"node {victim.id} is cut off during a run")
        print(f"# the run has ended with {process.returncode}")
        if process.returncode:
            equal("a repeat succeeds", start(node).wait(), 0)
        equal("each letter has arrived once", sorted(arrived(node)), sorted(sent))
        victim.link("up")
        for name in "dead", "t":
            for partition in range(3):
                whole(nodes, name, partition)
        whole(nodes, "__consumer_offsets")
        equal("the node that was away sends none again",
              (start(victim).wait(), len(arrived(victim))), (0, len(sent)))


run(main, failover=True)
