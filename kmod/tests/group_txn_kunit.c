// SPDX-License-Identifier: GPL-2.0-only
/*
 * Offsets that are committed in transactions: they are valid once a marker commits them, whatever
 * was committed meanwhile, and whether the broker was started again.
 */
#include <kunit/test.h>

#include "codec/txn_marker.h"
#include "tests/lib/group_test.h"
#include "groups/group_offsets.h"
#include "groups/group_txn.h"

static void kbr_gtx_end(struct kbr_group_test *gt, s64 producer, bool commit)
{
	KUNIT_ASSERT_GE(gt->tb->test, kbr_test_end_txn(kbr_gt_log(gt), producer, commit), 0LL);
}

static bool kbr_gtx_unstable(struct kbr_group_test *gt, s32 partition)
{
	struct kbr_str topic = kbr_gt_str("t");
	bool unstable;

	kbr_group_lock(gt->group);
	unstable = kbr_group_txn_unstable_locked(gt->group, &topic, partition);
	kbr_group_unlock(gt->group);
	return unstable;
}

static void kbr_gtx_test_markers(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");

	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 5), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 10), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 1, 11), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 8, 2, 12), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 5LL);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), -1LL);
	KUNIT_EXPECT_TRUE(test, kbr_gtx_unstable(gt, 0));
	KUNIT_EXPECT_FALSE(test, kbr_gtx_unstable(gt, 3));
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(gt), KBR_KAFKA_NON_EMPTY_GROUP);
	/* The last one of a transaction counts. */
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 20), 0);
	kbr_gtx_end(gt, 7, true);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 20LL);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), 11LL);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 2), -1LL);
	KUNIT_EXPECT_FALSE(test, kbr_gtx_unstable(gt, 0));
	kbr_gtx_end(gt, 8, false);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 2), -1LL);
	KUNIT_EXPECT_FALSE(test, kbr_gtx_unstable(gt, 2));
	/* A newer commit is not taken back by an older one that becomes valid. */
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 30), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 40), 0);
	kbr_gtx_end(gt, 7, true);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 40LL);
	/* Nor does a marker that nobody waits for do anything. */
	kbr_gtx_end(gt, 7, true);
	kbr_gt_end(gt);
}

/* A start finds open transactions and those that have ended. */
static void kbr_gtx_test_restart(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	unsigned int i;

	for (i = 0; i < 4; i++) {
		KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 10 * i + 1), 0);
		KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 8, 1, 10 * i + 2), 0);
		KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 9, 2, 10 * i + 3), 0);
		kbr_gtx_end(gt, 8, true);
		kbr_gtx_end(gt, 9, false);
		kbr_gt_restart(gt, i & 1);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), i ? 10LL * i - 9 : -1LL);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), 10LL * i + 2);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 2), -1LL);
		KUNIT_EXPECT_TRUE(test, kbr_gtx_unstable(gt, 0));
		kbr_gtx_end(gt, 7, true);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 10LL * i + 1);
	}
	kbr_gt_end(gt);
}

/* A pass over the group's log, in which markers that are of no use go at once; returns where it ended. */
static s64 kbr_gtx_compact(struct kbr_group_test *gt)
{
	struct kbr_partition *part = kbr_gt_log(gt);

	WRITE_ONCE(part->topic->config.log.delete_retention_ms, 0);
	kbr_test_compact(gt->tb->test, part);
	return kbr_log_cleaned(&part->log);
}

/* Compaction stops at an open commit, which supersedes nothing before its marker has committed it. */
static void kbr_gtx_compact_open(struct kunit *test, bool commit)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	s64 open, i;
	u64 size;

	kbr_gt_restart(gt, false);
	for (i = 1; i <= 5; i++)
		KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, i), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 8, 1, 11), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 9, 1, 12), 0);
	kbr_gtx_end(gt, 8, true);
	kbr_gtx_end(gt, 9, false);
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&kbr_gt_log(gt)->log, 0), 0);
	open = kbr_log_end(&kbr_gt_log(gt)->log);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 6), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 2, 20), 0);
	size = kbr_log_size(&kbr_gt_log(gt)->log);
	KUNIT_EXPECT_EQ(test, kbr_gtx_compact(gt), open);
	KUNIT_EXPECT_LT(test, kbr_log_size(&kbr_gt_log(gt)->log), size);
	for (i = 0; i < 2; i++) {
		kbr_gt_restart(gt, i);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 5LL);
		KUNIT_EXPECT_TRUE(test, kbr_gtx_unstable(gt, 0));
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), 11LL);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 2), 20LL);
	}
	kbr_gtx_end(gt, 7, commit);
	/* One pass removes data, the next gives its marker a delete horizon, the third removes that. */
	for (i = 21; i <= 24; i++) {
		KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 2, i), 0);
		KUNIT_EXPECT_EQ(test, kbr_gtx_compact(gt), kbr_log_end(&kbr_gt_log(gt)->log));
		kbr_gt_restart(gt, i & 1);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), commit ? 6LL : 5LL);
		KUNIT_EXPECT_FALSE(test, kbr_gtx_unstable(gt, 0));
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), 11LL);
		KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 2), i);
	}
	kbr_gt_end(gt);
}

static void kbr_gtx_test_compact_commit(struct kunit *test)
{
	kbr_gtx_compact_open(test, true);
}

static void kbr_gtx_test_compact_abort(struct kunit *test)
{
	kbr_gtx_compact_open(test, false);
}

/* A marker that lies before the offsets of a transaction does not end it. */
static void kbr_gtx_test_late_marker(struct kunit *test)
{
	const struct kbr_txn_marker marker = { .producer_id = 7, .commit = true };
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_produce p = {};

	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 5), 0);
	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 10), 0);
	kbr_groups_txn_ended(kbr_gt_log(gt), &marker, &p);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 5LL);
	kbr_gtx_end(gt, 7, true);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 10LL);
	kbr_gt_end(gt);
}

/* Offsets whose marker never came are aborted when their producer commits others in a later epoch. */
static void kbr_gtx_test_left(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");

	KUNIT_ASSERT_EQ(test, kbr_gt_commit_txn(gt, 7, 0, 10), 0);
	gt->producer_epoch++;
	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(gt, 7, 1, 11), KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(gt, 7, 1, 11), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), -1LL);
	KUNIT_EXPECT_FALSE(test, kbr_gtx_unstable(gt, 0));
	KUNIT_EXPECT_TRUE(test, kbr_gtx_unstable(gt, 1));
	kbr_gt_end(gt);
}

static struct kunit_case kbr_gtx_cases[] = {
	KUNIT_CASE(kbr_gtx_test_markers),
	KUNIT_CASE(kbr_gtx_test_late_marker),
	KUNIT_CASE(kbr_gtx_test_left),
	KUNIT_CASE(kbr_gtx_test_restart),
	KUNIT_CASE(kbr_gtx_test_compact_commit),
	KUNIT_CASE(kbr_gtx_test_compact_abort),
	{}
};

static struct kunit_suite kbr_gtx_suite = {
	.name = "kbroker_group_txn",
	.exit = kbr_gt_exit,
	.test_cases = kbr_gtx_cases,
};
kunit_test_suite(kbr_gtx_suite);
