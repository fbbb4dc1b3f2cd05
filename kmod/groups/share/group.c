// SPDX-License-Identifier: GPL-2.0-only
/* The lifecycle of a share group and of its partition states; see group.h. */
#include <linux/string.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "broker/partition_read.h"
#include "broker/replica.h"
#include "codec/share_state.h"
#include "groups/group_config.h"
#include "groups/group_event.h"
#include "groups/group_memory.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"

const char *kbr_share_group_why(s16 code)
{
	switch (code) {
	case KBR_KAFKA_GROUP_ID_NOT_FOUND:
		return "no share group has this name, or a consumer group has it";
	case KBR_KAFKA_NON_EMPTY_GROUP:
		return "the group has consumers or workers: stop them first";
	case KBR_KAFKA_GROUP_MAX_SIZE_REACHED:
		return "the broker's group.memory.max.bytes is used up";
	case KBR_KAFKA_STORAGE_ERROR:
		return "the coordinator's disk is full";
	default:
		return NULL;
	}
}

s16 kbr_share_group_check_locked(struct kbr_group *group)
{
	lockdep_assert_held(&group->lock);
	kbr_group_settle_locked(group);
	if (group->state == KBR_GROUP_DEAD)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	return group->kind == KBR_GROUP_SHARE && !group->share->self.dead ? 0 : KBR_KAFKA_GROUP_ID_NOT_FOUND;
}

s16 kbr_share_group_open_locked(struct kbr_group *group, u8 flags)
{
	s16 code = kbr_share_group_check_locked(group);

	if (code != KBR_KAFKA_GROUP_ID_NOT_FOUND || (!group->share && !kbr_group_vacant_locked(group, false)))
		return code;
	if (!group->share && !kbr_share_log_alloc_locked(group))
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	group->kind = KBR_GROUP_SHARE;
	group->share->self.dead = false;
	group->share->self.value.flags = flags & KBR_SHARE_QUEUE;
	kbr_share_entry_mark(group, &group->share->self);
	kbr_group_set_state_locked(group, KBR_GROUP_EMPTY);
	return 0;
}

/* ---- members and workers ---- */

void kbr_share_group_changed_locked(struct kbr_group *group)
{
	bool empty = !group->share->members_count && list_empty(&group->share->leases);
	enum kbr_group_state state = empty ? KBR_GROUP_EMPTY : KBR_GROUP_STABLE;

	if (group->state == state)
		kbr_group_changed_locked(group);
	else if (group->state != KBR_GROUP_DEAD)
		kbr_group_set_state_locked(group, state);
}

void kbr_share_group_bump_locked(struct kbr_group *group)
{
	group->generation = group->generation % S32_MAX + 1;
	kbr_share_group_changed_locked(group);
}

void kbr_share_group_dismiss_locked(struct kbr_group *group, struct kbr_share_member *member)
{
	list_del(&member->node);
	group->share->members_count--;
	kbr_group_mem_free(member->id.at);
	kbr_group_mem_free(member->rack.at);
	kbr_group_mem_free(member->client_id.at);
	kbr_group_mem_free(member->client_host.at);
	kbr_group_mem_free(member->names);
	kbr_group_parts_free(&member->assigned);
	kbr_group_mem_free(member);
	kbr_share_group_bump_locked(group);
}

s64 kbr_share_group_tick_locked(struct kbr_group *group, s64 now)
{
	struct kbr_share_member *member, *next_member;
	struct kbr_share_lease *lease, *next_lease;
	s64 next = KBR_GROUP_NEVER;

	list_for_each_entry_safe(member, next_member, &group->share->members, node) {
		if (member->deadline > now)
			next = min(next, member->deadline);
		else
			kbr_share_group_dismiss_locked(group, member);
	}
	list_for_each_entry_safe(lease, next_lease, &group->share->leases, node) {
		if (lease->count && lease->deadline > now) {
			next = min(next, lease->deadline);
			continue;
		}
		group->share->workers -= lease->count;
		list_del(&lease->node);
		kbr_group_mem_free(lease);
		kbr_share_group_changed_locked(group);
	}
	return group->state == KBR_GROUP_DEAD ? KBR_GROUP_NEVER : next;
}

/* ---- topics ---- */

/* Note what this broker knows about the present end of a partition. */
static void kbr_share_group_survey(struct kbr_broker *broker, const u8 topic_id[16], s32 partition,
				   struct kbr_share_joined *joined)
{
	struct kbr_topic *topic = kbr_topic_lookup_id(broker, topic_id);
	struct kbr_partition *part = topic ? kbr_topic_partition(topic, partition) : NULL;
	struct kbr_replica_state state;

	*joined = (struct kbr_share_joined) { kbr_clock_now_ms(), -1, part ? kbr_partition_leader_epoch(part) : -1 };
	if (part && kbr_partition_serves(part) &&
	    (!kbr_replica_get(part, &state, NULL) ||
	     kbr_id_set_has(&state.isr, READ_ONCE(broker->id)))) {
		/* A follower's high watermark lags. The records of open transactions become jobs later. */
		joined->offset = kbr_txn_open_any(&part->log.txns) ? kbr_partition_stable(part) :
								     kbr_log_end(&part->log);
		/* If the end of this log is cut off, other records take its offsets, but in a higher epoch. */
		joined->epoch = kbr_partition_epoch_at(part, joined->offset);
	}
	kbr_topic_put(topic);
}

