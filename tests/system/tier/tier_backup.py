#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A backup into the place of the tier refers to it, and one into another place is complete."""
import glob
import os
import pathlib
import shutil

from backup_lib import (PLACE, as_json, call, ends_with, flip, manifests, now_ms, objects as copies,
                        transaction)
from device_lib import kbroker
from history_lib import trim
from tap import equal, say
from tier_client import cat
from tier_lib import (Service, alter, both_tiers, device, each_part, extent, fill, first_stored,
                      folder, keep_local, lines, objects, offload, offloaded, offsets, run, tiered,
                      until)
from waits import wait_for

OTHER = f"{PLACE}.other"


def save(name, *more, place=PLACE):
    return as_json("backup", place, "--topic", name, *more)


def saved_partition(backup, place=PLACE):
    listed = as_json("backup", "list", place, "--backup", backup["id"])
    return listed["topics"][0]["partitions"][0]


def dumped(name, *more, place=PLACE):
    return kbroker("log", "dump", place, "--topic", name, "--format", r"%s\n", *more).encode()


def two_objects(name, **more):
    """Offsets 0 to 199 are only in the store, and 200 to 249 only on the disk."""
    tiered(name)
    offload(name, 100, 100, **more)
    keep_local(name)
    fill(name, 50, **more)


def refers(name):
    two_objects(name)
    backup = save(name)
    part = saved_partition(backup)
    equal("the backup has all records", (backup["records"], part["start"], part["end"]),
          (250, 0, 250))
    equal("it copies only those on the disk", [extent(path) for path in copies()], [(200, 250)])
    equal("its JSON names the tier", (part["tier"]["id"], part["tier"]["end"]),
          (os.path.basename(folder(name)), 200))
    ends_with("so does its description", 0, ("backup", "list", PLACE, "--backup", backup["id"]),
              f"200 offsets of {name}")
    equal("log dump prints both parts", dumped(name), lines(0, 250))
    fill(name, 10)
    ends_with("the next backup continues it", 0, ("backup", PLACE, "--topic", name), "260 records")
    equal("with only the new records", [extent(path) for path in copies()],
          [(200, 250), (250, 260)])
    ends_with("verify finds both whole", 0, ("backup", "verify", PLACE), "whole")
    full = saved_partition(save(name, "--full"))
    equal("--full copies the tier's records too", (full["tier"]["end"], full["end"]), (0, 260))


def damaged(name):
    two_objects(name)
    backup = save(name)
    verify, path = ("backup", "verify", PLACE, "--backup", backup["id"]), objects(name)[0]
    lost = f"offsets 0 to {extent(path)[1] - 1}"
    flip(path)
    ends_with("verify names the offsets of a damaged object of the tier", 1, verify, lost)
    flip(path)
    os.rename(path, f"{PLACE}/aside")
    ends_with("and those of a missing one, also with --quick", 1, (*verify, "--quick"), lost)
    ends_with("so does log dump", 1, ("log", "dump", PLACE, "--topic", name), lost)
    ends_with("a backup is partial", 1, ("backup", PLACE, "--topic", name), lost, "partial")
    restore = "restore", PLACE, name, "--backup", backup["id"], "--as", "mended"
    ends_with("a restore stays unfinished", 1, restore, lost, "unfinished")
    os.rename(f"{PLACE}/aside", path)
    ends_with("verify passes once the object is back", 0, verify, "whole")
    ends_with("and the restore goes on", 0, restore, "restored")
    equal("to the end", cat(device("mended")), lines(0, 250))


def copied(name):
    began = now_ms() - 3600_000
    two_objects(name, timestamp=lambda offset: began + offset * 1000)
    save(name)
    kbroker("restore", PLACE, name, "--as", "copy")
    equal("--as downloads the records of the tier", cat(device("copy")), lines(0, 250))
    say(folder("copy") != folder(name), "and the copy gets a folder of its own")
    kbroker("restore", PLACE, name, "--as", "earlier", "--until", str(began + 130_000))
    equal("--until cuts within an object of the tier", cat(device("earlier")), lines(0, 130))
    ends_with("no option gives a copy the original's folder", 2,
              ("restore", PLACE, name, "--as", "twin", "--config",
               f"remote.storage.id={os.path.basename(folder(name))}"), "remote.storage.id")


