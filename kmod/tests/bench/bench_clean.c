// SPDX-License-Identifier: GPL-2.0-only
/*
 * Part of kbroker_bench.ko: compares compaction with a plain copy of the same log that checks
 * each batch's CRC-32C. Both end when the copy is durable. Each key was written twice, so that
 * compaction removes half of the records. Then durable produces to another log are timed alone and
 * while that log is compacted.
 */
#include <linux/delay.h>
#include <linux/ktime.h>
#include <linux/math64.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/sched.h>
#include <uapi/linux/sched/types.h>
#include <linux/workqueue.h>

#include "base/clock.h"
#include "codec/batch.h"
#include "codec/record.h"
#include "storage/file.h"
#include "storage/clean_pace.h"
#include "storage/log_internal.h"
#include "storage/syncer.h"
#include "tests/bench/bench.h"

#define KBR_BENCH_LOG_BYTES	(48u << 20)
#define KBR_BENCH_BATCH_BYTES	(16u << 10)
#define KBR_BENCH_PIECE_BYTES	(1u << 20)
#define KBR_BENCH_CLEAN_ROUNDS	7
/* Produces alone, for each time that a log is compacted beside them */
#define KBR_BENCH_PRODUCES	1024

/* A batch of records with the keys from @key on, which begin again at @keys */
static size_t kbr_bench_fill_batch(void *buf, u32 value_len, u64 *key, u64 keys, s64 now_ms)
{
	static u8 value[1000];
	struct kbr_batch_builder bld;
	char text[24];

	kbr_batch_builder_init(&bld, buf, KBR_BENCH_BATCH_BYTES);
	for (;;) {
		const struct kbr_record rec = {
			.timestamp = now_ms,
			.key = (u8 *)text, .key_len = scnprintf(text, sizeof(text), "customer-%07llu", *key),
			.value = value, .value_len = value_len,
		};

		if (kbr_batch_builder_add(&bld, &rec))
			break;
		if (++*key == keys)
			*key = 0;
	}
	return kbr_batch_builder_finish(&bld);
}

static int kbr_bench_append(struct kbr_bench_log *b, struct kbr_log *log, void *buf, size_t len)
{
	const struct kbr_batch_rules rules = {
		.batch_bytes_max = b->config->batch_bytes_max,
		.segment_bytes_max = b->config->segment_bytes,
		.before_max_ms = S64_MAX,
		.after_max_ms = S64_MAX,
		.now_ms = b->now_ms,
	};
	struct kbr_batch_verdict verdict;
	struct kbr_append append = { .buf = buf, .len = len, .verdicts = &verdict, .batches = 1, .now_ms = b->now_ms };

	return kbr_batch_validate(buf, len, &rules, &verdict) ?: kbr_log_append(log, &append, false);
}

static int kbr_bench_fill(struct kbr_bench_log *b, u32 value_len)
{
	u64 key = 0, keys = KBR_BENCH_LOG_BYTES / 2 / (value_len + 25), bytes = 0;
	int err = 0;

	while (!err && bytes < KBR_BENCH_LOG_BYTES) {
		size_t len = kbr_bench_fill_batch(b->buf, value_len, &key, keys, b->now_ms);

		err = kbr_bench_append(b, &b->log, b->buf, len);
		bytes += len;
	}
	if (!err)
		err = kbr_log_roll(&b->log, 0);
	kbr_log_sync_now(&b->log);
	return err;
}

/* The log into a file, as far as compaction will read it */
static int kbr_bench_copy_log(struct kbr_bench_log *b, struct kbr_file *to)
{
	struct kbr_log_pos pos = { .offset = kbr_log_start(&b->log) };
	s64 limit = kbr_log_end(&b->log);
	struct kbr_batch batch;
	loff_t size = 0;
	int err = 0;

	while (!err) {
		struct kvec vec = { b->buf, KBR_BENCH_PIECE_BYTES };
		struct iov_iter iter;
		size_t room, at;
		ssize_t got;

		iov_iter_kvec(&iter, ITER_DEST, &vec, 1, vec.iov_len);
		got = kbr_log_read(&b->log, &pos, limit, &iter, &room, NULL);
		if (got <= 0)
			return got ?: kbr_file_sync(to);
		for (at = 0; !err && at < got; at += batch.size)
			err = kbr_batch_decode(&batch, b->buf + at, got - at) ?:
			      kbr_batch_check_crc(b->buf + at, batch.size);
		if (!err)
			err = kbr_file_write(to, b->buf, got, size);
		size += got;
		cond_resched();
	}
	return err;
}

