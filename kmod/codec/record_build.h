/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Adds a record to a batch, for kbr_batch_builder_add() and the producer of libkbroker.
 * Other files use record.h.
 *
 * The inline kbr_batch_builder_add_alike() handles nearly all records, and kbr_batch_builder_add_other() the rest.
 */
#ifndef _KBR_CODEC_RECORD_BUILD_H
#define _KBR_CODEC_RECORD_BUILD_H

#include <linux/compiler.h>
#include <linux/overflow.h>
#include <linux/string.h>
#include <linux/types.h>

#include "codec/record.h"
#include "codec/varint.h"

/* The most bytes of a small record's varints for record length, key length, value length and header count */
#define KBR_RECORD_EXTRA_MAX	(2 + 2 + 2 + 1)
/* The most bytes of key, value and headers for which the record length fits in two bytes */
#define KBR_RECORD_BYTES_MAX	(8191 - 8 - KBR_RECORD_EXTRA_MAX)
/* The largest header count that fits in one byte */
#define KBR_RECORD_HEADERS_FEW	63

/** kbr_batch_builder_add_other() - the slow path of kbr_batch_builder_add(), which handles any record */
int kbr_batch_builder_add_other(struct kbr_batch_builder *bld, const struct kbr_record *rec);

/** kbr_batch_builder_move() - set @timestamp in the next record's precomputed header; false: take the slow path */
bool kbr_batch_builder_move(struct kbr_batch_builder *bld, s64 timestamp);

/* Write a length below 8192, which takes one or two bytes. Returns the position after it. */
static __always_inline u8 *kbr_record_put_short(u8 *p, size_t len)
{
	if (len < 64) {
		*p = (u8)(len << 1);
		return p + 1;
	}
	kbr_varint_store(p, (u32)len << 1);
	return p + 2;
}

/**
 * kbr_batch_builder_add_alike() - the fast path of kbr_batch_builder_add(), for a small record with a value
 *
 * It is fastest if the timestamp equals that of the previous record. The data is copied last, so that few
 * registers have to be saved across memcpy().
 *
 * Return: the record's size; 0 if nothing was added and the caller must use kbr_batch_builder_add_other().
 */
static __always_inline size_t kbr_batch_builder_add_alike(struct kbr_batch_builder *bld,
							  s64 timestamp, const u8 *key,
							  size_t key_len, const u8 *value,
							  size_t value_len, const u8 *headers,
							  size_t headers_len, u32 headers_count)
{
	u8 *start, *key_at, *value_at, *p;
	size_t bytes, body, size;

	if (unlikely(!bld->head.left || !value || (!key && key_len) ||
		     headers_count > KBR_RECORD_HEADERS_FEW ||
		     check_add_overflow(key_len, value_len, &bytes) ||
		     check_add_overflow(bytes, headers_len, &bytes) ||
		     bytes > KBR_RECORD_BYTES_MAX ||
		     bytes + sizeof(bld->head.bytes) + KBR_RECORD_EXTRA_MAX > bld->size - bld->len))
		return 0;
	if (unlikely(timestamp != bld->timestamp) && !kbr_batch_builder_move(bld, timestamp))
		return 0;
	body = bld->head.len + bytes + 3 + (key_len >= 64) + (value_len >= 64);
	start = bld->buf + bld->len;
	p = kbr_record_put_short(start, body);
	size = p - start + body;
	/* Store a whole word; the following fields overwrite the excess bytes. */
	kbr_varint_store64(p, bld->head.bytes);
	p += bld->head.len;
	if (key) {
		key_at = kbr_record_put_short(p, key_len);
	} else {
		*p = 1;	/* -1 */
		key_at = p + 1;
	}
	value_at = kbr_record_put_short(key_at + key_len, value_len);
	value_at[value_len] = (u8)(headers_count << 1);
	kbr_record_head_step(&bld->head);
	bld->head.left--;
	bld->count++;
	bld->len += size;
	if (key)
		memcpy(key_at, key, key_len);
	memcpy(value_at, value, value_len);
	if (unlikely(headers_len))
		memcpy(value_at + value_len + 1, headers, headers_len);
	return size;
}

#endif /* _KBR_CODEC_RECORD_BUILD_H */
