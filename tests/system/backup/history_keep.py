#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A place's history: retention waits for it, and it outlasts prunes, wrong clocks and damage."""
import os
import pathlib
import shutil
import subprocess
import time

from backup_lib import PLACE, call, ends_with, flip, fresh_broker, objects
from device_lib import kbroker, run, topic
from history_lib import YEAR, Place, add, notices, numbered, trim
from hold_lib import GROUPS, MAX, OFTEN, SHORT, age, checked, options, reaches, starts
from tap import equal, say

DAY = 86400


def hold():
    place, both = Place("held"), (*YEAR, "--hold", "far")
    topic("held", 1, *SHORT, f"{GROUPS}=__backup:far")
    topic("witness", 1, *SHORT, f"{GROUPS}=g")
    age("held", 1.5, 1.5)
    place.save()
    checked("witness", group="g")
    equal("retention does not go by an ordinary backup", starts("held"), [0])
    flip(objects(place.path)[0])
    ends_with("a backup reads its records back", 1, place.backup(*both), "read back offsets 0 to 1")
    checked("witness", group="g")
    equal("and releases no damaged ones", starts("held"), [0])
    place.save()
    age("held", 1.5)
    reaches("held", [2])
    checked("witness", group="g")
    equal("the next one releases those that it has", starts("held"), [2])
    place.reads("all are read", ["0", "1", "2"], "--format", "%o\n")
    ends_with("a second place cannot have the hold", 1, ("backup", f"{PLACE}/other", *both),
              "another destination")
    ends_with("a hold needs a history", 2, place.backup("--hold", "x"), "--keep-history")
    ends_with("a span needs a unit", 2, place.backup("--keep-history", "365"), "365d")
    say("far" not in notices(), "top is content", notices())
    for config, words in ((f"{MAX}=110m", MAX), ("retention.bytes=11000", "retention.bytes")):
        kbroker("topic", "alter", "held", *options(config))
        say(words in notices() and starts("held") == [2], f"top warns before {words}", notices())
    age("held", 0, 0)
    reaches("held", [3])
    say("offsets 2 to 2 of partition 0 were deleted" in notices(), "and after it", notices())


def merges():
    place = Place("merge")
    topic("merge")
    for number in range(9):
        add("merge", [f"r{number}"])
        place.save(*YEAR)
    place.prune()
    equal("small objects are merged, and share their space with the backup",
          [os.stat(path).st_nlink for path in place.files()], [2])
    trim("merge", 4)
    add("merge", numbered(9, 12))
    place.save("--full")
    backups = []
    for number in range(12, 16):
        add("merge", [f"r{number}"])
        backups.append(subprocess.Popen(("kbroker", *place.backup("--quiet"))))
    equal("backups run at a time", [each.wait() for each in backups], [0] * 4)
    trim("merge", 16)
    place.prune()
    equal("they and a full backup continue the extent", place.extents(), [(0, 16)])
    place.reads("without a repeat", numbered(0, 16))


def damage():
    key = pathlib.Path(PLACE, "key")
    key.touch(0o600)
    key.write_text(os.urandom(32).hex())
    place, whole = Place("secret", "--key-file", str(key)), numbered(0, 19, "secret")
    verify = "backup", "verify", place.path, *place.options
    topic("secret")
    for number, value in enumerate(whole):
        add("secret", [value])
        trim("secret", number)
        place.save(*YEAR)
    place.prune()
    say(not any(b"secret" in pathlib.Path(path).read_bytes()
                for path in place.files() + place.files("state/*")), "a history is encrypted")
    place.reads("and read with the key", whole)
    Place("secret").reads("but not without", [], error="key is missing")
    flip(place.files()[-1])
    ends_with("a verify finds a damaged object", 1, verify, "history lacks offsets 18 to 18")
    place.save()
    ends_with("which the next backup replaces", 0, verify, "history: whole, 19 objects")
    flip(place.files("records/*/*/*.list")[0])
    place.prune()
    place.reads("a damaged list loses nothing", whole)
    ends_with("but is reported", 0, verify, "has lost an object list")
    for harm, count in ((flip, 1), (os.unlink, 1), (flip, 2)):
        for path in place.files("state/*")[-count:]:
            harm(path)
        ends_with(f"{harm.__name__} {count} of the ledger's copies", 1, verify, "_history/state/")
        place.prune()
        place.reads("the others serve", whole)
        place.save()
    flip(place.files()[3])
    place.reads("a damaged object is an error", whole[:3], error="--offset 4")
    place.reads("the later ones are read", whole[4:], "--offset", "4")
    found = []
    for _ in range(3):
        place.save()
        found.append(call(*verify, "--share", "33%").returncode)
        place.forget_damage()
    equal("one of three shares has it", sorted(found), [0, 0, 1])
    for path in place.files("state/*"):
        os.unlink(path)
    for argv in (place.backup(*YEAR), ("backup", "prune", *verify[2:]), place.consume()):
        ends_with("a lost ledger is not taken for an empty one", 1, argv, "no ledger")
    equal("and the objects stay", len(place.files()), 19)


def jump(days):
    time.clock_settime(time.CLOCK_REALTIME, time.time() + days * DAY)


def ages():
    place = Place("aged")
    topic("aged", 1, "retention.ms=-1")
    for day in range(8):
        jump(1.01)
        add("aged", [f"r{day}"])
        place.save("--keep-history", "4d")
        trim("aged", day + 1)
    place.prune()
    place.reads("records stay for the span and a quarter", numbered(2, 8))
    equal("the other objects are removed", len(place.files()), 6)
    ends_with("an object can be printed by itself", 0,
              ("log", "dump", place.files()[0], "--format", "%s\n"), "r2\n")
    place.reads("an expired offset is an error", [], "--offset", "1", error="offsets 1 to 1")
    for days in (3000, -3000) * 2:
        jump(days)
        place.save()
        place.prune()
    place.reads("a wrong clock removes nothing within the span", numbered(3, 8))
    ends_with("a backup does not shorten it", 0, place.backup("--keep-history", "1d"), "4.0 days")
    place.prune("--keep-history", "1d", "--dry-run")
    place.reads("nor does a dry run", numbered(3, 8))
    place.prune("--keep-history", "1d")
    equal("a prune does", (place.extents(), len(place.files())), ([(6, 8)], 2))
    jump(-8.08)


def main():
    fresh_broker(OFTEN)
    hold()
    fresh_broker()
    merges()
    damage()
    ages()
    shutil.rmtree(PLACE)


run(main)
