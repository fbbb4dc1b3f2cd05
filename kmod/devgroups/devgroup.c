// SPDX-License-Identifier: GPL-2.0-only
/*
 * Dividing a topic's partitions among the members of a device group (open /dev files that form a consumer group); see
 * devgroup.h. Committing their positions is in devgroup_offsets.c.
 */
#include <linux/jiffies.h>
#include <linux/slab.h>

#include "devgroups/devgroup.h"
#include "devgroups/devgroup_lead.h"
#include "devgroups/devgroup_progress.h"
#include "groups/group_offsets.h"
#include "kbr_workqueue.h"

/*
 * Wait queue callback of a partition, called with the queue's lock held. It wakes only the partition's owner, so
 * that other members do not wake up for records that they cannot read.
 */
static int kbr_devgroup_part_wake(wait_queue_entry_t *wait, unsigned int mode, int sync, void *key)
{
	struct kbr_devgroup_part *sp = container_of(wait, struct kbr_devgroup_part, wait);

	/* The barrier in wq_has_sleeper() orders the partition's update before the check for sleepers. */
	if (sp->owner && wq_has_sleeper(&sp->owner->wait))
		wake_up_all(&sp->owner->wait);
	return 0;
}

static void kbr_devgroup_part_set_owner(struct kbr_devgroup_part *sp,
					struct kbr_devgroup_member *member)
{
	struct wait_queue_head *queue = &sp->part->wait;

	spin_lock_irq(&queue->lock);
	WRITE_ONCE(sp->owner, member);
	spin_unlock_irq(&queue->lock);
}

void kbr_devgroup_part_release(struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup_member *owner = sp->owner;

	lockdep_assert_held(&sp->dg->lock);
	kbr_devgroup_part_set_owner(sp, NULL);
	sp->target = NULL;
	sp->grant = 0;
	sp->wanted = false;
	owner->owned--;
	owner->generation++;
	owner->notify = true;
}

void kbr_devgroup_part_claim(struct kbr_devgroup_part *sp, struct kbr_devgroup_member *member,
			     u64 grant)
{
	lockdep_assert_held(&sp->dg->lock);
	if (sp->owner)
		kbr_devgroup_part_release(sp);
	kbr_devgroup_part_set_owner(sp, member);
	sp->target = member;
	sp->grant = grant;
	member->owned++;
	member->generation++;
}

static struct kbr_group_offset kbr_devgroup_part_offset(const struct kbr_devgroup_part *sp)
{
	const struct kbr_str topic = { .at = sp->dg->topic->name, .len = strlen(sp->dg->topic->name) };
	struct kbr_group_offset found;

	if (!kbr_group_offset_locked(sp->dg->group, &topic, sp->part->index, &found))
		found = (struct kbr_group_offset) { .offset = -1 };
	return found;
}

s64 kbr_devgroup_part_committed(const struct kbr_devgroup_part *sp)
{
	return kbr_devgroup_part_offset(sp).offset;
}

void kbr_devgroup_part_load_locked(struct kbr_devgroup_part *sp)
{
	const struct kbr_group_offset found = kbr_devgroup_part_offset(sp);

	sp->lasting = found.expire_ms == KBR_GROUP_EXPIRE_NEVER;
	sp->stored = found.offset;
	WRITE_ONCE(sp->counted, sp->stored);
}

/* Does the group have Kafka clients? If so, they may own new partitions that are not in @dg->parts yet. */
static bool kbr_devgroup_has_clients(struct kbr_devgroup *dg)
{
	if (dg->group) {
		kbr_group_lock(dg->group);
		dg->sharing |= !!dg->devset.member;
		kbr_group_unlock(dg->group);
	}
	return dg->sharing;
}

static struct kbr_devgroup_part *kbr_devgroup_part_alloc(struct kbr_devgroup *dg,
							 unsigned int index)
{
	struct kbr_devgroup_part *sp = kzalloc(sizeof(*sp), GFP_KERNEL_ACCOUNT);

	if (!sp)
		return NULL;
	sp->dg = dg;
	sp->part = kbr_topic_partition(dg->topic, index);
	INIT_LIST_HEAD(&sp->given);
	sp->next = -1;
	sp->counted = -1;
	sp->stored = -1;
	init_waitqueue_func_entry(&sp->wait, kbr_devgroup_part_wake);
	add_wait_queue(&sp->part->wait, &sp->wait);
	return sp;
}

