/* SPDX-License-Identifier: GPL-2.0-only */
/* Which broker of a cluster coordinates a group; see group_lead.c. */
#ifndef _KBR_GROUPS_GROUP_LEAD_H
#define _KBR_GROUPS_GROUP_LEAD_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_coord;
struct kbr_groups;
struct kbr_partition;
struct kbr_str;

/** kbr_groups_concerns() - is @part a partition of __consumer_offsets, on a broker whose groups are started? */
bool kbr_groups_concerns(const struct kbr_partition *part);
/** kbr_groups_moved() - after a leader change of @part, load or drop its groups if it is in __consumer_offsets */
void kbr_groups_moved(struct kbr_partition *part);
/**
 * kbr_groups_coordinator() - find the broker that coordinates group @name
 * @id: out: node.id
 *
 * Return: 0; an error of kbr_groups_ready(); -EAGAIN if the group's partition has no leader.
 */
int kbr_groups_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id);
/** kbr_groups_partition() - the partition of __consumer_offsets that stores group @name; the groups must be ready */
s32 kbr_groups_partition(struct kbr_broker *broker, const struct kbr_str *name);
/** kbr_groups_is_offline() - has a standalone broker failed to read the log of group @name? */
bool kbr_groups_is_offline(struct kbr_broker *broker, const struct kbr_str *name);
/** kbr_groups_leadership() - in a cluster, get the coordinator of group @name and its epoch; -EAGAIN if none */
int kbr_groups_leadership(struct kbr_broker *broker, const struct kbr_str *name, s32 *id,
			  s32 *epoch);
/** kbr_groups_check_here() - 0 if this broker coordinates group @name, otherwise Kafka's error */
s16 kbr_groups_check_here(struct kbr_groups *groups, const struct kbr_str *name);
/** kbr_groups_forget() - drop the groups of partition @index, which this broker no longer leads */
void kbr_groups_forget(struct kbr_coord *coord, u32 index);

#endif /* _KBR_GROUPS_GROUP_LEAD_H */
