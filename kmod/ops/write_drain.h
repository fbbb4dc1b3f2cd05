/* SPDX-License-Identifier: GPL-2.0-only */
/* Lets the writes of devices finish before a planned stop; see write_drain.c. */
#ifndef _KBR_OPS_WRITE_DRAIN_H
#define _KBR_OPS_WRITE_DRAIN_H

#include <linux/types.h>

struct kbr_broker;
struct kbr_partition;

/** kbr_writes_busy_in() - would a write of a device fail if this broker ceased to lead @part? */
bool kbr_writes_busy_in(struct kbr_partition *part);
/** kbr_writes_drain() - hold back new writes, and wait a limited time for those under way */
void kbr_writes_drain(struct kbr_broker *broker);

#endif /* _KBR_OPS_WRITE_DRAIN_H */