/* If an allocation fails, the next call adds the partitions that are still missing from @dg->parts. */
int kbr_devgroup_grow(struct kbr_devgroup *dg)
{
	unsigned int count = kbr_topic_partitions(dg->topic), i;
	struct kbr_devgroup_part **parts;
	bool clients;

	if (count == dg->count)
		return 0;
	clients = kbr_devgroup_has_clients(dg);
	parts = kvcalloc(count, sizeof(*parts), GFP_KERNEL_ACCOUNT);
	if (!parts)
		return -ENOMEM;
	for (i = 0; i < dg->count; i++)
		parts[i] = dg->parts[i];
	for (; i < count; i++) {
		parts[i] = kbr_devgroup_part_alloc(dg, i);
		if (!parts[i])
			break;
		parts[i]->share = clients ? KBR_DEVSET_THEIRS : KBR_DEVSET_OURS;
	}
	if (i == dg->count) {
		kvfree(parts);
		return -ENOMEM;
	}
	kvfree(dg->parts);
	dg->parts = parts;
	WRITE_ONCE(dg->count, i);
	return i == count ? 0 : -ENOMEM;
}

struct kbr_devgroup *kbr_devgroup_alloc(struct kbr_topic *topic)
{
	struct kbr_devgroup *dg = kzalloc(sizeof(*dg), GFP_KERNEL_ACCOUNT);

	if (!dg)
		return NULL;
	kref_init(&dg->ref);
	kbr_topic_get(topic);
	dg->topic = topic;
	mutex_init(&dg->lock);
	INIT_LIST_HEAD(&dg->members);
	init_llist_head(&dg->dirty);
	if (kbr_devgroup_grow(dg)) {
		kbr_devgroup_free(dg);
		return NULL;
	}
	return dg;
}

void kbr_devgroup_free(struct kbr_devgroup *dg)
{
	unsigned int i;

	WARN_ON_ONCE(dg->members_count);
	for (i = 0; i < dg->count; i++) {
		remove_wait_queue(&dg->parts[i]->part->wait, &dg->parts[i]->wait);
		kfree(dg->parts[i]);
	}
	kvfree(dg->parts);
	mutex_destroy(&dg->lock);
	kbr_topic_put(dg->topic);
	kfree(dg);
}

/* Planning which member gets which partition */

/* May @dg assign @sp to its members? It may not if @sp belongs to a client or to another node. */
static bool kbr_devgroup_offers(const struct kbr_devgroup *dg, const struct kbr_devgroup_part *sp)
{
	if (likely(!dg->local))
		return sp->share == KBR_DEVSET_OURS;
	return sp->grant && !sp->wanted && !sp->let_go;
}

/* Does @sp have an owner that is still active? */
static bool kbr_devgroup_keeps(const struct kbr_devgroup_part *sp)
{
	return sp->owner && !sp->owner->away;
}

/*
 * Set each member's quota: its share of @count partitions, in proportion to its weight. @present is the sum of the
 * weights. Leftover partitions go first to members that already have more than their share.
 */
static void kbr_devgroup_set_quotas(struct kbr_devgroup *dg, unsigned int present,
				    unsigned int count)
{
	unsigned int each = count / present, odd = count % present, base, more;
	struct kbr_devgroup_member *member;
	int pass;

	for (pass = 0; pass < 2; pass++) {
		list_for_each_entry(member, &dg->members, node) {
			base = each * member->weight;
			if (member->away)
				continue;
			if (!pass)
				member->quota = base;
			more = base + member->weight - member->quota;
			if (!pass)
				more = member->has > base ? min(more, member->has - base) : 0;
			more = min(more, odd);
			member->quota += more;
			odd -= more;
		}
	}
}

/*
 * Keep each partition's current target or owner where possible, and count the partitions per member. Returns the
 * total weight of the active members, and sets @count to the number of assignable partitions.
 */
