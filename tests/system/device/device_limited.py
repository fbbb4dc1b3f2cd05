#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
# clock: real, because its writers compete for the processors
"""The writes of a limited process, here one with a low priority, have the same results as those of any other."""
import os
import random
import resource
import signal
import subprocess
import threading

from device_lib import (DIR, RECORD, Thread, commit, lines_of, open_, parse_record, run, topic,
                        txn_abort, txn_begin, txn_commit)
from tap import equal, say
from waits import comes_true

COUNT = 1500


def limited(function, *args):
    """A thread with a priority of its own"""
    def lowered():
        os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), 1)
        return function(*args)
    return Thread(lowered)


def write_all(node, lines):
    """Returns how often the thread has slept."""
    fd = open_(node, os.O_WRONLY)
    before = resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw
    for line in lines:
        os.write(fd, line)
    os.close(fd)
    return resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw - before


def together():
    node, rng = topic("together", 1, "flush.policy=async", "segment.bytes=1048576"), random.Random(1)
    lines = [[b"%d %d " % (who, n) + b"." * rng.choice((0, 50, 300, 900, 900, 4000, 5000)[:7 if n > 400 else 4]) + b"\n"
              for n in range(COUNT)] for who in range(4)]
    threads = [limited(write_all, node, own) for own in lines[1:]] + [Thread(write_all, node, lines[0])]
    say(all(isinstance(thread.result(240), int) for thread in threads), "three limited writers and another share a partition")
    got = lines_of(node).splitlines(keepends=True)
    equal("the records of each are there, in order",
          [[line for line in got if line.startswith(b"%d " % who)] == lines[who] for who in range(4)], [True] * 4)


def small_writes():
    node = topic("small", 1, "flush.policy=async")
    lines = [b"%099d\n" % n for n in range(2 * COUNT)]
    sleeps = limited(write_all, node, lines).result(240)
    say(lines_of(node) == b"".join(lines), "a limited writer's small records are there")
    if tuple(int(part) for part in os.uname().release.replace("-", ".").split(".")[:2]) < (6, 16) and "rt" not in os.uname().release:
        say(sleeps < len(lines) // 2, f"most of them need no worker on ext4: it has slept {sleeps} times for {len(lines)}")


def transactions():
    node = topic("txn", 1)

    def both():
        fd = open_(node, os.O_WRONLY)
        for line, end in ((b"aborted\n", txn_abort), (b"committed\n", txn_commit)):
            txn = txn_begin(fd)
            os.write(fd, line)
            end(txn)
            os.close(txn)
        os.close(fd)
        return "done"

    equal("a limited writer aborts and commits", limited(both).result(120), "done")
    equal("and readers get what it has committed", lines_of(node), b"committed\n")


def group():
    node = topic("group", 1)
    write_all(node, [b"one\n", b"two\n"])

    def take_one():
        fd = open_(f"{os.path.dirname(node)}/@readers", os.O_RDONLY, RECORD)
        value = parse_record(os.read(fd, 4096))["value"]
        commit(fd)
        os.close(fd)
        return value

    equal("a limited member of a group commits", [limited(take_one).result(120) for _ in range(2)], [b"one", b"two"])


def frozen():
    node, top = topic("frozen", 1), os.path.dirname(DIR)

    def state(process):
        with open(f"/proc/{process.pid}/stat", encoding="ascii") as stat:
            return stat.read().rsplit(")", 1)[1].split()[0]

    def one_has_no_worker():
        writers.sort(key=state)
        return "".join(map(state, writers)) == "D" * os.cpu_count() + "S"

    subprocess.run(("fsfreeze", "-f", top), check=True)
    try:
        writers = [subprocess.Popen(("nice", "sh", "-c", f"exec 3>{node}; echo open; echo line >&3"), stdout=subprocess.PIPE)
                   for _ in range(os.cpu_count() + 1)]
        for writer in writers:
            writer.stdout.readline()
        say(comes_true(one_has_no_worker), "on a frozen disk there is a worker for each processor, and a further writer waits")
        writers[-1].terminate()
        say(comes_true(lambda: writers[-1].poll() == -signal.SIGTERM), "a signal ends that wait")
    finally:
        subprocess.run(("fsfreeze", "-u", top), check=True)
    equal("the others finish after the thaw", [writer.wait(60) for writer in writers[:-1]], [0] * os.cpu_count())
    equal("with a record each", lines_of(node), b"line\n" * os.cpu_count())


def main():
    together()
    small_writes()
    transactions()
    group()
    frozen()


run(main)
