// SPDX-License-Identifier: GPL-2.0-only
/*
 * Groups of the consumer group protocol with a fake clock: partitions that move, time-outs, static
 * members, epochs of commits, regular expressions, restarts, and groups that change their protocol.
 */
#include <kunit/test.h>
#include <linux/sizes.h>

#include "tests/lib/consumer_test.h"
#include "groups/group_classic.h"
#include "groups/group_mixed.h"
#include "groups/group_offsets.h"
#include "groups/group_txn.h"

#define KBR_CGT_ALL		0xffU

/* Heartbeats and answers until nothing changes any more */
static void kbr_cgt_quiet(struct kunit *test, struct kbr_cgt_client *clients, unsigned int count)
{
	unsigned int round, quiet = 0, i;
	bool busy;

	/* What one has given up another gets with its next heartbeat. */
	for (round = 0; quiet < 2 && round < 20; round++) {
		for (i = 0, busy = false; i < count; i++) {
			KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&clients[i]), 0);
			busy |= kbr_cgt_settle(&clients[i]) || clients[i].news;
		}
		quiet = busy ? 0 : quiet + 1;
	}
	KUNIT_ASSERT_EQ(test, quiet, 2U);
}

/* Partitions go from the members that have them to a new one, and back when it leaves. */
static void kbr_cgt_test_rebalance(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c[2] = { { .gt = gt }, { .gt = gt } };

	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
	KUNIT_EXPECT_EQ(test, c[0].epoch, 1);
	KUNIT_EXPECT_EQ(test, c[0].assigned, KBR_CGT_ALL);
	KUNIT_EXPECT_TRUE(test, kbr_cgt_settle(&c[0]));
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c[0]), 0);
	KUNIT_EXPECT_FALSE(test, c[0].news);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_STABLE);
	/* the new one gets nothing before the first one has given it up */
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[1]), 0);
	KUNIT_EXPECT_EQ(test, c[1].epoch, 2);
	KUNIT_EXPECT_EQ(test, c[1].assigned, 0U);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_RECONCILING);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
	KUNIT_EXPECT_EQ(test, c[0].epoch, 1);
	KUNIT_EXPECT_EQ(test, hweight32(c[0].assigned), 4U);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[1]), 0);
	KUNIT_EXPECT_EQ(test, c[1].assigned, 0U);
	kbr_cgt_quiet(test, c, 2);
	KUNIT_EXPECT_EQ(test, c[0].epoch, 2);
	KUNIT_EXPECT_EQ(test, c[0].owned ^ c[1].owned, KBR_CGT_ALL);
	KUNIT_EXPECT_EQ(test, hweight32(c[1].owned), 4U);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_STABLE);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[1], KBR_CONSUMER_LEAVE), 0);
	kbr_cgt_quiet(test, c, 1);
	KUNIT_EXPECT_EQ(test, c[0].owned, KBR_CGT_ALL);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[0], KBR_CONSUMER_LEAVE), 0);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_EMPTY);
	kbr_gt_end(gt);
}

/* Who is silent, or keeps what it has to give up, is removed; epochs tell who is late. */
static void kbr_cgt_test_timeouts(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c[2] = { { .gt = gt }, { .gt = gt } }, old;
	unsigned int i;

	kbr_cgt_quiet(test, c, 1);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[1]), 0);
	/* it beats, but gives up nothing */
	for (i = 0; i < KBR_GT_REBALANCE_MS / 5000; i++) {
		KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
		KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[1]), 0);
		KUNIT_EXPECT_EQ(test, c[1].assigned, 0U);
		kbr_gt_pass(gt, 5000);
	}
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c[0]), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_cgt_quiet(test, &c[1], 1);
	KUNIT_EXPECT_EQ(test, c[1].owned, KBR_CGT_ALL);
	/* it comes back under its id */
	c[0].epoch = 0;
	kbr_cgt_quiet(test, c, 2);
	KUNIT_EXPECT_EQ(test, c[0].owned ^ c[1].owned, KBR_CGT_ALL);
	/* an answer was lost: the epoch before will do once, an older one not */
	old = c[0];
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[1], KBR_CONSUMER_LEAVE), 0);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
	KUNIT_EXPECT_EQ(test, c[0].epoch, old.epoch + 1);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&old), 0);
	KUNIT_EXPECT_EQ(test, old.epoch, c[0].epoch);
	old.epoch -= 2;
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&old), KBR_KAFKA_FENCED_MEMBER_EPOCH);
	old.epoch = c[0].epoch + 1;
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&old), KBR_KAFKA_FENCED_MEMBER_EPOCH);
	kbr_gt_pass(gt, KBR_CONSUMER_SESSION_MS);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_EMPTY);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c[0]), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_gt_end(gt);
}

