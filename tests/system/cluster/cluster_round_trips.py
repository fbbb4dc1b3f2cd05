#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A record costs each follower one Fetch, because its high watermark travels with the next record.
Readers on a follower's node do not notice that. Each case has a new topic, which nobody has read.
"""
import itertools
import json
import os
import select
import time

from cluster_nodes import PORT, leader_of, run, whole
from device_lib import Thread, batch
from listener_client import Connection
from tap import equal, say
from waits import comes_true

RECORDS = 200
# A deferred high watermark would take at least 10 ms.
PROMPT = 0.009


class Topic:
    numbers = itertools.count()

    def __init__(self, nodes, *configs):
        self.name, self.end = f"t{next(self.numbers)}", 0
        nodes[0].run("topic", "create", self.name, "--replication-factor", "3",
                     *(word for config in configs for word in ("--config", config)))
        whole(nodes, self.name)
        self.leader = nodes[leader_of(nodes, self.name, 0) - 1]
        self.followers = [node for node in nodes if node is not self.leader]
        self.path = f"/dev/{self.followers[0].name}/{self.name}/0"
        self.conn = Connection((self.leader.address, PORT))
        # The first high watermark of a leader is never deferred.
        self.write(3)
        time.sleep(0.1)

    def write(self, count=1):
        for _ in range(count):
            error, offset, _ = self.conn.produce(self.name, 0, batch((b"%d" % self.end,)))
            assert (error, offset) == (0, self.end), (error, offset)
            self.end += 1

    def watermark(self, node):
        """A list of all topics does not ask the leader."""
        return next(row["high_watermark"]
                    for row in json.loads(node.run("partition", "list", "--json"))
                    if row["topic"] == self.name)

    def fetches(self):
        return [row["fetches"] for node in self.followers
                for row in json.loads(node.run("peer", "list", "--json"))
                if row["peer"] == self.leader.id]

    def cost(self):
        """Return each follower's Fetches for a record of a writer that waits."""
        before = self.fetches()
        self.write(RECORDS)
        return [(after - count) / RECORDS for count, after in zip(before, self.fetches())]

    def delay(self, wait):
        """Return the seconds from a record's acknowledgement until wait() has it."""
        thread = Thread(lambda: wait() and time.monotonic())
        thread.sleeps()
        self.write()
        acknowledged = time.monotonic()
        return thread.result() - acknowledged


def unread(nodes):
    topic = Topic(nodes)
    cost = topic.cost()
    say(max(cost) < 1.3, f"a record costs one Fetch: {cost}")
    say(comes_true(lambda: all(topic.watermark(node) == topic.end for node in topic.followers)),
        "the last high watermark arrives without another record")
    with open(topic.path, "rb"):
        cost = topic.cost()
    say(cost[0] > 1.7 and cost[1] < 1.3, f"only a follower with a reader pays more: {cost}")
    time.sleep(1)
    cost = topic.cost()
    say(max(cost) < 1.3, f"that ends when the reader has gone: {cost}")


def device_readers(nodes):
    topic = Topic(nodes)
    with open(topic.path, "rb", buffering=0) as device:
        device.seek(0, os.SEEK_END)
        time.sleep(11)
        delays = [topic.delay(lambda: device.read(100)) for _ in range(5)]
    say(max(delays) < PROMPT, f"a waiting reader is woken at once: {delays}")

    for node in "0", "all", "0.now":
        topic = Topic(nodes)
        topic.write()
        began = time.monotonic()
        fd = os.open(topic.path[:-1] + node, os.O_RDONLY | os.O_NONBLOCK)
        equal(f"a new reader of {node} has the last record", os.read(fd, 100), b"0\n1\n2\n3\n")
        say(time.monotonic() - began < PROMPT, "without waiting for the leader's timer")
        os.close(fd)

    topic = Topic(nodes)
    topic.write()
    with open(topic.path, "rb", buffering=0) as device:
        equal("a new reader finds the end", device.seek(0, os.SEEK_END), topic.end)


