// SPDX-License-Identifier: GPL-2.0-only
/*
 * Storage of groups that use the consumer group protocol. The group, each member and each regular expression have
 * records of their own (codec/proto/consumer_record.h). A change marks the affected records dirty, and the next
 * append of the group writes them, all in one batch.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/clock.h"
#include "groups/group_classic.h"
#include "groups/group_consumer.h"
#include "groups/group_consumer_log.h"
#include "groups/group_devices.h"
#include "groups/group_internal.h"
#include "groups/group_log.h"
#include "groups/group_member.h"
#include "groups/group_memory.h"
#include "groups/group_topics.h"

/* Upper bounds for the size of a record without its strings and partitions, and for the size of one partition */
#define KBR_CONSUMER_RECORD_BYTES	256
#define KBR_CONSUMER_PART_BYTES		48

/* ---- all records of a group ---- */

/** Callback for each slot of a group; @ctx is passed through from the caller. */
typedef void (*kbr_consumer_slot_fn)(struct kbr_group *group, struct kbr_consumer_slot *slot,
				     void *ctx);

static void kbr_consumer_each_of(struct kbr_group *group, struct kbr_consumer_member *ext,
				 kbr_consumer_slot_fn fn, void *ctx)
{
	fn(group, &ext->client_slot, ctx);
	fn(group, &ext->target_slot, ctx);
	fn(group, &ext->current_slot, ctx);
}

static void kbr_consumer_each_slot(struct kbr_group *group, kbr_consumer_slot_fn fn, void *ctx)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex;
	struct kbr_consumer_member *ext;
	struct kbr_group_member *member;

	fn(group, &consumer->epoch_slot, ctx);
	fn(group, &consumer->target_slot, ctx);
	list_for_each_entry(regex, &consumer->regexes, node)
		fn(group, &regex->slot, ctx);
	list_for_each_entry(ext, &consumer->gone, gone)
		kbr_consumer_each_of(group, ext, fn, ctx);
	list_for_each_entry(member, &group->members, node)
		if (member->consumer)
			kbr_consumer_each_of(group, member->consumer, fn, ctx);
}

/* ---- writing ---- */

/* Upper bound for the bytes that @member's strings take in its member metadata record */
static size_t kbr_consumer_estimate_client(const struct kbr_group_member *member)
{
	const struct kbr_consumer_member *ext = member->consumer;
	const void * const held[] = {
		member->instance_id.at, member->client_id.at, member->client_host.at, member->protocols,
		ext->rack.at, ext->regex.at, ext->assignor.at, ext->names,
	};
	size_t i, bytes = 0;

	for (i = 0; i < ARRAY_SIZE(held); i++)
		bytes += kbr_group_mem_size(held[i]);
	return bytes;
}

size_t kbr_consumer_estimate_locked(const struct kbr_group *group)
{
	size_t bytes = 2 * KBR_CONSUMER_RECORD_BYTES, each;
	const struct kbr_consumer *consumer = group->consumer;
	const struct kbr_consumer_regex *regex;
	const struct kbr_consumer_member *ext;
	const struct kbr_group_member *member;

	if (!consumer || !consumer->dirty)
		return 0;
	list_for_each_entry(regex, &consumer->regexes, node)
		if (regex->slot.dirty)
			bytes += KBR_CONSUMER_RECORD_BYTES + group->name.len + regex->text.len +
				 kbr_group_mem_size(regex->names);
	list_for_each_entry(ext, &consumer->gone, gone)
		bytes += 3 * (KBR_CONSUMER_RECORD_BYTES + group->name.len + ext->id.len);
	list_for_each_entry(member, &group->members, node) {
		ext = member->consumer;
		if (!ext)
			continue;
		each = KBR_CONSUMER_RECORD_BYTES + group->name.len + member->id.len;
		if (ext->client_slot.dirty)
			bytes += each + kbr_consumer_estimate_client(member);
		if (ext->target_slot.dirty)
			bytes += each + ext->target.count * KBR_CONSUMER_PART_BYTES;
		if (ext->current_slot.dirty)
			bytes += each + (ext->assigned.count + ext->revoking.count) *
				 KBR_CONSUMER_PART_BYTES;
	}
	return bytes;
}

