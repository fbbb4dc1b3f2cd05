/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Histograms of how long something took. Counting takes two additions, so it is always on.
 *
 * The bucket counters are allocated at the first sample, and all processors share them. A histogram with many samples
 * per second also gets per-CPU counters.
 *
 * The counts are log-linear: nine steps in each power of ten, from 10 us to 60 s. Each
 * step is at most half as long again as the one before. The steps include the limits that
 * monitoring systems like, such as 1, 2.5 and 5 ms.
 */
#ifndef _KBR_BASE_LATENCY_H
#define _KBR_BASE_LATENCY_H

#include <linux/atomic.h>
#include <linux/percpu.h>
#include <linux/types.h>

/* Buckets of a histogram. The last one counts the times above all limits. */
#define KBR_LATENCY_COUNTS	63
/* Index of the entry after the buckets, which holds the sum of all times in ns */
#define KBR_LATENCY_SUM		KBR_LATENCY_COUNTS
/* A histogram becomes per-CPU once a bucket gets about this many samples within a second. */
#define KBR_LATENCY_BUSY	1024

/**
 * struct kbr_latency - a histogram; zero it to begin
 * @shared: the bucket counters that all CPUs share, or NULL while nothing was counted (set once)
 * @local: per-CPU bucket counters, or NULL until the histogram gets many samples per second (set once)
 * @marked: jiffies when a count of @shared last reached a multiple of KBR_LATENCY_BUSY
 */
struct kbr_latency {
	atomic64_t *shared;
	u64 __percpu *local;
	unsigned long marked;
};

/**
 * kbr_latency_add() - count something that took @ns
 * @ns: negative counts as 0: clocks of two processors may differ
 *
 * Context: any. Without memory for a new histogram the time is not counted.
 */
void kbr_latency_add(struct kbr_latency *latency, s64 ns);

/**
 * kbr_latency_read() - one entry of a histogram
 * @index: a bucket number, or KBR_LATENCY_SUM for the sum of all times in ns
 *
 * Return: the number of samples above the previous entry's kbr_latency_limit_us() and up to this entry's; or the sum.
 */
u64 kbr_latency_read(const struct kbr_latency *latency, unsigned int index);

/** kbr_latency_free() - free the entries of a histogram that is no longer in use */
void kbr_latency_free(struct kbr_latency *latency);

/** kbr_latency_limit_us() - return the upper bound of histogram bucket @index in microseconds; U32_MAX for the last */
u32 kbr_latency_limit_us(unsigned int index);

#endif /* _KBR_BASE_LATENCY_H */
