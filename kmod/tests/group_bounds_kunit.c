// SPDX-License-Identifier: GPL-2.0-only
/* What one client can make a group hold and do: memory, work under its lock, references. */
#include <kunit/test.h>
#include <linux/mm.h>

#include "tests/lib/consumer_test.h"
#include "groups/group_classic.h"
#include "groups/group_offsets.h"
#include "ops/group_ops.h"
#include "tests/lib/server_test.h"

static void kbr_gb_tell(void *ctx, const struct kbr_group_answer *answer)
{
	*(s16 *)ctx = answer->code;
}

/* A new member of the classic protocol; Kafka's error */
static s16 kbr_gb_join(struct kbr_group_test *gt, struct kbr_str type, struct kbr_str metadata)
{
	const struct kbr_group_protocol protocol = { .name = kbr_gt_str("r"), .metadata = metadata };
	const struct kbr_group_join join = {
		.id = { .generation = -1, .member_id.at = "", .instance_id.len = -1 },
		.client_id = kbr_gt_str("c"),
		.client_host = kbr_gt_str("/192.0.2.1"),
		.protocol_type = type,
		.session_timeout_ms = KBR_GT_SESSION_MS,
		.rebalance_timeout_ms = KBR_GT_REBALANCE_MS,
		.protocols = &protocol,
		.protocols_count = 1,
	};
	struct kbr_group_wait wait = {};
	s16 code = KBR_KAFKA_TIMED_OUT;

	kbr_group_join(gt->group, &join, gt->now, &wait, kbr_gb_tell, &code);
	kbr_group_wait_drop(&wait);
	return code;
}

/* ---- memory ---- */

/* The protocol type counts, and a member that is refused leaves none behind. */
static void kbr_gb_test_type(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_str type = { .at = kunit_kzalloc(test, 30000, GFP_KERNEL), .len = 30000 };
	u64 limit = gt->broker->config.group_memory_max;
	size_t before = gt->group->bytes;

	KUNIT_ASSERT_NOT_NULL(test, type.at);
	WRITE_ONCE(gt->broker->config.group_memory_max, type.len);
	KUNIT_EXPECT_EQ(test, kbr_gb_join(gt, type, kbr_gt_str("")), KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	KUNIT_EXPECT_EQ(test, gt->group->bytes, before);
	WRITE_ONCE(gt->broker->config.group_memory_max, limit);
	kbr_gt_pass(gt, KBR_GT_REBALANCE_MS);
	KUNIT_EXPECT_EQ(test, kbr_gb_join(gt, type, kbr_gt_str("")), 0);
	KUNIT_EXPECT_GT(test, gt->group->bytes, before + type.len);
	kbr_gt_end(gt);
}

/* A member that has given up its partitions holds no memory for them. */
static void kbr_gb_test_given_up(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt, .regex = "t" };
	struct kbr_consumer_member *ext;

	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, 0xffU);
	c.regex = "nothing";
	c.full = true;
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, 0U);
	ext = list_first_entry(&gt->group->members, struct kbr_group_member, node)->consumer;
	KUNIT_EXPECT_NULL(test, ext->assigned.at);
	kbr_gt_end(gt);
}

/** struct kbr_gb_watch - @most: the most that @group was charged while topics were matched */
struct kbr_gb_watch {
	struct kbr_group *group;
	size_t most;
};

static bool kbr_gb_may_use(void *ctx, const struct kbr_topic *topic, unsigned int what)
{
	struct kbr_gb_watch *watch = ctx;

	watch->most = max(watch->most, READ_ONCE(watch->group->bytes));
	return true;
}

static void kbr_gb_ignore(void *ctx, const struct kbr_consumer_answer *answer)
{
}

