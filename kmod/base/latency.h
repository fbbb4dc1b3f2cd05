/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Histograms of how long something took. Counting takes two additions, so it is always on.
 *
 * A histogram that is never used has no counts. One that is used has a single set of them,
 * which all processors share. A busy one also gets a set for each processor.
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

/* Counts of a histogram; the last one is for what took longer than all limits */
#define KBR_LATENCY_COUNTS	63
/* The entry behind the counts, which has the sum of all times in ns */
#define KBR_LATENCY_SUM		KBR_LATENCY_COUNTS
/* A histogram is busy once it counts about so many times within a second */
#define KBR_LATENCY_BUSY	1024

/**
 * struct kbr_latency - a histogram; zero it to begin
 * @shared: its entries, or NULL while nothing was counted (set once)
 * @local: the same for each processor, or NULL while it was never busy (set once)
 * @marked: jiffies when a count of @shared last reached a multiple of KBR_LATENCY_BUSY
 */
struct kbr_latency {
	atomic64_t *shared;
	u64 __percpu *local;
	unsigned long marked;
};

/**
 * kbr_latency_add() - count something that took @ns
 * @latency: the histogram
 * @ns: negative counts as 0: clocks of two processors may differ
 *
 * Context: any. Without memory for a new histogram the time is not counted.
 */
void kbr_latency_add(struct kbr_latency *latency, s64 ns);

/**
 * kbr_latency_read() - one entry of a histogram
 * @latency: the histogram
 * @index: of a count, or KBR_LATENCY_SUM
 *
 * Return: how many took no longer than kbr_latency_limit_us() of the entry, and longer than that of
 * the entry before; or the sum.
 */
u64 kbr_latency_read(const struct kbr_latency *latency, unsigned int index);

/** kbr_latency_free() - free its entries; nobody uses it any more */
void kbr_latency_free(struct kbr_latency *latency);

/** kbr_latency_limit_us() - the longest time that entry @index counts, U32_MAX for the last one */
u32 kbr_latency_limit_us(unsigned int index);

#endif /* _KBR_BASE_LATENCY_H */
