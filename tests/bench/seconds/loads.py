# SPDX-License-Identifier: GPL-2.0-only
"""The loads of small requests, and one run of such a load on a server."""
import dataclasses
import json
import mmap

from bench_lib import BUILD, call
from servers import Floor, Nats, Server, host_disk_counters

CLIENT = f"{BUILD}/tools/tests/kbroker-peers"
CONNECTIONS = (1, 16, 256)
# Records a second of the load with a fixed rate
RATE = 500
# A run ends after so many bytes.
BYTES_MAX = 256 << 20

Figures = dict[str, float]


def first_round(output: str) -> Figures:
    """The figures in the JSON of kbroker bench compare"""
    return dict(json.loads(output)["results"][0]["rounds"][0])


@dataclasses.dataclass(frozen=True)
class Load:
    """Records of 100 bytes in one partition. A connection has one record under way."""
    durable: bool
    connections: int = 1
    replicas: int = 1
    rate: int = 0
    consume: bool = False

    def __str__(self) -> str:
        if self.consume:
            return "consume, replies of 1 MiB"
        shape = f"{self.connections} connection{'s' * (self.connections > 1)}"
        return f"{'durable' if self.durable else 'unsynced'}, {shape}" + f", {self.rate:,} a second" * bool(self.rate)

    def suits(self, server: Server) -> bool:
        # The floor shares no flushes, so it is no floor for several durable requests at once.
        if isinstance(server, Floor):
            return not self.durable or self.connections == 1
        return not (isinstance(server, Nats) and self.consume)

    def run(self, server: Server, seconds: float) -> Figures:
        options = {"flush": "sync" if self.durable else "async", "clients": self.connections, "replication-factor": self.replicas,
                   "duration": f"{seconds * 1000:.0f}ms", "max-bytes": BYTES_MAX, "rounds": 1}
        options |= {"rate": self.rate} if self.rate else {}
        found = first_round(call([CLIENT, "--json", "bench", "compare", server.target(self.durable),
                                  *["--consume"] * self.consume,
                                  *(f"--{name}={value}" for name, value in options.items())]))
        return {"cpu_us": found.pop("machine_us_per_record") - found.pop("own_us_per_record"), **found}


def all_loads(replicas: int) -> list[Load]:
    loads = [Load(True, count, replicas) for count in CONNECTIONS] + [Load(True, 1, replicas, RATE)]
    return loads + [*(Load(False, count) for count in CONNECTIONS), Load(False, consume=True)] * (replicas == 1)


def touch_free_memory(size: int) -> None:
    """A virtual host may hand its free pages back, which slows the page cache of the peers and not that of the machine."""
    mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def flushes_per_record(server: Server, replicas: int) -> float:
    """With one durable writer, at a rate that lets the records be counted. The client warms up for a fifth of a run."""
    server.target(True)
    before = host_disk_counters().flushes
    records = 1.2 * Load(True, 1, replicas, RATE).run(server, 1)["records_per_second"]
    return (host_disk_counters().flushes - before) / records
