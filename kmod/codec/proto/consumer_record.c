// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Records of the consumer group protocol; see consumer_record.h. */
#include <linux/errno.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "codec/proto/consumer_record.h"

/* Record values, and the partition lists in them, have at most this one tagged field. */
#define KBR_GROUP_TAG		0
/* Version of all values */
#define KBR_GROUP_VALUE_VERSION	0

/* A value uses the flexible encoding after its version field. */
static int kbr_group_value_open(struct kbr_wire_reader *r, const void *buf, size_t len)
{
	s16 version;

	kbr_wire_reader_init(r, buf, len, false);
	version = kbr_get_s16(r);
	r->flexible = true;
	if (r->bad || version < 0)
		return -EBADMSG;
	return version > KBR_GROUP_VALUE_VERSION ? -EOPNOTSUPP : 0;
}

static void kbr_group_value_begin(struct kbr_wire_writer *w)
{
	kbr_put_s16(w, KBR_GROUP_VALUE_VERSION);
	w->flexible = true;
}

static void kbr_group_value_end(struct kbr_wire_writer *w)
{
	kbr_put_tags(w);
	w->flexible = false;
}

/* ---- partitions ---- */

static u32 kbr_group_uvarint_size(u32 v)
{
	u32 size = 1;

	while (v >>= 7)
		size++;
	return size;
}

/* Returns the number of consecutive @parts, from index @at on, that have the same topic. */
static u32 kbr_group_parts_run(const struct kbr_group_part *parts, u32 count, u32 at)
{
	u32 end = at + 1;

	while (end < count && !memcmp(parts[at].topic, parts[end].topic, sizeof(parts->topic)))
		end++;
	return end - at;
}

void kbr_group_parts_put(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count,
			 bool epochs)
{
	u32 topics = 0, at, run, i;

	for (at = 0; at < count; at += kbr_group_parts_run(parts, count, at))
		topics++;
	kbr_put_count(w, topics);
	for (at = 0; at < count && !w->err; at += run) {
		run = kbr_group_parts_run(parts, count, at);
		kbr_put_uuid(w, parts[at].topic);
		kbr_put_count(w, run);
		for (i = 0; i < run; i++)
			kbr_put_s32(w, parts[at + i].partition);
		if (!epochs) {
			kbr_put_tags(w);
			continue;
		}
		kbr_put_uvarint(w, 1);
		kbr_put_tag(w, KBR_GROUP_TAG, kbr_group_uvarint_size(run + 1) + run * sizeof(s32));
		kbr_put_count(w, run);
		for (i = 0; i < run; i++)
			kbr_put_s32(w, parts[at + i].epoch);
	}
}

/* Read the tagged field with the epochs of the @count partitions that were just decoded. */
static void kbr_group_parts_get_epochs(struct kbr_wire_reader *r, struct kbr_group_part *parts, u32 count)
{
	struct kbr_wire_reader field;
	u32 tags, i;
	s32 epochs;

	for (tags = kbr_get_tag_count(r); tags && !r->bad; tags--) {
		if (kbr_get_tag(r, &field) != KBR_GROUP_TAG || r->bad)
			continue;
		epochs = kbr_get_nullable_count(&field);
		for (i = 0; i < count && (s32)i < epochs; i++)
			parts[i].epoch = kbr_get_s32(&field);
	}
}

u32 kbr_group_parts_get(struct kbr_wire_reader *r, struct kbr_group_part *parts, u32 room,
			bool epochs)
{
	s32 topics = kbr_get_count(r), count, i;
	struct kbr_group_part part = { .epoch = 0 };
	u32 total = 0, first;

	for (; topics > 0 && !r->bad; topics--) {
		kbr_get_uuid(r, part.topic);
		count = kbr_get_count(r);
		first = total;
		for (i = 0; i < count && !r->bad; i++, total++) {
			part.partition = kbr_get_s32(r);
			if (total < room)
				parts[total] = part;
		}
		if (epochs && first < room)
			kbr_group_parts_get_epochs(r, parts + first, min_t(u32, total, room) - first);
		else
			kbr_get_tags(r);
	}
	return r->bad ? 0 : total;
}

/* ---- values ---- */

void kbr_group_epoch_encode(struct kbr_wire_writer *w, s32 epoch, s64 extra)
{
	kbr_group_value_begin(w);
	kbr_put_s32(w, epoch);
	kbr_put_uvarint(w, 1);
	kbr_put_tag(w, KBR_GROUP_TAG, sizeof(extra));
	kbr_put_s64(w, extra);
	w->flexible = false;
}

