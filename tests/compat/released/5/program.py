# SPDX-License-Identifier: GPL-2.0-only
"""program.py PREFIX: a user's program for the Python package of 0.5.0. It must never be adapted to
a later package. It uses the classes, methods and arguments that 0.4.0 lacked. Each part has a topic
and a group that begin with PREFIX. It prints the files of the package and of the library, and then
the name of each part that passed.
"""
import asyncio
import datetime
import json
import subprocess
import sys

import kbroker
from kbroker import Consumer, Member, Producer, Receipt, Worker

LONG, HOUR = 60, datetime.timedelta(hours=1)


def command(*argv):
    return subprocess.check_output(("kbroker", *argv))


def same(got, wanted):
    if got != wanted:
        raise AssertionError(f"{got!r} instead of {wanted!r}")


def raised(kind, call):
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def send(topic, *values):
    with Producer(topic) as producer:
        for value in values:
            producer.send(value, key="k")


def receipts(topic):
    with Producer(topic, linger=LONG) as producer:
        receipt = producer.send("v", key="k")
        same((type(receipt), receipt.done, receipt.offset), (Receipt, False, None))
        same(receipt.wait(timeout=LONG), receipt)
        same((receipt.key, receipt.value, receipt.partition, receipt.offset), (b"k", b"v", 0, 0))
        same((receipt.done, receipt.error, receipt.perhaps_stored), (True, None, False))


def failures(topic):
    with Producer(topic, gapless=True, linger=LONG) as producer:
        command("topic", "alter", topic, "--config", "max.message.bytes=1000")
        sent = [producer.send("x" * 2000), producer.send("small")]
        error = raised(kbroker.RecordTooLarge, producer.flush)
        same((list(error.failed), error.perhaps_stored), (sent, False))
        same(type(sent[0].error), kbroker.RecordTooLarge)
        command("topic", "alter", topic, "--delete-config", "max.message.bytes")
        same([producer.resend(receipt).wait().offset for receipt in sent], [0, 1])


def delays(topic):
    with Producer(topic) as producer, Worker(topic, topic) as worker:
        first = producer.send("seconds", delay=3600)
        producer.send("span", delay=HOUR)
        producer.send("time", at=datetime.datetime.now() + HOUR)
        producer.send("now").wait()
        with worker.poll(LONG) as job:
            same(job.text, "now")
        same([first.cancel(group=topic), first.cancel(topic)], [True, False])
        same(kbroker.cancel(topic, group=topic, partition=0, offset=1, devices="/dev/kbroker"),
             True)
        worker.revoke(0, 0, 2)
        with worker.poll(LONG) as job:
            same(job.text, "time")


def order(topic):
    def take():
        with Worker(topic, topic, jobs=2, ordered=True) as worker, worker.poll(LONG) as job:
            same(worker.poll(0.2), None)
            return job.text

    send(topic, "soup", "cake")
    raised(kbroker.NotOrdered, take)
    command("group", "alter", topic, "--config", "share.order.by.key=true")
    same([take(), take()], ["soup", "cake"])


def stuck(topic):
    command("group", "alter", topic, "--config", "share.order.by.key=true",
            "--config", "errors.deadletterqueue.auto.create.topics.enable=false")
    send(topic, "bad", "next")
    causes = []
    with Worker(topic, topic, idle=1, on_stuck=causes.append) as worker:
        worker.poll(LONG).reject()
        for _ in range(3):
            if not causes:
                same(worker.poll(20), None)
        same([type(cause) for cause in causes], [str])
        raised(kbroker.Stuck, lambda: list(worker))


def stops(topic):
    directory = json.loads(command("broker", "describe", "--json"))["dir"]
    with Producer(topic, wait=True) as producer, Consumer(topic, wait=True) as consumer, \
            Member(topic, topic, wait=True) as member, \
            Worker(topic, f"{topic}-queue", wait=True) as worker:
        command("broker", "stop")
        command("broker", "start", "--dir", directory)
        producer.send("after the stop").wait(LONG)
        with worker.poll(LONG) as job:
            same({job.text, consumer.poll(LONG).text, member.poll(LONG).text}, {"after the stop"})
        for reader in consumer, member, worker:
            same(reader.stopped, False)
            reader.stop()
            same((reader.stopped, list(reader)), (True, []))
        producer.stop_waiting()


def coroutines(topic):
    async def run():
        async with await Producer.aopen(topic) as producer, \
                await Worker.aopen(topic, topic, lock=LONG) as worker:
            first = await producer.asend("delayed", delay=HOUR)
            await producer.asend("timed", at=datetime.datetime.now() + HOUR)
            same((await producer.send("job")).offset, 2)
            await (await worker.apoll(LONG)).alater(delay=0.01)
            await (await worker.apoll(LONG)).aretry(delay=0.01, reason="busy")
            async with await worker.apoll(LONG) as job:
                same((job.text, job.attempt), ("job", 2))
                await job.arenew()
                await job.aaccept()
            await producer.send("bad")
            await (await worker.apoll(LONG)).areject(reason="no picture")
            same([await first.acancel(topic), await kbroker.acancel(topic, topic, 0, 1)],
                 [True, True])
        async with await Consumer.aopen(topic) as consumer:
            await consumer.aseek(3, partition=0)
            same((await consumer.apoll(LONG)).text, "bad")
    asyncio.run(run())


def main():
    raised(kbroker.TopicNotFound, lambda: Producer("missing"))
    with open("/proc/self/maps", encoding="utf-8") as maps:
        print(kbroker.__file__, *{line.split()[-1] for line in maps if "libkbroker" in line})
    for part in receipts, failures, delays, order, stuck, stops, coroutines:
        topic = f"{sys.argv[1]}-{part.__name__}"
        command("topic", "create", topic, "--partitions", "1")
        part(topic)
        print(part.__name__)


main()
