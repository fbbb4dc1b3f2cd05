#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Only the owner changes the store: a copy, an old snapshot or another broker only reads it."""
import contextlib
import glob
import json
import os
import pathlib
import shutil

from backup_lib import PLACE, as_json, call, ends_with, fresh_broker
from device_lib import DIR, kbroker
from hold_lib import OFTEN
from tap import equal, say
from tier_client import cat
from tier_lib import (LOCATION, device, fill, first_stored, folder, in_state, lines, objects,
                      offload, offloaded, offsets, run, tiered)
from waits import comes_true, wait_for

COPY, ASIDE = f"{DIR}.copy", f"{PLACE}.aside"
MARK = "remote-storage-mark"
# The janitor frees the store sooner than this.
JANITOR_SECONDS = 25


def stored():
    files = {}
    for path in glob.glob(f"{PLACE}/**", recursive=True):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            files[path] = pathlib.Path(path).read_bytes()
    return files


def start(path=DIR):
    kbroker("broker", "start", "--dir", path)


def copy_stopped():
    kbroker("broker", "stop")
    shutil.rmtree(COPY, ignore_errors=True)
    shutil.copytree(DIR, COPY)


def is_owner():
    return as_json("tier", "list")["is_owner"]


def uploads(what):
    end = fill("t", 100)
    say(comes_true(lambda: offsets("t").local_start == end), what, offsets("t"))


def restarts(service):
    tiered("t")
    tiered("other")
    offload("t", 100)
    offload("other", 100)
    say(is_owner(), "the first broker owns an empty place")
    service.restart()
    uploads("it uploads after a restart of the service")
    kbroker("broker", "stop")
    say(os.path.exists(f"{DIR}/{MARK}"), "its directory has a mark")
    ends_with("which a check of the logs accepts", 0, ("log", "check", DIR))
    start()
    uploads("it uploads after a restart of the broker")
    kbroker("broker", "stop", "--crash")
    start()
    uploads("and after a crash")

    # A kill between the two writes of a renewal leaves the store's mark behind.
    (node,) = map(pathlib.Path, glob.glob(f"{PLACE}/_tier/nodes/*"))
    service.kill()
    mark = json.loads(node.read_text())
    node.write_text(json.dumps(mark | {"serial": mark["serial"] - 1, "random": "older"}))
    service.start()
    uploads("and after a renewal of the mark that was interrupted")


def copied(service):
    copy_stopped()
    before = stored()
    start(COPY)
    in_state("t", "not-owner")
    equal("a copy that starts first reads the store", cat(device("t")), lines(0, 500))
    say("is a copy" in service.log(), "the log says why it is not the owner", service.log())
    ends_with("so does the list", 0, ("tier", "list"), "only reads", "tier own")
    fill("t", 100)
    kbroker("partition", "delete-records", "t", "0", "--offset", "200")
    kbroker("topic", "delete", "--now", "other")
    ends_with("it cannot delete a tier", 1, ("tier", "delete", "other", "--yes"), "does not own")
    say(not comes_true(lambda: stored() != before, JANITOR_SECONDS), "it changes nothing there")
    equal("its new records stay on disk", offsets("t").local_start, 500)
    kbroker("broker", "stop")
    start()
    uploads("the original is still the owner")


def taken_over(service):
    copy_stopped()
    start(COPY)
    in_state("t", "not-owner")
    ends_with("a copy takes the store over", 0, ("tier", "own"), "now owns")
    uploads("and uploads")
    kbroker("broker", "stop")
    before = stored()
    start()
    in_state("t", "not-owner")
    say("taken it over" in service.log(), "the original is no longer the owner", service.log())
    equal("and has left the store alone", stored(), before)
    kbroker("tier", "own", "--discard")
    uploads("it can take the store back")
    equal("and has all its records", cat(device("t")), lines(0, 700))


def rolled_back():
    copy_stopped()
    start()
    offload("t", 100)
    kbroker("broker", "stop")
    # The directory itself stays, as it does with a snapshot of the disk.
    for path in pathlib.Path(DIR).iterdir():
        (shutil.rmtree if path.is_dir() else os.unlink)(path)
    shutil.copytree(COPY, DIR, dirs_exist_ok=True)
    before = stored()
    start()
    in_state("t", "not-owner")
    equal("a directory that was rolled back leaves the store alone", stored(), before)
    ends_with("it does not become the owner of newer records", 1, ("tier", "own", "--yes"),
              "offsets 700 to 799 of t partition 0", "tier attach")
    kbroker("tier", "own", "--discard")
    uploads("until it is made the owner")


