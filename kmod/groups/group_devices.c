// SPDX-License-Identifier: GPL-2.0-only
/* Devices as members of a group of the consumer group protocol; see group_devices.h. */
#include <linux/string.h>

#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_devices.h"
#include "groups/group_event.h"
#include "groups/group_internal.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_topics.h"
#include "groups/group_truncation.h"

/* Client id and host of a member that represents /dev readers. No client can fake the host, so a load relies on it. */
#define KBR_DEVSET_CLIENT	"devices"
#define KBR_DEVSET_HOST	"kbroker"

static struct kbr_str kbr_devset_text(const char *text)
{
	return (struct kbr_str) { .at = text, .len = strlen(text) };
}

/* The assignor counts the member once per open device; a count above the partition count would only slow it down. */
static u32 kbr_devset_weight(const struct kbr_devset *devset, u32 devices)
{
	return min(devices, kbr_topic_partitions(devset->topic));
}

/* ---- members ---- */

static void kbr_devset_link(struct kbr_devset *devset, struct kbr_group_member *member)
{
	devset->member = member;
	member->consumer->devset = devset;
}

/* Add a member for @devset, without partitions. Returns Kafka's error. */
static s16 kbr_devset_add(struct kbr_group *group, struct kbr_devset *devset)
{
	const struct kbr_str topic = kbr_devset_text(devset->topic->name), regex = { .len = -1 };
	const struct kbr_group_join join = {
		.id.instance_id.len = -1,
		.client_id = kbr_devset_text(KBR_DEVSET_CLIENT),
		.client_host = kbr_devset_text(KBR_DEVSET_HOST),
	};
	struct kbr_consumer_names *names;
	struct kbr_group_member *member;
	bool changed = false;
	s16 code;

	member = kbr_consumer_member_add_locked(group, &join, &code);
	if (!member)
		return code;
	names = kbr_consumer_names_make(group, &topic, 1, KBR_GROUP_GRANTED);
	code = names ? kbr_consumer_subscribe_locked(group, member, names, &regex, &changed) :
		       KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (code) {
		kbr_group_member_remove(group, member, code);
		return code;
	}
	member->session_timeout_ms = KBR_DEVSET_VACANT_MS;
	member->rebalance_timeout_ms = KBR_DEVSET_VACANT_MS;
	member->consumer->devices = true;
	member->consumer->weight = 0;
	kbr_devset_link(devset, member);
	kbr_consumer_mark_locked(group, &member->consumer->client_slot);
	return 0;
}

/* Take over the member that an earlier coordinator has stored for the device set's topic, if there is one. */
static bool kbr_devset_adopt(struct kbr_group *group, struct kbr_devset *devset)
{
	const struct kbr_str topic = kbr_devset_text(devset->topic->name);
	struct kbr_group_member *member;

	list_for_each_entry(member, &group->members, node) {
		const struct kbr_consumer_member *ext = member->consumer;

		if (ext->devices && !ext->devset && kbr_consumer_names_have(ext->names, &topic)) {
			kbr_devset_link(devset, member);
			return true;
		}
	}
	return false;
}

void kbr_devset_loaded_locked(struct kbr_group_member *member)
{
	if (!kbr_str_equal(&member->client_host, KBR_DEVSET_HOST))
		return;
	member->consumer->devices = true;
	member->consumer->guessed = true;
	member->session_timeout_ms = KBR_DEVSET_VACANT_MS;
}

bool kbr_devsets_any_locked(struct kbr_group *group)
{
	const struct kbr_group_member *member;

	list_for_each_entry(member, &group->members, node)
		if (member->consumer->devices)
			return true;
	return false;
}

bool kbr_devsets_have_id_locked(struct kbr_group *group, const struct kbr_str *id)
{
	const struct kbr_group_member *member;

	list_for_each_entry(member, &group->members, node)
		if (member->consumer->devices && kbr_group_str_same(&member->id, id))
			return true;
	return false;
}

void kbr_devsets_wake_locked(struct kbr_group *group)
{
	struct kbr_devset *devset;

	list_for_each_entry(devset, &group->devsets, node)
		if (devset->member)
			devset->wake(devset);
}

