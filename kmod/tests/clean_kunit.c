// SPDX-License-Identifier: GPL-2.0-only
/*
 * Compaction of a log on the RAM disk: what stays and what goes, what readers, producers,
 * truncation and retention see of it, and losses of power at any moment.
 *
 * A failure of the simulation prints its seed. clean_seed=N runs only that seed,
 * clean_seeds=N runs more of them.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/prandom.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "codec/compress/pack.h"
#include "codec/record.h"
#include "storage/clean.h"
#include "storage/keymap.h"
#include "storage/txn_skip.h"
#include "tests/lib/log_fixture.h"

static unsigned long clean_seed;
module_param(clean_seed, ulong, 0444);
MODULE_PARM_DESC(clean_seed, "run this seed of the compaction's simulation only");

static unsigned int clean_seeds = 40;
module_param(clean_seeds, uint, 0444);
MODULE_PARM_DESC(clean_seeds, "how many seeds the compaction's simulation runs");

#define CLEAN_RECORDS_MAX	4096
#define CLEAN_KEYS		40
#define CLEAN_DAY_MS		(24LL * 3600 * 1000)

/* How a transaction has ended; the first two are also the keys of markers */
enum clean_fate {
	CLEAN_ABORTED,
	CLEAN_COMMITTED,
	CLEAN_OPEN,
};

/**
 * struct clean_record - one record that was written; its value is its offset
 * @key: its key
 * @tombstone: it has no value
 * @marker: it ends a transaction
 * @producer: of its transaction, -1 it is in none
 */
struct clean_record {
	u8 key;
	bool tombstone;
	bool marker;
	s16 producer;
};

/**
 * struct clean - a log of records with keys, and what it must hold
 * @fix: the log
 * @rnd: for the simulation
 * @model: what was written, by offset
 * @end: log end
 * @now_ms: clock of compaction
 * @acked: all below was synced
 * @point: recovery point on the disk
 * @start: log start on the disk
 * @cleaned: cleaner-offset-checkpoint on the disk
 * @dying: every call fails from some point on
 * @what: what went wrong, NULL nothing
 * @detail: numbers to go with it
 */
struct clean {
	struct fix *fix;
	struct rnd_state rnd;
	struct clean_record *model;
	s64 end;
	s64 now_ms;
	s64 acked;
	s64 point;
	s64 start;
	s64 cleaned;
	bool dying;
	const char *what;
	s64 detail[2];
};

static struct clean *clean_alloc(u64 seed)
{
	struct clean *c = kzalloc(sizeof(*c), GFP_KERNEL);

	if (!c)
		return NULL;
	c->model = kvcalloc(CLEAN_RECORDS_MAX, sizeof(*c->model), GFP_KERNEL);
	c->fix = fix_alloc(seed);
	prandom_seed_state(&c->rnd, seed);
	c->now_ms = 1000000;
	if (c->model && c->fix) {
		c->fix->config.compact = true;
		c->fix->config.retain = false;
		return c;
	}
	kvfree(c->model);
	kfree(c);
	return NULL;
}

static void clean_free(struct clean *c)
{
	fix_free(c->fix);
	kvfree(c->model);
	kfree(c);
}

static bool clean_expect(struct clean *c, bool ok, const char *what, s64 a, s64 b)
{
	if (!ok && !c->what) {
		c->what = what;
		c->detail[0] = a;
		c->detail[1] = b;
	}
	return ok;
}

static u32 clean_below(struct clean *c, u32 n)
{
	return prandom_u32_state(&c->rnd) % n;
}

/**
 * struct clean_batch - a batch to write
 * @count: records
 * @keys: the key of each
 * @tombstones: a bit for each that has no value
 * @pad: bytes of each value
 * @producer: -1 none
 * @sequence: of the first record
 * @attributes: KBR_BATCH_*, and the codec
 */
struct clean_batch {
	unsigned int count;
	u8 keys[16];
	u32 tombstones;
	u32 pad;
	s64 producer;
	s32 sequence;
	u16 attributes;
};

/* Compress the records of @batch, which is in the fixture's buffer; returns its new size or an error. */
static ssize_t clean_pack(struct clean *c, struct kbr_batch *batch)
{
	u8 *records = c->fix->buf + KBR_BATCH_HEADER_LEN;
	struct kbr_scratch work = { };
	ssize_t len;

	len = kbr_pack(kbr_batch_codec(batch), records, batch->size - KBR_BATCH_HEADER_LEN, c->fix->out, &work);
	kbr_scratch_release(&work);
	if (len < 0)
		return len;
	memcpy(records, c->fix->out, len);
	batch->size = KBR_BATCH_HEADER_LEN + len;
	return batch->size;
}

static int clean_append(struct clean *c, const struct clean_batch *b)
{
	struct kbr_batch_verdict *v = &c->fix->verdicts[0];
	struct kbr_record rec = { .timestamp = c->now_ms };
	bool control = b->attributes & KBR_BATCH_CONTROL;
	u8 marker[4] = { 0, 0, 0, b->keys[0] };
	struct kbr_batch_builder bld;
	struct kbr_append append;
	u8 *value = kzalloc(b->pad + sizeof(s64), GFP_KERNEL);
	unsigned int i;
	ssize_t size;
	s64 offset;
	int err = value ? 0 : -ENOMEM;

	fix_reset(c->fix);
	kbr_batch_builder_init(&bld, c->fix->buf, FIX_BUF_SIZE);
	for (i = 0; i < b->count && !err; i++) {
		offset = c->end + i;
		rec.key = control ? marker : &b->keys[i];
		rec.key_len = control ? sizeof(marker) : 1;
		memcpy(value, &offset, sizeof(offset));
		rec.value = b->tombstones & BIT(i) ? NULL : value;
		rec.value_len = rec.value ? b->pad + sizeof(offset) : 0;
		err = kbr_batch_builder_add(&bld, &rec);
	}
	kfree(value);
	if (err)
		return err;
	size = kbr_batch_builder_finish(&bld);
	memset(v, 0, sizeof(*v));
	if (kbr_batch_decode(&v->batch, c->fix->buf, size))
		return -EINVAL;
	v->batch.attributes |= b->attributes;
	if (kbr_batch_codec(&v->batch) != KBR_CODEC_NONE)
		size = clean_pack(c, &v->batch);
	if (size < 0)
		return size;
	v->batch.producer_id = b->producer;
	v->batch.producer_epoch = b->producer < 0 ? -1 : 0;
	v->batch.base_sequence = b->producer < 0 || control ? -1 : b->sequence;
	kbr_batch_encode_header(&v->batch, c->fix->buf);
	kbr_batch_seal(c->fix->buf, size);
	if (kbr_batch_decode(&v->batch, c->fix->buf, size))
		return -EINVAL;
	v->record = -1;
	v->max_timestamp = v->batch.max_timestamp;
	c->fix->batches = 1;
	c->fix->len = size;
	/* also if it fails: a crash may bring it back then */
	for (i = 0; i < b->count; i++) {
		c->model[c->end + i].key = b->keys[i];
		c->model[c->end + i].tombstone = b->tombstones & BIT(i);
		c->model[c->end + i].marker = control;
		c->model[c->end + i].producer = b->attributes & KBR_BATCH_TRANSACTIONAL ? b->producer : -1;
	}
	if (control) {
		/* only a replica has markers to append: those of its leader */
		kbr_batch_stamp(c->fix->buf, c->end, 0);
		v->batch.base_offset = c->end;
		v->batch.leader_epoch = 0;
		append = (struct kbr_append) {
			.buf = c->fix->buf, .len = size, .verdicts = v, .batches = 1,
			.as_follower = true, .follows = c->end, .now_ms = c->now_ms,
		};
		err = kbr_log_append(&c->fix->log, &append, false);
	} else {
		err = fix_append(c->fix, &append);
	}
	if (err || append.duplicate)
		return err ?: 1;
	c->end = kbr_log_end(&c->fix->log);
	return 0;
}

