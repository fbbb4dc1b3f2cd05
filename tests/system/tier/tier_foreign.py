#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The store has two histories of a log. A reader gets that of its broker, or else an error."""
import os
import pathlib
import subprocess

from backup_lib import PLACE, ends_with
from device_lib import DIR, kbroker
from hold_lib import OFTEN
from listener_client import Connection, listen
from tap import equal
from tier_client import CORRUPT_MESSAGE, cat, fetched
from tier_disks import OTHER, roll_back, run, snapshot, switch
from tier_histories import runs
from tier_lib import LOCATION, device, in_state, keep_local


def replaced(common, count, per_batch):
    """A clone discards the original's offsets 100 to 199, and uploads @count records of its own.

    Return both ledgers. The original runs again, and has 20 more records on its disk.
    """
    common.offload(100)
    snapshot(OTHER)
    original, clone = common.fork("original"), common.fork("clone")
    original.offload(100)
    keep_local(common.name)
    original.write(20)
    switch(OTHER)
    kbroker("tier", "own", "--yes", "--discard")
    clone.offload(count, per_batch=per_batch)
    clone.is_read("the new owner reads its records")
    switch(DIR)
    in_state(common.name, "not-owner")
    return original, clone


def former_owner(common, _):
    original, clone = replaced(common, 100, 10)
    original.is_read("so does the former owner")
    equal("whose tier is whole", original.verified(), (0, []))
    with original.objects_lost():
        switch(DIR)
        original.fails_at("without its own objects it fails, and takes no others", 100, 200)
        listen()
        equal("so does a Fetch", Connection().fetch(common.name, 0, 150)[0], CORRUPT_MESSAGE)
    switch(OTHER)
    with clone.objects_lost():
        switch(OTHER)
        clone.fails_at("the new owner does not fall back on the discarded records", 100, 200)
    clone.is_read_again("it reads its own when they are back")


def spanning_batch(common, _):
    """The clone's one batch has the offsets 100 to 209, and the original's disk begins at 200."""
    kbroker("topic", "alter", common.name, "--config", "segment.bytes=32768")
    original, _ = replaced(common, 110, 110)
    original.is_read("the former owner skips nothing where a foreign batch spans its local start")
    listen()
    equal("nor does a Fetch", [at for at, _ in fetched(Connection(), common.name, 0, original.end)],
          list(range(original.end)))
    with original.objects_lost():
        switch(DIR)
        original.fails_at("without its own objects it fails, and leaves no silent gap", 100, 200)


def short_branch(common, _):
    """The original's own objects follow those of a clone, which has stopped early."""
    common.offload(100)
    snapshot(OTHER)
    original, clone = common.fork("original"), common.fork("clone")
    # Each crash begins a new leader epoch.
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR, "--config", OFTEN)
    original.offload(50)
    original.offload(50)
    switch(OTHER)
    kbroker("tier", "own", "--yes", "--discard")
    clone.offload(20)
    for _ in range(2):
        switch(OTHER)
        clone.offload(10)
    switch(DIR)
    in_state(common.name, "not-owner")
    ends_with("the original does not give up the clone's records unasked", 1,
              ("tier", "own", "--yes"), "only the store has offsets 100 to 139")
    kbroker("backup", PLACE)
    equal("and its backup has only its own records",
          runs(kbroker("log", "dump", PLACE, "--topic", common.name,
                       "--format", r"%s\n").encode().splitlines()), runs(original.records))


def both_kept(first, _):
    """The manual's steps keep what only the store has, and what only the disk has."""
    name = first.name
    kbroker("topic", "alter", name, "--partitions", "2")
    first.offload(100)
    snapshot()
    second = first.fork("second")
    first.offload(50)
    roll_back()
    second.write(70)
    pathlib.Path(device(name, 1)).write_text("never uploaded\n")
    ends_with("the refusal names the records of each side, in all partitions", 1,
              ("tier", "own", "--yes"), f"store has offsets 100 to 149 of {name} partition 0",
              f"log has offsets 100 to 169 of {name} partition 0",
              f"log has offsets 0 to 0 of {name} partition 1", "ROLLBACKS")
    saved = {partition: kbroker("consume", name, "--partition", partition, "--offset", offset,
                                "--exit", "--json")
             for partition, offset in (("0", "100"), ("1", "0"))}
    kbroker("topic", "delete", name)
    kbroker("tier", "attach", name)
    kbroker("tier", "own", "--yes")
    for partition, text in saved.items():
        subprocess.run(("kbroker", "produce", name, "--partition", partition, "--input", "json"),
                       input=text, text=True, check=True)
    first.records += second.records[100:]
    first.is_read("the steps of that section keep both")
    equal("and the other partition's", cat(device(name, 1)), b"never uploaded\n")


def attached(first, _):
    first.offload(100)
    snapshot()
    second = first.fork("second")
    first.offload(100)
    os.mkdir(OTHER)
    switch(OTHER)
    kbroker("broker", "alter", "--config", f"{LOCATION}={PLACE}")
    kbroker("tier", "attach", first.name)
    third = first.fork("third")
    third.write(10)

    switch(DIR)
    roll_back()
    kbroker("tier", "own", "--yes", "--discard")
    second.offload(150)
    second.is_read("the original was rolled back, and has uploaded other records")
    switch(OTHER)
    third.is_read("a broker that had attached the tier keeps reading what it attached")


run(former_owner, spanning_batch, short_branch, both_kept, attached)
