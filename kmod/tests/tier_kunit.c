// SPDX-License-Identifier: GPL-2.0-only
/*
 * A standalone broker with the tiered topic "t". The test is its service: it reports, takes jobs,
 * and answers them from a copy of the log. Each batch has one record, and each segment ten.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <linux/sizes.h>
#include <linux/slab.h>
#include <linux/uio.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/tier_file.h"
#include "control/config_set.h"
#include "ops/undelete.h"
#include "ops/retention.h"
#include "tests/lib/broker_test.h"

#define KBR_TT_RECORDS	40
/* The local start of a partition whose old records have left the disk */
#define KBR_TT_LOCAL	30
#define KBR_TT_STORE	8192

/**
 * struct kbr_tt - the fixture
 * @test: the running test
 * @tb: the broker
 * @topic: "t", with two partitions
 * @part: partition 0
 * @tier: the broker's jobs and answers
 * @store: all batches of a partition
 * @size: bytes of each of them
 */
struct kbr_tt {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_tier *tier;
	u8 store[KBR_TT_STORE];
	size_t size;
};

static s64 kbr_tt_now_ms;

#define kbr_tt_expect(tt, floor, start) do {					\
	const struct kbr_tt *tt_ = (tt);					\
										\
	KUNIT_EXPECT_EQ(tt_->test, kbr_log_floor(&tt_->part->log), floor);	\
	KUNIT_EXPECT_EQ(tt_->test, kbr_log_start(&tt_->part->log), start);	\
} while (0)

static void kbr_tt_let_go(struct kbr_tt *tt)
{
	kbr_topic_put(tt->topic);
	tt->topic = NULL;
}

static void kbr_tt_find(struct kbr_tt *tt)
{
	tt->topic = kbr_test_topic(tt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(tt->test, tt->topic);
	tt->part = kbr_topic_partition(tt->topic, 0);
	tt->tier = &tt->topic->broker->tier;
}

static void kbr_tt_start(struct kbr_tt *tt)
{
	KUNIT_ASSERT_EQ(tt->test, kbr_test_start(tt->tb), 0);
	kbr_tt_find(tt);
}

static void kbr_tt_crash(struct kbr_tt *tt, u64 seed)
{
	kbr_tt_let_go(tt);
	kbr_test_crash(tt->tb, seed);
	kbr_tt_start(tt);
}

/* Set a config of "t", or with @value NULL delete it. */
static int kbr_tt_alter(struct kbr_tt *tt, const char *name, const char *value)
{
	struct kbr_topic_change change = { .partitions = -1 };
	int err = kbr_config_set_put(value ? &change.set : &change.del, name, value ?: "");

	err = err ?: kbr_test_alter(tt->tb, "t", &change);
	kbr_config_set_free(&change.set);
	kbr_config_set_free(&change.del);
	return err;
}

static struct kbr_tt *kbr_tt_begin(struct kunit *test)
{
	struct kbr_tt *tt = kunit_kzalloc(test, sizeof(*tt), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, tt);
	test->priv = tt;
	tt->test = test;
	tt->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tt->tb->configs, KBR_TIER_LOCATION, "/store"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tt->tb->configs, "log.retention.ms", "-1"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tt->tb, "t", 2, "remote.storage.enable", "true"), 0);
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "local.retention.bytes", "0"), 0);
	kbr_tt_find(tt);
	return tt;
}

static void kbr_tt_exit(struct kunit *test)
{
	kbr_clock_set_fake(NULL);
	if (test->priv)
		kbr_tt_let_go(test->priv);
	kbr_test_cleanup(test);
}

/* Send @report for @part, whose current leader epoch is added to the one in it. */
static int kbr_tt_send(struct kbr_partition *part, struct kbroker_tier_report report)
{
	memcpy(report.topic_id, part->topic->id, sizeof(report.topic_id));
	report.partition += part->index;
	report.leader_epoch += kbr_partition_leader_epoch(part);
	return kbr_tier_report(part->topic->broker, &(struct kbroker_tier_report2) { report });
}

#define kbr_tt_report(part, ...) kbr_tt_send(part, (struct kbroker_tier_report) { __VA_ARGS__ })

static void kbr_tt_fill(struct kbr_tt *tt, struct kbr_partition *part)
{
	struct kvec vec = { tt->store, sizeof(tt->store) };
	struct kbr_log_pos pos = {};
	struct iov_iter to;
	char value[8];
	size_t room;
	int i;

	iov_iter_kvec(&to, ITER_DEST, &vec, 1, vec.iov_len);
	for (i = 0; i < KBR_TT_RECORDS; i++) {
		if (!(i % 10))
			KUNIT_ASSERT_EQ(tt->test, kbr_log_roll(&part->log, 0), 0);
		snprintf(value, sizeof(value), "%02d", i);
		KUNIT_ASSERT_EQ(tt->test, kbr_test_produce(part, value, KBR_ACKS_ALL), i);
		tt->size = kbr_partition_read(part, &pos, &to, &room);
		KUNIT_ASSERT_EQ(tt->test, pos.offset, i + 1);
	}
}

static void kbr_tt_retain(struct kbr_tt *tt, struct kbr_partition *part)
{
	struct kbr_broker *broker = tt->topic->broker;
	int idx = srcu_read_lock(&broker->io);
	int err = kbr_retention_apply(part, kbr_clock_now_ms(), true);

	srcu_read_unlock(&broker->io, idx);
	KUNIT_ASSERT_EQ(tt->test, err, 0);
}

