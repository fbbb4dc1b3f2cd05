#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""parts.py [PART]...: the checks that run beside the Kubernetes of "cluster". Prints TAP."""
import os
import sys
import time
from pathlib import Path

CACHE = os.environ["KBROKER_CACHE"]
os.environ["KBROKER_RCLONE"] = f"{CACHE}/rclone/bin/rclone"
sys.dont_write_bytecode = True
sys.path.insert(1, str(Path(__file__).resolve().parents[3] / "lib/python"))
import changes  # noqa: E402
import secured  # noqa: E402
from kube_lib import Logs, Release  # noqa: E402
from scrape import scrape  # noqa: E402
from tap import aborted, diag, done_testing  # noqa: E402

# These share a release and a producer.
UNDER_LOAD = {
    "update": changes.update, "restart": changes.restart, "scrape": scrape,
    "scale": changes.scale, "rollback": changes.roll_back, "refill": changes.refill,
    "expand": changes.expand, "delete": changes.delete_all, "evict": changes.evict}
# Each of these has a release of its own.
ALONE = {"secured": secured.page, "existing": secured.existing}


def timed(name, part, *arguments):
    begin = time.monotonic()
    result = part(*arguments)
    diag(f"The part {name} took {time.monotonic() - begin:.0f} s.")
    return result


def main(chosen):
    logs = Logs()
    if loaded := [name for name in chosen if name in UNDER_LOAD]:
        with Release() as release:
            ledger = timed("install", changes.install, release, logs)
            for name in loaded:
                timed(name, UNDER_LOAD[name], release, ledger)
            ledger.check()
    for name in chosen:
        if name in ALONE:
            with Release() as release:
                timed(name, ALONE[name], release)
    logs.check()


PARTS = [*UNDER_LOAD, *ALONE]
if set(sys.argv[1:]) - set(PARTS):
    sys.exit(f"parts.py: the parts are {', '.join(PARTS)}")
try:
    main(sys.argv[1:] or PARTS)
except Exception:
    aborted()
done_testing()
