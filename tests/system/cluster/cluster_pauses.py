#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 1200
"""A node that pauses for two seconds again and again loses its leaderships, and does not get them back in between.
The coordinators answer during each pause. The times are printed, and compared where they mean something.
"""
import signal
import statistics
import time

from cluster_busy import PARTITIONS, leaders, seconds_to_commit
from cluster_nodes import run, timed, whole
from tap import equal, say

PAUSE = 2
# Longer than the 30 seconds after which a broker is preferred again
REST = 40
# So many pauses last longer than the five minutes between two elections of preferred leaders.
PAUSES = 10


def pause(victim, other):
    """Return how long the coordinators have not answered."""
    began = time.monotonic()
    victim.process.send_signal(signal.SIGSTOP)
    victim.link("down")
    took = seconds_to_commit(other)
    time.sleep(max(0, began + PAUSE - time.monotonic()))
    victim.link("up")
    victim.process.send_signal(signal.SIGCONT)
    return took


def keep_pausing(nodes, victim, role):
    other = next(node for node in nodes if node is not victim)
    known, moves, waits = leaders(other), [], []
    say(victim.id in known.values(), f"the {role} leads partitions")
    for _ in range(PAUSES):
        waits.append(pause(victim, other))
        moves.append(0)
        for seconds in (0, REST):
            time.sleep(seconds)
            before, known = known, leaders(other)
            moves[-1] += sum(known.get(place) != before[place] for place in before)
    print(f"# {role}: leaderships that moved at each pause: {moves}; seconds until the coordinators answered: "
          f"median {statistics.median(waits):.2f}, worst {max(waits):.2f}", flush=True)
    say(moves[0], "the first pause moves them")
    equal("further pauses move none", moves[1:], [0] * (PAUSES - 1))
    say(max(waits) < (PAUSE if timed() else 60), "the coordinators answer before a pause has ended")
    say(all(whole(nodes, "t", number) for number in range(PARTITIONS)), "the node is in sync again")


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    say(seconds_to_commit(nodes[0]) < 60 and whole(nodes, "t"), "the groups have coordinators")
    keep_pausing(nodes, nodes[2], "follower")
    keep_pausing(nodes, nodes[0], "controller")


run(main, failover=True)
