// SPDX-License-Identifier: GPL-2.0-only
/*
 * How groups are stored: partitions of __consumer_offsets are compacted, also with
 * a crash or a disk failure in between; incomplete loads; memory limits, accounting and
 * failing allocations.
 */
#include <kunit/test.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/cluster_internal.h"
#include "control/config_set.h"
#include "groups/group_lead.h"
#include "tests/lib/group_test.h"
#include "groups/group_expiry.h"
#include "groups/group_log.h"
#include "groups/group_offsets.h"
#include "ops/undelete.h"

#define KBR_GL_PARTS		8
/* With so many bytes of metadata each, so many commits are well worth compacting */
#define KBR_GL_METADATA		4000
#define KBR_GL_ROUNDS		40

/* Where the logs of the groups "g" and "h" are */
#define KBR_GL_LOG_G		"__consumer_offsets-1/00000000000000000000.log"

/**
 * struct kbr_gl_commit - a commit of all partitions
 * @offsets: they
 * @wait: what it waits for
 * @metadata: of each
 */
struct kbr_gl_commit {
	struct kbr_group_offset offsets[KBR_GL_PARTS];
	struct kbr_group_wait wait;
	char metadata[KBR_GL_METADATA];
};

static struct kbr_gl_commit *kbr_gl_alloc(struct kunit *test)
{
	struct kbr_gl_commit *commit = kunit_kzalloc(test, sizeof(*commit), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, commit);
	memset(commit->metadata, 'm', sizeof(commit->metadata));
	return commit;
}

/* Commit @offset for all partitions, by @m or by nobody; true: answered */
static bool kbr_gl_begin(struct kbr_group_test *gt, struct kbr_group *group,
			 struct kbr_gt_member *m, struct kbr_gl_commit *commit, s64 offset)
{
	struct kbr_group_id id = { .generation = -1, .member_id.at = "", .instance_id.len = -1 };
	unsigned int i;

	if (m)
		id = kbr_gt_id(m);
	for (i = 0; i < KBR_GL_PARTS; i++)
		commit->offsets[i] = (struct kbr_group_offset) {
			.topic = kbr_gt_str("t"),
			.partition = i,
			.offset = offset,
			.leader_epoch = -1,
			.metadata = { .at = commit->metadata, .len = sizeof(commit->metadata) },
			.expire_ms = -1,
		};
	return kbr_group_commit(group, &id, commit->offsets, KBR_GL_PARTS, gt->now,
				&commit->wait);
}

/* @rounds commits, each one higher than the last; the last one is *@offset. */
static void kbr_gl_fill(struct kbr_group_test *gt, struct kbr_group *group,
			struct kbr_gt_member *m, struct kbr_gl_commit *commit, s64 *offset,
			unsigned int rounds)
{
	struct kunit *test = gt->tb->test;
	bool done;

	while (rounds--) {
		done = kbr_gl_begin(gt, group, m, commit, ++*offset) ||
		       kbr_gt_until(kbr_group_commit_again(&commit->wait, commit->offsets,
							   KBR_GL_PARTS));
		kbr_group_wait_drop(&commit->wait);
		KUNIT_ASSERT_TRUE(test, done);
		KUNIT_ASSERT_EQ(test, commit->offsets[0].code, 0);
	}
}

static void kbr_gl_expect(struct kbr_group_test *gt, s64 least, s64 most)
{
	unsigned int i;

	for (i = 0; i < KBR_GL_PARTS; i++) {
		KUNIT_EXPECT_GE(gt->tb->test, kbr_gt_committed(gt, i), least);
		KUNIT_EXPECT_LE(gt->tb->test, kbr_gt_committed(gt, i), most);
	}
}

