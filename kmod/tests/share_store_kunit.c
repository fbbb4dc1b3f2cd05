// SPDX-License-Identifier: GPL-2.0-only
/* The states of a share group at its coordinator: claims, leases, failing disks and allocations, deleted topics. */
#include <kunit/test.h>
#include <linux/sched.h>

#include "codec/share_state.h"
#include "groups/group_config.h"
#include "groups/group_offsets.h"
#include "groups/share/group.h"
#include "groups/share/log.h"
#include "groups/share/pages.h"
#include "groups/share/store.h"
#include "tests/lib/group_test.h"

/**
 * struct kbr_sst - the leader of t/0, with its @claim. Its last one gave it @flags, @listed jobs, and @start, which is
 * -1 for an empty state.
 */
struct kbr_sst {
	struct kbr_group_test *gt;
	struct kbr_share_claim claim;
	u8 flags;
	s64 start;
	u32 listed;
};

static s16 kbr_sst_await(s16 code, struct kbr_group_wait *wait)
{
	if (!code && wait->group && !kbr_gt_until(kbr_group_delete_again(wait, &code)))
		code = KBR_KAFKA_TIMED_OUT;
	kbr_group_wait_drop(wait);
	return code;
}

static s16 kbr_sst_workers(struct kbr_sst *st, u32 count, u8 flags)
{
	struct kbr_share_workers workers = {
		.group = st->claim.group, .count = count, .flags = flags, .holder = KBR_HOLDER_NONE,
	};
	struct kbr_group_wait wait = {};

	memcpy(workers.topic_id, st->claim.topic_id, sizeof(workers.topic_id));
	return kbr_sst_await(kbr_share_store_workers(st->gt->broker, &workers, &wait), &wait);
}

static s16 kbr_sst_claim(struct kbr_sst *st, u64 token)
{
	u8 buf[384];
	struct kbr_wire_writer answer = { .buf = buf, .size = sizeof(buf), .max = sizeof(buf) };
	struct kbr_group_wait wait = {};
	struct kbr_share_summary sum;
	struct kbr_wire_reader r;
	struct kbr_str state;
	s16 code;

	st->claim.token = token;
	code = kbr_share_store_claim(st->gt->broker, &st->claim, &answer, &wait);
	kbr_wire_reader_init(&r, buf, answer.len, false);
	st->flags = kbr_get_s8(&r);
	state = kbr_get_bytes(&r);
	st->claim.seq = kbr_get_s64(&r);
	st->start = kbr_share_state_check(&state, &sum) ? -1 : sum.start;
	st->listed = sum.listed;
	return kbr_sst_await(code, &wait);
}

/* @seq counts from the last claim. With 0 it only checks the claim. */
static s16 kbr_sst_write(struct kbr_sst *st, u64 token, u64 seq, s64 start)
{
	u8 buf[128];
	struct kbr_wire_writer w = { .buf = buf, .size = sizeof(buf), .max = sizeof(buf) };
	struct kbr_share_claim claim = st->claim;
	struct kbr_group_wait wait = {};

	kbr_share_state_put_start(&w, start);
	claim.token = token;
	claim.seq += seq;
	claim.state = (struct kbr_str) { .at = buf, .len = seq ? w.len : -1 };
	return kbr_sst_await(kbr_share_store_write(st->gt->broker, &claim, &w, &wait), &wait);
}

static struct kbr_sst kbr_sst_begin(struct kunit *test)
{
	struct kbr_sst st = { .gt = kbr_gt_begin(test, "0"), .claim = { .group = kbr_gt_str("g"), .leader_epoch = 5 } };
	struct kbr_topic *topic = kbr_test_topic(st.gt->tb, "t");

	memcpy(st.claim.topic_id, topic->id, sizeof(topic->id));
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 1), KBR_KAFKA_GROUP_ID_NOT_FOUND);
	KUNIT_ASSERT_EQ(test, kbr_sst_workers(&st, 1, 0), 0);
	KUNIT_ASSERT_EQ(test, kbr_sst_claim(&st, 1), 0);
	return st;
}

