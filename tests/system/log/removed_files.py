#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A running broker restores the files that a cleanup job has removed, and a repair finds the topics
of a stopped one."""
import errno
import os
import pathlib
import shutil
import subprocess

from device_lib import DEV, DIR, Thread, fails, kbroker, lines_of, run, topic
from hold_lib import OFTEN, SHORT, age, options, reaches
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
    say("__cluster_metadata-0 is corrupt" in start(), "no start goes on without the configs")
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


def same_properties(name):
    path = TOP / "meta.properties"
    before = path.read_text()
    path.unlink()
    equal(f"meta.properties is restored {name}", comes_true(path.exists) and path.read_text(),
          before)


def properties():
    same_properties("without a journal")
    devices = [pathlib.Path(topic(f"small{number}")) for number in range(4)]

    def has_journal():
        for thread in [Thread(device.write_bytes, b"record\n") for device in devices]:
            thread.result()
        return "journal.id" in (TOP / "meta.properties").read_text()

    say(comes_true(has_journal), "small writes create a journal")
    same_properties("with the journal's id")


def retention():
    kbroker("broker", "alter", *options(OFTEN))
    topic("busy", 1, *SHORT)
    path = TOP / "busy-0/partition.metadata"
    before = path.read_text()
    path.unlink()
    age("busy", 2, 0)
    equal("retention restores partition.metadata, so that a crash does not show a loss",
          (reaches("busy", [1]), path.exists() and path.read_text()), ([1], before))


def misses_file(device):
    try:
        pathlib.Path(f"{device}.now").read_bytes()
    except FileNotFoundError:
        return True
    return False


def shows(word, device):
    return word in kbroker("partition", "describe", *device.parts[-2:])


def last_segment():
    record = b"x" * 100000 + b"\n"  # This is too large for the journal.
    lost = [pathlib.Path(path) for path in topic("open", 2)]
    for device in lost:
        device.write_bytes(record)
    remove("open-0/*.log")
    os.truncate(TOP / f"open-1/{0:020}.log", 0)
    for device in lost:
        fails(f"a write to {device} fails", errno.EIO, device.write_bytes, record)
    kbroker("broker", "alter", *options("log.segment.files.max=16"))
    crowd = [pathlib.Path(path) for path in topic("crowd", 20)]
    for device in crowd:
        device.write_bytes(record)
    remove("crowd-*/*.log")
    closed = next(filter(misses_file, crowd))
    say(comes_true(lambda: shows("damaged", closed), 20), "a file that a read misses is damage")
    for turn in "first", "second":
        attempt("broker", "stop")
        start()
        equal(f"the {turn} start does not reuse the offsets of a lost segment",
              [device for device in (*lost, closed) if not shows("failed", device)], [])


def unwritable():
    subprocess.run(("chattr", "+i", DIR), check=True)
    segment().unlink()
    said = attempt("broker", "stop")
    subprocess.run(("chattr", "-i", DIR), check=True)
    say("could not restore" in said, "a stop fails if it cannot save the topics", said)


def main():
    stopped()
    running()
    properties()
    retention()
    last_segment()
    unwritable()


run(main)
