#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: real, because it looks for races
# timeout: 1800
"""Kafka clients of both protocols and devices write transactions to a cluster, and others read committed
records all the time. Brokers die while a batch or a commit is on its way, are cut off, stop, and lose
power together. While transactions are open, records are deleted, expire and are compacted, a partition
moves, and a topic is deleted and comes back.

No aborted record may be read, no committed one be missing, no transaction be visible in part, and the
records of each writer keep their order (txn_history.py). KBROKER_TXN_SEED repeats the faults and the choices
of each writer, though not their timing. Each kind of fault comes KBROKER_TXN_ROUNDS times; KBROKER_TXN_FAULTS
names the kinds that are wanted, with commas.
"""
import contextlib
import errno
import fcntl
import json
import os
import random
import socket
import struct
import threading
import time
import traceback
from collections import Counter

from cluster_groups import committed
from cluster_nodes import PORT, Node, leader_of, run, whole
from device_lib import (BATCH, LINES, RECORD, batch, open_, parse_record, position, record,
                        set_format, txn_abort, txn_begin, txn_commit, txn_join)
from tap import equal, say
from txn_client import Consumer, Producer, Unanswered, transaction_version
from txn_history import ABORTED, COMMITTED, COMPACTED, DELETED, DOUBT, KEPT, TRIMMED, History
from waits import comes_true, wait_for

SEED = int(os.environ.get("KBROKER_TXN_SEED", random.SystemRandom().randrange(1 << 32)))
ROUNDS = int(os.environ.get("KBROKER_TXN_ROUNDS", "3"))
# name: kind, partitions, replicas, configs
TOPICS = {
    "plain": (KEPT, 2, 3, ()),
    "moved": (KEPT, 1, 2, ("segment.ms=2000",)),
    "trimmed": (TRIMMED, 1, 3, ("segment.ms=2000",)),
    "expiring": (TRIMMED, 1, 3, ("segment.ms=1000",)),
    "compacted": (COMPACTED, 1, 3, ("cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")),
    "deleted": (DELETED, 1, 3, ()),
}
PARTITIONS = [(name, number) for name, topic in TOPICS.items() for number in range(topic[1])]
STATE, STATE_PARTITIONS = "__transaction_state", 6
Node.configs = (f"transaction.state.log.num.partitions={STATE_PARTITIONS}", "offsets.topic.num.partitions=2",
                "log.retention.check.interval.ms=1000", "log.cleaner.backoff.ms=500",
                "log.flush.offset.checkpoint.interval.ms=500", "auto.create.topics.enable=false")
# The last record of each partition, outside of transactions
END = b"end"
# How long a writer tries a request within a transaction, until it gives that up; seconds
PATIENCE = 8
TIMEOUT_MS, SHORT_MS = 60000, 100
# Kafka's errors for a producer whose transaction was aborted by its time-out, or has lost records
FENCED, OUT_OF_ORDER, NO_TRANSACTION, ABORTABLE = (47, 90), 45, 48, 120
SIOCSIFFLAGS = 0x8914


class Traps:
    """A fault waits for a moment in the life of a transaction, and the first writer that gets there sets it off."""

    def __init__(self):
        self.lock, self.moment, self.action = threading.Lock(), None, None

    def wait(self, moment, action=lambda *_: None, hold=None):
        """action(what the writer tells) runs in the writer, which then waits for the event @hold."""
        sprung = threading.Event()
        self.action, self.moment = lambda *what: (action(*what), sprung.set(), hold and hold.wait()), moment
        if not sprung.wait(300):
            raise RuntimeError(f"no writer has come to {moment}")

    def passed(self, moment, *what):
        with self.lock:
            if self.moment != moment:
                return
            self.moment, action = None, self.action
        action(*what)


class Worker(threading.Thread):
    """Calls step() until it is stopped; what goes wrong in it fails the test."""

    failures = []

    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.ended = False

    def run(self):
        try:
            while not self.ended:
                self.step()
        except Exception:
            Worker.failures.append(self.name)
            print("".join(f"# {self.name}: {line}\n" for line in traceback.format_exc().splitlines()), end="", flush=True)

    def stop(self):
        self.ended = True
        self.join(400)
        return not self.is_alive()


