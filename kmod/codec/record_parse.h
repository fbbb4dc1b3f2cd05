/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Parses one record, for kbr_batch_validate(), kbr_record_next() and libkbroker.
 * Other files use record.h.
 *
 * kbr_record_parse() handles any record. Nearly all records resemble their predecessor, and take the inline
 * fast path below.
 */
#ifndef _KBR_CODEC_RECORD_PARSE_H
#define _KBR_CODEC_RECORD_PARSE_H

#include <linux/compiler.h>
#include <linux/overflow.h>
#include <linux/types.h>

#include "codec/record.h"
#include "codec/record_head.h"
#include "codec/varint.h"

/**
 * kbr_record_parse() - parse the record at @p
 * @p: first byte of the record
 * @end: first byte that may not be read
 * @rec: result; offset and timestamp are not set
 * @ts: its timestamp delta, in zig-zag form
 *
 * Return: the byte after the record; NULL if anything in it is wrong (@rec is
 * then undefined).
 */
const u8 *kbr_record_parse(const u8 *p, const u8 *end, struct kbr_record *rec, u64 *ts);

/**
 * kbr_record_parse_rest() - parse what comes after a record's offset delta
 * @p: first byte of the key's length
 * @end: the byte after the record
 * @rec: result; offset and timestamp are not set
 *
 * Return: false if anything in it is wrong.
 */
bool kbr_record_parse_rest(const u8 *p, const u8 *end, struct kbr_record *rec);

/*
 * The steps of the fast path, for a record whose attributes and deltas (its head) are predicted. They are inline, so
 * that the compiler removes the parts that a caller does not need. Each step advances *@pos past its field, or
 * returns false, in which case the caller falls back to kbr_record_parse().
 */

/*
 * Read the record length, set @next to the record's end, and compare the record's head with @head. For @limit
 * see kbr_record_limit(). The offset delta is not returned, because the caller counts records. A non-zero
 * @moved means that the timestamp delta has changed: XOR @moved into @head->bytes to update it.
 */
static __always_inline bool kbr_record_read_head(const u8 **pos, const u8 *limit,
						 const struct kbr_record_head *head,
						 u64 *moved, const u8 **next)
{
	const u8 *p = *pos;
	u32 len;

	if (unlikely(!kbr_varint_peek_len(&p, &len) || len > limit - p))
		return false;
	*next = p + len;
	*moved = (kbr_varint_load64(p) ^ head->bytes) & head->mask;
	*pos = p + head->len;
	return likely(!*moved) || !(*moved & head->fixed);
}

/* Read the key of a record that has no headers and ends at @next. */
static __always_inline bool kbr_record_read_key(const u8 **pos, const u8 *next, const u8 **key,
						u32 *key_len)
{
	const u8 *p = *pos;

	/* The last byte of a record without headers is the header count, 0. */
	if (unlikely(next[-1]))
		return false;
	if (likely(*p == 1)) {	/* -1 */
		*key = NULL;
		*key_len = 0;
		*pos = p + 1;
		return true;
	}
	if (unlikely(!kbr_varint_peek_len(&p, key_len) || *key_len > next - p))
		return false;
	*key = p;
	*pos = p + *key_len;
	return true;
}

/*
 * Read the value, which extends up to the header count in the record's last byte. The record length implies the
 * value length, so the one or two bytes that encode it are only compared.
 */
static __always_inline bool kbr_record_read_value(const u8 *p, const u8 *next, const u8 **value,
						  u32 *value_len)
{
	size_t left = next - p;

	if (likely(left - 3 - 64 < 8192 - 64)) {
		*value = p + 2;
		*value_len = left - 3;
		return kbr_varint_is(p, *value_len << 1);
	}
	*value = p + 1;
	*value_len = left - 2;
	return left - 2 < 64 && *p == *value_len << 1;
}

/**
 * kbr_record_iter_move() - update the iterator for a record with a different timestamp
 * @it: the walk
 * @moved: the changed bits of the encoded timestamp delta, from kbr_record_read_head(); not 0
 *
 * Return: false if the timestamp overflows; the iterator is then unchanged.
 */
static __always_inline bool kbr_record_iter_move(struct kbr_record_iter *it, u64 moved)
{
	it->head.bytes ^= moved;
	if (it->batch.attributes & KBR_BATCH_APPEND_TIME ||
	    !check_add_overflow(it->batch.base_timestamp,
				kbr_varlong_unzigzag(kbr_record_head_ts(&it->head)), &it->timestamp))
		return true;
	it->head.bytes ^= moved;
	return false;
}

/** kbr_record_iter_step() - advance the iterator past a record that the fast path has read and that ends at @next */
static __always_inline void kbr_record_iter_step(struct kbr_record_iter *it, const u8 *next)
{
	it->pos = next;
	it->next_offset++;
	kbr_record_head_step(&it->head);
}

#endif /* _KBR_CODEC_RECORD_PARSE_H */
