/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of transactional ids in __transaction_state; see txn_log.c. */
#ifndef _KBR_TXN_TXN_LOG_H
#define _KBR_TXN_TXN_LOG_H

#include "txn/txn_internal.h"

/** kbr_txns_coord_ops - how ids are loaded and forgotten */
extern const struct kbr_coord_ops kbr_txns_coord_ops;

/** kbr_txn_log_part() - the id's partition of __transaction_state; valid while it is not dead */
struct kbr_partition *kbr_txn_log_part(const struct kbr_txn *txn);
/**
 * kbr_txn_change_locked() - change an id that has no change under way
 * @next: what it is afterwards; its set is taken over, also on error
 * @change: out: a reference on the change, for who waits for it; NULL: nobody does
 *
 * Return: 0, or why nothing was appended.
 */
int kbr_txn_change_locked(struct kbr_txn *txn, struct kbr_txn_status *next,
			  struct kbr_txn_change **change);
/** kbr_txn_confirm_locked() - a change that changes nothing: only the true coordinator can commit it */
int kbr_txn_confirm_locked(struct kbr_txn *txn, struct kbr_txn_change **begun);
/**
 * kbr_txn_complete_locked() - the transaction has ended: valid at once
 *
 * If the record is lost, the markers are written again, which changes nothing. A later change
 * is behind it in the same partition, and so never survives it.
 */
int kbr_txn_complete_locked(struct kbr_txn *txn);
/**
 * kbr_txn_take_over_locked() - stand-in @txn gets the decision @next, whose set it takes over
 * @mark: out: @last and @failures of its record
 */
int kbr_txn_take_over_locked(struct kbr_txn *txn, struct kbr_txn_status *next, struct kbr_txn_mark *mark);
/** kbr_txn_settle_locked() - end the change under way if its record is committed or lost */
void kbr_txn_settle_locked(struct kbr_txn *txn);
void kbr_txn_change_put(struct kbr_txn_change *change);

#endif /* _KBR_TXN_TXN_LOG_H */
