#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""The Python package while its broker restarts, or is stopped."""
import asyncio
import contextlib
import signal
import sys
import threading
import time

from device_lib import DIR, kbroker as command, topic
from package_lib import LONG, end_of, kbroker, put, raises, run_parts, start, stored
from tap import equal, say

from kbroker import Consumer, Member, Producer, Transaction, Worker

START = "broker", "start", "--dir", DIR


def away(seconds, *options):
    command("broker", "stop", *options)
    timer = threading.Timer(seconds, command, START)
    timer.start()
    return timer


def short_stop():
    topic("short", 8)
    with Producer("short") as producer:
        timer = away(2)
        try:
            for n in range(40):
                producer.send(str(n), partition=n % 8)
                time.sleep(0.1)
        finally:
            timer.join()
    equal("a producer outlasts a short stop", sum(len(stored("short", n)) for n in range(8)), 40)


async def outlast(name, seconds, stop, **options):
    async def read(reader):
        values = []
        async with reader:
            async for record in reader:
                values.append(int(record.text))
                if isinstance(record, kbroker.Job):
                    record.accept()
        return sorted(values)

    async def tick():
        while True:
            before = time.monotonic()
            await asyncio.sleep(0.2)
            ticks.append(time.monotonic() - before)

    topic(name, 2)
    ticks = []
    readers = asyncio.gather(*(read(kind(name, *group, idle=5, **options)) for kind, *group in
                               ((Consumer,), (Member, f"{name}-m"), (Worker, f"{name}-w"))))
    async with Producer(name, **options) as producer:
        ticker = asyncio.create_task(tick())
        await producer.send("0", partition=0)
        await asyncio.sleep(1)
        timer = await asyncio.to_thread(away, seconds, *stop)
        receipts = asyncio.gather(*(producer.send(str(n), partition=n % 2) for n in range(1, 9)))
        async with await Producer.aopen(name, **options) as second:
            await second.send("9")
        await receipts
        async with Transaction(producer):
            producer.send("10")
    equal(f"{name}: each reader gets each record once", await readers, [list(range(11))] * 3)
    say(max(ticks) < 0.5, f"{name}: the event loop is not held up", max(ticks))
    ticker.cancel()
    timer.join()


async def restart():
    await outlast("restart", 20, ("--return-within", "60s"))


async def long_stop():
    await outlast("stop", 150, (), wait=True)


async def unfinished():
    async def finish(job):
        async with job:
            pass

    topic("u")
    put("u", "held", "read ahead")
    with Worker("u", "u", jobs=2) as worker, Producer("u") as producer:
        job = worker.poll(LONG)
        timer, begin = away(20, "--now", "--return-within", "60s"), time.monotonic()
        both = asyncio.gather(finish(job), worker.apoll(LONG))
        await asyncio.sleep(1)
        say(time.monotonic() - begin < 2, "jobs in hand do not hold up the event loop")
        with (await both)[1] as job:
            equal("they outlast the restart", job.text, "read ahead")
        timer.join()
        with raises("a restart aborts a transaction", kbroker.Error, "stored"):
            with Transaction(producer):
                producer.send("aborted").wait()
                command("broker", "restart")
        producer.send("next")
        with worker.poll(2 * LONG) as job:
            equal("its producer goes on", job.text, "next")


async def while_stopped():
    async def work(job):
        async with job:
            await asyncio.sleep(LONG)

    topic("w")
    put("w", "record")
    with Worker("w", "w-jobs", wait=True) as worker:
        task = asyncio.create_task(work(worker.poll(LONG)))
        await asyncio.sleep(0)
        timer = away(10, "--now", "--return-within", "60s")
        task.cancel()
        say(await worker.apoll(LONG), "a job that times out during a restart comes again")
        timer.join()
    signal.signal(signal.SIGALRM, lambda *_: signal.raise_signal(signal.SIGTERM))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with Member("w", "w", wait=True) as member, Producer("w", wait=True) as producer:
        member.poll(LONG)
        timer = away(20)
        member.commit()
        signal.alarm(2)
        with contextlib.suppress(SystemExit), producer, Transaction(producer):
            pass
        say(timer.is_alive(), "sys.exit() at a signal ends the wait for the broker")
        equal("a member whose commit meets a stop goes on", member.poll(LONG).text, "record")
        timer.join()


def long_job():
    topic("l")
    put("l", "job")
    with Worker("l", "l", wait=True) as worker:
        with worker.poll(LONG):
            timer = away(2, "--now")
        say(worker.poll(LONG), "a worker that waits outlasts the stop that takes its job")
        timer.join()


def long_pause():
    topic("p")
    process = start("""
        import kbroker, multiprocessing
        def send(values):
            global producer
            producer = producer or kbroker.Producer("p")
            list(map(producer.send, values))
        producer = None
        with multiprocessing.get_context("fork").Pool(1) as pool:
            pool.apply(send, [""])
            pool.apply(send, [input("open\\n")])
        """)
    process.stdout.readline()
    timer = away(80, "--return-within", "2m")
    print("ab", file=process.stdin, flush=True)
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(2)
    with contextlib.suppress(KeyboardInterrupt):
        Member("p", "p")
    say(timer.is_alive(), "a signal ends an open that waits")
    equal("a pool that ends during a restart waits for it", (end_of(process), stored("p")),
          (("kbroker: waiting for the broker until 2 records are stored in 'p'\n", 0),
           [b"a", b"b"]))
    timer.join()
    with Member("p", "p") as member:
        say(member.poll(LONG), "the open that was given up holds no partition")


def no_return():
    topic("n")
    signal.signal(signal.SIGINT, signal.default_int_handler)
    process = start("""
        import kbroker
        producer = kbroker.Producer("n", wait=True)
        producer.send(input("open\\n"))
        """)
    process.stdout.readline()
    with Producer("n") as producer, Consumer("n", idle=1) as consumer:
        command("broker", "stop", "--return-within", "5s")
        print("last", file=process.stdin, flush=True)
        with raises("a loop fails if the broker does not return", kbroker.TopicGone):
            list(consumer)
        with raises("and so does a record", kbroker.TopicGone, "1 record is not stored"):
            producer.send("x").wait()
    process.send_signal(signal.SIGINT)
    output, status = end_of(process)
    say(status == 1 and "1 record is not stored" in output, "Ctrl-C ends the flush at the exit", output)


run_parts(short_stop, restart, long_stop, unfinished, while_stopped, long_job, long_pause,
          no_return)