/* Compaction removes what is dead, and a start finds the offsets, members and generation. */
static void kbr_gl_test_compact(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gl_commit *commit = kbr_gl_alloc(test);
	struct kbr_gt_member a = { .gt = gt };
	s64 offset = 0;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&gt->tb->configs, "log.cleaner.backoff.ms", "1"), 0);
	kbr_gt_restart(gt, false);
	kbr_gt_stable(test, &a);
	for (i = 0; i < 4; i++) {
		kbr_gl_fill(gt, gt->group, &a, commit, &offset, KBR_GL_ROUNDS);
		kbr_groups_upkeep(gt->broker, gt->now);
		kbr_broker_write_checkpoints(gt->broker);
		KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_log_size(&kbr_gt_log(gt)->log) <
						     4 * KBR_GL_PARTS * KBR_GL_METADATA));
		KUNIT_EXPECT_EQ(test, kbr_log_start(&kbr_gt_log(gt)->log), 0LL);
		kbr_gl_expect(gt, offset, offset);
		kbr_gt_restart(gt, i & 1);
		kbr_gl_expect(gt, offset, offset);
		KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_STABLE);
		KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), 0);
	}
	kbr_gt_end(gt);
}

/* An offset of partition 0 of "t", as a coordinator of then wrote it: of the topic @id */
static void kbr_gl_write(struct kbr_group_test *gt, const u8 id[16], s64 value)
{
	struct kbr_group_offset offset = {
		.topic = kbr_gt_str("t"), .offset = value, .leader_epoch = -1, .metadata.at = "",
		.commit_ms = gt->now, .expire_ms = -1,
	};
	struct kbr_group_wait wait = {};
	struct kbr_group_entry *entry;
	LIST_HEAD(entries);
	int err;

	memcpy(offset.topic_id, id, sizeof(offset.topic_id));
	kbr_group_lock(gt->group);
	entry = kbr_group_entry_new(gt->group, &offset, false);
	err = PTR_ERR_OR_ZERO(entry);
	if (!err) {
		list_add(&entry->list, &entries);
		err = kbr_group_append_locked(gt->group, &entries, KBR_GROUP_PUT_NONE, &wait);
	}
	kbr_group_unlock(gt->group);
	KUNIT_ASSERT_EQ(gt->tb->test, err, 0);
	KUNIT_EXPECT_TRUE(gt->tb->test, kbr_gt_until(kbr_group_commit_again(&wait, &offset, 1)));
	kbr_group_wait_drop(&wait);
}

/*
 * A topic was deleted and created again while the group was elsewhere: what was committed
 * for the old one is nobody's position in the new one, and goes with the next upkeep.
 */
static void kbr_gl_test_other_topic(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_str topic = kbr_gt_str("t");
	struct kbr_group_offset found;
	struct kbr_topic *t = kbr_test_topic(gt->tb, "t");
	u8 id[16], old[16];

	KUNIT_ASSERT_NOT_NULL(test, t);
	memcpy(id, t->id, sizeof(id));
	memcpy(old, id, sizeof(old));
	old[7] ^= 1;
	kbr_topic_put(t);
	kbr_gl_write(gt, id, 5);
	kbr_gt_restart(gt, false);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 5);
	kbr_gl_write(gt, old, 7);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), -1);
	kbr_gt_restart(gt, false);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), -1);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 1, 9), 0);
	kbr_group_lock(gt->group);
	KUNIT_EXPECT_EQ(test, gt->group->offsets_count, 2U);
	KUNIT_EXPECT_TRUE(test, kbr_group_offset_next_locked(gt->group, &topic, -1, &found));
	KUNIT_EXPECT_EQ(test, found.offset, 9);
	kbr_group_unlock(gt->group);
	kbr_gt_pass(gt, 600001);
	kbr_groups_upkeep(gt->broker, gt->now);
	kbr_gt_restart(gt, false);
	KUNIT_EXPECT_EQ(test, gt->group->offsets_count, 1U);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 1), 9);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_gt_committed(gt, 0), 2);
	kbr_gt_end(gt);
}

/* What the group has committed for partition 0 of @name, -1 nothing */
static s64 kbr_gl_committed(struct kbr_group_test *gt, const char *name)
{
	struct kbr_str topic = kbr_gt_str(name);
	struct kbr_group_offset found;
	bool any;

	kbr_group_lock(gt->group);
	any = kbr_group_offset_locked(gt->group, &topic, 0, &found);
	kbr_group_unlock(gt->group);
	return any ? found.offset : -1;
}

