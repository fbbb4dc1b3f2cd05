#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Two commands can wait for the same stop, as when "broker stop --now" hurries a plain one.
Both then unmount the devices, and both must succeed.
"""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from device_lib import DEV, DIR, kbroker, run
from tap import equal, say, skip_all
from waits import wait_for


def main():
    with tempfile.NamedTemporaryFile("r") as trace, subprocess.Popen(
            ("strace", "-D", "-o", trace.name, "-e", "trace=umount2",
             "-e", "inject=umount2:delay_enter=3600s", "kbroker", "broker", "stop"),
            stderr=subprocess.PIPE, text=True) as slower:
        wait_for(lambda: "umount2(" in trace.read())
        # This stands for the faster command.
        faster = subprocess.run(("umount", DEV), check=False)
        status = pathlib.Path(f"/proc/{slower.pid}/status").read_text()
        os.kill(int(re.search(r"TracerPid:\s+([1-9]\d*)", status)[1]), signal.SIGKILL)
        errors = slower.communicate()[1]
    equal("a stop succeeds if another has just unmounted the devices",
          (faster.returncode, slower.returncode, errors), (0, 0, ""))
    kbroker("broker", "start", "--dir", DIR)
    say(os.path.ismount(DEV), "the next start mounts them again")


if not shutil.which("strace"):
    skip_all("strace is not installed")
run(main)
