// SPDX-License-Identifier: LGPL-2.1-or-later
/* Reading the records of batches in memory, with checksums and decompression. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/batch.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "reader.h"

int kbroker_reader_new(struct kbroker_reader **reader)
{
	*reader = calloc(1, sizeof(**reader));
	return *reader ? 0 : -ENOMEM;
}

void kbl_reader_release(struct kbroker_reader *reader)
{
	kbr_unpacked_release(&reader->unpacked);
}

void kbroker_reader_free(struct kbroker_reader *reader)
{
	if (!reader)
		return;
	kbl_reader_release(reader);
	free(reader);
}

void kbroker_reader_set(struct kbroker_reader *reader, const void *data, size_t len, int64_t offset)
{
	kbl_reader_release(reader);
	memset(reader, 0, sizeof(*reader));
	reader->pos = data;
	reader->end = reader->pos + len;
	reader->from = offset;
	reader->offset = offset;
}

int64_t kbroker_reader_position(const struct kbroker_reader *reader)
{
	s64 next = reader->unpacked.data ? reader->it.next_offset : 0;

	return next > reader->offset ? next : reader->offset;
}

/* Passes over the records of a new batch that are below reader->from; 0 or an error */
static int kbl_reader_skip(struct kbroker_reader *reader)
{
	struct kbr_record_iter before;
	struct kbr_record rec;
	int ret;

	if (likely(reader->it.batch.base_offset >= reader->from))
		return 0;
	do {
		before = reader->it;
		ret = kbr_record_next(&reader->it, &rec);
	} while (ret > 0 && rec.offset < reader->from);
	if (ret > 0)
		reader->it = before;
	return ret < 0 ? ret : 0;
}

/* Begin the next batch that has records to show: 1, 0 at the end, or an error */
static int kbl_reader_next_batch(struct kbroker_reader *reader)
{
	struct kbr_batch batch;
	int err;

	for (;;) {
		size_t left = reader->end - reader->pos;

		kbr_unpacked_release(&reader->unpacked);
		if (!left)
			return 0;
		if (kbr_batch_decode(&batch, reader->pos, left) || batch.size > left ||
		    kbr_batch_check_crc(reader->pos, batch.size))
			return -EBADMSG;
		if (kbr_batch_last_offset(&batch) >= reader->from && batch.records_count &&
		    !(batch.attributes & KBR_BATCH_CONTROL))
			break;
		reader->pos += batch.size;
		if (kbr_batch_last_offset(&batch) >= reader->offset)
			reader->offset = kbr_batch_last_offset(&batch) + 1;
	}
	err = kbr_unpack(&batch, reader->pos, KBR_UNPACKED_BYTES_MAX, &reader->unpacked);
	if (err)
		return err;
	kbr_record_iter_init(&reader->it, &batch, reader->unpacked.data, reader->unpacked.len);
	reader->pos += batch.size;
	/* The position follows the records, also through batches that a caller has put out of order. */
	if (batch.base_offset < reader->offset)
		reader->offset = reader->from;
	err = kbl_reader_skip(reader);
	return err ? err : 1;
}

static int kbl_reader_end_batch(struct kbroker_reader *reader)
{
	s64 last = kbr_batch_last_offset(&reader->it.batch);

	/* compaction may have taken the last records of a batch, not their offsets */
	if (reader->unpacked.data && last >= reader->offset)
		reader->offset = last + 1;
	return kbl_reader_next_batch(reader);
}

int kbl_reader_next_other(struct kbroker_reader *reader, struct kbroker_message *message)
{
	struct kbr_record rec;
	int ret;

	if (reader->err)
		return reader->err;
	reader->it.head.left += reader->quick;
	reader->quick = 0;
	for (;;) {
		ret = reader->unpacked.data ? kbr_record_next(&reader->it, &rec) : 0;
		if (ret > 0)
			break;
		if (!ret)
			ret = kbl_reader_end_batch(reader);
		if (ret <= 0) {
			reader->err = ret;
			return ret;
		}
	}
	/* Records with headers often come in runs, and kbl_reader_next_alike() cannot read them. */
	if (!rec.headers_count) {
		reader->quick = reader->it.head.left;
		reader->it.head.left = 0;
	}
	message->key = rec.key;
	message->key_len = rec.key_len;
	message->value = rec.value;
	message->value_len = rec.value_len;
	message->headers = rec.headers;
	message->headers_len = rec.headers_len;
	message->headers_count = rec.headers_count;
	message->offset = rec.offset;
	message->timestamp = rec.timestamp;
	message->leader_epoch = reader->it.batch.leader_epoch;
	return 1;
}

int kbroker_reader_next(struct kbroker_reader *reader, struct kbroker_message *message)
{
	if (likely(kbl_reader_next_alike(reader, message)))
		return 1;
	kbl_reader_count_back(reader);
	return kbl_reader_next_other(reader, message);
}
