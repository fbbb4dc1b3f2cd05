#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Open devices outlast the restarts of a cluster's nodes: S1 to S9 of the ABI text."""
import os
import select
import signal
import time

from cluster_nodes import Node, leader_of, run, whole
from device_lib import Thread, open_
from pause_lib import NONBLOCK, Follower, events, numbers_of, open_as, paused, resumed, waiting
from queue_lib import ACCEPT, EXPLICIT, Worker, outcome, put
from tap import equal, say
from waits import comes_true, wait_for

Node.configs = ("offsets.topic.num.partitions=1", "authorizer.class.name=StandardAuthorizer",
                "allow.everyone.if.no.acl.found=true")


def leave(node, *how):
    node.stop_broker("--return-within", "10m", *how).check_returncode()


def rolling(nodes):
    """Each node leads one partition, follows one, and has no replica of the third."""
    nodes[0].run("topic", "create", "t", "--partitions", "3", "--replication-factor", "2",
                 "--mode", "0666", "--config", "min.insync.replicas=1")
    kinds = {name: [Follower(open_as(1000, f"/dev/{node.name}/t/{name}", os.O_RDONLY), trigger)
                    for node, trigger in zip(nodes, (select.EPOLLET, None, 0))]
             for name in ("all", "@group", "+queue")}
    writers = [open_as(1000, f"/dev/{node.name}/t/all", os.O_WRONLY) for node in nodes]
    written, left = [], list(nodes)

    def write(number):
        while left:
            os.write(writers[number % 3], b"%d\n" % number)
            written.append(number)
            number += 3
            time.sleep(0.1)

    writing = [Thread(write, first) for first in range(3)]
    for node in nodes:
        leave(node)
        node.start_broker()
        whole(nodes, "witness")
        resumed(*(each.fd for followers in kinds.values() for each in followers))
        count = len(written)
        wait_for(lambda count=count: len(written) > count + 20)
        left.remove(node)
    equal("S1 no write fails in a rolling restart", [each.result() for each in writing], [None] * 3)
    for name, times in ("all", 3), ("+queue", 1):
        wanted = sorted(written * times)
        say(comes_true(lambda name=name, wanted=wanted: numbers_of(*kinds[name]) == wanted),
            f"S1 {name} gets each record once", numbers_of(*kinds[name]))
    say(comes_true(lambda: set(numbers_of(*kinds["@group"])) == set(written)),
        "S7 the group misses none")
    followers = [each for followers in kinds.values() for each in followers]
    say(all(each.thread.is_alive() for each in followers), "S1 no reader has ended")
    nodes[0].run("topic", "delete", "t")
    equal("P12 all end with their topic", {each.thread.result() for each in followers}, {None})
    for fd in writers + [each.fd for each in followers]:
        os.close(fd)


def held(node):
    dev = f"/dev/{node.name}"
    put("witness", b"one", b"two", dev=dev)
    worker, member = Worker("witness", "jobs", 2, EXPLICIT, dev=dev), open_(f"{dev}/witness/@held")
    job = worker.take(60)
    os.read(member, 5)
    leave(node, "--now")
    answer = waiting(worker.ack, ACCEPT, job)
    node.start_broker()
    equal("S8 a job that outlasts the stop is lost", answer.result(), "ESTALE")
    equal("S8 and comes again", worker.take(60).value, b"one")
    equal("S7 a member finishes its line", os.read(member, 3), b"wo\n")
    worker.close()
    os.close(member)


def planned(nodes):
    """The node does not lead, so the acceptance is another broker's to store."""
    node = next(node for node in nodes if node.id != leader_of(nodes, "witness", 0))
    writer = open_(f"/dev/{node.name}/witness/0", os.O_WRONLY | os.O_NONBLOCK)
    with Worker("witness", "planned", 1, EXPLICIT, dev=f"/dev/{node.name}") as worker:
        worker.ack(ACCEPT, worker.take())
        leave(node)
        write = waiting(os.write, writer, b"patient\n")
        node.start_broker()
        equal("S8 a planned restart leaves no acknowledgement in doubt", outcome(worker.sync), 0)
    equal("S9 a write with O_NONBLOCK waits for the leader", write.result(), 8)
    os.close(writer)


def commits(nodes):
    node = next(node for node in nodes if node.id != leader_of(nodes, "__consumer_offsets", 0))
    member = open_(f"/dev/{node.name}/witness/@commits")
    os.read(member, 4)
    leave(node)
    node.start_broker()
    equal("S7 a commit counts what was read before a planned restart", outcome(os.fsync, member), 0)
    whole(nodes, "witness")
    equal("S7 and the member goes on from there", os.read(member, 4), b"two\n")
    node.link("down")
    call = waiting(os.fsync, member)
    leave(node, "--now")
    node.link("up")
    node.start_broker()
    equal("S7 a commit that has not reached the coordinator fails", call.result(300), "ESTALE")
    os.close(member)


def cut_off(nodes):
    node = next(node for node in nodes if node.id != leader_of(nodes, "__consumer_offsets", 0))
    other = next(each for each in nodes if each is not node)
    member = open_(f"/dev/{node.name}/witness/@cut")
    os.read(member, 4)
    heir = open_(f"/dev/{other.name}/witness/@cut")
    node.link("down")
    equal("C11 the records of a node that is cut off come again", os.read(heir, 4), b"one\n")
    call = waiting(os.fsync, member)
    node.link("up")
    equal("C11 so its member's commit fails", call.result(300), "ESTALE")
    equal("C11 once", outcome(os.fsync, member), 0)
    os.close(member)
    os.close(heir)


def rights(other, node):
    path = f"/dev/{node.name}/witness"
    reader, writer = open_as(1000, f"{path}/0", NONBLOCK), open_as(1000, f"{path}/0", os.O_WRONLY)
    member = open_as(1000, f"{path}/@rights", NONBLOCK)
    leave(node)
    other.run("acl", "add", "*", "read", "topic:witness", "--deny")
    other.run("acl", "add", "*", "describe", "topic:witness")
    node.kill_daemon(signal.SIGTERM)
    node.start_broker()
    write = waiting(os.write, writer, b"three\n")
    equal("S9 opens pause until the ACLs have come",
          [(outcome(os.read, fd, 9), events(fd), paused(fd)) for fd in (reader, member)],
          [("EAGAIN", 0, True)] * 2)
    equal("S9 close() does not wait for that", Thread(os.close, member).result(), None)
    poll = waiting(select.select, [reader], [], [])
    node.start_daemon()
    equal("S5 an ACL from the pause ends the reader",
          (poll.result()[0], os.read(reader, 9)), ([reader], b""))
    equal("S5 but not the writer", write.result(), 6)
    os.close(reader)
    os.close(writer)


def main(nodes):
    nodes[0].run("topic", "create", "witness", "--replication-factor", "3", "--mode", "0666")
    rolling(nodes)
    held(nodes[1])
    whole(nodes, "witness")
    planned(nodes)
    whole(nodes, "witness")
    commits(nodes)
    whole(nodes, "witness")
    cut_off(nodes)
    whole(nodes, "witness")
    rights(nodes[0], nodes[2])


if __name__ == "__main__":
    run(main)
