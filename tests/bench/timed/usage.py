# SPDX-License-Identifier: GPL-2.0-only
"""The processor time of the host and its servers, and how to bring them to rest between runs."""
import contextlib
import glob
import mmap
import os
import time
from collections.abc import Collection, Iterator

from timed.servers import Server, host_disk_counters, kernels_of

TICKS = os.sysconf("SC_CLK_TCK")
# Kafka is warm when its compilers take less than this share of a processor.
WARM = 0.1
# A broker is idle while it takes less than this share of a processor.
IDLE = 0.1
LOOK_SECONDS = 0.15


def host_seconds() -> list[float]:
    with open("/proc/stat", encoding="ascii") as stat:
        return [int(ticks) / TICKS for ticks in stat.readline().split()[1:9]]


def busy_seconds() -> float:
    user, nice, system, _, _, irq, softirq, _ = host_seconds()
    return user + nice + system + irq + softirq


def stolen_seconds() -> float:
    """How long the processors of a virtual host have waited for real ones"""
    return host_seconds()[-1]


def settle(seconds: float) -> None:
    """Wait until the host's processors and disks are nearly idle, but no longer than that."""
    for _ in range(int(seconds * 10)):
        busy, writes = busy_seconds(), host_disk_counters().writes
        time.sleep(0.1)
        if busy_seconds() - busy < 0.035 and host_disk_counters().writes - writes < 5:
            return


def stat_of(pid: int) -> list[str]:
    """The fields that follow the name"""
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        return file.read().rpartition(")")[2].split()


def family(server: Server) -> Iterator[int]:
    """Its processes, or those of its machine, and all their descendants"""
    parents = {}
    for pid in map(int, filter(str.isdecimal, os.listdir("/proc"))):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            parents[pid] = int(stat_of(pid)[1])
    generation = server.roots()
    while generation:
        yield from generation
        generation = [pid for pid, parent in parents.items() if parent in generation]


def processor_seconds(server: Server) -> float:
    """The clock is that of clock_getcpuclockid(). Children that have ended count, too."""
    total = 0.0
    for pid in family(server):
        with contextlib.suppress(OSError):
            total += time.clock_gettime(~pid << 3 | 2) + sum(map(int, stat_of(pid)[13:15])) / TICKS
    return total


def jvm_compiler_seconds(pid: int) -> float:
    """The processor time of a JVM's compilers, which shows how far from warm it is"""
    ticks = 0
    for path in glob.glob(f"/proc/{pid}/task/*/stat"):
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as stat:
            name, _, rest = stat.read().rpartition(")")
            ticks += sum(map(int, rest.split()[11:13])) * (" CompilerThre" in name)
    return ticks / TICKS


def compiler_seconds(server: Server) -> float:
    return sum(jvm_compiler_seconds(process.pid) for process in server.processes)


def write_back(server: Server | None) -> None:
    for kernel in kernels_of(server):
        kernel.shell("sync")
    os.sync()


def wait_until_idle(servers: Collection[Server], seconds: float) -> None:
    """Wait for the brokers, Java's compilers and the host, but no longer than that."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        before = {server: processor_seconds(server) for server in servers}
        time.sleep(LOOK_SECONDS)
        if all(processor_seconds(each) - before[each] < IDLE * LOOK_SECONDS for each in servers):
            break
    settle(end - time.monotonic())


def touch_free_memory(size: int) -> None:
    """A virtual host may return its free pages to the hypervisor, so their next use is slow."""
    mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()
