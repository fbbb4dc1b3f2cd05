// SPDX-License-Identifier: GPL-2.0-only
/*
 * Brokers: which directories they accept, clean stops and power failures, what a start
 * finds and removes, open devices across a stop, the end of a namespace, and starts in
 * which each call fails once.
 */
#include <kunit/test.h>
#include <linux/delay.h>
#include <linux/mm.h>

#include "base/clock.h"
#include "base/expiry_clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/expiry.h"
#include "broker/partition_read.h"
#include "broker/partition_write.h"
#include "tests/lib/broker_test.h"
#include "codec/record.h"
#include "control/config_set.h"
#include "control/net.h"
#include "ops/broker_ops.h"
#include "ops/delete_records.h"
#include "storage/checkpoint.h"
#include "storage/file_cache.h"

static bool kbr_test_exists(struct kbr_test_broker *tb, const char *path)
{
	struct kbr_file *file;

	if (kbr_file_open(tb->dir, path, KBR_FILE_RDONLY, &file))
		return false;
	kbr_file_close(file);
	return true;
}

static void kbr_test_put_file(struct kbr_test_broker *tb, const char *path, const char *text)
{
	KUNIT_ASSERT_EQ(tb->test, kbr_checkpoint_replace(tb->dir, path, text, strlen(text)), 0);
}

static void kbr_broker_test_clean(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	u8 id[16];

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "meta.properties"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".lock"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".reserve"));
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	broker = kbr_test_get(tb);
	memcpy(id, broker->directory_id, sizeof(id));
	kbr_broker_put(broker);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".kafka_cleanshutdown"));
	kbr_test_stop(tb);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".kafka_cleanshutdown"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "recovery-point-offset-checkpoint"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "replication-offset-checkpoint"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "log-start-offset-checkpoint"));

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_TRUE_MSG(test, strstr(tb->why.text, "previous stop was clean"), "it says: %s",
			      tb->why.text);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".kafka_cleanshutdown"));
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_MEMEQ(test, id, broker->directory_id, sizeof(id));
	KUNIT_EXPECT_EQ(test, broker->id, 1);
	kbr_broker_put(broker);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_EQ(test, kbr_topic_partition(topic, 0)->log.epoch, 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(kbr_topic_partition(topic, 0)), 1);
	kbr_topic_put(topic);
	/* power lost, with all of it durable: a new epoch */
	kbr_test_crash(tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_TRUE_MSG(test, strstr(tb->why.text, "nothing to recover"), "it says: %s",
			      tb->why.text);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_topic_partition(topic, 0)->log.epoch, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(kbr_topic_partition(topic, 0)), 1);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/*
 * Clients refuse an older leader epoch, and take the records of one epoch for the same records. So
 * none comes back after a stop, though nothing was appended in it, or all of it was lost.
 */
static void kbr_broker_test_epochs(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_topic *topic;
	s32 epoch[2], last[2] = { -1, -1 };
	bool clean = false;
	unsigned int i, p;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 2, "flush.policy", "async"), 0);
	for (i = 0; i < 12; i++) {
		topic = kbr_test_topic(tb, "t");
		KUNIT_ASSERT_NOT_NULL(test, topic);
		for (p = 0; p < 2; p++) {
			struct kbr_partition *part = kbr_topic_partition(topic, p);

			epoch[p] = kbr_partition_leader_epoch(part);
			KUNIT_EXPECT_GE_MSG(test, epoch[p], last[p] + !clean, "start %u", i);
			last[p] = epoch[p];
			/* partition 1 stays empty */
			if (!p && i % 3 != 1)
				KUNIT_EXPECT_GE(test, kbr_test_produce(part, "x", KBR_ACKS_LEADER), 0);
		}
		kbr_topic_put(topic);
		clean = i % 4 == 3;
		if (clean)
			kbr_test_stop(tb);
		else
			kbr_test_crash(tb, i);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	}
	kbr_test_exit(tb);
}

static const struct kbr_dir_case {
	const char *file;
	const char *text;
	int err;
	const char *says;
} kbr_dir_cases[] = {
	{ "letter.txt", "dear", -EINVAL, "letter.txt" },
	{ "meta.properties", "version=4\nnode.id=1\n", -EPROTONOSUPPORT, "version 4" },
	{ "meta.properties", "version=1\nnode.id=1\ncluster.id=abc\n", -EBADMSG, "is not a UUID: \"abc\"" },
	{ "meta.properties", "version=1\nnode.id=1\ndirectory.id=short\n", -EBADMSG, "UUID" },
	{ "meta.properties", "hello\n", -EBADMSG, "malformed" },
	{ "meta.properties", "", -EBADMSG, "malformed" },
	{ "meta.properties", "# Kafka\nversion=1\nnode.id=7\n", 0, NULL },
	{ "meta.properties", "version=0\nbroker.id=7\n", 0, NULL },
};

