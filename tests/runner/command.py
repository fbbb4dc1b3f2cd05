# SPDX-License-Identifier: GPL-2.0-only
"""Runs a build or a suite on the host, and judges it."""
import re
import time
from pathlib import Path

from . import process
from .counts import Count, count
from .jobs import CommandJob, Outcome

# A command ends with this status if this host cannot do it. Its last line says why.
CANNOT = 4
# Kbuild's remarks about the kernel and the toolchain name no source.
WARNING = re.compile(r"^(?!(kbroker: )?warning: ).*warning:", re.MULTILINE)


def run(job: CommandJob, log: Path, timeout: int | None) -> Outcome:
    build = job.when == "build"
    limit = 6 * 3600 if build else timeout or (6 * 3600 if job.when == "long" else 3600)
    end = time.monotonic() + limit
    ended = process.run(job.row.command, log, lambda: time.monotonic() > end)
    result = Count() if build else count(ended.text)
    outcome = Outcome(result, ended.text, ended.seconds, ended.cpu)
    if ended.late:
        result.failures.append(f"stopped after {limit} s")
    elif result.failures:
        pass
    elif ended.status == CANNOT and not result.passed:
        reason = ended.text.strip().rpartition("\n")[2].removeprefix("1..0 # SKIP ")
        outcome.cannot = reason or "this host cannot do it"
    elif ended.status:
        result.failures.append(f"exit status {ended.status}")
    elif build and WARNING.search(ended.text):
        result.failures.append("the compiler warns")
    elif build:
        result.passed = 1
    elif not result.passed and not result.skips:
        result.failures.append("no test ran")
    return outcome
