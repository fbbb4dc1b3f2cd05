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
 * kbr_devtxn_store_positions() - stop the members' reads, and for a commit store their positions
 * @txn: an ending transaction, which fails if they cannot be stored
 * @list: gets what kbr_devtxn_end_positions() needs
 */
void kbr_devtxn_store_positions(struct kbr_devtxn *txn, struct list_head *list);
/** kbr_devtxn_end_positions() - report the outcome to the groups of @list, and free its entries */
void kbr_devtxn_end_positions(struct list_head *list, bool committed);

#endif /* _KBR_DEVTXNS_DEVTXN_READ_H */
