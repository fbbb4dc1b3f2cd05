// SPDX-License-Identifier: GPL-2.0-only
/*
 * OffsetFetch 1-10. A client that may consume from a topic may also fetch its committed offsets. With require_stable,
 * the client gets no offset for a partition that has a pending commit in an open transaction.
 */
#include <linux/sched.h>

#include "broker/mode.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_truncation.h"
#include "server/group_request.h"

/* First version that names topics by their ids */
#define KBR_OFFSET_FETCH_BY_ID	10
/* First version in which a member of the consumer group protocol sends its id and epoch */
#define KBR_FETCH_EPOCHS	9
/* First version that asks for several groups */
#define KBR_FETCH_GROUPS	8
/* First version that may ask for stable offsets */
#define KBR_FETCH_STABLE	7
/* Offsets looked up under one hold of the group's lock */
#define KBR_FETCH_TURN		1000

/* Read require_stable, the last field of the request. */
static bool kbr_offset_fetch_stable(const struct kbr_request *req)
{
	const struct kbr_field *field = req->header.api->request;
	struct kbr_wire_reader r = req->body;

	if (req->header.version < KBR_FETCH_STABLE)
		return false;
	for (; field[1].type != KBR_FIELD_END; field++)
		kbr_field_skip(&r, field, req->header.version);
	return kbr_get_bool(&r);
}

/*
 * With require_stable, replace @offset by UNSTABLE_OFFSET_COMMIT if it may still change. Other
 * clients need not know that error, so for them the coordinator loads while an offset is unsettled.
 */
static void kbr_offset_fetch_hide(struct kbr_request *req, struct kbr_group *group,
				  const struct kbr_str *topic, struct kbr_group_offset *offset)
{
	struct kbr_group_request *greq = req->priv;

	if (offset->code ||
	    !(greq->stable ? kbr_group_unstable_locked(group, topic, offset->partition) :
			     kbr_group_unsettled_locked(group, topic, offset->partition)))
		return;
	greq->unsettled = !greq->stable;
	*offset = (struct kbr_group_offset) {
		.partition = offset->partition,
		.offset = -1,
		.leader_epoch = -1,
		.metadata.at = "",
		.code = greq->stable ? KBR_KAFKA_UNSTABLE_OFFSET_COMMIT :
				       KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
	};
}

static void kbr_offset_fetch_put(struct kbr_request *req, struct kbr_wire_writer *w,
				 const struct kbr_group_offset *offset)
{
	kbr_put_s32(w, offset->partition);
	kbr_put_s64(w, offset->offset);
	if (req->header.version >= 5)
		kbr_put_s32(w, offset->leader_epoch);
	kbr_put_str(w, &offset->metadata);
	kbr_put_s16(w, offset->code);
	kbr_put_tags(w);
}

/* Write the committed offset of one requested partition: -1 if there is none, or if the group does not exist. */
static void kbr_offset_fetch_one(struct kbr_request *req, struct kbr_group *group,
				 const struct kbr_str *topic, s32 partition, s16 code)
{
	struct kbr_group_offset offset;

	if (code || !group || !kbr_group_offset_locked(group, topic, partition, &offset))
		offset = (struct kbr_group_offset) {
			.partition = partition,
			.offset = -1,
			.leader_epoch = -1,
			.metadata.at = "",
		};
	offset.code = code;
	if (group)
		kbr_offset_fetch_hide(req, group, topic, &offset);
	kbr_offset_fetch_put(req, &req->reply, &offset);
}

/* Map the error of a topic lookup to a Kafka error. An unknown topic name is no error. */
static s16 kbr_offset_fetch_code(int err)
{
	switch (err) {
	case -EACCES:
		return KBR_KAFKA_TOPIC_AUTHORIZATION;
	case -EIDRM:
		return KBR_KAFKA_UNKNOWN_TOPIC_ID;
	default:
		return 0;
	}
}

static void kbr_offset_fetch_parts(struct kbr_request *req, struct kbr_group *group,
				   const struct kbr_str *topic, s32 parts, s16 code)
{
	s32 turn;

	while (parts > 0 && !kbr_request_is_futile(req)) {
		turn = min(parts, KBR_FETCH_TURN);
		parts -= turn;
		if (group)
			kbr_group_lock(group);
		while (turn--)
			kbr_offset_fetch_one(req, group, topic, kbr_get_s32(&req->body), code);
		if (group)
			kbr_group_unlock(group);
	}
}

