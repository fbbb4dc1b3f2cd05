#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka client's acks=1 waits for the leader's sync, and for no follower."""
import os
import select
import time

from cluster_lib import join, run
from device_lib import batch
from listener_client import Connection
from nlclient import K, attr, be, parse, u32
from tap import equal, say

NOT_LEADER, NOT_ENOUGH_REPLICAS = 6, 19
TIMEOUT_MS, PROOF_MS, WRITES = 30000, 3000, 10


def connect(broker):
    return broker.in_namespace(lambda: Connection((broker.address, 9092)))


def synced_end(broker, name):
    asked = attr(K["KBROKER_A_PARTITION_TOPIC"], name) + u32(K["KBROKER_A_PARTITION_INDEX"], 0)
    answer = broker.client.ask(K["KBROKER_CMD_PARTITION_GET"], asked)[0][1]
    return be(parse(answer)[K["KBROKER_A_PARTITION_SYNCED_END"]])


def writes(case, broker, name, readable):
    conn, seen, begin = connect(broker), [], time.monotonic()
    for _ in range(WRITES):
        error = conn.produce(name, 0, batch(), acks=1, timeout_ms=TIMEOUT_MS)[0]
        seen.append((error, synced_end(broker, name), conn.fetch(name, 0, 0, wait_ms=0)[1]))
    equal(f"{case}: an acknowledged record is synced, and {'' if readable else 'not '}readable",
          seen, [(0, end, end * readable) for end in range(1, WRITES + 1)])
    say(time.monotonic() - begin < TIMEOUT_MS / 1000, "no request has waited for its timeout")


def lead(broker, name, isr, replicas, *configs):
    """Create a topic that @broker leads, and whose followers never fetch. Return its id."""
    uuid = os.urandom(16)
    broker.topic(name, uuid, *configs)
    broker.replica(name, uuid, broker.id, 0, 0, isr, replicas)
    return uuid


def responds(conn, within_ms):
    return bool(select.select([conn.socket], [], [], within_ms / 1000)[0])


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
    writes("standalone", standalone, "t", True)
    join((one, two), os.urandom(32))
    one.run("broker", "alter", "--config", "replica.lag.time.max.ms=600000")
    for name, isr, replicas in (("no-follower", (1,), (1,)), ("silent-follower", (1, 2), (1, 2)),
                                ("small-isr", (1,), (1, 2))):
        uuid = os.urandom(16)
        one.topic(name, uuid, ("min.insync.replicas", "2"))
        one.replica(name, uuid, 1, 0, 0, isr, replicas)
        writes(name, one, name, len(replicas) == 1)
    equal("acks=all is refused there", connect(one).produce("small-isr", 0, batch())[0],
          NOT_ENOUGH_REPLICAS)
    beside_proof(one)


run(main, diverges="the follower is never told of its replicas")
