# SPDX-License-Identifier: GPL-2.0-only
"""Runs a command in a session of its own, with a deadline, and measures it."""
import contextlib
import dataclasses
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from . import TOP

# When this is set, all commands are stopped, and their results do not count.
interrupted = threading.Event()


@dataclasses.dataclass
class Ended:
    status: int
    late: bool
    text: str
    seconds: float
    cpu: float


def send(group: int, number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, number)


def run(command: list[str], log: Path, overdue: Callable[[], bool]) -> Ended:
    """Runs a command into a log, until it ends or overdue() returns True."""
    log.parent.mkdir(parents=True, exist_ok=True)
    # Another run of the same job keeps the file that it has opened.
    log.unlink(missing_ok=True)
    start = time.monotonic()
    stopped = 0.0
    with open(log, "a+b") as out:
        try:
            process = subprocess.Popen(command, cwd=TOP, stdin=subprocess.DEVNULL, stdout=out,
                                       stderr=subprocess.STDOUT, start_new_session=True)
        except OSError as error:
            return Ended(127, False, f"{error}\n", 0, 0)
        # Unlike wait(), wait4() reports what the command and all its children have used.
        while not (waited := os.wait4(process.pid, os.WNOHANG))[0]:
            if not stopped and (interrupted.is_set() or overdue()):
                stopped = time.monotonic()
                send(process.pid, signal.SIGTERM)
            elif stopped and time.monotonic() > stopped + 10:
                send(process.pid, signal.SIGKILL)
            time.sleep(0.1)
        _, status, usage = waited
        process.returncode = os.waitstatus_to_exitcode(status)
        out.seek(0)
        return Ended(process.returncode, bool(stopped), out.read().decode(errors="replace"),
                     time.monotonic() - start, usage.ru_utime + usage.ru_stime)
