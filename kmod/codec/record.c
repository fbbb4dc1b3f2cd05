// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Reads the records of a batch and the headers of a record. The rules for
 * batches of clients are in validate.c; builder.c builds batches.
 */
#include <linux/errno.h>
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/overflow.h>

#include "codec/record.h"
#include "codec/record_parse.h"
#include "codec/varint.h"

void kbr_record_iter_init(struct kbr_record_iter *it, const struct kbr_batch *batch,
			  const void *records, size_t len)
{
	it->batch = *batch;
	it->pos = records;
	it->end = it->pos + len;
	it->limit = kbr_record_limit(it->pos, it->end);
	it->next_offset = batch->base_offset;
	it->left = batch->records_count;
	it->head = (struct kbr_record_head){ };
}

/* Parse a length and that many bytes. A length of -1 (1 in zig-zag form) means null. */
static __always_inline bool kbr_record_parse_bytes(const u8 **p, const u8 *end,
						   const u8 **bytes, u32 *bytes_len)
{
	u32 raw, len;

	if (unlikely(!kbr_varint_read(p, end, &raw)))
		return false;
	if (raw & 1) {
		*bytes = NULL;
		*bytes_len = 0;
		return likely(raw == 1);
	}
	len = raw >> 1;
	if (unlikely(len > end - *p))
		return false;
	*bytes = *p;
	*bytes_len = len;
	*p += len;
	return true;
}

static __always_inline bool kbr_header_parse(const u8 **p, const u8 *end,
					     struct kbr_header *header)
{
	return kbr_record_parse_bytes(p, end, &header->key, &header->key_len) && header->key &&
	       kbr_record_parse_bytes(p, end, &header->value, &header->value_len);
}

int kbr_header_next(const u8 **pos, const u8 *end, struct kbr_header *header)
{
	const u8 *p = *pos;

	if (p == end)
		return 0;
	if (!kbr_header_parse(&p, end, header))
		return -EBADMSG;
	*pos = p;
	return 1;
}

void kbr_record_head_learn(struct kbr_record_head *head, u64 ts, s32 delta, s32 left)
{
	u8 bytes[1 + KBR_VARLONG_MAX + KBR_VARINT_MAX] = { };
	u8 *at, *end;

	head->left = 0;
	if (!left)
		return;
	at = kbr_varint_write(bytes + 1, ts);
	end = kbr_varint_write(at, ((u64)delta + 1) << 1);
	head->len = end - bytes;
	if (head->len > sizeof(head->bytes))
		return;
	head->bytes = kbr_varint_load64(bytes);
	head->mask = U64_MAX >> (64 - 8 * head->len);
	head->step = 2ull << 8 * (at - bytes);
	head->more = head->bytes & KBR_VARINT_MORE & -head->step;
	head->fixed = KBR_VARINT_MORE | 0xff | -(head->step >> 1);
	/* The prediction holds until the offset delta needs another byte. */
	head->left = min_t(s64, left, (1ll << (7 * (end - at) - 1)) - 1 - delta);
}

/* true if @count well-formed headers fill the bytes from @p to @end exactly */
static bool kbr_record_headers_ok(const u8 *p, const u8 *end, u32 count)
{
	struct kbr_header header;

	for (; count; count--)
		if (!kbr_header_parse(&p, end, &header))
			return false;
	return p == end;
}

/* Lengths are checked in zig-zag form, in which negative values are odd. */
bool kbr_record_parse_rest(const u8 *p, const u8 *end, struct kbr_record *rec)
{
	u32 count;

	if (unlikely(!kbr_record_parse_bytes(&p, end, &rec->key, &rec->key_len)))
		return false;
	if (unlikely(!kbr_record_parse_bytes(&p, end, &rec->value, &rec->value_len)))
		return false;
	if (unlikely(!kbr_varint_read(&p, end, &count) || count & 1))
		return false;
	rec->headers = p;
	rec->headers_len = end - p;
	rec->headers_count = count >> 1;
	return kbr_record_headers_ok(p, end, count >> 1);
}

const u8 *kbr_record_parse(const u8 *p, const u8 *end, struct kbr_record *rec, u64 *ts)
{
	u32 len, delta;

	if (unlikely(!kbr_varint_read(&p, end, &len)))
		return NULL;
	if (unlikely(len & 1 || len >> 1 > end - p || !len))
		return NULL;
	end = p + (len >> 1);
	p++;	/* attributes: none is defined, and Kafka ignores them */
	if (unlikely(!kbr_varlong_read(&p, end, 64, ts)))
		return NULL;
	if (unlikely(!kbr_varint_read(&p, end, &delta)))
		return NULL;
	rec->offset_delta = kbr_varint_unzigzag(delta);
	return kbr_record_parse_rest(p, end, rec) ? end : NULL;
}

static noinline int kbr_record_next_other(struct kbr_record_iter *it, struct kbr_record *rec)
{
	const struct kbr_batch *batch = &it->batch;
	const u8 *next;
	u64 ts;

	it->left += it->head.left;
	it->head.left = 0;
	if (it->left <= 0)
		return it->pos == it->end ? 0 : -EBADMSG;

	next = kbr_record_parse(it->pos, it->end, rec, &ts);
	if (!next || rec->offset_delta < 0 || rec->offset_delta > batch->last_offset_delta)
		return -EBADMSG;
	/* cannot overflow: the header's last offset was checked */
	rec->offset = batch->base_offset + rec->offset_delta;
	if (rec->offset < it->next_offset)
		return -EBADMSG;
	if (batch->attributes & KBR_BATCH_APPEND_TIME)
		rec->timestamp = batch->max_timestamp;
	else if (check_add_overflow(batch->base_timestamp, kbr_varlong_unzigzag(ts),
				    &rec->timestamp))
		return -EBADMSG;

	it->pos = next;
	it->next_offset = rec->offset + 1;
	it->timestamp = rec->timestamp;
	it->left--;
	kbr_record_head_learn(&it->head, ts, rec->offset_delta, next > it->limit ? 0 :
			      min_t(s32, it->left, batch->last_offset_delta - rec->offset_delta));
	it->left -= it->head.left;
	return 1;
}

/* kbr_record_parse_rest() with a fast path for a record that has a value and no headers */
static __always_inline bool kbr_record_read_rest(const u8 *p, const u8 *next,
						 struct kbr_record *rec)
{
	const u8 *at = p;

	if (unlikely(!kbr_record_read_key(&at, next, &rec->key, &rec->key_len) ||
		     !kbr_record_read_value(at, next, &rec->value, &rec->value_len)))
		return kbr_record_parse_rest(p, next, rec);
	rec->headers = next;
	rec->headers_len = 0;
	rec->headers_count = 0;
	return true;
}

int kbr_record_next(struct kbr_record_iter *it, struct kbr_record *rec)
{
	const u8 *p = it->pos, *next;
	u64 moved;

	if (unlikely(!it->head.left ||
		     !kbr_record_read_head(&p, it->limit, &it->head, &moved, &next) ||
		     !kbr_record_read_rest(p, next, rec) ||
		     (moved && !kbr_record_iter_move(it, moved))))
		return kbr_record_next_other(it, rec);
	rec->offset = it->next_offset;
	rec->offset_delta = (s32)(rec->offset - it->batch.base_offset);
	rec->timestamp = it->timestamp;
	it->head.left--;
	kbr_record_iter_step(it, next);
	return 1;
}
