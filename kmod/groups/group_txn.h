/* SPDX-License-Identifier: GPL-2.0-only */
/* Offsets that are committed in transactions; see group_txn.c. */
#ifndef _KBR_GROUPS_GROUP_TXN_H
#define _KBR_GROUPS_GROUP_TXN_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_entry;
struct kbr_group_pending;
struct kbr_group_txn;
struct kbr_groups;
struct kbr_partition;
struct kbr_produce;
struct kbr_txn_marker;

/**
 * struct kbr_group_producer - the producer in whose transaction offsets are committed
 * @id: producer id
 * @epoch: its epoch
 * @owner: see kbr_producer_check_txn()
 * @guard: 0 at first; state of the check with the transaction coordinator (see kbr_partition_produce())
 */
struct kbr_group_producer {
	s64 id;
	s16 epoch;
	u64 owner;
	u64 guard;
};

/** kbr_group_log_index() - partition of __consumer_offsets that keeps the group */
s32 kbr_group_log_index(const struct kbr_group *group);

/** kbr_groups_may_end_txn() - may a transaction marker be appended to @part? Not while its groups are being loaded */
bool kbr_groups_may_end_txn(const struct kbr_partition *part);
/** kbr_groups_txn_ended() - notify the groups that @marker was appended to @part, at the offset in @p */
void kbr_groups_txn_ended(struct kbr_partition *part, const struct kbr_txn_marker *marker,
			  const struct kbr_produce *p);

/* The following functions need the group's lock. */

/** kbr_group_txn_check_locked() - like kbr_group_check_commit_locked(), but also lets non-members commit */
s16 kbr_group_txn_check_locked(struct kbr_group *group, const struct kbr_group_id *id, s64 now);

/** kbr_group_txn_get_locked() - find or create the producer's transaction, with memory for its marker; or NULL */
struct kbr_group_txn *kbr_group_txn_get_locked(struct kbr_group *group, s64 producer_id);
/** kbr_group_txn_put_locked() - free @txn unless it has held offsets or pending appends */
void kbr_group_txn_put_locked(struct kbr_group *group, struct kbr_group_txn *txn);
/** kbr_group_txn_hold_locked() - take ownership of @entry, which is on disk, and hold it until @txn ends */
void kbr_group_txn_hold_locked(struct kbr_group *group, struct kbr_group_txn *txn,
			       struct kbr_group_entry *entry);
/**
 * kbr_group_txn_settle_locked() - complete the transactional append @pending, which is already off the group's list
 * @pending: freed, with its entries
 * @apply: true if the append is on disk, false if it failed
 */
void kbr_group_txn_settle_locked(struct kbr_group *group, struct kbr_group_pending *pending,
				 bool apply);
/** kbr_group_txn_unstable_locked() - does an offset of that partition wait for the end of a transaction? */
bool kbr_group_txn_unstable_locked(struct kbr_group *group, const struct kbr_str *topic,
				   s32 partition);
/** kbr_group_txn_forget_locked() - free all transactions of the group; @group->pending must be empty */
void kbr_group_txn_forget_locked(struct kbr_group *group);

/** kbr_groups_txn_loaded() - apply a transaction marker that was loaded from partition @index */
void kbr_groups_txn_loaded(struct kbr_groups *groups, u32 index, const struct kbr_txn_marker *marker);

#endif /* _KBR_GROUPS_GROUP_TXN_H */
