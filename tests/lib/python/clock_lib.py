# SPDX-License-Identifier: GPL-2.0-only
"""The clocks of the test's machine."""
import contextlib
import functools
import time

DAY = 86400


@functools.cache
def simulated():
    """Does the clock stand still while the machine computes, and jump while it sleeps? Then a test
    measures the protocol and its timers alone, and long times cost nothing."""
    with open("/sys/devices/system/clocksource/clocksource0/current_clocksource", "rb") as file:
        return file.read().startswith(b"time-travel")


def let_time_pass():
    """Call this in a loop that never sleeps, which would stop the simulated clock."""
    if simulated():
        time.sleep(0.01)


def at_most(seconds):
    """Return an upper bound for a duration. On the real clock the host may be busy, so the bound is
    never below a minute there."""
    return seconds if simulated() else max(seconds, 60)


@contextlib.contextmanager
def later(days):
    """The clock is so many days ahead, or behind if they are negative."""
    time.clock_settime(time.CLOCK_REALTIME, time.time() + days * DAY)
    try:
        yield
    finally:
        time.clock_settime(time.CLOCK_REALTIME, time.time() - days * DAY)
