#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A copy of a node's directories on another machine replaces the node only with --take-over."""
import contextlib
import json
import os
import shutil

from adopt_lib import Machine
from cluster_nodes import readback, run, whole
from cluster_tls_lib import cluster_command, refused
from tap import equal, say
from waits import comes_true, wait_for


def stop(node):
    node.stop_broker()
    node.kill_daemon()


def start(node):
    node.start_broker()
    node.start_daemon()


def copy(node, clone):
    shutil.copytree(node.dir, clone.dir)
    shutil.copytree(node.daemon_dir, clone.daemon_dir, ignore=shutil.ignore_patterns("socket"))
    with open(f"{clone.daemon_dir}/daemon.conf", "a", encoding="ascii") as conf:
        conf.write(f"broker={clone.name}\nbroker.dir={clone.dir}\n")


def warnings(node):
    health = json.loads(cluster_command(node, "status", "--json")[1])["health"]
    return [(found["kind"], found.get("node")) for found in health["warnings"]]


def story(nodes, clone):
    one, _, three = nodes
    one.run("topic", "create", "t", "--replication-factor", "3")
    whole(nodes, "t")
    stop(three)
    copy(three, clone)
    start(three)
    whole(nodes, "t")
    with open(f"/dev/{one.name}/t/0", "w", encoding="ascii") as device:
        device.write("later\n")

    say(refused(clone, "copy of node 3", "address", clone.address), "the copy gets no address")
    say(refused(clone, "COPIES OF A NODE", "status"), "its status says why")
    say(("copy_of_node", 3) in warnings(one), "that of the cluster warns")
    say(refused(clone, "copy of node 3", "address", "--take-over", clone.address),
        "it cannot replace a node that answers")
    stop(three)
    wait_for(lambda: one.alive() == {1, 2})
    say(refused(clone, "--take-over", "address", clone.address), "nor one that has stopped")
    equal("--take-over lets the copy replace it",
          cluster_command(clone, "address", "--take-over", clone.address)[0], 0)
    say(comes_true(lambda: clone.log("t", 0) == one.log("t", 0) and
                   readback(clone, "t", 0) == [(0, "later")]), "it catches up")
    three.start_daemon()
    say(comes_true(lambda: os.path.exists(f"{three.daemon_dir}/duplicate")),
        "now the former machine is the one that stays out")


def main(nodes):
    with contextlib.ExitStack() as undo:
        clone = Machine(4)
        undo.callback(clone.end)
        undo.callback(clone.stop_broker)
        story(nodes, clone)


run(main, failover=True)
