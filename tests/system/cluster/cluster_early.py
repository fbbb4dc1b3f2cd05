#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A member that has just started gives no answer that depends on state which it does not have."""
import errno
import os
import shutil
import struct
import subprocess

import nlclient
from cluster_nodes import CLUSTER, METADATA, PORT, run, upgrade, whole
from device_lib import Thread
from listener_client import Connection, array, string
from network import in_namespace
from nlclient import K
from tap import equal, say
from waits import wait_for

API_VERSIONS = 18
# The header's tags, the client software's name and version, and the body's tags
VERSIONS = (API_VERSIONS, 4, b"\0" + b"\2a\x021" + b"\0")
MISSED = [f"missed{number}" for number in range(20)]
ONE_PARTITION = array([string("t") + array([struct.pack(">i", 0)])])
REQUESTS = {
    "Metadata": (METADATA, 1, array([string(name) for name in MISSED])),
    "ListOffsets": (2, 1, struct.pack(">i", -1) +
                    array([string("t") + array([struct.pack(">iq", 0, -1)])])),
    "OffsetFetch": (9, 1, string("g") + ONE_PARTITION),
    "FindCoordinator": (10, 0, string("g")),
    "ListGroups": (16, 0, b""),
    "InitProducerId": (22, 0, string(None) + struct.pack(">i", 0)),
    "DescribeConfigs": (32, 1, array([b"\2" + string(MISSED[0]) + struct.pack(">i", -1)]) + b"\0"),
    "DescribeCluster": (60, 0, b"\0\0\0"),
    "ListTransactions": (66, 0, b"\0\1\1\0"),
}


def send(node, request, client_id="selftest"):
    conn = Connection((node.address, PORT))
    conn.client_id = client_id
    conn.send(*request)
    return conn


def answer(conn):
    """The response, or None if the broker closes the connection instead"""
    try:
        return conn.receive().data
    except (EOFError, ConnectionResetError):
        return None
    finally:
        conn.close()


def view(conn):
    """The numbers of brokers and of partitions with replicas in a response to Metadata 1"""
    reader = conn.receive()
    brokers = reader.array(lambda: (reader.take("i"), reader.string(), reader.take("i"),
                                    reader.string()))
    reader.take("i")
    placed = 0
    for _ in range(reader.take("i")):
        reader.take("h"), reader.string(), reader.take("b")
        for _ in range(reader.take("i")):
            reader.take("hii")
            placed += len(reader.array(lambda: reader.take("i"))) == 3
            reader.array(lambda: reader.take("i"))
    return len(brokers), placed


def refusal(node, command, payload=b"", flags=nlclient.NLM_F_ACK):
    client = in_namespace(node.net, nlclient.Client)
    try:
        client.ask(K[f"KBROKER_CMD_{command}"], payload, flags)
    except nlclient.Refused as refused:
        return refused.errno
    finally:
        client.close()
    return 0


def write(node, line):
    with open(f"/dev/{node.name}/t/0", "wb") as device:
        device.write(line)


def snapshot(node):
    with open(f"/dev/{node.name}/t/0.now", "rb") as device:
        return device.read()


def end_offset(node):
    fd = os.open(f"/dev/{node.name}/t/0", os.O_RDONLY)
    try:
        return os.lseek(fd, 0, os.SEEK_END)
    finally:
        os.close(fd)


def stop(node):
    node.stop_broker()
    node.kill_daemon()


def restarted(nodes, versions):
    one, _, three = nodes
    stop(three)
    write(one, b"b\n")
    for name in MISSED:
        one.run("topic", "create", name, "--partitions", "1", "--replication-factor", "3")
    three.start_broker()
    equal("ApiVersions is the same after a restart", answer(send(three, VERSIONS)), versions)
    for command in ("GROUP_GET", "QUEUE_GET"):
        equal(f"{command} is to be repeated", refusal(three, command, flags=nlclient.NLM_F_DUMP),
              errno.EAGAIN)
    early = {name: send(three, request) for name, request in REQUESTS.items()}
    equal("without a controller, other requests end with their connection",
          [name for name, conn in early.items() if answer(conn)], [])
    equal("ApiVersions is still the same then", answer(send(three, VERSIONS)), versions)
    equal("E4: its own records can be read", snapshot(three), b"a\n")

    stop(three)
    three.start_broker()
    early = {name: send(three, request) for name, request in REQUESTS.items()}
    reader, seeker = Thread(snapshot, three), Thread(end_offset, three)
    reader.sleeps()
    seeker.sleeps()
    three.start_daemon()
    equal("E4: an early snapshot has the record that the node missed", reader.result(), b"a\nb\n")
    equal("C9c: an early lseek() finds the leader's end", seeker.result(), 2)
    equal("an early Metadata has all brokers and the topics that the node has missed",
          view(early.pop("Metadata")), (3, len(MISSED)))
    equal("the other early requests are answered",
          [name for name, conn in early.items() if not answer(conn)], [])
    whole(nodes, "t")


def without_level(nodes, versions, who):
    three = nodes[2]
    metadata = send(three, REQUESTS["Metadata"])
    equal(f"{who} announces the cluster's features at once", answer(send(three, VERSIONS)), versions)
    three.start_daemon()
    equal("and its first Metadata is complete", view(metadata), (3, len(MISSED)))
    whole(nodes, "t")


def upgraded(nodes, versions):
    three = nodes[2]
    stop(three)
    subprocess.run(("sed", "-i", "/^cluster.level=/d", f"{three.dir}/meta.properties"), check=True)
    three.start_broker()
    without_level(nodes, versions, "a directory without a level")


def emptied(nodes, versions):
    three = nodes[2]
    stop(three)
    shutil.rmtree(three.dir)
    shutil.rmtree(three.daemon_dir)
    three.start_broker()
    three.run("cluster", "set", "--cluster-id", CLUSTER)
    three.configure(join=nodes[0])
    without_level(nodes, versions, "a node with an emptied disk")


def main(nodes):
    upgrade(nodes)
    nodes[0].run("topic", "create", "t", "--partitions", "1", "--replication-factor", "3")
    whole(nodes, "t")
    write(nodes[0], b"a\n")
    wait_for(lambda: end_offset(nodes[2]) == 1)
    versions = answer(send(nodes[2], VERSIONS))
    say(b"share.version" in versions, "the cluster announces its features")
    restarted(nodes, versions)
    upgraded(nodes, versions)
    emptied(nodes, versions)


run(main, failover=True)
