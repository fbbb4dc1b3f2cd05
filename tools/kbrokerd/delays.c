// SPDX-License-Identifier: GPL-2.0-or-later
/* The followers that delay commits; see delays.h. */
#include <sys/param.h>

#include "delays.h"

#define WINDOW_MS	(KBD_DELAY_SECONDS * 1000U)
/* A report needs this much delay, in several waits: a single pause is not a slow link. */
#define REPORTED_MS	3000
#define REPORTED_WAITS	3
/* The other probes need room in the condition, too. */
#define REPORTS_MAX	4

static bool is_recent(const struct kbd_delay *delay, u64 second)
{
	return delay->second && second - delay->second < KBD_DELAY_SECONDS;
}

static void advance(struct kbd_delay *delay, u64 total_ms, u64 second)
{
	while (delay->second < second)
		delay->ms[++delay->second % KBD_DELAY_SECONDS] = 0;
	/* The counter returns to 0 when the broker restarts. */
	if (total_ms > delay->total_ms)
		delay->ms[second % KBD_DELAY_SECONDS] = MIN(total_ms - delay->total_ms, WINDOW_MS);
	delay->total_ms = total_ms;
}

void kbd_delays_note(struct kbd_delays *delays, s32 id, u64 total_ms, u64 second)
{
	struct kbd_delay *at, *oldest = delays->follower;

	for (at = delays->follower; at < delays->follower + KBD_BROKERS_MAX; at++) {
		if (at->id == id && is_recent(at, second))
			return advance(at, total_ms, second);
		if (at->second < oldest->second)
			oldest = at;
	}
	*oldest = (struct kbd_delay){ .id = id, .second = second, .total_ms = total_ms };
}

static bool report(const struct kbd_delay *delay, struct kbd_condition *condition)
{
	struct kbd_probe probe = {
		.kind = KBD_PROBE_FOLLOWER, .result = KBD_PROBE_FAILED, .id = delay->id,
	};

	for (unsigned int i = 0; i < KBD_DELAY_SECONDS; i++) {
		probe.tries += delay->ms[i] > 0;
		probe.for_ms = MIN(probe.for_ms + delay->ms[i], WINDOW_MS);
	}
	if (probe.tries < REPORTED_WAITS || probe.for_ms < REPORTED_MS)
		return false;
	kbd_condition_add(condition, &probe);
	return true;
}

void kbd_delays_report(const struct kbd_delays *delays, u64 second,
		       struct kbd_condition *condition)
{
	unsigned int count = 0, i;

	for (i = 0; i < KBD_BROKERS_MAX && count < REPORTS_MAX; i++)
		if (is_recent(&delays->follower[i], second))
			count += report(&delays->follower[i], condition);
}
