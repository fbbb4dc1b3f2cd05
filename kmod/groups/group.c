// SPDX-License-Identifier: GPL-2.0-only
/*
 * The table of a broker's consumer groups, their lifetimes and their timers.
 * group.h explains groups.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "base/tree.h"
#include "control/hooks.h"
#include "coord/coord_lead.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_event.h"
#include "groups/group_expiry.h"
#include "groups/group_internal.h"
#include "groups/group_lead.h"
#include "groups/group_log.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"

/* ---- state names ---- */

const char *kbr_group_state_name(enum kbr_group_state state)
{
	static const char * const names[] = {
		[KBR_GROUP_EMPTY] = "Empty",
		[KBR_GROUP_PREPARING_REBALANCE] = "PreparingRebalance",
		[KBR_GROUP_COMPLETING_REBALANCE] = "CompletingRebalance",
		[KBR_GROUP_STABLE] = "Stable",
		[KBR_GROUP_DEAD] = "Dead",
		[KBR_GROUP_ASSIGNING] = "Assigning",
		[KBR_GROUP_RECONCILING] = "Reconciling",
	};

	return names[state];
}

/* ---- a group ---- */

static void kbr_groups_release(struct kref *ref)
{
	struct kbr_groups *groups = container_of(ref, struct kbr_groups, ref);

	WARN_ON_ONCE(atomic64_read(&groups->bytes));
	kvfree(groups);
}

