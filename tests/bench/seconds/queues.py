# SPDX-License-Identifier: GPL-2.0-only
"""Queues: the ways to take jobs, and one run of each."""
import dataclasses
import functools
import json
import os

from bench_lib import BUILD, call
from machine import Kbroker
from nats import NATS, Nats
from rows import Row, Stage
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import Server

JOBS_CLIENT = f"{BUILD}/tools/tests/kbroker-jobs"
# Workers, and the jobs that each takes at a time. Together they stay below the limit of 2,000 unfinished jobs.
SHAPES = ((1, 1), (64, 1), (1, 500), (64, 25))
CLUSTER_SHAPE = SHAPES[-1]
JOBS_MAX = 3_000_000
# The first requests of all workers come at once, so a run with few of them would underrate a server.
TURNS_MIN = 20
KILLS_A_SECOND = 100
KEYS = 10_000
# The names of the ways whose workers wait until each turn's acknowledgements are on disk, and those of the others
DEVICE, NETWORK, KAFKA, NATS_DURABLE = "kbroker, device", "kbroker, network", "Kafka, synced", "NATS, three synced"
DEVICE_ONCE, NATS_ALONE = "kbroker, device, one fsync", "NATS, not durable"
HOWS = {DEVICE: "device", NETWORK: "kafka", DEVICE_ONCE: "device-once"}
IN_ORDER = f", {KEYS:,} keys"


def shape_name(workers: int, take: int) -> str:
    return f"{workers} worker{'s' * (workers > 1)}, {take} job{'s' * (take > 1)} at a time"


@dataclasses.dataclass
class Way:
    """A server, and how kbroker-jobs takes its jobs. With keys, the group keeps the jobs of each key in order."""
    name: str
    server: Server
    how: str
    keys: int = 0
    rates: dict[tuple[int, int], float] = dataclasses.field(default_factory=dict)

    def once(self, workers: int, take: int, jobs: float, seconds: float) -> Figures:
        numbers = f"{workers} {take} {min(max(int(jobs), TURNS_MIN * workers * take), JOBS_MAX)} {seconds * 1000:.0f}"
        numbers += f" {self.keys}" * bool(self.keys)
        if isinstance(self.server, Kbroker) and self.how.startswith("device"):
            output = self.server.machine.run(f"{JOBS_CLIENT} {self.how} devices {numbers}")
        else:
            output = call([JOBS_CLIENT, self.how, self.server.target(), *numbers.split()])
        # The machine's output also has the remarks of "kbroker group alter".
        found: Figures = json.loads(output.splitlines()[-1])
        found["records_per_second"] = self.rates[workers, take] = found["jobs"] / found["seconds"]
        return found

    def run(self, workers: int, take: int, seconds: float) -> Figures:
        """The queue is filled first, with as many jobs as the run before would have done in that time."""
        if (workers, take) not in self.rates:
            # No time limit ends a run on the device, so the guess is lower if each turn waits for the disk.
            guess = 1000 if self.how == "device" else 5000
            self.once(workers, take, min(seconds, 1) * guess * take ** 0.5, seconds / 4 + 0.001)
        return self.once(workers, take, self.rates[workers, take] * seconds, seconds)


def nats_ways(stage: Stage, *sizes: int) -> list[Way]:
    """NATS confirms an acknowledgement after its flush only if the consumer is replicated."""
    if stage.options.no_peers or not os.path.exists(NATS):
        return []
    ways = {1: (NATS_ALONE, "nats"), 3: (NATS_DURABLE, "nats-replicated")}
    running = {each.nodes: each for each in stage.servers if isinstance(each, Nats)}
    return [Way(name, running.get(nodes) or stage.start(Nats(nodes)), how)
            for nodes, (name, how) in ways.items() if nodes in sizes]


def contenders(ways: list[Way], shape: tuple[int, int]) -> list[Contender]:
    return [Contender(way.name, functools.partial(way.run, *shape), way.server) for way in ways]


def on_one_broker(shape: tuple[int, int], stage: Stage) -> list[Contender]:
    ways = [Way(name + IN_ORDER * bool(keys), stage.kbroker, how, keys)
            for name, how in HOWS.items() for keys in (0, KEYS)]
    ways += [Way(KAFKA, kafka, "kafka-synced") for kafka in stage.kafka()]
    return contenders(ways + nats_ways(stage, 1, 3), shape)


def on_a_cluster(stage: Stage) -> list[Contender]:
    ours = Way(Kbroker.name, stage.kbroker, "kafka-replicated")
    return contenders([ours, *nats_ways(stage, 3)], CLUSTER_SHAPE)


def takeovers(stage: Stage) -> list[Contender]:
    def run(kind: str, seconds: float) -> Figures:
        output = stage.kbroker.machine.run(
            f"{JOBS_CLIENT} takeover devices 1 1 {int(seconds * KILLS_A_SECOND) + 1} 1")
        return {"p50_us": json.loads(output)[f"{kind}_us"]}

    return [Contender(kind, functools.partial(run, kind), stage.kbroker, unit="")
            for kind in ("queue", "pipe")]


PAIRS = ((NETWORK, KAFKA), (NETWORK, NATS_DURABLE), (NETWORK, NATS_ALONE),
         (DEVICE_ONCE, NATS_ALONE), *((name + IN_ORDER, name) for name in HOWS))
QUEUE_ROWS = [
    *(Row("queue-{}x{}".format(*shape), shape_name(*shape), functools.partial(on_one_broker, shape),
          seconds=1, rounds=3, pairs=PAIRS) for shape in SHAPES),
    Row("queue-kill", "from SIGKILL to the job's next delivery, or to a pipe's end of file",
        takeovers, seconds=1, rounds=3, warms_up=False),
]
REPLICATED_QUEUE = Row("replicas-queue", f"three replicas, a queue: {shape_name(*CLUSTER_SHAPE)}",
                       on_a_cluster, nodes=3)
