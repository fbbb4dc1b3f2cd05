/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The pause before something that has failed is retried. It doubles with each
 * failure in a row. The caller provides the locking and the timer for the retry.
 */
#ifndef _KBR_BASE_BACKOFF_H
#define _KBR_BASE_BACKOFF_H

#include <linux/jiffies.h>
#include <linux/minmax.h>
#include <linux/types.h>

#include "base/clock.h"

/**
 * struct kbr_backoff - retry state; all zero allows an attempt at once
 * @waits: no attempt is allowed before @until
 * @until: kbr_clock_mono_ms()
 * @failures: number of consecutive failures
 */
struct kbr_backoff {
	bool waits;
	s64 until;
	unsigned int failures;
};

/** kbr_backoff_wait() - forbid attempts for the next @ms */
static inline void kbr_backoff_wait(struct kbr_backoff *backoff, unsigned int ms)
{
	backoff->waits = true;
	backoff->until = kbr_clock_mono_ms() + ms;
}

/** kbr_backoff_fail() - count a failure and return the next pause in ms, which doubles from @first up to @most */
static inline unsigned int kbr_backoff_fail(struct kbr_backoff *backoff, unsigned int first,
					    unsigned int most)
{
	return min(first << min(backoff->failures++, 16u), most);
}

/** kbr_backoff_reset() - allow an attempt at once, after a success or a change of circumstances */
static inline void kbr_backoff_reset(struct kbr_backoff *backoff)
{
	*backoff = (struct kbr_backoff) {};
}

/** kbr_backoff_holds() - is it too early to try again? */
static inline bool kbr_backoff_holds(const struct kbr_backoff *backoff)
{
	return backoff->waits && kbr_clock_mono_ms() < backoff->until;
}

/** kbr_backoff_sooner() - return the timeout @first (jiffies, -1: none), shortened to the end of @backoff's pause */
static inline long kbr_backoff_sooner(const struct kbr_backoff *backoff, long first)
{
	long left;

	if (!backoff->waits)
		return first;
	left = msecs_to_jiffies(clamp_t(s64, backoff->until - kbr_clock_mono_ms(), 0, INT_MAX));
	return first < 0 ? left : min(first, left);
}

#endif /* _KBR_BASE_BACKOFF_H */
