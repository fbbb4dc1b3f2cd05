#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A standalone broker refuses transactional producers with Kafka's errors, ignores a late EndTxn,
and takes offsets by topic id.
"""
import os
import struct
from types import SimpleNamespace

from cluster_nodes import Node, leader_of
from device_lib import info, kbroker, run, topic
from group_client import Groups
from listener_client import HOST, listen
from tap import equal, say
from txn_client import COMMIT_OFFSETS, TAGS, Producer, compact, one
from txn_refusals import NO_MAPPING, check_expiry, check_late_end, check_refusals, started
from waits import comes_true

ILLEGAL_GENERATION, GROUP_ID_NOT_FOUND, UNKNOWN_TOPIC_ID, STALE_MEMBER_EPOCH = 22, 69, 100, 113


def create(name: str) -> bytes:
    """Return the new topic's id."""
    topic(name)
    fd = os.open(f"/dev/kbroker/{name}/0", os.O_RDONLY)
    try:
        return info(fd)["topic_id"]
    finally:
        os.close(fd)


def check_topic_ids(producer: Producer) -> None:
    conn = Groups()

    def commit(version: int, key: bytes, group: str = "g", epoch: int = -1) -> int:
        body = TAGS + compact(producer.name) + compact(group)
        body += struct.pack(">qhi", *producer.who, epoch) + compact("" if epoch < 0 else "member")
        body += b"\0" + one(key + one(struct.pack(">iqi", 0, 7, -1) + compact(""))) + TAGS
        conn.send(COMMIT_OFFSETS, version, body)
        reader = conn.receive()
        named, error = reader.take(f"6x{len(key)}s5xh3x")
        reader.end()
        if named != key:
            raise RuntimeError(f"the answer is about {named!r}")
        return error

    old = create("again")
    kbroker("topic", "delete", "again")
    new, name = create("again"), compact("again")
    equal("the id of a deleted topic is unknown", commit(6, old), UNKNOWN_TOPIC_ID)
    equal("that of its successor is taken", (commit(6, new), producer.end(True)), (0, 0))
    say(comes_true(lambda: conn.offset_of("g", "again") == 7), "the group has the offset")
    equal("a missing group has its own error from version 6 on",
          (commit(5, name, "none", 1), commit(6, new, "none", 1)),
          (ILLEGAL_GENERATION, GROUP_ID_NOT_FOUND))
    wrong = conn.consumer_heartbeat("live", "member", 0, ["again"], {})[1] + 1
    equal("so has a wrong member epoch",
          (commit(5, name, "live", wrong), commit(6, new, "live", wrong)),
          (ILLEGAL_GENERATION, STALE_MEMBER_EPOCH))
    equal("an unknown topic keeps its error if the group is missing, too",
          commit(6, old, "none", 1), UNKNOWN_TOPIC_ID)
    producer.name = "unknown"
    equal("version 6 checks the transactional id", commit(6, new), NO_MAPPING)
    conn.close()
    producer.close()


def alter(config: str) -> None:
    kbroker("broker", "alter", "--config", config)


def main() -> None:
    alter("transaction.state.log.num.partitions=1")
    alter("offsets.topic.num.partitions=1")
    listen()
    topic("t")
    node = SimpleNamespace(address=HOST)
    node.id = leader_of([node], "t", 0)
    check_late_end([node], ("t", 0), alter)
    check_refusals([node], [("t", 0)])
    check_expiry([node], [("t", 0)], alter)
    check_topic_ids(started([node], "ids", 2))


if __name__ == "__main__":
    Node.failover = False
    run(main)
