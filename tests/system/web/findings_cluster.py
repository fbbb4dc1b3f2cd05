#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""All views of a node have the controller's findings and the node's own, each once."""
import subprocess

from cluster_nodes import run
from monitor_lib import Monitor, kinds
from sickness import drop_large_packets, mend_link
from tap import equal, say
from waits import comes_true


def agree(name, node, monitor, wanted, codes):
    """@codes: the exit statuses of the broker's check and of the cluster's"""
    commands = ("broker", "status"), ("cluster", "status", "--daemon-dir", node.daemon_dir)
    views = []

    def is_shown():
        views[:] = [kinds(monitor.get("/state")), monitor.kinds()]
        if views != [wanted] * 2:
            return False
        done = [subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, *words,
                                "--check", "--json"), capture_output=True, check=False)
                for words in commands]
        views.extend(kinds(each.stdout or each.stderr.splitlines()[-1]) for each in done)
        views.append(kinds(node.run("top", "--json", "-i", "1")))
        return all(view == wanted for view in views) and [each.returncode for each in done] == codes
    say(comes_true(is_shown, 30, 2), name, str(views))


def bad_peer(node, peer):
    def passes():
        done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "broker",
                               "status", "--check", "--json"), capture_output=True, check=False)
        return ("brokers_disconnected", node.id) in kinds(done.stdout) and not done.returncode
    drop_large_packets(peer, 1400)
    say(comes_true(passes, 60, 2), "a peer's bad link is shown, but does not fail the node's check")
    mend_link(peer)


def main(nodes):
    one, two, witness = nodes
    with Monitor(one) as monitor:
        agree("a healthy cluster has no finding", one, monitor, [], [0, 0])
        one.run("topic", "create", "t", "--partitions", "1", "--replication-factor", "1")
        few = ("few_replicas", None)
        agree("a warning fails no check", one, monitor, [few], [0, 0])
        equal("advice raises no alert",
              [count for _, count in monitor.series("kbroker_attention")], [0, 0])
        witness.kill_daemon()
        agree("another node's problem fails only the cluster's check", one, monitor,
              [("daemon_silent", 3), few], [0, 1])
        witness.start_daemon()
        bad_peer(one, two)
        one.kill_daemon()
        agree("a node without its daemon fails both", one, monitor, [("daemon_silent", 1)], [1, 1])
        one.start_daemon()


run(main, witness=True)
