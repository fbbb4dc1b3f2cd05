/* SPDX-License-Identifier: GPL-2.0-only */
/* Committed offsets in logs that have lost their end; see group_truncation.c. */
#ifndef _KBR_GROUPS_GROUP_TRUNCATION_H
#define _KBR_GROUPS_GROUP_TRUNCATION_H

#include <linux/types.h>

struct kbr_group;
struct kbr_group_entry;
struct kbr_partition;
struct kbr_str;

/** kbr_group_next_epoch() - the epoch to store with a commit of @offset in @part; 0 if unknown */
u32 kbr_group_next_epoch(const struct kbr_group *group, struct kbr_partition *part, s64 offset);
/** kbr_group_entry_offset_locked() - the offset of @entry, or where its log was cut below it */
s64 kbr_group_entry_offset_locked(struct kbr_group *group, const struct kbr_group_entry *entry);
/** kbr_group_unsettled_locked() - has the leader yet to say where a rescue has cut that log? */
bool kbr_group_unsettled_locked(struct kbr_group *group, const struct kbr_str *name, s32 partition);
/** kbr_group_unstable_locked() - is the group's offset there unsettled, or in a transaction? */
bool kbr_group_unstable_locked(struct kbr_group *group, const struct kbr_str *name, s32 partition);

#endif /* _KBR_GROUPS_GROUP_TRUNCATION_H */
