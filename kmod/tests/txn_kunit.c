// SPDX-License-Identifier: GPL-2.0-only
/*
 * Transactions in a log: the last stable offset, the lists of aborted transactions, and what a
 * reader of committed records makes of both, whatever was rolled, cut, closed or lost.
 */
#include <kunit/test.h>
#include <linux/mm.h>
#include <linux/prandom.h>
#include <linux/slab.h>

#include "codec/txn_marker.h"
#include "storage/txn_skip.h"
#include "tests/lib/log_fixture.h"

#define TXN_RECORDS_MAX	6000
#define TXN_MAX		2000
#define TXN_PRODUCERS	5
#define TXN_SEEDS	10

enum txn_fate { TXN_OPEN, TXN_COMMITTED, TXN_ABORTED };

/**
 * struct txns - a log and what should be in it
 * @fix: the log
 * @rnd: decides what happens
 * @point: recovery point that the disk has
 * @end: log end
 * @of: transaction of each record, -1 none, -2 a marker
 * @txn: the transactions, in the order of their beginning
 * @count: of them
 * @open: the open one of each producer, -1 none
 * @next: its next sequence
 */
struct txns {
	struct fix *fix;
	struct rnd_state rnd;
	s64 point;
	s64 end;
	s16 of[TXN_RECORDS_MAX];
	struct {
		s64 first;
		s64 last;
		u8 producer;
		u8 fate;
	} txn[TXN_MAX];
	int count;
	int open[TXN_PRODUCERS];
	s32 next[TXN_PRODUCERS];
};

static u32 txn_below(struct txns *t, u32 n)
{
	return prandom_u32_state(&t->rnd) % n;
}

static int txn_init(struct kunit *test)
{
	struct txns *t = kvzalloc(sizeof(*t), GFP_KERNEL);
	unsigned int i;

	test->priv = t;
	if (!t)
		return -ENOMEM;
	for (i = 0; i < TXN_PRODUCERS; i++)
		t->open[i] = -1;
	t->fix = fix_alloc(1);
	if (!t->fix)
		return -ENOMEM;
	t->fix->config.segment_bytes = 4000;
	return fix_create(t->fix);
}

static void txn_path(char path[64], s64 base, const char *suffix)
{
	snprintf(path, 64, "%s/%020lld%s", FIX_NAME, base, suffix);
}

static void txn_unlink(struct txns *t, s64 base, const char *suffix)
{
	char path[64];

	txn_path(path, base, suffix);
	kbr_dir_unlink(t->fix->dir, path);
}

static void txn_exit(struct kunit *test)
{
	struct txns *t = test->priv;

	if (t && t->fix)
		fix_free(t->fix);
	kvfree(t);
}

/* ---- writing ---- */

/* Data in the buffer. It is in the model once it was appended. */
static bool txn_put_data(struct txns *t, unsigned int p, unsigned int records, s32 sequence)
{
	const struct fix_batch b = {
		.records = records, .value_len = 20, .timestamp = 1000 + t->end, .producer_id = p,
		.sequence = sequence, .fill = 'x',
	};
	u8 *at = t->fix->buf + t->fix->len;
	struct kbr_batch *batch;

	if (!fix_add(t->fix, &b))
		return false;
	batch = &t->fix->verdicts[t->fix->batches - 1].batch;
	batch->attributes |= KBR_BATCH_TRANSACTIONAL;
	kbr_batch_encode_header(batch, at);
	kbr_batch_seal(at, batch->size);
	return true;
}

static void txn_put_marker(struct txns *t, const struct kbr_txn_marker *marker)
{
	struct kbr_batch_verdict *v = &t->fix->verdicts[t->fix->batches++];

	memset(v, 0, sizeof(*v));
	t->fix->len += kbr_txn_marker_build(t->fix->buf + t->fix->len, marker, 1000 + t->end,
					    &v->batch);
	v->max_timestamp = v->batch.max_timestamp;
}

static void txn_note_data(struct txns *t, unsigned int p, unsigned int records)
{
	if (t->open[p] < 0) {
		t->txn[t->count].first = t->end;
		t->txn[t->count].last = S64_MAX;
		t->txn[t->count].producer = p;
		t->txn[t->count].fate = TXN_OPEN;
		t->open[p] = t->count++;
	}
	t->next[p] += records;
	while (records--)
		t->of[t->end++] = t->open[p];
}

