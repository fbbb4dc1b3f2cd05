# SPDX-License-Identifier: GPL-2.0-only
"""The command line of tests/run, which rows of tests/suites use, too."""
import argparse
import os

from . import TIERS

# $KERNEL in tests/suites is one of these.
KERNELS = ("6.1", "6.12", "7.3")


def positive(text: str) -> int:
    if not text.strip().isdecimal() or not int(text):
        raise argparse.ArgumentTypeError(f"{text} is not a whole number above 0")
    return int(text)


def default_jobs() -> int:
    """Many jobs wait for a part of their time, and a machine may take 2 GiB."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return max(2, min(len(os.sched_getaffinity(0)) + 2, memory >> 31))


def parse(argv: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tests/run", epilog="tests/README.rst shows how to run and add a test.",
        description="Build what tests need, run them, and end with one line of counts.")
    add = parser.add_argument
    add("paths", nargs="*", metavar="PATH",
        help="a test or a folder, or only its name, or a suite of tests/suites")
    add("--tier", choices=TIERS, type=str.lower,
        help="this tier and those before it; default: check, or all for a folder")
    for tier in TIERS[1:]:
        add(f"--{tier}", dest="tier", action="store_const", const=tier, help=argparse.SUPPRESS)
    add("--on", metavar="KERNEL", type=str.lower,
        help="run each test once on uml, native, kcsan, or a kernel of tools/build/kernels")
    add("--named", metavar="KERNEL", help="of a folder, only the tests whose head names this kernel")
    add("--clock", choices=("real", "simulated"), type=str.lower,
        help="the clock of the user-mode kernel")
    add("--leaks", action="store_true", help="look for leaks there, on the real clock")
    add("--repeat", type=positive, default=1, metavar="N", help="run N times; all must pass")
    add("--again", action="store_true", help="forget the earlier results of these tests")
    add("--timeout", type=positive, metavar="SECONDS", help="stop a test after this real time")
    add("--jobs", type=positive, default=default_jobs(), metavar="N", help="tests at a time")
    add("--kernel", choices=KERNELS,
        help="$KERNEL of the long suites; default: chosen by the module's sources")
    add("--list", action="store_true", help="only list the tests, with their tiers and seconds")
    add("--verbose", action="store_true", help="show what the tests print")
    add("--record", action="store_true",
        help="only copy the durations of this tree to tests/runner/recorded")
    return parser.parse_intermixed_args(argv)
