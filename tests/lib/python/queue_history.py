# SPDX-License-Identifier: GPL-2.0-only
"""Workers that keep accounts while brokers fail, and the promises that are checked with these: J10, J12, the order
of each key, and the time of a job.

No two jobs have the same value, and the value decides a job's key and what every worker does with the job.
"""
import contextlib
import errno
import math
import os
import time
import zlib

from device_lib import BATCH, DEV, RECORD, batch, open_, varint
from queue_lib import ACCEPT, EXPLICIT, NO_PAUSE, REJECT, RELEASE, Worker
from words_lib import CANCEL, LATER, REVOKE, answer

# Of the group, as options of "kbroker group alter"
CONFIGS = ("--config", NO_PAUSE, "--config", "share.delivery.count.limit=3")
ORDERED = ("--config", "share.order.by.key=true")
DELIVER_AT = b"__kbroker.deliver.at"
KEYS = 5
# The module and the test round their clocks, ms
CLOCK_SLACK_MS = 5


def verdict(value, attempt=2):
    """Of eight jobs, one is rejected, one always fails, and one fails at its first attempt."""
    return {0: REJECT, 1: RELEASE, 2: RELEASE if attempt == 1 else ACCEPT}.get(zlib.crc32(value) % 8, ACCEPT)


def postponed(value):
    """Each worker puts off one job of eight when it first gets it."""
    return zlib.crc32(value) % 8 == 3


def key_of(value):
    """Every second job has one."""
    number = zlib.crc32(value) // 8 % (2 * KEYS)
    return b"key%d" % number if number < KEYS else None


