# SPDX-License-Identifier: LGPL-2.1-or-later
"""The records of a producer that are on their way, or whose failure nobody has seen yet."""
import collections
import contextlib
import ctypes
import errno
import math
import threading
import time
from collections.abc import Callable, Iterator

from . import _errors, _exit, _library, _waiting
from ._client import Causes, failure
from ._handle import Closed, Handle
from ._library import (PARTITION_ANY, RECEIPT_PENDING, RECEIPT_STORED, RECEIPT_UNSENT, TIME_NOW,
                       library)
from ._receipt import CAUSES, Content, Outcome, Receipt, Target, failure_of, records_are

# Receipts of stored records are dropped after at least so many more were sent.
_SWEEP = 128
# A wait in the main thread lets signal handlers run after so many seconds.
_SLICE = 0.2
# A flush that the program has not asked for is announced after this many seconds.
_QUIET = 10
_REFUSALS: Causes = {
    **CAUSES,
    errno.ETIME: (_errors.Error, "the topic's retention would remove the job before it is due"),
}


def _message(content: Content) -> _library.Outgoing:
    value, key, headers, partition, timestamp, _ = content
    encoded = b"".join(headers)
    return _library.Outgoing(key, len(key or b""), value, len(value or b""), encoded or None,
                             len(encoded), len(headers), partition, -1, timestamp, -1)


