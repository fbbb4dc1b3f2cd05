#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A node that has gone on from an old copy serves nobody, and all nodes say why."""
import os
import shutil
import subprocess

from cluster_nodes import Node, cluster, leader_of, readback, run
from cluster_tls_lib import cluster_command, refused
from device_lib import kbroker
from tap import equal, say
from waits import comes_true, wait_for

CAUSE = "has diverged from"


def stop(node):
    node.stop_broker("--now")
    node.kill_daemon()


def start(node):
    node.start_broker()
    node.start_daemon()


def write(node, line):
    with open(f"/dev/{node.name}/t/0", "w", encoding="ascii") as device:
        device.write(f"{line}\n")


def consumer(node, *options):
    return subprocess.Popen(("kbroker", "--netns", node.net, "--broker", node.name, "consume", "t",
                             "--from-beginning", *options),
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def fails(process):
    printed, said = process.communicate(timeout=60)
    return process.returncode and not printed and CAUSE in said


def diverge(nodes):
    one = nodes[0]
    one.run("topic", "create", "t", "--partitions", "1")
    stop(one)
    for path in (one.dir, one.daemon_dir):
        shutil.copytree(path, f"{path}.old", ignore=shutil.ignore_patterns("socket"))
    start(one)
    for node in map(Node, (2, 3)):
        nodes.append(node)
        node.start_broker()
        node.configure(one)
        node.start_daemon()
    wait_for(lambda: one.alive() == {1, 2, 3} and
             sum("voter" in words for words in one.status().values()) == 3)
    one.run("topic", "alter", "t", "--replication-factor", "3", "--daemon-dir", one.daemon_dir)
    write(one, "ours")
    stop(one)
    one.link("down")
    for path in (one.dir, one.daemon_dir):
        shutil.rmtree(path)
        os.rename(f"{path}.old", path)
    start(one)
    write(one, "astray")


def main(nodes):
    diverge(nodes)
    one, two, _ = nodes
    waiting = consumer(one)
    equal("the restored node has gone on alone", waiting.stdout.readline(), "astray\n")
    one.link("up")
    wait_for(lambda: os.path.exists(f"{one.daemon_dir}/diverged"))
    say(fails(waiting), "N10a: a reader that waits there fails, and names the cause")
    say(fails(consumer(one, "--exit")), "N10a: so does a new one")
    equal("Kafka clients get no answer", leader_of([one], "t", 0), None)
    say(refused(one, CAUSE, "status"), "its status names the cause")
    say(comes_true(lambda: refused(two, CAUSE, "status", "--check")), "so does the cluster's")
    say("cluster start" not in cluster_command(two, "status")[1], "which advises no start")
    stop(one)
    start(one)
    wait_for(lambda: "outcast" in one.run("cluster", "show"))
    say(fails(consumer(one, "--exit")), "readers also fail after a restart")
    stop(one)
    say("astray" in kbroker("log", "dump", f"{one.dir}/t-0", "-f", "%s"), "its records are saved")
    one.begin_anew(two)
    say(comes_true(lambda: readback(one, "t", 0) == [(0, "ours")]), "it joins again")
    say(CAUSE not in cluster_command(two, "status")[1], "and the status forgets the cause")


run(main, begin=lambda: cluster(1), failover=True)
