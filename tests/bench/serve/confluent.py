# SPDX-License-Identifier: GPL-2.0-only
"""The runs of confluent-kafka. Each prints "begin" and "end" on standard error, and then JSON.

    confluent.py produce ADDRESS TOPIC MS RECORDS   for that time, but at most that many records
    confluent.py consume ADDRESS TOPIC RECORDS      the whole topic, which has that many records
    confluent.py join ADDRESS TOPIC                 until a new group has its first record
"""
import json
import os
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition  # type: ignore[import]

PATIENCE, VALUE_BYTES, AT_ONCE = 60, 1024, 1000


def mark(word: str) -> float:
    print(word, file=sys.stderr, flush=True)
    return time.monotonic()


def new_consumer(address: str) -> Any:
    """With the default backoff, a broker that fills the client's queue would rest for a second."""
    return Consumer({"bootstrap.servers": address, "group.id": str(uuid.uuid4()),
                     "auto.offset.reset": "earliest", "enable.auto.commit": False,
                     "fetch.queue.backoff.ms": 10})


def partitions(client: Any, topic: str) -> list[Any]:
    return [TopicPartition(topic, number, 0)
            for number in client.list_topics(topic, PATIENCE).topics[topic].partitions]


def produce(address: str, topic: str, ms: int, most: int) -> tuple[int, float]:
    def stored() -> int:
        return sum(consumer.get_watermark_offsets(each, PATIENCE)[1] for each in places)

    producer, consumer = Producer({"bootstrap.servers": address}), new_consumer(address)
    places, value = partitions(producer, topic), os.urandom(VALUE_BYTES)
    keys = [os.urandom(16) for _ in range(AT_ONCE)]
    # The first record makes the client look up the leaders and connect.
    producer.produce(topic, value)
    producer.flush(PATIENCE)
    before, sent, began = stored(), 0, mark("begin")
    while not sent or (sent < most and time.monotonic() < began + ms / 1000):
        try:
            for key in keys:
                producer.produce(topic, value, key)
                sent += 1
            producer.poll(0)
        except BufferError:
            producer.poll(0.01)
    left = producer.flush(PATIENCE)
    seconds, grown = mark("end") - began, stored() - before
    if left or grown != sent:
        raise SystemExit(f"{sent} records were sent, but the topic has grown by {grown}")
    return sent, seconds


def take(consumer: Any, count: int) -> list[Any]:
    messages: list[Any] = consumer.consume(count, PATIENCE)
    if len(messages) < count:
        raise SystemExit("records are missing")
    for message in messages:
        if len(message) != VALUE_BYTES:
            raise SystemExit(f"a record is wrong: {message.error()}")
    return messages


def consume(address: str, topic: str, records: int) -> tuple[int, float]:
    """The time begins with the first record, because the client's timers decide when that comes."""
    consumer = new_consumer(address)
    consumer.assign(partitions(consumer, topic))
    take(consumer, 1)
    left, began = records - 1, mark("begin")
    while left:
        left -= len(take(consumer, min(left, AT_ONCE)))
    seconds = mark("end") - began
    if sum(each.offset for each in consumer.position(consumer.assignment())) != records:
        raise SystemExit("the consumer has not reached the end of each partition")
    consumer.close()
    return records - 1, seconds


def join(address: str, topic: str) -> tuple[int, float]:
    began, consumer = mark("begin"), new_consumer(address)
    consumer.subscribe([topic])
    take(consumer, 1)
    seconds = mark("end") - began
    consumer.close()
    return 1, seconds


def main() -> None:
    runs: dict[str, Callable[..., tuple[int, float]]] = {
        "produce": produce, "consume": consume, "join": join}
    records, seconds = runs[sys.argv[1]](*sys.argv[2:4], *map(int, sys.argv[4:]))
    print(json.dumps({"records_per_second": records / seconds, "seconds": seconds}))


if __name__ == "__main__":
    main()
