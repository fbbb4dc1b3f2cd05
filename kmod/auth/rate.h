/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The arithmetic of quotas. Usage is a debt that passing time pays off, so one number is enough to track it: the time
 * at which the debt is paid (ktime_get_ns()).
 */
#ifndef _KBR_AUTH_RATE_H
#define _KBR_AUTH_RATE_H

#include <linux/atomic.h>
#include <linux/ktime.h>
#include <linux/math64.h>
#include <linux/minmax.h>

#include "codec/auth/quota.h"

/* An idle client may use this many seconds' worth of its quota in a burst. Kafka's window is equally long. */
#define KBR_QUOTA_BURST		10
#define KBR_QUOTA_BURST_NS	((s64)(KBR_QUOTA_BURST * NSEC_PER_SEC))

/** kbr_rate_forgive() - reset a quota's usage to zero; @paid is the time until which earlier usage counts */
static inline void kbr_rate_forgive(atomic64_t *paid)
{
	atomic64_set(paid, S64_MIN);
}

/** kbr_rate_cost() - nanoseconds that @amount takes at the rate @limit; capped so that a sum cannot overflow */
static inline s64 kbr_rate_cost(enum kbr_quota_kind kind, u64 amount, u64 limit)
{
	u64 unit = kind == KBR_QUOTA_REQUEST ? 100 : NSEC_PER_SEC;

	unit *= kbr_quota_fraction(kind);
	/* Clamp to avoid overflows. No real request or call is that large. */
	return min(div64_u64(min(amount, div64_u64(U64_MAX, unit)) * unit, limit), 1ull << 61);
}

/**
 * kbr_rate_charge() - charge @cost (ns) to a quota by advancing @paid, the time at which its usage is paid off
 * @always: charge even if the quota is exceeded; if false, a call that returns a wait charges nothing
 *
 * Return: milliseconds until the debt, including @cost, is paid; 0: no wait.
 */
static inline u32 kbr_rate_charge(atomic64_t *paid, s64 cost, bool always)
{
	s64 now = ktime_get_ns(), old = atomic64_read(paid), next;

	do {
		/* Idle time earns credit, but only up to the burst. */
		next = min(max(old, now - KBR_QUOTA_BURST_NS) + cost, 1ll << 62);
		if (!cost || (!always && next > now))
			break;
	} while (!atomic64_try_cmpxchg(paid, &old, next));
	if (next <= now)
		return 0;
	return min_t(u64, DIV_ROUND_UP_ULL(next - now, NSEC_PER_MSEC), S32_MAX);
}

#endif /* _KBR_AUTH_RATE_H */
