#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Kafka's administrative requests in a cluster: validating and doing give the same answer, and
refusals have Kafka's codes."""
import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from admin_client import Admin
from cluster_nodes import PORT, metadata, run
from config_client import BROKER, DELETE, GROUP, SET, TOPIC
from tap import equal, say
from waits import comes_true, wait_for

THROTTLED = "leader.replication.throttled.replicas"
PERMIT, STRICT = "delete.records.compacted.enable", "transaction.strict.end.enable"
PAIRS = ",".join(f"{number}:1" for number in range(18))
# The arguments of a creation, and its (error, partitions, factor) or only its error
CREATIONS = {
    "defaults": ({}, (0, 1, 3)),
    "configs": ({"shape": (2, 3), "configs": [("min.insync.replicas", "1"),
                                              ("cleanup.policy", "delete,compact")]}, (0, 2, 3)),
    "two": ({"assigned": [[1, 2], [2, 3]]}, (0, 2, 2)),
    "five": ({"shape": (1, 5)}, 38),
    "hundred": ({"shape": (1, 100)}, 38),
    "huge": ({"shape": (10001, 1)}, 44),
    "stranger": ({"assigned": [[1, 2], [1, 77]]}, 39),
    "uneven": ({"assigned": [[1], [1, 2]]}, (0, 2, 2)),
    "fewer": ({"assigned": [[1, 2, 3], [2]]}, (0, 2, 3)),
    "twice": ({"assigned": [[1, 1]]}, 39),
}


def validations(node, client):
    for name, (arguments, wanted) in CREATIONS.items():
        tried, done = (client.create(f"new-{name}", validate=only, **arguments)
                       for only in (True, False))
        equal(f"CreateTopics {name}: {client.message}", done.error or done[:3], wanted)
        equal("its validation has said the same", tried, done)
    name = "new-two"
    equal("that a topic exists is told first", client.create(name, (0, 100)).error, 36)
    for assigned, wanted in ([[1, 77]], 39), ([[2, 2]], 39), ([[3, 1]], 0):
        equal(f"CreatePartitions on {assigned}",
              [client.grow(name, 3, assigned, only) for only in (True, False)], [wanted] * 2)
    uneven = "new-uneven"
    equal("a new partition can have another number of replicas",
          [client.grow(uneven, 3, [[1, 2, 3]], only) for only in (True, False)], [0, 0])
    say(comes_true(lambda: [sorted(isr) for _, isr in metadata(node, [uneven]).values()] ==
                   [[1], [1, 2], [1, 2, 3]]), "each partition has its replicas")
    retention = (TOPIC, uneven), "retention.ms"
    equal("the later of two changes of a config wins",
          (client.alter_each(*retention, (DELETE, None), (SET, "5000")),
           client.config(*retention)[0]), (0, "5000"))
    for key in PERMIT, STRICT:
        equal(f"{key} can be set for one broker, and for all",
              [client.alter((BROKER, who), SET, key, "true", True) for who in (str(node.id), "")],
              [0, 0])
    changes = (((TOPIC, name), "retention.ms"), ((BROKER, ""), "log.retention.ms"),
               ((BROKER, str(node.id)), "log.retention.ms"),
               ((GROUP, "g"), "share.record.lock.duration.ms"))
    before = [client.config(*change) for change in changes]
    equal("configs and quotas are validated",
          [client.alter(resource, SET, key, "20000", True) for resource, key in changes] +
          [client.limit("alice", True)], [0] * 5)
    equal("a long list of throttled replicas is taken",
          (client.alter((TOPIC, name), SET, THROTTLED, PAIRS),
           client.config((TOPIC, name), THROTTLED)[0]), (0, PAIRS))
    equal("the validations have changed nothing",
          ([client.config(*change) for change in changes],
           json.loads(node.run("quota", "list", "--json"))), (before, []))


def refusals(nodes, client):
    one, two, three = nodes
    client.create("keys", assigned=[[2]], configs=[("cleanup.policy", "compact")])
    equal("DeleteRecords spares a compacted topic", client.delete_records("keys"), 44)
    wait_for(lambda: metadata(one, ["keys"]))
    one.run("partition", "delete-records", "keys", "0", "--offset", "end")
    say(f"topic keys; {PERMIT}=true".encode() in subprocess.check_output("dmesg"),
        "the kernel's log names the config that permits it")
    client.alter((BROKER, ""), SET, PERMIT, "true")
    equal("with that config DeleteRecords succeeds", client.delete_records("keys"), 0)
    three.stop_broker()
    wait_for(lambda: two.alive() == {1, 2})
    equal("a partition needs an active broker",
          [client.create("down", assigned=[[3]], validate=only).error for only in (True, False)],
          [39, 39])
    equal("moves", [client.reassign("keys", ids) for ids in ([1, 1], [77], [3])],
          [(0, 39), (0, 39), (0, 0)])
    equal("the preferred leader of a moving partition", client.elect("keys"), (0, 80))
    client.reassign("new-two", [2, 1])
    elected = client.elect_all()
    equal("an election for all partitions lists those that needed one",
          (elected.get("keys"), elected.get("new-two")),
          ([(0, 80, None)], [(0, 0, None), (2, 80, None)]))
    three.start_broker()
    say(comes_true(lambda: metadata(two, ["keys"]) == {("keys", 0): (3, [3])}), "the move ends")
    two.run("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    equal("without the right, elections and moves are refused as a whole",
          [client.elect("keys"), client.reassign("keys", [1])], [(31, 31)] * 2)
    two.run("broker", "alter", "--delete-config", "authorizer.class.name")


def lagging(slow, client, other):
    """A broker gets requests about changes of which it has not heard yet."""
    first, second = (Admin((slow.address, PORT)) for _ in range(2))
    slow.process.send_signal(signal.SIGSTOP)
    equal("another broker makes changes", [client.create("a").error, client.limit("bob")], [0, 0])
    with ThreadPoolExecutor() as pool:
        calls = [pool.submit(first.grow, "a", 2), pool.submit(second.limit, "bob", remove=True)]
        wait_for(lambda: all(call.done() for call in calls) or
                 slow.run("request", "list").count("broker-set") == 2)
        slow.process.send_signal(signal.SIGCONT)
    equal("a broker that lags knows the topic", [call.result() for call in calls], [0, 0])
    say(comes_true(lambda: "bob" not in other.run("quota", "list")), "and removes the quota")


def main(nodes):
    client = Admin((nodes[1].address, PORT))
    validations(nodes[1], client)
    refusals(nodes, client)
    lagging(nodes[2], client, nodes[1])


run(main)
