# SPDX-License-Identifier: GPL-2.0-only
"""Queues: the ways to take jobs, and one run of each."""
import contextlib
import dataclasses
import json

from bench_lib import BUILD, call
from loads import Figures
from rows import Contender, Row, Stage
from servers import Kafka, Kbroker, Machine, Nats, Server

JOBS_CLIENT = f"{BUILD}/tools/tests/kbroker-jobs"
# Workers, and the jobs that each takes at a time. Together they stay below the limit of 2,000 unfinished jobs.
SHAPES = ((1, 1), (64, 1), (1, 500), (64, 25))
CLUSTER_SHAPE = SHAPES[-1]
JOBS_MAX = 3_000_000
# The first requests of all workers come at once, so a run with few of them would underrate a server.
TURNS_MIN = 20
KILLS_A_SECOND = 100
KEYS = 10_000
NATS_CLUSTER_PORT = 4240
# The names of the ways whose workers wait until each turn's acknowledgements are on disk, and those of the others
DEVICE, NETWORK, KAFKA, NATS_DURABLE = "kbroker, device", "kbroker, network", "Kafka, synced", "NATS, three synced"
DEVICE_ONCE, NATS_ALONE = "kbroker, device, one fsync", "NATS, not durable"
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
            output = call([JOBS_CLIENT, self.how, self.server.target(self.how == "nats-replicated"), *numbers.split()])
        # The machine's output also has the remarks of "kbroker group alter".
        found: Figures = json.loads(output.splitlines()[-1])
        found["jobs_per_second"] = self.rates[workers, take] = found["jobs"] / found["seconds"]
        return found

    def run(self, workers: int, take: int, seconds: float) -> Figures:
        """The queue is filled first, with as many jobs as the run before would have done in that time."""
        if (workers, take) not in self.rates:
            # No time limit ends a run on the device, so the guess is lower if each turn waits for the disk.
            guess = 1000 if self.how == "device" else 5000
            self.once(workers, take, min(seconds, 1) * guess * take ** 0.5, seconds / 4 + 0.001)
        return self.once(workers, take, self.rates[workers, take] * seconds, seconds)


def ways_of(server: Server, stack: contextlib.ExitStack) -> list[Way]:
    """NATS answers an acknowledgement after its flush only if the consumer is replicated, so it gets a cluster, too."""
    if isinstance(server, Kbroker):
        hows = {DEVICE: "device", NETWORK: "kafka", DEVICE_ONCE: "device-once"}
        return [Way(name + IN_ORDER * bool(keys), server, how, keys) for name, how in hows.items() for keys in (0, KEYS)]
    if isinstance(server, Kafka):
        return [Way(KAFKA, server, "kafka-synced")]
    cluster = Nats(3, NATS_CLUSTER_PORT)
    stack.enter_context(cluster)
    return [Way(NATS_DURABLE, cluster, "nats-replicated"), Way(NATS_ALONE, server, "nats")]


def takeover(machine: Machine, seconds: float) -> Figures:
    return dict(json.loads(machine.run(f"{JOBS_CLIENT} takeover devices 1 1 {int(seconds * KILLS_A_SECOND) + 1} 1")))


def cluster_contender(way: Way) -> Contender:
    def run(seconds: float) -> Figures:
        found = way.run(*CLUSTER_SHAPE, seconds)
        return found | {"records_per_second": found["jobs_per_second"]}

    return Contender(way.name, way.server, run)


def cluster_contenders(stage: Stage) -> list[Contender]:
    ways = [Way(Kbroker.name, stage.kbroker, "kafka-replicated")]
    ways += [Way(NATS_DURABLE, server, "nats-replicated")
             for server in stage.servers if isinstance(server, Nats)]
    return list(map(cluster_contender, ways))


QUEUE_ROWS = [Row("replicas-queue", f"three replicas, a queue: {shape_name(*CLUSTER_SHAPE)}",
                  cluster_contenders, nodes=3)]
