#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""All brokers crash, and one disk has damaged a record that was synced after the last checkpoint.
The controller compares the logs before it elects, so nothing is lost. If it does not wait for the
good log, that replica sets aside what the new leader lacks, and "kbroker top" says so.
"""
import json
import subprocess

from cluster_nodes import leader_of, readback, run, whole
from tap import say
from waits import comes_true, wait_for

LINES = [f"line {number:02d}" for number in range(20)]


def fill(node, name):
    """The fifth line begins a batch."""
    for lines in (LINES[:4], LINES[4:10], LINES[10:]):
        subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "produce", name),
                       input="".join(f"{line}\n" for line in lines), text=True, check=True, timeout=120)


def damage(node, name):
    with open(f"{node.dir}/{name}-0/00000000000000000000.log", "r+b") as stream:
        stream.seek(stream.read().index(LINES[4].encode()))
        stream.write(b"L")


def values(node, name):
    return [value for _, value in readback(node, name, 0)]


def crash(nodes):
    """The last one first: the first two stay eligible."""
    for count in range(len(nodes), 0, -1):
        nodes[count - 1].stop_broker("--crash")
        wait_for(lambda: nodes[0].alive() == {node.id for node in nodes[:count - 1]})


def start(node):
    node.start_broker()
    wait_for(lambda: "state\tactive" in node.run("cluster", "show"))


def cluster(node, *argv):
    return node.run("cluster", *argv, "--daemon-dir", node.daemon_dir)


def notices(node):
    return [one for one in json.loads(node.run("top", "--json"))["attention"] if "set aside" in one["text"]]


def main(nodes):
    one, two, three = nodes
    for name, replicas in (("t", "1,2,3"), ("hasty", "1,2,3"), ("pair", "1,2"), ("alone", "1")):
        one.run("topic", "create", name, "--replication-factor", str(len(replicas.split(","))))
        cluster(one, "reassign", f"{name}/0", "--replicas", replicas)
    wait_for(lambda: not json.loads(cluster(one, "status", "--json"))["reassigned"])
    say(whole(nodes, "t") and whole(nodes[:2], "pair") and whole(nodes, "hasty"), "all replicas are in sync")
    for name in ("t", "pair", "hasty"):
        fill(one, name)
    crash(nodes)
    for name in ("t", "pair", "hasty"):
        damage(one, name)
    start(one)
    say(comes_true(lambda: leader_of([one], "alone", 0) == one.id), "a partition with one replica gets its leader")
    say(leader_of([one], "t", 0) is None, "one with other replicas waits for their logs")
    say("waits for the logs of" in cluster(one, "status"), "the cluster's status says so")
    cluster(one, "elect", "--unclean", "hasty/0")
    say(comes_true(lambda: leader_of([one], "hasty", 0) == one.id), "an unclean election ends the wait")

    start(two)
    say(whole(nodes[:2], "t") and values(one, "t") == LINES, "the longer of two eligible logs is elected")
    say(whole(nodes[:2], "pair") and values(one, "pair") == LINES, "so is one that goes on where the only eligible one ends")
    start(three)
    say(whole(nodes, "t") and all(values(node, "t") == LINES for node in nodes), "all replicas have all records")

    say(whole(nodes, "hasty") and values(two, "hasty") == LINES[:4], "without the wait the others follow the short log")
    found = notices(two)
    say(len(found) == 1 and "hasty/0" in found[0]["text"], "top names what they have set aside")
    say(sorted(notice["text"].split()[1] for notice in notices(one)) == ["hasty/0", "pair/0", "t/0"],
        "and what the first broker has found behind its damage")
    two.stop_broker()
    start(two)
    say(notices(two) == found, "also after a restart")
    if say(bool(found), "it has a command"):
        subprocess.run(found[0]["command"], shell=True, check=True, timeout=120)
        say(comes_true(lambda: values(two, "hasty-0-rescued") == LINES[4:]), "which copies the records into a new topic")


run(main)
