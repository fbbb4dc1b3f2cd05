#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A cluster with the level of the first release is upgraded while a producer
writes: new rules for leader epochs begin then, topics can be compacted, and no
record is lost.
"""
import errno
import json
import os

from cluster_nodes import PORT, Producer, check_readback, run, whole
from device_lib import fails, txn_begin
from listener_client import Connection, string
from share_admin import ShareAdmin
from tap import say
from txn_client import transaction_version
from waits import comes_true

FIND_COORDINATOR = 10
OFFSETS = "__consumer_offsets"


def cluster(node, *argv):
    return node.run("cluster", *argv, "--daemon-dir", node.daemon_dir)


def state(node, name):
    return json.loads(node.run("replica", "list", f"{name}/0", "--json"))[0]


def create(nodes, name):
    """A topic of this name; its first leader epoch"""
    nodes[0].run("topic", "create", name, "--replication-factor", "3")
    whole(nodes, name)
    return state(nodes[0], name)["leader_epoch"]


def raised(node):
    """It is refused until all daemons have reported to the controller."""
    try:
        cluster(node, "upgrade")
    except RuntimeError:
        return False
    return True


def refused(node, *argv):
    """It needs another level of the cluster."""
    try:
        node.run(*argv)
    except RuntimeError as error:
        return "cluster upgrade" in str(error)
    return False


def make_offsets(nodes):
    """A client that looks for a group's coordinator makes the topic for its offsets."""
    conn = Connection((nodes[0].address, PORT))
    conn.send(FIND_COORDINATOR, 0, string("group"))
    conn.receive()
    conn.close()
    return whole(nodes, OFFSETS)


def compacted(node, name):
    return "compact" in node.run("topic", "describe", name, "--configs").split("cleanup.policy")[1].splitlines()[0]


def main(nodes):
    create(nodes, "load")
    producer = Producer(nodes, "load", 0)
    producer.start()
    first = create(nodes, "t")
    say(producer.writes() and "cluster level 0" in cluster(nodes[1], "status"), "the cluster works at level 0")
    say("min_insync_replicas" not in state(nodes[0], "t"), "where kernels take the minimum from the topic")
    new = (("topic", "alter", "t", "--config", "cleanup.policy=compact"),
           ("topic", "alter", "t", "--config", "compression.type=gzip"),
           ("broker", "alter", "--all-brokers", "--config", "log.retention.ms=3600000"))
    say(all(refused(nodes[1], *argv) for argv in new), "and nodes of the first release would refuse newer configs")
    nodes[0].run("topic", "create", "gone", "--replication-factor", "3")
    nodes[0].run("topic", "delete", "gone")
    # The other node may not have heard of the deletion yet.
    say(comes_true(lambda: refused(nodes[1], "topic", "undelete", "gone")), "and deleted topics do not come back")
    say(refused(nodes[1], "user", "remove", "alice"), "and there are no users")
    say(refused(nodes[1], "quota", "set", "--cgroup", "/a", "--producer-byte-rate", "1M"), "and no quotas")
    say(not transaction_version((nodes[1].address, PORT)), "nor is transaction.version announced")
    say(Connection((nodes[1].address, PORT)).producer_id("early")[0] != 0, "a producer gets no transactional id")
    fd = os.open(f"/dev/{nodes[1].name}/t/0", os.O_WRONLY)
    fails("and a device no transaction", errno.EOPNOTSUPP, txn_begin, fd)
    os.close(fd)
    fails("J2 nor are there queues", errno.EOPNOTSUPP, os.open, f"/dev/{nodes[1].name}/t/+workers", os.O_RDONLY)
    say(ShareAdmin((nodes[1].address, PORT)).alter("early", "t", {0: 0})[0], "or share groups")
    say(refused(nodes[1], "work", "t", "--group", "workers", "true"), "which a worker explains")
    say(make_offsets(nodes) and not compacted(nodes[0], OFFSETS), "committed offsets are not compacted")
    say(comes_true(lambda: raised(nodes[2])) and "cluster level 10" in cluster(nodes[1], "status"),
        "it is upgraded")
    say(comes_true(lambda: all(transaction_version((node.address, PORT)) == 2 for node in nodes)), "all announce transaction.version 2")

    for argv in new:
        nodes[1].run(*argv)
    say(comes_true(lambda: all("3600000\tcluster" in node.run("broker", "describe", "--configs") for node in nodes)),
        "now they have them")
    say(comes_true(lambda: all(compacted(node, name) for node in nodes for name in ("t", OFFSETS))), "and compact topics")

    nodes[0].run("topic", "delete", "t")
    second = create(nodes, "t")
    say(second > first, f"a topic that is created again has a higher leader epoch: {first}, {second}")
    nodes[0].run("topic", "alter", "t", "--config", "min.insync.replicas=3")
    say(comes_true(lambda: all(state(node, "t").get("min_insync_replicas") == 3 for node in nodes)),
        "a new minimum reaches all kernels")
    leader = state(nodes[0], "t")["leader"]
    others = [node.id for node in nodes if node.id != leader]
    cluster(nodes[0], "reassign", "t/0", "--replicas", f"{leader},{others[0]}")
    say(comes_true(lambda: len(state(nodes[0], "t")["replicas"]) == 2), "a replica is removed")
    before = state(nodes[0], "t")["leader_epoch"]
    cluster(nodes[0], "reassign", "t/0", "--replicas", f"{leader},{others[0]},{others[1]}")
    say(whole(nodes, "t") and state(nodes[0], "t")["leader_epoch"] > before, "and given back in a new leader epoch")

    say(producer.writes() and producer.stop() and whole(nodes, "load") and check_readback(nodes[0], producer),
        f"all {len(producer.acked)} acknowledged records are there")


run(main, level=0)