/* Fill @part, and leave the records below KBR_TT_LOCAL to the store. */
static void kbr_tt_evict(struct kbr_tt *tt, struct kbr_partition *part)
{
	kbr_tt_fill(tt, part);
	KUNIT_ASSERT_EQ(tt->test, kbr_tt_report(part, .end = KBR_TT_LOCAL), 0);
	kbr_tt_retain(tt, part);
	KUNIT_ASSERT_EQ(tt->test, kbr_log_start(&part->log), KBR_TT_LOCAL);
}

/* Partition 0 has remote records, and the clock stands still, so that no answer gets old. */
static struct kbr_tt *kbr_tt_begin_reading(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_evict(tt, tt->part);
	kbr_tt_now_ms = kbr_clock_now_ms();
	kbr_clock_set_fake(&kbr_tt_now_ms);
	return tt;
}

static void kbr_tt_sleep(s64 ms)
{
	WRITE_ONCE(kbr_tt_now_ms, kbr_tt_now_ms + ms);
}

/* The result of a Fetch at @offset: the offset after its records, or an error */
static s64 kbr_tt_map(struct kbr_partition *part, s64 offset, size_t max)
{
	struct kbr_log_pos pos = { .offset = offset };
	struct kbr_partition_bounds bounds;
	struct kbr_log_slice slice;
	int ret = kbr_partition_map(part, &pos, max, &slice, &bounds);

	if (ret != 1)
		return ret;
	kbr_log_unmap(&slice);
	return slice.next;
}

static void kbr_tt_expect_record(struct kbr_tt *tt, s64 offset)
{
	char value[8] = "", wanted[24];

	snprintf(wanted, sizeof(wanted), "%02lld", offset);
	KUNIT_EXPECT_EQ(tt->test, kbr_test_read(tt->part, offset, value, sizeof(value)), offset);
	KUNIT_EXPECT_STREQ(tt->test, value, wanted);
}

static struct kbroker_tier_job kbr_tt_take(struct kbr_tt *tt, s64 key)
{
	struct kbroker_tier_job job;

	KUNIT_ASSERT_EQ(tt->test, kbr_tier_take(tt->tier, &job), 1);
	KUNIT_ASSERT_EQ(tt->test, job.key, key);
	return job;
}

static bool kbr_tt_is_idle(struct kbr_tt *tt)
{
	struct kbroker_tier_job job;

	return !kbr_tier_take(tt->tier, &job);
}

/* A reader comes to @offset, and the service takes its job. */
static struct kbroker_tier_job kbr_tt_ask(struct kbr_tt *tt, s64 offset)
{
	KUNIT_ASSERT_EQ(tt->test, kbr_tt_map(tt->part, offset, 1), -EINPROGRESS);
	return kbr_tt_take(tt, offset);
}

/* A copy of the batches from @first up to @end, in a buffer of just that size */
static u8 *kbr_tt_copy(struct kbr_tt *tt, s64 first, s64 end)
{
	u8 *data = kmemdup(tt->store + first * tt->size, (end - first) * tt->size, GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(tt->test, data);
	return data;
}

static int kbr_tt_serve(struct kbr_tt *tt, u64 id, s64 first, s64 end)
{
	const struct kbroker_tier_answer answer = { .id = id, .first = first, .end = end };

	return kbr_tier_answer(tt->tier, &answer, kbr_tt_copy(tt, first, end),
			       (end - first) * tt->size);
}

/* An answer without batches */
#define kbr_tt_say(tt, ...) \
	kbr_tier_answer((tt)->tier, &(struct kbroker_tier_answer) { __VA_ARGS__ }, NULL, 0)

/* ---- configs and reports ---- */

static void kbr_tt_expect_refused(struct kbr_tt *tt, int err, const char *words)
{
	KUNIT_EXPECT_EQ_MSG(tt->test, err, -EINVAL, "%s", words);
	KUNIT_EXPECT_NOT_NULL_MSG(tt->test, strstr(tt->tb->why.text, words), "%s",
				  tt->tb->why.text);
}

static void kbr_tt_test_configs(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_expect_refused(tt, kbr_tt_alter(tt, "cleanup.policy", "compact,delete"), "compact");
	kbr_tt_expect_refused(tt, kbr_tt_alter(tt, KBR_TIER_ID, "other"), "cannot change");
	kbr_tt_expect_refused(tt, kbr_tt_alter(tt, "remote.storage.enable", "false"), "on.disable");
	kbr_tt_expect_refused(tt, kbr_tt_alter(tt, "remote.storage.enable", NULL), "on.disable");
	KUNIT_EXPECT_TRUE(test, tt->topic->config.log.tiered);

	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "remote.log.delete.on.disable", "true"), 0);
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "remote.storage.enable", "false"), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .end = 0), -ENOENT);
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "cleanup.policy", "compact"), 0);
	kbr_tt_expect_refused(tt, kbr_tt_alter(tt, "remote.storage.enable", "true"), "compact");
}

static void kbr_tt_test_no_place(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "t", 1, "remote.storage.enable", "true"),
			-EINVAL);
	KUNIT_EXPECT_NOT_NULL(test, strstr(tb->why.text, KBR_TIER_LOCATION));
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "remote.storage.enable", "true"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -EOPNOTSUPP);
}

