# SPDX-License-Identifier: LGPL-2.1-or-later
"""The common part of producers and readers: the library's object, its lifetime and its errors."""
from __future__ import annotations

import ctypes
import errno
import os
import threading
import weakref
from collections.abc import Callable, Mapping
from typing import Optional, TypeVar

from . import _errors, _waiting
from ._library import library, string

# The exception for an errno, and its text if that of the library does not fit
Causes = Mapping[int, tuple[type[_errors.Error], Optional[str]]]
Self = TypeVar("Self", bound="Client")

_GONE = (_errors.TopicGone, "the topic was deleted, or the broker has stopped")
_CAUSES: Causes = {
    errno.ENOENT: _GONE,
    errno.ENODEV: _GONE,
    errno.ENXIO: _GONE,
    errno.EACCES: (_errors.AccessDenied, "the topic's mode or the ACLs do not allow it to this user"),
    errno.EPERM: (_errors.AccessDenied, None),
    errno.ECANCELED: (_errors.TransactionAborted, "the transaction was aborted, as after a failed record or its timeout"),
    **dict.fromkeys((errno.EAGAIN, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.ENOLINK, errno.EREMOTE, errno.ETIMEDOUT),
                    (_errors.Unavailable, None)),
}


def failure(result: int, action: str, causes: Causes) -> _errors.Error:
    """The exception for a negative result of the library."""
    kind, text = causes.get(-result) or _CAUSES.get(-result) or (_errors.Error, None)
    return kind(-result, f"cannot {action}: {text or library().kbroker_strerror(result).decode(errors='replace')}")


def _missing(topic: str, devices: str) -> tuple[type[_errors.Error], str]:
    if os.path.ismount(os.path.realpath(devices)):
        return _errors.TopicNotFound, f"there is no such topic; 'kbroker topic create {topic}' creates it"
    return _errors.NoBroker, (f"no broker has its devices in {devices}; 'kbroker broker start --dir DIR' starts one. "
                              "A broker on another machine, also a virtual one, needs a Kafka client")


class Closed(ValueError):
    """A producer or a reader was used after its close()."""


class Handle:
    """An object of the library. It is freed once it is closed and no thread is inside a call."""

    def __init__(self, pointer: ctypes.c_void_p, free: Callable[[ctypes.c_void_p], None], name: str) -> None:
        self._pointer, self._free, self._name = pointer, free, name
        self._lock = threading.Lock()
        self._pid = os.getpid()
        self._users = 1
        self.closed = False

    @property
    def inherited(self) -> bool:
        return self._pid != os.getpid()

    def __enter__(self) -> ctypes.c_void_p:
        if self.inherited:
            raise RuntimeError(f"{self._name} was opened before fork(); open another one in this process")
        with self._lock:
            if self.closed:
                raise Closed(f"{self._name} is closed")
            self._users += 1
        return self._pointer

    def __exit__(self, *exception: object) -> None:
        with self._lock:
            self._users -= 1
            last = not self._users
        if last:
            self._free(self._pointer)

    def close(self) -> None:
        # A child has no copy of the library's thread, and must not give back its parent's jobs.
        if self.inherited:
            return
        with self._lock:
            before, self.closed = self.closed, True
        if not before:
            self.__exit__()


class Client:
    """A producer or a reader of one topic."""

    def __init__(self, topic: str, devices: str | os.PathLike[str] | None) -> None:
        self.topic = topic
        self._topic = string("topic", topic)
        self._devices = os.path.abspath(devices or os.environ.get("KBROKER_DEVICES") or "/dev/kbroker")
        self._mount = string("devices", self._devices)
        self._lib = library()

    def _open(self, function: Callable[..., int], arguments: tuple[object, ...], free: Callable[[ctypes.c_void_p], None],
              action: str, causes: Causes) -> None:
        pointer = ctypes.c_void_p()
        result = -errno.EINTR
        while result == -errno.EINTR:
            result = function(ctypes.byref(pointer), self._topic, *arguments)
        if result < 0:
            raise failure(result, action, {errno.ENOENT: _missing(self.topic, self._devices),
                                           errno.EINVAL: (_errors.Error, "a name is empty, too long or has a slash"), **causes})
        self._handle = Handle(pointer, free, f"the {type(self).__name__.lower()} of {self.topic!r}")
        weakref.finalize(self, self._handle.close)

    def _close(self) -> None:
        self._handle.close()

    def close(self) -> None:
        """Close it, as the end of a "with" block does. A second call does nothing."""
        _waiting.call(self._close)

    async def aclose(self) -> None:
        """close() for asyncio"""
        await _waiting.acall(self._close)

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        _waiting.call(self._close, error)

    async def __aenter__(self: Self) -> Self:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await _waiting.acall(self._close, error)
