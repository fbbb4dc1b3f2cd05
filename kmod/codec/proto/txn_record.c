// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Keys and values of __transaction_state; see txn_record.h. */
#include <linux/errno.h>

#include "codec/proto/txn_record.h"

/* Version of keys, and of values without tagged fields */
#define KBR_TXN_KEY		0
#define KBR_TXN_VALUE		0
/* Newest version of values, the first flexible one */
#define KBR_TXN_VALUE_FLEXIBLE	1

/* The tagged fields of a flexible value */
enum {
	KBR_TXN_TAG_PREVIOUS_ID,
	KBR_TXN_TAG_NEXT_ID,
	KBR_TXN_TAG_VERSION,
};

int kbr_txn_key_decode(struct kbr_str *id, const void *buf, size_t len)
{
	struct kbr_wire_reader r;
	s16 version;

	kbr_wire_reader_init(&r, buf, len, false);
	version = kbr_get_s16(&r);
	if (r.bad || version < 0)
		return -EBADMSG;
	if (version > KBR_TXN_KEY)
		return -EOPNOTSUPP;
	*id = kbr_get_string(&r);
	return r.bad || kbr_wire_reader_left(&r) || !id->len ? -EBADMSG : 0;
}

void kbr_txn_key_encode(struct kbr_wire_writer *w, const struct kbr_str *id)
{
	kbr_put_s16(w, KBR_TXN_KEY);
	kbr_put_str(w, id);
}

s32 kbr_txn_value_get_topic(struct kbr_wire_reader *r, struct kbr_str *topic,
			    struct kbr_wire_reader *partitions)
{
	s32 count, i;

	*topic = kbr_get_string(r);
	count = kbr_get_count(r);
	*partitions = *r;
	for (i = 0; i < count && !r->bad; i++)
		if (kbr_get_s32(r) < 0)
			r->bad = true;
	kbr_get_tags(r);
	return count;
}

static void kbr_txn_value_get_tags(struct kbr_txn_value *value, struct kbr_wire_reader *r)
{
	struct kbr_wire_reader field;
	u32 count;

	value->previous_id = -1;
	value->next_id = -1;
	value->version = 0;
	for (count = kbr_get_tag_count(r); count > 0 && !r->bad; count--) {
		switch (kbr_get_tag(r, &field)) {
		case KBR_TXN_TAG_PREVIOUS_ID:
			value->previous_id = kbr_get_s64(&field);
			break;
		case KBR_TXN_TAG_NEXT_ID:
			value->next_id = kbr_get_s64(&field);
			break;
		case KBR_TXN_TAG_VERSION:
			value->version = kbr_get_s16(&field);
			break;
		}
		r->bad |= field.bad;
	}
}

int kbr_txn_value_decode(struct kbr_txn_value *value, struct kbr_wire_reader *r, const void *buf,
			 size_t len)
{
	struct kbr_wire_reader all, partitions;
	struct kbr_str topic;
	s16 version;
	s32 i;
	s8 state;

	kbr_wire_reader_init(&all, buf, len, false);
	version = kbr_get_s16(&all);
	if (all.bad || version < 0)
		return -EBADMSG;
	if (version > KBR_TXN_VALUE_FLEXIBLE)
		return -EOPNOTSUPP;
	all.flexible = version >= KBR_TXN_VALUE_FLEXIBLE;
	value->producer_id = kbr_get_s64(&all);
	value->producer_epoch = kbr_get_s16(&all);
	value->timeout_ms = kbr_get_s32(&all);
	state = kbr_get_s8(&all);
	value->tagged = false;
	value->topics = kbr_get_nullable_count(&all);
	if (value->topics < 0)
		value->topics = 0;
	*r = all;
	for (i = 0; i < value->topics && !all.bad; i++) {
		kbr_txn_value_get_topic(&all, &topic, &partitions);
		if (!topic.len)
			all.bad = true;
	}
	value->update_ms = kbr_get_s64(&all);
	value->start_ms = kbr_get_s64(&all);
	kbr_txn_value_get_tags(value, &all);
	if (all.bad || kbr_wire_reader_left(&all) || state < 0 || state >= KBR_TXN_DEAD ||
	    value->producer_id < 0 || value->producer_epoch < 0 || value->timeout_ms < 0 ||
	    value->start_ms < -1 || value->version < 0 || value->previous_id < -1 ||
	    value->next_id < -1)
		return -EBADMSG;
	value->state = state;
	return 0;
}

void kbr_txn_value_encode_head(struct kbr_wire_writer *w, const struct kbr_txn_value *value)
{
	w->flexible = value->version || value->tagged;
	kbr_put_s16(w, w->flexible ? KBR_TXN_VALUE_FLEXIBLE : KBR_TXN_VALUE);
	kbr_put_s64(w, value->producer_id);
	kbr_put_s16(w, value->producer_epoch);
	kbr_put_s32(w, value->timeout_ms);
	kbr_put_s8(w, value->state);
	/* In the Empty state the topic list must be null; Kafka refuses to load even an empty list. */
	kbr_put_count(w, value->state == KBR_TXN_EMPTY ? -1 : value->topics);
}

void kbr_txn_value_encode_tail(struct kbr_wire_writer *w, const struct kbr_txn_value *value)
{
	kbr_put_s64(w, value->update_ms);
	kbr_put_s64(w, value->start_ms);
	if (!value->version) {
		kbr_put_tags(w);
		return;
	}
	/* Fields with their default value are left out. */
	kbr_put_uvarint(w, 1 + (value->previous_id >= 0) + (value->next_id >= 0));
	if (value->previous_id >= 0) {
		kbr_put_tag(w, KBR_TXN_TAG_PREVIOUS_ID, sizeof(s64));
		kbr_put_s64(w, value->previous_id);
	}
	if (value->next_id >= 0) {
		kbr_put_tag(w, KBR_TXN_TAG_NEXT_ID, sizeof(s64));
		kbr_put_s64(w, value->next_id);
	}
	kbr_put_tag(w, KBR_TXN_TAG_VERSION, sizeof(s16));
	kbr_put_s16(w, value->version);
}

bool kbr_txn_value_decides(const struct kbr_txn_value *value, bool once, s64 id, s16 epoch)
{
	if (value->state < KBR_TXN_PREPARE_COMMIT || value->state > KBR_TXN_COMPLETE_ABORT)
		return false;
	if (value->version < KBR_TXN_VERSION_2)
		return once && value->producer_id == id && value->producer_epoch == epoch;
	if (!value->producer_epoch)
		return value->previous_id == id && epoch == KBR_TXN_EPOCH_LAST;
	return value->producer_id == id && value->producer_epoch == epoch + 1;
}
