# SPDX-License-Identifier: GPL-2.0-only
"""Keeps the work that one broker has left out of the next broker's run."""
import os
import time
from collections.abc import Collection

from servers import Server
from subjects import served_in
from usage import processor_seconds, settle

# A broker is idle while it takes less than this share of a processor.
IDLE = 0.1
LOOK_SECONDS = 0.15


def write_back(server: Server | None) -> None:
    for launcher in served_in(server):
        launcher.shell("sync")
    os.sync()


def wait_until_idle(servers: Collection[Server], seconds: float) -> None:
    """Wait for the brokers, Java's compilers and the host, but no longer than that."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        before = {server: processor_seconds(server) for server in servers}
        time.sleep(LOOK_SECONDS)
        if all(processor_seconds(each) - before[each] < IDLE * LOOK_SECONDS for each in servers):
            break
    settle(end - time.monotonic())
