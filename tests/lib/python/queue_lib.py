# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of queues: a worker on /dev/kbroker/TOPIC/+GROUP (J1 to J17 of the ABI text)."""
import collections
import errno
import fcntl
import os
import select
import struct
import time
import traceback

from device_lib import (BATCH, DEV, RECORD, batch, ioc, kbroker, open_, parse_record, records_from,
                        run, topic, varint)
from tap import say
from waits import comes_true, wait_for

SET_WORKER, ACK = ioc(1, 19, 8), ioc(1, 20, 24)
EXPLICIT, READ_ACCEPTS = 1, 2
ACCEPT, RELEASE, REJECT, RENEW, RETURN, REDRIVE = range(1, 7)
HOUR_MS = 3600 * 1000
NO_PAUSE = "share.retry.backoff.ms=0"
DEAD = "errors.deadletterqueue."
ORDERED = "share.order.by.key=true"
DELIVER_AT = b"__kbroker.deliver.at"

Job = collections.namedtuple("Job", "partition offset attempt key value timestamp headers")


def parse_jobs(data):
    """The jobs of one read() in the record format"""
    jobs, at = [], 0
    while at < len(data):
        size, = struct.unpack_from("=I", data, at)
        fields = parse_record(data[at:at + size])
        assert fields["whole"] and not any(data[at + size:at + size + -size % 8]), "a job or its padding is malformed"
        fields["attempt"] = fields["flags"] >> 16
        jobs.append(Job(*(fields[name] for name in Job._fields)))
        at += size + -size % 8
    return jobs


class Worker:
    """An open with O_NONBLOCK. The methods that wait use poll(), and give up with TimeoutError.

    Unless @flags is given, it asks that reads accept. With one job and 0, it is a plain open.
    """

    def __init__(self, name, group, jobs=1, flags=READ_ACCEPTS, form=RECORD, dev=DEV):
        self.fd = -1
        self.fd = open_(f"{dev}/{name}/+{group}", os.O_RDONLY | os.O_NONBLOCK, form)
        if (jobs, flags) != (1, 0):
            self.set_mode(jobs, flags)

    def close(self):
        fd, self.fd = self.fd, -1
        if fd >= 0:
            os.close(fd)

    __del__ = close

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def set_mode(self, jobs, flags=0):
        fcntl.ioctl(self.fd, SET_WORKER, struct.pack("=II", jobs, flags))

    def ack(self, kind, job=(-1, 0), delay_ms=0, flags=0):
        """@job begins with partition and offset."""
        fcntl.ioctl(self.fd, ACK, struct.pack("=qiIII", job[1], job[0], kind, delay_ms, flags))

    def sync(self):
        os.fsync(self.fd)

    def events(self, seconds=0):
        poller = select.poll()
        poller.register(self.fd, select.POLLIN)
        return sum(events for _, events in poller.poll(seconds * 1000))

    def read(self, size=65536, seconds=60):
        end = time.monotonic() + seconds
        while True:
            try:
                return os.read(self.fd, size)
            except BlockingIOError:
                left = end - time.monotonic()
            # At its end poll() looks once more, which would hide a lost wake-up.
            if left <= 0 or not self.events(left) or time.monotonic() >= end:
                raise TimeoutError(errno.ETIMEDOUT, "no job comes")

    def jobs(self, size=65536, seconds=60):
        """Those of one read()"""
        data = self.read(size, seconds)
        if not data:
            raise OSError(errno.ENODEV, "the queue has ended")
        return parse_jobs(data)

    def take(self, size=65536):
        job, = self.jobs(size)
        return job

    def gather(self, count, size=65536):
        jobs = []
        while len(jobs) < count:
            jobs += self.jobs(size)
        return jobs

    def idle(self, seconds=0):
        """Does it get no job within that time?"""
        try:
            self.read(seconds=seconds)
        except TimeoutError:
            return True
        return False


