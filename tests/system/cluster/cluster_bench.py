#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The benchmarks in a cluster, whose partitions have several leaders."""
import json

from cluster_nodes import PORT, Node, metadata, run
from tap import equal, say


def main(nodes: list[Node]) -> None:
    one = nodes[0]
    small = ("--json", "--rounds", "1", "--max-bytes", "1M")
    output = one.run("bench", "compare", f"{one.address}:{PORT}", *small, "--tail", "--topic", "t",
                     "--partitions", "7", "--replication-factor", "3", "--rate", "700",
                     "--lead-in", "0", "--duration", "1s")
    produced = json.loads(output)["results"][0]["produced"]
    equal("three nodes lead", len({each[0] for each in metadata(one, ["t"]).values()}), 3)
    equal("together they get the rate", round(produced, -2), 700)
    stored = one.run("consume", "t", "--offset", "earliest", "--exit", "--format", "%p\\n").split()
    equal("the topic has the reported records", len(stored), produced)
    say(all(60 < stored.count(str(n)) < 140 for n in range(7)), "each partition has its share")

    report = json.loads(one.run("bench", "report", "-", *small, "--yes", "--quiet",
                                "--partitions", "1", "--duration", "1ms"))
    equal("a report measures all loads", {row["state"] for row in report["results"]}, {"measured"})


run(main)
