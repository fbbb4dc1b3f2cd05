#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# allow: EXT4-fs|JBD2|Aborting journal|I/O error
"""The power fails while the journal has megabytes of records, and then the disk is filled."""
import fcntl
import glob
import os
import struct
import subprocess

from cluster_nodes import fill
from device_lib import DEV, kbroker, lines_of, topic
from tap import aborted, done_testing, equal, say
from waits import wait_for

IMAGE, DISK = "/run/journal-full.img", "/run/journal-full"
DIR = f"{DISK}/logs"
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, struct.pack("I", 2)
LINE = b"x" * 50000 + b"\n"


def command(*words, check=True):
    return subprocess.run(words, check=check, capture_output=True, text=True)


def start():
    kbroker("broker", "start", "--dir", DIR,
            "--config", "log.flush.offset.checkpoint.interval.ms=3600000")


def unmount():
    command("kbroker", "broker", "stop", "--crash", check=False)
    wait_for(lambda: not command("umount", DISK, check=False).returncode)


def write(path, line, count=1):
    with open(path, "wb", buffering=0) as device:
        for _ in range(count):
            device.write(line)


def has_failed(*partition):
    return "failed" in kbroker("partition", "describe", "t", *partition)


def counts():
    return {lines_of(path).count(LINE) for path in glob.glob(f"{DEV}/t/[0-9]*")}


def cut_and_fill(partitions):
    """Leaves 250 kB of each partition only in the journal. More would be written back."""
    paths = topic("t", partitions)
    for index, path in enumerate(paths):
        wait_for(lambda: write(path, b"short\n") or glob.glob(f"{DIR}/t-{index}/journal.*"),
                 pause=0.01)
        write(path, b"short\n", 3)
    for path in paths:
        write(path, LINE, 5)
    fd = os.open(DISK, os.O_RDONLY)
    fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
    os.close(fd)
    unmount()
    command("mount", LOOP, DISK)
    fill(f"{DISK}/filler")
    start()


def within_reserve():
    cut_and_fill(12)
    say(not has_failed(), "the reserve is enough to replay 3 MB")
    equal("no record is lost", counts(), {5})


def beyond_reserve():
    write(topic("old"), LINE * 10, 10)
    kbroker("broker", "stop")
    start()
    cut_and_fill(28)
    say(has_failed("27"), "a larger replay lacks space")
    for words in ("t", "27", "--offset", "1"), ("old", "0", "--offset", "100"):
        done = command("kbroker", "partition", "delete-records", *words, check=False)
        say(not done.returncode, f"records of {words[0]} can be deleted", done.stderr)
    kbroker("broker", "stop")
    start()
    say(not has_failed(), "the next start has room")
    equal("no record is lost", counts(), {5})


os.mkdir(DISK)
# A file of the journal takes a 32nd of the free space.
command("truncate", "-s", "400M", IMAGE)
LOOP = command("losetup", "--show", "-f", IMAGE).stdout.strip()
for steps in within_reserve, beyond_reserve:
    command("mkfs.ext4", "-qF", "-b", "4096", "-m", "0", "-N", "1024", "-J", "size=4", LOOP)
    command("mount", LOOP, DISK)
    try:
        os.mkdir(DIR)
        start()
        steps()
    except Exception:
        aborted()
    unmount()
command("losetup", "-d", LOOP)
os.unlink(IMAGE)
os.rmdir(DISK)
done_testing()
