/* SPDX-License-Identifier: GPL-2.0-only */
/* The end of committed offsets, and what is kept of those of deleted topics; see group_expiry.c. */
#ifndef _KBR_GROUPS_GROUP_EXPIRY_H
#define _KBR_GROUPS_GROUP_EXPIRY_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group_entry;
struct kbr_topic;

/**
 * kbr_groups_topic_deleted() - a topic is gone: so are the offsets of its partitions
 * @keep: it may be brought back, and the offsets with it
 */
void kbr_groups_topic_deleted(struct kbr_broker *broker, const struct kbr_topic *topic, bool keep);
/** kbr_groups_topic_changed() - a topic has more partitions; also called by the two others */
void kbr_groups_topic_changed(struct kbr_broker *broker);
/** kbr_groups_topic_added() - a topic is there: if it was deleted before, its offsets come back */
void kbr_groups_topic_added(struct kbr_broker *broker, const struct kbr_topic *topic);
/** kbr_group_expire_locked() - tombstones for offsets that are over at @now_ms; did it append any? */
bool kbr_group_expire_locked(struct kbr_group *group, s64 now_ms);
/** kbr_group_any_back_locked() - is there a topic again of which offsets were kept? */
bool kbr_group_any_back_locked(struct kbr_group *group);
/** kbr_group_kept_locked() - the kept offset of a partition of the topic that now has the name @topic, or NULL */
struct kbr_group_entry *kbr_group_kept_locked(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition);

#endif /* _KBR_GROUPS_GROUP_EXPIRY_H */
