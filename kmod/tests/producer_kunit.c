// SPDX-License-Identifier: GPL-2.0-only
/*
 * Idempotent producers: repeats of the last five batches are recognised, gaps and old
 * epochs are refused, sequence numbers wrap, and snapshots have everything that is needed.
 */
#include <kunit/test.h>
#include <linux/mm.h>

#include "base/limits.h"
#include "base/clock.h"
#include "codec/txn_marker.h"
#include "storage/producer.h"
#include "storage/txn_open.h"
#include "tests/lib/log_fixture.h"

static s64 producer_offset;
static struct kbr_txn_open producer_txns;

/* check as an append of its own, and note it if it may be appended */
static int producer_try(struct kbr_producer_table *table, s64 id, s16 epoch, s32 sequence,
			s32 records, struct kbr_producer_hit *hit)
{
	struct kbr_batch batch = {
		.base_offset = producer_offset,
		.last_offset_delta = records - 1,
		.max_timestamp = 5000 + producer_offset,
		.producer_id = id,
		.producer_epoch = epoch,
		.base_sequence = sequence,
		.records_count = records,
	};
	int err;

	kbr_producer_begin(table);
	err = kbr_producer_check(table, &batch, hit);
	if (err < 0)
		kbr_producer_abort(table);
	if (!err) {
		err = kbr_producer_update(table, &batch);
		producer_offset += records;
	}
	return err;
}

static int producer_init(struct kunit *test)
{
	producer_offset = 0;
	kbr_txn_open_init(&producer_txns);
	test->priv = kbr_producer_table_create(&producer_txns);
	return test->priv ? 0 : -ENOMEM;
}

static void producer_exit(struct kunit *test)
{
	kbr_clock_set_fake(NULL);
	kbr_producer_table_destroy(test->priv);
	kbr_txn_open_clear(&producer_txns);
}

static void producer_sequences(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;

	/* whatever comes first is accepted: the beginning may have been removed */
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 100, 10, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 110, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 112, 1, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 105, 1, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 111, 1, &hit), 0);
	/* another producer has nothing to do with it */
	KUNIT_EXPECT_EQ(test, producer_try(t, 8, 0, 0, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 2U);
}

static void producer_wraps(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;

	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, S32_MAX - 1, 2, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 0, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 1, 1, &hit), 0);
	/* and within a batch */
	KUNIT_EXPECT_EQ(test, producer_try(t, 9, 0, S32_MAX, 3, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 9, 0, 2, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 9, 0, S32_MAX, 3, &hit), 1);
}

static void producer_epochs(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;

	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 3, 0, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 2, 1, 1, &hit), -EKEYEXPIRED);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 4, 1, 1, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 4, 0, 1, &hit), 0);
	/* of the old epoch, which is over: no repeat */
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 3, 0, 1, &hit), -EKEYEXPIRED);
}

static void producer_window(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;
	int i;

	for (i = 0; i < KBR_PRODUCER_BATCHES + 1; i++)
		KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 10 * i, 10, &hit), 0);
	for (i = 1; i < KBR_PRODUCER_BATCHES + 1; i++) {
		KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 10 * i, 10, &hit), 1);
		KUNIT_EXPECT_EQ(test, hit.base_offset, 10LL * i);
		KUNIT_EXPECT_EQ(test, hit.last_offset, 10LL * i + 9);
		KUNIT_EXPECT_EQ(test, hit.timestamp, 5000LL + 10 * i);
	}
	/* the sixth last is left to the log, and half a batch is no repeat */
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 0, 10, &hit), KBR_PRODUCER_EARLIER);
	KUNIT_EXPECT_EQ(test, hit.last_offset, 9);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 50, 5, &hit), -EILSEQ);
}

/* Batches of one append count on one another; when it fails nothing has happened. */
static void producer_several_in_one(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_batch b = { .producer_id = 7, .last_offset_delta = 4, .max_timestamp = 1 };
	struct kbr_producer_hit hit;

	kbr_producer_begin(t);
	KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &b, &hit), 0);
	b.base_sequence = 5;
	KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &b, &hit), 0);
	b.base_sequence = 11;
	KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &b, &hit), -EILSEQ);
	kbr_producer_abort(t);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 0U);

	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 0, 5, &hit), 0);
	kbr_producer_begin(t);
	b.base_sequence = 5;
	KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &b, &hit), 0);
	kbr_producer_abort(t);
	/* still the same next sequence */
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 10, 5, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(t, 7, 0, 5, 5, &hit), 0);
}

