/* SPDX-License-Identifier: GPL-2.0-only */
/* The steps of a broker's stop; see broker_stop.c. */
#ifndef _KBR_OPS_BROKER_STOP_H
#define _KBR_OPS_BROKER_STOP_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_op;
struct work_struct;

/** kbr_broker_stop_work() - the work function of kbr_broker.stop, which runs the whole stop on the ordered queue */
void kbr_broker_stop_work(struct work_struct *work);
/**
 * kbr_broker_take_down() - close all logs
 * @broker: their broker
 * @clean: sync them, and write the checkpoints and the clean shutdown marker
 * @op: gets the progress; may be NULL
 *
 * Return: 0, or -EIO if records could not be synced. The logs are closed in either case.
 */
int kbr_broker_take_down(struct kbr_broker *broker, bool clean, struct kbr_op *op);

#endif /* _KBR_OPS_BROKER_STOP_H */
