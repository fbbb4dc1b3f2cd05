#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A broker cannot store a new topic, and then becomes the coordinator of a transaction that has written to it.
It must not take the topic for deleted, or for an earlier one of that name: the marker has to be written
once the broker has the topic.
"""
import contextlib
import glob
import json
import subprocess

from cluster_nodes import PORT, Node, leader_of, run, whole
from cluster_txns_late import LONG_MS, STATE, create, create_again, read, write
from device_lib import batch
from listener_client import Connection
from tap import equal, say
from txn_client import Producer
from waits import comes_true

UNKNOWN_TOPIC = 3
Node.configs = ("transaction.state.log.num.partitions=1",)


def lock_topics(node, locked):
    subprocess.run(("chattr", "+i" if locked else "-i", *glob.glob(f"{node.dir}/__cluster_metadata-0/*.log")), check=True)


def lacks_topics(node):
    return json.loads(node.run("cluster", "show", "--json"))["lacks_topics"]


def state_of(node, name):
    return json.loads(node.run("transaction", "describe", name, "--json"))["state"]


@contextlib.contextmanager
def refusing(nodes, node):
    say(comes_true(lambda: not any(lacks_topics(each) for each in nodes)), "all brokers have all topics")
    lock_topics(node, True)
    try:
        yield
    finally:
        lock_topics(node, False)


def move(nodes, name, node):
    nodes[0].run("cluster", "reassign", f"{name}/0", "--replicas", str(node.id), "--daemon-dir", nodes[0].daemon_dir)
    return comes_true(lambda: all(leader_of([each], name, 0) == node.id for each in nodes))


def lacking(nodes, producer):
    one, two, three = nodes
    partition = ("t", 0)
    with refusing(nodes, two):
        create((one, three), partition[0], three)
        producer.known[partition] = three.id
        write(producer, partition, b"value")
        say(move(nodes, STATE, two), "a broker that has refused a topic becomes the coordinator")
        equal("it commits a transaction there", producer.end(True), 0)
        say(lacks_topics(two), "it knows that it lacks a topic")
        equal("and does not complete the transaction", state_of(two, producer.name), "prepare-commit")
    equal("once it has the topic, the record is read", read(three, partition, b"value"), [b"value"])


def outdated(nodes, producer):
    one, two, three = nodes
    partition = ("again", 0)
    create(nodes, partition[0], one)
    with refusing(nodes, one):
        create_again((three, two), partition[0], three)
        producer.known[partition] = three.id
        write(producer, partition, b"value")
        say(move(nodes, STATE, one), "a broker that has refused to replace a topic becomes the coordinator")
        client = Connection((one.address, PORT))
        equal("it refuses to write and to read the old topic",
              (client.produce(*partition, batch())[0], client.fetch(*partition, 0)[0]), (UNKNOWN_TOPIC, UNKNOWN_TOPIC))
        equal("it commits a transaction in the new one", producer.end(True), 0)
        equal("and does not complete it", state_of(one, producer.name), "prepare-commit")
    equal("once it has the new topic, the record is read", read(three, partition, b"value"), [b"value"])


def deleted(nodes, producer):
    one, _, three = nodes
    partition = ("gone", 0)
    create(nodes, partition[0], three)
    write(producer, partition, b"value")
    with refusing(nodes, one):
        three.run("topic", "delete", partition[0])
        equal("a coordinator that cannot delete a topic commits a transaction in it", producer.end(True), 0)
        say(comes_true(lambda: state_of(one, producer.name) == "complete-commit"), "and completes it without a marker")


def undeleted(nodes, producer):
    one, _, three = nodes
    partition = ("back", 0)
    create(nodes, partition[0], one)
    write(producer, partition, b"lost")
    with refusing(nodes, one):
        three.run("topic", "delete", partition[0])
        say(comes_true(lambda: Connection((one.address, PORT)).fetch(*partition, 0)[0] == UNKNOWN_TOPIC),
            "the coordinator, which has the only replica of a topic, cannot delete it")
        equal("the producer aborts its transaction", producer.end(False), 0)
        say(comes_true(lambda: state_of(one, producer.name) == "complete-abort"), "which is complete without a marker")
        three.run("topic", "undelete", partition[0])
        say(comes_true(lambda: Connection((one.address, PORT)).fetch(*partition, 0)[0] == 0), "the topic comes back")
    write(producer, partition, b"value")
    equal("the producer commits its next transaction", producer.end(True), 0)
    equal("only its new record is read", read(one, partition, b"value"), [b"value"])


def main(nodes):
    # Brokers refuse changes here, so a change cannot wait for all of them.
    Node.peers = ()
    producer = Producer(nodes, "id", 1)
    equal("the producer has an epoch", producer.init(LONG_MS), 0)
    say(whole(nodes, STATE) and move(nodes, STATE, nodes[0]), "the first broker is its coordinator")
    lacking(nodes, producer)
    outdated(nodes, producer)
    deleted(nodes, producer)
    undeleted(nodes, producer)


if __name__ == "__main__":
    run(main)
