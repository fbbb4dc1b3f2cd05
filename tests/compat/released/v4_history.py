#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command of 0.4.0 works in a place that keeps a history, and its prunes take nothing of it."""
import shutil
import subprocess

from backup_lib import PLACE, ends_with, manifests, objects
from device_lib import run, topic
from history_lib import YEAR, Place, add, numbered, trim
from tap import equal
from versions import built


def released(*argv):
    subprocess.run((f"{built('4')}/tools/kbroker", *argv), capture_output=True, check=True)


def grow(first):
    add("t", numbered(first, first + 3))
    trim("t", first)


def main():
    place = Place("t")
    topic("t")
    grow(0)
    released(*place.backup())
    grow(3)
    place.save(*YEAR)
    for first in (6, 9):
        grow(first)
        released(*place.backup())
    place.prune()
    ends_with("a backup that is not in the history stays", 1,
              ("backup", "prune", place.path, "--backup", "3"), "not in the history")
    place.reads("the backups of both versions are read", numbered(0, 12))
    place.save()
    trim("t", 12)
    for options, left in ((("--keep", "1"), 1), (("--backup", "5"), 0)):
        released("backup", "prune", place.path, *options)
        equal(f"the released prune {options[0]} removes backups and their objects",
              (len(manifests(place.path)), len(objects(place.path))), (left, left))
        place.reads("but no record of the history", numbered(0, 12))
    grow(12)
    place.save()
    trim("t", 15)
    place.prune()
    place.reads("and the next backup continues it", numbered(0, 15))
    shutil.rmtree(PLACE)


run(main)
