# SPDX-License-Identifier: LGPL-2.1-or-later
"""Converting the arguments of send() for the library."""
import ctypes
import datetime
import errno
import math
import time
from collections.abc import Iterable, Mapping

from . import _errors, _library
from ._library import PARTITION_ANY, TIME_NOW, library, number
from ._receipt import Content

Data = bytes | bytearray | memoryview | str | None
Headers = Mapping[str, Data] | Iterable[tuple[str, Data]]
Delay = float | datetime.timedelta | None

_DAY = 24 * 3600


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


def _due(delay: Delay, at: datetime.datetime | None) -> int:
    now = time.time()
    if at is not None:
        if delay is not None:
            raise ValueError("delay and at cannot be used together")
        if not isinstance(at, datetime.datetime):
            raise TypeError(f"at must be a datetime, not {type(at).__name__}")
        due = max(at.timestamp(), 0)
    else:
        if isinstance(delay, datetime.timedelta):
            delay = delay.total_seconds()
        if not isinstance(delay, (int, float)):
            raise TypeError(f"delay must be seconds or a timedelta, not {type(delay).__name__}")
        if not 0 <= delay <= 366 * _DAY:
            raise ValueError(f"delay must be from 0 seconds to 366 days, not {delay} seconds")
        due = now + delay
    if due > now + 366 * _DAY:
        raise ValueError(f"at must be at most 366 days ahead, not {at}")
    return math.ceil(due * 1000)


def encode(value: Data, key: Data, headers: Headers, partition: int | None, timestamp: int | None,
           delay: Delay, at: datetime.datetime | None) -> Content:
    encoded: tuple[bytes, ...] = ()
    if headers:
        pairs = headers.items() if isinstance(headers, Mapping) else headers
        encoded = tuple([_encode_header(name, data) for name, data in pairs])
    return (
        value if type(value) is bytes else _bytes("value", value),
        key if key is None else _bytes("key", key), encoded,
        PARTITION_ANY if partition is None else number("partition", partition, 0, 2**31 - 1),
        TIME_NOW if timestamp is None else number("timestamp", timestamp, -1, 2**63 - 1),
        -1 if delay is None and at is None else _due(delay, at))