static void producer_many(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;
	s64 id;

	/* Each batch takes a millisecond. */
	kbr_clock_set_fake(&producer_offset);
	for (id = 0; id < 3000; id++)
		KUNIT_ASSERT_EQ(test, producer_try(t, id * 0x100000001LL, 0, 0, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 3000U);
	for (id = 0; id < 3000; id++)
		KUNIT_ASSERT_EQ(test, producer_try(t, id * 0x100000001LL, 0, 1, 1, &hit), 0);
	kbr_producer_expire(t, 3000 + 100, 100);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 2999U);
	kbr_producer_expire(t, S64_MAX, 100);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 0U);
}

/* Append @batch after an upkeep; its offset */
static s64 producer_append_after_upkeep(struct kunit *test, struct fix *fix, const struct fix_batch *batch)
{
	struct kbr_append append = {};

	KUNIT_EXPECT_GE(test, kbr_log_retain(&fix->log, kbr_log_end(&fix->log), kbr_clock_now_ms()), 0);
	fix_reset(fix);
	KUNIT_EXPECT_TRUE(test, fix_add(fix, batch));
	KUNIT_EXPECT_GE(test, fix_append(fix, &append), 0);
	return append.base_offset;
}

/* A producer expires by the time of its last append, or of the load, whatever its timestamps are. */
static void producer_old_timestamps(struct kunit *test)
{
	const struct fix_batch old = { .records = 1, .timestamp = 1000, .producer_id = 7 };
	struct fix *fix = fix_alloc(1);
	static s64 later;

	KUNIT_ASSERT_NOT_NULL(test, fix);
	fix->config.retention_ms = -1;
	fix->env.producer_expiration_ms = 86400000;
	KUNIT_ASSERT_EQ(test, fix_create(fix), 0);
	KUNIT_EXPECT_EQ(test, producer_append_after_upkeep(test, fix, &old), 0LL);
	KUNIT_EXPECT_EQ(test, producer_append_after_upkeep(test, fix, &old), 0LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 1, 0), 0);
	KUNIT_EXPECT_EQ(test, producer_append_after_upkeep(test, fix, &old), 0LL);
	later = kbr_clock_mono_ms() + fix->env.producer_expiration_ms;
	kbr_clock_set_fake(&later);
	KUNIT_EXPECT_EQ(test, producer_append_after_upkeep(test, fix, &old), 1LL);
	fix_free(fix);
}

static struct fix *producer_log(struct kunit *test, u32 segment_bytes)
{
	struct fix *fix = fix_alloc(1);

	KUNIT_ASSERT_NOT_NULL(test, fix);
	fix->config.retention_ms = -1;
	fix->config.segment_bytes = segment_bytes;
	fix->env.producer_expiration_ms = 86400000;
	KUNIT_ASSERT_EQ(test, fix_create(fix), 0);
	return fix;
}

/* Append two records of producer 7. Return their offset or an error. */
static s64 producer_send(struct fix *fix, u32 sequence, struct kbr_append *append)
{
	const struct fix_batch batch = {
		.records = 2, .timestamp = 1000, .producer_id = 7, .sequence = sequence & S32_MAX,
	};
	int err;

	fix_reset(fix);
	err = fix_add(fix, &batch) ? fix_append(fix, append) : -ENOBUFS;
	return err ?: append->base_offset;
}

/* Append five batches from @sequence on, each followed by @others records without a producer. */
static void producer_send_five(struct kunit *test, struct fix *fix, u32 sequence, int others,
			       s64 *offsets)
{
	struct kbr_append append;
	int i, n;

	for (i = 0; i < KBR_PRODUCER_BATCHES; i++) {
		offsets[i] = producer_send(fix, sequence + 2 * i, &append);
		KUNIT_ASSERT_GE(test, offsets[i], 0);
		for (n = 0; n < others; n++)
			KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 10, 1000), 0);
	}
}

static void producer_retry_five(struct kunit *test, struct fix *fix, u32 sequence,
				const s64 *offsets)
{
	s64 end = kbr_log_end(&fix->log);
	struct kbr_append append;
	int i;

	for (i = 0; i < KBR_PRODUCER_BATCHES; i++)
		KUNIT_EXPECT_EQ(test, producer_send(fix, sequence + 2 * i, &append), offsets[i]);
	KUNIT_EXPECT_EQ(test, producer_send(fix, sequence + 12, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), end);
}

