/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The last jumps of the wall clock. Records that were written before it jumped ahead are younger than
 * their timestamps say; this tells by how much.
 */
#ifndef _KBR_BASE_CLOCK_JUMPS_H
#define _KBR_BASE_CLOCK_JUMPS_H

#include <linux/spinlock.h>
#include <linux/types.h>

#define KBR_CLOCK_JUMPS_MAX	16
/* Room for kbr_clock_jumps_print() */
#define KBR_CLOCK_JUMPS_TEXT	(64 + 80 * KBR_CLOCK_JUMPS_MAX)

/**
 * struct kbr_clock_span - what the clock showed from one jump to the next
 * @from_ms: the first time
 * @to_ms: the last
 * @behind_ms: sum of all jumps since; 0 or less: it was not behind today's clock
 */
struct kbr_clock_span {
	s64 from_ms;
	s64 to_ms;
	s64 behind_ms;
};

/**
 * struct kbr_clock_jumps - the last jumps; only one context changes it
 * @lock: for changes, and for readers in other contexts; innermost
 * @since_ms: what the clock showed after the last jump; 0: there was none
 * @count: entries of @span
 * @span: the oldest first
 */
struct kbr_clock_jumps {
	spinlock_t lock;
	s64 since_ms;
	unsigned int count;
	struct kbr_clock_span span[KBR_CLOCK_JUMPS_MAX];
};

void kbr_clock_jumps_init(struct kbr_clock_jumps *jumps);
/** kbr_clock_jumps_note() - the clock has jumped by @jump_ms within the last minute, and shows @now_ms */
void kbr_clock_jumps_note(struct kbr_clock_jumps *jumps, s64 now_ms, s64 jump_ms);
/** kbr_clock_jumps_correct() - adjust the timestamp @ms for later jumps of the clock; in doubt, the later time */
s64 kbr_clock_jumps_correct(struct kbr_clock_jumps *jumps, s64 ms);
/** kbr_clock_jumps_print() - as lines of text; returns their length */
size_t kbr_clock_jumps_print(const struct kbr_clock_jumps *jumps, char text[KBR_CLOCK_JUMPS_TEXT]);
/** kbr_clock_jumps_parse() - take over such a text, up to the first line that is damaged */
void kbr_clock_jumps_parse(struct kbr_clock_jumps *jumps, const char *text);

#endif /* _KBR_BASE_CLOCK_JUMPS_H */
