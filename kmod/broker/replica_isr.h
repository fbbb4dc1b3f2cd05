/* SPDX-License-Identifier: GPL-2.0-only */
/* Which followers of a partition are in sync with its leader; see replica_isr.c. */
#ifndef _KBR_BROKER_REPLICA_ISR_H
#define _KBR_BROKER_REPLICA_ISR_H

#include <linux/types.h>

#include "broker/replica.h"

/**
 * kbr_replica_fetched() - record a follower's progress from its Fetch
 * @now_ms: monotonic
 * @diverging: out: set if 1 is returned
 *
 * May raise the high watermark and wake its waiters.
 *
 * Context: process.
 * Return: 0; 1 the follower's log diverges, and nothing was recorded; -EREMOTE not the leader; -ESTALE, -ESRCH another
 * leader epoch; -EPERM not a replica, or an outdated broker epoch; -ENODATA gone; -EIO the log is not open.
 */
int kbr_replica_fetched(struct kbr_partition *part, const struct kbr_replica_fetch *fetch,
			s64 now_ms, struct kbr_replica_diverging *diverging);
/** kbr_replica_check_followers() - request a new in-sync set if a follower lags or has caught up; may sleep */
void kbr_replica_check_followers(struct kbr_partition *part, s64 now_ms);

/**
 * kbr_replica_nearest() - choose the replica for a consumer in @rack that reads at @offset (KIP-392)
 *
 * Candidates are the unfenced in-sync followers in @rack that have @offset and know that it is committed. The one with
 * the longest log wins.
 *
 * Context: process.
 * Return: its node.id; -1 if this broker does not lead, is in @rack itself, or finds no candidate.
 */
s32 kbr_replica_nearest(struct kbr_partition *part, const char *rack, s64 offset);

#endif /* _KBR_BROKER_REPLICA_ISR_H */
