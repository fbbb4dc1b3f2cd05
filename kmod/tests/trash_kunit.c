// SPDX-License-Identifier: GPL-2.0-only
/*
 * Deleted topics whose files stay: kept through restarts and crashes, brought
 * back whole, removed when their time is over and when the disk is full.
 */
#include <kunit/test.h>

#include "base/clock.h"
#include "broker/partition_life.h"
#include "broker/trash.h"
#include "ops/topic_delete.h"
#include "tests/lib/broker_test.h"
#include "control/config_set.h"
#include "ops/undelete.h"

/* How many deleted topics and replicas there are; @kept: the last one */
static unsigned int kbr_trash_test_count(struct kbr_test_broker *tb, struct kbr_kept *kept)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	unsigned int count = 0;

	memset(kept, 0, sizeof(*kept));
	while (kbr_trash_next(broker, kept))
		count++;
	kbr_broker_put(broker);
	return count;
}

static int kbr_trash_test_any(void *arg, const struct kbr_dirent *ent)
{
	return 0;
}

static bool kbr_trash_test_has_dir(struct kbr_test_broker *tb, const struct kbr_kept *kept, u32 i)
{
	char name[KBR_KEPT_NAME_SIZE];

	kbr_kept_dir(kept, i, name);
	return !kbr_dir_list(tb->dir, name, kbr_trash_test_any, NULL);
}

static int kbr_trash_test_undelete(struct kbr_test_broker *tb, const char *name, const u8 *id,
				   const char *as)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0;
	int err = kbr_topic_undelete(broker, name, id, as, &op, &tb->why);

	kbr_broker_put(broker);
	return kbr_test_wait_op(tb, err, op);
}

static int kbr_trash_test_purge(struct kbr_test_broker *tb, const char *name)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0;
	int err = kbr_topic_purge(broker, name, NULL, &op, &tb->why);

	kbr_broker_put(broker);
	return kbr_test_wait_op(tb, err, op);
}

static int kbr_trash_test_delete_now(struct kbr_test_broker *tb, const char *name)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	u32 op = 0;
	int err = kbr_topic_delete_now(broker, name, NULL, &op, &tb->why);

	kbr_broker_put(broker);
	return kbr_test_wait_op(tb, err, op);
}

static s64 kbr_trash_test_produce(struct kbr_test_broker *tb, const char *name, u32 partition,
				  const char *value)
{
	struct kbr_topic *topic = kbr_test_topic(tb, name);
	s64 offset;

	KUNIT_ASSERT_NOT_NULL(tb->test, topic);
	offset = kbr_test_produce(kbr_topic_partition(topic, partition), value, KBR_ACKS_ALL);
	kbr_topic_put(topic);
	return offset;
}

static void kbr_trash_test_expect(struct kbr_test_broker *tb, const char *name, u32 partition,
				  s64 offset, const char *value)
{
	struct kbr_topic *topic = kbr_test_topic(tb, name);
	char found[16] = "";

	KUNIT_ASSERT_NOT_NULL(tb->test, topic);
	KUNIT_EXPECT_EQ(tb->test, kbr_test_read(kbr_topic_partition(topic, partition), offset, found,
						sizeof(found)), offset);
	KUNIT_EXPECT_STREQ(tb->test, found, value);
	kbr_topic_put(topic);
}

/* A name used twice: either topic comes back with all it had, also after a restart. */
static void kbr_trash_test_undelete_both(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct kbr_kept kept;
	u8 id[16];

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 3, "segment.bytes", "20000"), 0);
	topic = kbr_test_topic(tb, "t");
	memcpy(id, topic->id, sizeof(id));
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 1, "a"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 1, "b"), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_delete_records(tb, "t", 1, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_STREQ(test, kept.name, "t");
	KUNIT_EXPECT_EQ(test, kept.partitions, 3);
	KUNIT_EXPECT_EQ(test, kept.logs, 1);
	KUNIT_EXPECT_GT(test, kept.bytes, 0);
	KUNIT_EXPECT_TRUE(test, kbr_trash_test_has_dir(tb, &kept, 1));
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_EQ(test, broker->partitions_count, 0);
	kbr_broker_put(broker);

	/* the name is free, and a topic that never had a record is not kept */
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_undelete(tb, "t", NULL, NULL), -EEXIST);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "new"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	kbr_test_crash(tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 2);
	KUNIT_EXPECT_EQ(test, kept.partitions, 1);

	KUNIT_EXPECT_EQ(test, kbr_trash_test_undelete(tb, "u", NULL, NULL), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_undelete(tb, "t", NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_undelete(tb, "t", id, "old"), 0);
	KUNIT_EXPECT_STREQ(test, tb->why.text, "");
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);
	kbr_test_crash(tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_trash_test_expect(tb, "t", 0, 0, "new");
	kbr_trash_test_expect(tb, "old", 1, 1, "b");
	topic = kbr_test_topic(tb, "old");
	KUNIT_EXPECT_EQ(test, kbr_topic_partitions(topic), 3);
	KUNIT_EXPECT_EQ(test, topic->config.log.segment_bytes, 20000);
	KUNIT_EXPECT_MEMEQ(test, topic->id, id, sizeof(id));
	KUNIT_EXPECT_EQ(test, kbr_log_start(&kbr_topic_partition(topic, 1)->log), 1);
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "old", 1, "c"), 2);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "old", 0, "d"), 0);
	kbr_test_exit(tb);
}

