// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes in transactions of devices: sequences that several opens share, writes that come
 * after the end, full disks, and power cuts in the middle of a commit.
 */
#include <kunit/test.h>
#include <linux/slab.h>
#include <linux/uio.h>

#include "base/limits.h"
#include "broker/partition_write.h"
#include "chardev/lines.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/writer.h"
#include "tests/lib/broker_test.h"
#include "chardev/open.h"
#include "codec/kafka_error.h"
#include "codec/proto/group_record.h"
#include "control/config_set.h"
#include "devtxns/devtxn_write.h"
#include "txn/txn.h"
#include "txn/txn_internal.h"
#include "txn/txn_own.h"
#include "txn/txn_set.h"

/* Power cuts, each at another moment */
#define KBR_DTX_CUTS	12

/**
 * struct kbr_dtx_test - the fixture
 * @test: the running test
 * @tb: a broker
 * @topic: topic "t" with two partitions
 * @open: opens of partition 0, 0 and 1 for writing
 * @txn: the transaction
 */
struct kbr_dtx_test {
	struct kunit *test;
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_open *open[3];
	struct kbr_devtxn *txn;
};

static void kbr_dtx_open(struct kbr_dtx_test *dt)
{
	struct kunit *test = dt->test;
	unsigned int i;

	dt->topic = kbr_test_topic(dt->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, dt->topic);
	for (i = 0; i < ARRAY_SIZE(dt->open); i++) {
		struct kbr_open *open = kunit_kzalloc(test, sizeof(*open), GFP_KERNEL);

		KUNIT_ASSERT_NOT_NULL(test, open);
		dt->open[i] = open;
		open->part = kbr_topic_partition(dt->topic, i / 2);
		kbr_open_init_writer(open);
		KUNIT_ASSERT_EQ(test, kbr_open_init_reader(open), 0);
		KUNIT_ASSERT_EQ(test, kbr_handle_add(&open->handle, dt->topic, i / 2, FMODE_WRITE), 0);
	}
}

static void kbr_dtx_close(struct kbr_dtx_test *dt)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(dt->open); i++) {
		kbr_handle_del(&dt->open[i]->handle);
		kbr_open_destroy_reader(dt->open[i]);
		kbr_open_destroy_writer(dt->open[i]);
	}
	kbr_topic_put(dt->topic);
}

static struct kbr_dtx_test *kbr_dtx_start(struct kunit *test)
{
	struct kbr_dtx_test *dt = kunit_kzalloc(test, sizeof(*dt), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, dt);
	dt->test = test;
	dt->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_config_set_put(&dt->tb->configs,
						 "transaction.state.log.num.partitions", "2"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_start(dt->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(dt->tb, "t", 2, NULL, NULL), 0);
	kbr_dtx_open(dt);
	return dt;
}

static void kbr_dtx_stop(struct kbr_dtx_test *dt)
{
	kbr_dtx_close(dt);
	kbr_test_exit(dt->tb);
}

/* Begin a transaction, which all opens join. */
static void kbr_dtx_begin(struct kbr_dtx_test *dt)
{
	unsigned int i;

	KUNIT_ASSERT_EQ(dt->test, kbr_devtxn_begin(dt->topic->broker, 0, &dt->txn), 0);
	for (i = 0; i < ARRAY_SIZE(dt->open); i++) {
		kbr_devtxn_leave(&dt->open[i]->writer.txn_member);
		KUNIT_ASSERT_EQ(dt->test, kbr_devtxn_join(dt->txn, &dt->open[i]->writer.txn_member), 0);
	}
}

static ssize_t kbr_dtx_write(struct kbr_open *open, const char *line)
{
	struct kvec vec = { .iov_base = (void *)line, .iov_len = strlen(line) };
	struct kbr_write write = { };
	struct iov_iter from;
	ssize_t ret;

	iov_iter_kvec(&from, ITER_SOURCE, &vec, 1, vec.iov_len);
	mutex_lock(&open->writer.lock);
	ret = kbr_lines_write(open, &from, &write);
	mutex_unlock(&open->writer.lock);
	kbr_write_end(&write);
	return ret;
}

static void kbr_dtx_expect(struct kbr_dtx_test *dt, unsigned int index, s64 offset, const char *want)
{
	char value[16] = "";

	KUNIT_EXPECT_EQ(dt->test, kbr_test_read(kbr_topic_partition(dt->topic, index), offset, value,
						sizeof(value)), offset);
	KUNIT_EXPECT_STREQ(dt->test, value, want);
}

static s64 kbr_dtx_held(struct kbr_dtx_test *dt, unsigned int index)
{
	struct kbr_partition *part = kbr_topic_partition(dt->topic, index);

	return kbr_partition_hw(part) - kbr_partition_stable(part);
}

/* Two opens of one partition have one row of sequences, also where the numbers begin again. */
static void kbr_dtx_test_sequences(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_devtxn_part *at;
	unsigned int round, i;

	for (round = 0; round < 3; round++) {
		kbr_dtx_begin(dt);
		KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "a\nb\n"), 4);
		KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[1], "c\n"), 2);
		KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[2], "d\n"), 2);
		KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "e\n"), 2);
		hash_for_each(dt->txn->parts, i, at, node)
			KUNIT_EXPECT_EQ(test, at->sequence, at->part->index ? 1 : 4);
		KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, true), 0);
		/* the records and a marker */
		kbr_dtx_expect(dt, 0, 5 * round + 3, "e");
		kbr_dtx_expect(dt, 1, 2 * round, "d");
		KUNIT_EXPECT_EQ(test, kbr_dtx_held(dt, 0), 0);
		/* The next one uses the id again. */
		kbr_devtxn_close(dt->txn);
	}
	kbr_dtx_stop(dt);
}

