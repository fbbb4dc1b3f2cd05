/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A holder takes and acknowledges jobs of one share group and topic, in the partitions that this broker
 * leads. A share session has one for each topic, and a worker (worker.h) one at each leader.
 *
 * The functions may sleep on the queue's mutex and on uncached log reads, but wait for nothing else. Functions that
 * take a partition return -ENOENT if the partition does not exist or the group does not use the topic, -ENODEV if
 * the topic or the broker is gone, and -EREMOTE if another broker leads the partition.
 */
#ifndef _KBR_SHARE_HOLDER_H
#define _KBR_SHARE_HOLDER_H

#include <linux/wait.h>

#include "codec/share_ack.h"
#include "storage/log.h"

struct kbr_share_holder;
struct kbr_topic;

/**
 * struct kbr_share_who - the identity of a holder, as "kbroker group describe" shows it
 * @node: node.id of a worker's broker; -1 for a Kafka client
 * @pid: a worker's process
 * @name: the name of that process, or a client's member id
 */
struct kbr_share_who {
	s32 node;
	s32 pid;
	char name[40];
};

/** struct kbr_share_range - a range of acquired offsets with the same delivery count */
struct kbr_share_range {
	s64 first;
	s64 last;
	u16 deliveries;
};

/**
 * struct kbr_share_fetch - a fetch of one partition
 * @records_max: the number of offsets to acquire, at least 1
 * @whole: exceed @records_max to reach the end of the last batch (batch_optimized)
 * @bytes_max: size limit for the returned batches
 * @first: the first batch may exceed @bytes_max
 * @ranges: the caller's array
 * @room: capacity of @ranges, at least 1
 * @count: out: entries in use
 * @slice: out: the batches from the first to the last acquired offset; the caller unmaps it
 */
struct kbr_share_fetch {
	u32 records_max;
	bool whole;
	size_t bytes_max;
	bool first;
	struct kbr_share_range *ranges;
	u32 room;
	u32 count;
	struct kbr_log_slice slice;
};

/**
 * kbr_share_holder_open() - create a holder, which keeps a reference on @topic
 * @payer: the client that is charged for the memory (base/client_memory.h)
 *
 * Return: the holder, or ERR_PTR: -ENOMEM; -ENODEV.
 */
struct kbr_share_holder *kbr_share_holder_open(struct kbr_topic *topic, const struct kbr_str *group,
					       const struct kbr_share_who *who, u16 payer);
/** kbr_share_holder_close() - release the holder's jobs and free the holder; allowed after the broker has stopped */
void kbr_share_holder_close(struct kbr_share_holder *holder);
/** kbr_share_holder_release() - release all jobs of @holder */
void kbr_share_holder_release(struct kbr_share_holder *holder);
/**
 * kbr_share_holder_fetch() - acquire jobs for share.record.lock.duration.ms
 *
 * Return: the number of acquired jobs; 0 if none is available or the state is still loading; -EBADMSG, -EIO or
 * -ENOMEM from reading the log.
 */
int kbr_share_holder_fetch(struct kbr_share_holder *holder, s32 partition, struct kbr_share_fetch *fetch);
/** kbr_share_holder_reclaim() - go on with a delivery from before a restart; false if it is over */
bool kbr_share_holder_reclaim(struct kbr_share_holder *holder, s32 partition, s64 offset,
			      u16 attempt, u32 lock_ms);
/**
 * kbr_share_holder_ack() - apply all of @acks or none; kbr_share_holder_stored() reports when they are on disk
 *
 * Return: 0, or as kbr_share_table_ack().
 */
int kbr_share_holder_ack(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *acks,
			 u32 count);
/**
 * kbr_share_holder_stored() - check whether the holder's acknowledgements are on disk, and start the write if not
 *
 * Return: 1 if they are on disk; 0 not yet; -ESTALE, reported once, if some may be lost; -ENODEV.
 */
int kbr_share_holder_stored(struct kbr_share_holder *holder);
/** kbr_share_holder_jobs_head() - the wait queue woken when a fetch is worth retrying; lives as long as @holder */
wait_queue_head_t *kbr_share_holder_jobs_head(struct kbr_share_holder *holder);
/** kbr_share_holder_stored_head() - the wait queue to join before kbr_share_holder_stored(); woken once after a 0 */
wait_queue_head_t *kbr_share_holder_stored_head(struct kbr_share_holder *holder);

#endif /* _KBR_SHARE_HOLDER_H */
