# SPDX-License-Identifier: GPL-2.0-only
"""Expired records that a consumer group and a queue hold. fill() has a released version leave them,
and go_on() tests that retention still waits for both. Each record fills a segment.
"""
from hold_lib import GROUPS, HOUR, MAX, SHORT, age, backdate, commit, reaches, starts
from queue_lib import ACCEPT, EXPLICIT, Worker
from tap import equal
from waits import wait_for

TOPIC, GROUP, QUEUE = "held", "slow-readers", "slow-workers"


def finish(count, devices):
    """Accept the queue's next jobs, and return their offsets."""
    offsets = []
    with Worker(TOPIC, QUEUE, 1, EXPLICIT, dev=devices) as worker:
        for _ in range(count):
            job = worker.take()
            worker.ack(ACCEPT, job)
            offsets.append(job.offset)
        worker.sync()
    return offsets


def fill(filler):
    filler.topic(TOPIC, 1, *SHORT, f"{GROUPS}={GROUP},{QUEUE}", f"{MAX}={48 * HOUR}")
    age(TOPIC, *[2] * 5, dev=filler.devices)
    finish(3, filler.devices)
    commit(GROUP, TOPIC, 1, filler.ask)
    wait_for(lambda: starts(TOPIC, filler.ask) == [1])


def go_on(name, ask, devices):
    backdate(TOPIC)
    commit(GROUP, TOPIC, 2, ask)
    equal(f"{name}: retention stops at the group that holds a topic", reaches(TOPIC, [2], ask), [2])
    commit(GROUP, TOPIC, 5, ask)
    equal(f"{name}: and then at the queue that holds it", reaches(TOPIC, [3], ask), [3])
    equal(f"{name}: which gets its expired jobs", finish(2, devices), [3, 4])
    equal(f"{name}: then retention deletes them", reaches(TOPIC, [5], ask), [5])