/* What became of the transaction of the record at @offset; one that is in none counts as committed. */
static enum clean_fate clean_fate(const struct clean *c, s64 offset)
{
	s16 producer = c->model[offset].producer;

	if (producer < 0)
		return CLEAN_COMMITTED;
	for (; offset < c->end; offset++)
		if (c->model[offset].marker && c->model[offset].producer == producer)
			return c->model[offset].key;
	return CLEAN_OPEN;
}

/* Is the record at @offset one that readers of committed records get? */
static bool clean_counts(const struct clean *c, s64 offset)
{
	return !c->model[offset].marker && clean_fate(c, offset) == CLEAN_COMMITTED;
}

static int clean_end_txn(struct clean *c, s64 producer, enum clean_fate fate)
{
	const struct clean_batch marker = {
		.count = 1, .keys = { fate }, .producer = producer,
		.attributes = KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL,
	};

	return clean_append(c, &marker);
}

/* @count records in batches of one, with the keys 0 to @keys - 1 again and again */
static void clean_fill(struct kunit *test, struct clean *c, unsigned int count, unsigned int keys)
{
	struct clean_batch b = { .count = 1, .pad = 500, .producer = -1 };
	unsigned int i;

	for (i = 0; i < count; i++) {
		b.keys[0] = i % keys;
		KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	}
}

static void clean_limits(struct clean *c, struct kbr_log_clean_limits *limits)
{
	*limits = (struct kbr_log_clean_limits) {
		.end = min(c->point, c->acked),
		.now_ms = c->now_ms,
		.tombstones_below = S64_MAX,
		.map_bytes = 1 << 20,
		.keep_epochs = c->fix->replica,
	};
}

/* All there is to compact, in steps of @budget bytes; returns an error or 0 */
static int clean_pass_paced(struct clean *c, size_t budget, struct kbr_clean_pace *pace)
{
	struct kbr_log_clean_limits limits;
	size_t bytes;
	int ret;

	clean_limits(c, &limits);
	limits.pace = pace;
	do {
		ret = kbr_log_clean(&c->fix->log, &limits, budget, &bytes);
	} while (ret > 0);
	return ret;
}

static int clean_pass(struct clean *c, size_t budget)
{
	return clean_pass_paced(c, budget, NULL);
}

/* Everything is on the disk, and the checkpoints say so. */
static void clean_checkpoint(struct clean *c)
{
	kbr_log_sync_now(&c->fix->log);
	c->acked = kbr_log_synced(&c->fix->log);
	c->point = kbr_log_checkpoint(&c->fix->log);
	c->start = kbr_log_start(&c->fix->log);
	c->cleaned = kbr_log_cleaned(&c->fix->log);
}

/**
 * struct clean_found - what is in the log
 * @there: a bit for each offset
 * @records: how many there are
 * @batches: batches, emptied ones included
 * @emptied: batches without records
 */
struct clean_found {
	unsigned long there[BITS_TO_LONGS(CLEAN_RECORDS_MAX)];
	unsigned int records;
	unsigned int batches;
	unsigned int emptied;
};

static void clean_check_record(struct clean *c, const struct kbr_record *rec,
			       struct clean_found *found)
{
	const struct clean_record *want = &c->model[rec->offset];
	s64 value = -1;

	if (rec->value && rec->value_len >= sizeof(value))
		memcpy(&value, rec->value, sizeof(value));
	clean_expect(c, rec->key_len == 1 && rec->key[0] == want->key, "another key", rec->offset,
		     want->key);
	clean_expect(c, want->tombstone ? !rec->value : value == rec->offset, "another value",
		     rec->offset, value);
	__set_bit(rec->offset, found->there);
	found->records++;
}

/* The log lists the transaction of @batch, which may be emptied, as aborted if and only if it was. */
static void clean_check_txn(struct clean *c, const struct kbr_batch *batch)
{
	s64 last = kbr_batch_last_offset(batch);
	struct kbr_aborted_list list = { .txn = NULL };
	enum clean_fate fate = clean_fate(c, last);
	int err;

	err = kbr_aborts_list(&c->fix->log, last, S64_MAX, &list);
	kbr_aborted_list_sort(&list);
	clean_expect(c, !err, "aborted transactions can't be read", last, err);
	clean_expect(c, !!kbr_aborted_list_find(&list, batch) == (fate == CLEAN_ABORTED),
		     "the list of aborted transactions is wrong", last, fate);
	kvfree(list.txn);
}

/* Read the log in pieces of @max bytes: what is there was written there. */
static void clean_read(struct clean *c, size_t max, struct clean_found *found)
{
	struct kbr_log_pos pos = { .offset = kbr_log_start(&c->fix->log) };
	s64 last = -1;
	struct kbr_batch batch;
	struct kbr_record_iter it;
	struct kbr_record rec;
	ssize_t len;
	size_t at;
	int ret;

	memset(found, 0, sizeof(*found));
	while ((len = fix_read(c->fix, &pos, S64_MAX, max)) > 0 || len == -EMSGSIZE) {
		if (len < 0 && max < FIX_BUF_SIZE) {
			max *= 2;
			continue;
		}
		for (at = 0; at < len && !c->what; at += batch.size) {
			if (!clean_expect(c, !kbr_batch_decode(&batch, c->fix->out + at, len - at) &&
					  batch.size <= len - at &&
					  !kbr_batch_check_crc(c->fix->out + at, batch.size),
					  "no batch", pos.offset, at))
				return;
			clean_expect(c, batch.base_offset > last, "offsets fall", batch.base_offset,
				     last);
			last = kbr_batch_last_offset(&batch);
			found->batches++;
			found->emptied += !batch.records_count;
			if (batch.attributes & KBR_BATCH_CONTROL)
				continue;
			if (batch.attributes & KBR_BATCH_TRANSACTIONAL)
				clean_check_txn(c, &batch);
			kbr_record_iter_init(&it, &batch, c->fix->out + at + KBR_BATCH_HEADER_LEN,
					     batch.size - KBR_BATCH_HEADER_LEN);
			while ((ret = kbr_record_next(&it, &rec)) > 0)
				clean_check_record(c, &rec, found);
			clean_expect(c, !ret, "a bad record", batch.base_offset, ret);
		}
		/* behind the last batch, or already behind the gap that follows it */
		clean_expect(c, pos.offset > last, "the reader is elsewhere", pos.offset, last);
		last = pos.offset - 1;
		if (c->what)
			return;
	}
	clean_expect(c, !len && pos.offset == kbr_log_end(&c->fix->log), "the reader stops early",
		     len, pos.offset);
}

/* The newest record of each key is there, a tombstone maybe not; then nothing it deletes is. */
static void clean_check(struct clean *c)
{
	s64 newest[CLEAN_KEYS], start = kbr_log_start(&c->fix->log), at;
	struct clean_found *found = kmalloc(sizeof(*found), GFP_KERNEL);
	unsigned int key;

	if (!found)
		return;
	clean_read(c, 64 + clean_below(c, 40000), found);
	memset(newest, -1, sizeof(newest));
	for (at = start; at < c->end && !c->what; at++)
		if (clean_counts(c, at))
			newest[c->model[at].key] = at;
	for (key = 0; key < CLEAN_KEYS && !c->what; key++)
		if (newest[key] >= 0 && !test_bit(newest[key], found->there))
			clean_expect(c, c->model[newest[key]].tombstone, "a key is lost", key,
				     newest[key]);
	for (at = start; at < c->end && !c->what; at++) {
		key = c->model[at].key;
		if (test_bit(at, found->there) && newest[key] != at && clean_counts(c, at))
			clean_expect(c, test_bit(newest[key], found->there),
				     "a deleted key is back", key, at);
	}
	if (!c->what)
		c->what = fix_check_indexes(c->fix);
	kfree(found);
}

