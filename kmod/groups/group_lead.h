/* SPDX-License-Identifier: GPL-2.0-only */
/* Which groups a member of a cluster coordinates; see group_lead.c. */
#ifndef _KBR_GROUPS_GROUP_LEAD_H
#define _KBR_GROUPS_GROUP_LEAD_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_coord;
struct kbr_groups;
struct kbr_partition;
struct kbr_str;

/** kbr_groups_concerns() - does @part keep groups, on a broker that has them? */
bool kbr_groups_concerns(const struct kbr_partition *part);
/** kbr_groups_moved() - a member leads @part, or leads it no more: if it is of __consumer_offsets, so do its groups */
void kbr_groups_moved(struct kbr_partition *part);
/**
 * kbr_groups_coordinator() - who coordinates group @name?
 * @id: out: node.id
 *
 * Return: 0; what kbr_groups_ready() does; -EAGAIN: nobody leads its partition.
 */
int kbr_groups_coordinator(struct kbr_broker *broker, const struct kbr_str *name, s32 *id);
/** kbr_groups_partition() - which partition of __consumer_offsets stores group @name; once they are ready */
s32 kbr_groups_partition(struct kbr_broker *broker, const struct kbr_str *name);
/** kbr_groups_leadership() - a member: who coordinates group @name, and in which epoch; 0 or -EAGAIN nobody now */
int kbr_groups_leadership(struct kbr_broker *broker, const struct kbr_str *name, s32 *id,
			  s32 *epoch);
/** kbr_groups_check_here() - Kafka's error unless this broker coordinates group @name */
s16 kbr_groups_check_here(struct kbr_groups *groups, const struct kbr_str *name);
/** kbr_groups_forget() - this broker no longer coordinates the groups of partition @index */
void kbr_groups_forget(struct kbr_coord *coord, u32 index);

#endif /* _KBR_GROUPS_GROUP_LEAD_H */