static void kbr_gl_undelete(struct kbr_group_test *gt, const char *name, const char *as)
{
	u32 op = 0;
	int err = kbr_topic_undelete(gt->broker, name, NULL, as, &op, &gt->tb->why);

	KUNIT_ASSERT_EQ(gt->tb->test, kbr_test_wait_op(gt->tb, err, op), 0);
}

/* Delete "t", which has a record, and with it all that the group has committed */
static void kbr_gl_delete_topic(struct kbr_group_test *gt)
{
	struct kbr_str none = { .len = -1 };
	struct kbr_topic *topic = kbr_test_topic(gt->tb, "t");
	struct kunit *test = gt->tb->test;

	KUNIT_ASSERT_NOT_NULL(test, topic);
	KUNIT_EXPECT_GE(test, kbr_test_produce(kbr_topic_partition(topic, 0), "v", KBR_ACKS_ALL), 0);
	kbr_topic_put(topic);
	KUNIT_ASSERT_EQ(test, kbr_test_delete(gt->tb, "t"), 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_gl_committed(gt, "t") == -1));
	/* Nobody sees what is kept. */
	KUNIT_EXPECT_NULL(test, kbr_group_next(gt->broker, &none));
}

/* A topic is deleted and brought back: so are the offsets, also if another one had its name meanwhile. */
static void kbr_gl_test_undelete(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_str name = kbr_gt_str("g");
	struct kbr_group *group;
	s16 code;

	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 10), 0);
	kbr_gl_delete_topic(gt);
	kbr_gl_undelete(gt, "t", NULL);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), 10);
	group = kbr_group_find(gt->broker, &name, false, &code);
	KUNIT_EXPECT_PTR_EQ(test, group, gt->group);
	kbr_group_put(group);
	kbr_gt_restart(gt, true);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), 10);

	kbr_gl_delete_topic(gt);
	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "t", 8, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), -1);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 3), 0);
	kbr_groups_upkeep(gt->broker, gt->now);
	kbr_gt_restart(gt, false);
	kbr_gl_undelete(gt, "t", "old");
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "old"), 10);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), 3);
	kbr_gt_restart(gt, false);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "old"), 10);
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), 3);

	/* What is kept ends when the records do, and then nothing is left of the group. */
	KUNIT_ASSERT_EQ(test, kbr_test_delete(gt->tb, "old"), 0);
	kbr_gl_delete_topic(gt);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(atomic_read(&gt->group->groups->kept) == 2));
	kbr_gt_pass(gt, 3 * 86400000LL + 1);
	kbr_groups_upkeep(gt->broker, gt->now);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until((kbr_gl_committed(gt, "t"),
					      !atomic_read(&gt->group->groups->kept))));
	kbr_gt_end(gt);
}

/* The disk fails at each step of closing a segment, and the power then: nothing is lost. */
static void kbr_gl_test_roll_crash(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gl_commit *commit = kbr_gl_alloc(test);
	unsigned int step;
	s64 offset = 0;

	for (step = 0; step < 9; step++) {
		kbr_gl_fill(gt, gt->group, NULL, commit, &offset, KBR_GL_ROUNDS);
		if (step < 8)
			KUNIT_ASSERT_TRUE(test, kbr_ram_fail(gt->tb->dir, KBR_RAM_CHANGES, step, 0,
							     -EIO, "__consumer_offsets-"));
		kbr_groups_upkeep(gt->broker, gt->now);
		kbr_gl_expect(gt, offset, offset);
		kbr_gt_close(gt);
		kbr_test_crash(gt->tb, step + 1);
		KUNIT_ASSERT_EQ(test, kbr_test_start(gt->tb), 0);
		kbr_gt_open(gt);
		kbr_gl_expect(gt, offset, offset);
	}
	kbr_gt_end(gt);
}

/*
 * Groups "g" and "h" are in the two partitions of __consumer_offsets, and both have
 * enough that is dead. What of the first can't be read, or understood, stays where
 * it is.
 */