static int kbr_consumer_write_epoch(struct kbr_group *group, struct kbr_group_batch *batch,
				    struct kbr_consumer_slot *slot, u8 kind, s32 epoch, s64 extra)
{
	const struct kbr_group_key key = { .kind = kind, .group = group->name };
	bool over = group->consumer->over;

	if (!slot->dirty)
		return 0;
	if (!over)
		kbr_group_epoch_encode(kbr_group_batch_value(batch), epoch, extra);
	return kbr_group_batch_put_slot(batch, &key, slot, over);
}

static int kbr_consumer_write_regex(struct kbr_group *group, struct kbr_group_batch *batch,
				    struct kbr_consumer_regex *regex)
{
	const struct kbr_group_key key = {
		.kind = KBR_GROUP_RECORD_REGEX, .group = group->name, .name = regex->text,
	};
	const struct kbr_consumer_names *names = regex->names;

	if (!regex->slot.dirty)
		return 0;
	if (!regex->over)
		kbr_group_regex_encode(kbr_group_batch_value(batch), names ? names->at : NULL,
				       names ? names->count : 0, kbr_clock_now_ms());
	return kbr_group_batch_put_slot(batch, &key, &regex->slot, regex->over);
}

static void kbr_consumer_encode_client(struct kbr_wire_writer *w, const struct kbr_group_member *member)
{
	const struct kbr_consumer_member *ext = member->consumer;
	const struct kbr_group_client_value value = {
		.instance_id = member->instance_id,
		.rack = ext->rack,
		.client_id = member->client_id.len < 0 ? (struct kbr_str) { .at = "" } :
							 member->client_id,
		.client_host = member->client_host.len < 0 ? (struct kbr_str) { .at = "" } :
							     member->client_host,
		.regex = ext->regex.len ? ext->regex : (struct kbr_str) { .at = "" },
		.assignor = ext->assignor,
		.rebalance_timeout_ms = member->rebalance_timeout_ms,
		.classic = ext->classic,
		.session_timeout_ms = member->session_timeout_ms,
		.protocols_count = member->protocols_count,
		.protocols = member->protocols,
		.names_count = ext->names ? ext->names->count : 0,
		.names = ext->names ? ext->names->at : NULL,
	};

	kbr_group_client_encode(w, &value);
}

/* Add the dirty records of @ext to @batch, as tombstones if @member is NULL. */
static int kbr_consumer_write_member(struct kbr_group *group, struct kbr_group_batch *batch,
				     struct kbr_consumer_member *ext,
				     const struct kbr_group_member *member)
{
	const struct kbr_group_current_value value = {
		.epoch = ext->epoch, .previous_epoch = ext->previous_epoch, .state = ext->state,
	};
	struct kbr_group_key key = { .group = group->name, .name = ext->id };
	int err = 0;

	if (ext->client_slot.dirty) {
		key.kind = KBR_GROUP_RECORD_CLIENT;
		if (member)
			kbr_consumer_encode_client(kbr_group_batch_value(batch), member);
		err = kbr_group_batch_put_slot(batch, &key, &ext->client_slot, !member);
	}
	if (!err && ext->target_slot.dirty) {
		key.kind = KBR_GROUP_RECORD_TARGET;
		if (member)
			kbr_group_target_encode(kbr_group_batch_value(batch), ext->target.at,
						ext->target.count);
		err = kbr_group_batch_put_slot(batch, &key, &ext->target_slot, !member);
	}
	if (!err && ext->current_slot.dirty) {
		key.kind = KBR_GROUP_RECORD_CURRENT;
		if (member)
			kbr_group_current_encode(kbr_group_batch_value(batch), &value, ext->assigned.at,
						 ext->assigned.count, ext->revoking.at,
						 ext->revoking.count);
		err = kbr_group_batch_put_slot(batch, &key, &ext->current_slot, !member);
	}
	return err;
}

