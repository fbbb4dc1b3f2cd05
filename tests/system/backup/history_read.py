#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""consume --history prints each record once, or fails, whatever happens to the log or the place."""
import os
import shutil
import subprocess

from backup_lib import (PLACE, all_codecs, call, ends_with, flip, fresh_broker, manifests, now_ms,
                        write)
from device_lib import (DIR, LINES, RECORD, kbroker, open_, record, run, topic, txn_abort,
                        txn_begin, txn_commit)
from history_lib import YEAR, Place, add, numbered, trim
from tap import equal, say


def seams():
    """The log's start moves through transactions and compressed batches."""
    path, place = topic("seam"), Place("seam")
    fds = [open_(path, os.O_WRONLY, RECORD) for _ in range(2)]
    add("seam", ["first"])
    good, bad = (txn_begin(fd) for fd in fds)
    for number in range(2):
        os.write(fds[0], record(b"good%d" % number))
        os.write(fds[1], record(b"bad%d" % number))
    txn_commit(good)
    txn_abort(bad)
    for fd in (good, bad, *fds):
        os.close(fd)
    all_codecs(path)
    whole = kbroker("consume", "seam", "--exit", "--json").split()
    place.save(*YEAR)
    for start in (0, 2, 3, 4, 5, 6, 14, 32):
        trim("seam", start)
        place.reads(f"the log starts at {start}", whole, "--json")


def starts():
    paths, place, base = topic("start", 2), Place("start"), now_ms() - 100_000
    write(paths[0], RECORD, *(record(b"r%d" % n, key=b"k%d" % (n % 7), timestamp=base + n)
                              for n in range(10)))
    place.save(*YEAR)
    trim("start", 6)
    for where, first in (("2", 2), ("8", 8), ("-7", 3), ("-2", 8), ("-99", 0), ("latest", 10),
                         *((f"@{base + n}", max(n, 0)) for n in (-5, 4, 6, 8, 10))):
        place.reads(f"--offset {where}", numbered(first, 10), "--offset", where)
    place.reads("--until", numbered(0, 3), "--until", str(base + 3))
    place.reads("--count", numbered(0, 2), "--count", "2")
    place.reads("--latest", numbered(7, 10) + numbered(3, 7), "--latest")
    ends_with("--group is refused", 2, place.consume("--group", "g"), "together")
    ends_with("--backup alone too", 2, ("consume", "start", "--backup", "1"), "needs --history")
    ends_with("the wrong place", 1, ("consume", "start", "--history", Place("seam").path),
              "no backup of this topic")


def gaps(name, *options):
    place = Place(name)
    topic(name)
    for first, start in ((0, 0), (5, 3), (10, 12)):
        add(name, numbered(first, first + 5))
        trim(name, start)
        place.save(*options)
    trim(name, 14)
    place.reads(f"{name}: a gap is an error", numbered(0, 10), error="offsets 10 to 11")
    place.reads("the rest can be read", numbered(12, 15), "--offset", "12")
    add(name, numbered(15, 20))
    trim(name, 17)
    place.reads("a gap before the log", numbered(12, 15), "-o", "12", error="offsets 15 to 16")
    flip(manifests(place.path)[0])
    if options:
        place.reads("a history needs no manifest", numbered(0, 10), "--count", "10")
    else:
        place.reads("a lost manifest hides no records", [], error="backup 1 is corrupt")


