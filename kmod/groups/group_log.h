/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of groups in __consumer_offsets; see group_log.c. */
#ifndef _KBR_GROUPS_GROUP_LOG_H
#define _KBR_GROUPS_GROUP_LOG_H

#include <linux/types.h>

#include "groups/group_internal.h"

/* Bytes to allow per record for its framing: lengths, offset and timestamp deltas, and header count */
#define KBR_GROUP_FRAMING	32

struct kbr_consumer_slot;
struct kbr_group_batch;
struct kbr_group_producer;
struct list_head;

/** kbr_groups_coord_ops - how groups are loaded and forgotten */
extern const struct kbr_coord_ops kbr_groups_coord_ops;

/**
 * kbr_group_append_locked() - append @entries, and the group's record, as one or several batches
 * @entries: on success they move to the group's pending appends
 * @wait: out: set up to wait for the append; may be NULL
 *
 * Return: 0 or a negative errno. After an error, the entries that were not appended remain in @entries.
 */
int kbr_group_append_locked(struct kbr_group *group, struct list_head *entries,
			    enum kbr_group_put put, struct kbr_group_wait *wait);
/**
 * kbr_group_append_txn_locked() - append @entries in a transaction; -ENOTCONN: ask the transaction coordinator first
 */
int kbr_group_append_txn_locked(struct kbr_group *group, struct list_head *entries,
				struct kbr_group_producer *producer, struct kbr_group_wait *wait);
/** kbr_group_wait_for_append_locked() - set up @wait for append @seq; false if that append has already completed */
bool kbr_group_wait_for_append_locked(struct kbr_group *group, u32 seq,
				      struct kbr_group_wait *wait);
/** kbr_group_batch_value() - reset and return the writer for the next record's value */
struct kbr_wire_writer *kbr_group_batch_value(struct kbr_group_batch *batch);
/**
 * kbr_group_batch_put_key() - add a record with @key and the value from kbr_group_batch_value() to @batch
 *
 * Return: the record's size in bytes; 0 for a @tombstone, which has no value; or a negative errno.
 */
int kbr_group_batch_put_key(struct kbr_group_batch *batch, const struct kbr_group_key *key, bool tombstone);
/** kbr_group_batch_put_slot() - like kbr_group_batch_put_key(), and update the record's @slot; 0 or an error */
int kbr_group_batch_put_slot(struct kbr_group_batch *batch, const struct kbr_group_key *key,
			     struct kbr_consumer_slot *slot, bool tombstone);
/** kbr_group_log_part() - the group's partition of __consumer_offsets; valid while @groups->topic is */
struct kbr_partition *kbr_group_log_part(const struct kbr_group *group);
/** kbr_groups_close_segments() - let compaction reach the partitions that are mostly outdated */
void kbr_groups_close_segments(struct kbr_groups *groups);

#endif /* _KBR_GROUPS_GROUP_LOG_H */
