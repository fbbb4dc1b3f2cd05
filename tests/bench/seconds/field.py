# SPDX-License-Identifier: GPL-2.0-only
"""The rows with which brokers are usually compared: keyed records of 1 KiB over the network."""
import contextlib
import dataclasses
import functools
import os
from collections.abc import Iterator

from rows import RUN_BYTES, Row, Stage, disk_floor
from timed.clients import RATE, VALUE_BYTES, run_light
from timed.java_client import JavaClient
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import CERTIFICATE, JARS, Kafka, Server
from timed.topics import topic
from timed.usage import settle, touch_free_memory

REPLICAS_RATE = 5000
JAVA_PRODUCERS = 4
# The kernel sizes the socket's buffer. The defaults include acks=all and idempotence.
JAVA_CONFIGS = ("send.buffer.bytes=-1", "enable.metrics.push=false", "linger.ms=1",
                f"batch.size={128 << 10}")
# The consumer of the row "fetch" reads so much again and again.
FETCH_BYTES = 128 << 20


def prepare_cache(server: Server, seconds: float, rate: int = 0) -> None:
    """Kafka's page cache gets memory that was in use before, as that of kbroker's machine does."""
    if isinstance(server, Kafka):
        touch_free_memory(min(round(seconds * (rate or 200_000) * VALUE_BYTES), 1 << 30))


@dataclasses.dataclass(frozen=True)
class Keyed:
    """Four producers of the light client, and a consumer that tails all partitions"""
    partitions: int = 100
    rate: int = 0
    replicas: int = 1
    tls: bool = False

    def run(self, server: Server, name: str, seconds: float) -> Figures:
        words = ([f"SSL://{server.tls_target()}", f"--ca={CERTIFICATE}"] if self.tls else
                 [server.target()])
        words += [f"--rate={self.rate}"] * bool(self.rate)
        prepare_cache(server, seconds, self.rate)
        return run_light(server, seconds, *words, "--keyed", "--tail", f"--topic={name}",
                         f"--partitions={self.partitions}", f"--replication-factor={self.replicas}",
                         f"--max-bytes={RUN_BYTES // self.replicas}")

    @contextlib.contextmanager
    def used_topic(self, server: Server) -> Iterator[str]:
        """Kafka syncs several files for each new partition, some of them after its first record."""
        with topic(server, self.partitions, self.replicas) as name:
            dataclasses.replace(self, rate=0).run(server, name, 0.1)
            settle(self.partitions / 200)
            yield name

    def run_full(self, server: Server, seconds: float) -> Figures:
        """The disk has no room for several such runs, so each has a topic of its own.

        Its deletion discards data that is not yet written, so the disk's bytes are not reported.
        """
        with self.used_topic(server) as name:
            return self.run(server, name, seconds) | {"produced": 0}

    def contender(self, stage: Stage, server: Server, suffix: str = "") -> Contender:
        run = functools.partial(self.run_full, server)
        if self.rate:
            name = stage.stack.enter_context(self.used_topic(server))
            run = functools.partial(self.run, server, name)
        return Contender(server.name + suffix, run, server)

    def with_kafka(self, stage: Stage) -> list[Contender]:
        return [self.contender(stage, server) for server in stage.brokers()]

    def with_floors(self, stage: Stage) -> list[Contender]:
        return [*self.with_kafka(stage), disk_floor(stage), disk_floor(stage, "direct")]

    def with_one_replica(self, stage: Stage) -> list[Contender]:
        single = dataclasses.replace(self, replicas=1)
        return [*self.alone(stage), single.contender(stage, stage.kbroker, ", one replica")]

    def alone(self, stage: Stage) -> list[Contender]:
        return [self.contender(stage, stage.kbroker)]


def fetchers(stage: Stage) -> list[Contender]:
    def run(server: Server, seconds: float) -> Figures:
        return run_light(server, seconds, server.target(), "--consume",
                         f"--max-bytes={FETCH_BYTES}")

    return [Contender(each.name, functools.partial(run, each), each) for each in stage.brokers()]


def java_producers(stage: Stage) -> list[Contender]:
    def run(server: Server, seconds: float) -> Figures:
        with Keyed().used_topic(server) as name:
            prepare_cache(server, seconds)
            return client.run("produce", server, name, seconds, RUN_BYTES // VALUE_BYTES,
                              JAVA_PRODUCERS, VALUE_BYTES, *JAVA_CONFIGS)

    if not os.path.isdir(JARS):
        return []
    client = JavaClient(stage.stack, "-XX:+UnlockDiagnosticVMOptions",
                        f"-XX:CompilerDirectivesFile={os.path.dirname(__file__)}/compilers")
    return [Contender(each.name, functools.partial(run, each), each) for each in stage.brokers()]


def paced(partitions: int) -> Row:
    title = f"{partitions:,} partition{'s' * (partitions > 1)}, {RATE:,} a second"
    return Row(f"paced-{partitions}", title, Keyed(partitions, RATE).with_kafka, rate=RATE)


# These two need different machines, so they cannot take turns. The report still compares them.
ALONE = Row("replicas-alone", f"one broker, {REPLICAS_RATE:,} a second",
            Keyed(rate=REPLICAS_RATE).alone, rate=REPLICAS_RATE)
REPLICATED = Row("replicas-paced", f"three replicas, {REPLICAS_RATE:,} a second",
                 Keyed(rate=REPLICAS_RATE, replicas=3).with_one_replica, 3, REPLICAS_RATE)
# Full speed comes first, so that the latencies are those of brokers that have worked for a while.
FIELD_ROWS = [
    Row("full-1", "1 partition", Keyed(1).with_floors),
    Row("full-100", "100 partitions", Keyed(100).with_kafka),
    *map(paced, (1, 100, 1000)),
    Row("full-1000", "1,000 partitions", Keyed(1000).with_kafka),
    Row("fetch", "bulk fetch", fetchers),
    Row("java", "Java's producer, 100 partitions", java_producers),
    Row("tls", "TLS, 100 partitions", Keyed(tls=True).with_kafka),
    ALONE,
]
REPLICA_ROWS = [
    Row("replicas-full", "three replicas, 100 partitions", Keyed(replicas=3).with_one_replica, 3),
    REPLICATED,
]
