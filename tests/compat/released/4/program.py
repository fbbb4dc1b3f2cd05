# SPDX-License-Identifier: GPL-2.0-only
"""program.py PREFIX: a user's program for the Python package of 0.4.0. It must never be adapted to
a later package. It uses each public class, method and argument, and provokes each exception except
Unavailable, which needs a cluster. Each part has a topic and a group that begin with PREFIX.
It prints the files of the package and of the library, and then the name of each part that passed.
"""
import asyncio
import contextlib
import datetime
import errno
import os
import subprocess
import sys
import time

import kbroker
from kbroker import Consumer, Job, Member, Producer, Record, Transaction, Worker

DEVICES, LONG = "/dev/kbroker", 60


def command(*argv):
    subprocess.run(("kbroker", *argv), stdout=subprocess.DEVNULL, check=True)


def same(got, wanted):
    if got != wanted:
        raise AssertionError(f"{got!r} instead of {wanted!r}")


@contextlib.contextmanager
def raises(kind, number=None):
    try:
        yield
    except kind as error:
        if number:
            same((isinstance(error, kbroker.Error), error.errno), (True, number))
    else:
        raise AssertionError(f"no {kind.__name__}")


def send(topic, *values):
    with Producer(topic) as producer:
        for value in values:
            producer.send(value)


def texts(reader, count):
    return [reader.poll(timeout=LONG).text for _ in range(count)]


def records(topic):
    now = int(time.time()) * 1000
    producer = Producer(topic=topic, acks="all", linger=0.01, batch_bytes=4096, buffer_bytes=65536,
                        devices=DEVICES)
    producer.send(value="äöü", key=b"k", headers={"a": "1", "b": None}, partition=0, timestamp=now)
    producer.send(None, key=bytearray(b"x"), headers=[("a", memoryview(b"2"))],
                  timestamp=now + 1000)
    producer.flush()
    producer.close()
    with Consumer(topic=topic, start="begin", partitions=[0], idle=0.1, devices=DEVICES) as reader:
        first, second = reader
        same(first, Record(value="äöü".encode(), key=b"k", headers=[("a", b"1"), ("b", None)],
                           partition=0, offset=0, timestamp=now))
        same(second, Record(None, b"x", [("a", b"2")], 0, 1, now + 1000))
        same((first.text, second.text, producer.topic, reader.topic), ("äöü", "", topic, topic))
        for start in 1, datetime.datetime.fromtimestamp(now / 1000 + 1):
            reader.seek(start=start, partition=0)
            same(reader.poll(LONG), second)
        reader.seek("end")
        same(reader.poll(0), None)
        for codec, acks in ("none", 0), ("gzip", 1), ("snappy", 1), ("lz4", 1), ("zstd", "all"):
            with Producer(topic, compression=codec, acks=acks) as producer:
                producer.send(codec * 100)
            same(texts(reader, 1), [codec * 100])


def partitioners(topic):
    command("topic", "alter", topic, "--partitions", "3")
    found = {}
    with Consumer(topic) as reader:
        for name in "murmur2", "crc32", "sticky", "round-robin":
            with Producer(topic, partitioner=name, linger=LONG) as producer:
                for _ in range(3):
                    producer.send(name, key="alice")
            found[name] = {reader.poll(LONG).partition for _ in range(3)}
    same(len(found.pop("sticky")), 1)
    same(found, {"murmur2": {0}, "crc32": {2}, "round-robin": {0, 1, 2}})


def transactions(topic):
    with Producer(topic) as one, Producer(topic) as other:
        with raises(KeyError), Transaction(producer=one):
            one.send("aborted")
            one.flush()
            raise KeyError
        with raises(kbroker.TransactionAborted, errno.ECANCELED), Transaction(one, other):
            one.send("half")
            with raises(kbroker.RecordTooLarge, errno.EMSGSIZE):
                other.send(bytes(2 << 20))
                other.flush()
        with Transaction(one, other, timeout=LONG):
            one.send("one")
            other.send("other")
    with Consumer(topic) as reader:
        same(sorted(texts(reader, 2)), ["one", "other"])


def groups(topic):
    send(topic, "0", "1", "2")
    with Member(topic=topic, group=topic, idle=LONG, devices=DEVICES) as member:
        same((next(member).text, member.group), ("0", topic))
        member.commit()
    with Member(topic, topic, max_poll=0.1) as slow:
        same(texts(slow, 1), ["1"])
        with Member(topic, topic) as other:
            same(texts(other, 2), ["1", "2"])
            with raises(kbroker.PartitionsLost, errno.ESTALE):
                slow.poll(LONG)


