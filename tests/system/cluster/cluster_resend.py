#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Device writers survive the end of their broker's leadership (C8), whichever of their records the
next leader has. The test is the controller.
"""
import errno
import itertools
import os

from cluster_lib import join, run
from device_lib import (BATCH, Thread, batch, fails, last_write, lines_of, open_, position,
                        txn_begin, txn_commit)
from round_lib import Command, write_round
from tap import equal, say
from waits import wait_for

EPOCHS = itertools.count()


class Topic:
    """Broker 1 leads. Broker 3 does not hear of that, so nothing is committed."""

    def __init__(self, brokers, name, *configs):
        self.name, self.id = name, os.urandom(16)
        self.brokers = dict(enumerate(brokers, 1))
        self.sent = {}
        for broker in brokers:
            broker.topic(name, self.id, ("delivery.timeout.ms", "30000"), *configs)
        self.lead((1, 2, 3), -1)
        self.lead((1, 2), 1)

    def lead(self, told, leader, replicas=(1, 2, 3), isr=None):
        epoch = next(EPOCHS)
        for number in told:
            self.brokers[number].replica(self.name, self.id, leader, epoch, epoch, isr or replicas,
                                         replicas)

    def node(self, number, name="0"):
        return f"/dev/{self.brokers[number].name}/{self.name}/{name}"

    def wait_end(self, number, end):
        with open(self.node(number), "rb", buffering=0) as device:
            wait_for(lambda: position(device.fileno())["log_end"] == end)

    def lines(self, writer, count):
        """Return the writer's next lines."""
        sent = self.sent.setdefault(writer, [])
        sent += [f"{writer}:{len(sent) + n}".encode() for n in range(count)]
        return sent[-count:]

    def total(self):
        return sum(map(len, self.sent.values()))

    def check(self, leader):
        log, stored = lines_of(self.node(leader)).split(), {}
        for line in log:
            stored.setdefault(line.split(b":")[0].decode(), []).append(line)
        equal(f"{self.name}: each record is stored once, in its order", stored, self.sent)
        return log


def write(topic, fd, writer, count):
    for line in topic.lines(writer, count):
        os.write(fd, line + b"\n")


def start_waiting(topic, tag):
    """Start a plain write and a round. Return, by first line, threads that give its offset."""
    def plain():
        with open(open_(topic.node(1), os.O_WRONLY | os.O_DSYNC), "wb", buffering=0) as device:
            device.write(line + b"\n")
            os.fsync(device)
            return last_write(device.fileno())[2]

    def in_round():
        with open(open_(topic.node(1, "all"), os.O_WRONLY, BATCH), "wb") as device:
            offset, _, error = write_round(device.fileno(), [(0, [batch([n]) for n in lines])])[0]
            return error or offset

    line, lines = topic.lines(f"plain{tag}", 1)[0], topic.lines(f"round{tag}", 7)
    return {line: Thread(plain), lines[0]: Thread(in_round)}


def survives(brokers, name, changes, *configs):
    """Broker 2 gets the first half of the records, and broker 3 none. Then the leader changes."""
    topic = Topic(brokers, name, *configs)
    pipe = open_(topic.node(1, "0.pipe"), os.O_WRONLY)
    write(topic, pipe, "pipe", 8)
    waiting = start_waiting(topic, 1)
    topic.wait_end(2, topic.total())
    topic.lead((2,), -1)
    write(topic, pipe, "pipe", 8)
    waiting |= start_waiting(topic, 2)
    topic.wait_end(1, topic.total())
    leader = changes(topic)
    write(topic, pipe, "pipe", 3)
    os.close(pipe)
    offsets = {line: thread.result() for line, thread in waiting.items()}
    log = topic.check(leader)
    equal(f"{name}: the writers get their offsets", offsets,
          {line: log.index(line) for line in waiting})


def to(leader, replicas=(1, 2, 3)):
    def change(topic):
        topic.lead((1,), -1)
        topic.lead((1, 2, 3), leader, replicas)
        return leader
    return change


def twice(leader):
    """Broker 3 appends the first copy, but cannot commit it."""
    def change(topic):
        topic.lead((3, 1), 3)
        topic.wait_end(3, 1)
        topic.wait_end(1, 1)
        return to(leader)(topic)
    return change


def overwritten(topic):
    """Other records take the offsets before broker 1 hears of the change."""
    topic.lead((2, 3), 3, isr=(2, 3))
    with open(topic.node(3), "wb", buffering=0) as device:
        device.write(b"\n".join(topic.lines("other", 40)) + b"\n")
    return to(3)(topic)


def transaction(brokers):
    """Broker 1 stays the coordinator. The next leader has more batches than it remembers."""
    state = Topic(brokers, "__transaction_state", ("cleanup.policy", "compact"))
    state.lead((1, 2, 3), 1)
    for leader in 2, 3:
        topic = Topic(brokers, f"transaction-to-{leader}")
        pipe = open_(topic.node(1, "0.pipe"), os.O_WRONLY)
        txn = txn_begin(pipe)
        write(topic, pipe, "txn", 8)
        topic.wait_end(2, 8)
        topic.lead((2,), -1)
        write(topic, pipe, "txn", 8)
        to(leader)(topic)
        write(topic, pipe, "txn", 3)
        txn_commit(txn)
        os.close(txn)
        os.close(pipe)
        wait_for(lambda: lines_of(topic.node(leader)))
        topic.check(leader)