static void producer_restart(struct kunit *test, struct fix *fix)
{
	s64 start = kbr_log_start(&fix->log), end = kbr_log_end(&fix->log);

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, end, start), 0);
}

/* A snapshot has one batch of each producer. Retries of the other four get their offsets, too. */
static void producer_retry_after_load(struct kunit *test)
{
	static const u32 first[] = { 0, S32_MAX - 3, S32_MAX - 4 };
	s64 offsets[KBR_PRODUCER_BATCHES], end;
	struct kbr_append append;
	struct fix *fix;
	int i;

	for (i = 0; i < 2 * ARRAY_SIZE(first); i++) {
		fix = producer_log(test, 1024);
		producer_send_five(test, fix, first[i / 2], i % 2 * 30, offsets);
		end = kbr_log_end(&fix->log);
		producer_restart(test, fix);
		producer_retry_five(test, fix, first[i / 2], offsets);
		/* These were never appended: one overlaps two batches, one precedes the first. */
		KUNIT_EXPECT_EQ(test, producer_send(fix, first[i / 2] + 3, &append), -EILSEQ);
		KUNIT_EXPECT_EQ(test, producer_send(fix, first[i / 2] - 2, &append), -EILSEQ);

		KUNIT_ASSERT_EQ(test, fix_crash(fix, U64_MAX), 0);
		KUNIT_ASSERT_EQ(test, fix_open(fix, false, end, 0), 0);
		producer_retry_five(test, fix, first[i / 2], offsets);

		KUNIT_EXPECT_EQ(test, producer_send(fix, first[i / 2] + 10, &append), end);
		KUNIT_ASSERT_EQ(test, kbr_log_truncate(&fix->log, end), 0);
		KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 9), 0);
		producer_retry_five(test, fix, first[i / 2], offsets);
		fix_free(fix);
	}
}

/* If retention has removed the original, nothing proves that it was stored. */
static void producer_retry_removed(struct kunit *test)
{
	struct fix *fix = producer_log(test, 1024);
	s64 offsets[KBR_PRODUCER_BATCHES], end;

	producer_send_five(test, fix, 0, 30, offsets);
	end = kbr_log_end(&fix->log);
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, offsets[2]), 0);
	KUNIT_ASSERT_GT(test, kbr_log_retain(&fix->log, end, kbr_clock_now_ms()), 0);
	producer_restart(test, fix);
	offsets[0] = -EILSEQ;
	offsets[1] = -EILSEQ;
	producer_retry_five(test, fix, 0, offsets);
	fix_free(fix);
}

/* The search is bounded, and then a stored batch is refused like one that was never stored. */
static void producer_retry_far(struct kunit *test)
{
	struct fix *fix = producer_log(test, 1 << 20);
	struct kbr_append append;
	int i;

	for (i = 0; i < 9000; i++) {
		if (i == 100)
			KUNIT_ASSERT_EQ(test, producer_send(fix, 10, &append), 100);
		KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 10, 1000), 0);
	}
	KUNIT_ASSERT_EQ(test, producer_send(fix, 12, &append), 9002);
	producer_restart(test, fix);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 10, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 8, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 9004);
	fix_free(fix);
}

/* A retry gets its offset although two later leaders have taken many batches meanwhile. */
static void producer_retry_late(struct kunit *test)
{
	const struct fix_batch other = { .records = 2, .timestamp = 1001, .producer_id = 7 };
	s64 offsets[KBR_PRODUCER_BATCHES], later[KBR_PRODUCER_BATCHES], end;
	struct fix *fix = producer_log(test, 1 << 20);
	struct kbr_append append = {};
	int i, n;

	producer_send_five(test, fix, 0, 3, offsets);
	for (i = 1; i <= 2; i++) {
		KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 2 * i), 0);
		for (n = 0; n < 9000; n++)
			KUNIT_ASSERT_GE(test, fix_append_one(fix, 1, 10, 1000), 0);
		producer_send_five(test, fix, 10 * i, 0, later);
	}
	end = kbr_log_end(&fix->log);
	for (i = 0; i < KBR_PRODUCER_BATCHES; i++)
		KUNIT_EXPECT_EQ(test, producer_send(fix, 2 * i, &append), offsets[i]);
	/* The retries of one append share a budget. */
	fix_reset(fix);
	for (i = 0; i < 2; i++)
		KUNIT_ASSERT_TRUE(test, fix_add(fix, &(struct fix_batch){
			.records = 2, .timestamp = 1000, .producer_id = 7, .sequence = 2 * i }));
	KUNIT_EXPECT_EQ(test, fix_append(fix, &append), -EILSEQ);
	/* Other records with an old sequence are no retry. */
	fix_reset(fix);
	KUNIT_ASSERT_TRUE(test, fix_add(fix, &other));
	KUNIT_EXPECT_EQ(test, fix_append(fix, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), end);
	fix_free(fix);
}

