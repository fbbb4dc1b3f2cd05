# SPDX-License-Identifier: LGPL-2.1-or-later
"""The common part of producers and readers: the library's object, its lifetime and its errors."""
import abc
import ctypes
import errno
import os
from collections.abc import Callable, Mapping
from typing import Any, Self

from . import _errors, _waiting
from ._handle import Handle
from ._library import library, repeat, string

# The exception for an errno, and its text if that of the library does not fit
Causes = Mapping[int, tuple[type[_errors.Error], str | None]]

_GONE = (_errors.TopicGone, "the topic was deleted, or the broker has stopped")
_CAUSES: Causes = {
    errno.ENOENT: _GONE,
    errno.ENODEV: _GONE,
    errno.ENXIO: _GONE,
    errno.EACCES: (_errors.AccessDenied, "the topic's mode or the ACLs deny this user access"),
    errno.EPERM: (_errors.AccessDenied, None),
    errno.ECANCELED: (_errors.TransactionAborted, "the transaction was aborted, as after a failed "
                      "record, its timeout, or a stop or restart of the broker"),
    **dict.fromkeys((errno.EAGAIN, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.ENOLINK, errno.EREMOTE, errno.ETIMEDOUT),
                    (_errors.Unavailable, None)),
}


def failure(result: int, action: str, causes: Causes, note: str = "") -> _errors.Error:
    """The exception for a negative result of the library."""
    kind, text = causes.get(-result) or _CAUSES.get(-result) or (_errors.Error, None)
    text = text or library().kbroker_strerror(result).decode(errors="replace")
    return kind(-result, f"cannot {action}: {text}" + (note and f"; {note}"))


def warn(text: str) -> None:
    # Most programs never need this module, which is slow to import.
    import logging

    logging.getLogger("kbroker").warning(text)


def directory(devices: str | os.PathLike[str] | None) -> str:
    return os.path.abspath(devices or os.environ.get("KBROKER_DEVICES") or "/dev/kbroker")


def missing(topic: str, devices: str) -> tuple[type[_errors.Error], str]:
    # A mount whose broker does not run has no files.
    if os.path.ismount(os.path.realpath(devices)) and os.statvfs(devices).f_files:
        return _errors.TopicNotFound, f"there is no such topic; 'kbroker topic create {topic}' creates it"
    return _errors.NoBroker, (f"no broker has its devices in {devices}; 'kbroker broker start --dir DIR' starts one. "
                              "A broker on another machine, also a virtual one, needs a Kafka client")


class Client(abc.ABC):
    """A producer or a reader of one topic."""

    # The library's functions for it are named kbroker_KIND_*.
    _KIND: str

    def __init__(self, topic: str, devices: str | os.PathLike[str] | None) -> None:
        self.topic = topic
        self._topic = string("topic", topic)
        self._devices = directory(devices)
        self._mount = string("devices", self._devices)
        self._name = f"the {self._KIND} of {topic!r}"
        self._lib = library()

    @classmethod
    async def aopen(cls, *arguments: Any, **options: Any) -> Self:
        """The constructor for asyncio. It waits for the broker without holding up the loop."""
        return await _waiting.acall(lambda: cls(*arguments, **options))

    def _function(self, name: str) -> Callable[..., int]:
        return getattr(self._lib, f"kbroker_{self._KIND}_{name}")  # type: ignore[no-any-return]

    def _open(self, arguments: tuple[object, ...], action: str, causes: Causes) -> None:
        unwanted = False

        def connect() -> None:
            self._connect(arguments, action, causes)
            if unwanted:
                self._handle.close()

        try:
            _waiting.call(connect)
        except BaseException:
            unwanted = True
            if hasattr(self, "_handle"):
                self._handle.close()
            raise

    def _connect(self, arguments: tuple[object, ...], action: str, causes: Causes) -> None:
        pointer = ctypes.c_void_p()
        result = repeat(self._function("open"), ctypes.byref(pointer), self._topic, *arguments)
        if result < 0:
            raise failure(result, action, {
                errno.ENOENT: missing(self.topic, self._devices),
                errno.EINVAL: (_errors.Error, "a name is empty, too long or has a slash"),
                **causes})
        self._handle = Handle(pointer, self._name, self._function("close"),
                              self._function("abandon"))

    @abc.abstractmethod
    def _close(self, cause: BaseException | None) -> None:
        """This runs in a thread. cause is the exception that has ended the block."""

    def close(self) -> None:
        """Close it, as the end of a "with" block does. A second call does nothing."""
        self._end(None)

    async def aclose(self) -> None:
        """close() for asyncio"""
        await self._aend(None)

    def _end(self, cause: BaseException | None) -> None:
        if not self._handle.inherited:
            _waiting.clean_up(lambda: self._close(cause), cause)

    async def _aend(self, cause: BaseException | None) -> None:
        if not self._handle.inherited:
            await _waiting.aclean_up(lambda: self._close(cause), cause)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._end(error)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._aend(error)
