# SPDX-License-Identifier: LGPL-2.1-or-later
"""Waits that Ctrl-C or the cancellation of a task can end.

Signals do not end the library's waits for the broker, so those run in a thread. The functions for asyncio import it
themselves, which halves the start of other programs.
"""
import contextlib
import math
import os
import queue
import select
import sys
import threading
import time
from collections.abc import Callable, Iterable

from ._handle import Closed, Handle, descriptor

Wake = Callable[[], object]

# A "with" block that is interrupted waits so many seconds for its cleanup, which then continues in the background.
GRACE = 2.0
# A wait for another thread of the package looks again after so many seconds.
PAUSE = 0.02
# All threads of the package have this name.
THREAD = "kbroker"


def _patience(cause: BaseException | None) -> float | None:
    return None if cause is None or isinstance(cause, (Exception, SystemExit, GeneratorExit)) else GRACE


def deadline(seconds: float | None) -> float:
    return math.inf if seconds is None else time.monotonic() + seconds


def other_threads() -> list[threading.Thread]:
    """The threads of the program, without the calling one."""
    return [thread for thread in threading.enumerate() if thread.name != THREAD
            and thread is not threading.current_thread() and (thread.daemon or thread.is_alive())]


def start(work: Callable[[], object]) -> None:
    try:
        threading.Thread(target=work, name=THREAD, daemon=True).start()
    except RuntimeError:
        # An interpreter that is exiting starts no threads.
        work()


def until(begin: Callable[[Wake], None], seconds: float | None = None) -> bool:
    """Give begin() a function for any thread to call, and return whether that happens in time."""
    woken: queue.SimpleQueue[bool] = queue.SimpleQueue()
    begin(lambda: woken.put(True))
    try:
        return woken.get(timeout=seconds and min(max(seconds, 0), 2**31))
    except queue.Empty:
        return False


async def auntil(begin: Callable[[Wake], None], seconds: float | None = None) -> bool:
    """until() for asyncio"""
    import asyncio

    loop = asyncio.get_running_loop()
    woken: asyncio.Future[None] = loop.create_future()

    def wake() -> None:
        # The loop may have ended meanwhile.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(woken.set_result, None)

    begin(wake)
    await asyncio.wait([woken], timeout=seconds)
    return woken.done()


class Call[Result]:
    """A function that runs in a thread."""

    _value: Result

    def __init__(self, work: Callable[[], Result]) -> None:
        self._work = work
        self._error: Exception | None = None
        self.done = False

    def begin(self, wake: Wake) -> None:
        def run() -> None:
            try:
                self._value = self._work()
            except Exception as error:
                self._error = error
            del self._work
            self.done = True
            wake()

        start(run)

    def result(self) -> Result:
        if self._error:
            raise self._error
        return self._value


def call[Result](work: Callable[[], Result]) -> Result:
    """Run work(), and return its result or raise its exception."""
    running = Call(work)
    until(running.begin)
    return running.result()


async def acall[Result](work: Callable[[], Result]) -> Result:
    """call() for asyncio"""
    running = Call(work)
    await auntil(running.begin)
    return running.result()


def clean_up(work: Callable[[], None], cause: BaseException | None) -> None:
    """call() at the end of a block. cause is the block's exception."""
    running = Call(work)
    if until(running.begin, _patience(cause)):
        running.result()


async def aclean_up(work: Callable[[], None], cause: BaseException | None) -> None:
    """clean_up() for asyncio"""
    running = Call(work)
    if await auntil(running.begin, _patience(cause)):
        running.result()


class Bell:
    """A descriptor that any thread or signal handler can make readable."""

    def __init__(self, name: str) -> None:
        fd = os.eventfd(0, os.EFD_CLOEXEC | os.EFD_NONBLOCK)
        self.handle: Handle[int] = descriptor(fd, name)

    def ring(self) -> None:
        if not self.handle.inherited:
            with contextlib.suppress(Closed), self.handle as fd:
                os.eventfd_write(fd, 1)

    def clear(self) -> None:
        with contextlib.suppress(BlockingIOError), self.handle as fd:
            os.eventfd_read(fd)


def readable(fds: Iterable[int], seconds: float) -> None:
    """Wait until a descriptor is readable, or the time is over."""
    poll = select.poll()
    for fd in fds:
        poll.register(fd, select.POLLIN)
    poll.poll(seconds * 1000)


async def areadable(fds: Iterable[int], seconds: float) -> None:
    """readable() for asyncio"""
    import asyncio

    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    with contextlib.ExitStack() as stack:
        stack.callback(loop.call_later(seconds, ready.set).cancel)
        for fd in fds:
            # The loop watches a copy, since other tasks may wait for the descriptor or close it.
            copy = os.dup(fd)
            stack.callback(descriptor(copy, "the reader").close)
            stack.callback(loop.remove_reader, copy)
            loop.add_reader(copy, ready.set)
        await ready.wait()


async def turn(seconds: float = 0) -> None:
    """Let other tasks run, and a cancellation arrive."""
    import asyncio

    await asyncio.sleep(seconds)


def has_other_tasks() -> bool:
    """Whether this thread runs an event loop with other tasks than the calling one."""
    try:
        return len(sys.modules["asyncio"].all_tasks()) > 1
    except (KeyError, RuntimeError):
        return False


def later(seconds: float, work: Callable[[], None]) -> bool:
    """Have this thread's event loop call work(), and return whether there is such a loop."""
    try:
        sys.modules["asyncio"].get_running_loop().call_later(seconds, work)
    except (KeyError, RuntimeError):
        return False
    return True
