/* SPDX-License-Identifier: GPL-2.0-only */
/* Kafka's classic group protocol; see group_classic.c. */
#ifndef _KBR_GROUPS_GROUP_CLASSIC_H
#define _KBR_GROUPS_GROUP_CLASSIC_H

#include <linux/types.h>

#include "groups/group.h"

struct kbr_group;
struct kbr_group_member;
struct kbr_group_value;

/** kbr_group_join() - handle JoinGroup; true if @tell got the response, else wait for kbr_group_join_again() */
bool kbr_group_join(struct kbr_group *group, const struct kbr_group_join *join, s64 now_ms,
		    struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx);
bool kbr_group_join_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx);
/** kbr_group_sync() - handle SyncGroup; true if @tell got the response, else wait for kbr_group_sync_again() */
bool kbr_group_sync(struct kbr_group *group, const struct kbr_group_id *id,
		    const struct kbr_group_assignment *assignments, unsigned int count,
		    s64 now_ms, struct kbr_group_wait *wait, kbr_group_tell tell, void *ctx);
bool kbr_group_sync_again(struct kbr_group_wait *wait, s64 now_ms, kbr_group_tell tell, void *ctx);
/** kbr_group_heartbeat() - handle a Heartbeat request; returns Kafka's error */
s16 kbr_group_heartbeat(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms);
/** kbr_group_leave() - handle LeaveGroup; an instance id alone removes a static member; returns Kafka's error */
s16 kbr_group_leave(struct kbr_group *group, const struct kbr_group_id *id, s64 now_ms);
/** kbr_group_tick_locked() - handle the timeouts that have expired at @now; returns the next deadline */
s64 kbr_group_tick_locked(struct kbr_group *group, s64 now);
/** kbr_group_check_commit_locked() - check that member @id may commit, and renew its session; returns Kafka's error */
s16 kbr_group_check_commit_locked(struct kbr_group *group, const struct kbr_group_id *id, s64 now);
/** kbr_group_drop_members_locked() - remove all members, and fail their waiting requests with @code */
void kbr_group_drop_members_locked(struct kbr_group *group, s16 code);
/** kbr_group_stored_locked() - complete the waiting SyncGroups: the group record is on disk (@ok), or failed */
void kbr_group_stored_locked(struct kbr_group *group, bool ok, s64 now);
/** kbr_group_load_members_locked() - replace the members with those of the group record @value */
int kbr_group_load_members_locked(struct kbr_group *group, const struct kbr_group_value *value,
				  struct kbr_wire_reader *r, s64 now);
/** kbr_group_each_subscribed_locked() - call @fn for each subscribed topic (may repeat); false if some are unknown */
bool kbr_group_each_subscribed_locked(struct kbr_group *group, kbr_group_topic_fn fn, void *ctx);
/** kbr_group_abandon_locked() - handle the closed connection of a waiting JoinGroup or SyncGroup */
void kbr_group_abandon_locked(struct kbr_group *group, struct kbr_group_member *member, u32 seq,
			      s64 now);

/** kbr_group_yield_locked() - prepare the switch to the consumer group protocol; waiting members must rejoin */
void kbr_group_yield_locked(struct kbr_group *group, s64 now);
/** kbr_group_adopt_locked() - turn the group back into a classic group with its current members, and rebalance */
void kbr_group_adopt_locked(struct kbr_group *group, s32 generation, s64 now);

#endif /* _KBR_GROUPS_GROUP_CLASSIC_H */