/* Below what was compacted each key is there once. */
static void clean_check_clean(struct clean *c)
{
	struct clean_found *found = kmalloc(sizeof(*found), GFP_KERNEL);
	s64 newest[CLEAN_KEYS], at;

	if (!found)
		return;
	clean_read(c, FIX_BUF_SIZE, found);
	memset(newest, -1, sizeof(newest));
	for (at = kbr_log_start(&c->fix->log); at < kbr_log_cleaned(&c->fix->log); at++) {
		if (!test_bit(at, found->there))
			continue;
		clean_expect(c, newest[c->model[at].key] < 0, "a superseded record stayed",
			     newest[c->model[at].key], at);
		newest[c->model[at].key] = at;
	}
	kfree(found);
}

static void clean_ok(struct kunit *test, const struct clean *c)
{
	KUNIT_ASSERT_NULL_MSG(test, c->what, "%s (%lld, %lld)", c->what, c->detail[0], c->detail[1]);
}

static struct clean *clean_begin(struct kunit *test, unsigned int count, unsigned int keys)
{
	struct clean *c = clean_alloc(1);

	KUNIT_ASSERT_NOT_NULL(test, c);
	test->priv = c;
	KUNIT_ASSERT_EQ(test, fix_create(c->fix), 0);
	clean_fill(test, c, count, keys);
	clean_checkpoint(c);
	return c;
}

static unsigned int clean_segments(struct clean *c)
{
	struct kbr_log_stats stats;

	kbr_log_get_stats(&c->fix->log, &stats);
	return stats.segments;
}

/* ---- tests ---- */

static void clean_test_keymap(struct kunit *test)
{
	struct kbr_keymap *map = kbr_keymap_create(1000, 1 << 20);
	unsigned int i, room = 0;

	KUNIT_ASSERT_NOT_NULL(test, map);
	for (i = 0; i < 1000; i++)
		KUNIT_ASSERT_EQ(test, kbr_keymap_put(map, (u8 *)&i, sizeof(i), i), 0);
	for (i = 0; i < 1000; i++)
		KUNIT_ASSERT_EQ(test, kbr_keymap_put(map, (u8 *)&i, sizeof(i), 5000 + i), 0);
	for (i = 0; i < 2000; i++)
		KUNIT_ASSERT_EQ(test, kbr_keymap_find(map, (u8 *)&i, sizeof(i)),
				i < 1000 ? 5000LL + i : -1LL);
	KUNIT_EXPECT_EQ(test, kbr_keymap_find(map, (u8 *)&i, 0), -1LL);
	kbr_keymap_destroy(map);
	/* as many as the memory allows */
	map = kbr_keymap_create(1000000, 24000);
	KUNIT_ASSERT_NOT_NULL(test, map);
	while (!kbr_keymap_put(map, (u8 *)&room, sizeof(room), room))
		room++;
	KUNIT_EXPECT_EQ(test, room, 750);
	i = 7;
	KUNIT_EXPECT_EQ(test, kbr_keymap_put(map, (u8 *)&i, sizeof(i), 9999), 0);
	kbr_keymap_destroy(map);
}

static void clean_test_newest(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	struct clean_found *found = kunit_kzalloc(test, sizeof(*found), GFP_KERNEL);
	struct kbr_log_pos pos = { .offset = 5 };
	unsigned int before = clean_segments(c);
	u64 size = kbr_log_size(&c->fix->log);
	struct kbr_batch batch;

	KUNIT_ASSERT_NOT_NULL(test, found);
	KUNIT_EXPECT_GT(test, before, 10);
	KUNIT_EXPECT_EQ(test, clean_pass(c, 1000), 0);
	clean_check(c);
	clean_check_clean(c);
	clean_ok(test, c);
	clean_read(c, FIX_BUF_SIZE, found);
	clean_ok(test, c);
	/* those of the last segment, ten below it, and the batch that ends the segment before */
	KUNIT_EXPECT_LE(test, found->records, 400 - kbr_log_cleaned(&c->fix->log) + 10);
	KUNIT_EXPECT_LT(test, kbr_log_size(&c->fix->log), size / 5);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&c->fix->log), 400LL);
	/* who asks for a record that is gone gets the next one */
	KUNIT_ASSERT_GT(test, fix_read(c->fix, &pos, S64_MAX, 1000), (ssize_t)0);
	KUNIT_ASSERT_EQ(test, kbr_batch_decode(&batch, c->fix->out, 1000), 0);
	KUNIT_EXPECT_GT(test, batch.base_offset, 5LL);
	/* there is nothing left to do, and nothing of it left behind */
	KUNIT_EXPECT_EQ(test, clean_pass(c, 1000), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.log.cleaned"));
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.log.swap"));
	/* the same after a clean stop, and after a crash */
	KUNIT_ASSERT_EQ(test, fix_close(c->fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, true, 400, 0), 0);
	KUNIT_EXPECT_TRUE(test, c->fix->report.clean);
	clean_check(c);
	KUNIT_ASSERT_EQ(test, fix_crash(c->fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, false, c->point, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&c->fix->log), 400LL);
	clean_check(c);
	/* the next pass puts the segments together that have become small */
	clean_fill(test, c, 100, 10);
	clean_checkpoint(c);
	KUNIT_EXPECT_EQ(test, clean_pass(c, 1000), 0);
	KUNIT_EXPECT_LT(test, clean_segments(c), before / 2);
	clean_check(c);
	clean_ok(test, c);
}

/* A tombstone goes a day after compaction came to it, and then what it deletes is gone, too. */
/* With "compact,delete", records expire by their arrival, although they were rewritten later. */
static void clean_test_age(struct kunit *test)
{
	struct clean *c = clean_begin(test, 0, 10);
	struct kbr_log *log = &c->fix->log;
	s64 day, now_ms;

	c->fix->config.retain = true;
	c->fix->config.retention_ms = 7 * CLEAN_DAY_MS;
	kbr_clock_set_fake(&now_ms);
	for (day = 100; day <= 104; day += 2) {
		WRITE_ONCE(now_ms, day * CLEAN_DAY_MS);
		clean_fill(test, c, 10, 5);
		KUNIT_EXPECT_EQ(test, kbr_log_roll(log, 0), 0);
	}
	WRITE_ONCE(now_ms, 106 * CLEAN_DAY_MS);
	clean_checkpoint(c);
	KUNIT_EXPECT_EQ(test, clean_pass(c, 1000), 0);
	KUNIT_EXPECT_EQ(test, clean_segments(c), 4);
	for (day = 107; day <= 111; day += 2) {
		KUNIT_EXPECT_EQ(test, kbr_log_retain(log, c->acked, day * CLEAN_DAY_MS), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_retain(log, c->acked, day * CLEAN_DAY_MS + 1), 1);
	}
	kbr_clock_set_fake(NULL);
}

static void clean_test_tombstones(struct kunit *test)
{
	struct clean *c = clean_begin(test, 100, 10);
	struct clean_batch b = {
		.count = 1, .keys = { 3 }, .tombstones = 1, .pad = 500, .producer = -1,
	};
	struct clean_found *found = kunit_kzalloc(test, sizeof(*found), GFP_KERNEL);
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, found);
	KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	for (i = 0; i < 4; i++) {
		b.keys[0] = 20;
		b.tombstones = 0;
		b.pad = 15000;
		KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
		clean_checkpoint(c);
		KUNIT_ASSERT_EQ(test, clean_pass(c, 100000), 0);
		clean_check(c);
		clean_read(c, FIX_BUF_SIZE, found);
		clean_ok(test, c);
		KUNIT_EXPECT_EQ(test, test_bit(100, found->there), i < 3);
		KUNIT_EXPECT_FALSE(test, i && test_bit(93, found->there));
		c->now_ms += i == 1 ? CLEAN_DAY_MS - 2 : 1;
	}
}

