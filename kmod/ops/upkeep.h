/* SPDX-License-Identifier: GPL-2.0-only */
/* The periodic work of a broker; see upkeep.c. */
#ifndef _KBR_OPS_UPKEEP_H
#define _KBR_OPS_UPKEEP_H

struct kbr_broker;
struct work_struct;

/** kbr_upkeep_start() - schedule the periodic work once the broker runs */
void kbr_upkeep_start(struct kbr_broker *broker);
/** kbr_upkeep_work() - the work function of kbr_broker.upkeep: one round of the periodic work */
void kbr_upkeep_work(struct work_struct *work);
/** kbr_upkeep_checkpoint_work() - the work function of kbr_broker.checkpoint: write the offset checkpoints */
void kbr_upkeep_checkpoint_work(struct work_struct *work);

#endif /* _KBR_OPS_UPKEEP_H */
