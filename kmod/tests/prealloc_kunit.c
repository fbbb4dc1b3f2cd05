// SPDX-License-Identifier: GPL-2.0-only
/*
 * Zeros behind a busy log: when there are some, when they go, and what a crash makes of them.
 * Most logs of the crash simulation (crash_kunit.c) have them, too.
 */
#include <kunit/test.h>

#include "tests/lib/log_fixture.h"

#define PREALLOC_FIRST	FIX_NAME "/00000000000000000000.log"
#define PREALLOC_APPENDS	32

static int prealloc_test_init(struct kunit *test)
{
	struct fix *fix = fix_alloc(1);

	test->priv = fix;
	if (!fix)
		return -ENOMEM;
	fix->config.segment_bytes = 8U << 20;
	fix->env.prealloc_appends = PREALLOC_APPENDS;
	return fix_create(fix);
}

static void prealloc_test_exit(struct kunit *test)
{
	if (test->priv)
		fix_free(test->priv);
}

/* @n batches of 10 records, each synced */
static void prealloc_write(struct kunit *test, unsigned int n, unsigned int value_len)
{
	struct fix *fix = test->priv;

	while (n--) {
		KUNIT_ASSERT_GE(test, fix_append_one(fix, 10, value_len, 1000), 0LL);
		KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	}
}

/* bytes of the first segment's file behind the log's; the log has one segment */
static s64 prealloc_zeros(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_file *file;
	s64 size;

	KUNIT_ASSERT_EQ(test, kbr_file_open(fix->dir, PREALLOC_FIRST, KBR_FILE_RDONLY, &file), 0);
	size = kbr_file_size(file);
	kbr_file_close(file);
	return size - (s64)kbr_log_size(&fix->log);
}

static void prealloc_busy(struct kunit *test)
{
	struct fix *fix = test->priv;

	fix->config.segment_bytes = 1U << 20;
	prealloc_write(test, PREALLOC_APPENDS - 1, 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	prealloc_write(test, 2, 10);
	KUNIT_EXPECT_GT(test, prealloc_zeros(test), 100000LL);
	KUNIT_EXPECT_GT(test, atomic64_read(&fix->env.preallocated), 100000LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 1000), 10LL * (PREALLOC_APPENDS + 1));
	/* never beyond the largest size of a segment */
	prealloc_write(test, 20, 2000);
	KUNIT_EXPECT_LE(test, prealloc_zeros(test) + (s64)kbr_log_size(&fix->log), 1LL << 20);
	/* a clean stop leaves none */
	KUNIT_EXPECT_EQ(test, fix_close(fix), 0);
	KUNIT_EXPECT_EQ(test, atomic64_read(&fix->env.preallocated), 0LL);
	KUNIT_EXPECT_EQ(test, fix_open(fix, true, 10 * (PREALLOC_APPENDS + 21), 0), 0);
	KUNIT_EXPECT_TRUE(test, fix->report.clean);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
}

static void prealloc_not_worth_it(struct kunit *test)
{
	prealloc_write(test, 2 * PREALLOC_APPENDS, KBR_PREALLOC_SMALL / 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
}

/* A log gets no zeros while the others have the broker's ration, and tries again later. */
static void prealloc_rationed(struct kunit *test)
{
	struct fix *fix = test->priv;

	atomic64_set(&fix->env.preallocated, KBR_PREALLOC_BYTES_ALL - KBR_PREALLOC_BYTES + 1);
	prealloc_write(test, PREALLOC_APPENDS, 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	atomic64_dec(&fix->env.preallocated);
	prealloc_write(test, PREALLOC_APPENDS, 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), (s64)KBR_PREALLOC_BYTES);
}

/* Large appends between the small ones do not count. */
static void prealloc_small_appends(struct kunit *test)
{
	struct fix *fix = test->priv;
	unsigned int i;

	fix->env.prealloc_appends = KBR_PREALLOC_APPENDS;
	for (i = 0; i < KBR_PREALLOC_APPENDS; i++) {
		KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
		KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 2 * KBR_PREALLOC_SMALL, 1000), 0LL);
		KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 100, 1000), 0LL);
	}
	KUNIT_EXPECT_GT(test, prealloc_zeros(test), 100000LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 5000), 2LL * KBR_PREALLOC_APPENDS);
	/* they stay until a checkpoint that comes after fewer appends */
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	kbr_log_checkpoint(&fix->log);
	KUNIT_EXPECT_GT(test, prealloc_zeros(test), 0LL);
	KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 100, 1000), 0LL);
	kbr_log_checkpoint(&fix->log);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 5000), 2LL * KBR_PREALLOC_APPENDS + 1);
}

