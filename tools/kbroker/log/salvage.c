// SPDX-License-Identifier: GPL-2.0-or-later
/* Finds the intact batches in a damaged segment; see salvage.h. */
#include <endian.h>
#include <string.h>

#include "codec/txn_marker.h"
#include "kbroker.h"
#include "log/salvage.h"

#define HEADER	KBR_BATCH_HEADER_LEN

bool kb_salvage_header(struct kb_seg *seg, off_t pos, struct kbr_batch *batch)
{
	char head[HEADER];

	return kb_seg_read(seg, head, HEADER, pos) == HEADER &&
	       !kbr_batch_decode(batch, head, HEADER);
}

bool kb_salvage_load(struct kb_seg *seg, off_t pos)
{
	seg->next = pos;
	seg->end = KB_SEG_COMPLETE;
	return kb_seg_next(seg) > 0 && !kbr_batch_check_crc(seg->data, seg->batch.size);
}

/* One wrong field does not make a marker look like data. */
bool kb_salvage_is_data(const struct kbr_batch *batch)
{
	char buf[KBR_TXN_MARKER_BYTES];
	struct kbr_batch marker;

	kbr_txn_marker_build(buf, &(struct kbr_txn_marker){ 0 }, 0, &marker);
	return !(batch->attributes & KBR_BATCH_CONTROL) &&
	       (batch->size != marker.size || batch->producer_id == -1 || batch->base_sequence > 0);
}

/*
 * A record's value may contain batches, and the rest of that record follows them. The log's own
 * batches lead to the end of the file, to zeros, or to the remains of the next header. Moves @pos
 * behind the row of batches that begins there.
 */
static bool is_embedded(struct kb_seg *seg, off_t *pos)
{
	static const char zeros[HEADER];
	struct kbr_batch batch;
	char rest[HEADER], next[8];
	uint64_t offset = 0;
	ssize_t got;

	for (; kb_salvage_header(seg, *pos, &batch); *pos += batch.size) {
		if (!kb_salvage_load(seg, *pos))
			return false;
		offset = htobe64((uint64_t)kbr_batch_last_offset(&batch) + 1);
	}
	memcpy(next, &offset, sizeof(next));
	got = kb_seg_read(seg, rest, HEADER, *pos);
	/* One zero is the end of a record without headers. */
	if (got < (ssize_t)sizeof(next))
		return got == 1;
	return memcmp(rest, zeros, (size_t)got) && memcmp(rest, next, sizeof(next));
}

off_t kb_salvage_search(struct kb_seg *seg, off_t pos, int64_t first, int64_t end)
{
	struct kbr_batch batch;
	char buf[65536];
	ssize_t got, at;
	off_t behind;

	for (; pos < seg->size; pos += at) {
		got = kb_seg_read(seg, buf, sizeof(buf), pos);
		if (got < HEADER)
			break;
		for (at = 0; at + HEADER <= got; at++) {
			if (buf[at + offsetof(struct kbr_batch_wire, magic)] != KBR_BATCH_MAGIC ||
			    kbr_batch_decode(&batch, buf + at, HEADER) ||
			    batch.base_offset < first || kbr_batch_last_offset(&batch) >= end ||
			    !kb_salvage_load(seg, pos + at))
				continue;
			behind = pos + at;
			if (!is_embedded(seg, &behind))
				return pos + at;
			at = behind - pos;
		}
	}
	return seg->size;
}

static bool load_as(struct kb_seg *seg, off_t pos, off_t size, int64_t offset)
{
	struct kbr_batch_wire *wire;

	if (size < HEADER || size > KBR_BATCH_BYTES_MAX || size > seg->size - pos)
		return false;
	seg->room = (size_t)size;
	seg->data = kb_realloc(seg->data, seg->room);
	wire = seg->data;
	if (kb_seg_read(seg, wire, seg->room, pos) != size || kbr_batch_check_crc(wire, seg->room))
		return false;
	wire->length = htobe32((uint32_t)size - KBR_BATCH_PREFIX_LEN);
	wire->magic = KBR_BATCH_MAGIC;
	if (kb_be(wire, 8) < 0)
		wire->base_offset = htobe64((uint64_t)offset);
	seg->pos = pos;
	seg->next = pos + size;
	return !kbr_batch_decode(&seg->batch, wire, seg->room);
}

bool kb_salvage_rebuild(struct kb_seg *seg, off_t pos, off_t until, int64_t offset)
{
	struct kbr_batch_wire wire;

	return kb_seg_read(seg, &wire, HEADER, pos) == HEADER &&
	       (load_as(seg, pos, (off_t)be32toh(wire.length) + KBR_BATCH_PREFIX_LEN, offset) ||
		load_as(seg, pos, until - pos, offset));
}
