#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""An idempotent producer outlives a rebuild of its broker or cluster. No new producer gets its id, so its next
record is stored, and not taken for a repeat.
"""
import os
import shutil

from adopt_lib import Machine
import cluster_nodes
from cluster_nodes import PORT, ROOT, Node
from device_lib import batch
from listener_client import Connection
from tap import equal, say
from waits import comes_true, wait_for

PLACE, COPY = f"{ROOT}/backups", f"{ROOT}/copy"


class Rebuilt(Node):
    """A node that has a daemon only at times"""

    def daemon_log(self):
        return super().daemon_log() if os.path.exists(self.daemon_dir) else ""


class Producer:
    def __init__(self, node):
        self.node, self.sequence = node, 0
        self.id = self.ask(lambda conn: conn.producer_id())[1]

    def ask(self, request):
        """A broker that has just started may refuse the first attempts."""
        answer = []

        def accepted():
            conn = Connection((self.node.address, PORT))
            answer[:] = request(conn)
            conn.close()
            return not answer[0]
        if not comes_true(accepted):
            raise RuntimeError(f"error {answer[0]}")
        return answer

    def send(self, *values):
        for value in values:
            data = batch((value.encode(),), producer=(self.id, 0, self.sequence))
            self.ask(lambda conn, data=data: conn.produce("t", 0, data))
            self.sequence += 1


def lose(node):
    node.kill_daemon()
    node.stop_broker("--now")
    for path in node.dir, node.daemon_dir:
        shutil.rmtree(path, ignore_errors=True)


def start_alone(node):
    node.start_broker()


def start_cluster(node):
    """Each of these clusters has the same cluster id."""
    node.start_broker()
    node.configure()
    node.start_daemon()
    wait_for(lambda: "state\tactive" in node.run("cluster", "show"))


def start_adopted(node):
    node.start_broker()
    node.run("topic", "create", "earlier", "--partitions", "1")
    alone = Producer(node).id
    equal("a cluster adopts the broker", node.set_up("init", "--no-sasl")[0], 0)
    say(Producer(node).id > alone, "its ids are above those of the broker")


def outlives(name, node, old, before):
    new = Producer(node)
    new.send("new-1", "new-2")
    old.send("old-2")
    equal(f"{name}: the old producer's next record is stored", node.run("consume", "t", "--from-beginning", "--exit").split(),
          before + ["new-1", "new-2", "old-2"])
    say(0 < new.id != old.id, f"{name}: the new producer has another id")
    lose(node)


def restored(name, node, start):
    start(node)
    node.run("topic", "create", "t", "--partitions", "1")
    old = Producer(node)
    old.send("old-1")
    shutil.rmtree(PLACE, ignore_errors=True)
    node.run("backup", PLACE, "--topic", "t")
    lose(node)
    start(node)
    node.run("restore", PLACE, "t")
    outlives(name, node, old, ["old-1"])


def copied(node):
    """The copy is older than the producer."""
    node.start_broker()
    node.run("topic", "create", "t", "--partitions", "1")
    node.stop_broker()
    shutil.copytree(node.dir, COPY)
    node.start_broker()
    old = Producer(node)
    old.send("old-1")
    lose(node)
    os.rename(COPY, node.dir)
    node.start_broker()
    outlives("a copy of the directory", node, old, [])


def main(nodes):
    node, machine = nodes
    restored("a standalone broker", node, start_alone)
    copied(node)
    restored("a cluster", node, start_cluster)
    restored("a cluster that has adopted a broker", machine, start_adopted)


cluster_nodes.run(main, lambda: [Rebuilt(1), Machine(2)], failover=True)