static void kbr_tt_test_bad_reports(struct kunit *test)
{
	static const struct {
		struct kbroker_tier_report report;
		int err;
	} cases[] = {
		{ { .end = 30, .partition = 2 }, -ENOENT },
		{ { .end = 30, .leader_epoch = 1 }, -ESTALE },
		{ { .end = 30, .leader_epoch = -1 }, -ESTALE },
		{ { .end = KBR_TT_RECORDS + 1 }, -ERANGE },
		{ { .end = 100, .flags = KBROKER_TIER_ATTACH }, -EEXIST },
		{ { .end = 30, .flags = 2 }, -EINVAL },
		{ { .end = 30, .state = KBROKER_REMOTE_STATE_CONFLICT + 1 }, -EINVAL },
		{ { .end = 30, .start = -2 }, -EINVAL },
		{ { .end = -1 }, -EINVAL },
		{ { .end = S64_MAX, .flags = KBROKER_TIER_ATTACH }, -EINVAL },
		{ { .end = 30, .expired = { 10, S64_MIN } }, -EINVAL },
		{ { .end = 30, .overdue = { 10, S64_MIN } }, -EINVAL },
	};
	struct kbr_tt *tt = kbr_tt_begin(test);
	unsigned int i;

	kbr_tt_fill(tt, tt->part);
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		KUNIT_EXPECT_EQ_MSG(test, kbr_tt_send(tt->part, cases[i].report), cases[i].err,
				    "case %u", i);
	kbr_tt_retain(tt, tt->part);
	kbr_tt_expect(tt, 0, 0);
}

static void kbr_tt_test_attach(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .flags = KBROKER_TIER_ATTACH, .start = 7,
					    .end = 100), 0);
	kbr_tt_expect(tt, 7, 100);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(tt->part), 100);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 6, 1), -ERANGE);
	KUNIT_EXPECT_EQ(test, kbr_tt_ask(tt, 7).end, 100);
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .flags = KBROKER_TIER_ATTACH, .end = 200),
			-EEXIST);

	/* After a power cut, the log must not hand out the store's offsets again. */
	kbr_tt_crash(tt, 1);
	KUNIT_EXPECT_LE(test, kbr_log_floor(&tt->part->log), 7);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(tt->part, "100", KBR_ACKS_ALL), 100);
	kbr_tt_crash(tt, 2);
	kbr_tt_expect_record(tt, 100);
}

/* ---- the floor on the disk ---- */

static void kbr_tt_test_restart(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_evict(tt, tt->part);
	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(tt->tb, "t", 0, 12), 0);
	kbr_tt_expect(tt, 12, KBR_TT_LOCAL);
	kbr_tt_crash(tt, 1);
	kbr_tt_expect(tt, 12, KBR_TT_LOCAL);

	/* A report does not outlast the broker. */
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "local.retention.bytes", "-1"), 0);
	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .start = 15, .end = KBR_TT_RECORDS), 0);
	kbr_tt_let_go(tt);
	kbr_test_stop(tt->tb);
	kbr_tt_start(tt);
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "local.retention.bytes", "0"), 0);
	kbr_tt_retain(tt, tt->part);
	kbr_tt_expect(tt, 15, KBR_TT_LOCAL);

	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(tt->tb, "t", 0, 35), 0);
	kbr_tt_crash(tt, 2);
	kbr_tt_expect(tt, 35, 35);
}

/* Whichever segments and checkpoints a power cut spares, the floor stays below all records. */
static void kbr_tt_test_crashes(struct kunit *test)
{
	u64 seed;

	for (seed = 1; seed <= 4; seed++) {
		struct kbr_tt *tt = kbr_tt_begin(test);

		if (seed % 2)
			KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(tt->topic->broker), 0);
		kbr_tt_evict(tt, tt->part);
		kbr_tt_crash(tt, seed);
		kbr_tt_expect(tt, 0, KBR_TT_LOCAL);
		KUNIT_EXPECT_EQ(test, kbr_partition_state(tt->part), KBR_PARTITION_LEADER);
		kbr_tt_expect_record(tt, KBR_TT_RECORDS - 1);
		kbr_tt_let_go(tt);
		kbr_test_exit(tt->tb);
	}
}

/* The floor is unknown. It counts as 0 and is not saved, until the service has read its marker. */
static void kbr_tt_expect_unknown(struct kbr_tt *tt)
{
	kbr_tt_expect(tt, 0, KBR_TT_LOCAL);
	KUNIT_ASSERT_EQ(tt->test, kbr_broker_write_checkpoints(tt->topic->broker), 0);
	kbr_tt_crash(tt, 1);
	KUNIT_EXPECT_EQ(tt->test, tt->part->log.tier.floor, -1);
	KUNIT_ASSERT_EQ(tt->test, kbr_tt_report(tt->part, .start = 12, .end = KBR_TT_LOCAL), 0);
	kbr_tt_expect(tt, 12, KBR_TT_LOCAL);
}

static void kbr_tt_test_lost_checkpoints(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_evict(tt, tt->part);
	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(tt->tb, "t", 0, 12), 0);
	kbr_tt_let_go(tt);
	kbr_test_stop(tt->tb);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(tt->tb->dir, KBR_START_CHECKPOINT), 0);
	kbr_tt_start(tt);
	kbr_tt_expect(tt, 12, KBR_TT_LOCAL);

	kbr_tt_let_go(tt);
	kbr_test_stop(tt->tb);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(tt->tb->dir, KBR_START_CHECKPOINT), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(tt->tb->dir, KBR_START_COPY), 0);
	kbr_tt_start(tt);
	kbr_tt_expect_unknown(tt);
}

