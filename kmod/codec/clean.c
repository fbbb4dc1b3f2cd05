// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Removes superseded records from a batch in two steps: the first decides for each record whether it is kept,
 * and the second writes the kept records. Most batches need only the first step.
 */
#include <linux/errno.h>
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/overflow.h>
#include <linux/string.h>

#include "base/limits.h"
#include "codec/clean.h"
#include "codec/compress/pack.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "codec/varint.h"

/* The attributes that a rewritten batch keeps */
#define KBR_CLEAN_ATTRIBUTES	(KBR_BATCH_APPEND_TIME | KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL)
/* A record may grow by this much: nine bytes of its timestamp delta, and one of its length */
#define KBR_CLEAN_GROWTH	10
/* The smallest record: seven fields of one byte */
#define KBR_CLEAN_RECORD_MIN	7

/**
 * struct kbr_clean_plan - which records of a batch stay
 * @kept: a bit for each record, in the order of the batch
 * @count: number of kept records
 * @bytes: their size before rewriting
 * @tombstones: a kept record is a tombstone
 * @first_timestamp: timestamp of the first kept record
 * @max_timestamp: largest timestamp of the kept records, or -1
 */
struct kbr_clean_plan {
	u8 *kept;
	s32 count;
	size_t bytes;
	bool tombstones;
	s64 first_timestamp;
	s64 max_timestamp;
};

/**
 * struct kbr_clean_times - the timestamps of the new batch
 * @base: its base timestamp
 * @horizon: @base is a delete horizon
 * @same: the records keep their timestamp deltas
 */
struct kbr_clean_times {
	s64 base;
	bool horizon;
	bool same;
};

void kbr_clean_buffer_release(struct kbr_clean_buffer *buffer)
{
	kbr_scratch_release(&buffer->out);
	kbr_scratch_release(&buffer->plain);
	kbr_scratch_release(&buffer->work);
	kbr_scratch_release(&buffer->kept);
	buffer->data = NULL;
}

static int kbr_clean_unpack(const struct kbr_batch *batch, const void *buf,
			    struct kbr_unpacked *unpacked, u64 *expanded)
{
	int err = kbr_unpack(batch, buf, KBR_UNPACKED_BYTES_MAX, unpacked);

	if (!err && kbr_batch_codec(batch) != KBR_CODEC_NONE)
		*expanded += unpacked->len;
	return err;
}

int kbr_clean_keys(const struct kbr_batch *batch, const void *buf,
		   int (*put)(void *context, const u8 *key, u32 len, s64 offset), void *context,
		   u64 *expanded)
{
	struct kbr_unpacked unpacked;
	struct kbr_record_iter it;
	struct kbr_record rec;
	int err;

	err = kbr_batch_check_crc(buf, batch->size);
	if (err || batch->attributes & KBR_BATCH_CONTROL || !batch->records_count)
		return err;
	err = kbr_clean_unpack(batch, buf, &unpacked, expanded);
	if (err)
		return err;
	kbr_record_iter_init(&it, batch, unpacked.data, unpacked.len);
	while ((err = kbr_record_next(&it, &rec)) > 0) {
		if (!rec.key)
			continue;
		err = put(context, rec.key, rec.key_len, rec.offset);
		if (err)
			break;
	}
	kbr_unpacked_release(&unpacked);
	return err;
}

/* May the tombstone or marker at @offset be removed, because the delete horizon of @batch has passed? */
static bool kbr_clean_expired(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
			      s64 offset)
{
	return batch->attributes & KBR_BATCH_DELETE_HORIZON && rules->now >= batch->base_timestamp &&
	       offset < rules->tombstones_below;
}

static bool kbr_clean_keeps(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
			    const struct kbr_record *rec)
{
	if (batch->attributes & KBR_BATCH_CONTROL || rec->offset >= rules->mapped_end)
		return true;
	/* A record without a key predates compaction of the topic. Kafka drops it, but nothing supersedes it. */
	if (!rec->key)
		return true;
	if (!rec->value && kbr_clean_expired(rules, batch, rec->offset))
		return false;
	return rules->newest(rules->context, rec->key, rec->key_len, rec->offset);
}

static int kbr_clean_plan(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
			  const struct kbr_unpacked *unpacked, struct kbr_scratch *kept,
			  struct kbr_clean_plan *plan)
{
	struct kbr_record_iter it;
	struct kbr_record rec;
	const u8 *start;
	u32 i;
	int ret;

