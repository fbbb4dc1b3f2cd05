// SPDX-License-Identifier: GPL-2.0-or-later
/* The rate at which a group consumes; see pace.h. */
#include <sys/param.h>

#include "groups/pace.h"

/* A group that has not moved for this long was idle. Kafka Connect commits once a minute. */
#define IDLE_SECONDS	65
/* Older steps are left out once the newer ones cover this time. */
#define SPAN_SECONDS	30

double kb_pace_add(struct kb_pace *pace, double rate, double seconds)
{
	double records = 0, span = 0, longest = 0;
	size_t steps;

	if (rate < 0 || (!rate && pace->idle + seconds > IDLE_SECONDS)) {
		*pace = (struct kb_pace){ .is_resting = !rate };
		return rate;
	}
	pace->idle = seconds + (pace->is_resting ? 0 : pace->idle);
	if (rate > 0) {
		pace->is_resting = false;
		pace->steps[pace->count % KB_PACE_STEPS].records = rate * seconds;
		pace->steps[pace->count++ % KB_PACE_STEPS].seconds = pace->idle;
		pace->idle = 0;
	}
	/* The first step did not begin at a commit, so it counts only while it is the only one. */
	steps = MIN(pace->count - (pace->count > 1), KB_PACE_STEPS);
	for (size_t i = 1; i <= steps && span < SPAN_SECONDS; i++) {
		auto step = &pace->steps[(pace->count - i) % KB_PACE_STEPS];

		records += step->records;
		span += step->seconds;
		longest = MAX(longest, step->seconds);
	}
	/* A commit can be seen one interval late. A group that is later than that has stopped. */
	return span > 0 && pace->idle < longest + 1.5 * seconds ? records / span : 0;
}
