#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""Workers of a queue through libkbroker (<kbroker/worker.h>)."""
import ctypes
import errno
import time

from device_lib import Thread, kbroker
from library_lib import Message, lib, text
from queue_lib import ACCEPT, HOUR_MS, REJECT, RELEASE, Worker, brief, dead_letters, numbered, put, remaining, run_parts
from tap import equal, say
from words_lib import CANCEL, LATER, REVOKE, reason_of


class Config(ctypes.Structure):
    _fields_ = [("size", ctypes.c_size_t), ("mount", ctypes.c_char_p), ("jobs", ctypes.c_uint32), ("lock_ms", ctypes.c_uint32)]


class Library:
    def __init__(self, name, group, *settings):
        self.worker, self.job = ctypes.c_void_p(), Message()
        config = ctypes.byref(Config(ctypes.sizeof(Config), None, *settings)) if settings else None
        self.error = lib.kbroker_worker_open(ctypes.byref(self.worker), name.encode(), group.encode(), config)

    def take(self, ms=60000):
        ret = lib.kbroker_worker_take(self.worker, ctypes.byref(self.job), ms)
        return (text(self.job.value, self.job.value_len), ret) if ret > 0 else ret

    def ack(self, kind, delay_ms=0):
        return lib.kbroker_worker_ack(self.worker, ctypes.byref(self.job), kind, delay_ms)

    def answer(self, kind, reason):
        return lib.kbroker_worker_answer(self.worker, ctypes.byref(self.job), kind, 0, reason)

    def change(self, kind, first, last):
        return lib.kbroker_worker_change(self.worker, 0, ctypes.c_int64(first), ctypes.c_int64(last), kind)

    def close(self):
        lib.kbroker_worker_close(self.worker)


def single(name):
    equal("bad names and settings are refused", {Library(name, *each).error for each in (("",), ("a/b",), ("x" * 250,), (name, 0))},
          {-errno.EINVAL})
    equal("so is a missing topic", Library("missing", name).error, -errno.ENOENT)
    worker, began = Library(name, name), time.monotonic()
    say((worker.take(0), worker.take(100)) == (0, 0) and time.monotonic() - began > 0.09, "an empty queue is waited for")
    waiting = Thread(worker.take, -1)
    put(name, b"a", b"b" * 200000)
    equal("a job ends the wait", waiting.result(), (b"a", 1))
    equal("it must be acknowledged before the next", worker.take(), -errno.ENOBUFS)
    equal("a released job comes again", (worker.ack(RELEASE), worker.take()), (0, (b"a", 2)))
    equal("the buffer grows for a large job", (worker.ack(RELEASE, HOUR_MS), worker.take()), (0, (b"b" * 200000, 1)))
    equal("a job is accepted once", (worker.ack(ACCEPT), worker.ack(ACCEPT)), (0, -errno.ENOENT))
    kbroker("topic", "delete", name)
    equal("the end of the topic is an error", worker.take(), -errno.ENODEV)
    worker.close()


def ahead(name):
    put(name, b"a", b"bb", b"ccc", b"dddd")
    worker = Library(name, name, 8)
    equal("jobs of one read come in turn", (worker.take(), worker.take()), ((b"a", 1), (b"bb", 1)))
    equal("the second is accepted and committed", (worker.ack(ACCEPT), lib.kbroker_worker_commit(worker.worker)), (0, 0))
    worker.close()
    equal("only the job that was taken has lost an attempt", list(map(brief, remaining(name, name))),
          [(b"a", 2), (b"ccc", 1), (b"dddd", 1)])


def locked(name):
    put(name, b"a")
    worker = Library(name, name, 1, 500)
    worker.take()
    with Worker(name, name) as other:
        equal("after lock_ms the job is another worker's", (other.take().value, worker.ack(ACCEPT)), (b"a", -errno.ESTALE))
    worker.close()


def lost(name):
    put(name, b"a", b"b")
    worker = Library(name, name, 8, 500)
    worker.take()
    with Worker(name, name) as other:
        other.gather(2)
        equal("a job that was read ahead is not begun after its lock_ms", worker.take(0), 0)
        other.sync()
    worker.close()
    put(name, b"c", b"d")
    worker = Library(name, name, 8)
    worker.take()
    kbroker("group", "purge", name)
    equal("nor after a purge", worker.take(0), 0)
    worker.close()


def answers(name):
    put(name, *numbered(5))
    worker = Library(name, name)
    worker.take()
    equal("a job is put off", (worker.ack(LATER, HOUR_MS), worker.take()), (0, (b"1", 1)))
    equal("only a failure has a reason", [worker.answer(kind, "가".encode() * 99) for kind in (ACCEPT, REJECT)], [-errno.EINVAL, 0])
    equal("which is cut between characters", reason_of(dead_letters(f"dlq.{name}.{name}", 1)[0]), "가" * 85)
    equal("ranges are revoked and cancelled", [worker.change(*each) for each in ((REVOKE, 0, 0), (CANCEL, 3, 2 ** 63 - 1), (ACCEPT, 2, 2))],
          [0, 0, -errno.EINVAL])
    worker.close()
    equal("the other jobs come, and have lost no attempt", list(map(brief, remaining(name, name))), [(b"0", 1), (b"2", 1)])


run_parts(single, ahead, locked, lost, answers)