/* With memory for few keys it takes several passes. */
static void clean_test_little_memory(struct kunit *test)
{
	struct clean *c = clean_begin(test, 1000, 40);
	struct kbr_log_clean_limits limits;
	s64 cleaned = 0;
	size_t bytes;
	unsigned int i;
	int ret;

	clean_limits(c, &limits);
	/* the smallest map has room for 48 keys */
	limits.map_bytes = 1;
	for (i = 0; i < 100 && kbr_log_cleaned(&c->fix->log) < 900; i++) {
		do {
			ret = kbr_log_clean(&c->fix->log, &limits, 5000, &bytes);
		} while (ret > 0);
		KUNIT_ASSERT_EQ(test, ret, 0);
		KUNIT_ASSERT_GT(test, kbr_log_cleaned(&c->fix->log), cleaned);
		cleaned = kbr_log_cleaned(&c->fix->log);
		clean_check(c);
		clean_check_clean(c);
		clean_ok(test, c);
	}
	KUNIT_EXPECT_GE(test, cleaned, 900LL);
}

static unsigned int clean_count_steps(struct kunit *test, struct clean *c, size_t budget)
{
	struct kbr_log_clean_limits limits;
	unsigned int steps = 1;
	size_t bytes;
	int ret;

	KUNIT_ASSERT_EQ(test, kbr_log_roll(&c->fix->log, 0), 0);
	clean_checkpoint(c);
	clean_limits(c, &limits);
	while ((ret = kbr_log_clean(&c->fix->log, &limits, budget, &bytes)) > 0)
		steps++;
	KUNIT_EXPECT_EQ(test, ret, 0);
	KUNIT_EXPECT_EQ(test, kbr_log_cleaned(&c->fix->log), c->end);
	return steps;
}

/* Batches that are small on the disk and large when unpacked take a step each, for keys and to be written. */
static void clean_test_steps_unpacked(struct kunit *test)
{
	const struct clean_batch b = { .count = 1, .pad = 100000, .producer = -1, .attributes = KBR_CODEC_SNAPPY };
	struct clean *c = clean_begin(test, 0, 1);
	unsigned int i;

	c->fix->config.segment_bytes = 1 << 20;
	for (i = 0; i < 6; i++)
		KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	KUNIT_ASSERT_LT(test, 3 * kbr_log_size(&c->fix->log), 100000ULL);
	KUNIT_EXPECT_GE(test, clean_count_steps(test, c, 100000), 12U);
}

/* Nor does one step swap any number of small segments. */
static void clean_test_steps_segments(struct kunit *test)
{
	struct clean *c = clean_begin(test, 0, 1);

	c->fix->config.segment_bytes = 600;
	clean_fill(test, c, 20, 1);
	KUNIT_EXPECT_GE(test, clean_count_steps(test, c, 100000), 10U);
}

/* A producer's last batch stays, so that its repeats are known even without a snapshot. */
static void clean_test_producers(struct kunit *test)
{
	struct clean *c = clean_begin(test, 0, 1);
	struct clean_batch b = { .count = 2, .keys = { 1, 2 }, .pad = 10, .producer = 77 };
	struct clean_found *found = kunit_kzalloc(test, sizeof(*found), GFP_KERNEL);
	unsigned int i;

	KUNIT_ASSERT_NOT_NULL(test, found);
	for (i = 0; i < 3; i++, b.sequence += 2)
		KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	clean_fill(test, c, 100, 10);
	clean_checkpoint(c);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 100000), 0);
	clean_read(c, FIX_BUF_SIZE, found);
	clean_ok(test, c);
	KUNIT_EXPECT_GE(test, found->emptied, 1);
	mutex_lock(&c->fix->log.lock);
	KUNIT_EXPECT_EQ(test, kbr_log_drop_snapshots_locked(&c->fix->log), 0);
	mutex_unlock(&c->fix->log.lock);
	KUNIT_ASSERT_EQ(test, fix_crash(c->fix, U64_MAX), 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, false, c->point, 0), 0);
	b.sequence -= 2;
	KUNIT_EXPECT_EQ(test, clean_append(c, &b), 1);
	b.sequence += 4;
	KUNIT_EXPECT_EQ(test, clean_append(c, &b), -EILSEQ);
}

/* Data of an aborted transaction goes, that of a committed one stays; so do markers as long as they are of use. */
static void clean_test_transactions(struct kunit *test)
{
	struct clean *c = clean_begin(test, 0, 1);
	struct clean_batch data = {
		.count = 2, .keys = { 1, 2 }, .pad = 10, .producer = 5,
		.attributes = KBR_BATCH_TRANSACTIONAL,
	};
	struct clean_batch marker = {
		.count = 1, .producer = 5, .attributes = KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL,
	};
	struct clean_found *found = kunit_kzalloc(test, sizeof(*found), GFP_KERNEL);
	struct kbr_log_clean_limits limits;
	struct kbr_log_dirt dirt;

	KUNIT_ASSERT_NOT_NULL(test, found);
	/* 0, 1 committed by 2; 3, 4 aborted by 5 */
	KUNIT_ASSERT_EQ(test, clean_append(c, &data), 0);
	marker.keys[0] = 1;
	KUNIT_ASSERT_EQ(test, clean_append(c, &marker), 0);
	data.sequence = 2;
	KUNIT_ASSERT_EQ(test, clean_append(c, &data), 0);
	/* an open transaction holds compaction up */
	c->fix->config.segment_bytes = 100;
	clean_checkpoint(c);
	clean_limits(c, &limits);
	limits.end = S64_MAX;
	KUNIT_ASSERT_EQ(test, kbr_log_get_dirt(&c->fix->log, &limits, &dirt), 0);
	KUNIT_EXPECT_EQ(test, dirt.to, 0LL);
	c->fix->config.segment_bytes = 16384;
	marker.keys[0] = 0;
	KUNIT_ASSERT_EQ(test, clean_append(c, &marker), 0);
	clean_fill(test, c, 100, 1);
	clean_checkpoint(c);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 100), 0);
	clean_read(c, FIX_BUF_SIZE, found);
	clean_ok(test, c);
	KUNIT_EXPECT_TRUE(test, test_bit(0, found->there));
	KUNIT_EXPECT_TRUE(test, test_bit(1, found->there));
	KUNIT_EXPECT_FALSE(test, test_bit(3, found->there));
	KUNIT_EXPECT_FALSE(test, test_bit(4, found->there));
	/* the marker of what was removed is still known for what it is */
	KUNIT_EXPECT_TRUE(test, fix_exists(c->fix, "00000000000000000000.txnindex"));
}

