#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""On a node's full disk, the first group reads, and a shorter retention makes room in seconds."""
import shutil

from cluster_nodes import run
from tap import equal, say
from waits import comes_true


def main(nodes):
    one, = nodes
    one.run("topic", "create", "t", "--partitions", "1")
    with open(f"/dev/{one.name}/t/0", "wb", buffering=0) as device:
        device.write(b"a\n")
        for _ in range(16):
            device.write(b"x" * 500000 + b"\n")
    one.fill_disk()
    equal("the first group reads", one.run("consume", "t", "--group", "g", "--count", "1"), "a\n")
    one.run("topic", "alter", "t", "--config", "retention.ms=1000")
    say(comes_true(lambda: shutil.disk_usage(one.disk).free > 6 << 20, 20), "retention makes room")


run(main, count=1, disk=64)
