// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * The headers of requests and responses, and the check of a message against
 * its schema. The schemas are in proto_schema.c.
 */
#include <linux/errno.h>

#include "codec/proto/proto.h"

const struct kbr_api *kbr_api_find(s16 key)
{
	unsigned int i;

	for (i = 0; i < kbr_apis_count; i++)
		if (kbr_apis[i].key == key)
			return &kbr_apis[i];
	return NULL;
}

int kbr_request_decode_header(struct kbr_wire_reader *r, struct kbr_request_header *header)
{
	/* The client id has an int16 length even in flexible versions. */
	r->flexible = false;
	header->key = kbr_get_s16(r);
	header->version = kbr_get_s16(r);
	header->correlation_id = kbr_get_s32(r);
	header->api = kbr_api_find(header->key);
	header->client_id.at = NULL;
	header->client_id.len = -1;
	if (r->bad)
		return -EPROTO;
	if (!header->api)
		return -EOPNOTSUPP;
	if (header->version < header->api->serve_min || header->version > header->api->max)
		return -EPROTONOSUPPORT;

	header->client_id = kbr_get_nullable_string(r);
	r->flexible = header->version >= header->api->flexible;
	kbr_get_tags(r);
	return r->bad ? -EPROTO : 0;
}

/**
 * struct kbr_tally - the element counts of a request's arrays, for enforcing their limits
 * @field: the arrays, in the order in which they were met
 * @count: total elements of each array so far
 * @over: the array that exceeds its limit, or NULL
 */
struct kbr_tally {
	const struct kbr_field *field[KBR_REQUEST_ARRAYS];
	u32 count[KBR_REQUEST_ARRAYS];
	const struct kbr_field *over;
};

static bool kbr_tally_add(struct kbr_tally *tally, const struct kbr_field *field, u32 count)
{
	unsigned int i = 0;

	while (i < KBR_REQUEST_ARRAYS && tally->field[i] && tally->field[i] != field)
		i++;
	if (i == KBR_REQUEST_ARRAYS || count > field->most - tally->count[i]) {
		tally->over = field;
		return false;
	}
	tally->field[i] = field;
	tally->count[i] += count;
	return true;
}

/* @tally is NULL where arrays have no limits. */
static void kbr_struct_check(struct kbr_wire_reader *r, const struct kbr_field *fields,
			     s16 version, struct kbr_tally *tally);

/* One value of a primitive type */
static void kbr_value_check(struct kbr_wire_reader *r, enum kbr_field_type type, bool nullable)
{
	u8 id[16];

	switch (type) {
	case KBR_FIELD_BOOL:
	case KBR_FIELD_S8:
		kbr_get_s8(r);
		break;
	case KBR_FIELD_S16:
		kbr_get_s16(r);
		break;
	case KBR_FIELD_S32:
		kbr_get_s32(r);
		break;
	case KBR_FIELD_S64:
	case KBR_FIELD_F64:
		kbr_get_s64(r);
		break;
	case KBR_FIELD_UUID:
		kbr_get_uuid(r, id);
		break;
	case KBR_FIELD_STRING:
		if (nullable)
			kbr_get_nullable_string(r);
		else
			kbr_get_string(r);
		break;
	case KBR_FIELD_BYTES:
		if (nullable)
			kbr_get_nullable_bytes(r);
		else
			kbr_get_bytes(r);
		break;
	case KBR_FIELD_ARRAY:
	case KBR_FIELD_STRUCT:
	case KBR_FIELD_END:
		r->bad = true;
		break;
	}
}

static void kbr_array_check(struct kbr_wire_reader *r, const struct kbr_field *field, bool nullable,
			    s16 version, struct kbr_tally *tally)
{
	s32 count = nullable ? kbr_get_nullable_count(r) : kbr_get_count(r);

	if (tally && count > 0 && !kbr_tally_add(tally, field, count))
		r->bad = true;
	for (; count > 0 && !r->bad; count--) {
		if (field->type_of == KBR_FIELD_END)
			kbr_struct_check(r, field->fields, version, tally);
		else
			kbr_value_check(r, field->type_of, false);
	}
}