static void kbr_broker_test_directories(struct kunit *test)
{
	struct kbr_test_broker *tb;
	struct kbr_broker *broker;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_dir_cases); i++) {
		const struct kbr_dir_case *c = &kbr_dir_cases[i];

		tb = kbr_test_init(test);
		kbr_test_put_file(tb, c->file, c->text);
		KUNIT_EXPECT_EQ_MSG(test, kbr_test_start(tb), c->err, "%s: %s", c->text,
				    tb->why.text);
		if (c->says) {
			KUNIT_EXPECT_TRUE_MSG(test, strstr(tb->why.text, c->says), "it says: %s",
					      tb->why.text);
			KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, "__cluster_metadata-0"));
		} else {
			broker = kbr_test_get(tb);
			KUNIT_EXPECT_EQ(test, broker->id, 7);
			kbr_broker_put(broker);
		}
		kbr_test_exit(tb);
	}
}

/* With ZooKeeper, and with KRaft: a start would rename Kafka's partitions, or remove them if they are empty. */
static void kbr_broker_test_kafkas_directory(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	kbr_test_put_file(tb, "meta.properties", "#\n#Fri Dec 25 2026\nversion=1\nnode.id=7\n");
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "orders-0"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -ENOTEMPTY);
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "__cluster_metadata-0"), 0);
	kbr_test_put_file(tb, "__cluster_metadata-0/quorum-state", "{}");
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -ENOTEMPTY);
	KUNIT_EXPECT_TRUE_MSG(test, strstr(tb->why.text, "Apache Kafka"), "it says: %s", tb->why.text);
	KUNIT_EXPECT_EQ(test, kbr_dir_rmdir(tb->dir, "orders-0"), 0);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".lock"));
	kbr_test_exit(tb);
}

/* A short meta.properties is completed for Kafka's tools, unless the disk is full. */
static void kbr_broker_test_old_directory(struct kunit *test)
{
	static const char old[] = "version=1\nnode.id=7\ndirectory.id=AAAAAAAAAAAAAAAAAAAAAQ\n";
	struct kbr_test_broker *tb = kbr_test_init(test);
	char *text;
	size_t len;
	int full;

	for (full = 1; full >= 0; full--) {
		kbr_test_put_file(tb, "meta.properties", old);
		if (full)
			kbr_ram_fail(tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "meta.properties");
		KUNIT_EXPECT_EQ(test, kbr_test_start(tb), 0);
		kbr_test_stop(tb);
		KUNIT_ASSERT_EQ(test, kbr_checkpoint_read(tb->dir, "meta.properties", 1000, &text, &len), 0);
		KUNIT_EXPECT_TRUE(test, strstr(text, "directory.id=AAAAAAAAAAAAAAAAAAAAAQ\n"));
		KUNIT_EXPECT_EQ(test, !strstr(text, "cluster\\.id=AAAAAAAAAAAAAAAAAAAAAQ\n"), !!full);
		kvfree(text);
	}
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_exit(tb);
}

/* Another program, or machine, has the directory: nothing in it is changed. */
static void kbr_broker_test_locked(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	kbr_ram_fail(tb->dir, KBR_RAM_LOCK, 0, 1, -EBUSY, ".lock");
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), -EBUSY);
	KUNIT_EXPECT_TRUE_MSG(test, strstr(tb->why.text, "another program"), "it says: %s",
			      tb->why.text);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, "meta.properties"));
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_exit(tb);
}

static void kbr_broker_test_one_each(struct kunit *test)
{
	struct kbr_test_broker *one = kbr_test_init(test), *two = kbr_test_init(test);
	struct kbr_broker_params params = {
		.name = "kbrokerother", .dir = "/test", .id = -1,
		.uid = GLOBAL_ROOT_UID, .gid = GLOBAL_ROOT_GID,
	};
	struct kbr_broker *broker;
	u32 id;

	KUNIT_ASSERT_EQ(test, kbr_test_start(one), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_start(one), -EEXIST);
	KUNIT_EXPECT_TRUE(test, strstr(one->why.text, "only one broker"));
	KUNIT_EXPECT_EQ(test, kbr_test_start(two), -EEXIST);
	KUNIT_EXPECT_TRUE(test, strstr(two->why.text, "is already running"));
	KUNIT_EXPECT_EQ(test, kbr_broker_start_dir(two->knet, &params, one->dir, &id, &two->why),
			-EBUSY);
	KUNIT_EXPECT_TRUE(test, strstr(two->why.text, "in use by broker kbrokertest"));
	two->name = "kbrokerother";
	KUNIT_EXPECT_EQ(test, kbr_test_start(two), 0);
	broker = kbr_broker_lookup("kbrokerother");
	KUNIT_EXPECT_NOT_NULL(test, broker);
	kbr_broker_put(broker);
	kbr_test_stop(one);
	broker = kbr_broker_lookup("kbrokertest");
	KUNIT_EXPECT_NULL(test, broker);
	KUNIT_EXPECT_EQ(test, kbr_broker_stop(one->knet, KBR_STOP_LEAVE, 0, &id, &one->why), -ENOENT);
	kbr_test_exit(one);
	kbr_test_exit(two);
}

