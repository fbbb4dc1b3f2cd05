/* SPDX-License-Identifier: GPL-2.0-only */
/* The positions of group members in a device transaction; see devgroups/devgroup_txn.h. */
#ifndef _KBR_DEVTXNS_DEVTXN_READ_H
#define _KBR_DEVTXNS_DEVTXN_READ_H

#include "devtxns/devtxn.h"

/**
 * kbr_devtxn_set_reader() - X1, X7: move a member of a group to @txn, or with NULL out of its own
 * @member: the open's membership in transactions
 * @reader: its membership in the group; the open's reader is locked
 * @txn: the transaction, or NULL
 *
 * Return: 0; -EAGAIN if its transaction is ending; -EBUSY; -ECANCELED.
 */
int kbr_devtxn_set_reader(struct kbr_devtxn_member *member, struct kbr_devgroup_member *reader,
			  struct kbr_devtxn *txn);
/** kbr_devtxn_drop_reader() - leave before the reader ends; its records forbid the commit */
void kbr_devtxn_drop_reader(struct kbr_devtxn_member *member);

/* For devtxn.c */

/**
 * kbr_devtxn_seal_locked() - X6: stop the members' reads, and for a commit collect their positions
 * @txn: an ending transaction
 *
 * Return: 0; -EAGAIN if a read is in progress, and the call must be repeated.
 */
int kbr_devtxn_seal_locked(struct kbr_devtxn *txn);
/** kbr_devtxn_store_positions() - store the collected positions, or else fail @txn */
void kbr_devtxn_store_positions(struct kbr_devtxn *txn);
/** kbr_devtxn_end_positions() - report the outcome to their groups, and free them */
void kbr_devtxn_end_positions(struct kbr_devtxn *txn, bool committed);

#endif /* _KBR_DEVTXNS_DEVTXN_READ_H */
