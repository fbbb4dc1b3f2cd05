/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * The reader of batches, shared by reader.c and by the consumer, which embeds a reader.
 *
 * kbl_reader_next_alike() is inlined where records are returned to the caller, and calls
 * nothing: saving registers for a call would cost as much as a third of the work. All
 * other cases are in kbl_reader_next_other().
 */
#ifndef _KB_LIB_READER_H
#define _KB_LIB_READER_H

#include <kbroker/batch.h>

#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "codec/record_parse.h"

/**
 * struct kbroker_reader - an iterator over batches; initialize to zero
 * @it: the walk over the current batch's records
 * @quick: number of records that the fast path, kbl_reader_next_alike(), may still try to read
 * @pos: the next batch
 * @end: end of the batches
 * @offset: offset after the batches that were passed
 * @from: records below it are skipped
 * @unpacked: the records of the current batch
 * @err: the error that ended the iteration, or 0
 */
struct kbroker_reader {
	struct kbr_record_iter it;
	s32 quick;
	const u8 *pos;
	const u8 *end;
	s64 offset;
	s64 from;
	struct kbr_unpacked unpacked;
	int err;
};

/** kbl_reader_release() - free the buffers of @reader */
void kbl_reader_release(struct kbroker_reader *reader);

/**
 * kbl_reader_next_alike() - fast path of kbroker_reader_next(), for a record that is laid out like the previous one
 *
 * Return: true if @message has the record. After false, @message may have changed, and the caller must call
 * kbl_reader_count_back() and then kbl_reader_next_other().
 */
static __always_inline bool kbl_reader_next_alike(struct kbroker_reader *reader,
						  struct kbroker_message *message)
{
	struct kbr_record_iter *it = &reader->it;
	const u8 *p = it->pos, *next, *bytes;
	u64 moved;
	u32 len;

	/* Decrementing first saves instructions. For the same reason, the caller undoes the decrement on failure. */
	if (unlikely(--reader->quick < 0))
		return false;
	if (unlikely(!kbr_record_read_head(&p, it->limit, &it->head, &moved, &next) ||
		     (moved && !kbr_record_iter_move(it, moved))))
		return false;
	if (unlikely(!kbr_record_read_key(&p, next, &bytes, &len)))
		return false;
	/* Store each field at once, so that it occupies no register while the next field is parsed. */
	message->key = bytes;
	message->key_len = len;
	if (unlikely(!kbr_record_read_value(p, next, &bytes, &len)))
		return false;
	message->value = bytes;
	message->value_len = len;
	message->headers = next;
	message->headers_len = 0;
	message->headers_count = 0;
	message->offset = it->next_offset;
	message->timestamp = it->timestamp;
	message->leader_epoch = it->batch.leader_epoch;
	kbr_record_iter_step(it, next);
	return true;
}

/** kbl_reader_next_other() - kbroker_reader_next() for any record; call kbl_reader_count_back() first */
int kbl_reader_next_other(struct kbroker_reader *reader, struct kbroker_message *message);

static inline void kbl_reader_count_back(struct kbroker_reader *reader)
{
	reader->quick++;
}

/** kbl_reader_is_in_batch() - whether the current batch has more records */
static inline bool kbl_reader_is_in_batch(const struct kbroker_reader *reader)
{
	return reader->quick || reader->it.head.left;
}

#endif /* _KB_LIB_READER_H */
