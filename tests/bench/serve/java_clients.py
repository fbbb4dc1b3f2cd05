# SPDX-License-Identifier: GPL-2.0-only
"""The rows of Kafka's Java clients, with their default configs."""
import contextlib
import dataclasses
import time
from collections.abc import Callable
from functools import partial

from bench_lib import say
from subjects import Subject
from timed.java_client import JavaClient
from timed.results import Figures, describe
from timed.rounds import WARM_UP_SECONDS, Run
from timed.usage import WARM
from wire import BATCH_16K_RECORDS, MIB, SMALL_BYTES, check_growth, fill_batches, stored

PARTITIONS = 6
BACKLOG_MIB = 256
Prepare = Callable[[JavaClient, Subject], Run]
# The subjects of a row have the same stack, and share its JVM.
CLIENTS: dict[contextlib.ExitStack, JavaClient] = {}


def warm_up(prepare: Prepare, client: JavaClient, subject: Subject) -> None:
    """Run until the client's compilers rest. Each run has a new topic, so the disk stays empty."""
    end = time.monotonic() + subject.warm_up
    while time.monotonic() < end:
        with contextlib.ExitStack() as stack:
            found = prepare(client, dataclasses.replace(subject, stack=stack, keeps_topics=False))(
                WARM_UP_SECONDS)
        say(f"Java's client warms up: {describe(found)}")
        if found["client_compiling"] < WARM:
            break


def in_warm_jvm(prepare: Prepare, subject: Subject) -> Run:
    if subject.stack not in CLIENTS:
        CLIENTS[subject.stack] = JavaClient(subject.stack)
        subject.stack.callback(CLIENTS.pop, subject.stack)
        warm_up(prepare, CLIENTS[subject.stack], subject)
    return prepare(CLIENTS[subject.stack], subject)


def producer(value_bytes: int, client: JavaClient, subject: Subject) -> Run:
    def run(seconds: float) -> Figures:
        before = stored(server, topic, PARTITIONS)
        found = client.run("produce", server, topic, seconds, subject.room // value_bytes, 1,
                           value_bytes)
        check_growth(stored(server, topic, PARTITIONS) - before, round(found["records"]))
        return found | {"produced": found["records"], "value_bytes": value_bytes}

    server, topic = subject.server, subject.topic(PARTITIONS)
    fill_batches(server, topic, PARTITIONS, 1, 0)
    return run


def share_consumer(client: JavaClient, subject: Subject) -> Run:
    """Each run has a new group. With its lead-in, it takes at most nine tenths of the backlog."""
    topic = subject.topic(1)
    records = fill_batches(subject.server, topic, 1, BATCH_16K_RECORDS,
                           BACKLOG_MIB * MIB // subject.shrink, SMALL_BYTES)
    return lambda seconds: client.run("share", subject.server, topic, seconds, records * 3 // 4)


def java_produce(value_bytes: int, subject: Subject) -> Run:
    return in_warm_jvm(partial(producer, value_bytes), subject)


def java_share(subject: Subject) -> Run:
    return in_warm_jvm(share_consumer, subject)
