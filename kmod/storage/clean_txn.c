// SPDX-License-Identifier: GPL-2.0-only
/*
 * Compaction's view of transactions. Data of an aborted transaction is removed at once. A marker stays as long
 * as any data of its transaction does; otherwise readers, and producer state that is rebuilt from the log,
 * would consider the transaction open.
 */
#include <linux/kernel.h>
#include <linux/slab.h>

#include "codec/txn_marker.h"
#include "storage/clean.h"
#include "storage/txn_skip.h"

/* A log with more aborted transactions than this cannot be compacted. */
#define KBR_CLEAN_TXNS_MAX	(1u << 22)

void kbr_clean_txns_init(struct kbr_clean_txns *txns)
{
	memset(txns, 0, sizeof(*txns));
	xa_init(&txns->open);
}

void kbr_clean_txns_release(struct kbr_clean_txns *txns)
{
	kvfree(txns->aborted.txn);
	xa_destroy(&txns->open);
}

int kbr_clean_txns_load(struct kbr_clean_txns *txns, struct kbr_log *log)
{
	int err;

	txns->aborted.max = KBR_CLEAN_TXNS_MAX;
	err = kbr_aborts_list(log, 0, S64_MAX, &txns->aborted);
	if (!err)
		kbr_aborted_list_sort(&txns->aborted);
	return err;
}

int kbr_clean_txns_judge(struct kbr_clean_txns *txns, const struct kbr_batch *batch, const void *buf,
			 struct kbr_txn_aborted **kept)
{
	struct kbr_txn_marker marker;
	struct kbr_txn_aborted *txn;
	int ret;

	*kept = NULL;
	if (!(batch->attributes & KBR_BATCH_TRANSACTIONAL) || batch->producer_id < 0)
		return 0;
	txn = kbr_aborted_list_find(&txns->aborted, batch);
	if (!(batch->attributes & KBR_BATCH_CONTROL)) {
		if (txn) {
			txn->seen = true;
			return 1;
		}
		return xa_err(xa_store(&txns->open, batch->producer_id, xa_mk_value(1),
				       GFP_KERNEL_ACCOUNT));
	}
	/* An earlier pass has emptied this marker. */
	if (!batch->records_count)
		return 1;
	ret = kbr_txn_marker_parse(batch, buf, &marker);
	if (ret <= 0)
		return ret;
	if (marker.commit)
		return !xa_erase(&txns->open, batch->producer_id);
	if (!txn || txn->last != kbr_batch_last_offset(batch) || !txn->seen)
		return 1;
	*kept = txn;
	return 0;
}
