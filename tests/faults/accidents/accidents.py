#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# The disk holds the disks of six nodes, and a copy of each.
# disk: 3072
# timeout: 1000000
# allow: kbroker.*|EXT4-fs error.*(planted|Detected aborted journal|Journal has aborted)
"""Runs lists of steps, drawn or kept, and shortens those that break a rule. tests/faults/README.rst has the rules."""
import faulthandler
import os
import pathlib
import random

from cluster_nodes import run
from drawing import draw
from rules import Broken
from source import own_hosts
from story import Story
from tap import say
from world import World

STEPS = 16
# Runs that are spent on shortening one list
SHRINK_RUNS = 12
# Simulated seconds after which a list is taken to hang
HANG = 3000


def play(world, steps):
    """Return the steps that were taken, and the rule that they have broken, or None."""
    story = Story(world)
    faulthandler.dump_traceback_later(HANG, exit=True)
    try:
        for line in steps(story) if callable(steps) else steps:
            story.take(line)
        story.conclude()
    except Broken as broken:
        return story, broken
    finally:
        story.end()
    return story, None


def shrink(world, steps, rule):
    """Leave out ever smaller pieces while the same rule breaks. The first step makes the cluster."""
    size, runs = len(steps) // 2, 0
    while size and runs < SHRINK_RUNS:
        at = len(steps) - size
        while at >= 1 and runs < SHRINK_RUNS:
            runs += 1
            story, broken = play(world, steps[:at] + steps[at + size:])
            if broken and broken.rule == rule:
                steps = story.steps
            at = min(at, len(steps)) - size
        size //= 2
    return steps


def judge(world, name, steps):
    story, broken = play(world, steps)
    if broken or os.environ.get("KBROKER_ACCIDENTS_VERBOSE"):
        print("".join(f"# {line}\n" for line in story.told), end="")
    if broken:
        short = story.steps
        if callable(steps) and not os.environ.get("KBROKER_ACCIDENTS_WHOLE"):
            short = shrink(world, short, broken.rule)
        print(f"# {broken}\n# Keep this list in tests/faults/accidents/lists:\n" + "".join(f"#   {line}\n" for line in short), end="")
    say(not broken, f"{name}: {len(story.steps)} steps, {story.load.total()} records")


def main(_):
    with World() as world, own_hosts():
        alarm = os.environ.get("KBROKER_ACCIDENTS_ALARM")
        named = os.environ.get("KBROKER_ACCIDENTS_LISTS", "").splitlines()
        kept = [] if alarm else sorted(pathlib.Path(__file__).parent.glob("lists/*.txt"))
        for path in map(pathlib.Path, named or kept):
            lines = [line.strip() for line in path.read_text(encoding="utf-8").splitlines()]
            judge(world, path.stem, [line for line in lines if line and not line.startswith("#")])
        seed = int(os.environ.get("KBROKER_ACCIDENTS_SEED", 0))
        while alarm:
            judge(world, f"seed {seed}", lambda story, rng=random.Random(seed): draw(story, rng, STEPS))
            seed += 1
            # The guest's kernel caches the lookup of a missing file, but not the listing of a directory.
            if os.listdir(alarm):
                break


run(main, begin=list, failover=True, diverges="each list has compared its own")
