#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backups that go on for long: merged objects, lists, damage that is replaced, shares, sweeps, their age, and keys."""
import base64
import glob
import hashlib
import os
import pathlib
import shutil

from backup_lib import (PLACE, as_json, bulk, call, contents, edit_manifest, ends_with, flip, fresh_broker, manifests, now_ms, objects,
                        state_of, write)
from device_lib import DEV, LINES, kbroker, run, topic
from tap import equal, say
from waits import comes_true

HOURS = 300
AGES = "/var/lib/kbroker-backup"


def files(pattern):
    return sorted(glob.glob(f"{PLACE}/records/*/*/{pattern}"))


def count_of(number):
    return as_json("backup", "list", PLACE, "--backup", str(number))["topics"][0]["partitions"][0]["objects"]


def restores(name, source, *options):
    done = call("restore", PLACE, source, "--as", "copy", *options)
    say(not done.returncode and state_of("copy") == state_of(source), name, done.stderr)
    call("topic", "delete", "copy", "--now")


def merges():
    path = topic("slow")
    for hour in range(10):
        write(path, LINES, b"%d\n" % hour)
        kbroker("backup", PLACE)
    equal("small objects are merged", [count_of(number) for number in (8, 9, 10)], [8, 1, 2])
    restores("and restored", "slow")
    lazy = ("backup", "prune", PLACE, "--sweep-after", "50%", "--keep")
    equal("a first prune sweeps", as_json(*lazy, "3")["swept"], True)
    kbroker("backup", PLACE)
    done = as_json(*lazy, "1")
    equal("with little that is new, the next one removes only manifests", (done["swept"], len(manifests()), len(objects())), (False, 1, 10))
    write(path, LINES, b"x" * 2000 + b"\n")
    kbroker("backup", PLACE)
    equal("and a later one the objects", (as_json(*lazy, "1")["removed_objects"], len(objects())), (8, 3))
    kbroker("topic", "delete", "slow", "--now")
    shutil.rmtree(PLACE)


def failing():
    """The timer also prunes after a backup or a verify that has failed."""
    timed = ("backup", "prune", PLACE, "--sweep-after", "100%", "--keep", "1")
    path = topic("t")
    bulk(path, 2)
    kbroker("backup", PLACE)
    os.unlink(manifests()[0])
    shutil.rmtree(f"{PLACE}/made")
    equal("a timed prune leaves the objects of an unfinished first backup to the next one", (as_json(*timed)["swept"], len(objects())), (False, 1))
    kbroker("backup", PLACE)
    kbroker(*timed)
    kbroker("partition", "delete-records", "t", "0", "--offset", "4")
    write(path, LINES, b"a\n")
    kbroker("backup", PLACE)
    equal("a prune that finds no new backup frees what earlier ones have put off, once",
          ([as_json(*timed)["swept"] for _ in range(3)], len(objects())), ([False, True, False], 1))

    def kept():
        return [int(each.split("-")[0]) for each in as_json(*timed)["kept"]]

    for line in b"b\n", b"c\n":
        write(path, LINES, line)
        kbroker("backup", PLACE)
    flip(objects()[-1])
    call("backup", "verify", PLACE)
    equal("a damaged backup does not displace the last undamaged one", kept(), [3, 4])
    kbroker("backup", PLACE)
    equal("which goes after the repair", kept(), [5])
    kbroker("backup", PLACE)
    kbroker("backup", "prune", PLACE)
    flip(manifests()[-1])
    equal("nor does one whose manifest was damaged after a prune had read it", (call(*timed).returncode, len(manifests())), (1, 2))
    kbroker("backup", "prune", PLACE, "--backup", "6")
    kbroker("backup", PLACE)
    flip(objects()[0])
    call("backup", "verify", PLACE)
    equal("damage that all backups share keeps none of them", kept(), [6])
    kbroker("topic", "delete", "t", "--now")
    shutil.rmtree(PLACE)


def split_first_object(lines):
    """As if each batch had been a backup's object"""
    path = pathlib.Path(objects()[0])
    data, pieces = path.read_bytes(), []
    path.unlink()
    while data:
        size, first = 12 + int.from_bytes(data[8:12], "big"), int.from_bytes(data[:8], "big")
        digest, stamp = hashlib.sha256(data[:size]).hexdigest(), int.from_bytes(data[35:43], "big")
        path.with_name(f"{first:020}-{first + 1:020}-{digest}.log").write_bytes(data[:size])
        pieces.append({"type": "object", "first": first, "end": first + 1, "bytes": size, "records": 1, "oldest": stamp, "newest": stamp,
                       "sha256": digest})
        data = data[size:]
    at = next(number for number, line in enumerate(lines) if line.get("type") == "object")
    lines[at:at + 1] = pieces


