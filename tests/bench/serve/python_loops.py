# SPDX-License-Identifier: GPL-2.0-only
"""The same loops with the package kbroker and with confluent-kafka, which gets an address.

    python_loops.py send|read TOPIC RECORDS VALUE_BYTES [ADDRESS]

Each prints the bytes of the values that it has sent or read. Its caller times it with its start, so
it imports only the client that it uses.
"""
import itertools
import sys
lazy from typing import Any

PATIENCE = 60


def send(topic: str, records: int, value: bytes) -> int:
    import kbroker  # type: ignore[import]

    with kbroker.Producer(topic) as producer:
        for _ in range(records):
            producer.send(value)
    return records * len(value)


def read(topic: str, records: int) -> int:
    import kbroker

    with kbroker.Consumer(topic, idle=PATIENCE) as consumer:
        return sum(len(record.value) for record in itertools.islice(consumer, records))


def confluent_send(address: str, topic: str, records: int, value: bytes) -> int:
    """The client's queue has room for all records."""
    from confluent_kafka import Producer  # type: ignore[import]

    producer = Producer({"bootstrap.servers": address})
    # Without this, the client can wait a second before it looks up the topic.
    producer.list_topics(topic, PATIENCE)
    for _ in range(records):
        producer.produce(topic, value)
    return (records - producer.flush(PATIENCE)) * len(value)


def confluent_read(address: str, topic: str, records: int) -> int:
    """It joins no group, and does not rest for a second when its queue is full."""
    from confluent_kafka import Consumer, TopicPartition

    consumer: Any = Consumer({"bootstrap.servers": address, "group.id": topic,
                              "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
    consumer.assign([TopicPartition(topic, number, 0)
                     for number in consumer.list_topics(topic, PATIENCE).topics[topic].partitions])
    size = sum(len(consumer.poll(PATIENCE).value()) for _ in range(records))
    consumer.close()
    return size


def main(verb: str, topic: str, count: str, value_bytes: str, address: str = "") -> int:
    records, value = int(count), bytes(int(value_bytes))
    if verb == "read":
        return confluent_read(address, topic, records) if address else read(topic, records)
    if address:
        return confluent_send(address, topic, records, value)
    return send(topic, records, value)


if __name__ == "__main__":
    print(main(*sys.argv[1:]))
