#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The clients that run all the time: writers and readers of the devices on each node, and on the
host, which never dies, kcat and kafkajs as producers with acks=all and as consumers. They write to
the share, line by line, what they have sent, what was acknowledged and what they have read, because
the share outlives the machine. They also follow the instructions in the share.
"""
import itertools
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import threading
import time

from cluster_nodes import metadata
from cluster_watch import PATIENCE, KafkajsProducer, KafkajsWatcher, KcatProducer, KcatWatcher, Watcher, have_kafkajs

NUMBER, BOOT, SHARE = int(sys.argv[1]), int(sys.argv[2]), pathlib.Path(sys.argv[3])
PARTITIONS = (0, 1)
BRIEF = pathlib.Path("/run/brief")     # if it is there, devices are opened for each record
PAUSE = 0.1     # of each writer after each record: the machines share what this one has


class Peer:
    """As much of cluster_nodes.Node as clients need"""

    def __init__(self, number, net="10.98.0"):
        self.id, self.address = number, f"{net}.{number}"


PEERS = {number: Peer(number) for number in (1, 2, 3)}


class Book:
    """A file of lines on the share"""

    def __init__(self, kind, name):
        self.file = open(SHARE / f"{kind}.{name}", "ab", buffering=0)

    def add(self, line):
        self.file.write(line)


class Tried:
    """A producer that writes down what it tries, and what is acknowledged"""

    pause = PAUSE

    def __init__(self, kind, partition, peers):
        self.who = f"{kind}{NUMBER}.{BOOT}.{partition}"
        self.tried, self.book = Book("tried", self.who), Book("acked", self.who)
        super().__init__(peers, "t", partition)

    def payload(self, number):
        return f"{self.who} {number}".encode()

    def give(self, record):
        self.tried.add(record + b"\n")
        super().give(record)

    def took(self, number, offset):
        self.book.add(self.payload(number) + b"\n")


class Kcat(Tried, KcatProducer):
    pass


class Kafkajs(Tried, KafkajsProducer):
    pass


class Seen:
    """A consumer that writes down what each of its lives reads, from the first record on"""

    lives = itertools.count(1)

    def __init__(self, kind, peers):
        super().__init__(peers, "t")
        self.who = f"{kind}{NUMBER}.{BOOT}"

    def begins(self):
        life = next(self.lives)
        self.books = [Book("seen", f"{self.who}.{life}.{partition}") for partition in PARTITIONS]
        self.next = [0 for _ in PARTITIONS]
        return super().begins()

    def take(self, line, last):
        super().take(line, last)
        partition, offset, value = line.split(b" ", 2)
        partition, offset = int(partition), int(offset)
        if offset > self.next[partition]:
            self.blame(f"{self.topic}-{partition}: {offset} where {self.next[partition]} was to come")
        # one that goes back was shown above to see the same again
        if offset == self.next[partition]:
            self.books[partition].add(value)
            self.next[partition] += 1


class KcatConsumer(Seen, KcatWatcher):
    pass


class KafkajsConsumer(Seen, KafkajsWatcher):
    pass


class Writer(threading.Thread):
    """Lines through the device"""

    def __init__(self, partition):
        super().__init__(daemon=True)
        self.partition, self.ended = partition, False
        self.who, self.numbers = f"d{NUMBER}.{BOOT}.{partition}", itertools.count()
        self.tried, self.acked = Book("tried", self.who), Book("acked", self.who)

    def write(self, device):
        line = f"{self.who} {next(self.numbers)}\n".encode()
        self.tried.add(line)
        device.write(line)
        self.acked.add(line)

    def run(self):
        while not self.ended:
            try:
                with open(f"/dev/kbroker/t/{self.partition}", "wb", buffering=0) as device:
                    self.write(device)
                    while not self.ended and not BRIEF.exists():
                        time.sleep(PAUSE)
                        self.write(device)
                time.sleep(PAUSE)
            except OSError as error:
                # it may be there, or not; it is not written again
                print(f"{self.who}: {error}", file=sys.stderr, flush=True)
                time.sleep(0.2)

    def stop(self):
        self.ended = True
        self.join(PATIENCE)
        return not self.is_alive()


def read(partition):
    """What readers of the device see; one ends with its broker"""
    for life in itertools.count(1):
        book = Book("seen", f"d{NUMBER}.{BOOT}.{life}.{partition}")
        try:
            with open(f"/dev/kbroker/t/{partition}", "rb", buffering=0) as device:
                while data := device.read(65536):
                    book.add(data)
        except OSError as error:
            print(f"reader {life} of {partition}: {error}", file=sys.stderr, flush=True)
        time.sleep(0.2)


def obey():
    """Do what the share says, in order, and say how it went."""
    for number in itertools.count(1):
        order = SHARE / f"do.{NUMBER}.{BOOT}.{number}"
        while not order.exists():
            time.sleep(0.2)
        with open(SHARE / f"said.{NUMBER}.{BOOT}.{number}", "wb") as said:
            done = subprocess.run(("bash", "-c", order.read_text()), stdin=subprocess.DEVNULL, stdout=said,
                                  stderr=subprocess.STDOUT, check=False)
        put(f"did.{NUMBER}.{BOOT}.{number}", str(done.returncode))


def put(name, text):
    """A file on the share, at once"""
    new = SHARE / f"new.{name}"
    new.write_text(text)
    new.rename(SHARE / name)


def told():
    """{(topic, partition): (leader, isr)} as this node knows"""
    try:
        return metadata(PEERS[NUMBER], ["t"])
    except (OSError, EOFError, ValueError, struct.error):
        return {}


def tell():
    """Write it down: LEADER ISR... of each partition"""
    state = told()
    put(f"state.{NUMBER}", "".join(f"{state[('t', partition)][0]} {' '.join(map(str, sorted(state[('t', partition)][1])))}\n"
                                   for partition in PARTITIONS if ("t", partition) in state))


def until(name):
    """Tell what this node knows until the share has a file of that name."""
    while not (SHARE / name).exists():
        if NUMBER in PEERS:
            tell()
        time.sleep(0.5)


def on_node():
    """Its writers, once the topic is there: who asks for one that is not there makes it."""
    while not (SHARE / "topic").exists():
        if NUMBER == 1 and not subprocess.run(("kbroker", "topic", "create", "t", "--if-not-exists", "--partitions", "2",
                                               "--replication-factor", "3", "--config", "segment.bytes=16384"),
                                              check=False).returncode:
            (SHARE / "topic").touch()
        time.sleep(0.5)
    while not all(("t", partition) in told() for partition in PARTITIONS):
        time.sleep(0.5)
    return devices()


def devices():
    """The writers of this node; its readers begin"""
    for partition in PARTITIONS:
        threading.Thread(target=read, args=(partition,), daemon=True).start()
    return [Writer(partition) for partition in PARTITIONS]


def beside(peers):
    """The producers that are installed; consumers begin"""
    while not (SHARE / "topic").exists():
        time.sleep(0.5)
    producers = []
    if shutil.which("kcat"):
        producers.append(Kcat("k", 0, peers))
        KcatConsumer("k", peers).start()
    if have_kafkajs():
        producers.append(Kafkajs("j", 1, peers))
        KafkajsConsumer("j", peers).start()
    return producers


def serve(producers, wait):
    """Run the producers until the share says so, and end the program."""
    for thread in producers:
        thread.start()
    wait("stop")
    put(f"quiet.{NUMBER}", "well" if all([producer.stop() for producer in producers]) else "not well")
    wait("end")
    print("".join(f"{text}\n" for text in Watcher.wrong), flush=True)
    os._exit(1 if Watcher.wrong else 0)


def main():
    producers = on_node() if NUMBER in PEERS else beside(PEERS.values())
    threading.Thread(target=obey, daemon=True).start()
    serve(producers, until)


if __name__ == "__main__":
    main()