static void txn_note_marker(struct txns *t, unsigned int p, bool commit)
{
	if (t->open[p] >= 0) {
		t->txn[t->open[p]].last = t->end;
		t->txn[t->open[p]].fate = commit ? TXN_COMMITTED : TXN_ABORTED;
	}
	t->open[p] = -1;
	t->of[t->end++] = -2;
}

static int txn_append_data(struct txns *t, unsigned int p, unsigned int records)
{
	struct kbr_append append;
	int err;

	fix_reset(t->fix);
	if (!txn_put_data(t, p, records, t->next[p]))
		return -E2BIG;
	err = fix_append(t->fix, &append);
	if (!err)
		txn_note_data(t, p, records);
	return err;
}

static int txn_append_marker(struct txns *t, unsigned int p, bool commit)
{
	const struct kbr_txn_marker marker = { .producer_id = p, .commit = commit };
	struct kbr_append append = { .now_ms = 1000000, .marker = &marker, .batches = 1 };
	int err;

	fix_reset(t->fix);
	txn_put_marker(t, &marker);
	append.buf = t->fix->buf;
	append.len = t->fix->len;
	append.verdicts = t->fix->verdicts;
	err = kbr_log_append(&t->fix->log, &append, false);
	if (!err)
		txn_note_marker(t, p, commit);
	return err;
}

/* Several batches in one append, as a follower gets them: transactions may begin and end in it. */
static int txn_follow(struct txns *t)
{
	struct kbr_append append = { .as_follower = true, .follows = t->end, .now_ms = 1000000 };
	unsigned int i, p, size, batches = 1 + txn_below(t, 8);
	bool commit;
	u8 *at;

	fix_reset(t->fix);
	for (i = 0; i < batches; i++) {
		p = txn_below(t, TXN_PRODUCERS);
		at = t->fix->buf + t->fix->len;
		commit = txn_below(t, 2);
		size = txn_below(t, 3);
		if (size && !txn_put_data(t, p, size, t->next[p]))
			return -E2BIG;
		if (!size)
			txn_put_marker(t, &(struct kbr_txn_marker) { .producer_id = p, .commit = commit });
		kbr_batch_stamp(at, t->end, 0);
		t->fix->verdicts[i].batch.base_offset = t->end;
		t->fix->verdicts[i].batch.leader_epoch = 0;
		if (size)
			txn_note_data(t, p, size);
		else
			txn_note_marker(t, p, commit);
	}
	append.buf = t->fix->buf;
	append.len = t->fix->len;
	append.verdicts = t->fix->verdicts;
	append.batches = batches;
	return kbr_log_append(&t->fix->log, &append, false);
}

/* The log ends at @end now: what came later never was. */
static void txn_forget(struct txns *t, s64 end)
{
	unsigned int p;
	s64 at;
	int i;

	t->end = end;
	t->point = min(t->point, end);
	for (p = 0; p < TXN_PRODUCERS; p++) {
		t->open[p] = -1;
		t->next[p] = 0;
	}
	while (t->count && t->txn[t->count - 1].first >= end)
		t->count--;
	for (i = 0; i < t->count; i++) {
		if (t->txn[i].last < end)
			continue;
		t->txn[i].last = S64_MAX;
		t->txn[i].fate = TXN_OPEN;
		t->open[t->txn[i].producer] = i;
	}
	for (at = 0; at < end; at++)
		if (t->of[at] >= 0)
			t->next[t->txn[t->of[at]].producer]++;
}

/* ---- reading ---- */

static s64 txn_stable(const struct txns *t, s64 hw)
{
	s64 stable = hw;
	int i;

	for (i = 0; i < t->count; i++)
		if (t->txn[i].last >= hw)
			stable = min(stable, t->txn[i].first);
	return stable;
}

/* After a cut, the log may not know of an open transaction that it began before the log's start. */
static bool txn_is_stable(const struct txns *t, s64 stable)
{
	s64 start = kbr_log_start(&t->fix->log), least = txn_stable(t, t->end), at = start;

	if (least >= start)
		return stable == least;
	while (at < t->end && (t->of[at] < 0 || t->txn[t->of[at]].fate != TXN_OPEN))
		at++;
	return stable >= start && stable <= at;
}

