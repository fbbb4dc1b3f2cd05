/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Batches for mirror topics. They carry their own offsets, may have offsets without a record, and
 * belong to no producer and no transaction.
 */
#ifndef KBROKER_TOOL_MIRROR_BATCH_H
#define KBROKER_TOOL_MIRROR_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct kbr_record;

/* The most offsets that one batch covers */
#define KB_BATCH_SPAN_MAX	INT32_MAX

/** kb_batch_make_empty() - write a batch of KBR_BATCH_HEADER_LEN bytes that covers @count offsets from @base on */
void kb_batch_make_empty(void *buf, int64_t base, int32_t count);

/**
 * kb_batch_detach() - remove producer id and transaction from a stored batch of committed data, in place
 * @buf: the whole batch, whose checksum the caller has verified; no control batch
 *
 * The checksum is computed again only if something has changed.
 */
void kb_batch_detach(void *buf, size_t size);

/** struct kb_batcher - builds consecutive batches in memory from records with rising offsets */
struct kb_batcher;

/**
 * kb_batcher_new() - create a batcher that begins at offset 0
 * @batch_bytes: a batch ends before it exceeds this size, unless it has only one record
 * @codec: enum kbroker_codec
 */
struct kb_batcher *kb_batcher_new(size_t batch_bytes, int codec);
void kb_batcher_free(struct kb_batcher *batcher);
/** kb_batcher_reset() - drop the buffered batches; the next batch begins at @base */
void kb_batcher_reset(struct kb_batcher *batcher, int64_t base);

/**
 * kb_batcher_add() - copy a record; the offsets that it leaves out are covered, too
 * @rec: offset, timestamp, key, value, and headers in Kafka's encoding (codec/record.h)
 * @append_time: its timestamp is a LogAppendTime
 *
 * Return: 0; -ERANGE its offset is below kb_batcher_end(); -EMSGSIZE no broker takes a record of this size;
 * -EOVERFLOW it leaves out more than KB_SINK_SKIP_MAX offsets; -ETIME its timestamp is before 1970.
 */
int kb_batcher_add(struct kb_batcher *batcher, const struct kbr_record *rec, bool append_time);
/**
 * kb_batcher_cover() - extend the open batch's offset range up to @end without adding records
 *
 * Nothing happens if no batch is open, or if the range would exceed KB_BATCH_SPAN_MAX.
 */
void kb_batcher_cover(struct kb_batcher *batcher, int64_t end);
/** kb_batcher_end() - the offset after the last one that is covered, or the base */
int64_t kb_batcher_end(const struct kb_batcher *batcher);
/** kb_batcher_bytes() - about how many bytes kb_batcher_take() would return */
size_t kb_batcher_bytes(const struct kb_batcher *batcher);
/**
 * kb_batcher_take() - finish the open batch, and return all batches for kb_sink_write()
 * @len: result: their bytes, 0 if there are none
 *
 * They stay valid until the next call with @batcher, which continues at kb_batcher_end().
 */
const void *kb_batcher_take(struct kb_batcher *batcher, size_t *len);

#endif /* KBROKER_TOOL_MIRROR_BATCH_H */