/* An aborted value must not supersede a committed one because its index has changed, before or after a pass. */
static void clean_test_damaged_txnindex(struct kunit *test)
{
	const char *path = FIX_NAME "/00000000000000000000.txnindex";
	struct clean_found *found = kunit_kzalloc(test, sizeof(*found), GFP_KERNEL);
	struct clean_batch data = {
		.count = 2, .keys = { 1, 2 }, .pad = 10, .producer = 5, .attributes = KBR_BATCH_TRANSACTIONAL,
	};
	struct clean_batch marker = {
		.count = 1, .keys = { 1 }, .producer = 5, .attributes = KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL,
	};
	struct clean *c = clean_begin(test, 0, 1);
	struct kbr_aborted_list list = {};
	s64 end;

	KUNIT_ASSERT_NOT_NULL(test, found);
	/* 0, 1 committed by 2; 3, 4 aborted by 5 */
	KUNIT_ASSERT_EQ(test, clean_append(c, &data) ?: clean_append(c, &marker), 0);
	data.sequence = 2;
	marker.keys[0] = 0;
	KUNIT_ASSERT_EQ(test, clean_append(c, &data), 0);
	KUNIT_ASSERT_EQ(test, clean_append(c, &marker), 0);
	clean_fill(test, c, 100, 1);
	clean_checkpoint(c);
	/* The entry names another producer. */
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(c->fix->dir, path, 9, 1), 0);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 100), 0);
	clean_read(c, FIX_BUF_SIZE, found);
	KUNIT_EXPECT_TRUE(test, test_bit(0, found->there));
	KUNIT_EXPECT_FALSE(test, test_bit(3, found->there));
	clean_ok(test, c);
	/* The index of the new segment is protected without a checkpoint. */
	end = kbr_log_end(&c->fix->log);
	KUNIT_ASSERT_EQ(test, fix_crash(c->fix, 0) ?: kbr_dir_unlink(c->fix->dir, path), 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, false, end, 0), 0);
	KUNIT_ASSERT_EQ(test, kbr_aborts_list(&c->fix->log, 0, S64_MAX, &list), 0);
	KUNIT_EXPECT_TRUE(test, list.count == 1 && list.txn[0].producer == 5 && list.txn[0].last == 5);
	kvfree(list.txn);
}

/* A new segment without aborted transactions does not keep the list of the old one. */
static void clean_test_old_txnindex(struct kunit *test)
{
	const struct kbr_txn_disk aborted = {
		.producer = cpu_to_be64(99), .first = cpu_to_be64(3), .last = cpu_to_be64(5),
		.stable = cpu_to_be64(3),
	};
	struct clean *c = clean_begin(test, 400, 10);
	struct kbr_file *file;

	KUNIT_ASSERT_EQ(test, kbr_file_open(c->fix->dir, FIX_NAME "/00000000000000000000.txnindex",
					    KBR_FILE_CREATE, &file), 0);
	KUNIT_ASSERT_EQ(test, kbr_file_write(file, &aborted, sizeof(aborted), 0), 0);
	kbr_file_close(file);
	clean_checkpoint(c);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 10000), 0);
	clean_ok(test, c);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.txnindex"));
}

/* Where the log is cut, no pass goes on, and nothing that was cut comes back. */
static void clean_test_cut(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	struct kbr_log_clean_limits limits;
	size_t bytes;
	int ret;

	clean_limits(c, &limits);
	do {
		ret = kbr_log_clean(&c->fix->log, &limits, 10000, &bytes);
	} while (ret > 0 && !fix_exists(c->fix, "00000000000000000000.log.cleaned"));
	KUNIT_ASSERT_EQ(test, ret, 1);
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&c->fix->log, 200), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.log.cleaned"));
	KUNIT_EXPECT_EQ(test, kbr_log_end(&c->fix->log), 200LL);
	c->end = 200;
	clean_checkpoint(c);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 10000), 0);
	clean_check(c);
	clean_ok(test, c);
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&c->fix->log, 100), 0);
	KUNIT_EXPECT_LE(test, kbr_log_cleaned(&c->fix->log), 100LL);
	KUNIT_ASSERT_EQ(test, kbr_log_restart(&c->fix->log, 50), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&c->fix->log), 50LL);
}

/*
 * A follower's log is cut in a gap that compaction has left: it ends behind the batch before, so that
 * a start does not miss the records between.
 */
static void clean_test_cut_gap(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	struct kbr_log *log = &c->fix->log;
	s64 to, at, left = 400;

	c->fix->replica = true;
	KUNIT_ASSERT_EQ(test, clean_pass(c, 10000), 0);
	clean_checkpoint(c);
	/* During a truncation no compaction runs, and the checkpoints record no higher offset. */
	for (to = 395; to > 0; to -= 13) {
		kbr_log_limit_checkpoint(log, to);
		at = to;
		KUNIT_EXPECT_EQ(test, kbr_log_find_cut(log, &at), 0);
		KUNIT_EXPECT_LE(test, at, to);
		kbr_log_limit_checkpoint(log, at);
		KUNIT_EXPECT_EQ(test, clean_pass(c, 10000), 0);
		KUNIT_EXPECT_LE(test, kbr_log_note_cleaned(log), at);
		KUNIT_ASSERT_EQ(test, kbr_log_truncate(log, to), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_end(log), min(at, left));
		left = kbr_log_end(log);
		/* the policy is another one when it starts again, and the power was lost */
		c->fix->config.compact = to & 1;
		KUNIT_ASSERT_EQ(test, fix_crash(c->fix, U64_MAX), 0);
		KUNIT_ASSERT_EQ(test, fix_open(c->fix, false, left, 0), 0);
		KUNIT_EXPECT_EQ(test, c->fix->report.damaged_offset, -1LL);
		KUNIT_EXPECT_EQ(test, kbr_log_end(log), left);
		kbr_log_set_cleaned(log, left);
	}
	KUNIT_EXPECT_LT(test, left, 20LL);
}

/* Append all that @c has to @copy, as its follower does. */
static void clean_copy(struct kunit *test, struct clean *c, struct fix *copy)
{
	struct kbr_log_pos pos = { .offset = kbr_log_start(&c->fix->log) };
	struct kbr_batch_verdict *v = &copy->verdicts[0];
	struct kbr_append append;
	ssize_t len;
	size_t at;

	while ((len = fix_read(c->fix, &pos, S64_MAX, 4000)) > 0) {
		for (at = 0; at < len; at += v->batch.size) {
			KUNIT_ASSERT_EQ(test, kbr_batch_decode(&v->batch, c->fix->out + at, len - at), 0);
			v->record = -1;
			v->max_timestamp = v->batch.max_timestamp;
			append = (struct kbr_append) {
				.buf = c->fix->out + at, .len = v->batch.size, .verdicts = v,
				.batches = 1, .as_follower = true, .follows = kbr_log_end(&copy->log),
			};
			KUNIT_ASSERT_EQ(test, kbr_log_append(&copy->log, &append, false), 0);
		}
	}
	KUNIT_ASSERT_EQ(test, len, (ssize_t)0);
	KUNIT_ASSERT_EQ(test, kbr_log_end(&copy->log), kbr_log_end(&c->fix->log));
}

/* A replica that is copied from a compacted log knows as well as that where leader epochs end. */
static void clean_test_copy(struct kunit *test)
{
	struct clean *c = clean_alloc(1);
	struct fix *copy = fix_alloc(2);
	s64 end, copied;
	s32 epoch, found;

	KUNIT_ASSERT_NOT_NULL(test, c);
	KUNIT_ASSERT_NOT_NULL(test, copy);
	test->priv = c;
	c->fix->replica = true;
	copy->replica = true;
	KUNIT_ASSERT_EQ(test, fix_create(c->fix), 0);
	KUNIT_ASSERT_EQ(test, fix_create(copy), 0);
	for (epoch = 0; epoch < 12; epoch++) {
		KUNIT_ASSERT_EQ(test, kbr_log_set_epoch(&c->fix->log, 3 * epoch), 0);
		clean_fill(test, c, 30 + epoch, 5);
	}
	clean_checkpoint(c);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 10000), 0);
	KUNIT_ASSERT_GT(test, kbr_log_cleaned(&c->fix->log), 300LL);
	clean_copy(test, c, copy);
	for (epoch = 0; epoch < 36; epoch++) {
		kbr_log_epoch_end(&c->fix->log, epoch, &found, &end);
		kbr_log_epoch_end(&copy->log, epoch, &found, &copied);
		KUNIT_EXPECT_EQ_MSG(test, copied, end, "%d", epoch);
	}
	/* and it holds the same */
	swap(c->fix, copy);
	clean_check(c);
	clean_ok(test, c);
	fix_free(copy);
}

