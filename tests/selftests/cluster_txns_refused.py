#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# long
"""A broker cannot store a new topic, and then becomes the coordinator of a transaction that has written to it.
It must not take the topic for deleted: the marker has to be written once the broker has the topic.
"""
import glob
import json
import subprocess

from cluster_nodes import Node, leader_of, run, whole
from cluster_txns_late import LONG_MS, STATE, create, read, write
from device_lib import equal, say, wait_for
from txn_client import Producer

Node.configs = ("transaction.state.log.num.partitions=1",)


def lock_topics(node, locked):
    subprocess.run(("chattr", "+i" if locked else "-i", *glob.glob(f"{node.dir}/__cluster_metadata-0/*.log")), check=True)


def lacks_topics(node):
    return json.loads(node.run("cluster", "show", "--json"))["lacks_topics"]


def state_of(node, name):
    return json.loads(node.run("transaction", "describe", name, "--json"))["state"]


def main(nodes):
    producer, partition = Producer(nodes, "id", 1), ("t", 0)
    equal("the producer has an epoch", producer.init(LONG_MS), 0)
    say(whole(nodes, STATE), "its coordinator has three replicas")
    first = next(node for node in nodes if node.id == leader_of(nodes, STATE, 0))
    second, other = (node for node in nodes if node is not first)
    say(wait_for(lambda: not any(lacks_topics(node) for node in nodes)), "all brokers have all topics")

    lock_topics(second, True)
    try:
        create((first, other), partition[0], other)
        producer.known[partition] = other.id
        write(producer, partition, b"value")
        first.run("cluster", "reassign", f"{STATE}/0", "--replicas", f"{second.id},{other.id}",
                  "--daemon-dir", first.daemon_dir)
        say(wait_for(lambda: all(leader_of([node], STATE, 0) == second.id for node in nodes)),
            "a broker that has refused the topic becomes the coordinator")
        equal("it commits the transaction", producer.end(True), 0)
        say(lacks_topics(second), "it knows that it lacks a topic")
        equal("and does not complete the transaction", state_of(second, "id"), "prepare-commit")
    finally:
        lock_topics(second, False)
    equal("once it has the topic, the record is read", read(other, partition, b"value"), [b"value"])
    say(wait_for(lambda: not lacks_topics(second)), "and it lacks nothing")


if __name__ == "__main__":
    run(main)
