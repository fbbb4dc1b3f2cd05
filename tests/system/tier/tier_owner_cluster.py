#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""The nodes of a cluster own the store together, and free it only when none needs a tier."""
import os
import pathlib
import re
import shutil

from backup_lib import PLACE, as_json
from tap import equal, say
from tier_lib import Service, fill, folder, in_state, lines, objects, offload, offloaded
from tier_nodes import all_read, place, run
from waits import comes_true, wait_for


def owners(nodes):
    return [as_json("--netns", node.net, "--broker", node.name, "tier", "list")["is_owner"]
            for node in nodes]


def purged(name, nodes):
    first, second, _ = nodes
    place(name, first)
    offload(name, 100, node=first)
    equal("all nodes own the store", owners(nodes), [True] * 3)
    path, old = pathlib.Path(folder(name)), objects(name)
    first.run("topic", "delete", name)
    say(comes_true(lambda: len(list(path.glob("trash/*"))) == 3),
        "each node notes that it can undelete the topic", list(path.rglob("*")))
    Service.all[2].kill()
    second.run("topic", "delete", "--now", name)
    wait_for(lambda: len(list(path.glob("trash/*"))) == 1)
    say(not comes_true(lambda: objects(name) != old, 25),
        "the tier stays until each node has said that it cannot undelete the topic")
    Service.all[2].start()
    say(comes_true(lambda: not path.exists(), 90), "then it is freed", list(path.rglob("*")))
    # The frame deletes the topic of each part.
    place(name, first)


def cut_off(name, nodes):
    place(name, nodes[0])
    third = nodes[2]
    meta = pathlib.Path(third.dir, "meta.properties").read_text()
    mark = pathlib.Path(PLACE, "_tier/nodes", re.search(r"directory.id=(.*)", meta)[1])
    third.link("down")
    wait_for(lambda: third.id not in nodes[0].alive())
    for which in "once", "again":
        before = mark.read_bytes()
        say(comes_true(lambda: mark.read_bytes() != before),
            f"a node without its controller renews its mark {which}, so that a clone sees it")
    third.link("up")
    wait_for(lambda: owners(nodes) == [True] * 3)


def moved(name, nodes):
    first, second, third = nodes
    place(name, first)
    offload(name, 100, node=first)
    third.stop_broker()
    os.rename(third.dir, f"{third.dir}.old")
    shutil.copytree(f"{third.dir}.old", third.dir)
    shutil.rmtree(f"{third.dir}.old")
    third.start_broker()
    in_state(name, "not-owner", node=first)
    say(comes_true(lambda: owners(nodes) == [False] * 3), "a copied node stops its whole cluster")
    fill(name, 100, node=first)
    second.run("tier", "own")
    offloaded(name, 200, node=first)
    say(comes_true(lambda: owners(nodes) == [True] * 3), "one command makes all nodes owners again")
    all_read("no record is lost", name, nodes, lines(0, 200))


run(purged, cut_off, moved)
