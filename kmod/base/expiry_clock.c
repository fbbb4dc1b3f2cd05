// SPDX-License-Identifier: GPL-2.0-only
/* The time by which records expire; see expiry_clock.h. */
#include <linux/math.h>
#include <linux/minmax.h>

#include "base/expiry_clock.h"

void kbr_expiry_clock_init(struct kbr_expiry_clock *clock, s64 last_ms, s64 boot_ms,
			   s64 ahead_ms, s64 left_ms)
{
	*clock = (struct kbr_expiry_clock) {
		.believed_ms = last_ms - ahead_ms - boot_ms,
		.seen_ms = last_ms - boot_ms,
		.until_ms = ahead_ms ? boot_ms + clamp(left_ms, 1LL, KBR_CLOCK_DOUBT_MS) : 0,
	};
}

s64 kbr_expiry_clock_read(struct kbr_expiry_clock *clock, s64 now_ms, s64 boot_ms)
{
	s64 doubted = abs(clock->seen_ms - clock->believed_ms);
	s64 jump = now_ms - boot_ms - clock->seen_ms;

	clock->seen_ms += jump;
	if (abs(jump) < KBR_CLOCK_JUMP_MS)
		clock->believed_ms += jump;	/* a small adjustment, as by NTP */
	else
		clock->unsaved = true;
	if (abs(clock->seen_ms - clock->believed_ms) < KBR_CLOCK_JUMP_MS ||
	    (clock->until_ms && boot_ms >= clock->until_ms && abs(jump) < KBR_CLOCK_JUMP_MS)) {
		clock->unsaved |= !!clock->until_ms;
		clock->believed_ms = clock->seen_ms;
		clock->until_ms = 0;
	} else if (abs(jump) >= KBR_CLOCK_JUMP_MS &&
		   (abs(jump) > doubted || abs(jump) >= KBR_CLOCK_DOUBT_MS)) {
		/* Only a large jump restarts the period, so a machine that is off each night still gets trusted. */
		clock->until_ms = boot_ms + KBR_CLOCK_DOUBT_MS;
	}
	return boot_ms + min(clock->seen_ms, clock->believed_ms);
}

s64 kbr_expiry_clock_compare(struct kbr_expiry_clock *clock, s64 other_ms, s64 boot_ms)
{
	s64 ahead_ms = min(clock->seen_ms, clock->believed_ms) - other_ms;

	/* After a backward jump, keep the trusted time: it is the later one, which protects tombstones. */
	if (ahead_ms < KBR_CLOCK_JUMP_MS || clock->believed_ms > clock->seen_ms)
		return 0;
	clock->believed_ms = other_ms;
	clock->until_ms = boot_ms + KBR_CLOCK_DOUBT_MS;
	clock->unsaved = true;
	return ahead_ms;
}