/* Power is lost while much is written: what was acknowledged is there, in order, and nothing else. */
static void kbr_broker_test_crashes(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 acked[3] = { -1, -1, -1 }, end[3] = {}, offset;
	struct kbr_topic *topic;
	char value[32], want[32];
	unsigned int i, p;
	u64 seed;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 3, "segment.bytes", "16384"), 0);
	for (seed = 1; seed <= 30; seed++) {
		topic = kbr_test_topic(tb, "t");
		KUNIT_ASSERT_NOT_NULL(test, topic);
		for (i = 0; i < 90; i++) {
			struct kbr_partition *part = kbr_topic_partition(topic, i % 3);
			bool wait = (seed * 7 + i) % 5;

			snprintf(want, sizeof(want), "p%u-%lld", i % 3, kbr_log_end(&part->log));
			offset = kbr_test_produce(part, want, wait ? KBR_ACKS_ALL : KBR_ACKS_LEADER);
			KUNIT_ASSERT_GE(test, offset, 0);
			if (wait)
				acked[i % 3] = offset;
			end[i % 3] = offset + 1;
		}
		kbr_topic_put(topic);
		kbr_test_crash(tb, seed == 30 ? U64_MAX : seed - 1);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		topic = kbr_test_topic(tb, "t");
		KUNIT_ASSERT_NOT_NULL(test, topic);
		for (p = 0; p < 3; p++) {
			struct kbr_partition *part = kbr_topic_partition(topic, p);
			s64 hw = kbr_partition_hw(part), at;

			KUNIT_EXPECT_GT_MSG(test, hw, acked[p], "seed %llu partition %u", seed, p);
			KUNIT_EXPECT_LE_MSG(test, hw, end[p], "seed %llu partition %u", seed, p);
			for (at = 0; at < hw; at++) {
				snprintf(want, sizeof(want), "p%u-%lld", p, at);
				KUNIT_ASSERT_EQ_MSG(test, kbr_test_read(part, at, value, sizeof(value)),
						    at, "seed %llu partition %u", seed, p);
				KUNIT_ASSERT_STREQ(test, value, want);
			}
		}
		kbr_topic_put(topic);
	}
	kbr_test_exit(tb);
}

/* Directories of nobody: with records set aside, without removed, of a deleted topic removed. */
static void kbr_broker_test_strays(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "mine-0"), 0);
	kbr_test_put_file(tb, "mine-0/00000000000000000000.log", "something");
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "unborn-3"), 0);
	kbr_test_put_file(tb, "unborn-3/00000000000000000000.log", "");
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "unborn-4"), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "t-1"), 0);
	kbr_test_put_file(tb, "t-1/00000000000000000000.log", "beyond its partitions");
	/* one that can't be removed is in nobody's way */
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "old-delete"), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(tb->dir, "old-delete/more"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "mine-0-stray/00000000000000000000.log"));
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "t-1-stray/00000000000000000000.log"));
	KUNIT_EXPECT_EQ(test, kbr_dir_mkdir(tb->dir, "unborn-3"), 0);
	KUNIT_EXPECT_EQ(test, kbr_dir_mkdir(tb->dir, "unborn-4"), 0);
	kbr_test_exit(tb);
}

/* The removal of a deleted topic's files fails: the next start finishes it. */
static void kbr_broker_test_finish_delete(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_topic *topic;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 2, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 1), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	kbr_ram_fail(tb->dir, KBR_RAM_RENAME, 0, 0, -EIO, "t-");
	kbr_test_delete(tb, "t");
	kbr_ram_heal(tb->dir);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, "t-1/00000000000000000000.log"));
	kbr_test_crash(tb, U64_MAX);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_NULL(test, kbr_test_topic(tb, "t"));
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, "t-1/00000000000000000000.log"));
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, "t-1-stray/00000000000000000000.log"));
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "t", 2, NULL, NULL), 0);
	kbr_test_exit(tb);
}

/* One partition can't be opened: it says so, the others run. */
static void kbr_broker_test_one_fails(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	unsigned int i;
	u32 id = 0;
	int err;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 3, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	for (i = 0; i < 3; i++)
		KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, i), "x",
						       KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	broker = kbr_test_get(tb);
	err = kbr_topic_delete_records(broker, "t", 1, 1, &id, &tb->why);
	kbr_broker_put(broker);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, id), 0);
	kbr_test_stop(tb);
	kbr_ram_fail(tb->dir, KBR_RAM_ANY & ~KBR_RAM_RENAME, 0, 0, -EIO, "t-1");
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_EQ(test, kbr_topic_partition(topic, 1)->state, KBR_PARTITION_FAILED);
	KUNIT_EXPECT_EQ(test, kbr_topic_partition(topic, 1)->error, -EIO);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 1), "y", KBR_ACKS_ALL),
			-EIO);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 2), "y", KBR_ACKS_ALL), 1);
	kbr_topic_put(topic);
	kbr_ram_heal(tb->dir);
	kbr_test_stop(tb);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".kafka_cleanshutdown"));
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	topic = kbr_test_topic(tb, "t");
	/* what was deleted stays deleted */
	KUNIT_EXPECT_EQ(test, kbr_log_start(&kbr_topic_partition(topic, 1)->log), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 1), "y", KBR_ACKS_ALL), 1);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/* log.segment.files.max is obeyed once it is altered, and by the next start. */
