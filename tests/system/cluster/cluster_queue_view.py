#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Each node of a cluster shows and changes a queue, whichever brokers coordinate it and have its partitions."""
import os
import shutil

from backup_lib import PLACE
from cluster_nodes import Node, leader_of, run
from queue_lib import ACCEPT, EXPLICIT, HOUR_MS, RELEASE, Worker, numbered, outcome, put
from queue_view_lib import described, jobs_of, refused, shows
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = ("offsets.topic.num.partitions=1",)


def places(node, *options):
    return [(job["partition"], job["offset"]) for job in jobs_of("live", *options, command=node.run)]


def control(nodes):
    """Each node changes a partition of each leader, while a worker holds all jobs."""
    with Worker("t", "live", 12, EXPLICIT, dev=f"/dev/{nodes[0].name}") as worker:
        jobs = worker.gather(12)
        for node in nodes:
            equal(f"node {node.id} lists the jobs with their holder", [(job["state"], job["node"], job["value"]) for job in jobs_of("live", command=node.run)],
                  [("working", nodes[0].id, str(offset)) for offset in range(4)] * 3)
        nodes[1].run("group", "pause", "live")
        for partition in range(3):
            nodes[1].run("group", "cancel", "live", f"{partition}:1")
            nodes[2].run("group", "release", "live", f"{partition}:2")
        equal("the worker has lost the jobs that were cancelled or released", {outcome(worker.ack, ACCEPT, job) for job in jobs if job.offset in (1, 2)}, {"ESTALE"})
        say(worker.idle(0.1), "no leader of a paused queue delivers")
        nodes[2].run("group", "resume", "live")
        equal("and all do after the pause", sorted(job[:3] for job in worker.gather(3)), [(partition, 2, 1) for partition in range(3)])
        nodes[1].run("backup", PLACE)
        nodes[2].run("group", "purge", "live")
        equal("a purge reaches all leaders", places(nodes[0]), [])
    wait_for(lambda: described("live", nodes[0].run)["state"] == "empty")
    nodes[2].run("restore", PLACE, "t", "--as", "u")
    equal("a restore in a cluster has the jobs that were unfinished", places(nodes[0], "--topic", "u"),
          [(partition, offset) for partition in range(3) for offset in (0, 2, 3)])
    shutil.rmtree(PLACE)


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", "3", "--replication-factor", "1")
    say(comes_true(lambda: all(os.path.exists(f"/dev/{node.name}/t/2") for node in nodes)), "all nodes have the topic")
    for partition in range(3):
        put("t", *numbered(4), partition=partition, dev=f"/dev/{nodes[0].name}")
    control(nodes)
    for node in nodes:
        node.run("group", "reset-offsets", "g", "--queue", "--topic", "t", "--to-offset", "-1")
        group = shows(f"node {node.id} sets the start of a new queue", "g", node.run, waiting=3, stuck_partitions=0)
        equal("it has the defaults of a queue", group["offsets"][0]["queue"]["dead_letter_topic"], "dlq.t.g")
        node.run("group", "delete", "g", "--offsets", "t")
        equal("the node deletes its topic", described("g", node.run)["offsets"], [])
        node.run("group", "delete", "g")
        refused("and the group", "does not exist", described, "g", node.run)

    here, other = (node for node in nodes if node.id != group["coordinator"])
    with Worker("t", "g", 12, EXPLICIT, dev=f"/dev/{here.name}") as worker:
        for job in worker.gather(12):
            if job.offset < 2:
                worker.ack(RELEASE if job.offset else ACCEPT, job, job.offset * HOUR_MS)
        for node in nodes:
            group = shows(f"node {node.id} has the figures of all leaders", "g", node.run, waiting=0, working=6, delayed=3, accepted=3)
            equal("and the holders", [(job["partition"], job["offset"], job["count"], job["pid"], job["node"]) for job in group["jobs"]],
                  [(partition, 2, 2, os.getpid(), here.id) for partition in range(3)])
        refused("a queue with a worker is not reset", "has members", other.run, "group", "reset-offsets", "g", "--all-topics", "--to-latest")
    shows("the figures stay without a worker", "g", other.run, waiting=6, working=0, delayed=3, accepted=3)
    wait_for(lambda: described("g", other.run)["state"] == "empty")
    other.run("group", "reset-offsets", "g", "--all-topics", "--to-earliest")
    shows("a reset reaches all leaders", "g", here.run, waiting=12, delayed=0, accepted=0)

    led = sum(leader_of(nodes, "t", partition) == other.id for partition in range(3))
    other.stop_broker("--now")
    group = shows("a partition without its leader is stuck, and the others are shown", "g", here.run,
                  stuck_partitions=led, waiting=12 - 4 * led)
    say(any("no leader" in (at["queue"]["stuck"] or "") for at in group["offsets"]), "the reason is named")
    refused("and nothing is purged then", "nothing was purged", here.run, "group", "purge", "g")
    say("does not answer" in here.run("group", "pause", "g"), "a pause names the leader that it has not reached")


if __name__ == "__main__":
    run(main)
