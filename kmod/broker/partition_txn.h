/* SPDX-License-Identifier: GPL-2.0-only */
/* Transactions in a partition: their markers, and which were aborted. */
#ifndef _KBR_BROKER_PARTITION_TXN_H
#define _KBR_BROKER_PARTITION_TXN_H

#include "broker/partition.h"
#include "codec/txn_marker.h"
#include "storage/txn_abort.h"

/**
 * kbr_partition_end_txn() - append the marker that ends a producer's transaction in @part
 * @p: out: @last_offset and @failures for kbr_partition_acked(): readers see the end of the
 *	transaction once the marker is committed. In: @defer_sync; the rest is overwritten
 *
 * Internal topics have transactions, too. The marker is appended even if no transaction is open: it may be a retry, or
 * the transaction wrote nothing here. Only a mirror omits such a marker, and sets @last_offset to -1.
 *
 * Context: process; does not wait for the unsynced bytes to fall.
 * Return: 0; -EKEYREVOKED a newer coordinator has ended a transaction of the producer; -EKEYEXPIRED the producer's
 * epoch is older than the known one; -EAGAIN too many bytes are unsynced, or the partition's groups are being loaded;
 * -EREMOTE, -ENOLINK, -EIO, -ENODEV, ... as kbr_partition_produce().
 */
int kbr_partition_end_txn(struct kbr_partition *part, const struct kbr_txn_marker *marker,
			  struct kbr_produce *p);

/** kbr_partition_txn_lost() - report an abort at @marker of records that may have been committed */
void kbr_partition_txn_lost(struct kbr_partition *part, s64 producer_id, s64 first, s64 marker);

/**
 * kbr_partition_marked() - kbr_partition_acked() for a transaction marker, which must also be on disk
 *
 * This holds even with flush.policy=async: the coordinator does not resend a marker after a power failure, so the
 * transaction would stay open forever.
 */
int kbr_partition_marked(const struct kbr_partition *part, s64 offset, u32 failures);
/**
 * kbr_partition_stored() - kbr_partition_acked() for a batch that may belong to a transaction
 * @in_txn: it does, so it must be on disk before the commit, even with flush.policy=async
 */
int kbr_partition_stored(const struct kbr_partition *part, s64 offset, u32 failures, bool in_txn);

/**
 * kbr_partition_abort_left() - abort the transactions that were open when the topic was deleted
 *
 * This applies to an undeleted topic for which the coordinator kept no markers (&kbr_kept.marked). It has dropped the
 * partition from those transactions, so read_committed readers would wait forever. The leader calls this until
 * kbr_partition.returned is 0, and before any other transactional batch or marker. Otherwise a producer's next
 * transaction would take over the records of the old one.
 *
 * Return: 0 none is left; -EREMOTE, ... this broker does not lead @part; -ENOLINK try again.
 */
int kbr_partition_abort_left(struct kbr_partition *part);
/**
 * kbr_partition_abort_older() - abort a transaction that the producer left open in an epoch before @epoch
 *
 * The coordinator has ended that transaction without this partition, or it would not have allowed the new one. The
 * caller must not hold a group's lock.
 *
 * A transaction that may have lost its marker stays open, until ops/losses.c has asked about it.
 */
void kbr_partition_abort_older(struct kbr_partition *part, s64 producer_id, s16 epoch);

/**
 * kbr_partition_aborted() - the aborted transactions with records in @slice
 * @from: first offset that the reader wants
 * @slice: from kbr_partition_map_committed()
 * @list: out: see kbr_aborts_list()
 *
 * Return: 0; -ESTALE unmap @slice and map it again; else an error.
 */
int kbr_partition_aborted(struct kbr_partition *part, s64 from, const struct kbr_log_slice *slice,
			  struct kbr_aborted_list *list);

#endif /* _KBR_BROKER_PARTITION_TXN_H */