static void kbr_sst_test_claims(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);

	KUNIT_EXPECT_TRUE(test, st.start == -1 && st.flags == KBR_SHARE_QUEUE);
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 2, 20), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 3, -5), KBR_KAFKA_INVALID_REQUEST);
	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 2, KBR_SHARE_MAY_CREATE), 0);
	kbr_gt_restart(st.gt, true);
	/* Neither a repeated claim nor a late write changes the state. */
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 1, 10), KBR_KAFKA_FENCED_STATE_EPOCH);
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 1), 0);
	/* A standalone broker is not fenced by its own epochs. */
	st.claim.leader_epoch = 0;
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 2), 0);
	KUNIT_EXPECT_EQ(test, st.start, 20);
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 4, 40), KBR_KAFKA_FENCED_STATE_EPOCH);
	st.claim.partition = 9;
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 3), 0);
	KUNIT_EXPECT_TRUE(test, st.start == 0 && st.flags == (KBR_SHARE_QUEUE | KBR_SHARE_MAY_CREATE));
	kbr_gt_end(st.gt);
}

static void kbr_sst_test_delete(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);

	KUNIT_EXPECT_EQ(test, kbr_gt_commit_txn(st.gt, 7, 0, 1), KBR_KAFKA_GROUP_ID_NOT_FOUND);
	kbr_gt_pass(st.gt, KBR_SHARE_LEASE_MS - 1);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(st.gt), KBR_KAFKA_NON_EMPTY_GROUP);
	kbr_gt_pass(st.gt, 1);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(st.gt), 0);
	KUNIT_EXPECT_EQ(test, atomic64_read(&st.gt->broker->groups->coord.parts[st.gt->group->partition].live), 0);
	kbr_gt_restart(st.gt, true);
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 0, 0), KBR_KAFKA_FENCED_STATE_EPOCH);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(st.gt, NULL, "t", 0, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 1, 0), KBR_KAFKA_INCONSISTENT_GROUP_PROTOCOL);
	kbr_gt_end(st.gt);
}

/* A write or a sync fails. The state that the next request succeeds with outlives a power cut. */
static void kbr_sst_test_disk(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);
	unsigned int step;

	for (step = 1; step <= 2; step++) {
		KUNIT_ASSERT_TRUE(test, kbr_ram_fail(st.gt->tb->dir, step == 1 ? KBR_RAM_WRITE : KBR_RAM_SYNC, 0, 1,
						     -EIO, "__consumer_offsets-1/00000000000000000000.log"));
		KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, step, step), KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
		KUNIT_ASSERT_TRUE(test, kbr_gt_until(!kbr_sst_claim(&st, 1)));
		KUNIT_EXPECT_EQ(test, st.start, step);
		kbr_gt_restart(st.gt, true);
		KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 1), 0);
		KUNIT_EXPECT_EQ(test, st.start, step);
	}
	kbr_gt_end(st.gt);
}

/* The fixture's __consumer_offsets is not compacted. Most of it is outdated, and the numbers of appends wrap. */
static void kbr_sst_test_rewrite(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);

	kbr_group_lock(st.gt->group);
	st.gt->group->seq = U32_MAX - 1;
	kbr_group_unlock(st.gt->group);
	st.claim.partition = KBR_TOPIC_PARTITIONS_MAX - 1;
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 1) ?: kbr_sst_workers(&st, 0, 0) ?: kbr_gt_delete(st.gt), 0);
	st.claim.partition = 0;
	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 1, 0) ?: kbr_sst_claim(&st, 2) ?: kbr_sst_write(&st, 2, 1, 7), 0);
	kbr_groups_upkeep(st.gt->broker, st.gt->now);
	kbr_gt_restart(st.gt, false);
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 3), 0);
	KUNIT_EXPECT_EQ(test, st.start, 7);
	kbr_gt_end(st.gt);
}

/* How many states the group has after @ms and an upkeep; -1: it is gone */
static int kbr_sst_states_after(struct kbr_sst *st, s64 ms)
{
	struct kbr_group_info info;

	kbr_gt_pass(st->gt, ms);
	kbr_groups_upkeep(st->gt->broker, st->gt->now);
	kbr_group_lock(st->gt->group);
	kbr_group_info_locked(st->gt->group, &info);
	kbr_group_unlock(st->gt->group);
	return info.kind == KBR_GROUP_SHARE ? info.offsets : -1;
}

