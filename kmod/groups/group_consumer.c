// SPDX-License-Identifier: GPL-2.0-only
/*
 * Members, epochs and time-outs of consumer groups for which the broker assigns the partitions;
 * see group_consumer.h.
 *
 * A member gets a partition only when no other member owns it or is still revoking it. So a rebalance pauses only
 * the partitions that move. A member's state changes as follows:
 *
 *	STABLE -> REVOKING	it owns partitions that are no longer in its target
 *	REVOKING -> the others	its client reports that it has revoked them
 *	STABLE -> WAITING	its target has partitions that other members still own
 *	WAITING -> STABLE	the other members have revoked them
 *
 * The caller passes the current time as an argument, as in group_classic.c.
 */
#include <linux/string.h>

#include "broker/cluster.h"
#include "groups/group_classic.h"
#include "groups/group_config.h"
#include "groups/group_consumer.h"
#include "groups/group_devices.h"
#include "groups/group_event.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_topics.h"

/* Delay before a failed append is retried, in ms */
#define KBR_CONSUMER_RETRY_MS	1000

/* ---- records ---- */

void kbr_consumer_mark_locked(struct kbr_group *group, struct kbr_consumer_slot *slot)
{
	slot->dirty = true;
	group->consumer->dirty = true;
}

void kbr_consumer_live(struct kbr_group *group, struct kbr_consumer_slot *slot, u32 bytes)
{
	kbr_group_live(group, (s64)bytes - slot->bytes);
	slot->bytes = bytes;
}

int kbr_consumer_flush_locked(struct kbr_group *group)
{
	struct kbr_consumer *consumer = group->consumer;
	LIST_HEAD(none);
	int err;

	if (!consumer || !consumer->dirty)
		return 0;
	err = kbr_group_append_locked(group, &none, consumer->fresh ? KBR_GROUP_PUT_DEAD :
				      KBR_GROUP_PUT_NONE, NULL);
	if (!err)
		consumer->fresh = false;
	return err;
}

/* ---- a group ---- */

bool kbr_consumer_open_locked(struct kbr_group *group)
{
	static const struct kbr_str type = { .at = "consumer", .len = 8 };
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_str text;

	if (!kbr_group_str_dup(group, &text, &type))
		return false;
	if (!consumer) {
		consumer = kbr_group_mem_alloc(group, sizeof(*consumer), KBR_GROUP_GRANTED);
		if (!consumer) {
			kbr_group_mem_free(text.at);
			return false;
		}
		INIT_LIST_HEAD(&consumer->regexes);
		INIT_LIST_HEAD(&consumer->gone);
		group->consumer = consumer;
	}
	kbr_group_mem_free(group->protocol_type.at);
	group->protocol_type = text;
	consumer->assignor = kbr_assignors;
	consumer->over = false;
	consumer->fresh = group->record >= 0 || !list_empty(&group->pending);
	kbr_consumer_mark_locked(group, &consumer->epoch_slot);
	kbr_consumer_mark_locked(group, &consumer->target_slot);
	group->kind = KBR_GROUP_CONSUMER;
	return true;
}

void kbr_consumer_end_locked(struct kbr_group *group)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex;

	group->kind = KBR_GROUP_NONE;
	/* The epoch record is always written first. Without it, the log has no records to delete. */
	if (!consumer->epoch_slot.stored) {
		kbr_consumer_free(group);
		return;
	}
	list_for_each_entry(regex, &consumer->regexes, node) {
		regex->over = true;
		kbr_consumer_mark_locked(group, &regex->slot);
	}
	consumer->over = true;
	kbr_consumer_mark_locked(group, &consumer->epoch_slot);
	kbr_consumer_mark_locked(group, &consumer->target_slot);
}

void kbr_consumer_free(struct kbr_group *group)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_member *ext, *next_ext;
	struct kbr_consumer_regex *regex, *next;

	if (!consumer)
		return;
	list_for_each_entry_safe(regex, next, &consumer->regexes, node)
		kbr_consumer_regex_free(group, regex);
	list_for_each_entry_safe(ext, next_ext, &consumer->gone, gone) {
		kbr_consumer_live(group, &ext->client_slot, 0);
		kbr_consumer_live(group, &ext->target_slot, 0);
		kbr_consumer_live(group, &ext->current_slot, 0);
		kbr_consumer_member_free(ext);
	}
	kbr_consumer_live(group, &consumer->epoch_slot, 0);
	kbr_consumer_live(group, &consumer->target_slot, 0);
	kbr_group_mem_free(consumer);
	group->consumer = NULL;
}

enum kbr_group_state kbr_consumer_state(const struct kbr_group *group)
{
	const struct kbr_consumer *consumer = group->consumer;
	const struct kbr_group_member *member;

