#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A restored topic has its original's history, also in partitions that were restored empty."""
import shutil

from backup_lib import PLACE, call
from device_lib import kbroker, run, topic
from history_lib import YEAR, Place, add, numbered, trim
from tap import equal


def emptied(name, partitions):
    place = Place(name)
    topic(name, partitions)
    for partition in range(partitions):
        add(name, numbered(0, 3), partition)
    place.save(*YEAR)
    trim(name, 3)
    place.save()
    return place


def restore(place, *options):
    kbroker("topic", "delete", "--now", place.name)
    kbroker("restore", place.path, place.name, *options)


def without_note():
    """Version 0.5.0 leaves no note, and neither does a restore from a read-only place."""
    place = emptied("two", 2)
    restore(place)
    shutil.rmtree(f"{place.path}/_history/restores", ignore_errors=True)
    add("two", ["r3"])
    for when in "before", "after":
        done = call(*place.consume("--exit"))
        equal(f"another partition shows the original {when} a backup",
              (done.returncode, done.stderr, sorted(done.stdout.split())),
              (0, "", sorted(numbered(0, 4) + numbered(0, 3))))
        place.save()


def quiet():
    place = emptied("quiet", 1)
    for count in 1, 2:
        restore(place)
        place.reads(f"an empty topic has its history after restore {count}", numbered(0, 3))
        place.save()
    add("quiet", ["r3"])
    place.save()
    trim("quiet", 4)
    place.prune()
    place.reads("and continues it", numbered(0, 4))


def older_backup():
    place = emptied("older", 1)
    add("older", numbered(3, 6, "undone"))
    place.save()
    restore(place, "--backup", "2")
    add("older", ["r3"])
    place.reads("the original's later records are left out", numbered(0, 4))
    trim("older", 4)
    place.reads("and fill no gap", numbered(0, 3), error="offsets 3 to 3")


def main():
    without_note()
    quiet()
    older_backup()
    shutil.rmtree(PLACE)


run(main)
