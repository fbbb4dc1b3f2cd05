// SPDX-License-Identifier: GPL-2.0-only
/*
 * Finds the lowest positions of all groups in a topic; see holds.h.
 *
 * KBR_SHARE_OP_HOLDS has the topic's name in place of a group's. Its arguments are the first
 * partition (s32), and the log starts (s64) of up to KBR_HOLDS_PARTITIONS partitions after their
 * count. The response lists the partitions of __consumer_offsets (s32) that it covers, up to a -1.
 * For each partition of the topic there follow enum kbr_disk_space (s8), and for each enum
 * kbr_hold_kind an offset (s64) and a group (string).
 *
 * The response does not wait for the coordinator's disk, which retention may have to free.
 */
#include <linux/bitmap.h>
#include <linux/slab.h>

#include "broker/cluster.h"
#include "codec/hold.h"
#include "control/config_set.h"
#include "coord/coord_lead.h"
#include "groups/group_classic.h"
#include "groups/group_config.h"
#include "groups/group_devices.h"
#include "groups/group_expiry.h"
#include "groups/group_offsets.h"
#include "groups/group_truncation.h"
#include "groups/share/log.h"
#include "groups/share/pages.h"
#include "share/holds.h"
#include "share/positions.h"

/* For so long after the last use of an offset, its members may only be restarting. */
#define KBR_HOLD_RECENT_MINUTES	60

void kbr_holds_init(struct kbr_holds *holds, struct kbr_topic *topic, u32 first)
{
	u32 i, kind;

	holds->first = first;
	holds->count = clamp_t(s32, kbr_topic_partitions(topic) - first, 0, KBR_HOLDS_PARTITIONS);
	for (i = 0; i < holds->count; i++) {
		holds->part[i].space = KBR_DISK_AMPLE;
		for (kind = 0; kind < KBR_HOLD_KINDS; kind++)
			holds->part[i].lowest[kind] = (struct kbr_hold) { S64_MAX };
	}
}

static void kbr_hold_lower(struct kbr_hold *hold, s64 offset, const struct kbr_str *group)
{
	if (offset >= hold->offset)
		return;
	hold->offset = offset;
	snprintf(hold->group, sizeof(hold->group), "%.*s", group->len, group->at);
}

/* ---- at a coordinator ---- */

/** struct kbr_subscription - whether a member was @found to subscribe to @topic */
struct kbr_subscription {
	const struct kbr_topic *topic;
	bool found;
};

static void kbr_holds_match(void *ctx, const struct kbr_str *name)
{
	struct kbr_subscription *wanted = ctx;

	wanted->found |= kbr_str_equal(name, wanted->topic->name);
}

static bool kbr_holds_is_subscribed(struct kbr_group *group, const struct kbr_topic *topic)
{
	struct kbr_subscription wanted = { .topic = topic };
	struct kbr_devset *devset;

	kbr_group_each_subscribed_locked(group, kbr_holds_match, &wanted);
	list_for_each_entry(devset, &group->devsets, node)
		wanted.found |= devset->topic == topic && READ_ONCE(devset->devices);
	return wanted.found;
}

/* Has somebody chosen a limit for the hold of @group? */
static bool kbr_holds_is_limited(const struct kbr_group *group, const struct kbr_topic *topic)
{
	bool limited;

	down_read(&topic->broker->topics_sem);
	limited = kbr_config_set_get(&topic->config_set, "retention.hold.max.ms") &&
		  kbr_group_is_listed(group, topic);
	up_read(&topic->broker->topics_sem);
	return limited;
}

/* Is @entry an offset of a transform or a forwarding mirror? Those read all partitions. */
static bool kbr_holds_is_lasting(const struct kbr_group *group, const struct kbr_group_entry *entry)
{
	return entry->expire_ms == KBR_GROUP_EXPIRE_NEVER ||
	       str_has_prefix(group->name.at, KBR_HOLD_MIRROR);
}

static enum kbr_hold_kind kbr_holds_kind(struct kbr_group *group, struct kbr_group_entry *entry,
					 bool subscribed)
{
	if (subscribed)
		entry->used_minute = kbr_group_minute();
	if (!entry->writer)
		return KBR_HOLD_LIMITED;
	if (subscribed || kbr_holds_is_lasting(group, entry))
		return KBR_HOLD_UNLIMITED;
	return (u16)(kbr_group_minute() - entry->used_minute) < KBR_HOLD_RECENT_MINUTES ?
	       KBR_HOLD_RECENT : KBR_HOLD_LIMITED;
}

