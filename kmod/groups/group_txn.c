// SPDX-License-Identifier: GPL-2.0-only
/*
 * Offsets that are committed in transactions. Their records are parts of a transaction in the group's partition of
 * __consumer_offsets. Once they are on disk they wait for the marker that ends the transaction. A commit marker
 * makes them valid, unless newer offsets were committed meanwhile; an abort marker discards them.
 *
 * A marker goes through the same list as commits do (kbr_group.pending), so that it takes effect once it is on
 * disk, and after the commits before it.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "codec/txn_marker.h"
#include "coord/coord_lead.h"
#include "groups/group_classic.h"
#include "groups/group_internal.h"
#include "groups/group_lead.h"
#include "groups/group_memory.h"
#include "groups/group_offsets.h"
#include "groups/group_txn.h"

/* ---- one transaction ---- */

static struct kbr_group_txn *kbr_group_txn_find(struct kbr_group *group, s64 producer_id)
{
	struct kbr_group_txn *txn;

	list_for_each_entry(txn, &group->txns, node)
		if (txn->producer_id == producer_id)
			return txn;
	return NULL;
}

static void kbr_group_txn_free(struct kbr_group *group, struct kbr_group_txn *txn)
{
	struct kbr_groups *groups = group->groups;

	kbr_group_free_entries_locked(group, &txn->entries);
	list_del(&txn->node);
	spin_lock(&groups->txns_lock);
	list_del(&txn->all);
	list_del(&txn->ending);
	spin_unlock(&groups->txns_lock);
	kfree(txn->spare);
	kbr_group_charge(group, -(ssize_t)(sizeof(*txn) + sizeof(*txn->spare)));
	kfree(txn);
}

static struct kbr_group_txn *kbr_group_txn_new(struct kbr_group *group, s64 producer_id)
{
	struct kbr_groups *groups = group->groups;
	struct kbr_group_txn *txn;

	if (!kbr_group_charge(group, sizeof(*txn) + sizeof(*txn->spare)))
		return NULL;
	txn = kzalloc(sizeof(*txn), GFP_KERNEL_ACCOUNT);
	if (!txn) {
		kbr_group_charge(group, -(ssize_t)(sizeof(*txn) + sizeof(*txn->spare)));
		return NULL;
	}
	txn->group = group;
	txn->producer_id = producer_id;
	INIT_LIST_HEAD(&txn->ending);
	INIT_LIST_HEAD(&txn->entries);
	txn->held = RB_ROOT;
	list_add_tail(&txn->node, &group->txns);
	spin_lock(&groups->txns_lock);
	list_add_tail(&txn->all, &groups->txns);
	spin_unlock(&groups->txns_lock);
	return txn;
}

void kbr_group_txn_put_locked(struct kbr_group *group, struct kbr_group_txn *txn)
{
	if (!txn->pendings && list_empty(&txn->entries))
		kbr_group_txn_free(group, txn);
}

struct kbr_group_txn *kbr_group_txn_get_locked(struct kbr_group *group, s64 producer_id)
{
	struct kbr_group_txn *txn = kbr_group_txn_find(group, producer_id);

	if (!txn)
		txn = kbr_group_txn_new(group, producer_id);
	if (txn && !txn->spare)
		txn->spare = kzalloc(sizeof(*txn->spare), GFP_KERNEL_ACCOUNT);
	if (txn && txn->spare)
		return txn;
	if (txn)
		kbr_group_txn_put_locked(group, txn);
	return NULL;
}

void kbr_group_txn_hold_locked(struct kbr_group *group, struct kbr_group_txn *txn,
			       struct kbr_group_entry *entry)
{
	struct kbr_str topic = kbr_group_entry_topic(entry);
	struct kbr_group_entry *old;
	LIST_HEAD(replaced);