/* What one expression has matched counts while the next one is matched. */
static void kbr_gb_test_matches(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client a = { .gt = gt, .regex = "x+" }, b = { .gt = gt, .regex = "x*" };
	struct kbr_gb_watch watch = { .group = gt->group };
	struct kbr_consumer_beat stranger = {
		.member_id = kbr_gt_str("stranger"), .epoch = 1, .instance_id.len = -1, .regex.len = -1,
		.may_use = kbr_gb_may_use, .ctx = &watch,
	};
	char name[KBR_TOPIC_NAME_MAX + 1] = {};
	struct kbr_group_wait wait = {};
	size_t before, i;

	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&a), 0);
	KUNIT_ASSERT_EQ(test, kbr_cgt_beat(&b), 0);
	for (i = 200; i < 205; i++) {
		memset(name, 'x', i);
		KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, name, 1, NULL, NULL), 0);
	}
	kbr_gt_pass(gt, 15000);
	before = gt->group->bytes;
	kbr_consumer_beat(gt->group, &stranger, gt->now, &wait, kbr_gb_ignore, &watch);
	kbr_group_wait_drop(&wait);
	KUNIT_EXPECT_GT(test, watch.most, before + 5 * 200);
	KUNIT_EXPECT_EQ(test, gt->group->bytes, before);
	kbr_gt_end(gt);
}

/* A ConsumerGroupHeartbeat that joins with so many topics and partitions */
static struct kbr_test_request *kbr_gb_beat_request(struct kbr_test_server *ts, s32 names, s32 partitions)
{
	struct kbr_test_request *tr = kbr_test_request(ts, KBR_API_CONSUMER_HEARTBEAT, 0);
	struct kbr_wire_writer *w = &tr->body;
	static const u8 id[16];

	kbr_put_string(w, "g");
	kbr_put_string(w, "member");
	kbr_put_s32(w, KBR_CONSUMER_JOIN);
	kbr_put_string(w, NULL);
	kbr_put_string(w, NULL);
	kbr_put_s32(w, 1000);
	kbr_put_count(w, names);
	for (; names > 0; names--)
		kbr_put_string(w, "");
	kbr_put_string(w, NULL);
	kbr_put_count(w, 1);
	kbr_put_uuid(w, id);
	kbr_put_count(w, partitions);
	for (; partitions > 0; partitions--)
		kbr_put_s32(w, partitions);
	kbr_put_tags(w);
	kbr_put_tags(w);
	return tr;
}

static s16 kbr_gb_beat_code(struct kbr_test_request *tr)
{
	s16 code;

	kbr_test_ask(tr);
	kbr_get_s32(&tr->reply);
	code = kbr_get_s16(&tr->reply);
	kbr_test_release(tr);
	return code;
}

/* The lists of a heartbeat are bounded, and are not even read for a client that may not use the group. */
static void kbr_gb_test_lists(struct kunit *test)
{
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	const s32 many = KBR_BROKER_TOPICS_MAX + 1;

	KUNIT_EXPECT_EQ(test, kbr_gb_beat_code(kbr_gb_beat_request(ts, many, 0)),
			KBR_KAFKA_INVALID_REQUEST);
	WRITE_ONCE(ts->server.broker->config.acl_enabled, true);
	KUNIT_EXPECT_EQ(test, kbr_gb_beat_code(kbr_gb_beat_request(ts, many, KBR_BROKER_PARTITIONS_MAX + 1)),
			KBR_KAFKA_GROUP_AUTHORIZATION);
	kbr_test_server_end(ts);
}

/* ---- work ---- */

/*
 * @work returns how long it took for so many entries, ns. For a thousand times as many it must not
 * take a hundred times as long. A busy machine can spoil any measurement, but hardly all of them.
 */
static void kbr_gb_expect_one_pass(struct kunit *test, s64 (*work)(void *ctx, unsigned int count),
				   void *ctx, unsigned int count)
{
	unsigned int tries = 5;
	s64 few, many;

	do {
		/* What is shorter may fit between two turns of other processes. */
		few = max_t(s64, work(ctx, count), 10 * NSEC_PER_MSEC);
		many = work(ctx, 1000 * count);
		kunit_info(test, "%u: %lld ns, %u: %lld ns\n", count, few, 1000 * count, many);
	} while (many >= 100 * few && --tries);
	KUNIT_EXPECT_LT(test, many, 100 * few);
}

