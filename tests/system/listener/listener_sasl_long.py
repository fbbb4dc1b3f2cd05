#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 300
"""A client that never authenticates cannot stay at a listener with SASL, whatever it sends slowly. Nor can one
whose session has expired.
"""
import struct
import subprocess
import time

from device_lib import DEV, kbroker, run, topic
from listener_client import Connection
from sasl_lib import authenticate, handshake, served
from tap import equal, say
from waits import comes_true, wait_for

ADDRESS = ("127.0.0.1", 9094)


def strangers():
    silent, slow = Connection(ADDRESS), Connection(ADDRESS)
    began = time.monotonic()
    slow.socket.sendall(struct.pack(">i", 1000))
    slow.socket.settimeout(1)
    while time.monotonic() - began < 100:
        try:
            slow.socket.sendall(b"x")
            if not slow.socket.recv(1):
                break
        except TimeoutError:
            continue
        except OSError:
            break
    say(20 < time.monotonic() - began < 100, "one that sends a byte a second is closed after a while")
    say(silent.closed(), "and so is a silent one")


def login():
    client = Connection(ADDRESS)
    authenticate(client, "alice", "secret")
    return client


def is_cut_off(client):
    try:
        handshake(client, "SCRAM-SHA-256")
        return False
    except (EOFError, ConnectionError):
        return True


def expired():
    topic("t")
    subprocess.run(("kbroker", "user", "add", "alice", "--password-file", "-"), input=b"secret", check=True)
    waiting, renewing, idle, stalling = (login() for _ in range(4))
    waiting.send_fetch({"t": {0: 0}}, wait_ms=200000)
    wait_for(lambda: '"in_flight":1' in kbroker("connection", "list", "--json").replace(" ", ""))
    kbroker("broker", "alter", "--config", "connections.max.reauth.ms=5000")

    def goes_on():
        authenticate(renewing, "alice", "secret")
        return is_cut_off(stalling)
    say(comes_true(goes_on, 100), "a client that only ever begins to authenticate again is closed")
    say(idle.closed(), "and so is an idle one whose session has expired")
    authenticate(renewing, "alice", "secret")
    served(renewing)
    with open(f"{DEV}/t/0", "w", encoding="ascii") as device:
        device.write("late\n")
    equal("but not one that authenticates again, or waits for a response", waiting.receive_fetch()[2]["t", 0][0], 0)


def main():
    kbroker("listener", "add", "--sasl", "%s:%d" % ADDRESS)
    strangers()
    expired()


run(main)
