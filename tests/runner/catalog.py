# SPDX-License-Identifier: GPL-2.0-only
"""Reads which tests and suites exist: the rows of tests/suites, and the heads of the tests."""
import dataclasses
import itertools
import os
import re
import shlex
import subprocess
from pathlib import Path

from . import TIERS, TOP, Mistake


@dataclasses.dataclass
class Host:
    """The answers of tools/build/common.sh for this machine."""
    first: str
    second: str
    sample: str
    complaints: str
    suffixes: dict[str, str]    # kernel -> "-ARCH" if it is of another architecture, or ""

    @classmethod
    def ask(cls) -> Host:
        script = '''. "$0"; kb_check_kernels; kb_sample_kernel; echo "$KB_COMPLAINTS"
            for k in $(kb_kernel_names); do echo "$k $(kb_arch_suffix $(kb_kernel_arch $k))"; done'''
        kernels, sample, complaints, *rows = subprocess.check_output(
            ("bash", "-c", script, TOP / "tools/build/common.sh"), text=True).splitlines()
        first, second = kernels.split()
        suffixes = {"uml": "", "kcsan": ""} | dict(row.split(" ") for row in rows)
        return cls(first, second, sample, complaints, suffixes)


@dataclasses.dataclass
class Row:
    """A row of tests/suites, whose head explains the fields."""
    name: str
    when: str
    needs: list[str]
    command: list[str]
    reads: list[str] = dataclasses.field(default_factory=list)
    within: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Test:
    """A program that runs inside a machine, as its head describes it."""
    path: str
    folder: Row
    tier: str = "all"
    kernels: tuple[str, ...] = ("uml",)
    clock: str = ""     # empty if it works on both
    needs: tuple[str, ...] = ()
    timeout: int = 300
    disk: int = 0
    allow: str = ""


def read_rows(host: Host, kernel: str) -> dict[str, Row]:
    text = (TOP / "tests/suites").read_text(encoding="utf-8")
    for name, value in (("$KERNEL", kernel), ("$FIRST", host.first), ("$SECOND", host.second)):
        text = text.replace(name, value)
    rows: list[Row] = []
    for number, line in enumerate(text.splitlines(), 1):
        words = shlex.split(line, comments=True)
        if not words:
            continue
        if rows and words[0] in ("command:", "reads:", "within:"):
            getattr(rows[-1], words[0][:-1]).extend(words[1:])
        elif len(words) < 3 or words[1] not in (*TIERS, "build", "folder"):
            raise Mistake(f"tests/suites:{number}: a row has a name, a tier, builds and a command")
        elif any(row.name == words[0] for row in rows):
            raise Mistake(f"tests/suites:{number}: another row is named {words[0]}")
        else:
            needs = [] if words[2] == "-" else words[2].split(",")
            rows.append(Row(words[0], words[1], needs, words[3:]))
    builds = {row.name for row in rows if row.when == "build"}
    for row in rows:
        for need in set(row.needs) - builds:
            raise Mistake(f"tests/suites: {row.name} needs {need}, which is no build")
    return {row.name: row for row in rows}


def read_test(file: Path, folder: Row, host: Host, rows: dict[str, Row]) -> Test:
    test = Test(str(file.relative_to(TOP)), folder)
    text = file.read_bytes().decode(errors="replace")
    if not re.match(r"#![^\r\n]*\n", text):
        raise Mistake(f"{test.path}: a test begins with #!, and has neither a BOM nor CRLF")
    if not os.access(file, os.X_OK):
        raise Mistake(f"{test.path}: make this test executable, or remove its #! line")
    for line in itertools.takewhile(lambda line: line[:1] in "#", text.splitlines()):
        match = re.fullmatch(r"#\s*(tier|kernels?|clock|needs|timeout|disk|allow)\s*:\s*(.*?)\s*",
                             line, re.IGNORECASE)
        if not match:
            continue
        key, value = match[1].lower(), match[2].lower()
        words = tuple(value.replace(",", " ").split())
        if key == "tier":
            test.tier, valid, wanted = value, value in TIERS, "one of " + ", ".join(TIERS)
        elif key.startswith("kernel"):
            test.kernels, valid = words, set(words) <= set(host.suffixes)
            wanted = "some of " + ", ".join(host.suffixes)
        elif key == "clock":
            test.clock = "".join(words[:1])
            valid = test.clock == "simulated" or (test.clock == "real" and len(words) > 2)
            wanted = '"simulated", or "real, because" and the reason'
        elif key == "needs":
            test.needs, valid, wanted = words, set(words) <= set(rows), "builds of tests/suites"
        elif key == "allow":
            test.allow, valid, wanted = match[2], is_pattern(match[2]), "a regular expression"
        else:
            valid, wanted = value.isdecimal(), "a number without a unit"
            setattr(test, key, int(value) if valid else 0)
        if not valid or not words:
            raise Mistake(f'{test.path}: "{line}" needs {wanted}')
    return test


def is_pattern(text: str) -> bool:
    try:
        re.compile(text)
    except re.error:
        return False
    return True


def read_tests(host: Host, rows: dict[str, Row]) -> list[Test]:
    """Returns the scripts of all folders. The last row that matches a folder describes it."""
    folders = {path: row for row in rows.values() if row.when == "folder"
               for path in TOP.glob(row.name)}
    return [read_test(file, row, host, rows)
            for path, row in sorted(folders.items())
            for file in sorted([*path.glob("*.sh"), *path.glob("*.py")])
            if os.access(file, os.X_OK) or b"#!" in file.read_bytes()[:5]]
