# SPDX-License-Identifier: GPL-2.0-only
"""Keeps results in build/results, and their durations in tests/runner/recorded."""
import dataclasses
import json
import os
from pathlib import Path
from typing import Any

from . import BUILD, TOP
from .catalog import Row
from .counts import Count
from .inputs import Tree
from .jobs import CommandJob, Job, Outcome

RECORDED = TOP / "tests/runner/recorded"
HEAD = """# SPDX-License-Identifier: GPL-2.0-only
# "tests/run --record" writes this file. A line has a job, and the seconds that it took beside
# others. The longest jobs start first; the file has no effect on which jobs run.
"""
# These variables change no result.
NEUTRAL = ("KBROKER_BUILD", "KBROKER_CACHE", "KBROKER_JOBS")


def load(path: Path) -> Any:
    try:
        return json.loads(path.read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return None


def save(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_name(f"{path.name}.{os.getpid()}")
    new.write_text(text, encoding="utf-8")
    new.replace(path)


class Results:
    def __init__(self, tree: Tree, rows: dict[str, Row]):
        self.tree, self.rows = tree, rows
        self.settings = sorted(f"{name}={value}" for name, value in os.environ.items()
                               if name.startswith("KBROKER_") and name not in NEUTRAL)
        lines = RECORDED.read_text(encoding="utf-8-sig").splitlines() if RECORDED.exists() else []
        self.recorded = {words[0]: int(words[1]) for words in map(str.split, lines)
                         if len(words) > 1 and words[1].isdecimal()}

    def path(self, job: Job, suffix: str) -> Path:
        command = job.row.command if isinstance(job, CommandJob) else []
        builds = (word for need in job.needs for word in self.rows[need].command)
        key = self.tree.digest(self.tree.inputs(job), *command, *builds, *self.settings)
        return BUILD / "results" / job.name / f"{key}.{suffix}"

    def passed(self, job: Job) -> Count | None:
        """Returns the counts of a job that has passed with these very files."""
        kept = load(self.path(job, "passed"))
        return Count(**kept) if kept else None

    def failed(self, job: Job) -> Path | None:
        """Returns the log of a job that has failed with these very files."""
        path = self.path(job, "failed")
        return path if path.exists() else None

    def forget(self, job: Job) -> None:
        for suffix in ("passed", "failed"):
            self.path(job, suffix).unlink(missing_ok=True)

    def store(self, job: Job, outcome: Outcome) -> None:
        """Keeps a result, unless the job tested nothing or its files have changed meanwhile."""
        if outcome.cannot or not self.tree.untouched(self.tree.inputs(job)):
            return
        if outcome.count.failures:
            save(self.path(job, "failed"), outcome.text)
            self.path(job, "passed").unlink(missing_ok=True)
        elif outcome.count.passed:
            save(self.path(job, "passed"), json.dumps(dataclasses.asdict(outcome.count)))
            save(BUILD / "results" / job.name / "seconds", f"{max(1, round(outcome.seconds))}\n")

    def seconds(self, job: Job) -> int:
        """Returns the job's last duration, or 0."""
        return int(load(BUILD / "results" / job.name / "seconds") or self.recorded.get(job.name, 0))

    def record(self, jobs: list[Job]) -> None:
        lines = [f"{job.name} {self.seconds(job)}\n" for job in jobs if self.seconds(job)]
        save(RECORDED, HEAD + "".join(sorted(lines)))
