#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Three brokers in three network namespaces replicate from each other; the test is the controller.
Acknowledged records are on all in-sync replicas, the logs are the same byte for byte, records that
only a former leader has are cut off, and a broker that does not know the secret gets nothing.
"""
import os

from cluster_lib import BROKERS, join, run
from device_lib import position
from nlclient import K, be
from tap import equal, say
from waits import comes_true


def tell(brokers, leader, epoch, partition_epoch, isr):
    for broker in brokers:
        broker.replica("t", UUID, leader, epoch, partition_epoch, isr)


def same(one, other):
    return comes_true(lambda: one.log() == other.log())


UUID = bytes(range(64, 80))


def high_watermark(broker):
    with open(f"/dev/{broker.name}/t/0", "rb", buffering=0) as device:
        return position(device.fileno())["high_watermark"]


def idle_after_cut(one, two, three):
    """Broker 3 leads in epoch 2. Its last record but one gets committed without it, and nobody writes afterwards."""
    say(comes_true(lambda: high_watermark(three) == high_watermark(one) == 2102), "all that was written is committed")
    for follower, line in (one, "kept"), (two, "lost"):
        tell((follower,), -1, 3, 3, (1, 3))
        three.produce([line], "--acks", "0")
        say(comes_true(lambda: b"kept" in two.log()), f"broker {follower.id} stops following, and the leader takes a record")
    tell((one, two), 2, 4, 4, (1, 2))
    say(comes_true(lambda: high_watermark(two) == 2103), "a new leader commits the first of these records")
    tell((one, two, three), 2, 4, 5, BROKERS)
    say(same(two, three) and b"lost" not in three.log(), "the former leader cuts the second one, and has nothing to copy")
    say(comes_true(lambda: high_watermark(three) == 2103), "it learns the high watermark without a further write")


def main(one, two, three):
    everybody = (one, two, three)
    secret = os.urandom(32)
    join(everybody, secret)
    for broker in everybody:
        broker.topic("t", UUID)
    tell(everybody, 1, 0, 0, BROKERS)
    say(comes_true(lambda: two.connected(one) and three.connected(one)), "followers prove what they are to the leader")
    say("kbroker" in one.run("connection", "list"), "their connections are connections")

    equal("with acks=all all disks have it", (one.produce([f"a{i}" for i in range(1000)])[0],
                                              b"a999" in two.log(), b"a999" in three.log()), (0, True, True))
    say(same(one, two) and same(one, three), "followers have the leader's log, byte for byte")
    say(b"a999" in two.log(), "with the records in it")
    equal("what is written at a follower", two.produce(["x"])[0], 0)
    say(comes_true(lambda: b"x" in one.log()) and same(one, two) and same(one, three), "goes to the leader")

    tell(everybody, 2, 1, 1, BROKERS)
    equal("another leader goes on", two.produce([f"b{i}" for i in range(1000)])[0], 0)
    say(same(two, one) and same(two, three), "and all follow it")

    two.link("down")
    equal("alone, a leader still appends", two.produce(["lost1", "lost2"], "--acks", "0")[0], 0)
    say(b"lost2" in two.log(), "to its own log")
    tell((one, three), 3, 2, 2, (1, 3))
    equal("the others go on without it", three.produce([f"c{i}" for i in range(100)])[0], 0)
    two.link("up")
    tell((two,), 3, 2, 2, (1, 3))
    say(same(three, two), "what it wrote alone is cut when it follows again")
    say(b"lost" not in two.log() and b"c99" in two.log(), "and it has what was acknowledged meanwhile")
    say(same(three, one), "as the other one has")

    one.secret(os.urandom(32))
    say(comes_true(lambda: not one.connected(three)), "with another secret there is no connection")
    say(comes_true(lambda: be(one.peer(three).get(K["KBROKER_A_PEER_ERROR"], b"\0")) != 0), "and the peer's error is told")
    before = len(one.log())
    equal("the remaining brokers continue", three.produce(["d"], "--acks", "0")[0], 0)
    equal("it gets nothing", len(one.log()), before)
    one.secret(secret)
    say(comes_true(lambda: one.connected(three)) and same(three, one), "with the right one it catches up")
    idle_after_cut(one, two, three)


run(main)
