# SPDX-License-Identifier: GPL-2.0-only
"""For tests of the Python package, which this module copies out of the checkout and imports."""
import asyncio
import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import textwrap

from device_lib import DEV, records_of, run
from tap import aborted, say

LONG = 60
TOP = os.path.abspath(f"{__file__}/../../../..")
_directory = tempfile.TemporaryDirectory()
SITE = _directory.name
shutil.copytree(f"{TOP}/tools/python/kbroker", f"{SITE}/kbroker")
sys.path.insert(0, SITE)
# The programs of a test need not compile the package again.
_before, sys.dont_write_bytecode = sys.dont_write_bytecode, False
import kbroker  # noqa: E402
sys.dont_write_bytecode = _before


@contextlib.contextmanager
def raises(name, kind, words=""):
    """The list gets the exception."""
    caught = []
    try:
        yield caught
    except BaseException as error:
        caught.append(error)
        say(isinstance(error, kind) and words in str(error), name, repr(error))
    else:
        say(False, name, "nothing was raised")


def put(name, *values, **options):
    with kbroker.Producer(name) as producer:
        for value in values:
            producer.send(value, **options)


def stored(name, partition=0):
    return [record["value"] for record in records_of(f"{DEV}/{name}/{partition}")]


def start(program, *arguments, **environment):
    """The program is a file, so that multiprocessing can import it."""
    with tempfile.NamedTemporaryFile("w", suffix=".py", dir=SITE, delete=False) as file:
        file.write(textwrap.dedent(program))
    # Python warns of each fork() beside threads, which some of the programs do on purpose.
    python = sys.executable, "-u", "-W", "ignore:This process:DeprecationWarning"
    return subprocess.Popen((*python, file.name, *arguments), text=True,
                            env=os.environ | environment, stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def end_of(process):
    """The output and the status"""
    return process.communicate(timeout=3 * LONG)[0], process.returncode


def python(program, *arguments, **environment):
    return end_of(start(program, *arguments, **environment))[0]


def run_parts(*parts):
    """The frame of a test with one broker. A part may be a coroutine function."""
    def main():
        for part in parts:
            try:
                if asyncio.iscoroutine(result := part()):
                    asyncio.run(result)
            except Exception:
                aborted()

    run(main)
