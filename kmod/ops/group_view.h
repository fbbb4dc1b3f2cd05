/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Views of groups for administrators: the groups, their members and their offsets, in pages whose format
 * codec/proto/group_wire.h defines. In a cluster, each broker builds the pages for the groups that it coordinates, and
 * the other brokers request them.
 */
#ifndef _KBR_OPS_GROUP_VIEW_H
#define _KBR_OPS_GROUP_VIEW_H

#include "codec/proto/group_wire.h"

struct kbr_broker;
struct kbr_group;

/** kbr_group_tell_locked() - describe @group in @entry, whose strings are valid while the group's lock is held */
void kbr_group_tell_locked(struct kbr_group *group, struct kbr_group_view_entry *entry);

/**
 * kbr_group_tell_place() - add the offsets of partition @entry->partition of topic @name, and the group's lag
 * @bound: for a position in remote storage, give a lower bound of the lag in time instead of -1
 *
 * @entry is unchanged if this broker has no log of the partition, or one that is out of sync.
 * Context: may sleep.
 */
void kbr_group_tell_place(struct kbr_broker *broker, const char *name,
			  struct kbr_group_offset_view_entry *entry, bool bound);

/**
 * kbr_group_view() - append the page that begins at @from to @w
 *
 * Covers the groups that this broker coordinates. Context: process; waits for nothing.
 *
 * Return: 0, or a Kafka error with nothing appended. With @from->one the group is missing, coordinated by another
 * broker or being loaded; otherwise the groups as a whole are being loaded or unavailable.
 */
s16 kbr_group_view(struct kbr_broker *broker, const struct kbr_group_place *from,
		   struct kbr_wire_writer *w);

#endif /* _KBR_OPS_GROUP_VIEW_H */