/* Has the deletion of @topic made it disappear? */
static bool kbr_trash_test_is_gone(const struct kbr_topic *topic)
{
	return READ_ONCE(topic->state) >= KBR_TOPIC_DELETING;
}

/* A topic that is being deleted or undeleted is listed, and requests for it wait their turn. */
static void kbr_trash_test_transit(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	u32 first = 0, second = 0;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	struct kbr_kept kept;
	int section, err;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "a"), 0);
	broker = kbr_test_get(tb);
	topic = kbr_test_topic(tb, "t");

	/* The deletion waits for this I/O section. It stands for another task's, so no lockdep. */
	section = __srcu_read_lock(&broker->io);
	KUNIT_EXPECT_EQ(test, kbr_topic_delete(broker, "t", NULL, &first, &tb->why), 0);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_trash_test_is_gone(topic)));
	KUNIT_EXPECT_TRUE(test, kbr_trash_has(broker, NULL, topic->id, false));
	KUNIT_EXPECT_FALSE(test, kbr_trash_has(broker, "u", NULL, true));
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_STREQ(test, kept.name, "t");
	err = kbr_topic_undelete(broker, "t", NULL, NULL, &second, &tb->why);
	__srcu_read_unlock(&broker->io, section);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, 0, first), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, second), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);

	/* An undelete waits for the disk, and then fails. The purge behind it finds the records. */
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	kbr_ram_hold_syncs(tb->dir, true);
	KUNIT_EXPECT_EQ(test, kbr_topic_undelete(broker, "t", NULL, NULL, &first, &tb->why), 0);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(!READ_ONCE(broker->trash.count)));
	KUNIT_EXPECT_TRUE(test, kbr_trash_has(broker, NULL, topic->id, false));
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	err = kbr_topic_purge(broker, "t", NULL, &second, &tb->why);
	KUNIT_EXPECT_TRUE(test, kbr_ram_fail(tb->dir, KBR_RAM_WRITE, 0, 1, -ENOMEM, "metadata-0"));
	kbr_ram_hold_syncs(tb->dir, false);
	KUNIT_EXPECT_NE(test, kbr_test_wait_op(tb, 0, first), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, second), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);
	kbr_topic_put(topic);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* A transaction that was open when its topic was deleted comes back open, and waits for its marker. */
static void kbr_trash_test_txn(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_partition *part;
	struct kbr_topic *topic;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	part = kbr_topic_partition(topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_produce_txn(part, 7, 0, "v"), 0LL);
	KUNIT_EXPECT_EQ(test, kbr_partition_stable(part), 0);
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_undelete(tb, "t", NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	part = kbr_topic_partition(topic, 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_stable(part), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_end_txn(part, 7, true), 1LL);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_partition_stable(part) == 2));
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/* Removed at once where that is asked for, and when the time is over. */
static void kbr_trash_test_times(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1800000000000;
	struct kbr_broker *broker;
	struct kbr_kept kept, first;

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "deleted.topic.retention.ms", "1000"), 0);
	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "delay", 1, "file.delete.delay.ms", "0"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "short", 1, "retention.ms", "10"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "now", 1, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "delay", 0, "x"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "short", 0, "x"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "now", 0, "x"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "x"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "delay"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_delete_now(tb, "now"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "short"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 2);

	now_ms += 999;
	broker = kbr_test_get(tb);
	kbr_trash_tidy(broker, now_ms);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_trash_test_count(tb, &first) == 1));
	KUNIT_EXPECT_STREQ(test, first.name, "t");
	now_ms++;
	kbr_trash_tidy(broker, now_ms);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(!kbr_trash_test_count(tb, &first)));
	KUNIT_EXPECT_TRUE(test, kbr_test_until(!kbr_trash_test_has_dir(tb, &kept, 0)));

	/* The clock was days ahead when the broker looked at it, and was set back. */
	cancel_delayed_work_sync(&broker->upkeep);
	WRITE_ONCE(broker->latest_ms, now_ms);
	now_ms -= 8LL * 24 * 3600 * 1000;
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "x"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	flush_work(&broker->trash.work);
	/* or it was right, and is so again */
	now_ms += 8LL * 24 * 3600 * 1000;
	kbr_trash_tidy(broker, now_ms);
	flush_work(&broker->trash.work);
	kbr_broker_put(broker);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_purge(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &first), 0);
	KUNIT_EXPECT_FALSE(test, kbr_trash_test_has_dir(tb, &kept, 0));
	KUNIT_EXPECT_EQ(test, kbr_trash_test_purge(tb, "t"), -ENOENT);
	kbr_clock_set_fake(NULL);
	kbr_test_exit(tb);
}

