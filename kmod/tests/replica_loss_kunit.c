// SPDX-License-Identifier: GPL-2.0-only
/*
 * What a member of a cluster takes for a lost log, and what it keeps of records that its leader
 * lacks. This broker is node 1; the test plays the controller and node 2.
 */
#include <kunit/test.h>
#include <linux/mm.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/partition_life.h"
#include "broker/replica_follow.h"
#include "broker/replica_resign.h"
#include "broker/trash.h"
#include "ops/delete_records.h"
#include "ops/topic_create.h"
#include "tests/lib/broker_test.h"
#include "codec/record.h"
#include "ops/cluster_join.h"
#include "ops/replica_ops.h"

static const u8 kbr_loss_topic_id[16] = { 't' };

struct kbr_loss_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_replica_state state;
	size_t batch_len;
};

static void kbr_loss_start(struct kbr_loss_test *lt)
{
	KUNIT_ASSERT_EQ(lt->test, kbr_test_start(lt->tb), 0);
	lt->broker = kbr_test_get(lt->tb);
}

static void kbr_loss_find(struct kbr_loss_test *lt)
{
	lt->topic = kbr_test_topic(lt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(lt->test, lt->topic);
	lt->part = kbr_topic_partition(lt->topic, 0);
}

static void kbr_loss_put(struct kbr_loss_test *lt)
{
	kbr_topic_put(lt->topic);
	kbr_broker_put(lt->broker);
}

/* A member with a topic, of whose replicas it has not been told; @undeleted: it was brought back */
static void kbr_loss_begin_as(struct kunit *test, struct kbr_loss_test *lt, bool undeleted)
{
	struct kbr_cluster_change join = { .has_id = true, .id = { 1 }, .epoch = -1 };
	struct kbr_topic_params params = {
		.name = "t", .partitions = 1, .replication_factor = 2, .id = kbr_loss_topic_id, .undeleted = undeleted,
	};
	u32 op = 0;
	int err;

	*lt = (struct kbr_loss_test) {
		.test = test,
		.tb = kbr_test_init(test),
		.state = { .leader = 2, .replicas = { 2, { 1, 2 } }, .isr = { 2, { 1, 2 } } },
	};
	lt->tb->id = 1;
	kbr_loss_start(lt);
	err = kbr_cluster_set(lt->broker, &join, &op, &lt->tb->why);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(lt->tb, err, op), 0);
	err = kbr_topic_create(lt->broker, &params, &op, &lt->tb->why);
	KUNIT_ASSERT_EQ(test, kbr_test_wait_op(lt->tb, err, op), 0);
	kbr_loss_find(lt);
}

static void kbr_loss_begin(struct kunit *test, struct kbr_loss_test *lt)
{
	kbr_loss_begin_as(test, lt, false);
}

static void kbr_loss_end(struct kbr_loss_test *lt)
{
	kbr_loss_put(lt);
	kbr_test_exit(lt->tb);
}

/* The power fails. @gone: the log's directory does not survive that. */
static void kbr_loss_crash(struct kbr_loss_test *lt, bool gone)
{
	kbr_loss_put(lt);
	kbr_test_crash(lt->tb, 0);
	if (gone)
		KUNIT_ASSERT_EQ(lt->test, kbr_dir_rename(lt->tb->dir, "t-0", "lost+found"), 0);
	kbr_loss_start(lt);
	kbr_loss_find(lt);
}

/* Node 2 leads in the next epoch. */
static void kbr_loss_tell(struct kbr_loss_test *lt)
{
	struct kbr_replica_item *item = kvzalloc(sizeof(*item), GFP_KERNEL);
	u32 op = 0;
	int err;

	KUNIT_ASSERT_NOT_NULL(lt->test, item);
	lt->state.leader_epoch++;
	lt->state.partition_epoch++;
	strscpy(item->topic, "t", sizeof(item->topic));
	memcpy(item->id, kbr_loss_topic_id, sizeof(item->id));
	item->state = lt->state;
	err = kbr_replica_set(lt->broker, item, 1, &op, &lt->tb->why);
	KUNIT_ASSERT_EQ(lt->test, kbr_test_wait_op(lt->tb, err, op), 0);
}

