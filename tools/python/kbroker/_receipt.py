# SPDX-License-Identifier: LGPL-2.1-or-later
"""The receipt of a record."""
import dataclasses
import errno
from collections.abc import Generator
from typing import Any, NamedTuple

from . import _errors, _library, _waiting
from ._cancel import acancel, cancel
from ._client import Causes, failure
from ._library import library
lazy from ._outbox import Outbox

# A record has a value, a key, encoded headers, a partition, a timestamp and a time when it is due.
Content = tuple[bytes | None, bytes | None, tuple[bytes, ...], int, int, int]

CAUSES: Causes = {
    errno.EMSGSIZE: (_errors.RecordTooLarge,
                     "a record is larger than the topic's max.message.bytes allows"),
    errno.ERANGE: (_errors.Error, "the topic has no such partition"),
    errno.ENOKEY: (_errors.Error, "a compacted topic refuses a record without a key"),
}


class Target(NamedTuple):
    topic: str
    devices: str

    @property
    def action(self) -> str:
        return f"produce to {self.topic!r}"


@dataclasses.dataclass
class Outcome:
    """The receipts of a transaction share this. result is negative if it has failed."""
    result: int = 0
    perhaps_stored: bool = False


class Receipt:
    """What becomes of one record. wait() and "await" return the receipt once the record is stored.

    In a transaction they do not wait for the commit, and an abort gives the receipt an error.
    """

    __slots__ = ("_target", "_content", "_slot", "_outcome", "_outbox", "_again")

    def __init__(self, target: Target, content: Content, slot: _library.Receipt,
                 outcome: Outcome | None, outbox: Outbox | None) -> None:
        self._target = target
        self._content = content
        self._slot = slot
        self._outcome = outcome
        self._outbox = outbox
        self._again: Receipt | None = None

    @property
    def value(self) -> bytes | None:
        """The record's value."""
        return self._content[0]

    @property
    def key(self) -> bytes | None:
        """The record's key."""
        return self._content[1]

    @property
    def done(self) -> bool:
        """Whether the record is stored or has failed."""
        return bool(library().kbroker_receipt_poll(self._slot) > _library.RECEIPT_PENDING)

    @property
    def partition(self) -> int | None:
        """The record's partition, or None until it is done."""
        return self._slot.partition if self.done else None

    @property
    def offset(self) -> int | None:
        """The record's offset, or None unless it is stored. Only acks="all" guarantees one."""
        known = self.done and not self._result and self._slot.offset >= 0
        return self._slot.offset if known else None

    @property
    def error(self) -> _errors.Error | None:
        """Why the record has failed, or None."""
        return failure_of([self]) if self.done and self._result else None

    @property
    def perhaps_stored(self) -> bool:
        """Whether the record has failed in such a way that sending it again can store it twice."""
        if self._outcome:
            return self._outcome.perhaps_stored
        return bool(self._slot.state == _library.RECEIPT_PERHAPS_STORED)

    @property
    def _result(self) -> int:
        return int(self._slot.error) or (self._outcome.result if self._outcome else 0)

    def wait(self, timeout: float | None = None) -> Receipt:
        """Send the record now, wait until it is stored, and raise an exception if it has failed.

        The producer does not raise that failure again. After timeout seconds the call raises
        Unavailable, while the record stays on its way.
        """
        if self.done:
            return self._conclude()
        with self._sender().awaiting(self) as start:
            # Most waits are too short to need a thread.
            if timeout is not None or not self._sender().drain(_waiting.PAUSE):
                _waiting.until(start, timeout)
            return self._conclude()

    def __await__(self) -> Generator[Any, None, Receipt]:
        if self.done:
            return self._conclude()
        with self._sender().awaiting(self) as start:
            yield from _waiting.auntil(start).__await__()
            return self._conclude()

    def cancel(self, group: str) -> bool:
        """Wait for the record, and cancel it as a job of this queue, as kbroker.cancel() does."""
        self.wait()
        topic, devices = self._target
        return cancel(topic, group, *self._place(), devices=devices)

    async def acancel(self, group: str) -> bool:
        """cancel() for asyncio"""
        await self
        topic, devices = self._target
        return await acancel(topic, group, *self._place(), devices=devices)

    def _place(self) -> tuple[int, int]:
        if self._slot.offset < 0:
            raise ValueError("the job's offset is unknown; send it with acks='all'")
        return self._slot.partition, self._slot.offset

    def _sender(self) -> Outbox:
        if not self._outbox or self._outbox.handle.inherited:
            raise RuntimeError("only the process that has sent a record can wait for it")
        return self._outbox

    def _conclude(self) -> Receipt:
        if not self.done:
            late = _errors.Unavailable(errno.ETIMEDOUT, f"cannot {self._target.action} in time: "
                                       "the record is still on its way, and perhaps stored")
            late.perhaps_stored = True
            raise late
        if self._outbox and self._outbox.drop(self) and self._slot.error:
            self._outbox.resume()
        if error := self.error:
            raise error
        return self

    def __reduce__(self) -> tuple[object, ...]:
        # Pools pickle results and exceptions.
        return Receipt, (self._target, self._content, self._slot, self._outcome, None)

    def __repr__(self) -> str:
        if not self.done:
            state = "on its way"
        elif self._result:
            state = "perhaps stored" if self.perhaps_stored else "not stored"
        else:
            state = f"partition {self.partition}, offset {self.offset}"
        return f"<kbroker.Receipt of {self._target.topic!r}: {state}>"


def records_are(count: int) -> str:
    return "1 record is" if count == 1 else f"{count} records are"


def failure_of(failed: list[Receipt]) -> _errors.Error:
    """The exception for records that have failed. It has the cause of the first one."""
    perhaps = sum(receipt.perhaps_stored for receipt in failed)
    counts = (len(failed) - perhaps, "not"), (perhaps, "perhaps")
    note = ", and ".join(f"{records_are(count)} {word} stored" for count, word in counts if count)
    if failed[0]._outcome:
        note = f"the transaction's records are {'perhaps' if perhaps else 'not'} stored"
    error = failure(failed[0]._result, failed[0]._target.action, CAUSES, note)
    error.failed, error.perhaps_stored = failed, perhaps > 0
    return error
