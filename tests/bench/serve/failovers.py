# SPDX-License-Identifier: GPL-2.0-only
"""The pause that writers see when a node of a cluster ends."""
import contextlib
import itertools
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from clusters import NODES, Cluster, kill
from device_lib import batch
from listener_client import Connection
from subjects import Subject
from timed.clients import VALUE_BYTES
from timed.results import Figures
from timed.rounds import Run
from timed.servers import PATIENCE, Server
from timed.topics import delete_topic
from wire import NOT_READY, describe_topic

# A writer rests so long after each record, and after each failure.
REST = 0.002
# REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS and NOT_ENOUGH_REPLICAS_AFTER_APPEND
RETRIABLE = *NOT_READY, 7, 19, 20


class PartitionWriter:
    """It writes single records to a partition's leader, which it asks another node for."""

    def __init__(self, informant: Server, topic: str, partition: int) -> None:
        self.informant, self.topic, self.partition = informant, topic, partition
        self.batch, self.offset = batch([bytes(VALUE_BYTES)]), -1
        # When each acknowledged record was sent and acknowledged
        self.records: list[tuple[float, float]] = []

    def write_to(self, leader: str, done: threading.Event) -> None:
        host, port = leader.split(":")
        with contextlib.closing(Connection((host, int(port)), PATIENCE)) as link:
            while not done.is_set():
                sent = time.monotonic()
                error, offset, _ = link.produce(self.topic, self.partition, self.batch)
                if error in RETRIABLE:
                    return
                if error or offset <= self.offset:
                    raise SystemExit(f"the record after offset {self.offset} gets offset {offset} "
                                     f"and error {error}")
                self.offset = offset
                self.records.append((sent, time.monotonic()))
                time.sleep(REST)

    def write(self, done: threading.Event) -> None:
        while not done.is_set():
            with contextlib.suppress(OSError, EOFError):
                if leader := describe_topic(self.informant, self.topic).leaders.get(self.partition):
                    self.write_to(leader, done)
            time.sleep(REST)

    def has_written_since(self, moment: float) -> bool:
        return bool(self.records) and self.records[-1][0] > moment

    def longest_pause(self, since: float) -> float:
        return max(later - earlier for (_, earlier), (_, later) in itertools.pairwise(self.records)
                   if later > since)


def terminate(node: Server) -> None:
    node.processes[0].terminate()
    node.processes[0].wait(PATIENCE)
    kill(node)


def pause(cluster: Cluster, topic: str, number: int, end: Callable[[Server], None],
          seconds: float) -> float:
    """The writers work for that time before the node ends, and again after they have recovered."""
    def let_write() -> None:
        began = time.monotonic()
        while not all(each.has_written_since(began) for each in writers):
            for future in futures:
                if future.done():
                    future.result()
            if time.monotonic() > began + PATIENCE:
                raise SystemExit(f"{cluster.name} has acknowledged nothing for {PATIENCE} s")
            time.sleep(0.02)
        time.sleep(seconds)

    node, informant = cluster.nodes[number], cluster.nodes[number - 1]
    writers = [PartitionWriter(informant, topic, each) for each in range(NODES)]
    done = threading.Event()
    with ThreadPoolExecutor(NODES) as pool:
        futures = [pool.submit(each.write, done) for each in writers]
        try:
            let_write()
            if node.target() not in describe_topic(informant, topic).leaders.values():
                raise SystemExit(f"{node.target()} leads no partition of a new topic")
            ended = time.monotonic()
            end(node)
            let_write()
        finally:
            done.set()
    for future in futures:
        future.result()
    return max(each.longest_pause(ended) for each in writers)


def failover(end: Callable[[Server], None], subject: Subject) -> Run:
    """Each run ends the next node, so one of three runs meets the controller."""
    def run(seconds: float) -> Figures:
        assert isinstance(cluster, Cluster)
        number, topic = next(numbers), subject.create(NODES)
        cluster.wait_until_whole(topic)
        longest = pause(cluster, topic, number, end, seconds)
        cluster.start_nodes([number])
        cluster.wait_until_whole(topic)
        delete_topic(cluster, topic)
        return {"max_us": longest * 1e6, "seconds": seconds}

    cluster, numbers = subject.server, itertools.cycle(range(NODES))
    return run