/* The leader sends six batches of one record, of which @hw are committed; then the next epoch begins. */
static void kbr_loss_fill(struct kbr_loss_test *lt, s64 hw)
{
	struct kbr_record rec = { .timestamp = kbr_clock_now_ms(), .value = "value", .value_len = 5 };
	struct kbr_batch_builder bld;
	u8 buf[128];
	s64 offset;

	kbr_loss_tell(lt);
	for (offset = 0; offset < 6; offset++) {
		kbr_batch_builder_init(&bld, buf, sizeof(buf));
		KUNIT_ASSERT_EQ(lt->test, kbr_batch_builder_add(&bld, &rec), 0);
		lt->batch_len = kbr_batch_builder_finish(&bld);
		kbr_batch_stamp(buf, offset, 1);
		KUNIT_ASSERT_EQ(lt->test,
				kbr_replica_append(lt->part, buf, lt->batch_len, 1, hw, 0, 0),
				0);
	}
	kbr_loss_tell(lt);
}

/* The leader's log has the first epoch up to @end. */
static int kbr_loss_cut(struct kbr_loss_test *lt, s64 end)
{
	const struct kbr_replica_diverging diverging = { .epoch = 1, .end = end };

	return kbr_replica_truncate(lt->part, lt->state.leader_epoch, &diverging);
}

/* The trash has the records from @from on, and nothing else; 6: it is empty. */
static void kbr_loss_expect_kept(struct kbr_loss_test *lt, s64 from)
{
	struct kbr_kept *kept = kunit_kzalloc(lt->test, sizeof(*kept), GFP_KERNEL);
	char name[KBR_KEPT_NAME_SIZE + 32];
	struct kunit *test = lt->test;
	struct kbr_batch batch;
	struct kbr_file *file;
	u8 buf[128];

	KUNIT_ASSERT_NOT_NULL(test, kept);
	KUNIT_EXPECT_EQ(test, kbr_trash_next(lt->broker, kept), from < 6);
	if (!kept->key)
		return;
	KUNIT_EXPECT_EQ(test, memcmp(kept->id, kbr_loss_topic_id, sizeof(kept->id)), 0);
	KUNIT_EXPECT_TRUE(test, kept->diverged);
	KUNIT_EXPECT_TRUE(test, kept->pinned);
	KUNIT_EXPECT_EQ(test, kbr_kept_until_ms(lt->broker, kept), S64_MAX);
	kbr_kept_dir(kept, 0, name);
	snprintf(name + strlen(name), 32, "/%020lld.log", from);
	KUNIT_ASSERT_EQ(test, kbr_file_open(lt->tb->dir, name, KBR_FILE_RDONLY, &file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_size(file), (loff_t)((6 - from) * lt->batch_len));
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, buf, lt->batch_len, 0), (ssize_t)lt->batch_len);
	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_batch_decode(&batch, buf, lt->batch_len), 0);
	KUNIT_EXPECT_EQ(test, batch.base_offset, from);
	KUNIT_EXPECT_FALSE(test, kbr_trash_next(lt->broker, kept));
}

/* The broker dies between the creation of a topic and that of its log. */
static void kbr_loss_test_never_made(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_crash(&lt, false);
	kbr_loss_crash(&lt, false);
	kbr_loss_tell(&lt);
	KUNIT_EXPECT_FALSE(test, kbr_partition_is_lost(lt.part));
	KUNIT_EXPECT_TRUE(test, lt.part->opened);
	kbr_loss_end(&lt);
}

/* A log that was made is missed, however young it was and however often the broker starts. */
static void kbr_loss_test_gone(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_tell(&lt);
	kbr_loss_crash(&lt, true);
	kbr_loss_put(&lt);
	kbr_test_stop(lt.tb);
	kbr_loss_start(&lt);
	kbr_loss_find(&lt);
	kbr_loss_tell(&lt);
	KUNIT_EXPECT_TRUE(test, kbr_partition_is_lost(lt.part));
	kbr_loss_end(&lt);
}

/* So is the log of a topic that was brought back, of which the broker had kept nothing. */
static void kbr_loss_test_undeleted(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin_as(test, &lt, true);
	kbr_loss_crash(&lt, false);
	kbr_loss_tell(&lt);
	KUNIT_EXPECT_TRUE(test, kbr_partition_is_lost(lt.part));
	kbr_loss_end(&lt);
}