/* ---- the first client joins, the last client leaves ---- */

static bool kbr_devset_all_parts(struct kbr_group *group, const struct kbr_devset *devset, u32 count,
				 struct kbr_group_parts *parts)
{
	u32 i;

	if (!kbr_group_parts_alloc(group, parts, count))
		return false;
	for (i = 0; i < count; i++) {
		parts->at[i] = (struct kbr_group_part) { .partition = i };
		memcpy(parts->at[i].topic, devset->topic->id, sizeof(parts->at[i].topic));
	}
	parts->count = count;
	return true;
}

/* Assign the whole topic to @devset's new member, as its devices are reading all of it. False on -ENOMEM. */
static bool kbr_devset_keep_all(struct kbr_group *group, struct kbr_devset *devset, s64 now)
{
	struct kbr_consumer_member *ext = devset->member->consumer;
	struct kbr_group_parts target = {}, assigned = {}, none = {};
	u32 count = kbr_topic_partitions(devset->topic);

	if (!kbr_devset_all_parts(group, devset, count, &target) ||
	    !kbr_devset_all_parts(group, devset, count, &assigned)) {
		kbr_group_parts_free(&target);
		return false;
	}
	ext->weight = kbr_devset_weight(devset, READ_ONCE(devset->devices));
	ext->target = target;
	kbr_consumer_mark_locked(group, &ext->target_slot);
	kbr_consumer_move_locked(group, devset->member, KBR_CONSUMER_STABLE, &assigned, &none, now);
	return true;
}

/* The last Kafka client has left: remove the members that represent /dev readers, which now get all partitions. */
static void kbr_devsets_close(struct kbr_group *group)
{
	struct kbr_group_member *member, *next;
	struct kbr_devset *devset;

	kbr_devsets_wake_locked(group);
	list_for_each_entry(devset, &group->devsets, node)
		devset->seq = group->seq;
	list_for_each_entry_safe(member, next, &group->members, node)
		kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_consumer_end_locked(group);
	if (group->devices)
		group->kind = KBR_GROUP_DEVICE;
	group->generation++;
	kbr_group_set_state_locked(group, group->devices ? KBR_GROUP_STABLE : KBR_GROUP_EMPTY);
}

s16 kbr_devsets_open_locked(struct kbr_group *group, s64 now)
{
	struct kbr_devset *devset;
	s16 code = 0;

	list_for_each_entry(devset, &group->devsets, node) {
		if (kbr_topic_gone(devset->topic))
			continue;
		code = kbr_devset_add(group, devset);
		if (!code && !kbr_devset_keep_all(group, devset, now))
			code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		if (code) {
			kbr_devsets_close(group);
			break;
		}
		cond_resched();
	}
	return code;
}

bool kbr_devsets_maybe_alone_locked(struct kbr_group *group)
{
	const struct kbr_group_member *member;
	bool linked = false;

	list_for_each_entry(member, &group->members, node) {
		if (!member->consumer->devices)
			return false;
		linked |= !!member->consumer->devset;
	}
	if (linked)
		kbr_devsets_close(group);
	return linked;
}

/* ---- devices join and leave ---- */

int kbr_devset_take_locked(struct kbr_group *group, struct kbr_devset *devset, s64 now)
{
	if (group->kind != KBR_GROUP_CONSUMER || !group->members_count || group->state == KBR_GROUP_DEAD)
		return kbr_group_set_kind_locked(group, KBR_GROUP_DEVICE);
	if (devset->member)
		return 0;
	if (!kbr_devset_adopt(group, devset) && kbr_devset_add(group, devset))
		return -ENOMEM;
	devset->wake(devset);
	return 1;
}

void kbr_devset_leave_locked(struct kbr_group *group, struct kbr_devset *devset, bool keep, s64 now)
{
	struct kbr_group_member *member = devset->member;

	if (!member)
		return;
	member->consumer->devset = NULL;
	devset->member = NULL;
	if (keep)
		kbr_group_member_alive(member, now);
	else
		kbr_consumer_gone_locked(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID, now);
	kbr_group_arm_locked(group, now);
}

