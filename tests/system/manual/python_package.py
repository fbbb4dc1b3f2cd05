#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""The Python package of tools/python, copied out of the checkout, and the examples of Documentation/use/python.rst."""
import asyncio
import contextlib
import ctypes
import datetime
import glob
import io
import os
import re
import shutil
import signal
import subprocess
import sys
import textwrap
import threading
import time

from device_lib import DEV, DIR, kbroker as command, records_of, topic
from package_lib import LONG, TOP, kbroker, put, python, raises, run_parts, stored
from queue_lib import dead_letters
from tap import equal, say
from waits import comes_true
from words_lib import reason_of

from kbroker import Consumer, Member, Producer, Transaction, Worker, _library


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def declarations():
    """The structures, constants and prototypes are those of the headers."""
    structures = {kind: kind.__doc__ for kind in vars(_library).values() if isinstance(kind, type(ctypes.Structure))}
    scalars = {ctypes.c_int32: "int32_t", ctypes.c_uint32: "uint32_t", ctypes.c_int64: "int64_t", ctypes.c_size_t: "size_t"}
    claims = [f"KBROKER_{name} == {value + 1}ll - 1" for name, value in vars(_library).items() if type(value) is int]
    for kind, name in structures.items():
        claims.append(f"sizeof({name}) == {ctypes.sizeof(kind)}")
        for field, field_type in kind._fields_:
            member = f"(({name} *)0)->{field}"
            claims.append(f"offsetof({name}, {field}) == {getattr(kind, field).offset}")
            claims.append(f"__builtin_types_compatible_p(typeof({member}), {scalars[field_type]})" if field_type in scalars else
                          f"__builtin_classify_type({member}) == __builtin_classify_type((void *)0)")
    if shutil.which("gcc"):
        source = "#include <kbroker/kbroker.h>\n" + "".join(f'_Static_assert({claim}, "{claim}");\n' for claim in claims)
        done = subprocess.run(("gcc", "-fsyntax-only", f"-I{TOP}/tools/lib", f"-I{TOP}/uapi", "-xc", "-"), input=source,
                              stderr=subprocess.PIPE, text=True, check=False)
        say(len(structures) == 8 and not done.returncode, "the compiler confirms the structures and constants", done.stderr)
    else:
        say(True, "the compiler confirms the structures and constants # SKIP there is no gcc")

    types = {"void": None, "int": ctypes.c_int, "ssize_t": ctypes.c_ssize_t, "enum kbroker_ack_type": ctypes.c_int,
             "char *": ctypes.c_char_p, "void *": ctypes.c_void_p, "size_t *": ctypes.POINTER(ctypes.c_size_t),
             **{name: kind for kind, name in scalars.items()},
             **{f"{name} *": ctypes.POINTER(kind) for kind, name in structures.items()}}
    for name in ("producer", "consumer", "member", "worker"):
        types[f"struct kbroker_{name} *"], types[f"struct kbroker_{name} **"] = ctypes.c_void_p, ctypes.POINTER(ctypes.c_void_p)
    headers = "".join(map(read, glob.glob(f"{TOP}/tools/lib/kbroker/*.h"))).replace("const ", "")

    def prototype(name):
        result, arguments = re.search(rf"^(\w[\w *]*?){name}\(([^)]*)\);", headers, re.M).groups()
        kinds = [re.sub(r"\w+$", "", each) for each in arguments.split(",") if each != "void"]
        return tuple(types[part.strip()] for part in (result, *kinds))

    # Two classes describe struct kbroker_message.
    same = {ctypes.POINTER(kind): types[f"{name} *"] for kind, name in structures.items()}
    equal("the functions have the headers' prototypes",
          [name for name, ours in _library.FUNCTIONS.items()
           if tuple(same.get(kind, kind) for kind in ours) != prototype(name)], [])