/* A batch that an unknown producer's later batch has overtaken is not mistaken for a retry. */
static void producer_overtaken(struct kunit *test)
{
	struct fix *fix = producer_log(test, 1024);
	struct kbr_append append;

	KUNIT_ASSERT_EQ(test, kbr_log_restart(&fix->log, 100), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&fix->log, 9), 0);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 1, 10, 1000), 100);
	producer_restart(test, fix);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 4, &append), 101);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 0, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 2, &append), -EILSEQ);
	/* Recovery sees all batches since the snapshot, which did not know the producer. */
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	KUNIT_ASSERT_EQ(test, fix_crash(fix, U64_MAX), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 101, 100), 0);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 4, &append), 101);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 0, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 2, &append), -EILSEQ);
	/* A snapshot that knows the producer does not say how it began, nor does the log. */
	producer_restart(test, fix);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 0, &append), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_send(fix, 2, &append), -EILSEQ);
	fix_free(fix);
}

/* With too many on the machine, a large table forgets those that were idle longest, and a small one none. */
static void producer_all(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv, *small = kbr_producer_table_create(&producer_txns);
	struct kbr_producer_hit hit;
	s64 id;

	KUNIT_ASSERT_NOT_NULL(test, small);
	kbr_producers_all_max = 2 * KBR_PRODUCERS_FEW;
	for (id = 0; id < 3 * KBR_PRODUCERS_FEW; id++)
		KUNIT_EXPECT_EQ(test, producer_try(t, id, 0, 0, 1, &hit), 0);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 2 * KBR_PRODUCERS_FEW);
	for (id = 0; id < 100; id++)
		KUNIT_EXPECT_EQ(test, producer_try(small, id, 0, 0, 1, &hit), 0);
	kbr_producer_expire(small, 0, S32_MAX);
	kbr_producer_expire(t, 0, S32_MAX);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(small), 100);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), 2 * KBR_PRODUCERS_FEW - 100);
	KUNIT_EXPECT_EQ(test, producer_try(t, 3 * KBR_PRODUCERS_FEW - 1, 0, 0, 1, &hit), 1);
	kbr_producer_table_destroy(small);

	/* likewise where nothing is checked first: on a follower, and in recovery */
	small = kbr_producer_table_create(&producer_txns);
	for (id = 0; small && id < 2 * KBR_PRODUCERS_FEW; id++) {
		const struct kbr_batch batch = { .producer_id = id };

		KUNIT_EXPECT_EQ(test, kbr_producer_update(small, &batch), 0);
	}
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(small), KBR_PRODUCERS_FEW);
	kbr_producers_all_max = 0;
	kbr_producer_table_destroy(small);
}

/* Open transactions that are idle longest do not keep others from being forgotten. */
static void producer_idle_transactions(struct kunit *test)
{
	struct kbr_batch batch = { .attributes = KBR_BATCH_TRANSACTIONAL };
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;
	unsigned int count;
	s64 id;

	kbr_producers_all_max = KBR_PRODUCERS_FEW;
	for (; batch.producer_id < 200; batch.producer_id++, batch.base_offset++)
		KUNIT_EXPECT_EQ(test, kbr_producer_update(t, &batch), 0);
	for (id = 200; id < KBR_PRODUCERS_FEW; id++)
		KUNIT_EXPECT_EQ(test, producer_try(t, id, 0, 0, 1, &hit), 0);
	/* an append that fails leaves nothing of its own, though it passed over transactions */
	kbr_producer_begin(t);
	for (batch.producer_id = id; batch.producer_id < id + 2; batch.producer_id++)
		KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &batch, &hit), 0);
	kbr_producer_abort(t);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(t), KBR_PRODUCERS_FEW);
	for (; id < 3 * KBR_PRODUCERS_FEW; id++)
		KUNIT_EXPECT_EQ(test, producer_try(t, id, 0, 0, 1, &hit), 0);
	count = kbr_producer_table_count(t);
	KUNIT_EXPECT_LT(test, count, KBR_PRODUCERS_FEW + 20);
	kbr_producers_all_max = 0;
}

