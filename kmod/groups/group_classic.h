/* SPDX-License-Identifier: GPL-2.0-only */
/* Kafka's classic group protocol; see group_classic.c. */
#ifndef _KBR_GROUPS_GROUP_CLASSIC_H
#define _KBR_GROUPS_GROUP_CLASSIC_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_group_value;

/** kbr_group_join() - true: @tell was called; false: wait, then kbr_group_join_again() */
bool kbr_group_join(struct kbr_group *group, const struct kbr_group_join *join, s64 now_ms,
		    struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx);
bool kbr_group_join_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx);
/** kbr_group_sync() - true: @tell was called; false: wait, then kbr_group_sync_again() */
bool kbr_group_sync(struct kbr_group *group, const struct kbr_group_id *id,
		    const struct kbr_group_assignment *assignments, unsigned int count,
		    s64 now_ms, struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx);
bool kbr_group_sync_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx);
/** kbr_group_heartbeat() - Kafka's error */
s16 kbr_group_heartbeat(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms);
/** kbr_group_leave() - Kafka's error; an empty member id with an instance id: an admin removes a static member */
s16 kbr_group_leave(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms);
/** kbr_group_tick_locked() - end what is over at @now; returns the next deadline */
s64 kbr_group_tick_locked(struct kbr_group *group, s64 now);
/** kbr_group_check_commit_locked() - may @id commit? Kafka's error; a sign of life */
s16 kbr_group_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id, s64 now);
/** kbr_group_drop_members_locked() - all of them, answering @code to what they wait for */
void kbr_group_drop_members_locked(struct kbr_group *group, s16 code);
/** kbr_group_stored_locked() - the group record that SyncGroup waits for is on disk, or failed */
void kbr_group_stored_locked(struct kbr_group *group, bool ok, s64 now);
/** kbr_group_load_members_locked() - members as the group record @value has them */
int kbr_group_load_members_locked(struct kbr_group *group, const struct kbr_group_value *value,
				  struct kbr_wire_reader *r, s64 now);
/** kbr_group_each_subscribed_locked() - @fn for each topic that members read, some twice; false: not all are known */
bool kbr_group_each_subscribed_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx);
/** kbr_group_abandon_locked() - the connection of a JoinGroup or SyncGroup that waits has closed */
void kbr_group_abandon_locked(struct kbr_group *group, struct kbr_group_member *member, u32 seq,
			      s64 now);

/** kbr_group_yield_locked() - its members go over to the consumer group protocol: who waits must join again */
void kbr_group_yield_locked(struct kbr_group *group, s64 now);
/** kbr_group_adopt_locked() - it is a classic group again, with the members that it has; they rebalance */
void kbr_group_adopt_locked(struct kbr_group *group, s32 generation, s64 now);

#endif /* _KBR_GROUPS_GROUP_CLASSIC_H */
