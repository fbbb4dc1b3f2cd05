# SPDX-License-Identifier: GPL-2.0-only
"""The offset that a group's member on a device has stored in a transaction. fill() has a released
version abort one such transaction and commit another, and go_on() tests that the group continues
after the committed one.
"""
import txn_member_lib
from tap import equal
from txn_member_lib import Job, output, values
from waits import wait_for

JOB = "copied"
RECORDS, COPIED = 5, 3
TIMEOUT_MS = 600000


def fill(filler):
    for topic in JOB, f"{JOB}.in":
        filler.topic(topic, 1)
    txn_member_lib.fill(JOB, RECORDS, dev=filler.devices)
    with Job(JOB, filler.devices) as job:
        job.begin(TIMEOUT_MS).copy(RECORDS)
        job.abort()
        job.begin(TIMEOUT_MS).copy(COPIED)
        job.commit()
    wait_for(lambda: output(JOB, filler.devices) == values(*range(COPIED)))


def go_on(name, devices):
    with Job(JOB, devices) as job:
        equal(f"{name}: a member continues after its group's committed transaction",
              job.begin(TIMEOUT_MS).copy(RECORDS - COPIED), values(*range(COPIED, RECORDS)))
        job.commit()
    wait_for(lambda: len(output(JOB, devices)) >= RECORDS)
    equal(f"{name}: each record is copied once", output(JOB, devices), values(*range(RECORDS)))
