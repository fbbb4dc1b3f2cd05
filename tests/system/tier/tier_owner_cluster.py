#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 1500
"""The nodes of a cluster own the store together, and free it only when none needs a tier."""
import json
import pathlib
import re

from backup_lib import PLACE, as_json
from cluster_nodes import leader_of
from tap import equal, say
from tier_histories import copy, move
from tier_lib import Service, fill, folder, in_state, lines, objects, offload, offloaded, offsets
from tier_nodes import all_read, cluster, leader, place, run
from waits import comes_true, wait_for

ASKING = "asking the other nodes"
WAITING = "to verify that no other copy"
# A node could watch its mark, become able to vouch, and let another one watch in this time.
QUIET_SECONDS = 110


def stored():
    return {path: path.read_bytes() for path in pathlib.Path(PLACE).rglob("*") if path.is_file()}


def mark_of(node):
    meta = pathlib.Path(node.dir, "meta.properties").read_text()
    return pathlib.Path(PLACE, "_tier/nodes", re.search(r"directory.id=(.*)", meta)[1])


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
    mark = mark_of(third)
    third.link("down")
    wait_for(lambda: third.id not in nodes[0].alive())
    for which in "once", "again":
        before = mark.read_bytes()
        say(comes_true(lambda: mark.read_bytes() != before),
            f"a node without its controller renews its mark {which}, so that a clone sees it")
    third.link("up")
    wait_for(lambda: owners(nodes) == [True] * 3)


def stop(node):
    Service.all[node.id - 1].kill()
    node.kill_daemon()
    node.stop_broker("--now")


def start(node):
    node.start_broker()
    node.start_daemon()
    Service.all[node.id - 1].start()


def await_renewals(node, count):
    for _ in range(count):
        before = mark_of(node).read_bytes()
        wait_for(lambda: mark_of(node).read_bytes() != before)


def snapshot(node):
    """Copy the node's disks, and wait until that copy is old and its peers can vouch."""
    wait_for(mark_of(node).exists)
    await_renewals(node, 1)
    stop(node)
    for path in node.dir, node.daemon_dir:
        copy(path, f"{path}.snapshot")
    start(node)
    await_renewals(node, 4)


def restore(node):
    for path in node.dir, node.daemon_dir:
        copy(f"{path}.snapshot", path)


def needs_no_command(what, name, nodes, change):
    """Each of two topics has one replica. The third node gets its own only after the change."""
    first, _, third = nodes
    place(name, first)
    offload(name, 100, node=first)
    stop(third)
    change(third)
    logs = [len(service.log()) for service in Service.all]
    before = mark_of(third).read_bytes()
    start(third)
    say(comes_true(lambda: mark_of(third).read_bytes() != before, 90), f"{what} takes a new mark")
    said = "".join(service.log()[at:] for service, at in zip(Service.all, logs))
    say(WAITING in said and "only reads" not in said, "after a watch, and no node pauses", said)
    offload(name, 100, node=first)
    offload("third", 100, node=place("third", third))
    equal("all nodes own the store", owners(nodes), [True] * 3)
    all_read("no record is lost", name, nodes, lines(0, 200))
    first.run("topic", "delete", "--now", "third")


def restored(name, nodes):
    snapshot(nodes[2])
    needs_no_command("a restored node", name, nodes, restore)


def moved(name, nodes):
    needs_no_command("a moved node", name, nodes, lambda node: move(node.dir))


def needs_command(name, nodes):
    fill(name, 100, node=nodes[0])
    nodes[1].run("tier", "own")
    offloaded(name, 100, node=nodes[0])
    say(comes_true(lambda: owners(nodes) == [True] * 3), "one command makes all nodes owners again")


def rolled_back(name, nodes):
    """The restored node has the only replica, and the store has its later records."""
    first, _, third = nodes
    offload(name, 100, node=place(name, third))
    snapshot(third)
    offload(name, 100, node=leader(name, [third]))
    stop(third)
    restore(third)
    old, asked = objects(name), Service.all[2].log().count(ASKING)
    pathlib.Path(third.dir, "remote-storage-mark.new").symlink_to("/dev/full")
    start(third)
    await_renewals(third, 2)
    if leader_of([first], name, 0) is None:
        cluster(first, "elect", "--unclean", "--all")
    fill(name, 30, node=leader(name, [third]))
    for when in "after it has rejoined", "after a restart of its service":
        say(comes_true(lambda: offsets(name, node=third).remote_state == "not-owner") and
            not comes_true(lambda: objects(name) != old, 20, 2),
            f"a node does not replace the records that it has lost, {when}")
        Service.all[2].restart()
    equal("it has asked only once, although its disk had no room for the new mark",
          Service.all[2].log().count(ASKING), asked + 1)
    all_read("readers get the log's records", name, [third], lines(0, 130))
    say("between offsets 100 and 199" in (said := Service.all[2].log()) and "tier own" in said,
        "the service names the offsets and the command", said)
    offload("other", 100, node=place("other", third))
    first.run("topic", "delete", "--now", "other")
    first.run("tier", "own", "--discard")
    offloaded(name, 130, node=third)


def running_twice(name, nodes):
    """The test renews the mark, as another copy of the third node would."""
    first, _, third = nodes
    service = Service.all[2]
    place(name, first)
    await_renewals(third, 3)
    stop(third)
    move(third.dir)
    watches = service.log().count(WAITING)
    start(third)
    wait_for(lambda: service.log().count(WAITING) > watches)
    equal("tier list does not call a node that is rejoining a copy", owners([third]), [None])
    mark = json.loads(mark_of(third).read_text())
    mark["serial"] += 1
    mark_of(third).write_text(json.dumps(mark))
    in_state(name, "not-owner", node=first)
    equal("a node with a running original stops its cluster, and leaves the mark alone",
          (owners(nodes), json.loads(mark_of(third).read_text())), ([False] * 3, mark))
    needs_command(name, nodes)


def cloned(name, nodes):
    """A clone of a cluster that has stopped. Only one node is old, and no original shows itself."""
    first, _, third = nodes
    place(name, first)
    snapshot(third)
    for node in nodes:
        stop(node)
    restore(third)
    before = stored()
    for node, service in zip(nodes, Service.all):
        service.env = service.env | {"KBROKER_TIER_BOOT": "another"}
        start(node)
    wait_for(lambda: first.alive() == {1, 2, 3})
    in_state(name, "not-owner", node=first)
    say(not comes_true(lambda: stored() != before, QUIET_SECONDS, 5),
        "the current nodes of a clone do not vouch for it, and it writes nothing")
    equal("none of its nodes is the owner", owners(nodes), [False] * 3)
    needs_command(name, nodes)


def newcomer(name, nodes):
    """Without its marks, the second node is like an empty one that is added to a clone."""
    first, second, third = nodes
    place(name, first)
    await_renewals(third, 1)
    stop(third)
    move(third.dir)
    for service in Service.all[:2]:
        service.kill()
    mark_of(second).unlink()
    pathlib.Path(second.dir, "remote-storage-mark").unlink()
    for _ in range(2):
        Service.all[1].restart()
        wait_for(mark_of(second).exists)
        await_renewals(second, 3)
    before = mark_of(third).read_bytes()
    start(third)
    say(not comes_true(lambda: mark_of(third).read_bytes() != before, 60, 5),
        "a node that is newer than the copy does not vouch for it")
    Service.all[0].start()
    needs_command(name, nodes)


run(purged, cut_off, restored, moved, running_twice, rolled_back, cloned, newcomer)
