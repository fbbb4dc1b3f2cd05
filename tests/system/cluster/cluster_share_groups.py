#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The coordinator of a share group asks other leaders for their lags, and hands the group on when it stops."""
from cluster_nodes import PORT, run, whole
from queue_lib import numbered, put
from share_admin import ShareAdmin
from tap import equal, say
from waits import comes_true

NOT_COORDINATOR, NO_MEMBER = 16, 25


def coordinator(clients):
    """The node that answers for the group"""
    found = []
    assert comes_true(lambda: found.extend(node for node, c in clients.items() if not c.find("g")[0] and not c.starts("g")[1]) or found)
    return found[0]


def main(nodes):
    def lags(c):
        return sorted(lag for _, lag, _ in c.starts("g")[0].values())
    for node in nodes:
        node.run("broker", "alter", "--config", "offsets.topic.num.partitions=1")
    nodes[0].run("topic", "create", "t", "--partitions", "3", "--replication-factor", "1")
    for number in range(3):
        put("t", *numbered(5 + number), partition=number, dev=f"/dev/{nodes[0].name}")
    clients = {node: ShareAdmin((node.address, PORT)) for node in nodes}
    first = coordinator(clients)
    assert whole(nodes, "__consumer_offsets")
    c = clients.pop(first)
    equal("the coordinator resets the group", c.alter("g", "t", dict.fromkeys(range(3), 2)), (0, [0] * 3))
    say(comes_true(lambda: all(other.beat("g", "a", 0, ["t"]).error == NOT_COORDINATOR for other in clients.values())), "the others send members to it")
    say(comes_true(lambda: c.starts("g") == ({("t", number): (2, 3 + number, 0) for number in range(3)}, 0)),
        "it knows the lags of partitions of which it has no replica")
    epoch = c.beat("g", "a", 0, ["t"]).epoch
    first.stop_broker()
    c = clients[coordinator(clients)]
    equal("the next coordinator has the offsets", [start for start, _, _ in c.starts("g")[0].values()], [2] * 3)
    say(comes_true(lambda: lags(c).count(-1) == 1), "only the lag of the stopped broker's partition is unknown")
    equal("the member joins again", (c.beat("g", "a", epoch).error, c.beat("g", "a", 0, ["t"]).assigned), (NO_MEMBER, [[0, 1, 2]]))


run(main)
