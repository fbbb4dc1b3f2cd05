#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: real, because the producers never sleep
# timeout: 900
"""Transactions in a cluster whose coordinators and leaders die: readers of committed records see each
committed transaction in all of its partitions, and nothing of an aborted one. The offsets that a group
commits in a transaction share its fate.
"""
import random
import struct
import subprocess
import threading
import time

from cluster_groups import committed, partition_of
from cluster_nodes import PORT, leader_of, run, whole
from device_lib import batch
from listener_client import Connection, array, string
from tap import equal, say
from waits import comes_true, wait_for

FIND_COORDINATOR, INIT, ADD_PARTITIONS, ADD_OFFSETS, END_TXN, COMMIT_OFFSETS = 10, 22, 24, 25, 26, 28
GROUP, TRANSACTION = 0, 1
TRANSACTIONAL = 0x10
STATE = "__transaction_state"
PARTITIONS = 4
# not now, or not here: the same request again
AGAIN = (3, 5, 6, 7, 14, 15, 16, 19, 51, 56)
# somebody else has ended the transaction
ENDED = (47, 48, 49, 90)


class Doubt(Exception):
    """It can't be known what has become of it."""


def first_error(reader):
    """The highest of the partitions of one topic"""
    reader.take("i")
    reader.string()
    return (max(error for _, error in reader.array(lambda: reader.take("ih"))),)


class Transactions(threading.Thread):
    """Writes the numbers 0, 1, ... to all partitions, each in a transaction of its own. Every third is
    aborted, and so is one with a partition that did not answer."""

    def __init__(self, nodes, topic, name):
        super().__init__(daemon=True)
        self.nodes, self.topic, self.id = {node.id: node for node in nodes}, topic, name
        self.conns, self.committed, self.aborted = {}, [], []
        self.ended, self.number = False, 0
        self.producer = self.epoch = None
        self.sequence = [0] * PARTITIONS

    def node(self, number):
        if number not in self.conns:
            self.conns[number] = Connection((self.nodes[number].address, PORT), timeout=5)
        return self.conns[number]

    def drop(self, number):
        conn = self.conns.pop(number, None)
        if conn:
            conn.close()

    def coordinator(self, kind):
        """node.id, or None; the group has the name of the producer"""
        for number in random.sample(list(self.nodes), len(self.nodes)):
            try:
                conn = self.node(number)
                conn.send(FIND_COORDINATOR, 1, string(self.id) + struct.pack(">b", kind))
                reader = conn.receive()
                reader.take("i")
                error = reader.take("h")
                reader.string()
                if not error:
                    return reader.take("i")
            except (OSError, EOFError, ValueError, struct.error):
                self.drop(number)
        return None

    def ask(self, key, version, body, read, kind=TRANSACTION):
        """The coordinator's answer, however often it has to be asked"""
        end = time.monotonic() + 300
        while time.monotonic() < end:
            number = self.coordinator(kind)
            try:
                if number is not None:
                    conn = self.node(number)
                    conn.send(key, version, body)
                    reader = conn.receive()
                    reader.take("i")
                    answer = read(reader)
                    if answer[0] not in AGAIN:
                        return answer
            except (OSError, EOFError, ValueError, struct.error):
                self.drop(number)
            time.sleep(0.05)
        raise Doubt(f"request {key} was not answered")

    def begin(self):
        """The next epoch; what was open is aborted."""
        error, self.producer, self.epoch = self.ask(INIT, 1, string(self.id) + struct.pack(">i", 60000),
                                                    lambda reader: reader.take("hqh"))
        if error:
            raise Doubt(f"InitProducerId: error {error}")
        self.sequence = [0] * PARTITIONS

    def who(self):
        return string(self.id) + struct.pack(">qh", self.producer, self.epoch)

    def write(self, partition):
        """Is it acknowledged?"""
        data = batch((b"%d" % self.number,), attributes=TRANSACTIONAL,
                     producer=(self.producer, self.epoch, self.sequence[partition]))
        end = time.monotonic() + 20
        while time.monotonic() < end:
            number = leader_of(list(self.nodes.values()), self.topic, partition)
            try:
                if number is not None:
                    error = self.node(number).produce(self.topic, partition, data, timeout_ms=2000, transactional_id=self.id)[0]
                    # 46: it was acknowledged before
                    if error in (0, 46):
                        self.sequence[partition] += 1
                        return True
                    if error not in AGAIN:
                        return False
            except (OSError, EOFError, ValueError, struct.error):
                self.drop(number)
            time.sleep(0.05)
        return False

    def commit_offset(self):
        """The group has read as many records as there were transactions."""
        if self.ask(ADD_OFFSETS, 2, self.who() + string(self.id), lambda reader: (reader.take("h"),))[0]:
            return False
        body = string(self.id) + string(self.id) + struct.pack(">qh", self.producer, self.epoch)
        body += array([string(self.topic) + array([struct.pack(">iqi", 0, self.number + 1, -1) + string("")])])
        return not self.ask(COMMIT_OFFSETS, 2, body, first_error, GROUP)[0]

    def transaction(self):
        """Was it committed?"""
        body = self.who() + array([string(self.topic) + array([struct.pack(">i", p) for p in range(PARTITIONS)])])
        good = not self.ask(ADD_PARTITIONS, 2, body, first_error)[0] and self.commit_offset() and \
            all(self.write(p) for p in range(PARTITIONS))
        commit = good and self.number % 3 != 2
        error = self.ask(END_TXN, 2, self.who() + struct.pack(">?", commit), lambda reader: (reader.take("h"),))[0]
        if error not in (0, *ENDED):
            raise Doubt(f"EndTxn: error {error}")
        if error or not good:
            self.begin()
        return commit and not error

    def run(self):
        self.begin()
        while not self.ended:
            (self.committed if self.transaction() else self.aborted).append(self.number)
            self.number += 1

    def stop(self):
        self.ended = True
        self.join(300)
        return not self.is_alive()

    def goes_on(self, more=6):
        want = len(self.committed) + more
        return comes_true(lambda: len(self.committed) >= want, 300)


