# SPDX-License-Identifier: LGPL-2.1-or-later
"""Producers."""
import ctypes
import datetime
import errno
import os
import sys
import threading
import time
import weakref
from typing import Literal

from . import _errors, _exit, _library, _waiting
from ._client import Client
from ._encoding import Data, Delay, Headers, encode
from ._interrupts import is_interrupt
from ._library import milliseconds, number, string
from ._outbox import Outbox
from ._receipt import Content, Receipt, Target
lazy from ._transaction import Transaction

# A record takes at most so many bytes of a batch beside its key, value and headers.
_RECORD_OVERHEAD = 36


class Producer(Client):
    """Writes records to a topic, in batches and in the background. Threads and tasks can share it.

    acks: with "all", a record is stored once it is committed; with 1 or 0, once it is appended.
        In a cluster, 1 is the same as "all" unless the topic has flush.policy=async.
    compression: the codec of the batches.
    partitioner: how a record finds its partition; "murmur2" hashes the key as the command and Kafka's Java client do.
    linger: how long a record may wait for its batch to fill.
    batch_bytes: the size of a full batch. A larger record gets a batch of its own.
    buffer_bytes: send() flushes after so many bytes, which limits the memory.
    gapless: after a failed record its partition stores none, until the failure was raised.
    wait: wait for a broker that is stopped or upgraded, however long that takes.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    _KIND = "producer"

    def __init__(self, topic: str, *, acks: Literal["all", 1, 0] = "all",
                 compression: Literal["none", "gzip", "snappy", "lz4", "zstd"] = "none",
                 partitioner: Literal["murmur2", "crc32", "sticky", "round-robin"] = "murmur2", linger: float = 0.005,
                 batch_bytes: int = 256 << 10, buffer_bytes: int = 32 << 20,
                 gapless: bool = False, wait: bool = False,
                 devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, devices)
        if acks not in ("all", 1, 0):
            raise ValueError(f"acks must be 'all', 1 or 0, not {acks!r}")
        target = Target(topic, self._devices)
        self._outbox = outbox = Outbox(target)
        # The library's own wait for room cannot be interrupted, so its buffer has no limit.
        config = _library.ProducerConfig(
            size=ctypes.sizeof(_library.ProducerConfig), mount=self._mount, acks=-1 if acks == "all" else acks,
            codec=self._lib.kbroker_codec_find(string("compression", compression)), level=_library.LEVEL_DEFAULT,
            partitioner=self._lib.kbroker_partitioner_find(string("partitioner", partitioner)),
            linger_ms=milliseconds("linger", linger or None), batch_bytes=number("batch_bytes", batch_bytes, 62, 100 << 20),
            buffer_bytes=sys.maxsize,
            flags=_library.OPEN_FOLLOW | (_library.OPEN_WAIT if wait else 0),
            delivered=ctypes.cast(self._lib.kbroker_receipt_fill, ctypes.c_void_p),
            arg=ctypes.addressof(outbox.failures))
        if config.codec < 0:
            raise ValueError(f"compression must be 'none', 'gzip', 'snappy', 'lz4' or 'zstd', not {compression!r}")
        if config.partitioner < 0:
            raise ValueError(f"partitioner must be 'murmur2', 'crc32', 'sticky' or 'round-robin', not {partitioner!r}")
        self._buffer_bytes = number("buffer_bytes", buffer_bytes, 1, sys.maxsize)
        self._sent_bytes = self._flushed_bytes = 0
        self._gapless, self._waits = gapless, wait
        self._resending = threading.RLock()
        self._transaction: Transaction | None = None
        self._open((config,), target.action,
                   {errno.EROFS: (_errors.Error, "the topic is read-only")})
        outbox.handle = self._handle
        _exit.watch(outbox)
        weakref.finalize(self, outbox.finish).atexit = False
        if gapless:
            with self._handle as pointer:
                self._lib.kbroker_producer_set_gapless(pointer)

    def send(self, value: Data, *, key: Data = None, headers: Headers = (),
             partition: int | None = None, timestamp: int | None = None, delay: Delay = None,
             at: datetime.datetime | None = None) -> Receipt:
        """Add a record to its batch. Text is encoded as UTF-8, and timestamp is in ms since 1970.

        A queue delivers the record only after the delay, or at that time.

        An exception means that this record was not sent. If the cause is that earlier records have
        failed, the exception has their receipts in its attribute "failed".
        """
        content = encode(value, key, headers, partition, timestamp, delay, at)
        if self._must_flush():
            self.flush()
        return self._add(content)

    async def asend(self, value: Data, *, key: Data = None, headers: Headers = (),
                    partition: int | None = None, timestamp: int | None = None, delay: Delay = None,
                    at: datetime.datetime | None = None) -> Receipt:
        """send() for asyncio"""
        content = encode(value, key, headers, partition, timestamp, delay, at)
        if self._must_flush():
            await self.aflush()
        return self._add(content)

    def resend(self, receipt: Receipt) -> Receipt:
        """Send the record of a receipt again, with its headers and the time when it is due.

        This does not raise the failures of other records; the next send() or flush() does. Two
        threads can learn of one failure, so a second call only returns the receipt of the first,
        unless that has failed, too.
        """
        if receipt._outcome:
            raise ValueError("a record of a transaction cannot be sent again alone; "
                             "repeat the whole transaction")
        with self._resending:
            last = receipt
            while last._again:
                last = last._again
            if last is not receipt and last._outbox is self._outbox and not last.error:
                return last
            last._again = self._add(receipt._content)
            return last._again

    def stop_waiting(self) -> None:
        """Let records fail from now on, rather than wait for a broker that is away.

        Signal handlers and other threads can call this.
        """
        self._outbox.stop_waiting()

    def flush(self) -> None:
        """Wait until all records that were sent are stored, and raise an exception if one has failed."""
        self._handle.check()
        # Most flushes are too short to need a thread.
        if self._is_leaving() or not self._drain(_waiting.PAUSE):
            _waiting.call(self._flush)
        self._raise_failed()

    async def aflush(self) -> None:
        """flush() for asyncio"""
        self._handle.check()
        await _waiting.acall(self._flush)
        self._raise_failed()

    def _must_flush(self) -> bool:
        """Whether send() has to flush first. It raises the failures that need no flush."""
        outbox = self._outbox
        if self._transaction and self._is_leaving():
            return True
        if outbox.failures.value != outbox.failures_seen:
            if self._gapless:
                # The exception must name all records behind the gap.
                return True
            if outbox.failed():
                # The library may be halfway through the receipts of a batch.
                outbox.drain(_waiting.PAUSE)
            self._raise_failed()
        return self._sent_bytes - self._flushed_bytes >= self._buffer_bytes

    def _add(self, content: Content) -> Receipt:
        transaction = self._transaction
        if transaction and not transaction._active:
            raise RuntimeError(f"cannot produce to {self.topic!r} while a transaction of this "
                               "producer begins or ends")
        receipt = self._outbox.add(content, transaction._outcome if transaction else None)
        self._sent_bytes += (_RECORD_OVERHEAD + len(content[0] or b"") + len(content[1] or b"")
                             + (sum(map(len, content[2])) if content[2] else 0))
        return receipt.wait() if _exit.passed else receipt

    def _is_leaving(self) -> bool:
        """Whether a transaction is still ending after its block was interrupted."""
        transaction = self._transaction
        return bool(transaction and transaction._left and not self._handle.inherited)

    def _flush(self) -> None:
        while self._is_leaving():
            time.sleep(_waiting.PAUSE)
        self._drain()

    def _drain(self, seconds: float | None = None) -> bool:
        sent = self._sent_bytes
        if done := self._outbox.drain(seconds):
            self._flushed_bytes = max(self._flushed_bytes, sent)
        return done

    def _raise_failed(self) -> None:
        if error := self._outbox.take_failure():
            raise error

    def _heed(self, cause: BaseException | None) -> None:
        """A program that exits at a signal must not wait for its broker without a limit."""
        if self._waits and isinstance(cause, SystemExit) and is_interrupt(cause):
            self.stop_waiting()

    def _close(self, cause: BaseException | None) -> None:
        self._flush()
        self._handle.close()
        # Another thread may have sent meanwhile.
        self._drain()

    def _end(self, cause: BaseException | None) -> None:
        self._outbox.closing = True
        self._heed(cause)
        super()._end(cause)
        self._raise_failed()

    async def _aend(self, cause: BaseException | None) -> None:
        self._outbox.closing = True
        self._heed(cause)
        await super()._aend(cause)
        self._raise_failed()
