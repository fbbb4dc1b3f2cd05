/* SPDX-License-Identifier: GPL-2.0-only */
/* Which partitions of its topic a member of a cluster coordinates; see coord_lead.c. */
#ifndef _KBR_COORD_COORD_LEAD_H
#define _KBR_COORD_COORD_LEAD_H

#include <linux/types.h>

struct kbr_coord;
struct kbr_partition;
struct work_struct;

/** kbr_coord_moved() - if @part is in @coord's topic, load or drop its groups or transactions after a leader change */
void kbr_coord_moved(struct kbr_coord *coord, const struct kbr_partition *part);
/**
 * kbr_coord_leadership() - in a cluster, get the coordinator of partition @index and its leader epoch
 * @id: out: node.id
 *
 * Return: 0; -EAGAIN if the partition has no leader now; -ENOSPC if this broker has no room for its
 * log. The coordinator must have become READY.
 */
int kbr_coord_leadership(struct kbr_coord *coord, u32 index, s32 *id, s32 *epoch);
/** kbr_coord_is_here() - does this broker coordinate partition @index? Has acquire semantics */
bool kbr_coord_is_here(struct kbr_coord *coord, u32 index);
/**
 * kbr_coord_check_here() - return 0 if this broker coordinates partition @index, otherwise Kafka's error code
 *
 * A stop or a leader change first changes this result, and then empties the coordinator's table. So a lookup must call
 * this under @coord->lock; otherwise it may mistake a just dropped group or transactional id for an unknown one.
 */
s16 kbr_coord_check_here(struct kbr_coord *coord, u32 index);
/** kbr_coord_is_taking_over() - is this broker still loading a partition that it leads? Only valid after READY */
bool kbr_coord_is_taking_over(struct kbr_coord *coord);
void kbr_coord_move_work(struct work_struct *work);
/** kbr_coord_move_now() - check now which partitions this broker leads; load and forget accordingly */
void kbr_coord_move_now(struct kbr_coord *coord);

#endif /* _KBR_COORD_COORD_LEAD_H */
