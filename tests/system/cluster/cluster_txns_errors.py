#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A coordinator's refusal reaches a transactional producer with Kafka's error, whichever broker
leads the partition. A late EndTxn changes nothing.
"""
from cluster_nodes import Node, leader_of, run, whole
from tap import equal, say
from txn_refusals import check_expiry, check_late_end, check_refusals

PARTITIONS = [("t", number) for number in range(3)]
Node.configs = ("transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=3")


def main(nodes: list[Node]) -> None:
    def alter(config: str) -> None:
        for node in nodes:
            node.run("broker", "alter", "--config", config)

    nodes[0].run("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
    say(all(whole(nodes, *each) for each in PARTITIONS), "a topic has three replicas")
    equal("each broker leads a partition",
          {leader_of(nodes, *each) for each in PARTITIONS}, {node.id for node in nodes})
    check_late_end(nodes, PARTITIONS[0], alter)
    check_refusals(nodes, PARTITIONS)
    check_expiry(nodes, PARTITIONS,
                 lambda text: nodes[0].run("broker", "alter", "--all-brokers", "--config", text))


if __name__ == "__main__":
    run(main)
