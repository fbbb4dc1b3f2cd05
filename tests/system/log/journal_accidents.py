#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# allow: EXT4-fs|JBD2|Aborting journal|I/O error
"""The journal and the segments on an ext4 of their own, through power cuts and one more accident:
files that other programs remove, pages that ext4 drops, a copy in two passes, and a full disk.
"""
import errno
import fcntl
import os
import pathlib
import struct
import subprocess

from device_lib import DEV, batches_in, fails, kbroker, lines_of, topic
from tap import aborted, done_testing, equal, say
from waits import comes_true, wait_for

IMAGE, DISK = "/run/accidents.img", pathlib.Path("/run/accidents")
DIR = DISK / "logs"
SEGMENT = DIR / "t-0" / f"{0:020}.log"
EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, struct.pack("I", 2)
acked = []


def command(*words, check=True):
    return subprocess.run([str(word) for word in words], check=check, capture_output=True)


def logged(text):
    return text.encode() in command("dmesg").stdout


def start(directory=DIR):
    kbroker("broker", "start", "--dir", str(directory),
            "--config", "log.flush.offset.checkpoint.interval.ms=3600000")


def write(count=1, text=b"record"):
    for _ in range(count):
        line = b"%s %d\n" % (text, len(acked))
        with open(f"{DEV}/t/0", "wb", buffering=0) as device:
            device.write(line)
        acked.append(line)


def markers():
    return list(DIR.glob("t-0/journal.*"))


def join():
    wait_for(lambda: write() or markers(), pause=0.01)
    write(10)


def unmount():
    command("kbroker", "broker", "stop", "--crash", check=False)
    wait_for(lambda: not command("umount", DISK, check=False).returncode)


def cut():
    fd = os.open(DISK, os.O_RDONLY)
    fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
    os.close(fd)
    unmount()
    command("mount", LOOP, DISK)


def has_failed():
    return "failed" in kbroker("partition", "describe", "t", "0")


def is_whole(first=0):
    return not has_failed() and lines_of(f"{DEV}/t/0") == b"".join(acked[first:])


def removed_journal():
    for name in ("journal.0", "journal.1"):
        (DIR / name).unlink()
    write(10)
    say(comes_true(lambda: len(list(DIR.glob("journal.?"))) == 2, 20), "a removed journal returns")
    say(logged("a file of the journal was removed or changed"), "with a warning")
    write(10)
    cut()
    start()
    say(is_whole(), "and a power cut loses nothing")


def emptied_spare():
    os.truncate(DIR / "journal.1", 0)
    say(comes_true(lambda: (DIR / "journal.1").stat().st_size, 20),
        "an idle broker renews an emptied file of its journal")


def removed_markers():
    markers()[0].unlink()
    kbroker("broker", "alter", "--config", "log.flush.offset.checkpoint.interval.ms=1000")
    say(comes_true(lambda: write() or markers(), 20, 0.1), "a busy log gets a lost marker again")


def no_empty_files():
    cut()
    command("find", DIR, "-type", "f", "-empty", "-delete")
    start()
    say(is_whole(), "a clean-up of empty files after a power cut loses nothing")


def copy_without_journal():
    cut()
    command("tar", "-C", DIR, "-cf", DISK / "all.tar", ".")
    command("find", DIR, "-name", "journal*", "-delete")
    start()
    say(has_failed(), "a start misses a journal that has gone with its markers")
    kbroker("broker", "stop")
    command("tar", "-C", DIR, "-xf", DISK / "all.tar", "--wildcards", "*journal*")
    start()
    say(is_whole(), "they can be copied afterwards")


def two_passes():
    command("cp", "-a", DIR, DISK / "copy")
    kbroker("topic", "delete", "t", "--now")
    topic("t")
    acked.clear()
    write(60, b"RECORD")
    kbroker("broker", "stop")
    command("cp", "-a", f"{DIR}/.", DISK / "copy")
    start(DISK / "copy")
    say(is_whole(), "the journal of a copy's first pass is not written over the second one")
    equal("it is removed", list(DISK.glob("copy/**/journal.*")), [])


