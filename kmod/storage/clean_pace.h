/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Throttles compaction while writers use the same disk.
 *
 * Each acknowledged append waits for a sync, and the sync waits for all other writes to the disk. While writers
 * wait for syncs, compaction therefore syncs its output in small pieces, and after each step pauses for eleven
 * times as long as it used the disk. Writers keep nine tenths of their speed. If they wait only part of the
 * time, the pause shrinks in proportion. Compaction always gets at least a twelfth of the disk's time, and half
 * of it once it has fallen behind, so that the log cannot grow without bound.
 */
#ifndef _KBR_STORAGE_CLEAN_PACE_H
#define _KBR_STORAGE_CLEAN_PACE_H

#include <linux/types.h>

/**
 * struct kbr_clean_pace - the state of compaction's throttle; only the cleaner uses it
 * @noted_ns: end of the last step
 * @served_ns: kbr_syncer_served_ns() at that time
 * @writers_ns: end of the last step during which writers waited for syncs; 0 never
 * @used_ns: how long the present step has used the disk
 * @resume_ns: earliest start of the next step
 * @behind: compaction has fallen behind
 */
struct kbr_clean_pace {
	s64 noted_ns;
	s64 served_ns;
	s64 writers_ns;
	s64 used_ns;
	s64 resume_ns;
	bool behind;
};

/** kbr_clean_pace_used() - account for disk use since @since_ns (kbr_clock_mono_ns()); @pace may be NULL */
void kbr_clean_pace_used(struct kbr_clean_pace *pace, s64 since_ns);
/** kbr_clean_pace_piece() - return how many bytes compaction may write between two syncs; @pace may be NULL */
u32 kbr_clean_pace_piece(const struct kbr_clean_pace *pace, s64 now_ns);
/** kbr_clean_pace_note() - end a compaction step, and compute the pause after it; @served_ns: kbr_syncer_served_ns() */
void kbr_clean_pace_note(struct kbr_clean_pace *pace, s64 now_ns, s64 served_ns);
/** kbr_clean_pace_wait_ns() - return how long compaction must still pause before its next step */
s64 kbr_clean_pace_wait_ns(const struct kbr_clean_pace *pace, s64 now_ns);

#endif /* _KBR_STORAGE_CLEAN_PACE_H */
