// SPDX-License-Identifier: GPL-2.0-only
/*
 * Roles and replicas: what a leader commits and acknowledges, what happens to waiting
 * writers when it steps down, and what a follower appends and truncates. This broker is
 * node 1; the test plays nodes 2 and 3.
 */
#include <kunit/test.h>
#include <linux/ctype.h>
#include <linux/delay.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "broker/broker_checkpoint.h"
#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/partition_write.h"
#include "broker/replica.h"
#include "broker/replica_clean.h"
#include "broker/replica_follow.h"
#include "broker/replica_isr.h"
#include "broker/replica_proof.h"
#include "broker/replica_resign.h"
#include "ops/topic_delete.h"
#include "tests/lib/broker_test.h"
#include "codec/record.h"
#include "codec/txn_marker.h"
#include "control/config_set.h"
#include "control/fetcher_ops.h"
#include "server/api/fetch_follower.h"
#include "storage/log_internal.h"

struct kbr_rep_test {
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_partition *part;
	struct kbr_replica_state state;
	struct kbr_refusal why;
	u8 *buf;
	s64 hw;		/* what kbr_rep_send() gives as the leader's high watermark */
};

static void kbr_rep_begin(struct kunit *test, struct kbr_rep_test *rt, const char *config,
			  const char *value)
{
	memset(rt, 0, sizeof(*rt));
	rt->hw = 1000;
	rt->tb = kbr_test_init(test);
	rt->buf = kunit_kzalloc(test, 1024, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, rt->buf);
	KUNIT_ASSERT_EQ(test, kbr_test_start(rt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(rt->tb, "t", 1, config, value), 0);
	rt->topic = kbr_test_topic(rt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, rt->topic);
	rt->part = kbr_topic_partition(rt->topic, 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_alloc(rt->part), 0);
	kbr_partition_quiesce(rt->part, KBR_PARTITION_FOLLOWER);
	rt->state = (struct kbr_replica_state) {
		.leader = 1,
		.leader_epoch = 1,
		.partition_epoch = 1,
		.replicas = { 3, { 1, 2, 3 } },
		.isr = { 3, { 1, 2, 3 } },
	};
}

/* The power is lost, and with it all that was not synced; it starts as a follower of nobody. */
static void kbr_rep_crash(struct kunit *test, struct kbr_rep_test *rt)
{
	kbr_topic_put(rt->topic);
	kbr_test_crash(rt->tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(rt->tb), 0);
	rt->topic = kbr_test_topic(rt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, rt->topic);
	rt->part = kbr_topic_partition(rt->topic, 0);
	KUNIT_ASSERT_EQ(test, rt->part->error, 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_alloc(rt->part), 0);
	kbr_partition_quiesce(rt->part, KBR_PARTITION_FOLLOWER);
}

static void kbr_rep_end(struct kbr_rep_test *rt)
{
	kbr_topic_put(rt->topic);
	kbr_test_exit(rt->tb);
}

/* Say @rt->state, which is newer now. */
static int kbr_rep_apply(struct kbr_rep_test *rt)
{
	rt->state.partition_epoch++;
	return kbr_replica_apply(rt->part, &rt->state, &rt->why);
}

static int kbr_rep_elect(struct kbr_rep_test *rt, s32 leader)
{
	rt->state.leader = leader;
	rt->state.leader_epoch++;
	return kbr_rep_apply(rt);
}

/* Follower @id has all up to @offset, and all up to @synced on its disk. */
static int kbr_rep_fetch(struct kbr_rep_test *rt, s32 id, s64 offset, s64 synced)
{
	struct kbr_replica_fetch fetch = {
		.partition_epoch = S32_MAX,
		.id = id,
		.broker_epoch = 10 + id,
		.leader_epoch = rt->state.leader_epoch,
		.last_epoch = offset ? kbr_log_epoch_at(&rt->part->log, offset - 1) : -1,
		.offset = offset,
		.synced = synced,
	};
	struct kbr_replica_diverging diverging;

	return kbr_replica_fetched(rt->part, &fetch, 1000, &diverging);
}

/* Append one record without waiting; its offset or an error. */
static s64 kbr_rep_produce(struct kbr_rep_test *rt, int acks, u32 *failures)
{
	struct kbr_record rec = { .timestamp = 1, .value = "value", .value_len = 5 };
	struct kbr_batch_builder bld;
	struct kbr_produce p;
	int err;

	kbr_batch_builder_init(&bld, rt->buf, 1024);
	err = kbr_batch_builder_add(&bld, &rec);
	if (err)
		return err;
	p = (struct kbr_produce) {
		.buf = rt->buf,
		.len = kbr_batch_builder_finish(&bld),
		.acks = acks,
	};
	err = kbr_partition_produce(rt->part, &p);
	if (failures)
		*failures = p.failures;
	return err ?: p.base_offset;
}

/* A batch of @count records at @offset, as a leader of @epoch would send it; its size. */
static size_t kbr_rep_batch(struct kbr_rep_test *rt, size_t at, s64 offset, unsigned int count,
			    s32 epoch)
{
	struct kbr_record rec = { .timestamp = 1, .value = "value", .value_len = 5 };
	struct kbr_batch_builder bld;
	size_t len;

	kbr_batch_builder_init(&bld, rt->buf + at, 1024 - at);
	while (count--)
		if (kbr_batch_builder_add(&bld, &rec))
			return 0;
	len = kbr_batch_builder_finish(&bld);
	kbr_batch_stamp(rt->buf + at, offset, epoch);
	return len;
}

static void kbr_rep_wait_synced(struct kunit *test, struct kbr_rep_test *rt, s64 end)
{
	KUNIT_EXPECT_EQ(test, kbr_partition_sync(rt->part, end, rt->part->sync_failures), 0);
	KUNIT_EXPECT_GE(test, kbr_log_synced(&rt->part->log), end);
}

/* The high watermark is the smallest synced end of the in-sync set. */
static void kbr_replica_test_watermark(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, "min.insync.replicas", "2");
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 1);
	kbr_rep_wait_synced(test, &rt, 2);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 2, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	/* it has both, but only one on its disk */
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 3, 2, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 1);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 3, 2, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 2);
	/* what was said of it in an older life, or by somebody else, counts for nothing */
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 2);
	kbr_rep_wait_synced(test, &rt, 3);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 2);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 4, 3, 3), -EPERM);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 3, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 3);
	/* beyond the log's end: its log is another one */
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 9, 9), 1);
	kbr_rep_end(&rt);
}

/* What the leader before had committed a new one may not know yet: readers stay where they were. */
static void kbr_replica_test_readers_end(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 1);
	KUNIT_EXPECT_EQ(test, kbr_replica_readers_end(rt.part), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 2);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_readers_end(rt.part), 2);
	kbr_rep_wait_synced(test, &rt, 3);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 3, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_readers_end(rt.part), 3);
	kbr_rep_end(&rt);
}

/* Records are deleted at the leader: a follower alone would only lose its own. */
static void kbr_replica_test_delete(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_produce(rt.part, "value", KBR_ACKS_ALL), 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete_records(rt.tb, "t", 0, 1), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_delete_records(rt.tb, "t", 0, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 1);
	kbr_rep_end(&rt);
}

/* With too small an in-sync set nothing is promised, and nothing becomes visible. */
static void kbr_replica_test_min_isr(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, "min.insync.replicas", "2");
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	rt.state.elr = (struct kbr_id_set) { 1, { 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), -ENOLINK);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 1, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	rt.state.elr.count = 0;
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 1);
	kbr_rep_end(&rt);
}

