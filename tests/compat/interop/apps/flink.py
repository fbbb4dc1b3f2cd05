#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Flink job counts the words of a topic into another, in transactions. It is killed, and continues from
its last checkpoint.
"""
import glob
import os
import shutil
import signal
import subprocess

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from programs import (BOOTSTRAP, CACHE, HERE, JAVA, UNIQUE, Programs, restart_broker, run,
                      skip_unless)
from tap import say
from waits import comes_true, wait_for

FLINK = os.path.join(CACHE, "flink")
# Its serializers look into Java's own classes.
OPEN = tuple(f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in ("lang", "util", "util.concurrent", "time", "net"))
CLIENT = {"bootstrap.servers": BOOTSTRAP, "log_level": 3}
FROM, TO = "flink-words" + UNIQUE, "flink-sums" + UNIQUE


def produce(count):
    producer = Producer(CLIENT)
    for i in range(count):
        producer.produce(FROM, ("odd", "even")[i % 2])
    if producer.flush(60):
        raise RuntimeError("records are not delivered")


class Sums:
    """The counts that were written, of each word"""

    def __init__(self):
        self.consumer = Consumer({**CLIENT, "group.id": "reader" + UNIQUE, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([TO])
        self.counts = {"odd": [], "even": []}

    def are(self, odd, even):
        """For wait_for()"""
        def read():
            for message in self.consumer.consume(1000, 0.5):
                if not message.error():
                    word, count = message.value().decode().split()
                    self.counts[word].append(int(count))
            return self.counts["odd"][-1:] == [odd] and self.counts["even"][-1:] == [even]
        return read

    def are_single(self):
        """Was each written once, and in order?"""
        return all(counts == list(range(1, len(counts) + 1)) for counts in self.counts.values())


def start(programs):
    """From the newest checkpoint that is complete, if there is one"""
    done = sorted(glob.glob(programs.path("checkpoints", "*", "chk-*", "_metadata")), key=os.path.getmtime)
    recovery = f"execution.state-recovery.path: file://{os.path.dirname(done[-1])}" if done else ""
    os.makedirs(programs.path("conf"), exist_ok=True)
    shutil.move(programs.settings("flink/config.yaml", RECOVERY=recovery), programs.path("conf", "config.yaml"))
    programs.start("flink", *JAVA, *OPEN, "-cp", f"{programs.dir}:{FLINK}/*", "Sums", programs.path("conf"), BOOTSTRAP, FROM, TO)
    return bool(done)


def main():
    admin = AdminClient(CLIENT)
    for future in admin.create_topics([NewTopic(FROM, 3, 1), NewTopic(TO, 1, 1)], request_timeout=60).values():
        future.result(60)
    with Programs() as programs:
        subprocess.run(["javac", "-nowarn", "-d", programs.dir, "-cp", f"{FLINK}/*", f"{HERE}/flink/Sums.java"], check=True)
        produce(1000)
        start(programs)
        sums = Sums()
        if not say(comes_true(sums.are(500, 500), 120), "a job counts the words of a topic"):
            return
        say(comes_true(lambda: glob.glob(programs.path("checkpoints", "*", "chk-*", "_metadata"))), "it makes checkpoints")
        produce(100)
        wait_for(sums.are(550, 550))
        programs.stop("flink", signal.SIGKILL)
        produce(100)
        say(start(programs), "it is killed, and begins with a checkpoint")
        say(comes_true(sums.are(600, 600), 120), "no word is missing or counted twice")
        if restart_broker():
            produce(100)
            say(comes_true(sums.are(650, 650), 120), "it goes on after a restart of the broker")
        say(sums.are_single(), "each count was written once")
        sums.consumer.close()


skip_unless(os.path.join(FLINK, "pom.xml"), "Maven could not fetch Flink")
run(main)
