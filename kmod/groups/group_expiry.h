/* SPDX-License-Identifier: GPL-2.0-only */
/* Expiry of committed offsets, and retention of the offsets of deleted topics; see group_expiry.c. */
#ifndef _KBR_GROUPS_GROUP_EXPIRY_H
#define _KBR_GROUPS_GROUP_EXPIRY_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group_entry;
struct kbr_topic;

/**
 * kbr_groups_topic_deleted() - remove all groups' offsets for a deleted topic
 * @keep: the topic may be undeleted, so keep its offsets under a hidden name
 */
void kbr_groups_topic_deleted(struct kbr_broker *broker, const struct kbr_topic *topic, bool keep);
/** kbr_groups_topic_changed() - note that a topic was created, deleted or got more partitions */
void kbr_groups_topic_changed(struct kbr_broker *broker);
/** kbr_groups_topic_added() - note a new topic; if it was undeleted, restore its kept offsets */
void kbr_groups_topic_added(struct kbr_broker *broker, const struct kbr_topic *topic);
/** kbr_group_expire_locked() - append tombstones for offsets that have expired at @now_ms; true if it appended any */
bool kbr_group_expire_locked(struct kbr_group *group, s64 now_ms);
/** kbr_group_is_listed() - does retention.hold.groups of @topic name @group? Needs topics_sem */
bool kbr_group_is_listed(const struct kbr_group *group, const struct kbr_topic *topic);
/** kbr_group_any_back_locked() - does the group have saved offsets of a deleted topic that has been undeleted? */
bool kbr_group_any_back_locked(struct kbr_group *group);
/** kbr_group_kept_locked() - the offset of @partition saved when the now undeleted @topic was deleted, or NULL */
struct kbr_group_entry *kbr_group_kept_locked(struct kbr_group *group, const struct kbr_str *topic,
					      s32 partition);

#endif /* _KBR_GROUPS_GROUP_EXPIRY_H */