/* Write to topic @name until it is at @end, or fails. */
static s64 kbr_trash_test_fill(struct kbr_test_broker *tb, const char *name, s64 end)
{
	struct kbr_topic *topic = kbr_test_topic(tb, name);
	char value[1500];
	s64 offset;

	KUNIT_ASSERT_NOT_NULL(tb->test, topic);
	memset(value, 'v', sizeof(value) - 1);
	value[sizeof(value) - 1] = '\0';
	do
		offset = kbr_test_produce(kbr_topic_partition(topic, 0), value, KBR_ACKS_ALL);
	while (offset >= 0 && offset < end);
	kbr_topic_put(topic);
	return offset;
}

/* A full disk: what was deleted goes first, the oldest of it before the rest; then -ENOSPC. */
static void kbr_trash_test_full(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_kept kept;
	s64 end = 0;

	kbr_ram_set_space(tb->dir, 8 << 20);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "first", 1, "retention.ms", "-1"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "second", 1, "retention.ms", "-1"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, "retention.ms", "-1"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_fill(tb, "first", 1000), 1000);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_fill(tb, "second", 1000), 1000);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "first"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "second"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 2);
	while (kbr_trash_test_count(tb, &kept) == 2 && end >= 0 && end < 8000)
		end = kbr_trash_test_fill(tb, "t", end + 10);
	KUNIT_EXPECT_GT(test, end, 2000);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_STREQ(test, kept.name, "second");
	/* With both there would be room for less than 3000. */
	KUNIT_EXPECT_EQ(test, kbr_trash_test_fill(tb, "t", 4000), 4000);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_fill(tb, "t", 8000), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);
	/* Nor is anything kept while it is full: the room is there at once. */
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 0);
	kbr_test_exit(tb);
}

static bool kbr_trash_test_has_log(struct kbr_test_broker *tb, const char *name)
{
	return kbr_log_dir_bytes(tb->dir, name);
}

/* The power fails during the deletion of a topic whose ids nothing else has synced. */
static void kbr_trash_test_young(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_kept kept;
	int now, i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	for (now = 0; now < 2; now++) {
		KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 70, NULL, NULL), 0);
		for (i = 0; i < 70; i++)
			KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", i, "x"), 0);
		kbr_ram_fail(tb->dir, KBR_RAM_RENAME, 0, 0, -EIO, "t-");
		if (now)
			kbr_trash_test_delete_now(tb, "t");
		else
			kbr_test_delete(tb, "t");
		kbr_test_crash(tb, 0);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		KUNIT_EXPECT_FALSE(test, kbr_trash_test_has_log(tb, "t-69-stray"));
		KUNIT_ASSERT_EQ(test, kbr_trash_test_count(tb, &kept), !now);
		if (now)
			break;
		KUNIT_ASSERT_EQ(test, kbr_trash_test_undelete(tb, "t", NULL, "back"), 0);
		for (i = 0; i < 70; i++)
			kbr_trash_test_expect(tb, "back", i, 0, "x");
	}
	kbr_test_exit(tb);
}

/* Return the number of entries that remain after a year, and on a full disk. */
static unsigned int kbr_trash_test_survivors(struct kbr_test_broker *tb)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	s64 now_ms = kbr_clock_now_ms() + 365LL * 24 * 3600 * 1000;
	struct kbr_kept kept;

	kbr_clock_set_fake(&now_ms);
	kbr_trash_tidy(broker, now_ms);
	flush_work(&broker->trash.work);
	kbr_clock_set_fake(NULL);
	while (kbr_trash_make_room(broker, READ_ONCE(broker->env.room)))
		;
	kbr_broker_put(broker);
	return kbr_trash_test_count(tb, &kept);
}