/* Every record from @from to the last stable offset is seen if, and only if, it was committed. */
static const char *txn_check_read(struct txns *t, s64 from)
{
	s64 stable = kbr_log_stable(&t->fix->log, t->end), at;
	struct kbr_log_pos pos = { .offset = from };
	struct kbr_aborted_list list = {};
	const char *what = NULL;
	struct kbr_log_slice slice;
	struct kbr_batch batch;
	struct kbr_scan scan;
	int ret, err;

	if (!txn_is_stable(t, stable))
		return "the last stable offset is wrong";
	while (!what && (ret = kbr_log_map(&t->fix->log, &pos, stable, 700, &slice)) == 1) {
		err = kbr_log_list_aborted(&t->fix->log, pos.offset, &slice, &list) ?:
		      kbr_scan_start(&scan, slice.file, slice.pos, slice.pos + slice.len, 4096);
		if (err) {
			kbr_log_unmap(&slice);
			what = "the aborted transactions can't be read";
			break;
		}
		kbr_aborted_list_sort(&list);
		while (!what && kbr_scan_header(&scan, &batch) == 1) {
			bool seen = !(batch.attributes & KBR_BATCH_CONTROL) &&
				    !kbr_aborted_list_find(&list, &batch);

			for (at = batch.base_offset; at <= kbr_batch_last_offset(&batch); at++)
				if (seen != (t->of[at] >= 0 &&
					     t->txn[t->of[at]].fate == TXN_COMMITTED))
					what = seen ? "a record was seen that is not committed" :
						      "a committed record was not seen";
			kbr_scan_next(&scan, &batch);
		}
		kbr_scan_stop(&scan);
		pos = slice.next_pos;
		kbr_log_unmap(&slice);
	}
	kvfree(list.txn);
	return what;
}

/* ---- tests ---- */

/* What holds up readers, and what ends that. */
static void txn_test_stable(struct kunit *test)
{
	struct txns *t = test->priv;
	struct kbr_log *log = &t->fix->log;

	KUNIT_ASSERT_EQ(test, txn_append_data(t, 0, 3), 0);	/* 0-2 */
	KUNIT_EXPECT_EQ(test, kbr_log_stable(log, 3), 0LL);
	KUNIT_ASSERT_EQ(test, txn_append_data(t, 1, 2), 0);	/* 3-4 */
	KUNIT_ASSERT_EQ(test, txn_append_marker(t, 0, true), 0);	/* 5 */
	/* The marker counts once it is committed. */
	KUNIT_EXPECT_EQ(test, kbr_log_stable(log, 5), 0LL);
	KUNIT_EXPECT_EQ(test, kbr_log_stable(log, 6), 3LL);
	KUNIT_ASSERT_EQ(test, txn_append_marker(t, 1, false), 0);	/* 6 */
	KUNIT_EXPECT_EQ(test, kbr_log_stable(log, 7), 7LL);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
	/* Deleted records hold nobody up. */
	KUNIT_ASSERT_EQ(test, txn_append_data(t, 2, 5), 0);	/* 7-11 */
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(log, 10), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_stable(log, 12), 10LL);
}

/* A late batch must not open a transaction, unless its coordinator says that there is one. */
static void txn_test_guard(struct kunit *test)
{
	struct txns *t = test->priv;
	struct kbr_append append = { .now_ms = 1000000, .batches = 1 };
	struct kbr_log *log = &t->fix->log;
	u64 guard;

	fix_reset(t->fix);
	KUNIT_ASSERT_TRUE(test, txn_put_data(t, 0, 1, 0));
	append.buf = t->fix->buf;
	append.len = t->fix->len;
	append.verdicts = t->fix->verdicts;
	KUNIT_EXPECT_EQ(test, kbr_log_append(log, &append, false), -ENOTCONN);
	guard = append.txn_guard;
	KUNIT_EXPECT_NE(test, guard, 0ULL);
	/* While the coordinator is asked, a marker comes. */
	KUNIT_ASSERT_EQ(test, txn_append_marker(t, 0, false), 0);
	fix_reset(t->fix);
	KUNIT_ASSERT_TRUE(test, txn_put_data(t, 0, 1, 0));
	KUNIT_EXPECT_EQ(test, kbr_log_append(log, &append, false), -ENOTCONN);
	KUNIT_EXPECT_NE(test, append.txn_guard, guard);
	KUNIT_EXPECT_EQ(test, kbr_log_append(log, &append, false), 0);
	txn_note_data(t, 0, 1);
	/* It is open: no more questions, and nothing but parts of it */
	append.txn_guard = 0;
	fix_reset(t->fix);
	KUNIT_ASSERT_TRUE(test, txn_put_data(t, 0, 1, 1));
	KUNIT_EXPECT_EQ(test, kbr_log_append(log, &append, false), 0);
	txn_note_data(t, 0, 1);
	fix_reset(t->fix);
	KUNIT_ASSERT_TRUE(test, fix_add(t->fix, &(struct fix_batch) {
		.records = 1, .timestamp = 1, .producer_id = 0, .sequence = 2 }));
	KUNIT_EXPECT_EQ(test, fix_append(t->fix, &append), -EUNATCH);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
}