/* The disk fails after the new segment is in place: readers have it, and it is put right later. */
static void clean_test_failed_swap(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	unsigned int i;

	for (i = 0; i < 8; i++) {
		kbr_ram_fail(c->fix->dir, KBR_RAM_RENAME | KBR_RAM_SYNC_DIR | KBR_RAM_UNLINK, i, 0,
			     -EIO, NULL);
		KUNIT_EXPECT_EQ(test, clean_pass(c, 10000), -EIO);
		/* retention waits, or a crash would bring back what it removes */
		KUNIT_EXPECT_EQ(test, kbr_log_retain(&c->fix->log, c->acked, c->now_ms), -EIO);
		kbr_log_env_trim(&c->fix->env, 0);
		clean_check(c);
		clean_ok(test, c);
		kbr_ram_heal(c->fix->dir);
	}
	KUNIT_EXPECT_EQ(test, clean_pass(c, 10000), 0);
	clean_check(c);
	clean_check_clean(c);
	clean_ok(test, c);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.log.swap"));
	/* one sync that fails: the next attempt takes nothing of the new segment for an old one */
	for (i = 0; i < 4; i++) {
		clean_fill(test, c, 100, 10);
		clean_checkpoint(c);
		kbr_ram_fail(c->fix->dir, KBR_RAM_SYNC_DIR, i, 1, -EIO, NULL);
		KUNIT_EXPECT_EQ(test, clean_pass(c, 10000), -EIO);
		kbr_ram_heal(c->fix->dir);
		KUNIT_EXPECT_GE(test, kbr_log_retain(&c->fix->log, c->acked, c->now_ms), 0);
		kbr_log_env_trim(&c->fix->env, 0);
		KUNIT_EXPECT_TRUE(test, fix_exists(c->fix, "00000000000000000000.log"));
		KUNIT_EXPECT_TRUE(test, fix_exists(c->fix, "00000000000000000000.index"));
		clean_check(c);
		clean_ok(test, c);
	}
}

/* A reader that has begun with an old segment ends with it, others go on behind it. */
static void clean_test_readers(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	struct kbr_log_pos pos = { .offset = 3 }, scrub = { };
	struct kbr_log_damage damage = { .offset = -1 };
	struct kbr_log_slice slice;
	struct kbr_batch batch;
	u8 header[KBR_BATCH_HEADER_LEN];
	s64 offset, found;

	KUNIT_ASSERT_EQ(test, kbr_log_map(&c->fix->log, &pos, S64_MAX, 3000, &slice), 1);
	KUNIT_ASSERT_EQ(test, kbr_log_scrub(&c->fix->log, &scrub, 3000, false, &damage), 0);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 1 << 20), 0);
	KUNIT_ASSERT_EQ(test, kbr_file_read(slice.file, header, sizeof(header), slice.pos),
			(ssize_t)sizeof(header));
	KUNIT_ASSERT_EQ(test, kbr_batch_decode(&batch, header, sizeof(header)), 0);
	KUNIT_EXPECT_EQ(test, batch.base_offset, 3LL);
	pos = slice.next_pos;
	kbr_log_unmap(&slice);
	/* its place in the old file means nothing in the new one */
	KUNIT_ASSERT_EQ(test, kbr_log_map(&c->fix->log, &pos, S64_MAX, 3000, &slice), 1);
	KUNIT_ASSERT_EQ(test, kbr_file_read(slice.file, header, sizeof(header), slice.pos),
			(ssize_t)sizeof(header));
	KUNIT_ASSERT_EQ(test, kbr_batch_decode(&batch, header, sizeof(header)), 0);
	KUNIT_EXPECT_GT(test, batch.base_offset, 3LL);
	kbr_log_unmap(&slice);
	do {
		KUNIT_ASSERT_EQ(test, kbr_log_scrub(&c->fix->log, &scrub, 3000, false, &damage), 0);
		KUNIT_ASSERT_EQ(test, damage.offset, -1LL);
	} while (scrub.offset != S64_MAX);
	KUNIT_EXPECT_EQ(test, fix_find_time(c->fix, c->now_ms, S64_MAX, &offset, &found), 0);
	KUNIT_EXPECT_EQ(test, found, c->now_ms);
}

/* A position that was found before a restart, or in another replica's log, means nothing now. */
static void clean_test_old_position(struct kunit *test)
{
	struct clean *c = clean_begin(test, 400, 10);
	struct kbr_log_pos pos = { .offset = 0 };
	struct kbr_batch batch;
	ssize_t len;

	KUNIT_ASSERT_GT(test, fix_read(c->fix, &pos, S64_MAX, 9000), (ssize_t)0);
	KUNIT_ASSERT_TRUE(test, pos.hint);
	KUNIT_ASSERT_EQ(test, clean_pass(c, 1 << 20), 0);
	KUNIT_ASSERT_EQ(test, fix_close(c->fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, true, 400, 0), 0);
	len = fix_read(c->fix, &pos, S64_MAX, 9000);
	KUNIT_ASSERT_GT(test, len, (ssize_t)0);
	KUNIT_ASSERT_EQ(test, kbr_batch_decode(&batch, c->fix->out, len), 0);
	KUNIT_EXPECT_EQ(test, kbr_batch_check_crc(c->fix->out, batch.size), 0);
}

static s64 clean_last_base(struct clean *c)
{
	s64 next, base;
	struct kbr_segment *seg = kbr_log_segment_get(&c->fix->log, S64_MAX, &next);

	base = seg->base;
	kbr_segment_put(seg);
	return base;
}

/* Only the snapshot of the last segment says that a transaction has ended, whose marker is compacted away. */
static void clean_test_cut_at_base(struct kunit *test)
{
	struct clean *c = clean_begin(test, 100, 10);
	s64 base = clean_last_base(c);
	char name[32];

	snprintf(name, sizeof(name), "%020lld.snapshot", base);
	KUNIT_ASSERT_TRUE(test, fix_exists(c->fix, name));
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&c->fix->log, base), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&c->fix->log), base);
	c->end = base;
	clean_fill(test, c, 1, 10);
	clean_checkpoint(c);
	KUNIT_EXPECT_EQ(test, clean_last_base(c), base);
	KUNIT_EXPECT_TRUE(test, fix_exists(c->fix, name));
	clean_check(c);
	clean_ok(test, c);
}