static void kbr_broker_test_files_max(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker_change change = {};
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	char value[1000];
	unsigned int i;
	u32 id = 0;
	int err;

	memset(value, 'v', sizeof(value));
	value[sizeof(value) - 1] = '\0';
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, "segment.bytes", "16384"), 0);
	topic = kbr_test_topic(tb, "t");
	for (i = 0; i < 400; i++)
		KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), value,
						       KBR_ACKS_ALL), i);
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_GT(test, kbr_file_cache_count(broker->env.files), 16U);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "log.segment.files.max", "16"), 0);
	err = kbr_broker_alter(tb->knet, &change, &id, &tb->why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(tb, err, id), 0);
	kbr_config_set_free(&change.set);
	/* A new segment closes only a few of the files that were used just now, so fill several. */
	for (i = 0; i < 80; i++)
		KUNIT_ASSERT_GE(test, kbr_test_produce(kbr_topic_partition(topic, 0), value,
						       KBR_ACKS_ALL), 0LL);
	KUNIT_EXPECT_LE(test, kbr_file_cache_count(broker->env.files), 16U);
	kbr_broker_put(broker);
	kbr_topic_put(topic);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	broker = kbr_test_get(tb);
	KUNIT_EXPECT_LE(test, kbr_file_cache_count(broker->env.files), 16U);
	kbr_broker_put(broker);
	kbr_test_exit(tb);
}

/* Upkeep goes on when the clock is set back. */
static void kbr_broker_test_clock_back(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;
	struct kbr_topic *topic;
	bool found = false;
	unsigned int ms;
	size_t len;
	char *text;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.retention.check.interval.ms",
						 "20"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	WRITE_ONCE(now_ms, now_ms - 1000000);
	for (ms = 0; ms < KBR_TEST_PATIENCE_MS && !found; ms += 20) {
		if (!kbr_checkpoint_read(tb->dir, "recovery-point-offset-checkpoint", 1000, &text,
					 &len)) {
			found = strstr(text, "t 0 1\n");
			kvfree(text);
		}
		msleep(20);
	}
	KUNIT_EXPECT_TRUE(test, found);
	kbr_clock_set_fake(NULL);
	kbr_test_exit(tb);
}

/* A jump is doubted for a day, from one restart to the next, and forgotten if it is taken back. */
static void kbr_broker_test_expiry_clock(struct kunit *test)
{
	const s64 day = KBR_CLOCK_DOUBT_MS, hour = day / 24, start = 1000 * day;
	struct kbr_expiry_clock clock;

	kbr_expiry_clock_init(&clock, start, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 5000, 5000), start + 5000);
	/* adjusted little by little */
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 52000, 10000), start + 52000);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 94000, 15000), start + 94000);
	KUNIT_EXPECT_FALSE(test, clock.unsaved);

	kbr_expiry_clock_init(&clock, start, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 8 * day, hour), start + hour);
	KUNIT_EXPECT_TRUE(test, clock.unsaved);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 9 * day - hour, day),
			start + day);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 9 * day, day + hour),
			start + 9 * day);
	/* set back: by the new time at once */
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + day, day + hour), start + day);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 2 * day, 2 * day + hour),
			start + 2 * day);
	KUNIT_EXPECT_EQ(test, clock.until_ms, 0LL);

	/* Off for nine hours of each day: that does not add up. */
	kbr_expiry_clock_init(&clock, start, hour, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 9 * hour, hour), start);
	kbr_expiry_clock_read(&clock, start + 24 * hour, 16 * hour);
	kbr_expiry_clock_init(&clock, start + day, hour, 9 * hour, 9 * hour);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 33 * hour, hour),
			start + 15 * hour);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, start + 42 * hour, 10 * hour),
			start + 42 * hour);

	/* a clock that was reset is ahead of another one that was: the last good time is kept */
	kbr_expiry_clock_init(&clock, start, 0, 0, 0);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_read(&clock, hour, 0), hour);
	KUNIT_EXPECT_EQ(test, kbr_expiry_clock_compare(&clock, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, clock.believed_ms, start);
}

static void kbr_broker_test_upkeep(struct kbr_test_broker *tb)
{
	struct kbr_broker *broker = kbr_test_get(tb);

	mod_delayed_work(broker->work_wq, &broker->upkeep, 0);
	flush_delayed_work(&broker->upkeep);
	kbr_broker_put(broker);
}

static s64 kbr_broker_test_start_of(struct kbr_test_broker *tb, const char *name)
{
	struct kbr_topic *topic = kbr_test_topic(tb, name);
	s64 start;

	KUNIT_ASSERT_NOT_NULL(tb->test, topic);
	kbr_broker_test_upkeep(tb);
	start = kbr_log_start(&kbr_topic_partition(topic, 0)->log);
	kbr_topic_put(topic);
	return start;
}