def overtaken():
    """A full pipe stops the reader, first in the history and then in the log."""
    path, place, tag = topic("slow"), Place("slow"), "x" * 1000

    def grow(first, end, start):
        lines = [f"{value}\n".encode() for value in numbered(first, end, tag)]
        write(path, LINES, *(b"".join(lines[at:at + 100]) for at in range(0, len(lines), 100)))
        place.save(*YEAR)
        trim("slow", start)

    def take(count):
        return [reader.stdout.readline().strip() for _ in range(count)]

    grow(0, 300, 0)
    grow(300, 600, 600)
    with subprocess.Popen(("kbroker", *place.consume("--count", "3001")), text=True,
                          stdout=subprocess.PIPE) as reader:
        got = take(1)
        grow(600, 2900, 700)
        place.prune()
        got += take(700)
        grow(2900, 3000, 2950)
        got += take(2299)
        add("slow", numbered(3000, 3001, tag))
        got += reader.stdout.read().split()
    say(got == numbered(0, 3001, tag) and not reader.returncode,
        "retention overtakes a reader twice, and a prune runs meanwhile", str(len(got)))
    with subprocess.Popen(("kbroker", *place.consume("--exit")), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
        got = take(1)
        place.prune("--keep-history", "none")
        got += reader.stdout.read().split()
        equal("records that go during a read are an error",
              (len(got), "offsets 300 to 699" in reader.stderr.read(), reader.wait()),
              (300, True, 1))


def first_read():
    """Partitions 0 and 1 lose records between their seek and their first read, without EPIPE."""
    paths, place = topic("first", 3), Place("first")
    for partition in range(2):
        add("first", numbered(0, 3), partition)
    write(paths[2], RECORD, record(b"x" * 300_000))
    place.save(*YEAR)
    trim("first", 1, 2)
    with subprocess.Popen(("kbroker", *place.consume("--exit")), text=True,
                          stdout=subprocess.PIPE) as reader:
        first = reader.stdout.read(1)
        trim("first", 2, 0)
        trim("first", 3, 1)
        equal("a reader notices a device that begins late",
              (first, sorted(reader.stdout.read().split()[1:]), reader.wait()),
              ("x", sorted(numbered(0, 3) * 2), 0))


def restart(change):
    kbroker("broker", "stop")
    change()
    kbroker("broker", "start", "--dir", DIR)


def repeated_offsets():
    places = early, late = Place("early"), Place("late")
    for place in places:
        topic(place.name)
        add(place.name, numbered(0, 6))
    restart(lambda: shutil.copytree(DIR, f"{PLACE}/copy"))
    for place in places:
        add(place.name, numbered(6, 10, "lost"))
        place.save(*YEAR)
    restart(lambda: (shutil.rmtree(DIR), shutil.move(f"{PLACE}/copy", DIR)))
    for place, start in ((early, 3), (late, 8)):
        add(place.name, numbered(6, 12))
        trim(place.name, start)
    late.reads("two logs are not mixed", [], error="were replaced")
    for place in places:
        place.save()
        trim(place.name, 10)
        place.prune()
    late.reads("nor after a backup", [], error="were replaced")
    early.reads("the history follows a log that has lost its end", numbered(0, 12))
    early.reads("and keeps that end", numbered(0, 6) + numbered(6, 10, "lost"), "--backup", "1")


def namesakes():
    place = Place("t")
    topic("t")
    add("t", numbered(0, 10))
    place.save(*YEAR)
    trim("t", 5)
    place.save()
    fresh_broker()
    kbroker("restore", place.path)
    add("t", numbered(10, 15))
    place.reads("a restored topic has its history", numbered(0, 15))
    place.save()
    trim("t", 13)
    place.reads("and continues it", numbered(0, 15))
    kbroker("topic", "delete", "t")
    topic("t")
    add("t", numbered(0, 8, "new"))
    trim("t", 2)
    place.reads("a new topic of that name has none", [], error="no backup of this topic")
    place.save()
    trim("t", 4)
    place.reads("but gets its own", numbered(2, 8, "new"), warning="'--backup 3'")
    kbroker("broker", "stop")
    place.reads("the old one is read without a broker", numbered(0, 15), "--backup", "3")


def twins():
    """The records of two topics of one name differ only in a header."""
    place, when = Place("twin"), now_ms()

    def create(tenant):
        twin = record(b"same", headers=[(b"tenant", tenant)], timestamp=when)
        write(topic("twin"), RECORD, twin, twin)

    create(b"a")
    place.save(*YEAR)
    kbroker("topic", "delete", "twin")
    create(b"b")
    equal("a restore does not take the new topic for its own work",
          call("restore", place.path, "twin").returncode, 1)
    trim("twin", 1)
    place.reads("nor does a reader get the old one's records", [], error="no backup of this topic")


def main():
    repeated_offsets()
    seams()
    starts()
    gaps("kept", *YEAR)
    gaps("plain")
    overtaken()
    first_read()
    twins()
    namesakes()
    shutil.rmtree(PLACE)


run(main)
