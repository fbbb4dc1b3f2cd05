#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A tiered partition has followers, gets new replicas, and changes its leader."""
import glob
import os

from cluster_moves import layout
from cluster_nodes import PORT, whole
from device_lib import open_, seek_time
from listener_client import Connection
from tap import equal, say
from tier_client import OUT_OF_RANGE, fetched, take_bytes
from tier_lib import (device, fill, first_stored, keep_local, lines, numbered, offload, offloaded,
                      offsets, until)
from tier_nodes import all_read, cluster, leader, place, run
from waits import comes_true, wait_for


def first_segment(node, name):
    return min(int(os.path.basename(path)[:20]) for path in glob.glob(f"{node.dir}/{name}-0/*.log"))


def failovers(name, nodes):
    first = place(name, *nodes)
    offload(name, 100, 100, node=first, timestamp=lambda offset: 10**12 + offset)
    rest = [node for node in nodes if node is not first]
    equal("the followers free their disks, and keep the log start",
          [offloaded(name, 200, node=node).log_start for node in rest], [0, 0])
    say(comes_true(lambda: {first_segment(node, name) for node in nodes} == {200}),
        "no node has the old segments")
    all_read("the devices of all nodes read the store", name, nodes, lines(0, 200))
    fds = [open_(device(name, node=node), os.O_RDONLY | os.O_NONBLOCK) for node in rest]
    equal("those of followers find a time there",
          [(seek_time(fd, 10**12 + 45)[0], take_bytes(fd, 2010)) for fd in fds],
          [(50, lines(50, 60))] * 2)

    fill(name, 50, node=first)
    first.stop_broker()
    second = leader(name, rest)
    offload(name, 50, node=second)
    equal("open devices read on at the next leader, which uploads the rest",
          [take_bytes(fd, 240 * 201) for fd in fds], [lines(60, 300)] * 2)
    for fd in fds:
        os.close(fd)
    first.start_broker()
    whole(nodes, name)
    all_read("a node returns whose end is only in the store", name, nodes, lines(0, 300))

    second = leader(name, nodes)
    second.run("partition", "delete-records", name, "0", "--offset", "105")
    second.stop_broker("--crash")
    third = leader(name, [node for node in nodes if node is not second])
    conn = Connection((third.address, PORT))
    equal("deleted records stay deleted after the leader's crash",
          (offsets(name, node=third).log_start, conn.fetch(name, 0, 104)[0]), (105, OUT_OF_RANGE))
    equal("a consumer gets the others", fetched(conn, name, 105, 300), numbered(105, 300))
    say(comes_true(lambda: first_stored(name) == 100), "the store is freed")
    second.start_broker()
    whole(nodes, name)
    for node in nodes:
        until(name, lambda at: (at.log_start, at.local_start) == (105, 300), node=node)
    all_read("all replicas agree", name, nodes, lines(105, 300))


def moves(name, nodes):
    one, two, _ = nodes
    place(name, one)
    offload(name, 300, node=one)
    keep_local(name, one)
    fill(name, 20, node=one)
    all_read("nodes without a replica read both tiers", name, nodes, lines(0, 320))
    cluster(one, "reassign", f"{name}/0", "--replicas", "1,2")
    whole((one, two), name)
    at = until(name, lambda at: at.high_watermark == 320, node=two)
    equal("a new replica copies only the local part",
          (at.log_start, at.local_start, first_segment(two, name)), (0, 300, 300))
    cluster(one, "reassign", f"{name}/0", "--replicas", "2")
    wait_for(lambda: layout(two, name)[name, 0] == [2])
    leader(name, [two])
    all_read("as the only replica, it serves all records", name, nodes, lines(0, 320))


run(failovers, moves)