/* A marker of a former coordinator, or for a former epoch of the producer, is refused. */
static void txn_test_fencing(struct kunit *test)
{
	struct kbr_txn_marker marker = { .producer_id = 3, .producer_epoch = 5, .coordinator_epoch = 7 };
	struct kbr_append append = { .now_ms = 1000000, .marker = &marker, .batches = 1 };
	struct txns *t = test->priv;
	int i;
	const int want[] = { 0, -EKEYREVOKED, -EKEYEXPIRED, 0 };

	for (i = 0; i < ARRAY_SIZE(want); i++) {
		marker.coordinator_epoch = i == 1 ? 6 : 7;
		marker.producer_epoch = i == 2 ? 4 : 5;
		fix_reset(t->fix);
		txn_put_marker(t, &marker);
		append.buf = t->fix->buf;
		append.len = t->fix->len;
		append.verdicts = t->fix->verdicts;
		KUNIT_EXPECT_EQ(test, kbr_log_append(&t->fix->log, &append, false), want[i]);
	}
}

/* Open it again, as its leader. */
static int txn_reopen(struct txns *t, bool clean)
{
	int err = fix_open(t->fix, clean, t->point, 0);

	return err ?: kbr_log_set_epoch(&t->fix->log, max(kbr_log_last_epoch(&t->fix->log), 0));
}

/* Remove the indexes of some segments of the closed log, as an administrator does. */
static void txn_remove_indexes(struct txns *t, const s64 *base, unsigned int count)
{
	while (count--) {
		if (txn_below(t, 2))
			continue;
		if (count % 2)
			txn_unlink(t, base[count], ".index");
		txn_unlink(t, base[count], ".txnindex");
		txn_unlink(t, base[count], ".abortsum");
	}
}

enum txn_harm { TXN_FLIP, TXN_CUT_ENTRY, TXN_CUT_BYTE, TXN_EMPTY, TXN_DELETE, TXN_HARMS };

/* Damage the .txnindex of a segment. False: it has none. */
static bool txn_harm(struct txns *t, s64 base, enum txn_harm harm)
{
	struct kbr_file *file;
	char path[64];
	loff_t size;

	txn_path(path, base, ".txnindex");
	if (kbr_file_open(t->fix->dir, path, 0, &file))
		return false;
	size = kbr_file_size(file);
	if (harm == TXN_FLIP && size)
		kbr_ram_damage(t->fix->dir, path, txn_below(t, size), BIT(txn_below(t, 8)));
	else if (harm == TXN_CUT_ENTRY || harm == TXN_CUT_BYTE)
		kbr_file_truncate(file, max(size - (harm == TXN_CUT_BYTE ? 1 : 34), 0LL));
	else if (harm == TXN_EMPTY)
		kbr_file_truncate(file, 0);
	kbr_file_sync(file);
	kbr_file_close(file);
	if (harm == TXN_DELETE) {
		kbr_dir_unlink(t->fix->dir, path);
		kbr_dir_sync(t->fix->dir, FIX_NAME);
	}
	return true;
}

/* The base offset of segment number @n modulo their count */
static s64 txn_base(struct txns *t, unsigned int n)
{
	const struct kbr_segment_list *list;
	s64 base;

	rcu_read_lock();
	list = rcu_dereference(t->fix->log.segments);
	base = list->seg[n % list->count]->base;
	rcu_read_unlock();
	return base;
}

/* A clean stop, and a start that rebuilds some indexes */
static int txn_rebuild(struct txns *t)
{
	const struct kbr_segment_list *list;
	unsigned int count;
	s64 base[16];
	int err;

	rcu_read_lock();
	list = rcu_dereference(t->fix->log.segments);
	for (count = 0; count < list->count && count < ARRAY_SIZE(base); count++)
		base[count] = list->seg[count]->base;
	rcu_read_unlock();
	err = fix_close(t->fix);
	t->point = t->end;
	if (err)
		return err;
	txn_remove_indexes(t, base, count);
	/* A start that cannot write leaves the work for the next one. */
	if (txn_below(t, 2))
		kbr_ram_fail(t->fix->dir, KBR_RAM_WRITE, txn_below(t, 2), 1, -EIO, ".txnindex");
	err = txn_reopen(t, txn_below(t, 2));
	kbr_ram_heal(t->fix->dir);
	/* What a start has rebuilt needs no checkpoint. */
	return err ?: fix_crash(t->fix, U64_MAX) ?: txn_reopen(t, false);
}

