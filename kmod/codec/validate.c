// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Checks a client's batch before it is appended: its header, its checksum and
 * every record. This file changes nothing; batch.c sets the fields that the
 * broker owns.
 */
#include <linux/errno.h>
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/overflow.h>
#include <linux/types.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/batch_header.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "codec/record_parse.h"

/* A call of kbr_batch_walk_twins() pays off once it handles this many records. */
#define KBR_TWINS_COST	3

static const char * const kbr_batch_fault_texts[KBR_FAULT_COUNT_MAX] = {
	[KBR_FAULT_NONE] = "the batch is valid",
	[KBR_FAULT_CUT] = "the batch is shorter than its length field specifies",
	[KBR_FAULT_LENGTH] = "the batch's length field is not valid",
	[KBR_FAULT_MAGIC] = "the batch does not have record format 2",
	[KBR_FAULT_CRC] = "the batch's checksum is wrong",
	[KBR_FAULT_TOO_LARGE] = "the batch is larger than max.message.bytes",
	[KBR_FAULT_SEGMENT] = "the batch is larger than segment.bytes",
	[KBR_FAULT_ATTRIBUTES] = "the batch has attributes that a producer may not set",
	[KBR_FAULT_CODEC] = "the batch's compression codec is unknown",
	[KBR_FAULT_UNPACK] = "the compressed records are corrupt",
	[KBR_FAULT_BOMB] = "the compressed records are too large when decompressed",
	[KBR_FAULT_BASE_OFFSET] = "the base offset of a new batch must be 0",
	[KBR_FAULT_COUNT] = "the record count does not match the last offset delta",
	[KBR_FAULT_RECORD] = "a record is truncated or has an invalid length",
	[KBR_FAULT_OFFSET_DELTA] = "the offset deltas of the records are not 0, 1, 2, ...",
	[KBR_FAULT_TRAILING] = "the batch has extra bytes after its last record",
	[KBR_FAULT_NULL_KEY] = "a compacted topic needs a key in every record",
	[KBR_FAULT_TIMESTAMP] = "a record's timestamp is outside the range that the topic allows",
	[KBR_FAULT_PRODUCER] = "the batch's producer id, epoch and sequence do not match",
	[KBR_FAULT_TRANSACTION] = "a transactional batch needs a transactional id and a producer id",
	[KBR_FAULT_RECORD_SIZE] = "a record is larger than max.decompressed.message.bytes",
};

/** kbr_batch_fault_text() - the sentence for @fault */
const char *kbr_batch_fault_text(enum kbr_batch_fault fault)
{
	if ((unsigned int)fault >= KBR_FAULT_COUNT_MAX)
		return "unknown error";
	return kbr_batch_fault_texts[fault];
}

static int kbr_batch_fault_errno(enum kbr_batch_fault fault)
{
	switch (fault) {
	case KBR_FAULT_NONE:
		return 0;
	case KBR_FAULT_CUT:
	case KBR_FAULT_LENGTH:
	case KBR_FAULT_MAGIC:
	case KBR_FAULT_CRC:
	case KBR_FAULT_UNPACK:
	case KBR_FAULT_RECORD:
	case KBR_FAULT_TRAILING:
		return -EBADMSG;
	case KBR_FAULT_TOO_LARGE:
		return -EMSGSIZE;
	case KBR_FAULT_SEGMENT:
	case KBR_FAULT_BOMB:
		return -EFBIG;
	case KBR_FAULT_CODEC:
		return -EOPNOTSUPP;
	case KBR_FAULT_TIMESTAMP:
		return -ETIME;
	case KBR_FAULT_NULL_KEY:
		return -ENOKEY;
	default:
		return -EINVAL;
	}
}