int kbr_group_epoch_decode(s32 *epoch, s64 *extra, const void *buf, size_t len)
{
	struct kbr_wire_reader r, field;
	int err = kbr_group_value_open(&r, buf, len);
	u32 tags;

	if (err)
		return err;
	*epoch = kbr_get_s32(&r);
	*extra = 0;
	for (tags = kbr_get_tag_count(&r); tags && !r.bad; tags--)
		if (kbr_get_tag(&r, &field) == KBR_GROUP_TAG && !r.bad)
			*extra = kbr_get_s64(&field);
	return r.bad || *epoch < 0 ? -EBADMSG : 0;
}

/* Encode the tagged field that only members with the classic protocol have. */
static void kbr_group_client_put_classic(struct kbr_wire_writer *w,
					 const struct kbr_group_client_value *value)
{
	struct kbr_wire_writer inner;
	s32 i;

	kbr_wire_writer_init(&inner, w->max, true);
	kbr_put_s32(&inner, value->session_timeout_ms);
	kbr_put_count(&inner, value->protocols_count);
	for (i = 0; i < value->protocols_count; i++) {
		const struct kbr_str *metadata = &value->protocols[i].metadata;

		kbr_put_str(&inner, &value->protocols[i].name);
		kbr_put_bytes(&inner, metadata->len > 0 ? metadata->at : "",
			      metadata->len > 0 ? metadata->len : 0);
		kbr_put_tags(&inner);
	}
	kbr_put_tags(&inner);
	kbr_put_uvarint(w, 1);
	kbr_put_tag(w, KBR_GROUP_TAG, inner.len + 1);
	kbr_put_uvarint(w, 1);	/* the struct is not null */
	kbr_put_raw(w, inner.buf, inner.len);
	if (inner.err)
		w->err = inner.err;
	kbr_wire_writer_free(&inner);
}

void kbr_group_client_encode(struct kbr_wire_writer *w, const struct kbr_group_client_value *value)
{
	s32 i;

	kbr_group_value_begin(w);
	kbr_put_str(w, &value->instance_id);
	kbr_put_str(w, &value->rack);
	kbr_put_str(w, &value->client_id);
	kbr_put_str(w, &value->client_host);
	kbr_put_count(w, value->names_count);
	for (i = 0; i < value->names_count; i++)
		kbr_put_str(w, &value->names[i]);
	kbr_put_str(w, &value->regex);
	kbr_put_s32(w, value->rebalance_timeout_ms);
	kbr_put_str(w, &value->assignor);
	if (value->classic) {
		kbr_group_client_put_classic(w, value);
		w->flexible = false;
	} else {
		kbr_group_value_end(w);
	}
}

void kbr_group_protocol_get(struct kbr_wire_reader *r, struct kbr_group_protocol *protocol)
{
	protocol->name = kbr_get_string(r);
	protocol->metadata = kbr_get_bytes(r);
	kbr_get_tags(r);
}

static void kbr_group_client_get_classic(struct kbr_wire_reader *r,
					 struct kbr_group_client_value *value)
{
	struct kbr_group_protocol protocol;
	s32 i;

	if (kbr_get_uvarint(r) != 1)
		return;
	value->classic = true;
	value->session_timeout_ms = kbr_get_s32(r);
	value->protocols_count = kbr_get_count(r);
	value->protocols_at = *r;
	for (i = 0; i < value->protocols_count && !r->bad; i++)
		kbr_group_protocol_get(r, &protocol);
}

int kbr_group_client_decode(struct kbr_group_client_value *value, const void *buf, size_t len)
{
	struct kbr_wire_reader r, field;
	int err = kbr_group_value_open(&r, buf, len);
	u32 tags;
	s32 i;

	*value = (struct kbr_group_client_value) { .rebalance_timeout_ms = -1 };
	if (err)
		return err;
	value->instance_id = kbr_get_nullable_string(&r);
	value->rack = kbr_get_nullable_string(&r);
	value->client_id = kbr_get_string(&r);
	value->client_host = kbr_get_string(&r);
	value->names_count = kbr_get_count(&r);
	value->names_at = r;
	for (i = 0; i < value->names_count && !r.bad; i++)
		kbr_get_string(&r);
	value->regex = kbr_get_nullable_string(&r);
	value->rebalance_timeout_ms = kbr_get_s32(&r);
	value->assignor = kbr_get_nullable_string(&r);
	for (tags = kbr_get_tag_count(&r); tags && !r.bad; tags--) {
		if (kbr_get_tag(&r, &field) != KBR_GROUP_TAG || r.bad)
			continue;
		kbr_group_client_get_classic(&field, value);
		r.bad |= field.bad;
	}
	return r.bad ? -EBADMSG : 0;
}

