// SPDX-License-Identifier: GPL-2.0-only
/* Copies the end of a log into another directory, before it is cut off. */
#include <linux/sched.h>
#include <linux/slab.h>

#include "storage/checkpoint.h"
#include "storage/log_internal.h"

/* Bytes that are read and written at once */
#define KBR_TAIL_COPY_CHUNK	(256U << 10)
/* The search for intact batches gives up after failed CRC checks over this many times the searched size. */
#define KBR_REST_WASTE_MAX	4

/**
 * struct kbr_tail_copy - a copy that is being made
 * @to: its directory
 * @buf: KBR_TAIL_COPY_CHUNK bytes
 * @file: the segment that is being written, or NULL
 * @size: of @file
 * @source: base offset of the segment whose batches @file gets
 */
struct kbr_tail_copy {
	const char *to;
	void *buf;
	struct kbr_file *file;
	loff_t size;
	s64 source;
};

static int kbr_tail_copy_end_segment(struct kbr_tail_copy *copy)
{
	int err;

	if (!copy->file)
		return 0;
	err = kbr_file_sync(copy->file);
	kbr_file_close(copy->file);
	copy->file = NULL;
	return err;
}

/* Start a new segment at offset @first, for batches from the segment at @source. */
static int kbr_tail_copy_begin_segment(struct kbr_tail_copy *copy, struct kbr_dir *dir, s64 source, s64 first)
{
	int err = kbr_tail_copy_end_segment(copy);
	struct kbr_file *file;
	char *path;

	if (err)
		return err;
	path = kasprintf(GFP_KERNEL, "%s/%020lld" KBR_SUFFIX_LOG, copy->to, first);
	err = path ? kbr_file_open(dir, path, KBR_FILE_CREATE | KBR_FILE_EXCL | KBR_FILE_RECORDS, &file) : -ENOMEM;
	kfree(path);
	if (err)
		return err;
	copy->file = file;
	copy->size = 0;
	copy->source = source;
	return 0;
}

static int kbr_tail_copy_slice(struct kbr_tail_copy *copy, const struct kbr_log_slice *slice)
{
	struct kbr_batch batch;
	size_t at, len;
	ssize_t got;
	int err = 0;

	if (!copy->file || copy->source != slice->seg->base)
		err = kbr_segment_header(slice->file, slice->pos, slice->pos + slice->len, &batch) ?:
		      kbr_tail_copy_begin_segment(copy, slice->file->dir, slice->seg->base, batch.base_offset);
	for (at = 0; at < slice->len && !err; at += len) {
		len = min_t(size_t, slice->len - at, KBR_TAIL_COPY_CHUNK);
		got = kbr_file_read(slice->file, copy->buf, len, slice->pos + at);
		if (got != (ssize_t)len)
			return got < 0 ? got : -EBADMSG;
		err = kbr_file_write(copy->file, copy->buf, len, copy->size);
		copy->size += len;
		cond_resched();
	}
	return err;
}

int kbr_log_copy_tail(struct kbr_log *log, s64 from, const char *to, const u8 topic_id[16], const bool *stop)
{
	struct kbr_tail_copy copy = { .to = to, .buf = kvmalloc(KBR_TAIL_COPY_CHUNK, GFP_KERNEL) };
	struct kbr_log_pos pos = { .offset = from };
	struct kbr_log_slice slice;
	int err;

	if (!copy.buf)
		return -ENOMEM;
	err = kbr_dir_mkdir(log->env->dir, to) ?: kbr_log_put_metadata(log->env->dir, to, topic_id, true);
	while (!err && (err = kbr_log_map(log, &pos, kbr_log_end(log), KBR_TAIL_COPY_CHUNK, &slice)) > 0) {
		err = READ_ONCE(*stop) ? -ECANCELED : kbr_tail_copy_slice(&copy, &slice);
		pos = slice.next_pos;
		kbr_log_unmap(&slice);
	}
	kvfree(copy.buf);
	return kbr_tail_copy_end_segment(&copy) ?: (err == -EBADMSG ? 0 : err);
}

/* ---- whole batches behind damage ---- */

/* Advance to the next position where the buffer has a batch's magic byte, or to the buffer's end. */
static void kbr_rest_skip(struct kbr_scan *scan)
{
	size_t at = ++scan->pos - scan->at + offsetof(struct kbr_batch_wire, magic);
	const u8 *magic;

	if (at >= scan->len)
		return;
	magic = memchr(scan->buf + at, KBR_BATCH_MAGIC, scan->len - at) ?: scan->buf + scan->len;
	scan->pos += magic - (scan->buf + at);
}

/* Does the next header confirm the length of the damaged @batch? Then its records need no search. */
static bool kbr_rest_is_framed(const struct kbr_scan *scan, const struct kbr_batch *batch)
{
	struct kbr_batch next;

	return !kbr_segment_header(scan->file, scan->pos + batch->size, scan->end, &next) &&
	       next.base_offset == kbr_batch_last_offset(batch) + 1;
}

