// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Keys and values of __consumer_offsets; see group_record.h. */
#include <linux/errno.h>

#include "codec/proto/group_record.h"

/* Versions of keys */
#define KBR_KEY_OFFSET		1	/* version 0 has the same layout */
#define KBR_KEY_REGEX		16
/* The keys of share groups are in the order of enum kbr_group_record_kind. */
#define KBR_KEY_SHARE		10000
#define KBR_KEY_SHARE_PAGE	10002

/* The record type for each key version */
static const u8 kbr_key_kinds[KBR_KEY_REGEX + 1] = {
	[0] = KBR_GROUP_RECORD_OFFSET,
	[KBR_KEY_OFFSET] = KBR_GROUP_RECORD_OFFSET,
	[2] = KBR_GROUP_RECORD_GROUP,
	[3] = KBR_GROUP_RECORD_EPOCH,
	[4] = KBR_GROUP_RECORD_TOPICS,
	[5] = KBR_GROUP_RECORD_CLIENT,
	[6] = KBR_GROUP_RECORD_TARGET_EPOCH,
	[7] = KBR_GROUP_RECORD_TARGET,
	[8] = KBR_GROUP_RECORD_CURRENT,
	[KBR_KEY_REGEX] = KBR_GROUP_RECORD_REGEX,
};

/* Does a key of this kind include a member id or a regular expression? */
static bool kbr_key_has_name(enum kbr_group_record_kind kind)
{
	return kind == KBR_GROUP_RECORD_CLIENT || kind == KBR_GROUP_RECORD_TARGET ||
	       kind == KBR_GROUP_RECORD_CURRENT || kind == KBR_GROUP_RECORD_REGEX;
}

/* The newest supported value versions; Kafka's later versions use the flexible encoding. */
#define KBR_OFFSET_VALUE	3
#define KBR_OFFSET_VALUE_EXPIRY	1
#define KBR_GROUP_VALUE		3
#define KBR_SHARE_VALUE		1

int kbr_group_key_decode(struct kbr_group_key *key, const void *buf, size_t len)
{
	struct kbr_wire_reader r;
	s16 version;

	kbr_wire_reader_init(&r, buf, len, false);
	*key = (struct kbr_group_key) { .topic.len = -1, .partition = -1, .page = -1, .name.len = -1 };
	version = kbr_get_s16(&r);
	if (r.bad || version < 0)
		return -EBADMSG;
	if (version <= KBR_KEY_REGEX)
		key->kind = kbr_key_kinds[version];
	else if (version >= KBR_KEY_SHARE && version <= KBR_KEY_SHARE_PAGE)
		key->kind = KBR_GROUP_RECORD_SHARE + version - KBR_KEY_SHARE;
	if (key->kind == KBR_GROUP_RECORD_UNKNOWN)
		return 0;
	key->group = kbr_get_string(&r);
	if (key->kind == KBR_GROUP_RECORD_OFFSET) {
		key->topic = kbr_get_string(&r);
		key->partition = kbr_get_s32(&r);
	} else if (key->kind == KBR_GROUP_RECORD_SHARE_STATE) {
		kbr_get_uuid(&r, key->topic_id);
		key->partition = kbr_get_s32(&r);
	} else if (key->kind == KBR_GROUP_RECORD_SHARE_PAGE) {
		kbr_get_uuid(&r, key->topic_id);
		key->partition = kbr_get_s32(&r);
		key->page = kbr_get_s64(&r);
		r.bad |= key->partition < 0 || key->page < 0;
	} else if (kbr_key_has_name(key->kind)) {
		key->name = kbr_get_string(&r);
	}
	if (r.bad || kbr_wire_reader_left(&r) ||
	    ((key->kind == KBR_GROUP_RECORD_OFFSET || key->kind == KBR_GROUP_RECORD_SHARE_STATE) && key->partition < 0))
		return -EBADMSG;
	return 0;
}

void kbr_group_key_encode(struct kbr_wire_writer *w, const struct kbr_group_key *key)
{
	s16 version = KBR_KEY_REGEX;

	while (version > 0 && kbr_key_kinds[version] != key->kind)
		version--;
	if (key->kind >= KBR_GROUP_RECORD_SHARE)
		version = KBR_KEY_SHARE + key->kind - KBR_GROUP_RECORD_SHARE;
	kbr_put_s16(w, version);
	kbr_put_str(w, &key->group);
	if (key->kind == KBR_GROUP_RECORD_OFFSET) {
		kbr_put_str(w, &key->topic);
		kbr_put_s32(w, key->partition);
	} else if (key->kind == KBR_GROUP_RECORD_SHARE_STATE || key->kind == KBR_GROUP_RECORD_SHARE_PAGE) {
		kbr_put_uuid(w, key->topic_id);
		kbr_put_s32(w, key->partition);
		if (key->kind == KBR_GROUP_RECORD_SHARE_PAGE)
			kbr_put_s64(w, key->page);
	} else if (kbr_key_has_name(key->kind)) {
		kbr_put_str(w, &key->name);
	}
}