static void kbr_gl_fill_other(struct kbr_group_test *gt, struct kbr_gl_commit *commit,
			      unsigned int rounds)
{
	struct kbr_str name = kbr_gt_str("h");
	struct kbr_group *other;
	s64 offset = 1000;
	s16 code;

	other = kbr_group_find(gt->broker, &name, true, &code);
	KUNIT_ASSERT_NOT_NULL(gt->tb->test, other);
	kbr_gl_fill(gt, other, NULL, commit, &offset, rounds);
	kbr_group_put(other);
}

static void kbr_gl_expect_kept(struct kbr_group_test *gt, struct kbr_gl_commit *commit)
{
	struct kunit *test = gt->tb->test;

	KUNIT_ASSERT_EQ(test, gt->group->partition, 1U);
	kbr_gl_fill_other(gt, commit, KBR_GL_ROUNDS);
	kbr_groups_upkeep(gt->broker, gt->now);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&kbr_gt_log(gt)->log), 0LL);
}

/* There is no room for all of them: what was not kept in memory is loaded another time. */
static void kbr_gl_test_short_load(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gl_commit *commit = kbr_gl_alloc(test);
	u64 limit = gt->broker->config.group_memory_max;
	s64 offset = 0;

	kbr_gl_fill_other(gt, commit, 1);
	kbr_gl_fill(gt, gt->group, NULL, commit, &offset, KBR_GL_ROUNDS);
	/* room for one of the two groups, and some */
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&gt->tb->configs, "group.memory.max.bytes",
						 "65536"), 0);
	kbr_gt_restart(gt, false);
	KUNIT_EXPECT_LT(test, kbr_gt_committed(gt, KBR_GL_PARTS - 1), offset);
	WRITE_ONCE(gt->broker->config.group_memory_max, limit);
	kbr_gl_expect_kept(gt, commit);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&gt->tb->configs, "group.memory.max.bytes",
						 "268435456"), 0);
	kbr_gt_restart(gt, false);
	kbr_gl_expect(gt, offset, offset);
	kbr_gt_end(gt);
}

/* A bad bit: in a record of the first batch, and in the head of the last one */
static void kbr_gl_test_damaged_load(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gl_commit *commit = kbr_gl_alloc(test);
	const struct kbr_str name = { .at = "g", .len = 1 };
	struct kbr_topic *topic;
	s64 offset = 0;
	u64 last;
	s16 code;

	kbr_gl_fill(gt, gt->group, NULL, commit, &offset, KBR_GL_ROUNDS);
	last = kbr_log_bytes_from(&kbr_gt_log(gt)->log, 0);
	kbr_gl_fill(gt, gt->group, NULL, commit, &offset, 1);
	kbr_gt_close(gt);
	kbr_test_stop(gt->tb);
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(gt->tb->dir, KBR_GL_LOG_G, 100, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(gt->tb), 0);
	kbr_gt_open(gt);
	kbr_gl_expect(gt, offset, offset);
	kbr_gl_expect_kept(gt, commit);
	kbr_gt_close(gt);
	kbr_test_stop(gt->tb);
	/* its magic */
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(gt->tb->dir, KBR_GL_LOG_G, 100, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(gt->tb->dir, KBR_GL_LOG_G, last + 16, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(gt->tb), 0);
	/* The start has stopped the log, so its group is refused and its records stay. */
	gt->broker = kbr_test_get(gt->tb);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_groups_is_offline(gt->broker, &name)));
	gt->group = kbr_group_find(gt->broker, &name, true, &code);
	KUNIT_EXPECT_EQ(test, code, KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
	topic = kbr_test_topic(gt->tb, KBR_OFFSETS_TOPIC);
	kbr_groups_upkeep(gt->broker, gt->now);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&kbr_topic_partition(topic, 1)->log), 0LL);
	kbr_topic_put(topic);
	kbr_gt_end(gt);
}

