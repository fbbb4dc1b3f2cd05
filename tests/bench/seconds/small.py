# SPDX-License-Identifier: GPL-2.0-only
"""Small requests: records of 100 bytes in one partition, one at a time on each connection."""
import dataclasses
import functools
import time

from bench_lib import BUILD, OUT, call, say
from machine import Kbroker
from rows import Row, Stage
from timed.clients import first_round
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import GUEST, Kafka, Server, host_disk_counters

CLIENT = f"{BUILD}/tools/tests/kbroker-peers"
FLOOR = f"floor://{GUEST}:7001"
CONNECTIONS = (1, 16, 256)
# Records a second of the load with a fixed rate
RATE = 500
# A run ends after so many bytes.
BYTES_MAX = 256 << 20


@dataclasses.dataclass(frozen=True)
class Load:
    durable: bool
    connections: int = 1
    replicas: int = 1
    rate: int = 0
    consume: bool = False
    processors: int = 2

    def run(self, target: str, seconds: float) -> Figures:
        options = {"flush": "sync" if self.durable else "async", "clients": self.connections,
                   "replication-factor": self.replicas, "duration": f"{seconds * 1000:.0f}ms",
                   "max-bytes": BYTES_MAX, "rounds": 1} | ({"rate": self.rate} if self.rate else {})
        found = first_round(call([
            CLIENT, "--json", "bench", "compare", target, *["--consume"] * self.consume,
            *(f"--{name}={value}" for name, value in options.items())]))
        figures = {key: found[key] for key in ("records_per_second", "p50_us", "p99_us")}
        if not self.rate:
            figures["cpu_us"] = found["machine_us_per_record"] - found["own_us_per_record"]
        return figures | {"tail_us": found["p999_us"]}

    def contenders(self, stage: Stage) -> list[Contender]:
        has_peer = self.replicas == 1 and self.processors > 1
        targets = [(each.name, each.target(), each)
                   for each in (stage.brokers() if has_peer else [stage.kbroker])]
        # The floor shares no flushes, so it is no floor for several durable requests at once.
        if self.replicas == 1 and (not self.durable or self.connections == 1):
            stage.kbroker.machine.run("floor")
            targets.append(("floor", FLOOR, stage.kbroker))
        if self.durable:
            for name, target, server in targets:
                check_flushes(name, target, server, self.replicas)
        return [Contender(name, functools.partial(self.run, target), server, unit="")
                for name, target, server in targets]

    def row(self, name: str) -> Row:
        title = (f"{'durable' if self.durable else 'unsynced'}, {self.connections} connection" +
                 "s" * (self.connections > 1) + f", {self.rate} a second" * bool(self.rate))
        return Row(name, "consume, replies of 1 MiB" if self.consume else title, self.contenders,
                   self.replicas, self.rate, 2 if self.rate else 1, 3, self.processors)


@functools.cache
def check_flushes(name: str, target: str, server: Server, replicas: int) -> None:
    """Count them for a lone durable writer. The client warms up for a fifth of its run."""
    before = host_disk_counters().flushes
    records = 1.2 * Load(True, 1, replicas, RATE).run(target, 1)["records_per_second"]
    flushes = (host_disk_counters().flushes - before) / records
    say(f"{name}: the host's disks get {flushes:.2f} flushes for each durable record")
    # Two followers on one disk can share a flush.
    if flushes < 0.8 * min(replicas, 2) and isinstance(server, Kbroker):
        raise SystemExit(f"durable writes cannot be measured: is {OUT} on a disk?")


def durable_loads(replicas: int) -> dict[str, Load]:
    return {**{f"durable-{count}": Load(True, count, replicas) for count in CONNECTIONS},
            "paced": Load(True, 1, replicas, RATE)}


LOADS = {**durable_loads(1), **{f"unsynced-{count}": Load(False, count) for count in CONNECTIONS},
         "consume": Load(False, consume=True)}


def start(server: Server, seconds: float) -> Figures:
    with server:
        began = time.monotonic()
        server.start()
        Load(False).run(server.target(), 0.001)
        found = {"start_s": time.monotonic() - began, "mib": server.memory_kib() / 1024}
        for load in LOADS.values():
            load.run(server.target(), seconds)
        return found | {"loaded_mib": server.memory_kib() / 1024}


def starters(stage: Stage) -> list[Contender]:
    def start_kbroker(seconds: float) -> Figures:
        kbroker = Kbroker(stage.boot(), 1)
        with kbroker.machine:
            kbroker.tare()
            return start(kbroker, seconds)

    kafka = Contender(Kafka.name, lambda seconds: start(Kafka(), seconds))
    return [Contender(Kbroker.name, start_kbroker), *[kafka] * stage.has_kafka()]


SMALL_ROWS = [load.row(f"small-{name}") for name, load in LOADS.items()]
CLUSTER_ROWS = [load.row(f"cluster-{name}") for name, load in durable_loads(3).items()]
ONE_PROCESSOR = Load(False, 256, processors=1).row("one-processor")
START = Row("start", "the start, and memory", starters, nodes=0, seconds=1, rounds=1)