/* Stray directories are listed and never expire, even if a deleted topic had their name. */
static void kbr_trash_test_strays(struct kunit *test)
{
	static const char * const names[] = {
		"t-0", "t-1", "old-3-stray", "old-3.1-stray", "a.b-c-12-stray",
		"__cluster_metadata-0.0123456789abcdef-stray",
		/* The broker gives no directory such a name. */
		"-stray", "x-stray", "-1-stray", "x-01-stray", "x-1y-stray", "x--stray",
	};
	struct kbr_test_broker *tb = kbr_test_init(test);
	char path[KBR_KEPT_NAME_SIZE];
	struct kbr_file *file;
	struct kbr_kept kept;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 2, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	kbr_test_stop(tb);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, names[i]), 0);
		snprintf(path, sizeof(path), "%s/%020d.log", names[i], 0);
		KUNIT_ASSERT_EQ(test, kbr_file_open(tb->dir, path, KBR_FILE_CREATE, &file), 0);
		KUNIT_EXPECT_EQ(test, kbr_file_write(file, "records", 7, 0), 0);
		kbr_file_close(file);
	}
	KUNIT_ASSERT_EQ(test, kbr_file_open(tb->dir, "t-1/partition.metadata", KBR_FILE_CREATE,
					    &file), 0);
	kbr_file_close(file);
	for (i = 0; i < 2; i++) {
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		KUNIT_EXPECT_EQ(test, kbr_trash_test_survivors(tb), 6);
		KUNIT_EXPECT_TRUE(test, kbr_trash_test_has_log(tb, "t-0-stray"));
		kbr_test_stop(tb);
	}
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_purge(tb, "old"), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 6);
	KUNIT_EXPECT_TRUE(test, kbr_trash_test_has_log(tb, "old-3.1-stray"));
	kbr_test_exit(tb);
}

/* No more is removed than is needed, although the room is not there yet, or several writers lack it. */
static void kbr_trash_test_enough(struct kunit *test)
{
	static const char * const names[] = { "first", "second", "third" };
	struct kbr_test_broker *tb = kbr_test_init(test);
	char dir[KBR_KEPT_NAME_SIZE], path[KBR_KEPT_NAME_SIZE + 32];
	struct kbr_broker *broker;
	struct kbr_kept kept = {};
	struct kbr_file *file;
	u64 total, avail;
	unsigned int i, room;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		KUNIT_ASSERT_EQ(test, kbr_test_create(tb, names[i], 1, NULL, NULL), 0);
		KUNIT_EXPECT_EQ(test, kbr_trash_test_fill(tb, names[i], 1000), 1000);
		KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, names[i]), 0);
	}
	/* Somebody reads the first one, so its room is free only when they end. */
	KUNIT_ASSERT_TRUE(test, kbr_trash_next(broker, &kept));
	kbr_kept_dir(&kept, 0, dir);
	snprintf(path, sizeof(path), "%s/%020d.log", dir, 0);
	KUNIT_ASSERT_EQ(test, kbr_file_open(tb->dir, path, KBR_FILE_RDONLY, &file), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_stat_space(tb->dir, &total, &avail), 0);
	/* Less than 1 % is free, and less is missing than one of them has. */
	kbr_ram_set_space(tb->dir, total - avail);
	kbr_trash_tidy(broker, kbr_clock_now_ms());
	flush_work(&broker->trash.work);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 2);
	kbr_file_close(file);
	/* Two writers found the disk full before there was room. */
	room = READ_ONCE(broker->env.room);
	KUNIT_EXPECT_TRUE(test, kbr_trash_make_room(broker, room));
	KUNIT_EXPECT_TRUE(test, kbr_trash_make_room(broker, room));
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_STREQ(test, kept.name, "third");
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* The @n-th change of the disk and all after it fail, then the power: false: there were fewer. */
static bool kbr_trash_test_break(struct kbr_test_broker *tb, unsigned int n, bool undelete)
{
	int err;

	kbr_ram_fail(tb->dir, KBR_RAM_CHANGES, n, 0, -EIO, NULL);
	err = undelete ? kbr_trash_test_undelete(tb, "t", NULL, "u") : kbr_test_delete(tb, "t");
	kbr_test_crash(tb, n + 1);
	KUNIT_ASSERT_EQ_MSG(tb->test, kbr_test_start(tb), 0, "after change %u: %s", n, tb->why.text);
	return err;
}