static void kbr_offset_fetch_some(struct kbr_request *req, struct kbr_group *group, s32 topics,
				  s16 refusal)
{
	struct kbr_wire_reader *r = &req->body;
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_topic_key key;
	struct kbr_topic *topic;
	s32 parts;
	int err;

	kbr_put_count(w, topics);
	kbr_request_for_each(req, topics) {
		kbr_get_topic_key(req, r, KBR_OFFSET_FETCH_BY_ID, &key);
		topic = kbr_request_topic_by_key(req, &key, KBR_MAY_LOOK, &err);
		parts = kbr_get_count(r);
		kbr_put_topic_key(w, &key);
		kbr_put_count(w, parts);
		if (key.by_id && topic)
			key.name = (struct kbr_str) { .at = topic->name, .len = strlen(topic->name) };
		kbr_offset_fetch_parts(req, group, &key.name, parts,
				       refusal ?: kbr_offset_fetch_code(err));
		kbr_topic_put(topic);
		kbr_get_tags(r);
		kbr_put_tags(w);
	}
}

/* Advance @name, stored in @text, to the group's next topic (from null to the first). Return: false at the end. */
static bool kbr_offset_fetch_next(struct kbr_group *group, struct kbr_str *name,
				  char text[KBR_TOPIC_NAME_MAX])
{
	struct kbr_group_offset offset = { .topic = *name };
	struct kbr_str after;
	bool more;

	kbr_group_lock(group);
	/* Skip entries whose name is too long for a topic; no client can ask for them. */
	do {
		after = offset.topic;
		more = kbr_group_offset_next_locked(group, &after, S32_MAX, &offset);
	} while (more && offset.topic.len > KBR_TOPIC_NAME_MAX);
	if (more) {
		memcpy(text, offset.topic.at, offset.topic.len);
		*name = (struct kbr_str) { .at = text, .len = offset.topic.len };
	}
	kbr_group_unlock(group);
	return more;
}

/* Insert an array's @count at @at, in front of the elements that were already written. */
static void kbr_offset_fetch_put_count(struct kbr_wire_writer *w, size_t at, s32 count)
{
	struct kbr_wire_writer head;

	kbr_wire_writer_init(&head, sizeof(u64), w->flexible);
	kbr_put_count(&head, count);
	if (head.err)
		w->err = head.err;
	else
		kbr_wire_writer_insert(w, at, head.buf, head.len);
	kbr_wire_writer_free(&head);
}

/* Write all offsets of one topic. The count is inserted last, because a commit may become durable meanwhile. */
static void kbr_offset_fetch_topic(struct kbr_request *req, struct kbr_group *group,
				   const struct kbr_str *name, const struct kbr_topic_key *key)
{
	struct kbr_group_offset offset = { .partition = -1 }, told;
	struct kbr_wire_writer *w = &req->reply;
	s32 count = 0;
	size_t at;

	kbr_put_topic_key(w, key);
	at = w->len;
	kbr_group_lock(group);
	while (!w->err && kbr_group_offset_next_locked(group, name, offset.partition, &offset) &&
	       kbr_str_same(&offset.topic, name)) {
		told = offset;
		told.code = KBR_KAFKA_NONE;
		kbr_offset_fetch_hide(req, group, name, &told);
		kbr_offset_fetch_put(req, w, &told);
		count++;
	}
	kbr_group_unlock(group);
	kbr_offset_fetch_put_count(w, at, count);
	kbr_put_tags(w);
}

