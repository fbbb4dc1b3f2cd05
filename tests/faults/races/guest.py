# SPDX-License-Identifier: GPL-2.0-only
"""Runs in the machine: starts one round after the other, each in a process of its own, and watches
the kernel's log and the clock meanwhile. The first failure ends the run.
"""
import contextlib
import glob
import os
import re
import signal
import sys
import time
from collections import defaultdict

import ledger
import queue_history
import rounds
from tap import plan, results, say

KERNEL, MODULE, PROGRAMS, SECONDS, SEED, KINDS, JITTER = sys.argv[1:]
# Seconds of load in a round, and those that it may take in all before it counts as hung
LOAD, LIMIT = (15, 600) if KERNEL == "smp" else (60, 2400)
COMPLAINT = re.compile(os.environ["KB_COMPLAINTS"])
kmsg = os.open("/dev/kmsg", os.O_RDONLY | os.O_NONBLOCK)


def kernel_said():
    lines = []
    while True:
        try:
            lines.append(os.read(kmsg, 8192).decode(errors="replace").partition(";")[2].split("\n")[0])
        except BrokenPipeError:
            lines.append("WARNING: lines of the kernel's log were overwritten before they were read")
        except BlockingIOError:
            return lines


def complaint():
    """The kernel's log from its first new complaint on"""
    lines = kernel_said()
    for at, line in enumerate(lines):
        if COMPLAINT.search(line):
            time.sleep(2)   # the rest of the report
            lines += kernel_said()
            return lines[at:at + 200]
    return []


def stacks():
    """Those of all tasks; equal ones once"""
    tasks = defaultdict(list)
    for task in glob.glob("/proc/[0-9]*/task/*"):
        with contextlib.suppress(OSError), open(f"{task}/stack") as stack, open(f"{task}/comm") as name:
            tasks[stack.read()].append(f"{name.read().strip()}/{os.path.basename(task)}")
    return [line for stack, names in tasks.items() for line in (" ".join(names), *stack.splitlines())]


def watch(pid):
    """What went wrong in the round of that process"""
    limit = time.monotonic() + LIMIT
    while True:
        ended, status = os.waitpid(pid, os.WNOHANG)
        if lines := complaint():
            return ["the kernel complains:"] + lines
        if ended and not status:
            return []
        if ended and os.waitstatus_to_exitcode(status) != rounds.STUCK:
            return ["the round failed"]
        if ended or time.monotonic() > limit:
            return ["the round hangs; the stacks of all tasks:"] + stacks()
        time.sleep(0.3)


def main():
    os.environ["PATH"] += ":" + PROGRAMS
    os.lseek(kmsg, 0, os.SEEK_END)
    say(len(os.sched_getaffinity(0)) > 1 and "PREEMPT" in os.uname().version, "the kernel has two processors and preempts")
    unnoticed = ledger.unnoticed() + queue_history.unnoticed()
    say(not unnoticed, "the checks notice planted faults", "\n".join(unnoticed))
    kinds, number, end = KINDS.split(","), 0, time.monotonic() + int(SECONDS)
    while all(results) and (number < len(kinds) or time.monotonic() < end):
        kind, seed = kinds[number % len(kinds)], int(SEED) * 1000 + number + 1
        pid = rounds.fork(rounds.play, kind, seed, min(LOAD, int(SECONDS)), LIMIT / 4, MODULE, int(JITTER) * seed % 2 ** 32)
        wrong = watch(pid)
        print("".join(f"# {line}\n" for line in wrong), end="")
        number += 1
        if not say(not wrong, f"round {number}, {kind}"):
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
    return plan()


sys.exit(main())
