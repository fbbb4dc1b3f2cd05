# SPDX-License-Identifier: GPL-2.0-only
"""Runs Counts.java, a Kafka Streams application with exactly_once_v2, against three brokers.

It writes each count that it comes to, so readers of committed records must get 1, 2, 3 and so on
of each word.
"""
import collections
import random
import subprocess
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from programs import BOOTSTRAP, HERE, KAFKA, UNIQUE, Programs, order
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

    def __init__(self, sent=()):
        super().__init__(daemon=True)
        self.sent, self.errors, self.ended = collections.Counter(sent), [], False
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


def all_in_sync(admin):
    try:
        return all(len(partition.isrs) == len(BROKERS) for topic in admin.list_topics(timeout=10).topics.values()
                   for partition in topic.partitions.values())
    except KafkaException:
        return False


class Counting:
    """The application with its topics, a writer of words, and a reader of the counts"""

    def __init__(self, programs: Programs) -> None:
        self.programs, self.admin = programs, AdminClient(CLIENT)
        topics = [NewTopic(name + UNIQUE, PARTITIONS, 3)
                  for name in ("words", "orders", "prices", "counts")]
        for future in self.admin.create_topics(topics, request_timeout=60).values():
            future.result(60)
        subprocess.run(["javac", "-nowarn", "-d", programs.dir, "-cp", f"{KAFKA}/*",
                        f"{HERE}/Counts.java"], check=True)
        self.config = programs.settings("streams-cluster.properties")
        self.start()
        self.words, self.results = Words(), Results(programs)

    def start(self) -> None:
        self.programs.java("counts", "Counts", self.config, UNIQUE)

    def goes_on(self, event: str) -> None:
        if not say(self.results.reach(self.words.coming()), f"{event}: words are counted"):
            raise RuntimeError("the application does not go on")

    def bring_back(self, *brokers: int) -> None:
        order("start", *brokers)
        if not comes_true(lambda: all_in_sync(self.admin), 180):
            raise RuntimeError(f"brokers {brokers} do not catch up")

    def stop_words(self) -> None:
        words = self.words
        say(words.stop(), f"{words.sent.total()} words are acknowledged", "\n".join(words.errors))

    def finish(self) -> None:
        self.stop_words()
        wanted = {(word, store): list(range(1, count + 1))
                  for word, count in self.words.sent.items() for store in STORES}
        for name, reader in (("a reader that was there all the time", self.results),
                             ("a new one", Results(self.programs))):
            say(reader.reach(self.words.sent), f"{name} gets the last count of each word")
            reader.consumer.close()
            equal("and each count before it once, and in order",
                  {key: got for key, got in reader.got.items() if got != wanted.get(key)}, {})
        say(self.programs.stop("counts") is not None, "the application stops")
