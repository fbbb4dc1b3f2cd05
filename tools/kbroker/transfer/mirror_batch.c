// SPDX-License-Identifier: GPL-2.0-or-later
/* Batches as a mirror takes them; see mirror_batch.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/limits.h"
#include "codec/record.h"
#include "codec/varint.h"
#include "kbroker.h"
#include "pack.h"
#include "transfer/mirror_batch.h"
#include "transfer/sink.h"

#include <kbroker/batch.h>

/* A record's lengths and deltas take at most this many bytes, including those that kbr_varint_write() may overwrite. */
#define RECORD_EXTRA	64
/* Larger gaps get empty batches: share consumers pass over those at once, but take each offset of the others. */
#define GAP_MAX		1000

/**
 * struct kb_batcher - consecutive batches in one buffer
 * @buf: the finished batches, then the open one
 * @room: bytes of @buf
 * @done: bytes of the finished batches
 * @len: bytes in use; @done if no batch is open
 * @open: header of the open batch
 * @end: the offset after the last record
 * @batch_bytes: the size at which a batch ends
 * @codec: enum kbroker_codec
 * @packer: its compressor, NULL without one
 * @packed: output of @packer
 * @packed_room: bytes of @packed
 */
struct kb_batcher {
	uint8_t *buf;
	size_t room;
	size_t done;
	size_t len;
	struct kbr_batch open;
	int64_t end;
	size_t batch_bytes;
	int codec;
	struct kbl_packer *packer;
	uint8_t *packed;
	size_t packed_room;
};

static void detach_header(struct kbr_batch *batch)
{
	batch->attributes &= ~KBR_BATCH_TRANSACTIONAL;
	batch->producer_id = -1;
	batch->producer_epoch = -1;
	batch->base_sequence = -1;
}

static struct kbr_batch new_header(int64_t base, int64_t timestamp)
{
	struct kbr_batch batch = {
		.base_offset = base,
		.size = KBR_BATCH_HEADER_LEN,
		.leader_epoch = -1,
		.base_timestamp = timestamp,
		.max_timestamp = timestamp,
	};

	detach_header(&batch);
	return batch;
}

static void seal(const struct kbr_batch *batch, void *buf)
{
	kbr_batch_encode_header(batch, buf);
	kbr_batch_seal(buf, batch->size);
}

void kb_batch_make_empty(void *buf, int64_t base, int32_t count)
{
	struct kbr_batch batch = new_header(base, -1);

	batch.last_offset_delta = count - 1;
	seal(&batch, buf);
}

void kb_batch_detach(void *buf, size_t size)
{
	struct kbr_batch batch;

	if (kbr_batch_decode(&batch, buf, size) ||
	    (batch.producer_id == -1 && !(batch.attributes & KBR_BATCH_TRANSACTIONAL)))
		return;
	detach_header(&batch);
	seal(&batch, buf);
}

struct kb_batcher *kb_batcher_new(size_t batch_bytes, int codec)
{
	struct kb_batcher *batcher = kb_alloc(sizeof(*batcher));

	*batcher = (struct kb_batcher) { .batch_bytes = batch_bytes, .codec = codec };
	/* Without a compressor the batches stay as they are. */
	if (codec != KBROKER_CODEC_NONE && kbl_packer_new(&batcher->packer, codec, KBROKER_LEVEL_DEFAULT))
		batcher->packer = NULL;
	return batcher;
}

void kb_batcher_free(struct kb_batcher *batcher)
{
	if (!batcher)
		return;
	kbl_packer_free(batcher->packer);
	free(batcher->packed);
	free(batcher->buf);
	free(batcher);
}

void kb_batcher_reset(struct kb_batcher *batcher, int64_t base)
{
	batcher->done = 0;
	batcher->len = 0;
	batcher->end = base;
}

/* Room for @more bytes at the end of the buffer */
static uint8_t *reserve(struct kb_batcher *batcher, size_t more)
{
	if (more > batcher->room - batcher->len) {
		batcher->room = batcher->len + more + batcher->len / 2;
		batcher->buf = kb_realloc(batcher->buf, batcher->room);
	}
	return batcher->buf + batcher->len;
}

/* Compress the open batch if that makes it smaller, and if brokers would expand it. */
static void pack(struct kb_batcher *batcher)
{
	uint8_t *records = batcher->buf + batcher->done + KBR_BATCH_HEADER_LEN;
	size_t len = batcher->buf + batcher->len - records;
	ssize_t packed;

	if (len > KBR_UNPACKED_BYTES_MAX)
		return;
	if (kbl_pack_bound(batcher->packer, len) > batcher->packed_room) {
		batcher->packed_room = kbl_pack_bound(batcher->packer, len);
		batcher->packed = kb_realloc(batcher->packed, batcher->packed_room);
	}
	packed = kbl_pack(batcher->packer, records, len, batcher->packed);
	if (packed < 0 || (size_t)packed >= len)
		return;
	memcpy(records, batcher->packed, packed);
	batcher->len -= len - packed;
	batcher->open.attributes |= batcher->codec;
}