static void kbr_group_release(struct kref *ref)
{
	struct kbr_group *group = container_of(ref, struct kbr_group, ref);
	struct kbr_groups *groups = group->groups;

	mutex_lock(&group->lock);
	kbr_group_drop_members_locked(group, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	kbr_group_forget_offsets_locked(group);
	kbr_consumer_free(group);
	kbr_share_log_free_locked(group);
	mutex_unlock(&group->lock);
	kbr_group_mem_free(group->protocol_type.at);
	kbr_group_mem_free(group->protocol.at);
	kbr_group_uncharge(group);
	kfree(group->name.at);
	mutex_destroy(&group->lock);
	kfree(group);
	kref_put(&groups->ref, kbr_groups_release);
}

void kbr_group_get(struct kbr_group *group)
{
	kref_get(&group->ref);
}

void kbr_group_put(struct kbr_group *group)
{
	if (group)
		kref_put(&group->ref, kbr_group_release);
}

struct kbr_str kbr_group_name(const struct kbr_group *group)
{
	return group->name;
}

void kbr_group_lock(struct kbr_group *group)
{
	mutex_lock(&group->lock);
}

void kbr_group_unlock(struct kbr_group *group)
{
	mutex_unlock(&group->lock);
}

void kbr_group_wake_locked(struct kbr_group *group)
{
	/* Full barrier in wq_has_sleeper(); pairs with the one after joining the queue. */
	if (wq_has_sleeper(&group->wait))
		wake_up_all(&group->wait);
}

void kbr_group_set_state_locked(struct kbr_group *group, enum kbr_group_state state)
{
	WRITE_ONCE(group->state, state);
	group->state_ms = kbr_clock_now_ms();
	kbr_group_wake_locked(group);
	kbr_group_changed_locked(group);
}

/* ---- timers ---- */

void kbr_group_arm_locked(struct kbr_group *group, s64 now)
{
	struct kbr_groups *groups = group->groups;
	s64 next = kbr_group_tick_locked(group, now);

	/* If the timer is already set to fire before @next, leave it: its work then sets the next deadline. */
	if (next == KBR_GROUP_NEVER || group->timer_at <= next || kbr_groups_stopped(groups))
		return;
	group->timer_at = next;
	mod_delayed_work(groups->broker->work_wq, &group->timer,
			 msecs_to_jiffies(clamp_t(s64, next - now, 0, INT_MAX)) + 1);
}

static void kbr_group_timer_work(struct work_struct *work)
{
	struct kbr_group *group = container_of(to_delayed_work(work), struct kbr_group, timer);
	s64 now = kbr_clock_mono_ms();

	mutex_lock(&group->lock);
	group->timer_at = KBR_GROUP_NEVER;
	kbr_group_settle_locked(group);
	kbr_group_arm_locked(group, now);
	mutex_unlock(&group->lock);
}

/* ---- the table ---- */

static struct kbr_group *kbr_group_alloc(struct kbr_groups *groups, const struct kbr_str *name,
					 u16 holder)
{
	struct kbr_group *group = kzalloc(sizeof(*group), GFP_KERNEL_ACCOUNT);

	if (!group)
		return NULL;
	group->name.at = kmemdup_nul(name->at, name->len, GFP_KERNEL_ACCOUNT);
	group->name.len = name->len;
	if (!group->name.at) {
		kfree(group);
		return NULL;
	}
	kref_init(&group->ref);
	kref_get(&groups->ref);
	group->groups = groups;
	mutex_init(&group->lock);
	spin_lock_init(&group->memory_lock);
	init_waitqueue_head(&group->wait);
	group->protocol_type.len = -1;
	group->protocol.len = -1;
	INIT_LIST_HEAD(&group->members);
	INIT_LIST_HEAD(&group->promised);
	INIT_LIST_HEAD(&group->pending);
	INIT_LIST_HEAD(&group->txns);
	INIT_LIST_HEAD(&group->devsets);
	INIT_LIST_HEAD(&group->news);
	/* Mark a group that is loaded from the log as already announced, so that it raises no "new group" event. */
	group->told = kbr_coord_state(&groups->coord) != KBR_COORD_READY;
	INIT_DELAYED_WORK(&group->timer, kbr_group_timer_work);
	group->timer_at = KBR_GROUP_NEVER;
	group->offsets = RB_ROOT;
	group->kept = RB_ROOT;
	group->record = -1;
	group->state_ms = kbr_clock_now_ms();
	if (groups->coord.partitions)
		group->partition = kbr_group_partition(name, groups->coord.partitions);
	group->holder = holder;
	if (!kbr_group_holder_may_grow(group) || !kbr_group_charge(group, sizeof(*group) + name->len + 1)) {
		kbr_group_put(group);
		return NULL;
	}
	return group;
}

static int kbr_group_order(const void *name, const struct rb_node *node)
{
	return kbr_str_cmp(name, &rb_entry(node, struct kbr_group, node)->name);
}

static int kbr_group_cmp(struct rb_node *a, const struct rb_node *b)
{
	return kbr_group_order(&rb_entry(a, struct kbr_group, node)->name, b);
}

static struct kbr_group *kbr_groups_search(struct kbr_groups *groups, const struct kbr_str *name)
{
	return rb_entry_safe(rb_find(name, &groups->tree, kbr_group_order), struct kbr_group, node);
}

/* Inserts @new unless the table has a group of that name. Returns the group that is in the table. */
static struct kbr_group *kbr_groups_insert(struct kbr_groups *groups, struct kbr_group *new)
{
	struct rb_node *old = rb_find_add(&new->node, &groups->tree, kbr_group_cmp);

	if (old)
		return rb_entry(old, struct kbr_group, node);
	groups->count++;
	return new;
}

bool kbr_group_vacant_locked(struct kbr_group *group, bool kept)
{
	return group->kind == KBR_GROUP_NONE && !group->consumer && !group->share && !group->members_count &&
	       !group->promised_count && !group->offsets_count && group->record < 0 &&
	       list_empty(&group->pending) && list_empty(&group->txns) &&
	       (kept ? RB_EMPTY_ROOT(&group->kept) : !kbr_group_any_back_locked(group));
}

bool kbr_group_vacant(struct kbr_group *group, bool kept)
{
	bool vacant;

	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	vacant = kbr_group_vacant_locked(group, kept);
	mutex_unlock(&group->lock);
	return vacant;
}

void kbr_group_show_locked(struct kbr_group *group)
{
	if (!group->hidden)
		return;
	WRITE_ONCE(group->hidden, false);
	kbr_group_changed_locked(group);
}

/* If no client is charged for the group's memory yet, charge the client @holder. */
static void kbr_group_adopt(struct kbr_group *group, u16 holder)
{
	if (holder == KBR_HOLDER_NONE || READ_ONCE(group->holder) != KBR_HOLDER_NONE)
		return;
	mutex_lock(&group->lock);
	if (group->holder == KBR_HOLDER_NONE)
		kbr_group_set_holder(group, holder);
	mutex_unlock(&group->lock);
}

struct kbr_group *kbr_group_get_in(struct kbr_groups *groups, const struct kbr_str *name,
				   enum kbr_group_lookup how, u16 holder, s16 *code)
{
	bool create = how != KBR_GROUP_FIND;
	struct kbr_group *group, *new;

	down_read(&groups->coord.lock);
	*code = how == KBR_GROUP_LOAD ? 0 : kbr_groups_check_here(groups, name);
	group = *code ? NULL : kbr_groups_search(groups, name);
	if (group)
		kbr_group_get(group);
	up_read(&groups->coord.lock);
	if (*code)
		return NULL;
	if (group || !create) {
		if (group && !create && kbr_group_vacant(group, false)) {
			kbr_group_put(group);
			group = NULL;
		}
		if (group && READ_ONCE(group->hidden)) {
			mutex_lock(&group->lock);
			kbr_group_show_locked(group);
			mutex_unlock(&group->lock);
		}
		if (group)
			kbr_group_adopt(group, holder);
		else
			*code = KBR_KAFKA_GROUP_ID_NOT_FOUND;
		return group;
	}
	new = kbr_group_alloc(groups, name, holder);
	if (!new) {
		*code = KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
		return NULL;
	}
	down_write(&groups->coord.lock);
	/* Check again: if this broker is no longer the coordinator, an inserted group would never be removed. */
	*code = kbr_coord_check_here(&groups->coord, new->partition);
	if (how == KBR_GROUP_LOAD && *code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS)
		*code = 0;
	if (!*code) {
		group = kbr_groups_insert(groups, new);
		kbr_group_get(group);
	}
	up_write(&groups->coord.lock);
	if (group == new && !new->told) {
		mutex_lock(&new->lock);
		kbr_group_changed_locked(new);
		mutex_unlock(&new->lock);
	}
	/* If @new was inserted, its first reference now belongs to the table. */
	if (group != new)
		kbr_group_put(new);
	return group;
}

struct kbr_group *kbr_group_find_for(struct kbr_broker *broker, const struct kbr_str *name,
				     bool create, u16 holder, s16 *code)
{
	struct kbr_groups *groups = kbr_groups_of(broker);

	*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (!groups)
		return NULL;
	if (name->len < 0 || name->len > KBR_GROUP_NAME_MAX) {
		*code = KBR_KAFKA_INVALID_GROUP_ID;
		return NULL;
	}
	switch (kbr_coord_state(&groups->coord)) {
	case KBR_COORD_READY:
		return kbr_group_get_in(groups, name, create ? KBR_GROUP_CREATE : KBR_GROUP_FIND, holder, code);
	case KBR_COORD_MAKING:
	case KBR_COORD_LOADING:
		*code = KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
		return NULL;
	case KBR_COORD_ABSENT:
		if (!create && kbr_coord_is_unused(&groups->coord))
			*code = KBR_KAFKA_GROUP_ID_NOT_FOUND;
		return NULL;
	default:
		return NULL;
	}
}

static struct kbr_group *kbr_groups_next(struct kbr_groups *groups, const struct kbr_str *after,
					 bool hidden)
{
	struct kbr_group *found = NULL;
	struct kbr_str from = *after;

	if (kbr_coord_state(&groups->coord) != KBR_COORD_READY)
		return NULL;
	for (;;) {
		struct kbr_group *last = found;

		down_read(&groups->coord.lock);
		found = rb_entry_safe(kbr_rb_after(&from, &groups->tree, kbr_group_order), struct kbr_group, node);
		if (found)
			kbr_group_get(found);
		up_read(&groups->coord.lock);
		/* @from pointed to the name of @last, so @last could not be put earlier. */
		kbr_group_put(last);
		if (!found || !kbr_group_vacant(found, hidden))
			return found;
		from = found->name;
	}
}

struct kbr_group *kbr_group_next(struct kbr_broker *broker, const struct kbr_str *after)
{
	return kbr_groups_of(broker) ? kbr_groups_next(broker->groups, after, false) : NULL;
}

struct kbr_group *kbr_group_next_any(struct kbr_groups *groups, const struct kbr_str *after)
{
	return kbr_groups_next(groups, after, true);
}

/* Hide a group that has nothing but offsets of deleted topics. */
static void kbr_group_hide(struct kbr_group *group)
{
	if (RB_EMPTY_ROOT(&group->kept) || group->hidden || !kbr_group_vacant(group, false))
		return;
	mutex_lock(&group->lock);
	WRITE_ONCE(group->hidden, true);
	kbr_group_changed_locked(group);
	mutex_unlock(&group->lock);
}

/* Remove unreferenced groups without members and offsets; hide groups that have only offsets of deleted topics. */
static void kbr_groups_reap(struct kbr_groups *groups)
{
	struct rb_node *node, *next;
	struct kbr_group *group;
	LIST_HEAD(gone);

	down_write(&groups->coord.lock);
	for (node = rb_first(&groups->tree); node; node = next) {
		next = rb_next(node);
		group = rb_entry(node, struct kbr_group, node);
		/* The table's write lock prevents new references. */
		if (kref_read(&group->ref) != 1)
			continue;
		if (!kbr_group_vacant(group, true)) {
			kbr_group_hide(group);
			continue;
		}
		rb_erase(node, &groups->tree);
		groups->count--;
		mutex_lock(&group->lock);
		WRITE_ONCE(group->state, KBR_GROUP_DEAD);
		kbr_group_changed_locked(group);
		mutex_unlock(&group->lock);
		/* A vacant group has no pending appends, so reuse that list head as a link. */
		list_add(&group->pending, &gone);
	}
	up_write(&groups->coord.lock);
	while ((group = list_first_entry_or_null(&gone, struct kbr_group, pending))) {
		list_del_init(&group->pending);
		cancel_delayed_work_sync(&group->timer);
		kbr_group_put(group);
	}
}

/* ---- looking at a group ---- */

static struct kbr_str kbr_group_text_or_empty(const struct kbr_str *text)
{
	return text->len < 0 ? (struct kbr_str) { .at = "", .len = 0 } : *text;
}

static u32 kbr_group_count_clients(const struct kbr_group *group)
{
	const struct kbr_group_member *member;
	u32 count = 0;

	if (group->kind != KBR_GROUP_CONSUMER)
		return group->members_count;
	list_for_each_entry(member, &group->members, node)
		count += kbr_group_member_is_client(member);
	return count;
}

void kbr_group_info_locked(struct kbr_group *group, struct kbr_group_info *info)
{
	kbr_group_settle_locked(group);
	*info = (struct kbr_group_info) {
		.kind = group->kind,
		.state = group->state,
		.generation = group->generation,
		.members = kbr_group_count_clients(group) + group->devices,
		.devices = group->devices,
		.offsets = group->offsets_count,
		.protocol_type = kbr_group_text_or_empty(&group->protocol_type),
		.protocol = kbr_group_text_or_empty(&group->protocol),
		.leader = group->leader ? group->leader->id : (struct kbr_str) { .at = "" },
		.state_ms = group->state_ms,
		.bytes = READ_ONCE(group->bytes),
	};
	if (group->kind == KBR_GROUP_CONSUMER) {
		info->protocol.at = group->consumer->assignor->name;
		info->protocol.len = strlen(info->protocol.at);
	} else if (group->kind == KBR_GROUP_SHARE) {
		info->members = group->share->members_count + group->share->workers;
		info->offsets = group->share->entries_count;
		info->devices = group->share->workers;
		info->protocol_type = (struct kbr_str) { .at = "share", .len = 5 };
		info->protocol = (struct kbr_str) { .at = "simple", .len = 6 };
	}
}

void kbr_group_member_tell_locked(const struct kbr_group *group,
				  const struct kbr_group_member *member,
				  struct kbr_group_member_info *info)
{
	unsigned int i;

	*info = (struct kbr_group_member_info) {
		.id = member->id,
		.instance_id = member->instance_id,
		.client_id = kbr_group_text_or_empty(&member->client_id),
		.client_host = kbr_group_text_or_empty(&member->client_host),
		.metadata = { .at = "" },
		.assignment = kbr_group_text_or_empty(&member->assignment),
		.session_timeout_ms = member->session_timeout_ms,
		.rebalance_timeout_ms = member->rebalance_timeout_ms,
	};
	for (i = 0; i < member->protocols_count; i++)
		if (kbr_group_str_same(&member->protocols[i].name, &group->protocol))
			info->metadata = member->protocols[i].metadata;
}

/* Describe the @n-th client after @member in @info. Returns false if there is none. */
static bool kbr_group_member_after(struct kbr_group *group, struct kbr_group_member *member,
				   unsigned int n, struct kbr_group_member_info *info)
{
	list_for_each_entry_continue(member, &group->members, node) {
		if (!kbr_group_member_is_client(member) || n--)
			continue;
		if (member->consumer)
			kbr_consumer_encode_locked(group, member);
		kbr_group_member_tell_locked(group, member, info);
		info->at = member;
		return true;
	}
	return false;
}

/* Describe the @n-th share consumer after list node @at in @info. Returns false if there is none. */
static bool kbr_group_share_member_after(struct kbr_group *group, struct list_head *at, unsigned int n,
					 struct kbr_group_member_info *info)
{
	struct kbr_share_member *member = list_entry(at, struct kbr_share_member, node);

	list_for_each_entry_continue(member, &group->share->members, node) {
		if (n--)
			continue;
		*info = (struct kbr_group_member_info) {
			.id = member->id,
			.instance_id.len = -1,
			.client_id = kbr_group_text_or_empty(&member->client_id),
			.client_host = member->client_host,
			.metadata.at = "",
			.assignment.at = "",
			.share = member,
		};
		return true;
	}
	return false;
}

bool kbr_group_member_next_locked(struct kbr_group *group, struct kbr_group_member_info *info)
{
	if (info->share)
		return kbr_group_share_member_after(group, &info->share->node, 0, info);
	return kbr_group_member_after(group, info->at, 0, info);
}

bool kbr_group_member_locked(struct kbr_group *group, unsigned int n,
			     struct kbr_group_member_info *info)
{
	if (group->kind == KBR_GROUP_SHARE)
		return kbr_group_share_member_after(group, &group->share->members, n, info);
	return kbr_group_member_after(group, list_entry(&group->members, struct kbr_group_member, node),
				      n, info);
}

int kbr_group_set_kind_locked(struct kbr_group *group, enum kbr_group_kind kind)
{
	/* A dead group accepts no new members. */
	if (group->state == KBR_GROUP_DEAD)
		return kind == KBR_GROUP_NONE ? 0 : -ENODEV;
	if (kind == group->kind)
		return 0;
	if (group->kind == KBR_GROUP_SHARE)
		return kind == KBR_GROUP_NONE ? 0 : -EBUSY;
	if (kind == KBR_GROUP_DEVICE && (group->members_count || group->promised_count))
		return -EBUSY;
	if (group->kind == KBR_GROUP_CONSUMER) {
		/* KBR_GROUP_NONE only ends the devices' use of a group, and this group belongs to Kafka clients. */
		if (kind == KBR_GROUP_NONE)
			return 0;
		kbr_consumer_end_locked(group);
	}
	group->kind = kind;
	group->generation++;
	kbr_group_set_state_locked(group, kind == KBR_GROUP_DEVICE ? KBR_GROUP_STABLE :
								     KBR_GROUP_EMPTY);
	return 0;
}

/* ---- waiting ---- */

void kbr_group_wait_add(struct kbr_group_wait *wait, struct kbr_waiter *waiter)
{
	struct kbr_group_pending *pending;
	struct kbr_group *group = wait->group;
	struct kbr_partition *part = NULL;
	s64 last = -1;

	kbr_waiter_add_head(waiter, &group->wait);
	if (wait->part) {
		kbr_waiter_add_partition(waiter, wait->part, wait->last);
		return;
	}
	/* A JoinGroup or SyncGroup completes once the group's record is on disk, so wait for that too. */
	mutex_lock(&group->lock);
	pending = kbr_group_pending_locked(group, (wait->member && wait->member->storing) ?
					   wait->member->storing : group->storing);
	if (pending)
		last = pending->last;
	if (last >= 0) {
		part = kbr_group_log_part(group);
		if (!wait->topic) {
			wait->topic = part->topic;
			kbr_topic_get(wait->topic);
		}
	}
	mutex_unlock(&group->lock);
	if (part)
		kbr_waiter_add_partition(waiter, part, last);
}

void kbr_group_wait_drop(struct kbr_group_wait *wait)
{
	struct kbr_group *group = wait->group;
	s64 now = kbr_clock_mono_ms();

	if (!group)
		return;
	if (wait->member) {
		mutex_lock(&group->lock);
		kbr_group_abandon_locked(group, wait->member, wait->seq, now);
		mutex_unlock(&group->lock);
		kbr_group_member_put(wait->member);
	}
	kbr_topic_put(wait->topic);
	kbr_group_put(group);
	memset(wait, 0, sizeof(*wait));
}

/* ---- the broker's groups ---- */

wait_queue_head_t *kbr_groups_wait_head(struct kbr_broker *broker)
{
	return &broker->groups->coord.wait;
}

void kbr_groups_topic_told(struct kbr_broker *broker, const char *name, int err)
{
	if (kbr_groups_of(broker))
		kbr_coord_topic_told(&broker->groups->coord, name, err);
}

int kbr_groups_ready(struct kbr_broker *broker, bool create)
{
	return kbr_groups_of(broker) ? kbr_coord_ready(&broker->groups->coord, create) : -ENODEV;
}

int kbr_groups_start(struct kbr_broker *broker)
{
	struct kbr_groups *groups = kvzalloc(sizeof(*groups), GFP_KERNEL);

	if (!groups)
		return -ENOMEM;
	kref_init(&groups->ref);
	groups->broker = broker;
	groups->tree = RB_ROOT;
	kbr_coord_init(&groups->coord, broker, &kbr_groups_coord_ops);
	spin_lock_init(&groups->txns_lock);
	INIT_LIST_HEAD(&groups->txns);
	spin_lock_init(&groups->news_lock);
	INIT_LIST_HEAD(&groups->news);
	INIT_WORK(&groups->tell, kbr_groups_tell_work);
	groups->checked_ms = kbr_clock_now_ms();
	smp_store_release(&broker->groups, groups);	/* pairs with kbr_groups_of() */
	kbr_coord_start(&groups->coord);
	return 0;
}

void kbr_group_end(struct kbr_group *group, s16 code)
{
	mutex_lock(&group->lock);
	WRITE_ONCE(group->state, KBR_GROUP_DEAD);
	kbr_group_drop_members_locked(group, code);
	if (group->share)
		kbr_share_group_tick_locked(group, KBR_GROUP_NEVER);
	kbr_group_changed_locked(group);
	kbr_group_wake_locked(group);
	mutex_unlock(&group->lock);
	cancel_delayed_work_sync(&group->timer);
	/* End the group's /dev readers last: the group is dead by now, so no new readers can join. */
	kbr_hooks.group_ended(group);
	kbr_group_put(group);
}

void kbr_groups_stop(struct kbr_broker *broker)
{
	struct kbr_groups *groups = broker->groups;
	struct kbr_group *group;
	struct rb_node *node;

	if (!groups || kbr_groups_stopped(groups))
		return;
	kbr_coord_stop(&groups->coord);
	kbr_groups_stop_telling(groups);
	for (;;) {
		down_write(&groups->coord.lock);
		node = rb_first(&groups->tree);
		group = node ? rb_entry(node, struct kbr_group, node) : NULL;
		if (group) {
			rb_erase(node, &groups->tree);
			groups->count--;
		}
		up_write(&groups->coord.lock);
		if (!group)
			break;
		kbr_group_end(group, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	}
	/* The topic holds a reference to the broker, and only live groups need the topic. */
	kbr_coord_put_topic(&groups->coord);
}

void kbr_groups_free(struct kbr_broker *broker)
{
	struct kbr_groups *groups = broker->groups;

	if (!groups)
		return;
	broker->groups = NULL;
	kbr_coord_free(&groups->coord);
	kref_put(&groups->ref, kbr_groups_release);
}

/* Expire the offsets of all groups that this broker coordinates. */
static void kbr_groups_expire(struct kbr_groups *groups, s64 now_ms)
{
	struct kbr_broker *broker = groups->broker;
	struct kbr_group *group, *next;
	struct kbr_str none = { .len = -1 };

	/* While memory is short, each check removes the oldest eighth of the span of idle times. */
	groups->evict_ms = kbr_groups_are_crowded(groups) ?
			   groups->oldest_ms + div_s64(now_ms - groups->oldest_ms, 8) : 0;
	groups->oldest_ms = now_ms;
	for (group = kbr_group_next_any(groups, &none); group; group = next) {
		/* Skip a group that is still being loaded: the log may hold a newer commit. */
		if (kbr_coord_is_here(&groups->coord, group->partition)) {
			mutex_lock(&group->lock);
			kbr_group_settle_locked(group);
			kbr_group_expire_locked(group, now_ms);
			mutex_unlock(&group->lock);
		}
		next = READ_ONCE(broker->dead) ? NULL : kbr_group_next_any(groups, &group->name);
		kbr_group_put(group);
		cond_resched();
	}
}

void kbr_groups_upkeep(struct kbr_broker *broker, s64 now_ms)
{
	struct kbr_groups *groups = kbr_groups_of(broker);
	s64 pause = READ_ONCE(broker->config.offsets_check_ms);

	if (!groups || kbr_coord_state(&groups->coord) != KBR_COORD_READY)
		return;
	if (now_ms < groups->checked_ms || now_ms - groups->checked_ms >= pause) {
		kbr_groups_expire(groups, now_ms);
		groups->checked_ms = now_ms;
	}
	kbr_groups_reap(groups);
	kbr_groups_close_segments(groups);
}
