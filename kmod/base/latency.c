// SPDX-License-Identifier: GPL-2.0-only
/* Histograms of how long something took; see latency.h. */
#include <linux/jiffies.h>
#include <linux/kernel.h>
#include <linux/math64.h>
#include <linux/slab.h>
#include <linux/time64.h>

#include "base/latency.h"
#include "base/limits.h"

#define KBR_LATENCY_BYTES	((KBR_LATENCY_SUM + 1) * sizeof(u64))

/* Number of histograms that have per-CPU entries */
static atomic_t kbr_latency_locals;

/* Upper limit of each bucket, in microseconds */
static const u32 kbr_latency_limits[] = {
	10, 15, 20, 25, 30, 40, 50, 60, 80,
	100, 150, 200, 250, 300, 400, 500, 600, 800,
	1000, 1500, 2000, 2500, 3000, 4000, 5000, 6000, 8000,
	10000, 15000, 20000, 25000, 30000, 40000, 50000, 60000, 80000,
	100000, 150000, 200000, 250000, 300000, 400000, 500000, 600000, 800000,
	1000000, 1500000, 2000000, 2500000, 3000000, 4000000, 5000000, 6000000, 8000000,
	10000000, 15000000, 20000000, 25000000, 30000000, 40000000, 50000000, 60000000, U32_MAX,
};

static_assert(ARRAY_SIZE(kbr_latency_limits) == KBR_LATENCY_COUNTS);

/* The first entry whose limit is not below @ns. */
static unsigned int kbr_latency_index(u64 ns)
{
	unsigned int low = 1, high = KBR_LATENCY_COUNTS - 1;
	u64 us;

	/* Fast path for the common case, a request that did not wait. */
	if (likely(ns <= 10 * NSEC_PER_USEC))
		return 0;
	us = div_u64(ns + NSEC_PER_USEC - 1, NSEC_PER_USEC);
	while (low < high) {
		unsigned int mid = (low + high) / 2;

		if (kbr_latency_limits[mid] < us)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* If several callers create the entries at once, the first ones are kept. */
static noinline atomic64_t *kbr_latency_create(struct kbr_latency *latency)
{
	atomic64_t *shared = kzalloc(KBR_LATENCY_BYTES, GFP_NOWAIT | __GFP_NOWARN);

	if (shared && cmpxchg(&latency->shared, NULL, shared))
		kfree(shared);
	return READ_ONCE(latency->shared);
}

/* Give each processor its own entries, if the last call was less than a second ago. */
static noinline void kbr_latency_mark(struct kbr_latency *latency)
{
	unsigned long now = jiffies;
	u64 __percpu *local = NULL;

	if (now - xchg(&latency->marked, now) >= HZ)
		return;
	if (atomic_inc_return(&kbr_latency_locals) <= KBR_LATENCY_LOCALS_MAX)
		local = __alloc_percpu_gfp(KBR_LATENCY_BYTES, sizeof(u64), GFP_NOWAIT | __GFP_NOWARN);
	if (local && !cmpxchg(&latency->local, NULL, local))
		return;
	free_percpu(local);
	atomic_dec(&kbr_latency_locals);
}

void kbr_latency_add(struct kbr_latency *latency, s64 ns)
{
	u64 __percpu *local = READ_ONCE(latency->local);
	atomic64_t *shared;
	unsigned int index;

	ns = max(ns, 0LL);
	index = kbr_latency_index(ns);
	if (local) {
		this_cpu_add(local[KBR_LATENCY_SUM], ns);
		this_cpu_inc(local[index]);
		return;
	}
	shared = READ_ONCE(latency->shared) ?: kbr_latency_create(latency);
	if (!shared)
		return;
	atomic64_add(ns, &shared[KBR_LATENCY_SUM]);
	if (unlikely(!(atomic64_inc_return_relaxed(&shared[index]) % KBR_LATENCY_BUSY)))
		kbr_latency_mark(latency);
}

u64 kbr_latency_read(const struct kbr_latency *latency, unsigned int index)
{
	const atomic64_t *shared = READ_ONCE(latency->shared);
	u64 __percpu *local = READ_ONCE(latency->local);
	u64 sum = shared ? atomic64_read(&shared[index]) : 0;
	int cpu;

	if (local)
		for_each_possible_cpu(cpu)
			sum += data_race(per_cpu_ptr(local, cpu)[index]); /* A statistic may miss the last count. */
	return sum;
}

void kbr_latency_free(struct kbr_latency *latency)
{
	if (latency->local)
		atomic_dec(&kbr_latency_locals);
	free_percpu(latency->local);
	kfree(latency->shared);
}

u32 kbr_latency_limit_us(unsigned int index)
{
	return kbr_latency_limits[index];
}
