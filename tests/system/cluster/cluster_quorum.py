#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""DescribeQuorum shows the controller and the voters as the daemons have them, with a witness that has no broker."""
from cluster_nodes import PORT, run
from flexible_lib import quorum
from listener_client import Connection
from tap import say
from waits import comes_true


def main(nodes):
    def agrees():
        controllers = [key[1] for key, words in node.status().items() if key[0] == "daemon" and "controller" in words]
        error, leader, voters, observers = quorum(conn)
        return (error, [leader], sorted(voters), observers) == (0, controllers, [1, 2, 3], [])
    for node in nodes[:2]:
        conn = Connection((node.address, PORT))
        say(comes_true(agrees), f"broker {node.id} names the controller and all voters", str(quorum(conn)))


run(main, witness=True)
