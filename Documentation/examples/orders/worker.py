#!/usr/bin/env python3.15
# SPDX-License-Identifier: GPL-2.0-only
"""Passes the orders on to the warehouse, each customer's in the order in which they came."""
import logging
import signal

import kbroker
from ship import ship

with kbroker.Worker("orders", "shipping", ordered=True, wait=True) as worker:
    signal.signal(signal.SIGTERM, lambda *_: worker.stop())
    for job in worker:
        try:
            # Leaving the block accepts the job, and an exception retries it.
            with job:
                if not ship(job.value):
                    job.reject("the warehouse refuses the order")
        except Exception as error:
            logging.warning("job %d/%d, attempt %d: %s", job.partition, job.offset, job.attempt,
                            error)
