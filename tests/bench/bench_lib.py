# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the benchmarks: building what runs in the virtual machine, running it there, and
making sense of the instruction counter's output."""
import bisect
import collections
import fnmatch
import json
import os
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Sequence

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("KBROKER_BUILD", os.path.join(TOP, "build"))
OUT = os.path.join(BUILD, "bench")
sys.path.append(os.path.join(TOP, "tests/lib/python"))

Part = tuple[object, list[tuple[int, ...]]]


def call(argv: list[str], **options: object) -> str:
    """Run a command here and return what it prints; it must succeed."""
    done = subprocess.run(argv, cwd=TOP, stdout=subprocess.PIPE, text=True, check=False, **options)  # type: ignore[call-overload]
    if done.returncode:
        sys.stdout.write(done.stdout)
        raise SystemExit(f"failed ({done.returncode}): {' '.join(argv)}")
    return str(done.stdout)


def say(words: str) -> None:
    print(f"{time.strftime('%T')} {words}", file=sys.stderr, flush=True)


def matches(name: str, patterns: list[str]) -> bool:
    return any(fnmatch.fnmatch(name, pattern) for pattern in patterns or ["*"])


def commit_of(folder: str) -> str:
    script = 'git -C "$0" describe --always --dirty --exclude "*" 2>/dev/null || echo unknown'
    return call(["sh", "-c", script, folder]).strip()


def host_name() -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        return f"{os.cpu_count()} processors ({re.findall(r'model name.*: (.*)', file.read())[0]})"


def markup(rows: Sequence[Sequence[str]]) -> str:
    """Return a table for the manual."""
    cells = ([*row, *[""] * (len(rows[0]) - len(row))] for row in rows)
    return "\n".join([".. csv-table::\n   :header-rows: 1\n   :delim: ;\n",
                      *(f"   {'; '.join(each)}".rstrip() for each in cells)])


def print_table(rows: Sequence[Sequence[str]]) -> None:
    widths = [max(map(len, column)) for column in zip(*rows)]
    for row in rows:
        print("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())


def build(kernel: str, share: str) -> str:
    """Build the module, the tools, the counter and the clients; return the directory with the clients."""
    call(["tools/build/module", kernel])
    call(["make", "-s", "-C", "tools", f"BUILD={BUILD}/tools"])
    return build_clients(share)


def build_clients(share: str) -> str:
    """Build the counter and the clients, and return the clients' directory."""
    share = os.path.join(OUT, share)
    shutil.rmtree(share, ignore_errors=True)
    os.makedirs(os.path.join(share, "bin"))
    here = os.path.join(TOP, "tests/bench")
    flags = ["-O2", "-g", "-Wall", "-Wextra"]
    call(["gcc", *flags, "-shared", "-fPIC", "-fvisibility=hidden", "-o", f"{OUT}/icount.so", f"{here}/icount.c"])
    call(["gcc", *flags, "-o", f"{share}/bin/icount-mark", f"{here}/icount-mark.c"])
    for name in ("client", "load"):
        call(["gcc", *flags, f"-I{TOP}/tools/lib", f"-I{TOP}/uapi", "-o", f"{share}/bin/{name}", f"{here}/{name}.c",
              f"{BUILD}/tools/codec.a", f"{BUILD}/tools/libkbroker.a",
          "-lz", "-llz4", "-lzstd", "-lpthread"])
    return share


def counted(share: str, profile: bool = False) -> list[str]:
    """Options of tools/vm/qemu/run for a machine whose instructions are counted into SHARE/counts."""
    # Every byte of a rep movsb would count as an instruction.
    return ["--smp", "1", "--cpu", "max,-erms,-fsrm", "--plugin",
            f"{OUT}/icount.so,out={share}/counts" + (f",profile={share}/profile" if profile else "")]


def machine(kernel: str, what: str, share: str, records: int, *options: str, shrink: int = 1) -> dict[str, Part]:
    """Run a part of tests/bench/guest in the virtual machine; return {section: (output, counts)}."""
    text = call(["tools/vm/qemu/run", "--kernel", kernel, "--disk", "3072", "--memory", "2048", "--share", share,
                 "--timeout", "1500", *options, "--", os.path.join(TOP, "tests/bench/guest"), what, share, str(records),
                 str(shrink)])
    counts: list[tuple[int, ...]] = []
    if os.path.exists(os.path.join(share, "counts")):
        with open(os.path.join(share, "counts"), encoding="ascii") as lines:
            counts = [tuple(map(int, line.split())) for line in lines]
    found = {}
    for line in text.splitlines():
        if line.startswith("{"):
            part = json.loads(line)
            found[part["section"]] = (part["output"], counts[part.get("from", 0):part.get("to", 0)])
    return found


def brackets(counts: list[tuple[int, ...]], first: int, last: int) -> list[list[int]]:
    """Instructions (user, kernel, modules) between pairs of markers."""
    begin, deltas = None, []
    for mark, *values in counts:
        if mark == first:
            begin = values
        elif mark == last and begin:
            deltas.append([b - a for a, b in zip(begin, values)])
            begin = None
    return deltas


def by_function(share: str, name: str) -> collections.Counter[str]:
    """Instructions of the last round of a section, in a machine that was counted with a profile."""
    with open(os.path.join(share, "kallsyms"), encoding="ascii") as text:
        symbols = sorted((int(line.split()[0], 16), " ".join(line.split()[2:])) for line in text)
    starts = [address for address, _ in symbols]
    total: collections.Counter[str] = collections.Counter()
    with open(os.path.join(share, f"profile-{name}"), encoding="ascii") as text:
        for line in text:
            address, count = line.split()
            at = int(address, 16)
            total[symbols[bisect.bisect(starts, at) - 1][1] if at >> 63 else "user space"] += int(count)
    return total


def print_profile(share: str, name: str, units: float) -> None:
    """Where the last round of a section spent its instructions, by functions, for each of its units."""
    total = by_function(share, name)
    print(f"{sum(total.values()) / units:12.3f} {name}, all")
    for function, count in total.most_common(70):
        print(f"{count / units:12.3f} {function}")