static void kbr_sst_test_expiry(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);
	struct kbr_topic *topic = kbr_test_topic(st.gt->tb, "t");
	const s64 day = 24 * 3600 * 1000;

	/* Only a topic with records can be brought back. */
	KUNIT_EXPECT_GE(test, kbr_test_produce(kbr_topic_partition(topic, 0), "v", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	/* One start keeps the group, however long it is empty. */
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 1, 1, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_states_after(&st, day), 8);
	KUNIT_EXPECT_EQ(test, kbr_sst_states_after(&st, 100 * day), 8);
	WRITE_ONCE(st.gt->broker->config.deleted_retention_ms, 2 * day);
	KUNIT_ASSERT_EQ(test, kbr_test_delete(st.gt->tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 1, 0), KBR_KAFKA_UNKNOWN_TOPIC_ID);
	KUNIT_EXPECT_EQ(test, kbr_sst_states_after(&st, day), 8);
	kbr_gt_restart(st.gt, false);
	WRITE_ONCE(st.gt->broker->config.deleted_retention_ms, 2 * day);
	KUNIT_EXPECT_LE(test, kbr_sst_states_after(&st, day), 0);
	/* The group ends with its last topic, once its tombstone is on disk. */
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_sst_states_after(&st, 0) == -1));
	kbr_gt_end(st.gt);
}

/* A group without any start expires after offsets.retention.minutes. */
static void kbr_sst_test_unused(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);
	const s64 day = 24 * 3600 * 1000;

	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_states_after(&st, 6 * day), 8);
	KUNIT_EXPECT_LE(test, kbr_sst_states_after(&st, day), 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_sst_states_after(&st, 0) == -1));
	kbr_gt_end(st.gt);
}

/* A worker arrives while a leader is storing a start that it has chosen by Kafka's defaults. */
static void kbr_sst_test_defaults(struct kunit *test)
{
	struct kbr_group_offset offset = { .topic = kbr_gt_str("t"), .offset = -1 };
	struct kbr_sst st = kbr_sst_begin(test);
	struct kbr_group_wait wait = {};

	KUNIT_ASSERT_EQ(test, kbr_sst_workers(&st, 0, 0) ?: kbr_gt_delete(st.gt), 0);
	KUNIT_ASSERT_EQ(test, kbr_sst_await(kbr_share_group_alter(st.gt->group, &offset, 1, 0, &wait), &wait), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 2), 0);
	KUNIT_EXPECT_EQ(test, st.flags, 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 1, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_write(&st, 2, 1, 50), KBR_KAFKA_FENCED_STATE_EPOCH);
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 3), 0);
	KUNIT_EXPECT_TRUE(test, st.start == -1 && st.flags == KBR_SHARE_QUEUE);
	kbr_gt_end(st.gt);
}

/* ---- pages ---- */

/*
 * Write a state that has come to offset 1000, with its boundary at page @boundary, and with all pages from @rewritten
 * on. Bit N of @jobs is a job at the second offset of page N, and bit N of @empty says that this page has become empty.
 */
static s16 kbr_sst_write_pages(struct kbr_sst *st, u32 boundary, u32 rewritten, u32 jobs, u32 empty)
{
	const struct kbr_share_summary sum = {
		.next = 1000, .boundary = boundary * KBR_SHARE_PAGE, .rewritten = rewritten * KBR_SHARE_PAGE,
	};
	u8 buf[384];
	struct kbr_wire_writer w = { .buf = buf, .size = sizeof(buf), .max = sizeof(buf) };
	struct kbr_group_wait wait = {};
	struct kbr_share_claim claim;
	u32 i, page, count;

	kbr_share_state_put(&w, &sum);
	for (i = 0; i < 15; i++) {
		page = (boundary + i) % 15;
		count = !!(jobs & BIT(page));
		if ((jobs | empty) & BIT(page))
			kbr_share_run_put(&w, &(struct kbr_share_run) { page * KBR_SHARE_PAGE + count, 0, count });
	}
	st->claim.seq++;
	claim = st->claim;
	claim.state = (struct kbr_str) { .at = buf, .len = w.len };
	return kbr_sst_await(kbr_share_store_write(st->gt->broker, &claim, &w, &wait), &wait);
}

/* Return the jobs that a new leader gets, as a mask like that of kbr_sst_write_pages(). */
static u32 kbr_sst_jobs(struct kbr_sst *st)
{
	struct kbr_share_summary sum;
	struct kbr_share_run runs[16];
	u32 jobs = 0, count;

	KUNIT_EXPECT_EQ(st->gt->tb->test, kbr_sst_claim(st, st->claim.token + 1), 0);
	kbr_group_lock(st->gt->group);
	count = kbr_share_pages_runs(st->gt->group,
				     kbr_share_entry_find(st->gt->group, st->claim.topic_id, 0), 0,
				     true, runs, ARRAY_SIZE(runs), &sum);
	kbr_group_unlock(st->gt->group);
	while (count)
		jobs |= BIT(runs[--count].first / KBR_SHARE_PAGE);
	KUNIT_EXPECT_EQ(st->gt->tb->test, st->listed, (u32)hweight32(jobs));
	return jobs;
}

