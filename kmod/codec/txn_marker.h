/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Transaction markers: control batches with which a coordinator ends the transaction of a
 * producer in a partition, in Kafka's format.
 */
#ifndef _KBR_CODEC_TXN_MARKER_H
#define _KBR_CODEC_TXN_MARKER_H

#include <linux/types.h>

#include "codec/batch.h"
#include "codec/record.h"

/* Room for a marker's batch */
#define KBR_TXN_MARKER_BYTES	96

/**
 * struct kbr_txn_marker - how a transaction has ended
 * @producer_id: its producer
 * @producer_epoch: the producer's epoch from this marker on
 * @coordinator_epoch: epoch of the coordinator that sent the marker
 * @commit: true for COMMIT, false for ABORT
 * @raised: the end raised the epoch, so the marker ends only a transaction of epoch @producer_epoch - 1
 *	(transaction.version 2). This flag is not stored in the batch
 * @guard: if not 0, the marker ends only a transaction that has been open and unchanged since the
 *	log's count of producer changes was below this. It is not stored either
 */
struct kbr_txn_marker {
	s64 producer_id;
	s16 producer_epoch;
	s32 coordinator_epoch;
	bool commit;
	bool raised;
	u64 guard;
};

/**
 * kbr_txn_marker_build() - write the batch of @marker at @buf, KBR_TXN_MARKER_BYTES long
 * @batch: out: its header
 *
 * Return: its size.
 */
size_t kbr_txn_marker_build(void *buf, const struct kbr_txn_marker *marker, s64 now_ms,
			    struct kbr_batch *batch);

/**
 * kbr_txn_marker_parse() - read a control batch
 * @buf: the whole batch
 *
 * Return: 1 with @marker set; 0 if the batch is another kind of control batch, or compaction has emptied it; -EBADMSG.
 */
int kbr_txn_marker_parse(const struct kbr_batch *batch, const void *buf,
			 struct kbr_txn_marker *marker);

/** kbr_txn_marker_of() - like kbr_txn_marker_parse(), for the already parsed record of a control batch; 1 or 0 */
int kbr_txn_marker_of(const struct kbr_batch *batch, const struct kbr_record *rec,
		      struct kbr_txn_marker *marker);

#endif /* _KBR_CODEC_TXN_MARKER_H */
