# SPDX-License-Identifier: GPL-2.0-only
"""The errors that transactional producers get, which are Kafka's, and a late EndTxn.

The same checks run on a standalone broker and in a cluster.
"""
import socket
import struct
from collections.abc import Callable, Sequence
from typing import Any

from flexible_lib import ask
from listener_client import Connection, array, string
from tap import equal, say
from txn_client import (ADD_OFFSETS, API_VERSIONS, COMMIT_OFFSETS, END_TXN, GROUP, Consumer,
                        Producer, compact)
from waits import wait_for

NOT_COORDINATOR, INVALID_REQUEST, OLD_EPOCH, NO_MAPPING, FENCED = 16, 42, 47, 49, 90
LONG_MS = 600000
Partition = tuple[str, int]


def started(nodes: Sequence[Any], name: str, version: int) -> Producer:
    producer = Producer(nodes, name, version)
    if error := producer.init(LONG_MS):
        raise RuntimeError(f"InitProducerId of {name}: error {error}")
    return producer


def write(producer: Producer, partition: Partition, value: bytes) -> int:
    return producer.add(partition, 60) or producer.produce(partition, None, [value], 60)[0]


def commit_offset(producer: Producer, partition: Partition) -> int:
    """Send TxnOffsetCommit, but no AddOffsetsToTxn before it."""
    if producer.version == 2:
        return producer.commit_offset(partition, 1, 60)
    place = struct.pack(">iqi", partition[1], 1, -1) + string("")
    body = string(producer.name) + producer.head() + array([string(partition[0]) + array([place])])
    return producer.ask((GROUP, producer.name), COMMIT_OFFSETS, 2, body,
                        producer.partition_error, 60)[0]


def refused(title: str, producer: Producer, partitions: Sequence[Partition], relayed: int,
            direct: int) -> None:
    """Leaders must answer with the error @relayed, and the coordinator with @direct."""
    title = f"version {producer.version}, {title}"
    equal(f"{title}: Produce gets {relayed}",
          {producer.produce(each, None, [b"refused"], 60)[0] for each in partitions}, {relayed})
    equal(f"{title}: so does TxnOffsetCommit", commit_offset(producer, partitions[0]), relayed)
    errors = {producer.end(True)}
    if producer.version == 1:
        errors.add(producer.add(partitions[0], 60))
        errors.update(producer.ask(producer.coordinator, ADD_OFFSETS, 2,
                                   producer.head() + string("g"),
                                   lambda reader: reader.take("ih")[1:]))
    equal(f"{title}: the coordinator answers {direct}", errors, {direct})


def check_refusals(nodes: Sequence[Any], partitions: Sequence[Partition]) -> None:
    for version in 1, 2:
        producer = started(nodes, f"refused{version}", version)
        started(nodes, producer.name, version).close()
        refused("an old epoch", producer, partitions, OLD_EPOCH, FENCED)
        producer.take_epoch((producer.who[0] ^ 1 << 30, 1))
        refused("another producer id", producer, partitions, NO_MAPPING, NO_MAPPING)
        producer.name = ""
        refused("an empty id", producer, partitions, INVALID_REQUEST, INVALID_REQUEST)
        producer.close()


def check_expiry(nodes: Sequence[Any], partitions: Sequence[Partition],
                 alter: Callable[[str], object]) -> None:
    def commits(producer: Producer) -> bool:
        return not any(write(producer, each, b"v") for each in partitions) and \
            not producer.end(True)

    producers = [started(nodes, f"idle{version}", version) for version in (1, 2)]
    say(all(commits(producer) for producer in producers), "two producers commit")
    # An older epoch is refused without a write, which would keep the id alive.
    probes = [Producer(nodes, producer.name, 1) for producer in producers]
    for probe, producer in zip(probes, producers):
        probe.take_epoch((producer.who[0], -1))
    alter("transactional.id.expiration.ms=1")
    wait_for(lambda: all(probe.end(True) == NO_MAPPING for probe in probes))
    alter(f"transactional.id.expiration.ms={LONG_MS}")
    for producer in producers:
        refused("an expired id", producer, partitions, NO_MAPPING, NO_MAPPING)
        say(not producer.init(LONG_MS) and commits(producer), "it begins again, and commits")
    for producer in producers + probes:
        producer.close()


