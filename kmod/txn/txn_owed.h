/* SPDX-License-Identifier: GPL-2.0-only */
/* Transaction markers that a coordinator keeps for deleted topics, in case they are undeleted; see txn_owed.c. */
#ifndef _KBR_TXN_TXN_OWED_H
#define _KBR_TXN_TXN_OWED_H

#include "txn/txn_internal.h"

/* Prefix of the internal ids that keep markers for deleted topics. The UUIDs in other internal ids have no colon. */
#define KBR_TXN_OWED_PREFIX	KBR_TXN_OWN_PREFIX "owed:"

/** kbr_txn_is_stand_in() - true if @txn is a stand-in: an id that keeps the markers for a deleted topic */
static inline bool kbr_txn_is_stand_in(const struct kbr_txn *txn)
{
	return str_has_prefix(txn->id.at, KBR_TXN_OWED_PREFIX);
}

/**
 * kbr_txn_owe() - hand the markers for the topic of item @i of @txn, which is ending, to a stand-in
 *
 * A stand-in is an internal transactional id that keeps the markers of a deleted topic in case it is undeleted.
 * Called from the work of @txn, without its lock.
 * Return: 0, with @last and @failures of mark @i describing the stand-in's record in __transaction_state; or an error.
 */
int kbr_txn_owe(struct kbr_txn *txn, u32 i);
/** kbr_txn_owed_is_over() - true if the deleted topic whose markers @txn keeps cannot be undeleted; for @txn->work */
bool kbr_txn_owed_is_over(struct kbr_txn *txn);
/** kbr_txns_owe() - are markers of @producer_id pending for a deleted topic in @items? If so, wait on @txns->answers */
bool kbr_txns_owe(struct kbr_txns *txns, s64 producer_id, const struct kbr_txn_item *items, u32 count);

/** kbr_txn_owed_list_locked() - after a state change, put @txn in kbr_txns.owed if it has a deleted topic's markers */
void kbr_txn_owed_list_locked(struct kbr_txn *txn);
/** kbr_txn_owed_unlist_locked() - remove @txn from kbr_txns.owed, before it changes state or is dropped */
void kbr_txn_owed_unlist_locked(struct kbr_txn *txn);

#endif /* _KBR_TXN_TXN_OWED_H */
