// SPDX-License-Identifier: GPL-2.0-or-later
/* Histograms of times; see histogram.h. */
#include "bench/histogram.h"

#define BITS KB_HISTOGRAM_BITS

static unsigned int bucket_of(uint64_t ns)
{
	unsigned int top;

	if (ns < (2u << BITS))
		return (unsigned int)ns;
	top = 63 - (unsigned int)__builtin_clzll(ns);
	return ((top - BITS) << BITS) + (unsigned int)(ns >> (top - BITS));
}

/* the smallest value of a bucket */
static uint64_t bucket_start(unsigned int bucket)
{
	if (bucket < (2u << BITS))
		return bucket;
	return (uint64_t)((bucket & ((1u << BITS) - 1)) | (1u << BITS)) << ((bucket >> BITS) - 1);
}

void kb_histogram_count(struct kb_histogram *histogram, uint64_t ns, uint64_t times)
{
	histogram->count += times;
	histogram->buckets[bucket_of(ns)] += times;
	if (ns > histogram->largest)
		histogram->largest = ns;
}

void kb_histogram_add(struct kb_histogram *sum, const struct kb_histogram *more)
{
	unsigned int i;

	sum->count += more->count;
	for (i = 0; i < KB_HISTOGRAM_BUCKETS; i++)
		sum->buckets[i] += more->buckets[i];
	if (more->largest > sum->largest)
		sum->largest = more->largest;
}

uint64_t kb_histogram_ns(const struct kb_histogram *histogram, double share)
{
	uint64_t want = (uint64_t)((double)histogram->count * share);
	unsigned int i;

	for (i = 0; i < KB_HISTOGRAM_BUCKETS; i++) {
		if (histogram->buckets[i] > want)
			return bucket_start(i);
		want -= histogram->buckets[i];
	}
	return histogram->largest;
}
