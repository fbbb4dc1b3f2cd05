#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""retention.hold.groups in a cluster: followers, a coordinator that is away, and a failover."""
import os

from cluster_nodes import PORT, Node, leader_of, run, whole
from config_client import TOPIC, Configs
from hold_lib import GROUPS, HOUR, OFTEN, SHORT, age, checked, commit, options, reaches, starts
from queue_lib import ACCEPT, EXPLICIT, Worker
from queue_view_lib import refused
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = "offsets.topic.num.partitions=1", OFTEN
OFFSETS = "__consumer_offsets"


def main(nodes):
    first = nodes[0]
    first.run("topic", "create", "t", "--replication-factor", "3", *options(SHORT[0], "retention.ms=-1"))
    first.run("topic", "create", "tick", "--partitions", "3", "--replication-factor", "1", *options(*SHORT))
    first.run("topic", "alter", "t", *options(f"{GROUPS}=reader,jobs"))
    refused("a hold excludes compaction", "cannot have both", first.run, "topic", "alter", "t", *options("cleanup.policy=compact"))
    whole(nodes, "t")
    wait_for(lambda: all(os.path.exists(f"/dev/{node.name}/tick/2") for node in nodes))
    ticks = {leader_of(nodes, "tick", partition): partition for partition in range(3)}

    def kept_from(among):
        for node in among:
            checked("tick", ticks[node.id], node.run, f"/dev/{node.name}")
        return [starts("t", node.run)[0] for node in among]

    def accept(node, count):
        with Worker("t", "jobs", count, EXPLICIT, dev=f"/dev/{node.name}") as worker:
            jobs = worker.gather(count)
            for job in jobs:
                worker.ack(ACCEPT, job)
            worker.sync()
        return [job.offset for job in jobs]

    age("t", *[2] * 8, dev=f"/dev/{first.name}")
    commit("reader", "t", 2, first.run)
    accept(first, 4)
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    coordinator, third = (node for node in nodes if node is not leader)
    whole(nodes, OFFSETS)
    first.run("cluster", "reassign", f"{OFFSETS}/0", "--replicas", str(coordinator.id), "--daemon-dir", first.daemon_dir)
    whole([coordinator], OFFSETS)
    coordinator.stop_broker("--now")
    leader.run("topic", "alter", "t", *options(SHORT[1]))
    wait_for(lambda: Configs((third.address, PORT)).config((TOPIC, "t"), "retention.ms")[0] == str(HOUR))
    equal("while the coordinator is away, leader and follower keep everything", kept_from([leader, third]), [0, 0])
    coordinator.start_broker()
    equal("then all replicas begin at the slowest group", [reaches("t", [2], node.run)[0] for node in nodes], [2, 2, 2])

    whole(nodes, "t")
    leader.stop_broker("--now")
    rest = [coordinator, third]
    say(comes_true(lambda: leader_of(rest, "t", 0) in (coordinator.id, third.id)), "the partition gets another leader")
    equal("which holds, too", kept_from(rest), [2, 2])
    commit("reader", "t", 8, third.run)
    equal("and goes on to the start of the queue", [reaches("t", [4], node.run)[0] for node in rest], [4, 4])
    equal("whose jobs are all there", accept(third, 3), [4, 5, 6])
    leader.start_broker()
    whole(nodes, "t")
    equal("the old leader follows", [reaches("t", [7], node.run)[0] for node in nodes], [7, 7, 7])


run(main)
