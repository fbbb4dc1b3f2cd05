/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of a share group; see log.c. All functions need the group's lock. */
#ifndef _KBR_GROUPS_SHARE_LOG_H
#define _KBR_GROUPS_SHARE_LOG_H

#include "groups/share/group.h"

struct kbr_group_batch;

/** kbr_share_entry_find() - a partition's entry, or NULL; look up partition 0 to test if the group uses a topic */
struct kbr_share_entry *kbr_share_entry_find(struct kbr_group *group, const u8 topic_id[16], s32 partition);
/** kbr_share_entry_after() - the next entry in (topic id, partition) order, or NULL; the first if @topic_id is NULL */
struct kbr_share_entry *kbr_share_entry_after(struct kbr_group *group, const u8 *topic_id, s32 partition);
/** kbr_share_page_find() - the first page of @part that begins at or above offset @from, or NULL */
struct kbr_share_entry *kbr_share_page_find(struct kbr_group *group, const struct kbr_group_part *part, s64 from);
/** kbr_share_entry_store() - store @value in @page, or with -1 as the head, without obsolete pages; Kafka's error */
s16 kbr_share_entry_store(struct kbr_group *group, const u8 topic_id[16], s32 partition, s64 page,
			  const struct kbr_share_value *value);
/** kbr_share_entry_mark() - mark @entry dirty, so that the next append writes it */
void kbr_share_entry_mark(struct kbr_group *group, struct kbr_share_entry *entry);
/** kbr_share_entry_bury() - delete @entry with its pages; it is freed at once if it was never stored */
void kbr_share_entry_bury(struct kbr_group *group, struct kbr_share_entry *entry);
/** kbr_share_pages_bury() - delete the pages of @part from offset @from up to @end */
void kbr_share_pages_bury(struct kbr_group *group, const struct kbr_group_part *part, s64 from, s64 end);
/** kbr_share_entry_step() - advance @at (-1 at first) to the topic's next partition; its entry, or NULL */
struct kbr_share_entry *kbr_share_entry_step(struct kbr_group *group, const u8 topic_id[16], s32 *at);

/** kbr_share_log_alloc_locked() - allocate kbr_group.share; false if there is no memory */
bool kbr_share_log_alloc_locked(struct kbr_group *group);
/** kbr_share_log_free_locked() - free kbr_group.share, if any; the group must have no members or workers */
void kbr_share_log_free_locked(struct kbr_group *group);
/** kbr_share_log_bury_locked() - mark the group and all its entries deleted; the next append writes the tombstones */
void kbr_share_log_bury_locked(struct kbr_group *group);
/**
 * kbr_share_log_finish_locked() - finish a request by appending the dirty entries
 * @code: the request's error so far; if it is set, a group that the request created is freed again
 * @wait: out: set if the group has an append that is not on disk yet; may be NULL
 *
 * Return: Kafka's error.
 */
s16 kbr_share_log_finish_locked(struct kbr_group *group, s16 code, struct kbr_group_wait *wait);

/* For group_log.c and group_offsets.c */

/** kbr_share_log_estimate_locked() - estimate the size of the dirty records in bytes, capped at @max */
size_t kbr_share_log_estimate_locked(struct kbr_group *group, size_t max);
int kbr_share_log_write_locked(struct kbr_group *group, struct kbr_group_batch *batch);
/** kbr_share_log_settled_locked() - complete append @seq, which is on disk if @stored and has failed otherwise */
void kbr_share_log_settled_locked(struct kbr_group *group, u32 seq, bool stored);
int kbr_share_log_load_locked(struct kbr_group *group, const struct kbr_group_key *key, const struct kbr_record *rec);
void kbr_share_log_loaded_locked(struct kbr_group *group);

#endif /* _KBR_GROUPS_SHARE_LOG_H */
