# SPDX-License-Identifier: LGPL-2.1-or-later
"""Workers of queues."""
import contextlib
import ctypes
import errno
import os
import time
import weakref
from collections.abc import Callable

from . import _errors, _library, _waiting
from ._client import Causes, failure, warn
from ._handle import Closed
from ._interrupts import is_cancellation, is_interrupt
from ._job import Job
from ._library import group_name, milliseconds, number, repeat
from ._reader import READ_CAUSES, Reader

# A worker asks after so many seconds whether its queue is stuck.
_WATCH = 5.0
# An answer that waits for a restart looks again after so many seconds.
_RESUME = 0.1
# A loop with idle waits so many seconds for an ordered job that is in no "with" block.
_BY_HAND = 60.0


class Worker(Reader[Job]):
    """Takes the records of a topic as jobs of a queue, whose group is created if it does not exist.

    Only an answer accepts a job. Those without one are retried when the worker is closed or its process ends.

    jobs: how many it may hold. With more than one, threads or tasks can answer them while the loop waits.
    lock: a job is retried if it is not answered or renewed for so long; by default there is no limit.
    idle: a loop ends after so long without a job to take or to finish; by default it never does.
    ordered: raise NotOrdered rather than take a job while the group has no order by key.
    on_stuck: the loop calls it with the cause when the queue gets stuck; by default it logs that.
    wait: wait for a broker that is stopped or upgraded, however long that takes.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _KIND = "worker"

    def __init__(self, topic: str, group: str, *, jobs: int = 1, lock: float | None = None, idle: float | None = None,
                 ordered: bool = False, on_stuck: Callable[[str], object] | None = None,
                 wait: bool = False, devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, wait, devices)
        self.group = group
        self._action = f"take jobs from {topic!r} in the group {group!r}"
        self._jobs = number("jobs", jobs, 1, _library.WORKER_JOBS_MAX)
        # These are the jobs without an answer, by partition and offset. A dead reference is one that can get none.
        self._held: dict[tuple[int, int], weakref.ref[Job]] = {}
        # The tasks of these jobs were cancelled, by a timeout or because the program ends.
        self._undecided: list[Job] = []
        self._on_stuck = on_stuck
        self._told = False
        self._causes: Causes = {**READ_CAUSES, errno.EBADE: (
            _errors.NotOrdered, f"it is not ordered by key; 'kbroker group alter {group} "
                                "--config share.order.by.key=true' enables that")}
        flags = (_library.OPEN_WAIT if wait else 0) | (_library.OPEN_ORDERED if ordered else 0)
        config = _library.WorkerConfig(ctypes.sizeof(_library.WorkerConfig), self._mount, jobs,
                                       milliseconds("lock", lock or None), flags)
        self._open((group_name(group), config), self._action, {
            **self._causes,
            errno.EBUSY: (_errors.Error, "the group is a consumer group, not a queue")})

    def commit(self) -> None:
        """Wait until the answers are on disk. The broker also writes them within 100 ms."""
        _waiting.call(self._store)

    async def acommit(self) -> None:
        """commit() for asyncio"""
        await _waiting.acall(self._store)

    def cancel(self, partition: int, first: int, last: int | None = None) -> bool:
        """Finish the jobs from first to last, or only first, whoever holds them. They are counted as dropped.

        A range needs root or the broker's owner. The result says whether there was such a job.
        """
        return self._change("cancel", _library.ACK_CANCEL, partition, first, last)

    def skip(self, partition: int, first: int, last: int | None = None) -> bool:
        """cancel() without counting the jobs"""
        return self._change("skip", _library.ACK_SKIP, partition, first, last)

    def revoke(self, partition: int, first: int, last: int | None = None) -> bool:
        """Make held and delayed jobs available now. It works like a cancel() of a range."""
        return self._change("revoke", _library.ACK_REVOKE, partition, first, last)

    def _change(self, verb: str, kind: int, partition: int, first: int, last: int | None) -> bool:
        number("partition", partition, 0, 2**31 - 1)
        number("first", first, 0, 2**63 - 1)
        end = first if last is None else number("last", last, first, 2**63 - 1)
        self._ready()
        change = self._lib.kbroker_worker_change
        result = self._locked(lambda pointer: int(change(pointer, partition, first, end, kind)))
        if result not in (0, -errno.EALREADY):
            raise failure(result, f"{verb} jobs of {self.topic!r}, partition {partition}", {
                errno.EACCES: (_errors.AccessDenied, "only root and the broker's owner may do that"),
                errno.EINVAL: (_errors.Error, "the topic has no such partition"),
                errno.ERANGE: (_errors.Error, f"it has no record at offset {first} yet"),
                errno.ENOBUFS: (_errors.Error, "more jobs than share.partition.max.waiting would wait before them"),
                errno.EAGAIN: (_errors.Unavailable, "its leader is not ready")})
        return result == 0

    def _store(self) -> None:
        result = self._ask(self._lib.kbroker_worker_commit)
        if result < 0:
            lost = _errors.JobLost, "an answer may have been lost, so its job may run again"
            raise failure(result, f"commit for the group {self.group!r}", {errno.ESTALE: lost})

    def _ask(self, work: Callable[[ctypes.c_void_p], int]) -> int:
        # These calls need no lock, so other tasks can take and answer jobs meanwhile.
        with self._handle as pointer:
            return repeat(work, pointer)

    def _is_held_up(self) -> bool:
        """Whether an answer would wait in the library, where nothing can interrupt it."""
        self._check_caller()
        with self._handle as pointer:
            return bool(self._slow_callers or self._lib.kbroker_worker_paused(pointer))

    async def _aready(self) -> None:
        while not self._handle.closed and self._is_held_up():
            await _waiting.turn(_RESUME)

    def _ready(self) -> None:
        while self._is_held_up():
            time.sleep(_RESUME)

    def _in_hand(self) -> list[Job]:
        return [job for held in self._held.copy().values() if (job := held())]

    def _is_idle(self, state: int) -> bool:
        if not self._held or state != _library.STATE_BUSY:
            return super()._is_idle(state)
        # A program that collects jobs until its loop ends would wait for itself.
        jobs, threads, tasks = self._in_hand(), _waiting.other_threads(), _waiting.has_other_tasks()
        if any(job._entered for job in jobs):
            return not (threads or tasks)
        if not tasks and all(thread.daemon for thread in threads):
            return True
        return (all(time.monotonic() - job._confirmed > _BY_HAND for job in jobs)
                or self._ask(self._lib.kbroker_worker_ordered) == 0)

    def _cancelled(self, job: Job) -> None:
        """The job has failed if the worker goes on, and was interrupted if the worker ends, too."""
        self._undecided.append(job)
        if self._stopped or not _waiting.later(_waiting.GRACE, self._decide):
            self._decide()

    def _decide(self) -> None:
        if self._handle.closed or self._is_held_up():
            return
        jobs, self._undecided = self._undecided, []
        for job in jobs:
            job._give_up(None if self._stopped else "asyncio.exceptions.CancelledError")

    def _wind_up(self) -> None:
        self._ready()
        self._locked(self._lib.kbroker_worker_return_ahead)

    def _close(self, cause: BaseException | None) -> None:
        if is_interrupt(cause) or is_cancellation(cause):
            for job in self._in_hand():
                job._give_up(None)
        with contextlib.suppress(Closed):
            self._decide()
        super()._close(cause)

    def _try(self) -> Job | None:
        if self._undecided:
            self._decide()
        if time.monotonic() - self._health.asked >= _WATCH or self._health.answered:
            self._watch()
        return None if self._undecided and not self._handle.closed else super()._try()

    def _watch(self) -> None:
        health = self._health
        if not health.update():
            health.ask(self._state)
        told, self._told = self._told, health.stuck is not None
        if health.stuck is None or told:
            return
        if self._on_stuck:
            self._on_stuck(health.stuck)
        else:
            warn(f"the queue {self.group!r} of {self.topic!r} is stuck: {health.stuck}")

    def _take(self, pointer: ctypes.c_void_p) -> Job | None:
        # The library confirms a job that it has read ahead, which waits during a restart.
        if self._jobs > 1 and self._lib.kbroker_worker_paused(pointer):
            return None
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
            self._busy_at = time.monotonic()
        if result in (0, -errno.EINTR, -errno.ENOBUFS):
            return None
        raise failure(result, self._action, self._causes)

    def _answer(self, job: Job, verb: str, kind: int, delay_ms: int = 0, reason: str = "") -> None:
        action = f"{verb} the job at offset {job.offset} of {self.topic!r}, partition {job.partition}"
        place = job.partition, job.offset
        # An exception will do as a reason. The library takes a C string.
        text = str(reason).encode(errors="backslashreplace").replace(b"\0", b"\\0")

        def send(pointer: ctypes.c_void_p) -> int:
            if job._answered:
                raise RuntimeError(f"cannot {action}: it was already answered")
            # A late answer must not count for a later delivery of the job to this worker.
            result = -errno.ESTALE
            if place in self._held and self._held[place]() is job:
                message = _library.Message(partition=job.partition, offset=job.offset)
                result = self._lib.kbroker_worker_answer(pointer, message, kind, delay_ms, text)
                if result in (-errno.ESTALE, -errno.ENOENT) or (result == 0 and kind != _library.ACK_RENEW):
                    del self._held[place]
                    self._busy_at = time.monotonic()
            job._answered = result == 0 and kind != _library.ACK_RENEW
            return result

        self._ready()
        result = self._locked(send)
        if result < 0:
            lost = (_errors.JobLost, "its lock has expired, its partition has a new leader, the "
                                     "broker has stopped, or it was cancelled or revoked")
            raise failure(result, action, {errno.ESTALE: lost, errno.ENOENT: lost})