/*
 * The controller elects by the minimum that it has decided. The leader obeys it even if its
 * broker refused the topic's config.
 */
static void kbr_replica_test_min_told(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, rt.topic->config.min_insync_replicas, 1U);
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	rt.state.elr = (struct kbr_id_set) { 1, { 2 } };
	rt.state.min_isr = 2;
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), -ENOLINK);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	rt.state.elr.count = 0;
	rt.state.min_isr = 1;
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 1);
	kbr_rep_end(&rt);
}

/* Who waits for acks learns that it leads no more, and whose record was cut, that it was. */
static void kbr_replica_test_deposed(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 1 };
	struct kbr_rep_test rt;
	u32 failures[2];
	size_t len;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, &failures[0]), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, &failures[1]), 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 0, failures[0]), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 0, failures[0]), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 1, failures[1]), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 3, 1, 1), -EREMOTE);
	/* the new leader has the first, and another second one */
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, rt.state.leader_epoch, &diverging), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
	len = kbr_rep_batch(&rt, 0, 1, 1, 3);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, 3, 2, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 2);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 0, failures[0]), 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 1, failures[1]), -EREMOTE);
	/* what is older than what is known is refused */
	rt.state.partition_epoch -= 2;
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), -ESTALE);
	kbr_rep_end(&rt);
}

/* Build a batch with one record of producer @id at @offset. Return its size. */
static size_t kbr_rep_numbered(struct kbr_rep_test *rt, s64 offset, s64 id, s32 sequence)
{
	size_t len = kbr_rep_batch(rt, 0, offset, 1, rt->state.leader_epoch);
	struct kbr_batch batch;

	kbr_batch_decode(&batch, rt->buf, len);
	batch.producer_id = id;
	batch.producer_epoch = 0;
	batch.base_sequence = sequence;
	kbr_batch_encode_header(&batch, rt->buf);
	kbr_batch_seal(rt->buf, len);
	return len;
}

static int kbr_rep_produce_numbered(struct kbr_rep_test *rt, s64 id, s32 sequence,
				    struct kbr_produce *p)
{
	*p = (struct kbr_produce) {
		.buf = rt->buf,
		.len = kbr_rep_numbered(rt, 0, id, sequence),
		.acks = KBR_ACKS_ALL,
	};
	return kbr_partition_produce(rt->part, p);
}

static int kbr_rep_follow_numbered(struct kbr_rep_test *rt, s64 offset, s64 id, s32 sequence)
{
	size_t len = kbr_rep_numbered(rt, offset, id, sequence);

	return kbr_replica_append(rt->part, rt->buf, len, rt->state.leader_epoch, 0, 0, 0);
}

/* A replica that has copied a log with removed batches acknowledges only those that it has. */
static void kbr_replica_test_retry_uncopied(struct kunit *test)
{
	struct kbr_rep_test rt;
	struct kbr_produce p;
	int compacted;

	for (compacted = 0; compacted < 2; compacted++) {
		kbr_rep_begin(test, &rt, NULL, NULL);
		rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
		if (compacted)
			KUNIT_ASSERT_EQ(test, kbr_rep_follow_numbered(&rt, 0, 7, 0), 0);
		else
			KUNIT_ASSERT_EQ(test,
					kbr_replica_restart(rt.part, rt.state.leader_epoch, 9), 0);
		KUNIT_ASSERT_EQ(test, kbr_rep_follow_numbered(&rt, 9, 8, 0), 0);
		KUNIT_ASSERT_EQ(test, kbr_rep_follow_numbered(&rt, 10, 7, 3), 0);
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
		KUNIT_EXPECT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 2, &p), -EILSEQ);
		KUNIT_EXPECT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 3, &p), 0);
		KUNIT_EXPECT_EQ(test, p.base_offset, 10);
		KUNIT_EXPECT_EQ(test, p.records, 1);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 11);
		KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, p.last_offset, p.failures), 0);
		kbr_rep_wait_synced(test, &rt, 11);
		KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 11, 11), 0);
		KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, p.last_offset, p.failures), 1);
		kbr_rep_end(&rt);
	}
}

/* A gap is reported once every possible successor has sent a Fetch after it. */
static void kbr_replica_test_proof(struct kunit *test)
{
	struct kbr_produce first, second;
	struct kbr_rep_test rt;
	int i;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 0, &first), 0);
	for (i = 0; i < 10; i++)
		KUNIT_ASSERT_EQ(test, kbr_rep_fetch(&rt, 2 + i % 2, 1, 1), 0);
	KUNIT_EXPECT_FALSE(test, kbr_replica_awaits_fetch(rt.part, 2));
	KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 2, &first), -EILSEQ);
	/* Two Fetches of each follower may have been on their way. */
	for (i = 0; i < 6; i++) {
		KUNIT_EXPECT_EQ(test, kbr_replica_proven(rt.part, first.challenge), 0);
		KUNIT_EXPECT_TRUE(test, kbr_replica_awaits_fetch(rt.part, 2 + i % 2));
		KUNIT_ASSERT_EQ(test, kbr_rep_fetch(&rt, 2 + i % 2, 1, 1), 0);
		/* Further gaps do not delay the proof for the first one. */
		KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 3, &second), -EILSEQ);
	}
	KUNIT_EXPECT_EQ(test, kbr_replica_confirm_gap(rt.part, &first, -EILSEQ), -EILSEQ);

	/* Node 3 is silent, so it may lead, unless it is out of sync. */
	for (i = 0; i < 3; i++)
		KUNIT_ASSERT_EQ(test, kbr_rep_fetch(&rt, 2, 1, 1), 0);
	KUNIT_EXPECT_FALSE(test, kbr_replica_awaits_fetch(rt.part, 2));
	KUNIT_EXPECT_EQ(test, kbr_replica_proven(rt.part, second.challenge), 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_proven(rt.part, second.challenge), 1);

	/* A proof does not outlast its leader epoch. A leader that is alone needs no Fetch. */
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_confirm_gap(rt.part, &second, -EILSEQ), -EREMOTE);
	KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 2, &first), -EILSEQ);
	KUNIT_EXPECT_EQ(test, kbr_replica_proven(rt.part, first.challenge), 1);
	kbr_rep_end(&rt);
}

/* A writer that must not sleep goes by the followers' last Fetches, and a signal ends a wait. */
static void kbr_replica_test_gap_nowait(struct kunit *test)
{
	struct kbr_rep_test rt;
	struct kbr_produce p;
	s64 now;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 0, &p), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_produce_numbered(&rt, 7, 2, &p), -EILSEQ);
	set_thread_flag(TIF_SIGPENDING);
	KUNIT_EXPECT_EQ(test, kbr_replica_confirm_gap(rt.part, &p, -EILSEQ), -EINTR);
	clear_thread_flag(TIF_SIGPENDING);

	p.nowait = true;
	now = kbr_clock_mono_ms();
	kbr_clock_set_fake(&now);
	rt.part->replicas->progress[0].caught_up_ms = now;
	rt.part->replicas->progress[1].caught_up_ms = now;
	KUNIT_EXPECT_EQ(test, kbr_replica_confirm_gap(rt.part, &p, -EILSEQ), -EILSEQ);
	rt.part->replicas->progress[1].caught_up_ms = now - 2000;
	KUNIT_EXPECT_EQ(test, kbr_replica_confirm_gap(rt.part, &p, -EILSEQ), -EREMOTE);
	kbr_clock_set_fake(NULL);
	kbr_rep_end(&rt);
}

