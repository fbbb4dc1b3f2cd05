/* SPDX-License-Identifier: GPL-2.0-only */
/* The records of a share group; see share_log.c. All functions need the group's lock. */
#ifndef _KBR_GROUPS_SHARE_LOG_H
#define _KBR_GROUPS_SHARE_LOG_H

#include "groups/share_group.h"

struct kbr_group_batch;

/** kbr_share_entry_find() - the entry of a partition, or NULL; a group that has a topic has its partition 0 */
struct kbr_share_entry *kbr_share_entry_find(struct kbr_group *group, const u8 topic_id[16], s32 partition);
/** kbr_share_entry_after() - the entry after a partition (@topic_id NULL: the first), or NULL; of any topic */
struct kbr_share_entry *kbr_share_entry_after(struct kbr_group *group, const u8 *topic_id, s32 partition);
/** kbr_share_entry_set() - a partition has a copy of @value, which has to be written; Kafka's error */
s16 kbr_share_entry_set(struct kbr_group *group, const u8 topic_id[16], s32 partition,
			const struct kbr_share_value *value);
/** kbr_share_entry_mark() - @entry has changed, and has to be written */
void kbr_share_entry_mark(struct kbr_group *group, struct kbr_share_entry *entry);
/** kbr_share_entry_bury() - end a partition's @entry, which may be freed at once */
void kbr_share_entry_bury(struct kbr_group *group, struct kbr_share_entry *entry);
/** kbr_share_entry_step() - advance @at (-1 at first) to the topic's next partition; its entry, or NULL */
struct kbr_share_entry *kbr_share_entry_step(struct kbr_group *group, const u8 topic_id[16], s32 *at);

/** kbr_share_log_alloc_locked() - set kbr_group.share; false: there is no memory */
bool kbr_share_log_alloc_locked(struct kbr_group *group);
/** kbr_share_log_free_locked() - free kbr_group.share, if there is one; it has no members and workers */
void kbr_share_log_free_locked(struct kbr_group *group);
/** kbr_share_log_bury_locked() - the next append deletes the group */
void kbr_share_log_bury_locked(struct kbr_group *group);
/**
 * kbr_share_log_finish_locked() - end a request: append what has to be written
 * @code: Kafka's error so far; a group that was made for a refused request goes again
 * @wait: out: set unless all of the group is on disk; may be NULL
 *
 * Return: Kafka's error.
 */
s16 kbr_share_log_finish_locked(struct kbr_group *group, s16 code, struct kbr_group_wait *wait);

/* For group_log.c and group_offsets.c */

/** kbr_share_log_estimate_locked() - about how many bytes have to be written, at most @max */
size_t kbr_share_log_estimate_locked(struct kbr_group *group, size_t max);
int kbr_share_log_write_locked(struct kbr_group *group, struct kbr_group_batch *batch);
/** kbr_share_log_settled_locked() - the append @seq is on disk, or has failed */
void kbr_share_log_settled_locked(struct kbr_group *group, u32 seq, bool stored);
int kbr_share_log_load_locked(struct kbr_group *group, const struct kbr_group_key *key, const struct kbr_record *rec);
void kbr_share_log_loaded_locked(struct kbr_group *group);

#endif /* _KBR_GROUPS_SHARE_LOG_H */