	/* The header's record count is not trusted, and it determines the allocation below. */
	if (batch->records_count > unpacked->len / KBR_CLEAN_RECORD_MIN)
		return -EBADMSG;
	ret = kbr_scratch_reserve(kept, batch->records_count / 8 + 1);
	if (ret)
		return ret;
	plan->kept = kept->data;
	kbr_record_iter_init(&it, batch, unpacked->data, unpacked->len);
	for (i = 0, start = it.pos; (ret = kbr_record_next(&it, &rec)) > 0; i++, start = it.pos) {
		if (i % 8 == 0)
			plan->kept[i / 8] = 0;
		if (!kbr_clean_keeps(rules, batch, &rec))
			continue;
		plan->kept[i / 8] |= 1 << i % 8;
		if (!plan->count++)
			plan->first_timestamp = rec.timestamp;
		plan->max_timestamp = max_t(s64, plan->max_timestamp, rec.timestamp);
		plan->tombstones |= rec.key && !rec.value;
		plan->bytes += it.pos - start;
	}
	return ret;
}

/* Copy the kept records unchanged, with one memcpy() for each run of them. */
static ssize_t kbr_clean_copy(const struct kbr_batch *batch, const struct kbr_unpacked *unpacked,
			      const struct kbr_clean_plan *plan, u8 *dst)
{
	const u8 *p = unpacked->data, *end = p + unpacked->len, *run = p;
	u8 *out = dst;
	u32 i, len;

	for (i = 0; i < batch->records_count; i++) {
		const u8 *start = p;

		if (!kbr_varint_read(&p, end, &len))
			return -EBADMSG;
		p += len >> 1;
		if (plan->kept[i / 8] & 1 << i % 8)
			continue;
		memcpy(out, run, start - run);
		out += start - run;
		run = p;
	}
	memcpy(out, run, end - run);
	return out + (end - run) - dst;
}

/*
 * Write the kept records with timestamp deltas relative to @base. Returns the length, or -EFBIG if the records
 * exceed @size or a delta overflows.
 */
static ssize_t kbr_clean_rebase(const struct kbr_batch *batch, const struct kbr_unpacked *unpacked,
				const struct kbr_clean_plan *plan, s64 base, u8 *dst, size_t size)
{
	const u8 *p = unpacked->data, *end = p + unpacked->len;
	u8 *out = dst;
	u32 i;

	for (i = 0; i < batch->records_count; i++) {
		s64 timestamp = batch->max_timestamp, delta;
		const u8 *next, *rest;
		size_t body;
		u64 raw;
		u32 len;

		if (!kbr_varint_read(&p, end, &len))
			return -EBADMSG;
		next = p + (len >> 1);
		rest = p + 1;	/* skip the attributes */
		p = next;
		if (!(plan->kept[i / 8] & 1 << i % 8))
			continue;
		if (!kbr_varlong_read(&rest, next, 64, &raw))
			return -EBADMSG;
		if (!(batch->attributes & KBR_BATCH_APPEND_TIME))
			timestamp = batch->base_timestamp + kbr_varlong_unzigzag(raw);
		if (check_sub_overflow(timestamp, base, &delta))
			return -EFBIG;
		body = 1 + kbr_varlong_size(delta) + (next - rest);
		if (kbr_varint_size((s32)body) + body > size - (out - dst))
			return -EFBIG;
		out = kbr_varint_write(out, (u64)body << 1);
		*out++ = 0;
		out = kbr_varlong_encode(out, delta);
		memcpy(out, rest, next - rest);
		out += next - rest;
	}
	return out - dst;
}

/* Write the header before the records in @buffer->out, and decode it for the caller */
static int kbr_clean_seal(const struct kbr_batch *batch, struct kbr_clean_buffer *buffer)
{
	kbr_batch_encode_header(batch, buffer->out.data);
	kbr_batch_seal(buffer->out.data, batch->size);
	buffer->data = buffer->out.data;
	return kbr_batch_decode(&buffer->batch, buffer->data, batch->size);
}