/* One thing that may happen to a log; an error, or 0 */
static int txn_step(struct txns *t, unsigned int what)
{
	struct kbr_log *log = &t->fix->log;
	unsigned int p = txn_below(t, TXN_PRODUCERS);
	int err;

	switch (what) {
	case 0 ... 39:
		return txn_append_data(t, p, 1 + txn_below(t, 4));
	case 40 ... 59:
		return txn_append_marker(t, p, txn_below(t, 2));
	case 60 ... 77:
		return txn_follow(t);
	case 78 ... 79:
		return txn_rebuild(t);
	case 80 ... 85:
		/* The lists of aborted transactions may be written only in part, or not be synced. */
		if (txn_below(t, 2))
			kbr_ram_fail(t->fix->dir, txn_below(t, 2) ? KBR_RAM_SYNC : KBR_RAM_WRITE,
				     txn_below(t, 3), 1, -EIO, ".txnindex");
		err = kbr_log_sync_now(log);
		t->point = kbr_log_checkpoint(log);
		kbr_ram_heal(t->fix->dir);
		return err;
	case 86 ... 88:
		err = fix_close(t->fix);
		t->point = t->end;
		return err ?: txn_reopen(t, true);
	case 89 ... 90:
		/* Records are deleted, from within transactions, too. */
		err = kbr_log_set_start(log, min(t->point, kbr_log_start(log) + txn_below(t, 80)));
		return err == -ERANGE ? 0 : err ?: min(kbr_log_retain(log, t->end, 1000000), 0);
	case 91 ... 92:
		err = kbr_log_truncate(log, t->end - min_t(s64, t->end, txn_below(t, 60)));
		txn_forget(t, kbr_log_end(log));
		return err;
	default:
		/* Appends are made durable, or not: what is below the recovery point is. */
		if (txn_below(t, 2))
			kbr_log_sync_now(log);
		err = fix_crash(t->fix, txn_below(t, 3) ? prandom_u32_state(&t->rnd) : U64_MAX);
		err = err ?: txn_reopen(t, false);
		if (!err)
			txn_forget(t, kbr_log_end(log));
		return err;
	}
}

/* @harm: indexes are damaged meanwhile, and so met by readers, checkpoints, cuts and starts */
static void txn_run_random(struct kunit *test, bool harm)
{
	struct txns *t = test->priv;
	const char *what = NULL;
	unsigned int seed, step, i;
	int err = 0;

	for (seed = 1; seed <= TXN_SEEDS && !what && !err; seed++) {
		if (seed > 1) {
			fix_free(t->fix);
			memset(t, 0, sizeof(*t));
			for (i = 0; i < TXN_PRODUCERS; i++)
				t->open[i] = -1;
			t->fix = fix_alloc(seed);
			KUNIT_ASSERT_NOT_NULL(test, t->fix);
			t->fix->config.segment_bytes = 4000;
			KUNIT_ASSERT_EQ(test, fix_create(t->fix), 0);
		}
		prandom_seed_state(&t->rnd, seed);
		for (step = 0; step < 200 && !what && !err && t->end < TXN_RECORDS_MAX - 100; step++) {
			if (harm && !txn_below(t, 3))
				txn_harm(t, txn_base(t, txn_below(t, 64)), txn_below(t, TXN_HARMS));
			err = txn_step(t, txn_below(t, 100));
			if (!err && t->end)
				what = txn_check_read(t, max_t(s64, txn_below(t, t->end),
							       kbr_log_start(&t->fix->log)));
		}
		if (what || err)
			kunit_err(test, "seed %u, step %u: %s (%d)", seed, step, what ?: "error", err);
	}
	KUNIT_EXPECT_STREQ(test, what ?: "", "");
	KUNIT_EXPECT_EQ(test, err, 0);
}

static void txn_test_random(struct kunit *test)
{
	txn_run_random(test, false);
}

static void txn_test_random_damage(struct kunit *test)
{
	txn_run_random(test, true);
}

/* ---- damaged indexes ---- */

