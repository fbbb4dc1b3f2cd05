#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The writers of a mirror in a cluster (M3, M7 and M8 of the ABI text): at the leader, at a follower and at a broker
without a replica, while leaders die, and while the topic becomes an ordinary one. All replicas end equal, with
each offset once.
"""
import collections
import errno
import os
import random
import threading
import time

from clock_lib import let_time_pass
from cluster_moves import does, layout
from cluster_nodes import leader_of, run, whole
from device_lib import (BATCH, RECORD, Thread, batch, open_, parse_record, position, records_of,
                        seek_time, set_acks)
from queue_lib import outcome
from sparse_lib import MIRROR, SPAN_MAX, Gaps, base_of, end_of, mirror_writer, sparse, split, stored, without_epochs
from tap import equal, say
from waits import comes_true, wait_for


def device(node, name, partition=0):
    return f"/dev/{node.name}/{name}/{partition}"


def create(nodes, name, partitions, factor):
    nodes[0].run("topic", "create", name, "--partitions", str(partitions), "--replication-factor", str(factor), "--config", MIRROR)
    wait_for(lambda: all(os.path.exists(device(node, name, partitions - 1)) for node in nodes) and
             all(leader_of([node], name, partition) for node in nodes for partition in range(partitions)))


def agreed(nodes, name, partition=0):
    """The batches of these replicas once they are equal, or None"""
    logs = []

    def same():
        logs[:] = (stored(f"{node.dir}/{name}-{partition}") for node in nodes)
        return logs[0] and len(set(logs)) == 1
    return without_epochs(logs[0]) if comes_true(same) else None


def places(nodes):
    create(nodes, "t", 1, 2)
    replicas, leader = layout(nodes[0], "t")["t", 0], leader_of(nodes, "t", 0)
    leader, follower, outsider = sorted(nodes, key=lambda node: (node.id != leader, node.id not in replicas))
    roles = {"the leader": leader, "a follower": follower, "a broker without a replica": outsider}
    fds, log = {role: mirror_writer(device(node, "t")) for role, node in roles.items()}, Gaps()
    equal("M3 all three write in turn", [outcome(os.write, list(fds.values())[number % 3], data) for number, data in enumerate(log.batches)],
          [0] * len(log.batches))
    equal("M3 both replicas have the batches at their offsets", agreed((leader, follower), "t"), log.batches)

    far = open_(device(outsider, "t"), os.O_RDONLY, RECORD)
    equal("C9 the third broker reads the records", Thread(lambda: [parse_record(os.read(far, 999))["offset"] for _ in log.offsets]).result(), log.offsets)
    os.lseek(far, 2 * SPAN_MAX, os.SEEK_SET)
    equal("C9a also from the large gap on", Thread(lambda: parse_record(os.read(far, 999))["offset"]).result(), log.next_record(2 * SPAN_MAX))
    equal("C9a and by their times", [seek_time(far, stamp) for stamp in log.stamps], list(zip(log.offsets, log.stamps)))
    os.close(far)
    equal("\"kbroker consume --exit\" ends there", Thread(lambda: outsider.run("consume", "t", "--exit").split()).result(), list(map(str, log.offsets)))

    batches, at = list(log.batches), log.end
    for role, fd in fds.items():
        say(comes_true(lambda: position(fd)["high_watermark"] == at), f"M8 {role} has the high watermark")
        equal(f"M3 at {role} other offsets are ERANGE", [outcome(os.write, fd, sparse(at + step, 1, (0,))) for step in (-1, 1)], ["ERANGE"] * 2)
        equal(f"M4 at {role} a bad batch is EBADMSG", outcome(os.write, fd, sparse(at, 2, (1, 0))), "EBADMSG")
        plain = open_(device(roles[role], "t"), os.O_WRONLY, BATCH)
        equal(f"M1 at {role} an ordinary open is refused", outcome(os.write, plain, batch(base_offset=at)), "EROFS")
        os.close(plain)
        first = sparse(at, 3, (1,))
        equal(f"M3 at {role} a gap within a write is ERANGE", outcome(os.write, fd, first + sparse(at + 4, 1, (0,))), "ERANGE")
        got = position(fds["the leader"])["log_end"]
        say(got == at or (got == at + 3 and role != "the leader"), "M7 only a write at another broker may have stored its first batch")
        # larger than max.message.bytes, and than what a follower usually fetches
        more = [first, sparse(at + 3, 2), sparse(at + 5, 2, (0,), value=b"%d" + bytes(1100000 * (role == "a follower")))]
        equal(f"M8 at {role} the writer goes on", outcome(os.write, fd, b"".join(more[got > at:])), 0)
        batches, at = batches + more, at + 7
    outsider.stop_broker("--crash")
    outsider.start_broker()
    fd = fds["a broker without a replica"]
    say(comes_true(lambda: not outcome(position, fd) and position(fd)["high_watermark"] == at),
        "M8 after a crash of its broker the writer learns where to go on")
    wait_for(lambda: outsider.id in leader.alive())
    for fd in fds.values():
        os.close(fd)
    does("the third broker is to get a replica", nodes[0], "topic alter t --replication-factor 3")
    say(whole(nodes, "t") and agreed(nodes, "t") == batches, "it copies the log with its gaps, and all three are equal")
    equal("it reads its own copy", comes_true(lambda: [found["offset"] for found in records_of(device(outsider, "t"))][:len(log.offsets)] == log.offsets), True)


class Source:
    """The shapes of the batches of an endless log, by base offset"""

    def __init__(self):
        self.rng, self.shapes, self.end, self.lock = random.Random(1), {}, 0, threading.Lock()

    def batch(self, base, writer):
        with self.lock:
            while self.end <= base:
                span = SPAN_MAX // 3 if self.rng.random() < 0.05 else self.rng.randint(1, 6)
                self.shapes[self.end] = span, sorted(self.rng.sample(range(span), self.rng.randint(0, min(span, 3))))
                self.end += span
        # After ordinary writes the log can end within a batch.
        return sparse(base, *self.shapes.get(base, (1, ())), value=writer.encode() + b" %d")


SOURCE = Source()


class Writer(Thread):
    """Copies SOURCE as M8 says, until it is stopped or the topic is no mirror"""

    def __init__(self, node, name, partition, acks):
        self.path, self.acks, self.tag = device(node, name, partition), acks, f"{node.id}/{acks}"
        self.halt, self.errors, self.acked, self.at = threading.Event(), collections.Counter(), [], 0
        super().__init__(self.work)

    def work(self):
        fd, rng = mirror_writer(self.path), random.Random(self.tag)
        set_acks(fd, self.acks)
        failed = False
        while not self.halt.is_set() and not self.errors["EROFS"]:
            let_time_pass()
            try:
                at = position(fd)["high_watermark"] if failed else self.at
                batches = []
                for _ in range(rng.randint(1, 3)):
                    batches.append(SOURCE.batch(at, self.tag))
                    at = end_of(batches[-1])
                os.write(fd, b"".join(batches))
                self.acked += batches * (self.acks != 0)
                self.at, failed = at, False
            except OSError as error:
                self.errors[errno.errorcode[error.errno]] += 1
                failed = True
            # the machine has other things to do as well
            time.sleep(rng.uniform(0.01, 0.06 if failed else 0.03))
        outcome(os.fsync, fd)
        os.close(fd)
        return "ended"


class Stream:
    """The writers of one partition"""

    def __init__(self, what, nodes, name, partition, *writers):
        self.what, self.nodes, self.name, self.partition = what, nodes, name, partition
        self.writers = [Writer(node, name, partition, acks) for node, acks in writers]

    def count(self, node):
        return len(split(stored(f"{node.dir}/{self.name}-{self.partition}") or b""))

    def stop(self):
        for writer in self.writers:
            writer.halt.set()

    def check(self, allowed, others=0):
        """The last @others batches are not the writers'."""
        equal(f"{self.what}: the writers end", [writer.result() for writer in self.writers], ["ended"] * len(self.writers))
        errors = sum((writer.errors for writer in self.writers), collections.Counter())
        equal(f"{self.what}: they had only the errors of the ABI", set(errors) - set(allowed), set())
        log = agreed(self.nodes, self.name, self.partition)
        if not say(log, f"{self.what}: all replicas are equal"):
            return
        print(f"# {len(log)} batches; errors: {dict(errors)}", flush=True)
        equal(f"{self.what}: each offset is there once", [base_of(data) for data in log], [0] + [end_of(data) for data in log[:-1]])
        equal(f"{self.what}: each batch is the source's",
              [data for data in log[:len(log) - others] if data not in [SOURCE.batch(base_of(data), writer.tag) for writer in self.writers]], [])
        acked = [data for writer in self.writers for data in writer.acked]
        if any(writer.acks for writer in self.writers):
            equal(f"{self.what}: what was acknowledged is there, and was acknowledged once",
                  (bool(acked), set(acked) - set(log), len(set(map(base_of, acked)))), (True, set(), len(acked)))