def unmounted(service):
    service.kill()
    os.rename(PLACE, ASIDE)
    os.mkdir(PLACE)
    service.start()
    end = fill("t", 100)
    wait_for(lambda: "has lost _tier/owner" in service.log())
    in_state("t", "failing")
    equal("an empty place is not claimed a second time", os.listdir(PLACE), [])
    ends_with("verify names what it lacks", 1, ("tier", "verify", "--topic", "t"),
              "offsets 0 to 799 of t partition 0 are missing")
    os.rename(ASIDE, PLACE)
    offloaded("t", end)
    equal("the service goes on when the store is back", cat(device("t")), lines(0, end))


def expired(service):
    """A lifecycle rule has removed the owner's file, which is the oldest one."""
    end, owner = offsets("t").log_end, pathlib.Path(PLACE, "_tier/owner")
    text = owner.read_bytes()
    for what, lost in ("", ()), (", also if the log start was lost", ("log-start-*-checkpoint",)):
        service.kill()
        kbroker("broker", "stop")
        owner.unlink(missing_ok=True)
        for path in (path for pattern in lost for path in pathlib.Path(DIR).glob(pattern)):
            path.unlink()
        start()
        service.start()
        in_state("t", "failing")
        say(comes_true(lambda: not offsets("t").remote_start_unknown) and
            cat(device("t")) == lines(0, end), f"readers do not need the owner's file{what}")
    owner.write_bytes(text)
    in_state("t", "ok")


def unmounted_in_use():
    offload("t", 100)
    before = offsets("t").local_start
    os.rename(PLACE, ASIDE)
    os.mkdir(PLACE)
    end = fill("t", 100)
    at = in_state("t", "failing")
    equal("no record leaves the disk for a bare mount point", (at.local_start, os.listdir(PLACE)),
          (before, []))
    os.rename(ASIDE, PLACE)
    offloaded("t", end)


def mistyped(service):
    os.mkdir(ASIDE)
    kbroker("broker", "alter", "--config", f"{LOCATION}={ASIDE}")
    wait_for(lambda: "is not where the tiered topics are" in service.log())
    end = fill("t", 100)
    in_state("t", "failing")
    equal("a wrong location gets no records", os.listdir(ASIDE), [])
    kbroker("broker", "alter", "--config", f"{LOCATION}={PLACE}")
    offloaded("t", end)
    equal("the right one has them all", cat(device("t")), lines(0, end))


def replaced():
    other = folder("other")
    fresh_broker(OFTEN, f"{LOCATION}={PLACE}")
    before = stored()
    tiered("new")
    fill("new", 100)
    in_state("new", "not-owner")
    equal("another broker leaves the store alone", (is_owner(), stored()), (False, before))
    kbroker("tier", "own")
    offloaded("new", 100)
    old = objects("t") + objects("other")
    kbroker("topic", "delete", "--now", "new")
    wait_for(lambda: len(glob.glob(f"{PLACE}/_tier/topics/*")) == 2)
    equal("as the owner it frees its own tiers, and keeps those of the former one", objects(),
          sorted(old))
    equal("the list shows them as unused",
          [(tier["topic"], tier["state"]) for tier in as_json("tier", "list")["tiers"]],
          [("other", "unused"), ("t", "unused")])
    ends_with("delete needs a confirmation", 1, ("tier", "delete", "other"), "--yes")
    kbroker("tier", "delete", "--yes", "--", os.path.basename(other))
    equal("with it, only that tier goes", (os.path.exists(other), first_stored("t")), (False, 0))


def wiped(service):
    tiered("last")
    offload("last", 100)
    service.kill()
    shutil.rmtree(f"{PLACE}/_tier")
    service.start()
    in_state("last", "failing")
    kbroker("tier", "own")
    offload("last", 100)
    done = call("tier", "verify")
    say(done.returncode == 1 and "offsets 0 to 99 of last partition 0 are missing" in done.stderr,
        "the owner of a wiped store uploads again, and the loss stays known", done.stderr)


def main(service):
    try:
        restarts(service)
        copied(service)
        taken_over(service)
        rolled_back()
        unmounted(service)
        expired(service)
        unmounted_in_use()
        mistyped(service)
        replaced()
        wiped(service)
    finally:
        call("broker", "stop", "--now")
        for path in COPY, ASIDE:
            shutil.rmtree(path, ignore_errors=True)


run(main)