/* A table that is read again has room for what the old one had. The largest make room for others. */
static void producer_replaced(struct kunit *test)
{
	const unsigned int all = 2 * KBR_PRODUCERS_MANY;
	struct kbr_producer_table *new = kbr_producer_table_create(&producer_txns);
	struct kbr_batch batch = {};

	KUNIT_ASSERT_NOT_NULL(test, new);
	kbr_producers_all_max = all;
	for (batch.producer_id = 0; batch.producer_id < all; batch.producer_id++)
		kbr_producer_update(test->priv, &batch);
	kbr_producer_table_retire(test->priv);
	for (batch.producer_id = 0; batch.producer_id < all + 5; batch.producer_id++)
		kbr_producer_update(new, &batch);
	kbr_producer_table_destroy(test->priv);
	test->priv = new;
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(new), all);
	kbr_producer_expire(new, 0, S32_MAX);
	KUNIT_EXPECT_EQ(test, kbr_producer_table_count(new), all / 8 * 7);
	kbr_producers_all_max = 0;
}

/* Unverified batches with a producer's id neither fence its transactions nor void its guard. */
static void producer_foreign_batches(struct kunit *test)
{
	struct kbr_batch own = { .producer_id = 7, .attributes = KBR_BATCH_TRANSACTIONAL };
	struct kbr_batch foreign = { .producer_id = 7, .producer_epoch = S16_MAX };
	const struct kbr_txn_marker marker = { .producer_id = 7 };
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;
	u64 guard = 0;
	size_t len;
	s64 first;
	void *buf;
	int round;

	/* A follower sees both batches if its leader has forgotten the producer in between. */
	for (round = 0; round < 2; round++) {
		KUNIT_ASSERT_EQ(test, round ? kbr_producer_update(t, &foreign) :
					      kbr_producer_end(t, &own, &marker, &first), 0);
		KUNIT_ASSERT_EQ(test, kbr_producer_encode(t, &buf, &len), 0);
		kbr_producer_table_destroy(t);
		t = kbr_producer_table_create(&producer_txns);
		test->priv = t;
		KUNIT_ASSERT_NOT_NULL(test, t);
		KUNIT_EXPECT_EQ(test, kbr_producer_decode(t, buf, len), 0);
		kvfree(buf);
		KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &foreign, &hit), round ? 1 : -EUNATCH);
	}
	for (round = 0; round < 2; round++) {
		kbr_producer_begin(t);
		KUNIT_EXPECT_EQ(test, kbr_producer_check(t, &own, &hit), 0);
		KUNIT_EXPECT_EQ(test, kbr_producer_check_txn(t, &own, 1, &guard),
				round ? 0 : -ENOTCONN);
		kbr_producer_abort(t);
		KUNIT_EXPECT_EQ(test, kbr_producer_update(t, &foreign), 0);
	}
	own.base_sequence = 1;
	KUNIT_EXPECT_EQ(test, kbr_producer_check_first(t, &own), -EILSEQ);
	KUNIT_EXPECT_EQ(test, kbr_producer_check_marker(t, &marker), 0);
}

/* A producer's marker voids its guard, also if the producer is forgotten afterwards. */
static void producer_forgotten_guard(struct kunit *test)
{
	struct kbr_batch batch = { .producer_id = 7, .attributes = KBR_BATCH_TRANSACTIONAL };
	const struct kbr_txn_marker marker = { .producer_id = 7, .raised = true };
	struct kbr_producer_table *t = test->priv;
	struct kbr_producer_hit hit;
	u64 guard = 0;
	s64 first;
	int round;

	for (round = 0; round < 4; round++) {
		kbr_producer_begin(t);
		KUNIT_ASSERT_EQ(test, kbr_producer_check(t, &batch, &hit), 0);
		KUNIT_EXPECT_EQ(test, kbr_producer_check_txn(t, &batch, 0, &guard),
				round < 3 ? -ENOTCONN : 0);
		kbr_producer_abort(t);
		if (round > 1)
			continue;
		KUNIT_ASSERT_EQ(test, kbr_producer_end(t, &batch, &marker, &first), 0);
		kbr_producer_expire(t, S64_MAX, 0);
		if (!round)
			continue;
		/* as retention does with a table that is empty */
		kbr_producer_table_destroy(t);
		t = kbr_producer_table_create(&producer_txns);
		test->priv = t;
		KUNIT_ASSERT_NOT_NULL(test, t);
	}
}

