/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Classic members in groups of the consumer group protocol, and conversions between the two protocols; see
 * group_mixed.c. The functions need the group's lock.
 */
#ifndef _KBR_GROUPS_GROUP_MIXED_H
#define _KBR_GROUPS_GROUP_MIXED_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_group_parts;

/** kbr_consumer_convert_locked() - convert a classic group and its members to the new protocol; Kafka's error */
s16 kbr_consumer_convert_locked(struct kbr_group *group, s64 now, const char **why);
/** kbr_consumer_maybe_classic_locked() - convert the group back if only classic members are left; true if it did */
bool kbr_consumer_maybe_classic_locked(struct kbr_group *group, s64 now);

/** kbr_consumer_join_locked() - handle JoinGroup for @member (NULL if new), and set @joined; returns Kafka's error */
s16 kbr_consumer_join_locked(struct kbr_group *group, struct kbr_group_member *member,
			     const struct kbr_group_join *join, s64 now,
			     struct kbr_group_member **joined);
/** kbr_consumer_sync_locked() - handle SyncGroup by updating @member->assignment; returns Kafka's error */
s16 kbr_consumer_sync_locked(struct kbr_group *group, struct kbr_group_member *member,
			     s32 generation, s64 now);
/** kbr_consumer_classic_beat_locked() - handle a classic member's Heartbeat; returns Kafka's error */
s16 kbr_consumer_classic_beat_locked(struct kbr_group *group, struct kbr_group_member *member,
				     s32 generation, s64 now);
/** kbr_consumer_put_parts() - encode @parts in the classic protocol's assignment format */
void kbr_consumer_put_parts(struct kbr_group *group, struct kbr_wire_writer *w, const struct kbr_group_parts *parts);
/** kbr_consumer_encode_locked() - bring @member->assignment up to date; false on -ENOMEM */
bool kbr_consumer_encode_locked(struct kbr_group *group, struct kbr_group_member *member);

/** kbr_consumer_check_commit_locked() - may @id commit? Returns Kafka's error; an old epoch is checked per partition */
s16 kbr_consumer_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id);
/** kbr_consumer_check_offsets_locked() - set an error code in each of @offsets that member @id may not commit */
void kbr_consumer_check_offsets_locked(struct kbr_group *group, const struct kbr_group_id *id,
				       struct kbr_group_offset *offsets, unsigned int count);
/** kbr_consumer_check_fetch() - may this member fetch offsets? Null @member_id with epoch -1 is always allowed */
s16 kbr_consumer_check_fetch(struct kbr_group *group, const struct kbr_str *member_id, s32 epoch);

#endif /* _KBR_GROUPS_GROUP_MIXED_H */
