#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backups outlast a wrong clock, a clone, a disk that is not mounted, and damage to their files."""
import os
import pathlib
import shutil
import socket
import subprocess

from backup_lib import (PLACE, as_json, call, contents, edit_manifest, ends_with, fresh_broker,
                        manifests, now_ms, write)
from clock_lib import DAY, later
from device_lib import (DEV, DIR, LINES, RECORD, kbroker, open_, record, run, topic, txn_begin,
                        txn_commit)
from tap import equal, say
from waits import comes_true

NOTES = "/var/lib/kbroker-backup/kbroker"
COPIES = f"{PLACE}-copies"


def kept(*options):
    done = as_json("backup", "prune", PLACE, *options)
    return [int(each.split("-")[0]) for each in done["kept"]]


def date(*ages):
    """Give the first backups these ages, in days."""
    shutil.rmtree(f"{PLACE}/state", ignore_errors=True)
    for path, age in zip(manifests(), ages):
        started = now_ms() - age * DAY * 1000
        edit_manifest(path, lambda lines, started=started: lines[0].update(started=started))


def clock():
    kbroker("backup", PLACE)
    kbroker("backup", PLACE, "--topic", "t")
    for _ in range(4):
        kbroker("backup", PLACE)
    month = "--keep-for", "30d", "--dry-run"
    date(35, 28, 21, 14, 7, 0)
    equal("--keep-for removes an old backup", kept(*month), [2, 3, 4, 5, 6])
    equal("of rare backups it keeps one more", kept("--keep-for", "3d", "-n"), [2, 5, 6])
    date(5, 4, 3, 2, 1, 0)
    with later(29):
        equal("a jump that is shorter than the span removes none", len(kept(*month)), 6)
    with later(8 * 365):
        kbroker("backup", PLACE)
        equal("nor does one of years", len(kept(*month)), 7)
        ends_with("the prune says why", 0, ("backup", "prune", PLACE, *month), "may have jumped: 5")
        equal("a jump ends no choice of topics", kept("--keep", "1", "-n"), [2, 7])
    kbroker("backup", PLACE)
    with later(8 * 365):
        equal("the same mistake can recur", len(kept(*month)), 8)
    date(3001, 3000, -3000, 36, 27, 18, 9, 0)
    equal("the backups around a jump go in their time", kept(*month), [5, 6, 7, 8])


def copy_broker(*names):
    kbroker("broker", "stop")
    for name in names:
        subprocess.run(("mkdir", "-p", f"{COPIES}/{name}/notes"), check=True)
        subprocess.run(("cp", "-a", DIR, f"{COPIES}/{name}/logs"), check=True)
    kbroker("broker", "start", "--dir", DIR)


def become(name, host=None):
    """This machine becomes one of the copies."""
    kbroker("broker", "stop")
    socket.sethostname(host or name)
    kbroker("broker", "start", "--dir", f"{COPIES}/{name}/logs")


def branches():
    return [each.get("branch") for each in as_json("backup", "list", PLACE)]


def clone():
    copy_broker("original", "clone")
    become("original")
    for line in b"b\n", b"c\n":
        write(f"{DEV}/t/0", LINES, line)
        kbroker("backup", PLACE)
    become("clone")
    ends_with("a clone's backup begins a branch", 0, ("backup", PLACE, "--full"), "new branch")
    kbroker("backup", PLACE)
    equal("its prune removes only its own backups", kept("--keep-daily", "7"), [1, 2, 4])
    ends_with("a restore asks", 1, ("restore", PLACE, "--prefix", "x"), "at clone", "at original")
    become("original")
    equal("the original goes on from its own backup", as_json("backup", PLACE)["added_bytes"], 0)
    equal("and in its branch", branches(), [0, 0, 3, 0])
    date(90, 80, 60, 30)
    equal("a copy's last backup never expires", kept("--keep=1", "--origin=all", "-n"), [4, 5])
    equal("--branch prunes no other one", kept("--keep", "1", "--branch", "4"), [1, 2, 4, 5])
    become("clone")
    equal("but that of another host", kept("--keep", "1", "--branch", "1"), [4, 5])
    kbroker("backup", "prune", PLACE, "--backup", "4")
    equal("then nothing is left to ask", kbroker("log", "dump", PLACE, "-f", "%s"), "abc")


def lacking():
    kbroker("backup", PLACE)
    socket.sethostname("clone")
    kbroker("topic", "delete", "t")
    kbroker("backup", PLACE)
    equal("a clone without a topic begins a branch", (branches(), kept("--keep=1")),
          ([0, 2], [1, 2]))


def moved():
    kbroker("backup", PLACE)
    socket.sethostname("successor")
    write(f"{DEV}/t/0", LINES, b"b\n")
    for _ in range(2):
        kbroker("backup", PLACE)
    equal("a broker that has moved keeps its branch", call("log", "dump", PLACE, "-f", "%s").stdout,
          "ab")
    equal("the old host's backup stays for a while", kept("--keep", "1", "-n"), [1, 3])
    date(40, 20)
    equal("but not for ever", kept("--keep", "1"), [3])


def encrypted():
    os.makedirs(COPIES)
    pathlib.Path(f"{COPIES}/key").write_text("5a" * 32, encoding="ascii")
    key = "--key-file", f"{COPIES}/key"
    kbroker("backup", PLACE, *key)
    for name, damage in (("is empty", lambda data: b""),
                         ("begins with zeros", lambda data: bytes(64) + data[64:]),
                         ("names another key", lambda data: data[:8] + bytes(56) + data[64:])):
        path = pathlib.Path(manifests()[0])
        kbroker("backup", PLACE, *key)
        path.write_bytes(damage(path.read_bytes()))
        ends_with(f"a restore passes an old manifest that {name}", 0,
                  ("restore", PLACE, "--prefix", "x", "-n", *key))
        ends_with("a verify names it", 1, ("backup", "verify", PLACE, *key), f"{path} is corrupt")
        kbroker("backup", "prune", PLACE, "--backup", path.stem, *key)
    os.truncate(manifests()[-1], 0)
    ends_with("backups go on after an empty one", 0, ("backup", PLACE, *key), "does not rely")


