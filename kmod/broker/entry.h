/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Entries of a cluster's metadata: name-value pairs that hold users, ACLs, quotas and the like. The controller stores
 * them for all brokers without interpreting them; ops/entry_ops.h interprets them.
 */
#ifndef _KBR_BROKER_ENTRY_H
#define _KBR_BROKER_ENTRY_H

#include <linux/types.h>

/**
 * struct kbr_entry - one entry
 * @name: the entry's kind, a space and its subject, as in "mapping User:alice"; at most KBROKER_ENTRY_MAX bytes
 * @value: at most KBROKER_ENTRY_MAX bytes; NULL: the entry is deleted
 * @created: position of its creation in the controller's log; 0 if unknown
 */
struct kbr_entry {
	char *name;
	char *value;
	u64 created;
};

/**
 * struct kbr_entry_list - entries that change together
 * @count: entries in use
 * @room: allocated size of @entry
 * @entry: the entries
 * @base: in a request: the position in the controller's log that the change is based on, see struct kbr_entries
 */
struct kbr_entry_list {
	unsigned int count;
	unsigned int room;
	struct kbr_entry *entry;
	u64 base;
};

/**
 * kbr_entry_list_add() - add a copy of an entry
 * @value: NULL: the entry is deleted
 *
 * Return: 0; -ENOMEM; -ENAMETOOLONG @name or @value is too long for an entry.
 */
int kbr_entry_list_add(struct kbr_entry_list *list, const char *name, const char *value);
/** kbr_entry_list_free() - free the entries; their values may be secret */
void kbr_entry_list_free(struct kbr_entry_list *list);

#endif /* _KBR_BROKER_ENTRY_H */
