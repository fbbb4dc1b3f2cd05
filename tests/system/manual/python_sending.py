#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The Python package's producers: receipts, failed records, added partitions and jobs for later."""
import asyncio
import concurrent.futures
import contextlib
import datetime
import os
import pickle
import subprocess
import threading
import time

from device_lib import DIR, flushes, kbroker as command, topic
from package_lib import LONG, kbroker, put, python, raises, run_parts, stored
from tap import diag, equal, say

from kbroker import Consumer, Producer, Transaction, Worker


@contextlib.contextmanager
def frozen():
    subprocess.run(("fsfreeze", "--freeze", os.path.dirname(DIR)), check=True)
    try:
        yield
    finally:
        subprocess.run(("fsfreeze", "--unfreeze", os.path.dirname(DIR)), check=True)


async def receipts():
    topic("r", 3)
    with Producer("r", linger=3600) as producer:
        first = producer.send("first")
        equal("send() does not wait", (first.done, first.partition, first.offset, first.error),
              (False, None, None, None))
        got = await asyncio.gather(first, *(producer.send(str(n), key=str(n)) for n in range(300)))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            got += pool.map(lambda n: producer.send(f"t{n}", key=str(n)).wait(), range(40))
        with Consumer("r", idle=0) as consumer:
            equal("tasks and threads learn where their records are",
                  *({(each.partition, each.offset, each.value) for each in side}
                    for side in (got, consumer)))
        with frozen():
            slow = producer.send("slow")
            with raises("a wait can time out", kbroker.Unavailable, "perhaps stored"):
                slow.wait(1)
        say(slow.wait().offset, "and be repeated")
        with contextlib.suppress(KeyError), Transaction(producer):
            aborted = producer.send("aborted").wait()
            raise KeyError
        with raises("a receipt knows of an abort", kbroker.TransactionAborted, "not stored"):
            aborted.wait()
        with raises("its record is not sent again alone", ValueError, "whole transaction"):
            producer.resend(aborted)


async def own_failures():
    topic("own", 1, "cleanup.policy=compact")
    with Producer("own", linger=3600) as producer:
        with raises("a receipt raises its failure", kbroker.Error, "1 record is not stored"):
            producer.send("no key").wait()
        equal("and nobody else does", producer.send("good", key="k").wait().offset, 0)
        task = asyncio.ensure_future(producer.send("no key"))
        await asyncio.sleep(0)
        producer.flush()
        task.cancel()
        await asyncio.wait([task])
        with raises("a cancelled wait leaves the failure to the producer", kbroker.Error) as caught:
            producer.flush()
        copy = pickle.loads(pickle.dumps(caught[0]))
        equal("a pool can pass it on", ([each.value for each in copy.failed], copy.perhaps_stored),
              ([b"no key"], False))


def gaps():
    values = [b"%03d" % n for n in range(300)]
    for gapless in False, True:
        name = f"gapless-{gapless}"
        topic(name, 1, "cleanup.policy=compact")
        with Producer(name, batch_bytes=1000, gapless=gapless) as producer:
            with frozen():
                for value in values:
                    producer.send(value, key=None if value == b"100" else value)
            with raises(f"{name}: one record is refused", kbroker.Error, "without a key") as caught:
                producer.flush()
            failed = caught[0].failed
            equal(f"{name}: the exception names exactly the missing records",
                  [each.value for each in failed], sorted(set(values) - set(stored(name))))
            equal(f"{name}: the last record", b"299" in stored(name), not gapless)
            for receipt in failed:
                if receipt.key:
                    producer.resend(receipt)
        equal(f"{name}: they can be sent again", stored(name) if gapless else sorted(stored(name)),
              values[:100] + values[101:])


def resending():
    topic("again", 1, "cleanup.policy=compact")
    with Producer("again", gapless=True) as producer:
        receipt = producer.send("no key")
        with raises("a gapless producer's receipt fails", kbroker.Error, "without a key"):
            receipt.wait()
        with raises("and fails again", kbroker.Error, "without a key"):
            producer.resend(receipt).wait()
        command("topic", "alter", "again", "--config", "cleanup.policy=delete")
        producer.resend(receipt).wait()
        producer.resend(receipt).wait()
    equal("its record can be sent again, once", stored("again"), [b"no key"])


