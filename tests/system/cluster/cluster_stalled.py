#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 900
"""Writers go on beside a node whose disk or link stalls, and no record is lost or doubled.

Each topic has a partition that the sick node leads, and two that it follows. The daemon of node 1
has its directory and its output on the disk of the logs; the others have only their promise log.
"""
import json
import os
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_nodes import PORT, Node, metadata, readback, run, whole
from cluster_tls_lib import cluster_command
from device_lib import batch
from listener_client import Connection
from sickness import Patient, drop_large_packets, mend_link
from tap import equal, say, skip_all
from waits import comes_true, wait_for

LARGE = "x" * 9000


class Member(Patient):
    @property
    def one_disk(self):
        return self.id == 1

    def configure(self, join=None, **more):
        super().configure(join, **more, **{"broker.dir": self.dir})


class Writer(threading.Thread):
    """Writes numbered lines to a device, and notes when the last slow write has ended."""

    def __init__(self, node, topic, partition):
        super().__init__(daemon=True)
        self.fd = os.open(f"/dev/{node.name}/{topic}/{partition}", os.O_WRONLY)
        self.count, self.quick, self.held_until, self.ended = 0, 0, 0, threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(0.3):
            began = time.monotonic()
            os.write(self.fd, f"{self.count} {LARGE}\n".encode())
            self.count += 1
            self.quick += 1
            if time.monotonic() - began > 0.2:
                self.quick, self.held_until = 0, time.monotonic()
        os.close(self.fd)


def kcat(node, topic, partition, word):
    """Write a record with only this node's address. Return when it was acknowledged, or None."""
    done = subprocess.run(("kcat", "-Pq", "-E", "-b", f"{node.address}:{PORT}", "-t", topic,
                           "-p", str(partition), "-X", "enable.idempotence=true",
                           "-X", "message.timeout.ms=45000"),
                          input=f"{word} {LARGE}\n".encode(), check=False)
    return None if done.returncode else time.monotonic()


def shown(node, key):
    return json.loads(node.run("cluster", "show", "--json"))[key]


def findings(node):
    health = json.loads(cluster_command(node, "status", "--json")[1])["health"]
    return {(found["kind"], found.get("node")) for found in health["problems"] + health["warnings"]}


def within(what, began, ended, seconds):
    say(ended and ended - began <= seconds, f"{what} within {seconds} s")
    if ended:
        print(f"# after {ended - began:.1f} s", flush=True)


def prepare(nodes, topic, sick, controller):
    """Return the partition that the sick node leads."""
    wait_for(lambda: "was_sick" not in dict(findings(controller)), 200, 2)
    wait_for(lambda: not cluster_command(controller, "handover", "--to", str(controller.id))[0])
    controller.run("topic", "create", topic, "--partitions", "3", "--replication-factor", "3")
    for partition in range(3):
        whole(nodes, topic, partition)
    return next(key[1] for key, (leader, _) in metadata(sick, [topic]).items() if leader == sick.id)


def check_records(node, topic, led, writers):
    for partition, writer in enumerate(writers):
        words = [value.split()[0] for _, value in readback(node, topic, partition)]
        equal(f"{topic}: node {node.id} has each record of partition {partition} once",
              sorted(words, key=str.isalpha),
              [*map(str, range(writer.count)), *(("early", "late") if partition == led else ())])


def stall(nodes, topic, sick, controller, harm, seconds, kind=None):
    well = nodes[sick.id % 3]
    led = prepare(nodes, topic, sick, controller)
    writers = [Writer(well, topic, partition) for partition in range(3)]
    wait_for(lambda: all(writer.count for writer in writers))
    harm()
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        early = pool.submit(kcat, sick, topic, led, "early")
        # A failed disk can be given up so soon that no write is slow.
        wait_for(lambda: all(sick.id not in isr for _, isr in metadata(well, [topic]).values()))
        for writer in writers:
            writer.quick = 0
        wait_for(lambda: all(writer.quick > 5 for writer in writers))
    for writer in writers:
        writer.held_until = max(writer.held_until, began)
    within(f"{topic}: a device writer has a new leader", began, writers[led].held_until, seconds)
    within(f"{topic}: the other leaders go on", began,
           max(writer.held_until for writer in writers if writer is not writers[led]), seconds)
    within(f"{topic}: a client of the sick node goes on", began, early.result(), seconds + 2)
    within(f"{topic}: a new one finds the leader", time.monotonic(),
           kcat(sick, topic, led, "late"), 5)
    equal(f"{topic}: the healthy nodes are in sync",
          [set(isr) for _, isr in metadata(well, [topic]).values()], [{1, 2, 3} - {sick.id}] * 3)
    say(shown(well, "controller") not in (-1, sick.id), f"{topic}: a healthy node controls")
    for writer in writers:
        writer.ended.set()
        writer.join()
    if kind:
        say((kind, sick.id) in findings(sick), f"{topic}: the sick node's status says {kind}")
        say(topic in sick.run("top", "--batch"), f"{topic}: its top works")
    sick.drive.resume()
    mend_link(sick)
    if sick.drive.failed:
        check_records(well, topic, led, writers)
        return
    say(comes_true(lambda: shown(sick, "withdrawn") == "no" and
                   all(len(isr) == 3 for _, isr in metadata(well, [topic]).values()), 200),
        f"{topic}: the node returns")
    check_records(sick, topic, led, writers)
    # A restart ends the wait until the node may lead again.
    sick.stop_broker()
    sick.start_broker()
    whole(nodes, topic)


def snapshot(nodes):
    one, two, _ = nodes
    prepare(nodes, "snapshot", one, one)
    before = metadata(two, ["snapshot"])
    one.drive.freeze()
    # The status makes each daemon store an entry.
    threading.Timer(3, one.drive.resume).start()
    findings(two)
    equal("a short freeze of the controller moves nothing",
          (shown(two, "controller"), metadata(two, ["snapshot"])), (1, before))


def immutable(node):
    led = next(key[1] for key, (leader, _) in metadata(node, ["snapshot"]).items()
               if leader == node.id)
    path, conn = f"{node.dir}/snapshot-{led}", Connection((node.address, PORT))
    conn.produce("snapshot", led, batch((b"before",)))
    subprocess.run(("chattr", "-R", "+i", path), check=True)
    equal("a file that refuses writes is a storage error, which clients retry",
          conn.produce("snapshot", led, batch((b"refused",)))[0], 56)
    subprocess.run(("chattr", "-R", "-i", path), check=True)
    conn.close()


def main(nodes):
    one, two, three = nodes
    snapshot(nodes)
    immutable(two)
    stall(nodes, "frozen-controller", one, one, one.drive.freeze, 10, "disk_failed")
    stall(nodes, "frozen", two, three, two.drive.freeze, 10, "disk_failed")
    stall(nodes, "hung-controller", three, three, three.drive.hang, 10, "disk_failed")
    stall(nodes, "slow-controller", one, one, one.drive.slow, 30, "disk_slow")
    # The leader wants to drop its followers long before the probes are due.
    two.run("broker", "alter", "--config", "replica.lag.time.max.ms=2000")
    stall(nodes, "mtu-controller", two, two, lambda: drop_large_packets(two), 30)
    stall(nodes, "mtu", three, one, lambda: drop_large_packets(three), 30)
    stall(nodes, "failed-controller", one, one, one.drive.fail, 10)
    one.kill_daemon()
    one.stop_broker("--now")
    one.drive.repair()


if not shutil.which("kcat"):
    skip_all("kcat is not installed")
Node.configs = ("min.insync.replicas=1",)
run(main, kind=Member, disk=160, failover=True)
