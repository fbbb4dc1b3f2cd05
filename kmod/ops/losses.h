/* SPDX-License-Identifier: GPL-2.0-only */
/* Adjusts transactions and groups to logs that have lost records; see losses.c. */
#ifndef _KBR_OPS_LOSSES_H
#define _KBR_OPS_LOSSES_H

struct kbr_partition;
struct kbr_share_served;
struct work_struct;

/** kbr_losses_check() - queue kbr_broker.losses if it has something to do for @part */
void kbr_losses_check(struct kbr_partition *part);
void kbr_losses_work(struct work_struct *work);
/** kbr_losses_serve() - answer KBR_SHARE_OP_ORPHAN and KBR_SHARE_OP_RESCUED */
int kbr_losses_serve(struct kbr_share_served *call);

#endif /* _KBR_OPS_LOSSES_H */