static void kbr_tt_test_undelete(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);
	struct kbr_broker *broker = tt->topic->broker;
	struct kbroker_tier_job job;
	u32 op = 0;
	int err;

	kbr_tt_evict(tt, tt->part);
	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(tt->tb, "t", 0, 12), 0);
	job = kbr_tt_ask(tt, 12);
	KUNIT_ASSERT_EQ(test, kbr_test_delete(tt->tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 12, 1), -ENODATA);
	kbr_tier_tidy(tt->tier);
	KUNIT_EXPECT_EQ(test, kbr_tt_serve(tt, job.id, 10, 20), -ENOENT);
	kbr_tt_let_go(tt);

	err = kbr_topic_undelete(broker, "t", NULL, NULL, &op, &tt->tb->why);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(tt->tb, err, op), 0);
	kbr_tt_find(tt);
	kbr_tt_expect_unknown(tt);
}

static void kbr_tt_upkeep(struct kbr_tt *tt)
{
	struct kbr_broker *broker = tt->topic->broker;

	mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	flush_delayed_work(&broker->upkeep);
}

static void kbr_tt_test_switch_off(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_evict(tt, tt->part);
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "remote.log.delete.on.disable", "true"), 0);
	kbr_tt_upkeep(tt);
	kbr_tt_expect(tt, 0, KBR_TT_LOCAL);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(tt->topic->broker), 0);

	/* The checkpoint may still have the floor. */
	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "remote.storage.enable", "false"), 0);
	kbr_tt_crash(tt, 1);
	kbr_tt_upkeep(tt);
	kbr_tt_expect(tt, KBR_TT_LOCAL, KBR_TT_LOCAL);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 0, 1), -ERANGE);
}

/* A topic that has lost its configs keeps its floor, or the service would delete its objects. */
static void kbr_tt_test_lost_configs(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	kbr_tt_evict(tt, tt->part);
	WRITE_ONCE(tt->topic->config.log.tiered, false);
	kbr_tt_upkeep(tt);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(tt->topic->broker), 0);
	kbr_tt_crash(tt, 1);
	kbr_tt_expect(tt, 0, KBR_TT_LOCAL);
	KUNIT_EXPECT_EQ(test, tt->part->log.tier.floor, 0);
}

/* Local retention must not remove records of a transaction that is open. */
static void kbr_tt_test_open_txn(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	KUNIT_ASSERT_EQ(test, kbr_test_produce(tt->part, "plain", KBR_ACKS_ALL), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_produce_txn(tt->part, 7, 0, "open"), 1);
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .end = 2), -ERANGE);
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .end = 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_end_txn(tt->part, 7, true), 2);
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .end = 3), 0);
}

/* Damage on the disk heals once the store has those records. */
static void kbr_tt_test_damage(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);

	KUNIT_ASSERT_EQ(test, kbr_tt_alter(tt, "local.retention.bytes", "-1"), 0);
	kbr_tt_fill(tt, tt->part);
	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .end = 19), 0);
	kbr_partition_damaged(tt->part, 15, 20);
	kbr_tt_upkeep(tt);
	KUNIT_EXPECT_EQ(test, kbr_partition_state(tt->part), KBR_PARTITION_FAILED);

	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .end = 20), 0);
	kbr_tt_upkeep(tt);
	KUNIT_EXPECT_EQ(test, kbr_partition_state(tt->part), KBR_PARTITION_LEADER);
	kbr_tt_expect(tt, 0, 20);
}

/* ---- reads ---- */

static void kbr_tt_test_read(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_job job = kbr_tt_ask(tt, 3);
	char value[8];
	s64 offset;

	KUNIT_EXPECT_EQ(test, memcmp(job.topic_id, tt->topic->id, sizeof(job.topic_id)), 0);
	KUNIT_EXPECT_EQ(test, job.leader_epoch, kbr_partition_leader_epoch(tt->part));
	KUNIT_EXPECT_EQ(test, job.kind, KBROKER_TIER_RECORDS);
	KUNIT_EXPECT_EQ(test, job.start, 0);
	KUNIT_EXPECT_EQ(test, job.end, KBR_TT_LOCAL);
	/* Readers of one offset share its job, and its answer serves those of the next offsets. */
	KUNIT_EXPECT_EQ(test, kbr_test_read(tt->part, 3, value, sizeof(value)), -ENODATA);
	KUNIT_EXPECT_TRUE(test, kbr_tier_is_busy(tt->part, KBROKER_TIER_RECORDS, 3));
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 4, 1), -EINPROGRESS);
	kbr_tt_expect_record(tt, KBR_TT_LOCAL);
	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, job.id, 0, 10), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_serve(tt, job.id, 0, 10), -ENOENT);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_busy(tt->part, KBROKER_TIER_RECORDS, 3));

	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 5, 1), 6);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 1, 3 * tt->size - 1), 3);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 1, 3 * tt->size), 4);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 0, KBR_TT_STORE), 10);

	for (offset = 0; offset < KBR_TT_RECORDS; offset++) {
		if (offset == 10)
			KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 10).id, 10, 20), 0);
		kbr_tt_expect_record(tt, offset);
		/* The clock stands still, so the reader is fast. */
		if (offset == 10)
			KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_take(tt, 20).id, 20, 30), 0);
	}
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	kbr_tt_sleep(600000);
	kbr_tier_tidy(tt->tier);
	KUNIT_EXPECT_EQ(test, tt->tier->bytes, 0);
}

