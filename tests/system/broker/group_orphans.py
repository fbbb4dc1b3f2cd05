#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Configs outlast their group unless "group delete" removes them. Near the limit they are named."""
import json
import os
import subprocess

from device_lib import DIR, crc32c, kbroker, run, topic
from queue_lib import Worker, configure, put
from tap import equal, say

CONFIG = "share.delivery.count.limit=3"


def attempt(words):
    done = subprocess.run(["kbroker", *words.split()], capture_output=True, text=True)
    return done.returncode, done.stderr


def configured():
    return [row["group"] for row in json.loads(kbroker("group", "configs", "--json"))]


def notices():
    return str(json.loads(kbroker("top", "--json", "--count", "1"))["attention"])


def deletion():
    for name in "abc":
        configure(name, CONFIG, "share.retry.backoff.ms=5")
        with Worker("jobs", name) as worker:
            worker.take()
    kbroker("group", "delete", "b")
    equal("configs outlast their group", configured(), ["a", "b", "c"])
    equal("and are orphans then", kbroker("group", "configs", "--orphans").split(), ["b"])
    equal("also in JSON", json.loads(kbroker("group", "configs", "--orphans", "--json")), ["b"])
    with Worker("jobs", "a"):
        for words, status in (("a", 1), ("b typo", 1), ("typo", 1), ("typo --if-exists", 0),
                              ("c --offsets jobs", 2), ("c --no-wait", 2)):
            equal(f"delete --configs {words} removes nothing",
                  (attempt(f"group delete --configs {words}")[0], len(configured())), (status, 3))
    equal("--configs removes those of a group and of an orphan",
          (attempt("group delete --configs b c"), configured()), ((0, ""), ["a"]))
    equal("and the group", attempt("group describe c")[0], 1)


def fill(count):
    """Write the broker's file, which is quicker than so many changes."""
    kbroker("broker", "stop")
    names = ["a"] + [f"old{number:04}" for number in range(1, count)]
    lines = "".join(f"group {name}\t{CONFIG}\n" for name in names).encode()
    with open(f"{DIR}/.entries", "wb") as file:
        file.write(b"2\n%08x\n" % crc32c(lines) + lines)
    os.remove(f"{DIR}/entries.required")
    kbroker("broker", "start", "--dir", DIR)


def limit():
    named = "without a group: old0001, old0002, old0003, old0004, old0005, and more"
    fill(1799)
    say("have configs" not in notices(), "top is silent below nine tenths of the limit")
    status, said = attempt(f"group alter x --config {CONFIG}")
    say(status == 0 and "1800 of" in said and named in said, "there a change names orphans", said)
    say(named in notices(), "and so does top")
    fill(2000)
    for words in f"group alter x --config {CONFIG}", "work jobs --group x --retry-for 1h -- true":
        status, said = attempt(words)
        say(status == 1 and named in said, f"the refusal names them: {words}", said)
    kbroker("group", "delete", "--configs", "old0001")
    equal("the remedy makes room", attempt(f"group alter x --config {CONFIG}")[0], 0)


def main():
    kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=1")
    topic("jobs")
    put("jobs", b"job")
    deletion()
    limit()


run(main)
