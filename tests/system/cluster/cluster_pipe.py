#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The names with .pipe in a cluster: who waits, who sees a late failure, and that no failure leaves
a gap. The test is the controller.
"""
import errno
import itertools
import os
import subprocess
import time

from cluster_lib import join, run
from device_lib import Thread, fails, lines_of, position
from syscalls import RWF_NOWAIT, pwritev2
from tap import equal, say
from waits import wait_for

EPOCHS = itertools.count()


class Topic:
    """Broker 1 leads it at first, and takes only batches of up to @largest bytes."""

    def __init__(self, brokers, name, largest=1000000):
        self.name, self.id = name, os.urandom(16)
        for broker, size in zip(brokers, (largest, 1000000)):
            broker.topic(name, self.id, ("min.insync.replicas", "2"),
                         ("delivery.timeout.ms", "20000"), ("max.message.bytes", str(size)))
        self.lead(brokers, 1)

    def lead(self, brokers, leader, isr=(1, 2), replicas=(1, 2)):
        """Nothing is committed unless both brokers hear of this."""
        epoch = next(EPOCHS)
        for broker in brokers:
            broker.replica(self.name, self.id, leader, epoch, epoch, isr, replicas)

    def node(self, broker):
        return f"/dev/{broker.name}/{self.name}/0"

    def pipe(self, broker, flags=0):
        return os.open(f"{self.node(broker)}.pipe", os.O_WRONLY | flags)


def write_numbers(fd, count):
    for number in range(count):
        os.write(fd, b"%d\n" % number)


def forwarded(one, two):
    topic = Topic((one, two), "forwarded", 1000)
    fd = topic.pipe(two)
    write_numbers(fd, 300)
    say(len(lines_of(topic.node(one)).split()) >= 300 - 256, "D6: at most 256 batches wait")
    os.close(fd)
    stored = b"".join(b"%d\n" % number for number in range(300))
    equal("D2: close() waits for the leader", lines_of(topic.node(one)), stored)

    fd = topic.pipe(two)
    topic.lead((one, two), -1)
    for line in b"a", b"b", bytes(2000), *[b"later"] * 20:
        pwritev2(fd, [line + b"\n"], -1, RWF_NOWAIT)
    topic.lead((one, two), 1)
    fails("D2: close() reports the leader's refusal", errno.EMSGSIZE, os.close, fd)
    fd = os.open(topic.node(two), os.O_WRONLY)
    os.write(fd, b"other\n")
    equal("D4: only other writers go on", lines_of(topic.node(one)), stored + b"a\nb\nother\n")
    os.write(fd, bytes(2000))
    fails("L4: fsync() reports the refusal of an unfinished line", errno.EMSGSIZE, os.fsync, fd)

    topic.lead((one, two), 1, (1,))
    for shell in "sh", "bash":
        done = subprocess.run((shell, "-c", f"{{ echo a | cat; }} >{topic.node(two)}.pipe"),
                              capture_output=True, check=False)
        say(done.returncode == 1 and b"cat: write error" in done.stderr,
            f"D2: cat reports missing replicas, although {shell} closes last", done.stderr)
    for broker in one, two:
        plain = os.open(topic.node(broker), os.O_WRONLY)
        fails("C3a: so does the start of an unfinished line", errno.ENOLINK, os.write, plain, b"a")
        os.close(plain)
    fd = topic.pipe(two, os.O_NONBLOCK)
    fails("C3a: O_NONBLOCK", errno.EAGAIN, os.write, fd, b"a")
    fails("C3: O_NONBLOCK", errno.EAGAIN, os.write, fd, b"a\n")
    topic.lead((one, two), 1)
    equal("D3: EAGAIN does not end the open", (os.write(fd, b"a\n"), os.close(fd)), (2, None))

    for broker in one, two:
        topic.lead((one, two), -1)
        plain = os.open(topic.node(broker), os.O_WRONLY)
        writer = Thread(os.write, plain, b"unfinished")
        writer.sleeps()
        topic.lead((one, two), 1)
        equal("C3a: an unfinished line survives an election", (writer.result(), os.close(plain)),
              (10, None))


def stalled(one, two):
    topic = Topic((one, two), "stalled")
    topic.lead((one,), 1)
    fd, data = topic.pipe(one), (bytes(65535) + b"\n") * 160
    taken = os.write(fd, data)
    say(7 << 20 < taken <= 8 << 20, "D6: a writer gets 8 MiB ahead of the commit", str(taken))
    began = time.monotonic()
    fails("D3: close() reports the timeout", errno.ETIMEDOUT, os.close, fd)
    say(time.monotonic() - began < 20, "and does not wait again")

    fd = topic.pipe(one)
    end = position(fd)["log_end"]
    with subprocess.Popen(("seq", "1"), stdout=fd) as child:
        wait_for(lambda: position(fd)["log_end"] > end)
        child.kill()
    equal("D2: a signal ends a wait in close()", child.returncode, -9)
    os.write(fd, b"a\n")
    topic.lead((one,), 2)
    os.write(fd, b"b\n")
    topic.lead((one, two), 2)
    os.close(fd)
    equal("D4: the next leader gets the records that it lacks, ahead of later ones",
          lines_of(topic.node(two)), b"1\na\nb\n")


def moved(one, two):
    topic = Topic((one, two), "moved")
    fd = topic.pipe(one)
    os.write(fd, b"a\n")
    wait_for(lambda: lines_of(topic.node(one)))
    topic.lead((one, two), 2, (2,), (2,))
    os.write(fd, b"b\n")
    equal("C9: an open outlasts the removal of its broker's replica",
          (Thread(os.close, fd).result(), lines_of(topic.node(two))), (None, b"a\nb\n"))


def main(one, two, three):
    join((one, two, three), os.urandom(32))
    forwarded(one, two)
    stalled(one, two)
    moved(one, two)


run(main)