	if (!group->members_count)
		return KBR_GROUP_EMPTY;
	if (consumer->epoch != consumer->target_epoch)
		return KBR_GROUP_ASSIGNING;
	list_for_each_entry(member, &group->members, node)
		if (member->consumer->state != KBR_CONSUMER_STABLE ||
		    member->consumer->epoch != consumer->target_epoch)
			return KBR_GROUP_RECONCILING;
	return KBR_GROUP_STABLE;
}

/* Update the group's state and generation after a change. */
static void kbr_consumer_set_state_locked(struct kbr_group *group)
{
	const struct kbr_consumer *consumer = group->consumer;
	enum kbr_group_state state;

	if (group->kind != KBR_GROUP_CONSUMER || group->state == KBR_GROUP_DEAD)
		return;
	state = kbr_consumer_state(group);
	if (group->state != state)
		kbr_group_set_state_locked(group, state);
	else if (group->generation != consumer->epoch)
		kbr_group_changed_locked(group);
	group->generation = consumer->epoch;
}

/* ---- members ---- */

struct kbr_consumer_member *kbr_consumer_member_alloc(struct kbr_group *group, const struct kbr_str *id)
{
	struct kbr_consumer_member *ext = kbr_group_mem_alloc(group, sizeof(*ext), KBR_GROUP_GRANTED);

	if (!ext)
		return NULL;
	if (!kbr_group_str_dup(group, &ext->id, id)) {
		kbr_group_mem_free(ext);
		return NULL;
	}
	INIT_LIST_HEAD(&ext->gone);
	ext->weight = 1;
	ext->rack.len = -1;
	ext->assignor.len = -1;
	ext->revoke_end = KBR_GROUP_NEVER;
	ext->join_end = KBR_GROUP_NEVER;
	ext->sync_end = KBR_GROUP_NEVER;
	return ext;
}

/* Free a member's client data and partition sets, but keep its id and the state of its log records (slots). */
static void kbr_consumer_member_clear(struct kbr_consumer_member *ext)
{
	kbr_group_mem_free(ext->rack.at);
	kbr_group_mem_free(ext->regex.at);
	kbr_group_mem_free(ext->assignor.at);
	kbr_group_mem_free(ext->names);
	kbr_group_parts_free(&ext->target);
	kbr_group_parts_free(&ext->assigned);
	kbr_group_parts_free(&ext->revoking);
	ext->rack = (struct kbr_str) { .len = -1 };
	ext->regex = (struct kbr_str) {};
	ext->assignor = (struct kbr_str) { .len = -1 };
	ext->names = NULL;
}

void kbr_consumer_member_free(struct kbr_consumer_member *ext)
{
	if (!ext)
		return;
	kbr_consumer_member_clear(ext);
	list_del(&ext->gone);
	kbr_group_mem_free(ext->id.at);
	kbr_group_mem_free(ext);
}

/* Retire a member id that is no longer in use: keep @ext until the tombstones for its records are on disk. */
static void kbr_consumer_bury(struct kbr_group *group, struct kbr_consumer_member *ext)
{
	struct kbr_consumer_slot *slots[] = {
		&ext->client_slot, &ext->target_slot, &ext->current_slot,
	};
	bool stored = false;
	unsigned int i;

	kbr_consumer_member_clear(ext);
	for (i = 0; i < ARRAY_SIZE(slots); i++)
		stored |= slots[i]->stored;
	/* Write no tombstones if nothing was stored, or if the group is dead or being loaded. */
	if (!stored || !group->consumer || group->loading || group->state == KBR_GROUP_DEAD) {
		for (i = 0; i < ARRAY_SIZE(slots); i++)
			kbr_consumer_live(group, slots[i], 0);
		kbr_consumer_member_free(ext);
		return;
	}
	for (i = 0; i < ARRAY_SIZE(slots); i++)
		kbr_consumer_mark_locked(group, slots[i]);
	list_add_tail(&ext->gone, &group->consumer->gone);
}

void kbr_consumer_detach_locked(struct kbr_group *group, struct kbr_group_member *member)
{
	struct kbr_consumer_member *ext = member->consumer;

	if (ext->devset)
		ext->devset->member = NULL;
	member->consumer = NULL;
	kbr_consumer_bury(group, ext);
}

static u32 kbr_consumer_size_max(const struct kbr_group *group)
{
	return min_t(u32, READ_ONCE(group->groups->broker->config.consumer_size_max), kbr_group_size_max(group));
}

