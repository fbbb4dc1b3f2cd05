# SPDX-License-Identifier: LGPL-2.1-or-later
"""The exceptions."""


class Error(OSError):
    """The broker or the library has refused a call. errno has the number of the cause."""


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
    """Retention has removed records before they were read. The reader continues after them."""


class PartitionsLost(Error):
    """The member has exceeded max_poll, and others have its partitions. It continues with new ones."""


class TransactionAborted(Error):
    """No record of the transaction can be read."""


class JobLost(Error):
    """An answer to a job came too late or was not stored, so the job may be delivered again."""


class JobUnanswered(Error):
    """The program has asked for another job without answering an earlier one."""
