#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A start notices files that look valid by themselves, but are changed, outdated or missing."""
import contextlib
import pathlib
import shutil
import subprocess

from device_lib import DEV, DIR, kbroker, lines_of, run, topic
from tap import equal, say
from waits import comes_true

TOP = pathlib.Path(DIR)
GOOD = pathlib.Path("/run/damaged-files")
METADATA = TOP / f"__cluster_metadata-0/{0:020}.log"
POINTS = TOP / "recovery-point-offset-checkpoint"


def attempt(*argv, stdin=""):
    done = subprocess.run(("kbroker", *argv), input=stdin, capture_output=True, text=True,
                          check=False)
    return done.stdout + done.stderr if done.returncode else ""


def start():
    return attempt("broker", "start", "--dir", DIR)


def logged(words):
    return subprocess.check_output("dmesg").count(words.encode())


def replace(path, old, new):
    data = path.read_bytes()
    assert old in data
    path.write_bytes(data.replace(old, new))


def remove(pattern):
    for path in TOP.glob(pattern):
        path.unlink()


def count(name):
    return len(lines_of(f"{DEV}/{name}/0").splitlines())


@contextlib.contextmanager
def damage(name, warning=None, refusal=None):
    """Start a copy of the good directory, after the block has damaged it."""
    attempt("broker", "stop")
    shutil.rmtree(TOP)
    shutil.copytree(GOOD, TOP)
    yield
    before = warning and logged(warning)
    said = start()
    say(refusal in said if refusal else not said, f"{name}: {refusal or 'the broker starts'}", said)
    if warning:
        say(comes_true(lambda: logged(warning) > before), f"{name}: {warning}")


def prepare():
    topic("t", 1, "segment.bytes=16384")
    topic("c", 1, "segment.bytes=16384", "cleanup.policy=compact", "min.compaction.lag.ms=86400000")
    topic("gone")
    for name in "t", "c", "gone":
        for key in range(4):
            assert not attempt("produce", name, "--key", str(key), stdin="x" * 10000 + "\n")
    kbroker("partition", "delete-records", "t", "0", "--offset", "1")
    kbroker("topic", "delete", "gone")
    assert not attempt("user", "add", "bob", "--password-file", "-", stdin="secret")
    kbroker("acl", "add", "bob", "read", "topic:t")
    earlier = (TOP / ".acls").read_bytes()
    kbroker("acl", "add", "bob", "read", "topic:c")
    kbroker("broker", "stop")
    shutil.copytree(TOP, GOOD, ignore=shutil.ignore_patterns(".reserve"))
    return earlier


def checkpoints():
    starts = TOP / "log-start-offset-checkpoint"
    for name, path, old, new in (("a log start", starts, b"t 0 1", b"t 0 9"),
                                 ("a recovery point", POINTS, b"t 0 4", b"t 0 5"),
                                 ("a version", starts, b"0\n4\n", b"1\n4\n")):
        with damage(name, f"{path.name} is corrupt"):
            replace(path, old, new)
        equal("no record is lost", count("t"), 3)
    with damage("the log starts of a former topic", "outdated; using its copy"):
        start()
        kbroker("topic", "delete", "t")
        topic("t")
        assert not attempt("produce", "t", stdin="first\nsecond\n")
        kbroker("broker", "stop")
        shutil.copy(GOOD / starts.name, starts)
        said = attempt("log", "check", "--strict", DIR)
        say("the broker uses its copy" in said, "the check knows that, too", said)
    equal("they delete no record of the new one", count("t"), 2)
    with damage("log starts that an older version has written"):
        starts.write_text("0\n1\nt 0 2\n")
    equal("they override the copy", count("t"), 2)
    with damage("one bit in partition.metadata"):
        replace(TOP / "t-0/partition.metadata", b"topic_id", b"topic_ie")
    equal("its partition works", count("t"), 3)


def segments():
    with damage("the first segment", "t-0: the segment with offset 1 is missing"):
        remove(f"t-0/{1:020}.*")
    say("t/0 has lost records at offset 1" in kbroker("top", "--json"), "top names the loss")
    with damage("the active segment", "t-0: found corruption at offset 3; the partition stays online"):
        replace(TOP / f"t-0/{3:020}.log", b"xx", b"xy")
    say("t/0 is corrupt at offset 3" in kbroker("top", "--json"), "top names the damage")
    with damage("a middle segment", "t-0: found corruption at offset 2"):
        remove(f"t-0/{2:020}.log")
    with damage("a segment of a compacted topic", "c-0: found corruption at offset 2"):
        remove(f"c-0/{2:020}.*")
    with damage("a log that comes with a gap"):
        remove(f"c-0/{2:020}.*")
        POINTS.write_text("0\n1\nc 0 4\n")
    say((TOP / "c-0/foreign-gaps").exists() and count("c") == 3, "it is noted, and read")
    kbroker("topic", "delete", "c")
    remove("c-0.*/foreign-gaps")
    kbroker("topic", "undelete", "c")
    say((TOP / "c-0/foreign-gaps").exists(), "an undelete notes it, too")
    kbroker("broker", "stop", "--crash")
    POINTS.unlink()
    equal("a start without a recovery point keeps all records", (start(), count("c")), ("", 3))


