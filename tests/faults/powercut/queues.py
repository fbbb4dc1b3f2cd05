# SPDX-License-Identifier: GPL-2.0-only
"""The queues of the power-cut test."""
PHASE = GROUP = "queues"
PARTITIONS = 2
# Topics and their flush.policy. The log of the second can lose jobs that the group has finished.
TOPICS = {"durable": "sync", "lazy": "async"}
# The notes: jobs were written, a worker is about to accept them, its fsync() has returned
WRITTEN, ACCEPTS, STORED = "written", "accepts", "stored"
# A worker has got them, is about to cancel or revoke them, and its fsync() after a cancellation has returned
GOT, CANCELS, REVOKES, CANCELLED = "got", "cancels", "revokes", "cancelled"
