# SPDX-License-Identifier: GPL-2.0-only
"""What a row consists of, and the servers that it runs on."""
import argparse
import contextlib
import dataclasses
import json
from collections.abc import Callable
from typing import TypeVar

from machine import Kbroker, Machine
from timed.clients import VALUE_BYTES
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import Kafka, Server, kafka_version

# A run ends early when it has written so much, so that it fits on the machine's disk.
RUN_BYTES = 8 << 30
# The names of the ways of "kbroker bench disk"
FLOORS = {"buffered": "disk's floor", "direct": "direct I/O"}
AnyServer = TypeVar("AnyServer", bound=Server)


@dataclasses.dataclass(frozen=True)
class Row:
    """The report sets the first contender against each of the others, and adds the "pairs".

    The seconds and the rounds are defaults. A row with no nodes starts its own servers.
    """
    name: str
    title: str
    contenders: Callable[[Stage], list[Contender]]
    nodes: int = 1
    rate: int = 0
    seconds: float = 30
    rounds: int = 5
    processors: int = 2
    warms_up: bool = True
    pairs: tuple[tuple[str, str], ...] = ()


class Stage:
    """Consecutive rows share the servers if they need the same machine, so Kafka stays warm.

    "stack" is closed after each row, and "standing" stops the servers.
    """

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.stack, self.standing = contextlib.ExitStack(), contextlib.ExitStack()
        self.servers: list[Server] = []
        self.shape, self.seconds = (0, 0), 0.0
        self.kbroker: Kbroker

    def boot(self, processors: int = 2) -> Machine:
        return Machine(self.options.kernel, processors, self.options.build)

    def start(self, server: AnyServer) -> AnyServer:
        self.standing.enter_context(server)
        server.start()
        self.servers.append(server)
        self.standing.callback(self.servers.remove, server)
        return server

    def start_kbroker(self, nodes: int = 1, processors: int = 2) -> None:
        machine = self.boot(processors)
        self.standing.enter_context(machine)
        self.kbroker = self.start(Kbroker(machine, nodes))

    def set_up(self, row: Row) -> None:
        self.seconds = self.options.seconds or row.seconds
        if row.nodes and self.servers and self.shape == (row.nodes, row.processors):
            return
        self.standing.close()
        self.shape = row.nodes, row.processors
        if row.nodes:
            self.start_kbroker(row.nodes, row.processors)

    def has_kafka(self) -> bool:
        return not self.options.no_peers and bool(kafka_version())

    def kafka(self) -> list[Server]:
        """Start Kafka when it is first needed. The list is empty if it does not take part."""
        running = [each for each in self.servers if each.is_java]
        return running or ([self.start(Kafka())] if self.has_kafka() else [])

    def brokers(self) -> list[Server]:
        return [self.kbroker, *self.kafka()]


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

    return Contender(FLOORS[way], run, stage.kbroker, unit="")
