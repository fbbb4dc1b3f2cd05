/* SPDX-License-Identifier: GPL-2.0-only */
/* Compaction of a broker's topics, in the background; see cleaner.c. */
#ifndef _KBR_OPS_CLEANER_H
#define _KBR_OPS_CLEANER_H

struct kbr_broker;
struct work_struct;

/** kbr_cleaner_kick() - look for a partition to compact now, after a start or a config change */
void kbr_cleaner_kick(struct kbr_broker *broker);
/** kbr_cleaner_work() - work function of the log cleaner: continue compacting a partition, or choose the next one */
void kbr_cleaner_work(struct work_struct *work);

#endif /* _KBR_OPS_CLEANER_H */
