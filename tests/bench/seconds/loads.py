# SPDX-License-Identifier: GPL-2.0-only
"""The loads, and one run of a load on a server."""
import dataclasses
import glob
import json
import mmap

from bench_lib import BUILD, call
from servers import Floor, Nats, Server

CLIENT = f"{BUILD}/tools/tests/kbroker-peers"
CONNECTIONS = (1, 16, 256)
# Records a second of the loads with a fixed rate, by whether they are durable
RATES = {False: 1000, True: 500}
# A run ends after so many bytes.
BYTES_MAX = 256 << 20

Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Load:
    """Records of 100 bytes in one partition. A connection has one request with one record under way, or five batches."""
    durable: bool
    connections: int = 1
    replicas: int = 1
    rate: int = 0
    batches: bool = False
    consume: bool = False

    def __str__(self) -> str:
        if self.consume:
            return "consume, replies of 1 MiB"
        shape = "batches of 64 KiB" if self.batches else f"{self.connections} connection{'s' * (self.connections > 1)}"
        return f"{'durable' if self.durable else 'unsynced'}, {shape}" + f", {self.rate:,} a second" * bool(self.rate)

    def suits(self, server: Server) -> bool:
        # The floor shares no flushes, so it is no floor for several durable requests at once.
        if isinstance(server, Floor):
            return not self.durable or (self.connections == 1 and not self.batches)
        # NATS has no batches, and would sync each of their records.
        return not (isinstance(server, Nats) and (self.consume or (self.durable and self.batches)))

    def run(self, server: Server, seconds: float) -> Figures:
        options = {"flush": "sync" if self.durable else "async", "clients": self.connections, "replication-factor": self.replicas,
                   "duration": f"{seconds * 1000:.0f}ms", "max-bytes": BYTES_MAX, "rounds": 1}
        options |= {"rate": self.rate} if self.rate else {}
        options |= {"batch-size": 65536, "in-flight": 5} if self.batches else {}
        if self.batches:
            touch_free_memory(2 * self.replicas * BYTES_MAX)
        found = json.loads(call([CLIENT, "--json", "bench", "compare", server.target(self.durable), *["--consume"] * self.consume,
                                 *(f"--{name}={value}" for name, value in options.items())]))["results"][0]["rounds"][0]
        return {"cpu_us": found.pop("machine_us_per_record") - found.pop("own_us_per_record"), **found}


def all_loads(replicas: int) -> list[Load]:
    loads = []
    for durable in True, False:
        loads += [Load(durable, count, replicas) for count in CONNECTIONS] + [Load(durable, 1, replicas, batches=True)]
    loads += [Load(False, consume=True)] * (replicas == 1)
    return loads + [Load(durable, count, replicas, RATES[durable]) for durable in (True, False) for count in CONNECTIONS]


def touch_free_memory(size: int) -> None:
    """A virtual host may hand its free pages back, which slows the page cache of the peers and not that of the machine."""
    mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def disk_flushes() -> int:
    """Flushes that the host's disks have completed. A disk without a write cache gets none, so its writes count."""
    count = 0
    for disk in (path.removesuffix("/device") for path in glob.glob("/sys/block/*/device")):
        with open(f"{disk}/stat", encoding="ascii") as stat, open(f"{disk}/queue/write_cache", encoding="ascii") as cache:
            count += int(stat.read().split()[15 if "back" in cache.read() else 4])
    return count


def flushes_per_record(server: Server, replicas: int) -> float:
    """With one durable writer, at a rate that lets the records be counted. The client warms up for a fifth of a run."""
    server.target(True)
    before = disk_flushes()
    records = 1.2 * Load(True, 1, replicas, RATES[True]).run(server, 1)["records_per_second"]
    return (disk_flushes() - before) / records