/* The store has no aborted records, so an answer may begin behind the offset that was asked for. */
static void kbr_tt_test_gap(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_answer answer = { .id = kbr_tt_ask(tt, 3).id, .end = 10 };
	u8 *data = kbr_tt_copy(tt, 6, 10);
	char value[8];

	KUNIT_ASSERT_EQ(test, kbr_tier_answer(tt->tier, &answer, data, 4 * tt->size), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_read(tt->part, 3, value, sizeof(value)), 6);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 0, 1), 7);
}

/* A cached answer brings back no deleted record, and a follower gets nothing from the store. */
static void kbr_tt_test_out_of_range(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbr_log_pos pos = { .offset = 25 };
	struct kbr_partition_bounds bounds;
	struct kbr_log_slice slice;

	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 20).id, 20, 30), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 5, 1), -EINPROGRESS);
	KUNIT_ASSERT_EQ(test, kbr_partition_delete_records(tt->part, 25), 0);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 24, 1), -ERANGE);
	kbr_tt_expect_record(tt, 25);
	KUNIT_EXPECT_EQ(test, kbr_partition_map_replica(tt->part, &pos, 1, &slice, &bounds),
			-ERANGE);
	KUNIT_EXPECT_EQ(test, bounds.start, 25);
}

static void kbr_tt_test_bad_answers(struct kunit *test)
{
	/* The job asks for offset 15. The data is the batches @from to @to, less @cut bytes. */
	static const struct {
		const char *what;
		struct kbroker_tier_answer answer;
		s64 from, to;
		size_t cut;
		s64 restamp;
	} cases[] = {
		{ "no batches", { .first = 10, .end = 20 }, 10, 10 },
		{ "a torn batch", { .first = 10, .end = 20 }, 10, 20, 1 },
		{ "a torn header", { .first = 10, .end = 20 }, 10, 21, 30 },
		{ "an end behind the batches", { .first = 10, .end = 21 }, 10, 20 },
		{ "batches behind the end", { .first = 10, .end = 19 }, 10, 20 },
		{ "only earlier records", { .first = 10, .end = 15 }, 10, 15 },
		{ "only later records", { .first = 16, .end = 20 }, 16, 20 },
		{ "local records", { .first = 10, .end = 31 }, 10, 31 },
		{ "an offset twice", { .first = 10, .end = 20 }, 10, 20, 0, 11 },
		{ "a negative offset", { .first = 10, .end = 20 }, 10, 20, 0, -1 },
		{ "the largest offset", { .first = 10, .end = 20 }, 10, 20, 0, S64_MAX },
		{ "a reserved field", { .first = 10, .end = 20, .reserved = 1 }, 10, 20 },
		{ "an error with batches", { .first = 10, .end = 20, .error = EBADMSG }, 10, 20 },
		{ "an unknown error", { .error = EIO } },
		{ "a negative error", { .error = -EAGAIN } },
	};
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_answer answer;
	unsigned int i;
	size_t len;
	u8 *data;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		answer = cases[i].answer;
		answer.id = kbr_tt_ask(tt, 15).id;
		len = (cases[i].to - cases[i].from) * tt->size - cases[i].cut;
		data = NULL;
		if (len)
			data = kmemdup(tt->store + cases[i].from * tt->size, len, GFP_KERNEL);
		if (data && cases[i].restamp)
			kbr_batch_stamp(data, cases[i].restamp, -1);
		KUNIT_EXPECT_EQ_MSG(test, kbr_tier_answer(tt->tier, &answer, data, len), -EINVAL,
				    "%s", cases[i].what);
		/* Another job would only get the same answer. */
		KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 15, 1), -EBADMSG);
		KUNIT_EXPECT_EQ(test, tt->tier->bytes, 0);
		kbr_tt_sleep(60000);
	}
	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 15).id, 10, 20), 0);
	kbr_tt_expect_record(tt, 15);
}

/* No failure of the store or its service makes a reader skip records. */
static void kbr_tt_test_failures(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	char value[8];
	u64 id;

	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = kbr_tt_ask(tt, 15).id, .error = EAGAIN), 0);
	id = kbr_tt_ask(tt, 15).id;
	kbr_tier_abandon(tt->tier);
	KUNIT_EXPECT_EQ(test, kbr_tt_serve(tt, id, 10, 20), -ENOENT);

	id = kbr_tt_ask(tt, 15).id;
	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = id, .error = EBADMSG, .first = 10, .end = 20),
			0);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 15, 1), -EBADMSG);
	KUNIT_EXPECT_EQ(test, kbr_test_read(tt->part, 15, value, sizeof(value)), -EBADMSG);
	KUNIT_EXPECT_FALSE(test, kbr_partition_beyond_repair(tt->part, 15, 20));
	KUNIT_EXPECT_EQ(test, kbr_partition_state(tt->part), KBR_PARTITION_LEADER);
	kbr_tt_expect(tt, 0, KBR_TT_LOCAL);

	/* The operator has put the object back. */
	kbr_tt_sleep(5000);
	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 15).id, 10, 20), 0);
	kbr_tt_expect_record(tt, 15);
}

