#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""Two nodes of three are lost while the third runs. "cluster rescue" keeps what that one has, its clients go on,
the old nodes stay out, and new ones get the replicas.
"""
import os
import pty
import shutil
import subprocess

import txn_client
from cluster_moves import ask, command, does, ends, factors
from cluster_nodes import Producer, check_readback, run, whole
from cluster_rescue_lib import Survivor, lose, lose_majority, printed
from tap import equal, say
from waits import comes_true, wait_for


def answered(node, answer):
    """The command at a terminal"""
    ours, theirs = pty.openpty()
    os.write(ours, answer)
    return subprocess.Popen(command(node, "cluster rescue"), stdin=theirs, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def settings(node):
    return [node.run(what, "list") for what in ("user", "acl", "quota")]


def group_reads(node, count):
    return node.run("consume", "jobs", "--group", "g", "--from-beginning", "--count", str(count)).split()


def fill(one):
    does("healing is switched off", one, "cluster heal off")
    for topic in ("load", "jobs", "txn"):
        one.place(topic, 2, 3, 1)
    one.place("elsewhere", 2, 3)
    one.run("topic", "alter", "elsewhere", "--config", "min.insync.replicas=2")
    one.write("elsewhere", "lost")
    one.write("jobs", "a", "b")
    equal("a group reads", group_reads(one, 2), ["a", "b"])
    subprocess.run(("kbroker", "--netns", one.net, "--broker", one.name, "user", "add", "alice", "--password-file", "-"),
                   input=b"secret", check=True)
    one.run("acl", "add", "alice", "read", "topic:jobs")
    one.run("quota", "set", "--user", "alice", "--producer-byte-rate", "10M")


def refusals(nodes):
    one, two, three = nodes
    does("a cluster with a majority is not rescued", one, "cluster rescue --yes", "has a majority", 1)
    does("a survivor is in maintenance", one, "cluster maintenance on")
    lose_majority(one, two, three)
    does("nor is one whose survivors are a majority", one, "cluster rescue --yes --survivors 1,2", "cluster start", 1)
    does("a survivor must be a member", one, "cluster rescue --yes --survivors 7", "node 7 is not a member", 1)
    does("and have a number", one, "cluster rescue --yes --survivors two", "not a list of node ids", 2)
    does("status names the command", one, "cluster status", "kbroker cluster rescue", 1)
    equal("a dry run lists the partition without a replica", ask(one, "cluster rescue --dry-run")["at_risk"],
          [{"topic": "elsewhere", "partitions": "0", "has_replica": False}])
    does("a script must give --yes", one, "cluster rescue", "--yes", 1, "yes\n")
    ends("an operator can say no", answered(one, b"n\n"), "cut off", 1)
    say(one.process.poll() is None and not [name for name in os.listdir(one.daemon_dir) if "rescue" in name], "nothing has changed")


def old_nodes(nodes):
    """They were not wiped. Return the id that they give to a producer."""
    one, two, three = nodes
    for node in (two, three):
        node.start_broker()
        node.start_daemon()
    say(comes_true(lambda: two.alive() == {2, 3}), "the old nodes form the old cluster")
    stray = txn_client.Producer((two, three), "stray", 2)
    stray.init(60000)
    equal("the new one has none of them", set(one.status()), {("broker", 1), ("daemon", 1)})
    lose(two, three)
    return stray.who[0]


def main(nodes):
    one = nodes[0]
    fill(one)
    before = settings(one)
    txn = txn_client.Producer(nodes, "open", 2)
    say(not txn.init(600000) and not txn.produce(("txn", 0), None, [b"before"], 60)[0], "a transaction is open")
    load = Producer(nodes, "load", 0)
    load.start()
    say(load.writes(), "a producer writes")
    device = os.open(f"/dev/{one.name}/jobs/0", os.O_WRONLY)
    refusals(nodes)

    join = printed(ends("the rescue says to wipe the lost nodes", answered(one, b"Yes\n"), "Wipe the lost nodes"))
    say(os.listdir(f"{one.daemon_dir}/raft.before-rescue.1"), "the daemon's old log is kept")
    say(load.writes() and load.stop() and check_readback(one, load), "the producer goes on, and has lost nothing")
    say(not txn.produce(("txn", 0), None, [b"after"], 60)[0] and not txn.end(True, 60) and
        comes_true(lambda: one.values("txn") == ["before", "after"]), "the transaction is committed")
    say(os.write(device, b"c\n") == 2, "a device that was open takes a record")
    os.close(device)
    equal("the group goes on at its offset", group_reads(one, 1), ["c"])
    one.write("elsewhere", "new")
    equal("the partition without a replica begins empty", one.values("elsewhere"), ["new"])
    equal("users, ACLs and quotas are kept", settings(one), before)
    does("so is the setting for healing", one, "cluster heal", "off")
    one.run("topic", "alter", "txn", "--partitions", "2")
    does("a second rescue is refused", one, "cluster rescue --yes", "needs no rescue", 1)
    fresh = txn_client.Producer([one], "fresh", 2)
    fresh.init(60000)
    say(all(abs(fresh.who[0] - theirs) > 1 << 28 for theirs in (old_nodes(nodes), txn.who[0])), "new producer ids are far from theirs")

    for node in nodes[1:]:
        shutil.rmtree(node.dir)
        shutil.rmtree(node.daemon_dir)
        does("a wiped node joins", node, f"{join} --dir {node.dir}")
    nodes[2].stop_broker()
    does("a move to a stopped broker begins", one, "cluster reassign elsewhere/0 --replicas 1,3")
    wait_for(lambda: factors(one, "elsewhere") == {2})
    one.write("elsewhere", "moving")
    equal("the partition stays writable", one.values("elsewhere"), ["new", "moving"])
    does("that broker starts", nodes[2], "cluster start")
    wait_for(lambda: one.in_sync("elsewhere") == {1, 3})
    does("a rebalance restores the replicas", one, "cluster rebalance --replication-factor 3")
    say(comes_true(lambda: factors(one) == {3}) and whole(nodes, "load") and
        comes_true(lambda: all(node.log("load", 0) == one.log("load", 0) for node in nodes)), "of all topics")
    lose(one)
    say(comes_true(lambda: nodes[1].alive() == {2, 3}), "the cluster outlives the survivor")
    nodes[1].write("jobs", "d")
    say(comes_true(lambda: nodes[2].values("jobs") == list("abcd")), "with its records")


Survivor.configs = ("offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3")
run(main, kind=Survivor, failover=True)
