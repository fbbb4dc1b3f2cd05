# SPDX-License-Identifier: LGPL-2.1-or-later
"""Cancelling a job without being a worker."""
import errno
import os

from . import _errors, _waiting
from ._client import directory, failure, missing
from ._library import group_name, library, number, repeat, string


def cancel(topic: str, group: str, partition: int, offset: int, *,
           devices: str | os.PathLike[str] | None = None) -> bool:
    """Finish a job of a queue, so that no worker gets it, and wait until that is on disk.

    The result is False if the job was finished already. A worker that has begun it is not
    interrupted, but its answer raises JobLost. The caller must be allowed to write the topic.
    """
    mount = directory(devices)
    result = repeat(library().kbroker_job_cancel, string("devices", mount), string("topic", topic),
                    group_name(group), number("partition", partition, 0, 2**31 - 1),
                    number("offset", offset, 0, 2**63 - 1))
    if result in (0, -errno.EALREADY):
        return result == 0
    no_queue = _errors.Error, f"there is no queue {group!r}; its first worker creates it"
    raise failure(result, f"cancel the job {partition}:{offset} of {topic!r}", {
        errno.ENOENT: no_queue if os.path.isdir(f"{mount}/{topic}") else missing(topic, mount),
        errno.EBUSY: (_errors.Error, "the group is a consumer group, not a queue"),
        errno.EINVAL: (_errors.Error, "the topic has no such partition, or a name has a slash"),
        errno.ERANGE: (_errors.Error, "the topic has no such record"),
        errno.ENOBUFS: (_errors.Error, "more jobs than share.partition.max.waiting come before it")})


async def acancel(topic: str, group: str, partition: int, offset: int, *,
                  devices: str | os.PathLike[str] | None = None) -> bool:
    """cancel() for asyncio"""
    return await _waiting.acall(lambda: cancel(topic, group, partition, offset, devices=devices))
