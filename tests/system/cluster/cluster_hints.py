#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A broker that does not lead a partition names the leader and its address (KIP-951). The test is the controller."""
import os

from cluster_lib import BROKERS, join, run
from hints_lib import UUID, fetch, produce, receive_produce, send_produce
from listener_client import Connection
from tap import equal, say
from waits import comes_true


def main(one, two, three):
    everybody = (one, two, three)
    two.rack = "b"
    join(everybody, os.urandom(32))
    for broker in everybody:
        broker.topic("t", UUID)
    conn = one.in_namespace(lambda: Connection((one.address, 9092)))
    there = (two.address, 9092, "b")

    # The followers do not know of the partition yet, so nothing is committed.
    one.replica("t", UUID, 1, 4, 0, BROKERS)
    send_produce(conn, 10, (0, 7, 0))
    say(comes_true(lambda: one.log().count(b"value") == 2), "two batches wait for their acks")
    one.replica("t", UUID, 2, 5, 1, BROKERS)
    parts, brokers = receive_produce(conn, 10)
    equal("the leader steps down, and names its successor", (parts, brokers.get(2)), ([(6, (2, 5)), (3, None), (6, (2, 5))], there))

    for broker in two, three:
        broker.replica("t", UUID, 2, 5, 1, BROKERS)
    for version in 10, 13:
        parts, brokers = produce(conn, version)
        equal(f"a follower names the leader in Produce {version}", (parts, brokers.get(2)), ([(6, (2, 5))], there))
    equal("not in Produce 9, which brokers use", produce(conn, 9), ([(6, None)], {}))
    equal("nor with other errors", produce(conn, 10, (7,)), ([(3, None)], {}))
    part, brokers = fetch(conn, 16, 4)
    equal("Fetch 16 with an old epoch gets the leader's address", (part, brokers.get(2)), ((74, (2, 5)), there))
    equal("Fetch 15 only its id", fetch(conn, 15, 4), ((74, (2, 5)), {}))
    equal("and a Fetch without an error neither", fetch(conn, 16, 5), ((0, None), {}))
    equal("a follower still forwards what its devices write", one.produce(["x"])[0], 0)
    one.replica("t", UUID, -1, 6, 2, (2,))
    equal("without a leader there is no hint", produce(conn, 10), ([(6, None)], {}))


run(main)
