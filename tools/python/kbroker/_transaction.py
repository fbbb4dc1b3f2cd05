# SPDX-License-Identifier: LGPL-2.1-or-later
"""Transactions of producers and members."""
import contextlib
import errno
import threading
import time

from . import _errors, _waiting
from ._client import failure
from ._handle import Closed, Handle, descriptor
from ._library import library, milliseconds, repeat
from ._member import Member
from ._producer import Producer
from ._receipt import Outcome

_BEGIN_CAUSES = {
    errno.EINVAL: (_errors.Error, "the timeout exceeds the broker's transaction.max.timeout.ms"),
    errno.EXDEV: (_errors.Error, "the producers belong to different brokers"),
}


class Transaction:
    """A "with" block in which the records of these producers are stored all or not at all.

    The end of the block commits, and an exception in the block aborts. If the commit raises an
    error with perhaps_stored, it may still take effect. The broker aborts the transaction if it is
    still open timeout seconds after its first write; the default is one minute.

    The others can also be members of groups. A member's last record before the block, unless it
    was committed, and its records within the block count as consumed only if the transaction
    commits. Otherwise the member gets them again.
    """

    def __init__(self, producer: Producer, *others: Producer | Member,
                 timeout: float | None = None) -> None:
        if isinstance(producer, Member):
            raise TypeError("the first argument of a transaction must be a Producer")
        self._parties = list(dict.fromkeys((producer, *others)))
        self._producers = [party for party in self._parties if not isinstance(party, Member)]
        self._members = [party for party in self._parties if isinstance(party, Member)]
        self._timeout_ms = milliseconds("timeout", timeout)
        # After an interruption, the abort must wait for the begin.
        self._lock = threading.Lock()
        self._wanted = self._active = False
        # The program has left the block, though the commit or abort may still be running.
        self._left = False
        self._handle: Handle[int] | None = None
        self._outcome = Outcome()

    def __enter__(self) -> None:
        while not self._claim():
            time.sleep(_waiting.PAUSE)
        try:
            while not self._active:
                self._raise_failed()
                _waiting.call(self._begin)
        except BaseException as error:
            self.__exit__(None, error, None)
            raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            _waiting.clean_up(lambda: self._end(error), error)
        finally:
            self._left = True

    async def __aenter__(self) -> None:
        while not self._claim():
            await _waiting.turn(_waiting.PAUSE)
        try:
            while not self._active:
                self._raise_failed()
                await _waiting.acall(self._begin)
        except BaseException as error:
            await self.__aexit__(None, error, None)
            raise

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            await _waiting.aclean_up(lambda: self._end(error), error)
        finally:
            self._left = True

    def _end(self, error: BaseException | None) -> None:
        handle = self._producers[0]._handle
        if handle.inherited:
            # A child that leaves the block must not end its parent's transaction.
            if error is None:
                handle.check()
        elif error is None:
            self._commit()
        else:
            for producer in self._producers:
                producer._heed(error)
            self._abort()

    def _claim(self) -> bool:
        for party in self._parties:
            party._handle.check()
            if party._is_leaving():
                return False
            if party._transaction:
                raise RuntimeError(f"{party._name} is already in a transaction")
        self._wanted, self._left, self._outcome = True, False, Outcome()
        for party in self._parties:
            party._transaction = self
        return True

    def _drain(self) -> None:
        for producer in self._producers:
            producer._drain()

    def _raise_failed(self) -> None:
        for producer in self._producers:
            producer._raise_failed()

    def _begin(self) -> None:
        with self._lock:
            if not self._wanted:
                return
            self._drain()
            # The caller raises the failure of an earlier record. If it was interrupted, the producer's next call does.
            if any(producer._outbox.failed() for producer in self._producers):
                return
            for producer in self._producers:
                self._join(producer)
            assert self._handle
            with self._handle as fd:
                for member in self._members:
                    member._join(fd)
            self._active = True

    def _join(self, producer: Producer) -> None:
        with producer._handle as pointer:
            if self._handle:
                with self._handle as fd:
                    result = repeat(library().kbroker_producer_join, pointer, fd)
            else:
                result = repeat(library().kbroker_producer_begin, pointer, self._timeout_ms)
                if result >= 0:
                    self._handle = descriptor(result, "the transaction")
        if result < 0:
            raise failure(result, f"begin a transaction on {producer.topic!r}", _BEGIN_CAUSES)

    def _commit(self) -> None:
        result = -errno.ECANCELED
        try:
            self._active = False
            self._drain()
            self._raise_failed()
            assert self._handle
            with self._handle as fd:
                result = repeat(library().kbroker_producer_commit, None, fd)
            if result < 0:
                perhaps = bool(library().kbroker_perhaps_stored(result))
                error = failure(result, "commit the transaction", {},
                                f"its records are {'perhaps' if perhaps else 'not'} stored")
                error.perhaps_stored = self._outcome.perhaps_stored = perhaps
                raise error
        finally:
            self._abort(result)

    def _abort(self, result: int = -errno.ECANCELED) -> None:
        """Abort the transaction unless it was committed, and take its parties out of it."""
        with self._lock:
            self._wanted = self._active = False
            self._outcome.result = result
            handle, self._handle = self._handle, None
            if handle:
                with contextlib.closing(handle), handle as fd:
                    # Closing is not enough if another process has a copy of the descriptor.
                    repeat(library().kbroker_producer_abort, None, fd)
                    for producer in self._producers:
                        with contextlib.suppress(Closed), producer._handle as pointer:
                            repeat(library().kbroker_producer_abort, pointer, fd)
                        # Records that still waited have failed with the transaction.
                        producer._outbox.take_failure()
            for member in self._members:
                member._leave()
            for producer in self._producers:
                producer._transaction = None