def answers(topic):
    command("group", "alter", topic, "--config", "share.retry.backoff.ms=0")
    send(topic, "hard")
    with Worker(topic=topic, group=topic, lock=LONG, idle=LONG, devices=DEVICES) as worker:
        def take(text, attempt):
            job = next(worker)
            same((type(job), job.text, job.attempt, worker.group), (Job, text, attempt, topic))
            return job

        job = take("hard", 1)
        job.renew()
        with raises(kbroker.JobUnanswered, errno.ENOBUFS):
            worker.poll(0)
        job.later(delay=0.01)
        take("hard", 1).retry(delay=0.01, reason="not yet")
        with raises(KeyError), take("hard", 2):
            raise KeyError
        take("hard", 3).reject(reason="too hard")
        send(topic, "easy", "simple")
        take("easy", 1).accept()
        with take("simple", 1):
            pass
        worker.commit()
        same(worker.poll(0.1), None)
        end = time.monotonic() + LONG
        while not os.path.exists(f"{DEVICES}/dlq.{topic}.{topic}/0") and time.monotonic() < end:
            time.sleep(0.05)
        with Consumer(f"dlq.{topic}.{topic}") as reader:
            letter = reader.poll(LONG)
        same((letter.text, dict(letter.headers)["__dlq.errors.reason"]), ("hard", b"too hard"))


def changes(topic):
    send(topic, "0", "1", "2", "3")
    with Worker(topic, topic, jobs=4) as worker:
        jobs = [worker.poll(LONG) for _ in range(4)]
        jobs[3].later(3600)
        same([worker.cancel(partition=0, first=0, last=0),
              worker.skip(partition=0, first=1, last=2),
              worker.cancel(0, 1), worker.revoke(partition=0, first=3, last=3)],
             [True, True, False, True])
        with raises(kbroker.JobLost):
            jobs[0].accept()
        same(texts(worker, 1), ["3"])


def coroutines(topic):
    async def run():
        async with Producer(topic) as producer:
            await producer.asend(value="0", key="k", headers={"a": "1"}, partition=0,
                                 timestamp=None)
            await producer.aflush()
            async with Transaction(producer):
                await producer.asend("1")
        async with Member(topic, topic) as member:
            same([(await member.apoll(timeout=LONG)).text for _ in range(2)], ["0", "1"])
            await member.acommit()
        reader = Consumer(topic, idle=0.1)
        same([record.text async for record in reader], ["0", "1"])
        await reader.aclose()
        for text in "0", "1":
            async with Worker(topic, f"{topic}-jobs") as worker:
                async with await worker.apoll(LONG) as job:
                    same(job.text, text)
                await worker.acommit()
    asyncio.run(run())


def errors(topic):
    same([issubclass(kbroker.Error, OSError), issubclass(kbroker.Unavailable, kbroker.Error),
          issubclass(kbroker.AccessDenied, PermissionError), isinstance(kbroker.__version__, str)],
         [True] * 4)
    with raises(kbroker.TopicNotFound, errno.ENOENT):
        Producer(f"{topic}-missing")
    with raises(kbroker.NoBroker, errno.ENOENT):
        Consumer(topic, devices="/run/no-devices")
    with raises(ValueError):
        Producer(topic, compression="unknown")
    command("topic", "alter", topic, "--mode", "0600")
    os.seteuid(12345)
    with raises(kbroker.AccessDenied, errno.EACCES):
        Producer(topic)
    os.seteuid(0)
    send(topic, "0")
    with Consumer(topic, start=0) as reader:
        same(texts(reader, 1), ["0"])
        send(topic, "1", "2")
        command("partition", "delete-records", topic, "0", "--offset", "2")
        with raises(kbroker.RecordsLost, errno.EPIPE):
            reader.poll(LONG)
        same(texts(reader, 1), ["2"])
        command("topic", "delete", topic)
        with raises(kbroker.TopicGone):
            reader.poll(LONG)


def main():
    library, os.environ["KBROKER_LIBRARY"] = os.environ["KBROKER_LIBRARY"], "/run/no-library"
    with raises(kbroker.LibraryNotFound, errno.ENOENT):
        Producer("missing")
    os.environ["KBROKER_LIBRARY"] = library
    with raises(kbroker.TopicNotFound):
        Producer("missing")
    with open("/proc/self/maps", encoding="utf-8") as maps:
        print(kbroker.__file__, *{line.split()[-1] for line in maps if "libkbroker" in line})
    for part in records, partitioners, transactions, groups, answers, changes, coroutines, errors:
        topic = f"{sys.argv[1]}-{part.__name__}"
        command("topic", "create", topic, "--partitions", "1")
        part(topic)
        print(part.__name__)


main()
