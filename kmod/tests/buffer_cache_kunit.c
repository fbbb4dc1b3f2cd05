// SPDX-License-Identifier: GPL-2.0-only
/* Spare buffers: which ones are kept, how many, and that each has room for all that may ask for it. */
#include <kunit/test.h>
#include <linux/sched.h>
#include <linux/sizes.h>
#include <linux/string.h>

#include "base/buffer_cache.h"

/* The test's thread stays on its processor. */
static struct kbr_buffer_cache __percpu *kbr_buffer_cache_test_begin(struct kunit *test)
{
	struct kbr_buffer_cache __percpu *cache = alloc_percpu(struct kbr_buffer_cache);

	KUNIT_ASSERT_FALSE(test, !cache);
	KUNIT_ASSERT_EQ(test, set_cpus_allowed_ptr(current, cpumask_of(raw_smp_processor_id())), 0);
	return cache;
}

static unsigned int kbr_buffer_cache_test_kept(struct kbr_buffer_cache __percpu *all)
{
	const struct kbr_buffer_cache *cache = raw_cpu_ptr(all);
	unsigned int size, i, count = 0;

	for (size = 0; size < ARRAY_SIZE(cache->buf); size++)
		for (i = 0; i < KBR_BUFFER_CACHE_SLOTS; i++)
			count += !!cache->buf[size][i];
	return count;
}

/* The buffer of the least size of a kind serves the largest; KASAN sees if it is too short. */
static void kbr_buffer_cache_test_again(struct kunit *test)
{
	struct kbr_buffer_cache __percpu *cache = kbr_buffer_cache_test_begin(test);
	void *first, *second;
	size_t size;

	for (size = SZ_16K; size <= SZ_2M; size *= 2) {
		first = kbr_buffer_cache_alloc(cache, size / 2 + 1);
		KUNIT_ASSERT_NOT_NULL(test, first);
		kbr_buffer_cache_free(cache, first, size / 2 + 1);
		second = kbr_buffer_cache_alloc(cache, size);
		KUNIT_ASSERT_PTR_EQ(test, first, second);
		memset(second, 1, size);
		kbr_buffer_cache_free(cache, second, size);
	}
	KUNIT_EXPECT_EQ(test, kbr_buffer_cache_test_kept(cache), 8);
	kbr_buffer_cache_drain(cache);
	KUNIT_EXPECT_EQ(test, kbr_buffer_cache_test_kept(cache), 0);
	free_percpu(cache);
}

static void kbr_buffer_cache_test_bounded(struct kunit *test)
{
	struct kbr_buffer_cache __percpu *cache = kbr_buffer_cache_test_begin(test);
	void *buf[KBR_BUFFER_CACHE_SLOTS + 1];
	unsigned int i;

	kbr_buffer_cache_free(cache, kbr_buffer_cache_alloc(cache, SZ_8K), SZ_8K);
	kbr_buffer_cache_free(cache, kbr_buffer_cache_alloc(cache, SZ_2M + 1), SZ_2M + 1);
	kbr_buffer_cache_free(cache, kbr_buffer_cache_alloc(cache, SZ_64K), 0);
	kbr_buffer_cache_free(cache, NULL, SZ_64K);
	KUNIT_EXPECT_EQ(test, kbr_buffer_cache_test_kept(cache), 0);
	for (i = 0; i < ARRAY_SIZE(buf); i++)
		buf[i] = kbr_buffer_cache_alloc(cache, SZ_64K);
	for (i = 0; i < ARRAY_SIZE(buf); i++)
		kbr_buffer_cache_free(cache, buf[i], SZ_64K);
	KUNIT_EXPECT_EQ(test, kbr_buffer_cache_test_kept(cache), KBR_BUFFER_CACHE_SLOTS);
	kbr_buffer_cache_drain(cache);
	free_percpu(cache);
}

static struct kunit_case kbr_buffer_cache_test_cases[] = {
	KUNIT_CASE(kbr_buffer_cache_test_again),
	KUNIT_CASE(kbr_buffer_cache_test_bounded),
	{}
};

static struct kunit_suite kbr_buffer_cache_test_suite = {
	.name = "kbroker_buffer_cache",
	.test_cases = kbr_buffer_cache_test_cases,
};
kunit_test_suite(kbr_buffer_cache_test_suite);
