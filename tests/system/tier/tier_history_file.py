#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A partition's file tier-history is lost or corrupt, and no record is lost with it."""
import os
import pathlib

from backup_lib import flip
from device_lib import DIR, kbroker
from tap import equal, say
from tier_disks import roll_back, run, snapshot, stopped
from tier_histories import HISTORY
from tier_lib import alter, keep_local

HARMS = {
    "removed": os.unlink,
    "emptied": lambda path: path.write_bytes(b""),
    "cut short": lambda path: os.truncate(path, path.stat().st_size - 3),
    "changed": flip,
    "zeroed": lambda path: path.write_bytes(bytes(path.stat().st_size)),
    "overwritten": lambda path: path.write_bytes(bytes(range(256)) * 512),
}


def harmed(log, how):
    path = pathlib.Path(DIR, f"{log.name}-0", HISTORY)
    with stopped():
        say(path.exists(), f"the partition has the file, which is then {how}")
        HARMS[how](path)


def one_history(log, service):
    log.offload(20)
    for how in HARMS:
        service.restart()
        log.offload(20)
        keep_local(log.name)
        log.write(10)
        harmed(log, how)
        log.is_read("all records are read")
        alter(log.name, "local.retention.ms=1")
        log.offload(10)
    kbroker("broker", "restart")
    log.is_read("so are those that were uploaded afterwards")
    equal("the tier is whole", log.verified(), (0, []))


def two_histories(first, _):
    first.offload(100)
    snapshot()
    second = first.fork("second")
    first.offload(100)
    roll_back()
    kbroker("tier", "own", "--yes", "--discard")
    second.offload(50)
    harmed(second, "removed")
    second.is_read("the owner reads its own records, and no discarded ones")
    second.offload(100)
    kbroker("broker", "restart")
    second.is_read("and continues them")


run(one_history, two_histories)