int kbr_consumer_write_locked(struct kbr_group *group, struct kbr_group_batch *batch)
{
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex;
	struct kbr_consumer_member *ext;
	struct kbr_group_member *member;
	int err;

	if (!consumer || !consumer->dirty)
		return 0;
	err = kbr_consumer_write_epoch(group, batch, &consumer->epoch_slot, KBR_GROUP_RECORD_EPOCH,
				       consumer->epoch, consumer->hash);
	if (!err)
		err = kbr_consumer_write_epoch(group, batch, &consumer->target_slot,
					       KBR_GROUP_RECORD_TARGET_EPOCH, consumer->target_epoch,
					       kbr_clock_now_ms());
	list_for_each_entry(regex, &consumer->regexes, node)
		if (!err)
			err = kbr_consumer_write_regex(group, batch, regex);
	/* Write tombstones first, because a new member may have reused a removed member's id. */
	list_for_each_entry(ext, &consumer->gone, gone)
		if (!err)
			err = kbr_consumer_write_member(group, batch, ext, NULL);
	list_for_each_entry(member, &group->members, node)
		if (!err && member->consumer)
			err = kbr_consumer_write_member(group, batch, member->consumer, member);
	if (!err)
		consumer->dirty = false;
	return err;
}

static void kbr_consumer_slot_undo(struct kbr_group *group, struct kbr_consumer_slot *slot, void *ctx)
{
	/* A sequence number beyond the group's last append belongs to the batch that failed. */
	if (!slot->seq || (s32)(slot->seq - group->seq) <= 0)
		return;
	slot->seq = 0;
	kbr_consumer_mark_locked(group, slot);
}

void kbr_consumer_unwritten_locked(struct kbr_group *group)
{
	if (!group->consumer)
		return;
	kbr_consumer_each_slot(group, kbr_consumer_slot_undo, NULL);
	if ((s32)(group->consumer->seq - group->seq) > 0)
		group->consumer->seq = group->seq;
}

/** struct kbr_consumer_settling - append @seq has succeeded (@ok) or failed; @left: a slot is still pending or dirty */
struct kbr_consumer_settling {
	u32 seq;
	bool ok;
	bool left;
};

static void kbr_consumer_slot_settle(struct kbr_group *group, struct kbr_consumer_slot *slot, void *ctx)
{
	struct kbr_consumer_settling *settling = ctx;

	if (slot->seq == settling->seq) {
		slot->seq = 0;
		if (!settling->ok)
			kbr_consumer_mark_locked(group, slot);
	}
	settling->left |= slot->seq || slot->dirty;
}

void kbr_consumer_settled_locked(struct kbr_group *group, u32 seq, bool ok)
{
	struct kbr_consumer_settling all = { .seq = seq, .ok = ok }, one;
	struct kbr_consumer *consumer = group->consumer;
	struct kbr_consumer_regex *regex, *next_regex;
	struct kbr_consumer_member *ext, *next;

	if (!consumer)
		return;
	kbr_consumer_each_slot(group, kbr_consumer_slot_settle, &all);
	/* Free removed members and unused expressions once their tombstones are on disk. */
	list_for_each_entry_safe(ext, next, &consumer->gone, gone) {
		one = (struct kbr_consumer_settling) { .seq = seq, .ok = true };
		kbr_consumer_each_of(group, ext, kbr_consumer_slot_settle, &one);
		if (!one.left)
			kbr_consumer_member_free(ext);
	}
	list_for_each_entry_safe(regex, next_regex, &consumer->regexes, node)
		if (regex->over && !regex->slot.seq && !regex->slot.dirty)
			kbr_consumer_regex_free(group, regex);
	if (consumer->over && !all.left)
		kbr_consumer_free(group);
}

/* ---- loading ---- */

static void kbr_consumer_slot_load(struct kbr_group *group, struct kbr_consumer_slot *slot,
				   const struct kbr_record *rec)
{
	kbr_consumer_live(group, slot, rec->key_len + rec->value_len + KBR_GROUP_FRAMING);
	slot->stored = true;
	slot->dirty = false;
}

