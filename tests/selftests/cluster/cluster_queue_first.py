#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# long
"""The first worker of a cluster opens its queue while the leader of a partition has not heard of __consumer_offsets
yet. That leader has no worker of its own, and still delivers its jobs once it has caught up.
"""
import signal

from cluster_devices import Reader
from cluster_nodes import Node, run
from cluster_queues import dev, place
from device_lib import say, wait_for


def main(nodes):
    one, _two, three = nodes
    one.run("topic", "create", "t", "--partitions", "2", "--replication-factor", "1")
    for partition, node in enumerate((one, three)):
        place(nodes, "t", node, partition=partition)
        with open(f"{dev(node)}/t/{partition}", "wb", buffering=0) as device:
            device.write(b"%d\n" % partition)
    three.process.send_signal(signal.SIGSTOP)
    try:
        # Node 2 leads nothing, so it becomes the coordinator. The open ends once node 3 has left the in-sync set.
        worker = Reader(one, "t/+jobs")
        say(wait_for(lambda: worker.values == [0]), "the worker gets the job of its own node")
        say(wait_for(lambda: "jobs" in one.run("group", "list")), "and has made the group")
    finally:
        three.process.send_signal(signal.SIGCONT)
    say(wait_for(lambda: worker.values == [0, 1]), "then it gets the job of the late leader", str(worker.values))
    worker.kill()


Node.configs = ("offsets.topic.num.partitions=1", "replica.lag.time.max.ms=2000")
run(main, **{"session.timeout.ms": 30000})