/* As the broker's cleaner does */
static int kbr_bench_compact(struct kbr_bench_log *b)
{
	struct kbr_clean_pace pace = { .noted_ns = 0 };
	const struct kbr_log_clean_limits limits = {
		.end = kbr_log_end(&b->log),
		.now_ms = b->now_ms,
		.tombstones_below = S64_MAX,
		.map_bytes = 32 << 20,
		.pace = &pace,
	};
	size_t bytes;
	s64 wait_ns;
	int ret;

	do {
		ret = kbr_log_clean(&b->log, &limits, KBR_BENCH_PIECE_BYTES, &bytes);
		wait_ns = kbr_clean_pace_wait_ns(&pace, kbr_clock_mono_ns());
		if (wait_ns)
			msleep(DIV_ROUND_UP_ULL(wait_ns, NSEC_PER_MSEC));
	} while (ret > 0);
	return ret;
}

static int kbr_bench_clean_round(struct kbr_bench_log *b, u32 value_len, u64 *floor_ns, u64 *ns, u64 *left)
{
	static const u8 id[16] = { 2 };
	struct kbr_log_stats stats;
	struct kbr_file *copy;
	u64 start;
	int err, e;

	err = kbr_file_open(b->dir, "copy", KBR_FILE_CREATE | KBR_FILE_EXCL, &copy);
	if (err)
		return err;
	err = kbr_log_create(&b->log, b->env, "compact-0", id, b->config, 0);
	if (!err) {
		err = kbr_log_set_epoch(&b->log, 0) ?: kbr_bench_fill(b, value_len);
		start = ktime_get_ns();
		err = err ?: kbr_bench_copy_log(b, copy);
		*floor_ns = ktime_get_ns() - start;
		start = ktime_get_ns();
		err = err ?: kbr_bench_compact(b);
		*ns = ktime_get_ns() - start;
		kbr_log_get_stats(&b->log, &stats);
		*left = stats.bytes;
		e = kbr_log_delete(&b->log);
		err = err ?: e;
	}
	kbr_file_close(copy);
	e = kbr_dir_unlink(b->dir, "copy");
	return err ?: e;
}

/**
 * struct kbr_bench_beside - produces and the compaction beside them
 * @b: the log that is compacted
 * @log: the one that gets the produces
 * @buf: for their batches
 * @work: compacts
 * @ns: how long that took, in all rounds
 * @err: what came of it
 * @done: it has ended
 */
struct kbr_bench_beside {
	struct kbr_bench_log *b;
	struct kbr_log log;
	void *buf;
	struct work_struct work;
	u64 ns;
	int err;
	bool done;
};

static void kbr_bench_beside_work(struct work_struct *work)
{
	struct kbr_bench_beside *s = container_of(work, struct kbr_bench_beside, work);
	struct sched_attr attr = { .sched_policy = SCHED_IDLE };
	u64 start = ktime_get_ns();

	/* There is one processor, and it is the disk and locks that are to be measured. */
	s->err = sched_setattr_nocheck(current, &attr) ?: kbr_bench_compact(s->b);
	sched_set_normal(current, 0);
	s->ns += ktime_get_ns() - start;
	WRITE_ONCE(s->done, true);
}

