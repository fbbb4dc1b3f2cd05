// SPDX-License-Identifier: GPL-2.0-only
/*
 * The lag of readers. Its bytes are exact at the borders of segments and at both ends of the log,
 * and elsewhere off by less than a segment. Its time is that of the next batch.
 */
#include <kunit/test.h>

#include "base/clock.h"
#include "tests/lib/log_fixture.h"

#define LAG_BATCHES	60
#define LAG_RECORDS	(LAG_BATCHES * 10)

static int lag_test_init(struct kunit *test)
{
	struct fix *fix = fix_alloc(1);

	test->priv = fix;
	return fix ? fix_create(fix) : -ENOMEM;
}

static void lag_test_exit(struct kunit *test)
{
	if (test->priv)
		fix_free(test->priv);
	kbr_clock_set_fake(NULL);
}

/* Several segments; the record at offset n is of time 100000 + n. */
static void lag_fill(struct kunit *test)
{
	unsigned int i;

	for (i = 0; i < LAG_BATCHES; i++)
		KUNIT_ASSERT_EQ(test, fix_append_one(test->priv, 10, 100, 100000 + 10 * i), 10LL * i);
}

static s64 lag_time(struct fix *fix, s64 offset)
{
	s64 timestamp;

	kbr_log_next_readable(&fix->log, offset, kbr_log_end(&fix->log), &timestamp);
	return timestamp;
}

static void lag_empty(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, 0), 0ULL);
	KUNIT_EXPECT_EQ(test, lag_time(fix, 0), -1LL);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), -1LL);
}

static void lag_ends(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_log_stats stats;

	lag_fill(test);
	kbr_log_get_stats(&fix->log, &stats);
	KUNIT_ASSERT_GT(test, stats.segments, 2U);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, 0), stats.bytes);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, -1), stats.bytes);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, LAG_RECORDS), 0ULL);
	KUNIT_EXPECT_EQ(test, lag_time(fix, LAG_RECORDS), -1LL);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, S64_MAX), 0ULL);
}

/* All batches are of one size here, so that the estimate is off by less than one. */
static void lag_between(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_log_stats stats;
	u64 before, batch, bytes;
	s64 offset;

	lag_fill(test);
	kbr_log_get_stats(&fix->log, &stats);
	batch = stats.bytes / LAG_BATCHES;
	before = stats.bytes;
	for (offset = 0; offset < LAG_RECORDS; offset++) {
		u64 exact = stats.bytes * (LAG_RECORDS - offset) / LAG_RECORDS;

		bytes = kbr_log_bytes_from(&fix->log, offset);
		KUNIT_EXPECT_LE(test, bytes, before);
		KUNIT_EXPECT_LE(test, bytes, exact + batch);
		KUNIT_EXPECT_GE(test, bytes + batch, exact);
		KUNIT_EXPECT_EQ(test, lag_time(fix, offset), 100009 + offset / 10 * 10);
		before = bytes;
	}
}

/* What delete-records took does not count. */
static void lag_after_delete(struct kunit *test)
{
	struct fix *fix = test->priv;

	lag_fill(test);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), 100009);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, 300), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, 10),
			kbr_log_bytes_from(&fix->log, 300));
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), 100309);
}

/* The time of the start is remembered, but not across a truncation. */
static void lag_after_truncation(struct kunit *test)
{
	struct fix *fix = test->priv;

	lag_fill(test);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, 10), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), 100019);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, false), 100019);
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&fix->log, 10), 0);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 1, 100, 200000), 10);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), 200000);
}

/* After a clean start nothing was read. The lag reads it while an append holds the log's lock. */
static void lag_reopened(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_log_stats stats;

	lag_fill(test);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, LAG_RECORDS, 0), 0);
	kbr_log_get_stats(&fix->log, &stats);
	mutex_lock(&fix->log.lock);
	KUNIT_EXPECT_EQ(test, kbr_log_bytes_from(&fix->log, 0), stats.bytes);
	KUNIT_EXPECT_EQ(test, kbr_log_start_time(&fix->log, true), 100009);
	KUNIT_EXPECT_EQ(test, lag_time(fix, 255), 100259);
	mutex_unlock(&fix->log.lock);
}

static struct kunit_case lag_cases[] = {
	KUNIT_CASE(lag_empty),
	KUNIT_CASE(lag_ends),
	KUNIT_CASE(lag_between),
	KUNIT_CASE(lag_after_delete),
	KUNIT_CASE(lag_after_truncation),
	KUNIT_CASE(lag_reopened),
	{ }
};

static struct kunit_suite lag_suite = {
	.name = "kbroker_lag",
	.init = lag_test_init,
	.exit = lag_test_exit,
	.test_cases = lag_cases,
};

kunit_test_suite(lag_suite);
