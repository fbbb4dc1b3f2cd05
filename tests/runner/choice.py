# SPDX-License-Identifier: GPL-2.0-only
"""Turns a command line into jobs."""
import dataclasses
import difflib
import functools
import os
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path

from . import TIERS, TOP, Mistake
from .catalog import Host, Row, Test
from .jobs import CommandJob, Job, Machine, TestJob
from .options import parse


def within(tier: str, limit: str) -> bool:
    return TIERS.index(tier) <= TIERS.index(limit)


class Chooser:
    def __init__(self, host: Host, rows: dict[str, Row], tests: list[Test]):
        self.host, self.tests = host, tests
        self.rows = {name: row for name, row in rows.items() if row.when != "folder"}

    def job(self, test: Test, machine: Machine, tier: str) -> TestJob:
        needs = [f"build-{machine.kernel}", f"build-programs{self.host.suffixes[machine.kernel]}",
                 *test.folder.needs, *test.needs]
        if not set(needs) <= set(self.rows):
            raise Mistake(f"no machine here can run tests on {machine.kernel}")
        name = f"{test.path.removeprefix('tests/')}@{machine.label()}"
        return TestJob(name, tier, needs, test, machine)

    def by_head(self, test: Test) -> Iterator[TestJob]:
        """Yields all runs that a test's head asks for, beginning with the usual one."""
        quick = within(test.tier, "all")
        late = "release" if quick else test.tier
        tier = test.tier
        if tier == "check" and self.host.sample != "uml":
            yield self.job(test, Machine(self.host.sample), tier)
            tier = "all"
        if "uml" in test.kernels:
            if quick or test.clock == "simulated":
                yield self.job(test, Machine("uml", test.clock or "simulated"), tier)
            if test.clock != "simulated":
                yield self.job(test, Machine("uml", leaks=True), "long" if quick else tier)
        for nth, kernel in enumerate(each for each in test.kernels if each != "uml"):
            if kernel == "6.1" and self.host.first != kernel:
                # This host may have no user-mode kernel, so its own kernel cannot wait.
                yield self.job(test, Machine(self.host.first), tier)
            else:
                yield self.job(test, Machine(kernel), "long" if nth else late)

    def of_test(self, test: Test, options: Namespace, tier: str | None,
                environment: tuple[str, ...]) -> list[TestJob]:
        """Returns a test's runs in a tier. Without a tier, the user has named this test."""
        if tier and options.named and options.named not in test.kernels:
            return []
        if not options.on:
            jobs = list(self.by_head(test))
            return [job for job in jobs if within(job.when, tier)] if tier else jobs[:1]
        clock, fits = "real", True
        if options.on == "uml":
            usual = "simulated" if within(test.tier, "all") and not options.leaks else "real"
            clock = options.clock or test.clock or usual
            fits = "uml" in test.kernels and (clock, test.clock) != ("simulated", "real")
        if tier and not (fits and within(test.tier, tier)):
            return []
        machine = Machine(options.on, clock, options.leaks and clock == "real", environment)
        return [self.job(test, machine, test.tier)]

    def of_row(self, row: Row) -> list[Job]:
        """A row that calls tests/run stands for the jobs of that call."""
        if "tests/run" not in row.command:
            return [CommandJob.of(row)]
        at = row.command.index("tests/run")
        jobs = self.choose(parse(row.command[at + 1:]), tuple(row.command[1:at]))
        return [dataclasses.replace(job, when=row.when, needs=[*job.needs, *row.needs])
                for job in jobs]

    def of_folder(self, folder: Path, options: Namespace, tier: str,
                  environment: tuple[str, ...]) -> list[Job]:
        jobs: list[Job] = [job for test in self.tests if Path(test.path).is_relative_to(folder)
                           for job in self.of_test(test, options, tier, environment)]
        if options.on or options.named:
            return jobs
        for row in self.rows.values():
            if row.when in TIERS and within(row.when, tier):
                for job in self.of_row(row):
                    paths = [job.test.path] if isinstance(job, TestJob) else ["tests", *row.command]
                    if any(Path(path).is_relative_to(folder) for path in paths):
                        jobs.append(job)
        return jobs

    @functools.cached_property
    def all_jobs(self) -> list[Job]:
        return self.choose(parse(["--tier", "long"]))

    def of_word(self, word: str, options: Namespace, environment: tuple[str, ...]) -> list[Job]:
        if word in self.rows and not options.on:
            return self.of_row(self.rows[word])
        if "@" in word:
            return [job for job in self.all_jobs if f"/tests/{job.name}".endswith(f"/{word}")]
        path = next((Path(os.path.relpath(each.resolve(), TOP))
                     for each in (TOP / "tests" / word, Path(word), TOP / word) if each.exists()),
                    None)
        tests = [test for test in self.tests if Path(test.path) == path or
                 (not path and f"/{word}." in f"{test.path}.")]
        if tests:
            return [job for test in tests
                    for job in self.of_test(test, options, None if options.on else options.tier,
                                            environment)]
        folders = [path] if path else [each.relative_to(TOP) for each in TOP.glob("tests/*/*")
                                       if each.name == word and each.is_dir()]
        if not folders:
            if word in self.rows:
                raise Mistake(f"{word} is a suite, which chooses its own kernel and clock")
            names = {*self.rows, *(Path(test.path).stem for test in self.tests)}
            near = ", ".join(difflib.get_close_matches(Path(word).stem.lower(), names))
            raise Mistake(f"there is no test, folder or suite {word}; " +
                          (f"similar names: {near}" if near else "see --list --tier long"))
        return [job for folder in folders
                for job in self.of_folder(folder, options, options.tier or "all", environment)]

    def choose(self, options: Namespace, environment: tuple[str, ...] = ()) -> list[Job]:
        """Returns each job of a command line once, without the builds that the jobs need."""
        if options.clock or options.leaks or environment:
            options.on = options.on or "uml"
        if options.on and options.on not in self.host.suffixes:
            raise Mistake(f"there is no kernel {options.on}: {', '.join(self.host.suffixes)}")
        if options.on != "uml" and (options.leaks or options.clock == "simulated"):
            raise Mistake("only the kernel uml has --leaks and a simulated clock")
        if options.leaks and options.clock == "simulated":
            # There kmemleak reports objects of the kernel itself.
            raise Mistake("--leaks needs the real clock")
        jobs = [] if options.paths else \
            self.of_folder(Path("tests"), options, options.tier or "check", environment)
        for word in options.paths:
            found = self.of_word(word, options, environment)
            if not found:
                raise Mistake(f"{word} has no test for this tier and kernel; "
                              "see --list --tier long")
            jobs += found
        once: dict[str, Job] = {}
        for job in jobs:
            first = once.setdefault(job.name, job)
            if first.when != job.when and within(job.when, first.when):
                once[job.name] = job
        return [job for job in once.values()
                if not (isinstance(job, CommandJob) and set(job.row.within) & set(once))]