void kbr_share_joined_get(struct kbr_wire_reader *r, struct kbr_share_joined *joined)
{
	joined->ms = kbr_get_s64(r);
	joined->offset = kbr_get_s64(r);
	joined->epoch = kbr_get_s32(r);
}

void kbr_share_joined_put(struct kbr_wire_writer *w, const struct kbr_share_joined *joined)
{
	kbr_put_s64(w, joined->ms);
	kbr_put_s64(w, joined->offset);
	kbr_put_s32(w, joined->epoch);
}

/* A value is stored in version 0 unless it has a field that only version 1 holds. */
static s16 kbr_share_value_version(enum kbr_group_record_kind kind, const struct kbr_share_value *value)
{
	return kind == KBR_GROUP_RECORD_SHARE ? !!value->payer :
	       kind == KBR_GROUP_RECORD_SHARE_STATE && value->joined.ms > 0;
}

int kbr_share_value_decode(struct kbr_share_value *value, enum kbr_group_record_kind kind, const void *buf, size_t len)
{
	struct kbr_wire_reader r;
	s16 version;

	kbr_wire_reader_init(&r, buf, len, false);
	version = kbr_get_s16(&r);
	if (version > KBR_SHARE_VALUE)
		return -EOPNOTSUPP;
	*value = (struct kbr_share_value) { .flags = kbr_get_s8(&r) };
	if (kind == KBR_GROUP_RECORD_SHARE_STATE) {
		value->leader_epoch = kbr_get_s32(&r);
		value->token = kbr_get_s64(&r);
		value->seq = kbr_get_s64(&r);
		value->deleted_ms = kbr_get_s64(&r);
	}
	if (kind != KBR_GROUP_RECORD_SHARE)
		value->state = kbr_get_bytes(&r);
	if (version && kind == KBR_GROUP_RECORD_SHARE)
		value->payer = kbr_get_s64(&r);
	else if (version)
		kbr_share_joined_get(&r, &value->joined);
	return r.bad || version != kbr_share_value_version(kind, value) || kbr_wire_reader_left(&r) ? -EBADMSG : 0;
}

void kbr_share_value_encode(struct kbr_wire_writer *w, enum kbr_group_record_kind kind,
			    const struct kbr_share_value *value)
{
	s16 version = kbr_share_value_version(kind, value);

	kbr_put_s16(w, version);
	kbr_put_s8(w, value->flags);
	if (kind == KBR_GROUP_RECORD_SHARE_STATE) {
		kbr_put_s32(w, value->leader_epoch);
		kbr_put_s64(w, value->token);
		kbr_put_s64(w, value->seq);
		kbr_put_s64(w, value->deleted_ms);
	}
	if (kind != KBR_GROUP_RECORD_SHARE)
		kbr_put_bytes(w, value->state.len ? value->state.at : "", value->state.len);
	if (version && kind == KBR_GROUP_RECORD_SHARE)
		kbr_put_s64(w, value->payer);
	else if (version)
		kbr_share_joined_put(w, &value->joined);
}

int kbr_offset_value_decode(struct kbr_offset_value *value, const void *buf, size_t len)
{
	struct kbr_wire_reader r;
	s16 version;

	kbr_wire_reader_init(&r, buf, len, false);
	version = kbr_get_s16(&r);
	if (r.bad || version < 0)
		return -EBADMSG;
	if (version > KBR_OFFSET_VALUE)
		return -EOPNOTSUPP;
	value->offset = kbr_get_s64(&r);
	value->leader_epoch = version >= 3 ? kbr_get_s32(&r) : -1;
	value->metadata = kbr_get_string(&r);
	value->commit_ms = kbr_get_s64(&r);
	value->expire_ms = version == KBR_OFFSET_VALUE_EXPIRY ? kbr_get_s64(&r) : -1;
	return r.bad || kbr_wire_reader_left(&r) || value->offset < 0 ? -EBADMSG : 0;
}

void kbr_offset_value_encode(struct kbr_wire_writer *w, const struct kbr_offset_value *value)
{
	bool expires = value->expire_ms >= 0;

	/* Only version 1 has an expiry time, and it lacks the leader epoch. Kafka chooses the same way. */
	kbr_put_s16(w, expires ? KBR_OFFSET_VALUE_EXPIRY : KBR_OFFSET_VALUE);
	kbr_put_s64(w, value->offset);
	if (!expires)
		kbr_put_s32(w, value->leader_epoch);
	kbr_put_str(w, &value->metadata);
	kbr_put_s64(w, value->commit_ms);
	if (expires)
		kbr_put_s64(w, value->expire_ms);
}

