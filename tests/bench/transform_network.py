# SPDX-License-Identifier: GPL-2.0-only
"""Times transform --bootstrap-server with cat beside a copy loop on confluent-kafka.

    tests/system/serve/run tests/bench/transform_network.py [RECORDS [BYTES [ROUNDS]]]

Both copy the same records from the same kbroker-serve, in turns. A time lasts from the start of the
process until the group's offsets have reached the end.
"""
import signal
import statistics
import sys
import time

from serve_lib import PATIENCE, Broker, Launcher, run
from serve_transform import SERVER, create, produce, progress_of
from tap import diag, equal
from waits import wait_for

RECORDS, BYTES, ROUNDS = (*map(int, sys.argv[1:]), *(2000000, 100, 3)[len(sys.argv) - 1:])
PARTITIONS = 4
LOOP = """
import sys
from confluent_kafka import Consumer, Producer
server, name = sys.argv[1:]
consumer = Consumer({"bootstrap.servers": server, "group.id": name, "enable.auto.commit": False,
                     "auto.offset.reset": "earliest", "fetch.queue.backoff.ms": 5})
producer = Producer({"bootstrap.servers": server, "transactional.id": name,
                     "queue.buffering.max.messages": 0})
consumer.subscribe(["in"])
producer.list_topics(name)
producer.init_transactions()
while True:
    if records := consumer.consume(50000, 0.05):
        producer.begin_transaction()
        for record in records:
            producer.produce(name, record.value(), partition=record.partition())
        producer.send_offsets_to_transaction(consumer.position(consumer.assignment()),
                                             consumer.consumer_group_metadata())
        producer.commit_transaction()
"""
WAYS = {
    "transform": lambda name: Launcher("transform", "in", name, "-G", name, "--bootstrap-server",
                                       SERVER, "cat"),
    "python": lambda name: Launcher(SERVER, name, program=(sys.executable, "-c", LOOP)),
}


def rate(broker, way, name):
    create(name, partitions=PARTITIONS)
    with progress_of(name, "in", PARTITIONS) as progress:
        progress()
        began = time.monotonic()
        copy = WAYS[way](name)
        wait_for(lambda: copy.process.poll() is not None or progress() >= RECORDS, PATIENCE, 0.02)
        seconds = time.monotonic() - began
        equal(f"{name} copies all records", progress(), RECORDS)
    diag(f"{RECORDS / seconds:.0f} records/s\n{copy.end(signal.SIGTERM)[1]}")
    broker.sh(f"kbroker topic delete {name}")
    return RECORDS / seconds


def main():
    with Broker("--config", "group.initial.rebalance.delay.ms=0") as broker:
        create("in", partitions=PARTITIONS)
        produce("in", ({"value": b"%0*d" % (BYTES, n), "partition": n % PARTITIONS}
                       for n in range(RECORDS)))
        rounds = [[rate(broker, way, f"{way}-{i}") for way in WAYS] for i in range(ROUNDS)]
    diag(f"median ratio: {statistics.median(ours / theirs for ours, theirs in rounds):.2f}")


run(main)
