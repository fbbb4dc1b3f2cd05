// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Builds an uncompressed batch, record by record, in a buffer of the caller.
 */
#include <linux/errno.h>
#include <linux/limits.h>
#include <linux/overflow.h>
#include <linux/string.h>
#include <linux/types.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/record.h"
#include "codec/record_build.h"
#include "codec/varint.h"

void kbr_batch_builder_init(struct kbr_batch_builder *bld, void *buf, size_t size)
{
	*bld = (struct kbr_batch_builder){
		.buf = buf,
		.size = size,
		.len = KBR_BATCH_HEADER_LEN,
		.base_timestamp = -1,
		.max_timestamp = -1,
	};
}

static s32 kbr_record_len_field(const void *bytes, u32 len)
{
	return bytes ? (s32)len : -1;
}

/* The size of a record without its length field */
static size_t kbr_record_body_size(const struct kbr_record *rec, s32 delta, s64 ts_delta)
{
	return 1 + kbr_varlong_size(ts_delta) + kbr_varint_size(delta) +
	       kbr_varint_size(kbr_record_len_field(rec->key, rec->key_len)) + rec->key_len +
	       kbr_varint_size(kbr_record_len_field(rec->value, rec->value_len)) +
	       rec->value_len + kbr_varint_size(rec->headers_count) + rec->headers_len;
}

size_t kbr_record_size(const struct kbr_record *rec, s32 delta, s64 ts_delta)
{
	size_t body = kbr_record_body_size(rec, delta, ts_delta);

	return kbr_varint_size((s32)body) + body;
}

static __always_inline u8 *kbr_record_put_bytes(u8 *p, const u8 *bytes, u32 len)
{
	if (!bytes) {
		*p = 1;	/* -1 */
		return p + 1;
	}
	p = kbr_varint_write(p, (u64)len << 1);
	memcpy(p, bytes, len);
	return p + len;
}

/* Write a record without its length field. */
static __always_inline u8 *kbr_record_put_body(u8 *p, const struct kbr_record *rec, s32 delta,
					       s64 ts_delta)
{
	*p++ = 0;
	p = kbr_varlong_encode(p, ts_delta);
	p = kbr_varint_write(p, (u64)delta << 1);
	p = kbr_record_put_bytes(p, rec->key, rec->key_len);
	p = kbr_record_put_bytes(p, rec->value, rec->value_len);
	p = kbr_varint_write(p, (u64)rec->headers_count << 1);
	if (unlikely(rec->headers_len)) {
		memcpy(p, rec->headers, rec->headers_len);
		p += rec->headers_len;
	}
	return p;
}

static int kbr_record_check(const struct kbr_record *rec)
{
	if (rec->key_len > KBR_BATCH_BYTES_MAX || rec->value_len > KBR_BATCH_BYTES_MAX ||
	    rec->headers_len > KBR_BATCH_BYTES_MAX ||
	    rec->headers_count > KBR_RECORD_HEADERS_MAX ||
	    (!rec->key && rec->key_len) || (!rec->value && rec->value_len))
		return -EINVAL;
	return 0;
}

bool kbr_batch_builder_move(struct kbr_batch_builder *bld, s64 timestamp)
{
	s64 ts_delta;
	u64 ts;

	if (check_sub_overflow(timestamp, bld->base_timestamp, &ts_delta))
		return false;
	ts = kbr_varlong_zigzag(ts_delta);
	if (!kbr_record_head_set_ts(&bld->head, ts)) {
		kbr_record_head_learn(&bld->head, ts, bld->count - 1, S32_MAX - bld->count);
		if (!bld->head.left)
			return false;
	}
	bld->timestamp = timestamp;
	if (timestamp > bld->max_timestamp)
		bld->max_timestamp = timestamp;
	return true;
}

int kbr_batch_builder_add_other(struct kbr_batch_builder *bld, const struct kbr_record *rec)
{
	int err = kbr_record_check(rec);
	s64 ts_delta = 0;
	size_t body;
	u8 *p;

	if (err || (bld->count && check_sub_overflow(rec->timestamp, bld->base_timestamp, &ts_delta)))
		return -EINVAL;
	body = kbr_record_body_size(rec, bld->count, ts_delta);
	if (body > KBR_BATCH_BYTES_MAX)
		return -EINVAL;
	if (kbr_varint_size((s32)body) + body > bld->size - bld->len || bld->count == S32_MAX)
		return -ENOSPC;
	p = kbr_varint_encode(bld->buf + bld->len, (s32)body);
	p = kbr_record_put_body(p, rec, bld->count, ts_delta);
	if (!bld->count)
		bld->base_timestamp = rec->timestamp;
	if (!bld->count || rec->timestamp > bld->max_timestamp)
		bld->max_timestamp = rec->timestamp;
	if (bld->head.left && rec->timestamp == bld->timestamp) {
		kbr_record_head_step(&bld->head);
		bld->head.left--;
	} else {
		kbr_record_head_learn(&bld->head, kbr_varlong_zigzag(ts_delta), bld->count,
				      S32_MAX - bld->count);
	}
	bld->timestamp = rec->timestamp;
	bld->count++;
	bld->len = p - bld->buf;
	return 0;
}

int kbr_batch_builder_add(struct kbr_batch_builder *bld, const struct kbr_record *rec)
{
	if (likely(kbr_batch_builder_add_alike(bld, rec->timestamp, rec->key, rec->key_len,
					       rec->value, rec->value_len, rec->headers,
					       rec->headers_len, rec->headers_count)))
		return 0;
	return kbr_batch_builder_add_other(bld, rec);
}

size_t kbr_batch_builder_close(struct kbr_batch_builder *bld, struct kbr_batch *batch)
{
	*batch = (struct kbr_batch) {
		.size = bld->len,
		.leader_epoch = -1,
		.last_offset_delta = bld->count - 1,
		.base_timestamp = bld->base_timestamp,
		.max_timestamp = bld->max_timestamp,
		.producer_id = -1,
		.producer_epoch = -1,
		.base_sequence = -1,
		.records_count = bld->count,
	};

	kbr_batch_encode_header(batch, bld->buf);
	kbr_batch_seal(bld->buf, bld->len);
	return bld->len;
}

size_t kbr_batch_builder_finish(struct kbr_batch_builder *bld)
{
	struct kbr_batch batch;

	return kbr_batch_builder_close(bld, &batch);
}