def deleted(*steps):
    write(5, b"secret")
    for words in steps:
        kbroker("topic", "delete", "t", *words)
    say(comes_true(lambda: command("grep", "-r", "secret", DIR, check=False).returncode == 1, 20),
        f"no file has the records of a topic after --now, in step {len(steps)} of its deletion")


def dropped_pages():
    """A punched hole is what ext4 leaves when it cannot allocate the blocks of dirty pages."""
    write(3, b"x" * 30000)
    position = len(batches_in(SEGMENT)) // 4096 * 4096 - 16384
    command("fallocate", "--punch-hole", "--offset", position, "--length", 8192, SEGMENT)
    kbroker("broker", "stop")
    start()
    say(is_whole(), "pages that the file system has dropped come back from the journal")


def lost_segment(how, damage):
    damage(SEGMENT)
    fails(f"nothing is acknowledged into a segment that was {how}", errno.EIO, write)
    say(comes_true(has_failed, 20) and logged("removed or shortened a segment"),
        "its partition fails, and the kernel log says why")


def fill_disk():
    """Also the reserve's space goes to another program."""
    (DIR / ".reserve").unlink(missing_ok=True)
    for size in ("1M", "4K"):
        os.sync()
        command("dd", "if=/dev/zero", f"of={DISK}/filler-{size}", f"bs={size}", check=False)


def full_with_deleted_topic():
    with open(topic("old"), "wb", buffering=0) as device:
        for _ in range(4):
            device.write(b"x" * 500000 + b"\n")
    kbroker("topic", "delete", "old")
    write(8, b"x" * 30000)
    cut()
    fill_disk()
    start()
    say(is_whole(), "a replay on a full disk takes the space of deleted topics")


def full(how, *words):
    kbroker("topic", "alter", "t", "--config", "segment.bytes=1048576")
    write(7, b"x" * 500000)
    first = len(acked) - 1
    kbroker("broker", "stop")
    start()
    join()
    write(8, b"x" * 30000)
    cut()
    fill_disk()
    start()
    say(has_failed() and logged("cannot replay the journal (-28)"), "a replay finds the disk full")
    equal("the old records can be read", command("head", "-n", 1, f"{DEV}/t/0").stdout, acked[0])
    kbroker(*(word.format(first) for word in words))
    say(comes_true(lambda: len(list(DIR.glob("t-0/*.log*"))) == 1, 20), f"{how} makes room")
    kbroker("broker", "stop")
    start()
    say(is_whole(first), "the next start has all other records")


def accident(steps, *arguments):
    command("mkfs.ext4", "-qF", "-b", 4096, "-m", 0, "-N", 256, LOOP)
    command("mount", LOOP, DISK)
    acked.clear()
    try:
        DIR.mkdir()
        start()
        topic("t")
        join()
        steps(*arguments)
    except Exception:
        aborted()
    unmount()


DISK.mkdir()
command("truncate", "-s", "48M", IMAGE)
LOOP = command("losetup", "--show", "-f", IMAGE).stdout.decode().strip()
for each in (removed_journal, emptied_spare, removed_markers, no_empty_files, copy_without_journal,
             two_passes, dropped_pages, full_with_deleted_topic):
    accident(each)
accident(deleted, ["--now"])
accident(deleted, [], ["--now"])
accident(lost_segment, "removed", os.unlink)
accident(lost_segment, "emptied", lambda path: os.truncate(path, 0))
accident(full, "delete-records", "partition", "delete-records", "t", "0", "--offset", "{}")
accident(full, "retention", "topic", "alter", "t", "--config", "retention.bytes=1")
command("losetup", "-d", LOOP)
os.unlink(IMAGE)
DISK.rmdir()
done_testing()
