#!/usr/bin/env python3.15
# SPDX-License-Identifier: GPL-2.0-only
"""Passes the order on standard input on to the warehouse."""
import os
import sys
from contextlib import closing
from http.client import HTTPConnection

WAREHOUSE = os.environ["WAREHOUSE"]


def ship(order: bytes | None) -> bool:
    """Return False if the warehouse refuses the order. Other failures raise an exception."""
    # A restart of the broker waits ten seconds for a job, so the job must take less.
    with closing(HTTPConnection(WAREHOUSE, timeout=4)) as warehouse:
        warehouse.request("POST", "/", order, {"Content-Type": "application/json"})
        status = warehouse.getresponse().status
    if status != 422 and not 200 <= status < 300:
        raise OSError(f"the warehouse answers {status}")
    return status != 422


if __name__ == "__main__":
    # Status 65 rejects the job, and the status 1 of an exception retries it.
    sys.exit(0 if ship(sys.stdin.buffer.read()) else 65)
