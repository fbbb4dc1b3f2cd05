/* SPDX-License-Identifier: GPL-2.0-only */
/* How long requests took: the kernel's histograms, what was added between two of them, and shares. */
#ifndef KBROKER_TOOL_LATENCY_H
#define KBROKER_TOOL_LATENCY_H

#include <stddef.h>
#include <stdint.h>

#include "nl.h"

/* kb_latency_bucket.limit_us of times above all limits */
#define KB_LATENCY_ABOVE	UINT64_MAX
/* The kernel's highest limit, ms: shown for those times, too */
#define KB_LATENCY_MS_MAX	60000

/**
 * struct kb_latency_bucket - requests that took a time between two limits
 * @limit_us: the upper one, which it includes; KB_LATENCY_ABOVE none
 * @count: how many
 */
struct kb_latency_bucket {
	uint64_t limit_us;
	uint64_t count;
};

/**
 * struct kb_latency - a histogram; all zeros has counted nothing
 * @sum_us: sum of all times
 * @total: requests counted
 * @buckets: by rising limits, without empty ones
 * @count: how many
 */
struct kb_latency {
	uint64_t sum_us;
	uint64_t total;
	struct kb_latency_bucket *buckets;
	size_t count;
};

/** kb_latency_take() - read it from an answer to latency-get */
void kb_latency_take(struct kb_latency *latency, const struct kb_nl_msg *msg);
/**
 * kb_latency_add() - add what @now has counted since @before to @sum
 * @before: an earlier state of @now, or NULL; one that had counted more is another one's
 */
void kb_latency_add(struct kb_latency *sum, const struct kb_latency *now, const struct kb_latency *before);
/** kb_latency_within() - how many took at most @limit_us, which must be one of the kernel's limits */
uint64_t kb_latency_within(const struct kb_latency *latency, uint64_t limit_us);
/** kb_latency_ms() - the time within which a share of all requests, 0 to 1, ended; -1 there were none */
double kb_latency_ms(const struct kb_latency *latency, double share);
void kb_latency_free(struct kb_latency *latency);

#endif /* KBROKER_TOOL_LATENCY_H */
