#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A start after a crash syncs all logs together, and a long start shows its progress."""
import fcntl
import os
import pathlib
import select
import signal
import struct
import subprocess

from device_lib import DIR, flushes, kbroker, lines_of, run, topic
from tap import diag, equal, say
from waits import wait_for

COUNT = 40
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
IMAGE, MOUNT = f"{DIR}/image", "/run/crash-start"


def start(directory=DIR):
    """Return the flushes that the start takes."""
    before = flushes()
    kbroker("broker", "start", "--dir", directory)
    return flushes() - before


def crash():
    kbroker("broker", "stop", "--crash")


def fill(devices):
    for device in devices:
        pathlib.Path(device).write_bytes(b"record\n")
    return devices


def few_flushes():
    fill(topic("few", 2))
    crash()
    base = start()

    def check(name):
        crash()
        count = start()
        diag(f"{count} flushes, and {base} with two partitions")
        say(0 < count < base + COUNT / 4, f"{name} add no flushes to a start")
    devices = fill(topic("many", COUNT))
    # A power cut leaves the ids of new partitions unwritten.
    for path in pathlib.Path(DIR).glob("many-*/partition.metadata"):
        path.write_bytes(b"")
    check("new partitions with a record")
    kbroker("broker", "stop")
    start()
    check("idle partitions")
    equal("each has its record", {lines_of(device) for device in devices}, {b"record\n"})


def progress():
    """A lease holds up the start when it opens the last partition."""
    kbroker("broker", "stop")
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(f"{DIR}/many-{COUNT - 1}/partition.metadata", "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        starting = subprocess.Popen(("kbroker", "broker", "start", "--dir", DIR),
                                    stderr=subprocess.PIPE, text=True)
        said = starting.stderr.readline() if select.select([starting.stderr], [], [], 40)[0] else ""
    say(f"{COUNT + 1} of {COUNT + 2} partitions" in said, "a pipe gets the progress", said)
    equal("the start succeeds", starting.wait(), 0)


def unmount():
    crash()
    wait_for(lambda: not subprocess.run(("umount", MOUNT), capture_output=True).returncode)


def durable():
    kbroker("broker", "stop")
    os.makedirs(MOUNT, exist_ok=True)
    subprocess.run(("mkfs.ext4", "-q", "-b", "4096", IMAGE, "128M"), check=True,
                   capture_output=True)
    loop = subprocess.check_output(("losetup", "--show", "-f", IMAGE)).strip()
    subprocess.run(("mount", loop, MOUNT), check=True)
    start(MOUNT)
    devices = fill(topic("unsynced", 2, "flush.policy=async"))
    crash()
    start(MOUNT)
    fd = os.open(MOUNT, os.O_RDONLY)
    fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
    os.close(fd)
    unmount()
    subprocess.run(("mount", loop, MOUNT), check=True)
    start(MOUNT)
    equal("records that a start found in the page cache survive a power cut",
          {lines_of(device) for device in devices}, {b"record\n"})
    unmount()
    subprocess.run(("losetup", "-d", loop), check=True)


def main():
    few_flushes()
    progress()
    durable()


run(main)
