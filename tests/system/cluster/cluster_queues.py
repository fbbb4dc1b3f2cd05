#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A queue in a cluster: workers at the leader, at a follower and at a node without a replica, dead letters that
another node leads, and leaders and coordinators that move (J1 and J13 of the ABI text).
"""
import errno
import json
import os
import select

from cluster_nodes import Node, metadata, run
from device_lib import LINES, RECORD, Thread, fails, open_, parse_record, records_of, set_max_poll
from queue_lib import (ACCEPT, EXPLICIT, HOUR_MS, NO_PAUSE, ORDERED, REDRIVE, REJECT, RELEASE, RETURN, Worker, after, brief,
                       numbered, outcome, put, put_jobs, remaining, values_of)
from tap import equal, say
from waits import comes_true, wait_for
from words_lib import CANCEL, REVOKE, Talker, answer

OFFSETS = "__consumer_offsets"
Node.configs = ("offsets.topic.num.partitions=1",)


def dev(node):
    return f"/dev/{node.name}"


def worker_at(node, *mode, **more):
    return Worker("t", "g", *mode, dev=dev(node), **more)


def place(nodes, name, *replicas, partition=0):
    """The partition gets these replicas, all in sync, and the first one leads it."""
    ids = [node.id for node in replicas]

    def placed():
        try:
            told = [metadata(node, [name]).get((name, partition), (-1, [])) for node in nodes]
        except (OSError, EOFError):
            return False
        if asked and all(leader == ids[0] and set(isr) == set(ids) for leader, isr in told):
            return True
        try:
            for words in (("reassign", "--replicas", ",".join(map(str, ids))), ("elect",))[bool(asked):]:
                asked.append(nodes[0].run("cluster", *words, f"{name}/{partition}", "--daemon-dir", nodes[0].daemon_dir))
        except RuntimeError:
            pass
        return False

    asked = []
    if not comes_true(placed):
        raise RuntimeError(f"{name}/{partition} does not move to {ids}")


def everywhere(nodes):
    put("t", *numbered(9), dev=dev(nodes[0]))
    workers = [worker_at(node) for node in nodes]
    equal("J1 workers at all nodes share a partition", values_of(worker.take() for worker in workers * 3), numbered(9))
    equal("J12 and store their acceptances", [outcome(worker.sync) for worker in workers], [0] * 3)
    for worker in workers:
        os.set_blocking(worker.fd, True)
    reads = [Thread(worker.take) for worker in workers]
    say(all(read.sleeps() for read in reads), "J4 they wait")
    put("t", *numbered(3), dev=dev(nodes[0]))
    equal("J4 until each gets a job", sorted(read.result().value for read in reads), numbered(3))
    for worker in workers:
        worker.sync()
        worker.close()
    with open(f"{dev(nodes[0])}/t/@readers", "rb", buffering=0):
        equal("J2 each node keeps the two kinds of groups apart",
              {outcome(os.open, f"{dev(node)}/t/{name}", os.O_RDONLY) for node in nodes for name in ("+readers", "@g")}, {"EBUSY"})


def remote(leader, node, role):
    near, far = worker_at(leader), worker_at(node)
    say(far.idle() and comes_true(lambda: not far.events()), f"a worker at {role} has no job")
    put("t", b"job", dev=dev(leader))
    equal("J6 its poll() reports one and does not take it", (far.events(60), brief(near.take())), (select.POLLIN, (b"job", 1)))
    near.ack(RETURN)
    job = far.take()
    far.ack(RELEASE)
    equal("J8 it releases the job", [brief(job), brief(far.take())], [(b"job", 1), (b"job", 2)])
    far.close()
    equal("J7 so does its close()", brief(near.take()), (b"job", 3))
    near.ack(RETURN)
    far = worker_at(node)
    set_max_poll(far.fd, 50)
    far.take()
    equal("J7 and the end of its time", (brief(near.take()), outcome(far.ack, ACCEPT)), ((b"job", 4), "ESTALE"))
    near.sync()
    equal("J16 it redrives", [outcome(far.ack, REDRIVE, each) for each in (job, job, (0, 99999))], [0, "EALREADY", "ERANGE"])
    far = worker_at(node)
    far.take()
    far.ack(ACCEPT)
    far.close()
    put("t", *numbered(300), dev=dev(leader))
    far = worker_at(node, 1024, EXPLICIT)
    jobs = far.gather(300)
    equal("J11 it holds many jobs", values_of(jobs), numbered(300))
    for job in jobs[:0:-1]:
        far.ack(ACCEPT, job)
    far.close()
    equal("J12 its acceptances count when it leaves", (brief(near.take()), near.idle()), ((b"0", 2), True))
    large = [os.urandom(size // 2).hex().encode() for size in (3000000, 700000, 700000)]
    for value in large:
        put("t", value, dev=dev(leader))
    far = worker_at(node, 8, form=LINES)
    say([far.read(4 << 20) for _ in large] == [value + b"\n" for value in large], "J5 it reads large jobs")
    far.sync()


def dead(nodes):
    one, two, three = nodes

    def configs(node):
        found = json.loads(node.run("topic", "describe", "dlq.t.g", "--json"))[0]["configs"]
        return {name: str(value) for name, value in found.items()}

    def buried(value, node):
        put("t", value, dev=dev(one))
        with worker_at(node) as worker:
            job = worker.take(4 << 20)
            worker.ack(REJECT)
        path = f"{dev(three)}/dlq.t.g/all"
        wait_for(lambda: os.path.exists(path))
        with open(open_(path, os.O_RDONLY, RECORD), "rb", buffering=0) as letters:
            return job.value == value and Thread(any, (parse_record(letters.read(4 << 20))["value"] == value for _ in range(99))).result() is True

    say(buried(b"first", three), "J10 a job that another node rejects becomes a dead letter")
    equal("whose topic has as many replicas as the jobs'", json.loads(three.run("topic", "describe", "dlq.t.g", "--json"))[0]["replication_factor"], 2)
    place(nodes, "dlq.t.g", three, two)
    say(buried(b"second", one), "J10 also if the jobs' leader has none of them")
    say(buried(b"x" * 3000000, two), "J10 and if the job is large")
    one.run("topic", "alter", "dlq.t.g", "--mode", "0666", "--delete-config", "retention.ms",
            "--delete-config", "dead.letter.source")
    wait_for(lambda: all("retention.ms" not in configs(node) for node in nodes))
    say(buried(b"third", two) and comes_true(
        lambda: {"retention.ms": "-1", "dead.letter.source": "t"}.items() <= configs(two).items()),
        "J10c the controller gives the topic the configs that it lacks", str(configs(two)))


def words(nodes):
    one, _, three = nodes
    put("t", b"put off", b"refused", b"cancelled", b"last", dev=dev(one))
    with Talker("t", "g", dev=dev(three)) as far:
        first = far.read() and far.job()
        equal("J19 a worker at another node answers in words", [far.say("later 1h"), far.read(), far.say("reject 멀리서")], [0, b"refused\n", 0])
        say(comes_true(lambda: any(value.endswith("멀리서".encode()) for _, value in records_of(f"{dev(three)}/dlq.t.g/all")[-1]["headers"])),
            "J20 its reason is in the dead letter")
        equal("J20 it changes ranges at the leader",
              [answer(far, CANCEL, first[1] + 2), answer(far, CANCEL, first[1] + 2), answer(far, CANCEL, 5, 4), answer(far, REVOKE, 0, 2 ** 63 - 1)],
              [0, "EALREADY", "EINVAL", 0])
        equal("J20 and gets the other jobs", [(far.read(), far.job()[2], far.say("accept")) for _ in range(2)],
              [(b"put off\n", 1, 0), (b"last\n", 1, 0)])
        far.sync()


def planned_stop(nodes):
    one, two, three = nodes
    one.run("topic", "create", "s", "--partitions", "2", "--replication-factor", "2")
    place(nodes, "s", one, two)
    place(nodes, "s", two, one, partition=1)
    one.run("topic", "create", "elsewhere", "--replication-factor", "1")
    place(nodes, "elsewhere", two)
    put("elsewhere", b"waits", dev=dev(two))
    one.run("broker", "alter", "--config", "group.share.drain.timeout.ms=3600000")
    put("s", b"theirs", b"spare", partition=1, dev=dev(one))
    near, far, idle = (Talker("s", group, dev=dev(node)) for node, group in ((one, "g"), (three, "g"), (one, "probe")))
    near.read()
    far.read()
    far.say("accept")
    put("s", b"ours", b"next", dev=dev(one))
    far.read()
    stopper = Thread(one.stop_broker)
    say(comes_true(lambda: not idle.events()) and idle.idle() and far.say("renew") == 0, "J21 the workers of a node that is to stop get no jobs")
    for node, name, whose in (one, "elsewhere", "its own node"), (three, "s", "the leader"):
        try:
            told = node.run("work", name, "--group", "g", "--idle", "10ms", "--", "true")
        except RuntimeError as error:
            told = str(error)
        say("is waiting for a broker that is stopping" in told, f"kbroker work --idle fails while {whose} withholds jobs")
    equal("J21 it waits for a job that its worker has from another node", (far.say("accept"), far.idle(0.3), stopper.is_alive()), (0, True, True))
    equal("J21 and then hands its partition over", (near.say("accept"), stopper.result().returncode, far.read(), far.say("accept")), (0, 0, b"next\n", 0))


def order(nodes):
    one, two, three = nodes
    one.run("group", "alter", "o", "--config", ORDERED)
    one.run("topic", "create", "o", "--replication-factor", "2")
    place(nodes, "o", one, two)
    # These jobs take more than the 1 MiB of other calls, in the response to the next leader's claim.
    put_jobs("o", *((b"later", None, after(HOUR_MS + 10 * n)) for n in range(1000)), times=60, dev=dev(one))
    put_jobs("o", (b"a1", b"a"), (b"a2", b"a"), (b"a3", b"a"), (b"b1", b"b"), dev=dev(one))
    far = Worker("o", "o", 4, EXPLICIT, dev=dev(three))
    first = far.gather(2)
    far.ack(ACCEPT, first[0])
    equal("J22 a worker at another node gets a key's jobs in order", values_of(first + [far.take()]), [b"a1", b"b1", b"a2"])
    place(nodes, "o", two, one)
    with Worker("o", "o", 4, EXPLICIT, dev=dev(three)) as other:
        equal("J22, J23 and a new leader keeps the order and the delays", (values_of(other.gather(2)), other.idle()), ([b"a2", b"b1"], True))


def moves(nodes):
    one, two, three = nodes
    put("t", *numbered(9), dev=dev(one))
    workers = [worker_at(node, 3, EXPLICIT) for node in nodes]
    held = {worker: worker.gather(3) for worker in workers}
    place(nodes, OFFSETS, three, one, two)
    equal("J13 workers keep their jobs when the coordinator moves",
          [(outcome(worker.ack, ACCEPT), outcome(worker.sync)) for worker in workers], [(0, 0)] * 3)
    place(nodes, "t", two, one)
    equal("J13 a new leader delivers the jobs that were held, and no others", values_of(remaining("t", "g", dev=dev(three))),
          [job.value for jobs in held.values() for job in jobs[:2]])
    equal("J13 their workers have lost them", [outcome(worker.ack, ACCEPT) for worker in workers * 2], ["ESTALE"] * 6)
    one.run("topic", "alter", "t", "--partitions", "2")
    place(nodes, "t", three, one, partition=1)
    for node, worker in zip(nodes, workers):
        for partition in 0, 1:
            put("t", b"job", partition=partition, dev=dev(one))
        equal(f"J4 the one at node {node.id} goes on, also at a new partition's leader", {job.partition for job in worker.gather(2)}, {0, 1})
    reads = [Thread(worker.read) for worker in workers]
    one.run("topic", "delete", "t")
    equal("J17 the topic's end is that of all workers", [read.result() for read in reads], [b""] * 3)
    fails("J17 and of their acknowledgements", errno.ENODEV, workers[0].ack, ACCEPT)


def main(nodes):
    one, two, three = nodes
    one.run("group", "alter", "g", "--config", NO_PAUSE)
    one.run("topic", "create", "t", "--replication-factor", "2", "--config", "max.message.bytes=3100000")
    place(nodes, "t", one, two)
    worker_at(three).close()
    place(nodes, OFFSETS, two, three, one)
    everywhere(nodes)
    remote(one, two, "a follower")
    remote(one, three, "a node without a replica")
    dead(nodes)
    words(nodes)
    # The next parts hold their jobs until the leaders have changed.
    for node in nodes:
        node.run("broker", "alter", "--config", "group.share.drain.timeout.ms=0")
    order(nodes)
    moves(nodes)
    planned_stop(nodes)


if __name__ == "__main__":
    run(main)