/* A .txnindex of one entry that is all zeros, as a crash or a removed segment may leave it */
static void clean_leave_txnindex(struct kunit *test, struct clean *c, s64 base)
{
	struct kbr_file *file;
	char path[64];

	snprintf(path, sizeof(path), FIX_NAME "/%020lld.txnindex", base);
	KUNIT_ASSERT_EQ(test, kbr_file_open(c->fix->dir, path, KBR_FILE_CREATE, &file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_truncate(file, sizeof(struct kbr_txn_disk)), 0);
	kbr_file_close(file);
}

static void clean_test_stale_aborts(struct kunit *test)
{
	struct clean *c = clean_begin(test, 1, 1);
	struct kbr_aborted_list list = { .txn = NULL };

	KUNIT_ASSERT_EQ(test, fix_close(c->fix), 0);
	clean_leave_txnindex(test, c, 0);
	KUNIT_ASSERT_EQ(test, fix_open(c->fix, false, 1, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_aborts_list(&c->fix->log, 0, S64_MAX, &list), 0);
	KUNIT_EXPECT_EQ(test, list.count, (size_t)0);
	kvfree(list.txn);
	/* A new segment does not inherit one. */
	clean_leave_txnindex(test, c, 1);
	c->fix->config.segment_bytes = 1000;
	clean_fill(test, c, 1, 1);
	KUNIT_ASSERT_EQ(test, clean_last_base(c), 1LL);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000001.txnindex"));
}

/* ---- losses of power ---- */

static void clean_opened(struct clean *c)
{
	s64 end = kbr_log_end(&c->fix->log);

	clean_expect(c, c->fix->report.damaged_offset < 0, "open: called damaged",
		     c->fix->report.damaged_offset, c->point);
	clean_expect(c, end >= c->acked, "open: lost what was synced", end, c->acked);
	c->end = end;
	c->acked = end;
	kbr_log_set_cleaned(&c->fix->log, c->cleaned);
	clean_check(c);
}

static void clean_reopen(struct clean *c, bool clean)
{
	int err;

	/* the policy is altered at any time */
	c->fix->config.compact = clean_below(c, 2);
	err = fix_open(c->fix, clean, c->point, c->start);
	if (clean_expect(c, !err, "open", err, 0))
		clean_opened(c);
}

/* Mostly end the oldest open transaction; and make @b a part of one. Producers retire in turn. */
static void clean_make_txn(struct clean *c, struct clean_batch *b)
{
	s64 at;

	for (at = 0; at < c->end && clean_fate(c, at) != CLEAN_OPEN; at++)
		;
	if (at < c->end && clean_below(c, 4)) {
		clean_end_txn(c, c->model[at].producer, clean_below(c, 2));
		if (clean_below(c, 4))
			return;
	}
	b->attributes = KBR_BATCH_TRANSACTIONAL;
	b->producer = c->end / 64 + clean_below(c, 2);
	for (at = 0; at < c->end; at++)
		b->sequence += c->model[at].producer == b->producer && !c->model[at].marker;
}

static void clean_step_append(struct clean *c)
{
	struct clean_batch b = { .count = 1 + clean_below(c, 8), .producer = -1 };
	unsigned int i;

	if (c->end + 16 >= CLEAN_RECORDS_MAX || c->fix->log.stopped)
		return;
	for (i = 0; i < b.count; i++)
		b.keys[i] = clean_below(c, CLEAN_KEYS);
	b.tombstones = clean_below(c, 4) ? 0 : clean_below(c, 256);
	b.pad = clean_below(c, clean_below(c, 4) ? 100 : 3000);
	if (!clean_below(c, 3))
		clean_make_txn(c, &b);
	clean_append(c, &b);
}

/* As the broker does after a sync that failed; or the log is cut as a follower's is. */
static void clean_step_cut(struct clean *c)
{
	s64 lost, to;
	int err;

	if (c->dying)
		return;
	if (c->fix->log.stopped || clean_below(c, 2)) {
		kbr_ram_fail(c->fix->dir, KBR_RAM_SYNC, 0, 0, -EIO, ".log");
		kbr_log_sync_now(&c->fix->log);
		kbr_ram_heal(c->fix->dir);
		err = kbr_log_repair(&c->fix->log, &lost);
	} else {
		to = c->acked + clean_below(c, c->end - c->acked + 1);
		err = kbr_log_truncate(&c->fix->log, max(to, kbr_log_start(&c->fix->log)));
	}
	clean_expect(c, !err, "cut", err, 0);
	c->end = kbr_log_end(&c->fix->log);
	/* A repair syncs, so this may be below the recovery point. The broker lowers that first. */
	c->point = min(c->point, c->end);
	clean_expect(c, c->end >= c->acked, "cut: lost what was synced", c->end, c->acked);
}

static void clean_step_retain(struct clean *c)
{
	c->fix->config.retain = !clean_below(c, 4);
	c->fix->config.retention_ms = -1;
	c->fix->config.retention_bytes = clean_below(c, 2) ? 50000 + clean_below(c, 100000) : -1;
	c->fix->config.file_delete_delay_ms = 0;
	if (!clean_below(c, 3) && c->acked > kbr_log_start(&c->fix->log))
		kbr_log_set_start(&c->fix->log, kbr_log_start(&c->fix->log) +
				  clean_below(c, (c->acked - kbr_log_start(&c->fix->log)) / 4 + 1));
	kbr_log_retain(&c->fix->log, c->acked, c->now_ms);
}

static void clean_step(struct clean *c)
{
	struct kbr_log_clean_limits limits;
	u32 dice = clean_below(c, 100);
	size_t bytes;
	int ret;

	if (clean_seed)
		pr_info("step %u: log %lld..%lld, acked %lld, cleaned %lld, stopped %d\n", dice,
			kbr_log_start(&c->fix->log), kbr_log_end(&c->fix->log), c->acked,
			kbr_log_cleaned(&c->fix->log), c->fix->log.stopped);
	if (dice < 40) {
		clean_step_append(c);
	} else if (dice < 50) {
		if (!c->fix->log.stopped && !fix_commit(c->fix))
			c->acked = kbr_log_synced(&c->fix->log);
	} else if (dice < 58) {
		c->point = kbr_log_checkpoint(&c->fix->log);
		c->cleaned = kbr_log_cleaned(&c->fix->log);
		c->start = kbr_log_start(&c->fix->log);
	} else if (dice < 85) {
		clean_limits(c, &limits);
		limits.map_bytes = clean_below(c, 4) ? 100000 : 1;
		ret = kbr_log_clean(&c->fix->log, &limits, 1 + clean_below(c, 100000), &bytes);
		clean_expect(c, ret >= 0 || c->dying || c->fix->log.stopped, "clean", ret, bytes);
	} else if (dice < 88) {
		clean_step_retain(c);
	} else if (dice < 90) {
		clean_step_cut(c);
	} else if (dice < 92) {
		c->now_ms += CLEAN_DAY_MS / 2;
	} else if (dice < 94) {
		kbr_log_env_trim(&c->fix->env, 0);
	} else if (dice < 96 && !c->dying && !c->fix->log.stopped) {
		c->start = kbr_log_start(&c->fix->log);
		c->cleaned = kbr_log_cleaned(&c->fix->log);
		ret = fix_close(c->fix);
		clean_expect(c, !ret, "close", ret, 0);
		c->point = c->end;
		clean_reopen(c, !ret);
	} else if (!c->dying) {
		clean_check(c);
	}
}

static const char *clean_run(struct kunit *test, u64 seed)
{
	struct clean *c = clean_alloc(seed);
	unsigned int life, steps, fatal;
	const char *what;

	KUNIT_ASSERT_NOT_NULL(test, c);
	c->fix->replica = seed & 1;
	c->fix->journal = seed & 2;
	c->fix->config.segment_bytes = 4096U << clean_below(c, 4);
	c->fix->config.index_interval_bytes = 64U << clean_below(c, 7);
	KUNIT_ASSERT_EQ(test, fix_create(c->fix), 0);
	for (life = 0; life < 4 && !c->what; life++) {
		steps = 20 + clean_below(c, 200);
		fatal = clean_below(c, 4) ? clean_below(c, steps) : U32_MAX;
		while (steps-- && !c->what) {
			if (steps == fatal) {
				/* every change of the disk fails from some point on */
				kbr_ram_fail(c->fix->dir, KBR_RAM_CHANGES | KBR_RAM_SYNC_MANY,
					     clean_below(c, 40), 0, -EIO, NULL);
				c->dying = true;
			}
			clean_step(c);
		}
		c->dying = false;
		if (!c->what && !fix_crash(c->fix, prandom_u32_state(&c->rnd) | 1ULL << 40))
			clean_reopen(c, false);
	}
	if (c->what)
		kunit_err(test, "clean_seed=%llu: life %u: %s (%lld, %lld)\n", seed, life, c->what,
			  c->detail[0], c->detail[1]);
	what = c->what;
	clean_free(c);
	return what;
}

static void clean_test_power(struct kunit *test)
{
	unsigned int n, bad = 0;

	if (clean_seed) {
		KUNIT_EXPECT_NULL(test, clean_run(test, clean_seed));
		return;
	}
	/* A crash brings back the entry of an abort whose marker was cut off. */
	bad += !!clean_run(test, 869);
	for (n = 1; n <= clean_seeds && bad < 10; n++) {
		bad += !!clean_run(test, n);
		cond_resched();
	}
	KUNIT_EXPECT_EQ(test, bad, 0U);
}

/* From its change number @after on, the disk takes none. */
static void clean_fail_names(struct clean *c, unsigned int after)
{
	kbr_ram_fail(c->fix->dir, KBR_RAM_RENAME | KBR_RAM_UNLINK | KBR_RAM_SYNC_DIR, after, 0, -EIO, NULL);
}

/*
 * The power fails at step @in_pass of a swap, and at step @in_start of the start after it. Returns
 * how many of the two came to their end before that: 0, 1 the start, or 2.
 */
static int clean_cut_swap(struct kunit *test, unsigned int in_pass, unsigned int in_start)
{
	struct clean_batch data = { .count = 1, .pad = 2000, .attributes = KBR_BATCH_TRANSACTIONAL };
	struct clean *c = clean_begin(test, 3, 1);
	bool passed, started;

	/* The last batch of each producer stays, emptied, and with it the entry of its transaction. */
	data.producer = 5;
	KUNIT_ASSERT_EQ(test, clean_append(c, &data), 0);
	KUNIT_ASSERT_EQ(test, clean_end_txn(c, 5, CLEAN_ABORTED), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&c->fix->log, 0), 0);
	data.producer = 6;
	KUNIT_ASSERT_EQ(test, clean_append(c, &data), 0);
	KUNIT_ASSERT_EQ(test, clean_end_txn(c, 6, CLEAN_ABORTED), 0);
	clean_fill(test, c, 6, 3);
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&c->fix->log, 0), 0);
	clean_fill(test, c, 1, 1);
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&c->fix->log, 0), 0);
	clean_fill(test, c, 1, 1);
	clean_checkpoint(c);
	clean_fail_names(c, in_pass);
	passed = !clean_pass(c, 100000);
	KUNIT_ASSERT_EQ(test, fix_crash(c->fix, U64_MAX), 0);
	clean_fail_names(c, in_start);
	started = !fix_open(c->fix, false, c->point, 0);
	KUNIT_EXPECT_EQ(test, c->fix->report.rebuilt_indexes, 0U);
	KUNIT_ASSERT_EQ(test, fix_crash(c->fix, U64_MAX), 0);
	clean_reopen(c, false);
	KUNIT_ASSERT_NULL_MSG(test, c->what, "steps %u, %u: %s (%lld, %lld)", in_pass, in_start, c->what,
			      c->detail[0], c->detail[1]);
	test->priv = NULL;
	clean_free(c);
	return started ? 1 + passed : 0;
}

