/* SPDX-License-Identifier: GPL-2.0-only */
/* Limits the rate at which replicas that are not in sync are copied. */
#ifndef _KBR_BROKER_REPLICA_THROTTLE_H
#define _KBR_BROKER_REPLICA_THROTTLE_H

#include <linux/types.h>

struct kbr_partition;

/**
 * kbr_replica_throttle_ms() - how long the copying of @part by replica @id must wait
 * @leading: this broker is the leader and sends the records; otherwise it is follower @id
 *
 * The bounds, leader.replication.throttled.rate and follower.replication.throttled.rate,
 * are for replicas that are not in sync. Context: any but interrupts.
 *
 * Return: ms; 0: not at all.
 */
s64 kbr_replica_throttle_ms(struct kbr_partition *part, s32 id, bool leading);
/** kbr_replica_throttle_take() - account for @bytes of copied records; see kbr_replica_throttle_ms() */
void kbr_replica_throttle_take(struct kbr_partition *part, s32 id, bool leading, s64 bytes);

#endif /* _KBR_BROKER_REPLICA_THROTTLE_H */