/* Who has resigned takes no records, not even from those that want to know nothing of them. */
static void kbr_replica_test_resigned(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_NONE, NULL), 0);
	kbr_replica_resign(rt.part);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_NONE, NULL), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
	kbr_rep_end(&rt);
}

/* A follower takes what follows its log, and nothing else. */
static void kbr_replica_test_follow(struct kunit *test)
{
	struct kbr_replica_position pos;
	struct kbr_rep_test rt;
	char value[16];
	size_t len;
	s32 epoch;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	KUNIT_ASSERT_EQ(test, kbr_replica_get_position(rt.part, &pos), 0);
	KUNIT_EXPECT_EQ(test, pos.leader, 2);
	KUNIT_EXPECT_EQ(test, pos.leader_epoch, epoch);
	KUNIT_EXPECT_EQ(test, pos.last_epoch, -1);
	KUNIT_EXPECT_EQ(test, pos.end, 0);
	len = kbr_rep_batch(&rt, 0, 0, 3, epoch - 1);
	len += kbr_rep_batch(&rt, len, 3, 2, epoch);
	/* the second one is cut off */
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len - 1, epoch, 3, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 3);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 3);
	KUNIT_EXPECT_EQ(test, kbr_test_read(rt.part, 0, value, sizeof(value)), 0);
	/* again: it is there already */
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), -EBADMSG);
	len = kbr_rep_batch(&rt, 0, 3, 2, epoch);
	rt.buf[len - 1] ^= 1;
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), -EBADMSG);
	rt.buf[len - 1] ^= 1;
	/* a leader epoch that this leader can't have had, or another leadership */
	len = kbr_rep_batch(&rt, 0, 3, 2, epoch + 1);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), -EBADMSG);
	len = kbr_rep_batch(&rt, 0, 3, 2, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch - 1, 1, 0, 0),
			-ESTALE);
	/* the leader's high watermark, as far as this log goes, and never back */
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 99, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 5);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, NULL, 0, epoch, 2, 4, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 5);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 4);
	KUNIT_ASSERT_EQ(test, kbr_replica_get_position(rt.part, &pos), 0);
	KUNIT_EXPECT_EQ(test, pos.last_epoch, epoch);
	KUNIT_EXPECT_EQ(test, pos.end, 5);
	/* it is far behind what the leader still has */
	KUNIT_EXPECT_EQ(test, kbr_replica_restart(rt.part, epoch, 100), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 100);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 100);
	/* the log would have to begin before that, and the disk refuses */
	len = kbr_rep_batch(&rt, 0, 98, 4, epoch);
	KUNIT_EXPECT_TRUE(test, kbr_ram_fail(rt.tb->dir, KBR_RAM_LIST, 0, 1, -EIO, "t-0"));
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 102, 100, 0), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 100);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 100);
	len = kbr_rep_batch(&rt, 0, 100, 1, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 101, 100, 0), 0);
	/* it comes to lead: its own epoch from here on, and what was committed stays so */
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 101);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 101);
	KUNIT_EXPECT_EQ(test, kbr_partition_epoch_at(rt.part, 101), rt.state.leader_epoch);
	kbr_rep_end(&rt);
}

/* KIP-101: a tail of an epoch that the leader lacks is cut, whatever the offsets say. */
static void kbr_replica_test_diverging(struct kunit *test)
{
	struct kbr_replica_fetch fetch = { .id = 2, .broker_epoch = 12, .synced = 0 };
	struct kbr_replica_diverging diverging;
	struct kbr_rep_test rt;
	int i;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);	/* epoch 2: offsets 0 to 2 */
	for (i = 0; i < 3; i++)
		KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), i);
	rt.state.leader_epoch += 3;
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);		/* epoch 5: 3 and 4 */
	for (i = 3; i < 5; i++)
		KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), i);
	fetch.leader_epoch = 5;
	fetch.last_epoch = 2;
	fetch.offset = 3;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1, &diverging), 0);
	fetch.offset = 4;	/* it has one record more of epoch 2 */
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1, &diverging), 1);
	KUNIT_EXPECT_EQ(test, diverging.epoch, 2);
	KUNIT_EXPECT_EQ(test, diverging.end, 3);
	fetch.last_epoch = 4;	/* an epoch that is not here */
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1, &diverging), 1);
	KUNIT_EXPECT_EQ(test, diverging.epoch, 2);
	KUNIT_EXPECT_EQ(test, diverging.end, 3);
	fetch.leader_epoch = 4;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1, &diverging), -ESTALE);
	fetch.leader_epoch = 6;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1, &diverging), -ESRCH);
	/* a follower that lost the same leadership forgets its empty epoch */
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_last_epoch(&rt.part->log), 6);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_last_epoch(&rt.part->log), 5);
	kbr_rep_end(&rt);
}

/* Follower @id has all that there is, compacted up to @cleaned. */
static void kbr_rep_cleaned(struct kunit *test, struct kbr_rep_test *rt, s32 id, s64 cleaned)
{
	s64 end = kbr_log_end(&rt->part->log);
	struct kbr_replica_fetch fetch = {
		.partition_epoch = S32_MAX,
		.id = id,
		.broker_epoch = 10 + id,
		.leader_epoch = rt->state.leader_epoch,
		.last_epoch = kbr_log_epoch_at(&rt->part->log, end - 1),
		.offset = end,
		.synced = end,
		.cleaned = cleaned,
	};
	struct kbr_replica_diverging diverging;

	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt->part, &fetch, 1, &diverging), 0);
}

/* Tombstones may expire where all assigned replicas are compacted, as far as this leadership knows. */
static void kbr_replica_test_cleaned(struct kunit *test)
{
	struct kbr_rep_test rt;
	int i;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	for (i = 0; i < 8; i++)
		KUNIT_ASSERT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), i);
	KUNIT_ASSERT_EQ(test, kbr_log_set_cleaned(&rt.part->log, 6), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_rep_cleaned(test, &rt, 2, 5);
	/* the third one was not heard of */
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_rep_cleaned(test, &rt, 3, 7);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 5LL);
	kbr_rep_cleaned(test, &rt, 2, 8);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 6LL);
	/* The topic is no longer compacted. */
	kbr_rep_cleaned(test, &rt, 2, -1);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_rep_cleaned(test, &rt, 2, 8);
	/* a dead replica that is out of sync counts, too, until it is removed */
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 6LL);
	rt.state.replicas = (struct kbr_id_set) { 3, { 1, 2, 4 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	/* a new leadership knows nothing of its followers */
	rt.state.replicas = (struct kbr_id_set) { 3, { 1, 2, 3 } };
	rt.state.isr = rt.state.replicas;
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	/* a follower knows what its leader said in this epoch, as far as its own log is compacted */
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_replica_note_cleaned(rt.part, rt.state.leader_epoch - 1, 4);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_replica_note_cleaned(rt.part, rt.state.leader_epoch, 4);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 4LL);
	kbr_replica_note_cleaned(rt.part, rt.state.leader_epoch, 7);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 6LL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_tombstones_below(rt.part), 0LL);
	kbr_rep_end(&rt);
}

/* Sets that contradict each other are refused, and change nothing. */
static void kbr_replica_test_refused(struct kunit *test)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 4 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), -EINVAL);
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), -EINVAL);
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 1 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), -EINVAL);
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	rt.state.replicas.count = 0;
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), -EINVAL);
	KUNIT_EXPECT_FALSE(test, kbr_replica_get(rt.part, &state, &role));
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -EREMOTE);
	kbr_rep_end(&rt);
}

