#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Stray directories and set-aside records are listed, never expire, and can be discarded."""
import json
import pathlib
import shutil
import subprocess

from device_lib import DEV, DIR, batches_in, kbroker, lines_of, run, topic
from tap import equal, say
from waits import wait_for

TOP = pathlib.Path(DIR)
FIRST = f"{0:020}.log"


def call(*argv):
    return subprocess.run(("kbroker", *argv), stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, check=False)


def listed():
    rows = call("topic", "list", "--deleted").stdout.splitlines()[1:]
    return sorted(tuple(row.split("\t")[:2]) for row in rows)


def findings():
    report = json.loads(kbroker("top", "--json", "-i", "1"))
    return sorted(each["kind"] for each in report["attention"])


def prepare():
    for name in "t", "gone", "deleted":
        device = pathlib.Path(topic(name, 1))
        for number in range(4):
            device.write_bytes(b"%d\n" % number)
    kbroker("topic", "delete", "gone", "deleted")
    kbroker("broker", "stop")
    # An older version has crashed while it deleted a new topic, and has started again.
    gone, = TOP.glob("gone-0.deleted-*")
    (gone / "partition.metadata").write_bytes(b"")
    gone.rename(TOP / "gone-0-stray")
    # The metadata log lacks this partition of a live topic.
    shutil.copytree(TOP / "t-0", TOP / "t-1")
    # The second batch is damaged, and no checkpoint covers it.
    (TOP / ".kafka_cleanshutdown").unlink()
    (TOP / "recovery-point-offset-checkpoint").unlink()
    with open(TOP / "t-0" / FIRST, "r+b") as file:
        file.seek(len(batches_in(file.name)) // 2 - 2)
        file.write(b"?")
    return call("broker", "start", "--dir", DIR).stderr


def main():
    said = prepare()
    say("t-1-stray" in said and "topic list --deleted" in said, "the start names the list", said)
    kept = [("gone", "stray 0"), ("t", "end of 0"), ("t", "stray 1")]
    equal("which has everything", listed(), [("deleted", "1"), *kept])
    say("topic discard" in call("topic", "list", "--deleted").stderr, "and names the remedy")
    equal("top warns", [kind for kind in findings() if "stray" in kind or "aside" in kind],
          ["records_set_aside", "stray_directories"])
    kbroker("broker", "alter", "--config", "deleted.topic.retention.ms=1",
            "--config", "log.retention.check.interval.ms=100")
    wait_for(lambda: ("deleted", "1") not in listed())
    equal("only the deleted topic expires", listed(), kept)

    kbroker("topic", "undelete", "gone", "--partition", "0", "--as", "rescued")
    equal("a stray directory without an id can be copied", lines_of(f"{DEV}/rescued/0"),
          b"0\n1\n2\n3\n")
    done = call("topic", "discard", "t")
    say(done.returncode == 1 and "--yes" in done.stderr and listed() == kept,
        "discard needs a confirmation", done.stderr)
    kbroker("topic", "discard", "t", "--partition", "1", "--yes")
    equal("it removes one partition's directory", listed(), kept[:2])
    kbroker("topic", "discard", "t", "--yes")
    kbroker("topic", "discard", "gone", "--yes")
    equal("or all", (listed(), list(TOP.glob("*-stray"))), ([], []))
    equal("the topic stays", lines_of(f"{DEV}/t/0"), b"0\n")
    done = call("topic", "discard", "t", "--yes")
    say(done.returncode == 1 and "no such records" in done.stderr, "nothing is left", done.stderr)


run(main)
