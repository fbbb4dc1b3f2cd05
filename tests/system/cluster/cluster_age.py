#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Old records live for retention.ms after their arrival, and a move does not renew their age."""
import glob
import os
import time

from cluster_nodes import Node, leader_of, run, whole
from hold_lib import OFTEN, SHORT, checked, options, reaches, starts, write_old
from tap import equal
from waits import wait_for

Node.configs = (OFTEN,)


def files(node):
    return sorted(glob.glob(f"{node.dir}/t-0/*.log"))


def move(nodes, name, to):
    nodes[0].run("cluster", "reassign", f"{name}/0", "--replicas", str(to.id),
                 "--daemon-dir", nodes[0].daemon_dir)
    wait_for(lambda: leader_of([to], name, 0) == to.id)
    whole([to], name)


def main(nodes):
    for name in "t", "tick":
        nodes[0].run("topic", "create", name, "--replication-factor", "1", *options(*SHORT))
    wait_for(lambda: all(leader_of(nodes, name, 0) for name in ("t", "tick")))
    old = nodes[leader_of(nodes, "t", 0) - 1]
    new = nodes[old.id % 3]

    def start_at(node):
        move(nodes, "tick", node)
        checked("tick", 0, node.run, f"/dev/{node.name}")
        return starts("t", node.run)

    write_old("t", *[30 * 24] * 3, dev=f"/dev/{old.name}")
    equal("records with old timestamps outlive a retention check", start_at(old), [0])
    now = time.time()
    for path, minutes in zip(files(old), (50, 30, 10), strict=True):
        os.utime(path, (now - 60 * minutes,) * 2)
    move(nodes, "t", new)
    equal("a new replica learns when they have arrived",
          [round((now - os.stat(path).st_mtime) / 60) for path in files(new)], [50, 30, 10])
    equal("as the leader, it keeps them", start_at(new), [0])
    new.run("topic", "alter", "t", *options("retention.ms=20min"))
    reaches("t", [2], new.run)
    equal("until the time since their first arrival has passed", start_at(new), [2])


run(main)
