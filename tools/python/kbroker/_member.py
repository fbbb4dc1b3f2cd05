# SPDX-License-Identifier: LGPL-2.1-or-later
"""Members of consumer groups."""
from __future__ import annotations

import ctypes
import errno
import os

from . import _errors, _library, _waiting
from ._client import Causes, failure, warn
from ._library import group_name, milliseconds
from ._reader import READ_CAUSES, Reader, Record


class Member(Reader[Record]):
    """Reads a topic as a member of a consumer group, which is created if it does not exist.

    A record counts as consumed when the next one is requested, or after commit(). The group gets any other again.

    max_poll: other members get the partitions if this one takes so long for a record; by default there is no limit.
    idle: a loop ends after so long without a record; by default it waits for ever.
    wait: wait for a broker that is stopped or upgraded, however long that takes.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _KIND = "member"
    _CAUSES: Causes = {**READ_CAUSES, errno.ESTALE: (
        _errors.PartitionsLost,
        "max_poll has passed or the broker was away, and the partitions have moved")}

    def __init__(self, topic: str, group: str, *, max_poll: float | None = None, idle: float | None = None,
                 wait: bool = False, devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, wait, devices)
        self.group = group
        self._max_poll = max_poll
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

    def _store(self) -> None:
        result = self._locked_for_long(self._lib.kbroker_member_commit)
        if result == -errno.ESTALE and (not self._max_poll or self._is_away()):
            warn(f"the broker was away before a commit of the group {self.group!r}, so its last "
                 "record comes again")
        elif result < 0:
            raise failure(result, f"commit for the group {self.group!r}", self._CAUSES)

    def _wind_up(self) -> None:
        # The loop has asked for the next record, so the last one is consumed.
        self._store()

    def _take(self, pointer: ctypes.c_void_p) -> Record | None:
        result = self._lib.kbroker_member_poll(pointer, self._message, 0)
        if result < 0 and result != -errno.EINTR:
            raise failure(result, self._action, self._CAUSES)
        return self._record() if result > 0 else None
