#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The configs of groups in a cluster: set at any broker, known to all of them, also after one was away."""
import json

from cluster_nodes import run
from config_client import GROUP, SET, Configs
from tap import equal, say
from waits import comes_true, wait_for

LIMIT, RESET = "share.delivery.count.limit", "share.auto.offset.reset"


def all_have(nodes, wanted):
    return comes_true(lambda: all({row["group"]: row["configs"] for row in json.loads(node.run("group", "configs", "--json"))} == wanted
                                  for node in nodes))


def told_interval(nodes, group):
    """The heartbeat interval that the group's coordinator gives a new member, and that node"""
    for node in nodes:
        client = Configs((node.address, 9092))
        if not client.find(group)[0] and not client.consumer_heartbeat(group, "m", 0, ["t"], {})[0]:
            return client.heartbeat_ms, node
    return None


def consumers(nodes):
    nodes[0].run("group", "alter", "d", "--config", "consumer.heartbeat.interval.ms=700")
    interval, coordinator = wait_for(lambda: told_interval(nodes, "d"))
    equal("the coordinator of a consumer group obeys its config", interval, 700)
    coordinator.stop_broker()
    others = [node for node in nodes if node is not coordinator]
    equal("and so does the next one", wait_for(lambda: told_interval(others, "d"))[0], 700)
    coordinator.start_broker()


def main(nodes):
    one, two, three = nodes
    one.run("group", "alter", "a b", "--config", f"{LIMIT}=3")
    say(all_have(nodes, {"a b": {LIMIT: "3"}}), "the command sets a config at all brokers")
    client = Configs((two.address, 9092))
    equal("a client makes changes in a row at another broker",
          [(client.alter((GROUP, "a b"), SET, RESET, value), client.config((GROUP, "a b"), RESET)[0]) for value in ("latest", "earliest")],
          [(0, "latest"), (0, "earliest")])
    say(all_have(nodes, {"a b": {LIMIT: "3", RESET: "earliest"}}), "all have both configs")
    three.kill_daemon()
    one.run("group", "alter", "a b", "--delete-config", LIMIT, "--delete-config", RESET)
    two.run("group", "alter", "c", "--config", f"{LIMIT}=9")
    three.start_daemon()
    say(all_have(nodes, {"c": {LIMIT: "9"}}), "a node that was away learns of deletions and additions")
    two.stop_broker()
    two.start_broker()
    say(all_have(nodes, {"c": {LIMIT: "9"}}), "a broker that starts again gets the configs")
    one.run("broker", "alter", "--all-brokers", "--config", "group.share.max.delivery.count.limit=4")
    say(comes_true(lambda: all(json.loads(node.run("group", "configs", "c", "--json"))["as_queue"][LIMIT] == "4" for node in nodes)),
        "a bound for all brokers limits them")
    consumers(nodes)


run(main)
