#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 400
"""confluent-kafka (librdkafka): transactions, their fencing, time-outs and offsets."""
import random
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from lib import BOOTSTRAP, UNIQUE, fails, run
from tap import equal, say

PARTITIONS = 3
IN, OUT = "in" + UNIQUE, "out" + UNIQUE


def producer(name, **config):
    made = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": name + UNIQUE, "log_level": 3,
                     **{k.replace("_", "."): v for k, v in config.items()}})
    made.init_transactions(60)
    return made


def consumer(topic, isolation="read_committed", group="none", positions=None):
    made = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": group + UNIQUE, "enable.auto.commit": False,
                     "auto.offset.reset": "earliest", "isolation.level": isolation, "enable.partition.eof": True,
                     "log_level": 3})
    made.assign(positions or [TopicPartition(topic, p, 0) for p in range(PARTITIONS)])
    return made


def read(topic, isolation="read_committed"):
    """Everything up to the end of each partition: the last stable offset for readers of committed records."""
    reader, ended, got = consumer(topic, isolation), set(), []
    until = time.monotonic() + 60
    while len(ended) < PARTITIONS and time.monotonic() < until:
        message = reader.poll(1)
        if message is None:
            continue
        if message.error():
            ended.add(message.partition())
        else:
            ended.discard(message.partition())
            got.append(message.value().decode())
    reader.close()
    return sorted(got)


def send(to, topic, *values):
    for number, value in enumerate(values):
        to.produce(topic, value, partition=number % PARTITIONS)


def copy_batch(source, sink, size, commit):
    """Move up to size records and the group's offsets in one transaction; how many there were."""
    sink.begin_transaction()
    moved, ends = 0, {}
    for message in source.consume(size, 2):
        if not message.error():
            sink.produce(OUT, message.value(), partition=message.partition())
            moved += 1
            ends[message.partition()] = message.offset() + 1
    # The position() of librdkafka 2.8 counts the event for a partition's end as a record.
    if ends:
        sink.send_offsets_to_transaction([TopicPartition(IN, *end) for end in ends.items()],
                                         source.consumer_group_metadata(), 60)
    if commit:
        sink.commit_transaction(60)
    else:
        sink.flush(60)
        sink.abort_transaction(60)
    return moved


def exactly_once(seed, records):
    """A copy whose transactions are aborted now and then, and whose reader then goes back, loses and repeats nothing."""
    rng = random.Random(seed)
    sink, left, rounds = producer("copy"), records, 0
    positions = None
    while left > 0 and rounds < 200:
        rounds += 1
        source = consumer(IN, group="copy", positions=positions)
        commit = rng.random() < 0.6
        moved = copy_batch(source, sink, rng.randrange(1, 40), commit)
        left -= moved if commit else 0
        positions = source.committed([TopicPartition(IN, p) for p in range(PARTITIONS)], 60)
        positions = [TopicPartition(IN, p.partition, max(p.offset, 0)) for p in positions]
        source.close()


def main():
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    for future in admin.create_topics([NewTopic(name, PARTITIONS, 1) for name in (IN, OUT, "t" + UNIQUE)],
                                      request_timeout=60).values():
        future.result(60)
    topic = "t" + UNIQUE

    one = producer("one")
    one.begin_transaction()
    send(one, topic, "a1", "a2", "a3", "a4")
    one.flush(60)
    equal("records of an open transaction are not committed", read(topic), [])
    equal("who asks for all gets them", read(topic, "read_uncommitted"), ["a1", "a2", "a3", "a4"])
    one.commit_transaction(60)
    equal("a commit shows them, in all partitions", read(topic), ["a1", "a2", "a3", "a4"])
    one.begin_transaction()
    send(one, topic, "b1", "b2", "b3")
    one.flush(60)
    one.abort_transaction(60)
    one.begin_transaction()
    send(one, topic, "c1", "c2", "c3")
    one.commit_transaction(60)
    equal("an aborted transaction leaves nothing", read(topic), ["a1", "a2", "a3", "a4", "c1", "c2", "c3"])
    one.begin_transaction()
    one.commit_transaction(60)
    say(True, "a transaction may be empty")

    # --- fencing ---
    one.begin_transaction()
    send(one, topic, "d1")
    one.flush(60)
    two = producer("one")
    fails("a producer whose id another one has taken over can't commit", KafkaException, one.commit_transaction, 60)
    two.begin_transaction()
    send(two, topic, "e1")
    two.commit_transaction(60)
    equal("what it had begun is aborted", read(topic), ["a1", "a2", "a3", "a4", "c1", "c2", "c3", "e1"])

    # --- time-outs ---
    slow = producer("slow", transaction_timeout_ms=2000)
    slow.begin_transaction()
    send(slow, topic, "f1")
    slow.flush(60)
    until = time.monotonic() + 60
    while time.monotonic() < until and "g1" not in read(topic):
        two.begin_transaction()
        send(two, topic, "g1")
        two.commit_transaction(60)
        time.sleep(1)
    say("g1" in read(topic), "a transaction that lasts too long does not hold up readers for ever")
    fails("and can't be committed", KafkaException, slow.commit_transaction, 60)

    # --- offsets ---
    seed = random.randrange(1 << 31)
    plain = Producer({"bootstrap.servers": BOOTSTRAP})
    send(plain, IN, *(f"{n:04}" for n in range(600)))
    plain.flush(60)
    exactly_once(seed, 600)
    equal(f"a copy in transactions has each record once (seed {seed})", read(OUT), [f"{n:04}" for n in range(600)])


run(main)
