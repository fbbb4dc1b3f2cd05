# SPDX-License-Identifier: GPL-2.0-only
"""The loops that time a broker and its floor in the same way."""
import shutil
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from timed.results import Figures
from timed.servers import DATA

TICK = 0.001
FREEING_SECONDS = 60


def throughput(step: Callable[[], float], seconds: float) -> Figures:
    """Repeat a step that returns a number of records."""
    began, records = time.monotonic(), step()
    while (passed := time.monotonic() - began) < seconds:
        records += step()
    return {"records_per_second": records / passed, "seconds": passed}


def latencies(times: list[float], seconds: float) -> Figures:
    times.sort()
    return {"records_per_second": len(times) / seconds, "seconds": seconds,
            "p50_us": statistics.median(times) * 1e6,
            "p99_us": times[len(times) * 99 // 100] * 1e6, "max_us": times[-1] * 1e6}


def wait_until_freed(delete: Callable[[], object], size: int, seconds: float) -> None:
    """Delete, and wait until the host has most of the space back and gains no more for that time.

    Only gains count, because a writer takes space meanwhile.
    """
    free, freed = shutil.disk_usage(DATA).free, 0
    began = gained = time.monotonic()
    delete()
    while freed < size * 0.75 or time.monotonic() < gained + seconds:
        if time.monotonic() > began + seconds + FREEING_SECONDS:
            raise SystemExit(f"the host has got {freed >> 20} of {size >> 20} MiB back, and the "
                             f"deletion has not ended after {FREEING_SECONDS} s")
        time.sleep(0.05)
        before, free = free, shutil.disk_usage(DATA).free
        if free > before:
            freed, gained = freed + free - before, time.monotonic()


def beside_deletion(write: Callable[[], object], delete: Callable[[], object], size: int,
                    seconds: float) -> Figures:
    """Time single writes, a tick apart, for as long as the deletion of that many bytes takes."""
    times: list[float] = []
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        deletion = pool.submit(wait_until_freed, delete, size, seconds)
        while not times or not deletion.done():
            sent = time.monotonic()
            write()
            times.append(time.monotonic() - sent)
            time.sleep(TICK)
        deletion.result()
    return latencies(times, time.monotonic() - began) | {"ended": time.time()}