	/* A later offset for the same partition replaces the transaction's earlier one. */
	old = kbr_group_entry_find_in(&txn->held, &topic, entry->partition);
	if (old) {
		rb_erase(&old->node, &txn->held);
		list_move(&old->list, &replaced);
		kbr_group_free_entries_locked(group, &replaced);
	}
	kbr_group_entry_link(&txn->held, entry);
	list_add_tail(&entry->list, &txn->entries);
}

/* Commit or discard the held offsets. @txn survives if the producer's next transaction has pending appends. */
static void kbr_group_txn_end(struct kbr_group *group, struct kbr_group_txn *txn, bool commit)
{
	struct kbr_group_entry *entry, *next;

	txn->held = RB_ROOT;
	list_for_each_entry_safe(entry, next, &txn->entries, list) {
		if (!commit)
			break;
		list_del_init(&entry->list);
		kbr_group_apply_locked(group, entry);
	}
	kbr_group_free_entries_locked(group, &txn->entries);
	if (!txn->pendings)
		kbr_group_txn_free(group, txn);
}

void kbr_group_txn_settle_locked(struct kbr_group *group, struct kbr_group_pending *pending,
				 bool apply)
{
	struct kbr_group_txn *txn = pending->txn;
	struct kbr_group_entry *entry, *next;

	txn->pendings--;
	list_for_each_entry_safe(entry, next, &pending->entries, list) {
		if (!apply)
			break;
		list_del_init(&entry->list);
		kbr_group_txn_hold_locked(group, txn, entry);
	}
	kbr_group_free_entries_locked(group, &pending->entries);
	if (apply && pending->end != KBR_GROUP_TXN_GOES_ON) {
		kbr_group_txn_end(group, txn, pending->end == KBR_GROUP_TXN_COMMIT);
	} else {
		/* A marker whose write failed is appended again, so keep its entry in @txn->spare for that. */
		if (pending->end != KBR_GROUP_TXN_GOES_ON && !txn->spare)
			swap(txn->spare, pending);
		kbr_group_txn_put_locked(group, txn);
	}
	kfree(pending);
}

static bool kbr_group_entries_have(const struct list_head *entries, const struct kbr_str *topic,
				   s32 partition)
{
	const struct kbr_group_entry *entry;
	struct kbr_str name;

	list_for_each_entry(entry, entries, list) {
		name = kbr_group_entry_topic(entry);
		if (entry->partition == partition && kbr_group_str_same(&name, topic))
			return true;
	}
	return false;
}

bool kbr_group_txn_unstable_locked(struct kbr_group *group, const struct kbr_str *topic,
				   s32 partition)
{
	const struct kbr_group_pending *pending;
	const struct kbr_group_txn *txn;

	if (likely(list_empty(&group->txns)))
		return false;
	list_for_each_entry(txn, &group->txns, node)
		if (kbr_group_entry_find_in(&txn->held, topic, partition))
			return true;
	list_for_each_entry(pending, &group->pending, node)
		if (pending->txn && kbr_group_entries_have(&pending->entries, topic, partition))
			return true;
	return false;
}

void kbr_group_txn_forget_locked(struct kbr_group *group)
{
	struct kbr_group_txn *txn, *next;

	list_for_each_entry_safe(txn, next, &group->txns, node)
		kbr_group_txn_free(group, txn);
}

/* ---- markers ---- */

/* Take the next transaction off @ending, and return a reference to its group, or NULL if none is left. */
static struct kbr_group *kbr_groups_next_ending(struct kbr_groups *groups, struct list_head *ending)
{
	struct kbr_group_txn *txn;
	struct kbr_group *group = NULL;

	spin_lock(&groups->txns_lock);
	while (!group && (txn = list_first_entry_or_null(ending, struct kbr_group_txn, ending))) {
		list_del_init(&txn->ending);
		/* Skip a group that is being freed. */
		if (kref_get_unless_zero(&txn->group->ref))
			group = txn->group;
	}
	spin_unlock(&groups->txns_lock);
	return group;
}

/* Collect in @ending the transactions of @producer_id in all groups of partition @index. */
static void kbr_groups_find_ending(struct kbr_groups *groups, u32 index, s64 producer_id,
				   struct list_head *ending)
{
	struct kbr_group_txn *txn;

