/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Members that use the classic protocol in groups of the other one, and groups that change their
 * protocol; see group_mixed.c. With the group's lock.
 */
#ifndef _KBR_GROUPS_GROUP_MIXED_H
#define _KBR_GROUPS_GROUP_MIXED_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_group_parts;

/** kbr_consumer_convert_locked() - a classic group, with its members, becomes a consumer group; Kafka's error */
s16 kbr_consumer_convert_locked(struct kbr_group *group, s64 now, const char **why);
/** kbr_consumer_maybe_classic_locked() - and back if all its members use the classic protocol; true: it did */
bool kbr_consumer_maybe_classic_locked(struct kbr_group *group, s64 now);

/** kbr_consumer_join_locked() - a JoinGroup; @member NULL: a new one; @joined: out: who; Kafka's error */
s16 kbr_consumer_join_locked(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_group_join *join, s64 now,
			     struct kbr_group_member **joined);
/** kbr_consumer_sync_locked() - a SyncGroup: @member->assignment is up to date; or Kafka's error */
s16 kbr_consumer_sync_locked(struct kbr_group *group, struct kbr_group_member *member,
			     s32 generation, s64 now);
/** kbr_consumer_classic_beat_locked() - a Heartbeat; Kafka's error */
s16 kbr_consumer_classic_beat_locked(struct kbr_group *group, struct kbr_group_member *member,
				     s32 generation, s64 now);
/** kbr_consumer_put_parts() - encode @parts as a leader would have assigned them */
void kbr_consumer_put_parts(struct kbr_group *group, struct kbr_wire_writer *w, const struct kbr_group_parts *parts);
/** kbr_consumer_encode_locked() - bring @member->assignment up to date; false on -ENOMEM */
bool kbr_consumer_encode_locked(struct kbr_group *group, struct kbr_group_member *member);

/** kbr_consumer_check_commit_locked() - may @id commit? Kafka's error; an old epoch may do for some partitions */
s16 kbr_consumer_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id);
/** kbr_consumer_check_offsets_locked() - give offsets that @id may not commit their codes */
void kbr_consumer_check_offsets_locked(struct kbr_group *group, const struct kbr_group_id *id,
				       struct kbr_group_offset *offsets, unsigned int count);
/** kbr_consumer_check_fetch() - may a member fetch offsets? @member_id null: nobody says who asks */
s16 kbr_consumer_check_fetch(struct kbr_group *group, const struct kbr_str *member_id, s32 epoch);

#endif /* _KBR_GROUPS_GROUP_MIXED_H */
