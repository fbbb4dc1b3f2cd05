#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""An idle cluster is quiet: however many partitions a broker follows at another one, it sends no
more than two requests a second there. A daemon that is not the controller wakes only for messages.
"""
import re
import time
from pathlib import Path

from clock_lib import simulated
from cluster_nodes import run, whole
from tap import say
from waits import comes_true

PARTITIONS = 60
SECONDS = 20 if simulated() else 8
# Each second brings 20 of Raft's heartbeats, 10 responses to the broker's, and a few reports.
WAKE_UPS_MAX = 40


def fetches(nodes):
    """{(follower, leader): (partitions, requests until now)}"""
    told = {}
    for node in nodes:
        lines = [line.split("\t") for line in node.run("peer", "list").splitlines()]
        peer, followed, count = (lines[0].index(name) for name in ("ID", "FOLLOWED", "FETCHES"))
        for words in lines[1:]:
            told[(node.id, int(words[peer]))] = (int(words[followed]), int(words[count]))
    return told


def asked(nodes, seconds):
    """How often each follower asked each leader, and in how many seconds"""
    begin, before = time.monotonic(), fetches(nodes)
    time.sleep(seconds)
    after = fetches(nodes)
    took = time.monotonic() - begin
    return {pair: after[pair][1] - before[pair][1] for pair in after if after[pair][0]}, took


def sleeps(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.MULTILINE)[1])


def wake_ups(nodes):
    """How often a second each daemon's main thread wakes, in rising order"""
    begin, before = time.monotonic(), [sleeps(node) for node in nodes]
    time.sleep(SECONDS)
    counts = [sleeps(node) - count for node, count in zip(nodes, before)]
    return sorted(round(count / (time.monotonic() - begin)) for count in counts)


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3", "--partitions", str(PARTITIONS))
    say(all(whole(nodes, "t", number) for number in range(PARTITIONS)), "many partitions")
    say(sum(followed for followed, _ in fetches(nodes).values()) == 2 * PARTITIONS, "are followed by two brokers each")

    def settled():
        counts, took = asked(nodes, 1)
        return all(count <= 2 * took + 2 for count in counts.values())
    say(comes_true(settled), "it comes to rest")
    told = []

    def quiet():
        counts, took = asked(nodes, SECONDS)
        told[:] = [sorted(counts.values()), took]
        # One may begin and one end within the time.
        return len(counts) > 1 and all(count <= 2 * took + 2 for count in counts.values())
    # the machine may have been busy with something else, once
    good = quiet() or quiet() or quiet()
    say(good, f"no more than two requests a second: {told[0]} in {told[1]:.1f} s")
    say(all(told[0]), "but some")

    for _ in range(3):
        rates = wake_ups(nodes)
        if rates[1] <= WAKE_UPS_MAX:
            break
    say(rates[1] <= WAKE_UPS_MAX, f"two daemons wake only for messages: {rates} times a second")


run(main, failover=True)