def examples():
    page = read(f"{TOP}/Documentation/use/python.rst")
    for line in re.findall(r"^  kbroker ((?:topic create|group alter) .*)$", page, re.M):
        command(*line.split())
    output = io.StringIO()
    with contextlib.redirect_stdout(output):
        for block in re.findall(r"^\.\. code-block:: python\n((?:\n|  .*\n)+)", page, re.M):
            # A slow machine may need more than the page's second.
            exec(textwrap.dedent(block).replace("idle=1", "idle=3"), {})
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    equal("the examples of the page", output.getvalue().splitlines(),
          ["stored at offset 0", "b'alice' two coffees [('till', b'3')]", "b'alice' one tea []", "billing two coffees", "billing one tea",
           "cat.jpg is retried: the disk is busy", "resizing cat.jpg",
           "cancelled: True", "serving two coffees", "serving one tea", "serving one cake",
           "booking 7.00", "booking 4.50", "booking 2.00"])
    equal("each order has one receipt", stored("receipts"),
          [b"thank you for " + order for order in (b"two coffees", b"one tea", b"one cake")])
    say(comes_true(lambda: os.path.exists(f"{DEV}/dlq.jobs.thumbnails/0") and stored("dlq.jobs.thumbnails") == [b"notes.txt"]),
        "the rejected job is a dead letter")
    equal("the page lists all exceptions", set(re.findall(r"^``(\w+)`` +[A-Zl]", page.split("\nErrors\n")[1], re.M)),
          {kind.__name__ for kind in kbroker.Error.__subclasses__()})


def imports():
    program = ("import sys, kbroker; kbroker.Producer, kbroker.Consumer; "
               "print(*{'shutil'} & sys.modules.keys())")
    equal("the package starts without shutil, which is large and seldom needed",
          subprocess.check_output((sys.executable, "-BSc", program), text=True,
                                  cwd=f"{TOP}/tools/python"), "\n")


