// SPDX-License-Identifier: GPL-2.0-only
/*
 * DescribeShareGroupOffsets 0-1, AlterShareGroupOffsets 0 and DeleteShareGroupOffsets 0.
 * This file decodes and encodes; the rules are in groups/share/group.c.
 */
#include <linux/mm.h>
#include <linux/uuid.h>

#include "base/error.h"
#include "broker/mode.h"
#include "groups/group_config.h"
#include "groups/group_offsets.h"
#include "groups/share/log.h"
#include "server/share_lag.h"

/* How long to wait for other leaders to report their high watermarks, ms */
#define KBR_SHARE_OFFSETS_LAG_MS	5000
/* Smallest encoded size of a partition to alter, and of a topic to delete */
#define KBR_SHARE_ALTER_BYTES_MIN	13
#define KBR_SHARE_DELETE_BYTES_MIN	2

static void kbr_share_offsets_put_code(struct kbr_wire_writer *w, s16 code)
{
	kbr_put_error(w, code, kbr_share_group_why(code));
}

/* ---- DescribeShareGroupOffsets ---- */

/* Write a partition's start offset; as in Kafka, -1 and no error if it has none. @group and @topic may be NULL. */
static void kbr_share_offsets_put_part(struct kbr_request *req, struct kbr_group *group, struct kbr_topic *topic,
				       s32 index, s16 code)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_share_summary sum = {};
	struct kbr_share_entry *entry;
	bool known = false;

	if (group && topic && (u32)index < kbr_topic_partitions(topic)) {
		kbr_group_lock(group);
		entry = kbr_share_group_check_locked(group) ? NULL : kbr_share_entry_find(group, topic->id, index);
		known = entry && !kbr_share_state_check(&entry->value.state, &sum);
		kbr_group_unlock(group);
	}
	kbr_put_s32(w, index);
	kbr_put_s64(w, known ? sum.start : -1);
	kbr_put_s32(w, max(sum.origin.epoch, 0));
	if (req->header.version >= 1 && known)
		kbr_share_lag_put(req, kbr_topic_partition(topic, index), &sum);
	else if (req->header.version >= 1)
		kbr_put_s64(w, -1);
	kbr_share_offsets_put_code(w, code);
	kbr_put_tags(w);
}

/* Write the offsets of the topics that the request names. With @skip, read past them and write an empty array. */
static void kbr_share_offsets_put_some(struct kbr_request *req, struct kbr_group *group, s32 topics, bool skip)
{
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_wire_reader *r = &req->body;
	struct kbr_topic *topic;
	struct kbr_str name;
	s32 parts;
	int err;

	kbr_put_count(w, skip ? 0 : topics);
	kbr_request_for_each(req, topics) {
		name = kbr_get_string(r);
		parts = kbr_get_count(r);
		if (!skip) {
			topic = kbr_request_topic(req, &name, KBR_MAY_LOOK, &err);
			kbr_put_str(w, &name);
			kbr_put_uuid(w, topic ? topic->id : uuid_null.b);
			kbr_put_count(w, parts);
			kbr_request_for_each(req, parts)
				kbr_share_offsets_put_part(req, group, topic, kbr_get_s32(r),
							   err == -EACCES ? KBR_KAFKA_TOPIC_AUTHORIZATION : 0);
			kbr_put_tags(w);
			kbr_topic_put(topic);
		}
		while (parts-- > 0)
			kbr_get_s32(r);
		kbr_get_tags(r);
	}
}

/* Replace @id with that of the group's next topic; false: there is none. */
static bool kbr_share_offsets_next_topic(struct kbr_group *group, u8 id[16])
{
	struct kbr_share_entry *entry;

	kbr_group_lock(group);
	entry = kbr_share_group_check_locked(group) ? NULL : kbr_share_entry_after(group, id, S32_MAX);
	if (entry)
		memcpy(id, entry->part.topic, sizeof(entry->part.topic));
	kbr_group_unlock(group);
	return entry;
}

