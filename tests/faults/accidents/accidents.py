#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# The disk holds the disks of six nodes, and a copy of each.
# disk: 3072
# timeout: 1000000
# allow: kbroker.*|EXT4-fs error.*(planted|Detected aborted journal|Journal has aborted)
"""Runs lists of steps, drawn or kept, and shortens those that break a rule. tests/faults/README.rst has the rules."""
import os
import pathlib
import random

from cluster_nodes import run
from drawing import draw
from playing import LISTS, judge, replay
from source import own_hosts
from world import World

STEPS = 16


def main(_):
    with World() as world, own_hosts():
        alarm = os.environ.get("KBROKER_ACCIDENTS_ALARM")
        named = os.environ.get("KBROKER_ACCIDENTS_LISTS", "").splitlines()
        kept = [] if alarm else sorted(LISTS.glob("*.txt"))
        for path in map(pathlib.Path, named or kept):
            replay(world, path)
        seed = int(os.environ.get("KBROKER_ACCIDENTS_SEED", 0))
        while alarm:
            judge(world, f"seed {seed}", lambda story, rng=random.Random(seed): draw(story, rng, STEPS))
            seed += 1
            # The guest's kernel caches the lookup of a missing file, but not the listing of a directory.
            if os.listdir(alarm):
                break


run(main, begin=list, failover=True, diverges="each list has compared its own")
