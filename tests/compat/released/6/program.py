# SPDX-License-Identifier: GPL-2.0-only
"""program.py PREFIX: a user's program for the Python package of 0.6.0. It must never be adapted to
a later package. That package has no new classes or methods, but its readers can get records that
are only in a tier's store. Each part has a topic and a group that begin with PREFIX. It prints the
files of the package and of the library, and then the name of each part that passed.
"""
import datetime
import json
import os
import subprocess
import sys
import time

import kbroker
from kbroker import Consumer, Member, Producer, Worker

LONG, STORE = 60, "/var/lib/kbroker/program-store"
VALUES = [f"record {number}" for number in range(5)]


def command(*argv):
    return subprocess.check_output(("kbroker", *argv))


def same(got, wanted):
    if got != wanted:
        raise AssertionError(f"{got!r} instead of {wanted!r}")


def offload(topic):
    """Create a topic whose records are only in the store."""
    command("topic", "create", topic, "--partitions", "1", "--config", "remote.storage.enable=true",
            "--config", "local.retention.ms=1")
    with Producer(topic) as producer:
        for value in VALUES:
            producer.send(value, key="k")
    deadline = time.monotonic() + LONG
    while json.loads(command("partition", "list", topic, "--json"))[0]["local_start"] < len(VALUES):
        if time.monotonic() > deadline:
            raise TimeoutError(f"the records of {topic} stay on the disk")
        time.sleep(0.1)


def texts(reader, count):
    return [reader.poll(LONG).text for _ in range(count)]


def consumer(topic):
    with Consumer(topic) as reader:
        same(texts(reader, 5), VALUES)
        reader.seek(3, partition=0)
        same(texts(reader, 2), VALUES[3:])
        reader.seek(datetime.datetime.now() - datetime.timedelta(hours=1))
        same(texts(reader, 5), VALUES)


def member(topic):
    for wanted in VALUES[:2], VALUES[2:]:
        with Member(topic, topic) as reader:
            same(texts(reader, len(wanted)), wanted)
            reader.commit()


def worker(topic):
    with Worker(topic, topic) as reader:
        for value in VALUES:
            with reader.poll(LONG) as job:
                same((job.text, job.attempt), (value, 1))


def main():
    os.makedirs(STORE, exist_ok=True)
    command("broker", "alter", "--config", f"remote.log.storage.location={STORE}",
            "--config", "log.retention.check.interval.ms=100")
    parts = {f"{sys.argv[1]}-{part.__name__}": part for part in (consumer, member, worker)}
    with subprocess.Popen(("kbroker", "tier", "run"), stdout=sys.stderr) as service:
        try:
            for topic in parts:
                offload(topic)
            with open("/proc/self/maps", encoding="utf-8") as maps:
                print(kbroker.__file__,
                      *{line.split()[-1] for line in maps if "libkbroker" in line})
            for topic, part in parts.items():
                part(topic)
                print(part.__name__)
        finally:
            service.terminate()


main()