static enum kbr_batch_fault kbr_batch_check_rules(const struct kbr_batch *b,
						  const struct kbr_batch_rules *rules)
{
	u16 forbidden = (u16)~KBR_BATCH_ATTR_KNOWN;

	if (unlikely(rules->mirror))
		forbidden |= KBR_BATCH_CONTROL | KBR_BATCH_TRANSACTIONAL;
	else if (!rules->internal)
		forbidden |= KBR_BATCH_CONTROL | KBR_BATCH_DELETE_HORIZON;
	if (b->attributes & forbidden)
		return KBR_FAULT_ATTRIBUTES;
	/* A transactional batch outside a transaction gets no marker, so read_committed readers would wait for ever. */
	if (b->attributes & KBR_BATCH_TRANSACTIONAL && !rules->internal &&
	    (!rules->transactional || b->producer_id < 0))
		return KBR_FAULT_TRANSACTION;
	if (kbr_batch_codec(b) > KBR_CODEC_ZSTD)
		return KBR_FAULT_CODEC;
	if (unlikely(rules->mirror))
		return b->producer_id == -1 ? KBR_FAULT_NONE : KBR_FAULT_PRODUCER;
	if (!rules->append_time && (b->attributes & KBR_BATCH_APPEND_TIME))
		return KBR_FAULT_TIMESTAMP;
	if (b->base_offset)
		return KBR_FAULT_BASE_OFFSET;
	if (!b->records_count || (s64)b->records_count != (s64)b->last_offset_delta + 1)
		return KBR_FAULT_COUNT;
	/*
	 * Without a producer id the epoch and the sequence mean nothing, and
	 * clients do send 0 there. A transaction's marker has no sequence.
	 */
	if (b->producer_id < -1)
		return KBR_FAULT_PRODUCER;
	if (b->producer_id >= 0 &&
	    (b->producer_epoch < 0 ||
	     (b->base_sequence < 0 && !(b->attributes & KBR_BATCH_CONTROL))))
		return KBR_FAULT_PRODUCER;
	return KBR_FAULT_NONE;
}

static enum kbr_batch_fault kbr_batch_check_header(const void *buf, size_t len,
						   const struct kbr_batch_rules *rules,
						   struct kbr_batch *batch)
{
	enum kbr_batch_fault fault;

	if (len < KBR_BATCH_HEADER_LEN)
		return KBR_FAULT_CUT;
	fault = kbr_batch_read_header(batch, buf);
	if (fault == KBR_FAULT_MAGIC || fault == KBR_FAULT_LENGTH)
		return fault;
	if (batch->size > rules->batch_bytes_max)
		return KBR_FAULT_TOO_LARGE;
	if (batch->size > rules->segment_bytes_max)
		return KBR_FAULT_SEGMENT;
	if (batch->size > len)
		return KBR_FAULT_CUT;
	/* Check the CRC before reporting a bad field, so that corruption is reported as corruption. */
	if (kbr_batch_check_crc(buf, batch->size))
		return KBR_FAULT_CRC;
	if (fault)
		return fault;
	return kbr_batch_check_rules(batch, rules);
}

/**
 * struct kbr_batch_walk - a walk over the records of a batch
 * @batch: its header
 * @end: end of the records
 * @limit: kbr_record_limit()
 * @key_required: null keys are refused
 * @lo: earliest allowed timestamp
 * @hi: latest allowed timestamp
 * @max_timestamp: the largest so far
 * @max_timestamp_delta: offset delta of the first record that has it
 * @head: the predicted head of the next record
 * @credit: records that kbr_batch_walk_twins() has handled, minus its cost; it is used while this is positive
 */
struct kbr_batch_walk {
	const struct kbr_batch *batch;
	const u8 *end;
	const u8 *limit;
	bool key_required;
	s64 lo;
	s64 hi;
	s64 max_timestamp;
	s32 max_timestamp_delta;
	struct kbr_record_head head;
	s32 credit;
};

/* The range of timestamps that the rules allow, without overflow */
static void kbr_batch_time_range(const struct kbr_batch_rules *rules, s64 *lo, s64 *hi)
{
	*lo = 0;
	*hi = S64_MAX;
	if (rules->append_time || rules->internal)
		return;
	if (check_sub_overflow(rules->now_ms, rules->before_max_ms, lo) || *lo < 0)
		*lo = 0;
	if (check_add_overflow(rules->now_ms, rules->after_max_ms, hi))
		*hi = S64_MAX;
}

static enum kbr_batch_fault kbr_batch_walk_time(struct kbr_batch_walk *walk, s64 delta, s32 i)
{
	s64 ts;

	if (unlikely(check_add_overflow(walk->batch->base_timestamp, delta, &ts)))
		return KBR_FAULT_RECORD;
	/* -1 is "no timestamp" and always allowed */
	if (unlikely(ts < walk->lo || ts > walk->hi) && ts != -1)
		return KBR_FAULT_TIMESTAMP;
	if (ts > walk->max_timestamp) {
		walk->max_timestamp = ts;
		walk->max_timestamp_delta = i;
	}
	return KBR_FAULT_NONE;
}