static void kbr_loss_test_committed(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_fill(&lt, 4);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt.part->log), 2);
	kbr_loss_expect_kept(&lt, 2);
	kbr_loss_crash(&lt, false);
	kbr_loss_expect_kept(&lt, 2);
	kbr_loss_end(&lt);
}

/* What an ordinary change of the leader cuts off is not kept. */
static void kbr_loss_test_uncommitted(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_fill(&lt, 4);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 4), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt.part->log), 4);
	kbr_loss_expect_kept(&lt, 6);
	kbr_loss_end(&lt);
}

/* After a crash the high watermark may be an old one. */
static void kbr_loss_test_unclean(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_fill(&lt, 0);
	lt.state.unclean_epoch = lt.state.leader_epoch;
	kbr_loss_tell(&lt);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 3), 0);
	kbr_loss_expect_kept(&lt, 3);
	kbr_loss_end(&lt);
}

/* Without room for the copy the records stay in the log. */
static void kbr_loss_test_no_room(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_fill(&lt, 4);
	kbr_ram_set_space(lt.tb->dir, 1);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt.part->log), 6);
	kbr_ram_set_space(lt.tb->dir, 1 << 30);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), 0);
	kbr_loss_expect_kept(&lt, 2);
	kbr_loss_end(&lt);
}

/* Nothing is cut before the copy is on the disk, and it is made once. */
static void kbr_loss_test_disk_fails(struct kunit *test)
{
	struct kbr_loss_test lt;

	kbr_loss_begin(test, &lt);
	kbr_loss_fill(&lt, 4);
	kbr_ram_fail(lt.tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "-delete/");
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&lt.part->log), 6);
	kbr_loss_expect_kept(&lt, 6);
	KUNIT_EXPECT_EQ(test, kbr_broker_save_offsets(lt.broker), 0);
	kbr_ram_fail(lt.tb->dir, KBR_RAM_WRITE, 0, 1, -EIO, "offset-checkpoint");
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_loss_cut(&lt, 2), 0);
	kbr_loss_expect_kept(&lt, 2);
	kbr_loss_end(&lt);
}

/* A failed leader that has resigned leaves DeleteRecords to its successor, if there can be one. */
static void kbr_loss_test_delete_resigned(struct kunit *test)
{
	struct kbr_cluster_change session = { .epoch = 5 };
	struct kbr_loss_test lt;
	unsigned int in_sync;
	u32 op;

	for (in_sync = 1; in_sync <= 2; in_sync++) {
		kbr_loss_begin(test, &lt);
		kbr_loss_fill(&lt, 6);
		KUNIT_EXPECT_EQ(test, kbr_cluster_set(lt.broker, &session, &op, &lt.tb->why), 0);
		lt.state.leader = 1;
		lt.state.isr.count = in_sync;
		kbr_loss_tell(&lt);
		KUNIT_EXPECT_FALSE(test, kbr_topic_deletes_elsewhere(lt.part));
		kbr_partition_fail(lt.part, -EBADMSG, 3);
		kbr_replica_resign(lt.part);
		KUNIT_EXPECT_EQ(test, kbr_topic_deletes_elsewhere(lt.part), in_sync > 1);
		kbr_loss_end(&lt);
	}
}

static struct kunit_case kbr_loss_cases[] = {
	KUNIT_CASE(kbr_loss_test_never_made),
	KUNIT_CASE(kbr_loss_test_gone),
	KUNIT_CASE(kbr_loss_test_undeleted),
	KUNIT_CASE(kbr_loss_test_committed),
	KUNIT_CASE(kbr_loss_test_uncommitted),
	KUNIT_CASE(kbr_loss_test_unclean),
	KUNIT_CASE(kbr_loss_test_no_room),
	KUNIT_CASE(kbr_loss_test_disk_fails),
	KUNIT_CASE(kbr_loss_test_delete_resigned),
	{}
};

static struct kunit_suite kbr_loss_suite = {
	.name = "kbroker_replica_loss",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_loss_cases,
};
kunit_test_suite(kbr_loss_suite);
