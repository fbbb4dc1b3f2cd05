/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Predicts the head of a batch's next record, to speed up reading and building batches. Other files use record.h.
 *
 * A record's head lies between its length and the key length: attributes, timestamp delta and offset delta.
 * Most records have the same timestamp as their predecessor, so only the offset delta changes, by one. The head
 * is therefore kept as a word, which is compared or written at once, without decoding or encoding a field. If
 * the timestamp delta changes but keeps its encoded length, only that field is decoded.
 */
#ifndef _KBR_CODEC_RECORD_HEAD_H
#define _KBR_CODEC_RECORD_HEAD_H

#include <linux/compiler.h>
#include <linux/types.h>

/* The fast path reads this many bytes without a bounds check: the record length, a word, and the key length. */
#define KBR_RECORD_PEEK		(3 + 8 + 3)

/**
 * struct kbr_record_head - the predicted head of the next record; zero it at the start of a batch
 * @bytes: attributes, timestamp delta and offset delta, in little-endian order
 * @mask: the bits of @bytes that belong to the head
 * @step: adding this to @bytes raises the offset delta by one
 * @more: the continuation bits of the offset delta, which a carry clears
 * @fixed: the bits that stay the same if the timestamp delta changes but keeps its length
 * @len: length of the head in bytes
 * @left: number of records for which the prediction is valid; 0: no prediction
 */
struct kbr_record_head {
	u64 bytes;
	u64 mask;
	u64 step;
	u64 more;
	u64 fixed;
	u32 len;
	s32 left;
};

/**
 * kbr_record_head_learn() - predict the next record's attributes and deltas from the current record
 * @head: out: the prediction
 * @ts: timestamp delta of the record, in zig-zag form
 * @delta: its offset delta
 * @left: most records that may follow
 */
void kbr_record_head_learn(struct kbr_record_head *head, u64 ts, s32 delta, s32 left);

/**
 * kbr_record_limit() - the bound for the fast path, which reads KBR_RECORD_PEEK bytes without a bounds check
 * @start: first byte of the records
 * @end: the byte after them
 */
static inline const u8 *kbr_record_limit(const u8 *start, const u8 *end)
{
	return end - start < KBR_RECORD_PEEK ? start : end - KBR_RECORD_PEEK;
}

/** kbr_record_head_step() - increment the predicted record header's offset delta; the caller lowers @head->left */
static __always_inline void kbr_record_head_step(struct kbr_record_head *head)
{
	head->bytes = (head->bytes + head->step) | head->more;
}

/** kbr_record_head_ts() - the timestamp delta in @head, in zig-zag form */
static __always_inline u64 kbr_record_head_ts(const struct kbr_record_head *head)
{
	/* The attributes and the offset delta need a byte each, so at most six of eight are left. */
	u64 ts = (head->bytes & ((head->step >> 1) - 1)) >> 8;

	return (ts & 0x7f) | (ts & 0x7f00) >> 1 | (ts & 0x7f0000) >> 2 | (ts & 0x7f000000) >> 3 |
	       (ts & 0x7f00000000ull) >> 4 | (ts & 0x7f0000000000ull) >> 5;
}

/** kbr_record_head_set_ts() - replace the timestamp delta in @head; false unless both deltas take two bytes */
static __always_inline bool kbr_record_head_set_ts(struct kbr_record_head *head, u64 ts)
{
	if (head->step != 2ull << 24 || ts < 0x80 || ts >= 0x4000)
		return false;
	head->bytes = (head->bytes & ~0x7f7f00ull) | (ts & 0x7f) << 8 | (ts & 0x3f80) << 9;
	return true;
}

#endif /* _KBR_CODEC_RECORD_HEAD_H */
