#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""Transactions on the devices of a cluster whose leaders and coordinators die: most writes go to other
brokers, and so do markers. Readers see the committed ones, and nothing else.
"""
import os
import random

from cluster_nodes import leader_of, metadata, run, whole
from device_lib import txn_begin, txn_commit, txn_join
from tap import equal, say
from txn_lib import ABORTED, COMMITTED, DOUBT, Writer, read, wrong
from waits import comes_true

SEED = int(os.environ.get("KBROKER_TXN_SEED", random.SystemRandom().randrange(1 << 32)))
PARTITIONS = 4
STATE = "__transaction_state"


def paths_of(node):
    return [f"/dev/{node.name}/t/{p}" for p in range(PARTITIONS)]


def first(nodes):
    """One that is written to all partitions, most of which others lead, and to one that has no replica here"""
    leader = next(node for node in nodes if node.id == leader_of(nodes, "single", 0))
    node = next(node for node in nodes if node is not leader)
    there = paths_of(node) + [f"/dev/{leader.name}/single/0"]
    devices = [os.open(path, os.O_WRONLY) for path in paths_of(node) + [f"/dev/{node.name}/single/0"]]
    txn = txn_begin(devices[0])
    for fd in devices[1:]:
        txn_join(fd, txn)
    for fd in devices:
        os.write(fd, b"first 0 2 0\n")
        os.write(fd, b"first 0 2 1\n")
    equal("nothing can be read before the commit", [read(path)[0] for path in there], [{}] * len(there))
    txn_commit(txn)
    say(comes_true(lambda: all(read(path)[0] == {("first", 0): [2, 2]} for path in there)), "all of it after that")
    for fd in (txn, *devices):
        os.close(fd)


def restarted(nodes, node):
    """It has lost all its leaderships, and the controller would give them back only after minutes."""
    def coordinated():
        return sum(leader == node.id for leader, _ in metadata(nodes[0], [STATE]).values())
    equal("it coordinates nothing", coordinated(), 0)
    fd = os.open(f"/dev/{node.name}/t/0", os.O_WRONLY)
    txn = txn_begin(fd)
    os.write(fd, b"first 1 1 0\n")
    txn_commit(txn)
    os.close(txn)
    os.close(fd)
    say(comes_true(lambda: coordinated() == 1), "T14: its devices commit a transaction, for which it takes one partition")


class First:
    """What first() and restarted() have written"""
    name_, fates = "first", {0: COMMITTED, 1: COMMITTED}


def main(nodes):
    print(f"# KBROKER_TXN_SEED={SEED}", flush=True)
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    nodes[0].run("topic", "create", "single", "--partitions", "1", "--replication-factor", "1")
    say(comes_true(lambda: all(leader_of(nodes, "t", p) is not None for p in range(PARTITIONS)) and
                   leader_of(nodes, "single", 0) is not None), "two topics")
    first(nodes)
    writers = [Writer(SEED, f"n{node.id}", paths_of(node)) for node in nodes[:2]]
    early = set()

    def go_on(what):
        good = all([writer.writes(6) for writer in writers])
        early.update(*(read(path)[0] for path in paths_of(nodes[0])))
        say(good, what)
    go_on("two nodes commit transactions")
    nodes[2].link("down")
    nodes[2].kill_daemon()
    go_on("a node is cut off: they go on")
    nodes[2].link("up")
    nodes[2].start_daemon()
    say(all(whole(nodes, "t", p) for p in range(PARTITIONS)), "it is back")
    go_on("they go on")
    equal("it stops", nodes[2].stop_broker().returncode, 0)
    go_on("and they go on")
    nodes[2].start_broker()
    say(comes_true(lambda: os.path.exists(f"/dev/{nodes[2].name}/t/0")), "it starts")
    restarted(nodes, nodes[2])
    say(all(whole(nodes, "t", p) for p in range(PARTITIONS)), "it is back, too")
    go_on("they still go on")
    say(all([writer.stop() for writer in writers]), "the writers end")
    fates = [fate for writer in writers for fate in writer.fates.values()]
    say(ABORTED in fates, f"{fates.count(COMMITTED)} were committed, {fates.count(ABORTED)} aborted, {fates.count(DOUBT)} in doubt")
    writers.append(First)
    for node in nodes:
        say(comes_true(lambda node=node: not wrong(writers, paths_of(node), early), 120), f"node {node.id} shows the committed ones, and nothing else")
        equal("all of them", wrong(writers, paths_of(node), early)[:10], [])


if __name__ == "__main__":
    run(main, failover=True)
