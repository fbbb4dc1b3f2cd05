#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""Each node gets an empty disk in turn, as soon as the last one is ready, and no record is lost.
Failures of other nodes leave a node ready.
"""
import json
import re
import subprocess

from cluster_moves import does
from cluster_nodes import Producer, check_readback, run, whole
from monitor_lib import Monitor
from tap import equal, say
from waits import comes_true, wait_for

THROTTLE = "follower.replication.throttled.rate"
RECORDS = 3000


def call(node, *words, given=None):
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, *words),
                          input=given, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout


def ready(node, *options):
    return call(node, "broker", "ready", *options)


def report(node):
    return json.loads(ready(node, "--json")[1])


def throttle(node, on):
    node.run("broker", "alter", "--all-brokers",
             *(("--config", f"{THROTTLE}=1000") if on else ("--delete-config", THROTTLE)))


def fill(node, name, *options):
    node.run("topic", "create", name, "--partitions", "1", *options)
    lines = "".join(f"{number:01000}\n" for number in range(RECORDS))
    equal(f"{name} has its records", call(node, "produce", name, given=lines)[0], 0)


def count(node, name):
    return node.run("consume", name, "--from-beginning", "--exit", "--format", "%o\\n").count("\n")


def is_copying(node):
    """Has it received a part of the topic "old", and is it waiting for the rest?"""
    return any(part["topic"] == "old" and part.get("lag")
               for part in report(node).get("partitions", ()))


def replace_disk(node, other):
    throttle(other, True)
    node.stop_broker()
    node.kill_daemon()
    node.begin_anew(other)
    wait_for(lambda: is_copying(node))
    say(comes_true(lambda: not call(node, "broker", "status", "--check")[0]),
        f"node {node.id} is healthy while it copies")
    status, said = ready(node, "--timeout", "3s")
    say(status == 1 and re.match(rf"Node {node.id} is not ready: it is not in sync in \d part.*\n"
                                 r"  old/0 is \d+ records behind node \d\n", said),
        "but it is not ready, and says why", said)
    with Monitor(node) as web:
        equal("nor does its metric say so", web.value("kbroker_ready"), 0)
        throttle(other, False)
        equal("the wait ends", ready(node, "--timeout", "2m"), (0, f"Node {node.id} is ready.\n"))
        say(node.id in json.loads(node.run("replica", "list", "old/0", "--json"))[0]["isr"],
            "it is in the ISR then")
        wait_for(lambda: web.value("kbroker_ready") == 1)


def moves(nodes):
    one = nodes[0]
    fill(one, "moved", "--replication-factor", "1")
    holder = json.loads(one.run("replica", "list", "moved/0", "--json"))[0]["leader"]
    node = next(each for each in nodes if each.id != holder)
    throttle(one, True)
    does("a slow move begins", one, f"cluster reassign moved/0 --replicas {holder},{node.id}")
    node.stop_broker()
    node.start_broker()
    equal("a restarted node does not wait for the move", ready(node, "--timeout", "30s")[0], 0)
    say(json.loads(node.run("replica", "list", "moved/0", "--json"))[0].get("adding"),
        "which is still running")
    throttle(one, False)
    wait_for(lambda: "adding" not in node.run("replica", "list", "moved/0", "--json"))


def failures(nodes):
    one, two, three = nodes
    one.kill_daemon()
    equal("a node stays ready without its daemon", ready(one)[0], 0)
    one.start_daemon()
    for node in (two, three):
        node.kill_daemon()
        node.stop_broker("--crash")
    wait_for(lambda: json.loads(one.run("cluster", "show", "--json"))["controller_lost"])
    equal("and without a quorum", ready(one)[0], 0)
    one.stop_broker("--now")
    one.start_broker()
    wait_for(lambda: "needs a majority" in ready(one)[1])
    equal("a new start needs a controller", report(one)["readiness"], "no-controller")
    two.start_broker()
    two.start_daemon()
    equal("a majority becomes ready without the last node",
          [ready(node, "--timeout", "2m")[0] for node in (one, two)], [0, 0])
    three.start_broker()
    three.start_daemon()
    equal("and so does that one", ready(three, "--timeout", "2m")[0], 0)
    whole(nodes, "old")


def main(nodes):
    equal("a new cluster becomes ready", [ready(node, "--timeout", "1m")[0] for node in nodes],
          [0, 0, 0])
    fill(nodes[0], "old")
    nodes[0].run("topic", "create", "live", "--partitions", "1")
    producer = Producer(nodes, "live", 0)
    producer.start()
    for node, other in zip(nodes, nodes[1:] + nodes[:1]):
        producer.writes()
        replace_disk(node, other)
    producer.writes()
    producer.stop()
    equal("the old records have outlasted all disks", count(nodes[0], "old"), RECORDS)
    say(check_readback(nodes[0], producer), "and so have those that were written meanwhile")
    moves(nodes)
    failures(nodes)


run(main, failover=True)
