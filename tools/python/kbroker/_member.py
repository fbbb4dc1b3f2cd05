# SPDX-License-Identifier: LGPL-2.1-or-later
"""Members of consumer groups."""
import contextlib
import ctypes
import errno
import os

from . import _errors, _library, _waiting
from ._client import Causes, failure, warn
from ._handle import Closed
from ._library import group_name, milliseconds, number
from ._reader import READ_CAUSES, Reader, Record
lazy from ._transaction import Transaction

_JOIN_CAUSES: Causes = {
    errno.EXDEV: (_errors.Error, "the member and the producer belong to different brokers"),
}


class Member(Reader[Record]):
    """Reads a topic as a member of a consumer group, which is created if it does not exist.

    A record counts as consumed when the next one is requested, or after commit(). The group gets any other again.
    In a Transaction, records count as consumed only if that commits.

    max_poll: other members get the partitions if this one takes so long for a record; by default there is no limit.
    idle: a loop ends after so long without a record; by default it waits for ever.
    wait: wait for a broker that is stopped or upgraded, however long that takes.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _KIND = "member"
    _CAUSES: Causes = {**READ_CAUSES, errno.ESTALE: (
        _errors.PartitionsLost,
        "max_poll has passed or the broker was down, and the partitions have moved")}

    def __init__(self, topic: str, group: str, *, max_poll: float | None = None, idle: float | None = None,
                 wait: bool = False, devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, wait, devices)
        self.group = group
        self._max_poll = max_poll
        self._transaction: Transaction | None = None
        # The last record, while the next one would count it as consumed
        self._held: Record | None = None
        # The transaction for that record could not begin, so the program gets it once more.
        self._repeats = False
        self._action = f"consume from {topic!r} in the group {group!r}"
        config = _library.MemberConfig(
            ctypes.sizeof(_library.MemberConfig), self._mount,
            milliseconds("max_poll", max_poll or None), _library.OPEN_WAIT if wait else 0)
        self._open((group_name(group), config), self._action,
                   {errno.EBUSY: (_errors.Error, "the group is a queue, or has Kafka clients of the classic protocol")})

    def commit(self) -> None:
        """Count all records that were returned as consumed, and wait until that is on disk.

        If a restart, or a stop that the member waits for, prevents this, it logs a warning, and
        the last record comes again.
        """
        self._check_caller()
        _waiting.call(self._store)

    async def acommit(self) -> None:
        """commit() for asyncio"""
        await _waiting.acall(self._store)

    def rewind(self, partition: int, offset: int) -> None:
        """Take a partition's records out of the transaction, from offset on, and get them again."""
        place = number("partition", partition, 0, 2**31 - 1), number("offset", offset, 0, 2**63 - 1)
        result = self._locked(lambda pointer: self._function("rewind")(pointer, *place))
        if result < 0:
            raise failure(result, f"rewind the group {self.group!r}", {errno.EINVAL: (
                _errors.Error, f"the topic has no partition {partition}" if self._transaction
                else "the member is in no transaction")})

    def _join(self, fd: int) -> None:
        result = self._locked_for_long(lambda pointer: self._function("join")(pointer, fd))
        if result < 0:
            raise failure(result, f"{self._action} in a transaction", _JOIN_CAUSES)
        held, repeats, self._held, self._repeats = self._held, self._repeats, None, False
        if held and repeats:
            self.rewind(held.partition, held.offset)

    def _leave(self) -> None:
        """The transaction has ended, or could not begin."""
        with contextlib.suppress(Closed):
            # If this fails, so do the next polls.
            self._locked_for_long(lambda pointer: self._function("join")(pointer, -1))
        self._repeats = self._held is not None
        self._transaction = None

    def _is_leaving(self) -> bool:
        """Whether a transaction is still ending after its block was interrupted."""
        transaction = self._transaction
        return bool(transaction and transaction._left)

    def _is_occupied(self) -> bool:
        # A record that was taken while the commit begins would be consumed without its results.
        transaction = self._transaction
        return super()._is_occupied() or bool(
            transaction and (transaction._left or not transaction._active))

    def _store(self) -> None:
        if self._transaction:
            raise RuntimeError(f"{self._name} is in a transaction, which commits its records")
        result = self._locked_for_long(self._lib.kbroker_member_commit)
        if not result:
            self._held, self._repeats = None, False
        if result == -errno.ESTALE and (not self._max_poll or self._is_away()):
            warn(f"the broker was down before a commit of the group {self.group!r}, so its last "
                 "record will be delivered again")
        elif result < 0:
            raise failure(result, f"commit for the group {self.group!r}", self._CAUSES)

    def _wind_up(self) -> None:
        # The loop has asked for the next record, so the last one is consumed.
        if not self._transaction and not self._repeats:
            self._store()

    def _take(self, pointer: ctypes.c_void_p) -> Record | None:
        if self._repeats:
            self._repeats = False
            return self._held
        self._held = None
        result = self._lib.kbroker_member_poll(pointer, self._message, 0)
        if result < 0 and result != -errno.EINTR:
            raise failure(result, self._action, self._CAUSES)
        record = self._record() if result > 0 else None
        if not self._transaction:
            self._held = record
        return record
