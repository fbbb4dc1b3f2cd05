/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Applies and stores a broker's metadata entries: users, ACLs, quotas, mappings and group configs (broker/entry.h).
 *
 * A cluster member keeps the entries in memory only: its daemon sends the full set after each start, and then the
 * changes. The member cannot authenticate clients until it has the full set. A standalone broker stores its entries in
 * the file .entries, one line of name, tab and value each; its users have their own file (auth/user.h).
 */
#ifndef _KBR_OPS_ENTRY_OPS_H
#define _KBR_OPS_ENTRY_OPS_H

#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/types.h>

#include "base/refusal.h"
#include "broker/entry.h"

struct kbr_broker;

/**
 * struct kbr_entries - a broker's metadata entries (users, ACLs, quotas, mappings and group configs)
 * @lock: guards all members but @complete; held while entries are applied
 * @names: tree of struct kbr_entry_name, sorted by name
 * @count: number of nodes in @names
 * @round: number of times that the daemon has sent the full set of entries, from 1 on
 * @sending: the daemon is sending the full set
 * @index: position in the controller's log up to which the entries are applied; 0: some may be missing until the full
 *	set is sent again
 * @changed: bit mask of the entry kinds whose changes are not in effect yet
 * @complete: the broker has received the full set at least once (kbr_entries_known())
 */
struct kbr_entries {
	struct mutex lock;
	struct rb_root names;
	unsigned int count;
	u32 round;
	bool sending;
	u64 index;
	u32 changed;
	bool complete;
};

/**
 * struct kbr_entries_change - one batch of metadata entries (users, ACLs, quotas and so on) from the cluster daemon
 * @restart: the daemon starts to resend all entries; the next batch with a nonzero @index completes the set
 * @list: entries that are new, changed, or deleted
 * @index: position in the controller's log; 0: more follows
 * @incarnation: the broker incarnation that the batch is meant for; NULL: any
 */
struct kbr_entries_change {
	bool restart;
	const u8 *incarnation;
	struct kbr_entry_list list;
	u64 index;
};

void kbr_entries_init(struct kbr_broker *broker);
void kbr_entries_free(struct kbr_broker *broker);

/**
 * kbr_entries_set() - apply a batch of metadata entries (users, ACLs, quotas and so on) from the controller
 * @change: the batch; parsing modifies its values
 *
 * Return: 0; -EINVAL the broker is standalone, or an entry is malformed; -EOPNOTSUPP unknown entry kind; -ENOMEM;
 * -ESTALE the batch is for an earlier incarnation, or follows an error. Entries applied before an error stay.
 */
int kbr_entries_set(struct kbr_broker *broker, const struct kbr_entries_change *change,
		    struct kbr_refusal *why);
/**
 * kbr_entries_index() - controller log position up to which users, ACLs and other entries are applied; 0: incomplete
 */
u64 kbr_entries_index(struct kbr_broker *broker);
/** kbr_entries_known() - has @broker received all metadata entries (users, ACLs, quotas)? True outside a cluster */
bool kbr_entries_known(struct kbr_broker *broker);
/** kbr_entries_check() - -EAGAIN while the controller is still sending entries, else 0 */
int kbr_entries_check(struct kbr_broker *broker, struct kbr_refusal *why);

/** kbr_entries_load() - read the file .entries when a standalone broker starts, after its users and ACLs are loaded */
int kbr_entries_load(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_entries_rewrite() - write that file from memory; only on the broker's ordered queue */
int kbr_entries_rewrite(struct kbr_broker *broker);
/** kbr_entries_next() - the name of the metadata entry after @name, or NULL. Context: within kbr_entries_set() */
const char *kbr_entries_next(struct kbr_broker *broker, const char *name);
unsigned int kbr_entries_count(struct kbr_broker *broker);

/** kbr_entries_check_room() - return -E2BIG if a standalone broker has no room for @list */
int kbr_entries_check_room(struct kbr_broker *broker, const struct kbr_entry_list *list,
			   struct kbr_refusal *why);
/**
 * kbr_entries_store() - durably change the metadata entries (such as quotas) in a standalone broker's file .entries
 *
 * Context: the broker's ordered queue. Return: 0; -E2BIG; -ENOMEM; an error of the disk.
 */
int kbr_entries_store(struct kbr_broker *broker, const struct kbr_entry_list *list,
		      struct kbr_refusal *why);

#endif /* _KBR_OPS_ENTRY_OPS_H */