/* Switch the group to the consumer group protocol when the first such record is loaded. */
static bool kbr_consumer_load_open(struct kbr_group *group)
{
	if (group->kind == KBR_GROUP_CONSUMER)
		return true;
	kbr_group_drop_members_locked(group, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	if (!kbr_consumer_open_locked(group))
		return false;
	group->consumer->fresh = false;
	return true;
}

/* Find or create a member during a load. Search backwards, since a member's records are usually adjacent. */
static struct kbr_group_member *kbr_consumer_load_find(struct kbr_group *group,
						       const struct kbr_str *id, bool create)
{
	struct kbr_group_join join = {
		.id = { .member_id = *id, .instance_id.len = -1 },
		.client_id.at = "",
		.client_host.at = "",
	};
	struct kbr_group_member *member;
	s16 code;

	list_for_each_entry_reverse(member, &group->members, node)
		if (kbr_group_str_same(&member->id, id))
			return member;
	return create ? kbr_consumer_member_add_locked(group, &join, &code) : NULL;
}

static int kbr_consumer_load_texts(struct kbr_group *group, struct kbr_group_member *member,
				   const struct kbr_group_client_value *value)
{
	struct kbr_consumer_member *ext = member->consumer;
	const struct {
		struct kbr_str *to;
		const struct kbr_str *from;
	} texts[] = {
		{ &member->instance_id, &value->instance_id },
		{ &member->client_id, &value->client_id },
		{ &member->client_host, &value->client_host },
		{ &ext->rack, &value->rack },
		{ &ext->assignor, &value->assignor },
		{ &ext->regex, &value->regex },
	};
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(texts); i++)
		if (kbr_consumer_set_text_locked(group, texts[i].to, texts[i].from) < 0)
			return -ENOMEM;
	return 0;
}

static int kbr_consumer_load_protocols(struct kbr_group *group, struct kbr_group_member *member,
				       struct kbr_group_client_value *value)
{
	struct kbr_group_protocol *protocols;
	struct kbr_group_join join = {
		.session_timeout_ms = value->session_timeout_ms,
		.rebalance_timeout_ms = value->rebalance_timeout_ms,
		.protocols_count = value->protocols_count,
	};
	s16 code;
	s32 i;

	protocols = kvmalloc_array(max(value->protocols_count, 1), sizeof(*protocols), GFP_KERNEL);
	if (!protocols)
		return -ENOMEM;
	for (i = 0; i < value->protocols_count; i++)
		kbr_group_protocol_get(&value->protocols_at, &protocols[i]);
	join.protocols = protocols;
	code = kbr_group_member_update(group, member, &join);
	kvfree(protocols);
	return code ? -ENOMEM : 0;
}

static int kbr_consumer_load_client(struct kbr_group *group, struct kbr_group_member *member,
				    const struct kbr_record *rec)
{
	struct kbr_consumer_member *ext = member->consumer;
	struct kbr_group_client_value value;
	struct kbr_consumer_names *names;
	int err;

	err = kbr_group_client_decode(&value, rec->value, rec->value_len);
	if (!err && value.classic && !value.protocols_count)
		err = -EBADMSG;
	if (!err)
		err = kbr_consumer_load_texts(group, member, &value);
	if (!err && value.classic)
		err = kbr_consumer_load_protocols(group, member, &value);
	if (err)
		return err;
	names = kbr_consumer_names_get(group, &value.names_at, value.names_count, KBR_GROUP_GRANTED);
	if (!names)
		return -ENOMEM;
	kbr_group_mem_free(ext->names);
	ext->names = names;
	ext->classic = value.classic;
	member->rebalance_timeout_ms = value.rebalance_timeout_ms;
	return 0;
}

/* Decode a list of partitions from @r into @set, and free the previous contents of @set. */
static int kbr_consumer_load_parts(struct kbr_group *group, struct kbr_wire_reader *r, bool epochs,
				   struct kbr_group_parts *set)
{
	struct kbr_wire_reader again = *r;
	struct kbr_group_parts parts;
	u32 count;

