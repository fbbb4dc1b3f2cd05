#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""What a write with acks=1 waits for, and how long a request waits for its batches."""
import errno
import os
import select
import time

from cluster_lib import join, run
from device_lib import BATCH, Thread, batch, fails, lines_of, open_, set_acks
from listener_client import Connection
from nlclient import K, attr, be, parse, u32
from round_lib import write_round
from tap import equal, say

NOT_LEADER, NOT_ENOUGH_REPLICAS = 6, 19
TIMEOUT_MS, PROOF_MS, WRITES = 30000, 3000, 10


def connect(broker):
    return broker.in_namespace(lambda: Connection((broker.address, 9092)))


def synced_end(broker, name):
    asked = attr(K["KBROKER_A_PARTITION_TOPIC"], name) + u32(K["KBROKER_A_PARTITION_INDEX"], 0)
    answer = broker.client.ask(K["KBROKER_CMD_PARTITION_GET"], asked)[0][1]
    return be(parse(answer)[K["KBROKER_A_PARTITION_SYNCED_END"]])


def writes(case, broker, name):
    conn, seen, begin = connect(broker), [], time.monotonic()
    for _ in range(WRITES):
        error = conn.produce(name, 0, batch(), acks=1, timeout_ms=TIMEOUT_MS)[0]
        seen.append((error, synced_end(broker, name), conn.fetch(name, 0, 0, wait_ms=0)[1]))
    equal(f"{case}: an acknowledged record is synced and readable",
          seen, [(0, end, end) for end in range(1, WRITES + 1)])
    say(time.monotonic() - begin < TIMEOUT_MS / 1000, "no request has waited for its timeout")


def lead(broker, name, isr, replicas, *configs):
    """Create a topic that @broker leads, and whose followers never fetch. Return its id."""
    uuid = os.urandom(16)
    broker.topic(name, uuid, *configs)
    broker.replica(name, uuid, broker.id, 0, 0, isr, replicas)
    return uuid


def responds(conn, within_ms):
    return bool(select.select([conn.socket], [], [], within_ms / 1000)[0])


def device(broker, name, flags=0):
    fd = open_(f"/dev/{broker.name}/{name}/all", os.O_WRONLY | flags, BATCH)
    set_acks(fd, 1)
    return fd


def failover(one, two):
    """The leader is replaced before its follower has fetched anything."""
    uuid, conn = lead(one, "cut", (1, 2), (1, 2)), connect(one)
    conn.send_produce({"cut": {0: batch([b"kafka"])}}, acks=1, timeout_ms=TIMEOUT_MS)
    say(not responds(conn, 500), "a Kafka client waits for the follower")
    waiting = {
        "write": Thread(os.write, device(one, "cut"), batch([b"write"])),
        "O_NONBLOCK": Thread(os.write, device(one, "cut", os.O_NONBLOCK), batch([b"O_NONBLOCK"])),
        "round": Thread(write_round, device(one, "cut"), [(0, [batch([b"round"])])]),
    }
    for name, thread in waiting.items():
        say(thread.sleeps() and thread.is_alive(), f"W1a: so does a device: {name}")
    two.topic("cut", uuid)
    for broker in two, one:
        broker.replica("cut", uuid, 2, 1, 1, (2,), (1, 2))
    equal("the Kafka client is sent to the next leader", conn.receive_produce()["cut", 0][0],
          NOT_LEADER)
    for thread in waiting.values():
        thread.result()
    equal("C8: the devices' records are there", sorted(lines_of(f"/dev/{two.name}/cut/0").split()),
          sorted(name.encode() for name in waiting))


def small_isr(one):
    lead(one, "small-isr", (1,), (1, 2), ("min.insync.replicas", "2"))
    equal("too few replicas are in sync for acks=1 and acks=all",
          [connect(one).produce("small-isr", 0, batch(), acks=acks)[0] for acks in (1, -1)],
          [NOT_ENOUGH_REPLICAS] * 2)
    fd = device(one, "small-isr")
    fails("W6: and for a device", errno.ENOLINK, os.write, fd, batch())
    equal("W13: which poll() knows", select.select([], [fd], [], 0)[1], [])
    set_acks(fd, 0)
    equal("acks 0 needs no replicas", os.write(fd, batch()), len(batch()))


def asynchronous(one):
    lead(one, "async", (1, 2), (1, 2), ("flush.policy", "async"))
    equal("with flush.policy=async, a Kafka client waits for no follower",
          connect(one).produce("async", 0, batch(), acks=1)[0], 0)
    equal("nor does a device", os.write(device(one, "async"), batch()), len(batch()))


def beside_proof(one):
    """A batch that is out of order waits for a proof of leadership, which never comes."""
    conn = connect(one)
    uuid = lead(one, "gap", (1,), (1, 2))
    conn.produce("gap", 0, batch(producer=(7, 0, 0)))
    one.replica("gap", uuid, 1, 0, 1, (1, 2), (1, 2))
    uuid = lead(one, "slow", (1, 2), (1, 2))
    conn.send_produce({"gap": {0: batch(producer=(7, 0, 2))}, "slow": {0: batch()}},
                      timeout_ms=TIMEOUT_MS)
    say(not responds(conn, PROOF_MS + 500), "the timeout of a proof does not end the request")
    one.replica("slow", uuid, 1, 0, 1, (1,), (1, 2))
    say(responds(conn, TIMEOUT_MS / 2), "it ends when its other batch is committed")
    equal("and only the batch without a proof fails",
          [result[0] for result in conn.receive_produce().values()], [NOT_LEADER, 0])


def main(one, two, standalone):
    standalone.run("topic", "create", "t", "--partitions", "1")
    writes("standalone", standalone, "t")
    join((one, two), os.urandom(32))
    one.run("broker", "alter", "--config", "replica.lag.time.max.ms=600000")
    lead(one, "no-follower", (1,), (1,), ("min.insync.replicas", "2"))
    writes("no follower", one, "no-follower")
    failover(one, two)
    small_isr(one)
    asynchronous(one)
    beside_proof(one)


run(main, diverges="the follower is never told of its replicas")
