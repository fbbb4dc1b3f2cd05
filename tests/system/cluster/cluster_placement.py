#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""While one broker of three is down, new partitions get three replicas. That broker leads none of
them before it has their records."""
import json

from admin_client import Admin
from cluster_nodes import PORT, Producer, check_readback, metadata, run, whole
from tap import equal, say
from waits import comes_true, wait_for


def placed(node, name):
    """The distinct (replicas, in-sync replicas) of a topic's partitions"""
    rows = json.loads(node.run("replica", "list", name, "--json"))
    return {(tuple(sorted(row["replicas"])), tuple(sorted(row["isr"]))) for row in rows}


def create(one, name, coordinator, internal):
    client, wanted = Admin((one.address, PORT)), {((1, 2, 3), (1, 2))}
    equal(f"{name}: a topic with three replicas is created", client.create(name, (3, 3)).error, 0)
    equal("it grows", client.grow(name, 5), 0)
    equal("the broker that is down is not in sync", placed(one, name), wanted)
    equal("the default factor counts it", client.create(f"{name}-default").factor, 3)
    say(comes_true(lambda: client.find("name", coordinator)[0] == 0), "a coordinator is found")
    say(comes_true(lambda: placed(one, internal) == wanted), f"{internal} has three replicas")


def main(nodes):
    one, two, three = nodes
    three.stop_broker()
    wait_for(lambda: one.alive() == {1, 2})
    create(one, "first", 0, "__consumer_offsets")
    create(one, "second", 1, "__transaction_state")
    producer = Producer([one, two], "second", 0)
    producer.start()
    say(producer.writes(), "records are acknowledged")
    producer.stop()
    two.stop_broker()
    wait_for(lambda: one.alive() == {1})
    one.stop_broker()
    three.start_broker()
    wait_for(lambda: three.alive() == {3})
    wait_for(lambda: "second" in three.run("replica", "list") and metadata(three, ["second"]))
    equal("the empty replicas do not lead, even alone",
          {leader for leader, _ in metadata(three, ["first", "second"]).values()}, {-1})
    one.start_broker()
    two.start_broker()
    whole(nodes, "second")
    say(comes_true(lambda: three.log("second", 0) == one.log("second", 0)), "the third catches up")
    say(check_readback(three, producer), "no record is lost")


run(main)
