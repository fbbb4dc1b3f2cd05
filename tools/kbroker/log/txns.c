// SPDX-License-Identifier: GPL-2.0-or-later
/* The transactions of a log; see txns.h. */
#include <search.h>
#include <stdlib.h>

#include "codec/txn_marker.h"
#include "kbroker.h"
#include "log/txns.h"

/**
 * struct kb_txn_producer - a transactional producer
 * @id: its id
 * @first: first offset of its open transaction, -1 if it has none
 * @marker: offset of its last marker, -1 if it has none
 * @node: in kb_txns.open
 */
struct kb_txn_producer {
	int64_t id;
	int64_t first;
	int64_t marker;

	TAILQ_ENTRY(kb_txn_producer) node;
};

static int compare_ids(const void *a, const void *b)
{
	const struct kb_txn_producer *x = a, *y = b;

	return (x->id > y->id) - (x->id < y->id);
}

static struct kb_txn_producer *producer_of(struct kb_txns *txns, int64_t id)
{
	struct kb_txn_producer key = { .id = id, .first = -1, .marker = -1 };
	struct kb_txn_producer **found = tsearch(&key, &txns->producers, compare_ids);

	if (!found)
		abort();
	if (*found == &key) {
		*found = kb_realloc(NULL, sizeof(key));
		**found = key;
	}
	return *found;
}

static void end_transaction(struct kb_txns *txns, struct kb_txn_producer *producer, int64_t last,
			    bool committed)
{
	struct kb_abort ended = {
		.producer = producer->id, .last = last, .after = producer->marker, .first = last,
	};

	if (producer->first >= 0) {
		ended.first = producer->first;
		TAILQ_REMOVE(&txns->open, producer, node);
	}
	producer->first = -1;
	producer->marker = last;
	if (committed)
		return;
	ended.stable = TAILQ_EMPTY(&txns->open) ? last + 1 : TAILQ_FIRST(&txns->open)->first;
	if (txns->count == txns->room) {
		txns->room = txns->room ? 2 * txns->room : 64;
		txns->aborts = kb_realloc(txns->aborts, txns->room * sizeof(*txns->aborts));
	}
	txns->aborts[txns->count++] = ended;
}

void kb_txns_init(struct kb_txns *txns)
{
	*txns = (struct kb_txns){ 0 };
	TAILQ_INIT(&txns->open);
}

void kb_txns_note(struct kb_txns *txns, const struct kbr_batch *batch, const void *data)
{
	struct kb_txn_producer *producer;
	struct kbr_txn_marker marker;

	if (batch->producer_id < 0 || !(batch->attributes & KBR_BATCH_TRANSACTIONAL))
		return;
	producer = producer_of(txns, batch->producer_id);
	if (batch->attributes & KBR_BATCH_CONTROL) {
		/* A marker that compaction has emptied may have been of either kind. */
		end_transaction(txns, producer, kbr_batch_last_offset(batch),
				kbr_txn_marker_parse(batch, data, &marker) > 0 && marker.commit);
	} else if (batch->records_count && producer->first < 0) {
		producer->first = batch->base_offset;
		TAILQ_INSERT_TAIL(&txns->open, producer, node);
	}
}

bool kb_txns_is_open(struct kb_txns *txns, const struct kbr_batch *batch)
{
	const struct kb_txn_producer *producer;

	if (batch->producer_id < 0 || !(batch->attributes & KBR_BATCH_TRANSACTIONAL))
		return false;
	producer = producer_of(txns, batch->producer_id);
	return producer->first >= 0 && producer->first <= batch->base_offset;
}

bool kb_txns_committed(struct kb_txns *txns, const struct kbr_batch *batch)
{
	size_t low = 0, high = txns->count;

	if (batch->producer_id < 0 || !(batch->attributes & KBR_BATCH_TRANSACTIONAL))
		return true;
	if (kb_txns_is_open(txns, batch))
		return false;
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (txns->aborts[middle].last < batch->base_offset)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < txns->count; low++) {
		if (txns->aborts[low].producer == batch->producer_id)
			return txns->aborts[low].first > batch->base_offset;
		/* Its transaction had ended by then. */
		if (txns->aborts[low].stable > batch->base_offset)
			break;
	}
	return true;
}

void kb_txns_release(struct kb_txns *txns)
{
	tdestroy(txns->producers, free);
	free(txns->aborts);
}
