/* SPDX-License-Identifier: GPL-2.0-only */
/* Reads the topic of a coordinator; see coord_load.c. */
#ifndef _KBR_COORD_COORD_LOAD_H
#define _KBR_COORD_COORD_LOAD_H

#include <linux/types.h>

struct kbr_coord;
struct kbr_partition;
struct kbr_record;
struct kbr_topic;
struct work_struct;

/* Bytes of obsolete records from which a coordinator rolls a new segment */
#define KBR_COORD_DEAD_BYTES_MIN	(1u << 20)

void kbr_coord_load_work(struct work_struct *work);
/** kbr_coord_load_one() - load partition @index; -ENOMEM: nothing was read */
int kbr_coord_load_one(struct kbr_coord *coord, u32 index);
/** kbr_coord_read() - pass each record of the loaded partition @index to @visit; 0 or an error */
int kbr_coord_read(struct kbr_coord *coord, u32 index,
		   void (*visit)(void *arg, const struct kbr_record *rec), void *arg);
/** kbr_coord_compact() - enable compaction of @topic during the start */
void kbr_coord_compact(struct kbr_topic *topic);
/**
 * kbr_coord_close_segment() - roll @part's active segment so that it can be compacted, if the segment is larger than
 * both the partition's valid records and KBR_COORD_DEAD_BYTES_MIN
 */
void kbr_coord_close_segment(struct kbr_coord *coord, struct kbr_partition *part);

#endif /* _KBR_COORD_COORD_LOAD_H */
