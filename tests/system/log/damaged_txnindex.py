#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A damaged or missing .txnindex is noticed and rebuilt, and no reader gets an aborted record."""
import glob
import os
import pathlib
import struct
import subprocess

from device_lib import DIR, crc32c, kbroker, lines_of, run, topic, txn_abort, txn_begin, txn_commit
from tap import equal, say

WARNING = "is missing or does not match its checksum"
HARMS = {
    "a changed byte": lambda path, data: path.write_bytes(data[:9] + bytes((data[9] ^ 1,)) + data[10:]),
    "a lost entry": lambda path, data: path.write_bytes(data[:-34]),
    "an empty file": lambda path, data: path.write_bytes(b""),
    "a deleted file": lambda path, data: path.unlink(),
}


def warnings():
    return subprocess.run(("dmesg",), stdout=subprocess.PIPE, check=True).stdout.decode(errors="replace").count(WARNING)


def start():
    kbroker("broker", "start", "--dir", DIR)


def main():
    node = topic("t", 1, "segment.bytes=16384")
    for i in range(30):
        fd = os.open(node, os.O_WRONLY)
        txn = txn_begin(fd)
        os.write(fd, b"%d %s\n" % (i, b"z" * 3000))
        (txn_commit if i % 2 else txn_abort)(txn)
        os.close(txn)
        os.close(fd)

    def shown():
        try:
            return [int(line.split()[0]) for line in lines_of(node).splitlines()]
        except OSError as error:
            return error

    committed = list(range(1, 30, 2))
    equal("readers get the committed records", shown(), committed)
    kbroker("broker", "stop")
    good = {path: path.read_bytes() for path in map(pathlib.Path, sorted(glob.glob(f"{DIR}/t-0/*.txnindex")))}
    sums = [path.with_suffix(".abortsum") for path in good]
    equal("an .abortsum has the number of entries and the CRC-32C of its index", [path.exists() and path.read_bytes() for path in sums],
          [struct.pack(">II", len(data) // 34, crc32c(data)) for data in good.values()])
    paths = list(good)

    def damage(last):
        """Each kind of damage to an index of its own."""
        for harm, path in zip(HARMS.values(), paths[-len(HARMS):] if last else paths):
            harm(path, good[path])

    def mended(name):
        kbroker("broker", "stop")
        equal(f"{name}: the files are as they were", {path: path.exists() and path.read_bytes() for path in good}, good)
        for path, data in good.items():
            path.write_bytes(data)

    before = warnings()
    damage(True)
    check = subprocess.run(("kbroker", "log", "check", f"{DIR}/t-0"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    say(not check.returncode and check.stdout.count("the broker rebuilds it at startup") == len(HARMS),
        "log check says that a start rebuilds them", check.stdout)
    start()
    equal("after a clean stop: no aborted record is read", shown(), committed)
    equal("each index has its warning", warnings() - before, len(HARMS))
    mended("after a clean stop")

    os.unlink(f"{DIR}/.kafka_cleanshutdown")
    damage(True)
    start()
    equal("after a crash: no aborted record is read", shown(), committed)
    mended("after a crash")

    for name, lost in ("one segment", [paths[1], sums[1]]), ("all segments", paths + sums):
        for path in lost:
            path.unlink()
        start()
        equal(f"{name} without both files: no aborted record is read", shown(), committed)
        mended(name)

    # Earlier versions write no checksums.
    for path in sums:
        path.unlink(missing_ok=True)
    before = warnings()
    start()
    equal("a directory without checksums opens without a warning, and gets them", (warnings() - before, all(p.exists() for p in sums)), (0, True))
    damage(False)
    equal("while the broker runs: no aborted record is read", shown(), committed)
    mended("while the broker runs")


run(main)