def rights(earlier):
    with damage("a user's name", refusal=".users is corrupt or outdated"):
        replace(TOP / ".users", b" bob", b" bnb")
    with damage("earlier ACLs", refusal=".acls is corrupt or outdated"):
        (TOP / ".acls").write_bytes(earlier)
    with damage("earlier ACLs after a crash", refusal=".acls is corrupt or outdated"):
        (TOP / ".acls").write_bytes(earlier)
        remove(".kafka_cleanshutdown")
    for ending, end in (("a stop", lambda: POINTS.write_text("0\n1\nt 0 4\n")),
                        ("a crash", lambda: remove(".kafka_cleanshutdown"))):
        with damage(f"ACLs that an older version has changed before {ending}"):
            (TOP / ".acls.tmp").write_bytes(earlier)
            (TOP / ".acls.tmp").rename(TOP / ".acls")
            end()
            equal("the check accepts them", attempt("log", "check", DIR), "")
    for pattern, refusal in ("acls.required", None), (".acls*", ".acls is corrupt or outdated"):
        with damage(f"an earlier {pattern}", refusal=refusal):
            start()
            kbroker("acl", "delete", "bob")
            kbroker("broker", "stop")
            for path in GOOD.glob(pattern):
                shutil.copy(path, TOP)
            equal("the check agrees", bool(attempt("log", "check", DIR)), bool(refusal))
    with damage("rights under a running broker"):
        start()
        kbroker("user", "map", "bob", "nobody")
        good = {name: (TOP / name).read_bytes() for name in (".acls", ".users", ".entries")}
        (TOP / ".acls").write_bytes(earlier)
        replace(TOP / ".users", b" bob", b" bnb")
        remove(".entries")
        kbroker("broker", "stop")
    equal("its stop has restored them", {name: (TOP / name).read_bytes() for name in good}, good)
    with damage("the checksum itself"):
        (TOP / "acls.required").write_bytes(b"12345678")
    with damage("a deleted topic's owner", "which describes a deleted topic"):
        replace(next(TOP.glob("deleted-*")), b"uid=0", b"uid=1")
    for change in (("topic", "alter", "t", "--mode", "0400"),
                   ("topic", "alter", "t", "--config", "retention.ms=-1"),
                   ("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")):
        with damage(f"a lost '{change[0]} alter'", refusal="__cluster_metadata-0 is corrupt"):
            start()
            before = METADATA.read_bytes()
            kbroker(*change)
            kbroker("broker", "stop", "--crash")
            METADATA.write_bytes(before)
    with damage("a lost option of a start", refusal="__cluster_metadata-0 is corrupt"):
        kbroker("broker", "start", "--dir", DIR, "--mode", "0400")
        kbroker("broker", "stop", "--crash")
        METADATA.write_bytes(before)


def crash_with_young_topic():
    start()
    topic("young")
    assert not attempt("produce", "young", stdin="record\n")
    kbroker("broker", "stop", "--crash")


def metadata():
    with damage("a new partition's directory", "young-0: cannot open the log"):
        crash_with_young_topic()
        shutil.rmtree(TOP / "young-0")
    with damage("a new topic's record and id"):
        crash_with_young_topic()
        shutil.copy(GOOD / METADATA.relative_to(TOP), METADATA)
        (TOP / "young-0/partition.metadata").write_bytes(b"")
        said = subprocess.getoutput(f"kbroker broker start --dir {DIR}")
        say("young-0-stray has records of an unknown topic" in said, "the start names it", said)
        kbroker("broker", "stop")
        kbroker("repair", "--dir", DIR, "--yes")
    equal("a repair brings it back", count("young"), 1)
    with damage("damage in the metadata log", "and configs are set aside in"):
        start()
        topic("first-new")
        topic("second-new")
        kbroker("broker", "stop", "--crash")
        shutil.copy(GOOD / POINTS.name, POINTS)
        replace(METADATA, b"first-new", b"first-old")
    copies = TOP.glob("__cluster_metadata-0.*-stray/*.log")
    equal("the copy has the later change", [b"second-new" in c.read_bytes() for c in copies],
          [True])


def main():
    earlier = prepare()
    try:
        checkpoints()
        segments()
        rights(earlier)
        metadata()
    finally:
        shutil.rmtree(GOOD)


run(main)
