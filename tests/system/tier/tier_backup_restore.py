#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""After the loss of the broker, a restore or "kbroker tier attach" brings tiered topics back."""
import json
import os
import pathlib
import shutil

from backup_lib import PLACE, as_json, ends_with, flip, fresh_broker, manifests
from device_lib import kbroker, topic
from history_lib import trim
from hold_lib import OFTEN
from tap import equal, say
from tier_client import cat
from tier_lib import (LOCATION, alter, device, fill, folder, in_state, keep_local, lines, objects,
                      offload, offloaded, offsets, run, tiered)
from waits import wait_for

OTHER = f"{PLACE}.other"


def lose_broker(location=None):
    fresh_broker(OFTEN)
    if location:
        kbroker("broker", "alter", "--config", f"{LOCATION}={location}")


def shape(name, partition=0):
    at = offsets(name, partition)
    return at.log_start, at.local_start, at.log_end


def prepare():
    """The backup has more of "tail" than the tier, and less of "ahead"."""
    for name in "tail", "ahead":
        tiered(name)
        offload(name, 100, 100)
        trim(name, 30)
    keep_local("tail")
    fill("tail", 50)
    topic("plain")
    fill("plain", 10)
    kbroker("tier", "own")
    kbroker("backup", PLACE)
    with open(manifests()[0], encoding="utf-8") as file:
        say("remote.log.storage.owner" not in file.read(), "a backup lacks the owner's token")
    kbroker("topic", "alter", "ahead", "--partitions", "2")
    offloaded("ahead", fill("ahead", 20, 1), 1)
    offload("ahead", 100)
    described = folder("ahead") + "/topic"
    wait_for(lambda: partitions_in(described) == 2)


def partitions_in(path):
    with open(path, encoding="utf-8") as file:
        return json.load(file)["partitions"]


def whole(service):
    old = [objects(name, 0)[0] for name in ("tail", "ahead")]
    service.stop()
    lose_broker()
    for path in old:
        flip(path)
    ends_with("without the service, a restore says what it waits for", 1, ("restore", PLACE),
              "kbroker-tier.service", "kbroker tier own")
    service.start()
    done = as_json("restore", PLACE)
    equal("with it, the restore goes on, and reads no old object",
          {each["name"]: (each["state"], each.get("attached")) for each in done["topics"]},
          {"ahead": ("restored", True), "plain": ("restored", None), "tail": ("restored", True)})
    for path in old:
        flip(path)
    equal("only what the tier lacks is on the disk",
          [shape("tail"), shape("ahead"), shape("ahead", 1)],
          [(30, 200, 250), (30, 300, 300), (0, 20, 20)])
    equal("the whole saved range can be read",
          [cat(device("tail")), cat(device("ahead")), cat(device("ahead", 1)),
           cat(device("plain"))],
          [lines(30, 250), lines(30, 300), lines(0, 20), lines(0, 10)])
    ends_with("another run finds the topics", 0, ("restore", PLACE), "present")
    in_state("tail", "not-owner")


def without_store():
    lose_broker()
    ends_with("a broker without remote storage gets an ordinary topic", 0,
              ("restore", PLACE, "tail"), LOCATION)
    equal("with all records", (shape("tail"), cat(device("tail"))),
          ((30, None, 250), lines(30, 250)))


def other_store():
    os.makedirs(OTHER)
    lose_broker(OTHER)
    ends_with("a broker with another store downloads the topic", 0, ("restore", PLACE, "tail"),
              "another location")
    alter("tail", "local.retention.ms=1")
    offloaded("tail", 250)
    equal("and moves it there", cat(device("tail")), lines(30, 250))


def unknown_owner(name):
    path = pathlib.Path(folder(name), "topic")
    text = path.read_text(encoding="utf-8")
    path.write_text(json.dumps(json.loads(text) | {"owner": {"id": 0, "name": "no-such-user"}}),
                    encoding="utf-8")
    ends_with("it gives no topic to another user with the owner's number", 1,
              ("tier", "attach", name), "no user no-such-user")
    path.write_text(text, encoding="utf-8")


def without_backup():
    lose_broker()
    ends_with("tier attach needs the store", 1, ("tier", "attach"), LOCATION)
    lose_broker(PLACE)
    ends_with("it refuses a topic that is not there", 1, ("tier", "attach", "none"), "'none'")
    ends_with("--dry-run lists the topics", 0, ("tier", "attach", "--dry-run"), "ahead", "new")
    unknown_owner("ahead")
    topic("tail")
    ends_with("a topic of the same name is in the way", 1, ("tier", "attach", "tail"), "--as")
    kbroker("tier", "attach", "ahead")
    kbroker("tier", "attach", "tail", "--as", "head")
    equal("tier attach brings back all that the tier has",
          [cat(device("ahead")), cat(device("ahead", 1)), cat(device("head"))],
          [lines(30, 300), lines(0, 20), lines(30, 200)])
    ends_with("another run finds the topic", 0, ("tier", "attach", "ahead"), "present")
    kbroker("tier", "own")


def replaced():
    """The new owner writes other records at offsets that the backup has."""
    alter("head", "local.retention.ms=1")
    with open(device("head"), "wb", buffering=0) as file:
        file.write(b"other\n" * 20)
    offloaded("head", 220)
    lose_broker(PLACE)
    ends_with("a tier that does not continue the backup is not attached", 0,
              ("restore", PLACE, "tail"), "records differ")
    equal("so the topic is as in the backup", cat(device("tail")), lines(30, 250))


def main(service):
    try:
        prepare()
        whole(service)
        without_store()
        other_store()
        without_backup()
        replaced()
    finally:
        shutil.rmtree(OTHER, ignore_errors=True)


run(main)
