/* SPDX-License-Identifier: GPL-2.0-only */
/* The periodic work of a broker; see upkeep.c. */
#ifndef _KBR_OPS_UPKEEP_H
#define _KBR_OPS_UPKEEP_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;
struct work_struct;

/** kbr_upkeep_start() - schedule the periodic work once the broker runs */
void kbr_upkeep_start(struct kbr_broker *broker);
/**
 * kbr_upkeep_retain() - apply retention to @part; the caller must keep the log open by being in an I/O section
 * @finished: the groups of retention.hold.groups have finished the records below this offset; 0 if that is unknown
 * @at_once: also remove the files now, ignoring file.delete.delay.ms
 *
 * On a full disk, retention uses the reserved disk space. Return: 0 or -errno; a failure is reported in the
 * kernel log, and upkeep tries again.
 */
int kbr_upkeep_retain(struct kbr_partition *part, s64 finished, s64 now_ms, bool at_once);
/** kbr_upkeep_work() - the work function of kbr_broker.upkeep: one round of the periodic work */
void kbr_upkeep_work(struct work_struct *work);
/** kbr_upkeep_held_work() - the work function of kbr_broker.held: retention for topics with retention.hold.groups */
void kbr_upkeep_held_work(struct work_struct *work);
/** kbr_upkeep_checkpoint_work() - the work function of kbr_broker.checkpoint: write the offset checkpoints */
void kbr_upkeep_checkpoint_work(struct work_struct *work);

#endif /* _KBR_OPS_UPKEEP_H */