def lists():
    path = topic("long")
    write(path, LINES, *(b"%d\n" % hour for hour in range(HOURS)))
    kbroker("backup", PLACE)
    edit_manifest(manifests()[0], split_first_object)
    bulk(path, 9)
    # The backup after a partial one merges nothing, so the small objects stay.
    edit_manifest(manifests()[0], lambda lines: next(line for line in lines if line.get("type") == "topic").update(lacks="nothing"))
    kbroker("backup", PLACE)
    lines = len(pathlib.Path(manifests()[1]).read_bytes().splitlines())
    equal("a manifest names lists in place of many objects", (count_of(2), len(files("*.list")), lines < 30), (HOURS + 2, 19, True))
    kbroker("backup", "prune", PLACE, "--keep", "1")
    restores("they are restored", "long")
    equal("and printed", kbroker("log", "dump", PLACE, "--offset", "17", "--format", "%o\n").split()[:2], ["17", "18"])
    equal("the shares together have each object once", sum(shares()), HOURS + 2)

    flip(objects()[20])
    ends_with("a verify marks a damaged object", 1, ("backup", "verify", PLACE), "offsets 20 to 20 of long", "the next backup writes")
    ends_with("the next backup writes it again", 0, ("backup", PLACE), f"{objects()[20]} is missing or corrupt")
    ends_with("which mends the earlier ones, too", 0, ("backup", "verify", PLACE))
    equal("and leaves no mark", glob.glob(f"{PLACE}/damaged/**/*.log", recursive=True), [])

    kbroker("partition", "delete-records", "long", "0", "--offset", "40")
    kbroker("backup", PLACE)
    kbroker("backup", "prune", PLACE, "--keep", "1")
    equal("objects and lists go with their records", (len(objects()), len(files("*.list"))), (HOURS + 2 - 40, 15))
    restores("and the others stay", "long")

    lost, before = files("*.list")[-1], objects()
    os.unlink(lost)
    kbroker("backup", "prune", PLACE)
    equal("a prune keeps the objects of a lost list", objects(), before)
    ends_with("a restore names that list", 1, ("restore", PLACE, "long", "--as", "x"), lost, "--skip-damaged")
    kbroker("topic", "delete", "x", "--now")
    ends_with("the next backup does without it", 0, ("backup", PLACE), lost)
    restores("and is whole", "long")
    kbroker("topic", "delete", "long", "--now")
    shutil.rmtree(PLACE)


def shares():
    for _ in range(4):
        kbroker("backup", PLACE)
        yield as_json("backup", "verify", PLACE, "--share", "25%")[0]["objects"]


def watched():
    return as_json("top")


def age():
    os.makedirs(PLACE)
    call("backup", f"{PLACE}/none/none", "--warn-after", "1s")
    say(comes_true(lambda: any("no complete backup" in each["text"] for each in watched()["attention"])), "top warns of backups that keep failing")
    shutil.rmtree(f"{AGES}/kbroker")
    began = now_ms()
    kbroker("backup", PLACE, "--warn-after", "1d")
    found = watched()["backups"]
    say([(each["place"], each["overdue"]) for each in found] == [(PLACE, False)] and found[0]["age_ms"] <= now_ms() - began,
        "and has the age of the last whole one", str(found))
    shutil.rmtree(f"{AGES}/kbroker")
    shutil.rmtree(PLACE)


def key_file(name, text, encoding="ascii"):
    path = pathlib.Path(f"{PLACE}.{name}")
    path.write_text(text, encoding=encoding)
    path.chmod(0o600)
    return "--key-file", str(path)


def keys():
    secret = os.urandom(32)
    key, other = key_file("key", base64.b64encode(secret).decode() + "\n"), key_file("other", "ab" * 32)
    write(topic("hidden"), LINES, b"a secret record\n")
    call("user", "add", "alice", "--password-file", "-", input="a secret word\n")
    kbroker("backup", f"{PLACE}-plain")
    kbroker("backup", PLACE, *key)
    kbroker("backup", "prune", PLACE, *key)
    stored = b"".join(path.read_bytes() for path in pathlib.Path(PLACE).rglob("*") if path.is_file())
    equal("an encrypted place has no record, name or checksum",
          ([word for word in (b"secret record", b"hidden", b"alice") if word in stored],
           os.path.basename(objects()[0]) == os.path.basename(objects(f"{PLACE}-plain")[0])), ([], False))
    equal("the next backup continues it", as_json("backup", PLACE, *key)["added_bytes"], 0)
    ends_with("the key can be hexadecimal, as Windows saves it", 0,
              ("backup", "verify", PLACE,
               *key_file("windows", f" {secret.hex().upper()}\r\n", "utf-8-sig")))
    ends_with("but not in UTF-16", 1,
              ("backup", "verify", PLACE, *key_file("wide", secret.hex(), "utf-16")), "as UTF-8")
    ends_with("a password is no key", 1, ("backup", "verify", PLACE, *key_file("word", "correct horse")), "32 random bytes")
    for command in (("backup", PLACE), ("backup", PLACE, "--full"), ("backup", "list", PLACE), ("backup", "verify", PLACE),
                    ("backup", "prune", PLACE, "--keep", "1"), ("restore", PLACE), ("log", "dump", PLACE)):
        ends_with(f"{' '.join(command)} names a missing key", 1, command, "the key is missing")
        ends_with("and a wrong one", 1, (*command, *other), "is wrong")
    ends_with("also where no backup would stay", 1, ("backup", "prune", PLACE, "--backup", "1", "--backup", "2", *other), "is wrong")
    equal("none of which has changed anything", (len(manifests()), len(objects())), (2, 1))
    forged = shutil.copy(manifests(f"{PLACE}-plain")[0], f"{PLACE}/backups")
    ends_with("a manifest that is not encrypted is refused", 1, ("restore", PLACE, *key), "is not encrypted")
    os.unlink(forged)
    flip(objects()[0])
    ends_with("so is a changed object", 1, ("backup", "verify", PLACE, *key), "or was modified")
    kbroker("backup", PLACE, *key)
    wanted = contents(f"{DEV}/hidden/0")
    fresh_broker()
    ends_with("it is restored with the key", 0, ("restore", PLACE, *key), "users")
    equal("and has the record", contents(f"{DEV}/hidden/0"), wanted)
    for path in glob.glob(f"{PLACE}*"):
        (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)


def main():
    for part in (merges, failing, lists, age, keys):
        part()


run(main)