def many_partitions():
    topic("wide", 120)
    output = python("""
        import kbroker, resource
        resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))
        with kbroker.Producer("wide") as producer:
            for n in range(2000):
                producer.send("v", key=str(n))
        """)
    equal("a topic may have more partitions than a process has descriptors",
          (output, sum(len(stored("wide", n)) for n in range(120))), ("", 2000))
    with Producer("wide", linger=5) as producer:
        for name, block in ("plain", contextlib.nullcontext()), ("atomic", Transaction(producer)):
            with block:
                before = flushes()
                for n in range(4000):
                    producer.send(bytes(1024), key=str(n))
                producer.flush()
                taken = flushes() - before
            diag(f"{taken} flushes")
            say(0 < taken <= 50, f"4 MB of {name} records for them take at most 50 flushes")


def foreign_fork():
    topic("forked")
    output = python("""
        import ctypes, kbroker, os
        with kbroker.Producer("forked") as producer:
            if not ctypes.PyDLL(None).fork():
                try:
                    producer.send("lost")
                except RuntimeError as error:
                    print(error, flush=True)
                os._exit(0)
            os.wait()
        """)
    say("before fork()" in output, "a fork() that bypasses Python is noticed", output)


def added_partitions():
    topic("grown", 2)
    with Producer("grown") as old, Consumer("grown", idle=0) as consumer:
        command("topic", "alter", "grown", "--partitions", "5")
        time.sleep(0.1)
        with Producer("grown") as new:
            for n in range(20):
                old.send("old", key=str(n))
                new.send("new", key=str(n))
        old.flush()
        equal("a consumer reads added partitions", len(list(consumer)), 40)
    with Consumer("grown", idle=0) as consumer:
        equal("a producer uses them", len({(each.key, each.partition) for each in consumer}), 20)


async def later():
    topic("later", 1, f"retention.ms={40 * 86400000}")
    with Producer("later") as producer, Worker("later", "later") as worker:
        begin = time.time()
        producer.send("30", at=datetime.datetime.fromtimestamp(begin + 30))
        producer.send("20", delay=datetime.timedelta(seconds=20), headers={"a": "b"})
        await producer.asend("10", delay=10.0)
        past = producer.send("0", at=datetime.datetime(1960, 1, 1))
        one, two, three = (producer.send("cancelled", delay=15) for _ in range(3))
        say(one.cancel("later") and await two.acancel("later")
            and kbroker.cancel("later", "later", three.partition, three.offset),
            "jobs are cancelled")
        for seconds in 0, 10, 20, 30:
            with worker.poll(LONG) as job:
                equal(f"a job runs after {seconds} s", (job.text, (time.time() - begin) // 5 * 5),
                      (str(seconds), seconds))
        equal("a finished job is not cancelled", past.cancel("later"), False)
        with raises("a mistyped queue is noticed", kbroker.Error, "no queue 'latter'"):
            past.cancel("latter")
        for options in ({"delay": -1}, {"delay": float("nan")}, {"delay": 1.8e9}, {"delay": "5m"},
                        {"at": 1.8e9}, {"delay": 1, "at": datetime.datetime(2030, 1, 1)}):
            with raises(f"{options} is refused", (TypeError, ValueError), next(iter(options))):
                producer.send("x", **options)
        producer.send("x", delay=datetime.timedelta(days=30))
        with raises("a job beyond the retention is refused", kbroker.Error, "retention"):
            producer.send("x", delay=datetime.timedelta(days=50))
        with raises("and so is one that no queue waits for", ValueError, "366 days"):
            producer.send("x", at=datetime.datetime.now() + datetime.timedelta(days=367))


async def cancelled_commit():
    async def transact(value):
        async with Transaction(producer):
            await producer.asend(value)

    topic("c")
    put("c", "first")
    with Producer("c") as producer:
        await transact("second")
        for follow in transact, producer.asend:
            disk = contextlib.ExitStack()
            disk.enter_context(frozen())
            threading.Timer(5, disk.close).start()
            with raises("a commit can be cancelled", asyncio.TimeoutError):
                await asyncio.wait_for(transact("cancelled"), 1)
            await follow("next")
            await producer.aflush()
    equal("the next transaction or record waits for its end", stored("c").count(b"next"), 2)


run_parts(receipts, own_failures, gaps, resending, many_partitions, added_partitions, later,
          cancelled_commit, foreign_fork)
