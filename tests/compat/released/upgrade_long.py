#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# kernels: 6.1
# needs: build-released-6.1
# timeout: 900
"""A single broker of a released version is upgraded with "kbroker upgrade", while programs write
and read through devices and Kafka clients produce and consume. Then the current module replaces
itself in the same way. At the end the released module gets the directory with a journal, and
replays that. Each module in build/released has its turn; KBROKER_RELEASED_VERSION chooses one.
"""
import errno
import glob
import itertools
import os
import re
import select
import shutil
import subprocess
import threading
import time

from device_lib import DEV, DIR, kbroker, run
from tap import equal, say, skip_all
from waits import comes_true, wait_for

RELEASED = os.environ["KBROKER_RELEASED"]
SERIES = ".".join(os.uname().release.split(".")[:2])
CLIENT = {"bootstrap.servers": "127.0.0.1:9092", "reconnect.backoff.max.ms": 500, "log_level": 0}
NODE = f"{DEV}/devices/0"
# How many records each program has to get through, before an upgrade and after it
STEP = 50
RELOADS = 3


class Program(threading.Thread):
    """Runs until it is stopped; done has the records that were acknowledged to it, or that it has read."""

    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.done, self.errors, self.ending = [], [], False

    def open(self, flags):
        """The device, as soon as it is there again"""
        while True:
            try:
                return os.open(NODE, flags)
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ENXIO, errno.ENODEV):
                    raise
                time.sleep(0.05)

    def end(self):
        self.ending = True
        self.join(120)
        return not self.is_alive()


class Writer(Program):
    """After an error it opens the device again and repeats the write, as the ABI requires."""

    def __init__(self, name, flags):
        super().__init__(name)
        self.flags, self.repeated = flags, []

    def run(self):
        fd = self.open(self.flags)
        while not self.ending:
            record = f"{self.name} {len(self.done)}".encode()
            try:
                os.write(fd, record + b"\n")
                self.done.append(record)
            except OSError as error:
                self.errors.append(errno.errorcode[error.errno])
                self.repeated.append(record)
                os.close(fd)
                fd = self.open(self.flags)
        os.close(fd)


class Reader(Program):
    """At the end of the file it opens the device again and goes on where it was."""

    def run(self):
        while not self.ending:
            with open(self.open(os.O_RDONLY), "rb", buffering=0) as device:
                device.seek(len(self.done))
                while not self.ending:
                    if not select.select([device], [], [], 0.2)[0]:
                        continue
                    lines = device.read(1 << 20)
                    if not lines:
                        self.errors.append("end of file")
                        break
                    self.done += lines.splitlines()


class Producer(Program):
    def run(self):
        producer = confluent_kafka.Producer(CLIENT | {"enable.idempotence": True})
        for number in itertools.takewhile(lambda _: not self.ending, itertools.count()):
            producer.produce("clients", str(number).encode(), on_delivery=self.delivered)
            while len(producer) > 20:
                producer.poll(0.1)
        producer.flush()

    def delivered(self, error, message):
        if error:
            self.errors.append(str(error))
        else:
            self.done.append(message.value())


class Consumer(Program):
    def run(self):
        consumer = confluent_kafka.Consumer(CLIENT | {"group.id": "g", "auto.offset.reset": "earliest"})
        consumer.subscribe(["clients"])
        while not self.ending:
            self.done += [message.value() for message in consumer.consume(1000, 0.2) if not message.error()]
        consumer.close()


def go_on(programs):
    goals = {program: len(program.done) + STEP for program in programs}
    if comes_true(lambda: all(len(program.done) >= goal for program, goal in goals.items()), 120):
        return []
    return [program.name for program, goal in goals.items() if len(program.done) < goal]


def loaded():
    with open("/sys/module/kbroker/srcversion", encoding="ascii") as file:
        return file.read().strip()


def upgrade(name, programs, *options):
    said = kbroker("upgrade", "--force", *options)
    print("#", said.strip().replace("\n", "\n# "))
    pause = re.search(r"it was stopped for ([0-9.]+) s", said)
    say(pause and float(pause[1]) > 0, f"{name}: the pause is printed")
    equal(f"{name}: all programs go on", go_on(programs), [])


def stored(topic_name):
    return kbroker("consume", topic_name, "--from-beginning", "--exit").encode().splitlines()


def without_repeats(records, allowed):
    """One of the allowed records may follow itself once."""
    return [record for record, run in itertools.groupby(records) for _ in range(max(1, len(list(run)) - (record in allowed)))]


