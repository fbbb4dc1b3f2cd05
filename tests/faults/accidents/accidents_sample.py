#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# The disk holds the disks of six nodes, and a copy of each.
# disk: 3072
# timeout: 10000
# allow: kbroker.*|EXT4-fs error.*(planted|Detected aborted journal|Journal has aborted)
"""Replays a few short lists in CI, each with another kind of accident."""
from cluster_nodes import run
from playing import LISTS, replay
from source import own_hosts
from world import World

SAMPLE = ("killed-join", "full-disk", "restored-last-in-sync", "source-emptied-unseen")


def main(_):
    with World() as world, own_hosts():
        for name in SAMPLE:
            replay(world, LISTS / f"{name}.txt")


run(main, begin=list, failover=True, diverges="each list has compared its own")