class Outbox:
    """It keeps each receipt alive while the library may write to it, so it outlives its producer.

    Whoever removes a failed receipt reports it. That takes no lock, so signal handlers can send.
    """

    handle: Handle[ctypes.c_void_p]

    def __init__(self, target: Target) -> None:
        self._target = target
        self._submit = library().kbroker_producer_submit
        self._submit_pair = library().kbroker_producer_submit_pair
        self._receipts: dict[Receipt, bool] = {}
        self._sweep_at = 0
        # The library counts failed records. While the two differ, there may be one to report.
        self.failures = ctypes.c_uint32()
        self.failures_seen = 0
        self._awaited: dict[object, Receipt] = {}
        self._sleepers: collections.deque[_waiting.Wake] = collections.deque()
        self._waking = threading.Lock()
        self.closing = False

    def add(self, content: Content, outcome: Outcome | None) -> Receipt:
        value, key, headers, partition, timestamp, due = content
        slot = _library.Receipt()
        receipt = Receipt(self._target, content, slot, outcome, self)
        try:
            self._receipts[receipt] = True
            with self.handle as pointer:
                if headers or partition != PARTITION_ANY or timestamp != TIME_NOW or due >= 0:
                    result = self._submit(pointer, _message(content), due, slot)
                else:
                    result = self._submit_pair(pointer, key, len(key or b""), value,
                                               len(value or b""), slot)
            if result < 0:
                raise failure(result, self._target.action, _REFUSALS, "the record is not stored")
        except BaseException:
            if slot.state == RECEIPT_UNSENT:
                self.drop(receipt)
            raise
        if len(self._receipts) > self._sweep_at:
            self._sweep()
        return receipt

    def drop(self, receipt: Receipt) -> bool:
        return self._receipts.pop(receipt, False)

    def _sweep(self) -> None:
        for receipt in self._receipts.copy():
            if receipt._slot.state == RECEIPT_STORED:
                self._receipts.pop(receipt, False)
        self._sweep_at = 2 * len(self._receipts) + _SWEEP

    def _pending(self) -> list[Receipt]:
        return [each for each in self._receipts.copy() if each._slot.state == RECEIPT_PENDING]

    def drain(self, seconds: float | None = None) -> bool:
        """Wait until all records have a result, and say if they do. Signals do not end the wait."""
        try:
            with self.handle as pointer:
                done = not library().kbroker_producer_flush(
                    pointer, -1 if seconds is None else round(seconds * 1000))
        except Closed:
            # The thread that frees the producer flushes it.
            end = _waiting.deadline(seconds)
            while self._pending() and time.monotonic() < end:
                time.sleep(_waiting.PAUSE)
            done = not self._pending()
        if done:
            self._sweep()
        return done

    def failed(self) -> list[Receipt]:
        """The failed records for which nobody waits, in the order in which they were sent."""
        awaited = set(self._awaited.copy().values())
        return [each for each in self._receipts.copy()
                if each._slot.state > RECEIPT_STORED and each not in awaited and each.done]

    def _tell(self, function: Callable[[ctypes.c_void_p], None]) -> None:
        if not self.handle.inherited:
            with contextlib.suppress(Closed), self.handle as pointer:
                function(pointer)

    def resume(self) -> None:
        self._tell(library().kbroker_producer_resume)

    def stop_waiting(self) -> None:
        self._tell(library().kbroker_producer_stop_waiting)

    def take_failure(self) -> _errors.Error | None:
        """The exception for failed(), once. A gapless producer then writes again."""
        if self.failures.value == self.failures_seen or self.handle.inherited:
            return None
        self.failures_seen = self.failures.value
        failed = [receipt for receipt in self.failed() if self.drop(receipt)]
        self.resume()
        return failure_of(failed) if failed else None

    @contextlib.contextmanager
    def awaiting(self, receipt: Receipt) -> Iterator[Callable[[_waiting.Wake], None]]:
        """Keep a record's failure for the caller. The function wakes it when there is a result."""
        token = object()
        try:
            self._awaited[token] = receipt
            yield self._wake_after_drain
        finally:
            self._awaited.pop(token, None)
            if receipt._slot.state > RECEIPT_STORED and receipt in self._receipts:
                self.failures_seen = -1

    def _wake_after_drain(self, wake: _waiting.Wake) -> None:
        self._sleepers.append(wake)
        if not self._waking.locked():
            _waiting.start(self._wake_sleepers)

    def _wake_sleepers(self) -> None:
        # One thread and one flush serve all who wait.
        while self._sleepers and self._waking.acquire(blocking=False):
            try:
                sleepers = [self._sleepers.popleft() for _ in range(len(self._sleepers))]
                self.drain()
                for wake in sleepers:
                    wake()
            finally:
                self._waking.release()

    def _left_of(self, pending: list[Receipt]) -> list[Receipt]:
        self.drain(_SLICE)
        return [each for each in pending if each._slot.state == RECEIPT_PENDING]

    def settle(self, end: float) -> bool:
        """Wait for the records until this monotonic time, and report those that are not stored.

        The result says whether all of them have a result.
        """
        if self.closing:
            # The program has given up its own wait.
            end = min(end, _waiting.deadline(_waiting.GRACE))
        pending, quiet = self._pending(), _waiting.deadline(_QUIET)
        try:
            while pending and time.monotonic() < end:
                if time.monotonic() >= quiet:
                    quiet = math.inf
                    _exit.remark(f"waiting for the broker until {records_are(len(pending))} "
                                 f"stored in {self._target.topic!r}")
                pending = self._left_of(pending)
        finally:
            if pending:
                self.stop_waiting()
                pending = self._left_of(pending)
            failed = [each for each in self._receipts.copy()
                      if each._slot.state > RECEIPT_STORED and each.done and self.drop(each)]
            if failed:
                _exit.report(str(failure_of(failed).strerror))
            if pending:
                _exit.report(f"cannot {self._target.action} before the process ends: "
                             f"{records_are(len(pending))} perhaps stored")
                # The library may write to the receipts while the interpreter frees its objects.
                ctypes.pythonapi.Py_IncRef(ctypes.py_object(self))
        return not pending

    def finish(self, end: float = math.inf) -> None:
        """Close a producer that the program has dropped, or has left open at its exit."""
        if self.handle.inherited or (self.closing and not _exit.passed and self._pending()):
            return
        if self.settle(end):
            self.handle.close()
            self.settle(end)
            _exit.forget(self)
