# SPDX-License-Identifier: LGPL-2.1-or-later
"""Asking in the background why a reader gets nothing."""
import math
import time
from collections.abc import Callable
from typing import NamedTuple

from . import _library, _waiting

# A reader counts as stuck after so many seconds, since an election or a start takes a few.
PATIENCE = 10.0


class Report(NamedTuple):
    """state is a STATE_* or a negative errno. The times are monotonic."""
    state: int
    why: str
    asked: float
    answered: float


_UNKNOWN = Report(_library.STATE_BUSY, "", -math.inf, -math.inf)


class Health:
    """The answer can take long if a leader is dead, so the reader does not wait for it."""

    def __init__(self, wake: _waiting.Wake) -> None:
        self._wake = wake
        self._call: _waiting.Call[Report] | None = None
        self._stuck_since = math.inf
        self.report = _UNKNOWN
        self.asked = time.monotonic()
        # This is the cause, if the reader has been stuck for long enough.
        self.stuck: str | None = None

    @property
    def asking(self) -> bool:
        call = self._call
        return bool(call and not call.done)

    @property
    def answered(self) -> bool:
        call = self._call
        return bool(call and call.done)

    def ask(self, question: Callable[[], tuple[int, str]]) -> None:
        if not self._call:
            asked = self.asked = time.monotonic()
            call = self._call = _waiting.Call(lambda: Report(*question(), asked, time.monotonic()))
            call.begin(self._wake)

    def forget(self) -> None:
        """Drop the last answer. A coarse clock cannot tell that it is older than a wait."""
        self.report = _UNKNOWN

    def update(self) -> bool:
        """Take the answer, and return whether there was one."""
        call = self._call
        if not call or not call.done:
            return False
        self._call = None
        self.report = report = call.result()
        stuck = report.state == _library.STATE_STUCK
        self._stuck_since = min(self._stuck_since, report.asked) if stuck else math.inf
        self.stuck = report.why if report.answered - self._stuck_since >= PATIENCE else None
        return True
