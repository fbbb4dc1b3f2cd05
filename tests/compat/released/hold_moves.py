# SPDX-License-Identifier: GPL-2.0-only
"""A released backup and mirror move their holds from each node of a cluster at their level."""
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


def released(version, node, *argv):
    return ("nsenter", f"--net=/run/netns/{node.net}", f"{built(version)}/tools/kbroker",
            "--broker", node.name, *argv)


def forward(version, node, hub):
    argv = released(version, node, "mirror", "--to", f"{hub.address}:{PORT}", "t", "--name", "hub")
    with subprocess.Popen(argv) as mirror:
        try:
            say(comes_true(lambda: positions("__mirror:hub", node.run) == [node.id]),
                f"the mirror moves its hold from node {node.id}")
            program = f"{built(version)}/tools/kbroker-mirror"
            say(os.path.samefile(f"/proc/{mirror.pid}/exe", program), "it is the released program")
        finally:
            mirror.terminate()


def test(version, nodes):
    place, hub = Place("t"), Node(4)
    nodes[0].run("topic", "create", "t", "--partitions", "1",
                 *options(f"{GROUPS}=__backup:s3,__mirror:hub"))
    try:
        hub.start_broker()
        for node in nodes:
            add("t", ["record"], dev=f"/dev/{node.name}")
            subprocess.run(released(version, node, *place.backup(*YEAR, "--hold", "s3")),
                           check=True)
            equal(f"the backup moves its hold from node {node.id}",
                  positions("__backup:s3", node.run), [node.id])
            forward(version, node, hub)
    finally:
        hub.end()
        follow_lib.remove_files()
        shutil.rmtree(PLACE)


def run_holds(version, level):
    follow_lib.need_program()
    run(lambda nodes: test(version, nodes), level=level)
