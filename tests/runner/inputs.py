# SPDX-License-Identifier: GPL-2.0-only
"""Finds and hashes the files that a job's result depends on.

A file counts for every job, unless it belongs to a part: a test, a folder of tests, or the manual.
A part counts for its own jobs, and for those whose files name it.
"""
import fnmatch
import hashlib
import os
import re
import subprocess
from collections.abc import Iterable

from . import BUILD, TOP
from .catalog import Test
from .jobs import CommandJob, Job, TestJob

SHARED, MANUAL, NOTES = "shared", "manual", "notes"
# The first pattern that matches a path gives its part.
PARTS = [(re.compile(pattern), part) for pattern, part in (
    (r"tests/(suites|runner/recorded)$|(tests|kmod|tools|uapi)/.*README\.rst$|\.ci/", NOTES),
    (r"Documentation/(?!netlink/)|README\.md$|tools/man/", MANUAL),
    (r"kmod/tests/(sim/|\w+_kunit\.c$)", "tests/kunit"),
    (r"tests/(system|faults|compat|unit|static)/[\w-]+(?=/)(?<!unit/include)(?<!unit/gen)", None),
    (r"tests/(static|unit|kunit|fuzz|bench|faults)(?=/)", None))]
COMMENT = re.compile(r"^\s*(#(?!include)|/?\*\s).*", re.MULTILINE)
PATH = re.compile(r"(?:\btests|\.\.)/[\w./-]+")
IMPORT = re.compile(r"^\s*(?:from|import) (\w+)", re.MULTILINE)


def git(*argv: str) -> str:
    """Returns what git prints, and nothing outside of a repository."""
    try:
        return subprocess.run(("git", "-C", TOP, *argv), capture_output=True, text=True,
                              check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return ""


def clean_commit() -> str:
    """Returns the commit that is checked out, or "" if the tree differs from it."""
    return "" if git("status", "--porcelain") else git("rev-parse", "--short=12", "HEAD")


def stamp(path: str) -> int:
    try:
        return os.stat(f"{TOP}/{path}").st_ctime_ns
    except OSError:
        return 0


class Tree:
    """The files of the checkout, as they were at the start of the run."""

    def __init__(self, tests: list[Test]):
        self.tests = {test.path for test in tests}
        listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
        paths = listed.split("\0") if listed else [
            str(file.relative_to(TOP)) for file in TOP.rglob("*")
            if not file.is_relative_to(BUILD) and not {"__pycache__", ".git"} & set(file.parts)]
        self.stamps = {path: stamp(path) for path in paths if (TOP / path).is_file()}
        self.sums = {path: hashlib.sha256((TOP / path).read_bytes()).hexdigest() +
                     "x" * os.access(TOP / path, os.X_OK) for path in self.stamps}
        self.parts: dict[str, list[str]] = {}
        for path in self.stamps:
            self.parts.setdefault(self.part(path), []).append(path)
        self.named: dict[str, set[str]] = {SHARED: set(), MANUAL: set(), NOTES: set()}

    def part(self, path: str) -> str:
        if path in self.tests:
            return path
        if path not in self.stamps and (TOP / path).is_dir():
            path += "/"
        for pattern, part in PARTS:
            if match := pattern.match(path):
                return part or match[0]
        return SHARED

    def named_in(self, path: str) -> set[str]:
        """Returns the parts that a file names outside of its comment lines."""
        data = (TOP / path).read_bytes()
        text = "" if b"\0" in data else COMMENT.sub("", data.decode(errors="replace"))
        folder = os.path.dirname(path)
        found = {self.part(folder)}
        for name in PATH.findall(text):
            found.add(self.part(os.path.normpath(f"{folder}/{name}" if name[0] == "." else name)))
        if re.search(r"Documentation(?!/netlink/)|README\.md|/man\b", text):
            found.add(MANUAL)
        modules = IMPORT.findall(text)
        for test in self.tests:
            place, name = os.path.split(test)
            if place in found and (name[:-3] in modules or name in text or
                                   (path.endswith(".sh") and name[:-3] in re.split(r"\W", text))):
                found.add(test)
        return found - {NOTES}

    def inputs(self, job: Job) -> set[str]:
        files: set[str] = set()
        todo = {SHARED}
        if isinstance(job, TestJob):
            todo.add(job.test.path)
        elif isinstance(job, CommandJob):
            todo.update(self.part(word) for word in job.row.command if word.startswith("tests/"))
            files = self.matching(job.row.reads)
        seen: set[str] = set()
        while todo:
            part = todo.pop()
            seen.add(part)
            paths = self.parts.get(part, [])
            if part not in self.named:
                self.named[part] = {each for path in paths for each in self.named_in(path)}
            files.update(paths)
            todo |= self.named[part] - seen
        return files

    def matching(self, patterns: list[str]) -> set[str]:
        return {path for pattern in patterns for path in fnmatch.filter(self.stamps, pattern)}

    def digest(self, files: Iterable[str], *more: str) -> str:
        lines = [*(f"{path} {self.sums[path]}" for path in sorted(files)), *more]
        return hashlib.sha256("\n".join(lines).encode(errors="replace")).hexdigest()[:16]

    def untouched(self, files: Iterable[str]) -> bool:
        return all(stamp(path) == self.stamps[path] for path in files)
