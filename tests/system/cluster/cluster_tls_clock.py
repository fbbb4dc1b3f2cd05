#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""Nodes with the operator's certificates, and a clock by which one of these is not valid yet, or not any more."""
import re

import tls_lib
from clock_lib import later
from cluster_nodes import Node, Producer, run, whole
from cluster_tls_lib import all_are, refused, set_tls, shown
from tap import say
from tls_lib import path
from waits import comes_true


def issue(name, node, days):
    with open(path("config"), "a", encoding="ascii") as out:
        out.write(f"[{name}]\nsubjectAltName = IP:{node.address}\nextendedKeyUsage = serverAuth, clientAuth\n")
    tls_lib.certificate(name, name, days=days)
    return "--certificate", path(f"{name}.pem"), "--key", path(f"{name}.key")


def own_certificates(nodes):
    """That of node 3 is valid from now on for five days, the others for ten days more at both ends."""
    with later(-10):
        tls_lib.make_certificates()
        files = [issue(f"node{node.id}", node, 25) for node in nodes[:2]]
    files.append(issue("node3", nodes[2], 5))
    with open(path("both.pem"), "w", encoding="ascii") as out:
        for name in (path("ca.pem"), f"{nodes[0].daemon_dir}/tls-ca.pem"):
            with open(name, encoding="ascii") as authority:
                out.write(authority.read())
    for node in nodes:
        set_tls(node, "required", "--ca", path("ca.pem"))
    for node, own in zip(nodes, files):
        set_tls(node, "required", *own, "--ca", path("both.pem"))


def wrong_clock(nodes, producer, days, text):
    before = len(nodes[2].daemon_log())
    with later(days):
        say(comes_true(lambda: shown(nodes[0]).get(3, {}).get("message") == text), f"{days} days off: 'cluster tls' says: {text}")
        say(producer.writes(), "old connections go on")
        # Daemons talk only to the controller. Without one, each asks all others for their votes.
        for node in nodes[:2]:
            node.kill_daemon()
        for node in nodes[:2]:
            node.start_daemon()
        say(comes_true(lambda: any(text in node.daemon_log() for node in nodes[:2])),
            "a daemon that needs a new connection logs the same")
        # Both rounds cause the same line, which a daemon repeats only after a minute.
        alert = re.compile("refused the TLS handshake.*: Certificate is expired")
        say(comes_true(lambda: alert.search(nodes[2].daemon_log(), before), 120),
            "the other end logs the alert")
    say(all_are(nodes, "required"), "with the right clock all nodes are reached again")


def main(nodes):
    try:
        own_certificates(nodes)
        nodes[0].run("topic", "create", "t", "--replication-factor", "3")
        say(all_are(nodes, "required") and whole(nodes, "t"), "a cluster has the operator's certificates")
        with later(2):
            early = issue("early", nodes[0], 5)
        say(refused(nodes[0], "is not valid before .* UTC: check this machine's clock", "tls", "required", *early, "--ca", path("ca.pem")),
            "a node does not take a certificate that is not valid yet")
        producer = Producer(nodes, "t", 0)
        producer.start()
        wrong_clock(nodes, producer, -2, "its certificate is not valid yet: compare the clocks of both machines")
        wrong_clock(nodes, producer, 7, "its certificate has expired, or a clock is wrong")
        producer.stop()
    finally:
        tls_lib.clean_up()


Node.tls = True
run(main, failover=True)