static unsigned int kbr_devgroup_count_members(struct kbr_devgroup *dg, unsigned int *count)
{
	struct kbr_devgroup_member *member;
	unsigned int present = 0, i;

	list_for_each_entry(member, &dg->members, node) {
		member->has = 0;
		member->quota = 0;
		if (!member->away)
			present += member->weight;
	}
	*count = 0;
	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (!kbr_devgroup_offers(dg, sp)) {
			sp->target = NULL;
			continue;
		}
		++*count;
		if (!sp->target || sp->target->away)
			sp->target = kbr_devgroup_keeps(sp) ? sp->owner : NULL;
		if (sp->target)
			sp->target->has++;
	}
	return present;
}

/* Cost of taking a partition away from its target member; the cheapest partitions move first. */
enum { KBR_DEVGROUP_ON_ITS_WAY, KBR_DEVGROUP_IDLE, KBR_DEVGROUP_IN_USE, KBR_DEVGROUP_COSTS };

static unsigned int kbr_devgroup_cost(const struct kbr_devgroup_part *sp)
{
	if (sp->target != sp->owner)
		return KBR_DEVGROUP_ON_ITS_WAY;
	/* A read may change @sp->given concurrently. The cost is only a hint: kbr_devgroup_move() checks again. */
	return data_race(list_empty(&sp->given)) ? KBR_DEVGROUP_IDLE : KBR_DEVGROUP_IN_USE;
}

/*
 * Choose a node below its quota for the unassigned @sp. Prefer a node with a replica, because other nodes must read
 * the partition from its leader.
 */
static struct kbr_devgroup_member *kbr_devgroup_find_node(struct kbr_devgroup *dg,
							  const struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup_member *member, *best = NULL;

	list_for_each_entry(member, &dg->members, node) {
		if (member->has >= member->quota)
			continue;
		if (kbr_devgroup_node_has_replica(member, sp->part))
			return member;
		best = best ?: member;
	}
	return best;
}

/* Assign all partitions without a target to members that are below their quota. */
static void kbr_devgroup_fill(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_member *member = list_first_entry(&dg->members,
							      struct kbr_devgroup_member, node);
	unsigned int i;

	for (i = 0; i < dg->count; i++) {
		struct kbr_devgroup_part *sp = dg->parts[i];

		if (sp->target || !kbr_devgroup_offers(dg, sp))
			continue;
		if (unlikely(dg->lead)) {
			member = kbr_devgroup_find_node(dg, sp);
			if (WARN_ON_ONCE(!member))
				continue;	/* the quotas add up to all partitions */
		}
		while (likely(!dg->lead) && member->has >= member->quota)
			member = list_next_entry(member, node);
		member->has++;
		sp->target = member;
	}
}

/*
 * Choose the target member of each partition. Only members above their quota lose partitions, which minimizes the
 * moves. This function allocates nothing, because it must not fail when a member leaves.
 */
static void kbr_devgroup_plan(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_member *member;
	unsigned int present, count, cost, i;

	present = kbr_devgroup_count_members(dg, &count);
	WRITE_ONCE(dg->devset.devices, present);
	if (!present || (dg->lead && kbr_devgroup_lead_waits(dg)))
		return;
	kbr_devgroup_set_quotas(dg, present, count);
	for (cost = 0; cost < KBR_DEVGROUP_COSTS; cost++) {
		for (i = 0; i < dg->count; i++) {
			struct kbr_devgroup_part *sp = dg->parts[i];

			member = sp->target;
			/* A partition's cost can fall between passes, so each pass also takes cheaper partitions. */
			if (!member || member->has <= member->quota || kbr_devgroup_cost(sp) > cost)
				continue;
			member->has--;
			sp->target = NULL;
			/* Leave the partition with its current owner if that member is below its quota. */
			member = sp->owner;
			if (kbr_devgroup_keeps(sp) && member->has < member->quota) {
				member->has++;
				sp->target = member;
			}
		}
	}
	kbr_devgroup_fill(dg);
	for (i = 0; unlikely(dg->lead) && dg->members_count > 1 && i < dg->count; i++)
		kbr_devgroup_lead_avoid_lagging(dg->parts[i]);
}

