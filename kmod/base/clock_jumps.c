// SPDX-License-Identifier: GPL-2.0-only
/* The last jumps of the wall clock; see clock_jumps.h. */
#include <linux/kernel.h>
#include <linux/minmax.h>
#include <linux/string.h>

#include "base/clock_jumps.h"
#include "base/expiry_clock.h"

#define KBR_JUMPS_HEAD	"version=1\nsince.ms=%lld\n"
#define KBR_JUMPS_SPAN	"behind=%lld %lld %lld\n"

void kbr_clock_jumps_init(struct kbr_clock_jumps *jumps)
{
	memset(jumps, 0, sizeof(*jumps));
	spin_lock_init(&jumps->lock);
}

static s64 kbr_clock_jumps_clamp(s64 ms)
{
	return clamp_t(s64, ms, -KBR_CLOCK_MS_MAX, KBR_CLOCK_MS_MAX);
}

static void kbr_clock_jumps_add(struct kbr_clock_jumps *jumps, s64 from_ms, s64 to_ms, s64 behind_ms)
{
	lockdep_assert_held(&jumps->lock);
	if (jumps->count == KBR_CLOCK_JUMPS_MAX)
		memmove(jumps->span, jumps->span + 1, --jumps->count * sizeof(*jumps->span));
	jumps->span[jumps->count++] = (struct kbr_clock_span) {
		.from_ms = kbr_clock_jumps_clamp(from_ms),
		.to_ms = kbr_clock_jumps_clamp(to_ms),
		.behind_ms = kbr_clock_jumps_clamp(behind_ms),
	};
}

void kbr_clock_jumps_note(struct kbr_clock_jumps *jumps, s64 now_ms, s64 jump_ms)
{
	unsigned int i;

	spin_lock(&jumps->lock);
	for (i = 0; i < jumps->count; i++)
		jumps->span[i].behind_ms = kbr_clock_jumps_clamp(jumps->span[i].behind_ms + jump_ms);
	kbr_clock_jumps_add(jumps, jumps->since_ms - KBR_CLOCK_JUMP_MS, now_ms - jump_ms + KBR_CLOCK_JUMP_MS,
			    jump_ms);
	jumps->since_ms = now_ms;
	spin_unlock(&jumps->lock);
}

s64 kbr_clock_jumps_correct(struct kbr_clock_jumps *jumps, s64 ms)
{
	const struct kbr_clock_span *span;
	s64 latest_ms = ms;

	spin_lock(&jumps->lock);
	/* Cap the result at the last jump, where all spans had ended: a crash may have counted a jump twice. */
	for (span = jumps->span; span < jumps->span + jumps->count; span++)
		if (ms >= span->from_ms && ms <= span->to_ms)
			latest_ms = max(latest_ms, min(ms + span->behind_ms, jumps->since_ms));
	spin_unlock(&jumps->lock);
	return latest_ms;
}

size_t kbr_clock_jumps_print(const struct kbr_clock_jumps *jumps, char text[KBR_CLOCK_JUMPS_TEXT])
{
	size_t len = scnprintf(text, KBR_CLOCK_JUMPS_TEXT, KBR_JUMPS_HEAD, jumps->since_ms);
	const struct kbr_clock_span *span;

	for (span = jumps->span; span < jumps->span + jumps->count; span++)
		len += scnprintf(text + len, KBR_CLOCK_JUMPS_TEXT - len, KBR_JUMPS_SPAN, span->from_ms,
				 span->to_ms, span->behind_ms);
	return len;
}

void kbr_clock_jumps_parse(struct kbr_clock_jumps *jumps, const char *text)
{
	s64 since_ms, from_ms, to_ms, behind_ms;
	int len = 0;

	if (sscanf(text, KBR_JUMPS_HEAD "%n", &since_ms, &len) != 1)
		return;
	spin_lock(&jumps->lock);
	jumps->since_ms = kbr_clock_jumps_clamp(since_ms);
	while (len) {
		text += len;
		len = 0;
		if (sscanf(text, KBR_JUMPS_SPAN "%n", &from_ms, &to_ms, &behind_ms, &len) == 3)
			kbr_clock_jumps_add(jumps, from_ms, to_ms, behind_ms);
	}
	spin_unlock(&jumps->lock);
}
