/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of transactional ids in __transaction_state; see txn_log.c. */
#ifndef _KBR_TXN_TXN_LOG_H
#define _KBR_TXN_TXN_LOG_H

#include "txn/txn_internal.h"

/** kbr_txns_coord_ops - how ids are loaded and forgotten */
extern const struct kbr_coord_ops kbr_txns_coord_ops;

/** kbr_txn_log_part() - the id's partition of __transaction_state; valid while the id is not dead */
struct kbr_partition *kbr_txn_log_part(const struct kbr_txn *txn);
/**
 * kbr_txn_change_locked() - append a new state for an id that has no pending change
 * @next: the new state; the reference on its set is consumed, also on error
 * @change: out: a reference on the change, for a caller that will wait for it; may be NULL
 *
 * Return: 0, or why nothing was appended.
 */
int kbr_txn_change_locked(struct kbr_txn *txn, struct kbr_txn_status *next,
			  struct kbr_txn_change **change);
/** kbr_txn_confirm_locked() - append the unchanged state; its commit proves that this broker still coordinates */
int kbr_txn_confirm_locked(struct kbr_txn *txn, struct kbr_txn_change **begun);
/**
 * kbr_txn_complete_locked() - mark the transaction complete, without waiting until that state is replicated
 *
 * Not waiting is safe. If the state record is lost, the markers are only written again. No later state can outlive
 * it, because later states follow it in the same partition.
 */
int kbr_txn_complete_locked(struct kbr_txn *txn);
/**
 * kbr_txn_take_over_locked() - store a commit or abort decision in @txn, an id that keeps a deleted topic's markers
 * @next: the state with the decision; the reference on its partition set is consumed
 * @mark: out: @last and @failures of the record that was appended to __transaction_state
 */
int kbr_txn_take_over_locked(struct kbr_txn *txn, struct kbr_txn_status *next, struct kbr_txn_mark *mark);
/** kbr_txn_settle_locked() - finish the pending change, if its record is committed or lost */
void kbr_txn_settle_locked(struct kbr_txn *txn);
void kbr_txn_change_put(struct kbr_txn_change *change);

#endif /* _KBR_TXN_TXN_LOG_H */