def async_transaction(brokers):
    topic = Topic(brokers, "async-transaction", ("flush.policy", "async"))
    topic.lead((1, 2, 3), 1)
    fd = open_(topic.node(1), os.O_WRONLY)
    txn = txn_begin(fd)
    write(topic, fd, "txn", 2)
    equal("a transaction's copy is kept until the sync", position(fd)["synced_end"], 2)
    to(2)(topic)
    txn_commit(txn)
    os.close(txn)
    os.close(fd)
    wait_for(lambda: lines_of(topic.node(2)))
    topic.check(2)


def cut_after_commit(brokers):
    """Broker 1 commits alone, loses the records, and leads again."""
    topic = Topic(brokers, "cut", ("flush.policy", "async"), ("min.insync.replicas", "1"))
    topic.lead((1,), 1, isr=(1,))
    pipes = [open_(topic.node(1, "0.pipe"), os.O_WRONLY) for _ in range(2)]
    for pipe in pipes:
        write(topic, pipe, "lost", 1)
    # Copies are freed in their order, so none is left after this write.
    with open(topic.node(1), "wb", buffering=0) as device:
        device.write(b"lost\n")
    to(3)(topic)
    topic.wait_end(1, 0)
    to(1)(topic)
    fails("D3: a pipe does not write behind the gap", errno.EIO, os.write, pipes[0], b"next\n")
    for pipe in pipes:
        fails("D3: close() reports the loss", errno.EIO, os.close, pipe)


def idle_pipe(brokers):
    """Broker 1 gets a new log twice while a pipe with a stored record is idle."""
    topic = Topic(brokers, "idle", ("flush.policy", "async"))
    topic.lead((1, 2, 3), 1)
    pipe = open_(topic.node(1, "0.pipe"), os.O_WRONLY)
    write(topic, pipe, "pipe", 1)
    with open(topic.node(1), "wb", buffering=0) as device:
        write(topic, device.fileno(), "plain", 1)
        os.fsync(device)
    for _ in range(2):
        to(2, (2, 3))(topic)
        topic.lead((1, 2, 3), 2, isr=(2, 3))
        topic.wait_end(1, 2)
    write(topic, pipe, "pipe", 1)
    os.close(pipe)
    topic.check(2)


def own_producer(brokers):
    """The next leader has more batches than it remembers, or none."""
    for leader in 2, 3:
        topic = Topic(brokers, f"own-to-{leader}")
        data = b"".join(batch([line], producer=(77, 0, sequence))
                        for sequence, line in enumerate(topic.lines("own", 7)))
        fd = open_(topic.node(1), os.O_WRONLY, BATCH)
        waiting = Thread(os.write, fd, data)
        topic.wait_end(2, 7)
        to(leader)(topic)
        equal("a write with its own producer id continues", waiting.result(), len(data))
        equal("P13: its former end is not reported", position(fd)["written_end"], -1)
        os.close(fd)
        topic.check(leader)


def large_round(brokers):
    topic = Topic(brokers, "steps")
    batches = [batch([line + b" " * 600000]) for line in topic.lines("round", 3)]
    waiting = Thread(write_round, open_(topic.node(1, "all"), os.O_WRONLY, BATCH), [(0, batches)])
    topic.wait_end(1, 3)
    to(3)(topic)
    equal("A10: a write of several steps", waiting.result(), [(0, sum(map(len, batches)), None)])
    topic.check(3)


def unknown(brokers):
    topic = Topic(brokers, "unknown")
    fd = open_(topic.node(1, "all"), os.O_WRONLY, BATCH)
    data = batch([b"a"])
    equal("W7: the time runs out under the same leader", write_round(fd, [(0, [data])]),
          [(-1, len(data), "ETIMEDOUT")])
    command = Command(topic.name, before=("--netns", brokers[0].net, "--broker", brokers[0].name))
    command.send(["b"])
    topic.wait_end(2, 2)
    topic.lead((1,), -1)
    equal("without a next leader, a record is perhaps stored", command.end(), (1, 0, 1, 1))
    say("partition 0 has no leader" in command.said, "the command names the cause", command.said)

    topic.lead((1, 2), 1)
    waiting = Thread(write_round, fd, [(0, [data])])
    topic.wait_end(2, 3)
    topic.lead((2,), 2, (2,))
    wait_for(lambda: lines_of(topic.node(2)) == b"a\nb\na\n")
    brokers[1].run("partition", "delete-records", topic.name, "0", "--offset", "end")
    topic.lead((1, 2, 3), 2, (2,))
    equal("a batch whose offset is deleted is not stored again",
          (waiting.result(), lines_of(topic.node(2))), ([(-1, len(data), "ETIMEDOUT")], b""))


def main(*brokers):
    join(brokers, os.urandom(32))
    survives(brokers, "half", to(2), ("message.timestamp.type", "LogAppendTime"))
    survives(brokers, "none", to(3), ("flush.policy", "async"))
    survives(brokers, "reelected", to(1))
    survives(brokers, "removed", to(2, (2, 3)))
    survives(brokers, "overwritten", overwritten)
    survives(brokers, "original-returns", twice(2))
    survives(brokers, "copy-returns", twice(1))
    transaction(brokers)
    async_transaction(brokers)
    cut_after_commit(brokers)
    idle_pipe(brokers)
    own_producer(brokers)
    large_round(brokers)
    unknown(brokers)


run(main)