/*
 * The log of a replica that is here no more is kept, beside the new one if it comes back. The
 * old one's recovery point does not make the new one a damaged log after a crash.
 */
static void kbr_replica_test_moved(struct kunit *test)
{
	struct kbr_kept kept = {};
	struct kbr_rep_test rt;
	char value[16];

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(rt.topic->broker), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&rt.part->log), 1);
	rt.state.replicas = (struct kbr_id_set) { 2, { 2, 3 } };
	rt.state.isr = rt.state.replicas;
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_REMOTE);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -EREMOTE);
	KUNIT_EXPECT_EQ(test, kbr_test_read(rt.part, 0, value, sizeof(value)), -EREMOTE);
	KUNIT_ASSERT_TRUE(test, kbr_trash_next(rt.topic->broker, &kept));
	KUNIT_EXPECT_STREQ(test, kept.name, "t");
	KUNIT_EXPECT_EQ(test, kept.partition, 0);
	KUNIT_EXPECT_GT(test, kept.bytes, 0);
	rt.state.replicas = (struct kbr_id_set) { 3, { 2, 3, 1 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	kbr_rep_end(&rt);
}

/* A topic that is deleted at once takes that log with it. */
static void kbr_replica_test_moved_deleted(struct kunit *test)
{
	struct kbr_kept kept = {};
	struct kbr_rep_test rt;
	u32 id = 0;
	int err;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	rt.state.replicas = (struct kbr_id_set) { 2, { 2, 3 } };
	rt.state.isr = rt.state.replicas;
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_TRUE(test, kbr_trash_next(rt.topic->broker, &kept));
	err = kbr_topic_delete_now(rt.topic->broker, "t", NULL, &id, &rt.why);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(rt.tb, err, id), 0);
	kept.key = 0;
	KUNIT_EXPECT_FALSE(test, kbr_trash_next(rt.topic->broker, &kept));
	kbr_rep_end(&rt);
}

/* A replica comes back before the files of the earlier one could be moved away. */
static void kbr_replica_test_in_the_way(struct kunit *test)
{
	struct kbr_kept kept = {};
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	rt.state.replicas = (struct kbr_id_set) { 2, { 2, 3 } };
	rt.state.isr = rt.state.replicas;
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(rt.topic->broker->dir, KBR_RAM_RENAME, 0, 0, -EIO, "t-0"));
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_ram_heal(rt.topic->broker->dir);
	KUNIT_EXPECT_FALSE(test, kbr_trash_next(rt.topic->broker, &kept));
	rt.state.replicas = (struct kbr_id_set) { 3, { 2, 3, 1 } };
	KUNIT_ASSERT_EQ_MSG(test, kbr_rep_apply(&rt), 0, "%s", rt.why.text);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	KUNIT_ASSERT_TRUE(test, kbr_trash_next(rt.topic->broker, &kept));
	KUNIT_EXPECT_STREQ(test, kept.name, "t");
	KUNIT_EXPECT_MEMEQ(test, kept.id, rt.topic->id, sizeof(kept.id));
	KUNIT_EXPECT_EQ(test, kept.logs, 1);
	kbr_rep_end(&rt);
}

/* What is told twice takes back neither what was asked for since, nor a resignation. */
static void kbr_replica_test_told_again(struct kunit *test)
{
	enum kbroker_replica_role role;
	struct kbr_replica_state state;
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, "min.insync.replicas", "2");
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	rt.part->replicas->wanted = rt.state.replicas;
	KUNIT_EXPECT_EQ(test, kbr_replica_apply(rt.part, &rt.state, &rt.why), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 1, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 3, 1, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 1);
	/* as a repair does */
	kbr_partition_quiesce(rt.part, KBR_PARTITION_FOLLOWER);
	kbr_replica_resign(rt.part);
	KUNIT_EXPECT_EQ(test, kbr_replica_apply(rt.part, &rt.state, &rt.why), 0);
	KUNIT_EXPECT_TRUE(test, kbr_replica_get(rt.part, &state, &role));
	KUNIT_EXPECT_EQ(test, role, KBROKER_REPLICA_ROLE_FOLLOWER);
	KUNIT_EXPECT_EQ(test, state.leader, -1);
	/* nor does what was decided before its resignation was heard of */
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_TRUE(test, kbr_replica_get(rt.part, &state, &role));
	KUNIT_EXPECT_EQ(test, role, KBROKER_REPLICA_ROLE_FOLLOWER);
	KUNIT_EXPECT_EQ(test, state.leader, -1);
	KUNIT_EXPECT_EQ(test, state.partition_epoch, rt.state.partition_epoch);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -EREMOTE);
	/* newer: it leads again */
	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 1);
	kbr_rep_end(&rt);
}

/* A leader that has @records, all on its disk */
static void kbr_rep_begin_with(struct kunit *test, struct kbr_rep_test *rt, int records)
{
	int i;

	kbr_rep_begin(test, rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(rt, 1), 0);
	for (i = 0; i < records; i++)
		KUNIT_EXPECT_EQ(test, kbr_rep_produce(rt, KBR_ACKS_ALL, NULL), i);
	kbr_rep_wait_synced(test, rt, records);
}

/* After an undeletion, a follower that was cut does not take the leader's new records for old ones. */
static void kbr_replica_test_cut_returned(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 1 };
	struct kbr_rep_test rt;

	kbr_rep_begin_with(test, &rt, 3);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	WRITE_ONCE(rt.part->returned, 3);
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, rt.state.leader_epoch, &diverging), 0);
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt.part->returned), 1LL);
	kbr_rep_end(&rt);
}

/* A follower that was cut below its recovery point, and then loses power, is not damaged. */
static void kbr_replica_test_cut(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 1 };
	struct kbr_rep_test rt;
	struct kbr_broker *broker;
	size_t len;
	s32 epoch;

	kbr_rep_begin_with(test, &rt, 3);
	broker = kbr_test_get(rt.tb);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_recovery_point(&rt.part->log), 3);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, epoch, &diverging), 0);
	len = kbr_rep_batch(&rt, 0, 1, 1, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), 0);
	kbr_log_wait_syncs(&rt.part->log);
	KUNIT_EXPECT_EQ(test, kbr_log_synced(&rt.part->log), 2);
	kbr_broker_put(broker);
	kbr_topic_put(rt.topic);
	kbr_test_crash(rt.tb, 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(rt.tb), 0);
	rt.topic = kbr_test_topic(rt.tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, rt.topic);
	rt.part = kbr_topic_partition(rt.topic, 0);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_LEADER);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 2);
	kbr_rep_end(&rt);
}

/* Tombstones do not wait for a removed replica. So one that is added again starts with an empty log. */
static void kbr_replica_test_added_again(struct kunit *test)
{
	struct kbr_rep_test rt;
	size_t len;
	int i;

	kbr_rep_begin(test, &rt, "cleanup.policy", "compact");
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	/* it was removed and added while its broker was away */
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	for (i = 0; i < 2; i++) {
		len = kbr_rep_batch(&rt, 0, 0, 1, rt.state.leader_epoch);
		KUNIT_ASSERT_EQ(test,
				kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 0, 0, 0),
				0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
		rt.state.adding = i ? 0 : 1;
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3 - i), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), i);
	}
	kbr_rep_end(&rt);
}

/*
 * The same while it is being added: it was removed and added again, and its broker heard only of the
 * second addition. As long as one addition goes on, its log stays.
 */
