#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Erasing keys and copying topics in a cluster, also at nodes that lack a replica."""
import glob
import json
import subprocess
from pathlib import Path

from cluster_nodes import run, whole
from tap import equal, say
from topic_lib import attempt, configs, ends, records
from waits import comes_true, wait_for


def at(node):
    return "--netns", node.net, "--broker", node.name


def produce(node, name, lines):
    for partition in "012":
        subprocess.run(("kbroker", *at(node), "produce", name, "-p", partition, "--key-separator",
                        ":"), input=lines, check=True)


def has_secret(node, name):
    return any(b"secret" in Path(path).read_bytes() for path in glob.glob(f"{node.dir}/{name}-*/*"))


def erase(node, name):
    result = json.loads(node.run("topic", "erase", name, "--key", "ann", "--json"))
    return {place["kind"]: sorted(map(int, place["names"])) for place in result["copies"]
            if place["kind"].startswith("replica")}


def try_erase(node, name, *options):
    return attempt(*at(node), "topic", "erase", name, "--key", "ann", *options)


def slow_replica(nodes):
    first, _, third = nodes
    produce(first, "wide", b"ann:secret\n")
    third.run("broker", "alter", "--config", "log.cleaner.enable=false")
    ends("a replica that does not compact fails the command",
         try_erase(first, "wide", "--timeout", "1m"), 1, "not all replicas have compacted")
    third.run("broker", "alter", "--config", "log.cleaner.enable=true")
    erase(first, "wide")
    say(not has_secret(third, "wide"), "a repeat waits for it")


def dead_replica(nodes):
    first, second, third = nodes
    produce(first, "wide", b"ann:secret\n")
    say(comes_true(lambda: has_secret(third, "wide")), "a new value reaches a node")
    third.stop_broker()
    third.kill_daemon()
    done = try_erase(first, "wide", "--timeout", "30s")
    ends("the command fails while that is down", done, 1, f"node {third.id} is down or behind")
    ends("and lists the replicas", done, 1, f"replicas on nodes {second.id}:")
    with subprocess.Popen(("kbroker", *at(first), "topic", "erase", "wide", "-k", "ann")) as waits:
        wait_for(lambda: configs("wide", first.run).get("max.compaction.lag.ms"))
        third.start_broker()
        third.start_daemon()
    equal("it succeeds if the node returns in time", (waits.returncode, has_secret(third, "wide")),
          (0, False))
    for partition in range(3):
        whole(nodes, "wide", partition)


def no_replica(nodes):
    nodes[0].run("topic", "create", "pair", "-r", "2", "--config", "cleanup.policy=compact")
    subprocess.run(("kbroker", *at(nodes[0]), "produce", "pair", "--key-separator", ":"),
                   input=b"ann:secret\n", check=True)
    holders = [node for node in nodes if has_secret(node, "pair")]
    other, = set(nodes) - set(holders)
    ends("a node without a replica names those that can verify", try_erase(other, "pair"), 1,
         f"(?s)has no replica.*({holders[0].id},{holders[1].id}|{holders[1].id},{holders[0].id})")
    for node in holders:
        equal("where the command succeeds", erase(node, "pair"), {})
    say(not any(has_secret(node, "pair") for node in nodes), "and no replica has the value")


def main(nodes):
    first, second, third = nodes
    for node in nodes:
        node.run("broker", "alter", "--config", "log.cleaner.backoff.ms=1s",
                 "--config", "log.flush.offset.checkpoint.interval.ms=4s")
    for name, factor in (("wide", "3"), ("narrow", "1")):
        first.run("topic", "create", name, "-p", "3", "-r", factor,
                  "--config", "cleanup.policy=compact")
        produce(first, name, b"ann:secret\nbob:1\n")
        before = configs(name, first.run)
        second.run("topic", "copy", name, f"{name}.copy")
        produce(first, name, b"eve:2\n")
        third.run("topic", "copy", name, f"{name}.copy")
        equal(f"another node continues the copy of {name}", records(f"{name}.copy", first.run),
              records(name, first.run))
        equal("which has its configs", configs(f"{name}.copy", first.run), before)
        equal("erase leaves no replica to check", erase(second, name), {})
        equal("no node has the values", [has_secret(node, name) for node in nodes], [False] * 3)
        equal("the other keys stay", sum(bool(r["payload"]) for r in records(name, third.run)), 6)
        say(comes_true(lambda n=name, b=before: configs(n, third.run) == b), "and its configs")
    ends("--check names the other replicas", try_erase(second, "wide", "--check"), 0,
         "replicas on nodes")
    no_replica(nodes)
    slow_replica(nodes)
    dead_replica(nodes)


run(main)
