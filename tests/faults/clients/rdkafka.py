# SPDX-License-Identifier: GPL-2.0-only
"""rdkafka.py SERVERS: runs an idempotent producer and a group consumer of librdkafka.

They report to the ledger on standard output, as README.rst describes, and the producer stops when
standard input ends.
"""
import functools
import itertools
import os
import select
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, Producer, libversion

TOPIC, PARTITIONS, RUN, PAUSE = "records", 3, 10, 0.04


def report(*words):
    os.write(1, " ".join(map(str, words)).replace("\n", " ").encode() + b"\n")


def config(name, settings):
    def failed(error):
        # The other errors of this callback only say that connections have failed.
        if error.fatal():
            report(name, "died", error)

    return {"bootstrap.servers": sys.argv[1], "client.id": name, "error_cb": failed, **settings}


def produce(name):
    def delivered(number, error, message):
        if error:
            report(name, "died", error)
        else:
            offset = message.offset()
            report(name, "acked", number, message.partition(), -1 if offset is None else offset)

    producer = Producer(config(name, {"enable.idempotence": True}))
    for number in itertools.count():
        if select.select([sys.stdin], [], [], PAUSE)[0]:
            break
        # The callback names the cause of a fatal error, and produce() does not.
        producer.poll(0)
        report(name, "sent", number)
        producer.produce(TOPIC, f"{name}:{number}", partition=number // RUN % PARTITIONS,
                         on_delivery=functools.partial(delivered, number))
    producer.flush()
    report(name, "done")


def consume(name):
    consumer = Consumer(config(name, {"group.id": name, "auto.offset.reset": "earliest"}))
    consumer.subscribe([TOPIC])
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if not (error := message.error()):
            report(name, "read", message.partition(), message.offset(), message.value().decode())
        elif error.code() in (KafkaError._TRANSPORT, KafkaError._TIMED_OUT):
            report(name, "retries", error)
        else:
            # Applications commonly end at any error that poll() returns.
            report(name, "died", error)


def start(client, name):
    def run():
        try:
            client(name)
        except Exception as error:
            report(name, "died", repr(error))

    threading.Thread(target=run).start()


print(f"{time.strftime('%X')} librdkafka {libversion()[0]}", file=sys.stderr, flush=True)
start(produce, "rdkafka-producer")
start(consume, "rdkafka-consumer")
