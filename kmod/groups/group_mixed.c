// SPDX-License-Identifier: GPL-2.0-only
/*
 * Clients of both protocols in one group, so that a group can be moved from one to the other member
 * by member.
 *
 * When the first member of the consumer group protocol joins a classic group, the group changes its protocol, and
 * all members stay. Classic members continue to use JoinGroup, SyncGroup and Heartbeat; their generation is their
 * member epoch, and the broker assigns their partitions. When the last member of the new protocol has left, and the
 * others have reached their targets, the group becomes classic again.
 */
#include <linux/sizes.h>
#include <linux/string.h>

#include "codec/proto/consumer_record.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_devices.h"
#include "groups/group_internal.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_topics.h"

/* ---- assignments of the classic protocol ---- */

/* Decode the partitions of @count named topics. @parts is not charged to the group, so it must not be kept. */
static int kbr_consumer_get_parts(struct kbr_group *group, struct kbr_wire_reader *r, s32 count,
				  s32 epoch, struct kbr_group_parts *parts)
{
	/* Each partition takes four bytes. A list longer than the broker's partition limit must contain duplicates. */
	u32 room = min_t(size_t, kbr_wire_reader_left(r) / sizeof(s32), KBR_BROKER_PARTITIONS_MAX);
	char name[KBR_TOPIC_NAME_MAX + 1];
	struct kbr_topic *topic;
	struct kbr_str text;
	s32 i, n;

	if (!kbr_group_parts_alloc(NULL, parts, room))
		return -ENOMEM;
	for (; count > 0 && !r->bad; count--) {
		text = kbr_get_string(r);
		topic = kbr_str_copy(&text, name, sizeof(name)) ? NULL :
			kbr_topic_lookup(group->groups->broker, name);
		for (n = kbr_get_count(r); n > 0 && !r->bad; n--) {
			i = kbr_get_s32(r);
			if (!topic || i < 0 || i >= kbr_topic_partitions(topic) || parts->count == room)
				continue;
			memcpy(parts->at[parts->count].topic, topic->id, sizeof(topic->id));
			parts->at[parts->count].partition = i;
			parts->at[parts->count++].epoch = epoch;
		}
		kbr_topic_put(topic);
		cond_resched();
	}
	kbr_group_parts_sort(parts);
	return 0;
}

void kbr_consumer_put_parts(struct kbr_group *group, struct kbr_wire_writer *w, const struct kbr_group_parts *parts)
{
	struct kbr_topic *topic;
	s32 topics = 0, count;
	size_t at, inner;
	u32 i, n;

	kbr_put_s16(w, 0);
	at = w->len;
	kbr_put_s32(w, 0);
	for (i = 0; i < parts->count; i = n) {
		topic = kbr_topic_lookup_id(group->groups->broker, parts->at[i].topic);
		if (topic) {
			kbr_put_string(w, topic->name);
			inner = w->len;
			kbr_put_s32(w, 0);
			topics++;
		}
		for (n = i, count = 0; n < parts->count &&
		     !memcmp(parts->at[n].topic, parts->at[i].topic, sizeof(parts->at->topic)); n++) {
			if (topic)
				kbr_put_s32(w, parts->at[n].partition);
			count++;
		}
		if (topic)
			kbr_wire_writer_patch_s32(w, inner, count);
		kbr_topic_put(topic);
	}
	if (!w->err)
		kbr_wire_writer_patch_s32(w, at, topics);
	kbr_put_s32(w, -1);
}

/* Encode @parts into @member->assignment. Without memory, leave the assignment empty and return false. */
static bool kbr_consumer_encode(struct kbr_group *group, struct kbr_group_member *member,
				const struct kbr_group_parts *parts)
{
	struct kbr_wire_writer w;
	struct kbr_str assignment;
	bool ok;

	kbr_wire_writer_init(&w, SZ_16M, false);
	kbr_consumer_put_parts(group, &w, parts);
	assignment = (struct kbr_str) { .at = w.buf, .len = w.err ? 0 : w.len };
	ok = kbr_group_member_assign(group, member, &assignment) && !w.err;
	if (!ok) {
		assignment.len = 0;
		kbr_group_member_assign(group, member, &assignment);
	}
	kbr_wire_writer_free(&w);
	return ok;
}

bool kbr_consumer_encode_locked(struct kbr_group *group, struct kbr_group_member *member)
{
	struct kbr_consumer_member *ext = member->consumer;

	ext->encoded = ext->encoded || kbr_consumer_encode(group, member, &ext->assigned);
	return ext->encoded;
}

/* ---- changes of the protocol ---- */

