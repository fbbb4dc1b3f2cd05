#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The readers of libkbroker: added partitions, stops, forks, states, order and cancellations."""
import ctypes
import errno
import os
import select

from device_lib import Thread, kbroker
from library_lib import BUSY, FOLLOW, IDLE, ORDER, SETTINGS, STUCK, WAIT, Reader, lib
from queue_lib import (ORDERED, REJECT, brief, configure, numbered, put, remaining, run_parts,
                       values_of)
from tap import equal, say
from waits import comes_true, wait_for


def added(name):
    fixed, follows = Reader("consumer", name), Reader("consumer", name, FOLLOW)
    kbroker("topic", "alter", name, "--partitions", "3")
    put(name, b"a", partition=2)
    equal("a consumer with an unread new partition is not idle", follows.state()[0], BUSY)
    say(select.select([follows.call("fd")], [], [], 60)[0], "its descriptor becomes readable")
    equal("it reads from the start", (follows.take(), follows.call("partitions")), (b"a", 3))
    equal("then it is idle", (follows.take(3000), follows.state()), (0, (IDLE, "")))
    equal("without the flag the count stays", (fixed.take(3000), fixed.call("partitions")), (0, 1))
    for each in fixed, follows:
        each.call("close")


def stops(name):
    for kind in SETTINGS:
        for flags in 0, WAIT:
            reader = Reader(kind, name, flags)
            waiting = Thread(reader.take, -1)
            waiting.sleeps()
            reader.call("stop")
            equal(f"a stop ends the waits of a {kind} with flags {flags}",
                  {waiting.result(), reader.take()}, {-errno.ECANCELED})
            reader.call("close")
    put(name, b"a", b"b")
    worker = Reader("worker", name, jobs=8)
    worker.take()
    worker.call("stop")
    equal("a stopped worker still answers", (worker.take(), worker.ack()), (-errno.ECANCELED, 0))
    equal("and has given back the rest", list(map(brief, remaining(name, worker.group))),
          [(b"b", 1)])
    worker.call("close")


def forks(name):
    put(name, b"a", b"b")
    before = len(os.listdir("/proc/self/fd"))
    readers = [Reader(kind, name, WAIT, jobs=8) for kind in SETTINGS]
    for each in readers:
        each.finish()
    if not (pid := os.fork()):
        for each in readers:
            each.call("abandon")
        os._exit(len(os.listdir("/proc/self/fd")) - before)
    equal("a child closes all descriptors", os.waitpid(pid, 0)[1], 0)
    equal("the parent goes on", [(each.finish(), each.take(0)) for each in readers],
          [(b"b", 0)] * 3)
    put(name, b"c")
    say(all(select.select([each.call("fd")], [], [], 60)[0] for each in readers), "and is woken")
    for each in readers:
        each.call("close")


def states(name):
    kbroker("topic", "alter", name, "--mode", "0666")
    os.seteuid(1000)
    try:
        member, worker = Reader("member", name), Reader("worker", name, jobs=2)
        say(comes_true(lambda: {member.state(), worker.state()} == {(IDLE, "")}), "both are idle")
        put(name, b"a")
        equal("but not with a record due", (member.state()[0], worker.state()[0]), (BUSY, BUSY))
        worker.take()
        equal("or a job held", worker.state(), (BUSY, "the worker holds jobs"))
        os.seteuid(0)
        configure(worker.group, "errors.deadletterqueue.auto.create.topics.enable=false")
        os.seteuid(1000)
        worker.ack(REJECT)
        wait_for(lambda: worker.state()[0] == STUCK)
        say("dlq." in worker.state()[1], f"a user learns why it is stuck: {worker.state()[1]}")
    finally:
        os.seteuid(0)
    kbroker("group", "pause", worker.group)
    say(comes_true(lambda: "paused" in worker.state()[1]), "and that the group is paused")
    for each in member, worker:
        each.call("close")


def order(name):
    refused = Reader("worker", name, ORDER)
    equal("a worker can require order", refused.error, -errno.EBADE)
    configure(refused.group, ORDERED)
    worker = Reader("worker", name, ORDER)
    put(name, b"a", b"b")
    equal("with which it works", (worker.error, worker.finish()), (0, b"a"))
    configure(worker.group, "share.order.by.key=false")
    wait_for(lambda: not worker.call("ordered"))
    equal("it notices that order is off", worker.take(), -errno.EBADE)
    equal("which costs no attempt", list(map(brief, remaining(name, worker.group))), [(b"b", 1)])
    worker.call("close")


def cancels(name):
    def cancel(offset, group=name):
        return lib.kbroker_job_cancel(None, name.encode(), group.encode(), 0,
                                      ctypes.c_int64(offset))

    remaining(name, name)
    put(name, *numbered(3))
    equal("a job is cancelled once", [cancel(2), cancel(2), cancel(9)],
          [0, -errno.EALREADY, -errno.ERANGE])
    equal("a mistyped group is refused", cancel(1, "typo"), -errno.ENOENT)
    equal("the others run", values_of(remaining(name, name)), [b"0", b"2"])


run_parts(added, stops, forks, states, order, cancels)