def read(nodes, topic, partition):
    """What a reader of committed records gets up to the last stable offset"""
    out = subprocess.run(("kcat", "-C", "-e", "-q", "-b", ",".join(f"{node.address}:{PORT}" for node in nodes), "-t", topic,
                          "-p", str(partition), "-o", "beginning", "-X", "isolation.level=read_committed"),
                         stdout=subprocess.PIPE, timeout=120, check=True).stdout
    return [int(line) for line in out.split()]


def coordinator_of(nodes, name):
    found = []

    def known():
        found[:] = [leader_of(nodes, STATE, partition_of(name))]
        return found[0] is not None
    wait_for(known)
    return next(node for node in nodes if node.id == found[0])


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    say(comes_true(lambda: all(leader_of(nodes, "t", p) is not None for p in range(PARTITIONS))), "a topic")
    writers = [Transactions(nodes, "t", name) for name in ("a", "b")]
    for writer in writers:
        writer.start()
    say(all(writer.goes_on() for writer in writers), "two producers commit transactions")

    first = coordinator_of(nodes, "a")
    first.link("down")
    first.kill_daemon()
    say(all(writer.goes_on() for writer in writers), "a coordinator is cut off: another one goes on")
    first.link("up")
    first.start_daemon()
    say(whole(nodes, STATE, partition_of("a")), "it is back")

    second = coordinator_of(nodes, "a")
    equal("the next one stops", second.stop_broker().returncode, 0)
    say(all(writer.goes_on() for writer in writers), "and another one goes on")
    second.start_broker()
    say(all(whole(nodes, "t", p) for p in range(PARTITIONS)), "it is back, too")
    say(all(writer.goes_on() for writer in writers), "they go on")

    say(all(writer.stop() for writer in writers), "the producers end")
    want = sorted(number for writer in writers for number in writer.committed)
    aborted = sum(len(writer.aborted) for writer in writers)
    say(aborted, f"{len(want)} transactions were committed, {aborted} aborted")
    say(comes_true(lambda: all(len(read(nodes, "t", p)) >= len(want) for p in range(PARTITIONS)), 120),
        "all transactions have ended in all partitions")
    for writer in writers:
        equal(f"the group of {writer.id} has the offset of the last committed one",
              committed(nodes[0], writer.id), writer.committed[-1] + 1)
    for partition in range(PARTITIONS):
        equal(f"partition {partition} has the committed ones, and nothing else", sorted(read(nodes, "t", partition)), want)


if __name__ == "__main__":
    run(main, failover=True)
