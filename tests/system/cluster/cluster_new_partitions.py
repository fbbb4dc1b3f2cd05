#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A broker learns of new partitions before it learns their leaders. Clients see both at once."""
from cluster_lib import join, run
from cluster_nodes import metadata
from nlclient import K, attr, u32
from tap import equal, say
from waits import comes_true

UUID = bytes(range(1, 17))
FIRST = {("t", 0): (1, [1])}


def main(one, *_):
    join([one], bytes(range(32)))
    # The daemon says this before it sends new partitions.
    one.client.ask(K["KBROKER_CMD_CLUSTER_SET"], attr(K["KBROKER_A_CLUSTER_LACKS_TOPICS"], b"\1"))
    one.topic("t", UUID)
    equal("a new topic is not shown at first", metadata(one, ["t"]), {})
    one.replica("t", UUID, 1, 0, 0, [1], [1])
    equal("it appears with its leader", metadata(one, ["t"]), FIRST)
    grown = (attr(K["KBROKER_A_TOPIC_NAME"], "t") + attr(K["KBROKER_A_TOPIC_ID"], UUID) +
             u32(K["KBROKER_A_TOPIC_PARTITIONS"], 2))
    one.operation(one.client.ask(K["KBROKER_CMD_TOPIC_SET"], grown), K["KBROKER_A_TOPIC_OP_ID"])
    equal("an added partition is not shown at first", metadata(one, ["t"]), FIRST)
    say(comes_true(lambda: ("t", 1) in metadata(one, ["t"])), "it is not hidden for ever")


run(main)