def device_writers(nodes):
    topic = Topic(nodes)
    with open(topic.path, "wb", buffering=0) as device:
        device.write(b"mine\n")
    with open(topic.path, "rb", buffering=0) as device:
        equal("a program that has written finds its record", device.seek(0, os.SEEK_END), 4)

    topic = Topic(nodes)
    with open(topic.path, "r+b", buffering=0) as device:
        device.seek(0, os.SEEK_END)
        time.sleep(11)
        device.write(b"mine\n")
        began = time.monotonic()
        select.select([device], [], [], 60)
        say(time.monotonic() - began < PROMPT and device.read(100) == b"mine\n",
            "and so does one that keeps its device open")


def consumers(nodes):
    topic = Topic(nodes)
    conn = Connection((topic.followers[0].address, PORT))
    topic.write()
    began = time.monotonic()
    say(conn.fetch(topic.name, 0, topic.end - 1)[1] == topic.end and
        time.monotonic() - began < PROMPT, "a new consumer at a follower has the last record")
    topic.write()
    time.sleep(PROMPT / 2)
    equal("so has one that does not wait", conn.fetch(topic.name, 0, 0, wait_ms=0)[1], topic.end)
    conn.send_fetch({topic.name: {0: topic.end}})
    time.sleep(11)
    delay = topic.delay(conn.receive_fetch)
    say(delay < PROMPT, f"and one that has waited for long: {delay}")


def commands(nodes):
    topic = Topic(nodes)
    follower = topic.followers[0]
    topic.write()
    equal("a command that names the topic shows its end",
          json.loads(follower.run("partition", "list", topic.name, "--json"))[0]["high_watermark"],
          topic.end)
    time.sleep(1)
    cost = topic.cost()
    say(max(cost) < 1.3, f"and does not count as a reader afterwards: {cost}")


def groups(nodes):
    """Some of these groups have a follower as their coordinator, which computes the lag."""
    topic, behind = Topic(nodes), []
    for group in "abcdef":
        topic.leader.run("group", "reset-offsets", group, "--topic", topic.name, "--to-earliest")
        time.sleep(1)
        topic.write()
        found = json.loads(topic.leader.run("group", "describe", group, "--json"))[0]
        behind.append(topic.end - found["offsets"][0]["lag_records"])
    equal("a group's lag includes the last record", behind, [0] * 6)


def throttled(nodes):
    topic = Topic(nodes)
    follower = topic.followers[0]
    follower.stop_broker()
    topic.leader.run("broker", "alter", "--config", "leader.replication.throttled.rate=300000")
    topic.leader.run("topic", "alter", topic.name,
                     "--config", "leader.replication.throttled.replicas=*")
    for _ in range(5):
        assert not topic.conn.produce(topic.name, 0, batch((bytes(900_000),)))[0]
    topic.end += 5
    follower.start_broker()
    time.sleep(1)
    before = topic.fetches()[0]
    for _ in range(8):
        topic.write()
        time.sleep(1)
    count = topic.fetches()[0] - before
    say(count < 50 and topic.watermark(follower) < topic.end,
        f"a throttled follower does not poll: {count} Fetches")
    topic.leader.run("broker", "alter", "--delete-config", "leader.replication.throttled.rate")
    whole(nodes, topic.name)


def planned_stop(nodes):
    topic = Topic(nodes, "min.insync.replicas=3")
    topic.write()
    topic.leader.stop_broker()
    equal("a leader that stops has sent its high watermark, although no successor can commit",
          [topic.watermark(node) for node in topic.followers], [topic.end] * 2)
    topic.leader.start_broker()
    whole(nodes, topic.name)


def main(nodes):
    for case in (unread, device_readers, device_writers, consumers, commands, groups, throttled,
                 planned_stop):
        case(nodes)


run(main)