/* A partition has at most 16 jobs, of which the service gets two, so it holds up no other. */
static void kbr_tt_test_turns(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin(test);
	struct kbr_partition *other = kbr_topic_partition(tt->topic, 1);
	struct kbroker_tier_job job;
	unsigned int count;
	s64 offset;
	u64 id;

	kbr_tt_evict(tt, tt->part);
	kbr_tt_evict(tt, other);
	for (offset = 0; offset < KBR_TT_LOCAL; offset++)
		KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, offset, 1), -EINPROGRESS);
	KUNIT_EXPECT_TRUE(test, kbr_tier_is_busy(tt->part, KBROKER_TIER_RECORDS, 29));
	id = kbr_tt_take(tt, 0).id;
	kbr_tt_take(tt, 1);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_EQ(test, kbr_tt_map(other, 20, 1), -EINPROGRESS);
	KUNIT_EXPECT_EQ(test, kbr_tt_take(tt, 20).partition, 1);

	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = id, .error = EAGAIN), 0);
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_busy(tt->part, KBROKER_TIER_RECORDS, 29));
	for (count = 2; kbr_tier_take(tt->tier, &job) == 1; count++)
		KUNIT_ASSERT_EQ(test, kbr_tt_say(tt, .id = job.id, .error = EAGAIN), 0);
	KUNIT_EXPECT_EQ(test, count, 16);
}

/* Answer @job with the one record at its key, in a batch of @len bytes. */
static void kbr_tt_serve_large(struct kbr_tt *tt, struct kbroker_tier_job job, size_t len)
{
	struct kbroker_tier_answer answer = { .id = job.id, .first = job.key, .end = job.key + 1 };
	u8 *data = kvzalloc(len, GFP_KERNEL);
	__be32 length = cpu_to_be32(len - 12);

	KUNIT_ASSERT_NOT_NULL(tt->test, data);
	memcpy(data, tt->store + job.key * tt->size, tt->size);
	memcpy(data + 8, &length, sizeof(length));
	KUNIT_ASSERT_EQ(tt->test, kbr_tier_answer(tt->tier, &answer, data, len), 0);
}

/* A job asks for what fits into its reader's next read, even if the service rounds it up. */
static void kbr_tt_test_sizes(struct kunit *test)
{
	static const size_t cases[][2] = {
		{ 0, 1 }, { SZ_16K, SZ_8K }, { SZ_1M, SZ_1M - SZ_256K }, { SZ_64M, SZ_4M },
	};
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		KUNIT_ASSERT_EQ(test, kbr_tt_map(tt->part, i, cases[i][0]), -EINPROGRESS);
		KUNIT_EXPECT_EQ(test, kbr_tt_take(tt, i).max_bytes, cases[i][1]);
		kbr_tier_abandon(tt->tier);
	}
}

/* Only a fast reader gets larger jobs, and jobs for records that it has not asked for. */
static void kbr_tt_test_pace(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_job job;
	s64 at;

	for (at = 0; at < 3; at++) {
		kbr_tt_sleep(100);
		job = kbr_tt_ask(tt, at);
		KUNIT_EXPECT_EQ(test, job.max_bytes, 1);
		kbr_tt_serve_large(tt, job, SZ_256K);
		KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, at, 1), at + 1);
		KUNIT_ASSERT_TRUE(test, kbr_tt_is_idle(tt));
	}
	job = kbr_tt_ask(tt, at);
	KUNIT_EXPECT_EQ(test, job.max_bytes, SZ_512K);
	for (; at < 12; at++) {
		/* A slow store does not make the reader slow. */
		KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, at, 1), -EINPROGRESS);
		kbr_tt_sleep(500);
		kbr_tt_serve_large(tt, job, job.max_bytes);
		KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, at, 1), at + 1);
		job = kbr_tt_take(tt, at + 1);
	}
	KUNIT_EXPECT_EQ(test, job.max_bytes, KBROKER_TIER_CHUNK_BYTES);

	/* The reader pauses, and finds its records again. */
	kbr_tt_serve_large(tt, job, job.max_bytes);
	kbr_tt_sleep(120000);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, at, 1), at + 1);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
}

/* As the module computes it */
static long kbr_tt_budget(void)
{
	return clamp_t(long, totalram_pages() / 16 << PAGE_SHIFT, SZ_16M, SZ_256M);
}

/* A reader waits for @offset, and its answer takes a quarter of the cache. */
static void kbr_tt_download(struct kbr_tt *tt, s64 offset)
{
	KUNIT_ASSERT_EQ(tt->test, kbr_tt_map(tt->part, offset, 1), -EINPROGRESS);
	kbr_tier_urge(tt->part, offset);
	kbr_tt_serve_large(tt, kbr_tt_take(tt, offset), kbr_tt_budget() / 4);
	KUNIT_EXPECT_LE(tt->test, tt->tier->bytes, kbr_tt_budget());
}

static void kbr_tt_expect_held(struct kbr_tt *tt, s64 offset)
{
	struct kbroker_tier_job job;

	KUNIT_EXPECT_EQ(tt->test, kbr_tt_map(tt->part, offset, 1), -EINPROGRESS);
	KUNIT_ASSERT_EQ(tt->test, kbr_tier_take(tt->tier, &job), -EBUSY);
}

