#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A history loses no record when its ledger, its place or its log has an accident."""
import os
import pathlib
import shutil
import signal
import subprocess
import time

from backup_lib import PLACE, as_json, call, ends_with, flip, fresh_broker
from device_lib import DIR, kbroker, run, topic
from history_lib import YEAR, Place, add, numbered, trim
from hold_lib import GROUPS, OFTEN, SHORT, age, checked, starts
from tap import equal
from waits import wait_for

DAY = 86400


def replace(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target)


def older_ledger(name, backup_first):
    """Since the copy, objects were merged, and a topic has come and gone."""
    place = Place(name)
    state, copy = f"{place.path}/_history/state", f"{PLACE}/ledger"
    topic(name)
    for number in range(11):
        add(name, [f"r{number}"])
        place.save("--keep-history", "365d" if number > 2 else "30d")
        if number == 2:
            replace(state, copy)
    topic("brief")
    add("brief", ["gone"])
    kbroker("backup", place.path, "--topic", "brief")
    kbroker("topic", "delete", "--now", "brief")
    add(name, numbered(11, 14))
    place.save()
    trim(name, 12)
    place.save()
    place.prune("--backup", "12")
    replace(copy, state)
    if backup_first:
        place.save()
    ends_with(f"{name}: a prune notices an older ledger", 0, ("backup", "prune", place.path),
              "did not list")
    place.save()
    place.prune()
    place.reads("and takes the newer records back", numbered(0, 14))
    ends_with("so that the history is whole", 0, ("backup", "verify", place.path))
    listed = as_json("backup", "list", place.path, "--history")
    last = listed["extents"][-1]
    equal("also those of a topic that it never knew",
          call("consume", last["topic"], "--history", place.path, "--backup",
               str(last["last_backup"])).stdout, "gone\n")
    equal("the newer span holds", listed["keep_ms"], 365 * DAY * 1000)


def jump(days):
    time.clock_settime(time.CLOCK_REALTIME, time.time() + days * DAY)


def full_place():
    place = Place("full")
    os.mkdir(place.path)
    subprocess.run(("mount", "-t", "tmpfs", "-o", "size=1m", "none", place.path), check=True)
    try:
        topic("full")
        add("full", ["x" * 50000])
        place.save(*YEAR)
        kbroker("topic", "delete", "--now", "full")
        topic("full")
        add("full", ["new"])
        jump(2)
        place.save()
        place.prune()
        subprocess.run(("cp", "/dev/zero", place.path), capture_output=True, check=False)
        ends_with("a history is shortened on a full place", 0,
                  ("backup", "prune", place.path, "--keep-history", "1d"), "now kept for")
        place.prune()
        equal("and has only the newer topic", (place.extents(), len(place.files())), ([(0, 1)], 1))
    finally:
        jump(-2)
        subprocess.run(("umount", place.path), check=True)


def segment(name, offset=0):
    return f"{DIR}/{name}-0/{offset:020}.log"


def repaired():
    places = holed, unsaved, wiped = Place("holed"), Place("unsaved"), Place("wiped")
    for place in places:
        topic(place.name)
    unsaved.save(*YEAR)
    for place in places:
        add(place.name, numbered(0, 3))
    holed.save(*YEAR)
    wiped.save(*YEAR)
    kbroker("broker", "stop")
    flip(segment("holed"))
    flip(segment("unsaved"))
    shutil.rmtree(f"{DIR}/wiped-0")
    kbroker("repair", "--dir", DIR, "--yes")
    kbroker("broker", "start", "--dir", DIR)
    unsaved.reads("a record that a repair has given up is a gap", [], error="offsets 0 to 0")
    for place in holed, wiped:
        place.reads(f"{place.name}: unless the history has it", numbered(0, 3))
        add(place.name, ["r3"])
        place.save("--full")
        trim(place.name, 4)
        place.prune()
        place.reads("where a copy of the repaired log does not replace it", numbered(0, 4))


def restart(source, target):
    kbroker("broker", "stop")
    replace(source, target)
    kbroker("broker", "start", "--dir", DIR, "--config", OFTEN)


def stays(title):
    checked("witness", group="g")
    equal(title, starts("held"), [0])


def holds():
    place, trace = Place("held"), pathlib.Path(PLACE, "trace")
    fresh_broker(OFTEN)
    topic("held", 1, *SHORT, f"{GROUPS}=__backup:far")
    topic("witness", 1, *SHORT, f"{GROUPS}=g")
    place.save(*YEAR, "--hold", "far")
    ends_with("a mistyped hold does not replace it", 1, place.backup(*YEAR, "--hold", "Far"),
              "already has the hold far")
    restart(DIR, f"{PLACE}/broker")
    age("held", 2, 2)
    replace(place.path, f"{PLACE}/copy")
    ends_with("a copy of a place is recognized", 0, ("backup", f"{PLACE}/copy"), "moved or copied")
    stays("and releases nothing")
    trace.touch()
    # The backup stops when it links its object into the history.
    with subprocess.Popen(("strace", "-Df", "-o", trace, "-e", "trace=linkat", "-e",
                           "inject=linkat:signal=STOP", "kbroker",
                           *place.backup("--quiet"))) as backup:
        wait_for(lambda: b"stopped by" in trace.read_bytes())
        restart(f"{PLACE}/broker", DIR)
        age("held", 3, 3)
        backup.send_signal(signal.SIGCONT)
    equal("a backup outlasts the loss of the records that it has read", backup.returncode, 0)
    stays("and does not release the new ones at their offsets")


def verifies():
    place = Place("alone")
    topic("alone")
    add("alone", ["r0"])
    place.save(*YEAR)
    kbroker("backup", "prune", place.path, "--backup", "1")
    ends_with("a history without backups is verified", 0, ("backup", "verify", place.path),
              "history: whole, 1 object")
    trim("alone", 1)
    for number in range(1, 4):
        add("alone", [f"r{number}"])
        place.save()
    trim("alone", 4)
    for path in place.files():
        flip(path)
    said = ""
    for _ in range(3):
        add("alone", numbered(0, 12))
        place.save()
        said += call("backup", "verify", place.path, "--share", "33%").stderr
        place.forget_damage()
    equal("the shares of a growing history have each object once",
          [said.count(f"history lacks offsets {n} to {n} ") for n in range(4)], [1] * 4)
    shutil.rmtree(f"{place.path}/_history")
    for verb in ("verify",), ("prune",), ():
        ends_with(f"{' '.join(('backup', *verb))} misses a history that is gone", 1,
                  ("backup", *verb, place.path), "missing or empty")
    place.prune("--keep-history", "none")
    ends_with("until that is accepted", 0, place.backup())


def main():
    older_ledger("pruned", False)
    older_ledger("saved", True)
    full_place()
    verifies()
    repaired()
    holds()
    shutil.rmtree(PLACE)


run(main)