/* A clock that is eight days ahead deletes nothing that is to be kept for seven, unless it stays so. */
static void kbr_broker_test_clock_ahead(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;
	struct kbr_topic *topic;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, "retention.ms", "604800000"), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	/* seen by the stop at the latest */
	kbr_clock_set_error(8 * KBR_CLOCK_DOUBT_MS);
	kbr_test_stop(tb);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".clock"));
	WRITE_ONCE(now_ms, now_ms + 1000);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);

	kbr_clock_set_error(0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".clock"));

	kbr_test_stop(tb);
	kbr_clock_set_error(8 * KBR_CLOCK_DOUBT_MS);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);
	WRITE_ONCE(now_ms, now_ms + KBR_CLOCK_DOUBT_MS);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 1LL);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".clock"));
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

static void kbr_broker_test_write(struct kbr_test_broker *tb, const char *name)
{
	struct kbr_topic *topic = kbr_test_topic(tb, name);

	KUNIT_EXPECT_GE(tb->test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
}

/* A new topic that keeps records for seven days, with one record */
static void kbr_broker_test_week(struct kbr_test_broker *tb, const char *name)
{
	KUNIT_ASSERT_EQ(tb->test, kbr_test_create(tb, name, 1, "retention.ms", "604800000"), 0);
	kbr_broker_test_write(tb, name);
}

/**
 * struct kbr_clock_case - a clock is behind for an hour
 * @name: of the case
 * @from_start: it is behind at the broker's first start; otherwise it is set back later
 * @further: it is set back further before it is corrected
 * @while_off: it is corrected while the broker is off
 */
struct kbr_clock_case {
	const char *name;
	bool from_start;
	bool further;
	bool while_off;
};

static const struct kbr_clock_case kbr_clock_cases[] = {
	{ "set back and corrected" },
	{ "behind from the start", .from_start = true },
	{ "set back twice", .further = true },
	{ "corrected by a reboot", .while_off = true },
};

static void kbr_clock_case_name(const struct kbr_clock_case *how, char *name)
{
	strscpy(name, how->name, KUNIT_PARAM_DESC_SIZE);
}

KUNIT_ARRAY_PARAM(kbr_clock, kbr_clock_cases, kbr_clock_case_name);

/* What is written while the clock is 30 days behind stays for its seven days, and no longer. */
static void kbr_broker_test_clock_behind(struct kunit *test)
{
	const s64 day = KBR_CLOCK_DOUBT_MS, hour = day / 24;
	const struct kbr_clock_case *how = test->param_value;
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.message.timestamp.type", "LogAppendTime"), 0);
	kbr_clock_set_error(how->from_start ? -30 * day : 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_broker_test_week(tb, "before");
	kbr_clock_set_error(-30 * day);
	kbr_broker_test_upkeep(tb);
	kbr_broker_test_week(tb, "t");
	WRITE_ONCE(now_ms, now_ms + hour);
	if (how->further) {
		kbr_clock_set_error(-31 * day);
		kbr_broker_test_upkeep(tb);
	}
	if (how->while_off)
		kbr_test_stop(tb);
	kbr_clock_set_error(0);
	if (how->while_off)
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_broker_test_upkeep(tb);
	WRITE_ONCE(now_ms, now_ms + hour);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);

	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	WRITE_ONCE(now_ms, now_ms + 7 * day - 3 * hour);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "before"), 0LL);
	WRITE_ONCE(now_ms, now_ms + 2 * hour);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 1LL);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "before"), 1LL);
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

/* A machine boots in 1970 every day. What it wrote then on the first day does not hold up retention for ever. */
static void kbr_broker_test_clock_none(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000, start;
	unsigned int day;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.message.timestamp.type", "LogAppendTime"), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&tb->configs, "log.roll.ms", "3600000"), 0);
	for (day = 0; day < 10; day++) {
		kbr_clock_set_error(30000 - now_ms);
		KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
		if (!day)
			kbr_broker_test_week(tb, "t");
		kbr_clock_set_error(0);
		kbr_broker_test_upkeep(tb);
		kbr_broker_test_write(tb, "t");
		WRITE_ONCE(now_ms, now_ms + KBR_CLOCK_DOUBT_MS + 1000);
		start = kbr_broker_test_start_of(tb, "t");
		if (day < 6)
			KUNIT_EXPECT_EQ(test, start, 0LL);
		kbr_test_stop(tb);
	}
	KUNIT_EXPECT_GE(test, start, 2LL);
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

/* Jumps far ahead that are taken back keep nothing longer, however many there are. */
static void kbr_broker_test_clock_taken_back(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;
	unsigned int i;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	kbr_broker_test_week(tb, "t");
	for (i = 0; i < 2 * (KBR_CLOCK_JUMPS_MAX + 2); i++) {
		kbr_clock_set_error(i % 2 ? 0 : 1000 * KBR_CLOCK_DOUBT_MS);
		KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);
	}
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	WRITE_ONCE(now_ms, now_ms + 7 * KBR_CLOCK_DOUBT_MS + 1000);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 1LL);
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