static void kbr_replica_test_added_twice(struct kunit *test)
{
	static const struct { s32 epoch; s64 end; } told[] = { { 3, 0 }, { 3, 1 }, { 5, 0 }, { 5, 1 } };
	struct kbr_rep_test rt;
	size_t len;
	int i;

	kbr_rep_begin(test, &rt, "cleanup.policy", "compact");
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	rt.state.adding = 1;
	for (i = 0; i < ARRAY_SIZE(told); i++) {
		rt.state.added_epoch = told[i].epoch;
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3 - i % 2), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), told[i].end);
		if (told[i].end)
			continue;
		len = kbr_rep_batch(&rt, 0, 0, 1, rt.state.leader_epoch);
		KUNIT_ASSERT_EQ(test,
				kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 0, 0, 0),
				0);
	}
	kbr_rep_end(&rt);
}

/*
 * The leader sends a batch for each character of @text, from @offset on: "." a record; "a" to "z" a
 * record in the transaction of that producer, "A" to "Z" its marker; "_" nothing. A "0" before
 * one of them: compaction has emptied it.
 */
static int kbr_rep_send(struct kunit *test, struct kbr_rep_test *rt, s64 offset, const char *text)
{
	struct kbr_txn_marker marker = { .commit = true };
	struct kbr_batch batch;
	size_t len = 0;
	bool emptied;

	for (; *text; text++, offset++) {
		if (*text == '_')
			continue;
		emptied = *text == '0';
		text += emptied;
		KUNIT_ASSERT_LE(test, len + KBR_TXN_MARKER_BYTES, (size_t)1024);
		marker.producer_id = tolower(*text);
		if (isupper(*text))
			kbr_txn_marker_build(rt->buf + len, &marker, 1, &batch);
		else
			KUNIT_ASSERT_EQ(test, kbr_batch_decode(&batch, rt->buf + len,
							       kbr_rep_batch(rt, len, offset, 1, 1)), 0);
		if (islower(*text)) {
			batch.attributes |= KBR_BATCH_TRANSACTIONAL;
			batch.producer_id = *text;
			batch.producer_epoch = 0;
			batch.base_sequence = offset;
		}
		if (emptied) {
			batch.size = KBR_BATCH_HEADER_LEN;
			batch.records_count = 0;
		}
		kbr_batch_encode_header(&batch, rt->buf + len);
		kbr_batch_seal(rt->buf + len, batch.size);
		kbr_batch_stamp(rt->buf + len, offset, 1);
		len += batch.size;
	}
	return kbr_replica_append(rt->part, rt->buf, len, rt->state.leader_epoch, rt->hw, 0, 0);
}

/* A copy that is begun with one leader and finished with another has the marker of each transaction. */
static void kbr_replica_test_two_leaders(struct kunit *test)
{
	static const struct {
		const char *first;	/* what the first leader has sent */
		s64 at;			/* where that ends */
		const char *second;	/* what the second one has from there on */
		s64 end;		/* of the log after that */
	} rows[] = {
		{ "..0a", 3, "__.", 2 },		/* the marker is gone */
		{ "..a", 3, ".__.", 2 },		/* the records of it, too, which the first still had */
		{ "..a", 3, "0A.", 2 },			/* it was emptied */
		{ ".a.bA", 5, "_.", 1 },		/* the cut opens another transaction */
		{ "a.", 2, "_.", 0 },
		{ "..a", 3, ".A_b_B", 9 },		/* no gap before the marker */
		{ ".a_A", 4, "_b_B", 8 },		/* gaps within what one leader sends */
	};
	struct kbr_rep_test rt;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(rows); i++) {
		kbr_rep_begin(test, &rt, "cleanup.policy", "compact");
		rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
		KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 0, rows[i].first), 0);
		/* every other time its broker is started again in between */
		if (i & 1) {
			KUNIT_ASSERT_TRUE(test, kbr_test_until(kbr_log_synced(&rt.part->log) == rows[i].at));
			kbr_rep_crash(test, &rt);
		}
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_rep_send(test, &rt, rows[i].at, rows[i].second),
				    rows[i].end < rows[i].at ? -EAGAIN : 0, "row %u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_log_end(&rt.part->log), rows[i].end, "row %u", i);
		/* It goes on with this leader, whose transactions may have gaps. */
		KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, kbr_log_end(&rt.part->log), "c_C"), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_log_stable(&rt.part->log, kbr_partition_hw(rt.part)),
				    kbr_log_end(&rt.part->log), "row %u", i);
		kbr_rep_end(&rt);
	}
}

/* Where one transaction or another is always open, it does not go back through them one by one. */
static void kbr_replica_test_two_leaders_overlap(struct kunit *test)
{
	struct kbr_rep_test rt;
	s64 at;

	kbr_rep_begin(test, &rt, "cleanup.policy", "compact");
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 0, ".a"), 0);
	for (at = 2; at < 22; at += 4)
		KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, at, "bAaB"), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, at, "_."), -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0LL);
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 0, "._."), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_stable(&rt.part->log, kbr_partition_hw(rt.part)), 3LL);
	kbr_rep_end(&rt);
}

/* What comes behind a cut is not committed because something else was there. */
static void kbr_replica_test_cut_committed(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 1 };
	struct kbr_offset_table *hws;
	struct kbr_rep_test rt;

	kbr_rep_begin_with(test, &rt, 3);
	KUNIT_ASSERT_EQ(test, kbr_rep_fetch(&rt, 2, 3, 3), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_fetch(&rt, 3, 3, 3), 0);
	KUNIT_ASSERT_EQ(test, kbr_partition_hw(rt.part), 3);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(rt.topic->broker), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, rt.state.leader_epoch, &diverging), 0);
	KUNIT_ASSERT_EQ(test, kbr_offset_table_read(rt.tb->dir, KBR_HW_CHECKPOINT, &hws), 0);
	KUNIT_EXPECT_LE(test, kbr_offset_table_find(hws, "t", 0), 1);
	kbr_offset_table_free(hws);
	kbr_rep_end(&rt);
}

/* After a crash, a log that was restarted at a higher offset still has its own leader epochs. */
static void kbr_replica_test_restart_epochs(struct kunit *test)
{
	struct kbr_rep_test rt;
	struct kbr_broker *broker;
	size_t len;
	s32 epoch;
	int i;

	kbr_rep_begin(test, &rt, NULL, NULL);
	for (i = 0; i < 4; i++)
		KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2 + i % 2), 0);
	broker = rt.topic->broker;
	epoch = rt.state.leader_epoch;
	len = kbr_rep_batch(&rt, 0, 0, 2, epoch - 2);
	len += kbr_rep_batch(&rt, len, 2, 2, epoch);
	KUNIT_ASSERT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 0, 0, 0), 0);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(broker), 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_restart(rt.part, epoch, 10), 0);
	len = kbr_rep_batch(&rt, 0, 10, 1, epoch - 1);
	KUNIT_ASSERT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 10, 10, 0), 0);
	kbr_log_wait_syncs(&rt.part->log);
	KUNIT_ASSERT_EQ(test, kbr_broker_save_offsets(broker), 0);
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 11);
	KUNIT_EXPECT_EQ(test, kbr_log_epoch_at(&rt.part->log, 10), epoch - 1);
	kbr_rep_end(&rt);
}

/* Below the leader's log start nobody knows what differs: a log that would end there begins anew. */
static void kbr_replica_test_cut_deleted(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 2, .start = 2 };
	struct kbr_rep_test rt;
	size_t len;
	s32 epoch;

	kbr_rep_begin_with(test, &rt, 3);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, epoch, &diverging), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 2);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 2);
	/* deleted is what was committed */
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 2);
	/* those offsets are not given away again, whatever a loss of power leaves of its files */
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 2);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 2);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	/* the leader's first batch may begin before */
	len = kbr_rep_batch(&rt, 0, 1, 3, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 4, 2, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 4);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 2);
	kbr_rep_end(&rt);
}