def put(name, *values, partition=0, dev=DEV):
    """One batch"""
    with open(f"{dev}/{name}/{partition}", "wb") as device:
        device.write(b"".join(value + b"\n" for value in values))


def put_jobs(name, *jobs, times=1, dev=DEV):
    """One batch for partition 0, so many @times. A job is (value, key), or (value, key, header, ...) with the values
    of its headers __kbroker.deliver.at."""
    records = b""
    for delta, (value, key, *due) in enumerate(jobs):
        body = b"\0\0" + varint(delta) + (varint(-1) if key is None else varint(len(key)) + key) + varint(len(value)) + value + varint(len(due))
        for text in due:
            body += varint(len(DELIVER_AT)) + DELIVER_AT + (varint(-1) if text is None else varint(len(text)) + text)
        records += varint(len(body)) + body
    data = batch(records=records, count=len(jobs))
    with open(open_(f"{dev}/{name}/0", os.O_WRONLY, BATCH), "wb", buffering=0) as out:
        for _ in range(times):
            out.write(data)


def after(ms):
    """The value of a header __kbroker.deliver.at"""
    return b"%d" % (time.time() * 1000 + ms)


def numbered(count):
    return [b"%d" % number for number in range(count)]


def values_of(jobs):
    return [job.value for job in jobs]


def brief(job):
    return job.value, job.attempt


def configure(group, *configs):
    kbroker("group", "alter", group, *(word for config in configs for word in ("--config", config)))


def remaining(name, group, partitions=1, dev=DEV):
    """Accept all available jobs, and return them. A new job in each partition marks their end (J4)."""
    last, jobs = b"last " + os.urandom(8).hex().encode(), []
    for partition in range(partitions):
        put(name, last, partition=partition, dev=dev)
    with Worker(name, group, 64, dev=dev) as worker:
        while values_of(jobs).count(last) < partitions:
            jobs += worker.jobs(2 << 20)
        worker.sync()
    return [job for job in jobs if not (job.value or b"").startswith(b"last ")]


def dead_letters(name, count=0, dev=DEV):
    """The records of the topic @name without repeats, once it has @count.
    "about" has the headers __dlq.errors.*, by the rest of their names."""
    found, path = {}, f"{dev}/{name}/all"

    def enough(fd):
        for letter in records_from(fd):
            about = {key.decode().removeprefix("__dlq.errors."): value.decode(errors="replace")
                     for key, value in letter["headers"] if key.startswith(b"__dlq.errors.")}
            # A letter that is written again after a crash has another time, and no reason.
            found[tuple(item for item in about.items() if item[0] not in ("reason", "time"))] = letter | {"about": about}
        return len(found) >= count
    if comes_true(lambda: not count or os.path.exists(path)) and os.path.exists(path):
        # A broker without a replica fetches the records for an open, whose first read finds none (C9).
        with open(open_(path, os.O_RDONLY | os.O_NONBLOCK, RECORD), "rb", buffering=0) as device:
            wait_for(lambda: enough(device.fileno()))
    return list(found.values())


def outcome(function, *args):
    """0, or the name of the errno with which the function fails"""
    try:
        function(*args)
    except OSError as error:
        return errno.errorcode[error.errno]
    return 0


def run_parts(*parts):
    """The frame of a test with one broker. Each part gets its own name, which is that of an empty topic
    and serves for its group, too. KBROKER_SPEC_ONLY chooses parts."""
    def main():
        kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=2")
        only = os.environ.get("KBROKER_SPEC_ONLY", "").split()
        for part in parts:
            name, began = part.__name__, time.monotonic()
            if only and name not in only:
                continue
            topic(name)
            try:
                part(name)
            except (OSError, RuntimeError, ValueError, LookupError):
                say(False, f"{name} runs to its end", traceback.format_exc())
            print(f"# {name}: {time.monotonic() - began:.1f} s", flush=True)
    run(main)
