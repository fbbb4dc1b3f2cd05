# SPDX-License-Identifier: LGPL-2.1-or-later
"""Producers and their transactions."""
from __future__ import annotations

import collections
import contextlib
import ctypes
import errno
import os
import sys
import threading
from collections.abc import Iterable, Mapping
from typing import Literal, Union

from . import _errors, _library, _waiting
from ._client import Causes, Client, Closed, failure
from ._library import library, milliseconds, number, string

Data = Union[bytes, bytearray, memoryview, str, None]
Headers = Union[Mapping[str, Data], Iterable[tuple[str, Data]]]

# A record takes at most so many bytes of a batch beside its key, value and headers.
_RECORD_OVERHEAD = 36
_CAUSES: Causes = {
    errno.EMSGSIZE: (_errors.RecordTooLarge, "a record is larger than the topic's max.message.bytes allows"),
    errno.ERANGE: (_errors.Error, "the topic has no such partition"),
    errno.ENOKEY: (_errors.Error, "a compacted topic refuses a record without a key"),
}


def _bytes(name: str, data: Data) -> bytes | None:
    if data is None or isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytearray, memoryview)):
        return bytes(data)
    raise TypeError(f"{name} must be bytes, str or None, not {type(data).__name__}")


def _span(data: bytes | None) -> tuple[int | None, int]:
    """The address and the length of bytes, which the caller keeps alive."""
    return (None, 0) if data is None else (ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p).value, len(data))


def _encode_header(name: str, data: Data) -> bytes:
    if not isinstance(name, str):
        raise TypeError(f"the name of a header must be str, not {type(name).__name__}")
    key, value = name.encode(errors="surrogateescape"), _bytes(f"the header {name!r}", data)
    header = _library.Header(*_span(key), *_span(value))
    size = library().kbroker_header_encode(None, 0, header)
    if size < 0:
        raise _errors.RecordTooLarge(errno.EMSGSIZE, "a header is larger than any topic allows")
    encoded = ctypes.create_string_buffer(size)
    library().kbroker_header_encode(encoded, size, header)
    return encoded.raw


class Producer(Client):
    """Writes records to a topic, in batches and in the background. Threads and tasks can share it.

    acks: with "all", a record is stored once it is committed; with 1 or 0, once it is appended.
    compression: the codec of the batches.
    partitioner: how a record finds its partition; "murmur2" hashes the key as the command and Kafka's Java client do.
    linger: how long a record may wait for its batch to fill.
    batch_bytes: the size of a full batch. A larger record gets a batch of its own.
    buffer_bytes: send() flushes after so many bytes, which limits the memory.
    devices: the broker's directory, if it is not $KBROKER_DEVICES or /dev/kbroker.
    """

    def __init__(self, topic: str, *, acks: Literal["all", 1, 0] = "all",
                 compression: Literal["none", "gzip", "snappy", "lz4", "zstd"] = "none",
                 partitioner: Literal["murmur2", "crc32", "sticky", "round-robin"] = "murmur2", linger: float = 0.005,
                 batch_bytes: int = 256 << 10, buffer_bytes: int = 32 << 20,
                 devices: str | os.PathLike[str] | None = None) -> None:
        super().__init__(topic, devices)
        if acks not in ("all", 1, 0):
            raise ValueError(f"acks must be 'all', 1 or 0, not {acks!r}")
        # The library's own wait for room cannot be interrupted, so its buffer has no limit.
        config = _library.ProducerConfig(
            size=ctypes.sizeof(_library.ProducerConfig), mount=self._mount, acks=-1 if acks == "all" else acks,
            codec=self._lib.kbroker_codec_find(string("compression", compression)), level=_library.LEVEL_DEFAULT,
            partitioner=self._lib.kbroker_partitioner_find(string("partitioner", partitioner)),
            linger_ms=milliseconds("linger", linger or None), batch_bytes=number("batch_bytes", batch_bytes, 62, 100 << 20),
            buffer_bytes=sys.maxsize)
        if config.codec < 0:
            raise ValueError(f"compression must be 'none', 'gzip', 'snappy', 'lz4' or 'zstd', not {compression!r}")
        if config.partitioner < 0:
            raise ValueError(f"partitioner must be 'murmur2', 'crc32', 'sticky' or 'round-robin', not {partitioner!r}")
        self._buffer_bytes = number("buffer_bytes", buffer_bytes, 1, sys.maxsize)
        self._sent_bytes = self._flushed_bytes = 0
        # The library reports a failed record once. The result waits here, in case the flush was interrupted.
        self._failed: collections.deque[int] = collections.deque(maxlen=1)
        self._transaction: Transaction | None = None
        self._action = action = f"produce to {topic!r}"

        def free(pointer: ctypes.c_void_p) -> None:
            result = library().kbroker_producer_close(pointer)
            if result < 0:
                raise failure(result, action, _CAUSES)

        self._open(self._lib.kbroker_producer_open, (config,), free, action,
                   {errno.EROFS: (_errors.Error, "the topic is read-only")})

    def send(self, value: Data, *, key: Data = None, headers: Headers = (), partition: int | None = None,
             timestamp: int | None = None) -> None:
        """Add a record to its batch. Text is encoded as UTF-8, and timestamp is in ms since 1970.

        An exception means that this record was not sent. Its cause can be the failure of an earlier record.
        """
        if self._sent_bytes - self._flushed_bytes >= self._buffer_bytes:
            self.flush()
        self._send(value, key, headers, partition, timestamp)

    async def asend(self, value: Data, *, key: Data = None, headers: Headers = (), partition: int | None = None,
                    timestamp: int | None = None) -> None:
        """send() for asyncio"""
        if self._sent_bytes - self._flushed_bytes >= self._buffer_bytes:
            await self.aflush()
        self._send(value, key, headers, partition, timestamp)

    def flush(self) -> None:
        """Wait until all records that were sent are stored, and raise an exception if one has failed."""
        _waiting.call(self._drain)
        self._raise_failed()

    async def aflush(self) -> None:
        """flush() for asyncio"""
        await _waiting.acall(self._drain)
        self._raise_failed()

    def _send(self, value: Data, key: Data, headers: Headers, partition: int | None, timestamp: int | None) -> None:
        value, key = _bytes("value", value), _bytes("key", key)
        parts = [_encode_header(name, data) for name, data in (headers.items() if isinstance(headers, Mapping) else headers)]
        encoded = b"".join(parts) or None
        message = _library.Message(
            *_span(key), *_span(value), *_span(encoded), len(parts),
            _library.PARTITION_ANY if partition is None else number("partition", partition, 0, 2**31 - 1), -1,
            _library.TIME_NOW if timestamp is None else number("timestamp", timestamp, -1, 2**63 - 1), -1)
        transaction = self._transaction
        if transaction and not transaction._active:
            raise RuntimeError(f"cannot {self._action} while a transaction of this producer begins or ends")
        self._raise_failed()
        with self._handle as pointer:
            result = self._lib.kbroker_producer_send(pointer, message, None)
        if result < 0:
            raise failure(result, self._action, _CAUSES)
        self._sent_bytes += _RECORD_OVERHEAD + message.key_len + message.value_len + message.headers_len

    def _drain(self) -> None:
        sent = self._sent_bytes
        with self._handle as pointer:
            result = self._lib.kbroker_producer_flush(pointer, -1)
        self._flushed_bytes = max(self._flushed_bytes, sent)
        if result < 0:
            self._failed.append(result)

    def _raise_failed(self) -> None:
        try:
            result = self._failed.pop()
        except IndexError:
            return
        raise failure(result, self._action, _CAUSES)

    def _close(self) -> None:
        if self._handle.inherited:
            return
        # Freeing flushes too, but is left to any other thread that is inside a call.
        with contextlib.suppress(Closed):
            self._drain()
        self._handle.close()
        self._raise_failed()


