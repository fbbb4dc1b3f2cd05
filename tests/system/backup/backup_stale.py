#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A node whose daemon hangs or has died does not pass off its old topics for the cluster's."""
import json
import shutil
import signal
import subprocess

import cluster_nodes
from backup_lib import PLACE, call, ends_with, write
from device_lib import LINES
from tap import equal, say
from waits import comes_true, wait_for


def main(nodes):
    first, _, third = nodes
    there = "--netns", third.net, "--broker", third.name
    ends_with("a cluster without topics is backed up", 0, (*there, "backup", PLACE))
    third.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: first.alive() == {1, 2})
    first.run("topic", "create", "t", "--partitions", "1", "--replication-factor", "3")
    write(f"/dev/{first.name}/t/0", LINES, b"a\n")
    ends_with("a backup fails if the daemon hangs", 1, (*there, "backup", PLACE), "lost contact")

    wait_for(lambda: "broker-set" not in third.run("request", "list"))
    with subprocess.Popen(("kbroker", *there, "backup", PLACE, "--quiet")) as process:
        say(comes_true(lambda: "broker-set" in third.run("request", "list")), "the next one waits")
        third.process.send_signal(signal.SIGCONT)
    equal("and has the new topic when the daemon goes on",
          (process.returncode, call("log", "dump", PLACE, "-f", "%s").stdout), (0, "a"))

    third.kill_daemon()
    wait_for(lambda: first.alive() == {1, 2})
    first.run("restore", PLACE, "t", "--as", "copy")
    equal("another node restores a topic with all three replicas",
          json.loads(first.run("topic", "describe", "copy", "--json"))[0]["replication_factor"], 3)
    commands = [("backup", PLACE), ("restore", PLACE, "--prefix", "x", "--dry-run")]
    commands += [("mirror", "promote")] if shutil.which("kbroker-mirror") else []
    processes = [subprocess.Popen(("kbroker", *there, *command), stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) for command in commands]
    for command, process in zip(commands, processes):
        text = process.communicate()[0]
        say(process.returncode == 1 and "lost contact" in text,
            f"{command[0]} fails without the daemon", text)
    third.start_daemon()
    shutil.rmtree(PLACE)


cluster_nodes.run(main, failover=True)
