#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A coordinator of transactions is replaced and does not hear of it, because its daemon is dead. It must not
give a producer that has gone on with its successor an error at which clients give up, nor
acknowledge its commit.
"""
from cluster_nodes import Node, leader_of, run, whole
from tap import equal, say
from txn_client import Producer, Unanswered
from waits import comes_true

STATE, PARTITION = "__transaction_state", ("t", 0)
INVALID_TXN_STATE, PRODUCER_FENCED = 48, 90
Node.configs = ("transaction.state.log.num.partitions=1",)


def end_at(producer, node):
    """The answer of this broker to a commit; None if a client would ask again"""
    stray = Producer([node], producer.name, producer.version)
    stray.who, stray.known[stray.coordinator] = producer.who, node.id
    try:
        return stray.end(True, 0)
    except Unanswered:
        return None
    finally:
        stray.close()


def write(producer):
    return producer.add(PARTITION, 60) or producer.produce(PARTITION, b"k", [b"v"], 60)[0]


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    producers = [Producer(nodes, name, 2) for name in ("same epoch", "later epoch")]
    equal("the producers have epochs", [producer.init(60000) for producer in producers], [0, 0])
    producers.append(Producer(nodes, "old protocol", 1))
    equal("one of the old protocol commits", (producers[2].init(60000), write(producers[2]), producers[2].end(True)),
          (0, 0, 0))
    equal("and may say so again", producers[2].end(True), 0)
    say(whole(nodes, "t") and whole(nodes, STATE), "three replicas")
    old = next(node for node in nodes if node.id == leader_of(nodes, STATE, 0))
    others = [node for node in nodes if node is not old]
    equal("the true coordinator refuses to commit nothing", end_at(producers[0], old), INVALID_TXN_STATE)
    ahead = Producer(nodes, producers[1].name, 2)
    ahead.who = (producers[1].who[0], 7)
    equal("and an epoch that it has not given out", end_at(ahead, old), PRODUCER_FENCED)

    old.kill_daemon()
    say(comes_true(lambda: all(leader_of(others, name, 0) not in (None, old.id) for name in (STATE, "t"))),
        "the others take over")
    for producer in producers:
        producer.nodes, producer.known = {node.id: node for node in others}, {}
    equal("one producer aborts there, and gets a later epoch", producers[1].end(False), 0)
    for producer in producers:
        equal(f"{producer.name}: it writes", write(producer), 0)
        equal(f"{producer.name}: the old coordinator does not end it", end_at(producer, old), None)
        equal(f"{producer.name}: the new one commits", producer.end(True), 0)
    old.start_daemon()
    say(whole(nodes, "t") and whole(nodes, STATE), "with its daemon, the old one is in sync again")


if __name__ == "__main__":
    run(main, failover=True)
