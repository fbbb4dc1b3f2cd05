#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The check that ends each test of a cluster finds replicas that differ."""
import os
import threading

from cluster_lib import BROKERS, join, run
from convergence import divergence
from device_lib import crc32c
from tap import equal, say

UUID = bytes(range(64, 80))


def rewrite(broker, old, new):
    """Change the only batch of a replica, and give it a valid checksum."""
    batch = bytearray(broker.log().replace(old, new))
    batch[17:21] = crc32c(batch[21:]).to_bytes(4, "big")
    with open(f"{broker.dir}/t-0/{0:020}.log", "r+b") as segment:
        segment.write(batch)


def finds(name, word):
    found = divergence(seconds=0)
    say(len(found) == 1 and found[0].startswith("t/0") and word in found[0], name, found)


def main(*brokers):
    one, _, three = brokers
    join(brokers, os.urandom(32))
    for broker in brokers:
        broker.topic("t", UUID)
        broker.replica("t", UUID, 1, 0, 0, BROKERS)
    equal("a record is written", one.produce(["right"])[0], 0)
    equal("equal replicas pass", divergence(), [])
    rewrite(three, b"right", b"wrong")
    finds("another record at the same offset is found", "records")
    rewrite(three, b"wrong", b"right")

    # The test is the controller, so it can call a replica in sync that is cut off.
    three.link("down")
    one.replica("t", UUID, 1, 0, 1, (1, 2))
    equal("a second record is written", one.produce(["late"])[0], 0)
    equal("a replica that is not in sync may lag", divergence(), [])
    one.replica("t", UUID, 1, 0, 2, BROKERS)
    finds("a high watermark that lags is found", "'high_watermark': 1")
    threading.Timer(1, one.replica, ("t", UUID, 1, 0, 3, (1, 2))).start()
    equal("also if that replica leaves the set during the wait", len(divergence(seconds=3)), 1)
    three.link("up")


run(main)