/* Build @member's state for the consumer group protocol from its classic subscription and assignment. */
static int kbr_consumer_adopt(struct kbr_group *group, struct kbr_group_member *member)
{
	struct kbr_consumer_member *ext = kbr_consumer_member_alloc(group, &member->id);
	struct kbr_consumer_names *names;
	struct kbr_group_subscription sub;
	struct kbr_group_parts parts;
	struct kbr_wire_reader r;
	bool changed = false;
	s32 count;
	int err;

	if (!ext)
		return -ENOMEM;
	member->consumer = ext;
	ext->classic = true;
	ext->encoded = true;
	ext->epoch = group->generation;
	ext->previous_epoch = group->generation;
	if (!member->protocols_count ||
	    kbr_group_subscription_decode(&sub, &member->protocols[0].metadata))
		return -EBADMSG;
	err = kbr_group_assignment_decode(&r, &count, &member->assignment);
	if (!err)
		err = kbr_consumer_get_parts(group, &r, count, group->generation, &parts);
	if (err)
		return err;
	if (!kbr_group_parts_add(group, &ext->assigned, &parts) ||
	    !kbr_group_parts_add(group, &ext->target, &parts))
		err = -ENOMEM;
	kbr_group_parts_free(&parts);
	/* This allocation checks group.memory.max.bytes, also for the allocations above that skipped the check. */
	names = err ? NULL : kbr_consumer_names_get(group, &sub.names, sub.names_count, 0);
	if (!names || kbr_consumer_subscribe_locked(group, member, names, &ext->regex, &changed))
		return -ENOMEM;
	return 0;
}

/* Assign @member the partitions that its last JoinGroup listed as owned, unless another member owns them by now. */
static bool kbr_consumer_adopt_owned(struct kbr_group *group, struct kbr_group_member *member)
{
	struct kbr_consumer_member *ext = member->consumer;
	struct kbr_group_subscription sub;
	struct kbr_group_parts owned = {};
	bool ok;

	ok = !kbr_group_subscription_decode(&sub, &member->protocols[0].metadata) &&
	     !kbr_consumer_get_parts(group, &sub.owned, sub.owned_count, group->generation, &owned);
	if (ok)
		kbr_consumer_leave_taken(group, member, &owned);
	ok = ok && kbr_group_parts_add(group, &ext->assigned, &owned);
	kbr_group_parts_free(&owned);
	ext->encoded = ext->assigned.count == ext->target.count;
	return ok;
}

s16 kbr_consumer_convert_locked(struct kbr_group *group, s64 now, const char **why)
{
	struct kbr_group_member *member;
	int err = 0;

	*why = "the group's members are not consumers, or use a custom assignor";
	if (!kbr_str_equal(&group->protocol_type, "consumer"))
		return KBR_KAFKA_GROUP_ID_NOT_FOUND;
	if (group->members_count >= KBR_CONSUMER_MEMBERS_MAX) {
		*why = "the group has too many members for the consumer group protocol";
		return KBR_KAFKA_GROUP_ID_NOT_FOUND;
	}
	list_for_each_entry(member, &group->members, node) {
		err = kbr_consumer_adopt(group, member);
		if (err)
			break;
	}
	list_for_each_entry(member, &group->members, node)
		if (!err && !kbr_consumer_adopt_owned(group, member))
			err = -ENOMEM;
	if (!err && !kbr_consumer_open_locked(group))
		err = -ENOMEM;
	if (err) {
		list_for_each_entry(member, &group->members, node)
			if (member->consumer)
				kbr_consumer_detach_locked(group, member);
		if (err != -ENOMEM)
			return KBR_KAFKA_GROUP_ID_NOT_FOUND;
		*why = NULL;
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	}
	*why = NULL;
	kbr_group_yield_locked(group, now);
	group->consumer->fresh = true;
	/* Force a new assignment, because a member may have left since the last one. */
	group->consumer->epoch = group->generation + 1;
	group->consumer->target_epoch = group->generation;
	group->consumer->hash = 0;
	list_for_each_entry(member, &group->members, node) {
		kbr_consumer_mark_locked(group, &member->consumer->client_slot);
		kbr_consumer_mark_locked(group, &member->consumer->target_slot);
		kbr_consumer_mark_locked(group, &member->consumer->current_slot);
	}
	return 0;
}

bool kbr_consumer_maybe_classic_locked(struct kbr_group *group, s64 now)
{
	s32 generation = group->consumer->epoch;
	struct kbr_group_member *member;

	if (!group->members_count)
		return false;
	/* A classic group has a single generation and no partial revocation, so all members must be settled. */
	list_for_each_entry(member, &group->members, node) {
		const struct kbr_consumer_member *ext = member->consumer;

		if (!ext->classic || ext->state != KBR_CONSUMER_STABLE || ext->epoch != generation ||
		    ext->sync_end != KBR_GROUP_NEVER)
			return false;
	}
	list_for_each_entry(member, &group->members, node) {
		kbr_consumer_encode(group, member, &member->consumer->target);
		kbr_consumer_detach_locked(group, member);
	}
	kbr_consumer_end_locked(group);
	kbr_group_adopt_locked(group, generation, now);
	return true;
}