class Writer(Worker):
    def __init__(self, name, history, traps):
        super().__init__(name)
        self.history, self.traps, self.txns = history, traps, []

    def begin(self):
        self.txns.append(self.history.begin(self.name, len(self.txns)))
        return self.txns[-1]

    def plan(self, rng, txn):
        """[(partition, key, count)]: batches. Some keys come again, and most are the transaction's own."""
        partitions = rng.sample(PARTITIONS, rng.randint(1, 3))
        # A fault that waits for a topic does not wait long.
        partitions += [partition for partition in PARTITIONS if self.traps.moment == partition[0]]
        return [(partition, f"{self.name}-{rng.choice(('a', 'b', txn.number))}".encode(), rng.randint(1, 4))
                for _ in range(rng.randint(1, 2)) for partition in partitions]

    def step(self):
        rng = random.Random(f"{SEED}/{self.name}/{len(self.txns)}")
        time.sleep(rng.random() * 0.6)
        self.transaction(rng, self.begin())

    def commits(self):
        return sum(txn.fate == COMMITTED for txn in self.txns)


class ClientWriter(Writer):
    """A Kafka client. It commits the number of some transactions as the offset of a group."""

    def __init__(self, name, history, traps, nodes, version):
        super().__init__(name, history, traps)
        self.producer, self.fresh, self.with_offset = Producer(nodes, name, version), True, []

    def expect(self, what, error, *allowed):
        if error and error not in allowed:
            raise RuntimeError(f"{what} in {self.txns[-1]}: error {error}")
        return error

    def tell(self, moment, partition):
        """For Producer: tell the traps of the broker of @partition, or of the coordinator"""
        known = self.producer.known

        def sent():
            for whose, what in (("leader", partition), ("coordinator", self.producer.coordinator)):
                if known.get(what) is not None:
                    self.traps.passed(f"{whose} in {moment}", known[what])
        return sent

    def fill(self, rng, txn, refusals):
        """Is all of it acknowledged?"""
        for partition, key, count in self.plan(rng, txn):
            if self.expect("AddPartitionsToTxn", self.producer.add(partition, PATIENCE), *refusals):
                return False
            values = [txn.add(partition, key) for _ in range(count)]
            error, offset = self.producer.produce(partition, key, values, PATIENCE, self.tell("produce", partition))
            # A replica of a trimmed log may know nothing of a producer, and a topic that is back has aborted its batches.
            forgets = TOPICS[partition[0]][0] in (TRIMMED, DELETED)
            if self.expect(f"Produce to {partition}", error, *refusals, *[OUT_OF_ORDER] * forgets):
                return False
            txn.offsets |= {len(txn.records) - count + i: offset + i for i in range(count)}
            self.traps.passed(partition[0])
        if rng.random() < 0.5:
            return True
        self.with_offset.append(txn)
        return not self.expect("TxnOffsetCommit", self.producer.commit_offset(PARTITIONS[0], txn.number, PATIENCE), *refusals)

    def late_batch(self, partition, who, sequences, commit):
        """One of the transaction that has just ended must not begin another one."""
        ghost, now = self.begin(), (self.producer.who, self.producer.sequences)
        ghost.fate = ABORTED
        # Before the marker it would be a part of the old one. The answer to a repeat comes after that.
        self.producer.who = who
        self.expect("a second EndTxn", self.producer.end(commit))
        self.producer.who, self.producer.sequences = who, sequences
        try:
            error, _ = self.producer.produce(partition, b"late", [ghost.add(partition, b"late")], 0)
            if error not in (*FENCED, NO_TRANSACTION, OUT_OF_ORDER):
                raise RuntimeError(f"a late batch for {partition} after {self.txns[-2]}: error {error}")
        except Unanswered:
            self.fresh = self.producer.version != 2
        self.producer.who, self.producer.sequences = now

    def transaction(self, rng, txn):
        producer = self.producer
        how = rng.choices(("commit", "abort", "die", "die in commit", "time"), (66, 18, 6, 8, 2))[0]
        if self.fresh or how == "time":
            self.expect("InitProducerId", producer.init(SHORT_MS if how == "time" else TIMEOUT_MS))
        self.fresh, began = how not in ("commit", "abort"), time.monotonic()
        try:
            good = self.fill(rng, txn, (*FENCED, NO_TRANSACTION, ABORTABLE))
        except Unanswered:
            good = False
        # Without a new epoch, a request that is still on its way would become a part of the next one.
        if how == "die" or (not good and producer.version != 2):
            txn.fate, self.fresh = ABORTED, True
            self.expect("InitProducerId", producer.init(TIMEOUT_MS))
            return
        time.sleep(rng.random() * 6 * (how == "time"))
        commit, last = good and how != "abort", txn.records[-1][0]
        who, sequences = producer.who, dict(producer.sequences)
        txn.fate = DOUBT if commit else ABORTED
        try:
            error = producer.end(commit, 0 if how == "die in commit" else 300, self.tell("commit", last) if commit else None)
        except Unanswered:
            if how != "die in commit":
                raise
            self.expect("InitProducerId", producer.init(TIMEOUT_MS))
            return
        # Only time and a topic that comes back end a transaction behind its producer's back.
        endangered = how == "time" or time.monotonic() - began > TIMEOUT_MS / 1000 or \
            any(TOPICS[partition[0]][0] == DELETED for partition, _ in txn.records)
        if self.expect("EndTxn", error, *FENCED * endangered):
            txn.fate, self.fresh = ABORTED, True
        elif commit:
            txn.fate = COMMITTED
        if not self.fresh and rng.random() < 0.15:
            self.late_batch(last, who, sequences, commit)


