# SPDX-License-Identifier: GPL-2.0-only
"""Jobs that wait for their key, for their time, or for the end of a pause. fill() has a released
version leave them, and go_on() tests that they still wait when the clock shows an hour later.
Each queue has the name of its topic.
"""
import glob

from device_lib import kbroker
from queue_lib import (ACCEPT, EXPLICIT, HOUR_MS, ORDERED, RELEASE, Worker, after, brief, put,
                       put_jobs, values_of)
from queue_view_lib import described, jobs_of, shows
from tap import equal, say
from waits import wait_for

SOON_MS, TOMORROW_MS = HOUR_MS // 2, 24 * HOUR_MS
# So many jobs with different times fill a page of the state, and some stay in the state itself.
TIMED = 70


def fill_keyed(filler):
    """The first unfinished job of key a is retried soon, b's is held, and c's is for tomorrow."""
    filler.ask("group", "alter", "keyed", "--config", ORDERED)
    filler.topic("keyed", 1)
    put_jobs("keyed", *((value, value[:1]) for value in b"a1 b1 c1 a2 b2 c2 b3".split()),
             dev=filler.devices)
    worker = Worker("keyed", "keyed", 7, EXPLICIT, dev=filler.devices)
    a1, b1, c1 = sorted(worker.gather(3))
    worker.ack(RELEASE, a1, SOON_MS)
    worker.ack(RELEASE, c1, TOMORROW_MS)
    worker.ack(ACCEPT, b1)
    worker.take()
    worker.sync()
    filler.workers.append(worker)


def fill_timed(filler, disk):
    """The even jobs are due soon, and the odd ones tomorrow."""
    def has_page(worker):
        """Jobs move to a page when they have aged and another job changes the state."""
        put("timed", b"at once", dev=filler.devices)
        worker.take()
        worker.sync()
        logs = glob.glob(f"{disk}/**/__consumer_offsets-*", recursive=True)
        return "share page:" in kbroker("log", "dump", "--records", *logs)

    filler.topic("timed", 1)
    times = [after((TOMORROW_MS if number % 2 else SOON_MS) + 1000 * number)
             for number in range(TIMED)]
    put_jobs("timed", *((b"%d" % number, None, due) for number, due in enumerate(times)),
             dev=filler.devices)
    with Worker("timed", "timed", flags=0, dev=filler.devices) as worker:
        wait_for(lambda: worker.idle() and
                 described("timed", filler.ask)["queue"]["delayed"] == TIMED)
        wait_for(lambda: has_page(worker), pause=2)
    filler.extra.append("due " + b" ".join(times[1::2]).decode())


def fill_paused(filler):
    filler.topic("paused", 1)
    put("paused", b"done", dev=filler.devices)
    with Worker("paused", "paused", flags=0, dev=filler.devices) as worker:
        worker.take()
        worker.sync()
    filler.ask("group", "pause", "paused")
    put("paused", b"first", b"second", dev=filler.devices)


def fill(filler, disk):
    """@disk: the directory below which the brokers have theirs"""
    fill_keyed(filler)
    fill_timed(filler, disk)
    fill_paused(filler)


def keyed(name, ask, devices):
    with Worker("keyed", "keyed", 7, EXPLICIT, dev=devices) as worker:
        def only(what, *values):
            jobs = worker.gather(len(values))
            equal(f"{name}: {what}", (sorted(values_of(jobs)), worker.idle(0.5)), ([*values], True))
            for job in jobs:
                worker.ack(ACCEPT, job)

        only("only the first unfinished job of a key is delivered", b"a1", b"b2")
        only("the next ones follow, but none behind a delayed job", b"a2", b"b3")
        ask("group", "release", "keyed", "0:2")
        only("that job comes when it is released", b"c1")
        only("and then the one behind it", b"c2")


def timed(name, ask, devices, times):
    with Worker("timed", "timed", TIMED, dev=devices) as worker:
        equal(f"{name}: the jobs whose time has come are delivered",
              [brief(job) for job in sorted(worker.gather(TIMED // 2))],
              [(b"%d" % number, 1) for number in range(0, TIMED, 2)])
        worker.sync()
        say(worker.idle(0.5), f"{name}: and no others")
    shows(f"{name}: those for tomorrow are delayed", "timed", ask, delayed=TIMED // 2, waiting=0)
    # The broker converts a header's time to its monotonic clock and back, which is not exact.
    equal(f"{name}: each until its own time, to the second",
          [(job["offset"], round((job["due_ms"] - int(due)) / 1000))
           for job, due in zip(jobs_of("timed", command=ask), times)],
          [(offset, 0) for offset in range(1, TIMED, 2)])


def paused(name, ask, devices):
    with Worker("paused", "paused", dev=devices) as worker:
        shows(f"{name}: a paused queue has its jobs", "paused", ask, waiting=2)
        say(worker.idle(2), f"{name}: and delivers none")
        ask("group", "resume", "paused")
        equal(f"{name}: until it is resumed", values_of(worker.gather(2)), [b"first", b"second"])


def go_on(name, ask, devices, times):
    """@times: the words of the fixture's line "due" """
    keyed(name, ask, devices)
    timed(name, ask, devices, times)
    paused(name, ask, devices)
