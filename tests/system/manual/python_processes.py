#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The Python package at the end of a process, with multiprocessing, and across fork()."""
import signal

from device_lib import topic
from package_lib import LONG, end_of, kbroker, put, python, run_parts, start, stored
from tap import equal, say
from waits import comes_true

POOLS = """
    import concurrent.futures, kbroker, multiprocessing, sys, threading, time
    method = sys.argv[1]
    # A spawned child opens this one while it is starting. A fork server would open it for itself.
    starting = __name__ != "__main__" and method == "spawn"
    producer = kbroker.Producer(method, linger=600) if starting else None

    def begin():
        global producer
        producer = producer or kbroker.Producer(method, linger=600)

    def send(value):
        return producer.send(value)

    def late():
        begin()
        threading.Timer(1, send, ["thread"]).start()

    def daemon(sent):
        thread = threading.Thread(target=begin)
        thread.start()
        thread.join()
        send("daemon")
        sent.set()
        time.sleep(600)

    if __name__ == "__main__":
        context = multiprocessing.get_context(method)
        with context.Pool(2, begin) as pool:
            pool.map(send, ["pool"] * 100)
        with concurrent.futures.ProcessPoolExecutor(1, context, begin) as pool:
            list(pool.map(send, ["executor"] * 10))
        sent = context.Event()
        children = context.Process(target=late), context.Process(target=daemon, args=[sent])
        for child in children:
            child.start()
        sent.wait()
        children[1].terminate()
        print([child.join() or child.exitcode for child in children])
    """


def pools():
    for method in "fork", "spawn", "forkserver":
        topic(method)
        equal(f"{method}: children end as usual", python(POOLS, method), "[0, -15]\n")
        equal(f"{method}: all their records are stored",
              [stored(method).count(kind) for kind in (b"pool", b"executor", b"thread", b"daemon")],
              [100, 10, 1, 1])
    equal("a child that never returns to the interpreter can be terminated", python("""
        import ctypes, kbroker, multiprocessing, time
        def hang():
            producer = kbroker.Producer("fork")
            mutex, lock = ctypes.create_string_buffer(64), ctypes.PyDLL(None).pthread_mutex_lock
            lock(mutex), lock(mutex)
        child = multiprocessing.get_context("fork").Process(target=hang)
        child.start()
        time.sleep(5)
        child.terminate()
        child.join(30)
        print(child.is_alive())
        child.kill()
        """), "False\n")


def statuses():
    topic("keyed", 1, "cleanup.policy=compact")
    message = ("kbroker: cannot produce to 'keyed': a compacted topic refuses a record without a "
               "key; 1 record is not stored\n")
    program = """
        import atexit, sys
        atexit.register(print, "cleaned up")
        import kbroker, multiprocessing
        def fail():
            global producer
            producer = kbroker.Producer("keyed", linger=600)
            producer.send("no key")
        """
    for name, ending in (("at the exit", "fail()"),
                         ("in a dropped producer", "fail(); producer = 0"),
                         ("in a child", "child = multiprocessing.get_context('fork').Process("
                          "target=fail); child.start(); child.join(); sys.exit(child.exitcode)")):
        equal(f"a record that fails {name} gives a message and status 1",
              end_of(start(program + ending)), (message + "cleaned up\n", 1))
    topic("last")
    python("""
        import atexit
        atexit.register(lambda: kbroker.Producer("last", linger=600).send("after"))
        import kbroker
        atexit.register(lambda: producer.send("before"))
        producer = kbroker.Producer("last", linger=600)
        """)
    equal("functions of atexit can send", stored("last"), [b"before", b"after"])


def orphans():
    topic("o")
    put("o", "job")
    process = start("""
        import asyncio, concurrent.futures, kbroker, multiprocessing, os
        def work():
            print("working")
            os.read(stdin, 1)
            os._exit(0)
        async def main():
            pool = concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork"))
            with kbroker.Worker("o", "jobs", jobs=2) as worker, kbroker.Member("o", "m") as member:
                held = worker.poll(), member.poll(), asyncio.create_task(worker.apoll())
                await asyncio.sleep(0.1)
                await asyncio.wrap_future(pool.submit(work))
        stdin = os.dup(0)
        asyncio.run(main())
        """)
    equal("a pool works on a job", process.stdout.readline(), "working\n")
    with kbroker.Worker("o", "jobs") as worker, kbroker.Member("o", "m") as member:
        equal("its fork() has released nothing", (worker.poll(1), member.poll(1)), (None, None))
        process.send_signal(signal.SIGTERM)
        say(worker.poll(LONG), "it does not keep the job of its dead parent")
        say(member.poll(LONG), "nor its partition")
    end_of(process)


def transactions():
    topic("t")
    process = start("""
        import contextlib, ctypes, kbroker, os, sys
        with kbroker.Producer("t") as producer:
            with kbroker.Transaction(producer):
                producer.send("committed")
                os.fork() or sys.exit()
                os.wait()
            for fork in os.fork, ctypes.PyDLL(None).fork:
                with contextlib.suppress(KeyError), kbroker.Transaction(producer):
                    producer.send("aborted")
                    producer.flush()
                    fork() or os._exit(len(os.read(0, 1)))
                    raise KeyError
            producer.send("after")
        """)
    process.wait(LONG)
    say(comes_true(lambda: stored("t") == [b"committed", b"after"], 20),
        "a child neither ends its parent's transaction nor keeps it open", stored("t"))
    equal("and nobody complains", end_of(process), ("", 0))


run_parts(pools, statuses, orphans, transactions)
