#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The first worker of a cluster opens its queue while the leader of a partition has not heard of __consumer_offsets
yet. That leader has no worker of its own, and still delivers its jobs once it has caught up.
"""
import signal

from cluster_devices import Reader
from cluster_groups import coordinator
from cluster_nodes import Node, run
from cluster_queues import dev, place
from tap import say
from waits import comes_true, wait_for


def main(nodes):
    one, _two, three = nodes
    one.run("topic", "create", "t", "--partitions", "2", "--replication-factor", "1")
    for partition, node in enumerate((one, three)):
        place(nodes, "t", node, partition=partition)
        with open(f"{dev(node)}/t/{partition}", "wb", buffering=0) as device:
            device.write(b"%d\n" % partition)
    three.process.send_signal(signal.SIGSTOP)
    try:
        # These names fall into all three partitions. The open ends once node 3 has left the in-sync set.
        names = "jobs0", "jobs1", "jobs2"
        wait_for(lambda: all(coordinator(one, name) for name in names))
        group = next(name for name in names if coordinator(one, name)[0] != three.id)
        worker = Reader(one, f"t/+{group}")
        say(comes_true(lambda: worker.values == [0]), "the worker gets the job of its own node")
        say(comes_true(lambda: group in one.run("group", "list")), "and has made the group")
    finally:
        three.process.send_signal(signal.SIGCONT)
    say(comes_true(lambda: worker.values == [0, 1]), "then it gets the job of the late leader", str(worker.values))
    worker.kill()


Node.configs = ("offsets.topic.num.partitions=3", "replica.lag.time.max.ms=2000")
run(main)
