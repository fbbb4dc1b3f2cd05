/* SPDX-License-Identifier: GPL-2.0-only */
/* The time by which records expire: a jump of the wall clock does not change it at once. */
#ifndef _KBR_BASE_EXPIRY_CLOCK_H
#define _KBR_BASE_EXPIRY_CLOCK_H

#include <linux/limits.h>
#include <linux/time64.h>
#include <linux/types.h>

/* The smallest change of the wall clock that counts as a jump, and how long a jump is distrusted, ms */
#define KBR_CLOCK_JUMP_MS	60000
#define KBR_CLOCK_DOUBT_MS	(24 * 3600 * 1000LL)
/* Largest wall-clock time that the kernel can represent */
#define KBR_CLOCK_MS_MAX	(S64_MAX / NSEC_PER_MSEC)

/**
 * struct kbr_expiry_clock - the time by which records expire
 * @believed_ms: the trusted wall clock minus the time since boot
 * @seen_ms: the actual wall clock minus the time since boot, at the last read
 * @until_ms: time since boot at which @seen_ms will be believed; 0: there was no jump
 * @unsaved: this structure has changed since it was last written to disk
 *
 * A wall clock that has jumped is believed after a day. Until then records expire by
 * the earlier one of the old and the new time, so a wrong clock deletes nothing.
 */
struct kbr_expiry_clock {
	s64 believed_ms;
	s64 seen_ms;
	s64 until_ms;
	bool unsaved;
};

/**
 * kbr_expiry_clock_init() - continue after a restart
 * @last_ms: wall clock when the broker last ran, as far as that is known
 * @boot_ms: kbr_clock_boot_ms()
 * @ahead_ms: how far @last_ms was ahead of the trusted time; may be negative
 * @left_ms: if @ahead_ms is not 0, how much longer the jump is distrusted
 */
void kbr_expiry_clock_init(struct kbr_expiry_clock *clock, s64 last_ms, s64 boot_ms,
			   s64 ahead_ms, s64 left_ms);
/** kbr_expiry_clock_read() - return the time that retention uses: @now_ms, or an earlier time after a clock jump */
s64 kbr_expiry_clock_read(struct kbr_expiry_clock *clock, s64 now_ms, s64 boot_ms);
/**
 * kbr_expiry_clock_compare() - distrust the local wall clock if another machine's clock is behind it
 * @other_ms: the other wall clock, less this machine's time since boot
 *
 * The caller must call kbr_expiry_clock_read() first. Return: the ms to subtract from the result of that call.
 */
s64 kbr_expiry_clock_compare(struct kbr_expiry_clock *clock, s64 other_ms, s64 boot_ms);

#endif /* _KBR_BASE_EXPIRY_CLOCK_H */
