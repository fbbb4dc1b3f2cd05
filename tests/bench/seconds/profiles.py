# SPDX-License-Identifier: GPL-2.0-only
"""Where the host and kbroker's machine spend their time in a run."""
import bisect
import collections
import signal
import subprocess
import time
from collections.abc import Callable

from bench_lib import call
from loads import Figures
from servers import DATA, Machine

LINES = 50


def profile(machine: Machine, title: str, unit: str, measure: Callable[[], Figures]) -> Figures:
    """A user-mode kernel is a program of the host, so the host's perf sees the addresses of its functions.

    The figures of the run must have "ended", "seconds" and "UNITs_per_second".
    """
    symbols = sorted((int(line.split()[0], 16), line.split()[2]) for line in machine.run("cat /proc/kallsyms").splitlines())
    with subprocess.Popen(["perf", "record", "-qaBN", "-F", "1999", "-e", "cpu-clock", "-k", "realtime", "-o", f"{DATA}/perf"]) as perf:
        try:
            time.sleep(0.3)
            run = measure()
        finally:
            perf.send_signal(signal.SIGINT)
    inside: collections.Counter[str] = collections.Counter()
    outside: collections.Counter[str] = collections.Counter()
    for line in call(["perf", "script", "-i", f"{DATA}/perf", "-F", "comm,pid,time,period,ip"]).splitlines():
        *program, pid, when, ns, address = line.split()
        if 0 <= run["ended"] - float(when.rstrip(":")) <= run["seconds"]:
            at = bisect.bisect(symbols, (int(address, 16) + 1, ""))
            if 0 < at < len(symbols):
                inside[symbols[at - 1][1]] += int(ns)
            else:
                outside[" ".join(program).rstrip("-0123456789") if int(pid) > 0 else "(idle, or no part of the benchmark)"] += int(ns)
    units = run[f"{unit}s_per_second"] * run["seconds"]
    for where, spent, lines in ("the machine's kernel", inside, LINES), ("the host's threads, without that kernel", outside, LINES // 5):
        print(f"\n{title}: {spent.total() / units:,.0f} ns a {unit} in {where}")
        for name, total in spent.most_common(lines):
            print(f"{total / units:12.1f} {total / spent.total():6.1%} {name}")
    return run
