#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""On a node, "kbroker repair" gives up only records that no other replica has."""
import shutil
import subprocess
from pathlib import Path

from cluster_nodes import leader_of, readback, run, whole
from tap import equal, say
from waits import comes_true, wait_for

RECORDS = [(number, f"<{number}>") for number in range(5)]


def fill(nodes, name, replicas):
    nodes[0].run("topic", "create", name, "--partitions", "1", "--replication-factor", replicas,
                 "--mode", "0644")
    for _, value in RECORDS:
        Path(f"/dev/{nodes[0].name}/{name}/0").write_text(value + "\n")


def damage(node, name):
    node.stop_broker()
    path, = Path(node.dir).glob(f"{name}-0/*.log")
    path.write_bytes(path.read_bytes().replace(b"<2>", b"<?>")[:-1])


def repair(name, node, status, text, *options):
    done = subprocess.run(("kbroker", "repair", "--dir", node.dir, "--daemon-dir", node.daemon_dir,
                           "--yes", *options), capture_output=True, text=True, check=False)
    say(done.returncode == status and text in done.stdout, name, done.stdout, done.stderr)


def main(nodes):
    fill(nodes, "t", "3")
    node = nodes[2]
    damage(node, "t")
    repair("a log that others have is left", node, 1, "has a leader", "--accept-loss", "t/0")
    node.start_broker()
    say(comes_true(lambda: node.log("t", 0) == nodes[0].log("t", 0)) and whole(nodes, "t"),
        "and the cluster copies it")

    fill(nodes, "one", "1")
    node = nodes[leader_of(nodes, "one", 0) - 1]
    damage(node, "one")
    node.start_broker()
    wait_for(lambda: "waiting" in node.run("cluster", "status", "--daemon-dir", node.daemon_dir))
    damage(node, "t")
    repair("one lost partition permits no loss in another", node, 1, "has a leader",
           "--accept-loss", "t/0")
    shutil.rmtree(f"{node.dir}/__cluster_metadata-0")
    repair("an only replica needs the option", node, 1, "--accept-loss one/0")
    repair("and is repaired with it", node, 1, "abandon offsets 4 to 4", "--accept-loss", "one/0")
    node.start_broker()
    say("StandardAuthorizer" in node.run("broker", "describe", "--configs"), "its ACLs are on")
    node.run("broker", "alter", "--delete-config", "authorizer.class.name")
    wait_for(lambda: leader_of([node], "one", 0))
    Path(f"/dev/{node.name}/one/0").write_text("new\n")
    equal("it leads again", readback(node, "one", 0), [*RECORDS[:2], RECORDS[3], (5, "new")])
    say(whole(nodes, "t"), "the node is in sync, although its metadata log was lost")
    equal("the controller restores the modes", Path(f"/dev/{node.name}/t/0").stat().st_mode & 0o777,
          0o644)


run(main)