/* Can @sp be taken from its owner right now? The caller holds the owner's lock. */
static bool kbr_devgroup_is_spare(const struct kbr_devgroup_part *sp)
{
	const struct kbr_devgroup_member *owner = sp->owner;

	return !owner->proxy && !owner->busy && owner->begun != sp && list_empty(&sp->given) &&
	       (!sp->committing || owner->away);
}

/*
 * Return a new, nonzero number that identifies one assignment (grant) of a partition to a node. The counter is global,
 * because nodes may still report old numbers after @dg was freed.
 */
static u64 kbr_devgroup_next_grant(const struct kbr_devgroup *dg)
{
	static atomic_t last;
	u32 number;

	do
		number = atomic_inc_return(&last);
	while (!number);
	return dg->grants | number;
}

void kbr_devgroup_move(struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup_member *owner = sp->owner, *target = sp->target;

	if (owner) {
		spin_lock(&owner->lock);
		if (!kbr_devgroup_is_spare(sp)) {
			owner->wanted = true;
			/* A transaction keeps the partition; a recall would only slow it. */
			if (owner->txn_step == KBR_DEVGROUP_TXN_NONE)
				kbr_devgroup_recall_locked(owner);
			spin_unlock(&owner->lock);
			return;
		}
		kbr_devgroup_part_set_owner(sp, NULL);
		WRITE_ONCE(owner->changed, true);
		spin_unlock(&owner->lock);
		owner->owned--;
		owner->generation++;
		owner->notify = true;
	}
	/* X5: the next owner's position depends on the outcome of a transaction. */
	if (!target || sp->committing || sp->pending)
		return;
	if (target->proxy) {
		sp->grant = kbr_devgroup_next_grant(sp->dg);
		sp->reader = -1;
	}
	/* Set the owner before the changed flag, so that the target finds the partition when it sees the flag. */
	sp->next = sp->counted;
	sp->moves++;
	kbr_devgroup_part_set_owner(sp, target);
	spin_lock(&target->lock);
	WRITE_ONCE(target->changed, true);
	spin_unlock(&target->lock);
	target->owned++;
	target->generation++;
	target->notify = true;
}

void kbr_devgroup_settle(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_member *member;
	unsigned int i;

	for (i = 0; i < dg->count; i++)
		if (dg->parts[i]->target != dg->parts[i]->owner)
			kbr_devgroup_move(dg->parts[i]);
	if (dg->settled)
		dg->settled(dg);
	list_for_each_entry(member, &dg->members, node) {
		if (!member->notify)
			continue;
		member->notify = false;
		wake_up_all(&member->wait);
	}
}

void kbr_devgroup_balance(struct kbr_devgroup *dg)
{
	/* If new partitions cannot be allocated, still balance the existing ones. */
	kbr_devgroup_grow(dg);
	kbr_devgroup_plan(dg);
	kbr_devgroup_settle(dg);
}

void kbr_devgroup_end_locked(struct kbr_devgroup *dg)
{
	struct kbr_devgroup_member *member;

	WRITE_ONCE(dg->ended, true);
	list_for_each_entry(member, &dg->members, node) {
		spin_lock(&member->lock);
		/* Count the records that the member has reported as consumed in its shared page. */
		kbr_devgroup_recall_locked(member);
		WRITE_ONCE(member->lent, NULL);
		spin_unlock(&member->lock);
		wake_up_all(&member->wait);
	}
}

/* Members */

/* Forget the records that the member has read but not confirmed as consumed. The caller holds the member's lock. */
static void kbr_devgroup_forget(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup_part *sp, *next;

	kbr_devgroup_take_back_locked(member);
	if (member->txn && !list_empty(&member->given))
		member->txn->lost(member->txn);
	list_for_each_entry_safe(sp, next, &member->given, given)
		list_del_init(&sp->given);
	member->begun = NULL;
}

