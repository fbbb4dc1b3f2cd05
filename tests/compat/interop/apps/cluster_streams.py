#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka Streams application with exactly_once_v2 counts words while brokers of a cluster of three crash. It
writes each count that it comes to, so readers of committed records must get 1, 2, 3 and so on of each word.
"""
import collections
import os
import random
import re
import signal
import subprocess
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from programs import BOOTSTRAP, HERE, KAFKA, UNIQUE, Programs, eventually, order, run, skip_unless
from tap import equal, say
from waits import comes_true, wait_for

APPLICATION = "counts" + UNIQUE
CLIENT = {"bootstrap.servers": BOOTSTRAP, "log_level": 0, "topic.metadata.refresh.interval.ms": 2000}
PARTITIONS = 3
BROKERS = (1, 2, 3)
WORDS = [f"word{number}" for number in range(12)]
STORES = ("total", "daily")


class Words(threading.Thread):
    """Writes words all the time, so that each crash meets a transaction that is open or ending."""

    def __init__(self):
        super().__init__(daemon=True)
        self.sent, self.errors, self.ended = collections.Counter(), [], False
        self.producer = Producer({**CLIENT, "enable.idempotence": True, "message.timeout.ms": 600000, "linger.ms": 50})
        self.start()

    def run(self):
        # all of them are of one day
        now = int(time.time() * 1000)
        while not self.ended:
            word = random.choice(WORDS)
            self.producer.produce("words" + UNIQUE, word, partition=random.randrange(PARTITIONS), timestamp=now,
                                  on_delivery=lambda error, _: error and self.errors.append(str(error)))
            self.sent[word] += 1
            self.producer.poll(0)
            time.sleep(0.02)

    def coming(self):
        """Counts that only words from now on lead to"""
        return {word: self.sent[word] + 1 for word in WORDS}

    def stop(self):
        """Whether all were acknowledged"""
        self.ended = True
        self.join()
        return not self.producer.flush(120) and not self.errors


class Results:
    """The counts that the application has written, by word and store"""

    def __init__(self, programs, isolation="read_committed"):
        self.consumer = Consumer({**CLIENT, "group.id": "none", "enable.auto.commit": False,
                                  "isolation.level": isolation})
        self.consumer.assign([TopicPartition("counts" + UNIQUE, p, OFFSET_BEGINNING) for p in range(PARTITIONS)])
        self.programs, self.got = programs, collections.defaultdict(list)

    def read(self, seconds):
        """All that is there, or the first that comes"""
        while message := self.consumer.poll(seconds):
            if not message.error():
                store, count = message.value().decode().split()
                self.got[message.key().decode(), store].append(int(count))
                seconds = 0

    def reach(self, counts):
        """Do all words come to these counts, while the application lives?"""
        def reached():
            self.read(0.2)
            return all(max(self.got[word, store], default=0) >= count
                       for word, count in counts.items() for store in STORES)
        return wait_for(lambda: reached() or self.programs.ended("counts"), 180) and reached()

    def repeated(self):
        return sum(len(counts) - len(set(counts)) for counts in self.got.values())


def leader(admin, topic, key=""):
    """Of the partition in which a coordinator keeps that group or transactional id; without one, of the first"""
    code = 0
    for character in key:
        code = (31 * code + ord(character)) % 2 ** 32
    partitions = eventually(lambda: admin.list_topics(topic, 10)).topics[topic].partitions
    return partitions[min(code, 2 ** 32 - code) % 2 ** 31 % len(partitions)].leader


def all_in_sync(admin):
    try:
        return all(len(partition.isrs) == len(BROKERS) for topic in admin.list_topics(timeout=10).topics.values()
                   for partition in topic.partitions.values())
    except KafkaException:
        return False


def crash_brokers(programs, config, admin, words, goes_on):
    def coordinator():
        return leader(admin, "__transaction_state", re.findall(r"transactionalId=([\w-]+)", programs.log("counts"))[-1])

    def come_back(*brokers):
        order("start", *brokers)
        if not comes_true(lambda: all_in_sync(admin), 180):
            raise RuntimeError(f"brokers {brokers} do not catch up")

    for role, find in (("the coordinator of a transaction", coordinator),
                       ("the leader of a changelog", lambda: leader(admin, f"{APPLICATION}-total-changelog")),
                       ("the coordinator of the group", lambda: leader(admin, "__consumer_offsets", APPLICATION)),
                       ("the leader of the results", lambda: leader(admin, "counts" + UNIQUE))):
        victim = find()
        order("crash", victim)
        goes_on(f"{role}, broker {victim}, crashes")
        come_back(victim)

    # It is killed when it has just written a count, but that may have been committed by then.
    everything = Results(programs, "read_uncommitted")
    for _ in range(5):
        victim = coordinator()
        everything.reach(words.coming())
        everything.read(60)
        programs.stop("counts", signal.SIGKILL)
        order("crash", victim)
        programs.java("counts", "Counts", config, UNIQUE)
        goes_on(f"the application dies with its coordinator, broker {victim}, and starts again")
        come_back(victim)
        if everything.reach(words.coming()) and everything.repeated():
            break
    say(everything.repeated(), f"a reader of uncommitted records gets {everything.repeated()} counts again")
    everything.consumer.close()

    order("crash", *BROKERS)
    come_back(*BROKERS)
    goes_on("all brokers crash, and start again")


def main():
    admin = AdminClient(CLIENT)
    topics = [NewTopic(name + UNIQUE, PARTITIONS, 3) for name in ("words", "orders", "prices", "counts")]
    for future in admin.create_topics(topics, request_timeout=60).values():
        future.result(60)
    with Programs() as programs:
        subprocess.run(["javac", "-nowarn", "-d", programs.dir, "-cp", f"{KAFKA}/*", f"{HERE}/Counts.java"], check=True)
        config = programs.settings("streams-cluster.properties")
        programs.java("counts", "Counts", config, UNIQUE)
        words, results = Words(), Results(programs)

        def goes_on(event):
            if not say(results.reach(words.coming()), f"{event}: words are counted"):
                raise RuntimeError("the application does not go on")

        goes_on("an application starts")
        if os.environ.get("KBROKER_INTEROP_MACHINE"):
            crash_brokers(programs, config, admin, words, goes_on)
        say(words.stop(), f"{words.sent.total()} words are acknowledged", "\n".join(words.errors))
        wanted = {(word, store): list(range(1, count + 1)) for word, count in words.sent.items() for store in STORES}
        for name, reader in ("a reader that was there all the time", results), ("a new one", Results(programs)):
            say(reader.reach(words.sent), f"{name} gets the last count of each word")
            reader.consumer.close()
            equal("and each count before it once, and in order",
                  {key: counts for key, counts in reader.got.items() if counts != wanted.get(key)}, {})
        say(programs.stop("counts") is not None, "the application stops")


skip_unless(KAFKA, "Maven could not fetch Kafka Streams")
run(main)