/* Append and sync batches: @most, or as long as the compaction runs. Returns how many, or an errno. */
static int kbr_bench_produce(struct kbr_bench_beside *s, int most, u64 *ns)
{
	u64 start = ktime_get_ns(), key = 0;
	int n, err = 0;

	for (n = 0; !err && (most ? n < most : !READ_ONCE(s->done)); n++) {
		size_t len = kbr_bench_fill_batch(s->buf, 100, &key, U64_MAX, s->b->now_ms);

		err = kbr_bench_append(s->b, &s->log, s->buf, len);
		if (err)
			break;
		kbr_log_request_sync(&s->log, 1);
		kbr_log_wait_syncs(&s->log);
	}
	*ns += ktime_get_ns() - start;
	return err ?: n;
}

static int kbr_bench_beside_round(struct kbr_bench_beside *s, u64 *alone_ns, u64 *beside_ns, u64 *beside)
{
	static const u8 id[16] = { 3 };
	int err, e, n;

	err = kbr_log_create(&s->b->log, s->b->env, "compact-0", id, s->b->config, 0);
	if (err)
		return err;
	err = kbr_log_set_epoch(&s->b->log, 0) ?: kbr_bench_fill(s->b, 1000);
	n = err ?: kbr_bench_produce(s, KBR_BENCH_PRODUCES, alone_ns);
	if (n > 0) {
		s->done = false;
		queue_work(system_unbound_wq, &s->work);
		n = kbr_bench_produce(s, 0, beside_ns);
		flush_work(&s->work);
		*beside += max(n, 0);
	}
	e = kbr_log_delete(&s->b->log);
	return min(n, 0) ?: s->err ?: e;
}

static int kbr_bench_beside(struct kbr_bench_log *b)
{
	struct kbr_bench_beside *s = kvzalloc(sizeof(*s), GFP_KERNEL);
	u64 alone_ns = 0, beside_ns = 0, beside = 0;
	static const u8 id[16] = { 4 };
	int err = -ENOMEM, round, e;

	if (!s)
		return err;
	s->b = b;
	INIT_WORK(&s->work, kbr_bench_beside_work);
	s->buf = kvmalloc(KBR_BENCH_BATCH_BYTES, GFP_KERNEL);
	if (s->buf)
		err = kbr_log_create(&s->log, b->env, "produce-0", id, b->config, 0);
	if (err)
		goto out;
	err = kbr_log_set_epoch(&s->log, 0);
	for (round = 0; !err && round < KBR_BENCH_CLEAN_ROUNDS; round++)
		err = kbr_bench_beside_round(s, &alone_ns, &beside_ns, &beside);
	e = kbr_log_delete(&s->log);
	err = err ?: e;
	if (!err && beside)
		pr_info("kbroker_bench: {\"produces\": %llu, \"alone_ns\": %llu, \"beside_ns\": %llu, \"compact_ns\": %llu}\n",
			beside, div_u64(alone_ns, KBR_BENCH_PRODUCES * KBR_BENCH_CLEAN_ROUNDS),
			div64_u64(beside_ns, beside), div_u64(s->ns, KBR_BENCH_CLEAN_ROUNDS));
out:
	kvfree(s->buf);
	kvfree(s);
	return err;
}

int kbr_bench_clean(struct kbr_bench_log *b)
{
	static const u32 sizes[] = { 100, 1000 };
	u64 floor_ns[KBR_BENCH_CLEAN_ROUNDS], ns[KBR_BENCH_CLEAN_ROUNDS], left;
	unsigned int i, round;
	int err;

	for (i = 0; i < ARRAY_SIZE(sizes); i++) {
		for (round = 0; round < KBR_BENCH_CLEAN_ROUNDS; round++) {
			err = kbr_bench_clean_round(b, sizes[i], &floor_ns[round], &ns[round], &left);
			if (err)
				return err;
		}
		pr_info("kbroker_bench: {\"compacted_bytes\": %u, \"value_bytes\": %u, \"left_bytes\": %llu, \"copy_ns\": %llu, \"compact_ns\": %llu}\n",
			KBR_BENCH_LOG_BYTES, sizes[i], left, kbr_bench_median(floor_ns, KBR_BENCH_CLEAN_ROUNDS),
			kbr_bench_median(ns, KBR_BENCH_CLEAN_ROUNDS));
	}
	return kbr_bench_beside(b);
}
