/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A holder takes and acknowledges jobs of one share group and topic, in the partitions that this broker
 * leads. A share session has one for each topic, and a worker (worker.h) one at each leader.
 *
 * The functions sleep for the queue's mutex and for cold reads, and wait for nothing else. For a
 * partition they return -ENOENT there is none, or the group does not have the topic; -ENODEV the topic
 * or the broker is gone; -EREMOTE another broker leads it.
 */
#ifndef _KBR_SHARE_HOLDER_H
#define _KBR_SHARE_HOLDER_H

#include <linux/wait.h>

#include "codec/share_table.h"
#include "codec/wire.h"
#include "storage/log.h"

struct kbr_share_holder;
struct kbr_topic;

/**
 * struct kbr_share_who - a holder, as "kbroker group describe" shows it
 * @node: node.id of a worker's broker; -1: it is a client of Kafka's protocol
 * @pid: a worker's process
 * @name: the name of that process, or a client's member id
 */
struct kbr_share_who {
	s32 node;
	s32 pid;
	char name[40];
};

/** struct kbr_share_range - acquired offsets with the same count of deliveries */
struct kbr_share_range {
	s64 first;
	s64 last;
	u16 deliveries;
};

/**
 * struct kbr_share_fetch - a fetch of one partition
 * @records_max: offsets to acquire, at least 1
 * @whole: go on to the end of the last batch (batch_optimized)
 * @bytes_max: of the batches
 * @first: the first batch may be larger than that
 * @ranges: the caller's array
 * @room: its entries, at least 1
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
 * kbr_share_holder_open() - a new holder, which holds @topic
 * @payer: for whom memory counts (base/client_memory.h)
 *
 * Return: it, or ERR_PTR: -ENOMEM; -ENODEV.
 */
struct kbr_share_holder *kbr_share_holder_open(struct kbr_topic *topic, const struct kbr_str *group,
					       const struct kbr_share_who *who, u16 payer);
/** kbr_share_holder_close() - release its jobs and free it; also after the broker's stop */
void kbr_share_holder_close(struct kbr_share_holder *holder);
/** kbr_share_holder_release() - release all of its jobs */
void kbr_share_holder_release(struct kbr_share_holder *holder);
/**
 * kbr_share_holder_fetch() - acquire jobs for share.record.lock.duration.ms
 *
 * Return: how many; 0 none now, also while the state is being loaded; -EBADMSG, -EIO, -ENOMEM of the log.
 */
int kbr_share_holder_fetch(struct kbr_share_holder *holder, s32 partition, struct kbr_share_fetch *fetch);
/**
 * kbr_share_holder_ack() - apply all of @acks or none; kbr_share_holder_stored() reports when they are on disk
 *
 * Return: 0, or as kbr_share_table_ack().
 */
int kbr_share_holder_ack(struct kbr_share_holder *holder, s32 partition, const struct kbr_share_ack *acks,
			 u32 count);
/**
 * kbr_share_holder_stored() - are its acknowledgements on disk? If not, they are written at once
 *
 * Return: 1; 0 not yet; -ESTALE, once: some of them may be lost; -ENODEV.
 */
int kbr_share_holder_stored(struct kbr_share_holder *holder);
/** kbr_share_holder_jobs_head() - woken when a fetch may have another result; lives as long as @holder */
wait_queue_head_t *kbr_share_holder_jobs_head(struct kbr_share_holder *holder);
/** kbr_share_holder_stored_head() - the same for kbr_share_holder_stored() */
wait_queue_head_t *kbr_share_holder_stored_head(struct kbr_share_holder *holder);

#endif /* _KBR_SHARE_HOLDER_H */
