# SPDX-License-Identifier: GPL-2.0-only
"""Starts and warms up the subjects of each row, and lets them take turns."""
import argparse
import contextlib
import dataclasses
import itertools
import shlex
import time
from collections.abc import Callable
from functools import partial

from bench_lib import say
from clusters import Cluster, FloorCluster, KafkaCluster, ServedCluster
from field import KEY_BYTES
from links import apart
from loads import Figures, touch_free_memory
from profiles import profile
from quiet import wait_until_idle, write_back
from results import FIGURES, Round, describe
from rows import VALUE_BYTES
from servers import Server, host_disk_counters
from subjects import ASYNC, FLOOR, KAFKA, SYNCED, LocalKafka, Served, Subject, served_in
from timing import Run
from usage import WARM, processor_seconds
from workloads import CLUSTER_WARM_UP, WARM_UP, Row, grow_journal, start

# The runs of a row share this part of kbroker-serve's default disk. Their lead-ins add a fifth.
# A cluster gets half of it, because the host stores it three times.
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
    """Kafka and the clusters serve many rows, so that they stay warm. The stack stops them."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.options, self.stack = options, stack.enter_context(contextlib.ExitStack())
        self.standing: dict[str, Server] = {}
        self.grown: set[Server] = set()

    def subject(self, name: str, server: Server, stack: contextlib.ExitStack) -> Subject:
        room = ROW_BYTES // (self.options.rounds + 1) // min(server.replicas, 2)
        return Subject(name, server, stack, room, self.options.shrink)

    def warm_up_kafka(self, kafka: Server) -> None:
        loads = CLUSTER_WARM_UP if isinstance(kafka, Cluster) else WARM_UP
        with contextlib.ExitStack() as stack:
            subject = Subject(KAFKA, kafka, stack, 128 << 20, 1)
            runs = itertools.cycle(prepare(subject) for prepare in loads)
            end = time.monotonic() + self.options.warm_up
            while time.monotonic() < end:
                say(f"Kafka warms up: {describe(next(runs)(WARM_UP_SECONDS))}")

    def make(self, row: Row, name: str) -> Server:
        if name in (KAFKA, SYNCED):
            return KafkaCluster() if row.is_cluster else LocalKafka()
        if name == FLOOR:
            return FloorCluster()
        return (ServedCluster if row.is_cluster else Served)(self.options.commands[name], row.tls)

    def server(self, row: Row, name: str, stack: contextlib.ExitStack) -> Server:
        """Subjects that differ only in a topic's config share a server that stands."""
        key = KAFKA if name == SYNCED else shlex.join(self.options.commands.get(name, [name]))
        stands = key == KAFKA or (row.is_cluster and not row.tls)
        if stands and key in self.standing:
            return self.standing[key]
        with contextlib.ExitStack() as starting:
            server = self.make(row, name)
            starting.enter_context(server)
            server.start()
            if server.is_java:
                self.warm_up_kafka(server)
            (self.stack if stands else stack).push(starting.pop_all())
        if stands:
            self.standing[key] = server
        return server

    def stop_unfit(self, row: Row) -> None:
        """Start anew between clusters and single brokers, and after a row has lost a node."""
        if any(isinstance(each, Cluster) != row.is_cluster or
               (isinstance(each, Cluster) and not each.is_running())
               for each in self.standing.values()):
            self.standing.clear()
            self.stack.close()

    def contender(self, row: Row, name: str, stack: contextlib.ExitStack) -> Contender:
        if name == FLOOR and row.floor:
            return Contender(name, row.floor(stack, self.options.shrink))
        if not row.prepare:
            return Contender(name, partial(start, partial(self.make, row, name)))
        server = self.server(row, name, stack)
        if (row.grows_journal and self.options.warm_up and served_in(server) and
                not name.endswith(ASYNC) and server not in self.grown):
            with contextlib.ExitStack() as growing:
                grow_journal(self.subject(name, server, growing))
            self.grown.add(server)
        return Contender(name, row.prepare(self.subject(name, server, stack)), server)

    def warm_up(self, row: Row, each: Contender, seconds: float) -> None:
        """A broker's first run does not count. Kafka repeats it until its compilers rest."""
        end = time.monotonic() + self.options.warm_up / 4
        while each.server and row.warms_up and time.monotonic() < end:
            found = each.run(min(seconds, WARM_UP_SECONDS))
            each.written = round(found["records_per_second"] * seconds * VALUE_BYTES *
                                 each.server.replicas)
            say(f"{row.name}, warm-up, {each.name}: {describe(found)}")
            if found.get("compiling", 0) < WARM:
                break
        write_back(each.server)

    def run_once(self, row: Row, title: str, each: Contender, servers: set[Server],
                 seconds: float) -> Figures:
        def others() -> float:
            return sum(map(processor_seconds, servers - {each.server}))

        def run_and_count() -> Figures:
            if not (isinstance(each.server, Cluster) and row.unit == "record"):
                return each.run(seconds)
            before, found = each.server.segments(), each.run(seconds)
            found["segments_per_record"] = (each.server.segments() - before) / found["produced"]
            return found

        run: Callable[[], Figures] = run_and_count
        if self.options.profile and row.unit and each.server and served_in(each.server):
            run = partial(profile, each.server, title, row.unit, run)
        wait_until_idle(servers, 3 * seconds)
        if each.server and each.written:
            touch_free_memory(min(each.written * 3 // 2, each.server.replicas << 30))
        disks, used, began = host_disk_counters(), others(), time.monotonic()
        found = run()
        found["others"] = max(others() - used, 0) / (time.monotonic() - began)
        for launcher in served_in(each.server) if self.options.after else []:
            print(launcher.shell(self.options.after), end="", flush=True)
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
        self.stop_unfit(row)
        with contextlib.ExitStack() as stack:
            contenders = [self.contender(row, name, stack) for name in names]
            servers = {each.server for each in contenders if each.server}
            for server in servers:
                if row.is_apart and isinstance(server, Cluster):
                    stack.enter_context(apart(server.hosts))
            servers |= set(self.standing.values())
            for each in contenders:
                self.warm_up(row, each, seconds)
            for number in range(1, self.options.rounds + 1):
                rounds.append({each.name: self.run_once(
                    row, f"{row.name}, round {number}, {each.name}", each, servers, seconds)
                    for each in contenders})
                contenders.append(contenders.pop(0))
        return rounds
