# SPDX-License-Identifier: LGPL-2.1-or-later
"""Consumers, members of groups and workers of queues."""
from __future__ import annotations

import abc
import contextlib
import ctypes
import dataclasses
import datetime
import errno
import math
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterable
from traceback import format_exception_only
from typing import Generic, Literal, TypeVar, Union

from . import _errors, _library, _waiting
from ._client import Causes, Client, Closed, failure
from ._library import milliseconds, number, string

Start = Union[Literal["begin", "end"], int, datetime.datetime]

# A reader that waits looks up after so many seconds, since another thread may have closed it.
_LOOK_UP = 1.0
# A reader that cannot take a record yet tries again after so many seconds.
_PAUSE = 0.02
_TOO_OLD = (_errors.Error, "this needs kbroker 0.4.0, and in a cluster level 7 ('kbroker cluster upgrade')")
_READ_CAUSES: Causes = {
    errno.EPIPE: (_errors.RecordsLost, "retention has removed records before they were read"),
    errno.EBADMSG: (_errors.Error, "a batch is damaged"),
    errno.EFBIG: (_errors.Error, "a batch is damaged, or too large to unpack"),
}


@dataclasses.dataclass
class Record:
    """A record that was read. A null key or value is None, and timestamp is in ms since 1970."""
    value: bytes | None
    key: bytes | None
    headers: list[tuple[str, bytes | None]]
    partition: int
    offset: int
    timestamp: int

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8. A null value is empty."""
        return (self.value or b"").decode()


Item = TypeVar("Item", bound=Record)
Self = TypeVar("Self")
Result = TypeVar("Result")


def _copy(address: int | None, length: int) -> bytes | None:
    return None if address is None else ctypes.string_at(address, length)


class Reader(Client, Generic[Item], abc.ABC):
    """An iterator over records. It stays usable after an exception that says so."""

    _action: str
    _fd: int

    def __init__(self, topic: str, idle: float | None, devices: str | os.PathLike[str] | None) -> None:
        super().__init__(topic, devices)
        self._idle = idle
        self._message = _library.Message()
        # The library allows one call at a time, and each one overwrites the last record.
        self._lock = threading.Lock()
        # These threads hold the lock or want it, and the second set has those that may keep it for long.
        self._callers: set[int] = set()
        self._committers: set[int] = set()
        # This counts the times when the reader could not ask for a record, so that it was not idle.
        self._hold_ups = 0

    def _check_caller(self) -> None:
        if threading.get_ident() in self._callers:
            raise RuntimeError(f"a signal handler cannot use the {type(self).__name__.lower()} of {self.topic!r} that it has "
                               "interrupted; let it set a flag or raise an exception")

    def _locked(self, work: Callable[[ctypes.c_void_p], Result]) -> Result:
        self._check_caller()
        try:
            self._callers.add(threading.get_ident())
            with self._handle as pointer, self._lock:
                return work(pointer)
        finally:
            self._callers.discard(threading.get_ident())

    @abc.abstractmethod
    def _take(self, pointer: ctypes.c_void_p) -> Item | None:
        """The next record if one is at hand. The caller holds the lock."""

    def _record(self) -> Record:
        message, headers = self._message, []
        if message.headers_count:
            position, header = ctypes.c_size_t(), _library.Header()
            while (result := self._lib.kbroker_header_next(message, position, header)) > 0:
                name = _copy(header.key, header.key_len) or b""
                headers.append((name.decode(errors="surrogateescape"), _copy(header.value, header.value_len)))
            if result < 0:
                raise failure(result, self._action, _READ_CAUSES)
        return Record(_copy(message.value, message.value_len), _copy(message.key, message.key_len), headers,
                      message.partition, message.offset, message.timestamp)

    def _is_committing(self) -> bool:
        """A commit, also a cancelled one, keeps the lock until the disk answers. A wait for that would stop an event loop."""
        if not self._committers or self._handle.closed or self._handle.inherited:
            return False
        self._hold_ups += 1
        return True

    def poll(self, timeout: float | None = None) -> Item | None:
        """Return the next record, or None after timeout seconds without one. None waits for ever."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            committing = self._is_committing()
            item = None if committing else self._locked(self._take)
            if item or (left := end - time.monotonic()) <= 0:
                return item
            if committing:
                time.sleep(min(left, _PAUSE))
            else:
                _waiting.readable(self._fd, min(left, _LOOK_UP))

    async def apoll(self, timeout: float | None = None) -> Item | None:
        """poll() for asyncio. A call that is cancelled has taken no record."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        await _waiting.turn()
        while True:
            committing = self._is_committing()
            item = None if committing else self._locked(self._take)
            if item or (left := end - time.monotonic()) <= 0:
                return item
            if committing:
                await _waiting.turn(min(left, _PAUSE))
            else:
                await _waiting.areadable(self._fd, min(left, _LOOK_UP))

    def __iter__(self: Self) -> Self:
        return self

    def __next__(self) -> Item:
        timeout, hold_ups = self._idle, self._hold_ups
        while (item := self.poll(timeout)) is None:
            if hold_ups == self._hold_ups:
                raise StopIteration
            timeout, hold_ups = max(timeout or 0, _PAUSE), self._hold_ups
        return item

    def __aiter__(self: Self) -> Self:
        return self

    async def __anext__(self) -> Item:
        timeout, hold_ups = self._idle, self._hold_ups
        while (item := await self.apoll(timeout)) is None:
            if hold_ups == self._hold_ups:
                raise StopAsyncIteration
            timeout, hold_ups = max(timeout or 0, _PAUSE), self._hold_ups
        return item


class Consumer(Reader[Record]):
    """Reads a topic without a group, so the broker does not remember its position.

    start: "begin", "end", an offset, or the time of the first record.
    partitions: the partitions to read; by default all that exist now.
    idle: a loop ends after so long without a record; by default it waits for ever.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    def __init__(self, topic: str, *, start: Start = "begin", partitions: Iterable[int] | None = None,
                 idle: float | None = None, devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, devices)
        self._action = f"consume from {topic!r}"
        config = _library.ConsumerConfig(ctypes.sizeof(_library.ConsumerConfig), self._mount, 1 << 20)
        self._open(self._lib.kbroker_consumer_open, (config,), self._lib.kbroker_consumer_close, self._action, {})
        try:
            with self._handle as pointer:
                self._fd = self._lib.kbroker_consumer_fd(pointer)
            if partitions is None:
                self.seek(start)
            else:
                for partition in partitions:
                    self.seek(start, partition)
        except BaseException:
            self._close()
            raise

    def seek(self, start: Start, partition: int | None = None) -> None:
        """Read one partition, or all of the topic, from another start on."""
        which = _library.PARTITION_ALL if partition is None else number("partition", partition, 0, 2**31 - 1)
        assign = self._lib.kbroker_consumer_assign
        if isinstance(start, datetime.datetime):
            assign, where = self._lib.kbroker_consumer_assign_time, max(round(start.timestamp() * 1000), 0)
        elif not isinstance(start, str):
            where = number("start", start, 0, 2**63 - 1)
        elif start in ("begin", "end"):
            where = _library.OFFSET_BEGIN if start == "begin" else _library.OFFSET_END
        else:
            raise ValueError(f"start must be 'begin', 'end', an offset or a datetime, not {start!r}")
        result = -errno.EINTR
        while result == -errno.EINTR:
            result = self._locked(lambda pointer: int(assign(pointer, which, where)))
        if result < 0:
            raise failure(result, self._action, {errno.ERANGE: (_errors.Error, f"the topic has no partition {partition}")})

    def _take(self, pointer: ctypes.c_void_p) -> Record | None:
        message = self._message
        result = self._lib.kbroker_consumer_poll(pointer, message, 0)
        if result > 0:
            return self._record()
        if result in (0, -errno.EINTR):
            return None
        if message.partition < 0:
            raise failure(result, self._action, {errno.EINVAL: (_errors.Error, "no partition is left to read")})
        raise failure(result, f"{self._action}, partition {message.partition}, offset {message.offset}", _READ_CAUSES)


