# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of retention.hold.groups. Each record that age() writes fills a segment."""
import contextlib
import glob
import json
import os
import pathlib
import struct
import time

from device_lib import BATCH, DEV, batch, kbroker, open_
from waits import comes_true, wait_for

HOUR = 3600 * 1000
DAY = 24  # in the unit of age()
GROUPS, MAX = "retention.hold.groups", "retention.hold.max.ms"
SHORT = "segment.bytes=16384", f"retention.ms={HOUR}"
OFTEN = "log.retention.check.interval.ms=50"


def options(*configs):
    return [word for config in configs for word in ("--config", config)]


def segments(name, partition=0):
    """The files of a partition at all brokers of this machine"""
    return [path for broker in ("*", "*/*", "*/*/*")
            for path in glob.glob(f"/var/lib/kbroker/{broker}/{name}-{partition}/*.log")]


def backdate(name, partition=0):
    """Let each segment's records have arrived at the time of its newest timestamp."""
    for path in segments(name, partition):
        with contextlib.suppress(FileNotFoundError):
            data, at, newest = pathlib.Path(path).read_bytes(), 0, 0
            while at + 43 <= len(data) and (size := struct.unpack_from(">i", data, at + 8)[0]) > 0:
                newest = max(newest, struct.unpack_from(">q", data, at + 35)[0])
                at += 12 + size
            if 0 < newest / 1000 < os.stat(path).st_mtime:
                os.utime(path, (newest / 1000,) * 2)


def age(name, *hours, partition=0, dev=DEV):
    """Write one record for each of these ages, as if it had arrived then."""
    write_old(name, *hours, partition=partition, dev=dev)
    backdate(name, partition)


def write_old(name, *hours, partition=0, dev=DEV):
    """Write one record for each of these ages, which only its timestamp has."""
    fd = open_(f"{dev}/{name}/{partition}", os.O_WRONLY, BATCH)
    for each in hours:
        os.write(fd, batch([bytes(9000)], timestamp=int(time.time() * 1000 - each * HOUR)))
    os.close(fd)


def holders(name, command=kbroker):
    topics = {each["topic"]: each for each in json.loads(command("topic", "list", "--json"))}
    return topics[name]["configs"].get(GROUPS, "").split(",")


def hold_of(name, command=kbroker):
    """The state of a topic's hold, its group, and the last group that retention has overtaken"""
    topics = {each["topic"]: each for each in json.loads(command("topic", "list", "--json"))}
    return tuple(topics[name].get(key) for key in ("hold_state", "hold_group", "overtaken_group"))


@contextlib.contextmanager
def free_space(directory, percent):
    """Only so much of this directory's disk is free."""
    disk, path = os.statvfs(directory), f"{directory}/filler"
    with open(path, "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0,
                           (disk.f_bavail - disk.f_blocks * percent // 100) * disk.f_frsize)
    try:
        yield
    finally:
        os.unlink(path)


def ranges(name, command=kbroker):
    return [(each.get("log_start"), each.get("high_watermark")) for each in json.loads(command("partition", "list", name, "--json"))]


def starts(name, command=kbroker):
    return [start for start, _ in ranges(name, command)]


def reaches(name, wanted, command=kbroker):
    """The log starts, once they are at least these"""
    wait_for(lambda: all(start >= least for start, least in zip(starts(name, command), wanted)))
    return starts(name, command)


def commit(group, name, offset, command=kbroker):
    """@name may be TOPIC:PARTITION."""
    command("group", "reset-offsets", group, "--topic", name, "--to-offset", str(offset))


def positions(group, command=kbroker):
    """Return the group's committed offsets, or None if it cannot be described."""
    try:
        described = json.loads(command("group", "describe", group, "--json"))
    except RuntimeError:
        return None
    return [each.get("committed_offset") for each in described[0]["offsets"]]


def checked(name, partition=0, command=kbroker, dev=DEV, group=None):
    """Wait until retention has run twice in the topic @name, so that a whole check lies after this call.
    If @group holds that topic, the check has also asked for the positions in all topics whose names come before."""
    for _ in range(2):
        age(name, 2, partition=partition, dev=dev)
        end = ranges(name, command)[partition][1]
        if group:
            commit(group, name, end, command)
        if not comes_true(lambda end=end: starts(name, command)[partition] == end):
            raise RuntimeError("retention does not run")