/* A batch with the records "v" and "w", as lines.c makes it */
static void kbr_dtx_build(struct kbr_dtx_test *dt, struct kbr_produce *p)
{
	static const struct kbr_record records[] = {
		{ .value = "v", .value_len = 1 },
		{ .value = "w", .value_len = 1 },
	};
	struct kbr_batch_builder bld;

	*p = (struct kbr_produce) {
		.buf = kunit_kzalloc(dt->test, 200, GFP_KERNEL),
		.acks = KBR_ACKS_ALL,
		.trusted = true,
		.verdict.record = -1,
	};
	KUNIT_ASSERT_NOT_NULL(dt->test, p->buf);
	kbr_batch_builder_init(&bld, p->buf, 200);
	KUNIT_ASSERT_EQ(dt->test, kbr_batch_builder_add(&bld, &records[0]), 0);
	KUNIT_ASSERT_EQ(dt->test, kbr_batch_builder_add(&bld, &records[1]), 0);
	p->len = kbr_batch_builder_finish(&bld);
	KUNIT_ASSERT_EQ(dt->test, kbr_batch_decode(&p->verdict.batch, p->buf, p->len), 0);
}

/* What failed gives its sequences back, and behind the last one comes 0. */
static void kbr_dtx_test_wrap(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_partition *part = kbr_topic_partition(dt->topic, 0);
	struct kbr_devtxn_part *at;
	struct kbr_produce p;

	kbr_dtx_begin(dt);
	kbr_dtx_build(dt, &p);
	KUNIT_ASSERT_EQ(test, kbr_devtxn_write_begin(dt->txn, part, &p, false, &at), 0);
	kbr_devtxn_write_end(at, &p, -EAGAIN, false);
	KUNIT_EXPECT_EQ(test, at->sequence, 0);
	at->sequence = S32_MAX;
	kbr_dtx_build(dt, &p);
	KUNIT_ASSERT_EQ(test, kbr_devtxn_write_begin(dt->txn, part, &p, false, &at), 0);
	KUNIT_EXPECT_EQ(test, p.verdict.batch.base_sequence, S32_MAX);
	kbr_devtxn_write_end(at, &p, 0, false);
	KUNIT_EXPECT_EQ(test, at->sequence, 1);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, false), 0);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* A write that comes to the log after the end opens no transaction there, which nobody would end. */
static void kbr_dtx_test_late(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_partition *part = kbr_topic_partition(dt->topic, 0);
	struct kbr_devtxn_part *at;
	struct kbr_produce p;

	kbr_dtx_begin(dt);
	KUNIT_ASSERT_EQ(test, kbr_dtx_write(dt->open[0], "a\n"), 2);
	kbr_dtx_build(dt, &p);
	KUNIT_ASSERT_EQ(test, kbr_devtxn_write_begin(dt->txn, part, &p, false, &at), 0);
	/* An abort does not wait for writes. */
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, false), 0);
	KUNIT_EXPECT_EQ(test, kbr_partition_produce(part, &p), -ENOTCONN);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_write_again(at, &p), -ECANCELED);
	kbr_devtxn_write_end(at, &p, -ECANCELED, false);
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[2], "b\n"), -ECANCELED);
	KUNIT_EXPECT_EQ(test, kbr_dtx_held(dt, 0), 0);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* A writer that waited for the coordinator during an abort begins no other transaction there. */