class Transaction:
    """A "with" block in which the records of these producers are stored all or not at all.

    The end of the block commits, and an exception in the block aborts. If the commit raises
    Unavailable or TopicGone, it may still take effect. The broker aborts the transaction if it is
    still open timeout seconds after its first write; the default is one minute.
    """

    def __init__(self, producer: Producer, *others: Producer, timeout: float | None = None) -> None:
        self._producers = list(dict.fromkeys((producer, *others)))
        self._timeout_ms = milliseconds("timeout", timeout)
        # After an interruption, the abort must wait for the begin.
        self._lock = threading.Lock()
        self._wanted = self._active = False
        self._fd = -1

    def __enter__(self) -> None:
        self._claim()
        try:
            while not self._active:
                self._raise_failed()
                _waiting.call(self._begin)
        except BaseException as error:
            _waiting.call(self._abort, error)
            raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        _waiting.call(self._commit if error is None else self._abort, error)

    async def __aenter__(self) -> None:
        self._claim()
        try:
            while not self._active:
                self._raise_failed()
                await _waiting.acall(self._begin)
        except BaseException as error:
            await _waiting.acall(self._abort, error)
            raise

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await _waiting.acall(self._commit if error is None else self._abort, error)

    def _claim(self) -> None:
        for producer in self._producers:
            if producer._transaction:
                raise RuntimeError(f"the producer of {producer.topic!r} is in a transaction already")
        for producer in self._producers:
            producer._transaction = self
        self._wanted = True

    def _drain(self) -> None:
        for producer in self._producers:
            with contextlib.suppress(Closed):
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
            if any(producer._failed for producer in self._producers):
                return
            for producer in self._producers:
                with producer._handle as pointer:
                    if self._fd < 0:
                        result = self._fd = library().kbroker_producer_begin(pointer, self._timeout_ms)
                    else:
                        result = library().kbroker_producer_join(pointer, self._fd)
                if result < 0:
                    raise failure(result, f"begin a transaction on {producer.topic!r}", {
                        errno.EINVAL: (_errors.Error, "the timeout exceeds the broker's transaction.max.timeout.ms"),
                        errno.EXDEV: (_errors.Error, "the producers belong to different brokers")})
            self._active = True

    def _commit(self) -> None:
        try:
            self._active = False
            self._drain()
            self._raise_failed()
            result = -errno.EINTR
            while result == -errno.EINTR:
                result = library().kbroker_producer_commit(None, self._fd)
            if result < 0:
                raise failure(result, "commit the transaction", {})
        finally:
            self._abort()

    def _abort(self) -> None:
        """End the transaction, which aborts it unless it was committed, and take the producers out of it."""
        with self._lock:
            self._wanted = self._active = False
            fd, self._fd = self._fd, -1
            if fd >= 0:
                os.close(fd)
            for producer in self._producers:
                if fd >= 0:
                    # Records that still wait belong to the transaction. They fail now, and leaving fails once for them.
                    with contextlib.suppress(Closed), producer._handle as pointer:
                        while library().kbroker_producer_join(pointer, -1) < 0:
                            pass
                    producer._failed.clear()
                producer._transaction = None
