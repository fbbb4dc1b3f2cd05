// SPDX-License-Identifier: GPL-2.0-only
/* How compaction and writers share a disk; see clean_pace.h. */
#include <linux/math64.h>
#include <linux/minmax.h>
#include <linux/sizes.h>
#include <linux/time64.h>

#include "base/clock.h"
#include "storage/clean_pace.h"

/* Bytes per sync while no writer waits for the disk; the limit keeps each sync short. */
#define KBR_CLEAN_PIECE_ALONE	SZ_16M
/* Bytes per sync while writers are active */
#define KBR_CLEAN_PIECE_BESIDE	SZ_512K
/* Writers count as active for this long after they last waited. */
#define KBR_CLEAN_WRITERS_NS	NSEC_PER_SEC
/* A pause lasts this many times as long as the step used the disk. */
#define KBR_CLEAN_PAUSES	11
/* The factor for pauses once compaction has fallen behind */
#define KBR_CLEAN_PAUSES_BEHIND	1
/* The longest pause, in case the disk stalled during a step */
#define KBR_CLEAN_PAUSE_MAX_NS	(10LL * NSEC_PER_SEC)
/* Timers fire late. Up to this much of the delay is deducted from the next pause. */
#define KBR_CLEAN_LATE_NS	(10 * NSEC_PER_MSEC)

void kbr_clean_pace_used(struct kbr_clean_pace *pace, s64 since_ns)
{
	if (pace)
		pace->used_ns += max_t(s64, kbr_clock_mono_ns() - since_ns, 0);
}

u32 kbr_clean_pace_piece(const struct kbr_clean_pace *pace, s64 now_ns)
{
	if (pace && pace->writers_ns && now_ns - pace->writers_ns < KBR_CLEAN_WRITERS_NS)
		return KBR_CLEAN_PIECE_BESIDE;
	return KBR_CLEAN_PIECE_ALONE;
}

void kbr_clean_pace_note(struct kbr_clean_pace *pace, s64 now_ns, s64 served_ns)
{
	s64 elapsed = now_ns - pace->noted_ns;
	s64 served = min(served_ns - pace->served_ns, elapsed);
	unsigned int pauses = pace->behind ? KBR_CLEAN_PAUSES_BEHIND : KBR_CLEAN_PAUSES;
	s64 pause = 0;

	if (served > 0) {
		pause = mul_u64_u64_div_u64(pauses * pace->used_ns, served, elapsed);
		pace->writers_ns = now_ns;
	}
	pace->resume_ns = max_t(s64, pace->resume_ns, now_ns - KBR_CLEAN_LATE_NS) +
			  min_t(s64, pause, KBR_CLEAN_PAUSE_MAX_NS);
	pace->noted_ns = now_ns;
	pace->served_ns = served_ns;
	pace->used_ns = 0;
}

s64 kbr_clean_pace_wait_ns(const struct kbr_clean_pace *pace, s64 now_ns)
{
	return clamp_t(s64, pace->resume_ns - now_ns, 0, KBR_CLEAN_PAUSE_MAX_NS);
}
