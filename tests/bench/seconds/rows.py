# SPDX-License-Identifier: GPL-2.0-only
"""What a row of the comparison consists of. Its contenders do the same work in turns."""
import contextlib
import dataclasses
import json
from collections.abc import Callable

from loads import Figures
from servers import Kafka, Kbroker, Server

VALUE_BYTES = 1024
# A run ends early when it has written so much, so that it fits on the machine's disk.
RUN_BYTES = 8 << 30
# The names of the ways of "kbroker bench disk"
FLOORS = {"buffered": "disk's floor", "direct": "direct I/O"}


@dataclasses.dataclass(frozen=True)
class Stage:
    """The running servers. The stack is closed after the last round of the row."""
    kbroker: Kbroker
    kafka: Kafka | None
    servers: list[Server]
    stack: contextlib.ExitStack

    @property
    def brokers(self) -> list[Server]:
        return [self.kbroker, self.kafka] if self.kafka else [self.kbroker]


@dataclasses.dataclass(frozen=True)
class Contender:
    """run() measures for so many seconds. It returns at least "records_per_second" and "seconds".

    For a profile it also returns "ended", the time of day at which the measurement has ended.
    """
    name: str
    server: Server
    run: Callable[[float], Figures]


@dataclasses.dataclass(frozen=True)
class Row:
    """The name is for --load. The report sets the first contender against each of the others.

    A row with a fixed rate compares latencies and costs, and any other compares rates.
    """
    name: str
    title: str
    contenders: Callable[[Stage], list[Contender]]
    nodes: int = 1
    rate: int = 0


def disk_floor(stage: Stage, way: str = "buffered") -> Contender:
    """A program in kbroker's machine writes a new file, and syncs it once.

    A time limit would not bound that sync, so the file's size follows from the run before.
    """
    rate = 100e6

    def run(seconds: float) -> Figures:
        nonlocal rate
        mib = max(min(round(rate * seconds), RUN_BYTES) >> 20, 1)
        rate = json.loads(stage.kbroker.machine.run(
            f"kbroker --json bench disk /var/lib/kbroker --way={way} --rounds=1 --duration=1h "
            f"--max-bytes={mib}M"))["bytes_per_second"]
        return {"records_per_second": rate / VALUE_BYTES, "seconds": (mib << 20) / rate}

    return Contender(FLOORS[way], stage.kbroker, run)
