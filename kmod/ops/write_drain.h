/* SPDX-License-Identifier: GPL-2.0-only */
/* Lets the writes of devices finish before a planned stop; see write_drain.c. */
#ifndef _KBR_OPS_WRITE_DRAIN_H
#define _KBR_OPS_WRITE_DRAIN_H

struct kbr_broker;

/** kbr_writes_drain() - hold back new writes, and wait a limited time for those under way */
void kbr_writes_drain(struct kbr_broker *broker);

#endif /* _KBR_OPS_WRITE_DRAIN_H */