/* The slow path: validate record number @i at *@p field by field, and predict the next head. */
static noinline enum kbr_batch_fault kbr_batch_walk_other(struct kbr_batch_walk *walk, const u8 **p,
							  s32 i)
{
	enum kbr_batch_fault fault;
	struct kbr_record rec;
	u64 ts;

	*p = kbr_record_parse(*p, walk->end, &rec, &ts);
	if (unlikely(!*p || rec.headers_count > KBR_RECORD_HEADERS_MAX))
		return KBR_FAULT_RECORD;
	if (unlikely(rec.offset_delta != i))
		return KBR_FAULT_OFFSET_DELTA;
	if (unlikely(walk->key_required && !rec.key))
		return KBR_FAULT_NULL_KEY;
	fault = kbr_batch_walk_time(walk, kbr_varlong_unzigzag(ts), i);
	kbr_record_head_learn(&walk->head, ts, i,
			      *p > walk->limit ? 0 : walk->batch->records_count - 1 - i);
	return fault;
}

/* Validate the fields after the offset delta, for a record that has headers or no value. */
static noinline bool kbr_batch_walk_rest(const struct kbr_batch_walk *walk, const u8 *p,
					 const u8 *next)
{
	struct kbr_record rec;

	return kbr_record_parse_rest(p, next, &rec) && (rec.key || !walk->key_required) &&
	       rec.headers_count <= KBR_RECORD_HEADERS_MAX;
}

/*
 * The fast path for records of a fixed size. The record from @model to @next is valid, has a value and no
 * headers, and @walk->head was advanced past it. A following record with the predicted head and the same length
 * fields is valid too, without any decoding. Returns the number of such records, at most @most, and advances
 * the head past them.
 */
static noinline s32 kbr_batch_walk_twins(struct kbr_batch_walk *walk, const u8 *model,
					 const u8 *next, s32 most)
{
	const size_t size = next - model;
	const size_t head_at = model[0] < 0x80 ? 1 : 2;
	const size_t key_at = head_at + walk->head.len;
	struct kbr_record_head head = walk->head;
	u16 length, value_length, value_mask;
	size_t value_at;
	s32 count, left;
	u8 key_length;

	/* The record length must take at most two bytes, and the key length one byte. */
	if (model[head_at - 1] >= 0x80 || model[key_at] >= 0x80)
		return 0;
	/* If the length takes one byte, the load includes the attributes, which must match anyway. */
	length = kbr_varint_load16(model);
	key_length = model[key_at];
	value_at = key_at + 1 + (key_length >> 1);
	value_mask = model[value_at] < 0x80 ? 0xff : 0xffff;
	value_length = kbr_varint_load16(model + value_at) & value_mask;
	count = min_t(size_t, most, (walk->limit - next) / size);
	for (left = count; left; left--, next += size) {
		if (kbr_varint_load16(next) != length ||
		    (kbr_varint_load64(next + head_at) & head.mask) != head.bytes ||
		    next[key_at] != key_length ||
		    (kbr_varint_load16(next + value_at) & value_mask) != value_length ||
		    next[size - 1])
			break;
		kbr_record_head_step(&head);
	}
	walk->head.bytes = head.bytes;
	return count - left;
}

/*
 * Validate the records from number @i on whose heads match the prediction, as nearly all do. Returns the number
 * of the first record that does not match or is invalid, and leaves *@pos at that record.
 */
static s32 kbr_batch_walk_alike(struct kbr_batch_walk *walk, const u8 **pos, s32 i)
{
	struct kbr_record_head head = walk->head;	/* a copy, for the compiler to keep in registers */
	const u8 *start, *p, *next, *rest, *bytes;
	const s32 end = i + head.left;
	u32 len, len_before = U32_MAX;
	bool plain;
	s32 twins;
	u64 moved;

	for (start = *pos; i < end; i++, start = next) {
		p = start;
		if (unlikely(!kbr_record_read_head(&p, walk->limit, &head, &moved, &next)))
			break;
		rest = p;
		plain = kbr_record_read_key(&p, next, &bytes, &len) && (bytes || !walk->key_required) &&
			kbr_record_read_value(p, next, &bytes, &len);
		if (unlikely(!plain) && !kbr_batch_walk_rest(walk, rest, next))
			break;
		if (unlikely(moved)) {
			head.bytes ^= moved;
			if (kbr_batch_walk_time(walk, kbr_varlong_unzigzag(kbr_record_head_ts(&head)),
						i))
				break;
		}
		kbr_record_head_step(&head);
		if (unlikely(!plain || moved))
			continue;
		if (len == len_before && walk->credit > 0) {
			walk->head.bytes = head.bytes;
			twins = kbr_batch_walk_twins(walk, start, next, end - i - 1);
			head.bytes = walk->head.bytes;
			next += twins * (next - start);
			i += twins;
			walk->credit += twins - KBR_TWINS_COST;
		}
		len_before = len;
	}
	*pos = start;
	return i;
}

