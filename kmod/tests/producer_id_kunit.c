// SPDX-License-Identifier: GPL-2.0-only
/* Producer ids of a standalone broker: their range, and that no start repeats those of another. */
#include <kunit/test.h>

#include "tests/lib/broker_test.h"
#include "metadata/metadata.h"
#include "metadata/producer_id.h"
#include "ops/broker_ops.h"

#define KBR_ID_TEST_STARTS	6
#define KBR_ID_TEST_IDS		2500
/* Two random starts come this close less than once in a billion runs. */
#define KBR_ID_TEST_APART	(1LL << 25)

/* The first of many ids of the running broker, which follow each other */
static s64 kbr_id_test_take_many(struct kbr_test_broker *tb)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	s64 first = kbr_producer_id_take(broker);
	unsigned int i;

	KUNIT_EXPECT_EQ(tb->test, first >> 61, 1);
	for (i = 1; i < KBR_ID_TEST_IDS; i++)
		KUNIT_EXPECT_EQ(tb->test, kbr_producer_id_take(broker), first + i);
	kbr_broker_put(broker);
	return first;
}

static void kbr_id_test_unique(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 first[KBR_ID_TEST_STARTS];
	unsigned int i, earlier;

	for (i = 0; i < KBR_ID_TEST_STARTS; i++) {
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		first[i] = kbr_id_test_take_many(tb);
		for (earlier = 0; earlier < i; earlier++)
			KUNIT_EXPECT_GT(test, abs(first[i] - first[earlier]), KBR_ID_TEST_APART);
		if (i % 2)
			kbr_test_stop(tb);
		else
			kbr_test_crash(tb, i + 1);
	}
	kbr_test_exit(tb);
}

/* Two machines that continue from one snapshot of their memory count from different points. */
static void kbr_id_test_fork(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_producer_ids *ids;
	struct kbr_broker *broker;
	s64 first[2];
	int i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	ids = broker->producer_ids;
	for (i = 0; i < 2; i++) {
		atomic64_set(&ids->last, 1000);
		ids->fork.notifier_call(&ids->fork, 0, NULL);
		first[i] = kbr_id_test_take_many(tb);
	}
	KUNIT_EXPECT_GT(test, abs(first[0] - first[1]), KBR_ID_TEST_APART);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* After the last id of the range comes its first. */
static void kbr_id_test_wrap(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	atomic64_set(&broker->producer_ids->last, -2);
	KUNIT_EXPECT_EQ(test, kbr_producer_id_take(broker), (1LL << 62) - 1);
	KUNIT_EXPECT_EQ(test, kbr_producer_id_take(broker), 1LL << 61);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* A stored count of ids survives a change of the broker, a metadata rewrite and a crash. */
static void kbr_id_test_reserved(struct kunit *test)
{
	struct kbr_broker_change change = { .owner = { .set_mode = true, .mode = 0600 } };
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;
	char name[16];
	unsigned int i;
	u32 op = 0;
	int err;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	broker->producer_ids->reserved = 3000;
	err = kbr_broker_alter(tb->knet, &change, &op, &tb->why);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(tb, err, op), 0);
	for (i = 0; i < 2000 && !kbr_log_start(broker->metadata_log); i++) {
		snprintf(name, sizeof(name), "t%u", i);
		KUNIT_ASSERT_EQ(test, kbr_test_create(tb, name, 1, NULL, NULL), 0);
		KUNIT_ASSERT_EQ(test, kbr_test_delete(tb, name), 0);
	}
	KUNIT_EXPECT_GT(test, kbr_log_start(broker->metadata_log), 0);
	kbr_broker_put(broker);
	for (i = 1; i <= 2; i++) {
		kbr_test_crash(tb, i);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	}
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_EQ(test, broker->producer_ids->reserved, 3000);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

static struct kunit_case kbr_id_test_cases[] = {
	KUNIT_CASE(kbr_id_test_unique),
	KUNIT_CASE(kbr_id_test_fork),
	KUNIT_CASE(kbr_id_test_wrap),
	KUNIT_CASE(kbr_id_test_reserved),
	{}
};

static struct kunit_suite kbr_id_test_suite = {
	.name = "kbroker_producer_id",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_id_test_cases,
};

kunit_test_suite(kbr_id_test_suite);
