#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""Share consumers in a cluster: a partition's leader changes, a leader dies, and acknowledgements cannot be stored."""
import time

from cluster_nodes import PORT, leader_of, run, whole
from device_lib import batch
from listener_client import Connection
from queue_lib import numbered
from share_client import NOT_LEADER, ShareConsumer, acks_of, offsets
from tap import equal, say
from waits import comes_true

P = "t", 0
TIMED_OUT = 7


def consumer(node):
    return ShareConsumer("g", ["t"], Connection((node.address, PORT)))


def main(nodes):
    def leader():
        return next(node for node in nodes if node.id == leader_of(nodes, *P))
    nodes[0].run("topic", "create", "t", "--partitions", "1", "--replication-factor", "3")
    nodes[0].run("group", "alter", "g", "--config", "share.auto.offset.reset=earliest")
    say(whole(nodes, "t"), "a topic has three replicas")
    first = leader()
    second, third = (node for node in nodes if node is not first)
    a, b = consumer(first).join(), consumer(second)
    a.conn.produce(*P, batch(numbered(6)))
    answer = b.fetch(wait_ms=600000)
    equal("a follower names the leader and its address", (answer.parts[P].error, answer.parts[P].leader[0], answer.nodes.get(first.id)),
          (NOT_LEADER, first.id, (first.address, PORT)))
    jobs = a.take(6)
    equal("the leader delivers jobs, and takes acknowledgements", (offsets(jobs), a.finish([jobs[0], jobs[2]])), (list(range(6)), 0))

    first.run("broker", "alter", "--config", "group.share.drain.timeout.ms=0")
    a.send_fetch(wait_ms=600000)
    first.run("cluster", "reassign", "t/0", "--replicas", f"{second.id},{third.id},{first.id}", "--daemon-dir", first.daemon_dir)
    first.run("cluster", "elect", "t/0", "--daemon-dir", first.daemon_dir)
    equal("a waiting fetch learns that the leader has changed", a.answer().parts[P].error, NOT_LEADER)
    say(comes_true(lambda: a.fetch().parts[P].leader[0] == second.id), "and who leads now")
    part = a.acknowledge(acks_of(jobs[1:2])).parts[P]
    equal("so does an acknowledgement", (part.ack_error, part.leader[0]), (NOT_LEADER, second.id))
    began = time.monotonic()
    equal("KAFKA-20736 a client that leaves the partition in its session does not spin",
          (a.fetch(wait_ms=300).parts[P].error, time.monotonic() - began > 0.25), (NOT_LEADER, True))
    jobs = b.take(4)
    equal("the new leader delivers the unfinished jobs to its old session", (offsets(jobs), b.finish(jobs[1:2])), ([1, 3, 4, 5], 0))

    second.kill_daemon()
    second.stop_broker("--now")
    nodes = [first, third]
    say(comes_true(lambda: all(leader_of([node], *P) in (first.id, third.id) for node in nodes)), "that leader dies, and has a successor")
    last = leader()
    c = consumer(last)
    jobs = c.take(3)
    equal("no accepted job comes again", offsets(jobs), [1, 4, 5])
    (first if last is third else third).link("down")
    error = c.finish(jobs)
    say(error in (TIMED_OUT, NOT_LEADER), "an acknowledgement that cannot be stored is answered with an error", str(error))


run(main, failover=True)
