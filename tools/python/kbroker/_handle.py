# SPDX-License-Identifier: LGPL-2.1-or-later
"""The lifetime of the library's objects and of descriptors, among threads and across fork().

A child closes its copies of all devices. Otherwise it would keep its parent's jobs, partitions and
transactions after the parent's death.
"""
import contextlib
import ctypes
import mmap
import os
from collections.abc import Callable


# Each handle that is not yet freed has the function that closes it in a child.
_live: dict[object, Callable[[], object]] = {}

# This page has the id of the process, or 0. The kernel clears it in a child, also after a fork()
# that bypasses Python. So a call needs no getpid().
_MADV_WIPEONFORK = 18
_page = mmap.mmap(-1, mmap.PAGESIZE, mmap.MAP_PRIVATE)
_known_pid = memoryview(_page).cast("i")


def _note_pid() -> int:
    pid = os.getpid()
    with contextlib.suppress(OSError):
        if not _known_pid[0]:
            _page.madvise(_MADV_WIPEONFORK)
            _known_pid[0] = pid
    return pid


class Closed(ValueError):
    """A producer or a reader was used after its close()."""


class Handle[Resource: (ctypes.c_void_p, int)]:
    """An object or descriptor that is freed once it is closed and no thread is inside a call.

    It has no lock, since a signal handler may use it at any point.
    """

    def __init__(self, resource: Resource, name: str, free: Callable[[Resource], object],
                 abandon: Callable[[Resource], object]) -> None:
        self._resource: Resource = resource
        self._free: Callable[[Resource], object] = free
        self._name = name
        self._pid = _note_pid()
        self._users: list[None] = []
        self.closed = False
        _live[self] = lambda: abandon(resource)

    @property
    def inherited(self) -> bool:
        return self._pid != (_known_pid[0] or os.getpid())

    def check(self) -> None:
        """Raise an exception if it cannot be used."""
        with self:
            pass

    def __enter__(self) -> Resource:
        if self._pid != _known_pid[0] and self.inherited:
            raise RuntimeError(f"{self._name} was opened before fork(); "
                               "open another one in this process")
        self._users.append(None)
        if self.closed:
            self.__exit__()
            raise Closed(f"{self._name} is closed")
        return self._resource

    def __exit__(self, *exception: object) -> None:
        self._users.pop()
        if self.closed:
            self.close()

    def close(self) -> None:
        # A child has no copy of the library's threads, and must not give back its parent's jobs.
        if self.inherited:
            return
        self.closed = True
        if not self._users and _live.pop(self, None) is not None:
            self._free(self._resource)


def descriptor(fd: int, name: str) -> Handle[int]:
    return Handle(fd, name, os.close, os.close)


def _abandon_all() -> None:
    # Some emulators ignore the advice.
    _known_pid[0] = 0
    while _live:
        _live.popitem()[1]()


os.register_at_fork(after_in_child=_abandon_all)