/* A static member that is away for a while finds its partitions again, under another id. */
static void kbr_cgt_test_static(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c[3] = {
		{ .gt = gt, .instance = "a" }, { .gt = gt, .instance = "b" }, { .gt = gt, .instance = "a" },
	};
	u32 had;

	kbr_cgt_quiet(test, c, 2);
	had = c[0].owned;
	KUNIT_EXPECT_EQ(test, had ^ c[1].owned, KBR_CGT_ALL);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c[2]), KBR_KAFKA_UNRELEASED_INSTANCE_ID);
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[0], KBR_CONSUMER_AWAY), 0);
	kbr_cgt_quiet(test, &c[1], 1);
	KUNIT_EXPECT_EQ(test, c[1].owned ^ had, KBR_CGT_ALL);
	kbr_gt_restart(gt, true);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[2]), 0);
	KUNIT_EXPECT_EQ(test, c[2].assigned, had);
	KUNIT_EXPECT_STRNEQ(test, c[2].id, c[0].id);
	c[0].epoch = c[2].epoch;
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c[0]), KBR_KAFKA_FENCED_INSTANCE_ID);
	/* one that does not come back loses them */
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[2], KBR_CONSUMER_AWAY), 0);
	kbr_gt_pass(gt, KBR_CONSUMER_SESSION_MS - 1);
	kbr_cgt_quiet(test, &c[1], 1);
	kbr_gt_pass(gt, 1);
	kbr_cgt_quiet(test, &c[1], 1);
	KUNIT_EXPECT_EQ(test, c[1].owned, KBR_CGT_ALL);
	kbr_gt_end(gt);
}

/* A member commits with its epoch, or with an older one for what it has had since then. */
static void kbr_cgt_test_commit(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c[2] = { { .gt = gt }, { .gt = gt } };
	struct kbr_str id;
	u32 lost;

	kbr_cgt_quiet(test, c, 1);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(&c[0], 0, 5), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 6), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_cgt_quiet(test, c, 2);
	lost = __ffs(c[1].owned);
	c[0].epoch = 1;
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(&c[0], __ffs(c[0].owned), 7), 0);
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(&c[0], lost, 7), KBR_KAFKA_STALE_MEMBER_EPOCH);
	c[0].epoch = 3;
	KUNIT_EXPECT_EQ(test, kbr_cgt_commit(&c[0], __ffs(c[0].owned), 8), KBR_KAFKA_STALE_MEMBER_EPOCH);
	id = kbr_gt_str(c[0].id);
	KUNIT_EXPECT_EQ(test, kbr_consumer_check_fetch(gt->group, &id, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_consumer_check_fetch(gt->group, &id, 1),
			KBR_KAFKA_STALE_MEMBER_EPOCH);
	id = kbr_gt_str("nobody");
	KUNIT_EXPECT_EQ(test, kbr_consumer_check_fetch(gt->group, &id, 2),
			KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_gt_end(gt);
}

/* Members, epochs and what everybody has are there after a restart and after a crash. */
static void kbr_cgt_test_restart(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c[3] = { { .gt = gt }, { .gt = gt }, { .gt = gt, .assignor = "range" } };
	unsigned int i;
	s32 epoch;
	u32 had;

	for (i = 0; i < 4; i++) {
		kbr_cgt_quiet(test, c, 1 + i % 3);
		had = c[0].owned;
		epoch = c[0].epoch;
		kbr_gt_restart(gt, i & 1);
		KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_STABLE);
		KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
		KUNIT_EXPECT_EQ(test, c[0].epoch, epoch);
		c[0].full = true;
		KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c[0]), 0);
		KUNIT_EXPECT_EQ(test, c[0].assigned, had);
		if (i % 3 == 2) {
			KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[1], KBR_CONSUMER_LEAVE), 0);
			KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c[2], KBR_CONSUMER_LEAVE), 0);
		}
	}
	/* sessions begin anew, and end */
	kbr_gt_restart(gt, true);
	kbr_gt_pass(gt, KBR_CONSUMER_SESSION_MS);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_EMPTY);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(gt), 0);
	kbr_gt_restart(gt, true);
	KUNIT_EXPECT_EQ(test, (int)gt->group->kind, (int)KBR_GROUP_NONE);
	KUNIT_EXPECT_NULL(test, gt->group->consumer);
	kbr_gt_end(gt);
}

