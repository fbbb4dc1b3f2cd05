#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""The journal on a real file system: its files as Documentation/internals/disk-format.rst has them, a replay, and the manual's way out of damage."""
import glob
import os
import struct
import subprocess
import tempfile

from device_lib import DEV, DIR, batches_in, crc32c, kbroker, lines_of, run, topic
from tap import equal, say
from waits import comes_true

FIRST = f"{0:020}.log"


def read(path):
    with open(path, "rb") as file:
        return file.read()


def version():
    return read(f"{DIR}/meta.properties").split()[0]


def markers():
    return sorted(glob.glob(f"{DIR}/*/journal.??*"))


def expect(what, words, status, message):
    done = subprocess.run(("kbroker", *words), capture_output=True, text=True, check=False)
    equal(what, (done.returncode, message if message in done.stderr else done.stderr), (status, message))


def rounds():
    """The position and the entries of each round of the first lap"""
    data = read(f"{DIR}/journal.0")
    crc, magic, _, block, lap, salt = struct.unpack_from(">I4sIIQQ", data)
    equal("the header has its checksum, its magic and the first lap", (crc, magic, lap), (crc32c(data[4:32]), b"KBJ1", 0))
    found, at = [], block
    while at < len(data) and struct.unpack_from(">Q", data, at + 8)[0] == salt:
        crc, length = struct.unpack_from(">II", data, at)
        assert crc == crc32c(data[at + 4:at + length])
        entries, place = [], at + 20
        while place < at + length:
            token, base, position, size = struct.unpack_from(">QqII", data, place)
            if token:
                entries.append((token, base, position, data[place + 24:place + 24 + size]))
            place += 24 + size
        if entries:
            found.append((at, entries))
        at += -(-length // block) * block
    return found


def fill():
    """Writes to both partitions until the journal has ten records of each, and crashes. Returns all lines."""
    lines = list(lines_of(f"{DEV}/t/0").splitlines(keepends=True))

    def write():
        lines.append(b"%d\n" % len(lines))
        for partition in range(2):
            with open(f"{DEV}/t/{partition}", "wb", buffering=0) as device:
                device.write(lines[-1])
        return len(markers()) == 2

    say(comes_true(write), "busy partitions get markers")
    for _ in range(10):
        write()
    kbroker("broker", "stop", "--crash")
    return b"".join(lines)


def lose_segments(found):
    """A power cut leaves of the segments what was flushed."""
    for marker in markers():
        token = int(marker.rsplit(".", 1)[1], 16)
        own = [entry for _, entries in found for entry in entries if entry[0] == token]
        segment = f"{os.path.dirname(marker)}/{FIRST}"
        equal("the entries of a log are the end of its segment", b"".join(entry[3] for entry in own), batches_in(segment)[own[0][2]:])
        os.truncate(segment, own[0][2])


def main():
    kbroker("broker", "alter", "--config", f"log.flush.offset.checkpoint.interval.ms={2**31 - 1}")
    topic("t", 2)
    topic("quiet", 1)
    with open(f"{DEV}/quiet/0", "wb") as device:
        device.write(b"rare\n")
    equal("a quiet broker has no journal", (version(), glob.glob(f"{DIR}/journal.*")), (b"version=1", []))
    lines = fill()
    equal("the journal raises the version", version(), b"version=3")
    lose_segments(rounds())
    kbroker("broker", "start", "--dir", DIR)
    equal("a start restores the records", [lines_of(f"{DEV}/t/{partition}") for partition in range(2)], [lines, lines])
    equal("and removes the journal", (version(), markers(), glob.glob(f"{DIR}/journal.*")), (b"version=1", [], []))

    place = tempfile.mkdtemp()
    kbroker("backup", place)
    lines = fill()
    found = rounds()
    lose_segments(found)
    with open(f"{DIR}/journal.0", "r+b") as file:
        file.seek(found[-2][0] + 50)
        file.write(b"damage")
    expect("the start warns", ("broker", "start", "--dir", DIR), 0, "1 partition has failed")
    said = subprocess.run(("dmesg",), stdout=subprocess.PIPE, check=True).stdout.decode(errors="replace")
    end = lines.count(b"\n") - 1
    say(f"t-0: corrupt at offset {end}, but synced up to {end + 1}" in said,
        "a start reports what a damaged round had")
    say("failed" in kbroker("partition", "describe", "t", "0"), "its log has failed")
    equal("the others have not", (lines_of(f"{DEV}/t/1"), lines_of(f"{DEV}/quiet/0")),
          (lines, b"rare\n"))
    equal("the journal stays", sorted(glob.glob(f"{DIR}/journal.*")), [f"{DIR}/journal.0", f"{DIR}/journal.1"])
    expect("a consumer does not take it for whole", ("consume", "t", "--exit"), 1, "corrupt")
    expect("nor does a group", ("consume", "t", "--group", "g", "--exit"), 1, "corrupt")
    expect("nor does a backup", ("backup", place), 1, f"lacks t partition 0 from offset {end} on")
    kbroker("broker", "stop")
    kbroker("repair", "--dir", DIR, "--yes")
    kbroker("broker", "start", "--dir", DIR)
    equal("after a repair, only the damaged round is missing",
          [lines_of(f"{DEV}/t/{partition}") for partition in range(2)],
          [b"".join(lines.splitlines(keepends=True)[:-1]), lines])
    kbroker("broker", "stop")
    equal("a clean stop leaves Kafka's format",
          (version(), glob.glob(f"{DIR}/journal.*"), markers()), (b"version=1", [], []))
    equal("the repair has set the journal aside", len(glob.glob(f"{DIR}/*-stray/journal.?")), 2)

    # The start ends the log at this damage, so no read meets it. A backup keeps the longer of this log and the last backup's.
    place = tempfile.mkdtemp()
    for size in (os.path.getsize(f"{DIR}/t-1/{FIRST}") - 1, 100):
        os.truncate(f"{DIR}/t-1/{FIRST}", size)
        expect("a start warns of a damaged segment, too", ("broker", "start", "--dir", DIR), 0, "1 partition has failed")
        expect("a backup of that log is partial", ("backup", place), 1, f"lacks t partition 1 from offset {end} on: its log has a corrupt")
        kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    kbroker("topic", "delete", "t")


run(main)
