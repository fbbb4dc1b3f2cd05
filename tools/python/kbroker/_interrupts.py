# SPDX-License-Identifier: LGPL-2.1-or-later
"""Telling a program that is interrupted from a job that fails."""
import signal
import sys
from traceback import walk_tb


def is_cancellation(error: BaseException | None) -> bool:
    asyncio = sys.modules.get("asyncio")
    return asyncio is not None and isinstance(error, asyncio.CancelledError)


def is_interrupt(error: BaseException | None) -> bool:
    """Whether this is Ctrl-C, or sys.exit() in the handler of a signal that ends programs.

    A job that calls sys.exit() itself has failed, or it would end its workers for ever.
    """
    if not isinstance(error, SystemExit):
        return isinstance(error, KeyboardInterrupt)
    handlers = map(signal.getsignal, (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT))
    codes = [getattr(getattr(handler, "func", handler), "__code__", None) for handler in handlers]
    return any(frame.f_code in codes for frame, _ in walk_tb(error.__traceback__))
