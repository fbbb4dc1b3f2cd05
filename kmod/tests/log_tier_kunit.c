// SPDX-License-Identifier: GPL-2.0-only
/*
 * The floor and the start of a tiered log: what retention, local retention and the reports of the
 * service do to them. The log has five segments of ten records, each a second newer than the last.
 */
#include <kunit/test.h>

#include "base/clock.h"
#include "tests/lib/log_fixture.h"

/* The time of the first record */
#define KBR_FLOOR_MS	1700000000000LL

#define kbr_floor_expect(test, fix, floor, start) do {		\
	const struct kbr_log *log_ = &(fix)->log;		\
	struct kunit *test_ = (test);				\
								\
	KUNIT_EXPECT_EQ(test_, kbr_log_floor(log_), floor);	\
	KUNIT_EXPECT_EQ(test_, kbr_log_start(log_), start);	\
} while (0)

static int kbr_floor_init(struct kunit *test)
{
	static const s64 now_ms = KBR_FLOOR_MS;
	struct fix *fix = fix_alloc(1);

	if (!fix)
		return -ENOMEM;
	kbr_clock_set_fake(&now_ms);
	test->priv = fix;
	fix->config.tiered = true;
	fix->config.retention_ms = -1;
	return fix_create(fix);
}

static void kbr_floor_exit(struct kunit *test)
{
	if (test->priv)
		fix_free(test->priv);
	kbr_clock_set_fake(NULL);
}

static struct fix *kbr_floor_fill(struct kunit *test)
{
	struct fix *fix = test->priv;
	s64 i;

	for (i = 0; i < 5; i++) {
		KUNIT_ASSERT_EQ(test, kbr_log_roll(&fix->log, 0), 0);
		KUNIT_ASSERT_EQ(test, fix_append_one(fix, 10, 20, KBR_FLOOR_MS + 1000 * i), 10 * i);
		KUNIT_ASSERT_EQ(test, fix_commit(fix), 0);
	}
	return fix;
}

#define kbr_floor_report(fix, ...) ({					\
	struct kbr_log *log_ = &(fix)->log;				\
									\
	kbr_log_tier_report(log_, &(struct kbroker_tier_report) {	\
		.leader_epoch = log_->epoch, __VA_ARGS__		\
	});								\
})

/* Apply retention, @ms after the first record. The groups of a hold have come to @finished. */
static void kbr_floor_retain(struct kunit *test, s64 finished, s64 ms)
{
	struct kbr_log *log = &((struct fix *)test->priv)->log;
	struct kbr_log_holds holds = { log->config->hold ? finished : S64_MAX, S64_MAX };

	ms += KBR_FLOOR_MS;
	KUNIT_ASSERT_GE(test, kbr_log_release(log, kbr_log_end(log), &holds, ms, false), 0);
}

/* Leave the first three segments to the store, and switch local retention off again. */
static struct fix *kbr_floor_evict(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);

	fix->config.local_retention_bytes = 0;
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 30), 0);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 30);
	fix->config.local_retention_bytes = -1;
	fix->config.local_retention_ms = -1;
	return fix;
}

static void kbr_floor_test_saved_only(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);

	fix->config.local_retention_bytes = 0;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_floor_report(fix, .end = 51), -ERANGE);

	/* The store lacks the last record of the third segment. */
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 29), 0);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 20);
	KUNIT_EXPECT_EQ(test, kbr_log_remote_end(&fix->log), 29);
	KUNIT_EXPECT_TRUE(test, kbr_log_is_remote(&fix->log, 19));
	KUNIT_EXPECT_FALSE(test, kbr_log_is_remote(&fix->log, 20));

	KUNIT_EXPECT_EQ(test, kbr_log_time_bound(&fix->log, 0, true), KBR_FLOOR_MS + 2009);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 29, .oldest_ms = 1000), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_time_bound(&fix->log, 0, true), 1000);
	KUNIT_EXPECT_EQ(test, kbr_log_time_bound(&fix->log, 15, true), KBR_FLOOR_MS + 2009);

	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 50), 0);
	fix->config.copy_disabled = true;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 20);
	fix->config.copy_disabled = false;
	fix->config.tiered = false;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 20);

	fix->config.tiered = true;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 50);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 1, 20, KBR_FLOOR_MS), 50);
}

/* In a new epoch the log may have other records than those that the service has compared. */
static void kbr_floor_test_epochs(struct kunit *test)
{
	const struct kbroker_tier_report old = { .leader_epoch = 0, .end = 50 };
	struct fix *fix = kbr_floor_fill(test);

	fix->config.local_retention_bytes = 0;
	KUNIT_ASSERT_EQ(test, kbr_log_tier_report(&fix->log, &old), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_tier_report(&fix->log, &old), -ESTALE);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 0);

	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 10), 0);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 10);

	/* A follower removes only what its leader has removed. */
	kbr_log_stop_leading(&fix->log);
	KUNIT_EXPECT_EQ(test, kbr_floor_report(fix, .end = 50), -ESTALE);
	kbr_log_tier_follow(&fix->log, 50, 1000);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 10);
}