/* While half of the cache has not been read, only searches and urgent jobs run. */
static void kbr_tt_test_room(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	s64 offset, found;

	kbr_tt_download(tt, 0);
	kbr_tt_download(tt, 2);
	kbr_tt_expect_held(tt, 4);
	KUNIT_EXPECT_EQ(test, kbr_partition_find_time(tt->part, 5, &offset, &found), -EINPROGRESS);
	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = kbr_tt_take(tt, 5).id, .first = -1), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 0, SZ_1G), 1);
	kbr_tt_serve_large(tt, kbr_tt_take(tt, 4), kbr_tt_budget() / 4);

	/* A job is forgotten unless its reader asks again. */
	kbr_tt_expect_held(tt, 6);
	kbr_tt_sleep(1000);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_busy(tt->part, KBROKER_TIER_RECORDS, 6));
	kbr_tt_expect_held(tt, 6);

	/* The answer that was read makes room, although it was used last. */
	kbr_tt_download(tt, 6);
	kbr_tt_download(tt, 8);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 2, 1), 3);
	kbr_tt_expect_held(tt, 0);

	/* If the whole cache is unread, even an urgent job waits, but only for a second. */
	kbr_tier_urge(tt->part, 0);
	kbr_tt_expect_held(tt, 0);
	kbr_tt_sleep(1000);
	kbr_tt_serve_large(tt, kbr_tt_take(tt, 0), kbr_tt_budget() / 4);
	KUNIT_EXPECT_LE(test, tt->tier->bytes, kbr_tt_budget());

	/* Answers whose readers have left hold up nobody. */
	kbr_tt_sleep(10000);
	kbr_tt_ask(tt, 4);
}

/* Unsent responses keep their records, and take no room in the cache. */
static void kbr_tt_test_stalled(struct kunit *test)
{
	struct kbr_log_slice *slices = kunit_kcalloc(test, 6, sizeof(*slices), GFP_KERNEL);
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	u8 batch[8];
	int i;

	KUNIT_ASSERT_NOT_NULL(test, slices);
	for (i = 0; i < 6; i++) {
		kbr_tt_serve_large(tt, kbr_tt_ask(tt, 2 * i), kbr_tt_budget() / 4);
		KUNIT_ASSERT_EQ(test, kbr_tier_map(tt->part, 2 * i, SZ_1G, &slices[i]), 1);
		KUNIT_EXPECT_LE(test, tt->tier->bytes, kbr_tt_budget());
	}
	for (i = 0; i < 6; i++) {
		KUNIT_EXPECT_EQ(test, kbr_tier_memory(&slices[i]).iov_len, kbr_tt_budget() / 4);
		KUNIT_EXPECT_EQ(test, kbr_file_read(slices[i].file, batch, 8, slices[i].pos), 8);
		KUNIT_EXPECT_EQ(test, memcmp(batch, tt->store + 2 * i * tt->size, 8), 0);
		kbr_log_unmap(&slices[i]);
	}
}

/* The oldest job decides, whether it is queued, taken or repeated. */
static void kbr_tt_test_late(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	u64 id;
	int i;

	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 0, 1), -EINPROGRESS);
	kbr_tt_sleep(9999);
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_late(tt->part));
	kbr_tt_sleep(1);
	KUNIT_EXPECT_TRUE(test, kbr_tier_is_late(tt->part));
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_late(kbr_topic_partition(tt->topic, 1)));
	id = kbr_tt_take(tt, 0).id;
	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 20).id, 20, 30), 0);
	KUNIT_EXPECT_TRUE(test, kbr_tier_is_late(tt->part));
	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, id, 0, 10), 0);
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_late(tt->part));

	for (i = 1; i <= 11; i++) {
		id = kbr_tt_ask(tt, 15).id;
		kbr_tt_sleep(1000);
		KUNIT_ASSERT_EQ(test, kbr_tt_say(tt, .id = id, .error = EAGAIN), 0);
		KUNIT_EXPECT_EQ(test, kbr_tier_is_late(tt->part), i >= 10);
	}
	/* The reader has given up. */
	kbr_tt_sleep(5000);
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_late(tt->part));
	kbr_tt_ask(tt, 15);
	KUNIT_EXPECT_FALSE(test, kbr_tier_is_late(tt->part));
}

/* The store may have other records in a new leader epoch, so no earlier answer counts. */
static void kbr_tt_test_epoch(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_job late;

	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 0).id, 0, 10), 0);
	late = kbr_tt_ask(tt, 10);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 20, 1), -EINPROGRESS);
	KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&tt->part->log, late.leader_epoch + 1), 0);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	/* The result depends on whether upkeep has dropped the job. */
	kbr_tt_serve(tt, late.id, 10, 20);
	KUNIT_EXPECT_EQ(test, kbr_tt_ask(tt, 10).leader_epoch, late.leader_epoch + 1);
	kbr_tt_ask(tt, 0);
}

/* Search for @timestamp. Returns the offset, -1 if there is none, or an error. */
static s64 kbr_tt_search(struct kbr_tt *tt, s64 timestamp)
{
	s64 offset, found;

	return kbr_partition_find_time(tt->part, timestamp, &offset, &found) ?: offset;
}

static void kbr_tt_test_time(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbroker_tier_job job;

	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 5), -EINPROGRESS);
	job = kbr_tt_take(tt, 5);
	KUNIT_EXPECT_EQ(test, job.kind, KBROKER_TIER_TIME);
	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = job.id, .first = 12, .timestamp = 6), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 5), 12);
	/* The record that was found is deleted. */
	KUNIT_ASSERT_EQ(test, kbr_partition_delete_records(tt->part, 13), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 5), -EINPROGRESS);
	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = kbr_tt_take(tt, 5).id, .first = 12), -EINVAL);

	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 7), -EINPROGRESS);
	KUNIT_EXPECT_EQ(test, kbr_tt_say(tt, .id = kbr_tt_take(tt, 7).id, .first = -1), 0);
	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 7), KBR_TT_LOCAL);
	/* More records leave the disk, and the answer does not cover those. */
	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .end = KBR_TT_RECORDS), 0);
	kbr_tt_retain(tt, tt->part);
	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, 7), -EINPROGRESS);
	KUNIT_EXPECT_EQ(test, kbr_tt_take(tt, 7).end, KBR_TT_RECORDS);
}

