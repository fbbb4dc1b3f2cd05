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
 * @id: member id "" with generation -1 commits without a member
 * @offsets: must stay valid until the commit completes
 *
 * Topics must exist (UNKNOWN_TOPIC_OR_PARTITION). kbr_group_offset_locked() sees an offset only once it is on disk.
 *
 * Return: true if all codes are set; false if the caller must wait and call kbr_group_commit_again().
 */
bool kbr_group_commit(struct kbr_group *group, const struct kbr_group_id *id,
		      struct kbr_group_offset *offsets, unsigned int count, s64 now_ms,
		      struct kbr_group_wait *wait);
/**
 * kbr_group_commit_txn() - like kbr_group_commit(), but the offsets take effect when the transaction commits
 * @id: NULL for devices, whose caller has checked that they own the partitions
 * @producer: NULL outside a transaction; @producer->guard is updated if the transaction coordinator must be asked first
 *
 * Return: as kbr_group_commit(). If the transaction coordinator must be asked first, @wait->err is -ENOTCONN, and no
 * offset's code is set.
 */
bool kbr_group_commit_txn(struct kbr_group *group, const struct kbr_group_id *id,
			  struct kbr_group_producer *producer, struct kbr_group_offset *offsets,
			  unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
bool kbr_group_commit_again(struct kbr_group_wait *wait, struct kbr_group_offset *offsets,
			    unsigned int count);
/** kbr_group_wait_fate() - result of the awaited append: 0 if still pending, 1 if on disk and applied, or an error */
int kbr_group_wait_fate(struct kbr_group_wait *wait);
/** kbr_group_set_codes() - set @code in all @offsets that have no error yet */
void kbr_group_set_codes(struct kbr_group_offset *offsets, unsigned int count, s16 code);
/** kbr_group_commit_device() - like kbr_group_commit(), for readers of /dev files; skips the membership check */
bool kbr_group_commit_device(struct kbr_group *group, struct kbr_group_offset *offsets,
			     unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
/** kbr_group_delete_offsets() - called like kbr_group_commit(); may set GROUP_SUBSCRIBED_TO_TOPIC or NON_EMPTY_GROUP */
bool kbr_group_delete_offsets(struct kbr_group *group, struct kbr_group_offset *offsets,
			      unsigned int count, s64 now_ms, struct kbr_group_wait *wait);
/** kbr_group_delete() - delete the group and its offsets; when it returns true, @code is 0 or Kafka's error */
bool kbr_group_delete(struct kbr_group *group, s64 now_ms, struct kbr_group_wait *wait, s16 *code);
bool kbr_group_delete_again(struct kbr_group_wait *wait, s16 *code);
/** kbr_group_offset_locked() - get a committed offset, or false; the strings are valid while the lock is held */
bool kbr_group_offset_locked(struct kbr_group *group, const struct kbr_str *topic, s32 partition,
			     struct kbr_group_offset *found);
/** kbr_group_offset_next_locked() - get the first offset after (@topic, @partition); a null @topic sorts first */
bool kbr_group_offset_next_locked(struct kbr_group *group, const struct kbr_str *topic,
				  s32 partition, struct kbr_group_offset *found);
/** kbr_group_pending_locked() - the pending append with number @seq, or NULL if it has completed or never existed */
struct kbr_group_pending *kbr_group_pending_locked(struct kbr_group *group, u32 seq);
/** kbr_group_settle_locked() - apply the pending appends that have reached the disk, and drop the failed ones */
void kbr_group_settle_locked(struct kbr_group *group);
/** kbr_group_apply_locked() - make @entry the committed offset unless a newer one exists; takes ownership */
void kbr_group_apply_locked(struct kbr_group *group, struct kbr_group_entry *entry);
/** kbr_group_apply_record_locked() - note the newest group record's offset and size; 0 @bytes is a tombstone */
void kbr_group_apply_record_locked(struct kbr_group *group, s64 record, u32 bytes);
/** kbr_group_entry_new() - allocate and charge an entry; @always ignores the limit; ERR_PTR -ENOMEM or -EDQUOT */
struct kbr_group_entry *kbr_group_entry_new(struct kbr_group *group,
					    const struct kbr_group_offset *offset, bool always);
/** kbr_group_free_entries_locked() - free a list of entries that were not appended */
void kbr_group_free_entries_locked(struct kbr_group *group, struct list_head *entries);
/** kbr_group_forget_offsets_locked() - free all offsets, pending appends and transactions of the group */
void kbr_group_forget_offsets_locked(struct kbr_group *group);

/* For group_expiry.c */

/* First character of the hidden names under which the offsets of deleted topics are kept */
#define KBR_GROUP_KEPT_MARK	':'

/**
 * kbr_group_live() - add @bytes (may be negative) to the size of the non-obsolete records in the group's log
 * partition
 */
void kbr_group_live(struct kbr_group *group, s64 bytes);
struct kbr_str kbr_group_entry_topic(const struct kbr_group_entry *entry);
/** kbr_group_entry_find() - the group's entry for (@topic, @partition), or NULL */
struct kbr_group_entry *kbr_group_entry_find(struct kbr_group *group, const struct kbr_str *topic,
					     s32 partition);
/** kbr_group_entry_find_in() - like kbr_group_entry_find(), in the tree @root */
struct kbr_group_entry *kbr_group_entry_find_in(const struct rb_root *root,
						const struct kbr_str *topic, s32 partition);
/** kbr_group_entry_link() - insert @entry into @root, which must have no entry for the same partition */
void kbr_group_entry_link(struct rb_root *root, struct kbr_group_entry *entry);
/** kbr_group_entry_after() - the first entry after (@topic, @partition), or NULL */
struct kbr_group_entry *kbr_group_entry_after(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition);
/** kbr_group_entry_walk() - the entry after @entry, or the first if NULL; offsets of deleted topics come last */
struct kbr_group_entry *kbr_group_entry_walk(struct kbr_group *group,
					     const struct kbr_group_entry *entry);
/** kbr_group_entry_is_kept() - is @entry an offset that is kept for a deleted topic? */
bool kbr_group_entry_is_kept(const struct kbr_group_entry *entry);
void kbr_group_entry_tell(const struct kbr_group_entry *entry, struct kbr_group_offset *to);
/** kbr_group_entry_check_topic() - 0; -ENOENT if the topic is unknown; -ESTALE if it was deleted or recreated */
int kbr_group_entry_check_topic(struct kbr_group *group, const struct kbr_group_entry *entry);
/** kbr_group_entry_bury() - add a tombstone for @entry to @entries; false on -ENOMEM */
bool kbr_group_entry_bury(struct kbr_group *group, struct list_head *entries,
			  const struct kbr_group_entry *entry);
/** kbr_group_offset_claim() - check that @offset has the id of @topic, or fill in that id if it has none */
bool kbr_group_offset_claim(struct kbr_group_offset *offset, const struct kbr_topic *topic);

#endif /* _KBR_GROUPS_GROUP_OFFSETS_H */
