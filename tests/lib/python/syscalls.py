# SPDX-License-Identifier: GPL-2.0-only
"""System calls that Python lacks if it was built for an old C library, as portable builds are."""
import ctypes
import os
from collections.abc import Sequence

RWF_DSYNC, RWF_SYNC, RWF_NOWAIT = 2, 4, 8
EPOLLEXCLUSIVE = 1 << 28
_libc = ctypes.CDLL(None, use_errno=True)


def _call(name: str, *arguments: object) -> int:
    result: int = _libc[name](*arguments)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def _vectored(name: str, fd: int, buffers: Sequence[bytearray], offset: int, flags: int) -> int:
    views = [(ctypes.c_char * len(buffer)).from_buffer(buffer) for buffer in buffers]
    words = [word for view in views for word in (ctypes.addressof(view), len(view))]
    return _call(name, fd, (ctypes.c_size_t * len(words))(*words), len(views),
                 ctypes.c_int64(offset), flags)


def preadv2(fd: int, buffers: Sequence[bytearray], offset: int, flags: int) -> int:
    return _vectored("preadv2", fd, buffers, offset, flags)


def pwritev2(fd: int, buffers: Sequence[bytes], offset: int, flags: int) -> int:
    return _vectored("pwritev2", fd, [bytearray(buffer) for buffer in buffers], offset, flags)


def memfd_create(name: str) -> int:
    return _call("memfd_create", name.encode(), 1)    # MFD_CLOEXEC


def pidfd_open(pid: int) -> int:
    return _call("pidfd_open", pid, 0)


def pidfd_send_signal(fd: int, number: int) -> None:
    _call("pidfd_send_signal", fd, number, None, 0)
