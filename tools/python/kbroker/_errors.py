# SPDX-License-Identifier: LGPL-2.1-or-later
"""The exceptions."""
from collections.abc import Sequence

lazy from ._receipt import Receipt


class Error(OSError):
    """The broker or the library has refused a call. errno has the number of the cause.

    failed: the receipts of the records that have failed, in the order in which they were sent.
    perhaps_stored: repeating the write or the transaction can store a record twice.
    """

    failed: Sequence[Receipt] = ()
    perhaps_stored: bool = False


class LibraryNotFound(Error):
    """libkbroker is missing, or is too old."""


class NoBroker(Error):
    """No broker has its devices in the directory."""


class TopicNotFound(Error):
    """The broker has no topic of this name."""


class TopicGone(Error):
    """The topic was deleted, or the broker has stopped. A write or commit may have succeeded."""


class AccessDenied(Error, PermissionError):
    """This user or container may not use the topic or the group."""


class Unavailable(Error):
    """A leader, a coordinator or replicas are missing. A write or a commit may still take effect."""


class RecordTooLarge(Error):
    """The record exceeds the topic's max.message.bytes."""


class RecordsLost(Error):
    """Retention has removed unread records, or the log has lost its end. The reader continues."""


class PartitionsLost(Error):
    """The member has exceeded max_poll, and others have its partitions. It continues with new ones."""


class TransactionAborted(Error):
    """No record of the transaction can be read."""


class JobLost(Error):
    """An answer to a job came too late or was not stored, so the job may be delivered again."""


class JobUnanswered(Error):
    """The program has asked for another job without answering an earlier one."""


class NotOrdered(Error):
    """The worker requires order by key, and its group does not have share.order.by.key."""


class Stuck(Error):
    """A loop with idle cannot end, since there may be records or jobs that it cannot get."""
