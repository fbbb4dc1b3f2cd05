/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Views of groups for administrators: groups, their members, how far they are;
 * page by page, as codec/proto/group_wire.h lays them out. In a cluster each broker knows the
 * groups that it coordinates, and is asked for them by the others.
 */
#ifndef _KBR_OPS_GROUP_VIEW_H
#define _KBR_OPS_GROUP_VIEW_H

#include "base/refusal.h"
#include "codec/proto/group_wire.h"

struct kbr_broker;
struct kbr_group;

/** kbr_group_tell_locked() - what is told of @group; texts are valid while its lock is held */
void kbr_group_tell_locked(struct kbr_group *group, struct kbr_group_told *told);

/**
 * kbr_group_tell_place() - where partition @told->partition of a topic is, and how far the group is behind
 *
 * Nothing where this broker has no log of it.
 */
void kbr_group_tell_place(struct kbr_broker *broker, const char *name,
			  struct kbr_group_offset_told *told);

/**
 * kbr_group_view() - append the page that begins at @from to @w
 *
 * Of the groups that this broker coordinates. Context: process; waits for nothing.
 *
 * Return: 0 or one of Kafka's errors, then nothing was appended: with
 * @from->one that the group is not there, is coordinated by another broker, or
 * is being loaded; else that all of them are.
 */
s16 kbr_group_view(struct kbr_broker *broker, const struct kbr_group_place *from,
		   struct kbr_wire_writer *w);

#endif /* _KBR_OPS_GROUP_VIEW_H */
