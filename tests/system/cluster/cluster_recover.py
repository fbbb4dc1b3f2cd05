#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directories of all three daemons are replaced by old copies, in which a broker is in sync that has
fallen behind since. After "cluster recover" no acknowledged record is missing: of a topic that the copy
knows, of those that it lacks, and of a deleted one.
"""
import os
import shutil
import subprocess

from cluster_nodes import leader_of, run, whole
from device_lib import kbroker
from tap import say
from waits import comes_true


def produce(node, name, partition, *records):
    subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "produce", name, "--partition", str(partition)),
                   input="".join(f"{record}\n" for record in records).encode(), check=True, timeout=300)


def lines(node, name, partition=0):
    return node.run("consume", name, "--partition", str(partition), "--from-beginning", "--exit").split()


def recover(node):
    """The refusal, or None"""
    try:
        kbroker("--netns", node.net, "cluster", "recover", "--force", "--daemon-dir", node.daemon_dir)
    except RuntimeError as error:
        return str(error)
    return None


def main(nodes):
    one = nodes[0]
    one.run("topic", "create", "old", "--partitions", "1", "--replication-factor", "3")
    say(whole(nodes, "old"), "a topic is in sync everywhere")
    produce(one, "old", 0, "a")
    late = nodes[leader_of(nodes, "old", 0) - 1]
    first, second = (node for node in nodes if node is not late)
    for node in nodes:
        node.kill_daemon()
    for node in nodes:
        shutil.copytree(f"{node.daemon_dir}/raft", f"{node.daemon_dir}/copy")
        node.start_daemon()
    say(comes_true(lambda: one.alive() == {1, 2, 3}), "the daemons' logs are copied")

    # The partitions of "single" fill more than one message of the kernel.
    for name, partitions, factor in (("new", 1, 3), ("gone", 1, 3), ("single", 130, 1)):
        one.run("topic", "create", name, "--partitions", str(partitions), "--replication-factor", str(factor))
    say(whole(nodes, "new") and whole(nodes, "gone"), "more topics are created")
    for partition in (0, 128, 129):
        produce(one, "single", partition, partition)
    late.kill_daemon()
    late.stop_broker("--crash")
    say(comes_true(lambda: first.alive() == {first.id, second.id}), "the leader of the first one dies")
    for name in ("old", "new", "gone"):
        produce(first, name, 0, "b", "c")
    first.run("topic", "delete", "gone")
    say(comes_true(lambda: "gone" in second.run("topic", "list", "--deleted")), "it misses records and a deletion")

    for node in (first, second):
        node.kill_daemon()
    first.stop_broker("--crash")
    second.stop_broker("--now")
    for node in nodes:
        shutil.rmtree(f"{node.daemon_dir}/raft")
        shutil.move(f"{node.daemon_dir}/copy", f"{node.daemon_dir}/raft")
        os.unlink(f"{node.daemon_dir}/.kbrokerd")
    for node in nodes:
        node.start_daemon()
    say(comes_true(lambda: recover(one) is None), "the copies are restored, and the recovery begins")
    late.start_broker()
    first.start_broker()
    say(comes_true(lambda: f"waits for broker {second.id}" in recover(one)), "it waits for the last broker")
    say(leader_of((late, first), "old", 0) is None, "no broker leads until then")
    second.start_broker()
    say(whole(nodes, "old") and whole(nodes, "new"), "all replicas come to be in sync")
    say(all(lines(node, "old") == ["a", "b", "c"] for node in nodes), "the topic of the copy has all records")
    say(all(lines(node, "new") == ["b", "c"] for node in nodes), "so has one that the copy lacks")
    say(all(lines(one, "single", number) == [str(number)] for number in (0, 128, 129)), "and one without replication")
    say(comes_true(lambda: "gone" in late.run("topic", "list", "--deleted")), "the deleted one stays deleted")
    late.run("topic", "undelete", "gone")
    say(whole(nodes, "gone"), "the broker that was behind brings it back")
    produce(late, "gone", 0, "d")
    say(comes_true(lambda: all(lines(node, "gone") == ["b", "c", "d"] for node in nodes)), "with the others' records")

    # The same with a node that is lost for good
    lost = next(number for number in range(130) if leader_of(nodes, "single", number) == late.id)
    late.kill_daemon()
    for node in nodes:
        node.stop_broker("--crash")
    say(comes_true(lambda: recover(first) is None), "another recovery begins")
    first.start_broker()
    second.start_broker()
    kbroker("--netns", first.net, "cluster", "leave", "--id", str(late.id), "--daemon-dir", first.daemon_dir)
    say(whole((first, second), "old") and lines(first, "old") == ["a", "b", "c"], "two logs of three are enough")
    say(leader_of((first, second), "single", lost) is None, "a partition without a log has no leader")
    kbroker("--netns", first.net, "cluster", "elect", f"single/{lost}", "--unclean", "--daemon-dir", first.daemon_dir)
    say(comes_true(lambda: leader_of((first, second), "single", lost)), "until an unclean election")


run(main, failover=True)
