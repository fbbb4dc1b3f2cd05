/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Members of a device group that consume in a transaction: X1 to X8 of the ABI.
 *
 * The failure to prevent is a record that is processed twice or never: the transaction's output is
 * committed, but the group reads its input again; or the reverse. So the new positions are stored
 * as part of the transaction, and nobody reads a partition from a position that may be outdated.
 *
 * 1. While a member is in a transaction, its reads count nothing. The records stay "given", which
 *    also keeps their partitions from moving.
 * 2. At the commit the member is sealed, and its given records become a struct kbr_devgroup_span
 *    for each partition. Such a partition is "committing": it gets no new owner, and a node does
 *    not release it, even if the member closes its device.
 * 3. The group's coordinator stores the positions (devgroup_pending.h), and the transaction ends.
 * 4. After a commit that is known to have succeeded, the member continues. In every other case it
 *    gives the partitions up, because only the group's log can tell where they continue.
 */
#ifndef _KBR_DEVGROUPS_DEVGROUP_TXN_H
#define _KBR_DEVGROUPS_DEVGROUP_TXN_H

#include "devgroups/devgroup.h"

/**
 * struct kbr_devgroup_span - the records of one partition that a transaction consumes
 * @sp: the partition
 * @grant: the grant under which the node has read them; 0 if standalone
 * @from: the counted position before the transaction
 * @to: the position after it
 */
struct kbr_devgroup_span {
	struct kbr_devgroup_part *sp;
	u64 grant;
	s64 from;
	s64 to;
};

/**
 * struct kbr_devgroup_spans - everything that one member has consumed in a transaction
 * @node: in a list of the transaction
 * @dg: the member's device group, a reference
 * @count: entries of @at
 * @at: one for each partition
 */
struct kbr_devgroup_spans {
	struct list_head node;
	struct kbr_devgroup *dg;
	unsigned int count;
	struct kbr_devgroup_span at[];
};

/** kbr_devgroup_txn_has_records() - has @member consumed anything? Its reader is locked. */
bool kbr_devgroup_txn_has_records(struct kbr_devgroup_member *member);
/**
 * kbr_devgroup_txn_set() - move @member to another transaction, or out of one
 * @member: a member whose reader is locked; it reads the records of its last transaction again,
 *	unless they were committed
 * @step: its new state
 * @link: with KBR_DEVGROUP_TXN_OPEN, the transaction; otherwise NULL
 */
void kbr_devgroup_txn_set(struct kbr_devgroup_member *member, enum kbr_devgroup_txn_step step,
			  struct kbr_devgroup_txn *link);
/**
 * kbr_devgroup_txn_seal() - stop the reads of @member, because its transaction is ending
 * @member: the member; a repeated call finds no more records
 * @list: gets a &struct kbr_devgroup_spans for kbr_devgroup_txn_end(); NULL for an abort
 *
 * Return: 0; -EAGAIN if a read is still in progress; -ENODEV; -ENOMEM.
 */
int kbr_devgroup_txn_seal(struct kbr_devgroup_member *member, struct list_head *list);
/** kbr_devgroup_txn_end() - free @spans, and count its records if they are surely @committed */
void kbr_devgroup_txn_end(struct kbr_devgroup_spans *spans, bool committed);
/** kbr_devgroup_txn_rewind() - X8, inside a read of @member; 0 or -EINVAL */
int kbr_devgroup_txn_rewind(struct kbr_devgroup_member *member, u32 partition, s64 offset);

#endif /* _KBR_DEVGROUPS_DEVGROUP_TXN_H */
