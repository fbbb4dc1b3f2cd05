# SPDX-License-Identifier: LGPL-2.1-or-later
"""Waits that Ctrl-C or the cancellation of a task can end.

Signals do not end the library's waits for the broker, so those run in a thread. The functions for asyncio import it
themselves, which halves the start of other programs.
"""
from __future__ import annotations

import contextlib
import os
import queue
import select
import threading
from collections.abc import Callable

# A "with" block that is interrupted waits so many seconds for its cleanup, which then continues in the background.
GRACE = 2.0


def _patience(cause: BaseException | None) -> float | None:
    return None if cause is None or isinstance(cause, (Exception, SystemExit, GeneratorExit)) else GRACE


def _start(work: Callable[[], None], done: Callable[[Exception | None], object]) -> None:
    def run() -> None:
        try:
            work()
        except Exception as error:
            done(error)
        else:
            done(None)

    try:
        threading.Thread(target=run, name="kbroker", daemon=True).start()
    except RuntimeError:
        # An interpreter that is exiting starts no threads.
        run()


def call(work: Callable[[], None], cause: BaseException | None = None) -> None:
    """Run work() and raise its exception. cause is the exception that it cleans up after."""
    results: queue.SimpleQueue[Exception | None] = queue.SimpleQueue()
    _start(work, results.put)
    try:
        error = results.get(timeout=_patience(cause))
    except queue.Empty:
        return
    if error:
        raise error


async def acall(work: Callable[[], None], cause: BaseException | None = None) -> None:
    """call() for asyncio"""
    import asyncio

    loop = asyncio.get_running_loop()
    result: asyncio.Future[Exception | None] = loop.create_future()

    def done(error: Exception | None) -> None:
        # The loop may have ended meanwhile.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(result.set_result, error)

    _start(work, done)
    await asyncio.wait([result], timeout=_patience(cause))
    error = result.result() if result.done() else None
    if error:
        raise error


def readable(fd: int, seconds: float) -> None:
    """Wait until a descriptor is readable, or the time is over."""
    poll = select.poll()
    poll.register(fd, select.POLLIN)
    poll.poll(seconds * 1000)


async def areadable(fd: int, seconds: float) -> None:
    """readable() for asyncio"""
    import asyncio

    loop, ready = asyncio.get_running_loop(), asyncio.Event()
    # The loop watches a copy, since other tasks may wait for the same descriptor or close it.
    copy = os.dup(fd)
    timer = loop.call_later(seconds, ready.set)
    try:
        loop.add_reader(copy, ready.set)
        await ready.wait()
    finally:
        timer.cancel()
        loop.remove_reader(copy)
        os.close(copy)


async def turn(seconds: float = 0) -> None:
    """Let other tasks run, and a cancellation arrive."""
    import asyncio

    await asyncio.sleep(seconds)
