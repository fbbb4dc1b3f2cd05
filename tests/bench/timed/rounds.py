# SPDX-License-Identifier: GPL-2.0-only
"""Lets the contenders of a row take turns, and saves the results after each row."""
import argparse
import contextlib
import dataclasses
import fcntl
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from functools import partial

from bench_lib import OUT, say
from timed.clients import KEY_BYTES, VALUE_BYTES
from timed.profiles import profile
from timed.results import FIGURES, Figures, Results, Round, describe
from timed.servers import BENCHMARK, DATA, Server, host_disk_counters, kernels_of, prepare_files
from timed.usage import (WARM, compiler_seconds, processor_seconds, touch_free_memory,
                         wait_until_idle, write_back)

# A run takes its length in seconds.
Run = Callable[[float], Figures]
WARM_UP_SECONDS = 2
IDLE_WAIT_SECONDS = 15


@dataclasses.dataclass
class Contender:
    """A subject that is ready to run. "written" is the number of bytes that its last run wrote.

    A profile shows the time for each "unit", if there is one. A run that returns "produced", its
    number of keyed records, also gets the disk's bytes and flushes for them. It returns
    "value_bytes" if its values do not have the usual size.
    """
    name: str
    run: Run
    server: Server | None = None
    unit: str = "record"
    written: int = 0


@dataclasses.dataclass
class Rounds:
    """The runs of one row. The servers are all that are running, also for other rows.

    Of the options, it uses "profile" and "after".
    """
    row: str
    servers: set[Server]
    seconds: float
    options: argparse.Namespace

    def warm_up(self, each: Contender, limit: float) -> None:
        """A broker's first run does not count. Kafka repeats it until its compilers rest."""
        end = time.monotonic() + limit
        while each.server and (began := time.monotonic()) < end:
            before = compiler_seconds(each.server)
            found = each.run(min(self.seconds, WARM_UP_SECONDS))
            share = (compiler_seconds(each.server) - before) / (time.monotonic() - began)
            each.written = round(found["records_per_second"] * self.seconds *
                                 found.get("value_bytes", VALUE_BYTES) * each.server.replicas)
            say(f"{self.row}, warm-up, {each.name}: {describe(found)}")
            if found.get("compiling", share) < WARM:
                break
        write_back(each.server)

    def run_once(self, title: str, each: Contender) -> Figures:
        def others() -> float:
            return sum(map(processor_seconds, self.servers - {each.server}))

        run: Callable[[], Figures] = partial(each.run, self.seconds)
        if self.options.profile and each.unit and each.server and kernels_of(each.server):
            run = partial(profile, each.server, title, each.unit, run)
        wait_until_idle(self.servers, min(3 * self.seconds, IDLE_WAIT_SECONDS))
        if each.server and each.written:
            touch_free_memory(min(each.written * 3 // 2, each.server.replicas << 30))
        counters = each.server.disk_counters if each.server else host_disk_counters
        disks, used, began = counters(), others(), time.monotonic()
        found = run()
        found["others"] = max(others() - used, 0) / (time.monotonic() - began)
        for kernel in kernels_of(each.server) if self.options.after else []:
            print(kernel.shell(self.options.after), end="", flush=True)
        flushes = counters().flushes - disks.flushes
        write_back(each.server)
        each.written = counters().bytes - disks.bytes
        if records := found.get("produced"):
            size = KEY_BYTES + found.get("value_bytes", VALUE_BYTES)
            found["bytes_per_byte"] = each.written / records / size
            found["flushes_per_record"] = flushes / records
        say(f"{title}: {describe(found)}")
        return {key: float(f"{found[key]:.5g}") for key in FIGURES if found.get(key) is not None}

    def take_turns(self, contenders: list[Contender], count: int) -> list[Round]:
        """Each round begins with another contender."""
        rounds = []
        for number in range(1, count + 1):
            rounds.append({
                each.name: self.run_once(f"{self.row}, round {number}, {each.name}", each)
                for each in contenders})
            contenders = contenders[1:] + contenders[:1]
        return rounds


@contextlib.contextmanager
def workspace() -> Iterator[contextlib.ExitStack]:
    """Lock and prepare the benchmark's folders. SIGTERM and SIGHUP then act like Ctrl-C."""
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    with contextlib.ExitStack() as stack:
        lock = stack.enter_context(open(f"{OUT}/{BENCHMARK}.lock", "wb"))
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise SystemExit("another run of this benchmark has not ended") from None
        stack.callback(shutil.rmtree, DATA, ignore_errors=True)
        prepare_files()
        yield stack


def is_interrupt(failure: BaseException | None) -> bool:
    """Ctrl-C stops the brokers too, so the clean-up after it can fail."""
    return failure is not None and (isinstance(failure, KeyboardInterrupt) or
                                    is_interrupt(failure.__context__))


def measure_rows(rows: Mapping[str, Callable[[], list[Round]]], results: Results,
                 path: str) -> list[str]:
    """Return the failures. A row that fails is left out, and the others go on."""
    failures = []
    for name, compare in rows.items():
        began = time.monotonic()
        try:
            results.rows[name] = compare()
        except (SystemExit, OSError, EOFError, subprocess.SubprocessError) as failure:
            if is_interrupt(failure):
                raise KeyboardInterrupt from None
            failures.append(f"{name} has failed: {str(failure) or 'a connection ended'}")
            say(failures[-1])
        results.save(path)
        say(f"{name} took {time.monotonic() - began:.0f} s")
    return failures
