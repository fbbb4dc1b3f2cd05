#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""Clients have taken all connections of a leader, and all its memory for requests. The other brokers still
replicate, and forward what their devices write.
"""
import json
import socket
import struct
import subprocess

from cluster_nodes import PORT, leader_of, run, whole
from tap import equal, say
from waits import comes_true


def connect(node):
    return socket.create_connection((node.address, PORT), 60)


def is_refused(node):
    try:
        with connect(node) as client:
            client.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
            return not client.recv(1)
    except ConnectionError:
        return True


def produces(node, size):
    return subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "produce", "t"),
                          input=b"x" * size + b"\n", check=False).returncode == 0


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3", "--config", "min.insync.replicas=3",
                 "--config", "delivery.timeout.ms=8000")
    say(whole(nodes, "t"), "three replicas")
    leader = next(node for node in nodes if node.id == leader_of(nodes, "t", 0))
    other = next(node for node in nodes if node is not leader)
    say(comes_true(lambda: produces(other, 1)), "another broker forwards a record")

    def connections():
        return json.loads(leader.run("connection", "list", "--json"))

    def holds():
        return any(one["buffered_bytes"] > 1 << 20 for one in connections())

    leader.run("broker", "alter", "--config", "queued.max.request.bytes=1048576")
    with connect(leader) as slow:
        slow.sendall(struct.pack(">i", 2 << 20) + bytes(1 << 20))
        say(comes_true(holds), "a client holds all memory for requests")
        say(produces(other, 500000), "a large record is forwarded nevertheless")

    leader.run("broker", "alter", "--config", "max.connections=0")
    say(is_refused(leader), "a client gets no connection")
    before = {one["connection"] for one in connections()}
    for number in before:
        subprocess.run(("kbroker", "--netns", leader.net, "connection", "close", str(number)), check=False)
    say(comes_true(lambda: produces(other, 1)), "the other brokers connect again, and all replicas get a record")
    equal("on new connections", before & {one["connection"] for one in connections()}, set())


if __name__ == "__main__":
    run(main)
