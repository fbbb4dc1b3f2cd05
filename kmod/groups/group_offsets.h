/* SPDX-License-Identifier: GPL-2.0-only */
/* Committed offsets; see group_offsets.c. */
#ifndef _KBR_GROUPS_GROUP_OFFSETS_H
#define _KBR_GROUPS_GROUP_OFFSETS_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_entry;
struct kbr_group_pending;
struct kbr_group_producer;
struct list_head;

/**
 * kbr_group_commit() - commit @offsets for a member, or without one if the group has no members
 * @id: member id "" and generation -1: no member
 * @offsets: kept by the caller until it is answered
 *
 * Topics must exist (UNKNOWN_TOPIC_OR_PARTITION). What becomes visible to
 * kbr_group_offset_locked() is on disk.
 *
 * Return: true: each code is set; false: wait, then kbr_group_commit_again().
 */
bool kbr_group_commit(struct kbr_group *group, const struct kbr_group_id *id,
		      struct kbr_group_offset *offsets, unsigned int count, s64 now_ms,
		      struct kbr_group_wait *wait);
/**
 * kbr_group_commit_txn() - as kbr_group_commit(), in a transaction: they are valid once it is committed
 * @producer: NULL: in no transaction; its guard changes where the transaction's coordinator has to be asked
 *
 * Return: as kbr_group_commit(). @wait->err is -ENOTCONN where nothing was appended because of the
 * guard: no code is set then.
 */
