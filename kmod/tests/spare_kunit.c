// SPDX-License-Identifier: GPL-2.0-only
/* Spare buffers: which ones are kept, how many, and that each has room for all that may ask for it. */
#include <kunit/test.h>
#include <linux/sizes.h>
#include <linux/string.h>

#include "base/spare.h"

static unsigned int kbr_spare_test_kept(const struct kbr_spares *spares)
{
	unsigned int size, i, count = 0;

	for (size = 0; size < ARRAY_SIZE(spares->buf); size++)
		for (i = 0; i < KBR_SPARE_SLOTS; i++)
			count += !!spares->buf[size][i];
	return count;
}

/* The buffer of the least size of a kind serves the largest; KASAN sees if it is too short. */
static void kbr_spare_test_again(struct kunit *test)
{
	struct kbr_spares spares = { };
	void *first, *second;
	size_t size;

	for (size = SZ_16K; size <= SZ_2M; size *= 2) {
		first = kbr_spare_alloc(&spares, size / 2 + 1);
		KUNIT_ASSERT_NOT_NULL(test, first);
		kbr_spare_free(&spares, first, size / 2 + 1);
		second = kbr_spare_alloc(&spares, size);
		KUNIT_ASSERT_PTR_EQ(test, first, second);
		memset(second, 1, size);
		kbr_spare_free(&spares, second, size);
	}
	KUNIT_EXPECT_EQ(test, kbr_spare_test_kept(&spares), 8);
	kbr_spares_drain(&spares);
	KUNIT_EXPECT_EQ(test, kbr_spare_test_kept(&spares), 0);
}

static void kbr_spare_test_bounded(struct kunit *test)
{
	struct kbr_spares spares = { };
	void *buf[KBR_SPARE_SLOTS + 1];
	unsigned int i;

	kbr_spare_free(&spares, kbr_spare_alloc(&spares, SZ_8K), SZ_8K);
	kbr_spare_free(&spares, kbr_spare_alloc(&spares, SZ_2M + 1), SZ_2M + 1);
	kbr_spare_free(&spares, kbr_spare_alloc(&spares, SZ_64K), 0);
	kbr_spare_free(&spares, NULL, SZ_64K);
	KUNIT_EXPECT_EQ(test, kbr_spare_test_kept(&spares), 0);
	for (i = 0; i < ARRAY_SIZE(buf); i++)
		buf[i] = kbr_spare_alloc(&spares, SZ_64K);
	for (i = 0; i < ARRAY_SIZE(buf); i++)
		kbr_spare_free(&spares, buf[i], SZ_64K);
	KUNIT_EXPECT_EQ(test, kbr_spare_test_kept(&spares), KBR_SPARE_SLOTS);
	kbr_spares_drain(&spares);
}

static struct kunit_case kbr_spare_test_cases[] = {
	KUNIT_CASE(kbr_spare_test_again),
	KUNIT_CASE(kbr_spare_test_bounded),
	{}
};

static struct kunit_suite kbr_spare_test_suite = {
	.name = "kbroker_spare",
	.test_cases = kbr_spare_test_cases,
};
kunit_test_suite(kbr_spare_test_suite);