/*
 * A leader that was elected uncleanly may end before this log begins: then nothing here
 * is of its log, and all of that is copied, also what had been deleted here.
 */
static void kbr_replica_test_cut_before(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 1, .end = 1 };
	struct kbr_rep_test rt;
	size_t len;
	s32 epoch;

	kbr_rep_begin_with(test, &rt, 3);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&rt.part->log, 2), 0);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(rt.topic->broker), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, epoch, &diverging), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	len = kbr_rep_batch(&rt, 0, 0, 1, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), 0);
	kbr_log_wait_syncs(&rt.part->log);
	/* nor does a loss of power take it for deleted */
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
	kbr_rep_end(&rt);
}

/* A leader whose log begins where a follower's ends can't tell whether that is its own. */
static void kbr_replica_test_unknown(struct kunit *test)
{
	struct kbr_replica_diverging diverging;
	struct kbr_replica_fetch fetch;
	struct kbr_rep_test rt;
	size_t len;

	kbr_rep_begin_with(test, &rt, 2);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&rt.part->log, 1), 0);
	fetch = (struct kbr_replica_fetch) {
		.id = 2,
		.broker_epoch = 12,
		.leader_epoch = rt.state.leader_epoch,
		.last_epoch = rt.state.leader_epoch,
		.offset = 1,
		.synced = 1,
	};
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1000, &diverging), 0);
	fetch.last_epoch--;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1000, &diverging), 1);
	KUNIT_EXPECT_EQ(test, diverging.end, 1);
	/* a log that ends there and has nothing */
	fetch.last_epoch = -1;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1000, &diverging), 0);
	/* or where this one has not come to */
	fetch.offset = 5;
	KUNIT_EXPECT_EQ(test, kbr_replica_fetched(rt.part, &fetch, 1000, &diverging), 1);
	KUNIT_EXPECT_EQ(test, diverging.end, 2);
	/* it does as the follower that is told so */
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	diverging = (struct kbr_replica_diverging) { .epoch = fetch.leader_epoch, .end = 2, .start = 2 };
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, rt.state.leader_epoch, &diverging), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&rt.part->log), 2);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 2);
	KUNIT_EXPECT_EQ(test, kbr_log_last_epoch(&rt.part->log), -1);
	/* what it copies then may be older than what it had */
	len = kbr_rep_batch(&rt, 0, 2, 1, fetch.leader_epoch - 1);
	KUNIT_EXPECT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 3, 2, 0),
			0);
	KUNIT_EXPECT_EQ(test, kbr_log_last_epoch(&rt.part->log), fetch.leader_epoch - 1);
	kbr_rep_end(&rt);
}

/* A cut that fails is repaired, and the follower goes on. */
static void kbr_replica_test_cut_fails(struct kunit *test)
{
	struct kbr_replica_diverging diverging = { .epoch = 2, .end = 1 };
	struct kbr_rep_test rt;
	size_t len;
	s32 epoch;

	kbr_rep_begin_with(test, &rt, 2);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	epoch = rt.state.leader_epoch;
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(rt.tb->dir, KBR_RAM_TRUNCATE, 0, 1, -EIO, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_replica_truncate(rt.part, epoch, &diverging), -EIO);
	kbr_log_wait_syncs(&rt.part->log);
	flush_work(&rt.part->repair);
	KUNIT_EXPECT_EQ(test, rt.part->state, KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
	len = kbr_rep_batch(&rt, 0, 1, 1, epoch);
	KUNIT_EXPECT_EQ(test, kbr_replica_append(rt.part, rt.buf, len, epoch, 1, 0, 0), 0);
	kbr_rep_end(&rt);
}

static unsigned int kbr_rep_told;

static void kbr_rep_tell(struct kbr_partition *part)
{
	kbr_rep_told += READ_ONCE(part->state) == KBR_PARTITION_FOLLOWER;
}

/* Writers may wait for a follower whose sync failed: it fetches on as soon as it can. */
static void kbr_replica_test_repaired(struct kunit *test)
{
	const struct kbr_fetcher_ops *follow = kbr_fetcher();
	struct kbr_fetcher_ops ops = *follow;
	struct kbr_rep_test rt;
	size_t len;

	ops.synced = kbr_rep_tell;
	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_fetcher_register(&ops);
	kbr_rep_told = 0;
	KUNIT_EXPECT_TRUE(test, kbr_ram_fail(rt.tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	len = kbr_rep_batch(&rt, 0, 0, 1, rt.state.leader_epoch);
	KUNIT_EXPECT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 0, 0, 0),
			0);
	kbr_log_wait_syncs(&rt.part->log);
	flush_work(&rt.part->repair);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	KUNIT_EXPECT_GT(test, kbr_rep_told, 0U);
	kbr_fetcher_register(follow);
	kbr_rep_end(&rt);
}

/* What a leader reads back from a disk that fails it has nobody else cut off: they may have it. */
static void kbr_rep_keep(struct kunit *test, const struct kbr_id_set *isr, int refusal)
{
	struct kbr_rep_test rt;
	int i;

	kbr_rep_begin(test, &rt, "flush.policy", "async");
	rt.state.isr = *isr;
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	kbr_ram_fail(rt.tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/");
	/* the log is cut by then, and the repair has to be tried again */
	kbr_ram_fail(rt.tb->dir, KBR_RAM_SYNC_DIR, 0, 0, -EIO, "t-0");
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, NULL), 1);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 2, 1), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 2);
	KUNIT_EXPECT_EQ(test, kbr_partition_sync(rt.part, 2, 0), -EIO);
	for (i = 0; i < 2000 && kbr_log_end(&rt.part->log) > 1; i++)
		msleep(5);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 1);
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt.part->state), KBR_PARTITION_REPAIRING);
	KUNIT_EXPECT_EQ(test, kbr_rep_fetch(&rt, 2, 2, 2), refusal);
	kbr_ram_heal(rt.tb->dir);
	KUNIT_EXPECT_TRUE(test, kbr_test_wait_state(rt.part, KBR_PARTITION_FOLLOWER));
	kbr_rep_end(&rt);
}

static void kbr_replica_test_keep(struct kunit *test)
{
	const struct kbr_id_set both = { 2, { 1, 2 } }, alone = { 1, { 1 } };

	kbr_rep_keep(test, &both, -EREMOTE);
	/* nobody else can lead: it still does */
	kbr_rep_keep(test, &alone, -EIO);
}

static void kbr_rep_expect_lost(struct kunit *test, struct kbr_rep_test *rt, s64 end)
{
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt->part->state), KBR_PARTITION_FAILED);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt->part->log), end);
}

