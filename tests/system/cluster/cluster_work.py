#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The commands "work" and "group redrive" at each node, also at those without a replica of the jobs or their dead letters."""
import json
import signal
import subprocess
import time

from cluster_nodes import Node, run, whole
from cluster_queues import OFFSETS, place
from queue_lib import outcome, put
from queue_view_lib import described
from tap import equal, say
from waits import comes_true, wait_for

IDLE = 2
Node.configs = ("offsets.topic.num.partitions=1",)


def redriven(node, *options):
    return json.loads(node.run("group", "redrive", "g", "--json", *options))[0]["redriven"]


def work(node, script):
    return node.run("work", "t", "--group", "g", "-j", "2", "--count", "2", "sh", "-c", script)


def idle_at_failover(nodes):
    """A job arrives just before its leader, which is also the coordinator, is cut off. The worker's --idle passes meanwhile."""
    one, two, three = nodes
    one.run("topic", "create", "f", "--replication-factor", "3")
    words = ("work", "f", "--group", "f", "--idle", f"{IDLE}s", "sh", "-c", "cat; echo")
    place(nodes, "f", one, two, three)
    three.run(*words)
    for attempt in range(1, 4):
        place(nodes, "f", one, two, three)
        place(nodes, OFFSETS, one, two, three)
        put("f", b"first", dev=f"/dev/{one.name}")
        began = time.monotonic()
        with subprocess.Popen(("kbroker", "--netns", three.net, "--broker", three.name, "--quiet", *words),
                              stdout=subprocess.PIPE, text=True) as worker:
            worker.stdout.readline()
            wait_for(lambda: not described("f", three.run)["queue"]["working"])
            worker.send_signal(signal.SIGSTOP)
            skip = "" if time.monotonic() < began + IDLE else " # SKIP the machine was too slow to stop the worker in time"
            put("f", b"second", dev=f"/dev/{one.name}")
            time.sleep(IDLE)
            one.link("down")
            worker.send_signal(signal.SIGCONT)
            done = worker.communicate()[0].split()
        say(skip or "second" in done or worker.returncode == 1, f"--idle does not end with 0 while a job waits, in failover {attempt}{skip}")
        one.link("up")
        whole(nodes, "f")
        whole(nodes, OFFSETS)
        three.run(*words)


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "1", "--partitions", "1")
    for node, other in zip(nodes, nodes[1:] + nodes[:1]):
        wait_for(lambda: not outcome(lambda: put("t", b"a%d" % node.id, b"b%d" % node.id, dev=f"/dev/{node.name}")))
        equal(f"a worker at node {node.id} rejects two jobs", work(node, "exit 65").count("is rejected"), 2)
        say(comes_true(lambda: redriven(node, "--dry-run") == 2), "the node finds their letters")
        equal("it redrives them, and another node does not repeat that", (redriven(node), redriven(other)), (2, 0))
        equal("the jobs begin anew", sorted(work(node, 'echo "$(cat):$KBROKER_ATTEMPT"').split()), [f"a{node.id}:1", f"b{node.id}:1"])
    idle_at_failover(nodes)


run(main, failover=True)
