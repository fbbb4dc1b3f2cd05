#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The Python package in a cluster that has lost the only replica of a partition."""
from cluster_groups import coordinator
from cluster_nodes import Node, run
from cluster_queues import dev, place
from package_lib import kbroker, raises
from tap import diag, equal
from waits import wait_for


def main(nodes):
    one, _two, three = nodes
    one.run("topic", "create", "t", "--partitions", "2", "--replication-factor", "1")
    for partition, node in enumerate((one, three)):
        place(nodes, "t", node, partition=partition)
    wait_for(lambda: coordinator(one, "m"))
    with kbroker.Producer("t", devices=dev(one)) as producer:
        for n in range(10):
            producer.send("v", partition=n % 2)
    options = {"idle": 5, "devices": dev(one)}
    consumer = kbroker.Consumer("t", start=0, **options)
    three.kill_daemon()
    three.stop_broker("--now")
    worker, member = kbroker.Worker("t", "w", **options), kbroker.Member("t", "m", **options)
    for reader in worker, member, consumer:
        name, count = type(reader).__name__, 0
        with reader, raises(f"a {name} is not idle without a leader", kbroker.Stuck) as caught:
            for record in reader:
                count += record.partition == 0
                if isinstance(record, kbroker.Job):
                    record.accept()
        diag(str(caught))
        equal("it has read the other partition", count, 5)
    three.start_broker()
    three.start_daemon()


Node.configs = ("offsets.topic.num.partitions=1", "delivery.timeout.ms=15000")
run(main, failover=True)
