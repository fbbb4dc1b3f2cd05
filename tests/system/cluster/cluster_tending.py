#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 1200
"""Moves in a cluster with two racks, while a producer writes: the bandwidth limit, commands that are
interrupted, killed and cancelled, a controller that dies, healing and maintenance.
"""
import http.client
import json
import os
import pty
import re
import select
import signal
import subprocess
import time

from cluster_moves import Filled, InSync, ask, begin, brokers, command, does, ends, factors, join, layout, progress, shares
from cluster_nodes import Node, Producer, check_readback, run
from tap import equal, say
from waits import comes_true

RACKS = {1: "east", 2: "west", 3: "east", 4: "west", 5: "east"}
OFFSETS = "__consumer_offsets"
RATE = 128 << 10
AFTER_MS = 3000


def grow(nodes):
    return join(nodes, rack=RACKS[len(nodes) + 1])


def controller(nodes):
    return next(nodes[daemon["id"] - 1] for daemon in ask(nodes[0], "cluster status")["daemons"] if daemon["role"] == "controller")


def settles(node, condition):
    return comes_true(lambda: condition() and progress(node)["state"] == "idle")


def copying(node):
    return comes_true(lambda: any(move["topic"] == "t" and move["bytes"] for move in progress(node)["partitions"]))


def in_both_racks(node):
    return all(sorted(RACKS[broker] for broker in replicas) == ["east", "west"] for replicas in layout(node, "t").values())


def outlasts(one, silent):
    """Does a node keep its replicas for twice the time after which healing replaces one?"""
    before = layout(one)
    return comes_true(lambda: (brokers(one)[silent.id]["silent_ms"] or 0) > 2 * AFTER_MS) and layout(one) == before


