#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The broker that is to take over as the coordinator has a damaged record of an open transaction. It does
not act on the rest: another broker takes over, and the damaged log is copied again.
"""
import glob

from cluster_nodes import Node, leader_of, run, whole
from tap import equal, say
from txn_client import Producer
from waits import comes_true

STATE, PARTITION = "__transaction_state", ("t", 0)
Node.configs = ("transaction.state.log.num.partitions=1",)


def segment(node):
    return max(glob.glob(f"{node.dir}/{STATE}-0/*.log"))


def has(node, text):
    try:
        with open(segment(node), "rb") as stream:
            return text in stream.read()
    except (OSError, ValueError):
        return False


def damage(node, header):
    """The last batch: its record, or its header from the magic byte on"""
    with open(segment(node), "r+b") as stream:
        data, start = stream.read(), 0
        at = data.rindex(b"the-producer")
        while (end := start + 12 + int.from_bytes(data[start + 8:start + 12], "big")) <= at:
            start = end
        stream.seek(start + 16 if header else at)
        stream.write(b"damaged")


def take_over(nodes, header):
    producer = Producer(nodes, "the-producer", 2)
    equal("a transaction is open", (producer.init(600000), producer.produce(PARTITION, b"k", [b"v"], 60)[0]), (0, 0))
    say(whole(nodes, "t") and whole(nodes, STATE), "three replicas")
    old = next(node for node in nodes if node.id == leader_of(nodes, STATE, 0))
    heir, other = [node for node in nodes if node is not old]
    damage(heir, header)
    nodes[0].run("cluster", "reassign", f"{STATE}/0", "--replicas", f"{heir.id},{other.id},{old.id}",
                 "--daemon-dir", nodes[0].daemon_dir)
    old.stop_broker()
    producer.nodes, producer.known = {node.id: node for node in (heir, other)}, {}
    equal("the transaction is committed", producer.end(True), 0)
    say(comes_true(lambda: has(heir, b"the-producer") and not has(heir, b"damaged")), "the damaged log is copied again")
    old.start_broker()


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    for header in False, True:
        take_over(nodes, header)


if __name__ == "__main__":
    run(main)
