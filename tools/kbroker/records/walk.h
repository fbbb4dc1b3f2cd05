/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Walking the records of a batch, for "consume" and the "log" commands. */
#ifndef KBROKER_TOOL_RECORDS_WALK_H
#define KBROKER_TOOL_RECORDS_WALK_H

#include "codec/batch.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "records/record.h"

/**
 * struct kb_batch_walk - walks the records of one batch, unpacking it
 * @it: iterator of the codec
 * @unpacked: the records
 * @headers: room for the headers of the current record
 * @room: headers that fit
 */
struct kb_batch_walk {
	struct kbr_record_iter it;
	struct kbr_unpacked unpacked;
	struct kb_bytes *headers;
	size_t room;
};

int kb_walk_start(struct kb_batch_walk *walk, const struct kbr_batch *batch, const void *data);
int kb_walk_next(struct kb_batch_walk *walk, struct kb_rec *rec);
void kb_walk_end(struct kb_batch_walk *walk);

#endif /* KBROKER_TOOL_RECORDS_WALK_H */