void kbr_group_current_encode(struct kbr_wire_writer *w, const struct kbr_group_current_value *value,
			      const struct kbr_group_part *assigned, u32 assigned_count,
			      const struct kbr_group_part *revoking, u32 revoking_count)
{
	kbr_group_value_begin(w);
	kbr_put_s32(w, value->epoch);
	kbr_put_s32(w, value->previous_epoch);
	kbr_put_s8(w, value->state);
	kbr_group_parts_put(w, assigned, assigned_count, true);
	kbr_group_parts_put(w, revoking, revoking_count, true);
	kbr_group_value_end(w);
}

int kbr_group_current_decode(struct kbr_group_current_value *value, struct kbr_wire_reader *r,
			     const void *buf, size_t len)
{
	int err = kbr_group_value_open(r, buf, len);

	if (err)
		return err;
	value->epoch = kbr_get_s32(r);
	value->previous_epoch = kbr_get_s32(r);
	value->state = kbr_get_s8(r);
	return r->bad ? -EBADMSG : 0;
}

void kbr_group_target_encode(struct kbr_wire_writer *w, const struct kbr_group_part *parts, u32 count)
{
	kbr_group_value_begin(w);
	kbr_group_parts_put(w, parts, count, false);
	kbr_group_value_end(w);
}

int kbr_group_target_decode(struct kbr_wire_reader *r, const void *buf, size_t len)
{
	return kbr_group_value_open(r, buf, len);
}

void kbr_group_regex_encode(struct kbr_wire_writer *w, const struct kbr_str *names, u32 count,
			    s64 now_ms)
{
	u32 i;

	kbr_group_value_begin(w);
	kbr_put_count(w, count);
	for (i = 0; i < count; i++)
		kbr_put_str(w, &names[i]);
	kbr_put_s64(w, 0);	/* metadata version; unused, as a start resolves the expression again */
	kbr_put_s64(w, now_ms);
	kbr_group_value_end(w);
}

int kbr_group_regex_decode(struct kbr_wire_reader *r, s32 *count, const void *buf, size_t len)
{
	int err = kbr_group_value_open(r, buf, len);

	if (err)
		return err;
	*count = kbr_get_count(r);
	return r->bad ? -EBADMSG : 0;
}

/* ---- metadata of the classic protocol ---- */

/* Skip @count topics and their partition lists. */
static void kbr_group_skip_topics(struct kbr_wire_reader *r, s32 count)
{
	s32 parts;

	for (; count > 0 && !r->bad; count--) {
		kbr_get_string(r);
		for (parts = kbr_get_count(r); parts > 0 && !r->bad; parts--)
			kbr_get_s32(r);
	}
}

int kbr_group_subscription_decode(struct kbr_group_subscription *sub, const struct kbr_str *metadata)
{
	struct kbr_wire_reader r;
	s32 i;

	*sub = (struct kbr_group_subscription) { .rack.len = -1 };
	kbr_wire_reader_init(&r, metadata->at, metadata->len > 0 ? metadata->len : 0, false);
	sub->version = kbr_get_s16(&r);
	sub->names_count = kbr_get_count(&r);
	sub->names = r;
	for (i = 0; i < sub->names_count && !r.bad; i++)
		kbr_get_string(&r);
	kbr_get_nullable_bytes(&r);	/* the assignor's user data */
	if (sub->version >= 1) {
		sub->owned_count = kbr_get_count(&r);
		sub->owned = r;
		kbr_group_skip_topics(&r, sub->owned_count);
	}
	if (sub->version >= 2)
		kbr_get_s32(&r);
	if (sub->version >= 3)
		sub->rack = kbr_get_nullable_string(&r);
	return r.bad || sub->version < 0 ? -EBADMSG : 0;
}

int kbr_group_assignment_decode(struct kbr_wire_reader *r, s32 *count,
				const struct kbr_str *assignment)
{
	struct kbr_wire_reader end;
	struct kbr_str data;

	*count = 0;
	kbr_wire_reader_init(r, assignment->at, assignment->len > 0 ? assignment->len : 0, false);
	/* A member that was never assigned anything has an empty assignment. */
	if (assignment->len <= 0)
		return 0;
	kbr_get_s16(r);
	*count = kbr_get_count(r);
	end = *r;
	kbr_group_skip_topics(&end, *count);
	data = kbr_get_nullable_bytes(&end);
	if (end.bad)
		return -EBADMSG;
	return data.len > 0 ? -EOPNOTSUPP : 0;
}