	count = kbr_group_parts_get(&again, NULL, 0, epochs);
	if (again.bad)
		return -EBADMSG;
	if (!kbr_group_parts_alloc(group, &parts, count))
		return -ENOMEM;
	parts.count = kbr_group_parts_get(r, parts.at, count, epochs);
	kbr_group_parts_sort(&parts);
	kbr_group_parts_free(set);
	*set = parts;
	return 0;
}

static int kbr_consumer_load_current(struct kbr_group *group, struct kbr_group_member *member,
				     const struct kbr_record *rec)
{
	struct kbr_consumer_member *ext = member->consumer;
	struct kbr_group_current_value value;
	struct kbr_wire_reader r;
	int err;

	err = kbr_group_current_decode(&value, &r, rec->value, rec->value_len);
	if (!err)
		err = kbr_consumer_load_parts(group, &r, true, &ext->assigned);
	if (!err)
		err = kbr_consumer_load_parts(group, &r, true, &ext->revoking);
	if (err)
		return err;
	ext->epoch = value.epoch;
	ext->previous_epoch = value.previous_epoch;
	/* Treat an unknown state, written by a newer version, as WAITING, which reconciles the member again. */
	ext->state = value.state < 0 || value.state > KBR_CONSUMER_WAITING ? KBR_CONSUMER_WAITING :
									     value.state;
	return 0;
}

static int kbr_consumer_load_member(struct kbr_group *group, const struct kbr_group_key *key,
				    const struct kbr_record *rec)
{
	struct kbr_consumer_slot *slot;
	struct kbr_group_member *member;
	struct kbr_wire_reader r;
	int err;

	if (!rec->value) {
		member = group->kind == KBR_GROUP_CONSUMER ?
			 kbr_consumer_load_find(group, &key->name, false) : NULL;
		if (member && key->kind == KBR_GROUP_RECORD_CLIENT)
			kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
		return 0;
	}
	if (!kbr_consumer_load_open(group))
		return -ENOMEM;
	member = kbr_consumer_load_find(group, &key->name, true);
	if (!member)
		return -ENOMEM;
	switch (key->kind) {
	case KBR_GROUP_RECORD_CLIENT:
		slot = &member->consumer->client_slot;
		err = kbr_consumer_load_client(group, member, rec);
		break;
	case KBR_GROUP_RECORD_TARGET:
		slot = &member->consumer->target_slot;
		err = kbr_group_target_decode(&r, rec->value, rec->value_len);
		if (!err)
			err = kbr_consumer_load_parts(group, &r, false, &member->consumer->target);
		break;
	default:
		slot = &member->consumer->current_slot;
		err = kbr_consumer_load_current(group, member, rec);
	}
	kbr_consumer_slot_load(group, slot, rec);
	return err;
}

static int kbr_consumer_load_regex(struct kbr_group *group, const struct kbr_group_key *key,
				   const struct kbr_record *rec)
{
	struct kbr_consumer_regex *regex;
	struct kbr_consumer_names *names;
	struct kbr_wire_reader r;
	s32 count;
	int err;

	if (!rec->value) {
		regex = group->consumer ? kbr_consumer_regex_find(group->consumer, &key->name) : NULL;
		if (regex)
			kbr_consumer_regex_free(group, regex);
		return 0;
	}
	err = kbr_group_regex_decode(&r, &count, rec->value, rec->value_len);
	if (err)
		return err;
	if (!key->name.len)
		return -EBADMSG;
	if (!kbr_consumer_load_open(group))
		return -ENOMEM;
	names = kbr_consumer_names_get(group, &r, count, KBR_GROUP_GRANTED);
	regex = kbr_consumer_regex_find(group->consumer, &key->name);
	if (!regex && names)
		regex = kbr_consumer_regex_add_locked(group, &key->name);
	if (!regex || !names) {
		kbr_group_mem_free(names);
		return -ENOMEM;
	}
	kbr_group_mem_free(regex->names);
	regex->names = names;
	kbr_consumer_slot_load(group, &regex->slot, rec);
	return 0;
}

