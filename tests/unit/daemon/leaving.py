#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The end of a leave, on the real Raft group: the controller removes the daemons of brokers without replicas.

	leaving.py KBROKERD DIRECTORY
"""
import errno
import re
import shutil
import signal
import struct
import sys

from cluster import A_CLUSTER, Daemon, attr, members, message
from tap import plan, results, say
from waits import comes_true

KIND_REGISTER, KIND_GOAL = 2, 21
A_PEER, A_BROKER, A_GOAL = 65, 68, 96
TO_LEAVE = 4
nodes = {}


def register(number):
    own = bytes([number] * 16)
    ids = attr(4, bytes(range(16))) + attr(5, own) + attr(11, own)
    return message(KIND_REGISTER, attr(A_BROKER, attr(A_CLUSTER, ids) + attr(A_PEER, attr(2, struct.pack(">I", number)))))


def leave(number):
    return message(KIND_GOAL, attr(A_GOAL, attr(1, bytes((TO_LEAVE,))) + attr(3, struct.pack(">I", number))))


def leaves(number, through):
    """Does a daemon hear that the node is out, and is it? The request may be repeated until then."""
    return comes_true(lambda: nodes[through].request(leave(number)) == errno.ENOENT) and \
        comes_true(lambda: members(nodes[through])[1]) and number not in members(nodes[through])[0]


def run():
    nodes[1] = Daemon(1).write(bootstrap=1).start()
    nodes.update({n: Daemon(n).write(join=nodes[1].address).start() for n in range(2, 6)})
    say(comes_true(lambda: members(nodes[1])[0] == set(nodes)) and
        comes_true(lambda: not any(nodes[1].request(register(n)) for n in nodes)), "five nodes have brokers")
    first = members(nodes[1])[1]
    say(leaves(first, first), "the controller's own node leaves, and hears of the end")
    say(comes_true(lambda: nodes[first].request(register(first)) == errno.EIDRM), "its broker cannot register again")
    leader = members(nodes[first])[1]
    living, dead, last = sorted(set(nodes) - {first, leader})
    say(leaves(living, living), "another node leaves, and hears of the end")

    nodes[dead].end(signal.SIGKILL)
    say(comes_true(lambda: nodes[last].request(leave(last)) == 0) and
        comes_true(lambda: nodes[last].request(register(last)) == errno.EIDRM), "with one of three dead, a living one's broker goes")
    say(leaves(dead, leader) and leaves(last, last), "its daemon follows the dead one, so the majority is never lost")

    nodes[first].end(signal.SIGKILL)
    shutil.rmtree(nodes[first].dir)
    nodes[first].write(join=nodes[leader].address).start()
    say(comes_true(lambda: members(nodes[first])[0] == {first, leader}) and
        comes_true(lambda: nodes[first].request(register(first)) == 0), "a node that has left joins again")
    say(leaves(leader, leader), "the controller of two nodes leaves")
    say(not any(re.search("ERROR: |runtime error|refused system call", node.log()) for node in nodes.values()),
        "sanitizers and the filter report nothing")


try:
    run()
finally:
    for daemon in nodes.values():
        daemon.end(signal.SIGKILL)
        if not all(results):
            print("".join(f"# {daemon.id}: {line}\n" for line in daemon.log().splitlines()), end="")
sys.exit(plan())