/* An offset of a topic that the broker does not know stays for as long as it may lack topics. */
static void kbr_gl_test_lacking(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_group *group = gt->group;
	int lacking;

	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 10), 0);
	rb_entry(rb_first(&group->offsets), struct kbr_group_entry, node)->topic->text[0] = 'u';
	KUNIT_ASSERT_EQ(test, kbr_cluster_create(gt->broker, "a cluster's id!"), 0);
	for (lacking = 1; lacking >= 0; lacking--) {
		gt->broker->cluster->lacks_topics = lacking;
		kbr_group_lock(group);
		KUNIT_EXPECT_EQ(test, kbr_group_expire_locked(group, gt->now), !lacking);
		kbr_group_unlock(group);
	}
	kbr_gt_end(gt);
}

/* The cluster has deleted a topic that the broker could not delete. A client means the next one of that name. */
static void kbr_gl_test_condemned(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_topic *topic = kbr_topic_lookup(gt->broker, "t");

	KUNIT_ASSERT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 10), 0);
	topic->condemned = true;
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), -1);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 1), KBR_KAFKA_UNKNOWN_TOPIC);
	/* An earlier coordinator has stored one for the next topic. */
	topic->id[0] ^= 1;
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), 10);
	topic->id[0] ^= 1;
	/* It has not come back either, once its offset is kept under another name. */
	kbr_group_lock(gt->group);
	KUNIT_EXPECT_TRUE(test, kbr_group_expire_locked(gt->group, gt->now));
	kbr_group_unlock(gt->group);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until((kbr_gl_committed(gt, "t"), atomic_read(&gt->group->groups->kept))));
	KUNIT_EXPECT_EQ(test, kbr_gl_committed(gt, "t"), -1);
	kbr_topic_put(topic);
	kbr_gt_end(gt);
}

/* Who deletes a group deletes what is being committed, too. */
static void kbr_gl_test_delete_pending(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gl_commit *commit = kbr_gl_alloc(test);

	kbr_ram_hold_syncs(gt->tb->dir, true);
	kbr_ram_set_sync_delay(gt->tb->dir, 20000);
	KUNIT_EXPECT_FALSE(test, kbr_gl_begin(gt, gt->group, NULL, commit, 5));
	kbr_ram_hold_syncs(gt->tb->dir, false);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(gt), 0);
	KUNIT_EXPECT_TRUE(test, kbr_group_commit_again(&commit->wait, commit->offsets,
						       KBR_GL_PARTS));
	kbr_group_wait_drop(&commit->wait);
	kbr_ram_set_sync_delay(gt->tb->dir, 0);
	kbr_gl_expect(gt, -1, -1);
	kbr_gt_restart(gt, false);
	kbr_gl_expect(gt, -1, -1);
	kbr_gt_end(gt);
}

/* What a group holds: an offset each, and its topic's name once. */
static void kbr_gl_test_accounting(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	size_t before = gt->group->bytes, first, second;

	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 1), 0);
	first = gt->group->bytes - before;
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 1, 1), 0);
	second = gt->group->bytes - before - first;
	KUNIT_EXPECT_EQ(test, second, sizeof(struct kbr_group_entry) + 1);
	KUNIT_EXPECT_EQ(test, first - second, sizeof(struct kbr_group_text) + 2);
	/* one that replaces another holds no more */
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "t", 0, 2), 0);
	KUNIT_EXPECT_EQ(test, gt->group->bytes, before + first + second);
	KUNIT_EXPECT_EQ(test, kbr_gt_delete(gt), 0);
	KUNIT_EXPECT_EQ(test, gt->group->bytes, before);
	kbr_gt_end(gt);
}

