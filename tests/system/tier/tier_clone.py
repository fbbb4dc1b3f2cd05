#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A clone from a block snapshot changes nothing in the store while the original runs."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import subprocess
import time

import device_lib
from backup_lib import PLACE, call, ends_with
from cluster_nodes import ROOT, Node, has_loop_devices
from hold_lib import OFTEN
from network import add_bridge, remove_bridge
from tap import equal, say, skip_all
from tier_client import cat
from tier_lib import (LOCATION, Service, alter, device, fill, in_state, lines, offload, offloaded,
                      offsets, store, tiered)
from waits import comes_true, wait_for

WAITING = "to verify that no other copy"
# The watch and the janitor's grace end sooner than this.
QUIET_SECONDS = 70


def stored():
    return {path: pathlib.Path(path).read_bytes()
            for path in glob.glob(f"{PLACE}/_tier/topics/**", recursive=True)
            if os.path.isfile(path)}


def mark():
    (path,) = glob.glob(f"{PLACE}/_tier/nodes/" + "?" * 22)
    return json.loads(pathlib.Path(path).read_text())


def await_renewal():
    before = mark()
    say(comes_true(lambda: mark() != before), "the idle original renews its mark")


def there(node):
    return "--netns", node.net, "--broker", node.name


def start(node):
    node.run("broker", "start", "--dir", node.dir, "--name", node.name)


@contextlib.contextmanager
def cloned(original, clone):
    """Start a broker from a snapshot, which has the same inodes and times of creation."""
    clone.disk, image = f"{ROOT}/snapshot", f"{ROOT}/snapshot.img"
    clone.dir = f"{clone.disk}/broker"
    subprocess.run(("sync", "-f", original.disk), check=True)
    shutil.copyfile(f"{original.disk}.img", image)
    os.makedirs(clone.disk, exist_ok=True)
    loop = subprocess.check_output(("losetup", "--show", "-f", image), text=True).strip()
    subprocess.run(("mount", loop, clone.disk), check=True)
    subprocess.run(("losetup", "-d", loop), check=True)
    try:
        if os.path.exists(f"{clone.disk}/filler"):
            clone.free_disk()
        start(clone)
        yield
    finally:
        clone.stop_broker("--now")
        wait_for(lambda: not subprocess.run(("umount", clone.disk), check=False).returncode)


def harmless(what, original, clone):
    """The clone does all that could change the store, with a mark that is still current."""
    await_renewal()
    before = stored()
    with cloned(original, clone):
        service = Service(node=clone)
        equal(f"{what} reads the store", cat(device("other", node=clone)), lines(0, 100))
        alter("t", "retention.ms=1", node=clone)
        fill("kept", 100, node=clone)
        clone.run("topic", "delete", "--now", "other")
        ends_with("it cannot delete a tier", 1, (*there(clone), "tier", "delete", "other", "--yes"),
                  "does not own")
        say(not comes_true(lambda: stored() != before, QUIET_SECONDS), "it changes nothing there")
        say(WAITING in service.log() and "is a copy" in service.log(),
            "because it has watched the mark", service.log())
        equal("only the original is the owner",
              [offsets("t", node=node).remote_state for node in (original, clone)],
              ["ok", "not-owner"])
        service.stop()
    equal("the original has all records", cat(device("t", node=original)), lines(0, 100))


def restarts(original, service):
    service.restart()
    offload("kept", 100, node=original)
    original.stop_broker("--crash")
    start(original)
    offload("kept", 100, node=original)
    say(WAITING not in service.log(), "restarts in the same boot need no watch", service.log())

    service.kill()
    service.env = service.env | {"KBROKER_TIER_BOOT": "another"}
    before, began = mark(), time.monotonic()
    service.start()
    end = fill("kept", 100, node=original)
    wait_for(lambda: WAITING in service.log())
    equal("after a reboot, readers do not wait for the watch",
          (cat(device("t", node=original)), offsets("t", node=original).remote_state, mark()),
          (lines(0, 100), "loading", before))
    offloaded("kept", end, node=original)
    say(30 <= time.monotonic() - began and "warning" not in service.log(),
        "and uploads continue after it, without a warning", service.log())


def moved(original, service):
    original.stop_broker()
    os.rename(original.dir, f"{original.dir}.old")
    shutil.copytree(f"{original.dir}.old", original.dir)
    start(original)
    in_state("t", "not-owner", node=original)
    for what, text in (("the service", service.log()),
                       ("the list", call(*there(original), "tier", "list").stderr),
                       ("the status", call(*there(original), "--json", "broker", "status").stdout)):
        say(all(words in " ".join(text.split()) for words in ("moved", "are paused", "tier own")),
            f"{what} says that a move pauses the uploads, and names the command", text)
    original.run("tier", "own")
    offload("kept", 100, node=original)


def main():
    os.makedirs(ROOT)
    add_bridge()
    original, clone = Node(1, disk=64), Node(2)
    original.configs = OFTEN, f"{LOCATION}={PLACE}"
    try:
        with store():
            original.start_broker(listen=False)
            service = Service(node=original)
            for name in "t", "kept", "other":
                tiered(name, node=original)
                offload(name, 100, node=original)
            harmless("a clone", original, clone)
            original.fill_disk()
            harmless("a clone of a broker with a full disk", original, clone)
            original.free_disk()
            restarts(original, service)
            moved(original, service)
    finally:
        clone.disk = None
        for node in original, clone:
            node.end()
        remove_bridge()
        shutil.rmtree(ROOT, ignore_errors=True)


if not has_loop_devices():
    skip_all("this kernel has no loop devices")
device_lib.run(main)
