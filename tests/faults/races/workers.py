# SPDX-License-Identifier: GPL-2.0-only
"""The actors of two queues of one topic, one of which keeps each key in order: devices and share consumers. Each writes
jobs, too, and returns for each queue its account of those that it has done (see queue_history.py).
"""
import concurrent.futures
import contextlib
import errno
import itertools
import os
import select
import time

import queue_history
from actors import PARTITIONS, attempt, blocking_read, values
from cluster_nodes import PORT
from device_lib import records_of, set_max_poll
from listener_client import Connection
from queue_lib import ACCEPT, EXPLICIT, RELEASE, Worker, dead_letters, put
from share_client import CLOSE, ShareConsumer

TOPIC, PLAIN, ORDERED = "jobs", "workers", "ordered"
GROUPS = PLAIN, ORDERED
# Jobs for much later in one partition, which are enough for stored pages
DISTANT = 150


def devices(stage):
    return f"/dev/{stage.node().name}"


def new_accounts():
    return {group: queue_history.Account() for group in GROUPS}


def prepare(node):
    """A device comes first, so that each group has the defaults of a queue."""
    for group in GROUPS:
        node.run("group", "alter", group, *queue_history.CONFIGS, "--config", "share.record.lock.duration.ms=3000",
                 *queue_history.ORDERED * (group == ORDERED))
        while True:
            with attempt():
                Worker(TOPIC, group, dev=f"/dev/{node.name}").close()
                break


def feed(stage, fresh):
    with attempt():
        jobs = queue_history.soon(itertools.islice(fresh, stage.rng.randint(1, 4)), stage.rng)
        queue_history.write(TOPIC, jobs, stage.rng.randrange(PARTITIONS), devices(stage))


def device_worker(stage, kind):
    """Comes and goes, also with jobs in its hands, and sometimes has too little time for them."""
    accounts, fresh, rng = new_accounts(), values(stage), stage.rng
    while stage.going():
        group, account = rng.choice(list(accounts.items()))
        with attempt(), kind(TOPIC, group, rng.choice((1, 4, 64)), EXPLICIT, dev=devices(stage)) as worker:
            set_max_poll(worker.fd, rng.choice((0, 0, 0, 20)))
            while stage.going() and rng.randrange(8):
                feed(stage, fresh)
                if account.work(worker, rng.randint(1, 6), sync=rng.randrange(3)) and account.stored:
                    stage.step()
            account.take(worker)
    return accounts


def steward(stage):
    """Writes jobs for much later, and cancels and revokes jobs, whoever holds them."""
    accounts, fresh, rng = new_accounts(), values(stage, 1), stage.rng
    with attempt():
        queue_history.write(TOPIC, queue_history.distant(itertools.islice(fresh, DISTANT)), 0, devices(stage))
    while stage.going():
        group, account = rng.choice(list(accounts.items()))
        feed(stage, fresh)
        with attempt(), Worker(TOPIC, group, dev=devices(stage)) as worker:
            records = records_of(stage.path(TOPIC, rng.randrange(PARTITIONS)))
            for _ in range(4 if records else 0):
                if account.meddle(worker, records, rng):
                    stage.step()
        time.sleep(0.1)
    return accounts


def consume(stage, consumer, account, fresh):
    """Each fetch acknowledges the jobs of the one before. The last ones are left to the end of the session."""
    rng, jobs = stage.rng, {}
    while stage.going() and rng.randrange(12):
        feed(stage, fresh)
        acks, began = {}, time.monotonic()
        for job, kind in jobs.items():
            acks.setdefault(job.partition, []).append((job.offset, job.offset, kind))
        account.accepts(job.value for job, kind in jobs.items() if kind == ACCEPT)
        answer = consumer.fetch(rng.choice((1, 5, 100)), 200, acks, mode=rng.randrange(2))
        if answer.error:
            return
        if done := [job.value for job, kind in jobs.items() if kind != RELEASE and not answer.parts[job.partition].ack_error]:
            account.stores(done)
            stage.step()
        jobs = {job: queue_history.verdict(job.value, job.deliveries) for job in sorted(answer.jobs)}
        account.gets([job.value for job in jobs], began)
    if rng.randrange(2):
        consumer.send_fetch(wait_ms=5000)
    else:
        consumer.acknowledge({}, epoch=CLOSE)
        consumer.heartbeat(CLOSE)


def share_consumer(stage):
    accounts, fresh = new_accounts(), values(stage)
    while stage.going():
        time.sleep(0.05)
        group, account = stage.rng.choice(list(accounts.items()))
        with contextlib.suppress(OSError, EOFError), contextlib.closing(Connection((stage.node().address, PORT), timeout=20)) as conn:
            try:
                consumer = ShareConsumer(group, [TOPIC], conn, stage.name, stage.rng.randint(1, 2))
            except AssertionError:  # the broker does not know the topic yet
                continue
            consumer.heartbeat()
            consume(stage, consumer, account, fresh)
    return accounts


def sleeping_worker(stage):
    """Waits without a limit for a job that is the only one to come, so that a lost wake-up is a hang."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        while stage.going():
            with attempt(errno.ESTALE), Worker("chores", "sleepers", dev=devices(stage)) as worker:
                while not worker.idle() and not worker.events() & select.POLLHUP:
                    pass
                os.set_blocking(worker.fd, True)
                waiting, written = pool.submit(blocking_read, worker.fd, stage.rng.randrange(2)), False
                while not written:
                    with attempt():
                        put("chores", b"job", dev=devices(stage))
                        written = True
                if waiting.result():
                    worker.sync()
                    stage.step()
            time.sleep(0.02)


def finish(stage, group, accounts):
    """A last worker finishes the queue; returns what is wrong."""
    last, end, dev, dead = queue_history.Account(), time.monotonic() + stage.patience, devices(stage), []
    accounts, records, cluster = [*accounts, last], records_of(f"{dev}/{TOPIC}/all"), len(stage.nodes) > 1
    jobs = {record["value"] for record in records}
    with Worker(TOPIC, group, 64, EXPLICIT, dev=dev) as worker:
        while (last.work(worker, 1000) or queue_history.unfinished(accounts, jobs, dead)) and time.monotonic() < end:
            last.hasten(worker, records)
            dead = [letter["value"] for letter in dead_letters(f"dlq.{TOPIC}.{group}", dev=dev)]
    print(f"# {group}: {len(jobs)} jobs and {len(dead)} dead letters; the last worker got {len(last.delivered)}")
    wrong = queue_history.judge(accounts, jobs, dead, cluster) + queue_history.untimely(accounts, records)
    return wrong + (queue_history.disordered(accounts, records, dead, cluster) if group == ORDERED else [])


def check(stage, accounts):
    stage.node().run("group", "alter", ORDERED, "--config", "share.paused=false")
    return [f"queue {group}: {line}" for group in GROUPS for line in finish(stage, group, [each[group] for each in accounts])]


CAST = {"worker": (device_worker, Worker), "speaker": (device_worker, queue_history.Speaker), "steward": (steward,),
        "share1": (share_consumer,), "share2": (share_consumer,), "idle-worker": (sleeping_worker,)}
