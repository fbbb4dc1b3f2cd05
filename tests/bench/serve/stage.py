# SPDX-License-Identifier: GPL-2.0-only
"""Starts the brokers that each row needs, and prepares its subjects for the rounds."""
import argparse
import contextlib
import itertools
import os
import shlex
import time
from functools import partial

from bench_lib import say
from clusters import Cluster, FloorCluster, KafkaCluster, ServedCluster
from links import apart
from subjects import ASYNC, FLOOR, KAFKA, SHARED, SYNCED, LocalKafka, Served, Subject
from timed.results import Figures, Round, describe
from timed.rounds import WARM_UP_SECONDS, Contender, Rounds, Run
from timed.servers import Server, kernels_of
from workloads import CLUSTER_WARM_UP, WARM_UP, Row, grow_journal, start

# The runs of a row share this part of kbroker-serve's default disk. Their lead-ins add a fifth.
# A cluster gets half of it, because the host stores it three times.
ROW_BYTES = 5 << 30


def count_segments(cluster: Cluster, run: Run, seconds: float) -> Figures:
    before, found = cluster.segments(), run(seconds)
    return found | {"segments_per_record": (cluster.segments() - before) / found["produced"]}


class Bench:
    """Kafka and the clusters serve many rows, so that they stay warm. The stack stops them."""

    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.options, self.stack = options, stack.enter_context(contextlib.ExitStack())
        self.standing: dict[str, Server] = {}
        self.grown: set[Server] = set()
        os.mkdir(SHARED)

    def subject(self, name: str, server: Server, stack: contextlib.ExitStack) -> Subject:
        room = ROW_BYTES // (self.options.rounds + 1) // min(server.replicas, 2)
        return Subject(name, server, stack, room, self.options.shrink, self.options.warm_up / 4)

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
        command = [*self.options.commands[name], *row.options]
        return (ServedCluster if row.is_cluster else Served)(command, row.tls)

    def server(self, row: Row, name: str, stack: contextlib.ExitStack) -> Server:
        """Subjects that differ only in a topic's config share a server that stands."""
        key = KAFKA if name in (KAFKA, SYNCED) else shlex.join(
            [*self.options.commands.get(name, [name]), *row.options])
        stands = key == KAFKA or row.shares_broker or (row.is_cluster and not row.tls)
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
        if (row.grows_journal and self.options.warm_up and kernels_of(server) and
                not name.endswith(ASYNC) and server not in self.grown):
            with contextlib.ExitStack() as growing:
                grow_journal(self.subject(name, server, growing))
            self.grown.add(server)
        run = row.prepare(self.subject(name, server, stack))
        if isinstance(server, Cluster) and row.unit == "record":
            run = partial(count_segments, server, run)
        return Contender(name, run, server, row.unit)

    def compare(self, row: Row, names: list[str]) -> list[Round]:
        self.stop_unfit(row)
        with contextlib.ExitStack() as stack:
            contenders = [self.contender(row, name, stack) for name in names]
            servers = {each.server for each in contenders if each.server}
            for server in servers:
                if row.is_apart and isinstance(server, Cluster):
                    stack.enter_context(apart(server.hosts))
            servers |= set(self.standing.values())
            rounds = Rounds(row.name, servers, self.options.seconds or row.seconds, self.options)
            for each in contenders:
                rounds.warm_up(each, self.options.warm_up / 4 if row.warms_up else 0)
            found = rounds.take_turns(contenders, self.options.rounds)
        return found