class DeviceWriter(Writer):
    def __init__(self, name, history, traps, node):
        super().__init__(name, history, traps)
        self.node = node

    def write(self, fd, format_, key, values):
        if format_ == RECORD:
            for value in values:
                os.write(fd, record(value, key))
        else:
            os.write(fd, batch(values, key=key) if format_ == BATCH else b"".join(value + b"\n" for value in values))

    def transaction(self, rng, txn):
        how, descriptor = rng.choices(("commit", "abort", "close"), (70, 15, 15))[0], None
        with contextlib.ExitStack() as opened:
            try:
                for partition, key, count in self.plan(rng, txn):
                    # Lines have no keys.
                    format_ = rng.choice((RECORD, BATCH) if TOPICS[partition[0]][0] == COMPACTED else (RECORD, BATCH, LINES))
                    fd = os.open(path_of(self.node, partition), os.O_WRONLY)
                    opened.callback(close, fd)
                    set_format(fd, format_)
                    if descriptor is None:
                        descriptor = txn_begin(fd, TIMEOUT_MS)
                        opened.callback(close, descriptor)
                    else:
                        txn_join(fd, descriptor)
                    self.write(fd, format_, key, [txn.add(partition, key) for _ in range(count)])
                    self.traps.passed(partition[0])
                txn.fate = DOUBT if how == "commit" else ABORTED
                if how == "commit":
                    self.traps.passed("device in commit", self.node.id)
                    txn_commit(descriptor)
                    txn.fate = COMMITTED
                elif how == "abort":
                    txn_abort(descriptor)
            except OSError as error:
                if txn.fate != DOUBT or error.errno not in (errno.ENODEV, errno.ETIMEDOUT):
                    txn.fate = ABORTED


def close(fd):
    """Its error is that of a write, which the transaction knows."""
    with contextlib.suppress(OSError):
        os.close(fd)


def path_of(node, partition):
    return f"/dev/{node.name}/{partition[0]}/{partition[1]}"


class Reader(Worker):
    """Reads all partitions in turn; read(partition) yields (offset, record) from self.next[partition] on."""

    def __init__(self, name, history):
        super().__init__(name)
        self.history, self.done = history, set()
        self.logs, self.next = {partition: {} for partition in PARTITIONS}, dict.fromkeys(PARTITIONS, 0)

    def step(self):
        for partition in PARTITIONS:
            for offset, value in self.read(partition):
                if offset < self.next[partition]:
                    raise RuntimeError(f"{partition} goes back from {self.next[partition]} to {offset}")
                self.next[partition] = offset + 1
                if value == END:
                    self.done.add(partition)
                else:
                    self.history.was_read(self.name, value)
                    self.logs[partition][offset] = value
        time.sleep(0.4)


class ClientReader(Reader):
    def __init__(self, name, history, nodes):
        super().__init__(name, history)
        self.consumer = Consumer(nodes)

    def read(self, partition):
        with contextlib.suppress(Unanswered):
            records, after = self.consumer.fetch(partition, self.next[partition])
            yield from records
            self.next[partition] = after


class DeviceReader(Reader):
    def __init__(self, name, history, node):
        super().__init__(name, history)
        self.node, self.fds = node, {}

    def read(self, partition):
        try:
            if partition not in self.fds:
                fd = self.fds[partition] = os.open(path_of(self.node, partition), os.O_RDONLY | os.O_NONBLOCK)
                set_format(fd, RECORD)
                # A replica that has just started may not know yet how far the records are committed.
                if os.lseek(fd, self.next[partition], os.SEEK_SET) < self.next[partition]:
                    raise OSError(errno.ENODATA, "behind")
            while data := os.read(self.fds[partition], 1 << 16):
                fields = parse_record(data)
                yield fields["offset"], fields["value"]
        except OSError as error:
            # EPIPE: records were deleted before it came to them
            if error.errno in (errno.EAGAIN, errno.EPIPE):
                return
        if partition in self.fds:
            close(self.fds.pop(partition))


