# SPDX-License-Identifier: GPL-2.0-only
"""The wall clock of the test's machine."""
import contextlib
import time

DAY = 86400


@contextlib.contextmanager
def later(days):
    """The clock is so many days ahead, or behind if they are negative."""
    time.clock_settime(time.CLOCK_REALTIME, time.time() + days * DAY)
    try:
        yield
    finally:
        time.clock_settime(time.CLOCK_REALTIME, time.time() - days * DAY)
