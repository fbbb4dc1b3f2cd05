# SPDX-License-Identifier: GPL-2.0-only
"""Times kbroker-serve's work beside a shell loop, and its transform beside one that runs inside.

    tests/system/serve/run tests/bench/workers.py [JOBS [RECORDS [ROUNDS]]]

Each time includes the start of the program. Records have 100 bytes, in three partitions.
"""
import statistics
import sys
import time

from serve_lib import AS_USER, Broker, call, run
from tap import diag, equal

JOBS, RECORDS, ROUNDS = (*map(int, sys.argv[1:]), *(1000, 1000000, 3)[len(sys.argv) - 1:])


def seconds(name, *words, **more):
    began = time.monotonic()
    equal(f"{name} succeeds", call(*words, **more), (0, "", ""))
    return time.monotonic() - began


def job_cost(number, *command):
    loop = seconds("the loop", "-c", f'for i in {{1..{JOBS}}}; do "$@"; done', "-", *command,
                   program=(*AS_USER, "bash"))
    return seconds("work", "work", "jobs", "-qG", f"w{number}", "-c", JOBS, *command) / loop


def transform_gain(number):
    def copy(name, *before):
        return seconds(name, *before, "transform", "in", "out", "-qG", f"{name}{number}", "--idle",
                       "1ms", "/bin/cat")

    return copy("inside", "exec", "kbroker") / copy("host")


def show(name, ratios):
    diag(f"{name}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


def main():
    with Broker("--no-web", "--host-files", "-t", "jobs:1", "-t", "in:3", "-t", "out:3"):
        call("produce", "jobs", given="job\n" * JOBS)
        call("produce", "in", given=f"{0:0100}\n" * RECORDS)
        show("time of a job / a loop's start", [job_cost(i, "/bin/true") for i in range(ROUNDS)])
        show("throughput on the host / inside", [transform_gain(i) for i in range(ROUNDS)])


run(main)