static void producer_snapshot(struct kunit *test)
{
	struct kbr_producer_table *t = test->priv, *back;
	struct kbr_producer_hit hit;
	u8 *buf;
	void *out;
	size_t len;
	int i;

	for (i = 0; i < 4; i++) {
		KUNIT_EXPECT_EQ(test, producer_try(t, 7, 2, 10 * i, 10, &hit), 0);
		KUNIT_EXPECT_EQ(test, producer_try(t, 1LL << 40, 0, i, 1, &hit), 0);
	}
	KUNIT_ASSERT_EQ(test, kbr_producer_encode(t, &out, &len), 0);
	buf = out;
	KUNIT_EXPECT_EQ(test, len, (size_t)(10 + 2 * 46));
	KUNIT_EXPECT_EQ(test, buf[1], 1);	/* version */
	KUNIT_EXPECT_EQ(test, buf[9], 2);	/* count */
	/* producer 7: epoch 2, last sequence 39, offset delta 9 */
	KUNIT_EXPECT_EQ(test, buf[10 + 7], 7);
	KUNIT_EXPECT_EQ(test, buf[10 + 9], 2);
	KUNIT_EXPECT_EQ(test, buf[10 + 13], 39);
	KUNIT_EXPECT_EQ(test, buf[10 + 25], 9);

	back = kbr_producer_table_create(&producer_txns);
	KUNIT_ASSERT_NOT_NULL(test, back);
	KUNIT_EXPECT_EQ(test, kbr_producer_decode(back, buf, len), 0);
	/* The last batch is known again. The log is searched for those before it. */
	KUNIT_EXPECT_EQ(test, producer_try(back, 7, 2, 30, 10, &hit), 1);
	KUNIT_EXPECT_EQ(test, hit.base_offset, 33LL);
	KUNIT_EXPECT_EQ(test, producer_try(back, 7, 2, 20, 10, &hit), KBR_PRODUCER_EARLIER);
	KUNIT_EXPECT_EQ(test, hit.last_offset, 32LL);
	KUNIT_EXPECT_EQ(test, producer_try(back, 7, 2, 25, 10, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(back, 7, 2, 41, 10, &hit), -EILSEQ);
	KUNIT_EXPECT_EQ(test, producer_try(back, 7, 2, 40, 10, &hit), 0);
	kbr_producer_table_destroy(back);

	/* any byte that is wrong makes all of it useless */
	for (i = 0; i < len; i++) {
		back = kbr_producer_table_create(&producer_txns);
		KUNIT_ASSERT_NOT_NULL(test, back);
		buf[i] ^= 0x40;
		KUNIT_EXPECT_EQ_MSG(test, kbr_producer_decode(back, buf, len), -EBADMSG,
				    "byte %d", i);
		buf[i] ^= 0x40;
		kbr_producer_table_destroy(back);
	}
	back = kbr_producer_table_create(&producer_txns);
	KUNIT_ASSERT_NOT_NULL(test, back);
	for (i = 0; i < len; i++)
		KUNIT_EXPECT_EQ(test, kbr_producer_decode(back, buf, i), -EBADMSG);
	kbr_producer_table_destroy(back);
	kvfree(buf);
}

static struct kunit_case producer_cases[] = {
	KUNIT_CASE(producer_sequences),
	KUNIT_CASE(producer_wraps),
	KUNIT_CASE(producer_epochs),
	KUNIT_CASE(producer_window),
	KUNIT_CASE(producer_several_in_one),
	KUNIT_CASE(producer_many),
	KUNIT_CASE(producer_old_timestamps),
	KUNIT_CASE(producer_retry_after_load),
	KUNIT_CASE(producer_retry_removed),
	KUNIT_CASE(producer_retry_far),
	KUNIT_CASE(producer_retry_late),
	KUNIT_CASE(producer_overtaken),
	KUNIT_CASE(producer_all),
	KUNIT_CASE(producer_idle_transactions),
	KUNIT_CASE(producer_replaced),
	KUNIT_CASE(producer_foreign_batches),
	KUNIT_CASE(producer_forgotten_guard),
	KUNIT_CASE(producer_snapshot),
	{}
};

static struct kunit_suite producer_suite = {
	.name = "kbroker_producer",
	.init = producer_init,
	.exit = producer_exit,
	.test_cases = producer_cases,
};

kunit_test_suite(producer_suite);