static void kbr_broker_test_hear(struct kbr_test_broker *tb, s64 now_ms)
{
	struct kbr_broker *broker = kbr_test_get(tb);

	kbr_expiry_hear(broker, now_ms);
	kbr_broker_put(broker);
}

static s64 kbr_broker_test_expiry_of(struct kbr_test_broker *tb)
{
	struct kbr_broker *broker = kbr_test_get(tb);
	s64 expiry_ms = READ_ONCE(broker->expiry_ms);

	kbr_broker_put(broker);
	return expiry_ms;
}

/* A clock that is ahead from the first start on is doubted for a day, if another broker's says so. */
static void kbr_broker_test_clock_of_peer(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;
	struct kbr_topic *topic;

	kbr_clock_set_fake(&now_ms);
	kbr_clock_set_error(8 * KBR_CLOCK_DOUBT_MS);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, "retention.ms", "604800000"), 0);
	/* nearly the same, later, and no time at all */
	kbr_broker_test_hear(tb, kbr_clock_now_ms() - KBR_CLOCK_JUMP_MS + 1);
	kbr_broker_test_hear(tb, kbr_clock_now_ms() + KBR_CLOCK_DOUBT_MS);
	kbr_broker_test_hear(tb, S64_MIN);
	kbr_broker_test_upkeep(tb);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".clock"));

	kbr_broker_test_hear(tb, now_ms);
	kbr_broker_test_hear(tb, kbr_clock_now_ms());
	kbr_broker_test_upkeep(tb);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".clock"));
	KUNIT_EXPECT_EQ(test, kbr_broker_test_expiry_of(tb), now_ms);
	kbr_test_stop(tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_expiry_of(tb), now_ms);

	/* It is corrected. */
	kbr_test_stop(tb);
	kbr_clock_set_error(0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 0LL);
	KUNIT_EXPECT_FALSE(test, kbr_test_exists(tb, ".clock"));

	/* Another clock that stays behind keeps records for a day only. */
	WRITE_ONCE(now_ms, now_ms + 1000);
	kbr_broker_test_hear(tb, 0);
	kbr_broker_test_upkeep(tb);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".clock"));
	WRITE_ONCE(now_ms, now_ms + 8 * KBR_CLOCK_DOUBT_MS);
	kbr_broker_test_hear(tb, 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_start_of(tb, "t"), 1LL);
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

/* Write a tombstone to the empty topic @name and compact it; returns its delete horizon. */
static s64 kbr_broker_test_horizon_of(struct kbr_test_broker *tb, const char *name)
{
	struct kbr_record rec = { .timestamp = kbr_clock_now_ms(), .key = "k", .key_len = 1 };
	struct kbr_topic *topic = kbr_test_topic(tb, name);
	struct kbr_partition *part = kbr_topic_partition(topic, 0);
	struct kvec vec = { kunit_kzalloc(tb->test, 256, GFP_KERNEL), 256 };
	struct kbr_produce p = { .buf = vec.iov_base, .acks = KBR_ACKS_ALL };
	struct kbr_log_pos pos = { .offset = 0 };
	struct kbr_batch batch = { .size = 0 };
	struct kunit *test = tb->test;
	struct kbr_batch_builder bld;
	struct iov_iter iter;
	size_t room;

	KUNIT_ASSERT_NOT_NULL(test, p.buf);
	kbr_batch_builder_init(&bld, p.buf, vec.iov_len);
	KUNIT_EXPECT_EQ(test, kbr_batch_builder_add(&bld, &rec), 0);
	p.len = kbr_batch_builder_finish(&bld);
	KUNIT_EXPECT_EQ(test, kbr_partition_produce(part, &p), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_wait_acks(part, 0, p.failures, KBR_TEST_PATIENCE_MS), 0);
	kbr_test_compact(test, part);
	iov_iter_kvec(&iter, ITER_DEST, &vec, 1, vec.iov_len);
	KUNIT_EXPECT_GT(test, kbr_partition_read(part, &pos, &iter, &room), (ssize_t)0);
	KUNIT_EXPECT_EQ(test, kbr_batch_decode(&batch, vec.iov_base, vec.iov_len), 0);
	KUNIT_EXPECT_TRUE(test, batch.attributes & KBR_BATCH_DELETE_HORIZON);
	kbr_topic_put(topic);
	return batch.base_timestamp;
}

/* While the clock is in doubt, a tombstone gets its whole time, whichever clock turns out right. */
static void kbr_broker_test_clock_tombstones(struct kunit *test)
{
	const s64 retention_ms = 24 * 3600 * 1000LL, jump_ms = 8 * KBR_CLOCK_DOUBT_MS;
	struct kbr_test_broker *tb = kbr_test_init(test);
	s64 now_ms = 1700000000000;

	kbr_clock_set_fake(&now_ms);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "ahead", 1, "cleanup.policy", "compact"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "back", 1, "cleanup.policy", "compact"), 0);
	/* the broker was off for eight days */
	kbr_test_stop(tb);
	kbr_clock_set_error(jump_ms);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_horizon_of(tb, "ahead"), now_ms + jump_ms + retention_ms);
	/* a clock that is behind will be corrected */
	kbr_clock_set_error(0);
	kbr_broker_test_upkeep(tb);
	kbr_clock_set_error(-jump_ms);
	kbr_broker_test_upkeep(tb);
	KUNIT_EXPECT_EQ(test, kbr_broker_test_horizon_of(tb, "back"), now_ms + retention_ms);
	kbr_test_exit(tb);
	kbr_clock_set_fake(NULL);
}