/* A lost log is dropped once nobody counts it, in a leader epoch that began after that. */
static void kbr_replica_test_lost(struct kunit *test)
{
	struct kbr_replica_position position;
	struct kbr_rep_test rt;
	size_t len;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	len = kbr_rep_batch(&rt, 0, 0, 5, rt.state.leader_epoch);
	KUNIT_ASSERT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 5, 0, 0),
			0);
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&rt.part->log), 0);
	KUNIT_ASSERT_EQ(test, kbr_broker_write_checkpoints(rt.topic->broker), 0);
	kbr_partition_fail(rt.part, -EBADMSG, 2);
	kbr_replica_give_up(rt.part);
	KUNIT_EXPECT_EQ(test, kbr_replica_get_position(rt.part, &position), -EIO);

	/* In sync still, in whatever epoch; then not, but the leader may know it from before. */
	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, 3), 0);
	kbr_rep_expect_lost(test, &rt, 5);
	rt.part->replicas->lost = rt.state.leader_epoch;
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_apply(&rt), 0);
	kbr_rep_expect_lost(test, &rt, 5);
	/* Eligible; nobody to copy from. */
	rt.state.elr = (struct kbr_id_set) { 1, { 1 } };
	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_rep_expect_lost(test, &rt, 5);
	rt.state.elr.count = 0;
	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, -1), 0);
	kbr_rep_expect_lost(test, &rt, 5);

	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt.part->state), KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_EQ(test, rt.part->error, 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 0);
	KUNIT_ASSERT_EQ(test, kbr_replica_get_position(rt.part, &position), 0);
	KUNIT_EXPECT_EQ(test, position.end, 0);
	KUNIT_EXPECT_EQ(test, position.last_epoch, -1);
	KUNIT_EXPECT_EQ(test, rt.part->replicas->lost, -1);
	/* what the disk promised of the log that is gone is not asked of the new one */
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&rt.part->log), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	len = kbr_rep_batch(&rt, 0, 0, 5, rt.state.leader_epoch);
	KUNIT_EXPECT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 5, 0, 0),
			0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 5);
	kbr_rep_end(&rt);
}

/* Its leader may have let go of it in an epoch that it was told before: it is copied all the same. */
static void kbr_replica_test_lost_late(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_partition_fail(rt.part, -EBADMSG, 0);
	kbr_replica_give_up(rt.part);
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 3), 0);
	kbr_rep_expect_lost(test, &rt, 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt.part->state), KBR_PARTITION_FOLLOWER);
	KUNIT_EXPECT_TRUE(test, rt.part->replicas->followed);
	kbr_rep_end(&rt);
}

/* Who waits at a leader whose log is lost takes no other log's record for its own. */
static void kbr_replica_test_lost_leader(struct kunit *test)
{
	struct kbr_rep_test rt;
	u32 failures;
	size_t len;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_ASSERT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_ALL, &failures), 0);
	kbr_rep_wait_synced(test, &rt, 1);
	kbr_partition_fail(rt.part, -EBADMSG, 0);
	kbr_replica_give_up(rt.part);
	KUNIT_EXPECT_LT(test, kbr_partition_acked(rt.part, 0, failures), 0);
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_EQ(test, READ_ONCE(rt.part->state), KBR_PARTITION_FOLLOWER);
	len = kbr_rep_batch(&rt, 0, 0, 3, rt.state.leader_epoch);
	KUNIT_EXPECT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 3, 0, 0),
			0);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(rt.part), 3);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(rt.part, 0, failures), -EREMOTE);
	kbr_rep_end(&rt);
}

/* Where readers begin and end a replica knows that is in sync, or the leader alone. */
static void kbr_replica_test_bounds(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, NULL, NULL);
	KUNIT_EXPECT_TRUE(test, kbr_replica_knows_bounds(rt.part));
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	KUNIT_EXPECT_TRUE(test, kbr_replica_knows_bounds(rt.part));
	/* it is being copied: what it has is a beginning */
	rt.state.isr = (struct kbr_id_set) { 2, { 2, 3 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_FALSE(test, kbr_replica_knows_bounds(rt.part));
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, -1), 0);
	KUNIT_EXPECT_TRUE(test, kbr_replica_knows_bounds(rt.part));
	rt.state.isr = rt.state.replicas;
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 1), 0);
	KUNIT_EXPECT_TRUE(test, kbr_replica_knows_bounds(rt.part));
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_partition_fail(rt.part, -EBADMSG, 0);
	KUNIT_EXPECT_FALSE(test, kbr_replica_knows_bounds(rt.part));
	kbr_rep_end(&rt);
}

static void kbr_rep_upkeep(struct kbr_rep_test *rt)
{
	mod_delayed_work(rt->topic->broker->work_wq, &rt->topic->broker->upkeep, 0);
	flush_delayed_work(&rt->topic->broker->upkeep);
}

/* A leader whose disk stays full lets another one lead, if there is one. */
static void kbr_replica_test_full_disk(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, "retention.ms", "-1");
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 0);
	kbr_ram_set_space(rt.tb->dir, 1);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -ENOSPC);
	/* retention was fast enough */
	kbr_ram_set_space(rt.tb->dir, 64 << 20);
	kbr_replica_check_room(rt.part);
	KUNIT_EXPECT_TRUE(test, kbr_replica_leads(rt.part));
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), 1);

	kbr_ram_set_space(rt.tb->dir, 1);
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -ENOSPC);
	rt.state.isr = (struct kbr_id_set) { 1, { 1 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	kbr_replica_check_room(rt.part);
	KUNIT_EXPECT_TRUE(test, kbr_replica_leads(rt.part));
	rt.state.isr = (struct kbr_id_set) { 2, { 1, 2 } };
	KUNIT_ASSERT_EQ(test, kbr_rep_apply(&rt), 0);
	kbr_replica_check_room(rt.part);
	KUNIT_EXPECT_FALSE(test, kbr_replica_leads(rt.part));
	KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), -EREMOTE);
	/* It is not to lead again as long as that lasts. */
	kbr_rep_upkeep(&rt);
	KUNIT_EXPECT_TRUE(test, rt.topic->broker->disk_full);
	kbr_ram_set_space(rt.tb->dir, 64 << 20);
	kbr_rep_upkeep(&rt);
	KUNIT_EXPECT_FALSE(test, rt.topic->broker->disk_full);
	kbr_rep_end(&rt);
}

/* The beginning of a line is refused before any append. That makes the leader step down, too. */
static void kbr_replica_test_full_for_line(struct kunit *test)
{
	struct kbr_rep_test rt;

	kbr_rep_begin_with(test, &rt, 1);
	kbr_ram_set_space(rt.tb->dir, 1);
	KUNIT_EXPECT_EQ(test, kbr_partition_check_room(rt.part, "line", 4), -ENOSPC);
	kbr_replica_check_room(rt.part);
	KUNIT_EXPECT_FALSE(test, kbr_replica_leads(rt.part));
	kbr_ram_set_space(rt.tb->dir, 64 << 20);
	kbr_rep_end(&rt);
}

/* A leader also steps down if it cannot create a new segment, or cannot open its last one. */
static void kbr_replica_test_no_files(struct kunit *test)
{
	static const int errors[] = { -ENOSPC, -EIO, -EIO };
	struct kbr_rep_test rt;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(errors); i++) {
		kbr_rep_begin_with(test, &rt, 1);
		if (i < 2) {
			WRITE_ONCE(rt.topic->config.log.segment_bytes, kbr_log_size(&rt.part->log) + 1);
		} else {
			msleep(20);
			kbr_log_env_trim(&rt.topic->broker->env, 1);
		}
		KUNIT_ASSERT_TRUE(test, kbr_ram_fail(rt.tb->dir, KBR_RAM_OPEN, 0, 0, errors[i], "t-0/"));
		KUNIT_EXPECT_EQ(test, kbr_rep_produce(&rt, KBR_ACKS_LEADER, NULL), errors[i]);
		kbr_replica_check_room(rt.part);
		KUNIT_EXPECT_FALSE_MSG(test, kbr_replica_leads(rt.part), "case %u", i);
		KUNIT_EXPECT_EQ(test, rt.topic->broker->disk_full, errors[i] == -ENOSPC);
		kbr_ram_heal(rt.tb->dir);
		kbr_rep_upkeep(&rt);
		KUNIT_EXPECT_EQ(test, rt.part->replicas->no_room_for, 0);
		kbr_rep_end(&rt);
	}
}

