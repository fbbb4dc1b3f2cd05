/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The arithmetic of quotas. What somebody uses is paid for by time that passes, so one number is
 * enough to count it: the time at which everything is paid for (ktime_get_ns()).
 */
#ifndef _KBR_AUTH_RATE_H
#define _KBR_AUTH_RATE_H

#include <linux/atomic.h>
#include <linux/ktime.h>
#include <linux/math64.h>
#include <linux/minmax.h>

#include "codec/auth/quota.h"

/* For so many seconds a quota can be used at once after a pause: Kafka looks at as many */
#define KBR_QUOTA_BURST		10
#define KBR_QUOTA_BURST_NS	((s64)(KBR_QUOTA_BURST * NSEC_PER_SEC))

/** kbr_rate_forgive() - nothing was used so far */
static inline void kbr_rate_forgive(atomic64_t *paid)
{
	atomic64_set(paid, S64_MIN);
}

/** kbr_rate_cost() - for how many nanoseconds @amount uses all of @limit; a sum of two fits */
static inline s64 kbr_rate_cost(enum kbr_quota_kind kind, u64 amount, u64 limit)
{
	u64 unit = kind == KBR_QUOTA_REQUEST ? 100 : NSEC_PER_SEC;

	unit *= kbr_quota_fraction(kind);
	/* The largest request or call has less. */
	return min(div64_u64(min(amount, div64_u64(U64_MAX, unit)) * unit, limit), 1ull << 61);
}

/**
 * kbr_rate_charge() - add @cost to what is to be paid
 * @always: also if that has to be waited for
 *
 * Return: milliseconds until everything, with @cost, is paid for; 0: it is.
 */
static inline u32 kbr_rate_charge(atomic64_t *paid, s64 cost, bool always)
{
	s64 now = ktime_get_ns(), old = atomic64_read(paid), next;

	do {
		/* Time in which nothing was used counts up to the burst. */
		next = min(max(old, now - KBR_QUOTA_BURST_NS) + cost, 1ll << 62);
		if (!cost || (!always && next > now))
			break;
	} while (!atomic64_try_cmpxchg(paid, &old, next));
	if (next <= now)
		return 0;
	return min_t(u64, DIV_ROUND_UP_ULL(next - now, NSEC_PER_MSEC), S32_MAX);
}

#endif /* _KBR_AUTH_RATE_H */