/* Count the entries of pages, also those whose tombstones are not on disk yet. */
static u32 kbr_sst_pages(struct kbr_sst *st)
{
	struct rb_node *node;
	u32 count = 0;

	kbr_group_lock(st->gt->group);
	if (!kbr_share_group_check_locked(st->gt->group))
		for (node = rb_first(&st->gt->group->share->pages); node; node = rb_next(node))
			count++;
	kbr_group_unlock(st->gt->group);
	return count;
}

static void kbr_sst_test_pages(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);

	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 0, 0x1ab, 0), 0);
	/* A write leaves the other pages as they are. */
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 8, 0x204, 0x12), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x2adU);
	kbr_gt_restart(st.gt, true);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x2adU);
	/* It replaces all pages from a certain one on, also if the boundary has moved back. */
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 6, 3, 0x10, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 12, 6, 0x400, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x415U);
	/* Compaction leaves the pages in front of their head. */
	kbr_test_compact(test, kbr_gt_log(st.gt));
	kbr_gt_restart(st.gt, false);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x415U);
	KUNIT_EXPECT_EQ(test, kbr_sst_pages(&st), 4U);
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 16, 0, 0, 0), KBR_KAFKA_INVALID_REQUEST);
	kbr_gt_end(st.gt);
}

static void kbr_sst_test_pages_end(struct kunit *test)
{
	struct kbr_group_offset reset = { .topic = kbr_gt_str("t"), .offset = 700 };
	struct kbr_sst st = kbr_sst_begin(test);
	struct kbr_group_wait wait = {};

	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 0, 0xff, 0) ?: kbr_sst_workers(&st, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_await(kbr_share_group_alter(st.gt->group, &reset, 1, 0, &wait), &wait), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_pages(&st), 0U);
	kbr_gt_restart(st.gt, true);
	KUNIT_EXPECT_TRUE(test, !kbr_sst_pages(&st) && !kbr_sst_jobs(&st) && st.start == 700);

	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 0, 0xff, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_await(kbr_share_group_forget(st.gt->group, &reset, 1, &wait), &wait), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_pages(&st), 0U);

	KUNIT_EXPECT_EQ(test, kbr_sst_workers(&st, 1, 0) ?: kbr_sst_claim(&st, 9), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 0, 0xff, 0) ?: kbr_sst_workers(&st, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(st.gt), 0);
	KUNIT_EXPECT_EQ(test, atomic64_read(&st.gt->broker->groups->coord.parts[st.gt->group->partition].live), 0);
	kbr_gt_restart(st.gt, true);
	KUNIT_EXPECT_NULL(test, st.gt->group->share);
	kbr_gt_end(st.gt);
}

/* A write has failed after its first page, and the next leader's write has the same sequence number. */
static void kbr_sst_test_pages_left(struct kunit *test)
{
	u8 buf[32];
	struct kbr_wire_writer w = { .buf = buf, .size = sizeof(buf), .max = sizeof(buf) };
	struct kbr_sst st = kbr_sst_begin(test);
	struct kbr_share_value value;

	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 2, 0, 0x3, 0), 0);
	kbr_share_run_put(&w, &(struct kbr_share_run) { 5 * KBR_SHARE_PAGE, 0, 1 });
	value = (struct kbr_share_value) { .seq = st.claim.seq + 1, .state = { .at = buf, .len = w.len } };
	kbr_group_lock(st.gt->group);
	KUNIT_EXPECT_EQ(test, kbr_share_entry_store(st.gt->group, st.claim.topic_id, 0, 5 * KBR_SHARE_PAGE, &value), 0);
	kbr_group_unlock(st.gt->group);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x3U);
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 8, 2, 0x40, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x43U);
	kbr_gt_end(st.gt);
}

