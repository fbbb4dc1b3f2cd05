# SPDX-License-Identifier: GPL-2.0-only
"""Prints results, and adds them up."""
import contextlib
import os
import re
import time
from pathlib import Path

from . import BUILD
from .counts import Count
from .jobs import Job, Outcome

# kb_progress in tools/build/common.sh prints these lines.
PROGRESS = re.compile(r"^building .*: \d+ files in \d+ s$", re.MULTILINE)


def log_of(job: Job) -> Path:
    return BUILD / "log" / f"{job.name}.log"


def excerpt(text: str) -> list[str]:
    """Returns the first failure with the lines around it, or else the end."""
    lines = [line[:400] for line in text.splitlines() if line.strip()]
    at = next((i for i, line in enumerate(lines) if line.lstrip().startswith("not ok")), None)
    return lines[-40:] if at is None else lines[max(0, at - 15):at + 25]


class Report:
    def __init__(self, verbose: bool):
        self.verbose = verbose
        self.total = Count()
        self.failed: dict[str, str] = {}    # job -> the command that repeats it
        self.not_run = 0
        self.cpu = 0.0
        self.start = time.monotonic()
        self.started_at = time.time()
        self.shown: set[str] = set()

    def progress(self, running: list[Job]) -> None:
        """Prints the latest line of progress of each build, once."""
        for log in (log_of(job) for job in running if job.when == "build"):
            with contextlib.suppress(OSError):
                # A build that has only just started still has the log of an earlier run.
                if log.stat().st_mtime < self.started_at:
                    continue
                lines = PROGRESS.findall(log.read_text(encoding="utf-8", errors="replace"))
                if lines and lines[-1] not in self.shown:
                    self.shown.add(lines[-1])
                    print(lines[-1], flush=True)

    def add(self, result: Count) -> None:
        self.total.passed += result.passed
        self.total.failures += result.failures
        self.total.skips += result.skips

    def show(self, job: Job, outcome: Outcome) -> None:
        result, log = outcome.count, log_of(job)
        self.add(result)
        self.cpu += outcome.cpu
        if job.name not in self.failed:
            log.parent.mkdir(parents=True, exist_ok=True)
            log.write_text(outcome.text, encoding="utf-8")
        if self.verbose and job.when != "build":
            print(outcome.text.rstrip())
        counts = "       built" if job.when == "build" and result.passed else \
            f"{result.passed:5} passed"
        counts += f", {len(result.failures)} FAILED" if result.failures else ""
        counts += f", {len(result.skips)} skipped" if result.skips else ""
        lines = [f"{job.name:<56} {counts}  ({outcome.seconds:.0f} s, {outcome.cpu:.0f} s of CPU)"]
        lines += [f"skipped {skip}" for skip in sorted(set(result.skips))]
        if result.failures:
            self.failed[job.name] = job.repeat()
            lines += [f"FAILED {failure}" for failure in result.failures[:40]]
            lines += [f"| {line}" for line in excerpt(outcome.text) if not self.verbose]
            lines += [f"the log: {os.path.relpath(log)}", f"to repeat it: {job.repeat()}"]
        print("\n    ".join(lines), flush=True)

    def end(self, subject: str) -> bool:
        """Prints the verdict on the subject, if there is one, and returns whether all passed."""
        total = self.total
        passed = bool(total.passed) and not total.failures
        for command in self.failed.values():
            print(f"FAILED: {command}")
        if self.not_run:
            print(f"not run, because a build failed: {self.not_run}")
        print(f"in {time.monotonic() - self.start:.0f} s, with {self.cpu:.0f} s of CPU")
        if subject:
            print(f"{subject}: {'PASSED' if passed else 'FAILED'}")
        print(f"{total.passed} passed, {len(total.failures)} failed, {len(total.skips)} skipped")
        return passed