/* Topics that match come to the member when they are created; a wrong expression is refused. */
static void kbr_cgt_test_regex(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt, .regex = "[tu]" }, bad = { .gt = gt, .regex = "(t" };
	struct kbr_group_member *member;

	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&bad), KBR_KAFKA_INVALID_REGULAR_EXPRESSION);
	KUNIT_EXPECT_NOT_NULL(test, bad.why);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, KBR_CGT_ALL);
	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "u", 3, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "v", 3, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.epoch, 1);
	kbr_gt_pass(gt, 10000);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.epoch, 2);
	member = list_first_entry(&gt->group->members, struct kbr_group_member, node);
	KUNIT_EXPECT_EQ(test, member->consumer->assigned.count, 11U);
	kbr_gt_restart(gt, false);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.epoch, 2);
	kbr_gt_end(gt);
}

/* A member gets topics that it may read only later, and loses those that it may not read any more. */
static void kbr_cgt_test_regex_access(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt, .regex = "t", .denied = true };

	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, 0U);
	c.denied = false;
	kbr_gt_pass(gt, 10000);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, KBR_CGT_ALL);
	c.denied = true;
	kbr_gt_pass(gt, 10000);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, 0U);
	kbr_gt_end(gt);
}

static u32 kbr_cgt_has(struct kbr_group_test *gt, const struct kbr_gt_member *m)
{
	struct kbr_str id = kbr_gt_str(m->id);
	struct kbr_group_member *member;
	u32 has = 0, i;

	list_for_each_entry(member, &gt->group->members, node) {
		if (!kbr_group_str_same(&member->id, &id) || !member->consumer)
			continue;
		for (i = 0; i < member->consumer->assigned.count; i++)
			has |= BIT(member->consumer->assigned.at[i].partition);
	}
	return has;
}

/* A classic group gets a member of the new protocol, and turns back when that has left. */
static void kbr_cgt_test_mixed(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member a = { .gt = gt, .reads = "t" };
	struct kbr_cgt_client c = { .gt = gt };
	s32 generation;

	KUNIT_ASSERT_TRUE(test, kbr_gt_rejoin(&a));
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, NULL, 0) || kbr_gt_synced(&a));
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 0, 5), 0);
	generation = a.generation;
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, (int)gt->group->kind, (int)KBR_GROUP_CONSUMER);
	KUNIT_EXPECT_GT(test, c.epoch, generation);
	kbr_cgt_settle(&c);
	/* the classic member is told to join again, and gets its half */
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), KBR_KAFKA_REBALANCE_IN_PROGRESS);
	kbr_gt_restart(gt, true);
	KUNIT_ASSERT_TRUE(test, kbr_gt_join(&a, false) || kbr_gt_until(kbr_gt_joined(&a)));
	KUNIT_EXPECT_EQ(test, a.code, 0);
	KUNIT_EXPECT_EQ(test, a.generation, c.epoch);
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, NULL, 0));
	KUNIT_EXPECT_EQ(test, a.code, 0);
	kbr_cgt_quiet(test, &c, 1);
	KUNIT_EXPECT_EQ(test, c.owned ^ kbr_cgt_has(gt, &a), KBR_CGT_ALL);
	KUNIT_EXPECT_EQ(test, hweight32(c.owned), 4U);
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 0, 6), 0);
	/* the last one of the new protocol leaves */
	KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c, KBR_CONSUMER_LEAVE), 0);
	KUNIT_EXPECT_EQ(test, (int)gt->group->kind, (int)KBR_GROUP_CLASSIC);
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), KBR_KAFKA_REBALANCE_IN_PROGRESS);
	KUNIT_ASSERT_TRUE(test, kbr_gt_rejoin(&a));
	KUNIT_EXPECT_TRUE(test, a.lead);
	KUNIT_EXPECT_GT(test, a.generation, generation + 1);
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, NULL, 0) || kbr_gt_synced(&a));
	kbr_gt_restart(gt, true);
	KUNIT_EXPECT_EQ(test, (int)gt->group->kind, (int)KBR_GROUP_CLASSIC);
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 6LL);
	kbr_gt_end(gt);
}

