#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""A whole cluster is rolled back, moved and restarted, and each replica knows its log's history."""
import contextlib
import pathlib

from cluster_nodes import Node, whole
from tap import equal, say
from tier_histories import HISTORY, Ledger, copy, move, own_is_refused, own_succeeds
from tier_lib import in_state, keep_local, offloaded
from tier_nodes import leader, place, run
from waits import wait_for


@contextlib.contextmanager
def stopped(nodes, stays_down=None):
    """The daemons go first, so no leadership moves."""
    for node in nodes:
        Node.kill_daemon(node)
    for node in nodes:
        node.stop_broker("--now")
    yield
    for node in nodes:
        if node is not stays_down:
            node.start_broker()
        node.start_daemon()
    wait_for(lambda: nodes[0].alive() == {node.id for node in nodes if node is not stays_down})


def directories(nodes):
    return [path for node in nodes for path in (node.dir, node.daemon_dir)]


def leads(name, replicas):
    whole(replicas, name)
    return leader(name, replicas)


def roll_back(name, nodes):
    """Only the store has the offsets 100 to 199. Return the ledger of the cluster's history."""
    replicas, log = nodes[1:], Ledger(name)
    log.offload(100, place(name, *replicas))
    with stopped(nodes):
        for path in directories(nodes):
            copy(path, f"{path}.snapshot")
    log.fork("discarded").offload(100, leads(name, replicas))
    with stopped(nodes):
        for path in directories(nodes):
            copy(f"{path}.snapshot", path)
    in_state(name, "not-owner", node=leads(name, replicas))
    return log.fork("second")


def rolled_back(name, nodes):
    without, *replicas = nodes
    log = roll_back(name, nodes)
    own_is_refused("a node without a replica does not give up the newer records", name, without)
    log.write(120, leads(name, replicas))
    for node in nodes:
        own_is_refused(f"node {node.id} refuses after producers have written past them", name, node)
    own_succeeds("--discard works on the node without a replica", "--discard", node=without)
    for node in replicas:
        offloaded(name, log.end, node=node)
    log.is_read("the store has the cluster's records", *nodes)


def moved(name, nodes):
    without, *replicas = nodes
    log = Ledger(name)
    log.offload(100, place(name, *replicas))
    for what in "all records are only in the store", "some are only on the disks":
        for node in nodes:
            with stopped(nodes):
                move(node.dir)
            in_state(name, "not-owner", node=leads(name, replicas))
            own_succeeds(f"node {node.id} accepts its moved disk if {what}", node=node)
            in_state(name, "ok", node=leads(name, replicas))
        keep_local(name, without)
        log.write(10, leads(name, replicas))
    log.is_read("no record is lost", *nodes)


def follower_leads(name, nodes):
    without, *replicas = nodes
    log = roll_back(name, nodes)
    without.run("tier", "own", "--yes", "--discard")
    first = leads(name, replicas)
    follower, = (node for node in replicas if node is not first)
    log.offload(100, first)
    offloaded(name, 200, node=follower)
    with log.objects_lost():
        with stopped(nodes, stays_down=first):
            pass
        leader(name, [follower])
        log.fails_at("a follower that leads after a restart of all takes no discarded records",
                     100, 200, follower)
    log.is_read_again("it reads those of its former leader", without, follower)
    first.start_broker()
    whole(replicas, name)


def lost_files(name, nodes):
    replicas, log = nodes[1:], Ledger(name)
    log.offload(100, place(name, *replicas))
    for losers in replicas[:1], replicas[1:], replicas:
        for node in replicas:
            offloaded(name, log.end, node=node)
        paths = [pathlib.Path(node.dir, f"{name}-0", HISTORY) for node in losers]
        with stopped(nodes):
            say(all(path.exists() for path in paths),
                f"nodes {[node.id for node in losers]} have the file {HISTORY}, and then lose it")
            for path in paths:
                path.unlink(missing_ok=True)
        for node in replicas:
            whole(replicas, name)
            other, = (each for each in replicas if each is not node)
            other.stop_broker()
            log.offload(10, leader(name, [node]))
            log.is_read("each replica can lead with all records", node)
            other.start_broker()
    equal("the tier is whole", log.verified(leads(name, replicas)), (0, []))


run(rolled_back, moved, follower_leads, lost_files)
