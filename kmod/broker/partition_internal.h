/* SPDX-License-Identifier: GPL-2.0-only */
/* Helpers of partition.c, partition_write.c and partition_read.c that run for every batch. */
#ifndef _KBR_BROKER_PARTITION_INTERNAL_H
#define _KBR_BROKER_PARTITION_INTERNAL_H

#include "broker/partition.h"
#include "broker/replica.h"

/* Return the errno for a partition that is not LEADER: -EREMOTE if this broker follows or has no replica, else -EIO. */
static inline int kbr_partition_stopped(const struct kbr_partition *part)
{
	u8 state = kbr_partition_state(part);

	return state == KBR_PARTITION_FOLLOWER || state == KBR_PARTITION_REMOTE ? -EREMOTE : -EIO;
}

/* Return 0 if @part accepts appends. The caller is in an I/O section (kbr_broker.io). */
static inline int kbr_partition_writable(const struct kbr_partition *part)
{
	if (unlikely(kbr_topic_gone(part->topic)))
		return -ENODEV;
	if (likely(kbr_partition_state(part) == KBR_PARTITION_LEADER))
		return 0;
	return kbr_partition_stopped(part);
}

static inline void kbr_partition_wake_readers(struct kbr_partition *part)
{
	/*
	 * Wake all readers, since each has its own position. Pass no poll key, because io_uring would trust it, and the
	 * wake-up may bring no unread record.
	 *
	 * wq_has_sleeper()'s barrier orders the high watermark before the checks of both wait queues; it pairs with the
	 * one in prepare_to_wait() and kbr_poll_wait().
	 */
	if (wq_has_sleeper(&part->wait))
		wake_up_all(&part->wait);
	/* ordered by the barrier of wq_has_sleeper() above */
	if (waitqueue_active(&part->topic->wait))
		wake_up_all(&part->topic->wait);
}

/* Raise a leader's high watermark to the last committed offset. */
static inline void kbr_partition_raise_leaders_hw(struct kbr_partition *part)
{
	if (unlikely(part->replicas))
		kbr_replica_raise_hw(part);
	else
		kbr_partition_raise_hw(part, READ_ONCE(part->topic->config.flush_async) ?
					     kbr_log_end(&part->log) : kbr_log_synced(&part->log));
}

static inline bool kbr_partition_has_followers(const struct kbr_partition *part)
{
	return part->replicas && READ_ONCE(part->replicas->state.replicas.count) != 1;
}

#endif /* _KBR_BROKER_PARTITION_INTERNAL_H */