static void kbr_holds_add_offsets(struct kbr_holds *holds, struct kbr_group *group,
				  const struct kbr_topic *topic)
{
	const struct kbr_str name = { .at = topic->name, .len = strlen(topic->name) };
	struct kbr_group_entry *entry, *any = kbr_group_entry_after(group, &name, -1);
	struct kbr_part_holds *part;
	bool limited, subscribed;
	enum kbr_hold_kind kind;
	s64 offset;
	u32 i;

	if (any && (strcmp(any->topic->text, topic->name) ||
		    kbr_group_entry_check_topic(group, any)))
		any = NULL;
	if (!any && RB_EMPTY_ROOT(&group->kept))
		return;
	limited = kbr_holds_is_limited(group, topic);
	subscribed = kbr_holds_is_subscribed(group, topic);
	for (i = 0; i < holds->count; i++) {
		part = &holds->part[i];
		/* The offsets of an undeleted topic may not have their name back yet. */
		entry = (any ? kbr_group_entry_find(group, &name, holds->first + i) : NULL) ?:
			kbr_group_kept_locked(group, &name, holds->first + i);
		if (!entry && !(any && kbr_holds_is_lasting(group, any)))
			continue;
		if (entry && entry->offset < part->start)
			entry->overtaken = true;
		kind = limited ? KBR_HOLD_LIMITED : kbr_holds_kind(group, entry ?: any, subscribed);
		offset = entry ? kbr_group_entry_offset_locked(group, entry) : 0;
		kbr_hold_lower(&part->lowest[kind], offset, &group->name);
	}
}

static void kbr_holds_add_queue(struct kbr_holds *holds, struct kbr_group *group,
				struct kbr_topic *topic)
{
	const struct kbr_share_entry *entry, *first = kbr_share_entry_find(group, topic->id, 0);
	struct kbr_share_summary sum;
	struct kbr_partition *part;
	bool unlimited, started;
	struct kbr_share_run run;
	struct kbr_hold *lowest;
	s64 end;
	u32 i;

	if (!first)
		return;
	unlimited = (first->value.flags & KBR_SHARE_WRITER) && !kbr_holds_is_limited(group, topic);
	for (i = 0; i < holds->count; i++) {
		entry = kbr_share_entry_find(group, topic->id, holds->first + i);
		part = kbr_topic_partition(topic, holds->first + i);
		lowest = holds->part[i].lowest;
		if (!entry || kbr_share_state_check(&entry->value.state, &sum))
			sum = (struct kbr_share_summary) { .origin.epoch = -1 };
		end = kbr_partition_serves(part) ? kbr_share_common_end(part, &sum.origin) :
						   S64_MAX;
		/* A group with Kafka's defaults that has not chosen its start may need no record. */
		started = !entry || entry->value.state.len ||
			  ((group->share->self.value.flags | entry->value.flags) & KBR_SHARE_QUEUE);
		/* Jobs that only wait for their dead letters must not stop producers. */
		kbr_hold_lower(&lowest[unlimited && started ? KBR_HOLD_RECENT : KBR_HOLD_LIMITED],
			       min(sum.start, end), &group->name);
		if (!sum.count || !kbr_share_pages_runs(group, entry, 0, false, &run, 1, &sum))
			run.first = sum.next;
		if (unlimited && started)
			kbr_hold_lower(&lowest[KBR_HOLD_UNLIMITED], min(run.first, end),
				       &group->name);
	}
}

/* List the partitions whose groups are here, unless @w is NULL. Return: a sum of their epochs. */
static u64 kbr_holds_put_covered(struct kbr_coord *coord, struct kbr_wire_writer *w, bool *partial)
{
	u64 sum = 0;
	u32 i;

	for (i = 0; kbr_coord_state(coord) == KBR_COORD_READY && i < coord->partitions; i++) {
		if (!kbr_coord_is_here(coord, i))
			continue;
		*partial |= coord->parts[i].partial;
		sum = sum * 31 + ((u64)i << 32) + READ_ONCE(coord->parts[i].epoch) + 2;
		if (w)
			kbr_put_s32(w, i);
	}
	return sum;
}

static void kbr_holds_find(struct kbr_holds *holds, struct kbr_groups *groups,
			   struct kbr_topic *topic)
{
	struct kbr_str none = { .len = -1 };
	struct kbr_group *group, *next;

	for (group = kbr_group_next_any(groups, &none); group; group = next) {
		kbr_group_lock(group);
		if (!kbr_share_group_check_locked(group))
			kbr_holds_add_queue(holds, group, topic);
		else
			kbr_holds_add_offsets(holds, group, topic);
		kbr_group_unlock(group);
		next = kbr_group_next_any(groups, &group->name);
		kbr_group_put(group);
		cond_resched();
	}
}

static int kbr_holds_answer(struct kbr_share_served *call, struct kbr_holds *holds,
			    struct kbr_groups *groups, struct kbr_topic *topic)
{
	u32 first = kbr_get_s32(&call->args), count = kbr_get_count(&call->args), i, kind;
	struct kbr_wire_writer *w = call->answer;
	struct kbr_partition *part;
	bool partial = false;
	u64 covered;

