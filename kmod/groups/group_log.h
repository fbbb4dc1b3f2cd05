/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of groups in __consumer_offsets; see group_log.c. */
#ifndef _KBR_GROUPS_GROUP_LOG_H
#define _KBR_GROUPS_GROUP_LOG_H

#include <linux/types.h>

#include "groups/group_internal.h"

/* Record framing: lengths, deltas, header count */
#define KBR_GROUP_FRAMING	32

struct kbr_consumer_slot;
struct kbr_group_batch;
struct kbr_group_producer;
struct list_head;

/** kbr_groups_coord_ops - how groups are loaded and forgotten */
extern const struct kbr_coord_ops kbr_groups_coord_ops;

/**
 * kbr_group_append_locked() - append @entries, and the group's record, as one or several batches
 * @entries: taken over on success: they are pending then
 * @wait: out: what to wait for; may be NULL
 *
 * Return: 0, or why nothing, or not all, was appended: then those of @entries
 * that were not stay with the caller.
 */
int kbr_group_append_locked(struct kbr_group *group, struct list_head *entries,
			    enum kbr_group_put put, struct kbr_group_wait *wait);
/** kbr_group_append_txn_locked() - the same, as a part of a transaction; -ENOTCONN see kbr_partition_produce() */
int kbr_group_append_txn_locked(struct kbr_group *group, struct list_head *entries,
				struct kbr_group_producer *producer, struct kbr_group_wait *wait);
/** kbr_group_wait_for_append_locked() - @wait is for append @seq; false: that is decided */
bool kbr_group_wait_for_append_locked(struct kbr_group *group, u32 seq,
				      struct kbr_group_wait *wait);
/** kbr_group_batch_value() - where the value of the next record is written */
struct kbr_wire_writer *kbr_group_batch_value(struct kbr_group_batch *batch);
/** kbr_group_batch_put_key() - add a record, whose value was written, or a tombstone; its live bytes or an error */
int kbr_group_batch_put_key(struct kbr_group_batch *batch, const struct kbr_group_key *key, bool tombstone);
/** kbr_group_batch_put_slot() - add the record of @slot, whose value was written, or a tombstone */
int kbr_group_batch_put_slot(struct kbr_group_batch *batch, const struct kbr_group_key *key,
			     struct kbr_consumer_slot *slot, bool tombstone);
/** kbr_group_log_part() - the group's partition of __consumer_offsets; valid while @groups->topic is */
struct kbr_partition *kbr_group_log_part(const struct kbr_group *group);
/** kbr_groups_rewrite() - have partitions compacted, or write them anew, where dead bytes exceed live ones */
void kbr_groups_rewrite(struct kbr_groups *groups);

#endif /* _KBR_GROUPS_GROUP_LOG_H */