def start_released(directory):
    command = f"{directory}/tools/kbroker"
    kbroker("broker", "stop")
    shutil.rmtree(DIR)
    os.mkdir(DIR)
    for argv in (("rmmod", "kbroker"), ("insmod", f"{directory}/{SERIES}/kbroker.ko"),
                 (command, "broker", "start", "--dir", DIR, "--listener", CLIENT["bootstrap.servers"],
                  "--config", "group.initial.rebalance.delay.ms=0"),
                 *((command, "topic", "create", name, "--partitions", "1") for name in ("devices", "clients"))):
        subprocess.run(argv, stdout=subprocess.DEVNULL, check=True)


def start_with(directory):
    """Starts the broker with the released module and stops it again. Returns what the start said if it failed."""
    subprocess.run(("rmmod", "kbroker"), check=True)
    subprocess.run(("insmod", f"{directory}/{SERIES}/kbroker.ko"), check=True)
    start = subprocess.run(("kbroker", "broker", "start", "--dir", DIR), capture_output=True, text=True, check=False)
    if not start.returncode:
        kbroker("broker", "stop")
    subprocess.run(("rmmod", "kbroker"), check=True)
    subprocess.run(("modprobe", "kbroker"), check=True)
    return start.stderr if start.returncode else ""


def go_back(directory):
    with open(NODE, "wb", buffering=0) as node:
        wait_for(lambda: node.write(b"small\n") and glob.glob(f"{DIR}/devices-0/journal.*"))
    records = stored("devices")
    kbroker("broker", "stop", "--crash")
    equal("the released module replays the journal and removes it",
          (start_with(directory), glob.glob(f"{DIR}/journal.*")), ("", []))
    kbroker("broker", "start", "--dir", DIR)
    equal("no record is lost by that", stored("devices"), records)
    kbroker("broker", "stop")
    equal("and takes it after a clean stop", start_with(directory), "")
    kbroker("broker", "start", "--dir", DIR)
    equal("the current module has all records afterwards", stored("devices"), records)


def test(directory):
    version, current = f"version {os.path.basename(directory)}", loaded()
    start_released(directory)
    say(loaded() != current, f"{version} runs")
    writers = [Writer("first", os.O_WRONLY), Writer("second", os.O_WRONLY), Writer("both-ways", os.O_RDWR),
               Writer("nonblocking", os.O_WRONLY | os.O_NONBLOCK)]
    reader, producer, consumer = Reader("reader"), Producer("producer"), Consumer("consumer")
    programs = writers + [reader, producer, consumer]
    for program in programs:
        program.start()
    equal("all programs work", go_on(programs), [])
    refused = subprocess.run(("kbroker", "upgrade"), capture_output=True, text=True, check=False)
    say(refused.returncode == 1 and f"has {NODE} open for writing" in refused.stderr and loaded() != current,
        "without --force the command names a writer and changes nothing", refused.stderr)

    upgrade(f"from {version}", programs)
    equal("the current module is loaded", loaded(), current)
    # W9: what the released module has refused may be stored. W9a: what the current one refuses is not.
    uncertain = {record for writer in writers for record in writer.repeated}
    for _ in range(RELOADS):
        upgrade("from the current version", programs, "--reload")

    say(all([program.end() for program in writers + [producer]]), "the writers and the producer end")
    records, produced = stored("devices"), stored("clients")
    print(f"# {len(records)} records of devices, of which {len(records) - len(set(records))} are there twice; {len(produced)} of the client")
    for writer in writers:
        equal(f"P12a {writer.name}: ENODEV at each upgrade", writer.errors, ["ENODEV"] * (1 + RELOADS))
        own = [record for record in records if record.startswith(writer.name.encode() + b" ")]
        equal(f"W9a {writer.name}: what was acknowledged is stored, in order and once", without_repeats(own, uncertain), writer.done)
    equal("the producer had no error", producer.errors, [])
    equal("what was acknowledged to it is stored, in order and once", produced, producer.done)
    wait_for(lambda: len(reader.done) >= len(records) and consumer.done[-1] == produced[-1], 120)
    say(reader.end() and consumer.end(), "the reader and the consumer end")
    equal("P12 the reader got the end of the file at each upgrade", len(reader.errors), 1 + RELOADS)
    equal("and has read each record once", reader.done, records)
    # If it has to join its group again, it repeats what it had not committed.
    equal("the consumer has read all records, in order", list(dict.fromkeys(consumer.done)), produced)
    kbroker("broker", "stop")
    say(kbroker("log", "check", DIR), "the directory is sound")
    kbroker("broker", "start", "--dir", DIR)
    go_back(directory)


def main():
    for module in modules:
        test(os.path.dirname(os.path.dirname(module)))


chosen = os.environ.get("KBROKER_RELEASED_VERSION", "*")
modules = sorted(glob.glob(f"{RELEASED}/{chosen}/{SERIES}/kbroker.ko"), reverse=True)
if os.environ.get("KBROKER_SELFTEST_UML") or not modules:
    skip_all("no released module can be loaded into this kernel")
import confluent_kafka  # noqa: E402 slow, so only if it is needed
run(main)