/* Compress @buffer->plain into @buffer->out, and change @batch->size to the compressed size. */
static int kbr_clean_pack(struct kbr_batch *batch, struct kbr_clean_buffer *buffer)
{
	const enum kbr_codec codec = kbr_batch_codec(batch);
	const size_t len = batch->size - KBR_BATCH_HEADER_LEN;
	ssize_t size;
	u8 *dst;
	int err;

	err = kbr_scratch_reserve(&buffer->out, KBR_BATCH_HEADER_LEN + kbr_pack_bound(codec, len));
	if (err)
		return err;
	dst = buffer->out.data + KBR_BATCH_HEADER_LEN;
	size = kbr_pack(codec, buffer->plain.data, len, dst, &buffer->work);
	if (size == -EOPNOTSUPP) {
		/* Without a compressor, store the records uncompressed rather than keep superseded ones. */
		batch->attributes &= ~KBR_BATCH_CODEC_MASK;
		memcpy(dst, buffer->plain.data, len);
		size = len;
	}
	if (size < 0)
		return size;
	batch->size = KBR_BATCH_HEADER_LEN + size;
	return 0;
}

/* Reduce the batch to its header. */
static int kbr_clean_empty(const struct kbr_batch *batch, const void *buf,
			   struct kbr_clean_buffer *buffer, enum kbr_clean_result *result)
{
	struct kbr_batch emptied = *batch;
	int err;

	err = kbr_scratch_reserve(&buffer->out, KBR_BATCH_HEADER_LEN);
	if (err)
		return err;
	emptied.size = KBR_BATCH_HEADER_LEN;
	emptied.attributes &= KBR_CLEAN_ATTRIBUTES;
	emptied.base_timestamp = -1;
	emptied.records_count = 0;
	err = kbr_clean_seal(&emptied, buffer);
	if (err)
		return err;
	/* An earlier pass may have emptied the batch already. */
	*result = batch->size == emptied.size && !memcmp(buf, buffer->data, emptied.size) ?
		  KBR_CLEAN_SAME : KBR_CLEAN_EMPTIED;
	return 0;
}

/*
 * Write the kept records and fill in their header, @cleaned. The records go to @buffer->plain if they will be
 * compressed, and otherwise directly to @buffer->out.
 */
static int kbr_clean_write(const struct kbr_batch *batch, const struct kbr_unpacked *unpacked,
			   const struct kbr_clean_plan *plan, const struct kbr_clean_times *times,
			   struct kbr_clean_buffer *buffer, struct kbr_batch *cleaned)
{
	const bool packed = kbr_batch_codec(batch) != KBR_CODEC_NONE;
	struct kbr_scratch *area = packed ? &buffer->plain : &buffer->out;
	const size_t start = packed ? 0 : KBR_BATCH_HEADER_LEN;
	size_t size = plan->bytes;
	ssize_t len;
	int err;

	/* New deltas may enlarge the records, but not beyond the size that readers accept. */
	if (!times->same)
		size = min_t(u64, size + (u64)KBR_CLEAN_GROWTH * plan->count,
			     packed ? KBR_UNPACKED_BYTES_MAX : KBR_BATCH_BYTES_MAX - start);
	err = kbr_scratch_reserve(area, start + size);
	if (err)
		return err;
	if (times->same)
		len = kbr_clean_copy(batch, unpacked, plan, area->data + start);
	else
		len = kbr_clean_rebase(batch, unpacked, plan, times->base, area->data + start, size);
	if (len < 0)
		return len;

	*cleaned = *batch;
	cleaned->size = KBR_BATCH_HEADER_LEN + len;
	cleaned->attributes &= KBR_CLEAN_ATTRIBUTES | KBR_BATCH_CODEC_MASK;
	if (times->horizon)
		cleaned->attributes |= KBR_BATCH_DELETE_HORIZON;
	cleaned->base_timestamp = times->base;
	if (!(batch->attributes & KBR_BATCH_APPEND_TIME))
		cleaned->max_timestamp = plan->max_timestamp;
	cleaned->records_count = plan->count;
	return 0;
}

/* Does the batch get a delete horizon in this pass? */
static bool kbr_clean_starts_clock(const struct kbr_clean_rules *rules,
				   const struct kbr_batch *batch, unsigned int flags,
				   const struct kbr_clean_plan *plan)
{
	if (batch->attributes & KBR_BATCH_DELETE_HORIZON)
		return false;
	if (batch->attributes & KBR_BATCH_CONTROL)
		return flags & KBR_CLEAN_UNNEEDED || plan->tombstones;
	/* A tombstone above the mapped end must wait, because the records that it deletes may survive this pass. */
	return plan->tombstones && kbr_batch_last_offset(batch) < rules->mapped_end;
}

