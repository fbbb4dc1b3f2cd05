#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""Workers at all nodes, while the leader of their jobs, their coordinator and the leader of their dead letters
stop, crash and are cut off. No job and no dead letter is lost, and no job comes again after its fsync(),
except from a leader that has yet to learn of its successor.
"""
import errno
import itertools
import random
import threading
import time

import queue_history
from cluster_nodes import leader_of, run, whole
from cluster_queues import OFFSETS, dev, place, worker_at
from device_lib import Thread, fails, records_of
from queue_lib import ACCEPT, DEAD, EXPLICIT, REDRIVE, REJECT, Worker, brief, dead_letters, outcome, put, remaining, values_of
from tap import equal, say
from waits import comes_true, wait_for

# What a device may answer while brokers stop and leaders move
AWAY = {errno.ENOENT, errno.ENXIO, errno.ENODEV, errno.ETIMEDOUT, errno.EREMOTE, errno.ENOLINK}
# Node 1 leads the first, and so on.
ROLES = {"t": "the jobs' leader", OFFSETS: "the coordinator", "dead": "the dead letters' leader"}


def arrange(nodes):
    for at, name in enumerate(ROLES):
        place(nodes, name, *nodes[at:], *nodes[:at])


def work(node, account, over):
    """Writes jobs and does jobs. Now and then it leaves with some in its hands."""
    rng, fresh = random.Random(node.id), (b"%d.%d" % (node.id, number) for number in itertools.count())
    while not over.wait(0.1):
        try:
            with worker_at(node, rng.choice((2, 8)), EXPLICIT) as worker:
                while rng.randrange(30) and not over.wait(0.02):
                    put("t", *itertools.islice(fresh, 4), dev=dev(node))
                    account.work(worker, 3, sync=rng.random() < 0.8)
                account.take(worker)
        except OSError as error:
            if error.errno not in AWAY:
                raise
    return "done"


def under_load(nodes):
    def progress(some):
        goals = {node: len(accounts[node].stored) + 8 for node in some}
        return comes_true(lambda: all(len(accounts[node].stored) >= goal for node, goal in goals.items()))

    def dead():
        return [letter["value"] for letter in dead_letters("dead", dev=dev(nodes[2]))]

    accounts, over = {node: queue_history.Account() for node in nodes}, threading.Event()
    threads = [Thread(work, node, accounts[node], over) for node in nodes]
    say(progress(nodes), "workers at all nodes finish jobs")
    for (how, *options), (node, role) in itertools.product((("stops",), ("crashes", "--crash")), zip(nodes, ROLES.values())):
        began = time.monotonic()
        say(not node.stop_broker(*options).returncode and progress(set(nodes) - {node}), f"{role} {how}: the other workers go on")
        print(f"# after {time.monotonic() - began:.1f} s", flush=True)
        node.start_broker()
        arrange(nodes)
        say(progress(nodes), "it has its role again, and all go on")
    for node in nodes:
        node.stop_broker("--crash")
    for node in nodes:
        node.start_broker()
    arrange(nodes)
    say(progress(nodes), "and so they do after a crash of all brokers")
    over.set()
    equal("they have seen no other errors", [thread.result(180) for thread in threads], ["done"] * 3)
    put("t", b"end", dev=dev(nodes[0]))
    jobs, books = {record["value"] for record in records_of(f"{dev(nodes[0])}/t/0")}, list(accounts.values())
    with worker_at(nodes[0], 64, EXPLICIT) as worker:
        wait_for(lambda: not books[0].work(worker, 1000) and not queue_history.unfinished(books, jobs, dead()))
    wrong = queue_history.judge(books, jobs, dead(), former_leaders=True)
    say(not wrong, f"J10, J12 {len(jobs)} jobs and {len(dead())} dead letters: none is lost, and none was finished twice", "\n".join(wrong))


def silent_worker(nodes):
    one, two, three = nodes
    put("quiet", b"kept", b"lost", dev=dev(one))
    heir, patient, silent = (Worker("quiet", "g", dev=dev(node)) for node in nodes)
    patient.take()
    began = time.monotonic()
    silent.take()
    three.link("down")
    equal("J13 a leader releases the jobs of a broker that is cut off", brief(heir.take()), (b"lost", 2))
    three.link("up")
    say(heir.idle(began + 13 - time.monotonic()), "J7 but a slow worker of another broker keeps its job for longer")
    equal("J7 and finishes it", (outcome(patient.ack, ACCEPT), outcome(patient.sync)), (0, 0))
    whole(nodes, "quiet")
    equal("J13 the first worker learns of its loss", outcome(silent.ack, ACCEPT) or outcome(silent.sync), "ESTALE")
    put("quiet", b"next", dev=dev(one))
    equal("and goes on", brief(silent.take()), (b"next", 1))
    three.stop_broker("--crash")
    equal("J13 a crash of its broker releases its job, too", brief(heir.take()), (b"next", 2))
    heir.sync()
    three.start_broker()
    whole(nodes, "quiet")
    put("quiet", b"accepted", b"held", dev=dev(one))
    leaving = Worker("quiet", "g", 2, EXPLICIT, dev=dev(three))
    leaving.ack(ACCEPT, leaving.gather(2)[0])
    three.stop_broker("--now")
    equal("J12 a broker that stops passes its workers' acceptances on", brief(heir.take()), (b"held", 2))
    heir.sync()
    three.start_broker()


def silent_leader(nodes):
    one, two, three = nodes
    put("quiet", b"held", b"free", dev=dev(one))
    holder, late = (Worker("quiet", "g", dev=dev(one)) for _ in range(2))
    holder.take()
    one.link("down")
    wait_for(lambda: leader_of([three], "quiet", 0) in (two.id, three.id))
    equal("J13 the successor of a leader that is cut off delivers its jobs", values_of(remaining("quiet", "g", dev=dev(three))), [b"held", b"free"])
    syncs = [Thread(worker.sync) for worker in ((holder,) if late.idle() else (holder, late))]
    syncs[-1].result(1)
    one.link("up")
    equal("J12 the old leader reports no acceptance as stored", {sync.result() for sync in syncs} - {"ESTALE", "ETIMEDOUT"}, set())
    whole(nodes, "quiet")
    equal("J12 its return brings no job back", remaining("quiet", "g", dev=dev(one)), [])


def leaderless(nodes):
    one, two, three = nodes
    one.run("group", "alter", "h", "--config", DEAD + "topic.name=single")
    one.run("topic", "create", "single", "--replication-factor", "1")
    place(nodes, "single", three)
    remaining("quiet", "h", dev=dev(one))
    three.stop_broker("--crash")
    wait_for(lambda: leader_of([one], "single", 0) is None)
    fails("J16 a redrive without a leader", errno.EAGAIN, Worker("single", "g", dev=dev(one)).ack, REDRIVE, (0, 0))
    put("quiet", b"rejected", b"other", dev=dev(one))
    worker = Worker("quiet", "h", dev=dev(two))
    worker.ack(REJECT, worker.take())
    equal("J10 a dead letter without a leader holds up no other job", (worker.take().value, outcome(worker.sync)), (b"other", 0))
    one.stop_broker("--crash")
    for node in one, three:
        node.start_broker()
    wait_for(lambda: worker.idle() and dead_letters("single", dev=dev(three)))
    equal("J10 it outlives a crash of the jobs' leader", [letter["value"] for letter in dead_letters("single", dev=dev(three))], [b"rejected"])


def main(nodes):
    for name in "t", "dead", "quiet":
        nodes[0].run("topic", "create", name, "--replication-factor", "3")
    nodes[0].run("group", "alter", "g", *queue_history.CONFIGS, "--config", DEAD + "topic.name=dead")
    worker_at(nodes[0]).close()
    for part in under_load, silent_worker, silent_leader, leaderless:
        arrange(nodes)
        place(nodes, "quiet", *nodes)
        part(nodes)


run(main, failover=True)
