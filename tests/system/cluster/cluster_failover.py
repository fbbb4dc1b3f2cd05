#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 600
"""How long a partition with three replicas accepts no records when its leader dies together with
its daemon, and when it is stopped. The times are printed. They are compared with limits where they
mean something (tests/run times).
"""
import os
import random
import statistics
import struct
import time

from cluster_nodes import PORT, Node, Producer, leader_of, run, timed, whole
from device_lib import batch
from listener_client import Connection
from tap import say

DEATHS = int(os.environ.get("KBROKER_FAILOVER_ROUNDS", "20"))
STOPS = 10


def first_write(nodes, began):
    """Seconds until one of these nodes acknowledges a record, by a client that tries all the time"""
    while time.monotonic() - began < 60:
        leader = leader_of(nodes, "t", 0)
        for node in nodes:
            if node.id != leader:
                continue
            try:
                conn = Connection((node.address, PORT))
                conn.socket.settimeout(1)
                error, _, _ = conn.produce("t", 0, batch((b"probe",)), timeout_ms=1000)
                conn.close()
                if not error:
                    return time.monotonic() - began
            except (OSError, EOFError, ValueError, struct.error):
                pass
        time.sleep(0.005)
    return 60.0


def figures(name, times, median, worst):
    """Print them; are they as short as that, if it can be told?"""
    times = sorted(times)
    print(f"# {name}: median {statistics.median(times):.3f} s, worst {times[-1]:.3f} s of {len(times)}: " +
          " ".join(f"{value:.3f}" for value in times), flush=True)
    return times[-1] < 60 and (not timed() or (statistics.median(times) <= median and times[-1] <= worst))


def leader(nodes):
    """Who leads, at any moment of its heartbeats"""
    time.sleep(random.uniform(0, 0.1))
    number = leader_of(nodes, "t", 0)
    return next(node for node in nodes if node.id == number)


def death(nodes):
    dead = leader(nodes)
    rest = [node for node in nodes if node is not dead]
    began = time.monotonic()
    dead.link("down")
    dead.kill_daemon()
    took = first_write(rest, began)
    dead.link("up")
    dead.start_daemon()
    return took


def stop(nodes):
    """The longest time for which a producer waited that asks again every 10 ms"""
    stopped = leader(nodes)
    producer = Producer(nodes, "t", 0)
    producer.eager = True
    producer.start()
    producer.writes()
    began = time.monotonic()
    stopped.stop_broker()
    producer.writes()
    producer.stop()
    stopped.start_broker()
    return max(gap for gap, at in producer.gaps if at > began)


def rounds(nodes, what, count):
    """What each round took, from a whole partition to a whole partition"""
    times = []
    for _ in range(count):
        times.append(what(nodes))
        whole(nodes, "t")
    return times


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    say(whole(nodes, "t"), "three replicas are in sync")
    say(figures("leader killed to the first acknowledged write", rounds(nodes, death, DEATHS), 1, 2),
        "a leader that dies is followed in time")
    say(figures("longest gap of a producer over a controlled stop", rounds(nodes, stop, STOPS), 0.1, 0.1),
        "a stop moves leaderships first")


# what takes how long is what a user has
Node.patient = False
run(main, failover=True)
