# SPDX-License-Identifier: LGPL-2.1-or-later
"""Produce, consume and work on queues through the devices of a kbroker on this machine.

    with kbroker.Producer("orders") as orders:
        orders.send("two coffees", key="alice")

    with kbroker.Member("orders", "billing") as billing:
        for record in billing:
            print(record.key, record.text)

Durations are in seconds. A method whose name has an "a" in front, such as aflush(), is the same for asyncio.
"""
from ._errors import (AccessDenied, Error, JobLost, JobUnanswered, LibraryNotFound, NoBroker, PartitionsLost, RecordsLost,
                      RecordTooLarge, TopicGone, TopicNotFound, TransactionAborted, Unavailable)
from ._producer import Producer, Transaction
from ._readers import Consumer, Job, Member, Record, Worker

__version__ = "0.5.0"
__all__ = ["AccessDenied", "Consumer", "Error", "Job", "JobLost", "JobUnanswered", "LibraryNotFound", "Member", "NoBroker",
           "PartitionsLost", "Producer", "Record", "RecordTooLarge", "RecordsLost", "TopicGone", "TopicNotFound",
           "Transaction", "TransactionAborted", "Unavailable", "Worker"]

# Tracebacks show the public names.
for _exception in (Error, *Error.__subclasses__()):
    _exception.__module__ = __name__
