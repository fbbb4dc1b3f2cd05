#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Writers of a topic that is deleted and brought back. What devices write afterwards is stored, and each
transaction ends in that topic as it does in the others, whichever broker was away or coordinates it.
"""
import json

from cluster_nodes import Node, leader_of, run, whole
from cluster_txns_late import LONG_MS, STATE, create, read, write
from tap import equal, say
from txn_client import Producer
from waits import comes_true

OTHER = ("other", 0)


def delete(nodes, name):
    nodes[0].run("topic", "delete", name)
    say(comes_true(lambda: not any(name in node.run("topic", "list").split() for node in nodes)), f"{name} is deleted")


def crash(node):
    node.kill_daemon()
    node.stop_broker("--crash")


def restart(nodes, node):
    node.start_broker()
    node.start_daemon()
    say(whole(nodes, STATE), f"broker {node.id} is back")


def coordinate_at(nodes, node):
    replicas = ",".join(str(each.id) for each in sorted(nodes, key=lambda each: each is not node))
    nodes[0].run("cluster", "reassign", f"{STATE}/0", "--replicas", replicas, "--daemon-dir", nodes[0].daemon_dir)

    def leads():
        if all(leader_of([each], STATE, 0) == node.id for each in nodes):
            return True
        nodes[0].run("cluster", "elect", "--daemon-dir", nodes[0].daemon_dir)
        return False
    say(comes_true(leads), f"broker {node.id} is the coordinator")


def completes(node, producer):
    return comes_true(lambda: json.loads(node.run("transaction", "describe", producer.name, "--json"))["state"]
                      .startswith("complete"))


def devices(nodes):
    def echo(words):
        lines = [f"{word} {node.id}" for node in nodes for word in words]
        for line in lines:
            with open(f"/dev/{nodes[int(line[-1]) - 1].name}/lines/0", "w", encoding="ascii") as device:
                print(line, file=device)
        return lines

    nodes[0].run("topic", "create", "lines", "--replication-factor", "3")
    say(whole(nodes, "lines"), "a topic has three replicas")
    wrote = echo("abc")
    delete(nodes, "lines")
    nodes[0].run("topic", "undelete", "lines")
    say(whole(nodes, "lines"), "it comes back")
    wrote += echo("def")
    leader = nodes[leader_of(nodes, "lines", 0) - 1]
    equal("it has the lines that were written at each node, before and after",
          leader.run("consume", "lines", "--from-beginning", "--exit").splitlines(), wrote)


def begin(nodes, name, version):
    """A transaction with a record in OTHER, and one in topic @name, which only the third broker has"""
    producer = Producer(nodes, name, version)
    equal(f"{name}: a producer starts", producer.init(LONG_MS), 0)
    create(nodes, name, nodes[2])
    for partition in OTHER, (name, 0):
        write(producer, partition, name.encode())
    return producer


def committed_meanwhile(nodes):
    one, two, three = nodes
    producer = begin(nodes, "meanwhile", 2)
    delete(nodes, "meanwhile")
    say(producer.end(True) == 0 and completes(one, producer), "its transaction is committed")
    write(producer, OTHER, b"next")
    equal("and another one", producer.end(True), 0)
    crash(one)
    restart(nodes, one)
    coordinate_at(nodes, two)
    two.run("topic", "undelete", "meanwhile")
    equal("the topic comes back with the committed record", read(three, ("meanwhile", 0), b"meanwhile"), [b"meanwhile"])
    producer.close()


def missed(nodes):
    """The producer's next transaction has the same epoch, and would take the record over."""
    one, two, three = nodes
    partition = ("missed", 0)
    producer = begin(nodes, "missed", 1)
    crash(three)
    delete((one, two), "missed")
    say(producer.end(False) == 0 and completes(two, producer), "its transaction is aborted")
    one.run("topic", "undelete", "missed")
    restart(nodes, three)
    write(producer, partition, b"next")
    equal("the producer commits another one", producer.end(True), 0)
    equal("a leader that missed both events shows only that one", read(three, partition, b"next"), [b"next"])
    producer.close()


def still_open(nodes):
    one, two, three = nodes
    producer = begin(nodes, "open", 1)
    delete(nodes, "open")
    coordinate_at(nodes, one)
    one.run("topic", "undelete", "open", "--as", "renamed")
    create(nodes, "open", two)
    write(producer, OTHER, b"last")
    equal("a transaction is committed after its topic came back under another name", producer.end(True), 0)
    equal("its record is there", read(three, ("renamed", 0), b"open"), [b"open"])
    producer.close()


def main(nodes):
    devices(nodes)
    first = Producer(nodes, "first", 1)
    say(first.init(LONG_MS) == 0 and whole(nodes, STATE), "the cluster has a coordinator")
    first.close()
    coordinate_at(nodes, nodes[0])
    create(nodes, OTHER[0], nodes[1])
    committed_meanwhile(nodes)
    missed(nodes)
    still_open(nodes)
    equal("the other topic has the rest of each committed transaction", read(nodes[1], OTHER, b"last"),
          [b"meanwhile", b"next", b"open", b"last"])


if __name__ == "__main__":
    Node.configs = ("transaction.state.log.num.partitions=1",)
    run(main, failover=True)
