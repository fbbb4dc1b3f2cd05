#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 600
"""A broker with topics becomes a cluster while its clients run, and keeps all that it has. Two nodes
join, and have it too when the first one is gone.
"""
import json
import os
import shutil
import subprocess
import threading

from adopt_lib import Machine
from cluster_nodes import METADATA, PORT, ROOT, Producer, check_readback, metadata, run
from cluster_tls_lib import cluster_command
from device_lib import RECORD, Thread, open_, parse_record
from listener_client import Connection, array
from sasl_lib import produced, try_login
import txn_client
from tap import equal, say
from waits import comes_true, wait_for

CONFIGS = ("log.retention.hours=9000", "authorizer.class.name=StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
           "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=3", "max.connections=777")
EPOCH = 5000
DENIED = 29


def cluster_id(node):
    conn = Connection((node.address, PORT))
    conn.send(METADATA, 2, array([]))
    reader = conn.receive()
    reader.array(lambda: (reader.take("i"), reader.string(), reader.take("i"), reader.string()))
    return reader.string()


def describe(node, name):
    found = json.loads(node.run("topic", "describe", name, "--json"))
    return found[0] if isinstance(found, list) else found


def kept(node):
    topic = describe(node, "jobs")
    return [cluster_id(node), [topic[key] for key in ("id", "uid", "mode")], node.run("user", "list"), node.run("acl", "list"),
            "12345678" in node.run("quota", "list", "--json")]


def take(node, device):
    """The next record of a group or a queue, which is then done with it"""
    fd = open_(f"/dev/{node.name}/jobs/{device}", format_=RECORD)
    offset = parse_record(Thread(os.read, fd, 4096).result())["offset"]
    os.fsync(fd)
    os.close(fd)
    return offset


def fill(node):
    node.configs = CONFIGS
    node.start_broker()
    for name in "kafka", "device", "txn", "secret":
        node.run("topic", "create", name)
    # as after many crashes
    node.stop_broker()
    with open(f"{node.dir}/highest-leader-epoch", "w", encoding="ascii") as file:
        file.write(f"0\n1\n__cluster_metadata 0 {EPOCH}\n")
    node.start_broker()
    node.run("listener", "add", "--sasl", f"{node.address}:9093")
    node.run("topic", "create", "jobs", "--owner", "nobody", "--mode", "0604", "--config", "retention.ms=-1")
    node.run("topic", "create", "gone", "--partitions", "2")
    node.write("jobs/0", "a\nb\nc\n")
    node.write("gone/0", "old\n")
    node.run("topic", "delete", "gone")
    node.add_user("alice b")
    node.run("acl", "add", "alice b", "write", "topic:secret")
    node.run("quota", "set", "--user", "alice b", "--producer-byte-rate", "12345678")
    equal("a group and a queue begin", (take(node, "@readers"), take(node, "+workers")), (0, 0))
    node.run("group", "alter", "workers", "--config", "share.record.lock.duration.ms=43210")


def write_on(fd, written, ended):
    while not ended.wait(0.05):
        os.write(fd, b"%d\n" % len(written))
        written.append(str(len(written)))
    return True


def follow(node):
    """A member of a group, with librdkafka; or None"""
    if not shutil.which("kcat"):
        return None
    with open(f"{ROOT}/followed", "wb") as out:
        return subprocess.Popen(("kcat", "-b", f"{node.address}:{PORT}", "-quE", "-X", "auto.offset.reset=earliest",
                                 "-G", "followers", "device"), stdout=out, stderr=subprocess.DEVNULL)


def followed():
    with open(f"{ROOT}/followed", encoding="ascii") as file:
        return file.read().split()


def adopt(one):
    """The arguments with which others join"""
    reader = os.open(f"/dev/{one.name}/jobs/0", os.O_RDONLY)
    equal("a program reads a device", os.read(reader, 2), b"a\n")
    status, said = one.set_up("init")
    equal("the broker becomes a cluster", status, 0)
    equal("the reader goes on", os.read(reader, 2), b"b\n")
    os.close(reader)
    return said[said.rindex("join "):].split()


def check(node, before, turn):
    equal(f"node {node.id} has the cluster id, permissions, users, ACLs and quotas", kept(node), before)
    equal("the group and the queue go on", (take(node, "@readers"), take(node, "+workers")), (turn, turn))
    say("43210" in node.run("group", "describe", "workers", "--json"), "the queue has its config")
    equal("the ACL holds", produced(Connection((node.address, PORT)), "secret"), DENIED)
    equal("topics have the broker's retention, or their own",
          [describe(node, name)["configs"]["retention.ms"] for name in ("kafka", "gone", "jobs")], [str(9000 * 3600000)] * 2 + ["-1"])
    say(node.has("txn", "before", "after") and node.has("gone", "old", "new"), "their records are there")


def main(nodes):
    one, two, three = nodes
    fill(one)
    before = kept(one)
    txn = txn_client.Producer([one], "across", 2)
    equal("a transaction begins", (txn.init(600000), txn.produce(("txn", 0), None, [b"before"], 60)[0]), (0, 0))
    producer, written, ended = Producer([one], "kafka", 0), [], threading.Event()
    producer.start()
    writer = Thread(write_on, os.open(f"/dev/{one.name}/device/0", os.O_WRONLY), written, ended)
    say(producer.writes(5) and comes_true(lambda: written), "a Kafka client and a program write")
    kcat = follow(one)
    wait_for(lambda: not kcat or followed())

    join = adopt(one)
    count = len(written)
    say(producer.writes(5) and comes_true(lambda: len(written) > count + 3), "both go on")
    ended.set()
    equal("without an error", (producer.stop(), writer.result()), (True, True))
    if kcat:
        say(comes_true(lambda: followed() == written), "a member of a group has read each record once")
        kcat.kill()
    equal("the transaction goes on", (txn.produce(("txn", 0), None, [b"after"], 60)[0], txn.end(True, 60)), (0, 0))
    say(Connection((one.address, PORT)).producer_id()[1] >= 1 << 62 > txn.who[0], "producer ids are above those of the standalone broker")
    say(json.loads(one.run("replica", "list", "secret/0", "--json"))[0]["leader_epoch"] > EPOCH, "leader epochs rise")
    equal("a user logs in at the second listener", try_login((one.address, 9093), "alice b", "secret"), None)
    one.run("topic", "undelete", "gone")
    one.write("gone/1", "new\n")
    check(one, before, 1)

    equal("two nodes join", [node.set_up(*join)[0] for node in (two, three)], [0, 0])
    say("max.connections" not in two.run("broker", "describe"), "without the limits of the first machine")
    equal("all topics get three replicas", cluster_command(one, "rebalance", "--replication-factor", "3")[0], 0)
    names = ["kafka", "device", "txn", "gone", "jobs", "__consumer_offsets", "__transaction_state"]
    say(comes_true(lambda: [len(isr) for _, isr in metadata(two, names, 60).values()] == [3] * 11), "which are in sync")
    one.stop_broker("--crash")
    say(comes_true(lambda: all(leader in (2, 3) for leader, _ in metadata(two, names, 60).values())), "the first broker dies")
    check(two, before, 2)
    say(check_readback(two, producer) and two.has("device", *written), "each acknowledged record is there once")


run(main, lambda: [Machine(number) for number in (1, 2, 3)])
