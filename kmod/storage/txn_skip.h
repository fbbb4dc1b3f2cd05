/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Finds the batches that belong to aborted transactions. Readers of committed records skip their data, and
 * compaction removes it.
 */
#ifndef _KBR_STORAGE_TXN_SKIP_H
#define _KBR_STORAGE_TXN_SKIP_H

#include "codec/batch.h"
#include "storage/txn_abort.h"

/** kbr_aborted_list_sort() - bring @list into the order that the functions below need */
void kbr_aborted_list_sort(struct kbr_aborted_list *list);

/** kbr_aborted_list_find() - the aborted transaction to which a data batch or marker belongs, or NULL */
struct kbr_txn_aborted *kbr_aborted_list_find(const struct kbr_aborted_list *list,
					      const struct kbr_batch *batch);

/**
 * kbr_aborted_list_end() - find the markers of transactions of which only the first offset is known
 * @list: sorted; @last is S64_MAX where the marker is unknown
 * @data: whole batches, which may include the markers
 * @len: bytes at @data
 */
void kbr_aborted_list_end(struct kbr_aborted_list *list, const u8 *data, size_t len);

/**
 * kbr_aborted_list_drop() - remove the data of aborted transactions from @data
 * @list: sorted
 * @data: whole batches; a malformed one, and what follows it, stays
 * @len: bytes at @data
 *
 * Markers stay. Return: bytes that are left.
 */
size_t kbr_aborted_list_drop(const struct kbr_aborted_list *list, u8 *data, size_t len);

#endif /* _KBR_STORAGE_TXN_SKIP_H */
