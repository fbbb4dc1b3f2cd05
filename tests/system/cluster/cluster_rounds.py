#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Rounds in a cluster: the offsets of forwarded writes, the wait for missing replicas, and which
failed writes are perhaps stored. The test is the controller.
"""
import itertools
import os
import time

from cluster_lib import join, run
from device_lib import BATCH, batch, lines_of, open_, set_acks
from round_lib import Command, write_round
from tap import diag, equal, say

UUID = bytes(range(16))
A = batch([b"a"])
SIZE = len(A)
EPOCHS = itertools.count()


def lead(brokers, leader, isr):
    epoch = next(EPOCHS)
    for broker in brokers:
        broker.replica("t", UUID, leader, epoch, epoch, isr, (1, 2))


def writer(broker, topic="t"):
    return open_(f"/dev/{broker.name}/{topic}/all", os.O_WRONLY, BATCH)


def produce(broker, *options):
    return Command("t", *options, before=("--netns", broker.net, "--broker", broker.name))


def forwarded(one, two):
    equal("A9: the leader takes all buffers", write_round(writer(one), [(0, [A, A])]),
          [(0, 2 * SIZE, None)])
    fd = writer(two)
    equal("A10: a follower only the first", write_round(fd, [(0, [A, A])]), [(2, SIZE, None)])
    set_acks(fd, 1)
    equal("A9: acks 1 gives the offset, too", write_round(fd, [(0, [A])]), [(3, SIZE, None)])
    lead((one, two), 1, (1,))
    equal("A11: too few replicas", write_round(writer(one), [(0, [A])]), [(-1, 0, "EAGAIN")])
    command = produce(two, "--batch-size", "256").send(range(200))
    time.sleep(10)
    lead((one, two), 1, (1, 2))
    equal("the command waits for the replicas", command.end(), (0, 200, 0, 0))
    equal("and says so once", command.said.count("partition 0 has 1 of 2 replicas in sync"), 1)
    equal("it has the offsets", command.summary["partitions"],
          [{"partition": 0, "records": 200, "first_offset": 4, "last_offset": 203}])
    equal("and has kept the order", lines_of(f"/dev/{one.name}/t/0").split()[4:],
          [b"%d" % n for n in range(200)])


def failed(one, two):
    lead((one, two), -1, (1, 2))
    fd = writer(two)
    set_acks(fd, 1)
    equal("W1a, A11: acks 1 does not wait for a leader", write_round(fd, [(0, [A])]),
          [(-1, 0, "EAGAIN")])
    uuid = os.urandom(16)
    two.topic("async", uuid, ("flush.policy", "async"), ("delivery.timeout.ms", "5000"))
    two.replica("async", uuid, -1, 0, 0, (2,), (2,))
    fd = writer(two, "async")
    set_acks(fd, 1)
    equal("C4: EREMOTE without a leader is not stored", write_round(fd, [(0, [A])]),
          [(-1, 0, "EREMOTE")])
    # The follower does not hear of this leader, so nothing is committed.
    lead((one,), 1, (1, 2))
    fd = writer(one)
    began = time.monotonic()
    equal("W7: a timeout is perhaps stored", write_round(fd, [(0, [A])] * 20),
          [(-1, SIZE, "ETIMEDOUT")] * 20)
    say(time.monotonic() - began < 50, "A8: the writes share the timeout")
    command = produce(one).send(range(3))
    equal("the command counts such records", command.end(), (1, 0, 3, 3))
    diag(command.said)
    say("3 records were perhaps stored" in command.said, "and says so")


def main(one, two, three):
    join((one, two, three), os.urandom(32))
    for broker in one, two:
        broker.topic("t", UUID, ("min.insync.replicas", "2"), ("delivery.timeout.ms", "5000"))
    lead((one, two), 1, (1, 2))
    forwarded(one, two)
    failed(one, two)


run(main)
