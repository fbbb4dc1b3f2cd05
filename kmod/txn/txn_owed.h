/* SPDX-License-Identifier: GPL-2.0-only */
/* The markers that a coordinator owes to deleted topics; see txn_owed.c. */
#ifndef _KBR_TXN_TXN_OWED_H
#define _KBR_TXN_TXN_OWED_H

#include "txn/txn_internal.h"

/* What the ids of stand-ins begin with. No UUID has a colon. */
#define KBR_TXN_OWED_PREFIX	KBR_TXN_OWN_PREFIX "owed:"

/** kbr_txn_is_stand_in() - is @txn an id that owes markers, or did so? */
static inline bool kbr_txn_is_stand_in(const struct kbr_txn *txn)
{
	return str_has_prefix(txn->id.at, KBR_TXN_OWED_PREFIX);
}

/**
 * kbr_txn_owe() - hand the markers for the topic of item @i of @txn, which is ending, to a stand-in
 *
 * For the work of @txn, without its lock.
 * Return: 0 with @last and @failures of mark @i: those of a record in __transaction_state; or an error.
 */
int kbr_txn_owe(struct kbr_txn *txn, u32 i);
/** kbr_txn_owed_is_over() - for the work of a stand-in whose topic is away: is that gone for good? */
bool kbr_txn_owed_is_over(struct kbr_txn *txn);
/** kbr_txns_owe() - is a marker of @producer_id owed to the topic of one of @items? kbr_txns.answers tells when not */
bool kbr_txns_owe(struct kbr_txns *txns, s64 producer_id, const struct kbr_txn_item *items, u32 count);

/** kbr_txn_owed_list_locked() - @txn has a new state: enter it in kbr_txns.owed if it owes markers */
void kbr_txn_owed_list_locked(struct kbr_txn *txn);
/** kbr_txn_owed_unlist_locked() - before its state changes, or it is buried */
void kbr_txn_owed_unlist_locked(struct kbr_txn *txn);

#endif /* _KBR_TXN_TXN_OWED_H */