struct kbr_group_member *kbr_consumer_member_add_locked(struct kbr_group *group,
							const struct kbr_group_join *join,
							s16 *code)
{
	struct kbr_group_member *member;

	*code = KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (group->members_count >= kbr_consumer_size_max(group) && !group->loading)
		return NULL;
	*code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	member = kbr_group_member_new(group, join);
	if (!member)
		return NULL;
	member->consumer = kbr_consumer_member_alloc(group, &member->id);
	if (!member->consumer)
		goto out;
	*code = KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (!kbr_group_members_fit(group))
		goto out;
	*code = 0;
	member->fresh = false;
	list_add_tail(&member->node, &group->members);
	group->members_count++;
	return member;
out:
	kbr_group_member_put(member);
	return NULL;
}

bool kbr_consumer_member_rename_locked(struct kbr_group *group, struct kbr_group_member *member,
				       struct kbr_str *id)
{
	struct kbr_consumer_member *ext = member->consumer;
	struct kbr_consumer_member *old = kbr_consumer_member_alloc(group, id);
	u32 i;

	if (!old)
		return false;
	/* Move the previous id and its records to @old, so that they get tombstones. */
	swap(old->id, ext->id);
	swap(old->client_slot, ext->client_slot);
	swap(old->target_slot, ext->target_slot);
	swap(old->current_slot, ext->current_slot);
	kbr_consumer_bury(group, old);
	kbr_group_mem_free(member->id.at);
	member->id = *id;
	*id = (struct kbr_str) { .len = -1 };
	/* Fence the requests that the previous instance still has waiting. */
	member->fenced = member->seq++;
	kbr_group_wake_locked(group);
	ext->epoch = 0;
	ext->previous_epoch = 0;
	ext->told = false;
	/* Epoch 0 on each assigned partition lets the new instance, which starts at epoch 0, commit offsets. */
	for (i = 0; i < ext->assigned.count; i++)
		ext->assigned.at[i].epoch = 0;
	kbr_consumer_mark_locked(group, &ext->client_slot);
	kbr_consumer_mark_locked(group, &ext->target_slot);
	kbr_consumer_mark_locked(group, &ext->current_slot);
	return true;
}

/* Raise the group epoch after a member left, so that the next heartbeat reassigns its partitions. */
static void kbr_consumer_left(struct kbr_group *group, s64 now)
{
	struct kbr_consumer *consumer = group->consumer;
	LIST_HEAD(none);

	kbr_consumer_regexes_update_locked(group, &none, now);
	if (kbr_consumer_maybe_classic_locked(group, now) || kbr_devsets_maybe_alone_locked(group))
		return;
	kbr_devsets_wake_locked(group);
	consumer->epoch++;
	kbr_consumer_mark_locked(group, &consumer->epoch_slot);
	if (!group->members_count) {
		consumer->target_epoch = consumer->epoch;
		kbr_consumer_mark_locked(group, &consumer->target_slot);
	}
}

void kbr_consumer_gone_locked(struct kbr_group *group, struct kbr_group_member *member, s16 code,
			      s64 now)
{
	kbr_group_member_remove(group, member, code);
	kbr_consumer_left(group, now);
	kbr_consumer_set_state_locked(group);
	/* kbr_consumer_tick_locked() retries a failed append. */
	kbr_consumer_flush_locked(group);
}

/* ---- time-outs ---- */

s32 kbr_consumer_session_ms(const struct kbr_group *group)
{
	struct kbr_group_config config;

	kbr_group_config_get(group->groups->broker, &group->name, 0, &config);
	return config.consumer_session_ms;
}

/* The timeout may have risen since the last heartbeat, or arrived after the group was loaded. */
static void kbr_consumer_extend(const struct kbr_group *group, struct kbr_group_member *member)
{
	s32 more = max(kbr_consumer_session_ms(group) - member->session_timeout_ms, 0);

	member->session_timeout_ms += more;
	member->deadline += more;
}

static s64 kbr_consumer_deadline(const struct kbr_group_member *member)
{
	const struct kbr_consumer_member *ext = member->consumer;

	if (ext->devices)
		return ext->devset ? KBR_GROUP_NEVER : member->deadline;
	return min(min(member->deadline, ext->revoke_end), min(ext->join_end, ext->sync_end));
}

s64 kbr_consumer_tick_locked(struct kbr_group *group, s64 now)
{
	struct kbr_group_member *member, *next;
	s64 soonest = KBR_GROUP_NEVER;
	bool gone = false;

	/* A dead group's timer must not be armed again. */
	if (group->state == KBR_GROUP_DEAD)
		return KBR_GROUP_NEVER;
	list_for_each_entry_safe(member, next, &group->members, node) {
		if (member->deadline <= now && !member->consumer->classic &&
		    !member->consumer->devices)
			kbr_consumer_extend(group, member);
		if (kbr_consumer_deadline(member) <= now) {
			kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
			gone = true;
		} else {
			soonest = min(soonest, kbr_consumer_deadline(member));
		}
	}
	if (gone)
		kbr_consumer_left(group, now);
	else if (!kbr_consumer_maybe_classic_locked(group, now))
		kbr_devsets_maybe_alone_locked(group);
	kbr_consumer_set_state_locked(group);
	if (kbr_consumer_flush_locked(group))
		soonest = min(soonest, now + KBR_CONSUMER_RETRY_MS);
	return soonest;
}

