#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""An unclean election reuses offsets that the store has, and a rescue finds no replica."""
from backup_lib import write
from cluster_moves import does
from cluster_nodes import leader_of, whole
from cluster_rescue_lib import lose_majority
from device_lib import LINES
from tap import equal
from tier_client import cat
from tier_lib import device, lines, offload, offloaded, offsets
from tier_nodes import all_read, cluster, leader, place, run
from waits import wait_for


def unclean(name, nodes):
    witness, *replicas = nodes
    old = place(name, *replicas)
    new, = (node for node in replicas if node is not old)
    offload(name, 100, node=old)
    offloaded(name, 100, node=new)
    new.stop_broker()
    offload(name, 50, 50, node=old)
    all_read("the store has records that one replica lacks", name, (witness, old), lines(0, 200))
    old.stop_broker("--now")
    wait_for(lambda: leader_of([witness], name, 0) is None)
    new.start_broker()
    wait_for(lambda: new.id in witness.alive())
    cluster(witness, "elect", "--unclean", f"{name}/0")
    leader(name, [new])
    others = b"".join(b"other %d\n" % offset for offset in range(100, 130))
    write(device(name, node=new), LINES, others)
    offloaded(name, 130, node=new)
    wanted = lines(0, 100) + others
    all_read("after an unclean election, readers get the new leader's records", name,
             (witness, new), wanted)
    old.start_broker()
    whole(replicas, name)
    new.stop_broker()
    leader(name, [old])
    offload(name, 100, node=old)
    all_read("the former leader does not bring its own back", name, (witness, old),
             wanted + lines(130, 230))
    new.start_broker()
    whole(replicas, name)


def rescued(name, nodes):
    one, *lost = nodes
    first = place(name, *lost)
    offload(name, 100, 100, node=first)
    lose_majority(one, *lost)
    does("the node without a replica is rescued", one, "cluster rescue --yes --force")
    one.write(name, "new")
    at = offsets(name, node=one)
    equal("its log continues behind the store", (at.log_start, at.log_end), (0, 201))
    offloaded(name, 201, node=one)
    equal("all saved records are back", cat(device(name, node=one)), lines(0, 200) + b"new\n")


run(unclean, rescued)
