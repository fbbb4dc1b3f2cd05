#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Python program for 0.4.0 runs with the current module: with the package and the library of
0.4.0, with that package and the current library, and with the current package.
"""
import os
import shutil
import subprocess
import sys

from device_lib import kbroker, run
from tap import equal, say
from versions import HERE, TOP, built

PACKAGES = {"released": f"{built('4')}/source/tools/python", "current": f"{TOP}/tools/python"}
LIBRARIES = {"released": f"{built('4')}/tools", "current": os.path.dirname(shutil.which("kbroker"))}
PARTS = "records partitioners transactions groups answers changes coroutines errors".split()


def test(package, library):
    name = f"the {package} package with the {library} library"
    path = os.path.realpath(f"{LIBRARIES[library]}/libkbroker.so.0")
    done = subprocess.run((sys.executable, HERE / "4/program.py", f"{package}-{library}"),
                          env=os.environ | {"PYTHONPATH": PACKAGES[package],
                                            "KBROKER_LIBRARY": path},
                          capture_output=True, text=True, check=False)
    lines = done.stdout.splitlines()
    equal(f"{name}: both are loaded", lines[:1],
          [f"{PACKAGES[package]}/kbroker/__init__.py {path}"])
    for part in PARTS:
        say(part in lines, f"{name}: {part}")
    say(not done.returncode, f"{name}: the program succeeds", done.stderr)


def main():
    kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=1",
            "--config", "transaction.state.log.num.partitions=1")
    test("released", "released")
    test("released", "current")
    test("current", "current")


run(main)
