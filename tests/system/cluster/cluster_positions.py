#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Positions hold their records in a cluster: an absent coordinator, a follower's low disk."""
import errno
import os

from cluster_nodes import Node, leader_of, run, whole
from device_lib import commit as commit_device, fails, join_group
from hold_lib import DAY, OFTEN, SHORT, age, free_space, hold_of, options, reaches, starts
from queue_lib import ACCEPT, EXPLICIT, Worker, put
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = "offsets.topic.num.partitions=1", OFTEN
OFFSETS = "__consumer_offsets"


def main(nodes):
    first = nodes[0]
    first.run("topic", "create", "t", "--replication-factor", "3", *options(SHORT[0]))
    whole(nodes, "t")
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    coordinator, third = (node for node in nodes if node is not leader)
    dev = f"/dev/{third.name}"
    Worker("t", "jobs", dev=dev).close()
    whole(nodes, OFFSETS)
    first.run("cluster", "reassign", f"{OFFSETS}/0", "--replicas", str(coordinator.id),
              "--daemon-dir", first.daemon_dir)
    whole([coordinator], OFFSETS)

    def state_is(what, state, group):
        say(comes_true(lambda: hold_of("t", leader.run)[:2] == (state, group)), what,
            repr(hold_of("t", leader.run)))

    def accept(count):
        with Worker("t", "jobs", count, EXPLICIT, dev=dev) as worker:
            for job in worker.gather(count):
                worker.ack(ACCEPT, job)
            worker.sync()

    def all_reach(start):
        return [reaches("t", [start], node.run)[0] for node in nodes]

    age("t", *[31 * DAY] * 6, dev=dev)
    state_is("the leader learns of a queue from its coordinator", "unlimited", "jobs")
    reader = os.open(f"{dev}/t/all", os.O_RDONLY)
    join_group(reader, b"reader")
    for _ in range(3):
        os.read(reader, 9001)
        commit_device(reader)
    accept(2)
    equal("all replicas begin at its first unfinished job", all_reach(2), [2, 2, 2])

    coordinator.stop_broker("--now")
    state_is("while the coordinator is away, the positions are unknown", "unknown", None)
    equal("and nothing is deleted", [starts("t", node.run)[0] for node in (leader, third)], [2, 2])
    coordinator.start_broker()
    whole(nodes, "t")
    state_is("the next load keeps the queue's hold", "unlimited", "jobs")

    with free_space(third.disk, 8):
        state_is("a follower's low disk makes the leader refuse writes", "refusing", "jobs")
        for node in leader, third:
            fails(f"on node {node.id}", errno.ENOSPC,
                  lambda node=node: put("t", b"refused", dev=f"/dev/{node.name}"))
    wait_for(lambda: hold_of("t", leader.run)[0] == "unlimited")
    accept(4)
    state_is("a device on a third node holds without a limit", "unlimited", "reader")
    equal("from its position", all_reach(3), [3, 3, 3])
    os.close(reader)


run(main, disk=256)
