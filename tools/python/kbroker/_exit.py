# SPDX-License-Identifier: LGPL-2.1-or-later
"""Flushing producers at the end of a process, and reporting the failures that nobody has seen.

A forked child of multiprocessing drops the atexit handlers that it inherits, and a pool ends its
children with SIGTERM.
"""
import atexit
import contextlib
import ctypes
import math
import os
import sys
import threading
import time
from typing import Protocol

from . import _waiting
from ._library import library

# After SIGTERM, a child is killed if its interpreter runs no other thread for this many seconds.
_BEGIN, _STALL = 5, 60


class Unfinished(Protocol):
    def settle(self, end: float) -> bool:
        """Wait for the records until this monotonic time, and report those that are not stored."""

    def finish(self, end: float) -> None:
        """settle(), and accept no more records."""


_unfinished: set[Unfinished] = set()
# These have the ids of the processes that have lost records, and of the children that are guarded.
_failed: set[int] = set()
_guarded: set[int] = set()
# This is set once it is too late for a flush at the exit.
passed = False


def watch(outbox: Unfinished) -> None:
    _unfinished.add(outbox)
    if "multiprocessing.util" in sys.modules and os.getpid() not in _guarded:
        _guard_child()


def forget(outbox: Unfinished) -> None:
    _unfinished.discard(outbox)


def report(text: str) -> None:
    """Print a failure that no call can raise any more. The process will end with status 1."""
    _failed.add(os.getpid())
    remark(text)


def remark(text: str) -> None:
    with contextlib.suppress(OSError):
        os.write(2, f"kbroker: {text}\n".encode(errors="backslashreplace"))


def _at_exit() -> None:
    global passed
    passed, end = True, math.inf
    for outbox in _unfinished.copy():
        try:
            outbox.finish(end)
        except (KeyboardInterrupt, SystemExit):
            end = 0
    if os.getpid() in _failed:
        # Python cannot change the status from here, and os._exit() would skip its other cleanup.
        libc = ctypes.CDLL(None)
        libc["__cxa_atexit"](libc["_exit"], ctypes.c_void_p(1), None)


def _guard_child() -> None:
    import multiprocessing

    # A child that is still importing the main module does not know its parent yet.
    starting = getattr(multiprocessing.current_process(), "_inheriting", False)
    if not starting and not multiprocessing.parent_process():
        return
    _guarded.add(os.getpid())
    util = sys.modules["multiprocessing.util"]

    def register(_: object = None) -> None:
        util.Finalize(None, _at_child_exit, exitpriority=-sys.maxsize)

    register()
    if starting:
        # The rest of the start may drop all finalizers.
        util.register_after_fork(util, register)
    if not passed and library().kbroker_sigterm_defer(_BEGIN) == 0:
        threading.Thread(target=_await_sigterm, name=_waiting.THREAD, daemon=True).start()


def _settle_all() -> None:
    for outbox in _unfinished.copy():
        outbox.settle(math.inf)


def _await_sigterm() -> None:
    library().kbroker_sigterm_wait()
    try:
        flush = _waiting.Call(_settle_all)
        flush.begin(library().kbroker_sigterm_deliver)
        while not flush.done:
            library().kbroker_sigterm_kill_in(_STALL)
            time.sleep(1)
    finally:
        library().kbroker_sigterm_deliver()


def _at_child_exit() -> None:
    if threading.main_thread().is_alive():
        threading.Thread(target=_end_child, name=_waiting.THREAD, daemon=False).start()
    else:
        _end_child()


def _end_child() -> None:
    # The program's threads may still send.
    while others := [thread for thread in _waiting.other_threads() if not thread.daemon]:
        others[0].join()
    _settle_all()
    if os.getpid() in _failed:
        for stream in sys.stdout, sys.stderr:
            with contextlib.suppress(AttributeError, OSError, ValueError):
                stream.flush()
        os._exit(1)


atexit.register(_at_exit)
os.register_at_fork(after_in_child=_unfinished.clear)
