#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Batches and offsets that another writer sends with a producer's id leave its transactions alone:
before, during and between them, through a listener and through devices, and at a new leader.
"""
import errno
import os
import struct

from cluster_nodes import PORT, Node, leader_of, run, whole
from device_lib import BATCH, batch, open_
from listener_client import Connection, array, string
from tap import equal, say
from txn_client import COMMIT_OFFSETS, GROUP, TRANSACTIONAL, Consumer, Producer
from waits import comes_true

PART = ("t", 0)
INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING = 48, 49
Node.configs = ("transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")


def leader(nodes):
    number = leader_of(nodes, *PART)
    return next((node for node in nodes if node.id == number), None)


def plain(nodes, *producer):
    """Send a batch that is merely idempotent."""
    conn = Connection((leader(nodes).address, PORT))
    error = conn.produce(*PART, batch([b"plain"], key=b"k", producer=producer))[0]
    conn.close()
    return error


def device_takes(node, data):
    fd = open_(f"/dev/{node.name}/t/0", os.O_WRONLY, BATCH)
    try:
        with open(fd, "wb", buffering=0) as device:
            device.write(data)
            os.fsync(device)
    except OSError as error:
        if error.errno == errno.ETIMEDOUT:
            raise
        return False
    return True


def write(producer):
    return producer.add(PART, 60) or producer.produce(PART, b"k", [b"own"], 60)[0]


def others_are_refused(title, nodes, owner, other):
    number, epoch = other.who = owner.who
    other.sequences = dict(owner.sequences)
    equal(f"{title}: a batch under another transactional id is refused",
          other.produce(PART, b"k", [b"foreign"], 60)[0], INVALID_PRODUCER_ID_MAPPING)
    place = struct.pack(">iqi", 0, 99, -1) + string("")
    body = string(other.name) + owner.head() + array([string("t") + array([place])])
    equal(f"{title}: so are offsets",
          other.ask((GROUP, owner.name), COMMIT_OFFSETS, 2, body, other.partition_error, 60),
          (INVALID_PRODUCER_ID_MAPPING,))
    equal(f"{title}: and idempotent batches with the next sequence or a higher epoch",
          {plain(nodes, number, epoch, owner.sequences.get(PART, 0)), plain(nodes, number, 99, 0)},
          {INVALID_TXN_STATE})
    say(not any(device_takes(node, batch(key=b"k", attributes=kind, producer=(number, 100, 0)))
                for node in nodes for kind in (0, TRANSACTIONAL)), f"{title}: also at all devices")


def committed(nodes):
    return [value for _, value in Consumer(nodes).fetch(PART, 0)[0] if value != b"plain"]


def forwarder_goes_on(nodes):
    """A broker forwards device transactions behind the batches that it numbers itself."""
    node = next(node for node in nodes if node is not leader(nodes))

    def forward():
        conn = Connection((leader(nodes).address, PORT))
        end = conn.offset(*PART, -1)[2]
        device_takes(node, batch([b"plain"], key=b"k"))
        return struct.unpack_from(">qh", conn.fetch(*PART, end)[2], 43)
    equal("a broker whose id was used with a high epoch does not try each one below it",
          (plain(nodes, forward()[0], 200, 0), forward()[1]), (0, 0))


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", "1", "--replication-factor", "3")
    owners = [Producer(nodes, f"version {version}", version) for version in (1, 2)]
    others = [Producer(nodes, f"other {version}", version) for version in (1, 2)]
    equal("all producers have ids", {each.init(600000) for each in owners + others}, {0})
    say(whole(nodes, "t"), "three replicas")
    say(all(device_takes(node, batch([b"plain"], key=b"k", producer=(node.id, 0, 0)))
            for node in nodes), "all devices take idempotent batches")
    forwarder_goes_on(nodes)
    for owner, other, epoch in zip(owners, others, (0, 50)):
        equal(f"{owner.name}: a transaction begins after a batch with its id and epoch {epoch}",
              (plain(nodes, owner.who[0], epoch, 0), write(owner), write(owner),
               owner.commit_offset(PART, 1, 60)), (0, 0, 0, 0))
        others_are_refused(f"{owner.name}, open", nodes, owner, other)
        equal(f"{owner.name}: it commits", (write(owner), owner.end(True)), (0, 0))
        say(comes_true(lambda: len(committed(nodes)) == 3 * owner.version), "and is read")
        others_are_refused(f"{owner.name}, ended", nodes, owner, other)
    equal("the next transactions begin",
          [write(owner) or owner.commit_offset(PART, 2, 60) for owner in owners], [0, 0])
    old = leader(nodes)
    old.stop_broker()
    rest = [node for node in nodes if node is not old]
    for producer in owners + others:
        producer.nodes, producer.known = {node.id: node for node in rest}, {}
    say(comes_true(lambda: leader(rest)), "another broker leads")
    for owner, other in zip(owners, others):
        others_are_refused(f"{owner.name}, new leader", rest, owner, other)
        equal(f"{owner.name}: it goes on there",
              (write(owner), owner.commit_offset(PART, 3, 60), owner.end(True)), (0, 0, 0))
    say(comes_true(lambda: committed(rest) == [b"own"] * 10), "readers get just their records")
    old.start_broker()
    say(whole(nodes, "t"), "the old leader is in sync again")


if __name__ == "__main__":
    run(main)