def aborted(name):
    path = tiered(name)
    transaction(path, [b"first"], True)
    transaction(path, [b"never"], False)
    offloaded(name, offsets(name).log_end)
    keep_local(name)
    transaction(path, [b"last"], True)
    save(name)
    kbroker("restore", PLACE, name, "--as", "committed")
    equal("a restore has only the committed records, at their offsets",
          (cat(device("committed")), offsets("committed").log_end), (b"first\nlast\n", 6))


def prune(*options):
    """The service would notice it only after half an hour."""
    kbroker("backup", "prune", PLACE, *options)
    Service.all[0].restart()


def keeps(name):
    tiered(name)
    offload(name, 100)
    older = save(name)
    offload(name, 100, 100)
    trim(name, 100)
    newer = save(name)
    trim(name, 200)
    wait_for(lambda: glob.glob(f"{folder(name)}/0/*-{200:020}-*.start"))
    equal("the tier keeps deleted records for a backup", first_stored(name), 0)
    kbroker("restore", PLACE, name, "--as", "deleted", "--backup", newer["id"])
    equal("which restores them", (offsets("deleted").log_start, cat(device("deleted"))),
          (100, lines(100, 300)))
    prune("--backup", older["id"])
    wait_for(lambda: first_stored(name) != 0)
    equal("a prune frees only what no other backup has", first_stored(name), 100)
    prune("--backup", newer["id"])
    trim(name, 300)
    wait_for(lambda: first_stored(name) is None)


def running(name):
    tiered(name)
    offload(name, 100, 100)
    lock = f"{PLACE}/locks/backup.another-machine.1.1"
    pathlib.Path(lock).touch()
    trim(name, 100)
    wait_for(lambda: glob.glob(f"{folder(name)}/0/*-{100:020}-*.start"))
    equal("the tier deletes nothing while a backup is running", first_stored(name), 0)
    os.unlink(lock)
    wait_for(lambda: first_stored(name) == 100)


def elsewhere(name):
    tiered(name, "local.retention.ms=-2")
    fill(name, 100)
    save(name, place=OTHER)
    alter(name, "local.retention.ms=1")
    offloaded(name, 100)
    offload(name, 100)
    done = call("backup", OTHER, "--topic", name)
    say(done.returncode == 0 and not done.stderr,
        "a backup to another place recognizes a log that has moved to the tier", done.stderr)
    equal("and copies only the new records from there",
          [extent(path) for path in copies(OTHER)], [(0, 100), (100, 200)])
    kbroker("topic", "delete", "--now", name)
    kbroker("restore", OTHER, name)
    equal("it is complete by itself", cat(device(name)), lines(0, 200))
    until(name, lambda at: at.local_start == 200)


def history(name):
    both_tiers(name, 200, 50)
    save(name)
    trim(name, 220)
    consume = "consume", name, "--history", PLACE, "--exit"
    equal("consume --history reads what a backup has left in the tier",
          kbroker(*consume).encode(), lines(0, 250))
    for path in manifests()[:-1]:
        kbroker("backup", "prune", PLACE, "--backup", os.path.basename(path).split("-")[0])
    alter(name, "local.retention.ms=1")
    offload(name, 50)
    save(name, "--keep-history", "365d")
    offload(name, 50)
    part = saved_partition(save(name))
    equal("in a place with a history, a backup copies the tier", part["tier"]["end"], 220)
    trim(name, 340)
    save(name)
    prune("--keep", "1")
    wait_for(lambda: first_stored(name) == 300)
    equal("and the history has all records, also those of earlier backups",
          kbroker(*consume).encode(), lines(0, 350))
    ends_with("it is whole", 0, ("backup", "verify", PLACE))


def main(_):
    try:
        each_part(refers, damaged, copied, aborted, keeps, running, elsewhere, history)
    finally:
        shutil.rmtree(OTHER, ignore_errors=True)


run(main)
