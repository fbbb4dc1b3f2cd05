// SPDX-License-Identifier: GPL-2.0-only
/* Batches of aborted transactions; see txn_skip.h. */
#include <linux/kernel.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "storage/txn_skip.h"

/* By producer and first offset: the transactions of a producer do not overlap. */
static int kbr_aborted_order(const void *pa, const void *pb)
{
	const struct kbr_txn_aborted *a = pa, *b = pb;

	if (a->producer != b->producer)
		return a->producer < b->producer ? -1 : 1;
	return a->first < b->first ? -1 : a->first > b->first;
}

void kbr_aborted_list_sort(struct kbr_aborted_list *list)
{
	if (list->count > 1)
		sort(list->txn, list->count, sizeof(*list->txn), kbr_aborted_order, NULL);
}

/* Returns the last transaction of @producer that began at or before @offset, or NULL. */
static struct kbr_txn_aborted *kbr_aborted_before(const struct kbr_aborted_list *list, s64 producer,
						  s64 offset)
{
	const struct kbr_txn_aborted wanted = { .producer = producer, .first = offset };
	size_t lo = 0, hi = list->count;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (kbr_aborted_order(&list->txn[mid], &wanted) <= 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo && list->txn[lo - 1].producer == producer ? &list->txn[lo - 1] : NULL;
}

struct kbr_txn_aborted *kbr_aborted_list_find(const struct kbr_aborted_list *list,
					      const struct kbr_batch *batch)
{
	s64 offset = kbr_batch_last_offset(batch);
	struct kbr_txn_aborted *txn;

	if (!(batch->attributes & KBR_BATCH_TRANSACTIONAL))
		return NULL;
	txn = kbr_aborted_before(list, batch->producer_id, offset);
	return txn && txn->last >= offset ? txn : NULL;
}

void kbr_aborted_list_end(struct kbr_aborted_list *list, const u8 *data, size_t len)
{
	struct kbr_txn_aborted *txn;
	struct kbr_batch batch;
	size_t at = 0;

	while (at < len && !kbr_batch_decode(&batch, data + at, len - at) && batch.size <= len - at) {
		at += batch.size;
		if (!(batch.attributes & KBR_BATCH_CONTROL))
			continue;
		txn = kbr_aborted_before(list, batch.producer_id, batch.base_offset);
		if (txn && txn->last == S64_MAX)
			txn->last = batch.base_offset;
	}
}

size_t kbr_aborted_list_drop(const struct kbr_aborted_list *list, u8 *data, size_t len)
{
	size_t at = 0, kept = 0, size;
	struct kbr_batch batch;
	bool drop;

	while (at < len) {
		drop = false;
		size = len - at;
		if (!kbr_batch_decode(&batch, data + at, size) && batch.size <= size) {
			size = batch.size;
			drop = !(batch.attributes & KBR_BATCH_CONTROL) &&
			       kbr_aborted_list_find(list, &batch);
		}
		if (!drop) {
			if (kept != at)
				memmove(data + kept, data + at, size);
			kept += size;
		}
		at += size;
	}
	return kept;
}
