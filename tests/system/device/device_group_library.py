#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""Members of a group through libkbroker (<kbroker/member.h>), as a program that uses the library
sees them.
"""
import ctypes
import errno
import os
import random
import select
import signal

from device_lib import (BATCH, RECORD, Thread, batch, batch_records, gzip_, info, kbroker, open_,
                        position, record, run, share, topic, txn_abort, txn_begin, txn_commit)
from library_lib import Header, Message, lib, text
from tap import equal, say
from waits import comes_true, wait_for


class Config(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("mount", ctypes.c_char_p), ("max_poll_ms", ctypes.c_uint32)]


class Member:
    def __init__(self, name, group, max_poll_ms=0):
        self.member = ctypes.c_void_p()
        config = Config(ctypes.sizeof(Config), None, max_poll_ms)
        self.error = lib.kbroker_member_open(ctypes.byref(self.member), name, group, ctypes.byref(config))

    def poll(self, ms=0):
        message = Message()
        ret = lib.kbroker_member_poll(self.member, ctypes.byref(message), ms)
        return message if ret == 1 else ret

    def commit(self):
        return lib.kbroker_member_commit(self.member)

    def close(self):
        lib.kbroker_member_close(self.member)

    def take(self, count):
        """(partition, offset, value) of up to so many records"""
        got = []
        while len(got) < count and not isinstance(message := self.poll(), int):
            got.append((message.partition, message.offset, text(message.value, message.value_len)))
        return got

    def reads_batches(self):
        return info(lib.kbroker_member_fd(self.member))["format"] == BATCH


def fill(path, partition, first, count):
    """Batches of 50 records, every other one compressed; what take() returns for them"""
    fd, values = open_(path, os.O_WRONLY, BATCH), [b"%d" % offset for offset in range(first, first + count)]
    for at in range(0, count, 50):
        some = values[at:at + 50]
        os.write(fd, batch(some, gzip_(batch_records(some)), attributes=1) if at % 100 else batch(some))
    os.close(fd)
    return [(partition, int(value), value) for value in values]


def behind():
    """A member that is behind reads batches, and the program sees no difference."""
    records = fill(topic("b"), 0, 0, 1000)
    member = Member(b"b", b"g")
    equal("a member that is behind", (member.take(70), member.reads_batches()), (records[:70], True))
    fd = lib.kbroker_member_fd(member.member)
    say(select.select([fd], [], [], 0)[0], "its descriptor is readable while the library has records")
    message = member.poll()
    equal("a commit counts the last record and no more", (member.commit(), position(fd, 0)["position"]), (0, 71))
    equal("and leaves its message whole", text(message.value, message.value_len), b"70")
    equal("it goes on", member.take(199), records[71:270])
    member.close()
    if not (pid := os.fork()):
        member = Member(b"b", b"g")
        member.take(100)
        os.kill(os.getpid(), signal.SIGKILL)
    os.waitpid(pid, 0)
    member = Member(b"b", b"g")
    equal("one that closes and one that is killed each leave one record", member.take(2000), records[368:])
    equal("all is counted", position(lib.kbroker_member_fd(member.member), 0)["position"], 1000)
    member.close()


def transactions():
    path, wanted = topic("t"), []
    fd = os.open(path, os.O_WRONLY)
    for number in range(6):
        txn, values = txn_begin(fd), [b"%d.%d" % (number, n) for n in range(70)]
        os.write(fd, b"\n".join(values) + b"\n")
        (txn_abort if number % 2 else txn_commit)(txn)
        os.close(txn)
        wanted += [] if number % 2 else values
    os.close(fd)
    member = Member(b"t", b"g")
    fd = lib.kbroker_member_fd(member.member)
    wait_for(lambda: position(fd, 0)["high_watermark"] == 6 * 71)
    equal("aborted records and markers are left out", [value for _, _, value in member.take(1000)], wanted)
    equal("and counted", position(fd, 0)["position"], 6 * 71)
    member.close()


def coming_and_going(seed):
    """Members that commit before they go: each record once, and in the order of its partition"""
    rng, name = random.Random(seed), f"m{seed}"
    records = [each for partition, path in enumerate(topic(name, 3)) for each in fill(path, partition, 0, 1500)]
    members, got, batches = [Member(name.encode(), b"g")], [], 0
    while len(got) < len(records) and (len(members) > 1 or select.select([lib.kbroker_member_fd(members[0].member)], [], [], 0)[0]):
        member, step = rng.choice(members), rng.randrange(10)
        got += member.take(rng.choice((1, 30, 200)))
        batches += member.reads_batches()
        if step == 0 and len(members) < 4:
            members.append(Member(name.encode(), b"g"))
        elif step <= 2 and not member.commit() and step == 1 and len(members) > 1:
            members.remove(member)
            member.close()
    equal(f"members come and go, seed {seed}", (sorted(got, key=lambda each: each[0]), batches > 0), (records, True))
    for member in members:
        member.close()


def main():
    behind()
    transactions()
    for seed in 1, 2:
        coming_and_going(seed)
    nodes = topic("l", 2)
    fd = open_(nodes[0], os.O_WRONLY, RECORD)
    os.write(fd, record(b"value", b"key", [(b"name", b"header"), (b"none", None)], timestamp=1234))
    os.write(fd, record(None))
    os.write(fd, record(b"x" * 200000))
    os.close(fd)
    equal("a group without a name", Member(b"l", b"").error, -errno.EINVAL)
    equal("a topic that is not there", Member(b"none", b"g").error, -errno.ENOENT)
    member = Member(b"l", b"a/b")
    equal("a member", member.error, 0)
    message = member.poll()
    equal("a record", (text(message.key, message.key_len), text(message.value, message.value_len), message.partition,
                       message.offset, message.timestamp), (b"key", b"value", 0, 0, 1234))
    headers, at, header = [], ctypes.c_size_t(0), Header()
    while lib.kbroker_header_next(ctypes.byref(message), ctypes.byref(at), ctypes.byref(header)) == 1:
        headers.append((text(header.key, header.key_len), text(header.value, header.value_len)))
    equal("its headers", headers, [(b"name", b"header"), (b"none", None)])
    message = member.poll()
    equal("null is null", (message.key, message.value, message.offset), (None, None, 1))
    message = member.poll()
    equal("a large one", (message.value_len, message.offset), (200000, 2))
    equal("nothing more", member.poll(30), 0)
    other = Member(b"l", b"a/b")
    equal("two members share", sorted(share(lib.kbroker_member_fd(m.member))["count"] for m in (member, other)), [1, 1])
    waiting = Thread(lambda: (member.poll(-1), other.poll(0)))
    writer = os.open(nodes[share(lib.kbroker_member_fd(member.member))["partitions"][0]], os.O_WRONLY)
    os.write(writer, b"woken\n")
    message, nothing = waiting.result()
    equal("one that waits is woken", (text(message.value, message.value_len), nothing), (b"woken", 0))
    member.close()
    message = other.poll(60000)
    equal("what it did not count goes to the other", text(message.value, message.value_len), b"woken")
    equal("which commits it", other.commit(), 0)
    os.close(writer)
    other.close()
    member = Member(b"l", b"a/b", 20)
    equal("nothing is left", member.poll(), 0)
    writer = os.open(nodes[0], os.O_WRONLY)
    os.write(writer, b"slow\n")
    member.poll(60000)
    say(comes_true(lambda: not share(lib.kbroker_member_fd(member.member))["count"]), "who is slow loses its partitions")
    equal("is told", member.poll(), -errno.ESTALE)
    message = member.poll(60000)
    equal("and goes on", text(message.value, message.value_len), b"slow")
    os.close(writer)
    kbroker("topic", "delete", "l")
    equal("the topic is gone", member.poll(-1), -errno.ENODEV)
    member.close()


run(main)
