# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of a standalone broker that has several disks, of which it runs one at a time."""
import contextlib
import os
import shutil

import tier_lib
from backup_lib import PLACE, call
from device_lib import DIR, kbroker
from hold_lib import OFTEN
from tap import aborted
from tier_histories import Ledger, copy
from tier_lib import LOCATION, tiered

OTHER, SNAPSHOT = f"{DIR}.other", f"{DIR}.snapshot"


@contextlib.contextmanager
def stopped(then=DIR):
    """Stop the broker, and afterwards start it from the directory @then."""
    kbroker("broker", "stop")
    yield
    kbroker("broker", "start", "--dir", then, "--config", OFTEN)


def switch(path):
    with stopped(path):
        pass


def snapshot(target=SNAPSHOT):
    with stopped():
        copy(DIR, target)


def roll_back():
    with stopped():
        copy(SNAPSHOT, DIR)


def run(*parts):
    """Each part gets a new broker and store, the ledger of an empty topic, and the service."""
    def main(service):
        for part in parts:
            try:
                tiered(part.__name__)
                part(Ledger(part.__name__), service)
            except Exception:
                aborted()
            service.kill()
            call("broker", "stop", "--now")
            for path in OTHER, SNAPSHOT, DIR, f"{PLACE}/_tier":
                shutil.rmtree(path, ignore_errors=True)
            os.mkdir(DIR)
            kbroker("broker", "start", "--dir", DIR, "--config", OFTEN)
            kbroker("broker", "alter", "--config", f"{LOCATION}={PLACE}")
            service.start()
    tier_lib.run(main)
