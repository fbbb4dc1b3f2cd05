#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""The Python package's workers: interrupts, lost jobs, order, and when a loop ends."""
import asyncio
import concurrent.futures
import contextlib
import os
import signal
import sys
import threading
import time

from device_lib import kbroker as command, topic
from package_lib import LONG, kbroker, put, python, raises, run_parts
from queue_lib import configure
from tap import diag, equal, say

from kbroker import Consumer, Member, Worker

ORDER = "share.order.by.key=true"


def queue(name, *configs):
    topic(name)
    configure(name, "share.retry.backoff.ms=0", *configs)


def attempt_after(name, program):
    queue(name)
    put(name, "job")
    with contextlib.suppress(KeyboardInterrupt, SystemExit, asyncio.TimeoutError):
        if asyncio.iscoroutine(result := program(Worker(name, name, jobs=2))):
            asyncio.run(result)
    with Worker(name, name) as worker:
        return worker.poll(LONG).attempt


def interrupts():
    def ctrl_c(worker):
        with worker, worker.poll():
            signal.raise_signal(signal.SIGINT)

    def ctrl_c_by_hand(worker):
        with worker:
            job = worker.poll()
            signal.raise_signal(signal.SIGINT)
            job.accept()

    def exit_in_handler(worker):
        with worker, worker.poll():
            signal.raise_signal(signal.SIGTERM)

    def exit_in_job(worker):
        with worker, worker.poll():
            sys.exit(0)

    async def work(job):
        async with job:
            await asyncio.sleep(LONG)

    async def ctrl_c_in_task(worker):
        threading.Timer(1, os.kill, (os.getpid(), signal.SIGINT)).start()
        async with worker:
            await asyncio.gather(work(await worker.apoll()))

    async def timeout_of_task(worker):
        async with worker:
            await asyncio.wait_for(work(await worker.apoll()), 1)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for program, attempt in ((ctrl_c, 1), (ctrl_c_by_hand, 1), (exit_in_handler, 1),
                             (ctrl_c_in_task, 1), (exit_in_job, 2), (timeout_of_task, 2)):
        name = program.__name__
        equal(f"{name}: the next attempt is {attempt}", attempt_after(name, program), attempt)


def lost_jobs():
    queue("expired"), queue("purged")
    put("expired", *"1234")
    with Worker("expired", "expired", jobs=8, lock=3) as slow:
        slow.poll(LONG).accept()
        with Worker("expired", "expired") as other:
            for _ in range(3):
                other.poll(LONG).accept()
        equal("a job that another worker has done is not begun", slow.poll(1), None)
    put("purged", *"1234")
    with Worker("purged", "purged", jobs=8) as worker:
        queued, begun = worker.poll(LONG), False
        command("group", "purge", "purged")
        time.sleep(1)
        with contextlib.suppress(kbroker.JobLost), queued:
            begun = True
        say(not begun, "nor one that was lost while it waited for a thread")
        equal("nor is one that was purged", worker.poll(1), None)


async def idleness():
    def work(job):
        time.sleep(2)
        job.accept()
        return job.text

    async def awork(job):
        async with job:
            return await asyncio.sleep(2, job.text)

    queue("keys", ORDER)
    with Worker("keys", "keys", jobs=8, idle=1) as worker:
        put("keys", *"12345", key="k")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            equal("no worker is idle while threads work", "".join(pool.map(work, worker)), "12345")
        put("keys", *"678", key="k")
        tasks = [asyncio.create_task(awork(job)) async for job in worker]
        equal("or tasks", "".join(await asyncio.gather(*tasks)), "678")
    queue("batch")
    put("batch", *"123")
    bystander = asyncio.create_task(asyncio.sleep(LONG))
    with Worker("batch", "batch", jobs=8, idle=1) as worker:
        equal("a loop that only collects jobs ends", len([job async for job in worker]), 3)
    say(not bystander.done(), "although there is another task")
    put("keys", "9", key="k")
    with Worker("keys", "keys", jobs=8, idle=1) as worker:
        equal("with order by key it ends, too", len(list(worker)), 1)


async def stops():
    queue("s")
    for method in "close", "stop":
        for reader in Consumer("s"), Member("s", "m"), Worker("s", "s"):
            signal.signal(signal.SIGTERM, lambda *_: getattr(reader, method)())
            threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGTERM)).start()
            begin = time.monotonic()
            with reader:
                say(not list(reader) and time.monotonic() - begin < 0.9,
                    f"{method}() in a handler ends the wait of a {type(reader).__name__} at once")
    async with Worker("s", "s") as worker:
        asyncio.get_running_loop().call_later(0.2, worker.stop)
        equal("and that of a task", ([job async for job in worker], worker.stopped), ([], True))
    put("s", *"123")
    with Worker("s", "s", jobs=8) as reader:
        for job in reader:
            with job:
                signal.raise_signal(signal.SIGTERM)
        with Worker("s", "s") as other:
            job = other.poll(LONG)
            equal("a stop finishes the job, and frees the rest", (job.text, job.attempt), ("2", 1))
    with Member("s", "m") as member:
        for _ in member:
            member.stop()
    with Member("s", "m") as member:
        equal("a member that was stopped repeats nothing", member.poll(LONG).text, "2")


def order():
    queue("o")
    with raises("a worker can require order", kbroker.NotOrdered, f"alter o --config {ORDER}"):
        Worker("o", "o", ordered=True)
    configure("o", ORDER)
    put("o", *"12", key="k")
    with Worker("o", "o", ordered=True) as worker:
        worker.poll(LONG).accept()
        configure("o", "share.order.by.key=false")
        with raises("and notices when it is switched off", kbroker.NotOrdered):
            worker.poll(LONG)


def stuck():
    queue("blocked", ORDER)
    configure("blocked", "errors.deadletterqueue.auto.create.topics.enable=false")
    command("topic", "alter", "blocked", "--mode", "0666")
    put("blocked", *"12", key="k")
    lines = python("""
        import kbroker, logging, os
        kbroker.Consumer("blocked").close()
        os.setuid(12345)
        with kbroker.Worker("blocked", "blocked") as worker:
            worker.poll().reject()
            worker.poll(40)
        with kbroker.Worker("blocked", "blocked", on_stuck=lambda why: print("told", why)) as told:
            told.poll(40)
        try:
            list(kbroker.Worker("blocked", "blocked", idle=1, on_stuck=len))
        except kbroker.Stuck as error:
            print("raised", error)
        """).splitlines()
    diag("\n".join(lines))
    equal("a user whose dead letter is refused gets one warning, one call, or an exception",
          [(line.split()[0], "dead" in line) for line in lines],
          [("the", True), ("told", True), ("raised", True)])


run_parts(interrupts, lost_jobs, idleness, stops, order, stuck)
