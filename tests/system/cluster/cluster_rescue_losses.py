#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""A rescue keeps the coordinators on one survivor, and a replica that is behind on another.
The group gets every new record, and the transaction whose marker is lost ends.
"""
from cluster_moves import does
from cluster_nodes import run
from cluster_rescue_lib import Survivor, lose_majority, printed
from tap import equal, say
from txn_client import Producer
from waits import comes_true, wait_for

Survivor.configs = ("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")


def reads(node, topic):
    return node.run("consume", topic, "--group", "g", "--from-beginning", "--exit").split()


def main(nodes):
    one, two, three = nodes
    does("healing is switched off", one, "cluster heal off")
    for topic, ids in {"behind": (3, 2), "gone": (3,), "whole": (1,)}.items():
        one.place(topic, *ids)
        one.run("topic", "alter", topic, "--config", "min.insync.replicas=1")
        one.write(topic, "a")
        equal(f"a group reads {topic}", reads(one, topic), ["a"])
    txn = Producer(nodes, "id", 2)
    say(not txn.init(600000) and not txn.produce(("behind", 0), None, [b"b"], 60)[0],
        "a transaction is open")
    two.stop_broker()
    wait_for(lambda: three.in_sync("behind") == {3})
    equal("it commits while a replica is away", txn.end(True, 60), 0)
    one.write("behind", "c", "d")
    wait_for(lambda: one.values("behind") == list("abcd"))
    equal("the group reads on", reads(one, "behind"), list("bcd"))
    # This change of the coordinator's log makes the end of the transaction durable, too.
    Producer((one, three), "other", 2).init(600000)
    two.kill_daemon()
    lose_majority(one, three)

    follow = printed(does("the rescue begins", one, "cluster rescue --yes --force --survivors 1,2"))
    does("the other survivor follows", two, follow)
    say(comes_true(lambda: one.values("behind") == ["a", "b"]), "the transaction is committed")
    for topic in "behind", "gone", "whole":
        one.write(topic, *"wxyz")
        wait_for(lambda: "z" in (one.values(topic) or ()))
        equal(f"the group gets the new records of {topic}, once",
              (reads(one, topic), reads(one, topic)), (list("wxyz"), []))


run(main, failover=True, kind=Survivor)
