# SPDX-License-Identifier: LGPL-2.1-or-later
"""libkbroker: its structures, constants and functions, and the search for it."""
import ctypes
import errno
import functools
import os
from collections.abc import Callable, Iterator
from ctypes import (POINTER, c_char_p, c_int, c_int32, c_int64, c_size_t, c_ssize_t, c_uint32,
                    c_uint64, c_void_p)
from typing import Any
lazy import shutil

from ._errors import LibraryNotFound

SONAME = "libkbroker.so.0"

# The headers have these names with KBROKER_ in front.
PARTITION_ANY = -1
PARTITION_ALL = -1
OFFSET_BEGIN = -2
OFFSET_END = -1
TIME_NOW = -2**63
LEVEL_DEFAULT = -2**31
WORKER_JOBS_MAX = 1024
ACK_ACCEPT = 1
ACK_RELEASE = 2
ACK_REJECT = 3
ACK_RENEW = 4
ACK_RETURN = 5
ACK_LATER = 7
ACK_CANCEL = 8
ACK_SKIP = 9
ACK_REVOKE = 10
ACK_DELAY_MS_MAX = 7 * 24 * 3600 * 1000
OPEN_WAIT = 1
OPEN_FOLLOW = 2
OPEN_ORDERED = 4
STATE_IDLE = 0
STATE_BUSY = 1
STATE_STUCK = 3
RECEIPT_UNSENT = 0
RECEIPT_PENDING = 1
RECEIPT_STORED = 2
RECEIPT_PERHAPS_STORED = 4


class Message(ctypes.Structure):
    """struct kbroker_message"""
    _fields_ = [("key", c_void_p), ("key_len", c_size_t), ("value", c_void_p), ("value_len", c_size_t),
                ("headers", c_void_p), ("headers_len", c_size_t), ("headers_count", c_uint32), ("partition", c_int32),
                ("offset", c_int64), ("timestamp", c_int64), ("leader_epoch", c_int32)]


class Outgoing(ctypes.Structure):
    """struct kbroker_message"""
    # These pointers take bytes, which is several times faster than finding their address.
    _fields_ = [(field[0], c_char_p if field[1] is c_void_p else field[1])
                for field in Message._fields_]


class Receipt(ctypes.Structure):
    """struct kbroker_receipt"""
    _fields_ = [("offset", c_int64), ("partition", c_int32), ("error", c_int32), ("state", c_int32)]


class Header(ctypes.Structure):
    """struct kbroker_message_header"""
    _fields_ = [("key", c_void_p), ("key_len", c_size_t), ("value", c_void_p), ("value_len", c_size_t)]


class ProducerConfig(ctypes.Structure):
    """struct kbroker_producer_config"""
    _fields_ = [("size", c_size_t), ("mount", c_char_p), ("acks", c_int), ("codec", c_int), ("level", c_int),
                ("partitioner", c_int), ("linger_ms", c_int), ("batch_bytes", c_size_t), ("buffer_bytes", c_size_t),
                ("delivered", c_void_p), ("arg", c_void_p), ("flags", c_uint64)]


class ConsumerConfig(ctypes.Structure):
    """struct kbroker_consumer_config"""
    _fields_ = [("size", c_size_t), ("mount", c_char_p), ("read_bytes", c_size_t),
                ("flags", c_uint64)]


class MemberConfig(ctypes.Structure):
    """struct kbroker_member_config"""
    _fields_ = [("size", c_size_t), ("mount", c_char_p), ("max_poll_ms", c_uint32),
                ("flags", c_uint64)]


class WorkerConfig(ctypes.Structure):
    """struct kbroker_worker_config"""
    _fields_ = [("size", c_size_t), ("mount", c_char_p), ("jobs", c_uint32), ("lock_ms", c_uint32),
                ("flags", c_uint64)]


