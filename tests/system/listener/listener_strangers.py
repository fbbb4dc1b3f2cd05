#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Connections that have not authenticated give way to new ones, so users with passwords get in."""
import json
import resource
import select
import subprocess

from device_lib import kbroker, run
from listener_client import ADDRESS, Connection
from sasl_lib import served, try_login
from tap import equal, say
from waits import comes_true

MOST, STRANGERS_MAX = 8, 4096
OTHER = "127.0.0.2"


def counts():
    return json.loads(kbroker("--json", "listener", "list"))[0]


def silent():
    """A connection of the other host, once the broker has dealt with it. ApiVersions needs no login."""
    client = Connection(source=OTHER)
    client.send(18, 0, b"")
    client.receive()
    return client


def login(users, meanwhile=None):
    """None, or why it has failed"""
    try:
        return try_login(ADDRESS, "alice", "secret", clients=users, meanwhile=meanwhile)
    except ConnectionResetError as error:
        return str(error)


def ended(clients):
    return [bool(select.select([client.socket], [], [], 0)[0]) for client in clients]


def main():
    subprocess.run(("kbroker", "user", "add", "alice", "--password-file", "-"), input=b"secret\n", stdout=subprocess.DEVNULL, check=True)
    kbroker("listener", "add", "--sasl", "%s:%d" % ADDRESS)
    kbroker("broker", "alter", "--config", f"max.connections={MOST}")
    users = []
    crowd = [Connection(source=OTHER) for _ in range(MOST)]
    say(comes_true(lambda: counts()["connections"] == MOST), "silent connections fill the listener")
    equal("a user logs in all the same", login(users), None)
    equal("the oldest silent connection has made room", ended(crowd), [True] + [False] * (MOST - 1))
    equal("it counts as refused", counts()["refused"], 1)
    equal("a login is not ended by another host that keeps connecting",
          login(users, meanwhile=lambda: crowd.extend(silent() for _ in range(3 * MOST))), None)
    equal("users can have all connections",
          [login(users) for _ in range(MOST - 2)], [None] * (MOST - 2))
    say(login(users), "and no more")
    for user in users:
        served(user)
    equal("none of them has made room", (len(users), counts()["connections"]), (MOST, MOST))

    kbroker("broker", "alter", "--delete-config", "max.connections")
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * STRANGERS_MAX,) * 2)
    crowd = [Connection(source=OTHER) for _ in range(STRANGERS_MAX + 1)] + [silent()]
    say(comes_true(lambda: counts()["connections"] == MOST + STRANGERS_MAX), "far below max.connections, strangers have a limit of their own")


run(main)