class Member(Reader[Record]):
    """Reads a topic as a member of a consumer group, which is created if it does not exist.

    A record counts as consumed when the next one is requested, or after commit(). The group gets any other again.

    max_poll: other members get the partitions if this one takes so long for a record; by default there is no limit.
    idle: a loop ends after so long without a record; by default it waits for ever.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _CAUSES: Causes = {**_READ_CAUSES, errno.ESTALE: (_errors.PartitionsLost, "max_poll has passed, and the partitions have moved")}

    def __init__(self, topic: str, group: str, *, max_poll: float | None = None, idle: float | None = None,
                 devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, devices)
        self.group = group
        self._action = f"consume from {topic!r} in the group {group!r}"
        config = _library.MemberConfig(ctypes.sizeof(_library.MemberConfig), self._mount, milliseconds("max_poll", max_poll or None))
        self._open(self._lib.kbroker_member_open, (_group(group), config), self._lib.kbroker_member_close, self._action,
                   {errno.EBUSY: (_errors.Error, "the group is a queue, or has Kafka clients of the classic protocol")})
        with self._handle as pointer:
            self._fd = self._lib.kbroker_member_fd(pointer)

    def commit(self) -> None:
        """Count all records that were returned as consumed, and wait until that is on disk."""
        self._check_caller()
        _waiting.call(self._store)

    async def acommit(self) -> None:
        """commit() for asyncio"""
        await _waiting.acall(self._store)

    def _store(self) -> None:
        result = -errno.EINTR
        self._committers.add(threading.get_ident())
        try:
            while result == -errno.EINTR:
                result = self._locked(self._lib.kbroker_member_commit)
        finally:
            self._committers.discard(threading.get_ident())
        if result < 0:
            raise failure(result, f"commit for the group {self.group!r}", self._CAUSES)

    def _take(self, pointer: ctypes.c_void_p) -> Record | None:
        result = self._lib.kbroker_member_poll(pointer, self._message, 0)
        if result < 0 and result != -errno.EINTR:
            raise failure(result, self._action, self._CAUSES)
        return self._record() if result > 0 else None


def _group(name: str) -> bytes:
    encoded = string("group", name)
    if not 1 <= len(encoded) <= 249:
        raise ValueError(f"group must have 1 to 249 bytes, not {len(encoded)}")
    return encoded


@dataclasses.dataclass
class Job(Record):
    """A record that a worker holds until it is answered. attempt counts its deliveries, from 1 on.

    The end of a "with" block accepts the job, and an exception has it retried and is the reason, unless the block has answered it.
    """
    attempt: int
    _worker: Worker = dataclasses.field(repr=False, compare=False)
    _answered: bool = dataclasses.field(default=False, repr=False, compare=False)

    def accept(self) -> None:
        """The job is done."""
        self._worker._answer(self, "accept", _library.ACK_ACCEPT)

    def retry(self, delay: float | None = None, reason: str = "") -> None:
        """The job has failed. It comes again after the delay or the group's pause, unless this was its last attempt.

        In that case its dead letter has the first 256 bytes of the reason.
        """
        self._worker._answer(self, "retry", _library.ACK_RELEASE, milliseconds("delay", delay, _library.ACK_DELAY_MS_MAX), reason)

    def later(self, delay: float) -> None:
        """The job cannot be done yet. It comes again after the delay, and this attempt does not count."""
        self._worker._answer(self, "put off", _library.ACK_LATER, milliseconds("delay", delay, _library.ACK_DELAY_MS_MAX))

    def reject(self, reason: str = "") -> None:
        """The job can never succeed, and becomes a dead letter with the first 256 bytes of the reason."""
        self._worker._answer(self, "reject", _library.ACK_REJECT, reason=reason)

    def renew(self) -> None:
        """The job needs longer, so the time of the worker's lock begins again. This is no answer."""
        self._worker._answer(self, "renew", _library.ACK_RENEW)

    def __enter__(self) -> Job:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if self._answered:
            return
        if error is None:
            self.accept()
            return
        # A job that cannot be answered comes again, too. The block's exception matters more.
        with contextlib.suppress(_errors.Error, Closed):
            self.retry(reason=format_exception_only(type(error), error)[-1].strip())

    async def __aenter__(self) -> Job:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.__exit__(kind, error, traceback)


