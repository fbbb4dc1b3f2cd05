# SPDX-License-Identifier: GPL-2.0-only
"""Plays a list of steps, and shortens a drawn list that breaks a rule."""
import faulthandler
import os
import pathlib

from rules import Broken
from story import Story
from tap import say

LISTS = pathlib.Path(__file__).parent / "lists"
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
    """Leave out ever smaller pieces while the same rule breaks. Step one makes the cluster."""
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
        print(f"# {broken}\n# Keep this list in tests/faults/accidents/lists:\n" +
              "".join(f"#   {line}\n" for line in short), end="")
    say(not broken, f"{name}: {len(story.steps)} steps, {story.load.total()} records")


def replay(world, path):
    lines = [line.strip() for line in path.read_text(encoding="utf-8").splitlines()]
    judge(world, path.stem, [line for line in lines if line and not line.startswith("#")])
