#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""Encrypted connections between brokers whose daemons are gone: they go on for a minute, and do not keep a
network namespace for longer. What a daemon may hand to the kernel instead."""
import errno
import socket
import subprocess
import time

import nlclient
from cluster_lib import u64
from cluster_nodes import Node, Producer, check_readback, leader_of, run, whole
from cluster_tls_lib import all_encrypted, inside, sockets
from network import ip
from nlclient import K, be, u32
from tap import equal, say
from waits import comes_true

SOL_NETLINK, NETLINK_NO_ENOBUFS = 270, 5


def answer(client, wish, sock=None):
    try:
        client.ask(K["KBROKER_CMD_LINK_SET"], u64(K["KBROKER_A_LINK_ID"], wish) + (u32(K["KBROKER_A_LINK_FD"], sock.fileno()) if sock else b""))
    except nlclient.Refused as error:
        return error.errno
    return 0


def wrong_daemon(follower, leader):
    """The test takes the place of the follower's daemon."""
    links, client = inside(follower, lambda: nlclient.Client("links")), inside(follower, nlclient.Client)
    links.sock.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)

    def wishes():
        while True:
            for _, fields in links.events(0.1):
                yield be(fields[K["KBROKER_A_LINK_ID"]]), be(fields[K["KBROKER_A_LINK_PEER"]])
    asked = wishes()
    wish, peer = next(asked)
    equal("a follower asks for a connection to its leader", peer, leader.id)
    with inside(follower, lambda: socket.create_connection((leader.address, 9092))) as plain, socket.socket() as foreign:
        equal("it takes no socket without TLS", answer(client, wish, plain), errno.EINVAL)
        equal("nor one of another namespace", answer(client, wish, foreign), errno.EXDEV)
    equal("nor an answer to what it has not asked", [answer(client, other) for other in (0, wish + 10**9)], [errno.ENOENT] * 2)
    say(any(not answer(client, wish) and answer(client, wish) == errno.ENOENT for wish, _ in asked), "it takes one answer that there is none")
    say(next(asked)[0] > wish and not any(sockets(follower)), "and asks again, instead of connecting without TLS")
    links.close()
    client.close()


def has_ended(node):
    """Its network card ends with its namespace."""
    return subprocess.run(("ip", "link", "show", f"kbv{node.id}"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False).returncode


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    say(whole(nodes, "t") and all_encrypted(nodes), "a topic is replicated with TLS")
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    stays, ends = (node for node in nodes if node is not leader)
    producer = Producer([leader], "t", 0)
    producer.start()
    producer.writes()
    for node in nodes:
        node.process.kill()
    began = time.monotonic()
    ip("netns", "del", ends.net)
    say(producer.writes(100), "records are acknowledged without any daemon")
    producer.stop()
    say(comes_true(lambda: has_ended(ends), 200) and time.monotonic() - began > 55, "a namespace ends after a minute")
    print(f"# after {time.monotonic() - began:.0f} s")
    say(comes_true(lambda: not any(sockets(leader) + sockets(stays))), "the other brokers have closed their connections")
    wrong_daemon(stays, leader)
    for node in (leader, stays):
        node.kill_daemon()
        node.start_daemon()
    say(whole([leader, stays], "t") and comes_true(lambda: check_readback(leader, producer)) and all_encrypted([leader, stays]),
        "with their daemons they go on")


Node.tls = True
run(main, failover=True)