class Worker(Reader[Job]):
    """Takes the records of a topic as jobs of a queue, whose group is created if it does not exist.

    Only an answer accepts a job. Those without one are retried when the worker is closed or its process ends.

    jobs: how many it may hold. With more than one, threads or tasks can answer them while the loop waits.
    lock: a job is retried if it is not answered or renewed for so long; by default there is no limit.
    idle: a loop ends after so long with room for a job and without one; by default it waits for ever.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    def __init__(self, topic: str, group: str, *, jobs: int = 1, lock: float | None = None, idle: float | None = None,
                 devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, devices)
        self.group = group
        self._action = f"take jobs from {topic!r} in the group {group!r}"
        self._jobs = number("jobs", jobs, 1, _library.WORKER_JOBS_MAX)
        # These are the jobs without an answer, by partition and offset. A dead reference is one that can get none.
        self._held: dict[tuple[int, int], weakref.ref[Job]] = {}
        config = _library.WorkerConfig(ctypes.sizeof(_library.WorkerConfig), self._mount, jobs, milliseconds("lock", lock or None))
        self._open(self._lib.kbroker_worker_open, (_group(group), config), self._lib.kbroker_worker_close, self._action,
                   {errno.EBUSY: (_errors.Error, "the group is a consumer group, not a queue")})
        with self._handle as pointer:
            self._fd = self._lib.kbroker_worker_fd(pointer)

    def commit(self) -> None:
        """Wait until the answers are on disk. The broker also writes them within 100 ms."""
        _waiting.call(self._store)

    async def acommit(self) -> None:
        """commit() for asyncio"""
        await _waiting.acall(self._store)

    def cancel(self, partition: int, first: int, last: int | None = None) -> bool:
        """Finish the jobs from first to last, or only first, whoever holds them. They are counted as dropped.

        This needs root or the broker's owner. The result says whether there was such a job.
        """
        return self._change("cancel", _library.ACK_CANCEL, partition, first, last)

    def skip(self, partition: int, first: int, last: int | None = None) -> bool:
        """cancel() without counting the jobs"""
        return self._change("skip", _library.ACK_SKIP, partition, first, last)

    def revoke(self, partition: int, first: int, last: int | None = None) -> bool:
        """Make held and delayed jobs available now. The arguments, the rights and the result are those of cancel()."""
        return self._change("revoke", _library.ACK_REVOKE, partition, first, last)

    def _change(self, verb: str, kind: int, partition: int, first: int, last: int | None) -> bool:
        number("partition", partition, 0, 2**31 - 1)
        number("first", first, 0, 2**63 - 1)
        end = first if last is None else number("last", last, first, 2**63 - 1)
        result = -errno.EOPNOTSUPP
        if hasattr(self._lib, "kbroker_worker_change"):
            result = self._locked(lambda pointer: int(self._lib.kbroker_worker_change(pointer, partition, first, end, kind)))
        if result not in (0, -errno.EALREADY):
            raise failure(result, f"{verb} jobs of {self.topic!r}, partition {partition}", {
                errno.EACCES: (_errors.AccessDenied, "only root and the broker's owner may do that"),
                errno.EINVAL: (_errors.Error, "the topic has no such partition"),
                errno.ERANGE: (_errors.Error, f"it has no record at offset {first} yet"),
                errno.ENOBUFS: (_errors.Error, "more jobs than share.partition.max.waiting would wait before them"),
                errno.EAGAIN: (_errors.Unavailable, "its leader is not ready"),
                errno.EOPNOTSUPP: _TOO_OLD})
        return result == 0

    def _store(self) -> None:
        # Unlike the library's commit, fsync() needs no lock, so other tasks can take and answer jobs meanwhile.
        with self._handle:
            try:
                os.fsync(self._fd)
            except OSError as error:
                raise failure(-(error.errno or errno.EIO), f"commit for the group {self.group!r}", {
                    errno.ESTALE: (_errors.JobLost, "an answer may have been lost, so its job may come again")}) from None

    def _take(self, pointer: ctypes.c_void_p) -> Job | None:
        result = self._lib.kbroker_worker_take(pointer, self._message, 0)
        if result > 0:
            job = Job(**vars(self._record()), attempt=result, _worker=self)
            if (job.partition, job.offset) in self._held:
                # The device takes the next answer for the delivery that was lost, so that one is used up here.
                self._lib.kbroker_worker_ack(pointer, self._message, _library.ACK_RENEW, 0)
            self._held[job.partition, job.offset] = weakref.ref(job)
            return job
        if result == -errno.ENOBUFS and (self._jobs == 1 or any(held() is None for held in self._held.values())):
            raise _errors.JobUnanswered(errno.ENOBUFS, f"cannot {self._action}: an earlier job has no answer; work on it "
                                        "inside 'with job:', or call its accept(), retry() or reject()")
        if result == -errno.ENOBUFS:
            self._hold_ups += 1
        if result in (0, -errno.EINTR, -errno.ENOBUFS):
            return None
        raise failure(result, self._action, _READ_CAUSES)

    def _answer(self, job: Job, verb: str, kind: int, delay_ms: int = 0, reason: str = "") -> None:
        action = f"{verb} the job at offset {job.offset} of {self.topic!r}, partition {job.partition}"
        place = job.partition, job.offset
        # An exception will do as a reason. The library takes a C string.
        text = str(reason).encode(errors="backslashreplace").replace(b"\0", b"\\0")

        def send(pointer: ctypes.c_void_p) -> int:
            if job._answered:
                raise RuntimeError(f"cannot {action}: it was answered already")
            # A late answer must not count for a later delivery of the job to this worker.
            result = -errno.ESTALE
            if place in self._held and self._held[place]() is job:
                message = _library.Message(partition=job.partition, offset=job.offset)
                if hasattr(self._lib, "kbroker_worker_answer"):
                    result = self._lib.kbroker_worker_answer(pointer, message, kind, delay_ms, text)
                else:
                    result = self._lib.kbroker_worker_ack(pointer, message, kind, delay_ms)
                if result in (-errno.ESTALE, -errno.ENOENT) or (result == 0 and kind != _library.ACK_RENEW):
                    del self._held[place]
            job._answered = result == 0 and kind != _library.ACK_RENEW
            return result

        result = self._locked(send)
        if result < 0:
            lost = (_errors.JobLost, "its lock has expired, its partition has a new leader, or it was cancelled or revoked")
            raise failure(result, action, {errno.ESTALE: lost, errno.ENOENT: lost, errno.EOPNOTSUPP: _TOO_OLD})
