#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""All views of a node have the controller's findings and the node's own, each once."""
import subprocess

from cluster_nodes import run
from monitor_lib import Monitor, kinds
from tap import say
from waits import comes_true


def agree(name, node, monitor, wanted, codes):
    """@codes: the exit statuses of the broker's check and, if it is run, of the cluster's"""
    commands = ("broker", "status"), ("cluster", "status", "--daemon-dir", node.daemon_dir)
    views = []

    def is_shown():
        views[:] = [kinds(monitor.get("/state")), monitor.kinds()]
        if views != [wanted] * 2:
            return False
        done = [subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, *words,
                                "--check", "--json"), capture_output=True, check=False)
                for words in commands[:len(codes)]]
        views.extend(kinds(each.stdout) for each in done)
        views.append(kinds(node.run("top", "--json", "-i", "1")))
        return all(view == wanted for view in views) and [each.returncode for each in done] == codes
    say(comes_true(is_shown, 30, 2), name, str(views))


def main(nodes):
    one, _, witness = nodes
    with Monitor(one) as monitor:
        agree("a healthy cluster has no finding", one, monitor, [], [0, 0])
        one.run("topic", "create", "t", "--partitions", "1", "--replication-factor", "1")
        few = ("few_replicas", None)
        agree("a warning fails no check", one, monitor, [few], [0, 0])
        witness.kill_daemon()
        agree("another node's problem fails only the cluster's check", one, monitor,
              [("daemon_silent", 3), few], [0, 1])
        witness.start_daemon()
        one.kill_daemon()
        agree("a node without its daemon fails its own", one, monitor, [("daemon_silent", 1)], [1])
        one.start_daemon()


run(main, witness=True)