	if (first >= KBR_TOPIC_PARTITIONS_MAX)
		return -EPROTO;
	kbr_holds_init(holds, topic, first);
	/* This broker has not heard of the newest partitions yet. */
	if (count > holds->count)
		return -EAGAIN;
	holds->count = count;
	for (i = 0; i < count; i++)
		holds->part[i].start = kbr_get_s64(&call->args);
	if (call->args.bad)
		return -EPROTO;
	covered = kbr_holds_put_covered(&groups->coord, w, &partial);
	kbr_put_s32(w, -1);
	if (covered)
		kbr_holds_find(holds, groups, topic);
	for (i = 0; i < count; i++) {
		part = kbr_topic_partition(topic, first + i);
		/* A group that could not be loaded may have any position. */
		if (partial)
			holds->part[i].lowest[KBR_HOLD_LIMITED] =
				(struct kbr_hold) { 0, "(unknown)" };
		/* The records that a tiered partition holds are not on the disks. */
		kbr_put_s8(w, kbr_partition_opened(part) && !READ_ONCE(part->log.tier.active) ?
			   READ_ONCE(call->broker->disk_space) : KBR_DISK_AMPLE);
		for (kind = 0; kind < KBR_HOLD_KINDS; kind++) {
			kbr_put_s64(w, holds->part[i].lowest[kind].offset);
			kbr_put_string(w, holds->part[i].lowest[kind].group);
		}
	}
	/* Groups that have moved to another coordinator meanwhile may have been missed. */
	return covered == kbr_holds_put_covered(&groups->coord, NULL, &partial) ? 0 : -EAGAIN;
}

int kbr_share_serve_holds(struct kbr_share_served *call)
{
	struct kbr_topic *topic = kbr_topic_lookup_id(call->broker, call->topic_id);
	struct kbr_holds *holds = kvmalloc(sizeof(*holds), GFP_KERNEL);
	struct kbr_groups *groups = kbr_groups_of(call->broker);
	int err = topic && holds && groups ? kbr_holds_answer(call, holds, groups, topic) : -EAGAIN;

	kvfree(holds);
	kbr_topic_put(topic);
	return err;
}

/* ---- at the leader ---- */

/* Merge a response into @holds, and mark the partitions of __consumer_offsets that it covers. */
static int kbr_holds_merge(struct kbr_holds *holds, struct kbr_wire_reader *r,
			   unsigned long *covered, u32 partitions)
{
	struct kbr_str group;
	u32 i, kind;
	s64 offset;
	u8 space;

	while ((i = kbr_get_s32(r)) < partitions && !r->bad)
		__set_bit(i, covered);
	r->bad |= i != U32_MAX;
	for (i = 0; i < holds->count; i++) {
		space = kbr_get_s8(r);
		holds->part[i].space = max(holds->part[i].space, space);
		for (kind = 0; kind < KBR_HOLD_KINDS; kind++) {
			offset = kbr_get_s64(r);
			group = kbr_get_string(r);
			if (!r->bad)
				kbr_hold_lower(&holds->part[i].lowest[kind], offset, &group);
		}
	}
	return r->bad ? -EAGAIN : 0;
}

/* Ask broker @id. That it does not answer is no error, because it may coordinate no group. */
static int kbr_holds_ask_one(struct kbr_holds *holds, struct kbr_topic *topic, s32 id,
			     unsigned long *covered, u32 partitions)
{
	const struct kbr_str name = { .at = topic->name, .len = strlen(topic->name) };
	struct kbr_share_call *call = kbr_share_call_new(KBR_SHARE_OP_HOLDS, &name, topic->id);
	int err = 0;
	u32 i;

	if (!call)
		return -ENOMEM;
	kbr_put_s32(&call->body, holds->first);
	kbr_put_count(&call->body, holds->count);
	for (i = 0; i < holds->count; i++)
		kbr_put_s64(&call->body, holds->part[i].start);
	if (!kbr_share_call_send(topic->broker, id, call) && !kbr_share_call_wait(call))
		err = kbr_holds_merge(holds, &call->answer, covered, partitions);
	kbr_share_call_put(call);
	return err;
}

int kbr_holds_ask(struct kbr_holds *holds, struct kbr_topic *topic)
{
	struct kbr_broker *broker = topic->broker;
	struct kbr_groups *groups = kbr_groups_of(broker);
	struct kbr_peer peer = { .id = -1 };
	s32 self = READ_ONCE(broker->id);
	struct kbr_partition *part;
	unsigned long *covered;
	u32 partitions, i;
	int err;

	for (i = 0; i < holds->count; i++) {
		part = kbr_topic_partition(topic, holds->first + i);
		holds->part[i].start = kbr_partition_state(part) == KBR_PARTITION_LEADER ?
				       kbr_log_floor(&part->log) : 0;
	}
	if (!groups || kbr_groups_ready(broker, false))
		return groups && kbr_coord_is_unused(&groups->coord) ? 0 : -EAGAIN;
	partitions = groups->coord.partitions;
	covered = bitmap_zalloc(partitions, GFP_KERNEL);
	if (!covered)
		return -ENOMEM;
	err = kbr_holds_ask_one(holds, topic, self, covered, partitions);
	while (!err && !kbr_cluster_next_peer(broker, peer.id, &peer))
		if (peer.id != self && !peer.fenced)
			err = kbr_holds_ask_one(holds, topic, peer.id, covered, partitions);
	if (!err && !bitmap_full(covered, partitions))
		err = -EAGAIN;
	bitmap_free(covered);
	return err;
}
