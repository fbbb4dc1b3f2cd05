// SPDX-License-Identifier: GPL-2.0-only
/* Members of a device group that consume in a transaction; see devgroup_txn.h. */
#include <linux/minmax.h>
#include <linux/slab.h>

#include "broker/partition.h"
#include "devgroups/devgroup_offsets.h"
#include "devgroups/devgroup_progress.h"
#include "devgroups/devgroup_txn.h"

/* Make the owner read @sp again from @offset on. */
static void kbr_devgroup_reread_locked(struct kbr_devgroup_member *member,
				       struct kbr_devgroup_part *sp, s64 offset)
{
	lockdep_assert_held(&member->lock);
	sp->next = offset;
	sp->moves++;
	if (offset == sp->counted)
		list_del_init(&sp->given);
	if (member->begun == sp)
		member->begun = NULL;
	WRITE_ONCE(member->changed, true);
}

static void kbr_devgroup_reread_all_locked(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup_part *sp, *next;

	kbr_devgroup_take_back_locked(member);
	list_for_each_entry_safe(sp, next, &member->given, given)
		kbr_devgroup_reread_locked(member, sp, sp->counted);
}

bool kbr_devgroup_txn_has_records(struct kbr_devgroup_member *member)
{
	bool has;

	spin_lock(&member->lock);
	has = !list_empty(&member->given);
	spin_unlock(&member->lock);
	return has;
}

/* X1: the records of the last read become part of @link. If they are lost, its failure says so. */
static void kbr_devgroup_txn_enter_locked(struct kbr_devgroup_member *member,
					  struct kbr_devgroup_txn *link)
{
	kbr_devgroup_recall_locked(member);
	if (member->stale || READ_ONCE(member->uncounted))
		link->lost(link);
	WRITE_ONCE(member->stale, false);
	member->away = false;
}

void kbr_devgroup_txn_set(struct kbr_devgroup_member *member, enum kbr_devgroup_txn_step step,
			  struct kbr_devgroup_txn *link)
{
	struct kbr_devgroup *dg = member->dg;

	mutex_lock(&dg->lock);
	spin_lock(&member->lock);
	if (member->txn_step != KBR_DEVGROUP_TXN_NONE)
		kbr_devgroup_reread_all_locked(member);
	else if (link)
		kbr_devgroup_txn_enter_locked(member, link);
	if (link)
		WRITE_ONCE(member->uncounted, false);
	WRITE_ONCE(member->txn_step, step);
	member->txn = link;
	spin_unlock(&member->lock);
	if (!dg->ended)
		kbr_devgroup_balance(dg);
	mutex_unlock(&dg->lock);
}

/* Turn the given records of @member into @spans, which has room for all its partitions. */
static void kbr_devgroup_take_spans_locked(struct kbr_devgroup_member *member,
					   struct kbr_devgroup_spans *spans)
{
	struct kbr_devgroup_part *sp, *next;

	kbr_devgroup_take_back_locked(member);
	list_for_each_entry_safe(sp, next, &member->given, given) {
		list_del_init(&sp->given);
		if (sp->next <= max(sp->counted, 0LL))
			continue;
		WARN_ON_ONCE(sp->committing);
		sp->committing = true;
		spans->at[spans->count++] = (struct kbr_devgroup_span) {
			.sp = sp, .grant = sp->grant, .from = sp->counted, .to = sp->next,
		};
	}
}

int kbr_devgroup_txn_seal(struct kbr_devgroup_member *member, struct list_head *list)
{
	struct kbr_devgroup_spans *spans = NULL;
	struct kbr_devgroup *dg = member->dg;
	int err = 0;

	mutex_lock(&dg->lock);
	if (list)
		spans = kvzalloc(struct_size(spans, at, member->owned), GFP_KERNEL);
	spin_lock(&member->lock);
	WRITE_ONCE(member->txn_step, KBR_DEVGROUP_TXN_SEALED);
	if (dg->ended)
		err = list_empty(&member->given) ? 0 : -ENODEV;
	else if (member->busy)
		err = -EAGAIN;
	else if (spans)
		kbr_devgroup_take_spans_locked(member, spans);
	else if (list)
		err = -ENOMEM;
	else
		kbr_devgroup_reread_all_locked(member);
	spin_unlock(&member->lock);
	if (!dg->ended)
		kbr_devgroup_settle(dg);
	mutex_unlock(&dg->lock);
	wake_up_all(&member->wait);
	if (spans && spans->count) {
		kref_get(&dg->ref);
		spans->dg = dg;
		list_add_tail(&spans->node, list);
	} else {
		kvfree(spans);
	}
	return err;
}

/* The owner of the partition, if it still has one, is sealed and outside of any read. */
static void kbr_devgroup_span_end(const struct kbr_devgroup_span *span, bool committed)
{
	struct kbr_devgroup_part *sp = span->sp;

	sp->committing = false;
	if (committed) {
		WRITE_ONCE(sp->counted, span->to);
		sp->stored = span->to;
		sp->told = span->to;
		return;
	}
	if (sp->owner) {
		spin_lock(&sp->owner->lock);
		kbr_devgroup_reread_locked(sp->owner, sp, sp->counted);
		spin_unlock(&sp->owner->lock);
	}
	sp->target = NULL;
	kbr_devgroup_move(sp);
	/* A node releases the partition, and gets it back with the coordinator's position. */
	if (sp->dg->local) {
		sp->wanted = true;
		sp->stored = sp->counted;
	}
}

void kbr_devgroup_txn_end(struct kbr_devgroup_spans *spans, bool committed)
{
	struct kbr_devgroup *dg = spans->dg;
	unsigned int i;

	mutex_lock(&dg->commit_lock);
	mutex_lock(&dg->lock);
	for (i = 0; i < spans->count && !dg->ended; i++)
		kbr_devgroup_span_end(&spans->at[i], committed);
	if (!dg->ended)
		kbr_devgroup_balance(dg);
	/* On a standalone broker, the commit work now finds the transaction's marker. */
	if (!dg->ended && !dg->local)
		kbr_devgroup_linger(dg, 0);
	mutex_unlock(&dg->lock);
	mutex_unlock(&dg->commit_lock);
	kbr_devgroup_put(dg);
	kvfree(spans);
}

int kbr_devgroup_txn_rewind(struct kbr_devgroup_member *member, u32 partition, s64 offset)
{
	struct kbr_devgroup_part *sp;

	if (partition >= kbr_topic_partitions(member->dg->topic))
		return -EINVAL;
	spin_lock(&member->lock);
	list_for_each_entry(sp, &member->given, given) {
		if (sp->part->index != partition || offset >= sp->next)
			continue;
		kbr_devgroup_reread_locked(member, sp, max(offset, sp->counted));
		break;
	}
	spin_unlock(&member->lock);
	return 0;
}