/* @count transactions that overlap, and a checkpoint. Every third one commits. */
static void txn_fill(struct kunit *test, unsigned int count)
{
	struct txns *t = test->priv;
	unsigned int i;

	prandom_seed_state(&t->rnd, count);
	for (i = 0; i <= count; i++) {
		if (i < count)
			KUNIT_ASSERT_EQ(test, txn_append_data(t, i % 2, 1), 0);
		if (i)
			KUNIT_ASSERT_EQ(test, txn_append_marker(t, (i - 1) % 2, i % 3 == 1), 0);
	}
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&t->fix->log), 0);
	t->point = kbr_log_checkpoint(&t->fix->log);
	KUNIT_ASSERT_EQ(test, t->point, t->end);
}

/* Read the .txnindex of a segment into @buf of FIX_BUF_SIZE bytes; its size, or an error */
static ssize_t txn_read_index(struct txns *t, s64 base, void *buf)
{
	struct kbr_file *file;
	char path[64];
	ssize_t len;

	txn_path(path, base, ".txnindex");
	len = kbr_file_open(t->fix->dir, path, KBR_FILE_RDONLY, &file);
	if (len)
		return len;
	len = kbr_file_read(file, buf, FIX_BUF_SIZE, 0);
	kbr_file_close(file);
	return len;
}

/* Each kind of damage to each segment's index, at any time: readers do not notice, and the file is as it was. */
static void txn_test_damage(struct kunit *test)
{
	enum { RUNNING, STOPPED, CRASHED, TIMES };
	struct txns *t = test->priv;
	unsigned int n, when;
	ssize_t len;
	s64 base;

	/* The closed segments have more entries than are read at once. */
	t->fix->config.segment_bytes = 36000;
	txn_fill(test, 680);
	/* The oldest transaction that is left began in a segment that retention removes. */
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&t->fix->log, txn_base(t, 1)), 0);
	KUNIT_ASSERT_EQ(test,
			kbr_log_release(&t->fix->log, t->end, &KBR_LOG_NO_HOLDS, 1000000, true), 1);
	KUNIT_ASSERT_EQ(test, txn_base(t, 3), txn_base(t, 0));
	for (n = 0; n < 3 * TIMES * TXN_HARMS; n++) {
		base = txn_base(t, n);
		when = n / 3 % TIMES;
		len = txn_read_index(t, base, t->fix->buf);
		KUNIT_ASSERT_GT(test, len, n % 3 < 2 ? 120 * 34 : 0);
		if (when != RUNNING)
			KUNIT_ASSERT_EQ(test, when == STOPPED ? fix_close(t->fix) : fix_crash(t->fix, 0), 0);
		KUNIT_ASSERT_TRUE(test, txn_harm(t, base, n / 3 / TIMES));
		if (when != RUNNING)
			KUNIT_ASSERT_EQ(test, txn_reopen(t, when == STOPPED), 0);
		KUNIT_ASSERT_STREQ_MSG(test, txn_check_read(t, base) ?: "", "", "case %u", n);
		/* The last segment's entries are in memory, so only a start reads its file. */
		if (when == RUNNING && n % 3 == 2)
			KUNIT_ASSERT_EQ(test, fix_close(t->fix) ?: txn_reopen(t, true), 0);
		else if (when == RUNNING)
			kbr_log_checkpoint(&t->fix->log);
		KUNIT_ASSERT_EQ_MSG(test, txn_read_index(t, base, t->fix->out), len, "case %u", n);
		KUNIT_ASSERT_EQ_MSG(test, memcmp(t->fix->out, t->fix->buf, len), 0, "case %u", n);
	}
}

/* An index without a checksum, or with an outdated one, is rebuilt and gets a new one. */
static void txn_test_older_version(struct kunit *test)
{
	struct txns *t = test->priv;
	s64 base[2];
	char path[64];

	txn_fill(test, 60);
	base[0] = txn_base(t, 0);
	base[1] = txn_base(t, 1);
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	txn_unlink(t, base[0], ".abortsum");
	KUNIT_ASSERT_TRUE(test, txn_harm(t, base[0], TXN_CUT_ENTRY));
	txn_path(path, base[1], ".abortsum");
	kbr_ram_damage(t->fix->dir, path, 3, 1);
	KUNIT_ASSERT_EQ(test, txn_reopen(t, true), 0);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
	KUNIT_ASSERT_EQ(test, fix_crash(t->fix, 0), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, base[0], TXN_DELETE));
	KUNIT_ASSERT_TRUE(test, txn_harm(t, base[1], TXN_CUT_ENTRY));
	KUNIT_ASSERT_EQ(test, txn_reopen(t, false), 0);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
}

