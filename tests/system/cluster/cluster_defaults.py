#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: real, because the default timeouts must work while computing takes time
# timeout: 600
"""A loaded cluster with the default timeouts recovers from a dead controller, a dead leader and a
planned restart, and loses nothing. A busy host may get further nodes fenced at any moment, so the
test expects no particular leader and no speed.
"""
from cluster_busy import GROUPS, OFFSETS, fencings, seconds_to_commit
from cluster_nodes import Producer, check_readback, leader_of, run, whole
from convergence import check_convergence
from tap import diag, equal, say
from waits import comes_true, wait_for

PARTITIONS = 3


def creates_topic(node):
    """The controller refuses three replicas while a broker is fenced."""
    try:
        node.run("topic", "create", "t", "--if-not-exists", "--partitions", str(PARTITIONS),
                 "--replication-factor", "3")
    except RuntimeError as error:
        diag(error)
        return False
    return True


def serves(name, node, producers):
    wanted = {each: len(each.acked) + 20 for each in producers}
    seconds_to_commit(node)
    say(comes_true(lambda: all(len(each.acked) >= wanted[each] for each in producers)),
        f"{name}, all partitions take records and all coordinators store offsets")


def rejoined(nodes):
    for partition in range(len(GROUPS)):
        whole(nodes, OFFSETS, partition)
    for partition in range(PARTITIONS):
        whole(nodes, "t", partition)


def controller(nodes):
    return next((number for (kind, number), words in nodes[0].status().items()
                 if kind == "daemon" and "controller" in words), None)


def die(node):
    node.link("down")
    node.kill_daemon()
    node.stop_broker("--now")


def revive(node):
    node.link("up")
    node.start_broker()
    node.start_daemon()


def main(nodes):
    equal("the test sets no timeout", nodes[0].timeouts(), {})
    wait_for(lambda: creates_topic(nodes[0]))
    producers = [Producer(nodes, "t", partition) for partition in range(PARTITIONS)]
    for producer in producers:
        producer.start()
    serves("at first", nodes[0], producers)

    for role, find in ("controller", controller), ("leader", lambda _: leader_of(nodes, "t", 1)):
        rejoined(nodes)
        number = wait_for(lambda: find(nodes))
        die(nodes[number - 1])
        serves(f"after the death of a {role}", nodes[number % len(nodes)], producers)
        revive(nodes[number - 1])

    rejoined(nodes)
    nodes[2].stop_broker().check_returncode()
    nodes[2].start_broker()
    serves("after a planned restart", nodes[2], producers)
    say(all([producer.stop() for producer in producers]), "no producer hangs")
    rejoined(nodes)
    check_convergence()
    for node, producer in zip(nodes, producers):
        say(check_readback(node, producer),
            f"partition {producer.partition} has each acknowledged record once, and in order")
    diag(f"{sum(len(each.acked) for each in producers)} records, {fencings(nodes)} fencings")


run(main, failover=True)
