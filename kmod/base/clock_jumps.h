/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The last jumps of the wall clock. Records that were written before a forward jump are younger than their timestamps
 * suggest; this history is used to correct their age.
 */
#ifndef _KBR_BASE_CLOCK_JUMPS_H
#define _KBR_BASE_CLOCK_JUMPS_H

#include <linux/spinlock.h>
#include <linux/types.h>

#define KBR_CLOCK_JUMPS_MAX	16
/* Buffer size for kbr_clock_jumps_print() */
#define KBR_CLOCK_JUMPS_TEXT	(64 + 80 * KBR_CLOCK_JUMPS_MAX)

/**
 * struct kbr_clock_span - the range of wall-clock times between two jumps
 * @from_ms: start of the range
 * @to_ms: end of the range
 * @behind_ms: sum of all later jumps; 0 or less if the range was not behind the current clock
 */
struct kbr_clock_span {
	s64 from_ms;
	s64 to_ms;
	s64 behind_ms;
};

/**
 * struct kbr_clock_jumps - the recent jumps of the wall clock; there is only a single writer
 * @lock: taken for changes, and by all readers except the writer itself; no lock nests inside it
 * @since_ms: the wall clock just after the last jump; 0 if there was none
 * @count: entries of @span
 * @span: the periods between the jumps, oldest first
 */
struct kbr_clock_jumps {
	spinlock_t lock;
	s64 since_ms;
	unsigned int count;
	struct kbr_clock_span span[KBR_CLOCK_JUMPS_MAX];
};

void kbr_clock_jumps_init(struct kbr_clock_jumps *jumps);
/** kbr_clock_jumps_note() - record that the clock has jumped by @jump_ms within the last minute, and shows @now_ms */
void kbr_clock_jumps_note(struct kbr_clock_jumps *jumps, s64 now_ms, s64 jump_ms);
/** kbr_clock_jumps_correct() - add later clock jumps to the timestamp @ms; if ambiguous, return the latest result */
s64 kbr_clock_jumps_correct(struct kbr_clock_jumps *jumps, s64 ms);
/** kbr_clock_jumps_print() - print @jumps as lines of text; returns their length */
size_t kbr_clock_jumps_print(const struct kbr_clock_jumps *jumps, char text[KBR_CLOCK_JUMPS_TEXT]);
/** kbr_clock_jumps_parse() - load the output of kbr_clock_jumps_print(), up to the first damaged line */
void kbr_clock_jumps_parse(struct kbr_clock_jumps *jumps, const char *text);

#endif /* _KBR_BASE_CLOCK_JUMPS_H */
