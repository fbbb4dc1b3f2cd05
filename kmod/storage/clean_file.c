// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the segment that compaction puts in the place of others: its batches, its indexes,
 * and the aborted transactions whose markers it has.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "base/limits.h"
#include "storage/clean.h"

/* Bytes written at once */
#define KBR_CLEANED_CHUNK	(256U << 10)

static struct kbr_file *kbr_cleaned_open(struct kbr_cleaned *out, const char *suffix)
{
	char *path = kasprintf(GFP_KERNEL, "%s/%020lld%s" KBR_SUFFIX_CLEANED, out->log->name,
			       out->seg->base, suffix);
	struct kbr_file *file;
	int err;

	if (!path)
		return ERR_PTR(-ENOMEM);
	err = kbr_file_open(out->log->env->dir, path, KBR_FILE_CREATE | KBR_FILE_TRUNC | KBR_FILE_RECORDS, &file);
	kfree(path);
	return err ? ERR_PTR(err) : file;
}

static int kbr_cleaned_open_to(struct kbr_cleaned *out, struct kbr_file **to, const char *suffix)
{
	struct kbr_file *file = kbr_cleaned_open(out, suffix);

	if (IS_ERR(file))
		return PTR_ERR(file);
	*to = file;
	return 0;
}

struct kbr_cleaned *kbr_cleaned_create(struct kbr_log *log, s64 base, struct kbr_clean_pace *pace)
{
	struct kbr_cleaned *out = kzalloc(sizeof(*out), GFP_KERNEL_ACCOUNT);
	int err = -ENOMEM;

	if (!out)
		return ERR_PTR(-ENOMEM);
	out->log = log;
	out->pace = pace;
	out->seg = kbr_segment_alloc(base);
	out->buf = kvmalloc(KBR_CLEANED_CHUNK, GFP_KERNEL_ACCOUNT);
	if (out->seg && out->buf)
		err = kbr_cleaned_open_to(out, &out->file, KBR_SUFFIX_LOG) ?:
		      kbr_cleaned_open_to(out, &out->index, KBR_SUFFIX_INDEX) ?:
		      kbr_cleaned_open_to(out, &out->time, KBR_SUFFIX_TIME);
	if (!err)
		return out;
	kbr_cleaned_destroy(out);
	return ERR_PTR(err);
}

void kbr_cleaned_destroy(struct kbr_cleaned *out)
{
	kbr_file_close(out->file);
	kbr_file_close(out->index);
	kbr_file_close(out->time);
	kbr_file_close(out->txn);
	kvfree(out->aborted.txn);
	if (out->seg)
		kbr_segment_put(out->seg);
	kvfree(out->buf);
	kfree(out);
}

static int kbr_cleaned_write(struct kbr_cleaned *out, const void *buf, size_t len, u32 pos)
{
	s64 start = kbr_clock_mono_ns();
	int err = kbr_file_write(out->file, buf, len, pos);

	out->unsynced += len;
	/* Sync now if one more chunk would exceed the throttle's limit. */
	if (!err && out->unsynced + KBR_CLEANED_CHUNK > kbr_clean_pace_piece(out->pace, start)) {
		out->unsynced = 0;
		err = kbr_file_sync(out->file);
	}
	kbr_clean_pace_used(out->pace, start);
	return err;
}

static int kbr_cleaned_flush(struct kbr_cleaned *out)
{
	size_t len = out->len;

	out->len = 0;
	return len ? kbr_cleaned_write(out, out->buf, len, out->seg->size - len) : 0;
}

static int kbr_cleaned_flush_index(struct kbr_cleaned *out)
{
	struct kbr_index_tail *tail = &out->tail;
	struct kbr_segment *seg = out->seg;
	int err = 0;

	if (tail->offsets)
		err = kbr_file_write(out->index, tail->offset,
				     tail->offsets * sizeof(*tail->offset),
				     (loff_t)seg->index_count * sizeof(*tail->offset));
	if (!err && tail->times)
		err = kbr_file_write(out->time, tail->time, tail->times * sizeof(*tail->time),
				     (loff_t)seg->time_count * sizeof(*tail->time));
	seg->index_count += tail->offsets;
	seg->time_count += tail->times;
	tail->offsets = 0;
	tail->times = 0;
	return err;
}

int kbr_cleaned_add(struct kbr_cleaned *out, const struct kbr_batch *batch, const void *buf)
{
	struct kbr_segment *seg = out->seg;
	u32 pos = seg->size;
	int err = 0;

	if (batch->size > KBR_SEGMENT_BYTES_MAX - pos)
		return -EFBIG;
	if (batch->size > KBR_CLEANED_CHUNK - out->len)
		err = kbr_cleaned_flush(out);
	if (err)
		return err;
	if (batch->size > KBR_CLEANED_CHUNK) {
		err = kbr_cleaned_write(out, buf, batch->size, pos);
		if (err)
			return err;
	} else {
		memcpy(out->buf + out->len, buf, batch->size);
		out->len += batch->size;
	}
	seg->size += batch->size;
	if (!kbr_segment_track(out->log, seg, batch, pos))
		return 0;
	if (out->tail.offsets == KBR_INDEX_TAIL || out->tail.times == KBR_INDEX_TAIL)
		err = kbr_cleaned_flush_index(out);
	kbr_segment_add_entry(seg, &out->tail, batch, pos);
	return err;
}

int kbr_cleaned_add_txn(struct kbr_cleaned *out, const struct kbr_txn_aborted *txn)
{
	struct kbr_txn_disk d;
	int err = 0;

	if (!out->txn)
		err = kbr_cleaned_open_to(out, &out->txn, KBR_SUFFIX_TXN);
	kbr_txn_disk_encode(txn, &d);
	if (!err)
		err = kbr_file_write(out->txn, &d, sizeof(d), out->aborted.count * sizeof(d));
	out->aborted.max = SIZE_MAX;
	return err ?: kbr_aborted_list_add(&out->aborted, txn);
}

int kbr_cleaned_finish(struct kbr_cleaned *out, s64 written_ms)
{
	struct kbr_file *file[4] = { out->file, out->index, out->time, out->txn };
	int errs[4], err;
	s64 start;

	/* Flush the index buffer first, to make room for the closing entry. */
	err = kbr_cleaned_flush(out) ?: kbr_cleaned_flush_index(out);
	if (err)
		return err;
	kbr_segment_add_time(out->seg, &out->tail);
	err = kbr_cleaned_flush_index(out);
	if (err)
		return err;
	if (written_ms < S64_MAX)
		kbr_file_set_mtime(out->file, written_ms);
	out->seg->synced = out->seg->size;
	out->seg->flushed = out->seg->size;
	err = kbr_aborts_adopt(out->seg, &out->aborted);
	if (err)
		return err;
	start = kbr_clock_mono_ns();
	err = kbr_file_sync_many(out->log->env->dir, file, errs, out->txn ? 4 : 3);
	kbr_clean_pace_used(out->pace, start);
	return err;
}