/* Write the offsets of all topics that the client may see. The group is unlocked during the ACL checks. */
static void kbr_share_offsets_put_all(struct kbr_request *req, struct kbr_group *group)
{
	struct kbr_topic_key key = { .by_id = true };
	struct kbr_wire_writer *w = &req->reply;
	size_t at = kbr_put_open_count(w);
	s32 count = 0, parts, index;
	struct kbr_topic *topic;
	int err;

	req->quiet = true;
	while (group && !kbr_request_is_futile(req) && kbr_share_offsets_next_topic(group, key.id)) {
		topic = kbr_request_topic_by_key(req, &key, KBR_MAY_LOOK, &err);
		if (!topic)
			continue;
		parts = kbr_topic_partitions(topic);
		kbr_put_string(w, topic->name);
		kbr_put_uuid(w, topic->id);
		kbr_put_count(w, parts);
		index = 0;
		kbr_request_for_each(req, parts)
			kbr_share_offsets_put_part(req, group, topic, index++, 0);
		kbr_put_tags(w);
		kbr_topic_put(topic);
		count++;
	}
	req->quiet = false;
	kbr_wire_writer_patch_count(w, at, count);
}

static bool kbr_share_offsets_describe(struct kbr_request *req, struct kbr_group_request *greq)
{
	s32 topics, count = kbr_get_count(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_group *group;
	struct kbr_str name;
	s16 code;

	kbr_group_request_throttle(req, 0);
	kbr_put_count(w, count);
	kbr_request_for_each(req, count) {
		name = kbr_get_string(&req->body);
		topics = kbr_get_nullable_count(&req->body);
		group = kbr_group_request_find(req, &name, false, KBR_KAFKA_NONE, &code);
		kbr_put_str(w, &name);
		if (topics < 0)
			kbr_share_offsets_put_all(req, group);
		else
			kbr_share_offsets_put_some(req, group, topics, code);
		/* If the group was removed meanwhile, the offsets written above may be wrong; make the client retry. */
		if (group && READ_ONCE(group->state) == KBR_GROUP_DEAD)
			code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
		kbr_group_put(group);
		kbr_share_offsets_put_code(w, code);
		kbr_put_tags(w);
		kbr_get_tags(&req->body);
	}
	kbr_put_tags(w);
	return kbr_share_lag_ask(req, greq);
}

static void kbr_share_offsets_drop(struct kbr_request *req)
{
	if (req->priv)
		kbr_share_lag_drop(req, req->priv);
	kbr_group_request_drop(req);
}

static const struct kbr_group_request_calls kbr_share_offsets_describe_calls = {
	.begin = kbr_share_offsets_describe,
	.again = kbr_share_lag_again,
	.expire = kbr_share_lag_drop,
	.wait_ms = KBR_SHARE_OFFSETS_LAG_MS,
};

const struct kbr_handler kbr_handle_describe_share_offsets = {
	.start = kbr_group_request_start,
	.resume = kbr_group_request_run,
	.drop = kbr_share_offsets_drop,
	.group = &kbr_share_offsets_describe_calls,
	.looks = true,
};

/* ---- AlterShareGroupOffsets, DeleteShareGroupOffsets ---- */

static bool kbr_share_offsets_alters(const struct kbr_request *req)
{
	return req->header.key == KBR_API_ALTER_SHARE_GROUP_OFFSETS;
}

/* Fill @greq->offsets with an entry per partition to alter, or per topic to delete. Return: 0 or a Kafka error. */
static s16 kbr_share_offsets_read(struct kbr_request *req, struct kbr_group_request *greq)
{
	bool alters = kbr_share_offsets_alters(req);
	struct kbr_wire_reader *r = &req->body;
	size_t room = kbr_wire_reader_left(r) / (alters ? KBR_SHARE_ALTER_BYTES_MIN : KBR_SHARE_DELETE_BYTES_MIN);
	s32 parts, topics = kbr_get_count(r);
	struct kbr_group_offset *offset;
	struct kbr_str name;
	int err;

	room = min_t(size_t, room, KBR_GROUP_OFFSETS_MAX);
	greq->offsets = kvcalloc(room, sizeof(*greq->offsets), GFP_KERNEL);
	if (!greq->offsets)
		return KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	req->pinned += room * sizeof(*greq->offsets);
	kbr_request_for_each(req, topics) {
		name = kbr_get_string(r);
		kbr_topic_put(kbr_request_topic(req, &name, KBR_MAY_CONSUME, &err));
		parts = alters ? kbr_get_count(r) : 1;
		if (parts > room - greq->offsets_count)
			return KBR_KAFKA_INVALID_REQUEST;
		while (parts--) {
			offset = &greq->offsets[greq->offsets_count++];
			offset->topic = name;
			offset->code = kbr_error_to_kafka(err);
			if (alters) {
				offset->partition = kbr_get_s32(r);
				offset->offset = kbr_get_s64(r);
				/* Read the tagged fields, in which other brokers send the topic's id. */
				kbr_get_identity(r, offset->topic_id);
			}
		}
		kbr_get_tags(r);
	}
	return topics > 0 ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE : 0;
}

static void kbr_share_offsets_answer(struct kbr_request *req, struct kbr_group_request *greq, s16 code)
{
	const struct kbr_group_offset *offset = greq->offsets, *end = offset + (code ? 0 : greq->offsets_count), *next;
	struct kbr_wire_writer *w = &req->reply;
	s32 topics;
	size_t at;

	kbr_group_request_throttle(req, 0);
	kbr_share_offsets_put_code(w, code);
	at = kbr_put_open_count(w);
	for (topics = 0; offset < end; topics++, offset = next) {
		next = offset + 1;
		while (next < end && next->topic.at == offset->topic.at)
			next++;
		kbr_put_str(w, &offset->topic);
		kbr_put_uuid(w, offset->topic_id);
		if (kbr_share_offsets_alters(req)) {
			kbr_put_count(w, next - offset);
			for (; offset < next; offset++) {
				kbr_put_s32(w, offset->partition);
				kbr_share_offsets_put_code(w, offset->code);
				kbr_put_tags(w);
			}
		} else {
			kbr_share_offsets_put_code(w, offset->code);
		}
		kbr_put_tags(w);
	}
	kbr_wire_writer_patch_count(w, at, topics);
	kbr_put_tags(w);
}

static bool kbr_share_offsets_change(struct kbr_request *req, struct kbr_group_request *greq)
{
	struct kbr_str name = kbr_get_string(&req->body);
	bool alters = kbr_share_offsets_alters(req);
	struct kbr_group *group;
	s16 code;
	u8 flags;

	/* Brokers send this for "kbroker group reset-offsets"; a new group then gets the /dev queue defaults. */
	flags = kbr_request_peer(req, NULL) >= 0 ? KBR_SHARE_QUEUE | KBR_SHARE_WRITER : 0;
	group = kbr_group_request_find(req, &name, alters, KBR_KAFKA_GROUP_ID_NOT_FOUND, &code);
	if (group)
		code = kbr_share_offsets_read(req, greq);
	if (!code)
		code = alters ? kbr_share_group_alter(group, greq->offsets, greq->offsets_count, flags, &greq->wait) :
				kbr_share_group_forget(group, greq->offsets, greq->offsets_count, &greq->wait);
	kbr_group_put(group);
	if (!greq->wait.group)
		kbr_share_offsets_answer(req, greq, code);
	return !greq->wait.group;
}

static bool kbr_share_offsets_again(struct kbr_request *req, struct kbr_group_request *greq)
{
	int fate = kbr_group_wait_fate(&greq->wait);

	if (fate)
		kbr_share_offsets_answer(req, greq, fate < 0 ? KBR_KAFKA_COORDINATOR_NOT_AVAILABLE : 0);
	return fate;
}

static void kbr_share_offsets_expire(struct kbr_request *req, struct kbr_group_request *greq)
{
	kbr_share_offsets_answer(req, greq, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
}

static const struct kbr_group_request_calls kbr_share_offsets_change_calls = {
	.create = true,
	.begin = kbr_share_offsets_change,
	.again = kbr_share_offsets_again,
	.expire = kbr_share_offsets_expire,
	.wait_ms = KBR_GROUP_REQUEST_DISK_MS,
};

const struct kbr_handler kbr_handle_change_share_offsets =
	KBR_GROUP_HANDLER(&kbr_share_offsets_change_calls);