static void kbr_dtx_test_waited(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_partition *part = kbr_topic_partition(dt->topic, 0);
	struct kbr_devtxn_part *at;
	struct kbr_txn_info info;
	struct kbr_produce p;

	kbr_dtx_begin(dt);
	kbr_dtx_build(dt, &p);
	KUNIT_ASSERT_EQ(test, kbr_devtxn_write_begin(dt->txn, part, &p, false, &at), 0);
	kbr_devtxn_write_end(at, &p, -EAGAIN, false);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, false), 0);
	/* It is woken, and asks again. */
	KUNIT_EXPECT_EQ(test, at->add.try(dt->topic->broker, &at->add), KBR_KAFKA_INVALID_TXN_STATE);
	KUNIT_EXPECT_TRUE(test, kbr_txn_describe(dt->txn->coord, &info));
	KUNIT_EXPECT_EQ(test, info.state, KBR_TXN_COMPLETE_ABORT);
	kbr_txn_set_put(info.set);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* With flush.policy=async, too, a commit waits until the records are on disk. */
static void kbr_dtx_test_async(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);

	WRITE_ONCE(dt->topic->config.flush_async, true);
	kbr_dtx_begin(dt);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(dt->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "lost\n"), 5);
	KUNIT_EXPECT_LT(test, kbr_devtxn_end(dt->txn, true), 0);
	kbr_ram_heal(dt->tb->dir);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* Nobody can write a batch beforehand of which a transaction's first one would be a repeat. */
static void kbr_dtx_test_guessed(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_partition *part = kbr_topic_partition(dt->topic, 0);
	struct kbr_batch *batch;
	struct kbr_txn_who who;
	struct kbr_produce p;

	kbr_dtx_begin(dt);
	who = dt->txn->who;
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, false), 0);
	kbr_devtxn_close(dt->txn);

	kbr_dtx_build(dt, &p);
	batch = &p.verdict.batch;
	batch->producer_id = who.producer_id;
	batch->producer_epoch = who.producer_epoch + 1;
	batch->base_sequence = 0;
	kbr_batch_encode_header(batch, p.buf);
	kbr_batch_seal(p.buf, p.len);
	KUNIT_ASSERT_EQ(test, kbr_partition_produce(part, &p), 0);

	kbr_dtx_begin(dt);
	KUNIT_ASSERT_EQ(test, dt->txn->who.producer_id, who.producer_id);
	KUNIT_ASSERT_EQ(test, dt->txn->who.producer_epoch, who.producer_epoch + 1);
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "a\nb\n"), 4);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&part->log), p.last_offset + 3);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, true), 0);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* ENOSPC gives the sequences back; once there is room again, all ends as it should. */
static void kbr_dtx_test_full(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);

	kbr_dtx_begin(dt);
	KUNIT_ASSERT_EQ(test, kbr_dtx_write(dt->open[0], "a\n"), 2);
	kbr_ram_fail(dt->tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "t-0/");
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "b\n"), -ENOSPC);
	kbr_ram_heal(dt->tb->dir);
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[1], "c\n"), 2);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, true), 0);
	kbr_dtx_expect(dt, 0, 1, "c");
	kbr_devtxn_close(dt->txn);

	/* What devices do: the program may not have looked at the result. */
	kbr_dtx_begin(dt);
	KUNIT_ASSERT_EQ(test, kbr_dtx_write(dt->open[0], "d\n"), 2);
	kbr_open_fail_txn(dt->open[0], -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_look(dt->txn), 0);
	kbr_open_fail_txn(dt->open[0], -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_look(dt->txn), -ECANCELED);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, true), -ECANCELED);
	KUNIT_EXPECT_EQ(test, kbr_dtx_held(dt, 0), 0);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* T14 */
