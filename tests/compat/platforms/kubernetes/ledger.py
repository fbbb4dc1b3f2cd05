# SPDX-License-Identifier: GPL-2.0-only
"""An idempotent producer that writes numbers to each partition, and notes what is acknowledged."""
import contextlib
import itertools
import logging
import os
import re
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from kube_lib import PATIENCE, stamp
from tap import diag, equal, say
from waits import wait_for

# librdkafka would report each connection that a restart closes.
QUIET = {"log_level": 2}
PADDING = b" " * 200
# The lines of librdkafka's debug log that tell about connections and leaders
TELLING = re.compile(r"^(FAIL|RECONNECT|REQERR|LEADER) |Connecting to|-> UP|\d brokers,")
NOISE = r"\[[^]]*\] \[thrd:[^]]*\]: |\.test-\S*:9092/\d+"
# A connection that hangs may have begun this many seconds before a pause.
PRELUDE = 35


def read(settings, topic, partitions):
    """Returns the values of each partition."""
    values, left = [[] for _ in range(partitions)], set(range(partitions))
    consumer = Consumer(settings | QUIET | {"group.id": "reader", "enable.auto.commit": False,
                                            "enable.partition.eof": True})
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, each, OFFSET_BEGINNING) for each in left])
        while left:
            message = consumer.poll(PATIENCE)
            if message is None:
                raise RuntimeError(f"the partitions {left} of {topic} cannot be read to their end")
            if not message.error():
                values[message.partition()].append(message.value())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                left.discard(message.partition())
    return values


class ClientLog(logging.Logger):
    def __init__(self):
        super().__init__("client")
        self.lines = []

    def handle(self, record):
        if TELLING.search(text := record.getMessage()):
            self.lines.append(f"{stamp(record.created)} client: {re.sub(NOISE, '', text)}")


class Ledger:
    """The producer has librdkafka's default timeouts and backoffs.

    Each of the sources is a function that returns lines of logs, which begin with their times."""

    def __init__(self, settings, topic, partitions, sources):
        log = ClientLog()
        self.settings, self.topic, self.sources = settings, topic, (*sources, log.lines.copy)
        # For each partition, the number and the time of each acknowledgement
        self.acks = [[] for _ in range(partitions)]
        self.sent, self.errors, self.done = 0, [], threading.Event()
        self.producer = Producer(settings | {"enable.idempotence": True, "acks": "all",
                                             "debug": "broker,topic,metadata"}, logger=log)
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()
        self.catch_up()

    def note(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acks[message.partition()].append((int(message.value()), time.monotonic()))

    def write(self):
        while not self.done.is_set():
            for partition in range(len(self.acks)):
                self.producer.produce(self.topic, b"%d%s" % (self.sent, PADDING),
                                      partition=partition, on_delivery=self.note)
            self.sent += 1
            end = time.monotonic() + 0.05
            while (left := end - time.monotonic()) > 0:
                self.producer.poll(left)
        self.producer.flush(PATIENCE)

    def catch_up(self):
        """Waits until each partition has acknowledged a record that is not sent yet."""
        wanted = self.sent + 2
        wait_for(lambda: self.errors or min(map(len, self.acks)) >= wanted, PATIENCE)
        if self.errors:
            raise RuntimeError(f"a write has failed: {self.errors[0]}")

    @contextlib.contextmanager
    def step(self, name, limit=None):
        """Prints the longest time between two acknowledgements of each partition."""
        firsts = [len(each) - 1 for each in self.acks]
        yield
        self.catch_up()
        pauses = [max((b[1] - a[1], a[1]) for a, b in itertools.pairwise(acks[first:]))
                  for acks, first in zip(self.acks, firsts)]
        diag(f"The longest pauses in {name}: {' '.join(f'{each:.2f}' for each, _ in pauses)} s, "
             f"at a load of {os.getloadavg()[0]:.1f}")
        if limit:
            length, begin = max(pauses)
            say(length < limit, f"{name} pauses writes for less than {limit} s")
            if length >= limit:
                self.explain(begin + time.time() - time.monotonic(), length)

    def explain(self, begin, length):
        """Prints what all logs have said before and during a pause."""
        lines = [line for source in self.sources for line in source()]
        lines += f"{stamp(begin)} THE PAUSE BEGINS", f"{stamp(begin + length)} THE PAUSE ENDS"
        first, last = stamp(begin - PRELUDE), stamp(begin + length + 1)
        diag("\n".join(line[11:] for line in sorted(lines, key=lambda each: each[:23])
                       if first <= line <= last))

    def stop(self):
        self.done.set()
        self.thread.join()

    def check(self):
        self.stop()
        numbers = list(range(self.sent))
        diag(f"{self.sent} records were written to each of {len(self.acks)} partitions.")
        equal("no write has failed", self.errors, [])
        equal("each record was acknowledged once, and in order",
              [index for index, acks in enumerate(self.acks)
               if [number for number, _ in acks] != numbers], [])
        found = read(self.settings, self.topic, len(self.acks))
        equal("a reader finds each of them once, and in order",
              {index: len(values) for index, values in enumerate(found)
               if list(map(int, values)) != numbers}, {})


def write(settings, topic, values):
    errors = []
    producer = Producer(settings | QUIET | {"enable.idempotence": True})
    for value in values:
        producer.produce(topic, value, partition=0, on_delivery=lambda e, _: errors.append(e))
    if producer.flush(PATIENCE) or any(errors):
        raise RuntimeError(f"writes to {topic} have failed: {errors[-1:]}")