/* group.memory.max.bytes and group.max.size: who is over them is told, and nobody else notices. */
static void kbr_gl_test_limits(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member a = { .gt = gt }, b = { .gt = gt };
	struct kbr_broker_config *config = &gt->broker->config;
	struct kbr_str name = kbr_gt_str("other");
	s16 code = 0;
	u64 limit = config->group_memory_max;

	kbr_gt_stable(test, &a);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 0, 1), 0);
	WRITE_ONCE(config->group_memory_max, atomic64_read(&gt->broker->groups->bytes) + 60);
	KUNIT_EXPECT_NULL(test, kbr_group_find(gt->broker, &name, true, &code));
	KUNIT_EXPECT_EQ(test, code, KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 1, 1),
			KBR_KAFKA_INVALID_COMMIT_OFFSET_SIZE);
	KUNIT_EXPECT_TRUE(test, kbr_gt_join(&b, true));
	KUNIT_EXPECT_EQ(test, b.code, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	KUNIT_EXPECT_TRUE(test, kbr_gt_join(&b, false));
	KUNIT_EXPECT_EQ(test, b.code, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), 0);
	KUNIT_EXPECT_EQ(test, (int)kbr_gt_state(gt), (int)KBR_GROUP_STABLE);
	WRITE_ONCE(config->group_memory_max, limit);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &a, "t", 1, 1), 0);
	WRITE_ONCE(config->group_size_max, 1);
	KUNIT_EXPECT_TRUE(test, kbr_gt_join(&b, false));
	KUNIT_EXPECT_EQ(test, b.code, KBR_KAFKA_GROUP_MAX_SIZE_REACHED);
	KUNIT_EXPECT_EQ(test, kbr_gt_beat(&a), 0);
	WRITE_ONCE(config->group_size_max, 2);
	KUNIT_EXPECT_FALSE(test, kbr_gt_join(&b, false));
	kbr_group_wait_drop(&b.wait);
	kbr_gt_end(gt);
}

/* Offsets that are committed without end leave room for members. */
static void kbr_gl_test_hoard(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member m = { .gt = gt };
	s32 i = 0;

	KUNIT_ASSERT_EQ(test, kbr_test_create(gt->tb, "wide", 600, NULL, NULL), 0);
	WRITE_ONCE(gt->broker->config.group_memory_max, 1 << 16);
	while (i < 600 && !kbr_gt_commit(gt, NULL, "wide", i, 1))
		i++;
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, NULL, "wide", i, 1), KBR_KAFKA_INVALID_COMMIT_OFFSET_SIZE);
	kbr_gt_stable(test, &m);
	KUNIT_EXPECT_EQ(test, kbr_gt_commit(gt, &m, "wide", 0, 2), 0);
	kbr_gt_end(gt);
}

/* Members that join without end leave room for the offsets of others. */
static void kbr_gl_test_crowd(struct kunit *test)
{
	const struct kbr_group_id nobody = { .generation = -1, .member_id.at = "",
					     .instance_id.len = -1 };
	struct kbr_group_offset offset = { .topic = kbr_gt_str("t"), .leader_epoch = -1,
					   .metadata.at = "", .expire_ms = -1 };
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member m = { .gt = gt };
	struct kbr_str name = kbr_gt_str("other");
	struct kbr_group_wait wait = {};
	struct kbr_group *other;
	unsigned int i;
	s16 code = 0;

	WRITE_ONCE(gt->broker->config.group_memory_max, 1 << 16);
	for (i = 0; i < 500; i++) {
		m.id[0] = '\0';
		KUNIT_ASSERT_TRUE(test, kbr_gt_join(&m, true));
		if (m.code != KBR_KAFKA_MEMBER_ID_REQUIRED)
			break;
	}
	KUNIT_EXPECT_GT(test, i, 10);
	KUNIT_EXPECT_EQ(test, m.code, KBR_KAFKA_COORDINATOR_NOT_AVAILABLE);
	other = kbr_group_find(gt->broker, &name, true, &code);
	KUNIT_ASSERT_NOT_NULL(test, other);
	kbr_group_commit(other, &nobody, &offset, 1, 0, &wait);
	KUNIT_ASSERT_EQ(test, offset.code, 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_group_commit_again(&wait, &offset, 1)));
	KUNIT_EXPECT_EQ(test, offset.code, 0);
	kbr_group_wait_drop(&wait);

	/* where nothing more fits, a committed offset can still go on */
	WRITE_ONCE(gt->broker->config.group_memory_max, atomic64_read(&gt->broker->groups->bytes));
	offset.offset = 1;
	kbr_group_commit(other, &nobody, &offset, 1, 0, &wait);
	KUNIT_ASSERT_EQ(test, offset.code, 0);
	KUNIT_EXPECT_TRUE(test, kbr_gt_until(kbr_group_commit_again(&wait, &offset, 1)));
	KUNIT_EXPECT_EQ(test, offset.code, 0);
	kbr_group_wait_drop(&wait);
	kbr_group_put(other);
	kbr_gt_end(gt);
}

