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


def processes() -> dict[int, tuple[int, int]]:
    """Returns the parent and the group of each process that has not ended."""
    found = {}
    for pid in filter(str.isdecimal, os.listdir("/proc")):
        with contextlib.suppress(OSError, ValueError):
            stat = Path(f"/proc/{pid}/stat").read_bytes()
            state, parent, group, *_ = stat.rpartition(b")")[2].split()
            if state != b"Z":
                found[int(pid)] = int(parent), int(group)
    return found


def stop(leader: int) -> None:
    """Ends a command and its descendants, also those with sessions of their own, as machines are.

    They have ten seconds to clean up.
    """
    table, groups = processes(), {leader}
    while more := {group for parent, group in table.values()
                   if parent in table and table[parent][1] in groups} - groups:
        groups |= more
    for number in (signal.SIGTERM, signal.SIGKILL):
        for group in groups:
            with contextlib.suppress(OSError):
                os.killpg(group, number)
        end = time.monotonic() + 10
        while groups and time.monotonic() < end:
            time.sleep(0.1)
            groups &= {group for _, group in processes().values()}


def run(command: list[str], log: Path, overdue: Callable[[], bool]) -> Ended:
    """Runs a command into a log, until it ends or overdue() returns True."""
    log.parent.mkdir(parents=True, exist_ok=True)
    # Another run of the same job keeps the file that it has opened.
    log.unlink(missing_ok=True)
    start = time.monotonic()
    stopped = False
    with open(log, "a+b") as out:
        try:
            process = subprocess.Popen(command, cwd=TOP, stdin=subprocess.DEVNULL, stdout=out,
                                       stderr=subprocess.STDOUT, start_new_session=True)
        except OSError as error:
            return Ended(127, False, f"{error}\n", 0, 0)
        # Unlike wait(), wait4() reports what the command and all its children have used.
        while not (waited := os.wait4(process.pid, os.WNOHANG))[0]:
            if not stopped and (interrupted.is_set() or overdue()):
                stopped = True
                stop(process.pid)
            time.sleep(0.1)
        _, status, usage = waited
        process.returncode = os.waitstatus_to_exitcode(status)
        out.seek(0)
        return Ended(process.returncode, stopped, out.read().decode(errors="replace"),
                     time.monotonic() - start, usage.ru_utime + usage.ru_stime)
