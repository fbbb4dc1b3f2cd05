#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 2400
# A virtual machine takes a minute for the start of Java.
"""Kafka's own tools manage a cluster of three brokers: they move replicas, elect leaders, set defaults
for all brokers and compare the replicas.
"""
import functools
import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile

from cluster_nodes import CLUSTER, PORT, leader_of, run
from tap import equal, say, skip_all
from waits import comes_true, wait_for

JARS = os.environ.get("KBROKER_KAFKA", "")
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", f"{JARS}/*")
TOOLS = "org.apache.kafka.tools."
# more than one fetch takes, so that a throttle holds a copy up
RECORDS = (b"x" * 100000 + b"\n") * 40
CONFIGS = TOOLS + "ConfigCommand"
REASSIGN = TOOLS + "reassign.ReassignPartitionsCommand"


@functools.cache
def java():
    """It ends with its standard input."""
    # pylint: disable-next=consider-using-with
    return subprocess.Popen([*JAVA, os.path.join(os.path.dirname(os.path.abspath(__file__)), "Tools.java")],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def tool(name, wanted, node, *argv):
    """What it prints when it asks that node must match."""
    print(*argv, "--bootstrap-server", f"{node.address}:{PORT}", sep="\t", file=java().stdin, flush=True)
    said = "".join(itertools.takewhile(lambda line: line != "END\n", java().stdout))
    say(re.search(wanted, said, re.M), name, said)


def replica(node):
    """What the node knows of the partition"""
    return json.loads(node.run("replica", "list", "t/0", "--json"))[0]


def throttles(nodes):
    """The configs for them that are set"""
    return [line for node in nodes for what in (("topic", "describe", "t"), ("broker", "describe"))
            for line in node.run(*what, "--configs").splitlines() if "throttled" in line and "default" not in line]


def plan(file, *nodes):
    """The options that move the partition to these nodes"""
    file.seek(0)
    json.dump({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [node.id for node in nodes]}]}, file)
    file.flush()
    return "--reassignment-json-file", file.name


def reassign(nodes, file):
    one, two, three = nodes
    moves = plan(file, two, three)
    tool("kafka-reassign-partitions begins a move that would take hours", "^Successfully started", two,
         REASSIGN, "--execute", "--throttle", "100", *moves)
    tool("it lists the move", r"^t-0: replicas: [123,]{5}\. adding: 3\. removing: 1\.", one, REASSIGN, "--list")
    say(throttles(nodes), "which has a throttle")
    tool("it cancels the move", "^Successfully cancelled partition reassignment for: t-0", two, REASSIGN, "--cancel", *moves)
    say(comes_true(lambda: sorted(replica(one)["replicas"]) == [1, 2]), "the replicas are what they were")

    moves = plan(file, three, one)
    tool("it begins a quick one", r"throttle limit was set to 100000000 B/s[\s\S]*^Successfully started", two,
         REASSIGN, "--execute", "--throttle", "100000000", *moves)
    say(comes_true(lambda: replica(one)["replicas"] == [3, 1]), "the partition moves")
    say(three.log("t", 0) == one.log("t", 0), "with its records")
    tool("it verifies the move, and lifts the throttle", r"t-0 is completed[\s\S]*^Clearing topic-level throttles on topic t", three,
         REASSIGN, "--verify", *moves)
    say(comes_true(lambda: not throttles(nodes)), "on all brokers", "\n".join(throttles(nodes)))


def elect(nodes):
    equal("the leader is not the first replica", leader_of(nodes, "t", 0), 1)
    tool("kafka-leader-election", r"^Successfully completed leader election \(PREFERRED\) for partitions t-0", nodes[1],
         TOOLS + "LeaderElectionCommand", "--election-type", "preferred", "--topic", "t", "--partition", "0")
    say(comes_true(lambda: leader_of(nodes, "t", 0) == 3), "now it is")


def verify_replicas(node):
    with tempfile.NamedTemporaryFile("r") as out, open(out.name, "w", encoding="utf-8") as sink, subprocess.Popen(
            [*JAVA, TOOLS + "ReplicaVerificationTool", "--broker-list", f"{node.address}:{PORT}", "--time", "-2",
             "--report-interval-ms", "1000"], stdout=sink, stderr=sink) as process:
        said = ""

        def reported():
            nonlocal said
            said += out.read()
            return "max lag is 0" in said or process.poll() is not None
        wait_for(reported, 600)
        process.kill()
    say("max lag is 0" in said and "match" not in said, "kafka-replica-verification finds the replicas equal", said)


def main(nodes):
    one, two, three = nodes
    tool("kafka-topics creates a topic on two brokers", "^Created topic t", three,
         TOOLS + "TopicCommand", "--create", "--topic", "t", "--replica-assignment", "1:2")
    subprocess.run(("kbroker", "--netns", one.net, "--broker", one.name, "produce", "t"), input=RECORDS, check=True)
    with tempfile.NamedTemporaryFile("w") as file:
        reassign(nodes, file)
    elect(nodes)
    verify_replicas(two)
    tool("kafka-log-dirs shows the replicas of all brokers", r'\A(?=[\s\S]*"broker":2)([\s\S]*"t-0"){2}', two,
         TOOLS + "LogDirsCommand", "--describe")
    tool("kafka-configs sets a default for all brokers", "^Completed", one, CONFIGS, "--alter",
         "--entity-type", "brokers", "--entity-default", "--add-config", "log.retention.ms=700000000")
    tool("and each of them has it", r"(log\.retention\.ms=700000000 .*DYNAMIC_DEFAULT[\s\S]*){3}",
         two, CONFIGS, "--describe", "--all", "--entity-type", "brokers")
    tool("kafka-cluster", f"^Cluster ID: {CLUSTER}$", three, TOOLS + "ClusterTool", "cluster-id")


if not shutil.which("javac") or not os.path.isdir(JARS):
    skip_all("Java is not installed, or Maven could not fetch Apache Kafka")
run(main)