/* Whatever a crash leaves of a deletion or of its reversal, the records are there or can be had. */
static void kbr_trash_test_crashes(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	bool undelete, broken;
	struct kbr_topic *topic;
	struct kbr_kept kept;
	unsigned int n, whole = 0;
	const char *name;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 2, NULL, NULL), 0);
	KUNIT_ASSERT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "a"), 0);
	KUNIT_ASSERT_EQ(test, kbr_trash_test_produce(tb, "t", 1, "b"), 0);
	for (n = 0; n < 400 && whole < 2; n++) {
		undelete = n & 1;
		if (undelete)
			KUNIT_ASSERT_EQ(test, kbr_test_delete(tb, "t"), 0);
		broken = kbr_trash_test_break(tb, n / 2, undelete);
		name = "t";
		topic = kbr_test_topic(tb, name);
		if (!topic) {
			name = "u";
			topic = kbr_test_topic(tb, name);
		}
		if (!topic) {
			name = "t";
			KUNIT_ASSERT_EQ_MSG(test, kbr_trash_test_undelete(tb, name, NULL, NULL), 0,
					    "run %u: %s", n, tb->why.text);
		}
		kbr_topic_put(topic);
		KUNIT_EXPECT_EQ_MSG(test, kbr_trash_test_count(tb, &kept), 0, "run %u", n);
		kbr_trash_test_expect(tb, name, 0, 0, "a");
		kbr_trash_test_expect(tb, name, 1, 0, "b");
		if (!strcmp(name, "u")) {
			KUNIT_ASSERT_EQ(test, kbr_test_delete(tb, name), 0);
			KUNIT_ASSERT_EQ(test, kbr_trash_test_undelete(tb, name, NULL, "t"), 0);
		}
		whole = broken ? 0 : whole + 1;
	}
	KUNIT_EXPECT_GT(test, n, 20);
	KUNIT_EXPECT_EQ(test, whole, 2);
	kbr_test_exit(tb);
}

/* retention.ms means nothing to a topic that is only compacted. */
static void kbr_trash_test_compacted(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_topic *topic;
	struct kbr_kept kept;

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.retention.ms", "600000"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_produce(tb, "t", 0, "x"), 0);
	/* as cleanup.policy=compact, which takes no record without a key */
	topic = kbr_test_topic(tb, "t");
	WRITE_ONCE(topic->config.log.retain, false);
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_test_delete(tb, "t"), 0);
	KUNIT_ASSERT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_EQ(test, kept.max_ms, S64_MAX);
	kbr_test_exit(tb);
}

/* ---- records behind damage ---- */

/* The log has so many batches of one size, and 15 of them in a segment. */
#define KBR_REST_TEST_BATCHES	40
#define KBR_REST_TEST_SEGMENT	15

/* A disk after a crash, on which all records of topic t were acknowledged and are behind the recovery point */
static struct kbr_dir *kbr_rest_test_disk(struct kbr_test_broker *tb, u32 *size)
{
	char *value = kunit_kzalloc(tb->test, 1001, GFP_KERNEL);
	struct kbr_topic *topic;
	struct kbr_dir *disk;
	int i;

