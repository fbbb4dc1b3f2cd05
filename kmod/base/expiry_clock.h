/* SPDX-License-Identifier: GPL-2.0-only */
/* The time by which records expire: a jump of the wall clock does not change it at once. */
#ifndef _KBR_BASE_EXPIRY_CLOCK_H
#define _KBR_BASE_EXPIRY_CLOCK_H

#include <linux/limits.h>
#include <linux/time64.h>
#include <linux/types.h>

/* A change of the wall clock by so much is a jump, and a jump is believed after so long, ms */
#define KBR_CLOCK_JUMP_MS	60000
#define KBR_CLOCK_DOUBT_MS	(24 * 3600 * 1000LL)
/* No kernel has a later wall clock */
#define KBR_CLOCK_MS_MAX	(S64_MAX / NSEC_PER_MSEC)

/**
 * struct kbr_expiry_clock - the time by which records expire
 * @believed_ms: wall clock less time since boot, as it is believed
 * @seen_ms: the same, as it was when last looked at
 * @until_ms: time since boot at which @seen_ms will be believed; 0: there was no jump
 * @unsaved: its copy on the disk is out of date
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
 * @ahead_ms: how far ahead of the believed time that was; may be negative
 * @left_ms: @ahead_ms is not 0: how long that is still doubted
 */
void kbr_expiry_clock_init(struct kbr_expiry_clock *clock, s64 last_ms, s64 boot_ms,
			   s64 ahead_ms, s64 left_ms);
/** kbr_expiry_clock_read() - the time by which records expire now */
s64 kbr_expiry_clock_read(struct kbr_expiry_clock *clock, s64 now_ms, s64 boot_ms);
/**
 * kbr_expiry_clock_compare() - doubt the clock if that of another machine is behind it
 * @other_ms: the other wall clock, less this machine's time since boot
 *
 * For after kbr_expiry_clock_read(). Return: by how much the time by which records expire goes back.
 */
s64 kbr_expiry_clock_compare(struct kbr_expiry_clock *clock, s64 other_ms, s64 boot_ms);

#endif /* _KBR_BASE_EXPIRY_CLOCK_H */