#if IS_ENABLED(CONFIG_FAILSLAB)

/* A life of a member, up to the end of its group; the first error of Kafka's */
static s16 kbr_gl_life(struct kbr_group_test *gt, struct kbr_gt_member *m)
{
	struct kbr_group_assignment share = { .assignment = kbr_gt_str("all") };
	s16 code;

	if (!kbr_gt_rejoin(m) || m->code)
		return m->code ?: KBR_KAFKA_TIMED_OUT;
	share.member_id = kbr_gt_str(m->id);
	if (!(kbr_gt_sync(m, &share, 1) || kbr_gt_synced(m)) || m->code)
		return m->code ?: KBR_KAFKA_TIMED_OUT;
	code = kbr_gt_commit(gt, m, "t", 0, 1);
	code = code ?: kbr_gt_commit(gt, m, "t", 1, 1);
	code = code ?: kbr_gt_leave(m);
	return code ?: kbr_gt_delete(gt);
}

/* Every allocation of it fails once: it says so, and what is left behind is in nobody's way. */
static void kbr_gl_test_no_memory(struct kunit *test)
{
	struct kbr_group_test *gt = kbr_gt_begin(test, "0");
	struct kbr_gt_member m;
	unsigned int nth, left;
	s16 code;

	for (nth = 1; ; nth++) {
		m = (struct kbr_gt_member) { .gt = gt };
		current->fail_nth = nth;
		code = kbr_gl_life(gt, &m);
		left = current->fail_nth;
		current->fail_nth = 0;
		kbr_group_wait_drop(&m.wait);
		if (left)
			break;
		if (code)
			KUNIT_EXPECT_TRUE_MSG(test, code == KBR_KAFKA_COORDINATOR_NOT_AVAILABLE ||
					      code == KBR_KAFKA_GROUP_MAX_SIZE_REACHED ||
					      code == KBR_KAFKA_REBALANCE_IN_PROGRESS,
					      "allocation %u: error %d", nth, code);
		/* nobody is there, or soon nobody will be */
		kbr_gt_pass(gt, KBR_GT_REBALANCE_MS);
		m = (struct kbr_gt_member) { .gt = gt };
		code = kbr_gl_life(gt, &m);
		kbr_group_wait_drop(&m.wait);
		KUNIT_ASSERT_EQ_MSG(test, code, 0, "after allocation %u", nth);
	}
	KUNIT_EXPECT_EQ(test, code, 0);
	/* all of them were met, if fault injection was asked for (tests/kunit/guest) */
	KUNIT_EXPECT_GT(test, nth, 20U);
	kbr_gt_end(gt);
}

#endif

static struct kunit_case kbr_gl_cases[] = {
	KUNIT_CASE(kbr_gl_test_compact),
	KUNIT_CASE(kbr_gl_test_other_topic),
	KUNIT_CASE(kbr_gl_test_undelete),
	KUNIT_CASE(kbr_gl_test_lacking),
	KUNIT_CASE(kbr_gl_test_condemned),
	KUNIT_CASE(kbr_gl_test_roll_crash),
	KUNIT_CASE(kbr_gl_test_short_load),
	KUNIT_CASE(kbr_gl_test_damaged_load),
	KUNIT_CASE(kbr_gl_test_delete_pending),
	KUNIT_CASE(kbr_gl_test_accounting),
	KUNIT_CASE(kbr_gl_test_limits),
	KUNIT_CASE(kbr_gl_test_crowd),
	KUNIT_CASE(kbr_gl_test_hoard),
#if IS_ENABLED(CONFIG_FAILSLAB)
	KUNIT_CASE(kbr_gl_test_no_memory),
#endif
	{}
};

static struct kunit_suite kbr_gl_suite = {
	.name = "kbroker_group_log",
	.exit = kbr_gt_exit,
	.test_cases = kbr_gl_cases,
};

kunit_test_suite(kbr_gl_suite);