/* A transaction that names a wrong member epoch is refused. */
static void kbr_cgt_test_txn_epoch(struct kunit *test)
{
	struct kbr_group_offset offset = { .topic = kbr_gt_str("t"), .metadata.at = "" };
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_group_producer producer = { .id = 7 };
	struct kbr_group_id id = { .instance_id.len = -1 };
	struct kbr_cgt_client c = { .gt = gt };
	struct kbr_group_wait wait = {};

	kbr_cgt_quiet(test, &c, 1);
	id.member_id = kbr_gt_str(c.id);
	id.generation = c.epoch + 1;
	KUNIT_EXPECT_TRUE(test, kbr_group_commit_txn(gt->group, &id, &producer, &offset, 1, gt->now, &wait));
	KUNIT_EXPECT_EQ(test, offset.code, KBR_KAFKA_STALE_MEMBER_EPOCH);
	kbr_gt_end(gt);
}

/* The classic assignment of all of "t" */
static const char kbr_cgt_all[] = {
	0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 8,
	0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0, 4, 0, 0, 0, 5, 0, 0, 0, 6, 0, 0, 0, 7,
	0, 0, 0, 0,
};

/* A client that comes, goes and comes again gets nothing that the classic member still reads. */
static void kbr_cgt_test_back_and_forth(struct kunit *test)
{
	struct kbr_group_assignment all = { .assignment = { kbr_cgt_all, sizeof(kbr_cgt_all) } };
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member a = { .gt = gt, .reads = "t" };
	struct kbr_cgt_client c = { .gt = gt };
	s32 generation;
	int round;

	KUNIT_ASSERT_TRUE(test, kbr_gt_rejoin(&a));
	all.member_id = kbr_gt_str(a.id);
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, &all, 1) || kbr_gt_synced(&a));
	for (round = 0; round < 2; round++) {
		KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
		KUNIT_EXPECT_EQ(test, c.assigned, 0U);
		KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&c, KBR_CONSUMER_LEAVE), 0);
		KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 7, round), 0);
	}
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), KBR_KAFKA_REBALANCE_IN_PROGRESS);
	KUNIT_ASSERT_TRUE(test, kbr_gt_join(&a, false) || kbr_gt_until(kbr_gt_joined(&a)));
	generation = a.generation;
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, NULL, 0));
	KUNIT_EXPECT_EQ(test, (int)gt->group->kind, (int)KBR_GROUP_CLASSIC);
	a.generation = generation;
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 7, round), 0);
	kbr_gt_end(gt);
}

/* A member whose answers are lost again and again is not fenced for epochs that it never heard of. */
static void kbr_cgt_test_lost_answers(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt }, other, deaf;
	int round;

	kbr_cgt_quiet(test, &c, 1);
	for (round = 0; round < 4; round++) {
		other = (struct kbr_cgt_client) { .gt = gt };
		KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&other), 0);
		KUNIT_EXPECT_EQ(test, kbr_cgt_leave(&other, KBR_CONSUMER_LEAVE), 0);
		deaf = c;
		KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&deaf), 0);
	}
	kbr_cgt_quiet(test, &c, 1);
	KUNIT_EXPECT_EQ(test, c.owned, KBR_CGT_ALL);
	kbr_gt_end(gt);
}