static void kbr_field_check(struct kbr_wire_reader *r, const struct kbr_field *field, s16 version,
			    struct kbr_tally *tally)
{
	bool nullable = field->nullable && version >= field->null_min;

	if (version < field->min || version > field->max)
		return;
	if (field->type == KBR_FIELD_ARRAY) {
		kbr_array_check(r, field, nullable, version, tally);
	} else if (field->type == KBR_FIELD_STRUCT) {
		if (!nullable || kbr_get_struct(r))
			kbr_struct_check(r, field->fields, version, tally);
	} else {
		kbr_value_check(r, field->type, nullable);
	}
}

void kbr_field_skip(struct kbr_wire_reader *r, const struct kbr_field *field, s16 version)
{
	kbr_field_check(r, field, version, NULL);
}

/* The schema bounds the recursion: no message nests more than four levels deep. */
static void kbr_struct_check(struct kbr_wire_reader *r, const struct kbr_field *fields, s16 version,
			     struct kbr_tally *tally)
{
	const struct kbr_field *field;

	for (field = fields; field->type != KBR_FIELD_END && !r->bad; field++)
		kbr_field_check(r, field, version, tally);
	kbr_get_tags(r);
}

int kbr_message_check(const struct kbr_wire_reader *r, const struct kbr_field *fields, s16 version)
{
	struct kbr_wire_reader copy = *r;

	kbr_struct_check(&copy, fields, version, NULL);
	return copy.bad ? -EPROTO : 0;
}

int kbr_request_check(const struct kbr_wire_reader *r, const struct kbr_request_header *header,
		      const struct kbr_field **over)
{
	struct kbr_wire_reader copy = *r;
	struct kbr_tally tally = {};

	kbr_struct_check(&copy, header->api->request, header->version, &tally);
	*over = tally.over;
	if (tally.over)
		return -E2BIG;
	return copy.bad ? -EPROTO : 0;
}

void kbr_put_identity(struct kbr_wire_writer *w, const u8 id[16], s32 partition_epoch)
{
	kbr_put_tag(w, KBR_TAG_IDENTITY, 16 + sizeof(s32));
	kbr_put_uuid(w, id);
	kbr_put_s32(w, partition_epoch);
}

bool kbr_get_identity(struct kbr_wire_reader *r, u8 id[16])
{
	struct kbr_wire_reader field;
	bool found = false;
	u32 count;

	for (count = kbr_get_tag_count(r); count > 0 && !r->bad; count--) {
		if (kbr_get_tag(r, &field) != KBR_TAG_IDENTITY)
			continue;
		kbr_get_uuid(&field, id);
		found = !field.bad;
	}
	return found;
}

void kbr_response_begin(struct kbr_wire_writer *w, const struct kbr_request_header *header)
{
	bool flexible = header->version >= header->api->flexible &&
			header->version <= header->api->max;

	kbr_put_s32(w, 0);
	kbr_put_s32(w, header->correlation_id);
	/* An ApiVersions response never has a flexible header, since the client does not know our versions yet. */
	w->flexible = flexible && header->key != KBR_API_API_VERSIONS;
	kbr_put_tags(w);
	w->flexible = flexible;
}

void kbr_response_set_throttle(struct kbr_wire_writer *w, const struct kbr_request_header *header, u32 ms)
{
	unsigned int tags = header->version >= header->api->flexible;
	size_t at = 2 * sizeof(__be32) + tags;
	struct kbr_wire_reader r;

	if (w->err || w->len < at)
		return;
	if (header->version < header->api->throttle || header->version > header->api->max)
		return;
	/* throttle_time_ms is the second field in these two responses, and the first in others. */
	if (header->key == KBR_API_PRODUCE || header->key == KBR_API_OFFSET_DELETE) {
		kbr_wire_reader_init(&r, w->buf + at, w->len - at, tags);
		kbr_field_skip(&r, &header->api->response[0], header->version);
		at = r.at - w->buf;
	}
	kbr_wire_writer_patch_s32(w, at, ms);
}

void kbr_response_end(struct kbr_wire_writer *w, size_t elsewhere)
{
	if (w->len >= sizeof(__be32))
		kbr_wire_writer_patch_s32(w, 0, (s32)(w->len - sizeof(__be32) + elsewhere));
}
