#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The store is freed when no topic can need it again, and the commands show and check it."""
import json
import os
import pathlib
import shutil

from backup_lib import PLACE, as_json, call, ends_with
from device_lib import kbroker
from tap import equal, say
from tier_client import cat
from tier_lib import (alter, device, each_part, fill, folder, lines, objects, offload, offloaded,
                      offsets, run, tiered, until)
from waits import comes_true, wait_for

# The janitor frees the store sooner than this.
JANITOR_SECONDS = 25
OFF = "remote.storage.enable=false", "remote.log.delete.on.disable=true"


def filled(name, *counts):
    tiered(name)
    offload(name, *counts)
    return pathlib.Path(folder(name))


def state(path):
    (tier,) = as_json("tier", "list", f"--topic={path.name}")["tiers"]
    return tier["state"]


def is_freed(path):
    return comes_true(lambda: not path.exists())


def stays(paths):
    return not comes_true(lambda: not all(map(os.path.exists, paths)), JANITOR_SECONDS)


def described(name, _):
    path = filled(name, 100) / "topic"

    def facts():
        file = json.loads(path.read_text())
        return file["name"], file["partitions"], file["mode"], file["configs"]["retention.ms"]
    kbroker("topic", "alter", name, "--partitions", "2", "--mode", "640", "--config",
            "retention.ms=86400000")
    say(comes_true(lambda: facts() == (name, 2, 0o640, "86400000")),
        "the file 'topic' follows the topic's changes", facts())
    (tier,) = as_json("tier", "list", PLACE, "--topic", name, "--partitions")["tiers"]
    size = sum(map(os.path.getsize, objects(name)))
    ranges = [(each["start"], each["end"]) for each in tier["partitions"]]
    equal("the list has the tier's size and offsets", (tier["id"], tier["bytes"], ranges),
          (path.parent.name, size, [(0, 100), (0, 0)]))
    ends_with("its table has the state", 0, ("tier", "list"), name, path.parent.name, "in-use")
    ends_with("an unknown topic is refused", 1, ("tier", "list", "-t", "none"), "no tier")
    ends_with("so is a place without tiers", 1, ("tier", "verify", "/etc"), "no tiers")
    ends_with("a tier in use cannot be deleted", 1, ("tier", "delete", name, "--yes"),
              f"the topic {name} uses it")


def verified(name, _):
    filled(name, 100, 100, 100, 100)
    argv = "tier", "verify", "--topic", name
    ends_with("a tier is whole", 0, argv, "whole, 4 objects")
    _, second, third, last = paths = [pathlib.Path(path) for path in objects(name)]
    saved = [path.read_bytes() for path in paths]
    second.unlink()
    third.write_bytes(saved[2][:-1] + b"?")
    last.unlink()
    ends_with("verify names missing and damaged offsets", 1, argv,
              f"100 to 199 of {name} partition 0 are missing",
              f"200 to 299 of {name} partition 0 are unreadable",
              f"300 to 399 of {name} partition 0 are missing")

    def lost(*more):
        (tier,) = json.loads(call(*argv, "--json", *more).stdout)
        return [(each["first"], each["end"]) for each in tier["lost"]]
    equal("--quick finds the missing ones", lost("--quick"), [(100, 200), (300, 400)])
    equal("without a broker, the end is unknown", lost(PLACE), [(100, 200), (200, 300)])
    for path, data in zip(paths, saved, strict=True):
        path.write_bytes(data)
    ends_with("objects that are put back mend it", 0, argv, "whole")


def deleted(name, _):
    path = filled(name, 100)
    old = objects(name)
    kbroker("topic", "delete", name)
    say(stays(old), "the tier of a deleted topic stays")
    equal("the list says why", state(path), "deleted")
    ends_with("it cannot be deleted", 1, ("tier", "delete", name, "--yes"), "undeleted")
    kbroker("topic", "undelete", name)
    equal("the undeleted topic has its records", cat(device(name)), lines(0, 100))

    kbroker("topic", "delete", name)
    tiered(name)
    offload(name, 70)
    ends_with("a name with two tiers is ambiguous", 1, ("tier", "delete", name, "--yes"),
              "specify an id")
    kbroker("topic", "undelete", name, "--as", "former")
    equal("a new topic and the old one of its name have their own records",
          (cat(device(name)), cat(device("former"))), (lines(0, 70), lines(0, 100)))
    kbroker("topic", "delete", "former")
    kbroker("topic", "delete", "--now", "former")
    say(is_freed(path), "a purge frees the tier")
    ends_with("and leaves the new topic's", 0, ("tier", "verify", "-t", name), "whole, 1 object")


def expired(name, _):
    path = filled(name, 100)
    kbroker("broker", "alter", "--config", "deleted.topic.retention.ms=5000")
    kbroker("topic", "delete", name)
    say(is_freed(path), "the tier goes when the topic can no longer be undeleted")
    kbroker("broker", "alter", "--delete-config", "deleted.topic.retention.ms")


def unseen(name, service):
    path = filled(name, 100)
    old = objects(name)
    service.kill()
    kbroker("topic", "delete", "--now", name)
    service.start()
    wait_for((path / "gone").exists)
    say(stays(old), "the tier stays if no service has seen the topic go")
    say(path.name in service.log(), "the log names it", service.log())
    service.kill()
    (path / "gone").write_text('{"until": 1, "freeing": false}')
    service.start()
    say(is_freed(path), "it goes when the time in its tombstone has passed")


def switched(name, _):
    path = filled(name, 100)
    alter(name, *OFF)
    wait_for((path / "gone").exists)
    alter(name, "remote.storage.enable=true")
    offload(name, 100)
    say(not (path / "gone").exists() and stays(objects(name)[-1:]),
        "a topic that is tiered again removes the tombstone, and keeps its tier")
    equal("it has the records since then", cat(device(name)), lines(100, 200))
    alter(name, *OFF)
    kbroker("topic", "alter", name, "--delete-config", "remote.log.delete.on.disable")
    say(stays(objects(name)), "the tier stays while the topic does not allow its deletion")
    equal("the list says so", state(path), "kept")
    alter(name, *OFF)
    fill(name, 100)
    say(is_freed(path), "switching tiering off frees the tier")
    alter(name, "remote.storage.enable=true")
    offloaded(name, 300)
    equal("it can be switched on again", cat(device(name)), lines(200, 300))
    ends_with("and the new tier is whole", 0, ("tier", "verify", "-t", name), "whole")


def interrupted(name, service):
    """Another node may still be deleting when the topic is tiered again."""
    path = filled(name, 100)
    service.kill()
    alter(name, *OFF)
    until(name, lambda at: at.log_start == 100)
    end = fill(name, 100)
    (path / "gone").write_text('{"until": 1, "freeing": true}')
    shutil.rmtree(path / "0")
    equal("the list shows a deletion that has begun", state(path), "freeing")
    alter(name, "remote.storage.enable=true")
    service.start()
    say(not comes_true(lambda: objects(name), JANITOR_SECONDS), "nothing is uploaded at first")
    say(comes_true(lambda: offsets(name).local_start == end, 120), "but after the other's time")
    equal("and nothing is lost", cat(device(name)), lines(100, 200))


run(lambda service: each_part(described, verified, deleted, expired, unseen, switched, interrupted,
                              given=(service,)))
