#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""On a full disk without a reserve, a node's first group gets an error until there is room."""
import os
import subprocess

from cluster_nodes import run
from tap import say
from waits import comes_true


def main(nodes):
    one, = nodes
    one.run("topic", "create", "t", "--partitions", "1")
    with open(f"/dev/{one.name}/t/0", "wb", buffering=0) as device:
        device.write(b"a\n")

    def read():
        return subprocess.run(("timeout", "60", "head", "-n", "1", f"/dev/{one.name}/t/@g"),
                              capture_output=True, text=True, check=False)

    os.truncate(f"{one.dir}/.reserve", 0)
    os.sync()
    one.fill_disk()
    for which in "first", "second":
        done = read()
        say("No space left" in done.stderr, f"the {which} attempt names the cause", repr(done))
    one.free_disk()
    say(comes_true(lambda: read().stdout == "a\n"), "with room the group reads")


run(main, count=1, disk=64)
