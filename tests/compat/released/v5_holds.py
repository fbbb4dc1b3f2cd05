#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The backup and the mirror of 0.5.0 move their holds from each node of a cluster at level 8."""
import os
import shutil
import subprocess

import follow_lib
from backup_lib import PLACE
from cluster_nodes import PORT, Node, run
from history_lib import YEAR, Place, add
from hold_lib import GROUPS, options, positions
from tap import equal, say
from versions import built
from waits import comes_true

Node.configs = "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"


def released(node, *argv):
    return ("nsenter", f"--net=/run/netns/{node.net}", f"{built('5')}/tools/kbroker",
            "--broker", node.name, *argv)


def forward(node, hub):
    argv = released(node, "mirror", "--to", f"{hub.address}:{PORT}", "t", "--name", "hub")
    with subprocess.Popen(argv) as mirror:
        try:
            say(comes_true(lambda: positions("__mirror:hub", node.run) == [node.id]),
                f"the mirror moves its hold from node {node.id}")
            say(os.path.samefile(f"/proc/{mirror.pid}/exe", f"{built('5')}/tools/kbroker-mirror"),
                "it is the released program")
        finally:
            mirror.terminate()


def main(nodes):
    place, hub = Place("t"), Node(4)
    nodes[0].run("topic", "create", "t", "--partitions", "1",
                 *options(f"{GROUPS}=__backup:s3,__mirror:hub"))
    try:
        hub.start_broker()
        for node in nodes:
            add("t", ["record"], dev=f"/dev/{node.name}")
            subprocess.run(released(node, *place.backup(*YEAR, "--hold", "s3")), check=True)
            equal(f"the backup moves its hold from node {node.id}",
                  positions("__backup:s3", node.run), [node.id])
            forward(node, hub)
    finally:
        hub.end()
        follow_lib.remove_files()
        shutil.rmtree(PLACE)


follow_lib.need_program()
run(main, level=8)