	KUNIT_ASSERT_NOT_NULL(tb->test, value);
	/* This is the magic byte of a batch. */
	memset(value, 2, 1000);
	KUNIT_ASSERT_EQ(tb->test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(tb->test, kbr_test_create(tb, "t", 1, "segment.bytes", "16384"), 0);
	topic = kbr_test_topic(tb, "t");
	/* A journal would repair the damage. */
	topic->broker->env.journal.create_syncs = UINT_MAX;
	for (i = 0; i < KBR_REST_TEST_BATCHES; i++)
		KUNIT_ASSERT_EQ(tb->test, kbr_trash_test_produce(tb, "t", 0, value), i);
	*size = div_u64(kbr_log_size(&kbr_topic_partition(topic, 0)->log), KBR_REST_TEST_BATCHES);
	kbr_topic_put(topic);
	disk = kbr_ram_crash(tb->dir, U64_MAX);
	KUNIT_ASSERT_NOT_NULL(tb->test, disk);
	kbr_dir_unlink(disk, "recovery-point-offset-checkpoint");
	return disk;
}

static void kbr_rest_test_use(struct kbr_test_broker *tb, struct kbr_dir *disk)
{
	kbr_test_stop(tb);
	kbr_test_set_disk(tb, kbr_ram_crash(disk, U64_MAX));
}

static void kbr_rest_test_damage(struct kbr_test_broker *tb, u32 size, unsigned int batch, u32 pos, u8 mask)
{
	char path[40];

	snprintf(path, sizeof(path), "t-0/%020u.log", rounddown(batch, KBR_REST_TEST_SEGMENT));
	KUNIT_ASSERT_EQ(tb->test, kbr_ram_damage(tb->dir, path, batch % KBR_REST_TEST_SEGMENT * size + pos, mask), 0);
}

/* The bytes of the segments that the newest copy has on the disk; 0: there is none */
static u64 kbr_rest_test_kept(struct kbr_test_broker *tb)
{
	char name[KBR_KEPT_NAME_SIZE], path[KBR_KEPT_NAME_SIZE + 32];
	struct kbr_file *file;
	struct kbr_kept kept;
	u64 bytes = 0;
	int i;

	if (!kbr_trash_test_count(tb, &kept))
		return 0;
	KUNIT_EXPECT_TRUE(tb->test, kept.diverged);
	kbr_kept_dir(&kept, 0, name);
	for (i = 0; i < KBR_REST_TEST_BATCHES; i++) {
		snprintf(path, sizeof(path), "%s/%020d.log", name, i);
		if (kbr_file_open(tb->dir, path, KBR_FILE_RDONLY, &file))
			continue;
		bytes += kbr_file_size(file);
		kbr_file_close(file);
	}
	return bytes;
}

/* All whole batches behind damage are kept, wherever it is. So is a last batch. */
static void kbr_trash_test_rest(struct kunit *test)
{
	static const struct {
		unsigned int batch, pos, mask, also, end, kept;
	} cases[] = {
		{ 5, 100, 1, 0, 5, 34 },	/* a record */
		{ 5, 11, 1, 0, 5, 34 },		/* the length */
		{ 5, 9, 1, 0, 5, 34 },		/* the length, which then leads beyond the file */
		{ 5, 16, 1, 0, 5, 34 },		/* the magic byte */
		{ 5, 7, 8, 0, 5, 35 },		/* the offset, which no CRC covers */
		{ 39, 7, 8, 0, 39, 1 },
		{ 14, 100, 1, 0, 14, 25 },	/* the last batch of a segment */
		{ 15, 16, 1, 0, 15, 24 },	/* the first one */
		{ 5, 100, 1, 6, 5, 33 },	/* two in a row */
		{ 5, 100, 1, 20, 5, 33 },	/* two segments */
		{ 38, 11, 1, 0, 38, 1 },
		{ 39, 100, 1, 0, 39, 0 },
		{ 38, 100, 1, 39, 38, 0 },
	};
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_kept kept;
	struct kbr_dir *disk;
	unsigned int i;
	u32 size;

	disk = kbr_rest_test_disk(tb, &size);
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		kbr_rest_test_use(tb, disk);
		kbr_rest_test_damage(tb, size, cases[i].batch, cases[i].pos, cases[i].mask);
		if (cases[i].also)
			kbr_rest_test_damage(tb, size, cases[i].also, 16, 1);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_trash_test_count(tb, &kept), 1, "case %u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_rest_test_kept(tb), cases[i].kept * size, "case %u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_trash_test_produce(tb, "t", 0, "x"), cases[i].end, "case %u", i);
		KUNIT_EXPECT_EQ_MSG(test, kept.pinned, !!cases[i].kept, "case %u", i);
	}
	kbr_dir_put(disk);
	kbr_test_exit(tb);
}

/* A copy of intact records never expires, also without its mark. One of a damaged batch does. */
static void kbr_trash_test_rest_stays(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	char path[KBR_KEPT_NAME_SIZE];
	struct kbr_kept kept;
	struct kbr_dir *disk;
	u32 size;

	disk = kbr_rest_test_disk(tb, &size);
	kbr_rest_test_use(tb, disk);
	kbr_rest_test_damage(tb, size, 5, 100, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_survivors(tb), 1);
	kbr_trash_test_count(tb, &kept);
	kbr_test_stop(tb);
	kbr_kept_dir(&kept, 0, path);
	strlcat(path, "/pinned", sizeof(path));
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(tb->dir, path), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_survivors(tb), 1);
	KUNIT_EXPECT_EQ(test, kbr_rest_test_kept(tb), 34 * size);

	kbr_rest_test_use(tb, disk);
	kbr_rest_test_damage(tb, size, 39, 100, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_count(tb, &kept), 1);
	KUNIT_EXPECT_EQ(test, kbr_trash_test_survivors(tb), 0);
	kbr_dir_put(disk);
	kbr_test_exit(tb);
}

