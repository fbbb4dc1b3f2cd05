#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Device writers survive when the disk of their node, the leader, freezes, hangs or fails. A .pipe
reports the full disk of another leader.
"""
import errno
import subprocess
import threading
import time

from cluster_nodes import leader_of, metadata, run, whole
from convergence import check_convergence
from device_lib import Thread, fails, lines_of
from round_lib import Command
from sickness import Patient
from tap import equal, say
from waits import wait_for


def create(nodes, name, replicas, *options):
    """Return the nodes, beginning with the leader of the new topic."""
    nodes[0].run("topic", "create", name, "--partitions", "1", "--replication-factor",
                 str(replicas), *options)
    wait_for(lambda: leader_of(nodes, name, 0))
    leader = leader_of(nodes, name, 0)
    return sorted(nodes, key=lambda node: node.id != leader)


def full(nodes):
    def echo():
        return subprocess.run(("bash", "-c", f"echo {'x' * 9000} >{path}.pipe"), text=True,
                              capture_output=True, check=False)

    leader, other, _ = create(nodes, "full", 1, "--config", "delivery.timeout.ms=3000")
    path = f"/dev/{other.name}/full/0"
    equal("echo writes to another leader", echo().returncode, 0)
    leader.fill_disk()
    done = echo()
    say(done.returncode and "No space" in done.stderr, "D1a: it reports a full disk", repr(done))
    with open(path, "wb", buffering=0) as device:
        line = b"y" * 9000 + b"\n"
        fails("C4: so does a plain write, at its timeout", errno.ENOSPC, device.write, line)
        waiting = Thread(device.write, line)
        waiting.sleeps()
        equal("D1a: echo does not wait behind such a write", echo().returncode, 1)
        leader.free_disk()
        equal("that write continues once there is room", waiting.result(), len(line))
    equal("and so does echo", echo().returncode, 0)
    stored = lines_of(f"/dev/{leader.name}/full/0").split()
    equal("no refused line is stored", [line[:1] for line in stored], [b"x", b"y", b"x"])


def sickness(nodes, how):
    def send(name, write):
        while not end.wait(0.25):
            sent[name].append(f"{name}:{len(sent[name])}")
            write(sent[name][-1])

    def device(name):
        with open(f"/dev/{sick.name}/{how}/{name}", "wb", buffering=0) as file:
            send(name, lambda line: file.write(f"{line}\n".encode()))

    def command():
        produce = Command(how, before=("--netns", sick.net, "--broker", sick.name))
        send("produce", lambda line: produce.send([line]))
        return produce.said if produce.end()[0] else None

    sick, *others = create(nodes, how, 3)
    whole(nodes, how)
    end, sent = threading.Event(), {"0": [], "0.pipe": [], "produce": []}
    writers = [Thread(device, "0"), Thread(device, "0.pipe"), Thread(command)]
    wait_for(lambda: len(sent["0"]) > 2)
    getattr(sick.drive, how)()
    wait_for(lambda: leader_of(others, how, 0) not in (None, sick.id))
    time.sleep(2)   # the rest of the snapshot
    sick.drive.resume()
    end.set()
    equal(f"{how}: no writer fails", [writer.result() for writer in writers], [None] * 3)
    stored = lines_of(f"/dev/{nodes[leader_of(others, how, 0) - 1].name}/{how}/0").decode().split()
    equal(f"{how}: each record is stored once, in its order",
          {name: [line for line in stored if line.startswith(f"{name}:")] for name in sent}, sent)


def last_replica(nodes):
    """One disk has failed already, so some partitions with two replicas have only one in sync."""
    def alone():
        return [(node, index) for node in nodes if not node.drive.failed
                for (_, index), state in metadata(node, ["pairs"]).items()
                if list(state[1]) == [node.id]]

    wait_for(alone)
    node, index = alone()[0]
    with open(f"/dev/{node.name}/pairs/{index}", "wb", buffering=0) as device:
        for _ in range(20):
            device.write(b"stored\n")
        node.drive.fail()
        fails("C8: the only in-sync replica reports its disk", errno.EIO, device.write, b"lost\n")


def main(nodes):
    full(nodes)
    for how in "freeze", "hang":
        sickness(nodes, how)
        whole(nodes, how)
    nodes[0].run("topic", "create", "pairs", "--partitions", "3", "--replication-factor", "2",
                 "--config", "min.insync.replicas=1")
    sickness(nodes, "fail")
    wait_for(lambda: all(len(metadata(node, ["hang"])["hang", 0][1]) == 2
                         for node in nodes if not node.drive.failed))
    check_convergence()
    last_replica(nodes)


run(main, kind=Patient, disk=64, failover=True,
    diverges="without a quorum, the second failed disk stays in sync")
