#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A warning names the follower whose slow or lossy link delays commits, and nothing moves."""
import subprocess
import time

from cluster_moves import ask, does
from cluster_nodes import PORT, metadata, run
from device_lib import batch
from listener_client import Connection
from sickness import lose_packets
from tap import equal, say
from waits import comes_true


def main(nodes):
    one, _, three = nodes
    one.run("topic", "create", "t", "--partitions", "3", "--replication-factor", "3")
    before = metadata(one, ["t"])
    partition, = (number for (_, number), (leader, _) in before.items() if leader == one.id)
    client, records = Connection((one.address, PORT)), batch((bytes(200000),))
    errors = set()

    def named(writes=2):
        errors.update(client.produce("t", partition, records)[0] for _ in range(writes))
        return [each["node"] for each in ask(one, "cluster status")["health"]["warnings"]
                if each["kind"] == "replication_slow"]

    equal("a good link has no warning", named(), [])
    subprocess.run(("tc", "qdisc", "replace", "dev", f"kbv{three.id}", "root", "netem", "rate",
                    "1mbit"), check=True)
    say(comes_true(lambda: named() == [three.id], 30, 1), "a link of 1 Mbit/s is named")
    does("the check shows the warning, and succeeds", one, "cluster status --check",
         f"Replication to node {three.id} is slow")
    equal("nothing has moved or failed", (metadata(one, ["t"]), errors), (before, {0}))
    subprocess.run(("tc", "qdisc", "del", "dev", f"kbv{three.id}", "root"), check=True)
    say(comes_true(lambda: not named(), 45, 10), "the warning ends after the repair")
    lose_packets(three, 10)
    began = time.monotonic()
    say(comes_true(lambda: named(10) == [three.id], 120, 1), "a lossy link is named")
    print(f"# that took {time.monotonic() - began:.0f} s")
    lose_packets(three, 0)


run(main)
