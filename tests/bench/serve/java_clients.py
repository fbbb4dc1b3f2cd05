# SPDX-License-Identifier: GPL-2.0-only
"""The rows of Kafka's Java clients, with their default configs."""
import contextlib
import time
from collections.abc import Callable
from functools import partial

from bench_lib import say
from subjects import Subject
from timed.java_client import JavaClient
from timed.results import Figures, describe
from timed.rounds import WARM_UP_SECONDS, Run
from timed.topics import topic as passing_topic
from timed.usage import WARM
from wire import BATCH_16K_RECORDS, MIB, SMALL_BYTES, check_growth, fill_batches, stored

PARTITIONS = 6
BACKLOG_MIB = 256
# The subjects of a row have the same stack, and share its JVM.
CLIENTS: dict[contextlib.ExitStack, JavaClient] = {}


def client_of(subject: Subject, warm_up: Callable[[JavaClient, float], Figures]) -> JavaClient:
    """A new JVM repeats that run until its compilers rest."""
    if subject.stack not in CLIENTS:
        client = CLIENTS[subject.stack] = JavaClient(subject.stack)
        subject.stack.callback(CLIENTS.pop, subject.stack)
        end = time.monotonic() + subject.warm_up
        while time.monotonic() < end:
            found = warm_up(client, WARM_UP_SECONDS)
            say(f"Java's client warms up: {describe(found)}")
            if found["client_compiling"] < WARM:
                break
    return CLIENTS[subject.stack]


def java_produce(value_bytes: int, subject: Subject) -> Run:
    def run(topic: str, client: JavaClient, seconds: float) -> Figures:
        before = stored(server, topic, PARTITIONS)
        found = client.run("produce", server, topic, seconds, subject.room // value_bytes, 1,
                           value_bytes)
        check_growth(stored(server, topic, PARTITIONS) - before, round(found["records"]))
        return found | {"produced": found["records"], "value_bytes": value_bytes}

    def warm_up(client: JavaClient, seconds: float) -> Figures:
        """The disk has no room to keep these records."""
        with passing_topic(server, PARTITIONS) as topic:
            fill_batches(server, topic, PARTITIONS, 1, 0)
            return run(topic, client, seconds)

    server, topic = subject.server, subject.topic(PARTITIONS)
    fill_batches(server, topic, PARTITIONS, 1, 0)
    return partial(run, topic, client_of(subject, warm_up))


def java_share(subject: Subject) -> Run:
    """Each run has a new group. With its lead-in, it takes at most nine tenths of the backlog."""
    def run(client: JavaClient, seconds: float) -> Figures:
        found = client.run("share", subject.server, topic, seconds, records * 3 // 4)
        return found | {"value_bytes": SMALL_BYTES}

    topic = subject.topic(1)
    records = fill_batches(subject.server, topic, 1, BATCH_16K_RECORDS,
                           BACKLOG_MIB * MIB // subject.shrink, SMALL_BYTES)
    return partial(run, client_of(subject, run))
