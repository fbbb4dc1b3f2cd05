# SPDX-License-Identifier: GPL-2.0-only
"""Runs in a user-mode kernel, and makes each allocation of fork() fail in turn."""
import os
from pathlib import Path

Path("/sys/kernel/debug/failslab/verbose").write_bytes(b"0")
Path("/sys/kernel/debug/failslab/ignore-gfp-wait").write_bytes(b"N")
fail_nth = os.open("/proc/self/fail-nth", os.O_WRONLY)
failed = 0
for nth in range(1, 150):
    os.write(fail_nth, b"%d" % nth)
    try:
        if not os.fork():
            os._exit(0)
    except OSError:
        failed += 1
    os.write(fail_nth, b"0")
print(failed, "forks failed")