/* Search for the largest timestamp, and let the service find @offset with @timestamp. */
static s64 kbr_tt_newest(struct kbr_tt *tt, s64 offset, s64 timestamp)
{
	s64 at, found;
	u64 id;

	WRITE_ONCE(tt->part->log.tier.newest.newest_ms, S64_MAX - 1);
	KUNIT_ASSERT_EQ(tt->test, kbr_partition_find_latest_time(tt->part, &at, &found),
			-EINPROGRESS);
	id = kbr_tt_take(tt, KBROKER_TIER_NEWEST).id;
	KUNIT_EXPECT_EQ(tt->test, kbr_tt_say(tt, .id = id, .first = offset, .timestamp = timestamp),
			0);
	return kbr_partition_find_latest_time(tt->part, &at, &found) ?: at;
}

static void kbr_tt_test_newest(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	s64 at, found;

	/* The disk answers until the store is known to have a larger timestamp. */
	KUNIT_EXPECT_EQ(test, kbr_partition_find_latest_time(tt->part, &at, &found), 0);
	KUNIT_EXPECT_GE(test, at, KBR_TT_LOCAL);
	KUNIT_EXPECT_EQ(test, kbr_tt_newest(tt, 12, S64_MAX - 1), 12);
	KUNIT_EXPECT_EQ(test, kbr_tt_search(tt, S64_MAX), -1);
	kbr_tt_sleep(60000);
	/* The service finds nothing. */
	KUNIT_EXPECT_GE(test, kbr_tt_newest(tt, -1, -1), KBR_TT_LOCAL);
	kbr_tt_sleep(60000);
	KUNIT_EXPECT_GE(test, kbr_tt_newest(tt, 12, 0), KBR_TT_LOCAL);
	/* The answer does not cover the records that have left the disk since. */
	KUNIT_ASSERT_EQ(test, kbr_tt_report(tt->part, .end = KBR_TT_RECORDS), 0);
	kbr_tt_retain(tt, tt->part);
	KUNIT_EXPECT_EQ(test, kbr_tt_newest(tt, 35, S64_MAX - 1), 35);
}

/* A response that is being sent keeps its records beyond the broker's stop. */
static void kbr_tt_test_stop(struct kunit *test)
{
	struct kbr_tt *tt = kbr_tt_begin_reading(test);
	struct kbr_log_slice slice;
	u8 batch[128];
	u64 id;

	KUNIT_ASSERT_EQ(test, kbr_tt_serve(tt, kbr_tt_ask(tt, 0).id, 0, 10), 0);
	id = kbr_tt_ask(tt, 20).id;
	KUNIT_ASSERT_EQ(test, kbr_tier_map(tt->part, 4, 1, &slice), 1);
	kbr_clock_set_fake(NULL);
	kbr_test_stop(tt->tb);

	KUNIT_EXPECT_EQ(test, kbr_tt_serve(tt, id, 20, 30), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_tt_map(tt->part, 4, 1), -ENODATA);
	KUNIT_EXPECT_TRUE(test, kbr_tt_is_idle(tt));
	KUNIT_EXPECT_EQ(test, kbr_tt_report(tt->part, .end = KBR_TT_LOCAL), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_file_read(slice.file, batch, tt->size, slice.pos), slice.len);
	KUNIT_EXPECT_EQ(test, memcmp(batch, tt->store + 4 * tt->size, tt->size), 0);
	kbr_log_unmap(&slice);
	KUNIT_EXPECT_EQ(test, tt->tier->bytes, 0);
}

static struct kunit_case kbr_tt_cases[] = {
	KUNIT_CASE(kbr_tt_test_configs),
	KUNIT_CASE(kbr_tt_test_no_place),
	KUNIT_CASE(kbr_tt_test_bad_reports),
	KUNIT_CASE(kbr_tt_test_attach),
	KUNIT_CASE(kbr_tt_test_restart),
	KUNIT_CASE(kbr_tt_test_crashes),
	KUNIT_CASE(kbr_tt_test_lost_checkpoints),
	KUNIT_CASE(kbr_tt_test_undelete),
	KUNIT_CASE(kbr_tt_test_switch_off),
	KUNIT_CASE(kbr_tt_test_lost_configs),
	KUNIT_CASE(kbr_tt_test_open_txn),
	KUNIT_CASE(kbr_tt_test_damage),
	KUNIT_CASE(kbr_tt_test_read),
	KUNIT_CASE(kbr_tt_test_gap),
	KUNIT_CASE(kbr_tt_test_out_of_range),
	KUNIT_CASE(kbr_tt_test_bad_answers),
	KUNIT_CASE(kbr_tt_test_failures),
	KUNIT_CASE(kbr_tt_test_turns),
	KUNIT_CASE(kbr_tt_test_sizes),
	KUNIT_CASE(kbr_tt_test_pace),
	KUNIT_CASE(kbr_tt_test_room),
	KUNIT_CASE(kbr_tt_test_stalled),
	KUNIT_CASE(kbr_tt_test_late),
	KUNIT_CASE(kbr_tt_test_epoch),
	KUNIT_CASE(kbr_tt_test_time),
	KUNIT_CASE(kbr_tt_test_newest),
	KUNIT_CASE(kbr_tt_test_stop),
	{}
};

static struct kunit_suite kbr_tt_suite = {
	.name = "kbroker_tier",
	.exit = kbr_tt_exit,
	.test_cases = kbr_tt_cases,
};
kunit_test_suite(kbr_tt_suite);
