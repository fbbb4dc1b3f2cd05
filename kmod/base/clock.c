// SPDX-License-Identifier: GPL-2.0-only
/* Wall-clock time that tests can replace; see clock.h. Timers do not use it. */
#include <linux/ktime.h>
#include <linux/timekeeping.h>

#include "base/clock.h"

static const s64 *kbr_clock_fake;
static s64 kbr_clock_error;

s64 kbr_clock_now_ms(void)
{
	const s64 *fake = READ_ONCE(kbr_clock_fake);

	if (unlikely(fake))
		return READ_ONCE(*fake) + READ_ONCE(kbr_clock_error);
	return ktime_get_real_ns() / NSEC_PER_MSEC;
}

s64 kbr_clock_mono_ms(void)
{
	const s64 *fake = READ_ONCE(kbr_clock_fake);

	if (unlikely(fake))
		return READ_ONCE(*fake);
	return ktime_to_ms(ktime_get());
}

s64 kbr_clock_mono_ns(void)
{
	const s64 *fake = READ_ONCE(kbr_clock_fake);

	if (unlikely(fake))
		return READ_ONCE(*fake) * NSEC_PER_MSEC;
	return ktime_get_ns();
}

s64 kbr_clock_boot_ms(void)
{
	const s64 *fake = READ_ONCE(kbr_clock_fake);

	if (unlikely(fake))
		return READ_ONCE(*fake);
	return ktime_to_ms(ktime_get_boottime());
}

void kbr_clock_set_fake(const s64 *ms)
{
	WRITE_ONCE(kbr_clock_fake, ms);
	WRITE_ONCE(kbr_clock_error, 0);
}

void kbr_clock_set_error(s64 ms)
{
	WRITE_ONCE(kbr_clock_error, ms);
}