static int kbr_consumer_load_epoch(struct kbr_group *group, const struct kbr_group_key *key,
				   const struct kbr_record *rec)
{
	bool target = key->kind == KBR_GROUP_RECORD_TARGET_EPOCH;
	s64 extra = 0;
	s32 epoch = 0;
	int err;

	if (!rec->value) {
		if (target)
			return 0;
		if (group->kind == KBR_GROUP_CONSUMER) {
			kbr_group_drop_members_locked(group, KBR_KAFKA_UNKNOWN_MEMBER_ID);
			group->kind = KBR_GROUP_NONE;
			group->state = KBR_GROUP_EMPTY;
		}
		kbr_consumer_free(group);
		return 0;
	}
	err = kbr_group_epoch_decode(&epoch, &extra, rec->value, rec->value_len);
	if (err)
		return err;
	if (!kbr_consumer_load_open(group))
		return -ENOMEM;
	if (target) {
		group->consumer->target_epoch = epoch;
		kbr_consumer_slot_load(group, &group->consumer->target_slot, rec);
	} else {
		group->consumer->epoch = epoch;
		group->consumer->hash = extra;
		kbr_consumer_slot_load(group, &group->consumer->epoch_slot, rec);
	}
	return 0;
}

int kbr_consumer_load_locked(struct kbr_group *group, const struct kbr_group_key *key,
			     const struct kbr_record *rec)
{
	switch (key->kind) {
	case KBR_GROUP_RECORD_EPOCH:
	case KBR_GROUP_RECORD_TARGET_EPOCH:
		return kbr_consumer_load_epoch(group, key, rec);
	case KBR_GROUP_RECORD_REGEX:
		return kbr_consumer_load_regex(group, key, rec);
	case KBR_GROUP_RECORD_TOPICS:
		return 0;	/* not needed: topics are looked up in the broker */
	default:
		return kbr_consumer_load_member(group, key, rec);
	}
}

static void kbr_consumer_slot_clean(struct kbr_group *group, struct kbr_consumer_slot *slot, void *ctx)
{
	slot->dirty = false;
}

void kbr_consumer_loaded_locked(struct kbr_group *group, s64 now)
{
	struct kbr_consumer *consumer = group->consumer;
	int topics = atomic_read(&group->groups->topics);
	struct kbr_group_member *member, *next;
	struct kbr_consumer_regex *regex;

	if (!consumer)
		return;
	if (group->kind != KBR_GROUP_CONSUMER) {
		kbr_consumer_free(group);
		return;
	}
	/* Drop members that have no metadata record, since their assignment records are useless without it. */
	group->loading = true;
	list_for_each_entry_safe(member, next, &group->members, node)
		if (!member->consumer->client_slot.stored)
			kbr_group_member_remove(group, member, KBR_KAFKA_UNKNOWN_MEMBER_ID);
	group->loading = false;
	list_for_each_entry(member, &group->members, node) {
		struct kbr_consumer_member *ext = member->consumer;

		if (!ext->classic)
			member->session_timeout_ms = kbr_consumer_session_ms(group);
		kbr_devset_loaded_locked(member);
		kbr_group_member_alive(member, now);
		if (ext->state == KBR_CONSUMER_REVOKING && !ext->classic)
			ext->revoke_end = now + max(member->rebalance_timeout_ms, 0);
		consumer->epoch = max(consumer->epoch, ext->epoch);
	}
	list_for_each_entry(regex, &consumer->regexes, node)
		regex->topics = topics - 1;
	kbr_consumer_each_slot(group, kbr_consumer_slot_clean, NULL);
	consumer->dirty = false;
	/* Topics may have changed since the records were written; an outdated change counter forces a new lookup. */
	consumer->topics = topics - 1;
	consumer->assignor = kbr_consumer_choose_assignor(group);
	group->generation = consumer->epoch;
	group->state = kbr_consumer_state(group);
}