static void finish(struct kb_batcher *batcher)
{
	if (batcher->len == batcher->done)
		return;
	if (batcher->packer)
		pack(batcher);
	batcher->open.size = batcher->len - batcher->done;
	batcher->open.last_offset_delta = batcher->end - 1 - batcher->open.base_offset;
	seal(&batcher->open, batcher->buf + batcher->done);
	batcher->done = batcher->len;
}

/* Begin the batch for @rec. It covers a small gap before the record. */
static void begin(struct kb_batcher *batcher, const struct kbr_record *rec, bool append_time)
{
	while (rec->offset - batcher->end > GAP_MAX) {
		int32_t span = MIN(rec->offset - batcher->end, KB_BATCH_SPAN_MAX);

		kb_batch_make_empty(reserve(batcher, KBR_BATCH_HEADER_LEN), batcher->end, span);
		batcher->len += KBR_BATCH_HEADER_LEN;
		batcher->end += span;
	}
	batcher->done = batcher->len;
	batcher->open = new_header(batcher->end, rec->timestamp);
	batcher->open.attributes = append_time ? KBR_BATCH_APPEND_TIME : 0;
	reserve(batcher, KBR_BATCH_HEADER_LEN);
	batcher->len += KBR_BATCH_HEADER_LEN;
}

/* Can @rec, which takes at most @size bytes, be added to the open batch? */
static bool fits(const struct kb_batcher *batcher, const struct kbr_record *rec, size_t size, bool append_time)
{
	const struct kbr_batch *open = &batcher->open;
	int64_t delta;

	if (batcher->len == batcher->done || batcher->len - batcher->done + size > batcher->batch_bytes ||
	    rec->offset - batcher->end > GAP_MAX || rec->offset - open->base_offset >= KB_BATCH_SPAN_MAX ||
	    __builtin_sub_overflow(rec->timestamp, open->base_timestamp, &delta))
		return false;
	/* All records of a batch have its LogAppendTime. */
	return open->attributes & KBR_BATCH_APPEND_TIME ? append_time && !delta : !append_time;
}

static uint8_t *put_bytes(uint8_t *at, const uint8_t *bytes, uint32_t len)
{
	at = kbr_varlong_encode(at, bytes ? (int64_t)len : -1);
	return bytes ? mempcpy(at, bytes, len) : at;
}

static size_t bytes_size(const uint8_t *bytes, uint32_t len)
{
	return bytes ? kbr_varlong_size(len) + len : 1;
}

int kb_batcher_add(struct kb_batcher *batcher, const struct kbr_record *rec, bool append_time)
{
	size_t size = (size_t)rec->key_len + rec->value_len + rec->headers_len + RECORD_EXTRA;
	struct kbr_batch *open = &batcher->open;
	int64_t time_delta, offset_delta;
	uint8_t *at;

	if (rec->offset < batcher->end || rec->offset == INT64_MAX)
		return -ERANGE;
	if (size > KBR_BATCH_BYTES_MAX - KBR_BATCH_HEADER_LEN || rec->headers_count > KBR_RECORD_HEADERS_MAX)
		return -EMSGSIZE;
	if (rec->offset - batcher->end > KB_SINK_SKIP_MAX)
		return -EOVERFLOW;
	if (rec->timestamp < -1)
		return -ETIME;
	if (!fits(batcher, rec, size, append_time)) {
		finish(batcher);
		begin(batcher, rec, append_time);
	}
	time_delta = rec->timestamp - open->base_timestamp;
	offset_delta = rec->offset - open->base_offset;
	at = kbr_varlong_encode(reserve(batcher, size),
				1 + kbr_varlong_size(time_delta) + kbr_varlong_size(offset_delta) +
				bytes_size(rec->key, rec->key_len) + bytes_size(rec->value, rec->value_len) +
				kbr_varlong_size(rec->headers_count) + rec->headers_len);
	*at++ = 0;	/* attributes */
	at = kbr_varlong_encode(at, time_delta);
	at = kbr_varlong_encode(at, offset_delta);
	at = put_bytes(at, rec->key, rec->key_len);
	at = put_bytes(at, rec->value, rec->value_len);
	at = kbr_varlong_encode(at, rec->headers_count);
	if (rec->headers_len)
		at = mempcpy(at, rec->headers, rec->headers_len);
	batcher->len = at - batcher->buf;
	batcher->end = rec->offset + 1;
	open->records_count++;
	if (rec->timestamp > open->max_timestamp)
		open->max_timestamp = rec->timestamp;
	return 0;
}

void kb_batcher_cover(struct kb_batcher *batcher, int64_t end)
{
	if (batcher->len != batcher->done && end > batcher->end && end - batcher->open.base_offset <= KB_BATCH_SPAN_MAX)
		batcher->end = end;
}

int64_t kb_batcher_end(const struct kb_batcher *batcher)
{
	return batcher->end;
}

size_t kb_batcher_bytes(const struct kb_batcher *batcher)
{
	return batcher->len;
}

const void *kb_batcher_take(struct kb_batcher *batcher, size_t *len)
{
	finish(batcher);
	*len = batcher->done;
	kb_batcher_reset(batcher, batcher->end);
	return batcher->buf;
}