/* Delete the offsets of @count topics, of which the members read the first */
static s64 kbr_gb_delete_offsets(void *ctx, unsigned int count)
{
	struct kbr_group_test *gt = ctx;
	struct kunit *test = gt->tb->test;
	struct kbr_group_offset *offsets = kunit_kcalloc(test, count, sizeof(*offsets), GFP_KERNEL);
	struct kbr_group_wait wait = {};
	unsigned int i;
	s64 ns;

	KUNIT_ASSERT_NOT_NULL(test, offsets);
	for (i = 0; i < count; i++)
		offsets[i].topic = kbr_gt_str(i % 100 ? "absent" : "t");
	ns = ktime_get_ns();
	KUNIT_EXPECT_TRUE(test, kbr_group_delete_offsets(gt->group, offsets, count, gt->now, &wait));
	ns = ktime_get_ns() - ns;
	for (i = 0; i < count; i++)
		KUNIT_EXPECT_EQ(test, offsets[i].code, i % 100 ? KBR_KAFKA_UNKNOWN_TOPIC :
								 KBR_KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
	return ns;
}

/* An OffsetDelete reads the subscriptions once, not once for each partition. */
static void kbr_gb_test_delete_offsets(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	const s32 names = 50000;
	struct kbr_wire_writer w;
	s32 i;

	kbr_wire_writer_init(&w, 1 << 20, false);
	kbr_put_s16(&w, 0);
	kbr_put_count(&w, names);
	for (i = 1; i <= names; i++)
		kbr_put_string(&w, i < names ? "other" : "t");
	KUNIT_EXPECT_EQ(test, kbr_gb_join(gt, kbr_gt_str("consumer"), (struct kbr_str) { w.buf, w.len }), 0);
	kbr_wire_writer_free(&w);
	kbr_gb_expect_one_pass(test, kbr_gb_delete_offsets, gt, 1);
	kbr_gt_end(gt);
}

/* @count members, whose leader sends the most assignments that it may */
static s64 kbr_gb_assign(void *ctx, unsigned int count)
{
	struct kunit *test = ctx;
	struct kbr_gt_member *m = kunit_kcalloc(test, count, sizeof(*m), GFP_KERNEL);
	struct kbr_group_test *gt = kbr_gt_begin(test, "3000");
	struct kbr_group_assignment *shares;
	unsigned int i;
	s64 ns;

	KUNIT_ASSERT_NOT_NULL(test, m);
	for (i = 0; i < count; i++) {
		m[i].gt = gt;
		KUNIT_ASSERT_FALSE(test, kbr_gt_join(&m[i], false));
	}
	kbr_gt_pass(gt, KBR_GT_DELAY_MS);
	for (i = 0; i < count; i++)
		KUNIT_ASSERT_TRUE(test, kbr_gt_joined(&m[i]));
	KUNIT_EXPECT_EQ(test, m[0].members, count);
	shares = kvcalloc(KBR_GROUP_ASSIGNMENTS_MAX, sizeof(*shares), GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, shares);
	/* Of several for one member the last one counts; the second member gets none. */
	for (i = 0; i < KBR_GROUP_ASSIGNMENTS_MAX; i++) {
		shares[i].member_id = kbr_gt_str(i % count == 1 ? "nobody" : m[i % count].id);
		shares[i].assignment = kbr_gt_str(i + count < KBR_GROUP_ASSIGNMENTS_MAX ? "old" : "new");
	}
	ns = ktime_get_ns();
	if (kbr_gt_sync(&m[0], shares, KBR_GROUP_ASSIGNMENTS_MAX))
		KUNIT_EXPECT_EQ(test, m[0].code, 0);
	ns = ktime_get_ns() - ns;
	kvfree(shares);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_gt_state(gt) == KBR_GROUP_STABLE));
	kbr_group_wait_drop(&m[0].wait);
	for (i = 0; i < 3; i++) {
		KUNIT_EXPECT_TRUE(test, kbr_gt_sync(&m[i], NULL, 0));
		KUNIT_EXPECT_STREQ(test, m[i].assignment, i == 1 ? "" : "new");
	}
	kbr_gt_end(gt);
	return ns;
}

/* A SyncGroup reads the assignments once, not once for each member. */
static void kbr_gb_test_assign(struct kunit *test)
{
	kbr_gb_expect_one_pass(test, kbr_gb_assign, test, 3);
}

