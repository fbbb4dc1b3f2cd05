/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows the transactions of a log batch by batch, to tell which of them were aborted. */
#ifndef KBROKER_TOOL_LOG_TXNS_H
#define KBROKER_TOOL_LOG_TXNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "codec/batch.h"

/**
 * struct kb_abort - a transaction marker that may have aborted a transaction
 * @producer: its producer
 * @last: its offset
 * @after: offset of the producer's marker before it, -1 if the log has none
 * @first: first batch of the transaction that the log still has, @last if it has none
 * @stable: first batch of the oldest transaction that is still open; else the offset after @last
 *
 * The log may have lost older batches, so the true @first and @stable can be lower.
 */
struct kb_abort {
	int64_t producer;
	int64_t last;
	int64_t after;
	int64_t first;
	int64_t stable;
};

TAILQ_HEAD(kb_txn_list, kb_txn_producer);

/**
 * struct kb_txns - the transaction state after the batches so far
 * @producers: by id, for tsearch(3)
 * @open: the producers with an open transaction, the oldest first
 * @aborts: the markers that may have aborted a transaction, in log order
 * @count: entries of @aborts; the caller may set it to 0
 * @room: allocated entries
 */
struct kb_txns {
	void *producers;
	struct kb_txn_list open;
	struct kb_abort *aborts;
	size_t count;
	size_t room;
};

void kb_txns_init(struct kb_txns *txns);
/** kb_txns_note() - process the next batch; @data is the whole batch */
void kb_txns_note(struct kb_txns *txns, const struct kbr_batch *batch, const void *data);
/** kb_txns_is_open() - once all batches are noted: is @batch in a transaction that has not ended? */
bool kb_txns_is_open(struct kb_txns *txns, const struct kbr_batch *batch);
/** kb_txns_committed() - once all batches are noted: is @batch in no transaction, or in a committed one? */
bool kb_txns_committed(struct kb_txns *txns, const struct kbr_batch *batch);
void kb_txns_release(struct kb_txns *txns);

#endif /* KBROKER_TOOL_LOG_TXNS_H */
