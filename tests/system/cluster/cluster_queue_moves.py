#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Planned changes of leaders wait for running jobs and writes: J21 and J21a of the ABI text."""
import collections
import errno
import os
import subprocess
import time

from cluster_nodes import Node, leader_of, run, whole
from device_lib import Thread
from queue_lib import ACCEPT, EXPLICIT, NO_PAUSE, Worker, brief, outcome, put
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = ("offsets.topic.num.partitions=1",)


def dev(node):
    return f"/dev/{node.name}"


def cluster(node, *words):
    return node.run("cluster", *words, "--daemon-dir", node.daemon_dir)


def set_timeout(nodes, ms):
    for node in nodes:
        node.run("broker", "alter", "--config", f"group.share.drain.timeout.ms={ms}")


class Load:
    """A writer and two workers at each node, which keep jobs of topic "t" running"""

    def __init__(self, nodes):
        self.written, self.failed, self.runs = [], [], collections.Counter()
        self.writing = self.working = True
        self.writers = [Thread(self.write, node) for node in nodes]
        self.workers = [Thread(self.work, node) for node in nodes * 2]

    def write(self, node):
        with open(f"{dev(node)}/t/all", "wb", buffering=0) as device:
            while self.writing:
                value = os.urandom(8).hex().encode()
                if len(self.written) - len(self.runs) > 30:
                    time.sleep(0.1)
                elif error := outcome(device.write, value + b"\n"):
                    self.failed.append(error)
                    time.sleep(0.1)
                else:
                    self.written.append(value)

    def work(self, node):
        while self.working:
            try:
                with Worker("t", "g", 1, EXPLICIT, dev=dev(node)) as worker:
                    while self.working:
                        self.runs[worker.jobs(seconds=2)[0].value] += 1
                        time.sleep(0.7)
                        worker.ack(ACCEPT)
            except OSError as error:
                if error.errno != errno.ETIMEDOUT:
                    time.sleep(0.2)

    def check(self, step):
        wanted = len(self.runs) + 12
        went_on = comes_true(lambda: len(self.runs) >= wanted)
        twice = [value for value, count in list(self.runs.items()) if count > 1]
        equal(f"{step}: no job runs twice, and no write fails", (went_on, twice, self.failed),
              (True, [], []))

    def end(self):
        self.writing = False
        for thread in self.writers:
            thread.result()
        say(comes_true(lambda: set(self.written) <= set(self.runs)), "all jobs have run")
        self.working = False
        for thread in self.workers:
            thread.result()


def in_sync(nodes):
    for name, partition in ("t", 0), ("t", 1), ("t", 2), ("__consumer_offsets", 0):
        whole(nodes, name, partition)


def leaders(nodes):
    return {leader_of(nodes, "t", partition) for partition in range(3)}


def under_load(nodes):
    one, two, three = nodes
    one.run("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
    load = Load(nodes)
    load.check("the start")
    for switch, wanted in ("on", {2, 3}), ("off", {1, 2, 3}):
        cluster(one, "maintenance", switch)
        say(comes_true(lambda ids=wanted: leaders(nodes) == ids), f"the leaders are {wanted}")
        load.check(f"maintenance {switch}")
    for node in nodes:
        node.stop_broker()
        node.start_broker()
        in_sync(nodes)
        load.check(f"the restart of node {node.id}")
    cluster(one, "elect")
    say(comes_true(lambda: len(leaders(nodes)) == 3), "the preferred leaders are back")
    load.check("an election")
    for replicas in (two,), (three, one):
        cluster(one, "reassign", "t/0", "--replicas", ",".join(str(node.id) for node in replicas))
        say(comes_true(lambda to=replicas[0]: leader_of(nodes, "t", 0) == to.id), "it has moved")
        load.check(f"a reassignment to {len(replicas)} brokers")
    one.run("topic", "alter", "t", "--replication-factor", "2", "--daemon-dir", one.daemon_dir)
    cluster(one, "rebalance")
    load.check("a rebalance")
    load.end()


def busy_writer(nodes):
    one, two, three = nodes
    one.run("topic", "create", "w", "--replication-factor", "3")
    failed, rounds = [], [(1, 2, 3), (2, 1, 3)] * 2

    def write(node):
        with open(f"{dev(node)}/w/0", "wb", buffering=0) as device:
            while rounds:
                failed.append(outcome(device.write, b"record\n"))
    # With this delay, a write is under way at every moment.
    link = ("dev", f"kbv{three.id}", "root")
    subprocess.run(("tc", "qdisc", "add", *link, "netem", "delay", "20ms"), check=True)
    writers = [Thread(write, node) for node in (one, two)]
    wait_for(lambda: len(failed) > 50)
    while rounds:
        cluster(one, "reassign", "w/0", "--replicas", ",".join(map(str, rounds[-1])))
        cluster(one, "elect", "w/0")
        whole(nodes, "w")
        rounds.pop()
    equal("the writes at a leader outlast its move, also without queues",
          ([writer.result() for writer in writers], set(failed)), ([None, None], {0}))
    subprocess.run(("tc", "qdisc", "del", *link), check=True)


def held_long(nodes):
    one, two, three = nodes
    one.run("group", "alter", "h", "--config", NO_PAUSE, "--config", "share.delivery.count.limit=2")
    one.run("topic", "create", "h", "--replication-factor", "3")
    cluster(one, "reassign", "h/0", "--replicas", "1,2,3")
    cluster(one, "elect", "h/0")
    put("h", b"good", b"suspect", b"next", dev=dev(one))
    worker = Worker("h", "h", 8, EXPLICIT, dev=dev(three))
    worker.take(64)
    Worker("h", "h", dev=dev(one)).take()
    equal("J11a a job runs alone at another node, too",
          (worker.idle(), outcome(worker.ack, ACCEPT), brief(worker.take()), worker.idle()),
          (True, 0, (b"suspect", 2), True))
    cluster(one, "reassign", "h/0", "--replicas", "2,1,3")
    election = Thread(cluster, one, "elect", "h/0")
    election.join(65)
    put("t", b"other", dev=dev(one))
    equal("a command waits for more than a minute, while other partitions go on",
          (election.is_alive(), Worker("t", "g", dev=dev(two)).take().value,
           outcome(worker.ack, ACCEPT), isinstance(election.result(), str), worker.take().value),
          (True, b"other", 0, True, b"next"))
    set_timeout(nodes, 500)
    cluster(one, "reassign", "h/0", "--replicas", "1,2,3")
    cluster(one, "elect", "h/0")
    equal("but only for group.share.drain.timeout.ms", brief(worker.take()), (b"next", 1))
    set_timeout(nodes, 3600000)
    cluster(two, "reassign", "h/0", "--replicas", "3,2,1")
    election = Thread(cluster, two, "elect", "h/0")
    election.join(1)
    one.stop_broker("--now")
    say(isinstance(election.result(), str), "and not for a leader that fails")
    worker.close()
    one.start_broker()
    wait_for(lambda: whole(nodes, "h"))


def main(nodes):
    set_timeout(nodes, 3600000)
    for part in busy_writer, under_load, held_long:
        began = time.monotonic()
        part(nodes)
        print(f"# {part.__name__}: {time.monotonic() - began:.1f} s", flush=True)


if __name__ == "__main__":
    run(main)