def grow(streams, node):
    goals = {stream: stream.count(node) + 15 for stream in streams}
    return comes_true(lambda: all(stream.count(node) >= goal for stream, goal in goals.items()))


def failures(nodes):
    create(nodes, "f", 9, 3)
    one, two, three = nodes
    led = [partition for partition in range(9) if leader_of(nodes, "f", partition) == one.id]
    streams = [Stream("acks -1", nodes, "f", led[0], (three, -1)), Stream("acks 0", nodes, "f", led[1], (three, 0)),
               Stream("two writers", nodes, "f", led[2], (two, -1), (three, -1))]
    say(grow(streams, three), "the logs grow")
    for victim, witness in (one, three), (three, two):
        victim.stop_broker("--crash")
        if victim is one:
            say(grow(streams, witness), "M8 they grow on after their leader has died")
        victim.start_broker()
        say(all(whole(nodes, "f", partition) for partition in led) and grow(streams, victim), f"M8 and when broker {victim.id} is back from a crash")
    for stream in streams:
        stream.stop()
    for stream in streams:
        stream.check(("ERANGE", "ETIMEDOUT", "EREMOTE", "ENODEV", "ENOLINK", "EIO"))


def promotion(nodes):
    create(nodes, "p", 1, 3)
    stream = Stream("promotion", nodes, "p", 0, *zip(nodes, (-1, -1, 0)))
    say(grow([stream], nodes[0]), "a writer at each broker")
    nodes[1].run("topic", "alter", "p", "--delete-config", "mirror.source")
    for node in nodes:
        fd = os.open(device(node, "p"), os.O_WRONLY)
        say(comes_true(lambda: not outcome(os.write, fd, b"ordinary\n")), f"M1 without the config broker {node.id} takes an ordinary write")
        os.close(fd)
    stream.check(("ERANGE", "EROFS"), 3)
    equal("M2 each writer was refused", [writer.errors["EROFS"] for writer in stream.writers], [1] * 3)
    say(comes_true(lambda: [found["value"] for found in records_of(device(nodes[0], "p"))[-3:]] == [b"ordinary"] * 3), "M1 the ordinary records are the last ones")


def main(nodes):
    for part in places, promotion, failures:
        began = time.monotonic()
        part(nodes)
        print(f"# {part.__name__}: {time.monotonic() - began:.1f} s", flush=True)


run(main)
