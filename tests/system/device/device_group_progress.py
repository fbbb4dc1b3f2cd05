#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Members of a group that read batches and count single records: G22 to G24 of the ABI text."""
import errno
import fcntl
import mmap
import os
import select
import struct

from device_lib import (BATCH, DEV, DIR, OPEN_PROGRESS, RECORD, batch, commit, fails, kbroker,
                        open_, parse_batches, parse_record, position, run, set_format, set_max_poll,
                        share, topic)
from tap import equal, say
from waits import comes_true, wait_for

FAR = 2 ** 63 - 1


class Member:
    def __init__(self, name, group):
        self.fd = open_(f"{DEV}/{name}/@{group}", os.O_RDONLY | os.O_NONBLOCK, BATCH)
        with open(fcntl.ioctl(self.fd, OPEN_PROGRESS), "r+b", buffering=0) as file:
            self.page = mapped(file.fileno())

    def read(self):
        """The partition, the offset at which the read began, and the first offsets of its batches"""
        bases = [base for base, _ in parse_batches(os.read(self.fd, 1 << 16))]
        consumed, partition = struct.unpack_from("=qi", self.page)
        return partition, consumed, bases

    def consume(self, offset):
        struct.pack_into("=q", self.page, 0, offset)

    def recalled(self):
        return bool(struct.unpack_from("=I", self.page, 12)[0])

    def counted(self, partition=0):
        return position(self.fd, partition)["position"]

    def close(self):
        os.close(self.fd)


def mapped(fd, length=mmap.PAGESIZE, flags=mmap.MAP_SHARED, offset=0):
    return mmap.mmap(fd, length, flags, offset=offset)


def fill(path, batches=3):
    fd = open_(path, os.O_WRONLY, BATCH)
    os.write(fd, batch([b"value"] * 10) * batches)
    os.close(fd)


def the_page():
    path = topic("p")
    fd = os.open(path, os.O_RDONLY)
    fails("I4: only a member has a page", errno.ENOTTY, fcntl.ioctl, fd, OPEN_PROGRESS)
    os.close(fd)
    member = Member("p", "g")
    second = fcntl.ioctl(member.fd, OPEN_PROGRESS)
    say(not os.get_inheritable(second), "G22: the descriptor has O_CLOEXEC")
    fails("G22: a private mapping", errno.EINVAL, mapped, second, mmap.PAGESIZE, mmap.MAP_PRIVATE)
    fails("G22: two pages", errno.ENXIO, mapped, second, 2 * mmap.PAGESIZE)
    fails("G22: the second page", errno.ENXIO, mapped, second, mmap.PAGESIZE, mmap.MAP_SHARED, mmap.PAGESIZE)
    member.consume(77)
    equal("G22: a member has one page", mapped(second)[:], struct.pack("=q", 77).ljust(mmap.PAGESIZE, b"\0"))
    member.close()
    other = Member("p", "g")
    equal("G22: descriptor and mapping do not keep a member", share(other.fd)["members"], 1)
    member.consume(78)
    os.close(second)
    other.close()


def counting():
    fill(topic("c"))
    member = Member("c", "g")
    equal("G23: a read says where it began", member.read(), (0, 0, [0, 10, 20]))
    say(select.select([member.fd], [], [], 0)[0], "G24: the device is readable meanwhile")
    equal("G23: nothing counts by itself", member.read(), (0, 0, [0, 10, 20]))
    member.consume(13)
    equal("G23: the next read brings the rest", (member.read(), member.counted()), ((0, 13, [10, 20]), 13))
    member.consume(-5)
    equal("G23: a value that is too low counts nothing", (member.read(), member.counted()), ((0, 13, [10, 20]), 13))
    member.consume(15)
    commit(member.fd)
    equal("G23, G24: a commit counts so far, and recalls", (member.counted(), member.recalled()), (15, True))
    member.consume(25)
    equal("G23: what the page says after that does not count", member.read(), (0, 15, [10, 20]))
    member.consume(17)
    set_format(member.fd, RECORD)
    equal("G23: the rest comes in another format, too", parse_record(os.read(member.fd, 4096))["offset"], 17)
    set_format(member.fd, BATCH)
    equal("G4: and that record counts as a whole", member.read(), (0, 18, [10, 20]))
    member.consume(21)
    member.close()
    member = Member("c", "g")
    equal("G23: a successor begins with the rest", member.read(), (0, 21, [20]))
    member.consume(FAR)
    fails("G23: a value that is too high counts all", errno.EAGAIN, member.read)
    equal("and no more", member.counted(), 30)
    say(not select.select([member.fd], [], [], 0)[0], "G24: the device is no longer readable")
    member.close()


def recalls():
    for path in topic("r", 2):
        fill(path)
    member = Member("r", "g")
    partition = member.read()[0]
    say(comes_true(member.recalled), "G24: a read is recalled after some time")
    member.consume(4)
    say(member.read()[0] != partition, "the partitions take turns")
    equal("G23: and each has its own rest", member.read(), (partition, 4, [0, 10, 20]))
    member.consume(6)
    set_max_poll(member.fd, 50)
    other = Member("r", "g")
    wait_for(lambda: select.select([member.fd], [], [], 0) and share(other.fd)["count"] >= 2,
             pause=0.001)
    equal("G13: a member that only polls loses its partitions", share(other.fd)["count"], 2)
    equal("G23: after its page was counted", (other.counted(partition), member.recalled()), (6, True))
    member.consume(9)
    fails("G13: it is told", errno.ESTALE, member.read)
    equal("and counts no more", other.counted(partition), 6)
    other.close()
    member.close()


def stop():
    fill(topic("s"))
    member = Member("s", "g")
    member.read()
    member.consume(12)
    kbroker("broker", "stop")
    say(member.recalled(), "G24: a broker that stops recalls")
    member.consume(14)
    member.close()
    kbroker("broker", "start", "--dir", DIR)
    member = Member("s", "g")
    equal("G17: it has written what the page said", member.read(), (0, 12, [10, 20]))
    member.close()


def main():
    the_page()
    counting()
    recalls()
    stop()


if __name__ == "__main__":
    run(main)
