/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Submits a change of users, ACLs, quotas, mappings or group configs. A member of a cluster sends the change to the
 * controller as a list of entries. A standalone broker writes it to a file, from its ordered queue.
 */
#ifndef _KBR_OPS_ENTRY_SUBMIT_H
#define _KBR_OPS_ENTRY_SUBMIT_H

#include "ops/entry_ops.h"

/**
 * struct kbr_entries_ops - the callbacks for one kind of change: of users, ACLs, quotas, mappings or group configs
 * @build: adds to the list the metadata entries (name-value pairs) that the change sets or deletes
 * @apply: makes the change on a standalone broker, for a kind that has its own file; NULL: the entries from @build
 *	are stored in the file .entries
 * @free: frees the change; NULL: kvfree()
 */
struct kbr_entries_ops {
	int (*build)(struct kbr_broker *broker, void *change, struct kbr_entry_list *list, struct kbr_refusal *why);
	int (*apply)(struct kbr_broker *broker, void *change, struct kbr_refusal *why);
	void (*free)(void *change);
};

/**
 * kbr_entries_submit() - start the operation that makes @change, atomically
 * @change: passed to @ops; consumed, also on error
 * @kind: KBR_OP_*; KBR_OP_VALIDATE changes nothing, and may need no operation
 * @object: name of the operation's object; may point into @change
 * @op_id: out: the operation's id
 *
 * Return: 0; -ENOMEM; in a cluster an error of @ops->build or kbr_ask_controller(), otherwise of kbr_broker_queue().
 */
int kbr_entries_submit(struct kbr_broker *broker, const struct kbr_entries_ops *ops, void *change, int kind,
		       const char *object, u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_OPS_ENTRY_SUBMIT_H */
