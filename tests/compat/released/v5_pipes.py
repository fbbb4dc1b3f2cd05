#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A pipe gets the same output as from the command of 0.5.0, although the node has warnings."""
import json
import os
import pty
import re
import subprocess

from cluster_nodes import Node, run
from tap import equal, say
from versions import built
from waits import wait_for

Node.configs = "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"
COMMANDS = ("broker status", "broker status --check", "broker list", "topic list",
            "topic list --deleted", "topic describe t", "partition list", "partition describe t 0",
            "group list", "group describe idle", "group describe jobs", "listener list",
            "cluster status", "cluster status --check")
WARNINGS = "Group idle has no members", "Queue jobs has no workers"


def call(node, program, line, **streams):
    daemon = ("--daemon-dir", node.daemon_dir) if line.startswith("cluster") else ()
    argv = program, "--netns", node.net, "--broker", node.name, *line.split(), *daemon
    return subprocess.run(argv, text=True, check=False, **streams or {"capture_output": True})


def without_times(done):
    return done.returncode, re.sub(r"\d+\.\d+( s)?|\d+ (ms|min)|\d{4,}", "TIME", done.stdout)


def on_terminal(node, line):
    master, slave = pty.openpty()
    done = call(node, "kbroker", line, stdout=slave, stderr=subprocess.PIPE)
    os.close(slave)
    with open(master, "rb", buffering=0) as terminal:
        return terminal.read(65536).decode(), done.stderr


def main(nodes):
    one, = nodes
    one.run("topic", "create", "t", "--partitions", "1")
    one.run("group", "reset-offsets", "idle", "--topic", "t", "--to-earliest")
    one.run("group", "reset-offsets", "jobs", "--topic", "t", "--to-earliest", "--queue")
    subprocess.run(("kbroker", "--netns", one.net, "--broker", one.name, "produce", "t"),
                   input=b"waits\n", check=True)
    wait_for(lambda: [each["kind"] for each in json.loads(one.run("broker", "status", "--json"))
                      ["attention"]].count("group_lag") == 2, 120, 10)
    for line in COMMANDS:
        old = call(one, f"{built('5')}/tools/kbroker", line)
        new = call(one, "kbroker", line)
        say(old.stdout and not old.returncode, f"{line}: 0.5.0 succeeds", old.stderr)
        equal(f"{line}: the output is the same", without_times(new), without_times(old))
        if "status" in line:
            say(all(each in new.stderr for each in WARNINGS),
                f"{line}: standard error has the warnings", new.stderr)
    shown, errors = on_terminal(one, "broker status")
    say(all(each in shown for each in WARNINGS) and not errors,
        "a terminal shows the warnings below the table", shown, errors)


run(main, count=1)
