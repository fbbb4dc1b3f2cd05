// SPDX-License-Identifier: GPL-2.0-only
/* Copies the end of a log into another directory, before it is cut off. */
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "storage/log_internal.h"

/* Bytes that are read and written at once */
#define KBR_TAIL_COPY_CHUNK	(256U << 10)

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

static int kbr_tail_copy_begin_segment(struct kbr_tail_copy *copy, const struct kbr_log_slice *slice)
{
	struct kbr_batch batch;
	struct kbr_file *file;
	char *path;
	int err;

	err = kbr_tail_copy_end_segment(copy) ?:
	      kbr_segment_header(slice->file, slice->pos, slice->pos + slice->len, &batch);
	if (err)
		return err;
	path = kasprintf(GFP_KERNEL, "%s/%020lld" KBR_SUFFIX_LOG, copy->to, batch.base_offset);
	err = path ? kbr_file_open(slice->file->dir, path, KBR_FILE_CREATE | KBR_FILE_EXCL, &file) : -ENOMEM;
	kfree(path);
	if (err)
		return err;
	copy->file = file;
	copy->size = 0;
	copy->source = slice->seg->base;
	return 0;
}

static int kbr_tail_copy_slice(struct kbr_tail_copy *copy, const struct kbr_log_slice *slice)
{
	size_t at, len;
	ssize_t got;
	int err = 0;

	if (!copy->file || copy->source != slice->seg->base)
		err = kbr_tail_copy_begin_segment(copy, slice);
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