/* A stop does not wait for open devices, which find out. */
static void kbr_broker_test_stop_open(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_partition_info info;
	struct kbr_partition *part;
	struct kbr_topic *topic;
	char value[16];

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	part = kbr_topic_partition(topic, 0);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(part, "x", KBR_ACKS_ALL), 0);
	kbr_test_stop(tb);
	KUNIT_EXPECT_TRUE(test, kbr_topic_gone(topic));
	KUNIT_EXPECT_EQ(test, kbr_test_produce(part, "y", KBR_ACKS_ALL), -ENODEV);
	KUNIT_EXPECT_EQ(test, kbr_test_read(part, 0, value, sizeof(value)), -ENODATA);
	/* The last sync has decided: what it did not store is lost. */
	KUNIT_EXPECT_EQ(test, kbr_partition_wait_acks(part, 0, 0, 1000), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_wait_acks(part, 5, 0, 1000), -EIO);
	kbr_partition_describe(part, &info);
	/* and another may start meanwhile */
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(part, "y", KBR_ACKS_ALL), -ENODEV);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/* A case that counts syncs must not count those of upkeep, or of the journal's creation. */
static void kbr_broker_test_stop_background(struct kbr_broker *broker)
{
	broker->env.journal.create_syncs = UINT_MAX;
	cancel_delayed_work_sync(&broker->upkeep);
	flush_work(&broker->checkpoint);
}

/* What a truncation or DeleteRecords saves does not wait for the indexes of all other logs. */
static void kbr_broker_test_save_offsets(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_ram_stats before, saved, written;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 20, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	broker = topic->broker;
	kbr_broker_test_stop_background(broker);
	for (i = 0; i < 20; i++)
		KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, i), "x", KBR_ACKS_ALL), 0);
	kbr_ram_get_stats(tb->dir, &before);
	KUNIT_EXPECT_EQ(test, kbr_broker_save_offsets(broker), 0);
	kbr_ram_get_stats(tb->dir, &saved);
	KUNIT_EXPECT_EQ(test, saved.syncs - before.syncs, 3);
	/* the periodic checkpoint still has to raise the recovery points */
	KUNIT_EXPECT_EQ(test, atomic_read(&broker->checkpoints_due), 1);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&kbr_topic_partition(topic, 19)->log), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	kbr_ram_get_stats(tb->dir, &written);
	KUNIT_EXPECT_GE(test, written.syncs - saved.syncs, 20 + 3);
	/* one flush for the indexes of all logs, two for their epochs, and one for the metadata log */
	KUNIT_EXPECT_LE(test, written.flushes - saved.flushes, 3 + 1 + 2 * 3);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&kbr_topic_partition(topic, 19)->log), 1);
	/* the indexes of all logs share a flush, and those of logs that rest need none */
	for (i = 0; i < 20; i++)
		KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, i), "x", KBR_ACKS_ALL), 1);
	kbr_ram_get_stats(tb->dir, &before);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	kbr_ram_get_stats(tb->dir, &written);
	KUNIT_EXPECT_LE(test, written.flushes - before.flushes, 1 + 2 * 3);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&kbr_topic_partition(topic, 19)->log), 2);
	kbr_ram_get_stats(tb->dir, &before);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	kbr_ram_get_stats(tb->dir, &written);
	KUNIT_EXPECT_EQ(test, written.syncs - before.syncs, 3);
	kbr_topic_put(topic);
	kbr_test_exit(tb);
}

/* Rewriting the metadata does not wait for the indexes of all logs. */
static void kbr_broker_test_metadata_rewrite(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_ram_stats before, after;
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 50, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	broker = topic->broker;
	kbr_broker_test_stop_background(broker);
	for (i = 0; i < 50; i++)
		KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, i), "x", KBR_ACKS_ALL), 0);
	/* A record that may be on the disk or not: it must not count. */
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(tb->dir, KBR_RAM_SYNC | KBR_RAM_READ | KBR_RAM_OPEN |
					     KBR_RAM_TRUNCATE, 0, 0, -EIO, "__cluster_metadata-0/"));
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "lost", 1, NULL, NULL), -EIO);
	kbr_ram_heal(tb->dir);
	kbr_ram_get_stats(tb->dir, &before);
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "u", 1, NULL, NULL), 0);
	kbr_ram_get_stats(tb->dir, &after);
	KUNIT_EXPECT_GT(test, kbr_log_start(broker->metadata_log), 0);
	KUNIT_EXPECT_LT(test, after.syncs - before.syncs, 50);
	kbr_topic_put(topic);
	kbr_test_crash(tb, 1);
	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	topic = kbr_test_topic(tb, "u");
	KUNIT_EXPECT_NOT_NULL(test, topic);
	kbr_topic_put(topic);
	KUNIT_EXPECT_EQ(test, kbr_test_create(tb, "lost", 1, NULL, NULL), 0);
	kbr_test_exit(tb);
}