void kbr_devsets_count_locked(struct kbr_group *group, int more)
{
	group->devices += more;
	kbr_group_changed_locked(group);
	if (group->members_count)
		return;
	group->generation++;
	kbr_group_set_kind_locked(group, group->devices ? KBR_GROUP_DEVICE : KBR_GROUP_NONE);
}

/* ---- partitions ---- */

/*
 * Unlike a client, a device set revokes its partitions one by one and accepts new ones meanwhile, because a device
 * may hold a partition indefinitely. Returns false on -ENOMEM.
 */
static bool kbr_devset_reconcile(struct kbr_group *group, struct kbr_group_member *member,
				 const struct kbr_group_parts *held, s64 now)
{
	struct kbr_group_parts had = {}, extra = {}, revoking = {}, assigned = {};
	struct kbr_consumer_member *ext = member->consumer;
	enum kbr_consumer_state state;
	bool ok;

	ok = kbr_group_parts_add(group, &had, &ext->assigned) &&
	     kbr_group_parts_add(group, &had, &ext->revoking) &&
	     kbr_group_parts_pick(group, &had, &ext->target, false, &extra) &&
	     kbr_group_parts_pick(group, &extra, held, true, &revoking) &&
	     kbr_group_parts_add(group, &assigned, &ext->target);
	if (!ok)
		goto out;
	state = kbr_consumer_leave_taken(group, member, &assigned) ? KBR_CONSUMER_WAITING :
								     KBR_CONSUMER_STABLE;
	if (revoking.count)
		state = KBR_CONSUMER_REVOKING;
	if (state != ext->state || (!revoking.count && ext->epoch != group->consumer->target_epoch) ||
	    !kbr_group_parts_same(&assigned, &ext->assigned) ||
	    !kbr_group_parts_same(&revoking, &ext->revoking))
		kbr_consumer_move_locked(group, member, state, &assigned, &revoking, now);
out:
	kbr_group_parts_free(&had);
	kbr_group_parts_free(&extra);
	kbr_group_parts_free(&revoking);
	kbr_group_parts_free(&assigned);
	return ok;
}

bool kbr_devset_advance_locked(struct kbr_group *group, struct kbr_devset *devset, s32 devices,
			       const struct kbr_group_parts *held, s64 now)
{
	struct kbr_consumer_member *ext = devset->member->consumer;
	u32 weight = devices < 0 ? ext->weight : kbr_devset_weight(devset, devices);
	bool changed = weight != ext->weight || (ext->guessed && devices >= 0), ok;

	ext->guessed &= devices < 0;
	ext->weight = weight;
	ok = !kbr_consumer_retarget_locked(group, changed);
	ok &= kbr_devset_reconcile(group, devset->member, held, now);
	/* Arming the timer runs a tick, which appends the changes and schedules a retry on failure. */
	kbr_group_arm_locked(group, now);
	return ok;
}

enum kbr_devset_share kbr_devset_share_locked(const struct kbr_devset *devset, u32 partition)
{
	struct kbr_group_part part = { .partition = partition };

	if (!devset->member)
		return KBR_DEVSET_OURS;
	memcpy(part.topic, devset->topic->id, sizeof(part.topic));
	if (kbr_group_parts_find(&devset->member->consumer->assigned, &part))
		return KBR_DEVSET_OURS;
	return kbr_group_parts_find(&devset->member->consumer->revoking, &part) ? KBR_DEVSET_LEAVING :
										KBR_DEVSET_THEIRS;
}

bool kbr_devset_settled_locked(struct kbr_group *group, const struct kbr_devset *devset, u32 partition)
{
	const struct kbr_str topic = kbr_devset_text(devset->topic->name);
	const struct kbr_consumer_slot *slot;
	struct kbr_group_pending *first;

	/* The previous owner's last commit precedes the handover in the log, so wait until that is on disk. */
	if (devset->member) {
		slot = &devset->member->consumer->current_slot;
		if (slot->dirty || slot->seq)
			return false;
	} else {
		first = list_first_entry_or_null(&group->pending, struct kbr_group_pending, node);
		if (first && (s32)(first->seq - devset->seq) <= 0)
			return false;
	}
	return !kbr_group_unstable_locked(group, &topic, partition);
}
