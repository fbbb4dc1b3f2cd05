# SPDX-License-Identifier: GPL-2.0-only
"""The actors of one queue: devices and share consumers. Each writes jobs, too, and returns its account of those
that it has done (see queue_history.py).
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

TOPIC, GROUP = "jobs", "workers"


def devices(stage):
    return f"/dev/{stage.node().name}"


def prepare(node):
    """A device comes first, so that the group has the defaults of a queue."""
    node.run("group", "alter", GROUP, *queue_history.CONFIGS, "--config", "share.record.lock.duration.ms=3000")
    while True:
        with attempt():
            return Worker(TOPIC, GROUP, dev=f"/dev/{node.name}").close()


def feed(stage, fresh):
    with attempt():
        put(TOPIC, *itertools.islice(fresh, stage.rng.randint(1, 6)), partition=stage.rng.randrange(PARTITIONS), dev=devices(stage))


def device_worker(stage):
    """Comes and goes, also with jobs in its hands, and sometimes has too little time for them."""
    account, fresh, rng = queue_history.Account(), values(stage), stage.rng
    while stage.going():
        with attempt(), Worker(TOPIC, GROUP, rng.choice((1, 4, 64)), EXPLICIT, dev=devices(stage)) as worker:
            set_max_poll(worker.fd, rng.choice((0, 0, 0, 20)))
            while stage.going() and rng.randrange(8):
                feed(stage, fresh)
                if account.work(worker, rng.randint(1, 4), sync=rng.randrange(3)) and account.stored:
                    stage.step()
            account.take(worker)
    return account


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
        account.delivered.update((job.value, began) for job in jobs)
    if rng.randrange(2):
        consumer.send_fetch(wait_ms=5000)
    else:
        consumer.acknowledge({}, epoch=CLOSE)
        consumer.heartbeat(CLOSE)


def share_consumer(stage):
    account, fresh = queue_history.Account(), values(stage)
    while stage.going():
        time.sleep(0.05)
        with contextlib.suppress(OSError, EOFError), contextlib.closing(Connection((stage.node().address, PORT), timeout=20)) as conn:
            try:
                consumer = ShareConsumer(GROUP, [TOPIC], conn, stage.name, stage.rng.randint(1, 2))
            except AssertionError:  # the broker does not know the topic yet
                continue
            consumer.heartbeat()
            consume(stage, consumer, account, fresh)
    return account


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


def check(stage, accounts):
    """A last worker finishes the queue; returns what is wrong."""
    last, end, dev, dead = queue_history.Account(), time.monotonic() + stage.patience, devices(stage), []
    accounts, jobs = [*accounts, last], {record["value"] for record in records_of(f"{dev}/{TOPIC}/all")}
    with Worker(TOPIC, GROUP, 64, EXPLICIT, dev=dev) as worker:
        while (last.work(worker, 1000) or queue_history.unfinished(accounts, jobs, dead)) and time.monotonic() < end:
            dead = [letter["value"] for letter in dead_letters(f"dlq.{TOPIC}.{GROUP}", dev=dev)]
    print(f"# {len(jobs)} jobs and {len(dead)} dead letters; the last worker got {len(last.delivered)}")
    return [f"queue: {line}" for line in queue_history.judge(accounts, jobs, dead, len(stage.nodes) > 1)]


CAST = {"worker1": (device_worker,), "worker2": (device_worker,), "share1": (share_consumer,), "share2": (share_consumer,),
        "idle-worker": (sleeping_worker,)}
