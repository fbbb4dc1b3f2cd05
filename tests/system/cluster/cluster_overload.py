#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: real, because it overloads the processors
# timeout: 900
"""A new cluster on a machine whose processors and disk are overloaded: its first worker gets a job, the coordinators
answer, and no leadership moves back and forth. The times are printed.
"""
import collections
import os
import subprocess
import time

from cluster_busy import PARTITIONS, fencings, leaders, seconds_to_commit
from cluster_nodes import ROOT, Producer, check_readback, run
from queue_lib import Worker, put
from tap import say
from waits import wait_for

SECONDS = 40
SPINNERS = 8 * os.cpu_count()
WRITERS = 2


def overload():
    commands = ["while :; do :; done"] * SPINNERS + \
        [f"while :; do dd if=/dev/zero of={ROOT}/load{number} bs=1M count=32 conv=fsync status=none; done" for number in range(WRITERS)]
    return [subprocess.Popen(("sh", "-c", command)) for command in commands]


def first_job(node):
    began = time.monotonic()
    with Worker("t", "first", dev=f"/dev/{node.name}") as worker:
        worker.jobs(seconds=120)
    return time.monotonic() - began


def measure(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    wait_for(lambda: all(os.path.exists(f"/dev/{node.name}/t/{PARTITIONS - 1}") for node in nodes))
    put("t", b"job", partition=PARTITIONS - 1, dev=f"/dev/{nodes[0].name}")
    took = first_job(nodes[1])
    say(took < 60, f"the first worker gets its job (after {took:.1f} s)")

    producer = Producer(nodes, "t", 0)
    producer.start()
    known, moves, waits = leaders(nodes[0]), collections.Counter(), []
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        waits.append(seconds_to_commit(nodes[len(waits) % len(nodes)]))
        now = leaders(nodes[0])
        moves.update(place for place in now if place in known and now[place] != known[place])
        known |= now
    producer.stop()
    print(f"# in {SECONDS} s: {fencings(nodes)} brokers fenced, {sum(moves.values())} leaderships moved; commits of three groups "
          f"took at most {max(waits):.1f} s, and one of {len(producer.acked)} records {max(producer.gaps)[0]:.1f} s", flush=True)
    say(max(waits) < 60, "the coordinators answer")
    say(max(moves.values(), default=0) < len(nodes), "no leadership moves back and forth")
    return producer


def main(nodes):
    load = overload()
    try:
        producer = measure(nodes)
    finally:
        for process in load:
            process.kill()
            process.wait()
    say(check_readback(nodes[0], producer), "all acknowledged records are there")


run(main, failover=True)