	spin_lock(&groups->txns_lock);
	list_for_each_entry(txn, &groups->txns, all)
		if (txn->producer_id == producer_id && txn->group->partition == index)
			list_move_tail(&txn->ending, ending);
	spin_unlock(&groups->txns_lock);
}

/* Queue the appended marker behind the group's earlier commits, so that it takes effect once it is on disk. */
static void kbr_group_txn_ending(struct kbr_group *group, const struct kbr_txn_marker *marker,
				 const struct kbr_produce *p)
{
	struct kbr_group_pending *pending;
	struct kbr_group_txn *txn;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	txn = kbr_group_txn_find(group, marker->producer_id);
	/* Ignore a resent marker that lies before the first record of the producer's current transaction. */
	pending = txn && txn->first < p->last_offset ? txn->spare : NULL;
	/* If @txn->spare, the entry preallocated for the marker, is gone, a marker is already pending. */
	if (pending && group->state != KBR_GROUP_DEAD) {
		txn->spare = NULL;
		txn->pendings++;
		INIT_LIST_HEAD(&pending->entries);
		pending->txn = txn;
		pending->end = marker->commit ? KBR_GROUP_TXN_COMMIT : KBR_GROUP_TXN_ABORT;
		pending->last = p->last_offset;
		pending->failures = p->failures;
		pending->seq = ++group->seq;
		list_add_tail(&pending->node, &group->pending);
	}
	mutex_unlock(&group->lock);
}

bool kbr_groups_may_end_txn(const struct kbr_partition *part)
{
	struct kbr_groups *groups = kbr_groups_of(part->topic->broker);

	if (!groups || !kbr_groups_concerns(part))
		return true;
	return kbr_coord_state(&groups->coord) == KBR_COORD_READY &&
	       kbr_coord_is_here(&groups->coord, part->index);
}

void kbr_groups_txn_ended(struct kbr_partition *part, const struct kbr_txn_marker *marker,
			  const struct kbr_produce *p)
{
	struct kbr_groups *groups = kbr_groups_of(part->topic->broker);
	struct kbr_group *group;
	LIST_HEAD(ending);

	if (!groups || !kbr_groups_concerns(part))
		return;
	kbr_groups_find_ending(groups, part->index, marker->producer_id, &ending);
	while ((group = kbr_groups_next_ending(groups, &ending))) {
		kbr_group_txn_ending(group, marker, p);
		kbr_group_put(group);
	}
}

void kbr_groups_txn_loaded(struct kbr_groups *groups, u32 index, const struct kbr_txn_marker *marker)
{
	struct kbr_group_txn *txn;
	struct kbr_group *group;
	LIST_HEAD(ending);

	kbr_groups_find_ending(groups, index, marker->producer_id, &ending);
	while ((group = kbr_groups_next_ending(groups, &ending))) {
		mutex_lock(&group->lock);
		txn = kbr_group_txn_find(group, marker->producer_id);
		if (txn)
			kbr_group_txn_end(group, txn, marker->commit);
		mutex_unlock(&group->lock);
		kbr_group_put(group);
	}
}

/* ---- commits ---- */

s32 kbr_group_log_index(const struct kbr_group *group)
{
	return group->partition;
}

s16 kbr_group_txn_check_locked(struct kbr_group *group, const struct kbr_group_id *id, s64 now)
{
	s16 code;

	if (id->generation >= 0 || id->member_id.len > 0 || id->instance_id.len >= 0 ||
	    group->kind == KBR_GROUP_DEVICE || group->kind == KBR_GROUP_SHARE) {
		code = kbr_group_check_commit_locked(group, id, now);
		/* Allow the commit during a rebalance, which waits for members to finish their transactions. */
		return code == KBR_KAFKA_REBALANCE_IN_PROGRESS ? 0 : code;
	}
	return group->state == KBR_GROUP_DEAD ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE : 0;
}
