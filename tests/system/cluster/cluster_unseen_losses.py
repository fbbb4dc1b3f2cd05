#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""In a cluster: --hold on several nodes, and which node reports a failed .pipe."""
import json
import subprocess

from cluster_nodes import leader_of, run, whole
from hold_lib import GROUPS, holders, options
from tap import equal, say
from waits import comes_true, wait_for

# The nodes of a test share /run, where the commands of one machine take turns.
OWN_RUN = "unshare", "--mount", "sh", "-ec", 'mount -t tmpfs run /run/kbroker; exec "$@"', "-"


def listed(node):
    return sorted(holders("t", node.run))


def worker(node, group):
    return subprocess.Popen((*OWN_RUN, "kbroker", "--netns", node.net, "--broker", node.name,
                             "work", "t", "--group", group, "--hold", "--idle", "1ms", "true"))


def holds(nodes):
    workers = [worker(node, f"g{node.id}") for node in nodes]
    equal("three nodes add groups together", [each.wait() for each in workers], [0, 0, 0])
    say(comes_true(lambda: listed(nodes[0]) == ["g1", "g2", "g3"]), "the list has them all",
        str(listed(nodes[0])))
    late = worker(nodes[0], "late")
    wait_for(lambda: "late" in listed(nodes[0]))
    nodes[1].run("topic", "alter", "t", *options(f"{GROUPS}=other"))
    equal("a worker whose entry is overwritten adds it again", (late.wait(), listed(nodes[0])),
          (0, ["late", "other"]))
    nodes[0].run("topic", "alter", "t", "--delete-config", GROUPS)


def reporters(nodes, kind):
    return [node.id for node in nodes
            for each in json.loads(node.run("top", "--json"))["attention"] if each["kind"] == kind]


def known_cut(node):
    """The node leads one partition of the topic, and follows the others."""
    shells = {script: subprocess.Popen(("bash", "-c", script)) for partition in range(3)
              for path in [f"/dev/{node.name}/brief/{partition}"]
              for script in (f"printf text >{path}", f"echo text >{path}.pipe")}
    equal("once the node knows that it is cut off, a shell sees the failure",
          {each: shell.wait() for each, shell in shells.items()}, dict.fromkeys(shells, 1))


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    for name in "brief", "plain":
        nodes[0].run("topic", "create", name, "--partitions", "3", "--replication-factor", "3",
                     "--config", "delivery.timeout.ms=3000")
    whole(nodes, "t")
    holds(nodes)
    leader = leader_of(nodes, "t", 0)
    follower = next(node for node in nodes if node.id != leader)

    script = ("{ printf text >&3; echo a; echo >&2; read -r _; echo b; } "
              f">/dev/{follower.name}/t/0.pipe 3>/dev/{follower.name}/plain/0")
    with subprocess.Popen(("bash", "-c", script), stdin=subprocess.PIPE,
                          stderr=subprocess.PIPE) as shell:
        shell.stderr.readline()
        follower.link("down")
        shell.communicate(b"\n")
    equal("a shell on a node that is cut off sees no error", shell.returncode, 0)
    equal("top on that node reports the .pipe, and the line without a newline",
          reporters([follower], "pipe_failed"), [follower.id] * 2)
    known_cut(follower)
    follower.link("up")
    whole(nodes, "t")
    equal("also when the node is back, for all three topics", reporters(nodes, "pipe_failed"),
          [follower.id] * 3)


run(main)