static enum kbr_batch_fault kbr_batch_walk(const u8 *p, size_t len,
					   const struct kbr_batch_rules *rules,
					   struct kbr_batch_verdict *verdict)
{
	struct kbr_batch_walk walk = {
		.batch = &verdict->batch,
		.end = p + len,
		.limit = kbr_record_limit(p, p + len),
		.key_required = rules->key_required,
		.max_timestamp = S64_MIN,
		.credit = 2 * KBR_TWINS_COST,
	};
	const s32 count = verdict->batch.records_count;
	enum kbr_batch_fault fault;
	s32 i;

	kbr_batch_time_range(rules, &walk.lo, &walk.hi);
	for (i = 0; i < count; i = kbr_batch_walk_alike(&walk, &p, i + 1)) {
		fault = kbr_batch_walk_other(&walk, &p, i);
		if (unlikely(fault)) {
			verdict->record = i;
			return fault;
		}
	}
	verdict->max_timestamp = walk.max_timestamp;
	verdict->max_timestamp_delta = walk.max_timestamp_delta;
	return p == walk.end ? KBR_FAULT_NONE : KBR_FAULT_TRAILING;
}

/* Validate a mirrored batch, which may have gaps in its offsets or no records at all. */
static noinline enum kbr_batch_fault kbr_batch_walk_sparse(const u8 *p, size_t len, struct kbr_batch_verdict *verdict)
{
	struct kbr_record_iter it;
	struct kbr_record rec;
	int ret;

	if (!verdict->batch.records_count)
		verdict->max_timestamp = verdict->batch.max_timestamp;
	kbr_record_iter_init(&it, &verdict->batch, p, len);
	while ((ret = kbr_record_next(&it, &rec)) > 0) {
		if (rec.headers_count > KBR_RECORD_HEADERS_MAX || rec.timestamp < -1)
			return KBR_FAULT_RECORD;
		if (rec.timestamp > verdict->max_timestamp) {
			verdict->max_timestamp = rec.timestamp;
			verdict->max_timestamp_delta = rec.offset_delta;
		}
	}
	return ret || verdict->max_timestamp < -1 ? KBR_FAULT_RECORD : KBR_FAULT_NONE;
}

/* Check the sizes of valid records in a pass of their own, since few topics have such a limit. */
static enum kbr_batch_fault kbr_batch_check_sizes(const u8 *p, size_t len, u32 max)
{
	const u8 *end = p + len;
	u32 raw, size;

	while ((size_t)(end - p) > max && kbr_varint_read(&p, end, &raw)) {
		size = kbr_varint_unzigzag(raw);
		if (size > max)
			return KBR_FAULT_RECORD_SIZE;
		p += size;
	}
	return KBR_FAULT_NONE;
}

int kbr_batch_validate(const void *buf, size_t len, const struct kbr_batch_rules *rules,
		       struct kbr_batch_verdict *verdict)
{
	struct kbr_unpacked unpacked;
	int err;

	verdict->record = -1;
	verdict->max_timestamp = -1;
	verdict->max_timestamp_delta = 0;
	verdict->fault = kbr_batch_check_header(buf, len, rules, &verdict->batch);
	if (verdict->fault)
		return kbr_batch_fault_errno(verdict->fault);

	err = kbr_unpack(&verdict->batch, buf, KBR_UNPACKED_BYTES_MAX, &unpacked);
	if (err) {
		if (err == -EBADMSG)
			verdict->fault = KBR_FAULT_UNPACK;
		else if (err == -EFBIG)
			verdict->fault = KBR_FAULT_BOMB;
		return err;
	}
	verdict->fault = unlikely(rules->mirror) ? kbr_batch_walk_sparse(unpacked.data, unpacked.len, verdict) :
						   kbr_batch_walk(unpacked.data, unpacked.len, rules, verdict);
	if (kbr_batch_codec(&verdict->batch) != KBR_CODEC_NONE && !verdict->fault)
		verdict->fault = kbr_batch_check_sizes(unpacked.data, unpacked.len,
						       rules->packed_record_max ?: U32_MAX);
	kbr_unpacked_release(&unpacked);
	return kbr_batch_fault_errno(verdict->fault);
}
