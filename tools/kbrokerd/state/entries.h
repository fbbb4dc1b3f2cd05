/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Entries of the cluster's metadata: names with values that the kernels understand and the
 * daemons only store, such as "user SCRAM-SHA-256 alice". All kernels have them.
 */
#ifndef _KBROKERD_STATE_ENTRIES_H
#define _KBROKERD_STATE_ENTRIES_H

#include <stdbool.h>
#include <stddef.h>

#include <linux/types.h>

/* Maximum number of metadata entries (users, ACLs, quotas) in a cluster */
#define KBD_ENTRIES_MAX		50000

/**
 * struct kbd_entry - a metadata entry, such as a user, an ACL or a quota
 * @name: its name
 * @value: its value
 * @created: Raft index of the command that created it
 * @changed: Raft index of the command that changed it last
 */
struct kbd_entry {
	char *name;
	char *value;
	u64 created;
	u64 changed;
};

/* Maximum number of deletions that are remembered */
#define KBD_GONE_MAX		64

/**
 * struct kbd_gone - a deleted metadata entry, remembered to detect concurrent changes
 * @name: its name
 * @index: Raft index of the command that deleted it
 */
struct kbd_gone {
	char *name;
	u64 index;
};

/**
 * struct kbd_entries - the metadata entries (users, ACLs, quotas), sorted by name
 * @count: number of entries
 * @room: number of entries for which there is memory
 * @entry: the entries
 * @index: Raft index of the command that changed them last; 0 below cluster level KBD_ENTRIES_LEVEL
 * @gones: number of deletions that are remembered
 * @gone: the remembered deletions, oldest first
 * @forgotten: Raft index of the last deletion that is not remembered any more
 */
struct kbd_entries {
	unsigned int count;
	unsigned int room;
	struct kbd_entry *entry;
	u64 index;
	unsigned int gones;
	struct kbd_gone gone[KBD_GONE_MAX];
	u64 forgotten;
};

/** kbd_entries_find() - find an entry by name; NULL if there is none */
const struct kbd_entry *kbd_entries_find(const struct kbd_entries *entries, const char *name);
/**
 * kbd_entries_set() - set an entry, or delete it if @value is NULL
 * @index: Raft index of the command
 *
 * Return: the entry; NULL if it was deleted, or if there would be too many.
 */
struct kbd_entry *kbd_entries_set(struct kbd_entries *entries, const char *name, const char *value,
				  u64 index);
/** kbd_entries_remember() - note that an entry was deleted */
void kbd_entries_remember(struct kbd_entries *entries, const char *name, u64 index);
/**
 * kbd_entries_has_changed() - whether setting entry @name would overwrite a concurrent change
 * @value: the requested value; NULL to delete the entry
 * @base: Raft index up to which the requester had seen all changes
 */
bool kbd_entries_has_changed(const struct kbd_entries *entries, const char *name, const char *value,
			     u64 base);
/** kbd_entries_copy() - make @to equal to @from */
void kbd_entries_copy(struct kbd_entries *to, const struct kbd_entries *from);
/** kbd_entries_clear() - delete all entries and free their memory; values are wiped, since they may be secret */
void kbd_entries_clear(struct kbd_entries *entries);

/**
 * kbd_entries_each() - find the next difference between two lists
 * @now: new list
 * @was: old list
 * @at: position in @now and in @was; zeros at first
 * @entry: set to a new or changed entry; for a deleted entry, to its name with a NULL value
 *
 * Return: false if there are no more.
 */
bool kbd_entries_each(const struct kbd_entries *now, const struct kbd_entries *was, unsigned int at[2],
		      struct kbd_entry *entry);
/** kbd_entries_follow() - apply to @was the difference that kbd_entries_each() has just found, and adjust @at */
void kbd_entries_follow(struct kbd_entries *was, unsigned int at[2], const struct kbd_entry *entry);

#endif /* _KBROKERD_STATE_ENTRIES_H */
