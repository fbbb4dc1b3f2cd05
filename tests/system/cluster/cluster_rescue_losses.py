#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""A rescue keeps the coordinators on one survivor, and a replica that is behind on another.
The group gets every new record, and transactions without markers end or are reported.
"""
import subprocess

from cluster_moves import does
from cluster_nodes import PORT, run
from cluster_rescue_lib import Survivor, lose_majority, printed
from group_client import Groups
from tap import equal, say
from txn_client import Producer
from waits import comes_true, wait_for

LOADING = 14
Survivor.configs = ("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")


def reads(node, topic):
    return node.run("consume", topic, "--group", "g", "--from-beginning", "--exit").split()


def unsettled(one, two):
    """The coordinator forgets where the rescue has cut the log, and cannot ask its leader."""
    two.stop_broker()
    one.stop_broker()
    one.start_broker()
    client = Groups((one.address, PORT))
    wait_for(lambda: not client.committed("g", {"whole": [0]})[0])
    for version, error in (1, 0), (5, LOADING):
        equal(f"OffsetFetch {version} gets no offset beyond the end",
              client.committed("g", {"behind": [0]}, version),
              (error, {("behind", 0): (-1, -1, "", LOADING)}))
    two.start_broker()
    say(comes_true(lambda: not client.committed("g", {"behind": [0]})[0]), "until it is known")


def main(nodes):
    one, two, three = nodes
    does("healing is switched off", one, "cluster heal off")
    for topic, ids in {"behind": (3, 2), "old": (3, 2), "gone": (3,), "whole": (1,)}.items():
        one.place(topic, *ids)
        one.run("topic", "alter", topic, "--config", "min.insync.replicas=1")
        one.write(topic, "a")
        equal(f"a group reads {topic}", reads(one, topic), ["a"])
    txn = Producer(nodes, "id", 2)
    say(not txn.init(600000) and not txn.produce(("behind", 0), None, [b"b"], 60)[0],
        "a transaction is open")
    old = Producer(nodes, "old", 1)
    say(not old.init(600000) and not old.add(("old", 0), 60) and
        not old.produce(("old", 0), None, [b"b"], 60)[0], "so is one of an older client")
    two.stop_broker()
    wait_for(lambda: three.in_sync("behind") == three.in_sync("old") == {3})
    equal("they commit while a replica is away", (txn.end(True, 60), old.end(True, 60)), (0, 0))
    one.write("behind", "c", "d")
    wait_for(lambda: one.values("behind") == list("abcd"))
    equal("the group reads on", reads(one, "behind"), list("bcd"))
    equal("both producers begin another transaction",
          (txn.produce(("behind", 0), None, [b"e"], 60)[0], old.add(("old", 0), 60)), (0, 0))
    two.kill_daemon()
    lose_majority(one, three)

    follow = printed(does("the rescue begins", one, "cluster rescue --yes --force --survivors 1,2"))
    does("the other survivor follows", two, follow)
    say(comes_true(lambda: one.values("behind") == ["a", "b"]), "the transaction is committed")
    equal("the older client aborts its second one", old.end(False, 60), 0)
    report = f"old-0: aborted the transaction of producer {old.who[0]} at offsets 1 to 1; it may have committed"
    say(comes_true(lambda: report in subprocess.check_output("dmesg", text=True)),
        "which costs the first, and is reported")
    unsettled(one, two)
    for topic in "behind", "gone", "whole":
        one.write(topic, *"wxyz")
        wait_for(lambda: "z" in (one.values(topic) or ()))
        equal(f"the group gets the new records of {topic}, once",
              (reads(one, topic), reads(one, topic)), (list("wxyz"), []))


run(main, failover=True, kind=Survivor)
