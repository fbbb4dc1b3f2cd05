#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Workers and share consumers lose no job that is only in the store."""
import time

from device_lib import kbroker
from queue_lib import (ACCEPT, EXPLICIT, NO_PAUSE, ORDERED, REJECT, RELEASE, Worker, after, brief,
                       configure, dead_letters, put_jobs, remaining, values_of)
from share_client import RELEASE as SHARE_RELEASE, consumers, counts
from tap import equal, say
from tier_lib import (alter, both_tiers, each_part, fill, in_state, numbered, offloaded, run,
                      tiered, value, values)

LONG_LOCK = "share.record.lock.duration.ms=60000"


def backlog(name, _):
    both_tiers(name, 300, 50)
    equal("a new queue delivers both tiers once, in order",
          list(map(brief, remaining(name, name))), [(each, 1) for each in values(0, 350)])


def in_flight(name, _):
    tiered(name, "local.retention.ms=-2")
    configure(name, NO_PAUSE, LONG_LOCK)
    fill(name, 100)
    with Worker(name, name, 3, EXPLICIT) as worker:
        jobs = worker.gather(3)
        alter(name, "local.retention.ms=1")
        offloaded(name, 100)
        for kind, job in zip((ACCEPT, RELEASE, REJECT), jobs):
            worker.ack(kind, job)
        worker.sync()
    equal("a job that left the disk while a worker held it comes again",
          list(map(brief, remaining(name, name))),
          [(value(1), 2)] + [(each, 1) for each in values(3, 100)])
    equal("a rejected one becomes a dead letter with its value",
          [letter["value"] for letter in dead_letters(f"dlq.{name}.{name}", 1)], [value(2)])


def keys_and_times(name, _):
    tiered(name)
    configure(name, ORDERED, LONG_LOCK)
    due = after(8000)
    put_jobs(name, (b"later", b"x", due), (b"a1", b"a"), (b"a2", b"a"), (b"b1", b"b"))
    offloaded(name, 4)
    with Worker(name, name, 4, EXPLICIT) as worker:
        jobs = []
        while len(jobs) < 3:
            jobs += worker.jobs()
        say(time.time() * 1000 >= int(due), "a job in the store waits for its time")
        equal("and for its key", sorted(values_of(jobs)), [b"a1", b"b1", b"later"])
        worker.ack(ACCEPT, next(job for job in jobs if job.value == b"a1"))
        equal("it follows its predecessor", worker.take().value, b"a2")


def without_service(name, service):
    both_tiers(name, 100, 20)
    consumer, = consumers(name, 1)
    service.stop()
    in_state(name, "no-service")
    with Worker(name, "devices", 64) as worker:
        say(worker.idle(2), "without the service, a worker does not skip to the local jobs")
        answer = consumer.fetch(wait_ms=1000)
        equal("nor does a share consumer, which gets no error",
              (answer.error, answer.jobs, [part for part in answer.parts.values() if part.error]),
              (0, [], []))
        service.start()
        equal("the worker is woken, and the wait has cost no attempt",
              list(map(brief, worker.gather(120))), [(each, 1) for each in values(0, 120)])
    equal("the share consumer gets all jobs, too", counts(consumer.take(120)),
          [(offset, 1) for offset in range(120)])
    consumer.close()


def shared(name, _):
    both_tiers(name, 200, 50)
    one, two = consumers(name, 2, LONG_LOCK)
    first, second = one.take(95), two.take(155)
    equal("two share consumers divide both tiers",
          [(job.offset, job.value) for job in first + second], numbered(0, 250))
    equal("they acknowledge", (one.finish(first[:5], SHARE_RELEASE), one.finish(first[5:]),
                               two.finish(second)), (0, 0, 0))
    equal("released jobs come again from the store",
          [(job.value, job.deliveries) for job in two.take(5)],
          [(each, 2) for each in values(0, 5)])
    one.close()
    two.close()


def restart(name, _):
    both_tiers(name, 200, 50)
    with Worker(name, name, 55, EXPLICIT) as worker:
        for job in worker.gather(55):
            worker.ack(ACCEPT, job)
        worker.sync()
    kbroker("broker", "restart")
    equal("after a restart, a queue goes on within the store",
          values_of(remaining(name, name)), values(55, 250))


def main(service):
    each_part(backlog, in_flight, keys_and_times, without_service, shared, restart,
              given=(service,))


run(main, "offsets.topic.num.partitions=1")