/* Reset a partition to start at @offset (-1 lets its leader choose), and invalidate the leader's write token. */
static s16 kbr_share_group_start_at(struct kbr_group *group, const u8 topic_id[16], s32 partition, s64 offset)
{
	const struct kbr_share_entry *first = kbr_share_entry_find(group, topic_id, 0);
	const struct kbr_share_entry *old = kbr_share_entry_find(group, topic_id, partition);
	struct kbr_share_value value = {
		.flags = first ? first->value.flags : 0,
		.leader_epoch = -1,
		/*
		 * Keep the write sequence number, so that a leader's delayed writes from before a reset stay invalid.
		 */
		.seq = old ? old->value.seq : 0,
		.deleted_ms = -1,
	};
	struct kbr_wire_writer w;
	s16 code;

	kbr_wire_writer_init(&w, KBR_SHARE_STATE_BYTES_MAX, false);
	if (offset >= 0)
		kbr_share_state_put_start(&w, offset);
	else
		kbr_share_group_survey(group->groups->broker, topic_id, partition, &value.joined);
	value.state = (struct kbr_str) { .at = w.buf, .len = w.len };
	code = w.err ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE :
		       kbr_share_entry_store(group, topic_id, partition, -1, &value);
	kbr_wire_writer_free(&w);
	return code;
}

static void kbr_share_group_drop_topic(struct kbr_group *group, const u8 topic_id[16])
{
	struct kbr_share_entry *entry;
	s32 at = -1;

	while ((entry = kbr_share_entry_step(group, topic_id, &at)))
		kbr_share_entry_bury(group, entry);
}

/* Does any partition of the topic have a stored start? With @claimed, count only those that a leader has used. */
static bool kbr_share_group_has_start(struct kbr_group *group, const u8 topic_id[16], bool claimed)
{
	const struct kbr_share_entry *entry;
	s32 at = -1;

	while ((entry = kbr_share_entry_step(group, topic_id, &at)))
		if (entry->value.state.len && (entry->value.seq || !claimed))
			return true;
	return false;
}

/* Choose a topic's defaults. A client that has only joined the group needs no right to read, and so has no say. */
static void kbr_share_group_set_defaults(struct kbr_group *group, const u8 topic_id[16], s32 last, u8 flags)
{
	struct kbr_share_entry *entry = kbr_share_entry_find(group, topic_id, last);
	s32 at = -1;

	/* The last partition is written last, so a change that a crash has cut short is repeated. */
	flags &= ~(group->share->self.value.flags | entry->value.flags);
	if (flags & KBR_SHARE_QUEUE && kbr_share_group_has_start(group, topic_id, true))
		flags &= ~KBR_SHARE_QUEUE;
	while (flags && (entry = kbr_share_entry_step(group, topic_id, &at))) {
		/* A leader may be about to store a start that it has chosen by the old defaults. */
		if (flags & KBR_SHARE_QUEUE)
			entry->value.token = 0;
		entry->value.flags |= flags;
		kbr_share_entry_mark(group, entry);
	}
}

s16 kbr_share_group_add_locked(struct kbr_group *group, const u8 topic_id[16], u32 partitions, u8 flags)
{
	bool known = kbr_share_entry_find(group, topic_id, 0);
	/* If the load was incomplete, a state may be missing; start at 0 so that the group skips no records. */
	s64 offset = known || group->groups->coord.parts[group->partition].partial ? 0 : -1;
	s16 code = 0;
	u32 i = known && kbr_share_entry_find(group, topic_id, partitions - 1) ? partitions : 0;

	for (; i < partitions && !code; i++) {
		if (!kbr_share_entry_find(group, topic_id, i))
			code = kbr_share_group_start_at(group, topic_id, i, offset);
		cond_resched();
	}
	if (!code)
		kbr_share_group_set_defaults(group, topic_id, partitions - 1, flags);
	else if (!known)
		kbr_share_group_drop_topic(group, topic_id);
	return code;
}

/*
 * Set the deletion time of a topic's partition states; a @deleted_ms of -1 undeletes them. A deletion also resets the
 * stored leader epochs, because the epochs of an undeleted topic may restart.
 */
static void kbr_share_group_set_deleted(struct kbr_group *group, const u8 topic_id[16], s64 deleted_ms)
{
	struct kbr_share_entry *entry;
	s32 at = -1;

	while ((entry = kbr_share_entry_step(group, topic_id, &at))) {
		entry->value.deleted_ms = deleted_ms;
		if (deleted_ms >= 0)
			entry->value.leader_epoch = -1;
		kbr_share_entry_mark(group, entry);
	}
}