/* ---- reconciliation ---- */

u32 kbr_consumer_leave_taken(struct kbr_group *group, const struct kbr_group_member *member,
			     struct kbr_group_parts *wanted)
{
	const struct kbr_group_member *other;
	struct kbr_group_part *part;
	u32 i, n, kept = 0, taken;

	list_for_each_entry(other, &group->members, node) {
		const struct kbr_group_parts *sets[] = {
			&other->consumer->assigned, &other->consumer->revoking,
		};

		if (other == member || !wanted->count || (!member && !other->consumer->devices))
			continue;
		for (n = 0; n < ARRAY_SIZE(sets); n++) {
			for (i = 0; i < sets[n]->count; i++) {
				part = kbr_group_parts_find(wanted, &sets[n]->at[i]);
				if (part)
					part->epoch = -1;
			}
		}
		cond_resched();
	}
	for (i = 0; i < wanted->count; i++)
		if (wanted->at[i].epoch >= 0)
			wanted->at[kept++] = wanted->at[i];
	taken = wanted->count - kept;
	wanted->count = kept;
	return taken;
}

void kbr_consumer_move_locked(struct kbr_group *group, struct kbr_group_member *member,
			      enum kbr_consumer_state state, struct kbr_group_parts *assigned,
			      struct kbr_group_parts *revoking, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;
	s32 epoch = state == KBR_CONSUMER_REVOKING ? ext->epoch : group->consumer->target_epoch;

	if (!kbr_group_parts_same(&ext->assigned, assigned)) {
		ext->encoded = false;
		ext->told = false;
	}
	swap(ext->assigned, *assigned);
	swap(ext->revoking, *revoking);
	if (epoch != ext->epoch) {
		ext->previous_epoch = ext->epoch;
		ext->epoch = epoch;
	}
	ext->state = state;
	ext->revoke_end = KBR_GROUP_NEVER;
	if (state == KBR_CONSUMER_REVOKING && !ext->classic)
		ext->revoke_end = now + max(member->rebalance_timeout_ms, 0);
	kbr_consumer_mark_locked(group, &ext->current_slot);
	kbr_devsets_wake_locked(group);
}

/* The subscription changed during a revocation, so extend the revocation to partitions that left the target. */
static bool kbr_consumer_revoke_more(struct kbr_group *group, struct kbr_group_member *member,
				     s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;
	struct kbr_group_parts keep = {}, revoke = {};
	bool ok;

	ok = kbr_group_parts_pick(group, &ext->assigned, &ext->target, true, &keep) &&
	     kbr_group_parts_pick(group, &ext->assigned, &ext->target, false, &revoke) &&
	     kbr_group_parts_add(group, &revoke, &ext->revoking);
	if (ok && keep.count != ext->assigned.count)
		kbr_consumer_move_locked(group, member, KBR_CONSUMER_REVOKING, &keep, &revoke, now);
	kbr_group_parts_free(&keep);
	kbr_group_parts_free(&revoke);
	return ok;
}

/* Move @member toward its target as far as the other members' partitions allow. Returns false on -ENOMEM. */
static bool kbr_consumer_go_on(struct kbr_group *group, struct kbr_group_member *member,
			       const struct kbr_group_parts *owned, s64 now)
{
	struct kbr_group_parts keep = {}, revoke = {}, more = {}, none = {};
	struct kbr_consumer_member *ext = member->consumer;
	enum kbr_consumer_state state;
	bool ok;
	u32 i;

	ok = kbr_group_parts_pick(group, &ext->assigned, &ext->target, true, &keep) &&
	     kbr_group_parts_pick(group, &ext->assigned, &ext->target, false, &revoke);
	if (ok && revoke.count && (!owned || kbr_group_parts_meet(owned, &revoke))) {
		kbr_consumer_move_locked(group, member, KBR_CONSUMER_REVOKING, &keep, &revoke, now);
		goto out;
	}
	ok = ok && kbr_group_parts_pick(group, &ext->target, &ext->assigned, false, &more);
	if (!ok)
		goto out;
	state = kbr_consumer_leave_taken(group, member, &more) ? KBR_CONSUMER_WAITING :
								 KBR_CONSUMER_STABLE;
	/* Avoid writing a record if nothing has changed since the member's last heartbeat. */
	if (state == KBR_CONSUMER_WAITING && ext->state == state && !more.count && !revoke.count &&
	    ext->epoch == group->consumer->target_epoch)
		goto out;
	for (i = 0; i < more.count; i++)
		more.at[i].epoch = group->consumer->target_epoch;
	ok = kbr_group_parts_add(group, &keep, &more);
	if (ok)
		kbr_consumer_move_locked(group, member, state, &keep, &none, now);
out:
	kbr_group_parts_free(&keep);
	kbr_group_parts_free(&revoke);
	kbr_group_parts_free(&more);
	kbr_group_parts_free(&none);
	return ok;
}

