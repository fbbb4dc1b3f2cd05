/* SPDX-License-Identifier: GPL-2.0-only */
/* A coordinator's view of a transaction that is open in a partition; see txn_orphan.c. */
#ifndef _KBR_TXN_TXN_ORPHAN_H
#define _KBR_TXN_TXN_ORPHAN_H

#include <linux/types.h>

struct kbr_broker;

/**
 * struct kbr_txn_inquiry - a question to one partition of __transaction_state
 * @index: that partition
 * @epoch: its leader epoch, as the asking broker knows it
 * @producer_id: the producer of the open transaction
 * @producer_epoch: the epoch of its batches
 * @topic_id: the topic in which it is open
 * @partition: the partition of that topic
 * @outcome: the answer so far, while the coordinator's log is read
 */
struct kbr_txn_inquiry {
	u32 index;
	s32 epoch;
	s64 producer_id;
	s16 producer_epoch;
	const u8 *topic_id;
	s32 partition;
	int outcome;
};

/**
 * kbr_txns_inquire() - find out whether a marker is still to come
 *
 * Return: -EINPROGRESS it is; -EALREADY the transaction was committed; -ESTALE it was aborted;
 * -ENOENT its outcome is not known here; -EAGAIN this broker is not that coordinator now.
 */
int kbr_txns_inquire(struct kbr_broker *broker, struct kbr_txn_inquiry *ask);

#endif /* _KBR_TXN_TXN_ORPHAN_H */