static void prealloc_idle(struct kunit *test)
{
	struct fix *fix = test->priv;
	s64 end;

	prealloc_write(test, PREALLOC_APPENDS + 1, 10);
	end = kbr_log_end(&fix->log);
	KUNIT_EXPECT_EQ(test, kbr_log_checkpoint(&fix->log), end);
	KUNIT_EXPECT_GT(test, prealloc_zeros(test), 0LL);
	KUNIT_EXPECT_TRUE(test, kbr_log_needs_checkpoint(&fix->log));
	/* nothing was appended since then */
	KUNIT_EXPECT_EQ(test, kbr_log_checkpoint(&fix->log), end);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	KUNIT_EXPECT_FALSE(test, kbr_log_needs_checkpoint(&fix->log));
	prealloc_write(test, 1, 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
}

static void prealloc_full_disk(struct kunit *test)
{
	struct fix *fix = test->priv;

	kbr_ram_set_space(fix->dir, 2 << 20);
	prealloc_write(test, PREALLOC_APPENDS + 1, 10);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	/* a failure in the middle leaves nothing */
	kbr_ram_set_space(fix->dir, 1 << 30);
	prealloc_write(test, PREALLOC_APPENDS - 2, 10);
	kbr_ram_fail(fix->dir, KBR_RAM_WRITE, 3, 1, -ENOSPC, ".log");
	prealloc_write(test, 3, 10);
	kbr_ram_heal(fix->dir);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	KUNIT_EXPECT_EQ(test, atomic64_read(&fix->env.preallocated), 0LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 1000), 10LL * (2 * PREALLOC_APPENDS + 2));
}

static void prealloc_rolls(struct kunit *test)
{
	struct fix *fix = test->priv;
	s64 zeros, size;

	prealloc_write(test, PREALLOC_APPENDS + 1, 10);
	zeros = prealloc_zeros(test);
	size = kbr_log_size(&fix->log);
	KUNIT_EXPECT_GT(test, zeros, 0LL);
	KUNIT_EXPECT_EQ(test, kbr_log_roll(&fix->log, 0), 0);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
	/* the next segment is preallocated at once, and with its first sync the cut is durable */
	prealloc_write(test, 1, 10);
	KUNIT_EXPECT_GT(test, atomic64_read(&fix->env.preallocated), 0LL);
	KUNIT_EXPECT_EQ(test, fix_crash(fix, 7), 0);
	KUNIT_EXPECT_EQ(test, fix_open(fix, false, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 1000), 10LL * (PREALLOC_APPENDS + 2));
	KUNIT_EXPECT_GT(test, (s64)kbr_log_size(&fix->log), size);
}

/* What a crash leaves behind a log is not called a torn batch. */
static void prealloc_crash(struct kunit *test)
{
	struct fix *fix = test->priv;

	prealloc_write(test, PREALLOC_APPENDS + 5, 10);
	KUNIT_EXPECT_GT(test, prealloc_zeros(test), 0LL);
	KUNIT_EXPECT_EQ(test, fix_crash(fix, 7), 0);
	KUNIT_EXPECT_EQ(test, fix_open(fix, false, 30, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 10LL * (PREALLOC_APPENDS + 5));
	KUNIT_EXPECT_EQ(test, fix->report.cut_bytes, 0ULL);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, -1LL);
	KUNIT_EXPECT_EQ(test, prealloc_zeros(test), 0LL);
}

static struct kunit_case prealloc_cases[] = {
	KUNIT_CASE(prealloc_busy),
	KUNIT_CASE(prealloc_not_worth_it),
	KUNIT_CASE(prealloc_rationed),
	KUNIT_CASE(prealloc_small_appends),
	KUNIT_CASE(prealloc_idle),
	KUNIT_CASE(prealloc_full_disk),
	KUNIT_CASE(prealloc_rolls),
	KUNIT_CASE(prealloc_crash),
	{}
};

static struct kunit_suite prealloc_suite = {
	.name = "kbroker_prealloc",
	.init = prealloc_test_init,
	.exit = prealloc_test_exit,
	.test_cases = prealloc_cases,
};

kunit_test_suite(prealloc_suite);