/* Count the progress in the member's shared page, and revoke its partitions if it exceeded its poll interval. */
static void kbr_devgroup_poll_work(struct work_struct *work)
{
	struct kbr_devgroup_member *member = container_of(to_delayed_work(work),
							  struct kbr_devgroup_member, poll_work);
	struct kbr_devgroup *dg = member->dg;
	unsigned long limit, end;

	mutex_lock(&dg->lock);
	spin_lock(&member->lock);
	kbr_devgroup_recall_locked(member);
	limit = dg->ended ? 0 : msecs_to_jiffies(READ_ONCE(member->poll_ms));
	end = member->read_at + limit;
	if (!limit || member->stale || (!member->busy && list_empty(&member->given) && !member->begun)) {
		/* No deadline applies. The member's next read queues this work again. */
		spin_unlock(&member->lock);
	} else if (member->busy || time_before(jiffies, end)) {
		queue_delayed_work(system_percpu_wq, &member->poll_work,
				   member->busy ? limit : end - jiffies);
		spin_unlock(&member->lock);
	} else {
		kbr_devgroup_forget(member);
		WRITE_ONCE(member->stale, true);
		spin_unlock(&member->lock);
		member->away = true;
		member->notify = true;
		kbr_devgroup_balance(dg);
	}
	mutex_unlock(&dg->lock);
}

void kbr_devgroup_member_init(struct kbr_devgroup_member *member)
{
	*member = (struct kbr_devgroup_member) { };
	INIT_LIST_HEAD(&member->node);
	init_waitqueue_head(&member->wait);
	spin_lock_init(&member->lock);
	INIT_LIST_HEAD(&member->given);
	INIT_DELAYED_WORK(&member->poll_work, kbr_devgroup_poll_work);
	member->weight = 1;
}

void kbr_devgroup_add(struct kbr_devgroup *dg, struct kbr_devgroup_member *member)
{
	mutex_lock(&dg->lock);
	member->dg = dg;
	if (member->writer)
		WRITE_ONCE(dg->writer, true);
	list_add_tail(&member->node, &dg->members);
	WRITE_ONCE(dg->members_count, dg->members_count + 1);
	kbr_devgroup_balance(dg);
	mutex_unlock(&dg->lock);
}

void kbr_devgroup_remove(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup *dg = member->dg;

	mutex_lock(&dg->lock);
	spin_lock(&member->lock);
	kbr_devgroup_forget(member);
	WRITE_ONCE(member->poll_ms, 0);
	spin_unlock(&member->lock);
	member->away = true;
	kbr_devgroup_balance(dg);
	list_del(&member->node);
	WRITE_ONCE(dg->members_count, dg->members_count - 1);
	mutex_unlock(&dg->lock);
	cancel_delayed_work_sync(&member->poll_work);
}

bool kbr_devgroup_inherit(struct kbr_devgroup_member *member, struct kbr_devgroup_member *former,
			  struct kbr_devgroup_part *old)
{
	struct kbr_devgroup *dg = member->dg;
	struct kbr_devgroup_part *sp;
	bool offered;

	/* The records of a transaction are read again, or have been committed. */
	if (READ_ONCE(former->txn_step) != KBR_DEVGROUP_TXN_NONE)
		return true;
	if (!kbr_devgroup_owns(former, old) || (list_empty(&old->given) && former->begun != old))
		return true;
	mutex_lock(&dg->lock);
	sp = old->part->index < dg->count ? dg->parts[old->part->index] : NULL;
	offered = sp && kbr_devgroup_offers(dg, sp);
	/* The position is another one after a crash or a reset, or if others have read on. */
	if (!offered || READ_ONCE(sp->counted) < old->counted || READ_ONCE(sp->counted) > old->next)
		goto out;
	sp->target = member;
	if (sp->owner != member)
		kbr_devgroup_move(sp);
	if (sp->owner == member && list_empty(&sp->given)) {
		spin_lock(&member->lock);
		if (!list_empty(&old->given))
			kbr_devgroup_give(member, sp, old->next);
		if (former->begun == old)
			member->begun = sp;
		if (former->loan.sp == old) {
			member->loan = former->loan;
			member->loan.sp = sp;
			WRITE_ONCE(member->lent, sp);
		}
		spin_unlock(&member->lock);
	}
out:
	mutex_unlock(&dg->lock);
	return offered;
}

