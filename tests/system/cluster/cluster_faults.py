#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Three brokers and their daemons: topics created at any node, a leader that is cut off, a daemon
and a broker that die and return, and a stop that hands over leaderships first. No acknowledged
record is lost or duplicated.
"""
import json
import shutil
import signal

from cluster_nodes import Producer, check_readback, leader_of, run, whole
from convergence import check_convergence
from tap import equal, say
from waits import comes_true, wait_for


def others(nodes, *without):
    return [node for node in nodes if node.id not in without]


def leader_node(nodes, name, among=None):
    found = []

    def look():
        leader = leader_of(among or nodes, name, 0)
        found[:] = [node for node in nodes if node.id == leader]
        return bool(found)
    wait_for(look)
    return found[0]


def everywhere(nodes, text, *argv):
    return comes_true(lambda: all(text in node.run(*argv) for node in nodes))


def controllers(nodes):
    """Who each broker says is the controller, and whether there is none"""
    shown = [json.loads(node.run("cluster", "show", "--json")) for node in nodes]
    return {(cluster["controller"], cluster["controller_lost"]) for cluster in shown}


def deleted(nodes):
    """Records are deleted by their leader, whichever node is asked."""
    def starts():
        return {json.loads(node.run("partition", "describe", "d", "0", "--json"))["partitions"][0]["log_start"] for node in nodes}

    def all_begin_at(offset):
        return comes_true(lambda: starts() == {offset})

    nodes[0].run("topic", "create", "d", "--replication-factor", "3")
    with open(f"/dev/{nodes[0].name}/d/0", "wb", buffering=0) as device:
        device.write(b"line\n" * 10)
    for offset, node in enumerate(nodes, 1):
        node.run("partition", "delete-records", "d", "0", "--offset", str(offset))
        say(all_begin_at(offset), f"records deleted at node {node.id} are at none")
        try:
            node.run("partition", "delete-records", "d", "0", "--offset", "11")
            why = "nothing"
        except RuntimeError as error:
            why = str(error)
        say("above the high watermark" in why, f"node {node.id} refuses what is not there")
    nodes[0].run("topic", "delete", "d")


def main(nodes):
    one, two, three = nodes
    say(everywhere(nodes, "daemon\tyes", "cluster", "show"), "each broker has a daemon")
    say(comes_true(lambda: controllers(nodes) in [{(node.id, 0)} for node in nodes]), "all brokers know the controller")
    two.run("topic", "create", "t", "--replication-factor", "3")
    say(everywhere(nodes, "replicas\t3", "topic", "describe", "t"), "a topic made at one node is at all")
    three.run("topic", "alter", "t", "--config", "retention.ms=86400000")
    say(everywhere(nodes, "retention.ms=86400000", "topic", "describe", "t"), "and altered by another one")

    deleted(nodes)

    producer = Producer(nodes, "t", 0)
    producer.start()
    say(producer.writes(), "it takes records")

    first = leader_node(nodes, "t")
    first.link("down")
    rest = others(nodes, first.id)
    say(comes_true(lambda: leader_of(rest, "t", 0) in {node.id for node in rest}), "another leads when the leader is cut off")
    say(producer.writes(), "and takes records")
    first.link("up")
    say(whole(nodes, "t"), "the one that was cut off is in sync again")
    say(producer.writes(), "while records are written")

    second = leader_node(nodes, "t")
    second.kill_daemon()
    second.start_daemon()
    say(producer.writes(50), "a daemon that is killed and started at once")
    second.kill_daemon()
    rest = others(nodes, second.id)
    say(comes_true(lambda: leader_of(rest, "t", 0) in {node.id for node in rest}), "a broker without its daemon is fenced")
    say(producer.writes(), "and others take the records")
    equal("those of other namespaces are not its", [("daemon\tyes" in node.run("cluster", "show")) for node in (second, *rest)],
          [False, True, True])
    second.start_daemon()
    say(whole(nodes, "t"), "with its daemon it is in sync again")

    third = leader_node(nodes, "t")
    equal("a broker stops cleanly", third.stop_broker().returncode, 0)
    say(producer.writes(), "its leaderships were taken over")
    third.start_broker()
    say(whole(nodes, "t"), "it comes back")

    last = leader_node(nodes, "t")
    last.kill_daemon()
    last.stop_broker("--now")
    shutil.rmtree(last.dir)
    shutil.rmtree(last.daemon_dir)
    rest = others(nodes, last.id)
    say(producer.writes(), "a node whose disk is lost")
    last.begin_anew(rest[0])
    say(whole(nodes, "t"), "comes back with an empty one, and copies all")

    one.kill_daemon(signal.SIGTERM)
    two.kill_daemon(signal.SIGTERM)
    say(comes_true(lambda: controllers([three]) == {(-1, 1)}), "the broker knows that its cluster has lost the majority")
    three.kill_daemon(signal.SIGTERM)
    for node in nodes:
        node.start_daemon()
    say(producer.writes(), "all daemons restarted")
    say(comes_true(lambda: controllers(nodes) in [{(node.id, 0)} for node in nodes]), "there is a controller again")
    say(producer.stop(), "the producer ends")
    say(whole(nodes, "t"), "all are in sync at the end")
    say(comes_true(lambda: one.log("t", 0) == two.log("t", 0) == three.log("t", 0)), "the logs are the same, byte for byte")
    for node in nodes:
        if node.id == leader_of(nodes, "t", 0):
            say(check_readback(node, producer), "what was acknowledged is there once, in order")

    check_convergence()
    one.run("topic", "delete", "t")
    say(comes_true(lambda: not any("t\t" in node.run("topic", "list") for node in nodes)), "a topic deleted at one is gone at all")
    equal("no broker complains", [line for node in nodes for line in node.refusals()], [])


run(main, failover=True)
