#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backups and restores that are interrupted, that meet each other, a full disk, lost records or damaged objects."""
import errno
import glob
import hashlib
import os
import shutil
import signal
import subprocess
import time

from backup_lib import (MIB, PLACE, as_json, bulk, call, contents, ends_with, extent, finishes, flip, manifests, objects, slowed, write)
from device_lib import BATCH, DEV, DIR, LINES, batch, fails, kbroker, open_, run, topic
from tap import equal, say
from waits import wait_for

SIZE = 28


def digest(name):
    """Of the offsets and batches of a topic, without the leader epochs"""
    total, fd = hashlib.sha256(), open_(f"{DEV}/{name}/0", os.O_RDONLY | os.O_NONBLOCK, BATCH)
    try:
        while True:
            data = memoryview(os.read(fd, 10 * MIB))
            while data:
                size = 12 + int.from_bytes(data[8:12], "big")
                total.update(bytes(data[:12]) + bytes(data[16:61]))
                data = data[size:]
    except BlockingIOError:
        return total.hexdigest()
    finally:
        os.close(fd)


def has_begun(name):
    return wait_for(lambda: os.path.exists(f"{DEV}/{name}/0") and extent(f"{DEV}/{name}/0")[1] > 0)


def remove(name):
    kbroker("topic", "delete", name, "--now")


def interrupted_backups():
    write(topic("small"), LINES, b"one\n")
    kbroker("backup", PLACE)
    bulk(topic("big"), SIZE)
    with slowed("backup", PLACE) as process:
        wait_for(lambda: len(objects()) > 1)
        ends_with("prune refuses while a backup runs", 1, ("backup", "prune", PLACE), "a backup is running")
        process.kill()
    equal("a backup that is killed leaves no manifest", len(manifests()), 1)
    ends_with("and the earlier one whole", 0, ("backup", "verify", PLACE))
    left = as_json("backup", "prune", PLACE, "--dry-run")["removed_bytes"]
    with slowed("backup", f"{PLACE}-2") as process:
        wait_for(lambda: objects(f"{PLACE}-2"))
        second = as_json("backup", PLACE)
        say(left > 0 and second["added_bytes"] <= second["bytes"] - 7 * MIB, "the next one reuses its objects", f"{left} {second}")
        kbroker("backup", f"{PLACE}-2", "--topic", "small")
        remove("small")
        finishes("a backup outlasts another one, and the deletion of a topic", process)
    ends_with("both are whole", 0, ("backup", "verify", f"{PLACE}-2"))
    shutil.rmtree(f"{PLACE}-2")
    with slowed("backup", f"{PLACE}-2") as process:
        wait_for(lambda: objects(f"{PLACE}-2"))
        kbroker("broker", "stop")
        finishes("a backup fails if its broker stops", process, 1)
        kbroker("broker", "start", "--dir", DIR)
    equal("and leaves neither a manifest nor a lock", glob.glob(f"{PLACE}-2/[bl]*/*"), [])
    shutil.rmtree(f"{PLACE}-2")
    ends_with("a deleted topic comes from the newest backup that has it", 0, ("restore", PLACE, "small"))