void kbr_devgroup_succeed(struct kbr_devgroup_member *member, struct kbr_devgroup_member *former)
{
	mutex_lock(&member->dg->lock);
	/* The broker of @former has stopped, so its lock is not needed. */
	member->generation += data_race(former->generation);
	spin_lock(&member->lock);
	WRITE_ONCE(member->stale, former->stale);
	member->read_at = jiffies;
	spin_unlock(&member->lock);
	member->away = former->stale;
	kbr_devgroup_balance(member->dg);
	mutex_unlock(&member->dg->lock);
	kbr_devgroup_set_poll(member, former->poll_ms);
}

/* Reads */

bool kbr_devgroup_part_mark(struct kbr_devgroup_part *sp)
{
	/* The atomic operation orders the earlier store to @counted, so the thread that clears the bit sees it. */
	return !test_and_set_bit(KBR_DEVGROUP_PART_DIRTY, &sp->flags) && llist_add(&sp->dirty, &sp->dg->dirty);
}

void kbr_devgroup_part_dirty(struct kbr_devgroup_part *sp)
{
	struct kbr_devgroup *dg = sp->dg;

	if (kbr_devgroup_part_mark(sp) && dg->commit_soon)
		dg->commit_soon(dg);
}

void kbr_devgroup_part_clean(struct kbr_devgroup_part *sp)
{
	/*
	 * The operation is fully ordered, and pairs with kbr_devgroup_part_mark(). The caller must already have
	 * read the list link, which llist_add() may now overwrite, and reads @counted afterwards.
	 */
	test_and_clear_bit(KBR_DEVGROUP_PART_DIRTY, &sp->flags);
}

static void kbr_devgroup_count(struct kbr_devgroup_member *member)
{
	struct kbr_devgroup_part *sp, *next;

	list_for_each_entry_safe(sp, next, &member->given, given) {
		list_del_init(&sp->given);
		WRITE_ONCE(sp->counted, sp->next);
		kbr_devgroup_part_dirty(sp);
	}
}

static bool kbr_devgroup_grown(const struct kbr_devgroup *dg)
{
	return unlikely(kbr_topic_partitions(dg->topic) != READ_ONCE(dg->count));
}

unsigned int kbr_devgroup_enter(struct kbr_devgroup_member *member, enum kbr_devgroup_entry how)
{
	struct kbr_devgroup *dg = member->dg;
	bool grown = kbr_devgroup_grown(dg);
	unsigned int news = 0;

	spin_lock(&member->lock);
	if (unlikely(READ_ONCE(dg->ended))) {
		member->busy = true;
		spin_unlock(&member->lock);
		return KBR_DEVGROUP_ENDED;
	}
	if (unlikely(member->txn_step == KBR_DEVGROUP_TXN_SEALED)) {
		spin_unlock(&member->lock);
		return KBR_DEVGROUP_SEALED;
	}
	if (unlikely(member->lent) && how != KBR_DEVGROUP_LOOK)
		kbr_devgroup_take_back_locked(member);
	if (how == KBR_DEVGROUP_READ && member->txn_step == KBR_DEVGROUP_TXN_NONE)
		kbr_devgroup_count(member);
	if (likely(!member->wanted && !member->changed && !member->stale && !grown)) {
		member->busy = true;
		spin_unlock(&member->lock);
		return 0;
	}
	spin_unlock(&member->lock);

	mutex_lock(&dg->lock);
	if (member->txn_step == KBR_DEVGROUP_TXN_SEALED) {
		mutex_unlock(&dg->lock);
		return KBR_DEVGROUP_SEALED;
	}
	spin_lock(&member->lock);
	if (member->stale && how != KBR_DEVGROUP_LOOK) {
		news |= KBR_DEVGROUP_STALE;
		WRITE_ONCE(member->stale, false);
		member->away = false;
		grown = true;
	}
	member->wanted = false;
	spin_unlock(&member->lock);
	if (grown)
		kbr_devgroup_balance(dg);
	else
		kbr_devgroup_settle(dg);
	spin_lock(&member->lock);
	member->busy = true;
	if (member->changed)
		news |= KBR_DEVGROUP_CHANGED;
	WRITE_ONCE(member->changed, false);
	spin_unlock(&member->lock);
	mutex_unlock(&dg->lock);
	return news;
}

