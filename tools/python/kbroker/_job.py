# SPDX-License-Identifier: LGPL-2.1-or-later
"""Jobs and their answers."""
import contextlib
import dataclasses
import time
from traceback import format_exception_only

from . import _errors, _library
from ._client import warn
from ._handle import Closed
from ._interrupts import is_cancellation, is_interrupt
from ._library import milliseconds
from ._reader import Record
lazy from ._worker import Worker

# A job that has waited for more seconds, as in a pool's queue, is renewed before its block begins.
_FRESH = 0.01


@dataclasses.dataclass
class Job(Record):
    """A record that a worker holds until it is answered. attempt counts its deliveries, from 1 on.

    The end of a "with" block accepts the job, and an exception has it retried and is the reason, unless the block has answered it.
    If the program is interrupted, as by Ctrl-C, the job comes again without losing an attempt.
    The block does not begin, but raises JobLost, if the worker has lost the job meanwhile.
    """
    attempt: int
    _worker: Worker = dataclasses.field(repr=False, compare=False)
    _answered: bool = dataclasses.field(default=False, repr=False, compare=False)
    _entered: bool = dataclasses.field(default=False, repr=False, compare=False)
    _confirmed: float = dataclasses.field(default_factory=time.monotonic, repr=False, compare=False)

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
        self._confirmed = time.monotonic()

    async def aaccept(self) -> None:
        """accept() for asyncio"""
        await self._worker._aready()
        self.accept()

    async def aretry(self, delay: float | None = None, reason: str = "") -> None:
        """retry() for asyncio"""
        await self._worker._aready()
        self.retry(delay, reason)

    async def alater(self, delay: float) -> None:
        """later() for asyncio"""
        await self._worker._aready()
        self.later(delay)

    async def areject(self, reason: str = "") -> None:
        """reject() for asyncio"""
        await self._worker._aready()
        self.reject(reason)

    async def arenew(self) -> None:
        """renew() for asyncio"""
        await self._worker._aready()
        self.renew()

    def _give_up(self, reason: str | None) -> None:
        """Have the job retried. Without a reason it has not failed, and keeps its attempt."""
        # A job that cannot be answered comes again, too. The program's own exception matters more.
        with contextlib.suppress(_errors.Error, Closed, RuntimeError):
            if reason is not None:
                self.retry(reason=reason)
            elif not self._worker._is_held_up():
                self._worker._answer(self, "give back", _library.ACK_RETURN)

    def _has_waited(self) -> bool:
        return not self._answered and time.monotonic() - self._confirmed > _FRESH

    def __enter__(self) -> Job:
        if self._has_waited():
            self.renew()
        self._entered = True
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if self._answered:
            return
        if error is None:
            try:
                self.accept()
            except _errors.JobLost as lost:
                # A worker that waits for its broker must outlast the stop that took its job.
                if not self._worker._rejoins:
                    raise
                warn(f"{lost.strerror}; the job may run again")
        elif is_cancellation(error):
            self._worker._cancelled(self)
        elif is_interrupt(error):
            self._give_up(None)
        else:
            self._give_up(format_exception_only(type(error), error)[-1].strip())

    async def __aenter__(self) -> Job:
        if self._has_waited():
            await self.arenew()
        return self.__enter__()

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if not self._answered and (error is None or isinstance(error, Exception)):
            await self._worker._aready()
        self.__exit__(kind, error, traceback)
