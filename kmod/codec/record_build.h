/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Adds a record to a batch, for kbr_batch_builder_add() and the producer of libkbroker.
 * Other files use record.h.
 *
 * kbr_batch_builder_add_alike() is inlined, and takes nearly all records. The others are
 * for kbr_batch_builder_add_other().
 */
#ifndef _KBR_CODEC_RECORD_BUILD_H
#define _KBR_CODEC_RECORD_BUILD_H

#include <linux/compiler.h>
#include <linux/overflow.h>
#include <linux/string.h>
#include <linux/types.h>

#include "codec/record.h"
#include "codec/varint.h"

/* Beside its head, what a record has around key and value: its length, theirs, number of headers */
#define KBR_RECORD_EXTRA_MAX	(2 + 2 + 2 + 1)
/* Key, value and headers of a record whose own length takes at most two bytes */
#define KBR_RECORD_BYTES_MAX	(8191 - 8 - KBR_RECORD_EXTRA_MAX)
/* Headers whose number takes a byte */
#define KBR_RECORD_HEADERS_FEW	63

/** kbr_batch_builder_add_other() - kbr_batch_builder_add() for any record: every size is computed before */
int kbr_batch_builder_add_other(struct kbr_batch_builder *bld, const struct kbr_record *rec);

/** kbr_batch_builder_move() - the next record, which fits, has another timestamp; false: not this way */
bool kbr_batch_builder_move(struct kbr_batch_builder *bld, s64 timestamp);

/* Write a length below 8192, which takes one byte or two; the byte after it */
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
 * kbr_batch_builder_add_alike() - kbr_batch_builder_add() for a record that has a value, and is
 *	not huge
 *
 * Quickest if it has the timestamp of the one before.
 * The bytes are copied last, so that little has to be kept over these calls.
 *
 * Return: bytes that it takes; 0: nothing was added, ask kbr_batch_builder_add_other().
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
	/* a word, whose last bytes are written again */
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