# Each function has the type of its result, followed by those of its arguments.
FUNCTIONS: dict[str, tuple[Any, ...]] = {
    "kbroker_strerror": (c_char_p, c_int),
    "kbroker_perhaps_stored": (c_int, c_int),
    "kbroker_codec_find": (c_int, c_char_p),
    "kbroker_partitioner_find": (c_int, c_char_p),
    "kbroker_header_next": (c_int, POINTER(Message), POINTER(c_size_t), POINTER(Header)),
    "kbroker_header_encode": (c_ssize_t, c_void_p, c_size_t, POINTER(Header)),
    "kbroker_producer_open": (c_int, POINTER(c_void_p), c_char_p, POINTER(ProducerConfig)),
    "kbroker_producer_set_gapless": (None, c_void_p),
    "kbroker_producer_stop_waiting": (None, c_void_p),
    "kbroker_producer_resume": (None, c_void_p),
    "kbroker_producer_submit": (c_int, c_void_p, POINTER(Outgoing), c_int64, POINTER(Receipt)),
    "kbroker_producer_submit_pair": (c_int, c_void_p, c_char_p, c_size_t, c_char_p, c_size_t,
                                     POINTER(Receipt)),
    "kbroker_producer_flush": (c_int, c_void_p, c_int),
    "kbroker_producer_close": (c_int, c_void_p),
    "kbroker_producer_begin": (c_int, c_void_p, c_uint32),
    "kbroker_producer_join": (c_int, c_void_p, c_int),
    "kbroker_producer_commit": (c_int, c_void_p, c_int),
    "kbroker_producer_abort": (c_int, c_void_p, c_int),
    "kbroker_producer_abandon": (None, c_void_p),
    "kbroker_receipt_poll": (c_int, POINTER(Receipt)),
    "kbroker_consumer_open": (c_int, POINTER(c_void_p), c_char_p, POINTER(ConsumerConfig)),
    "kbroker_consumer_assign": (c_int, c_void_p, c_int32, c_int64),
    "kbroker_consumer_assign_time": (c_int, c_void_p, c_int32, c_int64),
    "kbroker_consumer_poll": (c_int, c_void_p, POINTER(Message), c_int),
    "kbroker_consumer_fd": (c_int, c_void_p),
    "kbroker_consumer_away": (c_int, c_void_p),
    "kbroker_consumer_rejoin": (c_int, c_void_p),
    "kbroker_consumer_state": (c_int, c_void_p, c_char_p, c_size_t),
    "kbroker_consumer_abandon": (None, c_void_p),
    "kbroker_consumer_close": (None, c_void_p),
    "kbroker_member_open": (c_int, POINTER(c_void_p), c_char_p, c_char_p, POINTER(MemberConfig)),
    "kbroker_member_poll": (c_int, c_void_p, POINTER(Message), c_int),
    "kbroker_member_commit": (c_int, c_void_p),
    "kbroker_member_join": (c_int, c_void_p, c_int),
    "kbroker_member_rewind": (c_int, c_void_p, c_int32, c_int64),
    "kbroker_member_fd": (c_int, c_void_p),
    "kbroker_member_away": (c_int, c_void_p),
    "kbroker_member_rejoin": (c_int, c_void_p),
    "kbroker_member_state": (c_int, c_void_p, c_char_p, c_size_t),
    "kbroker_member_abandon": (None, c_void_p),
    "kbroker_member_close": (None, c_void_p),
    "kbroker_worker_open": (c_int, POINTER(c_void_p), c_char_p, c_char_p, POINTER(WorkerConfig)),
    "kbroker_worker_take": (c_int, c_void_p, POINTER(Message), c_int),
    "kbroker_worker_ack": (c_int, c_void_p, POINTER(Message), c_int, c_uint32),
    "kbroker_worker_answer": (c_int, c_void_p, POINTER(Message), c_int, c_uint32, c_char_p),
    "kbroker_worker_change": (c_int, c_void_p, c_int32, c_int64, c_int64, c_int),
    "kbroker_worker_commit": (c_int, c_void_p),
    "kbroker_worker_paused": (c_int, c_void_p),
    "kbroker_worker_ordered": (c_int, c_void_p),
    "kbroker_worker_return_ahead": (None, c_void_p),
    "kbroker_worker_fd": (c_int, c_void_p),
    "kbroker_worker_away": (c_int, c_void_p),
    "kbroker_worker_rejoin": (c_int, c_void_p),
    "kbroker_worker_state": (c_int, c_void_p, c_char_p, c_size_t),
    "kbroker_worker_abandon": (None, c_void_p),
    "kbroker_worker_close": (None, c_void_p),
    "kbroker_job_cancel": (c_int, c_char_p, c_char_p, c_char_p, c_int32, c_int64),
    "kbroker_sigterm_defer": (c_int, c_uint32),
    "kbroker_sigterm_wait": (None,),
    "kbroker_sigterm_kill_in": (None, c_uint32),
    "kbroker_sigterm_deliver": (None,),
}


