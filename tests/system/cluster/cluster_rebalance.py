#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""A cluster grows and shrinks with one command each: rebalance, a reassignment file, the replication
factor in both directions, maintenance and leave. All records are compared afterwards.
"""
import json
import os

from cluster_moves import Filled, InSync, ask, brokers, does, factors, join, layout, shares
from cluster_nodes import Node, Producer, check_readback, run
from tap import equal, say
from waits import comes_true


def standalone():
    alone = Node(9)
    try:
        alone.start_broker(listen=False)
        alone.run("topic", "create", "t")
        does("outside a cluster the refusal names the way to one", alone, "topic alter t --replication-factor 3", "kbroker cluster init", 1)
    finally:
        alone.end()


def rebalance(one):
    before = layout(one)
    plan = ask(one, "cluster rebalance --dry-run")
    equal("the plan evens out the replicas", [(each["before"]["replicas"], each["after"]["replicas"]) for each in plan["brokers"]],
          [(6, 4), (6, 4), (0, 4)])
    equal("with the fewest moves", plan["moves"], 4)
    say(plan["rate"] > 0, "and limits the bandwidth by default")
    equal("a dry run moves nothing", layout(one), before)
    does("rebalance", one, "cluster rebalance", "0 -> 4")
    say(comes_true(lambda: [(each["replicas"], each["leads"]) for each in brokers(one).values()] == [(4, 2)] * 3), "replicas and leaders are even")
    does("a second one has nothing to do", one, "cluster rebalance --dry-run", "nothing to move")


def from_file(one):
    def moves(*targets):
        return json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": n, "replicas": to} for n, to in enumerate(targets)]})

    before = layout(one)
    target = [*{1, 2, 3} - set(before["t", 0]), before["t", 0][0]]
    does("a file with an unknown broker is refused", one, "cluster rebalance --file -", "broker 8", 1, moves(target, [1, 8]))
    equal("as a whole", layout(one), before)
    does("Kafka's reassignment JSON", one, "cluster rebalance --file -", given=moves(target))
    say(comes_true(lambda: layout(one) == before | {("t", 0): target}), "moves its partition and no other")


def factor(one, three):
    does("more replicas than brokers are refused", one, "topic alter t --replication-factor 4", "join", 1)
    does("so is an unknown topic", one, "topic alter none --replication-factor 2", "does not exist", 1)
    does("the replication factor rises", one, "topic alter t --replication-factor 3")
    say(comes_true(lambda: factors(one, "t") == {3} and "replicas\t3" in one.run("topic", "describe", "t")), "for each partition and the topic")
    does("now the topic needs each node", three, "cluster leave", "--replication-factor", 1)
    does("the replication factor falls", one, "topic alter t --replication-factor 2")
    say(comes_true(lambda: factors(one, "t") == {2}), "for each partition")


def main(nodes):
    one, two = nodes
    standalone()
    does("healing is switched off", one, "cluster heal off", "healing is off")
    topic = Filled(one, "t", 6, 2, 8)
    three = join(nodes)
    in_sync = InSync(one, "t")
    rebalance(one)
    from_file(one)
    factor(one, three)

    does("maintenance", three, "cluster maintenance on", "leads 0 partitions")
    equal("has taken the leaderships when it returns", brokers(three)[3]["leads"], 0)
    does("status shows it", one, "cluster status", "node 3 is in maintenance")
    does("and it ends", one, "cluster maintenance off --id 3")

    one.run("topic", "create", "live", "--partitions", "3", "--replication-factor", "1")
    partition = next(number for (_, number), replicas in layout(one, "live").items() if replicas == [3])
    does("a partition with one replica needs its node", three, "cluster maintenance on --dry-run",
         f"unavailable while node 3 is down, for example live/{partition}")
    producer = Producer(nodes, "live", partition)
    producer.start()
    producer.writes(5)
    does("a running node leaves", three, "cluster leave")
    say(comes_true(lambda: three.process.poll() is not None) and not os.path.exists(f"/dev/{three.name}/t"), "its daemon and broker have stopped")
    equal("the cluster has forgotten both", {number for _, number in one.status()}, {1, 2})
    equal("the others have its replicas", shares(one, "t"), {1: 6, 2: 6})
    say(producer.writes(5) and producer.stop() and check_readback(two, producer), "its producer has gone on, and lost nothing")
    equal("two replicas were in sync all the time", in_sync.smallest(), 2)
    say(topic.intact(two) and topic.replicated(nodes), "each replica has all records")


run(main, count=2)
