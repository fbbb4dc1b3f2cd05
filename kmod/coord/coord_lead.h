/* SPDX-License-Identifier: GPL-2.0-only */
/* Which partitions of its topic a member of a cluster coordinates; see coord_lead.c. */
#ifndef _KBR_COORD_COORD_LEAD_H
#define _KBR_COORD_COORD_LEAD_H

#include <linux/types.h>

struct kbr_coord;
struct kbr_partition;
struct work_struct;

/** kbr_coord_moved() - this member began or stopped leading @part: load or forget its objects, if it has any */
void kbr_coord_moved(struct kbr_coord *coord, const struct kbr_partition *part);
/**
 * kbr_coord_leadership() - a member: who coordinates partition @index, and in which epoch
 * @id: out: node.id
 *
 * Return: 0; -EAGAIN: nobody now. Once the coordinator is READY.
 */
int kbr_coord_leadership(struct kbr_coord *coord, u32 index, s32 *id, s32 *epoch);
/** kbr_coord_is_here() - does this broker coordinate partition @index? Acquire */
bool kbr_coord_is_here(struct kbr_coord *coord, u32 index);
/**
 * kbr_coord_check_here() - Kafka's error unless this broker coordinates partition @index
 *
 * A stop or a move empties the coordinator's table after it has changed this answer. So a lookup asks while it
 * holds @coord->lock; otherwise it may take an object that was just dropped for one that never existed.
 */
s16 kbr_coord_check_here(struct kbr_coord *coord, u32 index);
/** kbr_coord_is_taking_over() - is a partition being loaded that this broker leads? Once the coordinator is READY */
bool kbr_coord_is_taking_over(struct kbr_coord *coord);
void kbr_coord_move_work(struct work_struct *work);
/** kbr_coord_move_now() - check now which partitions this broker leads; load and forget accordingly */
void kbr_coord_move_now(struct kbr_coord *coord);

#endif /* _KBR_COORD_COORD_LEAD_H */