/* The power fails at each step of a rebuild: of an index with a checksum, without one, and without any other index. */
static void txn_test_rebuild_crashes(struct kunit *test)
{
	struct txns *t = test->priv;
	struct kbr_ram_stats before, after;
	unsigned int n, kind, steps = 1;
	s64 base;

	txn_fill(test, 40);
	base = txn_base(t, 0);
	for (kind = 0; kind < 3; kind++) {
		/* The first round is not interrupted, and counts the steps. */
		for (n = 0; n <= steps; n++) {
			KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
			if (kind)
				txn_unlink(t, base, ".abortsum");
			if (kind == 2)
				txn_unlink(t, base, ".index");
			KUNIT_ASSERT_TRUE(test, txn_harm(t, base, kind == 1 ? TXN_CUT_BYTE : TXN_DELETE));
			kbr_dir_sync(t->fix->dir, FIX_NAME);
			kbr_ram_get_stats(t->fix->dir, &before);
			if (n)
				kbr_ram_fail(t->fix->dir, KBR_RAM_ANY, n - 1, 0, -EIO, NULL);
			txn_reopen(t, true);
			kbr_ram_get_stats(t->fix->dir, &after);
			if (!n)
				steps = after.calls - before.calls;
			KUNIT_ASSERT_EQ(test, fix_crash(t->fix, n % 2 ? U64_MAX : n), 0);
			KUNIT_ASSERT_EQ_MSG(test, txn_reopen(t, false), 0, "kind %u, step %u", kind, n);
			KUNIT_ASSERT_STREQ_MSG(test, txn_check_read(t, 0) ?: "", "", "kind %u, step %u", kind, n);
		}
	}
}

/* An index that cannot be written is served from memory, and written when there is space. */
static void txn_test_rebuild_full(struct kunit *test)
{
	struct txns *t = test->priv;
	ssize_t len;
	int i;

	txn_fill(test, 60);
	len = txn_read_index(t, 0, t->fix->buf);
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, 0, TXN_DELETE));
	for (i = 0; i < 2; i++) {
		KUNIT_ASSERT_EQ(test, fix_crash(t->fix, U64_MAX), 0);
		kbr_ram_fail(t->fix->dir, KBR_RAM_WRITE, 2, 0, -ENOSPC, ".txnindex");
		KUNIT_ASSERT_EQ(test, txn_reopen(t, !i), 0);
		kbr_log_checkpoint(&t->fix->log);
		KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
	}
	kbr_ram_heal(t->fix->dir);
	kbr_log_checkpoint(&t->fix->log);
	KUNIT_ASSERT_EQ(test, txn_read_index(t, 0, t->fix->out), len);
	KUNIT_EXPECT_EQ(test, memcmp(t->fix->out, t->fix->buf, len), 0);
}

/* If the segment is damaged, too, its markers are not known: readers get an error, and a start stops there. */
static void txn_test_rebuild_damaged_log(struct kunit *test)
{
	struct txns *t = test->priv;
	char path[64];
	s64 base;

	txn_fill(test, 60);
	base = txn_base(t, 1);
	txn_path(path, base, ".log");
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(t->fix->dir, path, 16, 0x40), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, base, TXN_EMPTY));
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "the aborted transactions can't be read");
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(t->fix, true, t->point, 0), 0);
	KUNIT_EXPECT_EQ(test, t->fix->report.damaged_offset, base);
	txn_forget(t, kbr_log_end(&t->fix->log));
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
}

/* Damage among deleted records stops no rebuild. Until they are deleted, readers do not repeat the attempt. */
static void txn_test_rebuild_deleted_damage(struct kunit *test)
{
	struct txns *t = test->priv;
	struct kbr_aborted_list list = {};
	char path[64];
	s64 start;

	txn_fill(test, 60);
	start = txn_base(t, 1) / 2;
	txn_path(path, 0, ".log");
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(t->fix->dir, path, KBR_BATCH_HEADER_LEN + 10, 1), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, 0, TXN_EMPTY));
	KUNIT_EXPECT_EQ(test, kbr_aborts_list(&t->fix->log, 0, S64_MAX, &list), -EBADMSG);
	kbr_ram_fail(t->fix->dir, KBR_RAM_READ, 0, 0, -EIO, "00000000000000000000.log");
	KUNIT_EXPECT_EQ(test, kbr_aborts_list(&t->fix->log, 0, S64_MAX, &list), -EBADMSG);
	kbr_ram_heal(t->fix->dir);
	kvfree(list.txn);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&t->fix->log, start), 0);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, start) ?: "", "");
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, 0, TXN_EMPTY));
	KUNIT_ASSERT_EQ(test, fix_open(t->fix, true, t->point, start), 0);
	KUNIT_EXPECT_EQ(test, t->fix->report.damaged_offset, -1);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&t->fix->log), start);
	KUNIT_ASSERT_EQ(test, kbr_log_end(&t->fix->log), t->end);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, start) ?: "", "");
}

