# SPDX-License-Identifier: LGPL-2.1-or-later
"""Consumers without a group."""
import ctypes
import datetime
import errno
import os
from collections.abc import Iterable
from typing import Literal

from . import _errors, _library, _waiting
from ._client import failure
from ._library import number
from ._reader import READ_CAUSES, Reader, Record

Start = Literal["begin", "end"] | int | datetime.datetime


class Consumer(Reader[Record]):
    """Reads a topic without a group, so the broker does not remember its position.

    start: "begin", "end", an offset, or the time of the first record.
    partitions: the partitions to read; by default all, also those that are added later.
    idle: a loop ends after so long without a record; by default it waits for ever.
    wait: wait for a broker that is stopped or upgraded, however long that takes.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _KIND = "consumer"

    def __init__(self, topic: str, *, start: Start = "begin", partitions: Iterable[int] | None = None,
                 idle: float | None = None, wait: bool = False,
                 devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, idle, wait, devices)
        self._action = f"consume from {topic!r}"
        flags = _library.OPEN_FOLLOW | (_library.OPEN_WAIT if wait else 0)
        config = _library.ConsumerConfig(ctypes.sizeof(_library.ConsumerConfig), self._mount,
                                         1 << 20, flags)
        self._open((config,), self._action, {})
        try:
            if partitions is None:
                self.seek(start)
            else:
                for partition in partitions:
                    self.seek(start, partition)
        except BaseException:
            self._close(None)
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
        result = self._locked_for_long(lambda pointer: int(assign(pointer, which, where)))
        if result < 0:
            raise failure(result, self._action, {errno.ERANGE: (_errors.Error, f"the topic has no partition {partition}")})

    async def aseek(self, start: Start, partition: int | None = None) -> None:
        """seek() for asyncio"""
        await _waiting.acall(lambda: self.seek(start, partition))

    def _take(self, pointer: ctypes.c_void_p) -> Record | None:
        message = self._message
        result = self._lib.kbroker_consumer_poll(pointer, message, 0)
        if result > 0:
            return self._record()
        if result in (0, -errno.EINTR):
            return None
        if message.partition < 0:
            raise failure(result, self._action, {errno.EINVAL: (_errors.Error, "no partition is left to read")})
        raise failure(result, f"{self._action}, partition {message.partition}, offset {message.offset}", READ_CAUSES)