/* The power fails at each step of such a start. The next one ends with a complete copy as the newest. */
static void kbr_trash_test_rest_crashes(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_file *file;
	struct kbr_topic *topic;
	struct kbr_dir *disk;
	bool done = false;
	unsigned int n;
	u32 size;

	disk = kbr_rest_test_disk(tb, &size);
	for (n = 0; n < 1000 && !done; n++) {
		kbr_rest_test_use(tb, disk);
		kbr_rest_test_damage(tb, size, 5, 100, 1);
		/* Most writes are those of the copy's batches. */
		kbr_ram_fail(tb->dir, KBR_RAM_CHANGES & ~KBR_RAM_WRITE, n, 0, -EIO, NULL);
		topic = kbr_test_start(tb) ? NULL : kbr_test_topic(tb, "t");
		done = topic && kbr_partition_state(kbr_topic_partition(topic, 0)) == KBR_PARTITION_LEADER;
		kbr_topic_put(topic);
		kbr_test_crash(tb, n % 3 == 2 ? n : n % 3 ? U64_MAX : 0);
		KUNIT_ASSERT_EQ_MSG(test, kbr_test_start(tb), 0, "step %u: %s", n, tb->why.text);
		if (kbr_rest_test_kept(tb) != 34 * size) {
			KUNIT_FAIL(test, "step %u: the copy has %llu bytes", n, kbr_rest_test_kept(tb));
			break;
		}
		KUNIT_EXPECT_EQ_MSG(test, kbr_trash_test_produce(tb, "t", 0, "x"), 5, "step %u", n);
		KUNIT_ASSERT_EQ(test, kbr_file_open(tb->dir, "t-0/00000000000000000005.aside", 0, &file), -ENOENT);
	}
	KUNIT_EXPECT_TRUE(test, done);
	kbr_dir_put(disk);
	kbr_test_exit(tb);
}

/* A copy that fails leaves the log whole for the next start. */
static void kbr_trash_test_rest_errors(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_dir *disk;
	u64 total, avail;
	u32 size;
	int i;

	disk = kbr_rest_test_disk(tb, &size);
	for (i = 0; i < 3; i++) {
		kbr_rest_test_use(tb, disk);
		kbr_rest_test_damage(tb, size, 5, 100, 1);
		kbr_dir_unlink(tb->dir, ".reserve");
		kbr_dir_sync(tb->dir, "");
		kbr_dir_stat_space(tb->dir, &total, &avail);
		if (i == 2)
			kbr_ram_set_space(tb->dir, total - avail + 20 * size);
		else
			kbr_ram_fail(tb->dir, KBR_RAM_WRITE, 9, 0, i ? -ENOSPC : -EIO, "-delete/");
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		KUNIT_EXPECT_EQ(test, kbr_rest_test_kept(tb), 0);
		KUNIT_EXPECT_LT_MSG(test, kbr_trash_test_produce(tb, "t", 0, "x"), 0, "case %d", i);
		kbr_test_crash(tb, 0);
		kbr_ram_set_space(tb->dir, total);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_rest_test_kept(tb), 34 * size, "case %d", i);
	}
	kbr_dir_put(disk);
	kbr_test_exit(tb);
}

/* A full disk: a torn tail goes, a small rest takes the reserve, and a log that waits shrinks. */
static void kbr_trash_test_rest_full(struct kunit *test)
{
	enum { TORN, RESERVE, WAITS, CASES };
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_partition *part;
	struct kbr_broker *broker;
	struct kbr_dir *disk;
	u64 total, avail;
	u32 size;
	int i;

	disk = kbr_rest_test_disk(tb, &size);
	for (i = 0; i < CASES; i++) {
		kbr_rest_test_use(tb, disk);
		kbr_rest_test_damage(tb, size, i == TORN ? 39 : 20, 100, 1);
		if (i != RESERVE)
			kbr_dir_unlink(tb->dir, ".reserve");
		kbr_dir_sync(tb->dir, "");
		kbr_dir_stat_space(tb->dir, &total, &avail);
		kbr_ram_set_space(tb->dir, total - avail + size / 2);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		part = kbr_topic_partition(kbr_test_topic(tb, "t"), 0);
		broker = part->topic->broker;
		KUNIT_EXPECT_EQ_MSG(test, kbr_partition_is_lost(part), i == WAITS, "case %d", i);
		KUNIT_EXPECT_EQ(test, kbr_partition_hw(part), i == TORN ? 39 : 20);
		KUNIT_EXPECT_FALSE(test, kbr_trash_make_room(broker, broker->env.room));
		KUNIT_EXPECT_EQ(test, kbr_rest_test_kept(tb), i == RESERVE ? 19 * size : 0);
		if (i == WAITS) {
			KUNIT_ASSERT_EQ(test, kbr_partition_delete_records(part, 15), 0);
			kbr_log_release(&part->log, 20, &KBR_LOG_NO_HOLDS, 0, true);
			KUNIT_EXPECT_EQ(test, kbr_log_dir_bytes(tb->dir, "t-0"), 25 * size);
		}
		kbr_topic_put(part->topic);
	}
	kbr_dir_put(disk);
	kbr_test_exit(tb);
}