class Faults:
    """One after the other; each one is put right before the next one begins."""

    KINDS = ("leader_in_produce", "coordinator_in_produce", "leader_in_commit", "coordinator_in_commit", "device_in_commit",
             "cut", "stop", "power", "trim", "expire", "compact", "move", "delete")

    def __init__(self, nodes, history, traps):
        self.nodes, self.history, self.traps, self.rng = nodes, history, traps, random.Random(SEED)
        self.socket = socket.socket()

    def pause(self, most):
        time.sleep(self.rng.random() * most)

    def command(self, *argv):
        """Until it works"""
        errors = []

        def works():
            try:
                self.nodes[0].run(*argv)
            except RuntimeError as error:
                errors.append(error)
                return False
            return True
        if not comes_true(works, 120):
            raise errors[-1]

    def elect(self):
        """Devices need a broker that coordinates some ids, and one that is back leads nothing for minutes."""
        with contextlib.suppress(RuntimeError):
            self.nodes[0].run("cluster", "elect", "--daemon-dir", self.nodes[0].daemon_dir)

    # --- brokers ------------------------------------------------------------

    def crash(self, node):
        node.kill_daemon()
        node.stop_broker("--crash")

    def restart(self, node):
        node.start_broker()
        node.start_daemon()

    def die_at(self, moment):
        """Starting a command takes too long to hit a request: first the broker's link goes, at once."""
        delay, victim = self.rng.choice((0, 0.002, 0.01, 0.05)) * self.rng.random(), []
        timer = threading.Timer(delay, lambda: fcntl.ioctl(self.socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"kbv%d" % victim[0], 0)))
        self.traps.wait(moment, lambda number: (victim.append(number), timer.start()))
        timer.join()
        node = self.nodes[victim[0] - 1]
        self.crash(node)
        node.link("up")
        self.pause(4)
        self.restart(node)

    def leader_in_produce(self):
        self.die_at("leader in produce")

    def coordinator_in_produce(self):
        self.die_at("coordinator in produce")

    def leader_in_commit(self):
        self.die_at("leader in commit")

    def coordinator_in_commit(self):
        self.die_at("coordinator in commit")

    def device_in_commit(self):
        self.die_at("device in commit")

    def cut(self):
        """It lives on, and comes back with what it believed."""
        node = self.rng.choice(self.nodes)
        node.link("down")
        time.sleep(3)
        self.pause(3)
        node.link("up")

    def stop(self):
        node = self.rng.choice(self.nodes)
        if node.stop_broker().returncode:
            node.stop_broker("--now")
        self.pause(2)
        node.start_broker()

    def power(self):
        self.traps.wait("coordinator in commit")
        threads = [threading.Thread(target=self.crash, args=(node,)) for node in self.nodes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for node in self.rng.sample(self.nodes, len(self.nodes)):
            self.restart(node)

    # --- topics, while a writer waits in the middle of a transaction that has records there ---

    @contextlib.contextmanager
    def held(self, topic):
        release = threading.Event()
        self.traps.wait(topic, hold=release)
        try:
            yield release
        finally:
            release.set()

    def start_of(self, topic):
        with contextlib.closing(Consumer(self.nodes)) as consumer, contextlib.suppress(Unanswered):
            return consumer.start_of((topic, 0))
        return -1

    def trim(self):
        with self.held("trimmed"):
            self.command("partition", "delete-records", "trimmed", "0", "--offset", "latest")

    def expire(self):
        with self.held("expiring"):
            start = self.start_of("expiring")
            self.command("topic", "alter", "expiring", "--config", "retention.ms=500")
            if not comes_true(lambda: self.start_of("expiring") > start):
                raise RuntimeError("no record expires")
            self.pause(3)
            self.command("topic", "alter", "expiring", "--config", "retention.ms=-1")

    def compact(self):
        """Long enough for a new segment, and for a look of the cleaner"""
        with self.held("compacted"):
            time.sleep(3)

    def copied(self, topic):
        """Return the furthest log end of a follower that is outside the ISR, or 0."""
        return max((follower["log_end"] for node in self.nodes
                    for replica in json.loads(node.run("replica", "list", topic, "--json"))
                    for follower in replica["followers"] if not follower["in_sync"]), default=0)

    def move(self):
        leader = leader_of(self.nodes, "moved", 0)
        replicas = [node.id for node in self.nodes if node.id != leader][:2]
        self.rng.shuffle(replicas)
        with self.held("moved"):
            self.command("cluster", "reassign", "moved/0", "--replicas", ",".join(map(str, replicas)),
                         "--daemon-dir", self.nodes[0].daemon_dir)
            # The topic gains a segment every two seconds, so each move takes longer than the last.
            copied = 0
            while not comes_true(lambda: leader_of(self.nodes, "moved", 0) in replicas):
                before, copied = copied, self.copied("moved")
                if copied <= before and leader_of(self.nodes, "moved", 0) not in replicas:
                    raise RuntimeError("the partition does not move")

    def delete(self):
        """Its transactions end while it is away, or after it is back."""
        with self.held("deleted") as release:
            self.command("topic", "delete", "deleted")
            if self.rng.random() < 0.5:
                release.set()
            self.pause(2)
            self.command("topic", "undelete", "deleted")
            whole(self.nodes, "deleted")


def planted():
    """What the checks say of histories with one fault each, and of one without"""
    def verdict(fate, first, second, kind=KEPT):
        history = History({"t": kind})
        txn = history.begin("w", 0)
        values = [txn.add(("t", number), b"key") for number in (0, 0, 1)]
        txn.fate = fate
        logs = {("t", number): {at: values[i] for at, i in enumerate(log)} for number, log in enumerate((first, second))}
        return bool(history.wrong({"reader": logs}, {}, dict.fromkeys(logs, 0)))
    return [verdict(COMMITTED, (0, 1), (2,)), verdict(ABORTED, (), (2,)), verdict(COMMITTED, (), ()), verdict(DOUBT, (0, 1), ()),
            verdict(COMMITTED, (1, 0), (2,)), verdict(COMMITTED, (0, 1, 1), (2,)), verdict(COMMITTED, (0,), (2,), COMPACTED),
            verdict(COMMITTED, (1,), (2,), TRIMMED), verdict(COMMITTED, (0, 1), (), DELETED)]


def all_commit(writers, more):
    """Those that do not come to commit this many more"""
    wanted = {writer: writer.commits() + more for writer in writers}

    def behind():
        return [writer.name for writer in writers if writer.commits() < wanted[writer]]
    wait_for(lambda: Worker.failures or not behind(), 300)
    return behind()


def write_ends(node):
    for partition in PARTITIONS:
        fd = open_(path_of(node, partition), os.O_WRONLY, RECORD)
        os.write(fd, record(END, END))
        os.close(fd)


def is_compacted(nodes, history):
    """Is a committed record gone that lies before the end of what one Fetch returns?"""
    partition = ("compacted", 0)
    with contextlib.closing(Consumer(nodes)) as consumer, contextlib.suppress(Unanswered):
        records, end = consumer.fetch(partition, 0)
        return any(txn.records[index][0] == partition and offset < end and offset not in dict(records)
                   for txn in list(history.txns.values()) if txn.fate == COMMITTED for index, offset in txn.offsets.items())
    return False


def await_ends(readers):
    """Wait while the readers advance: a slow run leaves hundreds of segments, each for a fetch."""
    def have_ended():
        return Worker.failures or all(len(reader.done) == len(PARTITIONS) for reader in readers)

    def positions():
        return [dict(reader.next) for reader in readers]

    began, before = time.monotonic(), positions()
    while not comes_true(have_ended, 2 * TIMEOUT_MS / 1000) and positions() != before:
        before = positions()
    print(f"# the readers took {time.monotonic() - began:.0f} s", flush=True)


def check(nodes, history, writers, readers):
    write_ends(nodes[0])
    say(comes_true(lambda: is_compacted(nodes, history)), "compaction has removed records")
    last = [ClientReader("a new client", history, nodes)]
    last += [DeviceReader(f"a new device of node {node.id}", history, node) for node in nodes]
    for reader in last:
        reader.start()
    await_ends(readers + last)
    equal("no transaction stays open: all readers get to the end",
          [(reader.name, partition, reader.next[partition]) for reader in readers + last for partition in PARTITIONS
           if partition not in reader.done], [])
    say(all([reader.stop() for reader in readers + last]), "the readers end")
    with contextlib.closing(Consumer(nodes)) as consumer:
        starts = {}

        def known():
            with contextlib.suppress(Unanswered):
                starts.update({partition: consumer.start_of(partition) for partition in PARTITIONS})
            return starts
        wait_for(known)
    # Each replica applies retention to its own segments, and devices read the replica of their node.
    for node in nodes:
        fd = open_(path_of(node, ("expiring", 0)))
        starts[("expiring", 0)] = max(starts[("expiring", 0)], position(fd)["log_start"])
        os.close(fd)
    print(f"# log starts: {starts}", flush=True)
    found = history.wrong({reader.name: reader.logs for reader in last}, {reader.name: reader.logs for reader in readers}, starts)
    say(not found, f"{sum(len(log) for reader in readers + last for log in reader.logs.values())} records were read: "
        "those of the committed transactions, in order", "\n".join(found[:30]))
    # Retention was switched off midway, so nothing else gives the replicas the same start.
    nodes[0].run("partition", "delete-records", "expiring", "0",
                 "--offset", str(starts[("expiring", 0)]))
    shown = history.shown([log for reader in readers + last for log in reader.logs.values()])
    for writer in (writer for writer in writers if isinstance(writer, ClientWriter)):
        newest = max((txn.number for txn in writer.with_offset if txn in shown), default=-1)
        # one in doubt of which no record is left
        hidden = [txn.number for txn in writer.with_offset if txn.fate == DOUBT and txn.number > newest and
                  all(TOPICS[partition[0]][0] != KEPT for partition, _ in txn.records)]
        say(comes_true(lambda writer=writer, good=(newest, *hidden): committed(nodes[0], writer.name) in good),
            f"the group of {writer.name} has the offset of its last committed transaction")


def main(nodes):
    print(f"# KBROKER_TXN_SEED={SEED} KBROKER_TXN_ROUNDS={ROUNDS}", flush=True)
    equal("the checks find planted faults", planted(), [False] + [True] * 8)
    for name, (_, partitions, replicas, configs) in TOPICS.items():
        nodes[0].run("topic", "create", name, "--partitions", str(partitions), "--replication-factor", str(replicas),
                     *(word for config in (*configs, "delivery.timeout.ms=10000") for word in ("--config", config)))
    history, traps = History({name: topic[0] for name, topic in TOPICS.items()}), Traps()
    equal("the brokers announce transaction.version 2", [transaction_version((node.address, PORT)) for node in nodes], [2] * len(nodes))
    writers = [ClientWriter(f"old{i}", history, traps, nodes, 1) for i in range(2)]
    writers += [ClientWriter(f"new{i}", history, traps, nodes, 2) for i in range(3)]
    writers += [DeviceWriter(f"device{node.id}", history, traps, node) for node in nodes]
    readers = [ClientReader("a client", history, nodes)] + [DeviceReader(f"a device of node {node.id}", history, node) for node in nodes]
    for worker in writers + readers:
        worker.start()
    equal(f"{len(writers)} writers commit transactions", all_commit(writers, 2), [])

    faults, began = Faults(nodes, history, traps), time.monotonic()
    kinds = os.environ.get("KBROKER_TXN_FAULTS", ",".join(Faults.KINDS)).split(",") * ROUNDS
    faults.rng.shuffle(kinds)
    for kind in kinds:
        if Worker.failures:
            break
        print(f"# {time.monotonic() - began:5.1f} s, {len(history.txns)} transactions: {kind}", flush=True)
        faults.elect()
        getattr(faults, kind)()
        # The next fault meets a cluster that works, though not all of it may have recovered.
        commits = sum(writer.commits() for writer in writers)
        wait_for(lambda commits=commits: sum(writer.commits() for writer in writers) >= commits + 3, 300)
    say(all(whole(nodes, STATE, number) for number in range(STATE_PARTITIONS)), "all brokers are back")
    faults.command("cluster", "elect", "--daemon-dir", nodes[0].daemon_dir)
    equal(f"after {len(kinds)} faults all writers commit again", all_commit(writers, 1), [])
    for writer in writers:
        writer.ended = True
    say(all([writer.stop() for writer in writers]), "the writers end")
    fates = Counter(txn.fate for txn in history.txns.values() if txn.records)
    say(fates[ABORTED], f"{fates[COMMITTED]} transactions were committed, {fates[ABORTED]} aborted, {fates[DOUBT]} are in doubt")
    check(nodes, history, writers, readers)
    equal("no writer or reader has met anything unexpected", Worker.failures, [])


run(main, failover=True)