bool kbr_group_commit_txn(struct kbr_group *group, const struct kbr_group_id *id,
			  struct kbr_group_producer *producer, struct kbr_group_offset *offsets,
			  unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
bool kbr_group_commit_again(struct kbr_group_wait *wait, struct kbr_group_offset *offsets,
			    unsigned int count);
/** kbr_group_wait_fate() - what became of an append: 0 not known yet, 1 on disk, or an error. Settled by then */
int kbr_group_wait_fate(struct kbr_group_wait *wait);
/** kbr_group_check_offsets() - give offsets that can't be committed their codes. Takes no lock of the group */
void kbr_group_check_offsets(struct kbr_group *group, struct kbr_group_offset *offsets,
			     unsigned int count, s64 now_ms);
/** kbr_group_set_codes() - @code to all that have none */
void kbr_group_set_codes(struct kbr_group_offset *offsets, unsigned int count, s16 code);
/**
 * kbr_group_commit_locked() - append what has no code
 * @producer: in a transaction of this producer, NULL in none
 *
 * Return: true: nothing is to be waited for, and each has its code; see kbr_group_commit_txn() for
 * the exception.
 */
bool kbr_group_commit_locked(struct kbr_group *group, struct kbr_group_offset *offsets,
			     unsigned int count, struct kbr_group_producer *producer,
			     struct kbr_group_wait *wait);
/** kbr_group_commit_device() - the same for a group of devices, by devgroups/; nothing else may while it has members */
bool kbr_group_commit_device(struct kbr_group *group, struct kbr_group_offset *offsets,
			     unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
/** kbr_group_delete_offsets() - as kbr_group_commit(); GROUP_SUBSCRIBED_TO_TOPIC 86, NON_EMPTY_GROUP 68 */
bool kbr_group_delete_offsets(struct kbr_group *group, struct kbr_group_offset *offsets,
			      unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
/** kbr_group_delete() - the group with all its offsets; @code is set when it returns true: NON_EMPTY_GROUP */
bool kbr_group_delete(struct kbr_group *group, s64 now_ms, struct kbr_group_wait *wait, s16 *code);
bool kbr_group_delete_again(struct kbr_group_wait *wait, s16 *code);
/** kbr_group_offset_locked() - what is committed; false: nothing. Texts are valid while the lock is held. */
bool kbr_group_offset_locked(struct kbr_group *group, const struct kbr_str *topic, s32 partition,
			     struct kbr_group_offset *found);
/** kbr_group_offset_next_locked() - the first one behind (@topic, @partition), in that order; null: of all */
bool kbr_group_offset_next_locked(struct kbr_group *group, const struct kbr_str *topic,
				  s32 partition, struct kbr_group_offset *found);
/** kbr_group_pending_locked() - the one with number @seq, NULL: it is settled, or there was none */
struct kbr_group_pending *kbr_group_pending_locked(struct kbr_group *group, u32 seq);
/** kbr_group_settle_locked() - apply what is on disk by now, drop what failed */
void kbr_group_settle_locked(struct kbr_group *group);
/** kbr_group_apply_locked() - @entry, taken over, holds unless a newer one does */
void kbr_group_apply_locked(struct kbr_group *group, struct kbr_group_entry *entry);
/** kbr_group_apply_record_locked() - the same for a group record */
void kbr_group_apply_record_locked(struct kbr_group *group, s64 record, u32 bytes);
/** kbr_group_entry_new() - accounted, if @always over the limit, too; ERR_PTR: -ENOMEM, -EDQUOT */
struct kbr_group_entry *kbr_group_entry_new(struct kbr_group *group,
					    const struct kbr_group_offset *offset, bool always);
/** kbr_group_free_entries_locked() - entries of a list that were not appended */
void kbr_group_free_entries_locked(struct kbr_group *group, struct list_head *entries);
/** kbr_group_mark_locked() - the offset that @entry will replace needs (not) to be copied */
void kbr_group_mark_locked(struct kbr_group *group, const struct kbr_group_entry *entry,
			   bool marked);
/** kbr_group_copy_old_locked() - copies of unmarked offsets with records below @to; false on -ENOMEM */
bool kbr_group_copy_old_locked(struct kbr_group *group, s64 to, struct list_head *entries);
/** kbr_group_any_old_locked() - is any offset's record below @to? */
bool kbr_group_any_old_locked(struct kbr_group *group, s64 to);
/** kbr_group_forget_offsets_locked() - free them all (stop) */
void kbr_group_forget_offsets_locked(struct kbr_group *group);

/* For group_expiry.c */

/* What the names begin with under which offsets of deleted topics are kept */
#define KBR_GROUP_KEPT_MARK	':'

/** kbr_group_live() - compaction has to keep @bytes more of the group's records, or less */
void kbr_group_live(struct kbr_group *group, s64 bytes);
/** kbr_group_entry_topic() - name of its topic */
struct kbr_str kbr_group_entry_topic(const struct kbr_group_entry *entry);
/** kbr_group_entry_find() - the one of that partition, or NULL */
struct kbr_group_entry *kbr_group_entry_find(struct kbr_group *group, const struct kbr_str *topic,
					     s32 partition);
/** kbr_group_entry_find_in() - likewise, in a tree of entries */
struct kbr_group_entry *kbr_group_entry_find_in(const struct rb_root *root,
						const struct kbr_str *topic, s32 partition);
/** kbr_group_entry_link() - put @entry, whose place is free, into such a tree */
void kbr_group_entry_link(struct rb_root *root, struct kbr_group_entry *entry);
/** kbr_group_entry_after() - the first one behind (@topic, @partition), or NULL */
struct kbr_group_entry *kbr_group_entry_after(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition);
/** kbr_group_entry_walk() - the one behind @entry, NULL: the first; the kept ones are the last */
struct kbr_group_entry *kbr_group_entry_walk(struct kbr_group *group,
					     const struct kbr_group_entry *entry);
/** kbr_group_entry_is_kept() - of a topic that was deleted */
bool kbr_group_entry_is_kept(const struct kbr_group_entry *entry);
void kbr_group_entry_tell(const struct kbr_group_entry *entry, struct kbr_group_offset *to);
/** kbr_group_entry_check_topic() - 0; -ENOENT its topic is unknown; -ESTALE deleted, and the name may be reused */
int kbr_group_entry_check_topic(struct kbr_group *group, const struct kbr_group_entry *entry);
/** kbr_group_entry_bury() - add its tombstone to @entries; false on -ENOMEM */
bool kbr_group_entry_bury(struct kbr_group *group, struct list_head *entries,
			  const struct kbr_group_entry *entry);
/** kbr_group_offset_claim() - may @offset be one of @topic, by its id? Then it is from now on */
bool kbr_group_offset_claim(struct kbr_group_offset *offset, const struct kbr_topic *topic);

#endif /* _KBR_GROUPS_GROUP_OFFSETS_H */
