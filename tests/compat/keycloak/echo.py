# SPDX-License-Identifier: GPL-2.0-only
"""echo.py PROPERTIES: does with librdkafka what Echo.java does."""
import logging.handlers
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition

settings = dict(line.split("=", 1) for line in Path(sys.argv[1]).read_text().split())
log, kept = logging.Logger("producer"), logging.handlers.BufferingHandler(sys.maxsize)
log.addHandler(kept)
producer = Producer(settings | {"debug": "broker"}, logger=log)
consumer = Consumer(settings)
consumer.assign([TopicPartition("orders", 0)])
for line in map(str.strip, sys.stdin):
    producer.produce("orders", line, partition=0)
    producer.flush()
    while consumer.poll().value() != line.encode():
        pass
    consumer.commit(asynchronous=False)
    changes = "\n".join(record.getMessage() for record in kept.buffer)
    print(line, changes.count("UP -> REAUTH"), changes.count("-> CONNECT"), flush=True)
consumer.close()