/* Rewrite the kept records. If the batch needs no change, @cleaned->size is 0. */
static int kbr_clean_rewrite(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
			     unsigned int flags, const struct kbr_unpacked *unpacked,
			     const struct kbr_clean_plan *plan, struct kbr_clean_buffer *buffer,
			     struct kbr_batch *cleaned)
{
	const struct kbr_clean_times old = {
		.base = batch->base_timestamp,
		.horizon = batch->attributes & KBR_BATCH_DELETE_HORIZON,
		.same = true,
	};
	const bool complete = plan->count == batch->records_count;
	struct kbr_clean_times times = old;
	int err;

	cleaned->size = 0;
	if (kbr_clean_starts_clock(rules, batch, flags, plan)) {
		times.horizon = true;
		times.same = false;
		if (check_add_overflow(rules->now, rules->delete_retention, &times.base))
			times.base = S64_MAX;
	} else if (complete) {
		return 0;
	} else if (!times.horizon) {
		times.base = plan->first_timestamp;
		times.same = times.base == old.base && !(batch->attributes & KBR_BATCH_APPEND_TIME);
	}

	err = kbr_clean_write(batch, unpacked, plan, &times, buffer, cleaned);
	/* With their old deltas the kept records always fit. The batch then gets no new delete horizon. */
	if (err == -EFBIG)
		err = complete ? 0 : kbr_clean_write(batch, unpacked, plan, &old, buffer, cleaned);
	return err;
}

/* The part of kbr_clean_batch() that examines the records. *@left is the number of kept records. */
static int kbr_clean_records(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
			     const void *buf, unsigned int flags, struct kbr_clean_buffer *buffer,
			     enum kbr_clean_result *result, s32 *left)
{
	struct kbr_clean_plan plan = { .max_timestamp = -1 };
	struct kbr_unpacked unpacked;
	struct kbr_batch cleaned;
	int err;

	err = kbr_clean_unpack(batch, buf, &unpacked, &buffer->expanded);
	if (err)
		return err;
	err = kbr_clean_plan(rules, batch, &unpacked, &buffer->kept, &plan);
	if (!err && plan.count)
		err = kbr_clean_rewrite(rules, batch, flags, &unpacked, &plan, buffer, &cleaned);
	kbr_unpacked_release(&unpacked);
	*left = plan.count;
	if (err || !plan.count)
		return err;

	*result = cleaned.size ? KBR_CLEAN_REWRITTEN : KBR_CLEAN_SAME;
	if (!cleaned.size)
		return 0;
	if (kbr_batch_codec(&cleaned) != KBR_CODEC_NONE)
		err = kbr_clean_pack(&cleaned, buffer);
	return err ?: kbr_clean_seal(&cleaned, buffer);
}

int kbr_clean_batch(const struct kbr_clean_rules *rules, const struct kbr_batch *batch,
		    const void *buf, unsigned int flags, struct kbr_clean_buffer *buffer,
		    enum kbr_clean_result *result)
{
	const bool control = batch->attributes & KBR_BATCH_CONTROL;
	s32 left = 0;
	int err;

	kbr_scratch_trim(&buffer->out);
	kbr_scratch_trim(&buffer->plain);
	kbr_scratch_trim(&buffer->work);
	kbr_scratch_trim(&buffer->kept);
	err = kbr_batch_check_crc(buf, batch->size);
	if (err)
		return err;
	if (!(flags & KBR_CLEAN_UNNEEDED) && batch->base_offset >= rules->mapped_end) {
		*result = KBR_CLEAN_SAME;
		return 0;
	}
	if (!(flags & KBR_CLEAN_UNNEEDED) ||
	    (control && !kbr_clean_expired(rules, batch, kbr_batch_last_offset(batch))))
		err = kbr_clean_records(rules, batch, buf, flags, buffer, result, &left);
	if (err || left)
		return err;
	if (flags & KBR_CLEAN_MUST_STAY)
		return kbr_clean_empty(batch, buf, buffer, result);
	*result = KBR_CLEAN_GONE;
	return 0;
}