static void kbr_dtx_test_limit(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_broker *broker = dt->topic->broker;
	struct kbr_devtxn *txn;

	KUNIT_EXPECT_EQ(test, kbr_devtxn_begin(broker, broker->config.txn_timeout_ms_max + 1, &txn),
			-EINVAL);
	kbr_dtx_begin(dt);
	/* Nothing was written: there is nothing to end. */
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, true), 0);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_end(dt->txn, false), -EALREADY);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* ENOBUFS means that transaction.memory.max.bytes is used up. */
static void kbr_dtx_test_memory(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	struct kbr_broker *broker = dt->topic->broker;
	struct kbr_devtxn *txn;

	kbr_dtx_begin(dt);
	WRITE_ONCE(broker->config.txn_memory_max, 1);
	KUNIT_EXPECT_EQ(test, kbr_devtxn_begin(broker, 0, &txn), -ENOBUFS);
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "a\n"), -ENOBUFS);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* ---- a coordinator that moves ---- */

/**
 * struct kbr_dtx_beginner - begins a transaction in the background
 * @work: does that
 * @dt: gets the transaction
 * @err: the result
 */
struct kbr_dtx_beginner {
	struct work_struct work;
	struct kbr_dtx_test *dt;
	int err;
};

static void kbr_dtx_begin_work(struct work_struct *work)
{
	struct kbr_dtx_beginner *beginner = container_of(work, struct kbr_dtx_beginner, work);

	beginner->err = kbr_devtxn_begin(beginner->dt->topic->broker, 0, &beginner->dt->txn);
}

static void kbr_dtx_move(struct kbr_coord *coord, const char *id, int where)
{
	const struct kbr_str name = { .at = id, .len = strlen(id) };

	WRITE_ONCE(coord->parts[kbr_group_partition(&name, coord->partitions)].where, where);
}

/* T14: the partition of the id goes away just after the id was chosen. */
static void kbr_dtx_test_moved_begin(struct kunit *test)
{
	struct kbr_dtx_beginner beginner = { .dt = kbr_dtx_start(test) };
	struct kbr_dtx_test *dt = beginner.dt;
	struct kbr_broker *broker = dt->topic->broker;
	struct kbr_coord *coord = &broker->txns->coord;
	char id[KBR_TXN_OWN_ID_SIZE];

	KUNIT_ASSERT_TRUE(test, kbr_test_until(!kbr_txn_own_take(broker, id)));
	kbr_txn_own_return(broker, id);
	INIT_WORK_ONSTACK(&beginner.work, kbr_dtx_begin_work);
	down_write(&coord->lock);
	queue_work(system_long_wq, &beginner.work);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(rwsem_is_contended(&coord->lock)));
	kbr_dtx_move(coord, id, KBR_COORD_AWAY);
	up_write(&coord->lock);
	flush_work(&beginner.work);
	destroy_work_on_stack(&beginner.work);
	KUNIT_EXPECT_EQ(test, beginner.err, 0);
	if (!beginner.err) {
		KUNIT_EXPECT_STRNEQ(test, dt->txn->id, id);
		kbr_devtxn_close(dt->txn);
	}
	kbr_dtx_stop(dt);
}

/* T8: the partition of the id is loaded again, in a new leader epoch, before the first write. */
static void kbr_dtx_test_moved_write(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);

	kbr_dtx_begin(dt);
	kbr_dtx_move(&dt->topic->broker->txns->coord, dt->txn->id, KBR_COORD_COMING);
	KUNIT_EXPECT_EQ(test, kbr_dtx_write(dt->open[0], "a\n"), -ECANCELED);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_stop(dt);
}

/* ---- power cuts ---- */

/**
 * struct kbr_dtx_commit - a commit under way
 * @work: commits
 * @txn: it
 * @done: it was committed (READ_ONCE)
 */
struct kbr_dtx_commit {
	struct work_struct work;
	struct kbr_devtxn *txn;
	bool done;
};

static void kbr_dtx_commit_work(struct work_struct *work)
{
	struct kbr_dtx_commit *commit = container_of(work, struct kbr_dtx_commit, work);

	WRITE_ONCE(commit->done, !kbr_devtxn_end(commit->txn, true));
}

