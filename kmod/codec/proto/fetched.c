// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Reads the response to a Fetch request for a follower; see fetched.h.
 */
#include <linux/errno.h>
#include <linux/string.h>

#include "codec/batch.h"
#include "codec/proto/fetched.h"
#include "codec/proto/proto.h"

int kbr_fetched_open(struct kbr_wire_reader *r, const void *buf, size_t len,
		     struct kbr_fetched_head *head)
{
	kbr_wire_reader_init(r, buf, len, true);
	head->correlation = kbr_get_s32(r);
	kbr_get_tags(r);
	if (r->bad || kbr_message_check(r, kbr_api_find(KBR_API_FETCH)->response, KBR_FETCHED_VERSION))
		return -EPROTO;
	kbr_get_s32(r);		/* throttle_time_ms */
	head->code = kbr_get_s16(r);
	head->session = kbr_get_s32(r);
	return 0;
}

static void kbr_fetched_get_tier(struct kbr_wire_reader *field, struct kbr_fetched_part *part)
{
	if (kbr_wire_reader_left(field) < 4 * sizeof(s64) + 2 * sizeof(s32))
		return;
	part->tiered = true;
	part->start = kbr_get_s64(field);
	part->remote_end = kbr_get_s64(field);
	part->remote_bytes = kbr_get_s64(field);
	part->floor = kbr_get_s64(field);
	part->prior_epoch = kbr_get_s32(field);
	part->history_sum = kbr_get_s32(field);
	part->history.at = (const char *)field->at;
	part->history.len = kbr_wire_reader_left(field);
}

static void kbr_fetched_get_tags(struct kbr_wire_reader *r, struct kbr_fetched_part *part)
{
	struct kbr_wire_reader field;
	u32 count;

	for (count = kbr_get_tag_count(r); count > 0 && !r->bad; count--) {
		switch (kbr_get_tag(r, &field)) {
		case KBR_TAG_FETCH_DIVERGING_EPOCH:
			part->diverging_epoch = kbr_get_s32(&field);
			part->diverging_end = kbr_get_s64(&field);
			part->diverges = !field.bad;
			break;
		case KBR_TAG_FETCH_CLEANED:
			part->cleaned = kbr_get_s64(&field);
			if (field.bad)
				part->cleaned = -1;
			break;
		case KBR_TAG_FETCH_AGE:
			part->age_ms = kbr_get_s64(&field);
			if (field.bad || part->age_ms < 0)
				part->age_ms = 0;
			break;
		case KBR_TAG_FETCH_TIER:
			kbr_fetched_get_tier(&field, part);
			break;
		case KBR_TAG_FETCH_PRODUCERS:
			part->producers.at = (const char *)field.at;
			part->producers.len = kbr_wire_reader_left(&field);
			break;
		}
	}
}

static void kbr_fetched_get_txn(struct kbr_wire_reader *r, s64 *producer, s64 *first)
{
	*producer = kbr_get_s64(r);
	*first = kbr_get_s64(r);
	kbr_get_tags(r);
}

void kbr_fetched_get_aborted(struct kbr_fetched_part *part, s64 *producer, s64 *first)
{
	kbr_fetched_get_txn(&part->aborted, producer, first);
}

void kbr_fetched_get_part(struct kbr_wire_reader *r, struct kbr_fetched_part *part)
{
	s64 producer, first;
	s32 i, aborted;

	memset(part, 0, sizeof(*part));
	part->cleaned = -1;
	part->index = kbr_get_s32(r);
	part->code = kbr_get_s16(r);
	part->hw = kbr_get_s64(r);
	part->stable = kbr_get_s64(r);
	part->start = kbr_get_s64(r);
	part->floor = part->start;
	aborted = kbr_get_nullable_count(r);
	part->aborted_count = aborted > 0 ? aborted : 0;
	part->aborted = *r;
	for (i = 0; i < part->aborted_count && !r->bad; i++)
		kbr_fetched_get_txn(r, &producer, &first);
	kbr_get_s32(r);		/* preferred read replica */
	part->records = kbr_get_nullable_bytes(r);
	kbr_fetched_get_tags(r, part);
}

void kbr_fetched_trim(struct kbr_str *records, s64 end)
{
	struct kbr_batch batch;

	while (records->len > 0 && !kbr_batch_decode(&batch, records->at, records->len) &&
	       batch.size <= (size_t)records->len && kbr_batch_last_offset(&batch) < end) {
		records->at += batch.size;
		records->len -= (s32)batch.size;
	}
}
