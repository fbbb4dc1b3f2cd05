# SPDX-License-Identifier: GPL-2.0-only
"""Workers that keep accounts while brokers fail, and the promises of J10 and J12 that are checked with these.

No two jobs have the same value, and the value decides what every worker does with a job.
"""
import contextlib
import errno
import time
import zlib

from queue_lib import ACCEPT, NO_PAUSE, REJECT, RELEASE

# Of the group, as options of "kbroker group alter"
CONFIGS = ("--config", NO_PAUSE, "--config", "share.delivery.count.limit=3")


def verdict(value, attempt=2):
    """Of eight jobs, one is rejected, one always fails, and one fails at its first attempt."""
    return {0: REJECT, 1: RELEASE, 2: RELEASE if attempt == 1 else ACCEPT}.get(zlib.crc32(value) % 8, ACCEPT)


class Account:
    """The work of one worker at a time"""

    def __init__(self):
        self.delivered = {}     # value: when the last read began that returned it
        self.accepted = set()   # whatever became of the acknowledgement
        self.stored = {}        # value: when its acceptance or rejection was known to be on disk
        self.confirmed = {}     # the part of delivered that has led to that

    def accepts(self, values):
        self.accepted.update(values)

    def stores(self, values):
        for value in values:
            self.stored.setdefault(value, time.monotonic())
            self.confirmed[value] = self.delivered.get(value, 0)

    def take(self, worker):
        """The jobs that come soon"""
        worker.events(0.2)
        began, jobs = time.monotonic(), []
        with contextlib.suppress(TimeoutError):
            jobs = worker.jobs(seconds=0)
        self.delivered.update((job.value, began) for job in jobs)
        return jobs

    def work(self, worker, reads=1, sync=True):
        """Do the jobs of so many reads of an explicit worker; returns whether it has finished any."""
        done = []
        for _ in range(reads):
            jobs = self.take(worker)
            if not jobs:
                break
            self.accepts([job.value for job in jobs if verdict(job.value, job.attempt) == ACCEPT])
            for job in reversed(jobs):
                kind = verdict(job.value, job.attempt)
                if holds(worker.ack, kind, job) and kind != RELEASE:
                    done.append(job.value)
        if done and sync and holds(worker.sync):
            self.stores(done)
        return bool(done)


def holds(call, *args):
    try:
        call(*args)
    except OSError as error:
        if error.errno != errno.ESTALE:
            raise
        return False
    return True


def unfinished(accounts, jobs, dead):
    return set(jobs).difference(dead, *(account.accepted for account in accounts))


def judge(accounts, jobs, dead, former_leaders=False):
    """What is wrong, once the workers have had time for all @jobs. @dead has the values of the dead letters.
    @former_leaders may deliver a finished job until they learn of their successors, but cannot finish it again.
    """
    wrong = [f"{'lost' if verdict(value) == ACCEPT else 'no dead letter'}: {value[:40]}" for value in unfinished(accounts, jobs, dead)]
    for reader in accounts:
        read = reader.confirmed if former_leaders else reader.delivered
        wrong += [f"invented: {value[:40]}" for value in reader.delivered.keys() - jobs]
        wrong += [f"again: {value[:40]}, {read[value] - when:.3f} s after it was finished" for account in accounts
                  for value, when in account.stored.items() if read.get(value, when) > when]
    return wrong