/* Do readers of committed records get the one at @offset? */
static bool kbr_dtx_is_read(struct kbr_dtx_test *dt, unsigned int index, s64 offset)
{
	struct kbr_open *open = kunit_kzalloc(dt->test, sizeof(*open), GFP_KERNEL);
	char value[16] = "";
	struct kvec vec = { .iov_base = value, .iov_len = sizeof(value) };
	struct iov_iter to;
	ssize_t ret;

	KUNIT_ASSERT_NOT_NULL(dt->test, open);
	open->part = kbr_topic_partition(dt->topic, index);
	KUNIT_ASSERT_EQ(dt->test, kbr_open_init_reader(open), 0);
	KUNIT_ASSERT_EQ(dt->test, kbr_handle_add(&open->handle, dt->topic, index, FMODE_READ), 0);
	mutex_lock(&open->reader.lock);
	kbr_reader_seek(open, 0, offset);
	mutex_unlock(&open->reader.lock);
	iov_iter_kvec(&to, ITER_DEST, &vec, 1, sizeof(value));
	ret = kbr_open_try_read(open, &to, false, false);
	kbr_handle_del(&open->handle);
	kbr_open_destroy_reader(open);
	return ret > 0;
}

/* The power fails some time after a commit has begun: either all is there, or nothing. */
static void kbr_dtx_cut(struct kbr_dtx_test *dt, u64 seed)
{
	struct kbr_dtx_commit commit = { };
	bool done, first, second;
	s64 at[2];

	at[0] = kbr_log_end(&kbr_topic_partition(dt->topic, 0)->log);
	at[1] = kbr_log_end(&kbr_topic_partition(dt->topic, 1)->log);
	kbr_dtx_begin(dt);
	KUNIT_ASSERT_EQ(dt->test, kbr_dtx_write(dt->open[0], "a\n"), 2);
	KUNIT_ASSERT_EQ(dt->test, kbr_dtx_write(dt->open[2], "b\n"), 2);
	commit.txn = dt->txn;
	INIT_WORK_ONSTACK(&commit.work, kbr_dtx_commit_work);
	queue_work(system_unbound_wq, &commit.work);
	usleep_range(seed * 100, seed * 100 + 10);
	done = READ_ONCE(commit.done);
	kbr_test_crash(dt->tb, seed);
	flush_work(&commit.work);
	destroy_work_on_stack(&commit.work);
	kbr_devtxn_close(dt->txn);
	kbr_dtx_close(dt);

	KUNIT_ASSERT_EQ(dt->test, kbr_test_start(dt->tb), 0);
	kbr_dtx_open(dt);
	/* What was open is aborted by the next upkeep. */
	KUNIT_ASSERT_TRUE(dt->test, kbr_test_until((mod_delayed_work(dt->topic->broker->work_wq,
								     &dt->topic->broker->upkeep, 0),
						    !kbr_dtx_held(dt, 0) && !kbr_dtx_held(dt, 1))));
	first = kbr_dtx_is_read(dt, 0, at[0]);
	second = kbr_dtx_is_read(dt, 1, at[1]);
	KUNIT_EXPECT_EQ_MSG(dt->test, first, second, "seed %llu", seed);
	if (done)
		KUNIT_EXPECT_TRUE_MSG(dt->test, first, "seed %llu", seed);
}

static void kbr_dtx_test_power(struct kunit *test)
{
	struct kbr_dtx_test *dt = kbr_dtx_start(test);
	u64 seed;

	for (seed = 0; seed < KBR_DTX_CUTS; seed++)
		kbr_dtx_cut(dt, seed);
	kbr_dtx_stop(dt);
}

static struct kunit_case kbr_dtx_cases[] = {
	KUNIT_CASE(kbr_dtx_test_sequences),
	KUNIT_CASE(kbr_dtx_test_wrap),
	KUNIT_CASE(kbr_dtx_test_late),
	KUNIT_CASE(kbr_dtx_test_waited),
	KUNIT_CASE(kbr_dtx_test_async),
	KUNIT_CASE(kbr_dtx_test_guessed),
	KUNIT_CASE(kbr_dtx_test_full),
	KUNIT_CASE(kbr_dtx_test_limit),
	KUNIT_CASE(kbr_dtx_test_memory),
	KUNIT_CASE(kbr_dtx_test_moved_begin),
	KUNIT_CASE(kbr_dtx_test_moved_write),
	KUNIT_CASE(kbr_dtx_test_power),
	{}
};

static struct kunit_suite kbr_dtx_suite = {
	.name = "kbroker_devtxn",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_dtx_cases,
};
kunit_test_suite(kbr_dtx_suite);
