#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A history's losses fail the backup that finds them, and show until they are acknowledged."""
import os
import shutil

from backup_lib import PLACE, as_json, call, ends_with
from device_lib import kbroker, run, topic
from history_lib import YEAR, Place, add, notices, numbered, trim
from hold_lib import GROUPS
from tap import equal


def shown(title, place, offsets, wanted):
    verified, listed = (call("backup", verb, place.path) for verb in ("verify", "list"))
    equal(title, (verified.returncode, offsets in verified.stderr, offsets in listed.stderr,
                  place.path in notices()), (wanted,) * 4)


def gaps():
    place = Place("held")
    backup = "backup", place.path
    topic("held", 1, f"{GROUPS}=__backup:far")
    topic("free")
    for name in "held", "free":
        add(name, numbered(0, 3))
    trim("held", 1)
    ends_with("a first backup says where it begins", 0, (*backup, *YEAR, "--hold", "far"),
              "begins at offset 1")
    for name, status in ("free", 0), ("held", 1):
        add(name, numbered(3, 6))
        trim(name, 5)
        ends_with(f"a gap in a {name} topic", status, backup, f"offsets 3 to 4 of {name}")
    place.reads("the later records are saved", ["r5"], "--backup", "3", "--offset", "5")
    ends_with("the next backup only warns", 0, backup, "has lost offsets 3 to 4")
    place.prune()
    shown("the gap stays visible", place, "offsets 3 to 4", True)
    ends_with("it is acknowledged", 0, ("backup", "acknowledge", place.path), "offsets 3 to 4")
    kbroker(*backup)
    shown("and is no longer an error", place, "offsets 3 to 4", False)
    ends_with("but is still listed", 0, ("backup", "list", place.path, "--history"),
              "offsets 3 to 4 of held partition 0 (acknowledged)")

    place.name = "young"
    topic("young", 1, f"{GROUPS}=__backup:far")
    add("young", numbered(0, 3))
    trim("young", 2)
    ends_with("a new topic has lost its first records", 1, backup, "offsets 0 to 1 of young")
    place.reads("a reader is told", [], error="offsets 0 to 1")
    shown("an earlier acknowledgement does not cover that", place, "offsets 0 to 1", True)
    place.prune("--keep-history", "none")
    shown("the losses go with the history", place, "offsets 0 to 1", False)


def objects():
    place = Place("t")
    topic("t")
    for number in range(3):
        add("t", [f"r{number}"])
        trim("t", number)
        place.save(*YEAR)
    place.prune()
    first, second, _ = place.files()
    os.rename(first, f"{PLACE}/aside")
    os.unlink(second)
    call("backup", "verify", place.path)
    ends_with("a backup cannot replace lost objects", 1, place.backup(), "offsets 0 to 1")
    shown("their loss stays visible", place, "offsets 0 to 1", True)
    ends_with("it fails only one backup", 0, place.backup())
    os.rename(f"{PLACE}/aside", first)
    place.acknowledge()
    equal("an object that is put back is no loss",
          [(each["topic"], each["start"], each["end"], each["acknowledged"])
           for each in as_json("backup", "list", place.path, "--history")["losses"]],
          [("t", 1, 2, True)])
    shown("the other is acknowledged", place, "offsets 1 to 1", False)
    place.reads("but no reader skips it", ["r0"], error="offsets 1 to 1")


def regrouped():
    place = Place("full")
    topic("full")
    for number in range(3):
        add("full", numbered(2 * number, 2 * number + 2))
        place.save(*YEAR)
    for path in place.files()[:2]:
        os.unlink(path)
        os.unlink(path.replace("/_history", ""))
    trim("full", 1)
    place.save("--full")
    call("backup", "verify", place.path)
    ends_with("only an object with deleted records stays lost", 1, place.backup(), "offsets 0 to 1")
    ends_with("a backup with its other records is named", 0, ("backup", "acknowledge", place.path),
              "backup 5-", "last copy")
    trim("full", 6)
    place.reads("the other is rebuilt from a full backup", numbered(2, 6), "--offset", "2")


def added_later():
    place = Place("plain")
    backup = "backup", place.path, "--topic", "plain*"
    topic("plain")
    for end in 2, 4, 6:
        kbroker(*backup)
        add("plain", numbered(end - 2, end))
        trim("plain", end - 1)
    kbroker("topic", "alter", "plain", "--config", f"{GROUPS}=__backup:late")
    ends_with("gaps from before the hold are no losses", 0, (*backup, *YEAR, "--hold", "late"))
    ends_with("nor for the next backup", 0, backup)

    topic("plain2", 1, f"{GROUPS}=__backup:late")
    add("plain2", numbered(0, 3))
    trim("plain2", 2)
    shutil.copytree(f"{place.path}/_history", f"{PLACE}/before")
    call(*backup)
    shutil.rmtree(f"{place.path}/_history")
    os.rename(f"{PLACE}/before", f"{place.path}/_history")
    ends_with("a backup that left only its manifest hides no gap", 1, backup,
              "has lost offsets 0 to 1 of plain2")


def deleted():
    place, delete = Place("d"), ("topic", "delete", "d")
    topic("d", 1, f"{GROUPS}=__backup:d,readers")
    add("d", numbered(0, 3))
    place.save(*YEAR, "--hold", "d")
    add("d", numbered(3, 8))
    cut = "partition", "delete-records", "d", "--offset"
    equal("saved records are deleted without a warning", call(*cut, "3").stderr, "")
    ends_with("unsaved ones with one", 0, (*cut, "5"), "__backup:d had not saved up to 2 ")
    ends_with("so is their topic", 0, delete, "up to 3 ", "kbroker topic undelete d")
    topic("d", 1, f"{GROUPS}=__mirror:hub")
    ends_with("the next backup warns too", 0, place.backup(), "held topic d was deleted")
    equal("but only once", "deleted" in place.save(), False)
    add("d", numbered(0, 4))
    ends_with("a mirror without a position has saved nothing", 0, (*delete, "--now"),
              "__mirror:hub had not saved up to 4 ", "cannot be restored")


def emptied():
    place, both = Place("e"), (*YEAR, "--hold", "e")
    topic("e", 1, f"{GROUPS}=__backup:e")
    add("e", ["r0"])
    place.save(*both)
    shutil.rmtree(place.path)
    ends_with("a backup misses the history of an emptied place", 1, place.backup(),
              " ".join(both), "group delete __backup:e")
    ends_with("the next one warns", 0, place.backup(), "has lost its history")
    shown("that loss stays visible", place, "has lost", True)
    place.acknowledge()
    place.save()
    shown("until it is acknowledged", place, "has lost", False)
    kbroker("group", "delete", "__backup:e")
    ends_with("the advice begins a new history", 0, place.backup(*both))
    shutil.rmtree(place.path)
    ends_with("a backup that begins one reports the loss too", 1, place.backup(*YEAR), "earlier history is lost")
    shown("and does not hide it", place, "has lost", True)
    shutil.rmtree(place.path)
    place.save("--new-place")
    shown("--new-place accepts it", place, "has lost", False)


def main():
    gaps()
    objects()
    regrouped()
    added_later()
    deleted()
    emptied()
    shutil.rmtree(PLACE)


run(main)