/* A classic group is no larger than one of the consumer protocol. */
static void kbr_gb_test_size(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member a = { .gt = gt }, b = { .gt = gt };

	kbr_gt_stable(test, &a);
	gt->group->members_count += KBR_CONSUMER_MEMBERS_MAX - 1;
	kbr_gt_join(&b, true);
	gt->group->members_count -= KBR_CONSUMER_MEMBERS_MAX - 1;
	KUNIT_EXPECT_EQ(test, b.code, KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	kbr_gt_end(gt);
}

/* ---- references ---- */

/* Operations and DeleteGroups hold nothing of a group if their records are acknowledged at once. */
static void kbr_gb_test_at_once(struct kunit *test)
{
	static const char * const names[] = { "one", "two", "three" };
	struct kbr_group_offset offset = { .topic = kbr_gt_str("t"), .metadata.at = "", .expire_ms = -1 };
	struct kbr_test_server *ts = kbr_test_server_begin(test);
	struct kbr_broker *broker = ts->server.broker;
	struct kbr_group *groups[ARRAY_SIZE(names)];
	struct kbr_test_request *tr;
	struct kbr_str name;
	unsigned int i;
	u32 op = 0;
	s16 code;
	int err;

	KUNIT_ASSERT_EQ(test, kbr_test_create(ts->tb, "t", 1, NULL, NULL), 0);
	KUNIT_ASSERT_TRUE(test, kbr_test_until(!kbr_groups_ready(broker, true)));
	WRITE_ONCE(broker->groups->coord.topic->config.flush_async, true);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		err = kbr_group_reset(broker, names[i], &offset, 1, &op, &ts->tb->why);
		KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
		name = kbr_gt_str(names[i]);
		groups[i] = kbr_group_find(broker, &name, false, &code);
		KUNIT_ASSERT_NOT_NULL(test, groups[i]);
	}
	err = kbr_group_forget(broker, names[2], &offset, 1, &op, &ts->tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	err = kbr_group_reset(broker, names[2], &offset, 1, &op, &ts->tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);
	err = kbr_group_remove(broker, names[2], &op, &ts->tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ts->tb, err, op), 0);

	tr = kbr_test_request(ts, KBR_API_DELETE_GROUPS, 1);
	kbr_put_count(&tr->body, 2);
	kbr_put_string(&tr->body, names[0]);
	kbr_put_string(&tr->body, names[1]);
	KUNIT_EXPECT_EQ(test, (int)kbr_test_send(tr), (int)KBR_REQUEST_DONE);
	kbr_test_release(tr);
	/* After the stop only this test holds them. */
	kbr_test_server_restart(ts);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		KUNIT_EXPECT_EQ_MSG(test, kref_read(&groups[i]->ref), 1U, "%s", names[i]);
		kbr_group_put(groups[i]);
	}
	kbr_test_server_end(ts);
}

/* ---- regular expressions ---- */

/* As in Kafka, they match internal topics, too. */
static void kbr_gb_test_internal(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_cgt_client c = { .gt = gt, .regex = "absent|" KBR_OFFSETS_TOPIC };

	KUNIT_EXPECT_EQ(test, kbr_cgt_beat(&c), 0);
	KUNIT_EXPECT_EQ(test, c.assigned, 3U);
	kbr_gt_end(gt);
}

static struct kunit_case kbr_gb_cases[] = {
	KUNIT_CASE(kbr_gb_test_type),
	KUNIT_CASE(kbr_gb_test_given_up),
	KUNIT_CASE(kbr_gb_test_matches),
	KUNIT_CASE(kbr_gb_test_lists),
	KUNIT_CASE(kbr_gb_test_delete_offsets),
	KUNIT_CASE(kbr_gb_test_assign),
	KUNIT_CASE(kbr_gb_test_size),
	KUNIT_CASE(kbr_gb_test_internal),
	KUNIT_CASE(kbr_gb_test_at_once),
	{}
};

static struct kunit_suite kbr_gb_suite = {
	.name = "kbroker_group_bounds",
	.exit = kbr_gt_exit,
	.test_cases = kbr_gb_cases,
};

kunit_test_suite(kbr_gb_suite);