/* Matched topics count as memory of members. At the limit, an expression gets no further topics. */
static void kbr_cgt_test_regex_memory(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt, .regex = "t.*" }, stranger = { .gt = gt, .id = "x", .epoch = 1 };
	struct kbr_groups *groups = gt->broker->groups;
	u64 limit = gt->broker->config.group_memory_max;
	s64 bytes;

	kbr_cgt_quiet(test, &c, 1);
	bytes = atomic64_read(&groups->member_bytes);
	WRITE_ONCE(gt->broker->config.group_memory_max, 2 * bytes);
	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "t2", 1, NULL, NULL), 0);
	kbr_gt_pass(gt, 15000);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_FALSE(test, c.news);
	KUNIT_EXPECT_EQ(test, atomic64_read(&groups->member_bytes), bytes);
	WRITE_ONCE(gt->broker->config.group_memory_max, limit);
	kbr_gt_pass(gt, 15000);
	/* a heartbeat that is refused does not take the members' turn */
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&stranger), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_TRUE(test, c.news);

	/* a join with a new expression is refused at the limit, and accepted as soon as there is room */
	c.regex = "t.?";
	c.epoch = 0;
	WRITE_ONCE(gt->broker->config.group_memory_max, 2 * atomic64_read(&groups->member_bytes));
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	WRITE_ONCE(gt->broker->config.group_memory_max, limit);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, KBR_CGT_ALL);
	/* and while the client's other groups keep enough workers busy */
	c.regex = "t.?.?";
	c.epoch = 0;
	atomic_set(&groups->matching[KBR_HOLDER_NONE], KBR_CONSUMER_MATCHING_MAX);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	atomic_dec(&groups->matching[KBR_HOLDER_NONE]);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, atomic_xchg(&groups->matching[KBR_HOLDER_NONE], 0), KBR_CONSUMER_MATCHING_MAX - 1);
	/* also right after the expression's last member has gone */
	kbr_gt_pass(gt, KBR_CONSUMER_SESSION_MS);
	c.epoch = 0;
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, KBR_CGT_ALL);
	kbr_gt_end(gt);
}

/* A new member waits until it fits whole, and the group does not rebalance meanwhile. */
static void kbr_cgt_join_without_room(struct kunit *test, bool classic)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member a = { .gt = gt, .reads = "t" }, b = a;
	s16 code = KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
	struct kbr_cgt_client c = { .gt = gt };
	s64 bytes, room;

	KUNIT_ASSERT_TRUE(test, kbr_gt_rejoin(&a));
	KUNIT_ASSERT_TRUE(test, kbr_gt_sync(&a, NULL, 0) || kbr_gt_until(kbr_gt_synced(&a)));
	bytes = atomic64_read(&gt->broker->groups->member_bytes);
	for (room = 0; room < SZ_16K && code == KBR_KAFKA_COORDINATOR_NOT_AVAILABLE; room += 8) {
		KUNIT_ASSERT_EQ(test, gt->group->members_count + gt->group->promised_count, 1);
		KUNIT_ASSERT_EQ(test, kbr_gt_beat(&a), 0);
		WRITE_ONCE(gt->broker->config.group_memory_max, 2 * (bytes + room));
		if (classic)
			KUNIT_ASSERT_TRUE(test, kbr_gt_join(&b, true));
		code = classic ? b.code : kbr_cgt_beat(&c);
	}
	KUNIT_EXPECT_GT(test, room, 8);
	KUNIT_EXPECT_EQ(test, code, classic ? KBR_KAFKA_MEMBER_ID_REQUIRED : 0);
	if (classic)
		KUNIT_EXPECT_FALSE(test, kbr_gt_join(&b, true));
	KUNIT_EXPECT_EQ(test, gt->group->members_count, 2);
	kbr_group_wait_drop(&b.wait);
	kbr_gt_end(gt);
}

static void kbr_cgt_test_join_memory(struct kunit *test)
{
	kbr_cgt_join_without_room(test, false);
	kbr_cgt_join_without_room(test, true);
}

