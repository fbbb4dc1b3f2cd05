/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The clock of the module, which tests can replace.
 *
 * Code that stamps records, ages segments, backs off, parks a request or sets deadlines of
 * consumer groups reads the time here. Other deadlines and all timers use jiffies or ktime.
 */
#ifndef _KBR_BASE_CLOCK_H
#define _KBR_BASE_CLOCK_H

#include <linux/types.h>

/** kbr_clock_now_ms() - wall clock, milliseconds since the epoch. Any context. */
s64 kbr_clock_now_ms(void);

/** kbr_clock_mono_ms() - monotonic time, for deadlines that tests must be able to control. Any context. */
s64 kbr_clock_mono_ms(void);

/** kbr_clock_mono_ns() - kbr_clock_mono_ms() in nanoseconds, for short durations. Any context. */
s64 kbr_clock_mono_ns(void);

/** kbr_clock_boot_ms() - time since boot, including suspends; nobody can set it. Any context. */
s64 kbr_clock_boot_ms(void);

/**
 * kbr_clock_set_fake() - drive the clock from a test
 * @ms: pointer to the fake time in ms; NULL gives the real clock back
 */
void kbr_clock_set_fake(const s64 *ms);
/** kbr_clock_set_error() - offset the fake wall clock by @ms, to simulate a wrong clock */
void kbr_clock_set_error(s64 ms);

#endif /* _KBR_BASE_CLOCK_H */