/* The synced end, once the syncs that were requested are over */
static s64 kbr_rep_synced(struct kbr_rep_test *rt)
{
	kbr_log_wait_syncs(&rt->part->log);
	return kbr_log_synced(&rt->part->log);
}

/* A follower of an async topic leaves the sync of new records to upkeep, and of no others. */
static void kbr_replica_test_async(struct kunit *test)
{
	struct kbr_topic_change change = { .partitions = -1 };
	struct kbr_rep_test rt;

	kbr_rep_begin(test, &rt, "flush.policy", "async");
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	cancel_delayed_work_sync(&rt.topic->broker->upkeep);
	rt.hw = 2;
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 0, ".."), 0);
	KUNIT_EXPECT_EQ_MSG(test, kbr_rep_synced(&rt), 2, "it catches up");
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 2, ".a"), 0);
	KUNIT_EXPECT_EQ_MSG(test, kbr_rep_synced(&rt), 2, "new records");
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 4, "A."), 0);
	KUNIT_EXPECT_EQ_MSG(test, kbr_rep_synced(&rt), 6, "a marker");
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 6, "."), 0);
	kbr_rep_upkeep(&rt);
	KUNIT_EXPECT_EQ_MSG(test, kbr_rep_synced(&rt), 7, "upkeep");

	cancel_delayed_work_sync(&rt.topic->broker->upkeep);
	KUNIT_EXPECT_EQ(test, kbr_rep_send(test, &rt, 7, "."), 0);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&change.set, "flush.policy", "sync"), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_alter(rt.tb, "t", &change), 0);
	flush_work(&rt.topic->broker->upkeep.work);
	KUNIT_EXPECT_EQ_MSG(test, kbr_rep_synced(&rt), 8, "the policy has changed");
	kbr_config_set_free(&change.set);
	kbr_rep_end(&rt);
}

/* The age of the first record, as a follower would be told */
static s64 kbr_rep_age_ms(struct kunit *test, struct kbr_rep_test *rt)
{
	struct kbr_fetch_part fp = { .topic = rt->topic, .part = rt->part };
	struct kbr_log_slice slice;
	s64 ms;

	KUNIT_ASSERT_EQ(test, kbr_log_map(&rt->part->log, &fp.pos, S64_MAX, 1024, &slice), 1);
	ms = kbr_fetch_age_ms(&fp, &slice);
	kbr_log_unmap(&slice);
	return ms;
}

/* A clock that its broker distrusts makes no record older, at a follower or at a leader. */
static void kbr_replica_test_ages_despite_clock(struct kunit *test)
{
	const s64 day = KBR_CLOCK_DOUBT_MS, hour = day / 24;
	static s64 now_ms;
	struct kbr_rep_test rt;
	size_t len;

	WRITE_ONCE(now_ms, 1700000000000);
	kbr_clock_set_fake(&now_ms);
	kbr_rep_begin(test, &rt, "retention.ms", "-1");
	KUNIT_ASSERT_EQ(test, kbr_rep_elect(&rt, 2), 0);
	kbr_clock_set_error(-30 * day);
	kbr_rep_upkeep(&rt);
	len = kbr_rep_batch(&rt, 0, 0, 1, rt.state.leader_epoch);
	KUNIT_EXPECT_EQ(test,
			kbr_replica_append(rt.part, rt.buf, len, rt.state.leader_epoch, 1, 0, day),
			0);
	kbr_clock_set_error(0);
	kbr_rep_upkeep(&rt);
	WRITE_ONCE(now_ms, now_ms + hour);
	kbr_rep_upkeep(&rt);
	KUNIT_EXPECT_EQ(test, kbr_rep_age_ms(test, &rt), hour);

	/* The clock is a hundred days ahead after a restart. */
	KUNIT_EXPECT_EQ(test, kbr_log_sync_now(&rt.part->log), 0);
	KUNIT_EXPECT_EQ(test, kbr_broker_write_checkpoints(rt.topic->broker), 0);
	kbr_clock_set_error(100 * day);
	KUNIT_EXPECT_LE(test, kbr_rep_age_ms(test, &rt), hour);
	kbr_rep_crash(test, &rt);
	KUNIT_EXPECT_LE(test, kbr_rep_age_ms(test, &rt), hour);
	kbr_rep_end(&rt);
	kbr_clock_set_error(0);
	kbr_clock_set_fake(NULL);
}

static struct kunit_case kbr_replica_cases[] = {
	KUNIT_CASE(kbr_replica_test_watermark),
	KUNIT_CASE(kbr_replica_test_readers_end),
	KUNIT_CASE(kbr_replica_test_ages_despite_clock),
	KUNIT_CASE(kbr_replica_test_delete),
	KUNIT_CASE(kbr_replica_test_min_isr),
	KUNIT_CASE(kbr_replica_test_min_told),
	KUNIT_CASE(kbr_replica_test_deposed),
	KUNIT_CASE(kbr_replica_test_retry_uncopied),
	KUNIT_CASE(kbr_replica_test_proof),
	KUNIT_CASE(kbr_replica_test_gap_nowait),
	KUNIT_CASE(kbr_replica_test_resigned),
	KUNIT_CASE(kbr_replica_test_follow),
	KUNIT_CASE(kbr_replica_test_diverging),
	KUNIT_CASE(kbr_replica_test_cleaned),
	KUNIT_CASE(kbr_replica_test_two_leaders),
	KUNIT_CASE(kbr_replica_test_two_leaders_overlap),
	KUNIT_CASE(kbr_replica_test_refused),
	KUNIT_CASE(kbr_replica_test_moved),
	KUNIT_CASE(kbr_replica_test_moved_deleted),
	KUNIT_CASE(kbr_replica_test_in_the_way),
	KUNIT_CASE(kbr_replica_test_told_again),
	KUNIT_CASE(kbr_replica_test_cut),
	KUNIT_CASE(kbr_replica_test_cut_returned),
	KUNIT_CASE(kbr_replica_test_added_again),
	KUNIT_CASE(kbr_replica_test_added_twice),
	KUNIT_CASE(kbr_replica_test_cut_committed),
	KUNIT_CASE(kbr_replica_test_restart_epochs),
	KUNIT_CASE(kbr_replica_test_cut_deleted),
	KUNIT_CASE(kbr_replica_test_cut_before),
	KUNIT_CASE(kbr_replica_test_unknown),
	KUNIT_CASE(kbr_replica_test_cut_fails),
	KUNIT_CASE(kbr_replica_test_repaired),
	KUNIT_CASE(kbr_replica_test_keep),
	KUNIT_CASE(kbr_replica_test_bounds),
	KUNIT_CASE(kbr_replica_test_lost),
	KUNIT_CASE(kbr_replica_test_lost_late),
	KUNIT_CASE(kbr_replica_test_lost_leader),
	KUNIT_CASE(kbr_replica_test_full_disk),
	KUNIT_CASE(kbr_replica_test_full_for_line),
	KUNIT_CASE(kbr_replica_test_no_files),
	KUNIT_CASE(kbr_replica_test_async),
	{}
};

static struct kunit_suite kbr_replica_suite = {
	.name = "kbroker_replica",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_replica_cases,
};
kunit_test_suite(kbr_replica_suite);