void kbr_share_group_topic_deleted_locked(struct kbr_group *group, const struct kbr_topic *topic, bool keep)
{
	if (kbr_share_group_check_locked(group))
		return;
	if (keep && READ_ONCE(topic->broker->config.deleted_retention_ms))
		kbr_share_group_set_deleted(group, topic->id, kbr_clock_now_ms());
	else
		kbr_share_group_drop_topic(group, topic->id);
	kbr_share_log_finish_locked(group, 0, NULL);
}

void kbr_share_group_expire_locked(struct kbr_group *group, s64 now_ms)
{
	struct kbr_broker *broker = group->groups->broker;
	s64 keep_ms = READ_ONCE(broker->config.deleted_retention_ms), deleted_ms;
	struct kbr_share_entry *entry = kbr_share_entry_after(group, NULL, 0);
	bool started = entry && group->groups->coord.parts[group->partition].partial;
	struct kbr_topic *topic;
	s64 idle_ms;
	u8 id[16];

	for (; entry && !kbr_cluster_lacks_topics(broker); entry = kbr_share_entry_after(group, id, S32_MAX)) {
		memcpy(id, entry->part.topic, sizeof(id));
		deleted_ms = entry->value.deleted_ms;
		topic = kbr_topic_unless_condemned(kbr_topic_lookup_id(broker, id));
		if (topic ? deleted_ms >= 0 : deleted_ms < 0)
			kbr_share_group_set_deleted(group, id, topic ? -1 : now_ms);
		else if (!topic && keep_ms >= 0 && now_ms - deleted_ms >= keep_ms)
			kbr_share_group_drop_topic(group, id);
		kbr_topic_put(topic);
		started = started || kbr_share_group_has_start(group, id, false);
		cond_resched();
	}
	/* An empty group without any start expires. Even one without topics waits, so that members can rejoin. */
	idle_ms = group->share->entries_count ? READ_ONCE(broker->config.offsets_retention_minutes) * 60000LL :
						READ_ONCE(broker->config.offsets_check_ms);
	if (group->state == KBR_GROUP_EMPTY && !group->share->self.dead && !entry && !started &&
	    now_ms - group->state_ms >= idle_ms)
		kbr_share_log_bury_locked(group);
	kbr_share_log_finish_locked(group, 0, NULL);
}

/* ---- administration ---- */

static s16 kbr_share_group_change_one(struct kbr_group *group, struct kbr_group_offset *offset, bool forget, u8 flags)
{
	char name[KBR_TOPIC_NAME_MAX + 1];
	const u8 *id = offset->topic_id;
	struct kbr_topic *topic = NULL;
	u32 partitions;

	if (!kbr_str_copy(&offset->topic, name, sizeof(name)))
		topic = kbr_topic_unless_condemned(kbr_topic_lookup(group->groups->broker, name));
	partitions = topic && kbr_group_offset_claim(offset, topic) ? kbr_topic_partitions(topic) : 0;
	kbr_topic_put(topic);
	if (!partitions || (forget ? !kbr_share_entry_find(group, id, 0) : (u32)offset->partition >= partitions))
		return KBR_KAFKA_UNKNOWN_TOPIC;
	if (forget) {
		kbr_share_group_drop_topic(group, id);
		return 0;
	}
	if (offset->offset < -1)
		return KBR_KAFKA_INVALID_REQUEST;
	/* A reset gives the group of a mere reader no stronger hold. */
	if (kbr_share_entry_find(group, id, 0))
		flags &= ~KBR_SHARE_WRITER;
	return kbr_share_group_add_locked(group, id, partitions, flags) ?:
	       kbr_share_group_start_at(group, id, offset->partition, offset->offset);
}

static s16 kbr_share_group_change(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
				  bool forget, u8 flags, struct kbr_group_wait *wait)
{
	unsigned int i;
	s16 code;

	mutex_lock(&group->lock);
	code = forget ? kbr_share_group_check_locked(group) : kbr_share_group_open_locked(group, flags);
	if (!code && group->state != KBR_GROUP_EMPTY)
		code = KBR_KAFKA_NON_EMPTY_GROUP;
	if (!code)
		kbr_share_group_bump_locked(group);
	for (i = 0; i < count && !code; i++) {
		if (offsets[i].code)
			continue;
		offsets[i].code = kbr_share_group_change_one(group, &offsets[i], forget, flags);
		/* Fail the remaining offsets at once, since each attempt would walk all partitions of its topic. */
		if (offsets[i].code == KBR_KAFKA_GROUP_MAX_SIZE_REACHED)
			kbr_group_set_codes(offsets + i, count - i, offsets[i].code);
		cond_resched();
	}
	code = kbr_share_log_finish_locked(group, code, wait);
	mutex_unlock(&group->lock);
	return code;
}

s16 kbr_share_group_alter(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			  u8 flags, struct kbr_group_wait *wait)
{
	return kbr_share_group_change(group, offsets, count, false, flags, wait);
}

s16 kbr_share_group_forget(struct kbr_group *group, struct kbr_group_offset *offsets, unsigned int count,
			   struct kbr_group_wait *wait)
{
	return kbr_share_group_change(group, offsets, count, true, 0, wait);
}
