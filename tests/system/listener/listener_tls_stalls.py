#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 2400
"""Clients with certificates that stall at every byte of a handshake with kbroker-tlsd, in TLS 1.2 and 1.3. They go on,
leave, or wait for the daemon to end them. Meanwhile others are served, and the broker has no connection for them."""
import itertools
import json
import os
import signal
import ssl

from clock_lib import simulated
from device_lib import batch, kbroker, run, topic
from handshake_lib import Handshake
from tap import equal, say
from tls_lib import Client, Daemon, certificate, clean_up, context, listen, log_text, logged, make_certificates, path
from waits import comes_true, wait_for

PORT = 9093
# The daemon ends a handshake after so many seconds, and makes 256 with one address.
LIMIT, CROWD = 10, 200


def places(tls):
    """(flight, bytes of it) for each byte; a signature may be some bytes longer than this one"""
    found = []
    for flight in itertools.count():
        whole = Handshake(PORT, tls, flight, 0)
        whole.close()
        if not whole.length:
            return found
        found += [(flight, count) for count in range(whole.length + 3)]


def crowds(tls, everywhere, size):
    """{place: a handshake that stalls there}, so many at a time"""
    for first in range(0, len(everywhere), size):
        crowd = {place: Handshake(PORT, tls, *place) for place in everywhere[first:first + size]}
        yield crowd
        for stalled in crowd.values():
            stalled.close()


def are_served(old, tls):
    new = Client(PORT, tls)
    errors = [client.produce("t", 0, batch(), acks=1)[0] for client in (old, new)]
    new.close()
    return errors == [0, 0]


def connections():
    return len(json.loads(kbroker("--json", "connection", "list")))


def go_on(name, tls, everywhere, old):
    others, failed, late = [], [], 0
    for crowd in crowds(tls, everywhere, 20):
        others.append(are_served(old, tls))
        for place, stalled in crowd.items():
            if stalled.is_served():
                continue
            if stalled.age() < LIMIT:
                failed.append(place)
            else:
                late += 1
    say(all(others), f"{name}: old and new clients are served while others stall at each of {len(everywhere)} bytes")
    equal(f"{name}: each is served when it goes on", failed, [])
    say(late <= (0 if simulated() else len(everywhere) // 10), f"{name}: this machine was too slow for {late} of them")


def leave(name, tls, everywhere, old):
    for place in everywhere:
        Handshake(PORT, tls, *place).close()
    say(are_served(old, tls), f"{name}: clients that leave at each byte do no harm")


def stay(name, tls, everywhere, old):
    others, known, ages = [], [], {}
    for crowd in crowds(tls, everywhere, CROWD):
        wait_for(lambda: connections() == 1, LIMIT / 2)
        known.append(connections() - 1)
        others.append(are_served(old, tls))
        ages |= {place: stalled.age() if stalled.is_ended() else 0 for place, stalled in crowd.items()}
    say(all(others), f"{name}: clients are served beside {CROWD} that stall")
    equal(f"{name}: the broker has no connection for those", set(known), {0})
    latest = LIMIT + 1 if simulated() else 120
    equal(f"{name}: the daemon ends each after {LIMIT} seconds",
          {place: age for place, age in ages.items() if not LIMIT - 0.1 < age < latest}, {})


def hangs_up(daemon):
    """A health check leaves with the last byte of its handshake."""
    tls = context("alice", ssl.TLSVersion.TLSv1_3)
    check = Handshake(PORT, tls, places(tls)[-1][0], 0)
    port = check.socket.getsockname()[1]
    daemon.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, daemon.process.pid, os.WSTOPPED)
    check.socket.sendall(check.rest)
    check.close()
    daemon.process.send_signal(signal.SIGCONT)
    say(logged(f":{port}: it has closed the connection right after the handshake"),
        "the kernel is not blamed for a client that has left", log_text())


def work():
    topic("t")
    make_certificates()
    certificate("alice", "client")
    daemon = Daemon()
    listen(PORT, "--client-ca", path("ca.pem"))
    old = Client(PORT, context("alice"))
    old.produce("t", 0, batch())

    def files():
        return len(os.listdir(f"/proc/{daemon.process.pid}/fd"))
    before = files()
    hangs_up(daemon)
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        tls = context("alice", version)
        everywhere = places(tls)
        print(f"# {version.name}: the client sends {everywhere[-1][0] + 1} flights")
        for fate in (go_on, leave, stay):
            fate(version.name, tls, everywhere, old)
    say(comes_true(lambda: files() <= before and connections() == 1), "nothing is left of them")


def main():
    try:
        work()
    finally:
        clean_up()


run(main)