void kbr_devgroup_exit(struct kbr_devgroup_member *member, struct kbr_devgroup_part *begun)
{
	struct kbr_devgroup *dg = member->dg;
	u32 poll_ms = READ_ONCE(member->poll_ms);
	bool wanted;

	spin_lock(&member->lock);
	member->busy = false;
	member->begun = begun;
	wanted = member->wanted;
	if (poll_ms && (begun || !list_empty(&member->given))) {
		member->read_at = jiffies;
		queue_delayed_work(system_percpu_wq, &member->poll_work, msecs_to_jiffies(poll_ms));
	}
	spin_unlock(&member->lock);
	if (likely(!wanted))
		return;
	mutex_lock(&dg->lock);
	spin_lock(&member->lock);
	member->wanted = false;
	spin_unlock(&member->lock);
	kbr_devgroup_settle(dg);
	mutex_unlock(&dg->lock);
}

void kbr_devgroup_give(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp, s64 offset)
{
	sp->next = offset;
	if (list_empty(&sp->given))
		list_add_tail(&sp->given, &member->given);
}

void kbr_devgroup_skip(struct kbr_devgroup_member *member, struct kbr_devgroup_part *sp, s64 offset)
{
	sp->next = offset;
	/* If earlier records are not confirmed as consumed yet, the skipped range is confirmed later, with them. */
	if (!list_empty(&sp->given))
		return;
	spin_lock(&member->lock);
	WRITE_ONCE(sp->counted, offset);
	spin_unlock(&member->lock);
	kbr_devgroup_part_dirty(sp);
}

void kbr_devgroup_changed_again(struct kbr_devgroup_member *member)
{
	spin_lock(&member->lock);
	WRITE_ONCE(member->changed, true);
	spin_unlock(&member->lock);
}

unsigned int kbr_devgroup_list(struct kbr_devgroup_member *member, struct kbr_devgroup_part **list,
			       unsigned int room)
{
	struct kbr_devgroup *dg = member->dg;
	unsigned int i, found = 0;

	mutex_lock(&dg->lock);
	for (i = 0; i < dg->count; i++) {
		if (dg->parts[i]->owner != member)
			continue;
		if (found < room)
			list[found] = dg->parts[i];
		found++;
	}
	mutex_unlock(&dg->lock);
	return found;
}

void kbr_devgroup_describe(struct kbr_devgroup_member *member, u32 *list, unsigned int room,
			   struct kbr_devgroup_info *info)
{
	struct kbr_devgroup *dg = member->dg;
	unsigned int i;

	mutex_lock(&dg->lock);
	*info = (struct kbr_devgroup_info) {
		.members = dg->members_count,
		.generation = member->generation,
	};
	for (i = 0; i < dg->count; i++) {
		if (dg->parts[i]->owner != member)
			continue;
		if (info->count < room)
			list[info->count] = i;
		info->count++;
	}
	mutex_unlock(&dg->lock);
}

bool kbr_devgroup_ready(const struct kbr_devgroup_member *member)
{
	return READ_ONCE(member->changed) || READ_ONCE(member->stale) ||
	       READ_ONCE(member->txn_step) == KBR_DEVGROUP_TXN_SEALED ||
	       READ_ONCE(member->dg->ended) || kbr_devgroup_grown(member->dg);
}

s64 kbr_devgroup_counted(struct kbr_devgroup *dg, unsigned int index)
{
	struct kbr_devgroup_part *sp = NULL;
	s64 counted;

	mutex_lock(&dg->lock);
	if (index < dg->count)
		sp = dg->parts[index];
	counted = sp ? READ_ONCE(sp->counted) : -1;
	if (sp && sp->share == KBR_DEVSET_THEIRS) {
		kbr_group_lock(dg->group);
		counted = kbr_devgroup_part_committed(sp);
		kbr_group_unlock(dg->group);
	}
	mutex_unlock(&dg->lock);
	return counted;
}

void kbr_devgroup_set_poll(struct kbr_devgroup_member *member, u32 ms)
{
	spin_lock(&member->lock);
	WRITE_ONCE(member->poll_ms, ms);
	/* Run the poll work now, so that it checks the time since the last read against the new interval. */
	if (ms && !member->busy && (member->begun || !list_empty(&member->given)))
		mod_delayed_work(system_percpu_wq, &member->poll_work, 0);
	spin_unlock(&member->lock);
}