def records():
    topic("r", 3)
    headers = [("a", b"1"), ("a", None), ("", b""), ("é", b"\0" * 200)]
    with Producer("r", compression="zstd") as producer:
        producer.send(None, key=b"", headers=headers, partition=1, timestamp=1000)
        producer.send(b"", partition=1, timestamp=2000)
        producer.send(memoryview(b"a\0\n"), key=bytearray(b"k"), partition=1, timestamp=3000)
    equal("the broker has the headers", records_of(f"{DEV}/r/1")[0]["headers"], [(k.encode(), v) for k, v in headers])
    wanted = [kbroker.Record(None, b"", headers, 1, 0, 1000), kbroker.Record(b"", None, [], 1, 1, 2000),
              kbroker.Record(b"a\0\n", b"k", [], 1, 2, 3000)]
    with Consumer("r", idle=0) as consumer, Member("r", "r") as member:
        equal("null and empty stay apart", (list(consumer), [member.poll(LONG) for _ in wanted]), (wanted, wanted))
    for start, offsets in ((1, [1, 2]), ("end", []), (datetime.datetime.fromtimestamp(2.5), [2])):
        with Consumer("r", start=start, partitions=[1], idle=0) as consumer:
            equal(f"a start at {start}", [record.offset for record in consumer], offsets)

    topic("keys", 5)
    subprocess.run(("kbroker", "produce", "keys", "-K", ":"), input="".join(f"{n}:v\n" for n in range(20)), text=True, check=True)
    with Producer("keys", buffer_bytes=100) as producer:
        for n in range(20):
            producer.send("v", key=str(n))
    with Consumer("keys", idle=0) as consumer:
        places = [(record.key, record.partition) for record in consumer]
    equal("keys go where the command puts them", (len(places), len(set(places))), (40, 20))

    limit = 5 << 20
    topic("large", 1, f"max.message.bytes={limit}")
    # A batch has 61 bytes, and a record of this size 13 beside its value.
    value = os.urandom(1024) * (limit // 1024)
    value = value[:limit - 61 - 13]
    with Producer("large") as producer:
        with raises("one byte too many is refused", kbroker.RecordTooLarge, "max.message.bytes"):
            producer.send(value + b"x")
        producer.send(value)
    for reader in (Consumer("large"), Member("large", "large"), Worker("large", "large-jobs")):
        with reader:
            say(reader.poll(LONG).value == value, f"a {type(reader).__name__} reads the largest record")


def groups():
    topic("g")
    put("g", *map(str, range(300)))
    with contextlib.suppress(ZeroDivisionError), Member("g", "g") as member:
        for record in member:
            1 / (record.offset - 200)
    with Member("g", "g") as member:
        equal("the record of an exception comes again", member.poll(LONG).text, "200")
        member.commit()
    with Member("g", "g", max_poll=0.1) as member:
        equal("a committed one does not", member.poll(LONG).text, "201")
        with Member("g", "g") as other:
            equal("a slow member's record goes to another", other.poll(LONG).text, "201")
            with raises("and the member is told", kbroker.PartitionsLost, "max_poll"):
                member.commit()


def transactions():
    topic("a"), topic("b")
    with Producer("a") as a, Producer("b", linger=LONG) as b:
        a.send("before")
        with raises("an exception leaves a transaction", KeyError), Transaction(a, b):
            a.send("aborted")
            a.flush()
            b.send("aborted")
            raise KeyError
        with raises("a refused record fails the commit", kbroker.TransactionAborted), Transaction(a, b):
            b.send("half")
            with contextlib.suppress(kbroker.RecordTooLarge):
                a.send(bytes(2 << 20))
        with raises("a timeout that is too long", kbroker.Error, "transaction.max.timeout.ms"), Transaction(a, timeout=2e6):
            pass
        with Transaction(a, b):
            a.send("committed")
            b.send("committed")
            a.flush()
            say(b"committed" not in stored("a"), "an open transaction cannot be read")
            with raises("transactions do not nest", RuntimeError, "already"), Transaction(b):
                pass
        b.send("after")
    wanted = [b"before", b"committed"], [b"committed", b"after"]
    say(comes_true(lambda: (stored("a"), stored("b")) == wanted), "only committed records can be read", repr((stored("a"), stored("b"))))


def queues():
    topic("q")
    command("group", "alter", "q", "--config", "share.retry.backoff.ms=0")
    put("q", "job")
    with Worker("q", "q") as worker:
        with raises("the exception of a job's block goes on", KeyError), worker.poll(LONG):
            raise KeyError
        equal("the job is retried", worker.poll(LONG).attempt, 2)
        with raises("a job without an answer stops the loop", kbroker.JobUnanswered, "with job"):
            next(worker)
    with Worker("q", "q") as worker:
        with worker.poll(LONG) as job:
            equal("it was not accepted", (job.text, job.attempt), ("job", 3))
            job.renew()
        with raises("a job has one answer", RuntimeError, "already answered"):
            job.retry()
        worker.commit()
    put("q", "later", "slow")
    with Worker("q", "q") as worker:
        job = worker.poll(LONG)
        equal("an accepted job does not come again", job.text, "later")
        job.retry(3600)
    with Worker("q", "q", lock=0.1) as worker, Worker("q", "q") as other:
        job = worker.poll(LONG)
        with other.poll(LONG) as again:
            equal("a delayed job waits, and an expired one moves", (job.text, again.text), ("slow", "slow"))
        with raises("a late answer fails", kbroker.JobLost, "lock"):
            job.accept()
    topic("s")
    command("group", "alter", "s", "--config", "share.delivery.count.limit=1")
    put("s", "off", "raises", "refused", "cancelled", "skipped")
    with Worker("s", "s") as worker:
        worker.poll(LONG).later(3600)
        with contextlib.suppress(KeyError), worker.poll(LONG):
            raise KeyError("a key")
        worker.poll(LONG).reject("no\0good \udc80")
        equal("dead letters have the exception or the reason", sorted(map(reason_of, dead_letters("dlq.s.s", 2))),
              ["KeyError: 'a key'", "no\\0good \\udc80"])
        equal("jobs are cancelled, skipped and revoked",
              [worker.cancel(0, 3), worker.skip(0, 4, 99), worker.cancel(0, 3, 4), worker.revoke(0, 0)], [True, True, False, True])
        with worker.poll(LONG) as job:
            equal("later() has cost no attempt", (job.text, job.attempt), ("off", 1))
        with raises("a job that does not exist cannot be cancelled", kbroker.Error, "no record at offset 5"):
            worker.cancel(0, 5)
    put("s", "twice")
    with Worker("s", "s", jobs=2) as worker:
        lost = worker.poll(LONG)
        worker.revoke(0, lost.offset)
        worker.poll(LONG).accept()
        with raises("of two deliveries of a job to one worker, only the second can be answered", kbroker.JobLost, "revoked"):
            lost.reject()
    put("q", "1", "2", "3")
    with Worker("q", "q", jobs=2) as worker:
        first, second = worker.poll(LONG), worker.poll(LONG)
        threading.Timer(0.2, second.accept).start()
        equal("a full worker waits for another thread's answer", (first.text, worker.poll(LONG).text), ("1", "3"))
        with raises("but not for a job that the program has dropped", kbroker.JobUnanswered):
            worker.poll(LONG)
    topic("busy")
    put("busy", *"123")
    with Worker("busy", "busy", jobs=2, idle=0.2) as worker:
        first, second = worker.poll(LONG), worker.poll(LONG)
        timer = threading.Timer(1.5, second.accept)
        timer.start()
        equal("a full worker is not idle", getattr(next(worker, None), "text", None), "3")
        timer.join()


async def jobs_of_tasks():
    topic("tasks")
    command("group", "alter", "tasks", "--config", "share.retry.backoff.ms=0")
    put("tasks", *"123")
    async with Worker("tasks", "tasks", jobs=2, idle=0.2) as worker:
        first, second = await worker.apoll(LONG), await worker.apoll(LONG)
        asyncio.get_running_loop().call_later(1.5, second.accept)
        with raises("a full worker is not idle for asyncio, and a job works with async with", KeyError):
            async with await worker.__anext__():
                raise KeyError
        job = await worker.apoll(3)
        equal("that job is retried", (first.text, job and (job.text, job.attempt)), ("1", ("3", 2)))


async def cancellations():
    topic("keyed", 1, "cleanup.policy=compact")
    async with Producer("keyed", linger=LONG) as producer:
        producer.send("no key")
        task = asyncio.create_task(Transaction(producer).__aenter__())
        await asyncio.sleep(0)
        # The begin finds the failed record, while its task cannot run.
        time.sleep(1)
        task.cancel()
        await asyncio.wait([task])
        with raises("a cancelled begin does not swallow the failure of an earlier record", kbroker.Error, "without a key"):
            await producer.aflush()

    topic("slow")
    put("slow", "1", "2")
    async with Member("slow", "slow") as member:
        await member.apoll(LONG)
        disk = os.path.dirname(DIR)
        subprocess.run(("fsfreeze", "--freeze", disk), check=True)
        thaw = threading.Timer(3, subprocess.run, (("fsfreeze", "--unfreeze", disk),))
        thaw.start()
        with raises("a commit can be given up", asyncio.TimeoutError):
            await asyncio.wait_for(member.acommit(), 0.3)
        equal("it then holds up neither the event loop nor a poll", (await member.apoll(0.1), member.poll(0.1)), (None, None))
        thaw.join()
        equal("the member continues after it", getattr(await member.apoll(3), "text", None), "2")


async def tasks():
    topic("async")
    async with Producer("async") as producer, Consumer("async") as consumer, Worker("async", "async", jobs=2) as worker:
        waiting = asyncio.create_task(consumer.apoll())
        await asyncio.sleep(0.1)
        waiting.cancel()
        with raises("a wait can be cancelled", asyncio.CancelledError):
            await waiting
        waiting = asyncio.gather(consumer.apoll(LONG), worker.apoll(LONG))
        await asyncio.sleep(0.1)
        with contextlib.suppress(KeyError):
            async with Transaction(producer):
                await producer.asend("aborted")
                await producer.aflush()
                raise KeyError
        async with Transaction(producer):
            await producer.asend("committed")
        record, job = await waiting
        equal("tasks wait while another produces", (record.text, job.text), ("committed", "committed"))
        job.accept()
        await worker.acommit()


@contextlib.contextmanager
def interrupted(name):
    threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
    with raises(f"Ctrl-C ends {name}", KeyboardInterrupt):
        yield


def interruptions():
    signal.signal(signal.SIGINT, signal.default_int_handler)
    topic("i")
    for reader in (Consumer("i"), Member("i", "i"), Worker("i", "i-jobs")):
        with reader, interrupted(f"the wait of a {type(reader).__name__}"):
            next(reader)
    put("i", "first")
    producer = Producer("i", buffer_bytes=1)
    disk = os.path.dirname(DIR)
    subprocess.run(("fsfreeze", "--freeze", disk), check=True)
    try:
        producer.send("frozen")
        with interrupted("a flush"):
            producer.flush()
        with interrupted("the wait for room, and the block around it"), producer:
            producer.send("no room")
    finally:
        subprocess.run(("fsfreeze", "--unfreeze", disk), check=True)
    say(comes_true(lambda: stored("i") == [b"first", b"frozen"]), "the record is stored after all")


def handlers():
    topic("h")
    put("h", "1")
    equal("a signal handler that interrupts its reader fails, and does not hang", python("""
        import kbroker, signal
        signal.alarm(20)
        for reader in kbroker.Member("h", "h"), kbroker.Worker("h", "h-jobs"):
            item, take = reader.poll(), reader._take
            signal.signal(signal.SIGTERM, lambda *_: item.retry() if isinstance(item, kbroker.Job) else reader.commit())
            reader._take = lambda pointer: signal.raise_signal(signal.SIGTERM) or take(pointer)
            try:
                reader.poll(0)
            except RuntimeError as error:
                print("signal handler" in str(error))
        """), "True\nTrue\n")


def processes():
    topic("p")
    equal("a child cannot use its parent's producer", python("""
        import kbroker, os, sys
        producer = kbroker.Producer("p", linger=600)
        producer.send("never closed")
        if not os.fork():
            try:
                producer.send("child")
            except RuntimeError as error:
                sys.exit(str(error))
        os.wait()
        """), "the producer of 'p' was opened before fork(); open another one in this process\n")
    equal("a producer is flushed at the exit", stored("p"), [b"never closed"])
    built = os.path.join(os.path.dirname(shutil.which("kbroker")), _library.SONAME)
    output = python(f"""
        import kbroker, os
        for path in ("/missing.so", "libc.so.6", "{built}"):
            os.environ["KBROKER_LIBRARY"] = path
            try:
                print(kbroker.Consumer("p").poll().text)
            except kbroker.LibraryNotFound as error:
                print(error)
        """, PATH="/missing")
    say(re.fullmatch(r".*/missing.so.*libkbroker0.*\n.*too old.*\nnever closed\n", output), "KBROKER_LIBRARY names the library", output)


def errors():
    topic("e"), topic("compacted", 1, "cleanup.policy=compact")
    for kind, arguments in ((Producer, ()), (Consumer, ()), (Member, ("m",)), (Worker, ("w",))):
        with raises(f"a {kind.__name__} of a missing topic", kbroker.TopicNotFound, "kbroker topic create missing"):
            kind("missing", *arguments)
    with raises("a missing partition", kbroker.Error, "no partition 1"):
        Consumer("e", partitions=[1])
    with raises("a name with a null character", ValueError, "null"):
        Producer("e\0other")
    with raises("an unknown codec", ValueError, "zstd"):
        Producer("e", compression="zip")
    with Member("e", "e"), raises("a consumer group is no queue", kbroker.Error, "consumer group"):
        Worker("e", "e")
    with Producer("e") as producer:
        with raises("a number is not cut to 32 bits", ValueError, "partition"):
            producer.send("x", partition=1 << 32)
        with raises("a number is no value", TypeError, "not int"):
            producer.send(5)
    with raises("a closed producer", ValueError, "closed"):
        producer.send("x")
    with raises("the end of the block reports a failed record", kbroker.Error, "without a key"):
        put("compacted", "x")
    os.setgroups([])
    os.setegid(12345)
    os.seteuid(12345)
    with raises("another user", kbroker.AccessDenied, "mode"):
        Producer("e")
    os.seteuid(0)
    os.setegid(0)
    readers = Consumer("e"), Member("e", "e"), Worker("e", "e-jobs")
    command("broker", "stop")
    with raises("a commit notices the broker's stop", kbroker.TopicGone, "stopped"):
        readers[2].commit()
    for reader in readers:
        with reader, raises(f"a {type(reader).__name__} notices the broker's stop", kbroker.TopicGone, "stopped"):
            reader.poll(LONG)
    with raises("no broker", kbroker.NoBroker, "kbroker broker start"):
        Producer("e")


run_parts(declarations, examples, imports, records, groups, transactions, queues, tasks,
          jobs_of_tasks, cancellations, interruptions, handlers, processes, errors)
