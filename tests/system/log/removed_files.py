#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A running broker restores the files that a cleanup job has removed, and a repair finds the topics
of a stopped one."""
import os
import pathlib
import shutil
import subprocess

from device_lib import DEV, DIR, kbroker, lines_of, run, topic
from tap import equal, say
from waits import comes_true

TOP = pathlib.Path(DIR)
METADATA = TOP / "__cluster_metadata-0"


def attempt(*argv):
    """Return the output of a command that fails."""
    done = subprocess.run(("kbroker", *argv), capture_output=True, text=True, check=False)
    return done.stdout + done.stderr if done.returncode else ""


def start():
    return attempt("broker", "start", "--dir", DIR)


def remove(*patterns):
    for pattern in patterns:
        for path in TOP.glob(pattern):
            path.unlink()


def segment():
    return max(METADATA.glob("*.log"))


def records(name):
    return os.path.exists(f"{DEV}/{name}") and len(lines_of(f"{DEV}/{name}/0").splitlines())


def stopped():
    device = pathlib.Path(topic("old", 1, "segment.bytes=16384"))
    for _ in range(3):
        device.write_bytes(b"x" * 10000 + b"\n")
    kbroker("broker", "stop", "--crash")
    remove(f"*/{0:020}.*", "*/partition.metadata", "**/*checkpoint")
    say("__cluster_metadata-0 is damaged" in start(), "no start goes on without the configs")
    attempt("broker", "stop")
    kbroker("repair", "--dir", DIR, "--yes")
    equal("a repair finds a topic by its later segments", (start(), records("old")), ("", 2))


def survives(name, *how):
    kbroker("broker", "stop", *how)
    equal(f"{name}: the directory is whole", attempt("log", "check", DIR) + start(), "")
    equal(f"{name}: the record, mode, config and ACL stay",
          (records("t"), os.stat(f"{DEV}/t/0").st_mode & 0o777,
           "123456789" in kbroker("topic", "describe", "t", "--json"),
           "bob" in kbroker("acl", "list")), (1, 0o604, True, True))


def running():
    kbroker("topic", "create", "t", "--mode", "0604", "--config", "retention.ms=123456789")
    pathlib.Path(f"{DEV}/t/0").write_bytes(b"record\n")
    kbroker("acl", "add", "bob", "read", "topic:t")
    segment().unlink()
    survives("removed before a stop")
    segment().write_bytes(segment().read_bytes().replace(b"123456789", b"123456788"))
    survives("changed before a stop")
    os.truncate(segment(), 70)
    topic("later")
    survives("shortened before a change", "--crash")
    say(os.path.exists(f"{DEV}/later"), "the change is kept")
    METADATA.rename(TOP / "moved")
    shutil.rmtree(TOP / "moved")
    remove("*acls*", "*checkpoint", "meta.properties")
    say(comes_true((TOP / "meta.properties").exists), "an idle broker restores its files")
    survives("removed before a crash", "--crash")
    equal("no remains are left", list(TOP.glob("__cluster_metadata-0.*")), [])


def unwritable():
    subprocess.run(("chattr", "+i", DIR), check=True)
    segment().unlink()
    said = attempt("broker", "stop")
    subprocess.run(("chattr", "-i", DIR), check=True)
    say("could not restore" in said, "a stop fails if it cannot save the topics", said)


def main():
    stopped()
    running()
    unwritable()


run(main)
