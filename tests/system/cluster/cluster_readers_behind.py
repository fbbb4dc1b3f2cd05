#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Readers that cannot reach a leader do not take what they have for everything."""
import subprocess

from cluster_nodes import run
from cluster_queues import OFFSETS, dev, place
from library_lib import IDLE, SETTINGS, STUCK, Reader
from queue_lib import put, put_jobs
from tap import equal, say
from waits import comes_true

BRIEF = "--config", "delivery.timeout.ms=8000"


def latest(node):
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "consume", "t",
                           "--latest"), capture_output=True, text=True, check=False)
    print("#", done.stderr.splitlines())
    return done.returncode, done.stdout


def main(nodes):
    one, two, three = nodes
    one.run("topic", "create", "t", "--replication-factor", "3", *BRIEF)
    one.run("topic", "create", "far", "--replication-factor", "1", *BRIEF)
    place(nodes, "t", *nodes)
    place(nodes, "far", three)
    put_jobs("t", (b"old", b"k"), dev=dev(one))
    equal("--latest at a follower has what was acknowledged", latest(three), (0, "old\n"))
    put("far", b"a", dev=dev(one))
    readers = [Reader(kind, "far", dev=dev(one)) for kind in SETTINGS]
    place(nodes, OFFSETS, *nodes)
    three.link("down")
    put_jobs("t", (b"new", b"k"), dev=dev(one))
    equal("on a node that is cut off it fails", latest(three), (1, ""))
    for reader in readers:
        state, why = reader.state()
        equal(f"a {reader.kind} without its leader is stuck: {why}", state, STUCK)
    three.link("up")
    equal("they go on when it is back", [each.finish() for each in readers], [b"a"] * 3)
    readers.append(Reader("member", "far", dev=dev(two)))
    say(comes_true(lambda: all(not each.take(0) and each.state()[0] == IDLE for each in readers)),
        "and become idle, also a member that gets no partition")
    for reader in readers:
        reader.call("close")


run(main, failover=True)