def locks():
    lock = f"{PLACE}/locks/prune.another-machine.1.1"
    with open(lock, "wb"):
        pass
    with subprocess.Popen(("kbroker", "backup", PLACE), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
        say("a prune is running" in process.stderr.readline(), "a backup waits for a prune")
        os.utime(lock, (0, 0))
        equal("until its lock is old", (process.wait(200), os.listdir(f"{PLACE}/locks")), (0, []))
    with open(lock, "wb"):
        os.utime(lock, (time.time() + 86400,) * 2)
    ends_with("a lock that is dated tomorrow holds nobody up", 0, ("backup", PLACE))

    place = f"{PLACE}-gutted"
    kbroker("backup", place, "--topic", "small")
    with slowed("backup", place) as process:
        wait_for(lambda: len(objects(place)) > 1)
        process.send_signal(signal.SIGSTOP)
        for path in glob.glob(f"{place}/locks/*"):
            os.utime(path, (time.time() - 660,) * 2)
        say(as_json("backup", "prune", place)["removed_objects"], "after a step of the clock, a prune takes a running backup's objects")
        process.send_signal(signal.SIGCONT)
        finishes("that backup fails", process, 1, "has removed the lock")
    equal("and leaves no manifest", len(manifests(place)), 1)
    shutil.rmtree(place)


def full_disk():
    ends_with("--no-create notices a disk that is not mounted", 1, ("backup", f"{PLACE}-full", "--no-create"), "is mounted")
    ends_with("a new place beside the logs gets a warning", 0, ("backup", f"{PLACE}-full", "--topic", "small"), "same file system")
    write(topic("a"), LINES, b"a\n")
    subprocess.run(("mount", "-t", "tmpfs", "-o", "size=4m", "none", f"{PLACE}-full"), check=True)
    try:
        ends_with("a first backup fills the disk", 1, ("backup", f"{PLACE}-full", "--jobs", "1", "--topic", "a", "--topic", "big"), "prune")
        equal("a prune frees it", as_json("backup", "prune", f"{PLACE}-full")["removed_objects"], 1)
        kbroker("backup", f"{PLACE}-full", "--topic", "small")
        ends_with("a full disk is named", 1, ("backup", f"{PLACE}-full"), "No space left", "earlier backups are intact")
        equal("and nothing is left half written", glob.glob(f"{PLACE}-full/**/*.part", recursive=True), [])
        ends_with("the earlier backup is whole", 0, ("backup", "verify", f"{PLACE}-full"))
    finally:
        subprocess.run(("umount", f"{PLACE}-full"), check=True)
    remove("a")
    ends_with("the broker's own directory is refused", 1, ("backup", f"{DIR}/backups"), "broker's own directory")


def interrupted_restores():
    wanted, command = digest("big"), ("restore", PLACE, "--prefix", "r.")
    with slowed(*command, rate="200k") as process:
        has_begun("r.big")
        process.kill()
    fails("a topic refuses producers until its restore has finished", errno.EROFS, write, f"{DEV}/r.big/0", LINES, b"x\n")
    ends_with("it is refused to another restore", 1, ("restore", PLACE, "small", "--as", "r.big"), "another restore")
    bulk(f"{DEV}/big/0", 1)
    ends_with("a backup leaves it out", 1, ("backup", PLACE), "lacks topic r.big")
    with slowed(*command, rate="200k") as process:
        reached = extent(f"{DEV}/r.big/0")[1]
        wait_for(lambda: extent(f"{DEV}/r.big/0")[1] > reached)
        ends_with("prune refuses while a restore runs", 1, ("backup", "prune", PLACE), "a restore or a verify is running")
        process.send_signal(signal.SIGTERM)
        process.wait(200)
        finishes("SIGTERM ends a restore", process, 1, "run the same command again")
    with slowed(*command, rate="200k") as process:
        reached = extent(f"{DEV}/r.big/0")[1]
        wait_for(lambda: extent(f"{DEV}/r.big/0")[1] > reached)
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", DIR)
        finishes("the same command goes on with the same backup, through a restart of the broker", process)
    equal("and every batch is there once", digest("r.big"), wanted)
    remove("r.big")
    remove("r.small")


def damage():
    kbroker("backup", PLACE)
    big = sorted(path for path in objects() if os.path.getsize(path) > 7 * MIB)
    flip(big[1])
    ends_with("verify names a damaged object", 1, ("backup", "verify", PLACE), f"{big[1]} is corrupt", "offsets 16 to 31 of big")
    ends_with("log dump names it", 1, ("log", "dump", PLACE, "--topic", "big"), f"{big[1]} is corrupt")
    ends_with("so does a restore", 1, ("restore", PLACE, "--prefix", "r."), f"{big[1]} is corrupt", "--skip-damaged")
    write(f"{DEV}/r.small/0", LINES, b"two\n")
    equal("which stops before it, and finishes the other topics", (extent(f"{DEV}/r.big/0"), len(contents(f"{DEV}/r.small/0"))),
          ((0, 16), 2))
    flip(big[1])
    os.unlink(big[2])
    ends_with("--skip-damaged goes past a missing one", 0, ("restore", PLACE, "--prefix", "r.", "--skip-damaged"),
              "skipped offsets 32 to 47", f"{big[2]} is missing", "with gaps")
    equal("and the other records keep their offsets", [r[0] for r in contents(f"{DEV}/r.big/0")],
          [*range(32), *range(48, 2 * SIZE + 2)])
    remove("r.big")
    remove("r.small")
    ends_with("the next backup notices it", 0, ("backup", PLACE), f"{big[2]} is missing")
    ends_with("and makes all backups whole again", 0, ("backup", "verify", PLACE))
    remove("big")


def lost_records():
    """The log is cut and grows again, as after a power cut with flush.policy=async."""
    path = topic("cut")
    write(path, LINES, b"a\n", b"b\n")
    kbroker("broker", "stop")
    shutil.copytree(DIR, f"{PLACE}-copy")
    kbroker("broker", "start", "--dir", DIR)
    write(path, LINES, b"c\n")
    lost = as_json("backup", PLACE)["id"]
    kbroker("broker", "stop")
    shutil.rmtree(DIR)
    os.rename(f"{PLACE}-copy", DIR)
    kbroker("broker", "start", "--dir", DIR)
    write(path, LINES, b"C\n", b"D\n")
    ends_with("a backup notices that records were replaced", 0, ("backup", PLACE), "cut partition 0 has lost or replaced")
    dump = "log", "dump", PLACE, "-t", "cut", "-f", "%s"
    equal("each backup keeps its own", (kbroker(*dump, "--backup", lost), call(*dump).stdout),
          ("abc", "abCD"))
    ends_with("and the earlier one is named", 0, dump, f"backup {lost} has records that")
    write(path, LINES, b"E\n", b"F\n")
    kbroker("partition", "delete-records", "cut", "0", "--offset", "5")
    ends_with("it warns of records that no backup has", 0, ("backup", PLACE), "offsets 4 to 4 of cut partition 0 were deleted")
    write(topic("huge", 1, "max.message.bytes=20000000"), BATCH, batch([b"s"]), batch([bytes(9 * MIB)]), batch([b"t"]))
    kbroker("backup", PLACE)
    kbroker("restore", PLACE, "huge", "--as", "r.huge")
    equal("a batch can be larger than an object", digest("r.huge"), digest("huge"))


def overtaken():
    place = f"{PLACE}-overtaken"
    bulk(topic("brief"), SIZE)
    with slowed("backup", place, "--topic", "brief") as process:
        wait_for(lambda: objects(place))
        kbroker("partition", "delete-records", "brief", "0", "--offset", "50")
        finishes("a backup warns of records that are deleted before it reaches them", process, 0,
                 "offsets 0 to 49 of brief partition 0 were deleted")
    remove("brief")
    write(topic("brief"), LINES, b"another\n")
    kbroker("backup", place, "--topic", "brief")
    ends_with("a restore points to a deleted topic of the same name", 0, ("restore", place, "brief", "--as", "x", "--dry-run"),
              "'--backup 1' restores the earlier one")
    remove("brief")
    kbroker("backup", place, "--exclude", "*")
    ends_with("log dump misses a topic in a backup that has none", 1, ("log", "dump", place, "--topic", "brief", "--backup", "3"),
              "no such topic")
    shutil.rmtree(place)


def strangers():
    """Backups of a machine on which the numbers of daemon had another name"""
    place = f"{PLACE}-strangers"
    topic("owned")
    for what, change, undo in (("user", ("topic", "alter", "owned", "--owner", "daemon"), ("topic", "alter", "owned", "--owner", "0")),
                               ("group", ("topic", "alter", "owned", "--group", "daemon"), ("topic", "alter", "owned", "--group", "0")),
                               ("user", ("user", "map", "alice", "daemon"), ("user", "unmap", "alice"))):
        kbroker(*change)
        kbroker("backup", place, "--topic", "owned")
        kbroker(*undo)
        with open(manifests(place)[0], "r+b") as file:
            text = b"".join(file.readlines()[:-1]).replace(b'"daemon"', b'"former"')
            file.seek(0)
            file.write(text + b'{"sha256":"%s"}\n' % hashlib.sha256(text).hexdigest().encode())
        choice = ("owned", "--as", "x") if change[0] == "topic" else ("--exclude", "*")
        ends_with(f"a restore does not give a {change[0]}'s access to another {what}", 1, ("restore", place, *choice),
                  f"no {what} former", "to daemon")
        shutil.rmtree(place)
    remove("owned")


def prune():
    foreign = [f"{PLACE}/notes", f"{PLACE}/backups/notes.jsonl", f"{PLACE}/records/notes.log", f"{objects()[0]}.copy"]
    unfinished = f"{objects()[0]}.0123456789abcdef.part"
    for path in (*foreign, unfinished):
        with open(path, "wb"):
            pass
    before, newest = objects(), manifests()[-2]
    flip(newest)
    ends_with("prune refuses if a manifest is damaged", 1, ("backup", "prune", PLACE, "--keep", "1"), newest, "nothing was removed")
    equal("and removes nothing", objects(), before)
    ends_with("so does list", 1, ("backup", "list", PLACE), f"{newest}: it is corrupt")
    flip(newest)
    flip(manifests()[-1])
    ends_with("a restore does not fall back to an older backup in silence", 1, ("restore", PLACE, "cut", "--as", "x"), "is corrupt")
    number = os.path.basename(manifests()[-1]).split("-")[0]
    ends_with("prune removes a damaged backup that is named", 0, ("backup", "prune", PLACE, "--backup", number), "removed backup")
    ends_with("--keep-for needs a unit", 2, ("backup", "prune", PLACE, "--keep-for", "3600"), "needs a unit")
    ends_with("--keep-for refuses minutes, which may mean months", 2, ("backup", "prune", PLACE, "--keep-for", "6m"), "180d")
    equal("--keep-for keeps young backups", as_json("backup", "prune", PLACE, "--keep-for", "1d")["removed"], [])
    lost, _ = as_json("backup", "prune", PLACE, "--keep", "1")["kept"]
    equal("the last backup of lost records stays",
          kbroker("log", "dump", PLACE, "-t", "cut", "-f", "%s", "--backup", lost), "abc")
    kbroker("backup", "prune", PLACE, "--backup", lost)
    equal("--keep 1 leaves one backup, its objects and foreign files",
          (manifests(), len(objects()), [path for path in (*foreign, unfinished) if os.path.exists(path)]),
          ([newest], as_json("backup", "verify", PLACE)[0]["objects"], foreign))
    ends_with("a directory without backups is refused", 1, ("backup", "prune", DIR), "there is no backup")
    equal("others than root cannot make one", call("backup", "/tmp/backup-of-nobody", user=65534).returncode, 1)


def main():
    interrupted_backups()
    locks()
    full_disk()
    interrupted_restores()
    damage()
    lost_records()
    overtaken()
    strangers()
    prune()


run(main)