def metrics(node):
    with subprocess.Popen(("kbroker", "--netns", node.net, "--broker", node.name, "web", "--listen", f"{node.address}:9100", "--json"),
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as web:
        try:
            token = json.loads(web.stdout.readline())["token"]
            connection = http.client.HTTPConnection(node.address, 9100, timeout=60)
            connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {token}"})
            return connection.getresponse().read().decode()
        finally:
            web.kill()


def interrupt(one):
    """On a terminal, until the bar has a time"""
    master, slave = pty.openpty()
    process = subprocess.Popen(command(one, "cluster rebalance --rate 4k"), stdout=slave, stderr=slave,
                               preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    screen = bytearray()

    def shows(pattern):
        while select.select([master], [], [], 0)[0]:
            screen.extend(os.read(master, 4096))
        return re.search(pattern, screen, re.S)

    say(comes_true(lambda: shows(rb"moving \[.*about .* left")), "a terminal shows a bar with the time left")
    process.send_signal(signal.SIGINT)
    say(process.wait(60) == 1 and comes_true(lambda: shows(rb"continues to move.*rebalance --cancel")), "Ctrl-C says that it goes on, and how to cancel")
    print("".join(f"#   {line}\n" for line in re.sub(r"\x1b\[\d*.", "", screen.decode()).splitlines()), end="")
    os.close(master)
    os.close(slave)


def cancel(one, nodes):
    before = shares(one, "t")
    interrupt(one)
    say(copying(one), "it does go on")
    does("status shows it", one, "cluster status", "the cluster is rebalancing")
    text = "".join(map(metrics, nodes[:3]))
    say("kbroker_partition_adding_replicas{" in text and re.findall(r"^\w+_underreplicatedpartitions\S* (\d+)", text, re.M) == ["0"] * 3,
        "so do the metrics, without an alert", text)
    waiting = begin(one, "cluster rebalance --rate 5k")
    say(comes_true(lambda: progress(one)["rate"] == 5120), "the same command changes the rate")
    does("it is cancelled", one, "cluster rebalance --cancel")
    ends("which the waiting command reports", waiting, "cancelled", 1)
    say(settles(one, lambda: shares(one, "t") == before), "the moves under way are undone")
    does("nothing is left to cancel", one, "cluster rebalance --cancel", status=1)


def limit(one):
    began = time.monotonic()
    killed = begin(one, f"cluster rebalance --rate {RATE}")
    say(copying(one), "a rebalance begins")
    killed.kill()
    ends("its command is killed", killed, status=-signal.SIGKILL)
    say(settles(one, lambda: shares(one, "t")[4]), "it ends all the same")
    took, copied = time.monotonic() - began, shares(one, "t")[4] * 384000
    # A second's worth goes at once.
    say(took >= copied / RATE - 1.5, f"within the limit: {copied} bytes for node 4 in {took:.1f} s")
    equal("the replicas are even", sorted(shares(one).values()), [5, 6, 6, 6])
    say(in_both_racks(one), "and each partition is in both racks")


def controller_dies(nodes, topic):
    dead = controller(nodes)
    other = next(node for node in nodes if node is not dead)
    waiting = begin(other, "cluster rebalance --replication-factor 3 --rate 64k")
    say(copying(other), "all topics are to get three replicas")
    dead.kill_daemon()
    say(comes_true(lambda: (alive := other.alive()) and dead.id not in alive), "the controller dies meanwhile")
    equal("the new one has the goal and its limit", [progress(other)[key] for key in ("goals", "rate")],
          [[{"kind": "rebalance", "replication_factor": 3}], 65536])
    dead.start_daemon()
    ends("the command waits to the end, with progress for a log", waiting, "% done")
    say(comes_true(lambda: factors(other) == {3}) and topic.replicated(nodes), "three replicas have the records")
    does("back to two", other, "topic alter t --replication-factor 2")
    say(comes_true(lambda: in_both_racks(other)), "which are in both racks")


def heal(nodes):
    one, four, five = nodes[0], nodes[3], nodes[4]
    does("maintenance of another node", one, "cluster maintenance on --id 5", "leads 0 partitions")
    does("healing gets a short time", one, f"cluster heal --after {AFTER_MS}ms", "healing is on")
    five.stop_broker()
    say(outlasts(one, five), "a node in maintenance is not replaced")
    five.start_broker()
    say(comes_true(lambda: 5 in one.alive() and not ask(one, "cluster status")["partitions"]["under_replicated"]), "it comes back")
    does("preferred leaders are elected", one, "cluster elect")
    equal("but not on that node", brokers(one)[5]["leads"], 0)
    does("the maintenance ends", five, "cluster maintenance off")
    say(comes_true(lambda: brokers(one)[5]["leads"]), "and it leads again")

    does("healing is switched off", one, "cluster heal off")
    five.kill_daemon()
    five.stop_broker("--now")
    say(outlasts(one, five), "then a dead node is not replaced")
    four.stop_broker()
    does("healing is switched on", one, "cluster heal on")
    say(outlasts(one, four), "nor while nodes of two racks are silent")
    does("status says why", one, "cluster status", "waiting: ")
    four.start_broker()
    say(settles(one, lambda: not shares(one)[5] and not ask(one, "cluster status")["partitions"]["under_replicated"]),
        "once it alone is silent, its replicas are made again")
    say(in_both_racks(one), "in its rack")
    does("status names the last step", one, "cluster status", "kbroker cluster leave --id 5")
    does("which works", one, "cluster leave --id 5")
    does("healing gets its usual time", one, "cluster heal --after 15m", "15 min")


def drain(one, four):
    does("the plan for a node to leave", four, "cluster leave --dry-run", "-> 0\t")
    waiting = begin(four, "cluster leave --rate 4k")
    say(copying(one) and brokers(one)[4]["leaving"], "it is leaving")
    does("that is cancelled", one, "cluster leave --id 4 --cancel")
    ends("its command fails", waiting, "cancelled", 1)
    say(4 in one.alive() and settles(one, lambda: shares(one, "t")[4]), "and it runs on with its replicas")
    does("it leaves without a command that waits", four, "cluster leave --no-wait")
    say(comes_true(lambda: {number for _, number in one.status()} == {1, 2, 3}), "the cluster removes it")
    does("the same command then stops it", four, "cluster leave")
    say(comes_true(lambda: four.process.poll() is not None), "with its daemon")
    say(in_both_racks(one), "each partition is still in both racks")


def main(nodes):
    one = grow(nodes)
    equal("a new cluster heals after 15 minutes", ask(one, "cluster heal"), {"on": True, "after_ms": 900000})
    grow(nodes)
    topic = Filled(one, "t", 6, 2, 384)
    one.run("consume", "t", "--group", "g", "--count", "1")
    one.run("topic", "create", "live", "--replication-factor", "2")
    in_sync = InSync(one, "t")
    grow(nodes)
    say(settles(one, lambda: factors(one, OFFSETS) == {3}), "internal topics grow to three replicas as nodes join")
    say(shares(one, "t")[3] and in_both_racks(one), "the new node has got a share, from its own rack")
    does("healing is switched off", one, "cluster heal off")
    four = grow(nodes)
    say(settles(one, lambda: not shares(one)[4]), "then a new node stays empty")
    cancel(one, nodes)
    producer = Producer(nodes, "live", 0)
    producer.start()
    limit(one)
    equal("two replicas were in sync all the time", in_sync.smallest(), 2)
    controller_dies(nodes, topic)
    five = producer.nodes[5] = grow(nodes)
    does("a fifth node gets replicas", five, "cluster rebalance --rate unlimited", "full speed")
    does("healing is switched on", one, "cluster heal on")
    heal(nodes)
    drain(one, four)
    does("a topic makes do with two replicas", one, "topic alter live --replication-factor 2")
    last = controller(nodes)
    rest = [node for node in nodes[:3] if node is not last]
    does("the controller's own node leaves", last, "cluster leave", "has left the cluster")
    say(comes_true(lambda: factors(rest[0]) == {2}), "internal topics have shrunk with the cluster")
    say(producer.writes() and producer.stop() and check_readback(rest[0], producer), "no acknowledged record is lost, doubled or reordered")
    say(topic.intact(rest[0]) and topic.replicated(rest), "each replica has all records")


# Small fetches, so that the limit shows with little data
Node.configs = ("replica.fetch.max.bytes=16384", "offsets.topic.num.partitions=3")
run(main, begin=list, failover=True)