/* Records are given up for lack of space only if deleted records are not kept. */
static void kbr_trash_test_rest_large(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_log_rest rest;
	struct kbr_topic *topic;
	u64 total, avail;
	int i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, "segment.bytes", "16384"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "u", 1, "file.delete.delay.ms", "0"), 0);
	kbr_dir_stat_space(tb->dir, &total, &avail);
	kbr_ram_set_space(tb->dir, total - avail + (1 << 20));
	for (i = 0; i < 2; i++) {
		rest = (struct kbr_log_rest) { .bytes = 100 << 20 };
		topic = kbr_test_topic(tb, i ? "u" : "t");
		KUNIT_EXPECT_EQ_MSG(test, kbr_trash_copy_rest(kbr_topic_partition(topic, 0), &rest),
				    i ? 0 : -ENOSPC, "case %d", i);
		kbr_topic_put(topic);
	}
	kbr_test_exit(tb);
}

/* Thousands of headers, each of a batch that reaches to the end of the segment, are not all checked. */
static void kbr_trash_test_rest_bounded(struct kunit *test)
{
	struct kbr_batch batch = { .base_offset = 1, .records_count = 1 };
	struct kbr_test_broker *tb = kbr_test_init(test);
	u8 header[KBR_BATCH_HEADER_LEN];
	struct kbr_ram_stats before, after;
	struct kbr_file *file;
	struct kbr_dir *disk;
	u32 size, i;

	disk = kbr_rest_test_disk(tb, &size);
	kbr_rest_test_use(tb, disk);
	kbr_dir_put(disk);
	KUNIT_ASSERT_EQ(test, kbr_file_open(tb->dir, "t-0/00000000000000000000.log", 0, &file), 0);
	for (i = 0; i < 2000; i++) {
		batch.size = (2000 - i) * sizeof(header);
		kbr_batch_encode_header(&batch, header);
		kbr_file_write(file, header, sizeof(header), size + i * sizeof(header));
	}
	kbr_file_close(file);
	kbr_ram_get_stats(tb->dir, &before);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_ram_get_stats(tb->dir, &after);
	/* Each check in vain is followed by a read. */
	KUNIT_EXPECT_LT(test, after.calls - before.calls, 1000);
	KUNIT_EXPECT_EQ(test, kbr_rest_test_kept(tb), 25 * size);
	kbr_test_exit(tb);
}

static struct kunit_case kbr_trash_test_cases[] = {
	KUNIT_CASE(kbr_trash_test_undelete_both),
	KUNIT_CASE(kbr_trash_test_transit),
	KUNIT_CASE(kbr_trash_test_txn),
	KUNIT_CASE(kbr_trash_test_times),
	KUNIT_CASE(kbr_trash_test_compacted),
	KUNIT_CASE(kbr_trash_test_full),
	KUNIT_CASE(kbr_trash_test_enough),
	KUNIT_CASE(kbr_trash_test_crashes),
	KUNIT_CASE(kbr_trash_test_young),
	KUNIT_CASE(kbr_trash_test_strays),
	KUNIT_CASE(kbr_trash_test_rest),
	KUNIT_CASE(kbr_trash_test_rest_stays),
	KUNIT_CASE(kbr_trash_test_rest_crashes),
	KUNIT_CASE(kbr_trash_test_rest_errors),
	KUNIT_CASE(kbr_trash_test_rest_full),
	KUNIT_CASE(kbr_trash_test_rest_large),
	KUNIT_CASE(kbr_trash_test_rest_bounded),
	{}
};

static struct kunit_suite kbr_trash_suite = {
	.name = "kbroker_trash",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_trash_test_cases,
};

kunit_test_suite(kbr_trash_suite);
