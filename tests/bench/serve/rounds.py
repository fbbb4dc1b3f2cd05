# SPDX-License-Identifier: GPL-2.0-only
"""Starts and warms up the subjects of each row, and lets them take turns."""
import argparse
import contextlib
import dataclasses
import itertools
import time
from functools import partial

from bench_lib import say
from field import KEY_BYTES
from loads import Figures, touch_free_memory
from profiles import profile
from quiet import wait_until_idle, write_back
from results import FIGURES, Round, describe
from rows import VALUE_BYTES
from servers import Kafka, Server, host_disk_counters
from subjects import FLOOR, KAFKA, SYNCED, LocalKafka, Served, Subject
from timing import Run
from usage import WARM, processor_seconds
from workloads import WARM_UP, Row, start

# The runs of a row share this part of kbroker-serve's default disk. Their lead-ins add a fifth.
ROW_BYTES = 5 << 30
WARM_UP_SECONDS = 2


@dataclasses.dataclass
class Contender:
    """A subject that is ready to run. "written" is the number of bytes that its last run wrote."""
    name: str
    run: Run
    server: Server | None = None
    written: int = 0


class Bench:
    """One Kafka serves all rows, so that it stays warm. The stack stops it."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.options, self.stack = options, stack
        self.kafka: Kafka | None = None

    def warm_kafka(self) -> Kafka:
        if self.kafka:
            return self.kafka
        kafka = self.kafka = LocalKafka()
        self.stack.enter_context(kafka)
        kafka.start()
        with contextlib.ExitStack() as stack:
            subject = Subject(KAFKA, kafka, stack, 128 << 20, 1)
            runs = itertools.cycle(prepare(subject) for prepare in WARM_UP)
            end = time.monotonic() + self.options.warm_up
            while time.monotonic() < end:
                say(f"Kafka warms up: {describe(next(runs)(WARM_UP_SECONDS))}")
        return kafka

    def make(self, name: str, tls: bool = False) -> Server:
        if name in (KAFKA, SYNCED):
            return LocalKafka()
        return Served(self.options.commands[name], tls)

    def contender(self, row: Row, name: str, stack: contextlib.ExitStack) -> Contender:
        if name == FLOOR and row.floor:
            return Contender(name, row.floor(stack, self.options.shrink))
        if not row.prepare:
            return Contender(name, partial(start, partial(self.make, name)))
        if name in (KAFKA, SYNCED):
            server: Server = self.warm_kafka()
        else:
            server = self.make(name, row.tls)
            stack.enter_context(server)
            server.start()
        room = ROW_BYTES // (self.options.rounds + 1)
        run = row.prepare(Subject(name, server, stack, room, self.options.shrink))
        return Contender(name, run, server)

    def warm_up(self, row: Row, each: Contender, seconds: float) -> None:
        """A broker's first run does not count. Kafka repeats it until its compilers rest."""
        end = time.monotonic() + self.options.warm_up / 4
        while each.server and row.warms_up and time.monotonic() < end:
            found = each.run(min(seconds, WARM_UP_SECONDS))
            each.written = round(found["records_per_second"] * seconds * VALUE_BYTES)
            say(f"{row.name}, warm-up, {each.name}: {describe(found)}")
            if found.get("compiling", 0) < WARM:
                break
        write_back(each.server)

    def run_once(self, title: str, each: Contender, servers: set[Server],
                 seconds: float) -> Figures:
        def others() -> float:
            return sum(map(processor_seconds, servers - {each.server}))

        run = partial(each.run, seconds)
        if self.options.profile and isinstance(each.server, Served):
            run = partial(profile, each.server, title, "record", run)
        if each.server and each.written:
            touch_free_memory(min(each.written * 3 // 2, 1 << 30))
        wait_until_idle(servers, 3 * seconds)
        disks, used, began = host_disk_counters(), others(), time.monotonic()
        found = run()
        found["others"] = max(others() - used, 0) / (time.monotonic() - began)
        if self.options.after and isinstance(each.server, Served):
            print(each.server.shell(self.options.after), end="", flush=True)
        flushes = host_disk_counters().flushes - disks.flushes
        write_back(each.server)
        each.written = host_disk_counters().bytes - disks.bytes
        if records := found.get("produced"):
            found["bytes_per_byte"] = each.written / records / (KEY_BYTES + VALUE_BYTES)
            found["flushes_per_record"] = flushes / records
        say(f"{title}: {describe(found)}")
        return {key: float(f"{found[key]:.5g}") for key in FIGURES if found.get(key) is not None}

    def compare(self, row: Row, names: list[str]) -> list[Round]:
        """Each round begins with another subject."""
        seconds, rounds = self.options.seconds or row.seconds, []
        with contextlib.ExitStack() as stack:
            contenders = [self.contender(row, name, stack) for name in names]
            servers = {server for server in (self.kafka, *(each.server for each in contenders))
                       if server}
            for each in contenders:
                self.warm_up(row, each, seconds)
            for number in range(1, self.options.rounds + 1):
                rounds.append({each.name: self.run_once(f"{row.name}, round {number}, {each.name}",
                                                        each, servers, seconds)
                               for each in contenders})
                contenders.append(contenders.pop(0))
        return rounds