static bool kbr_consumer_reconcile(struct kbr_group *group, struct kbr_group_member *member,
				   bool changed, const struct kbr_group_parts *owned, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;

	switch (ext->state) {
	case KBR_CONSUMER_STABLE:
		if (ext->epoch == group->consumer->target_epoch)
			return true;
		break;
	case KBR_CONSUMER_REVOKING:
		if (owned && !kbr_group_parts_meet(owned, &ext->revoking))
			break;
		return !changed || kbr_consumer_revoke_more(group, member, now);
	}
	return kbr_consumer_go_on(group, member, owned, now);
}

bool kbr_consumer_may_go_on_locked(struct kbr_group *group, struct kbr_group_member *member)
{
	struct kbr_group_parts more = {};
	bool free;

	free = kbr_group_parts_pick(group, &member->consumer->target, &member->consumer->assigned, false,
				    &more) &&
	       !kbr_consumer_leave_taken(group, member, &more);
	kbr_group_parts_free(&more);
	return free;
}

s16 kbr_consumer_advance_locked(struct kbr_group *group, struct kbr_group_member *member,
				bool changed, const struct kbr_group_parts *owned, s64 now)
{
	int err = kbr_consumer_retarget_locked(group, changed);

	/* At the memory limit, refuse only new members. The error would be fatal for existing ones. */
	if (err == -EDQUOT && member->consumer->epoch <= 0)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if ((err && err != -EDQUOT) || !kbr_consumer_reconcile(group, member, changed, owned, now))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return 0;
}

/* ---- heartbeats ---- */

/* Check that the group can handle this heartbeat. A joining member converts the group if necessary. */
static s16 kbr_consumer_enter(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			      const char **why)
{
	if (group->state == KBR_GROUP_DEAD)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (group->kind == KBR_GROUP_CONSUMER)
		return 0;
	*why = "the group is a share group";
	if (group->kind == KBR_GROUP_SHARE)
		return KBR_KAFKA_GROUP_ID_NOT_FOUND;
	/* The group has changed its protocol since the member joined, so the member must rejoin. */
	*why = "the group has no such member";
	if (beat->epoch != KBR_CONSUMER_JOIN)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	if (group->kind == KBR_GROUP_CLASSIC) {
		/* Check the size first: a conversion for a refused member would cause a needless rebalance. */
		*why = "the group has reached group.max.size members";
		if (group->members_count >= kbr_consumer_size_max(group) &&
		    !kbr_group_member_find_instance(group, &beat->instance_id))
			return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
		return kbr_consumer_convert_locked(group, now, why);
	}
	*why = NULL;
	if (!kbr_consumer_open_locked(group))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return kbr_devsets_open_locked(group, now);
}

/* Check a member's epoch. The previous epoch is accepted too, because the last response may have been lost. */
static s16 kbr_consumer_check_epoch(const struct kbr_group_member *member,
				    const struct kbr_consumer_beat *beat, const char **why)
{
	const struct kbr_consumer_member *ext = member->consumer;

	if (beat->epoch == ext->epoch ||
	    (beat->epoch < ext->epoch && beat->epoch == ext->previous_epoch && beat->owned_known &&
	     kbr_group_parts_within(&beat->owned, &ext->assigned)))
		return 0;
	*why = "the member epoch does not match: the member must abandon its partitions and rejoin";
	return KBR_KAFKA_FENCED_MEMBER_EPOCH;
}

static s16 kbr_consumer_join_new(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				 struct kbr_group_member **member)
{
	const struct kbr_group_join join = {
		.id.member_id = beat->member_id,
		.id.instance_id = beat->instance_id,
		.client_id = beat->client_id,
		.client_host = beat->client_host,
	};
	s16 code;

	*member = kbr_consumer_member_add_locked(group, &join, &code);
	return code;
}

