#!/usr/bin/env python3.15
# SPDX-License-Identifier: GPL-2.0-only
"""Passes the orders on to the warehouse, each customer's in the order in which they came."""
import logging
import os
import signal
from contextlib import closing
from http.client import HTTPConnection

import kbroker

WAREHOUSE = os.environ["WAREHOUSE"]


def ship(job: kbroker.Job) -> None:
    # A restart of the broker waits ten seconds for a job, so the job must take less.
    with closing(HTTPConnection(WAREHOUSE, timeout=4)) as warehouse:
        warehouse.request("POST", "/", job.value, {"Content-Type": "application/json"})
        status = warehouse.getresponse().status
    if status == 422:
        job.reject("the warehouse refuses the order")
    elif not 200 <= status < 300:
        raise OSError(f"the warehouse answers {status}")


with kbroker.Worker("orders", "shipping", ordered=True, wait=True) as worker:
    signal.signal(signal.SIGTERM, lambda *_: worker.stop())
    for job in worker:
        try:
            # Leaving the block accepts the job, and an exception retries it.
            with job:
                ship(job)
        except Exception as error:
            logging.warning("job %d/%d, attempt %d: %s", job.partition, job.offset, job.attempt,
                            error)
