/* SPDX-License-Identifier: GPL-2.0-only */
/* Retention of partitions, and the holds of groups; see retention.c. */
#ifndef _KBR_OPS_RETENTION_H
#define _KBR_OPS_RETENTION_H

#include <linux/types.h>

struct kbr_partition;
struct work_struct;

/**
 * kbr_retention_apply() - apply retention to @part, without asking any group for its position
 * @at_once: also remove the files now, ignoring file.delete.delay.ms
 *
 * This sets kbr_partition.overdue if kbr_broker.held has to ask. On a full disk, it uses the
 * reserved disk space.
 *
 * Context: in an I/O section, which keeps the log open.
 * Return: 0 or -errno; a failure is reported in the kernel log, and upkeep tries again.
 */
int kbr_retention_apply(struct kbr_partition *part, s64 now_ms, bool at_once);
/** kbr_retention_held_work() - the work function of kbr_broker.held */
void kbr_retention_held_work(struct work_struct *work);

#endif /* _KBR_OPS_RETENTION_H */