/* A new member whose partitions do not fit is refused, and then is in nobody's way. */
static void kbr_cgt_join_too_wide(struct kunit *test, bool classic)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client a = { .gt = gt }, b = { .gt = gt, .id = "b", .regex = "wide" };
	struct kbr_gt_member old = { .gt = gt, .reads = "wide" };
	s64 bytes;

	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "wide", 1000, NULL, NULL), 0);
	kbr_cgt_quiet(test, &a, 1);
	bytes = atomic64_read(&gt->broker->groups->member_bytes);
	WRITE_ONCE(gt->broker->config.group_memory_max, 2 * (bytes + 6 * SZ_1K));
	if (classic)
		KUNIT_ASSERT_TRUE(test, kbr_gt_join(&old, false));
	KUNIT_EXPECT_EQ(test, classic ? old.code : kbr_cgt_beat(&b),
			KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	b = (struct kbr_cgt_client){ .gt = gt, .id = "small" };
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&b), 0);
	KUNIT_EXPECT_EQ(test, gt->group->members_count, 2);
	kbr_gt_end(gt);
}

static void kbr_cgt_test_wide_memory(struct kunit *test)
{
	kbr_cgt_join_too_wide(test, false);
	kbr_cgt_join_too_wide(test, true);
}

/* A member with a promised id also waits, if others have taken the memory meanwhile. */
static void kbr_cgt_test_promise_memory(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member m = { .gt = gt, .reads = "t" };
	u64 limit = gt->broker->config.group_memory_max;

	KUNIT_ASSERT_TRUE(test, kbr_gt_join(&m, true));
	KUNIT_ASSERT_EQ(test, m.code, KBR_KAFKA_MEMBER_ID_REQUIRED);
	WRITE_ONCE(gt->broker->config.group_memory_max,
		   2 * atomic64_read(&gt->broker->groups->member_bytes));
	KUNIT_ASSERT_TRUE(test, kbr_gt_join(&m, true));
	KUNIT_EXPECT_EQ(test, m.code, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	WRITE_ONCE(gt->broker->config.group_memory_max, limit);
	KUNIT_ASSERT_TRUE(test, kbr_gt_rejoin(&m));
	KUNIT_EXPECT_EQ(test, m.code, 0);
	kbr_gt_end(gt);
}

/* A member whose new subscription does not fit keeps its partitions only for one session. */
static void kbr_cgt_test_growth_memory(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt };

	kbr_cgt_quiet(test, &c, 1);
	WRITE_ONCE(gt->broker->config.group_memory_max,
		   2 * atomic64_read(&gt->broker->groups->member_bytes));
	c.regex = "t.*";
	c.full = true;
	kbr_gt_pass(gt, KBR_CONSUMER_SESSION_MS - 1);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	kbr_gt_pass(gt, 1);
	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), KBR_KAFKA_UNKNOWN_MEMBER_ID);
	kbr_gt_end(gt);
}

static struct kunit_case kbr_cgt_cases[] = {
	KUNIT_CASE(kbr_cgt_test_rebalance),
	KUNIT_CASE(kbr_cgt_test_timeouts),
	KUNIT_CASE(kbr_cgt_test_static),
	KUNIT_CASE(kbr_cgt_test_commit),
	KUNIT_CASE(kbr_cgt_test_restart),
	KUNIT_CASE(kbr_cgt_test_regex),
	KUNIT_CASE(kbr_cgt_test_regex_access),
	KUNIT_CASE(kbr_cgt_test_mixed),
	KUNIT_CASE(kbr_cgt_test_txn_epoch),
	KUNIT_CASE(kbr_cgt_test_back_and_forth),
	KUNIT_CASE(kbr_cgt_test_lost_answers),
	KUNIT_CASE(kbr_cgt_test_regex_memory),
	KUNIT_CASE(kbr_cgt_test_join_memory),
	KUNIT_CASE(kbr_cgt_test_wide_memory),
	KUNIT_CASE(kbr_cgt_test_promise_memory),
	KUNIT_CASE(kbr_cgt_test_growth_memory),
	{}
};

static struct kunit_suite kbr_cgt_suite = {
	.name = "kbroker_consumer",
	.exit = kbr_gt_exit,
	.test_cases = kbr_cgt_cases,
};

kunit_test_suite(kbr_cgt_suite);
