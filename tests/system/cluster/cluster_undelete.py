#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A deleted topic of a cluster comes back with its records, configs and committed offsets: while a
broker is away that has not heard of the deletion, when a broker has removed its records, and under
another name. "delete --now" removes them everywhere, on a broker that is away as soon as it is back.
"""
import glob
import json
import os
import subprocess

from cluster_nodes import leader_of, run, whole
from tap import say
from waits import comes_true


def produce(node, name, lines):
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "produce", name, "--partition", "0"),
                          input="".join(f"{line}\n" for line in lines).encode(), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=300)
    if done.returncode:
        print(f"# {done.stdout.decode(errors='replace')}", flush=True)
    return not done.returncode


def lines(node, name):
    return node.run("consume", name, "--partition", "0", "--from-beginning", "--exit").splitlines()


def deleted(node):
    """{name: id} of the topics that a node can name"""
    return {one["topic"]: one["id"] for one in json.loads(node.run("topic", "list", "--deleted", "--json"))
            if "partitions" in one}


def kept(node, name):
    return glob.glob(f"{node.dir}/{name}-*.deleted-*")


def committed(node, name):
    try:
        group = json.loads(node.run("group", "describe", "readers", "--json"))[0]
    except RuntimeError:    # without an offset there is no such group
        return []
    return [(one["partition"], one["committed_offset"]) for one in group["offsets"] if one["topic"] == name and one["commit_ms"]]


def refused(text, node, *argv):
    try:
        node.run(*argv)
    except RuntimeError as error:
        return text in str(error)
    return False


def same(nodes, name):
    return comes_true(lambda: len({node.log(name, 0) for node in nodes}) == 1)


def main(nodes):
    one, two, three = nodes
    wrote = [f"record {number}" for number in range(200)]
    one.run("topic", "create", "orders", "--partitions", "2", "--replication-factor", "3", "--config", "segment.ms=3600000")
    say(whole(nodes, "orders") and produce(one, "orders", wrote), "a topic takes records")
    one.run("consume", "orders", "--group", "readers", "--count", "50")
    say(comes_true(lambda: (0, 50) in committed(one, "orders")), "a group has read some")

    # One that is away hears of nothing.
    three.kill_daemon()
    three.stop_broker("--crash")
    say(comes_true(lambda: one.alive() == {1, 2}), "a broker dies")
    one.run("topic", "delete", "orders")
    say(comes_true(lambda: all("orders" in deleted(node) for node in (one, two))), "the topic is deleted, and listed by each node")
    say(comes_true(lambda: not committed(two, "orders")), "its offsets have gone with it")
    say(refused("no broker has kept", one, "topic", "undelete", "none"), "another one does not come back")
    two.run("topic", "undelete", "orders")
    say(comes_true(lambda: leader_of((one, two), "orders", 0) is not None), "it comes back")
    say(lines(one, "orders") == wrote, "with its records")
    say("segment.ms=3600000" in one.run("topic", "describe", "orders"), "its configs")
    say(comes_true(lambda: (0, 50) in committed(one, "orders")), "and the group's offset")
    wrote.append("later")
    say(produce(one, "orders", ["later"]), "and takes more")
    three.start_broker()
    three.start_daemon()
    say(whole(nodes, "orders") and same(nodes, "orders"), "the one that was away follows it")
    say(not deleted(one) and not deleted(three), "nothing is left of the deletion")

    # The leader has removed what it had.
    first = nodes[leader_of(nodes, "orders", 0) - 1]
    one.run("topic", "delete", "orders")
    one.run("topic", "create", "orders", "--replication-factor", "3")
    say(whole(nodes, "orders"), "another topic has its name")
    say(refused("--as", one, "topic", "undelete", "orders"), "which two cannot have")
    first.run("topic", "delete", "orders", "--id", deleted(first)["orders"], "--now")
    say(not kept(first, "orders"), "a broker removes the records")
    two.run("topic", "undelete", "orders", "--as", "old")
    say(whole(nodes, "old") and same(nodes, "old"), "and gets them from the others when the topic comes back")
    say(all(lines(node, "old") == wrote for node in nodes), "nothing is missing")
    say(not lines(one, "orders"), "the new one has none of them")

    three.kill_daemon()
    three.stop_broker()
    one.run("topic", "delete", "old")
    say(comes_true(lambda: kept(one, "old") and kept(two, "old")), "it is deleted again")
    two.run("topic", "delete", "old", "--now")
    say(comes_true(lambda: not kept(one, "old") and not kept(two, "old")), "--now removes it on all brokers")
    say(refused("kept the records", one, "topic", "undelete", "old"), "for good")
    three.start_broker()
    three.start_daemon()
    say(comes_true(lambda: not os.path.exists(f"{three.dir}/old-0") and not kept(three, "old")), "also on one that was away")


run(main, failover=True)