def leave_connection(producer: Producer) -> Connection:
    """Make the producer connect to its coordinator again, and return the old connection."""
    return producer.conns.pop(producer.broker_of(producer.coordinator))


def send_late_ends(producer: Producer, partition: Partition, software: str,
                   close: bool = False) -> bytes:
    """Return the values that were committed."""
    for commit, (first, second, third) in (True, b"abc"), (False, b"def"):
        errors = [write(producer, partition, bytes([first]))]
        old = leave_connection(producer)
        errors += [producer.end(commit), write(producer, partition, bytes([second]))]
        ask(old, API_VERSIONS, 3, compact(software) + compact("1"))
        # With the cork, the request and the end of the stream arrive in one segment.
        old.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, close)
        old.send(END_TXN, 1, producer.head() + struct.pack(">?", commit))
        if close:
            old.socket.shutdown(socket.SHUT_WR)
        error = old.receive().take("ih")[1]
        say(error == NOT_COORDINATOR and old.closed(),
            f"{software}: a late {'commit' if commit else 'abort'} is refused, and disconnected")
        old.close()
        producer.added.clear()
        errors += [write(producer, partition, bytes([third])), producer.end(not commit)]
        equal("the producer notices nothing", set(errors), {0})
    return b"aef"


def write_on_newer(producer: Producer, partition: Partition, value: bytes) -> Connection:
    """Write over a new connection, which is returned, and go back to the old one."""
    old = leave_connection(producer)
    equal("a transaction begins on a newer connection", write(producer, partition, value), 0)
    new = leave_connection(producer)
    producer.conns[producer.broker_of(producer.coordinator)] = old
    return new


def check_late_end(nodes: Sequence[Any], partition: Partition,
                   alter: Callable[[str], object]) -> None:
    """The partition must be empty."""
    producer = started(nodes, "late", 1)
    for commit, value in (True, b"p"), (False, b"q"):
        new = write_on_newer(producer, partition, value)
        equal("a client with a pool ends it on the older one, without a retry",
              producer.end(commit, 0), 0)
        new.close()
    committed = b"p" + send_late_ends(producer, partition, "closing", close=True)
    equal("a new producer has shown no pool", producer.init(LONG_MS), 0)
    committed += send_late_ends(producer, partition, "sarama")

    new = write_on_newer(producer, partition, b"r")
    old = producer.conns[producer.broker_of(producer.coordinator)]
    ask(old, API_VERSIONS, 3, compact("pool") + compact("1"))
    producer.added.clear()
    equal("so does one with a name, once it has returned to the older one for an addition",
          (write(producer, partition, b"s"), producer.end(True, 0)), (0, 0))
    new.close()
    committed += b"rs"
    for software in "apache-kafka-java", "librdkafka", "confluent-kafka-python":
        committed += send_late_ends(producer, partition, software)
    alter("transaction.strict.end.enable=true")
    committed += send_late_ends(producer, partition, "other")

    old = leave_connection(producer)
    errors = [producer.init(LONG_MS)]
    leave_connection(producer).close()
    producer.conns[producer.broker_of(producer.coordinator)] = old
    errors += [write(producer, partition, b"g"), producer.end(True, 0)]
    equal("InitProducerId may use a newer connection than the transaction", set(errors), {0})

    write_on_newer(producer, partition, b"h").close()
    equal("a client that returns to an older connection commits when it retries",
          producer.end(True), 0)

    consumer = Consumer(nodes)

    def values() -> bytes:
        return b"".join(value for _, value in consumer.fetch(partition, 0)[0])
    wait_for(lambda: b"h" in values())
    equal("readers get the committed transactions, and each one whole", values(), committed + b"gh")
    consumer.close()
    producer.close()
