#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""The nodes that end (E1 to E5), the times of nodes (N12), and keys that choose partitions (R2a)."""
import errno
import os
import random
import select
import subprocess

from device_lib import (BATCH, DEV, DIR, LINES, NULL_KEY, RECORD, fails, info, kbroker, open_,
                        record, run, set_format, topic)
from tap import equal, say

BY_KEY = 4


def shell(command, text=None):
    return subprocess.run(command, shell=True, stdout=subprocess.PIPE, input=text, check=True, timeout=60).stdout


def write(path, *pieces, format_=LINES):
    fd = open_(path, os.O_WRONLY, format_)
    for piece in pieces:
        os.write(fd, piece)
    os.close(fd)


def rest(fd):
    return b"".join(iter(lambda: os.read(fd, 7), b""))


def programs():
    nodes = topic("p", 3)
    for number in (0, 2):
        shell(f"seq {number}001 {number}500 >{nodes[number]}")
    everything = f"{DEV}/p/all.now"
    equal("E1 wc", shell(f"wc -l <{everything}"), b"1000\n")
    equal("E1 grep", shell(f"grep -c ^2... {everything}"), b"500\n")
    equal("E1 sort and tail", shell(f"sort -n {everything} | tail -n 1; tail -n 2 {nodes[0]}.now"), b"2500\n499\n500\n")
    equal("E1 cp", shell(f"cp {nodes[2]}.now /run/copy && cat /run/copy && rm /run/copy"), shell("seq 2001 2500"))
    equal("E2 tac, which would seek", shell(f"TMPDIR=/run tac {nodes[2]}.now"), shell("seq 2500 -1 2001"))
    equal("E1 an empty partition", shell(f"cat {nodes[1]}.now"), b"")
    equal("E1 they are not listed", sorted(os.listdir(f"{DEV}/p")), ["0", "1", "2", "all"])
    fails("E1 nor written", errno.EROFS, os.open, everything, os.O_WRONLY)
    equal("N4 no other name exists", [name for name in (".now", "3.now", "00.now", "0.", "0.now.now", "0.NOW", "1" * 40 + ".now")
                                      if os.path.exists(f"{DEV}/p/{name}")], [])


def later_records():
    nodes = topic("l", 2)
    write(nodes[0], b"a\n", b"b\n")
    one, both = os.open(nodes[0] + ".now", os.O_RDONLY), os.open(f"{DEV}/l/all.now", os.O_RDONLY | os.O_NONBLOCK)
    kbroker("topic", "alter", "l", "--partitions", "3")
    for number in range(3):
        write(f"{DEV}/l/{number}", b"later\n")
    equal("E1 later records and partitions are left out", (rest(one), rest(both), rest(both)), (b"a\nb\n", b"a\nb\n", b""))
    equal("E1 poll() reports the end", select.select([both], [], [], 0)[0], [both])
    fails("E2 the batch format", errno.EINVAL, set_format, one, BATCH)
    fails("E2 lseek()", errno.ESPIPE, os.lseek, one, 0, os.SEEK_SET)
    pipe = os.pipe()
    fd = os.open(nodes[1] + ".now", os.O_RDONLY)
    equal("E1 splice() ends, too", [os.splice(fd, pipe[1], 99) for _ in range(2)], [6, 0])

    node = topic("t")
    shell("kbroker produce --transaction t", b"committed\n")
    subprocess.run(("kbroker", "transaction", "run", "sh", "-c", "echo aborted | kbroker produce t; false"), check=False, capture_output=True)
    equal("E1 markers and aborted records at the end", shell(f"cat {node}.now"), b"committed\n")


def cut_short():
    node = topic("c")
    write(node, b"a\n", b"b\n", b"c\n")
    overtaken = os.open(node + ".now", os.O_RDONLY)
    kbroker("partition", "delete-records", "c", "0", "--offset", "1")
    equal("E3 an overtaken reader gets the rest", os.read(overtaken, 99), b"b\nc\n")
    fails("E3 and then an error", errno.EPIPE, os.read, overtaken, 99)
    slow = os.open(topic("s") + ".now", os.O_RDONLY)
    write(f"{DEV}/s/0", b"a\n", b"b\n")
    exact = os.open(f"{DEV}/s/0.now", os.O_RDONLY)
    write(f"{DEV}/s/0", b"c\n", b"d\n")
    os.read(exact, 4)
    kbroker("partition", "delete-records", "s", "0", "--offset", "4")
    equal("E3 the loss of later records is no error", (os.read(slow, 99), os.read(exact, 99)), (b"", b""))
    begun, done = os.open(node + ".now", os.O_RDONLY), os.open(node + ".now", os.O_RDONLY)
    equal("E1 a later one begins at the log start", (os.read(begun, 2), os.read(done, 99)), (b"b\n", b"b\nc\n"))
    kbroker("broker", "stop")
    fails("E3 a stop of the broker", errno.ENODEV, os.read, begun, 99)
    equal("E3 is no error after the last record", os.read(done, 99), b"")
    segment = f"{DIR}/c-0/{0:020}.log"
    os.truncate(segment, os.path.getsize(segment) - 1)
    kbroker("broker", "start", "--dir", DIR)
    fails("E3 a log that ends at damage", errno.EBADMSG, lambda: rest(os.open(node + ".now", os.O_RDONLY)))


def times():
    nodes = topic("m", 3)
    for number, time in ((0, 1_700_000_000_250), (1, 1_600_000_000_000)):
        write(nodes[number], record(b"v", timestamp=time), format_=RECORD)
    for when in ("", ", after a restart"):
        equal(f"N12 the time of the last record{when}", [os.stat(f"{DEV}/m/{name}").st_mtime for name in ("0", "1", "1.now", "2", "all", "@g")],
              [1_700_000_000.25, 1_600_000_000, 1_600_000_000, 0, 1_700_000_000.25, 1_700_000_000.25])
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", DIR)


def keys():
    dice = random.Random(1)
    words = [bytes(dice.choice(b"abcXYZ\xc3\xff") for _ in range(1 + n % 13)) for n in range(100)]
    ours, theirs = topic("ours", 7), topic("theirs", 7)
    fd = open_(f"{DEV}/ours/all", os.O_WRONLY, RECORD)
    say(info(fd)["features"] & 1 << 11, "R2a the module reports the feature")
    for word in words:
        os.write(fd, record(word, key=word, flags=BY_KEY))
    shell("kbroker produce theirs -K :", b"".join(word + b":" + word + b"\n" for word in words))
    equal("R2a keys go where the command puts them", [shell(f"cat {node}.now") for node in ours], [shell(f"cat {node}.now") for node in theirs])
    for _ in ours:
        os.write(fd, record(b"keyless", flags=BY_KEY | NULL_KEY))
    equal("R2a null keys take turns", [shell(f"tail -n 1 {node}.now") for node in ours], [b"keyless\n"] * 7)
    fails("R2a the flag with a partition", errno.EINVAL, os.write, fd, record(b"v", key=b"k", flags=BY_KEY, partition=1))
    fails("R2a on a partition's node", errno.EINVAL, lambda: write(ours[0], record(b"v", key=b"k", flags=BY_KEY), format_=RECORD))


def main():
    programs()
    later_records()
    times()
    keys()
    cut_short()


run(main)