int kbr_group_value_decode(struct kbr_group_value *value, struct kbr_wire_reader *r,
			   const void *buf, size_t len)
{
	kbr_wire_reader_init(r, buf, len, false);
	value->version = kbr_get_s16(r);
	if (r->bad || value->version < 0)
		return -EBADMSG;
	if (value->version > KBR_GROUP_VALUE)
		return -EOPNOTSUPP;
	value->protocol_type = kbr_get_string(r);
	value->generation = kbr_get_s32(r);
	value->protocol = kbr_get_nullable_string(r);
	value->leader = kbr_get_nullable_string(r);
	value->state_ms = value->version >= 2 ? kbr_get_s64(r) : -1;
	value->members = kbr_get_count(r);
	return r->bad ? -EBADMSG : 0;
}

int kbr_group_value_member_decode(struct kbr_group_value_member *member,
				  const struct kbr_group_value *value, struct kbr_wire_reader *r)
{
	member->id = kbr_get_string(r);
	if (value->version >= 3)
		member->instance_id = kbr_get_nullable_string(r);
	else
		member->instance_id = (struct kbr_str) { .len = -1 };
	member->client_id = kbr_get_string(r);
	member->client_host = kbr_get_string(r);
	member->rebalance_timeout_ms = value->version >= 1 ? kbr_get_s32(r) : -1;
	member->session_timeout_ms = kbr_get_s32(r);
	if (value->version < 1)
		member->rebalance_timeout_ms = member->session_timeout_ms;
	member->subscription = kbr_get_bytes(r);
	member->assignment = kbr_get_bytes(r);
	return r->bad ? -EBADMSG : 0;
}

void kbr_group_value_encode(struct kbr_wire_writer *w, const struct kbr_group_value *value)
{
	kbr_put_s16(w, KBR_GROUP_VALUE);
	kbr_put_str(w, &value->protocol_type);
	kbr_put_s32(w, value->generation);
	kbr_put_str(w, &value->protocol);
	kbr_put_str(w, &value->leader);
	kbr_put_s64(w, value->state_ms);
	kbr_put_count(w, value->members);
}

static void kbr_group_put_blob(struct kbr_wire_writer *w, const struct kbr_str *bytes)
{
	kbr_put_bytes(w, bytes->len > 0 ? bytes->at : "", bytes->len > 0 ? bytes->len : 0);
}

void kbr_group_value_member_encode(struct kbr_wire_writer *w,
				   const struct kbr_group_value_member *member)
{
	kbr_put_str(w, &member->id);
	kbr_put_str(w, &member->instance_id);
	kbr_put_str(w, &member->client_id);
	kbr_put_str(w, &member->client_host);
	kbr_put_s32(w, member->rebalance_timeout_ms);
	kbr_put_s32(w, member->session_timeout_ms);
	kbr_group_put_blob(w, &member->subscription);
	kbr_group_put_blob(w, &member->assignment);
}

/* Decode the UTF-8 character at *@at and advance. An invalid byte becomes U+FFFD. */
static u32 kbr_utf8_next(const struct kbr_str *name, s32 *at)
{
	const u8 *s = (const u8 *)name->at + *at;
	s32 left = name->len - *at, len, i;
	u32 c = s[0];

	if (c < 0x80) {
		*at += 1;
		return c;
	}
	len = c >= 0xf0 && c < 0xf5 ? 4 : c >= 0xe0 && c < 0xf0 ? 3 : c >= 0xc2 && c < 0xe0 ? 2 : 0;
	if (!len || len > left)
		goto bad;
	c &= 0x7f >> len;
	for (i = 1; i < len; i++) {
		if ((s[i] & 0xc0) != 0x80)
			goto bad;
		c = c << 6 | (s[i] & 0x3f);
	}
	*at += len;
	return c;
bad:
	*at += 1;
	return 0xfffd;
}

u32 kbr_group_partition(const struct kbr_str *name, u32 count)
{
	u32 hash = 0, c;
	s32 at = 0;

	/* h = 31 * h + each UTF-16 unit, in 32 bits */
	while (at < name->len) {
		c = kbr_utf8_next(name, &at);
		if (c >= 0x10000) {
			hash = 31 * hash + (0xd800 + ((c - 0x10000) >> 10));
			c = 0xdc00 + ((c - 0x10000) & 0x3ff);
		}
		hash = 31 * hash + c;
	}
	/* As in Kafka's Utils.abs(), the absolute value of INT_MIN is 0. */
	if (hash & 0x80000000u)
		hash = hash == 0x80000000u ? 0 : -hash;
	return hash % count;
}