def write(name, jobs, partition, dev=DEV):
    """One batch of (value, key, delay in ms or None)"""
    now, records = int(time.time() * 1000), b""
    for delta, (value, key, delay) in enumerate(jobs):
        header = () if delay is None else (DELIVER_AT, b"%d" % (now + delay))
        key, value, *header = (varint(-1) if each is None else varint(len(each)) + each for each in (key, value, *header))
        body = bytes(2) + varint(delta) + key + value + varint(len(header) // 2) + b"".join(header)
        records += varint(len(body)) + body
    fd = open_(f"{dev}/{name}/{partition}", os.O_WRONLY, BATCH)
    try:
        os.write(fd, batch(records=records, count=len(jobs)))
    finally:
        os.close(fd)


def soon(values, rng):
    """Jobs with their keys, of which some are for a moment later"""
    return [(value, key_of(value), None if rng.randrange(6) else rng.randrange(200)) for value in values]


def distant(values):
    """Jobs that come only when they are revoked. Each has a time of its own, so a hundred need stored pages."""
    return [(value, None, 86_400_000 + 1000 * number) for number, value in enumerate(values)]


class Speaker(Worker):
    """A worker that answers in words (J19)"""

    def __init__(self, name, group, jobs=1, flags=EXPLICIT, dev=DEV):
        self.fd = -1
        self.fd = open_(f"{dev}/{name}/+{group}", os.O_RDWR | os.O_NONBLOCK, RECORD)
        self.set_mode(jobs, flags)

    def ack(self, kind, job, delay_ms=0):
        words = {ACCEPT: "accept {}", RELEASE: "retry {} no luck", REJECT: "reject {} bad job", LATER: f"later {{}} {delay_ms}ms"}
        os.write(self.fd, words[kind].format(f"{job.partition}:{job.offset}").encode() + b"\n")


class Account:
    """The work of one worker at a time"""

    def __init__(self):
        self.delivered = {}     # value: when the last read began that returned it
        self.arrived = {}       # value: when the first of these reads ended, and that as a date in ms
        self.accepted = {}      # value: when it first was about to accept it, whatever became of that
        self.cancelled = {}     # value: when it first was about to cancel it
        self.revoked = {}       # or to revoke it
        self.put_off = set()
        self.stored = {}        # value: when its acceptance, rejection or cancellation was known to be on disk
        self.confirmed = {}     # the part of delivered that has led to that

    def gets(self, values, began):
        now = time.monotonic(), time.time() * 1000
        for value in values:
            self.delivered[value] = began
            self.arrived.setdefault(value, now)

    def accepts(self, values):
        for value in values:
            self.accepted.setdefault(value, time.monotonic())

    def changes(self, kind, values):
        for value in values:
            (self.cancelled if kind == CANCEL else self.revoked).setdefault(value, time.monotonic())

    def has_cancelled(self, values):
        for value in values:
            self.stored.setdefault(value, time.monotonic())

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
        self.gets([job.value for job in jobs], began)
        return jobs

    def work(self, worker, reads=1, sync=True):
        """Do the jobs of so many reads of an explicit worker; returns whether it has finished any."""
        done = []
        for _ in range(reads):
            jobs = self.take(worker)
            if not jobs:
                break
            kinds = {job.value: LATER if postponed(job.value) and job.value not in self.put_off else verdict(job.value, job.attempt)
                     for job in jobs}
            self.put_off.update(value for value, kind in kinds.items() if kind == LATER)
            self.accepts([value for value, kind in kinds.items() if kind == ACCEPT])
            for job in reversed(jobs):
                kind = kinds[job.value]
                if holds(worker.ack, kind, job, 5 * (kind == LATER)) and kind in (ACCEPT, REJECT):
                    done.append(job.value)
        if done and sync and holds(worker.sync):
            self.stores(done)
        return bool(done)

    def change(self, worker, kind, records):
        """Cancel or revoke the jobs of these consecutive records (J20); returns whether that has changed any."""
        values = [record["value"] for record in records]
        self.changes(kind, values)
        refusal = answer(worker, kind, records[0]["offset"], records[-1]["offset"], records[0]["partition"])
        if refusal in ("EALREADY", "EAGAIN", "ERANGE"):
            return False
        if refusal:
            raise OSError(getattr(errno, refusal), refusal)
        if kind == CANCEL and holds(worker.sync):
            self.has_cancelled(values)
        return True

    def meddle(self, worker, records, rng):
        """Cancel or revoke a few of a partition's newer records."""
        at = rng.randrange(max(len(records) - rng.choice((8, 200)), 0), len(records))
        return self.change(worker, rng.choice((CANCEL, REVOKE)), records[at:at + rng.randint(1, 4)])

    def hasten(self, worker, records):
        """Revoke all jobs of a topic, so that those for later come."""
        for partition in {record["partition"] for record in records}:
            self.change(worker, REVOKE, [record for record in records if record["partition"] == partition])


def holds(call, *args):
    try:
        call(*args)
    except OSError as error:
        if error.errno != errno.ESTALE:
            raise
        return False
    return True


def unfinished(accounts, jobs, dead):
    return set(jobs).difference(dead, *(account.accepted for account in accounts), *(account.cancelled for account in accounts))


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


def earliest(tables):
    found = {}
    for table in tables:
        for value, when in table.items():
            found[value] = min(when, found.get(value, when))
    return found


def untimely(accounts, records):
    """The jobs that have come before their time, although nobody had revoked them"""
    arrived, revoked = earliest(each.arrived for each in accounts), earliest(each.revoked for each in accounts)
    due = {record["value"]: int(text) for record in records for name, text in record["headers"] if name == DELIVER_AT}
    return [f"early: {value[:40]}, by {due[value] - date:.0f} ms" for value, (when, date) in arrived.items()
            if date + CLOCK_SLACK_MS < due.get(value, 0) and when < revoked.get(value, math.inf)]


def disordered(accounts, records, dead, former_leaders=False):
    """The jobs that have overtaken an earlier one of their key. That job was then not finished yet, or it came again
    afterwards, so its end was not on disk. @records are in the order of each partition.
    """
    arrived = earliest(each.arrived for each in accounts)
    ended = earliest(table for each in accounts for table in (each.accepted, each.cancelled))
    wrong, dead, first = [], set(dead), {}
    for record in (record for record in reversed(records) if record["key"] is not None):
        value, key = record["value"], (record["partition"], record["key"])
        when, later = first.get(key, (math.inf, b""))
        if when < math.inf and value not in dead and when < ended.get(value, math.inf):
            wrong.append(f"out of order: {later[:40]} has come before {value[:40]} was finished")
        elif any((each.confirmed if former_leaders else each.delivered).get(value, 0) > when for each in accounts):
            wrong.append(f"out of order: {value[:40]} has come after {later[:40]}")
        if value in arrived:
            first[key] = min((when, later), (arrived[value][0], value))
    return wrong


def unnoticed():
    """Plants a broken order of each kind and an early job; those that the checks miss"""
    def check(story, dead=()):
        """A small letter is the delivery of that job, a capital its acceptance."""
        account = Account()
        for when, letter in enumerate(story):
            value = letter.lower().encode()
            if letter.isupper():
                account.accepted.setdefault(value, when)
            else:
                account.delivered[value] = when
                account.arrived.setdefault(value, (when, 100 * when))
        return disordered([account], records, dead) + untimely([account], records)

    records = [{"partition": 0, "value": value, "key": key, "headers": headers} for value, key, headers in (
        (b"a", b"k", ()), (b"b", b"k", ()), (b"c", b"other", ()), (b"d", None, [(DELIVER_AT, b"200")]))]
    planted = ((None, check("caaAbd")), (None, check("ab", [b"a"])), ("out of order", check("abAB")), ("out of order", check("b")),
               ("out of order", check("aAbaA")), ("out of order", check("aba", [b"a"])), ("early", check("ad")))
    return [f"wanted {word}, got {wrong}" for word, wrong in planted
            if (len(wrong) != 1 or not wrong[0].startswith(word) if word else wrong)]
