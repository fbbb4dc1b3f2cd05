/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records in a buffer of whole batches. */
#ifndef KBROKER_TOOL_BACKUP_BATCHES_H
#define KBROKER_TOOL_BACKUP_BATCHES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "codec/record.h"

/* A nonzero result ends the walk and is returned to the caller. */
typedef int (*kb_record_visit)(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec);

static inline bool kb_batch_has_records(const struct kbr_batch *batch)
{
	return batch->records_count && !(batch->attributes & KBR_BATCH_CONTROL);
}

/* A repair leaves such a batch for lost records. Other empty ones have the base timestamp -1. */
static inline bool kb_batch_is_hole(const struct kbr_batch *batch)
{
	return !batch->records_count && batch->producer_id < 0 && !batch->base_timestamp;
}

/* A tier returns its batches without their leader epochs, and these two allow for that. */

/** kb_headers_equal() - are these the headers of the same batch? */
bool kb_headers_equal(const uint8_t *a, const uint8_t *b);
/** kb_header_has_digest() - is @digest the SHA-256 of the header of this batch? */
bool kb_header_has_digest(const uint8_t *header, const uint8_t *digest);

/** kb_record_digest() - the SHA-256 of all that a record has, including its offset and headers */
void kb_record_digest(const struct kbr_record *rec, uint8_t *digest);

struct kb_run;

/** kb_run_count_batch() - add @batch to the records and times of @run */
void kb_run_count_batch(struct kb_run *run, const struct kbr_batch *batch);

/**
 * kb_batches_walk() - visit the records with offsets from @from up to @to, without markers
 *
 * Return: 0, what @visit returned, or a negative errno if a batch cannot be read.
 */
int kb_batches_walk(const uint8_t *data, size_t len, int64_t from, int64_t to, kb_record_visit visit, void *arg);

#endif /* KBROKER_TOOL_BACKUP_BATCHES_H */
