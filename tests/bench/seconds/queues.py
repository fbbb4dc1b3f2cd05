# SPDX-License-Identifier: GPL-2.0-only
"""Queues: the ways to take jobs, and one run of each."""
import dataclasses
import json

from bench_lib import BUILD, call
from loads import Figures
from servers import Kafka, Kbroker, Machine, Server

JOBS_CLIENT = f"{BUILD}/tools/tests/kbroker-jobs"
# Workers, and the jobs that each takes at a time. Together they stay below the limit of 2,000 unfinished jobs.
SHAPES = ((1, 1), (64, 1), (1, 500), (64, 25))
JOBS_MAX = 3_000_000
# The first requests of all workers come at once, so a run with few of them would underrate a server.
TURNS_MIN = 20
KILLS_A_SECOND = 100


def shape_name(workers: int, take: int) -> str:
    return f"{workers} worker{'s' * (workers > 1)}, {take} job{'s' * (take > 1)} at a time"


@dataclasses.dataclass
class Way:
    """A server, and how kbroker-jobs takes its jobs"""
    name: str
    server: Server
    how: str
    rates: dict[tuple[int, int], float] = dataclasses.field(default_factory=dict)

    def once(self, workers: int, take: int, jobs: float, seconds: float) -> Figures:
        numbers = f"{workers} {take} {min(max(int(jobs), TURNS_MIN * workers * take), JOBS_MAX)} {seconds * 1000:.0f}"
        if isinstance(self.server, Kbroker) and self.how == "device":
            output = self.server.machine.run(f"{JOBS_CLIENT} device devices {numbers}")
        else:
            output = call([JOBS_CLIENT, self.how, self.server.target(False), *numbers.split()])
        found: Figures = json.loads(output)
        found["jobs_per_second"] = self.rates[workers, take] = found["jobs"] / found["seconds"]
        return found

    def run(self, workers: int, take: int, seconds: float) -> Figures:
        """The queue is filled first, with as many jobs as the run before would have done in that time."""
        if (workers, take) not in self.rates:
            self.once(workers, take, min(seconds, 1) * 5000 * take ** 0.5, seconds / 4 + 0.001)
        return self.once(workers, take, self.rates[workers, take] * seconds, seconds)


def ways_of(server: Server) -> list[Way]:
    if isinstance(server, Kbroker):
        return [Way("kbroker, device", server, "device"), Way("kbroker", server, "kafka")]
    if isinstance(server, Kafka):
        return [Way("Kafka", server, "kafka"), Way("Kafka, synced", server, "kafka-synced")]
    return [Way("NATS", server, "nats")]


def takeover(machine: Machine, seconds: float) -> Figures:
    return dict(json.loads(machine.run(f"{JOBS_CLIENT} takeover devices 1 1 {int(seconds * KILLS_A_SECOND) + 1} 1")))