/* ---- JoinGroup, SyncGroup, Heartbeat ---- */

/* Give a returning static member a new member id, without a rebalance. */
static s16 kbr_consumer_rejoin_static(struct kbr_group *group, struct kbr_group_member *member,
				      const struct kbr_group_join *join)
{
	struct kbr_str id;

	if (join->id.member_id.len > 0)
		return 0;
	if (!kbr_group_member_make_id(group, &id, &join->id.instance_id))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (kbr_consumer_member_rename_locked(group, member, &id))
		return 0;
	kbr_group_mem_free(id.at);
	return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

s16 kbr_consumer_join_locked(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_group_join *join, s64 now,
			     struct kbr_group_member **joined)
{
	static const struct kbr_str no_regex = { .at = "", .len = 0 };
	struct kbr_group_subscription sub;
	struct kbr_consumer_names *names;
	struct kbr_group_parts owned;
	struct kbr_consumer_member *ext;
	bool changed = false;
	LIST_HEAD(none);
	s16 code;

	if (kbr_group_subscription_decode(&sub, &join->protocols[0].metadata))
		return KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL;
	if (member)
		code = kbr_consumer_rejoin_static(group, member, join);
	else
		member = kbr_consumer_member_add_locked(group, join, &code);
	if (code)
		return code;
	*joined = member;
	ext = member->consumer;
	code = kbr_group_member_update(group, member, join);
	if (code)
		return code;
	/* Set @ext->classic only after the update has succeeded, because a classic member must have protocols. */
	ext->classic = true;
	ext->revoke_end = KBR_GROUP_NEVER;
	kbr_group_member_alive(member, now);
	names = kbr_consumer_names_get(group, &sub.names, sub.names_count, kbr_group_mem_size(ext->names));
	if (!names)
		return KBR_KAFKA_GROUP_MAX_SIZE_REACHED;
	code = kbr_consumer_subscribe_locked(group, member, names, &no_regex, &changed);
	if (code)
		return code;
	kbr_consumer_mark_locked(group, &ext->client_slot);
	changed |= kbr_consumer_regexes_update_locked(group, &none, now);
	/* A client that lists no owned partitions has revoked all of them before joining (eager rebalancing). */
	if (kbr_consumer_get_parts(group, &sub.owned, sub.owned_count, 0, &owned))
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	code = kbr_consumer_advance_locked(group, member, changed, &owned, now);
	kbr_group_parts_free(&owned);
	if (!code && kbr_consumer_flush_locked(group))
		code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	ext->join_end = KBR_GROUP_NEVER;
	ext->sync_end = now + max(member->rebalance_timeout_ms, 0);
	return code;
}

/* Ask a classic member to rejoin, and start the deadline for its JoinGroup. */
static s16 kbr_consumer_call(struct kbr_group_member *member, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;

	if (ext->join_end == KBR_GROUP_NEVER)
		ext->join_end = now + max(member->rebalance_timeout_ms, 0);
	return KBR_KAFKA_REBALANCE_IN_PROGRESS;
}

/* Check the sender and generation of a classic request, and renew the session. Returns Kafka's error. */
static s16 kbr_consumer_check_classic(struct kbr_group_member *member, s32 generation, s64 now)
{
	if (!member->consumer->classic)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	if (generation != member->consumer->epoch)
		return KBR_KAFKA_ILLEGAL_GENERATION;
	kbr_group_member_alive(member, now);
	return 0;
}

s16 kbr_consumer_sync_locked(struct kbr_group *group, struct kbr_group_member *member,
			     s32 generation, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;
	s16 code = kbr_consumer_check_classic(member, generation, now);

	if (code)
		return code;
	ext->sync_end = KBR_GROUP_NEVER;
	/* Ask the member to rejoin for a newer target, unless it is revoking partitions and will rejoin anyway. */
	if (group->consumer->target_epoch > ext->epoch && ext->state != KBR_CONSUMER_REVOKING)
		return kbr_consumer_call(member, now);
	return kbr_consumer_encode_locked(group, member) ? 0 : KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

s16 kbr_consumer_classic_beat_locked(struct kbr_group *group, struct kbr_group_member *member,
				     s32 generation, s64 now)
{
	struct kbr_consumer_member *ext = member->consumer;
	s16 code = kbr_consumer_check_classic(member, generation, now);

	if (code)
		return code;
	/* Check for new partitions here, since all other members may be /dev readers, which send no heartbeats. */
	kbr_consumer_retarget_locked(group, false);
	if (ext->epoch < group->consumer->target_epoch || ext->state == KBR_CONSUMER_REVOKING ||
	    (ext->state == KBR_CONSUMER_WAITING && kbr_consumer_may_go_on_locked(group, member)))
		return kbr_consumer_call(member, now);
	return 0;
}

/* ---- offsets ---- */

/* Kafka's error for a wrong member epoch, which depends on the member's protocol */
static s16 kbr_consumer_stale(const struct kbr_group_member *member)
{
	return member->consumer->classic ? KBR_KAFKA_ILLEGAL_GENERATION :
					   KBR_KAFKA_STALE_MEMBER_EPOCH;
}

s16 kbr_consumer_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id)
{
	const struct kbr_group_member *member;

	member = kbr_group_member_find(&group->members, &id->member_id);
	if (!member)
		return KBR_KAFKA_UNKNOWN_MEMBER_ID;
	if (id->old && !member->consumer->classic)
		return KBR_KAFKA_UNSUPPORTED_VERSION;
	return id->generation > member->consumer->epoch ? kbr_consumer_stale(member) : 0;
}

static struct kbr_group_part kbr_consumer_key(const struct kbr_group_offset *offset)
{
	struct kbr_group_part key = { .partition = offset->partition };

	memcpy(key.topic, offset->topic_id, sizeof(key.topic));
	return key;
}

/*
 * Devices (open /dev files) miss changes of their offset. So in a group with devices, no client may commit for another
 * member's partition. @member is NULL for a transaction without a member id, which may not commit for the devices'
 * partitions.
 */
static void kbr_consumer_check_owners(struct kbr_group *group, const struct kbr_group_member *member,
				      struct kbr_group_offset *offsets, unsigned int count)
{
	s16 code = member ? kbr_consumer_stale(member) : KBR_KAFKA_UNKNOWN_MEMBER_ID;
	struct kbr_group_parts allowed;
	struct kbr_group_part key;
	unsigned int i;

	if (!kbr_group_parts_alloc(NULL, &allowed, count)) {
		kbr_group_set_codes(offsets, count, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		return;
	}
	for (i = 0; i < count; i++)
		allowed.at[allowed.count++] = kbr_consumer_key(&offsets[i]);
	kbr_group_parts_sort(&allowed);
	kbr_consumer_leave_taken(group, member, &allowed);
	for (i = 0; i < count; i++) {
		key = kbr_consumer_key(&offsets[i]);
		if (!offsets[i].code && !kbr_group_parts_find(&allowed, &key))
			offsets[i].code = code;
	}
	kbr_group_parts_free(&allowed);
}

void kbr_consumer_check_offsets_locked(struct kbr_group *group, const struct kbr_group_id *id,
				       struct kbr_group_offset *offsets, unsigned int count)
{
	const struct kbr_group_member *member;
	const struct kbr_group_part *part;
	struct kbr_group_part key;
	unsigned int i;

	if (group->kind != KBR_GROUP_CONSUMER)
		return;
	member = kbr_group_member_find(&group->members, &id->member_id);
	if (kbr_devsets_any_locked(group))
		kbr_consumer_check_owners(group, member, offsets, count);
	if (!member || id->generation == member->consumer->epoch)
		return;
	/* Accept an older epoch only for partitions that the member has owned since that epoch. */
	for (i = 0; i < count; i++) {
		if (offsets[i].code)
			continue;
		key = kbr_consumer_key(&offsets[i]);
		part = kbr_group_parts_find(&member->consumer->assigned, &key) ?:
		       kbr_group_parts_find(&member->consumer->revoking, &key);
		if (!part || id->generation < part->epoch)
			offsets[i].code = kbr_consumer_stale(member);
	}
}

s16 kbr_consumer_check_fetch(struct kbr_group *group, const struct kbr_str *member_id, s32 epoch)
{
	const struct kbr_group_member *member;
	s16 code = 0;

	mutex_lock(&group->lock);
	if (group->kind == KBR_GROUP_SHARE) {
		code = KBR_KAFKA_GROUP_ID_NOT_FOUND;
	} else if (group->kind == KBR_GROUP_CONSUMER && (member_id->len >= 0 || epoch >= 0)) {
		member = kbr_group_member_find(&group->members, member_id);
		if (!member)
			code = KBR_KAFKA_UNKNOWN_MEMBER_ID;
		else if (epoch != member->consumer->epoch)
			code = kbr_consumer_stale(member);
	}
	mutex_unlock(&group->lock);
	return code;
}
