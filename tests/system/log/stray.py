#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Stray directories and set-aside records are listed, never expire, and can be discarded."""
import json
import os
import pathlib
import pty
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


def on_terminal(*argv):
    ours, theirs = pty.openpty()
    subprocess.run(("kbroker", *argv), stdout=theirs, check=True)
    os.write(theirs, b"\0")
    shown = b""
    while not shown.endswith(b"\0"):
        shown += os.read(ours, 4096)
    os.close(ours)
    os.close(theirs)
    return shown.decode()


def findings():
    report = json.loads(kbroker("top", "--json", "-i", "1"))
    return {each["kind"]: str(each) for each in report["attention"]}


def strays():
    return sorted(path.name for path in TOP.glob("*-stray"))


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


def lose_topics(*partitions):
    """Leave a stray directory of each partition of "orders" that is named, with its own record."""
    for number, partition in enumerate(partitions):
        topic("orders", 2)
        pathlib.Path(f"{DEV}/orders/{partition}").write_bytes(b"copy %d\n" % number)
        kbroker("broker", "stop")
        shutil.copytree(TOP / f"orders-{partition}", TOP / "saved")
        kbroker("broker", "start", "--dir", DIR)
        kbroker("topic", "delete", "--now", "orders")
        kbroker("broker", "stop")
        (TOP / "saved").rename(TOP / f"orders-{partition}{f'.{number}' if number else ''}-stray")
        kbroker("broker", "start", "--dir", DIR)


def copies():
    names = ["orders-0-stray", "orders-0.1-stray", "orders-1.2-stray"]
    lose_topics(0, 0, 1)
    done = call("topic", "delete", "--now", "t", "orders")
    say(done.returncode == 1 and "does not exist" in done.stderr and os.path.exists(f"{DEV}/t"),
        "a stray directory is no topic, so nothing is deleted", done.stderr)
    topic("orders")
    kbroker("topic", "delete", "orders")
    for _ in range(2):
        kbroker("topic", "delete", "--now", "--if-exists", "orders")
    equal("delete --now leaves stray directories", strays(), names)

    shown = on_terminal("topic", "list", "--deleted")
    say(all(name in shown for name in names), "a terminal shows the directories", shown)
    equal("a pipe has its six columns",
          {row.count("\t") for row in call("topic", "list", "--deleted").stdout.splitlines()}, {5})
    done = call("topic", "undelete", "orders", "--partition", "0", "--as", "either")
    say(not done.returncode and "--directory" in done.stderr, "undelete says that it left a copy",
        done.stderr)
    for command in ("undelete", "--as", "none"), ("discard", "--yes"):
        wrong = [("orders", "--directory", ""), ("orders", "--directory", str(TOP / names[0])),
                 ("orders", "--directory", "orders-9-stray"), ("t", "--directory", names[0]),
                 ("orders", "--directory", names[0], "--partition", "1")]
        equal(f"{command[0]} refuses a wrong directory",
              [call("topic", *command, *each).returncode for each in wrong], [2, 2, 1, 1, 1])
    equal("--directory needs --as",
          call("topic", "undelete", "orders", "--directory", names[0]).returncode, 2)
    for number, name in enumerate(names):
        kbroker("topic", "undelete", "orders", "--directory", name, "--as", f"copy{number}")
        kbroker("topic", "discard", "orders", "--directory", name, "--yes")
        equal(f"{name} alone is copied and removed", (lines_of(f"{DEV}/copy{number}/0"), strays()),
              (b"copy %d\n" % number, names[number + 1:]))


def rewritten_metadata():
    max(TOP.glob("__cluster_metadata-0/*.log")).unlink()
    topic("later")
    equal("a metadata log that is written again leaves no entry", (listed(), strays()), ([], []))


def main():
    said = prepare()
    say("t-1-stray" in said and "topic list --deleted" in said, "the start names the list", said)
    kept = [("gone", "stray 0"), ("t", "end of 0"), ("t", "stray 1")]
    equal("which has everything", listed(), [("deleted", "1"), *kept])
    say("topic discard" in call("topic", "list", "--deleted").stderr, "and names the remedy")
    equal("top warns", sorted(kind for kind in findings() if "stray" in kind or "aside" in kind),
          ["records_set_aside", "stray_directories"])
    say("kbroker repair" in findings()["stray_directories"], "and advises a repair")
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
    kbroker("broker", "alter", "--config", "deleted.topic.retention.ms=3600000")
    rewritten_metadata()
    copies()


run(main)
