# SPDX-License-Identifier: GPL-2.0-only
"""Where the host and kbroker's machine spend their time in a run."""
import bisect
import collections
import re
import signal
import subprocess
import time
from collections.abc import Callable

from bench_lib import call
from timed.results import Figures
from timed.servers import LOGS, Kernel, Server, kernels_of
from timed.usage import family

SAMPLES = f"{LOGS}/perf.data"
SAMPLE = re.compile(r"^ *(.*?) +(-?\d+) +([\d.]+): +(\d+) +([0-9a-f]+) (.*)$", re.MULTILINE)
# The parts of a profile, and the lines that each has
INSIDE, BENEATH, OTHERS = "kbroker's kernel", "the host, for kbroker's threads", "other threads"
LINES = {INSIDE: 50, BENEATH: 30, OTHERS: 10}


def symbols_of(kernel: Kernel) -> list[tuple[int, str]]:
    return sorted((int(words[0], 16), " ".join(words[2:]))
                  for words in map(str.split, kernel.shell("cat /proc/kallsyms").splitlines()))


def profile(server: Server, title: str, unit: str, measure: Callable[[], Figures]) -> Figures:
    """A user-mode kernel is a program of the host, so the host's perf sees its addresses.

    The figures of the run must have "ended", "seconds" and "UNITs_per_second", unless the unit is
    "second". The nodes of a cluster are added up.
    """
    kernels = {node: symbols_of(node) for node in kernels_of(server)}
    with subprocess.Popen(["perf", "record", "-qaBN", "-F", "1999", "-e", "cpu-clock",
                           "-k", "realtime", "-o", SAMPLES]) as perf:
        try:
            time.sleep(0.3)
            run = measure()
        finally:
            perf.send_signal(signal.SIGINT)
    ours = {pid: symbols for node, symbols in kernels.items() for pid in family(node)}
    parts = {where: collections.Counter[str]() for where in LINES}
    text = call(["perf", "script", "-i", SAMPLES, "-F", "comm,pid,time,period,ip,sym"])
    for program, pid, when, ns, address, function in SAMPLE.findall(text):
        if not 0 <= run["ended"] - float(when) <= run["seconds"]:
            continue
        if (symbols := ours.get(int(pid))) is None:
            name = program.rstrip("-0123456789") if int(pid) > 0 else "(idle, or not visible)"
            parts[OTHERS][name] += int(ns)
        elif 0 < (at := bisect.bisect(symbols, (int(address, 16) + 1, ""))) < len(symbols):
            parts[INSIDE][symbols[at - 1][1]] += int(ns)
        else:
            parts[BENEATH][f"{program}: {function}"] += int(ns)
    units = run["seconds"] * (1 if unit == "second" else run[f"{unit}s_per_second"])
    for where, spent in parts.items():
        print(f"\n{title}: {spent.total() / units:,.0f} ns a {unit} in {where}")
        for name, total in spent.most_common(LINES[where]):
            print(f"{total / units:12.1f} {total / spent.total():6.1%} {name}")
    return run