/* The namespace ends: at once for users, and the worker closes the logs cleanly. */
static void kbr_broker_test_net_exit(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_broker *broker;
	struct kbr_topic *topic;
	unsigned int ms;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_ram_set_sync_delay(tb->dir, 100000);
	kbr_net_destroy(tb->knet);
	KUNIT_EXPECT_TRUE(test, kbr_topic_gone(topic));
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "y", KBR_ACKS_ALL),
			-ENODEV);
	kbr_topic_put(topic);
	for (ms = 0; ms < KBR_TEST_PATIENCE_MS; ms += 20) {
		broker = kbr_broker_next("");
		kbr_broker_put(broker);
		if (!broker)
			break;
		msleep(20);
	}
	KUNIT_EXPECT_NULL(test, broker);
	KUNIT_EXPECT_TRUE(test, kbr_test_exists(tb, ".kafka_cleanshutdown"));
	kbr_ram_set_sync_delay(tb->dir, 0);
	tb->knet = kbr_net_create(NULL);
	KUNIT_ASSERT_NOT_NULL(test, tb->knet);
	KUNIT_EXPECT_EQ(test, kbr_test_start(tb), 0);
	kbr_test_exit(tb);
}

/* A start whose n-th call fails says so, leaves nothing behind, and the next one succeeds. */
static void kbr_broker_test_start_fails(struct kunit *test)
{
	struct kbr_test_broker *tb = kbr_test_init(test);
	struct kbr_partition *part;
	struct kbr_topic *topic;
	unsigned int n, failed = 0, clean;
	char value[16];
	int err;

	KUNIT_ASSERT_EQ(test, kbr_test_start(tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(tb, "t", 1, NULL, NULL), 0);
	topic = kbr_test_topic(tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_test_produce(kbr_topic_partition(topic, 0), "x", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	for (clean = 0; clean < 2; clean++) {
		for (n = 0; n < 120; n++) {
			if (clean)
				kbr_test_stop(tb);
			else
				kbr_test_crash(tb, U64_MAX);
			kbr_ram_fail(tb->dir, KBR_RAM_ANY, n, 1, -EIO, NULL);
			err = kbr_test_start(tb);
			kbr_ram_heal(tb->dir);
			if (err) {
				failed++;
				KUNIT_ASSERT_EQ_MSG(test, kbr_test_start(tb), 0, "after call %u: %s",
						    n, tb->why.text);
			}
			topic = kbr_test_topic(tb, "t");
			KUNIT_ASSERT_NOT_NULL(test, topic);
			part = kbr_topic_partition(topic, 0);
			if (part->state == KBR_PARTITION_LEADER)
				KUNIT_EXPECT_EQ_MSG(test, kbr_test_read(part, 0, value, sizeof(value)),
						    0, "call %u", n);
			kbr_topic_put(topic);
		}
	}
	KUNIT_EXPECT_GT(test, failed, 10);
	kbr_test_exit(tb);
}

static struct kunit_case kbr_broker_test_cases[] = {
	KUNIT_CASE(kbr_broker_test_clean),
	KUNIT_CASE(kbr_broker_test_epochs),
	KUNIT_CASE(kbr_broker_test_directories),
	KUNIT_CASE(kbr_broker_test_kafkas_directory),
	KUNIT_CASE(kbr_broker_test_old_directory),
	KUNIT_CASE(kbr_broker_test_locked),
	KUNIT_CASE(kbr_broker_test_one_each),
	KUNIT_CASE(kbr_broker_test_crashes),
	KUNIT_CASE(kbr_broker_test_strays),
	KUNIT_CASE(kbr_broker_test_finish_delete),
	KUNIT_CASE(kbr_broker_test_one_fails),
	KUNIT_CASE(kbr_broker_test_files_max),
	KUNIT_CASE(kbr_broker_test_clock_back),
	KUNIT_CASE(kbr_broker_test_expiry_clock),
	KUNIT_CASE_PARAM(kbr_broker_test_clock_behind, kbr_clock_gen_params),
	KUNIT_CASE(kbr_broker_test_clock_none),
	KUNIT_CASE(kbr_broker_test_clock_taken_back),
	KUNIT_CASE(kbr_broker_test_clock_ahead),
	KUNIT_CASE(kbr_broker_test_clock_of_peer),
	KUNIT_CASE(kbr_broker_test_clock_tombstones),
	KUNIT_CASE(kbr_broker_test_stop_open),
	KUNIT_CASE(kbr_broker_test_save_offsets),
	KUNIT_CASE(kbr_broker_test_metadata_rewrite),
	KUNIT_CASE(kbr_broker_test_net_exit),
	KUNIT_CASE(kbr_broker_test_start_fails),
	{}
};

static struct kunit_suite kbr_broker_suite = {
	.name = "kbroker_broker",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_broker_test_cases,
};

kunit_test_suite(kbr_broker_suite);
