# SPDX-License-Identifier: LGPL-2.1-or-later
"""Produce, consume and work on queues through the devices of a kbroker on this machine.

    with kbroker.Producer("orders") as orders:
        orders.send("two coffees", key="alice")

    with kbroker.Member("orders", "billing") as billing:
        for record in billing:
            print(record.key, record.text)

Durations are in seconds. A method whose name has an "a" in front, such as aflush(), is the same for asyncio.
"""
import sys

# kbroker-serve offers this package to any Python of the host, without pip's check.
if sys.version_info < (3, 15):  # noqa: UP036
    raise ImportError(f"kbroker needs Python 3.15 or later, but {sys.executable} is "
                      f"{sys.version.split()[0]}")

from ._cancel import acancel, cancel
from ._consumer import Consumer
from ._errors import (AccessDenied, Error, JobLost, JobUnanswered, LibraryNotFound, NoBroker,
                      NotOrdered, PartitionsLost, RecordTooLarge, RecordsLost, Stuck, TopicGone,
                      TopicNotFound, TransactionAborted, Unavailable)
from ._job import Job
from ._member import Member
from ._producer import Producer
from ._reader import Record
from ._receipt import Receipt
from ._transaction import Transaction
from ._worker import Worker

__version__ = "0.8.0"
__all__ = ["AccessDenied", "Consumer", "Error", "Job", "JobLost", "JobUnanswered",
           "LibraryNotFound", "Member", "NoBroker", "NotOrdered", "PartitionsLost", "Producer",
           "Receipt", "Record", "RecordTooLarge", "RecordsLost", "Stuck", "TopicGone",
           "TopicNotFound", "Transaction", "TransactionAborted", "Unavailable", "Worker", "acancel",
           "cancel"]

# Tracebacks show the public names.
for _exception in (Error, *Error.__subclasses__()):
    _exception.__module__ = __name__