def missing():
    for line in b"b\n", b"c\n":
        write(f"{DEV}/t/0", LINES, line)
        kbroker("backup", PLACE)
    lost = manifests()[-1]
    os.unlink(lost)
    for command in ("restore", "--prefix=x"), ("backup", "verify"), ("backup", "prune"):
        ends_with(f"{' '.join(command)} misses the newest manifest", 1, (*command, PLACE), lost)
    ends_with("the next backup does without it", 0, ("backup", PLACE), lost, "backup 3-")
    for command in "verify", "prune":
        ends_with(f"{command} misses an older one", 0, ("backup", command, PLACE), "is missing")
    kbroker("backup", "prune", PLACE, "--backup", os.path.basename(manifests()[-1])[0])
    done = call("backup", "verify", PLACE)
    equal("but none that a prune has removed", (done.returncode, done.stderr), (0, ""))


def attention():
    return " ".join(each["text"] for each in as_json("top")["attention"])


def unmounted():
    timed = "backup", PLACE, "--no-create", "--warn-after", "1d"
    os.makedirs(PLACE)
    for name, words in ("a first disk", ()), ("a replaced disk", ("has lost backup 1-",)):
        subprocess.run(("mount", "-t", "tmpfs", "none", PLACE), check=True)
        try:
            ends_with(f"{name} gets a backup", 0, timed, *words)
        finally:
            subprocess.run(("umount", PLACE), check=True)
    say("has lost earlier backups" in attention(), "top shows the loss")
    ends_with("the bare mount point is refused", 1, timed, f"not mounted on {PLACE}", "--new-place")
    equal("and stays empty", os.listdir(PLACE), [])
    ends_with("--new-place accepts it", 0, (*timed, "--new-place"))
    kbroker(*timed)
    kbroker("backup", "prune", PLACE, "--backup", "2")
    equal("a prune is no loss", (call(*timed).stderr, "backups" in attention()), ("", False))
    note, = pathlib.Path(NOTES).iterdir()
    note.write_bytes(note.read_bytes().replace(b"86400000", b"96400000"))
    say(f"{note} is corrupt" in attention(), "top shows a damaged note")
    ends_with("the next backup replaces it", 0, timed, f"{note} is corrupt")
    equal("and the place is watched again", len(as_json("top")["backups"]), 1)


def twins():
    """The clone has the original's host name, and gets no records."""
    copy_broker("original", "clone")
    os.makedirs(PLACE)
    for name in ("original", "clone") * 2:
        become(name, "twin")
        if name == "original":
            write(f"{DEV}/t/0", LINES, b"b\n")
        shutil.move(f"{COPIES}/{name}/notes", NOTES)
        kbroker("backup", PLACE, "--no-create")
        shutil.move(NOTES, f"{COPIES}/{name}/notes")
    equal("two machines of one name keep their branches", branches(), [0, 2, 0, 2])
    equal("a prune keeps the newest of each", kept("--keep", "1"), [3, 4])
    ends_with("a restore asks", 1, ("restore", PLACE, "--prefix", "x"), "diverged copies")


def transaction():
    fd = open_(topic("out"), os.O_WRONLY)
    txn = txn_begin(fd, 600_000)
    os.write(fd, b"other\n")
    write(f"{DEV}/out/0", LINES, b"result\n")
    kbroker("group", "reset-offsets", "g", "--topic", "t", "--to-latest")
    with subprocess.Popen(("kbroker", "backup", PLACE), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as process:
        say(any("waiting for an open transaction in out" in line for line in process.stdout),
            "a backup with offsets waits for an open transaction")
        txn_commit(txn)
        os.close(txn)
        txn = txn_begin(fd, 600_000)
        os.write(fd, b"later\n")
        equal("but not for the next one", process.wait(200), 0)
    os.close(txn)
    os.close(fd)
    equal("and has the output behind it", kbroker("log", "dump", PLACE, "-t", "out", "-f", "%s "),
          "other result ")


def tombstones():
    fresh_broker("log.cleaner.backoff.ms=50", "log.flush.offset.checkpoint.interval.ms=200")
    keys = topic("keys", 1, "cleanup.policy=compact", "segment.bytes=16384",
                 "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=0")
    write(keys, RECORD, *(record(b"%01000d" % n, key=b"k%d" % (n % 5)) for n in range(60)))
    say(comes_true(lambda: len(contents(keys)) < 40), "a topic is compacted")
    ends_with("a backup that may have missed tombstones is partial", 1, ("backup", PLACE),
              "tombstones of keys partition 0", "delete.retention.ms")
    ends_with("the next one does not take it over", 1, ("backup", PLACE), "tombstones of keys")
    kbroker("topic", "alter", "keys", "--config", "delete.retention.ms=1d")
    ends_with("a longer time makes it complete", 0, ("backup", PLACE))


def main():
    host = socket.gethostname()
    for part in (clock, clone, lacking, moved, encrypted, missing, unmounted, twins, transaction,
                 tombstones):
        fresh_broker()
        write(topic("t"), LINES, b"a\n")
        try:
            part()
        finally:
            socket.sethostname(host)
            for folder in PLACE, COPIES, NOTES:
                shutil.rmtree(folder, ignore_errors=True)


run(main)
