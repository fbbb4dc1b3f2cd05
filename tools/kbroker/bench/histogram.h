/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A histogram of latencies that the command measures itself, with 64 buckets per power of two. */
#ifndef KBROKER_TOOL_HISTOGRAM_H
#define KBROKER_TOOL_HISTOGRAM_H

#include <stdint.h>

#define KB_HISTOGRAM_BITS	6
#define KB_HISTOGRAM_BUCKETS	(64 << KB_HISTOGRAM_BITS)

/**
 * struct kb_histogram - times in ns; all zeros is an empty histogram
 * @count: number of samples
 * @largest: the longest one
 * @buckets: number of samples in each bucket
 */
struct kb_histogram {
	uint64_t count;
	uint64_t largest;
	uint64_t buckets[KB_HISTOGRAM_BUCKETS];
};

void kb_histogram_count(struct kb_histogram *histogram, uint64_t ns, uint64_t times);
void kb_histogram_add(struct kb_histogram *sum, const struct kb_histogram *more);
/** kb_histogram_ns() - the quantile @share (0 to 1) of the times; up to 2 % too low */
uint64_t kb_histogram_ns(const struct kb_histogram *histogram, double share);

#endif /* KBROKER_TOOL_HISTOGRAM_H */
