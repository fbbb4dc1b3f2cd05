/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Limits a rate in bytes per second, for traffic that can wait: copying by
 * replicas that are not in sync (leader.replication.throttled.rate and
 * follower.replication.throttled.rate).
 *
 * A size that is only known after a transfer is subtracted afterwards, and the
 * balance may become negative. Nothing is sent then until the balance is
 * positive again. So the average rate is kept and no transfer is split. At
 * most one second's worth can be saved up.
 */
#ifndef _KBR_CONTROL_THROTTLE_H
#define _KBR_CONTROL_THROTTLE_H

#include <linux/limits.h>
#include <linux/spinlock.h>
#include <linux/types.h>

/* The rate that means "unlimited" */
#define KBR_THROTTLE_NONE	S64_MAX

/**
 * struct kbr_throttle - a token bucket
 * @lock: protects all members; innermost. Any context but interrupts
 * @left: balance in thousandths of a byte, since rates are per second and the clock counts milliseconds; may be
 *	negative
 * @filled_ms: when @left was last refilled (monotonic), -1 if never
 */
struct kbr_throttle {
	spinlock_t lock;
	s64 left;
	s64 filled_ms;
};

void kbr_throttle_init(struct kbr_throttle *throttle);
/** kbr_throttle_wait_ms() - return how long to wait before the next transfer, or 0; @rate is in bytes/s, at least 1 */
s64 kbr_throttle_wait_ms(struct kbr_throttle *throttle, s64 rate, s64 now_ms);
/** kbr_throttle_take() - subtract @bytes that were transferred from the balance */
void kbr_throttle_take(struct kbr_throttle *throttle, s64 rate, s64 bytes);

#endif /* _KBR_CONTROL_THROTTLE_H */
