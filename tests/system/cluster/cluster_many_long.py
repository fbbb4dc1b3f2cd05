#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 900
"""A topic with a thousand partitions on three brokers: it is created, gets new leaders when a
broker stops and when one dies, is in sync again each time, and is deleted. The time until the
partitions of the dead broker have new leaders is limited on machines that are not emulated. Where
computing takes long, there are fewer of them.
"""
import struct
import time

from clock_lib import at_most
from cluster_nodes import Node, metadata, run, timed
from tap import equal, say
from waits import comes_true

PARTITIONS = 1000 if timed() else 200


def told(nodes):
    """(leader, [isr]) of each partition, as all of these nodes tell it, or nothing"""
    found = []
    for node in nodes:
        try:
            found.append([(leader, sorted(isr)) for _, (leader, isr) in sorted(metadata(node, ["many"]).items())])
        except (OSError, EOFError, struct.error):
            return []
    return found[0] if len(found[0]) == PARTITIONS and all(one == found[0] for one in found) else []


def led(nodes, *by):
    now = told(nodes)
    return bool(now) and all(leader in by for leader, _ in now)


def whole(nodes):
    now = told(nodes)
    return bool(now) and all(isr == [1, 2, 3] for _, isr in now)


def soon(condition, name, seconds=200):
    """It comes to be so, and within that time where times mean something."""
    begin = time.monotonic()
    good = comes_true(condition, 200)
    took = time.monotonic() - begin
    say(good and (took <= at_most(seconds) or not timed()), name)
    print(f"#   after {took:.1f} s", flush=True)


def main(nodes):
    one, two, three = nodes
    for node in nodes:
        # the machine is emulated, and its disk is slow
        node.run("broker", "alter", "--config", "request.timeout.ms=200000")
    two.run("topic", "create", "many", "--replication-factor", "3", "--partitions", str(PARTITIONS))
    soon(lambda: led(nodes, 1, 2, 3) and whole(nodes), f"{PARTITIONS} partitions are led, and in sync")

    equal("a broker stops cleanly", three.stop_broker().returncode, 0)
    soon(lambda: led((one, two), 1, 2), "others lead what it led")
    three.start_broker()
    soon(lambda: whole(nodes), "it comes back into all sets")

    two.link("down")
    two.kill_daemon()
    soon(lambda: led((one, three), 1, 3), "another one dies, and others lead what it led", 2)
    two.link("up")
    two.start_daemon()
    soon(lambda: whole(nodes), "it comes back into all sets, too")

    one.run("topic", "delete", "many")
    soon(lambda: all("many" not in node.run("topic", "list") for node in nodes), "the topic is deleted everywhere")
    equal("no broker complains", [line for node in nodes for line in node.refusals()], [])


# what takes how long is what a user has
Node.patient = False
run(main, failover=True)
