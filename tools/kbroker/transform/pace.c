// SPDX-License-Identifier: GPL-2.0-or-later
/* Limiting the output of a batch; see pace.h. */
#include <sys/param.h>

#include "transform/pace.h"

/* The output of a batch is at most the committed output divided by this, or the minimum. */
#define RISK_DIVISOR	8
#define BYTES_MIN	(1 << 20)
#define BYTES_FAILED	(64 << 10)
#define SHRINK_DIVISOR	16
/* A write should take this long at most. A shorter one than SLOW_MS says little about its speed. */
#define WRITE_MS	5000
#define SLOW_MS		250

size_t kb_pace_committed(struct kb_pace *pace, size_t records, size_t bytes, int64_t took_ms)
{
	double budget, most = INT32_MAX;

	pace->committed += bytes;
	budget = (double)MAX(pace->committed / RISK_DIVISOR,
			     pace->failed ? BYTES_FAILED : BYTES_MIN);
	if (took_ms >= SLOW_MS)
		budget = MIN(budget, (double)bytes * WRITE_MS / (double)took_ms);
	if (bytes)
		most = MIN(most, budget * (double)records / (double)bytes);
	return (size_t)MAX(most, 1);
}

size_t kb_pace_failed(struct kb_pace *pace, size_t records)
{
	*pace = (struct kb_pace){ .failed = true };
	return howmany(records, SHRINK_DIVISOR);
}