static void kbr_floor_test_local_limits(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);
	s64 segment = div_u64(kbr_log_size(&fix->log), 5);

	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 50), 0);
	/* By default both limits are those of the whole log, which has none. */
	kbr_floor_retain(test, 0, 100000);
	kbr_floor_expect(test, fix, 0, 0);

	fix->config.local_retention_ms = 1500;
	kbr_floor_retain(test, 0, 2509);
	kbr_floor_expect(test, fix, 0, 10);
	kbr_floor_retain(test, 0, 2510);
	kbr_floor_expect(test, fix, 0, 20);

	fix->config.local_retention_bytes = 2 * segment + 1;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 20);
	fix->config.local_retention_bytes = 2 * segment;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 30);

	/* If the disk alone has more than retention.bytes, the remote records go too. */
	fix->config.retention_bytes = segment;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 40, 40);
}

/* By default, records with old timestamps stay on the disk for retention.ms too. */
static void kbr_floor_test_ages_from_arrival(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 10, 20, 5000), 0);
	KUNIT_ASSERT_EQ(test, fix_commit(fix), 0);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 10), 0);
	fix->config.retention_ms = 1000;
	kbr_floor_retain(test, 0, 1000);
	kbr_floor_expect(test, fix, 0, 0);
	kbr_floor_retain(test, 0, 1001);
	kbr_floor_expect(test, fix, 10, 10);
}

static void kbr_floor_test_expiry(struct kunit *test)
{
	const struct kbroker_tier_age two = { 20, KBR_FLOOR_MS + 1009 };
	const struct kbroker_tier_age three = { 30, KBR_FLOOR_MS + 2009 };
	struct fix *fix = kbr_floor_evict(test);

	/* A remote record may be newer than the local ones, and then it keeps them. */
	fix->config.retention_ms = 1000;
	kbr_floor_retain(test, 0, 100000);
	kbr_floor_expect(test, fix, 0, 30);

	/* The broker's clock decides, not that of the service. */
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 30, .expired = two), 0);
	kbr_floor_retain(test, 0, 2009);
	kbr_floor_expect(test, fix, 0, 30);
	fix->config.retain = false;
	kbr_floor_retain(test, 0, 2010);
	kbr_floor_expect(test, fix, 0, 30);
	fix->config.retain = true;
	fix->config.retention_ms = -1;
	kbr_floor_retain(test, 0, 2010);
	kbr_floor_expect(test, fix, 0, 30);
	fix->config.retention_ms = 1000;
	kbr_floor_retain(test, 0, 2010);
	kbr_floor_expect(test, fix, 20, 30);

	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 30, .expired = three), 0);
	kbr_floor_retain(test, 0, 4010);
	kbr_floor_expect(test, fix, 40, 40);
}

/* A hold keeps records in the store, but not on the disk. */
static void kbr_floor_test_hold(struct kunit *test)
{
	const struct kbroker_tier_age age = { 20, KBR_FLOOR_MS + 1009 };
	struct fix *fix = test->priv;

	fix->config.hold = true;
	fix->config.hold_ms = -1;
	kbr_floor_evict(test);
	fix->config.retention_ms = 1000;
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 30, .expired = age, .overdue = age), 0);
	kbr_floor_retain(test, 0, 100000);
	kbr_floor_expect(test, fix, 0, 30);
	kbr_floor_retain(test, 15, 100000);
	kbr_floor_expect(test, fix, 15, 30);

	fix->config.hold_ms = 5000;
	kbr_floor_retain(test, 15, 6009);
	kbr_floor_expect(test, fix, 15, 30);
	kbr_floor_retain(test, 15, 6010);
	kbr_floor_expect(test, fix, 20, 30);
}

static void kbr_floor_test_reported_start(struct kunit *test)
{
	struct fix *fix = kbr_floor_evict(test);

	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .start = 12, .end = 30), 0);
	kbr_floor_expect(test, fix, 12, 30);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .start = 5, .end = 30), 0);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .start = -1, .end = 30), 0);
	kbr_floor_expect(test, fix, 12, 30);

	/* The service deletes no local record, not even later. */
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .start = 45, .end = 40), 0);
	kbr_floor_expect(test, fix, 30, 30);
	fix->config.local_retention_bytes = 0;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 30, 40);
}

/* Records that were deleted before the topic became tiered do not count as remote. */
static void kbr_floor_test_first_report(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);

	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, 13), 0);
	kbr_floor_expect(test, fix, 13, 13);
	fix->config.local_retention_bytes = 0;
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 30), 0);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 13, 30);

	kbr_log_tier_drop(&fix->log);
	kbr_floor_expect(test, fix, 30, 30);
	KUNIT_EXPECT_EQ(test, kbr_log_remote_end(&fix->log), 0);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 40), 0);
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 30, 40);
}