/* The log ends after a page whose head is missing, or a load has skipped records. */
static void kbr_sst_test_pages_torn(struct kunit *test)
{
	u8 buf[32];
	struct kbr_wire_writer w = { .buf = buf, .size = sizeof(buf), .max = sizeof(buf) };
	struct kbr_sst st = kbr_sst_begin(test);
	struct kbr_group_wait wait = {};
	struct kbr_share_value value = {};
	s16 code;

	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 2, 0, 0x3, 0), 0);
	kbr_share_run_put(&w, &(struct kbr_share_run) { 5 * KBR_SHARE_PAGE, 0, 1 });
	value.state = (struct kbr_str) { .at = buf, .len = w.len };
	kbr_group_lock(st.gt->group);
	code = kbr_share_entry_store(st.gt->group, st.claim.topic_id, 0, 5 * KBR_SHARE_PAGE, &value) ?:
	       kbr_share_entry_store(st.gt->group, st.claim.topic_id, 99, 5 * KBR_SHARE_PAGE, &value);
	code = kbr_share_log_finish_locked(st.gt->group, code, &wait);
	kbr_group_unlock(st.gt->group);
	KUNIT_EXPECT_EQ(test, kbr_sst_await(code, &wait), 0);
	KUNIT_EXPECT_TRUE(test, kbr_sst_jobs(&st) == 0x3 && kbr_sst_pages(&st) == 4);
	kbr_gt_restart(st.gt, true);
	KUNIT_EXPECT_TRUE(test, kbr_sst_jobs(&st) == 0x3 && kbr_sst_pages(&st) == 2);

	st.gt->broker->groups->coord.parts[st.gt->group->partition].partial = true;
	KUNIT_EXPECT_EQ(test, kbr_sst_claim(&st, 20), 0);
	KUNIT_EXPECT_TRUE(test, !st.listed && !st.start);
	KUNIT_EXPECT_EQ(test, kbr_sst_write_pages(&st, 2, 0, 0x2, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_sst_jobs(&st), 0x2U);
	kbr_gt_end(st.gt);
}

#if IS_ENABLED(CONFIG_FAILSLAB)
static s16 kbr_sst_life(struct kbr_sst *st)
{
	return kbr_sst_workers(st, 1, 0) ?: kbr_sst_claim(st, 2) ?: kbr_sst_write(st, 2, 1, 1) ?:
	       kbr_sst_claim(st, 2) ?: kbr_sst_write_pages(st, 2, 0, 0x7, 0) ?:
	       kbr_sst_workers(st, 0, 0) ?: kbr_gt_delete(st->gt);
}

/* Each allocation fails once. The next attempt succeeds, and nothing stays charged. */
static void kbr_sst_test_no_memory(struct kunit *test)
{
	struct kbr_sst st = kbr_sst_begin(test);
	unsigned int nth, left = 0;
	size_t bytes;

	KUNIT_ASSERT_EQ(test, kbr_sst_life(&st), 0);
	bytes = st.gt->group->bytes;
	for (nth = 1; !left; nth++) {
		current->fail_nth = nth;
		kbr_sst_life(&st);
		left = current->fail_nth;
		current->fail_nth = 0;
		KUNIT_ASSERT_EQ_MSG(test, kbr_sst_life(&st), 0, "after allocation %u", nth);
		KUNIT_ASSERT_EQ_MSG(test, st.gt->group->bytes, bytes, "after allocation %u", nth);
	}
	KUNIT_EXPECT_GT(test, nth, 20U);
	kbr_gt_end(st.gt);
}
#endif

static struct kunit_case kbr_sst_cases[] = {
	KUNIT_CASE(kbr_sst_test_claims),
	KUNIT_CASE(kbr_sst_test_delete),
	KUNIT_CASE(kbr_sst_test_disk),
	KUNIT_CASE(kbr_sst_test_rewrite),
	KUNIT_CASE(kbr_sst_test_expiry),
	KUNIT_CASE(kbr_sst_test_pages),
	KUNIT_CASE(kbr_sst_test_pages_end),
	KUNIT_CASE(kbr_sst_test_pages_left),
	KUNIT_CASE(kbr_sst_test_pages_torn),
	KUNIT_CASE(kbr_sst_test_unused),
	KUNIT_CASE(kbr_sst_test_defaults),
#if IS_ENABLED(CONFIG_FAILSLAB)
	KUNIT_CASE(kbr_sst_test_no_memory),
#endif
	{}
};

static struct kunit_suite kbr_sst_suite = {
	.name = "kbroker_share_store",
	.exit = kbr_gt_exit,
	.test_cases = kbr_sst_cases,
};

kunit_test_suite(kbr_sst_suite);