/* Write the offsets of all topics that the client may see. The group is unlocked during each topic lookup. */
static void kbr_offset_fetch_all(struct kbr_request *req, struct kbr_group *group)
{
	struct kbr_topic_key key = { .by_id = req->header.version >= KBR_OFFSET_FETCH_BY_ID };
	struct kbr_str name = { .len = -1 };
	struct kbr_wire_writer *w = &req->reply;
	char text[KBR_TOPIC_NAME_MAX];
	size_t at = w->len;
	struct kbr_topic *topic;
	s32 count = 0;
	int err;

	req->quiet = true;
	while (group && !w->err && kbr_offset_fetch_next(group, &name, text)) {
		topic = kbr_request_topic(req, &name, KBR_MAY_LOOK, &err);
		key.name = name;
		if (topic)
			memcpy(key.id, topic->id, sizeof(key.id));
		/* A deleted topic has no id, so versions that use topic ids cannot list it. */
		if (!kbr_offset_fetch_code(err) && (topic || !key.by_id)) {
			kbr_offset_fetch_topic(req, group, &name, &key);
			count++;
		}
		kbr_topic_put(topic);
		cond_resched();
	}
	req->quiet = false;
	kbr_offset_fetch_put_count(w, at, count);
}

/* Skip the requested topics of a group that has an error. */
static void kbr_offset_fetch_skip(struct kbr_request *req, s32 topics)
{
	struct kbr_topic_key key;
	s32 parts;

	for (; topics > 0; topics--) {
		kbr_get_topic_key(req, &req->body, KBR_OFFSET_FETCH_BY_ID, &key);
		for (parts = kbr_get_count(&req->body); parts > 0; parts--)
			kbr_get_s32(&req->body);
		kbr_get_tags(&req->body);
	}
}

/* Read one group's topic array, and write the offsets. Return: the group's error. */
static s16 kbr_offset_fetch_group(struct kbr_request *req, const struct kbr_str *name,
				  const struct kbr_str *member_id, s32 epoch)
{
	s32 topics = kbr_get_nullable_count(&req->body);
	struct kbr_group_request *greq = req->priv;
	struct kbr_group *group;
	s16 code;

	greq->unsettled = false;
	group = kbr_group_request_find(req, name, false, KBR_KAFKA_NONE, &code);
	if (group)
		code = kbr_consumer_check_fetch(group, member_id, epoch);
	/* From version 2 on, a group's error is reported once instead of for each partition. */
	if (code && req->header.version >= 2) {
		kbr_offset_fetch_skip(req, topics);
		kbr_put_count(&req->reply, 0);
	} else if (topics >= 0) {
		kbr_offset_fetch_some(req, group, topics, code);
	} else {
		kbr_offset_fetch_all(req, group);
	}
	kbr_group_put(group);
	return greq->unsettled ? KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS : code;
}

static void kbr_offset_fetch_groups(struct kbr_request *req)
{
	struct kbr_str name, member_id = { .len = -1 };
	s32 count = kbr_get_count(&req->body);
	struct kbr_wire_writer *w = &req->reply;
	s32 epoch = -1;

	kbr_put_count(w, count);
	kbr_request_for_each(req, count) {
		name = kbr_get_string(&req->body);
		if (req->header.version >= KBR_FETCH_EPOCHS) {
			member_id = kbr_get_nullable_string(&req->body);
			epoch = kbr_get_s32(&req->body);
		}
		kbr_put_str(w, &name);
		kbr_put_s16(w, kbr_offset_fetch_group(req, &name, &member_id, epoch));
		kbr_get_tags(&req->body);
		kbr_put_tags(w);
	}
}

static bool kbr_offset_fetch_begin(struct kbr_request *req, struct kbr_group_request *greq)
{
	static const struct kbr_str nobody = { .len = -1 };
	s16 version = req->header.version;
	struct kbr_str name;
	s16 code;

	greq->stable = kbr_offset_fetch_stable(req);
	kbr_group_request_throttle(req, 3);
	if (version >= KBR_FETCH_GROUPS) {
		kbr_offset_fetch_groups(req);
	} else {
		name = kbr_get_string(&req->body);
		code = kbr_offset_fetch_group(req, &name, &nobody, -1);
		if (version >= 2)
			kbr_put_s16(&req->reply, code);
	}
	kbr_put_tags(&req->reply);
	return true;
}

static const struct kbr_group_request_calls kbr_offset_fetch_calls = {
	.begin = kbr_offset_fetch_begin,
};

const struct kbr_handler kbr_handle_offset_fetch = {
	.start = kbr_group_request_start,
	.resume = kbr_group_request_run,
	.drop = kbr_group_request_drop,
	.group = &kbr_offset_fetch_calls,
	.looks = true,
};