/* Otherwise the floor would pass the new records when they leave the disk. */
static void kbr_floor_test_restart_below(struct kunit *test)
{
	struct fix *fix = kbr_floor_evict(test);

	kbr_log_raise_floor(&fix->log, 25);
	KUNIT_ASSERT_EQ(test, kbr_log_restart(&fix->log, 100), 0);
	kbr_floor_expect(test, fix, 25, 100);
	KUNIT_ASSERT_EQ(test, kbr_log_restart(&fix->log, 10), 0);
	kbr_floor_expect(test, fix, 10, 10);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 30, 20, KBR_FLOOR_MS), 10);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, 40), 0);
	kbr_floor_expect(test, fix, 10, 40);
}

static void kbr_floor_expect_history(struct kunit *test, const char *wanted)
{
	struct fix *fix = test->priv;
	size_t len;
	void *buf;

	KUNIT_ASSERT_EQ(test, kbr_log_history_get(&fix->log, &buf, &len), 0);
	KUNIT_EXPECT_EQ(test, len, strlen(wanted));
	KUNIT_EXPECT_TRUE(test, len != strlen(wanted) || !memcmp(buf, wanted, len));
	kvfree(buf);
}

static void kbr_floor_crash(struct kunit *test, s64 start)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_crash(fix, 1), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, start, start), 0);
	kbr_log_tier_open(&fix->log, 0);
}

static void kbr_floor_test_history(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);

	KUNIT_EXPECT_EQ(test, kbr_log_history_set(&fix->log, "", KBROKER_TIER_HISTORY_MAX + 1),
			-EINVAL);
	KUNIT_ASSERT_EQ(test, kbr_log_history_set(&fix->log, "first", 5), 0);
	kbr_floor_crash(test, 0);
	kbr_floor_expect_history(test, "first");
}

/* A failing disk refuses a new history. A full one takes it, and loses the old file meanwhile. */
static void kbr_floor_test_history_faults(struct kunit *test)
{
	struct fix *fix = kbr_floor_fill(test);

	KUNIT_ASSERT_EQ(test, kbr_log_history_set(&fix->log, "first", 5), 0);
	kbr_ram_fail(fix->dir, KBR_RAM_WRITE, 0, 1, -EIO, "tier-history");
	KUNIT_EXPECT_EQ(test, kbr_log_history_set(&fix->log, "second", 6), -EIO);
	kbr_floor_expect_history(test, "first");

	kbr_ram_fail(fix->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, "tier-history");
	KUNIT_EXPECT_EQ(test, kbr_log_history_set(&fix->log, "third", 5), 0);
	kbr_floor_expect_history(test, "third");
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, "tier-history"));
	kbr_ram_heal(fix->dir);
	kbr_log_history_save(&fix->log);
	kbr_floor_crash(test, 0);
	kbr_floor_expect_history(test, "third");
}

/* A log without local records still knows the epoch of its last one, also after a restart. */
static void kbr_floor_test_prior_epoch(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 3), 0);
	kbr_floor_fill(test);
	KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 4), 0);
	KUNIT_ASSERT_EQ(test, kbr_floor_report(fix, .end = 50), 0);
	fix->config.local_retention_bytes = 0;
	kbr_floor_retain(test, 0, 0);
	kbr_floor_expect(test, fix, 0, 50);
	kbr_log_stop_leading(&fix->log);
	KUNIT_EXPECT_EQ(test, kbr_log_epoch_before(&fix->log, 50), 3);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 50, 50), 0);
	kbr_log_tier_open(&fix->log, 0);
	KUNIT_EXPECT_EQ(test, kbr_log_epoch_before(&fix->log, 50), 3);
	kbr_floor_crash(test, 50);
	KUNIT_EXPECT_EQ(test, kbr_log_epoch_before(&fix->log, 50), 3);
}

static struct kunit_case kbr_floor_cases[] = {
	KUNIT_CASE(kbr_floor_test_saved_only),
	KUNIT_CASE(kbr_floor_test_epochs),
	KUNIT_CASE(kbr_floor_test_local_limits),
	KUNIT_CASE(kbr_floor_test_ages_from_arrival),
	KUNIT_CASE(kbr_floor_test_expiry),
	KUNIT_CASE(kbr_floor_test_hold),
	KUNIT_CASE(kbr_floor_test_reported_start),
	KUNIT_CASE(kbr_floor_test_first_report),
	KUNIT_CASE(kbr_floor_test_restart_below),
	KUNIT_CASE(kbr_floor_test_history),
	KUNIT_CASE(kbr_floor_test_history_faults),
	KUNIT_CASE(kbr_floor_test_prior_epoch),
	{}
};

static struct kunit_suite kbr_floor_suite = {
	.name = "kbroker_tier_log",
	.init = kbr_floor_init,
	.exit = kbr_floor_exit,
	.test_cases = kbr_floor_cases,
};
kunit_test_suite(kbr_floor_suite);
