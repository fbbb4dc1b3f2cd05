#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 240
"""Kafka clients create a compacted topic and read it while and after the log is compacted."""
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from kafka import KafkaConsumer
from kafka import TopicPartition as OldPartition

from lib import BOOTSTRAP, HERE, KAFKA_PYTHON, UNIQUE, kbroker, run
from tap import equal, say
from waits import comes_true

TOPIC = "compacted" + UNIQUE
KEYS = 25
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def produce(rounds):
    """Every key once a round, each round with another codec; the newest values."""
    newest, errors = {}, []
    for i in range(rounds):
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "linger.ms": 20, "enable.idempotence": True,
                             "compression.type": CODECS[i % len(CODECS)]})
        for key in range(KEYS):
            newest[b"k%d" % key] = b"round %d, key %d " % (i, key) * 20
            producer.produce(TOPIC, newest[b"k%d" % key], b"k%d" % key, 0,
                             on_delivery=lambda error, _: error and errors.append(error))
        producer.flush(60)
    equal("records are delivered", errors, [])
    return newest


def librdkafka():
    """All records up to the end: [(offset, key, value)]"""
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "none", "enable.auto.commit": False,
                         "enable.partition.eof": True, "check.crcs": True})
    consumer.assign([TopicPartition(TOPIC, 0, 0)])
    got, end = [], time.monotonic() + 60
    while time.monotonic() < end:
        message = consumer.poll(1)
        if message and message.error():
            if message.error().code() != KafkaError._PARTITION_EOF:  # pylint: disable=protected-access
                raise KafkaException(message.error())
            break
        if message:
            got.append((message.offset(), message.key(), message.value()))
    consumer.close()
    return got


def old_client(last):
    """The newest value of each key up to this offset, which the last record has"""
    consumer = KafkaConsumer(**KAFKA_PYTHON, consumer_timeout_ms=30000, auto_offset_reset="earliest")
    consumer.assign([OldPartition(TOPIC, 0)])
    got = {}
    for record in consumer:
        got[record.key] = record.value
        if record.offset >= last:
            break
    consumer.close()
    return got


def main():
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    configs = {"cleanup.policy": "compact", "segment.bytes": "16384", "min.cleanable.dirty.ratio": "0.01"}
    admin.create_topics([NewTopic(TOPIC, 1, 1, config=configs)], request_timeout=60)[TOPIC].result(60)
    resource = ConfigResource(ConfigResource.Type.TOPIC, TOPIC)
    found = admin.describe_configs([resource], request_timeout=60)[resource].result(60)
    equal("the policy is what was set", found["cleanup.policy"].value, "compact")
    if HERE:
        kbroker("broker", "alter", "--config", "log.cleaner.backoff.ms=100",
                "--config", "log.flush.offset.checkpoint.interval.ms=1000")
    newest = produce(25)
    say(comes_true(lambda: len(librdkafka()) < 15 * KEYS), "the log is compacted")
    got = librdkafka()
    equal("librdkafka: the newest value of each key", {key: value for _, key, value in got}, newest)
    equal("librdkafka: offsets rise", [offset for offset, _, _ in got], sorted({offset for offset, _, _ in got}))
    equal("kafka-python: the newest value of each key", old_client(got[-1][0]), newest)


run(main)