def _candidates() -> Iterator[str]:
    named = os.environ.get("KBROKER_LIBRARY")
    if named:
        yield named
        return
    yield SONAME
    command = shutil.which("kbroker")
    # A relative entry of PATH must not load code from whatever the current directory is.
    if command and os.path.isabs(command):
        directory = os.path.dirname(os.path.realpath(command))
        yield os.path.join(directory, SONAME)
        yield os.path.join(os.path.dirname(directory), "lib", SONAME)


def _remedy() -> str:
    if shutil.which("kbroker-serve") and not os.path.exists("/sys/module/kbroker"):
        return ("With kbroker-serve, this package works only inside: start the broker with "
                "--host-files, and run your program with 'kbroker-serve exec'. On the host, use "
                "a Kafka client, 'kbroker-serve work' or 'kbroker-serve transform'")
    return ("Install the package libkbroker0, or run 'make tools' in a clone of kbroker and set "
            f"KBROKER_LIBRARY to its build/tools/{SONAME}")


@functools.cache
def library() -> ctypes.CDLL:
    """Load the first library that has all functions."""
    reasons = []
    for path in _candidates():
        try:
            loaded = ctypes.CDLL(path)
            for name, (result, *arguments) in FUNCTIONS.items():
                function = getattr(loaded, name)
                function.restype, function.argtypes = result, arguments
            return loaded
        except OSError as error:
            reasons.append(str(error))
        except AttributeError as error:
            reasons.append(f"{error}, so it is too old")
    raise LibraryNotFound(errno.ENOENT,
                          f"cannot load libkbroker ({'; '.join(reasons)}). {_remedy()}")


def repeat(function: Callable[..., int], *arguments: object) -> int:
    """Call a function again after each signal whose handler raises no exception."""
    while (result := function(*arguments)) == -errno.EINTR:
        pass
    return result


def number(name: str, value: int, low: int, high: int) -> int:
    """Check an integer for the library, since ctypes would silently drop its high bits."""
    if not isinstance(value, int):
        raise TypeError(f"{name} must be an integer, not {type(value).__name__}")
    if not low <= value <= high:
        raise ValueError(f"{name} must be from {low} to {high}, not {value}")
    return value


def milliseconds(name: str, seconds: float | None, most: int = 2**31 - 1) -> int:
    """Convert a duration. The library takes 0 for its default, so only None becomes 0."""
    if seconds is None:
        return 0
    if not 0 <= seconds <= most / 1000:
        raise ValueError(f"{name} must be from 0 to {most // 1000} seconds, not {seconds}")
    return max(round(seconds * 1000), 1)


def string(name: str, text: str) -> bytes:
    """Convert a name, which the library would cut at a null character."""
    encoded = os.fsencode(text)
    if b"\0" in encoded:
        raise ValueError(f"{name} must not contain a null character")
    return encoded


def group_name(name: str) -> bytes:
    encoded = string("group", name)
    if not 1 <= len(encoded) <= 249:
        raise ValueError(f"group must have 1 to 249 bytes, not {len(encoded)}")
    return encoded
