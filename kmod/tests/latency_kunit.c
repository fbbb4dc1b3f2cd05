// SPDX-License-Identifier: GPL-2.0-only
/*
 * Histograms of latencies: which entry counts a time, and which requests and calls of devices
 * are counted for a topic.
 */
#include <kunit/test.h>
#include <linux/slab.h>

#include "base/latency.h"
#include "tests/lib/server_test.h"

static u64 kbr_latency_test_count(const struct kbr_latency *latency)
{
	u64 sum = 0;
	unsigned int i;

	for (i = 0; i < KBR_LATENCY_COUNTS; i++)
		sum += kbr_latency_read(latency, i);
	return sum;
}

/* Limits rise by half at most, and have the round numbers of decimal systems. */
static void kbr_latency_test_limits(struct kunit *test)
{
	static const u32 round[] = { 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 25000,
		50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000, 25000000 };
	unsigned int i, found = 0;
	u64 before = 0, limit;

	for (i = 0; i < KBR_LATENCY_COUNTS - 1; i++, before = limit) {
		limit = kbr_latency_limit_us(i);
		KUNIT_EXPECT_GT(test, limit, before);
		if (i)
			KUNIT_EXPECT_LE(test, 2 * limit, 3 * before);
		found += found < ARRAY_SIZE(round) && limit == round[found];
	}
	KUNIT_EXPECT_EQ(test, found, ARRAY_SIZE(round));
	KUNIT_EXPECT_EQ(test, kbr_latency_limit_us(i), U32_MAX);
}

/* A time is counted by the first entry whose limit is not below it. */
static void kbr_latency_test_entries(struct kunit *test)
{
	struct kbr_latency latency = { };
	u64 sum = 0, limit, total = 0;
	unsigned int i;

	for (i = 0; i < KBR_LATENCY_COUNTS - 1; i++) {
		limit = (u64)kbr_latency_limit_us(i) * NSEC_PER_USEC;
		kbr_latency_add(&latency, limit);
		KUNIT_ASSERT_NOT_NULL(test, latency.shared);
		KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, i), i ? 2 : 1);
		kbr_latency_add(&latency, limit + 1);
		KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, i + 1), 1);
		sum += 2 * limit + 1;
		total += 2;
	}
	kbr_latency_add(&latency, 3600 * NSEC_PER_SEC);
	kbr_latency_add(&latency, -5);
	KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, i), 2);
	KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, 0), 2);
	KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, KBR_LATENCY_SUM), sum + 3600 * NSEC_PER_SEC);
	KUNIT_EXPECT_EQ(test, kbr_latency_test_count(&latency), total + 2);
	kbr_latency_free(&latency);
}

/* Count KBR_LATENCY_BUSY times of 1 ns, as if the last ones had been counted @ago jiffies earlier. */
static void kbr_latency_test_burst(struct kbr_latency *latency, unsigned long ago)
{
	unsigned int i;

	for (i = 0; i < KBR_LATENCY_BUSY; i++) {
		latency->marked = jiffies - ago;
		kbr_latency_add(latency, 1);
	}
}

/* Only a busy histogram gets entries for each processor. It then leaves the shared ones alone, and loses no count. */
static void kbr_latency_test_busy(struct kunit *test)
{
	struct kbr_latency latency = { };

	kbr_latency_test_burst(&latency, 2 * HZ);
	KUNIT_EXPECT_TRUE(test, !latency.local);
	kbr_latency_test_burst(&latency, 0);
	KUNIT_EXPECT_FALSE(test, !latency.local);
	kbr_latency_test_burst(&latency, 0);
	KUNIT_ASSERT_NOT_NULL(test, latency.shared);
	KUNIT_EXPECT_EQ(test, atomic64_read(&latency.shared[0]), 2 * KBR_LATENCY_BUSY);
	KUNIT_EXPECT_EQ(test, kbr_latency_test_count(&latency), 3 * KBR_LATENCY_BUSY);
	KUNIT_EXPECT_EQ(test, kbr_latency_read(&latency, KBR_LATENCY_SUM), 3 * KBR_LATENCY_BUSY);
	kbr_latency_free(&latency);
}

/* Each batch that is acknowledged counts once, whatever acks it wants; others do not. */
static void kbr_latency_test_produce(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_test_produced got;
	struct kbr_test_batch batch;
	struct kbr_topic *topic;

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(ts->tb, "t");
	KUNIT_EXPECT_NULL(test, topic->latency[KBR_API_PRODUCE].shared);
	kbr_test_batch(&batch, "v", 3);
	kbr_test_produce_one(ts, 9, KBR_ACKS_ALL, &batch, &got);
	KUNIT_EXPECT_EQ(test, got.error, 0);
	KUNIT_EXPECT_EQ(test, kbr_latency_test_count(&topic->latency[KBR_API_PRODUCE]), 1);
	kbr_test_produce_one(ts, 9, KBR_ACKS_LEADER, &batch, &got);
	KUNIT_EXPECT_EQ(test, kbr_latency_test_count(&topic->latency[KBR_API_PRODUCE]), 2);
	batch.buf[batch.len - 2] ^= 1;
	kbr_test_produce_one(ts, 9, KBR_ACKS_LEADER, &batch, &got);
	KUNIT_EXPECT_NE(test, got.error, 0);
	KUNIT_EXPECT_EQ(test, kbr_latency_test_count(&topic->latency[KBR_API_PRODUCE]), 2);
	KUNIT_EXPECT_NULL(test, topic->latency[KBR_API_FETCH].shared);
	kbr_topic_put(topic);
	kbr_test_server_end(ts);
}

static struct kunit_case kbr_latency_test_cases[] = {
	KUNIT_CASE(kbr_latency_test_limits),
	KUNIT_CASE(kbr_latency_test_entries),
	KUNIT_CASE(kbr_latency_test_busy),
	KUNIT_CASE(kbr_latency_test_produce),
	{}
};

static struct kunit_suite kbr_latency_test_suite = {
	.name = "kbroker_latency",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_latency_test_cases,
};
kunit_test_suite(kbr_latency_test_suite);