/* Add a static member, or let a new instance take over the member with the same instance id. */
static s16 kbr_consumer_join_static(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				    struct kbr_group_member **member, const char **why)
{
	struct kbr_group_member *other;
	struct kbr_str id;
	bool ok;

	other = kbr_group_member_find_instance(group, &beat->instance_id);
	if (!other)
		return kbr_consumer_join_new(group, beat, member);
	*member = other;
	if (kbr_group_str_same(&other->id, &beat->member_id))
		return 0;
	if (other->consumer->epoch != KBR_CONSUMER_AWAY && !other->consumer->classic) {
		*why = "another member has this group.instance.id";
		return KBR_KAFKA_UNRELEASED_INSTANCE_ID;
	}
	ok = beat->member_id.len > 0 ? kbr_group_str_dup(group, &id, &beat->member_id) :
				       kbr_group_member_make_id(group, &id, &beat->instance_id);
	if (!ok)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (kbr_consumer_member_rename_locked(group, other, &id))
		return 0;
	kbr_group_mem_free(id.at);
	return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/* Find the member that sent the heartbeat, or add it if it is joining. Returns Kafka's error. */
static s16 kbr_consumer_identify(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				 struct kbr_group_member **member, const char **why)
{
	bool join = beat->epoch == KBR_CONSUMER_JOIN;

	if (kbr_devsets_have_id_locked(group, &beat->member_id)) {
		*why = "this member id is reserved for open devices";
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	}
	if (join && beat->instance_id.len >= 0)
		return kbr_consumer_join_static(group, beat, member, why);
	if (beat->instance_id.len >= 0) {
		*member = kbr_group_member_find_instance(group, &beat->instance_id);
		if (*member && !kbr_group_str_same(&(*member)->id, &beat->member_id)) {
			*why = "another member has taken over this group.instance.id";
			return KBR_KAFKA_FENCED_INSTANCE_ID;
		}
	} else {
		*member = kbr_group_member_find(&group->members, &beat->member_id);
	}
	if (!*member && join)
		return kbr_consumer_join_new(group, beat, member);
	if (*member)
		return 0;
	*why = "the group has no such member";
	return KBR_KAFKA_UNKNOWN_MEMBER_ID;
}

int kbr_consumer_set_text_locked(struct kbr_group *group, struct kbr_str *to, const struct kbr_str *from)
{
	struct kbr_str text;

	if (from->len < 0 || kbr_group_str_same(to, from))
		return 0;
	/* This copy may exceed the memory limit; kbr_consumer_texts_fit() checks the limit beforehand. */
	if (!kbr_group_str_dup(group, &text, from))
		return -ENOMEM;
	kbr_group_mem_free(to->at);
	*to = text;
	return 1;
}

s16 kbr_consumer_subscribe_locked(struct kbr_group *group, struct kbr_group_member *member,
				  struct kbr_consumer_names *names, const struct kbr_str *regex,
				  bool *changed)
{
	int ret;

	if (names && !kbr_consumer_names_same(member->consumer->names, names)) {
		swap(member->consumer->names, names);
		*changed = true;
	}
	kbr_group_mem_free(names);
	ret = kbr_consumer_set_text_locked(group, &member->consumer->regex, regex);
	if (ret < 0)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	*changed |= ret;
	return 0;
}

static ssize_t kbr_consumer_text_growth(const struct kbr_str *to, const struct kbr_str *from)
{
	return from->len < 0 ? 0 : from->len - max(to->len, 0);
}

/* Check the memory limit for all strings of a heartbeat up front, so that no update is applied partially. */
static bool kbr_consumer_texts_fit(struct kbr_group *group, const struct kbr_group_member *member,
				   const struct kbr_consumer_beat *beat)
{
	const struct kbr_consumer_member *ext = member->consumer;
	ssize_t bytes = kbr_consumer_text_growth(&member->client_id, &beat->client_id) +
			kbr_consumer_text_growth(&ext->regex, &beat->regex) +
			kbr_consumer_text_growth(&ext->rack, &beat->rack);

	return kbr_group_members_may_grow(group, bytes);
}

/* Apply the client metadata and the subscription of a heartbeat to @member. */
static s16 kbr_consumer_update(struct kbr_group *group, struct kbr_group_member *member,
			       const struct kbr_consumer_beat *beat, bool *changed)
{
	struct kbr_consumer_member *ext = member->consumer;
	const struct kbr_assignor *assignor = kbr_consumer_choose_assignor(group);
	struct kbr_consumer_names *names = NULL;
	int host, client, rack, preferred;
	s16 code;

	if (!kbr_consumer_texts_fit(group, member, beat))
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	if (beat->names_count >= 0) {
		names = kbr_consumer_names_make(group, beat->names, beat->names_count,
						kbr_group_mem_size(ext->names));
		if (!names)
			return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	code = kbr_consumer_subscribe_locked(group, member, names, &beat->regex, changed);
	if (code)
		return code;
	client = kbr_consumer_set_text_locked(group, &member->client_id, &beat->client_id);
	host = kbr_consumer_set_text_locked(group, &member->client_host, &beat->client_host);
	rack = kbr_consumer_set_text_locked(group, &ext->rack, &beat->rack);
	preferred = kbr_consumer_set_text_locked(group, &ext->assignor, &beat->assignor);
	if (client < 0 || host < 0 || rack < 0 || preferred < 0)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (*changed || client || host || rack || preferred || ext->classic ||
	    (beat->rebalance_timeout_ms >= 0 &&
	     beat->rebalance_timeout_ms != member->rebalance_timeout_ms))
		kbr_consumer_mark_locked(group, &ext->client_slot);
	*changed |= assignor != kbr_consumer_choose_assignor(group);
	if (beat->rebalance_timeout_ms >= 0)
		member->rebalance_timeout_ms = beat->rebalance_timeout_ms;
	ext->classic = false;
	ext->join_end = KBR_GROUP_NEVER;
	ext->sync_end = KBR_GROUP_NEVER;
	return 0;
}

static void kbr_consumer_alive(struct kbr_group_member *member, s32 session_ms, s64 now)
{
	member->session_timeout_ms = session_ms;
	kbr_group_member_alive(member, now);
}

/* Remove a leaving member, or mark a static member as temporarily away. */
static s16 kbr_consumer_leave(struct kbr_group *group, struct kbr_group_member *member,
			      const struct kbr_consumer_beat *beat, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;
	u32 i;

	if (beat->epoch != KBR_CONSUMER_AWAY) {
		kbr_consumer_gone_locked(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now);
		return 0;
	}
	/* The static member keeps its assigned partitions until its session expires; only their epochs are reset. */
	for (i = 0; i < ext->assigned.count; i++)
		ext->assigned.at[i].epoch = 0;
	kbr_group_parts_free(&ext->revoking);
	ext->state = KBR_CONSUMER_STABLE;
	ext->revoke_end = KBR_GROUP_NEVER;
	ext->previous_epoch = ext->epoch;
	ext->epoch = KBR_CONSUMER_AWAY;
	kbr_consumer_mark_locked(group, &ext->current_slot);
	kbr_devsets_wake_locked(group);
	kbr_consumer_alive(member, beat->session_ms, now);
	return kbr_consumer_flush_locked(group) ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE : 0;
}

/* A client sends all fields when it joins or has missed a response, so it needs its full assignment. */
static bool kbr_consumer_is_full(const struct kbr_consumer_beat *beat)
{
	return beat->epoch == KBR_CONSUMER_JOIN ||
	       (beat->rebalance_timeout_ms >= 0 && beat->owned_known &&
		(beat->names_count >= 0 || beat->regex.len >= 0));
}

static s16 kbr_consumer_do_beat(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				struct list_head *found, s64 now,
				struct kbr_consumer_answer *answer)
{
	bool changed = false, join = beat->epoch == KBR_CONSUMER_JOIN;
	struct kbr_group_member *member = NULL;
	struct kbr_consumer_regex *regex;
	struct kbr_consumer_member *ext;
	s16 code;

	code = kbr_consumer_enter(group, beat, now, &answer->why);
	if (!code && !kbr_consumer_regex_fits_locked(group->consumer, &beat->regex)) {
		answer->why = "the group's members have too many different regular expressions";
		code = KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	if (!code)
		code = kbr_consumer_identify(group, beat, &member, &answer->why);
	if (!code && beat->epoch < 0)
		return kbr_consumer_leave(group, member, beat, now);
	if (!code && !join)
		code = kbr_consumer_check_epoch(member, beat, &answer->why);
	if (code)
		return code;
	ext = member->consumer;
	answer->member_id = member->id;
	/* The client missed the response with its current epoch, so send the assignment again. */
	if (beat->epoch != ext->epoch)
		ext->told = false;
	/* Force a new group to epoch 1, because epoch 0 in a heartbeat means "join". */
	changed = !group->consumer->epoch;
	code = kbr_consumer_update(group, member, beat, &changed);
	/* A member that is always refused cannot learn of a revocation, so its session must end. */
	if (!code || join)
		kbr_consumer_alive(member, beat->session_ms, now);
	if (code)
		return code;
	changed |= kbr_consumer_regexes_update_locked(group, found, now);
	regex = kbr_consumer_regex_find(group->consumer, &beat->regex);
	if (join && regex && regex->no_room && !regex->names) {
		/* Refuse the heartbeat, but update the targets: other members' regexes may match new topics. */
		kbr_consumer_retarget_locked(group, changed);
		answer->why = "the topics that the expression matches do not fit in group.memory.max.bytes";
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	}
	/* If the member missed its last epoch bump, do not bump again: only the previous epoch is accepted. */
	if (!join && beat->epoch != ext->epoch)
		kbr_consumer_retarget_locked(group, changed);
	else
		code = kbr_consumer_advance_locked(group, member, changed,
						   beat->owned_known ? &beat->owned : NULL, now);
	if (code)
		return code;
	if (kbr_consumer_flush_locked(group))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	answer->epoch = ext->epoch;
	if (kbr_consumer_is_full(beat) || !ext->told)
		answer->assigned = &ext->assigned;
	ext->told = true;
	return 0;
}

/*
 * Handle a new member's first heartbeat. A member that does not fit must not stay, or the others'
 * targets would not fit either. Nor must one that does not learn its id: its retry adds another.
 */
static s16 kbr_consumer_first_beat(struct kbr_group *group, const struct kbr_consumer_beat *beat,
				   struct list_head *found, s64 now,
				   struct kbr_consumer_answer *answer)
{
	bool nameless = !beat->member_id.len && beat->instance_id.len < 0;
	struct kbr_group_member *member;
	s16 code;

	if (!kbr_group_admits_member(group, false))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	code = kbr_consumer_do_beat(group, beat, found, now, answer);
	if (!code || (code != KBR_KAFKA_GROUP_MAX_SIZE_REACHED && !nameless))
		return code;
	member = kbr_group_member_find(&group->members, &answer->member_id);
	if (member)
		kbr_consumer_gone_locked(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now);
	return code;
}

/*
 * This broker may have lost the coordinator role without knowing it. Clients revoke their partitions when they
 * are reported as unknown or fenced, so confirm the role with an append before sending such an error. Returns true
 * if the caller must wait for that append.
 */
static bool kbr_consumer_confirm(struct kbr_group *group, struct kbr_consumer_answer *answer)
{
	if (group->kind != KBR_GROUP_CONSUMER || !kbr_cluster_is_member(group->groups->broker) ||
	    (answer->code != KBR_KAFKA_UNKNOWN_MEMBER_ID && answer->code != KBR_KAFKA_FENCED_MEMBER_EPOCH &&
	     answer->code != KBR_KAFKA_FENCED_INSTANCE_ID && answer->code != KBR_KAFKA_UNRELEASED_INSTANCE_ID))
		return false;
	kbr_consumer_mark_locked(group, &group->consumer->epoch_slot);
	if (!kbr_consumer_flush_locked(group))
		return true;
	answer->code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	answer->why = NULL;
	return false;
}

bool kbr_consumer_beat(struct kbr_group *group, struct kbr_consumer_beat *beat, s64 now,
		       struct kbr_group_wait *wait, kbr_consumer_tell tell, void *ctx)
{
	struct kbr_consumer_answer answer = {
		.member_id = beat->member_id,
		.epoch = beat->epoch,
	};
	struct kbr_group_config config;
	bool first, waits;
	LIST_HEAD(found);

	kbr_group_config_get(group->groups->broker, &group->name, 0, &config);
	answer.heartbeat_ms = config.consumer_heartbeat_ms;
	beat->session_ms = config.consumer_session_ms;
	/* Match regular expressions before taking the group's lock, because matching is slow. */
	if (beat->epoch >= 0)
		answer.code = kbr_consumer_resolve(group, beat, now, &found, &answer.why);
	mutex_lock(&group->lock);
	kbr_group_settle_locked(group);
	kbr_group_tick_locked(group, now);
	first = beat->epoch == KBR_CONSUMER_JOIN &&
		!kbr_group_member_find(&group->members, &beat->member_id) &&
		!kbr_group_member_find_instance(group, &beat->instance_id);
	if (!answer.code)
		answer.code = first ? kbr_consumer_first_beat(group, beat, &found, now, &answer) :
				      kbr_consumer_do_beat(group, beat, &found, now, &answer);
	if (answer.code) {
		answer.member_id = beat->member_id;
		answer.epoch = 0;
	}
	kbr_consumer_set_state_locked(group);
	waits = !answer.code || kbr_consumer_confirm(group, &answer);
	tell(ctx, &answer);
	waits = waits && group->consumer && kbr_group_wait_for_append_locked(group, group->consumer->seq, wait);
	kbr_group_arm_locked(group, now);
	mutex_unlock(&group->lock);
	kbr_consumer_found_free(&found);
	return !waits;
}

int kbr_consumer_beat_again(struct kbr_group_wait *wait)
{
	return kbr_group_wait_fate(wait);
}