/* An abort whose marker has lost its control bit is not left out of a new index. */
static void txn_test_rebuild_hidden_marker(struct kunit *test)
{
	struct txns *t = test->priv;
	char path[64];
	u64 pos;

	KUNIT_ASSERT_EQ(test, txn_append_data(t, 0, 1), 0);
	pos = kbr_log_size(&t->fix->log);
	KUNIT_ASSERT_EQ(test, txn_append_marker(t, 0, false), 0);
	txn_fill(test, 60);
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	txn_path(path, 0, ".log");
	/* This is the low byte of the attributes. */
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(t->fix->dir, path, pos + 22, KBR_BATCH_CONTROL), 0);
	KUNIT_ASSERT_TRUE(test, txn_harm(t, 0, TXN_EMPTY));
	KUNIT_ASSERT_EQ(test, fix_open(t->fix, true, t->point, 0), 0);
	KUNIT_EXPECT_EQ(test, t->fix->report.damaged_offset, 1);
}

/* A first checksum that cannot be written holds up neither the start nor readers. */
static void txn_test_first_sum_full(struct kunit *test)
{
	struct txns *t = test->priv;

	txn_fill(test, 60);
	KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
	txn_unlink(t, 0, ".abortsum");
	kbr_ram_fail(t->fix->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, ".abortsum");
	KUNIT_ASSERT_EQ(test, txn_reopen(t, true), 0);
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
	kbr_ram_heal(t->fix->dir);
	kbr_log_checkpoint(&t->fix->log);
	KUNIT_EXPECT_TRUE(test, fix_exists(t->fix, "00000000000000000000.abortsum"));
	KUNIT_EXPECT_STREQ(test, txn_check_read(t, 0) ?: "", "");
}

/* A start reads no closed segment: neither of a log without aborted transactions, nor of one with good indexes. */
static void txn_test_start_reads_nothing(struct kunit *test)
{
	struct txns *t = test->priv;
	int i;

	for (i = 0; i < 2; i++) {
		while (!txn_base(t, 1))
			KUNIT_ASSERT_EQ(test, txn_append_data(t, 0, 4) ?: txn_append_marker(t, 0, true), 0);
		if (i)
			txn_fill(test, 60);
		t->point = t->end;
		KUNIT_ASSERT_EQ(test, fix_close(t->fix), 0);
		KUNIT_EXPECT_FALSE(test, fix_exists(t->fix, "00000000000000000000.abortsum"));
		kbr_ram_fail(t->fix->dir, KBR_RAM_READ, 0, 0, -EIO, "00000000000000000000.log");
		KUNIT_ASSERT_EQ(test, txn_reopen(t, true), 0);
		kbr_ram_heal(t->fix->dir);
	}
}

static struct kunit_case txn_cases[] = {
	KUNIT_CASE(txn_test_stable),
	KUNIT_CASE(txn_test_guard),
	KUNIT_CASE(txn_test_fencing),
	KUNIT_CASE(txn_test_random),
	KUNIT_CASE(txn_test_random_damage),
	KUNIT_CASE(txn_test_damage),
	KUNIT_CASE(txn_test_older_version),
	KUNIT_CASE(txn_test_rebuild_crashes),
	KUNIT_CASE(txn_test_rebuild_full),
	KUNIT_CASE(txn_test_rebuild_damaged_log),
	KUNIT_CASE(txn_test_rebuild_deleted_damage),
	KUNIT_CASE(txn_test_rebuild_hidden_marker),
	KUNIT_CASE(txn_test_first_sum_full),
	KUNIT_CASE(txn_test_start_reads_nothing),
	{}
};

static struct kunit_suite txn_suite = {
	.name = "kbroker_txn",
	.init = txn_init,
	.exit = txn_exit,
	.test_cases = txn_cases,
};
kunit_test_suite(txn_suite);