/* Wherever a swap and the start that completes it are interrupted, a segment has its own indexes. */
static void clean_test_cut_swap(struct kunit *test)
{
	unsigned int in_pass = 0, in_start = 0;
	int ended;

	while ((ended = clean_cut_swap(test, in_pass, in_start)) < 2) {
		in_pass += ended;
		in_start = ended ? 0 : in_start + 1;
	}
	KUNIT_EXPECT_GT(test, in_pass, 10U);
}

/* No segment is swapped while the files of one that did not change are in the way. */
static void clean_test_failed_unlink(struct kunit *test)
{
	struct clean *c = clean_begin(test, 0, 1);
	struct clean_batch b = { .count = 1, .keys = { 20 }, .pad = 16000, .producer = -1 };

	KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	clean_fill(test, c, 100, 10);
	clean_checkpoint(c);
	kbr_ram_fail(c->fix->dir, KBR_RAM_UNLINK, 0, 1, -EIO, ".log.cleaned");
	KUNIT_EXPECT_EQ(test, clean_pass(c, 100000), -EIO);
	KUNIT_EXPECT_EQ(test, clean_pass(c, 100000), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(c->fix, "00000000000000000000.log.cleaned"));
	clean_check(c);
	clean_ok(test, c);
}

/* Syncs of a pass that writes 1.3 MB, beside writers or not */
static u64 clean_count_syncs(struct kunit *test, struct clean *c, struct kbr_clean_pace *pace)
{
	struct clean_batch b = { .count = 1, .pad = 32000, .producer = -1 };
	struct kbr_ram_stats before, after;
	unsigned int i;

	for (i = 0; i < 2 * CLEAN_KEYS; i++) {
		b.keys[0] = i % CLEAN_KEYS;
		KUNIT_ASSERT_EQ(test, clean_append(c, &b), 0);
	}
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&c->fix->log, 0), 0);
	clean_checkpoint(c);
	kbr_ram_get_stats(c->fix->dir, &before);
	KUNIT_EXPECT_EQ(test, clean_pass_paced(c, 1 << 20, pace), 0);
	kbr_ram_get_stats(c->fix->dir, &after);
	clean_check(c);
	clean_ok(test, c);
	return after.syncs - before.syncs;
}

/* Beside writers the new segment is synced in pieces, so that none of them waits for all of it. */
static void clean_test_pieces(struct kunit *test)
{
	struct kbr_clean_pace pace = { .writers_ns = 0 };
	struct clean *c = clean_alloc(1);
	u64 alone;

	KUNIT_ASSERT_NOT_NULL(test, c);
	test->priv = c;
	c->fix->config.segment_bytes = 8 << 20;
	KUNIT_ASSERT_EQ(test, fix_create(c->fix), 0);
	alone = clean_count_syncs(test, c, &pace);
	KUNIT_EXPECT_GT(test, pace.used_ns, 0LL);
	pace.writers_ns = kbr_clock_mono_ns() + NSEC_PER_SEC * 3600LL;
	KUNIT_EXPECT_GE(test, clean_count_syncs(test, c, &pace), alone + 2);
}

static struct kunit_case clean_cases[] = {
	KUNIT_CASE(clean_test_keymap),
	KUNIT_CASE(clean_test_newest),
	KUNIT_CASE(clean_test_age),
	KUNIT_CASE(clean_test_tombstones),
	KUNIT_CASE(clean_test_little_memory),
	KUNIT_CASE(clean_test_steps_unpacked),
	KUNIT_CASE(clean_test_steps_segments),
	KUNIT_CASE(clean_test_producers),
	KUNIT_CASE(clean_test_transactions),
	KUNIT_CASE(clean_test_damaged_txnindex),
	KUNIT_CASE(clean_test_old_txnindex),
	KUNIT_CASE(clean_test_stale_aborts),
	KUNIT_CASE(clean_test_cut_at_base),
	KUNIT_CASE(clean_test_cut),
	KUNIT_CASE(clean_test_cut_gap),
	KUNIT_CASE(clean_test_copy),
	KUNIT_CASE(clean_test_failed_swap),
	KUNIT_CASE(clean_test_readers),
	KUNIT_CASE(clean_test_old_position),
	KUNIT_CASE(clean_test_pieces),
	KUNIT_CASE(clean_test_power),
	KUNIT_CASE(clean_test_cut_swap),
	KUNIT_CASE(clean_test_failed_unlink),
	{}
};

static void clean_exit(struct kunit *test)
{
	if (test->priv)
		clean_free(test->priv);
}

static struct kunit_suite clean_suite = {
	.name = "kbroker_clean",
	.exit = clean_exit,
	.test_cases = clean_cases,
};

kunit_test_suite(clean_suite);
