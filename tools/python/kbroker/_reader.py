# SPDX-License-Identifier: LGPL-2.1-or-later
"""The loop that consumers, members and workers share."""
import abc
import ctypes
import dataclasses
import errno
import math
import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from typing import Any, Self

from . import _errors, _library, _waiting
from ._client import Causes, Client, failure
from ._handle import Closed
from ._health import PATIENCE, Health
from ._library import repeat

# A reader that waits looks up after so many seconds, since another thread may have heard the bell.
_LOOK_UP = 1.0
# A loop that is not idle although its time is over asks again after so many seconds.
_ASK_AGAIN = 0.25
_Bytes = ctypes.POINTER(ctypes.c_char)
READ_CAUSES: Causes = {
    errno.EPIPE: (_errors.RecordsLost, "retention has removed records before they were read, or "
                                       "the log has lost its end, or was replaced or compacted, "
                                       "while the broker was down"),
    errno.EBADMSG: (_errors.Error, "a batch is corrupt"),
    errno.EFBIG: (_errors.Error, "a batch is corrupt, or too large to decompress"),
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


def _copy(address: int | None, length: int) -> bytes | None:
    return None if address is None else ctypes.string_at(address, length)


class Reader[Item: Record](Client):
    """An iterator over records. It stays usable after an exception that says so."""

    _action: str

    def __init__(self, topic: str, idle: float | None, wait: bool,
                 devices: str | os.PathLike[str] | None) -> None:
        super().__init__(topic, devices)
        self._idle = idle
        self._rejoins = wait
        self._message = message = _library.Message()
        # A slice of these pointers is several times faster than string_at().
        self._key = _Bytes.from_buffer(message, _library.Message.key.offset)
        self._value = _Bytes.from_buffer(message, _library.Message.value.offset)
        # The library allows one call at a time, and each one overwrites the last record.
        self._lock = threading.Lock()
        # These threads hold the lock or want it, and the second set has those that may keep it for long.
        self._callers: set[int] = set()
        self._slow_callers: set[int] = set()
        # At this time the reader had work in hand or could not ask for any, so it was not idle.
        self._busy_at = -math.inf
        self._looping = self._stopped = False

    def _open(self, arguments: tuple[object, ...], action: str, causes: Causes) -> None:
        super()._open(arguments, action, causes)
        weakref.finalize(self, self._handle.close)
        with self._handle as pointer:
            self._fd = self._function("fd")(pointer)
        self._bell = _waiting.Bell(self._name)
        weakref.finalize(self, self._bell.handle.close)
        self._health = Health(self._bell.ring)

    def _close(self, cause: BaseException | None) -> None:
        self._handle.close()
        self._bell.ring()
        self._bell.handle.close()
        # A question keeps the devices open.
        end = _waiting.deadline(_waiting.GRACE)
        while self._health.asking and time.monotonic() < end:
            time.sleep(_waiting.PAUSE)

    def stop(self) -> None:
        """End the loop when it asks for the next record. From now on, poll() returns None at once.

        Signal handlers and other threads can call this. Answers and commits still work.
        """
        self._stopped = True
        self._bell.ring()

    @property
    def stopped(self) -> bool:
        """Whether stop() was called."""
        return self._stopped

    def _check_caller(self) -> None:
        if threading.get_ident() in self._callers:
            raise RuntimeError(f"a signal handler cannot use {self._name} that it has interrupted; "
                               "let it call stop()")

    def _locked[Result](self, work: Callable[[ctypes.c_void_p], Result]) -> Result:
        if self._callers:
            self._check_caller()
        thread = threading.get_ident()
        try:
            self._callers.add(thread)
            with self._handle as pointer, self._lock:
                return work(pointer)
        finally:
            self._callers.discard(thread)

    def _locked_for_long(self, work: Callable[[ctypes.c_void_p], int]) -> int:
        """_locked() for a call that waits for the broker. poll() does not queue up behind it."""
        self._slow_callers.add(threading.get_ident())
        try:
            return repeat(self._locked, work)
        finally:
            self._slow_callers.discard(threading.get_ident())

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
                raise failure(result, self._action, READ_CAUSES)
        value: Any = self._value
        key: Any = self._key
        return Record(value[:message.value_len] if value else None,
                      key[:message.key_len] if key else None, headers,
                      message.partition, message.offset, message.timestamp)

    def _ask(self, work: Callable[[ctypes.c_void_p], int]) -> int:
        return self._locked_for_long(work)

    def _state(self) -> tuple[int, str]:
        why = ctypes.create_string_buffer(1024)
        state = self._ask(lambda pointer: self._function("state")(pointer, why, len(why)))
        return state, why.value.decode(errors="replace")

    def _is_idle(self, state: int) -> bool:
        return state == _library.STATE_IDLE

    def _wind_up(self) -> None:
        """stop() has ended a loop. This runs in a thread."""

    def _is_occupied(self) -> bool:
        """Whether another thread has to finish before the next record can be taken."""
        return bool(self._slow_callers)

    def _try(self) -> Item | None:
        if self._stopped or self._is_occupied():
            self._handle.check()
            if not self._health.asking:
                self._busy_at = time.monotonic()
            return None
        return self._locked(self._take)

    def _is_away(self) -> bool:
        return self._locked(self._function("away")) != 0

    async def _atry(self) -> Item | None:
        if self._rejoins and not self._is_occupied() and self._is_away():
            # The library would otherwise wait for the group's coordinator in this thread.
            result = await _waiting.acall(lambda: self._locked_for_long(self._function("rejoin")))
            if result == -errno.EAGAIN:
                return None
        return self._try()

    def _until_idle(self, begin: float) -> float:
        """How long a loop that has had no record since begin waits now; 0 if it is idle."""
        if self._idle is None:
            return math.inf
        now, health = time.monotonic(), self._health
        end = max(begin + self._idle, self._busy_at + max(self._idle, _waiting.PAUSE))
        if now < end:
            return end - now
        health.update()
        state, asked = health.report.state, health.report.asked
        if asked >= end:
            if self._is_idle(state):
                return 0
            if health.stuck is not None and now - end >= PATIENCE:
                raise _errors.Stuck(errno.EAGAIN, f"cannot {self._action}: {health.stuck}")
            if state < 0:
                raise failure(state, self._action, READ_CAUSES)
        if asked < end or now - asked >= _ASK_AGAIN:
            health.ask(self._state)
        return _ASK_AGAIN

    def _waits(self, left: Callable[[], float]) -> Iterator[tuple[list[int], float]]:
        """The descriptors and the seconds of each wait, while left() has time for one."""
        with self._bell.handle as bell:
            while True:
                self._bell.clear()
                if self._stopped or (seconds := left()) <= 0:
                    return
                if self._is_occupied():
                    yield [bell], min(seconds, _waiting.PAUSE)
                else:
                    yield [bell, self._fd], min(seconds, _LOOK_UP)

    def _wait(self, left: Callable[[], float]) -> Item | None:
        for fds, seconds in self._waits(left):
            _waiting.readable(fds, seconds)
            if item := self._try():
                return item
        return None

    async def _await(self, left: Callable[[], float]) -> Item | None:
        for fds, seconds in self._waits(left):
            try:
                await _waiting.areadable(fds, seconds)
            except OSError:
                # Another thread may have closed the descriptor.
                self._handle.check()
                raise
            if item := await self._atry():
                return item
        return None

    def _for(self, timeout: float | None) -> Callable[[], float]:
        end = _waiting.deadline(timeout)
        return lambda: end - time.monotonic()

    def _while_busy(self) -> Callable[[], float]:
        begin = time.monotonic()
        self._health.forget()
        return lambda: self._until_idle(begin)

    def poll(self, timeout: float | None = None) -> Item | None:
        """Return the next record, or None after timeout seconds without one. None waits for ever."""
        return self._try() or self._wait(self._for(timeout))

    async def apoll(self, timeout: float | None = None) -> Item | None:
        """poll() for asyncio. A call that is cancelled has taken no record."""
        await _waiting.turn()
        return await self._atry() or await self._await(self._for(timeout))

    def __iter__(self) -> Self:
        self._handle.check()
        self._looping = True
        return self

    def __next__(self) -> Item:
        try:
            if item := self._try() or self._wait(self._while_busy()):
                return item
            if self._stopped:
                _waiting.until(_waiting.Call(self._wind_up).begin, _waiting.GRACE)
        except Closed:
            if not self._looping:
                raise
        raise StopIteration

    def __aiter__(self) -> Self:
        return self.__iter__()

    async def __anext__(self) -> Item:
        await _waiting.turn()
        try:
            if item := await self._atry() or await self._await(self._while_busy()):
                return item
            if self._stopped:
                await _waiting.auntil(_waiting.Call(self._wind_up).begin, _waiting.GRACE)
        except Closed:
            if not self._looping:
                raise
        raise StopAsyncIteration
