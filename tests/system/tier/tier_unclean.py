#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""After an unclean election, the records that it has dropped never come back from the store."""
import pathlib
import re
import subprocess

from cluster_nodes import whole
from tap import equal, say
from tier_histories import Ledger
from tier_lib import Service, alter, keep_local, offloaded, offsets
from tier_nodes import cluster, leader, place, run
from waits import wait_for


def begin(name, replicas):
    """All replicas have 100 records. Return their ledger, the leader and the followers."""
    old, log = place(name, *replicas), Ledger(name)
    log.offload(100, old)
    for node in replicas:
        offloaded(name, 100, node=node)
    return log, old, *(node for node in replicas if node is not old)


def elect(name, new, *replicas):
    """The other @replicas are down."""
    new.start_broker()
    wait_for(lambda: new.alive() & {node.id for node in (new, *replicas)} == {new.id})
    cluster(new, "elect", "--unclean", f"{name}/0")
    leader(name, [new])


def takes_over(name, node, other):
    """@node returns and follows @other, which then stops."""
    node.start_broker()
    whole((node, other), name)
    other.stop_broker()
    leader(name, [node])


def has_logged(node, name):
    said = subprocess.check_output("dmesg", text=True)
    cause = "(the leader lacks|cannot compare the remote) records"
    say(re.search(rf"{node.name}: {name}-0: {cause} .*\b1(49|50)\b", said),
        "the kernel's log names the records that it has dropped",
        *(line for line in said.splitlines() if f"{name}-0" in line))


def finish(log, nodes, last):
    alter(log.name, "local.retention.ms=1", node=last)
    log.offload(10, last)
    log.is_read("the new records reach the store", *nodes)
    equal("which is whole", log.verified(last), (0, []))


def empty_leader(name, nodes, count=50, stop=("--crash",), loses=None):
    """The former leader has no record on its disk, and the new leader has uploaded none."""
    log, old, new = begin(name, nodes[1:])
    new.stop_broker()
    log.fork("dropped").offload(50, old)
    keep_local(name, old)
    old.stop_broker(*stop)
    if loses:
        pathlib.Path(old.dir, f"{name}-0", loses).unlink()
    elect(name, new, old)
    log.write(count, new)
    takes_over(name, old, new)
    has_logged(old, name)
    log.is_read(f"the former leader leads again, with the {count} new records", nodes[0], old)
    new.start_broker()
    whole((old, new), name)
    log.is_read("the other replica keeps them", new)
    finish(log, nodes, leader(name, (old, new)))


def longer_log(name, nodes):
    empty_leader(name, nodes, 60)


def clean_stop(name, nodes):
    empty_leader(name, nodes, stop=())


def lost_epochs(name, nodes):
    """The disk of version 0.6.0 has no epoch for an empty log either."""
    empty_leader(name, nodes, stop=(), loses="leader-epoch-checkpoint")


def empty_follower(name, nodes):
    """A third replica has started at the leader's local start, and has never had a record since."""
    log, old, new, third = begin(name, nodes)
    new.stop_broker()
    third.stop_broker()
    log.fork("dropped").offload(50, old)
    keep_local(name, old)
    third.start_broker()
    whole((old, third), name)
    at = offsets(name, node=third)
    equal("a follower starts at the leader's local start", (at.local_start, at.log_end), (150, 150))
    third.stop_broker()
    old.stop_broker("--crash")
    elect(name, new, old, third)
    log.write(50, new)
    takes_over(name, third, new)
    log.is_read("as the leader after an unclean election, it has the new records", third)
    for node in old, new:
        node.start_broker()
    whole(nodes, name)
    log.is_read("so have the others", old, new)
    finish(log, nodes, leader(name, nodes))


def lost_object(name, nodes):
    replicas = nodes[1:]
    common, old, new = begin(name, replicas)
    new.stop_broker()
    common.fork("dropped").offload(50, old)
    old.stop_broker("--crash")
    elect(name, new, old)
    log = common.fork("newer")
    log.offload(50, new)
    with log.objects_lost():
        Service.all[nodes.index(new)].restart()
        log.fails_at("the loss of the newer object does not uncover the older one", 100, 150, new)
    old.start_broker()
    whole(replicas, name)
    offloaded(name, 150, node=old)
    with log.objects_lost():
        new.stop_broker()
        leader(name, [old])
        log.fails_at("nor does it at the former leader, which wrote the older one", 100, 150, old)
    new.start_broker()
    whole(replicas, name)
    log.is_read_again("the object is put back", *nodes)


run(empty_leader, longer_log, clean_stop, lost_epochs, empty_follower, lost_object)
