#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A repair keeps the log start of a tiered partition, and all records that the store has."""
import os
import shutil
from pathlib import Path

from backup_lib import PLACE, call, ends_with
from device_lib import DIR, kbroker
from tap import equal, say
from tier_lib import (LOCATION, extent, fill, folder, in_state, numbered, objects, offloaded,
                      offsets, run, saved, tiered, until, value)

TOP = Path(DIR)
REPAIR = ("repair", "--dir", DIR, "--yes")
TOPICS = ("intact", "head", "middle", "unsaved", "whole", "unverified", "diverged", "shifted")


def start():
    """From now on, no record leaves the disk."""
    kbroker("broker", "start", "--dir", DIR, "--config", "log.retention.check.interval.ms=3600000")


def prepare(service):
    """Each log begins at 20. The disk has it from 100 to 330, and the store up to 300."""
    for name in TOPICS:
        tiered(name)
        fill(name, 100)
    for name in TOPICS:
        offloaded(name, 100)
        kbroker("partition", "delete-records", name, "0", "--offset", "20")
    kbroker("broker", "stop")
    start()
    fill("shifted", 5)
    for name in TOPICS:
        fill(name, 300 - offsets(name).log_end)
    for name in TOPICS:
        saved(name, 300)
    service.stop()
    for name in TOPICS:
        fill(name, 30)
    kbroker("broker", "stop")


def segments(name):
    return sorted(TOP.glob(f"{name}-0/*.log"))


def damage(paths, offset):
    path, = (each for each in map(Path, paths) if value(offset) in each.read_bytes())
    path.write_bytes(path.read_bytes().replace(value(offset), value(0)))


def diverge(name, other):
    """From 100 on, the store gets the objects of a log whose batches begin at other offsets."""
    for path in objects(name):
        if extent(path)[0] >= 100:
            os.unlink(path)
    for path in objects(other):
        if extent(path)[0] >= 100:
            shutil.copy(path, f"{folder(name)}/0")


def read(name):
    lines = kbroker("consume", name, "--from-beginning", "--exit", "--quiet", "--format",
                    r"%o %s\n").splitlines()
    return [(int(at), text.encode()) for at, text in map(str.split, lines)]


def has(text, name, local_start, *ranges):
    in_state(name, "ok")
    at = offsets(name)
    equal(f"{text}: the offsets", (at.log_start, at.local_start, at.log_end),
          (20, local_start, ranges[-1][1]))
    equal(f"{text}: the records", read(name), [each for pair in ranges for each in numbered(*pair)])


def damaged_logs(service):
    ends_with("the check takes the rows of tiered partitions", 0, ("log", "check", DIR))
    ends_with("so does a repair", 0, REPAIR, "needs no repair")
    segments("head")[0].unlink()
    damage(segments("middle"), 205)
    damage(segments("unsaved"), 315)
    shutil.rmtree(TOP / "whole-0")
    damage(segments("unverified"), 205)
    damage(objects("unverified"), 105)
    damage(segments("diverged"), 205)
    diverge("diverged", "shifted")
    os.rename(PLACE, f"{PLACE}.away")
    ends_with("without the store, the logs are left", 1, REPAIR, "--accept-loss whole/0")
    os.rename(f"{PLACE}.away", PLACE)
    key = Path(PLACE, "key")
    key.touch(0o600)
    key.write_text(os.urandom(32).hex(), encoding="ascii")
    ends_with("so they are with a key that does not fit", 1, (*REPAIR, "--key-file", str(key)),
              "--accept-loss middle/0", "not encrypted")
    said = kbroker(*REPAIR)
    say("middle-0: read the offsets below 210 from the remote storage" in said and
        "middle-0: abandon" not in said and "whole-0: abandon offsets 300 to 329" in said,
        "the plan gives up only what the store lacks", said)
    ends_with("nothing is left to repair", 0, REPAIR, "needs no repair")
    start()
    equal("the log starts are known without the service",
          {(at.log_start, at.remote_start_unknown) for at in map(offsets, TOPICS)}, {(20, False)})
    service.start()
    has("an intact log", "intact", 100, (20, 330))
    has("a lost first segment", "head", 170, (20, 330))
    has("a damaged batch that the store has", "middle", 210, (20, 330))
    has("one that it lacks", "unsaved", 100, (20, 310), (320, 330))
    has("a lost directory", "whole", 300, (20, 300), (330, 330))
    has("a damaged object replaces no local record", "unverified", 100, (20, 200), (210, 330))
    has("nor does an object of another log", "diverged", 100, (20, 200), (210, 330))


def lost_checkpoints(service):
    saved("intact", 330)
    service.stop()
    kbroker("broker", "stop")
    shutil.rmtree(TOP / "intact-0")
    for path in TOP.glob("*-checkpoint"):
        path.write_bytes(b"")
    kbroker(*REPAIR)
    start()
    equal("without any trace on the disk, the log goes on behind the store",
          offsets("intact").log_end, 330)
    service.start()
    until("intact", lambda at: not at.remote_start_unknown)
    has("which has everything", "intact", 330, (20, 330))


def lost_metadata(service):
    service.stop()
    kbroker("broker", "stop")
    shutil.rmtree(TOP / "__cluster_metadata-0")
    ends_with("a topic whose configs are lost stays tiered", 0, REPAIR,
              "topic intact: set remote.storage.enable=true", f"set {LOCATION} again")
    start()
    done = call("broker", "alter", "--config", f"{LOCATION}={PLACE}")
    equal("the location can be set again", (done.returncode, done.stderr), (0, ""))
    service.start()
    until("intact", lambda at: at.remote_state in ("ok", "not-owner"))
    equal("and the records are back", read("intact"), numbered(20, 330))


def main(service):
    prepare(service)
    damaged_logs(service)
    lost_checkpoints(service)
    lost_metadata(service)


run(main)