static int kbr_rest_take(struct kbr_log_rest *rest, struct kbr_tail_copy *copy, struct kbr_dir *dir, s64 source,
			 const struct kbr_batch *batch, const void *body)
{
	int err = 0;

	if (!rest->bytes)
		rest->first = batch->base_offset;
	rest->last = kbr_batch_last_offset(batch);
	rest->bytes += batch->size;
	if (!copy->to)
		return 0;
	if (!copy->file || copy->source != source)
		err = kbr_tail_copy_begin_segment(copy, dir, source, batch->base_offset);
	err = err ?: kbr_file_write(copy->file, body, batch->size, copy->size);
	copy->size += batch->size;
	return err;
}

/* The batch at which the log ends may have been acknowledged. It gets a file that is no segment. */
static int kbr_rest_take_damaged(struct kbr_log_rest *rest, const char *to, struct kbr_dir *dir,
				 const struct kbr_batch *batch, const void *body)
{
	char *path;
	int err;

	if (rest->damaged || batch->base_offset != rest->from.offset)
		return 0;
	rest->damaged = batch->size;
	if (!to)
		return 0;
	path = kasprintf(GFP_KERNEL, "%s/%020lld.damaged", to, batch->base_offset);
	err = path ? kbr_checkpoint_replace(dir, path, body, batch->size) : -ENOMEM;
	kfree(path);
	return err;
}

/* Collect the intact batches below offset @end in the segment at @base. @next is the expected first offset. */
static int kbr_rest_search(struct kbr_log_rest *rest, struct kbr_tail_copy *copy, struct kbr_scan *scan,
			   s64 base, s64 next, s64 end)
{
	s64 budget = (s64)KBR_REST_WASTE_MAX * (scan->end - scan->pos);
	u32 border = scan->pos;
	struct kbr_batch batch;
	const void *body;
	int err;

	while (budget > 0 && scan->end - scan->pos >= KBR_BATCH_HEADER_LEN) {
		err = kbr_scan_header(scan, &batch);
		if (err < 0 && err != -EBADMSG)
			return err;
		/* If the damage is one bit of an offset, the copy gets the right one. */
		if (err > 0 && scan->pos == rest->from.pos && next == rest->from.offset &&
		    hweight64(batch.base_offset ^ next) == 1 && next < S64_MAX - S32_MAX)
			batch.base_offset = next;
		/*
		 * A record's value may contain a batch, so offsets must rise after a search. At a known batch
		 * border they need not: no CRC covers the offsets, and the previous batch may be the damaged
		 * one.
		 */
		if (err < 0 || batch.base_offset < (scan->pos == border ? base : next) ||
		    kbr_batch_last_offset(&batch) >= end || kbr_batch_last_offset(&batch) - base > S32_MAX) {
			kbr_rest_skip(scan);
			continue;
		}
		err = kbr_scan_body(scan, &batch, &body);
		if (err)
			return err;
		if (!kbr_batch_check_crc(body, batch.size)) {
			kbr_batch_stamp(scan->buf + (scan->pos - scan->at), batch.base_offset,
					batch.leader_epoch);
			err = kbr_rest_take(rest, copy, scan->file->dir, base, &batch, body);
			if (err)
				return err;
			next = kbr_batch_last_offset(&batch) + 1;
		} else {
			err = kbr_rest_take_damaged(rest, copy->to, scan->file->dir, &batch, body);
			if (err)
				return err;
			if (!kbr_rest_is_framed(scan, &batch)) {
				budget -= batch.size;
				kbr_rest_skip(scan);
				continue;
			}
		}
		kbr_scan_next(scan, &batch);
		border = scan->pos;
	}
	return 0;
}

int kbr_log_copy_rest(struct kbr_log *log, struct kbr_log_rest *rest, const char *to, const u8 topic_id[16])
{
	/* No other thread knows the log yet. */
	const struct kbr_segment_list *list = rcu_dereference_protected(log->segments, true);
	struct kbr_tail_copy copy = { .to = to };
	struct kbr_files *files;
	struct kbr_scan scan;
	unsigned int i;
	int err = 0;

	rest->bytes = 0;
	rest->damaged = 0;
	if (to)
		err = kbr_dir_mkdir(log->env->dir, to) ?: kbr_log_put_metadata(log->env->dir, to, topic_id, true);
	for (i = rest->segment; i < list->count && !err; i++) {
		struct kbr_segment *seg = list->seg[i];
		struct kbr_log_border from = i == rest->segment ? rest->from : (struct kbr_log_border) { seg->base };
		s64 end = i + 1 < list->count && list->seg[i + 1]->size ? list->seg[i + 1]->base : S64_MAX;

		files = kbr_files_get(log, seg);
		err = PTR_ERR_OR_ZERO(files);
		if (err)
			break;
		err = kbr_scan_start(&scan, files->log, from.pos, seg->size, KBR_TAIL_COPY_CHUNK) ?:
		      kbr_rest_search(rest, &copy, &scan, seg->base, from.offset, end);
		kbr_scan_stop(&scan);
		kbr_files_put(files);
	}
	return kbr_tail_copy_end_segment(&copy) ?: err;
}
