# SPDX-License-Identifier: GPL-2.0-only
"""A Python program for a released version runs with the current module: with that version's package
and library, with that package and the current library, and with the current package.
"""
import os
import shutil
import subprocess
import sys

from device_lib import kbroker, run
from tap import equal, say
from versions import HERE, TOP, built


def test(version, parts, package, library):
    name = f"the {package} package with the {library} library"
    source = {"released": f"{built(version)}/source", "current": TOP}[package]
    tools = {"released": f"{built(version)}/tools",
             "current": os.path.dirname(shutil.which("kbroker"))}[library]
    path = os.path.realpath(f"{tools}/libkbroker.so.0")
    done = subprocess.run((sys.executable, HERE / version / "program.py", f"{package}-{library}"),
                          env=os.environ | {"PYTHONPATH": f"{source}/tools/python",
                                            "KBROKER_LIBRARY": path},
                          capture_output=True, text=True, check=False)
    lines = done.stdout.splitlines()
    equal(f"{name}: both are loaded", lines[:1],
          [f"{source}/tools/python/kbroker/__init__.py {path}"])
    for part in parts.split():
        say(part in lines, f"{name}: {part}")
    say(not done.returncode, f"{name}: the program succeeds", done.stderr)


def run_program(version, parts):
    """@parts: the words that the program must print"""
    def main():
        kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=1",
                "--config", "transaction.state.log.num.partitions=1")
        test(version, parts, "released", "released")
        test(version, parts, "released", "current")
        test(version, parts, "current", "current")
    run(main)
