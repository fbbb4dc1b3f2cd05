// SPDX-License-Identifier: GPL-2.0-only
/*
 * Kafka's compaction leaves gaps between segments, and this module's does not. A compacted log that
 * has one when it is first seen gets a file that says so. In any other log a gap is a lost segment.
 */
#include <linux/slab.h>

#include "storage/log_gaps.h"
#include "storage/log_internal.h"

#define KBR_LOG_GAPS_FILE	"foreign-gaps"

bool kbr_log_lacks_segment(struct kbr_log *log, s64 offset, struct kbr_log_damage *gap)
{
	s64 start = kbr_log_start(log), next;
	struct kbr_segment *seg = kbr_log_segment_get(log, max(offset, start), &next);
	struct kbr_files *files;
	bool gone;

	if (!seg)
		return false;
	files = kbr_segment_size(seg) ? kbr_files_get(log, seg) : ERR_PTR(-ENODATA);
	gone = PTR_ERR_OR_ZERO(files) == -ENOENT;
	if (!IS_ERR(files)) {
		gone = kbr_file_verify(files->log, 0, 0) == -ESTALE;
		kbr_files_put(files);
	}
	/* The log marks a segment under this lock before it removes the files itself. */
	if (gone) {
		mutex_lock(&log->lock);
		gone = !seg->removed;
		mutex_unlock(&log->lock);
	}
	if (gone) {
		gap->offset = max(seg->base, start);
		gap->end = min(next, kbr_log_end(log));
	}
	kbr_segment_put(seg);
	return gone;
}

bool kbr_log_lacks_bytes(struct kbr_log *log)
{
	const struct kbr_segment_list *list;
	bool lacks = READ_ONCE(log->stopped) == -EBADMSG;
	unsigned int i;

	mutex_lock(&log->lock);
	list = kbr_log_list_locked(log);
	for (i = 0; i < list->count && !lacks; i++) {
		char *path = kbr_segment_path(log, list->seg[i]->base, KBR_SUFFIX_LOG);
		loff_t size = path ? kbr_dir_file_size(log->env->dir, path) : -ENOMEM;

		/* A sync can only raise this size, and not above what was written. */
		lacks = size < 0 ? size == -ENOENT : size < data_race(list->seg[i]->flushed);
		kfree(path);
	}
	mutex_unlock(&log->lock);
	return lacks;
}

int kbr_log_recreate(struct kbr_log *log, const u8 topic_id[16])
{
	int err = kbr_dir_mkdir(log->env->dir, log->name);

	if (!err || err == -EEXIST)
		err = kbr_log_put_metadata(log->env->dir, log->name, topic_id, true);
	if (err)
		return err;
	kbr_log_wait_syncs(log);
	WRITE_ONCE(log->stopped, 0);
	return kbr_log_restart(log, kbr_log_end(log)) ?: kbr_log_set_epoch(log, log->epoch + 1) ?:
	       kbr_dir_sync(log->env->dir, log->name);
}

int kbr_log_find_gap(struct kbr_log *log, struct kbr_log_damage *gap)
{
	/* No other thread knows the log yet. */
	const struct kbr_segment_list *list = rcu_dereference_protected(log->segments, true);
	struct kbr_files *files;
	unsigned int i;
	int ret = 1;

	for (i = 1; i < list->count && ret > 0; i++) {
		struct kbr_segment *seg = list->seg[i - 1];
		struct kbr_batch last = { .base_offset = seg->base - 1 };
		u32 pos = 0;

		gap->end = list->seg[i]->base;
		if (gap->end <= kbr_log_start(log))
			continue;
		files = kbr_files_get(log, seg);
		if (IS_ERR(files))
			return PTR_ERR(files);
		ret = kbr_segment_locate(log, seg, files, gap->end - 1, seg->size, &pos, &last);
		kbr_files_put(files);
		if (!ret)
			gap->offset = kbr_batch_last_offset(&last) + 1;
	}
	return ret < 0 ? ret : !ret;
}

static int kbr_log_open_gaps(struct kbr_dir *dir, const char *name, unsigned int flags)
{
	static const char text[] = "This log came with gaps between its segments.\n";
	char *path = kasprintf(GFP_KERNEL, "%s/" KBR_LOG_GAPS_FILE, name);
	struct kbr_file *file;
	int err = path ? kbr_file_open(dir, path, flags, &file) : -ENOMEM;

	kfree(path);
	if (err)
		return err;
	/* An empty file counts, too, so that a full disk can take it. */
	if (flags & KBR_FILE_CREATE && !kbr_file_write(file, text, strlen(text), 0))
		kbr_file_sync(file);
	kbr_file_close(file);
	return 0;
}

int kbr_log_mark_gaps(struct kbr_dir *dir, const char *name)
{
	return kbr_log_open_gaps(dir, name, KBR_FILE_CREATE) ?: kbr_dir_sync(dir, name);
}

bool kbr_log_has_gaps(struct kbr_log *log)
{
	return log->may_gap &&
	       kbr_log_open_gaps(log->env->dir, log->name, KBR_FILE_RDONLY) != -ENOENT;
}

void kbr_log_save_gaps(struct kbr_log *log)
{
	if (READ_ONCE(log->gaps_due) && !kbr_log_mark_gaps(log->env->dir, log->name))
		WRITE_ONCE(log->gaps_due, false);
}

void kbr_log_settle_gaps(struct kbr_log *log, bool known)
{
	struct kbr_log_damage gap;

	if (!log->may_gap || kbr_log_has_gaps(log))
		return;
	log->may_gap = !known && kbr_log_find_gap(log, &gap);
	log->gaps_due = log->may_gap;
	kbr_log_save_gaps(log);
}
