// SPDX-License-Identifier: GPL-2.0-only
/*
 * Kafka's compaction leaves gaps between segments, and this module's does not. A compacted log that
 * has one when it is first seen gets a file that says so. In any other log a gap is a lost segment.
 */
#include <linux/slab.h>

#include "storage/checkpoint.h"
#include "storage/log_gaps.h"
#include "storage/log_internal.h"

#define KBR_LOG_GAPS_FILE	"foreign-gaps"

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

void kbr_log_settle_gaps(struct kbr_log *log, bool known)
{
	static const char text[] = "This log came with gaps between its segments.\n";
	char *path = log->may_gap ? kbr_log_path(log, KBR_LOG_GAPS_FILE) : NULL;
	struct kbr_log_damage gap;
	struct kbr_file *file;
	int err;

	err = path ? kbr_file_open(log->env->dir, path, KBR_FILE_RDONLY, &file) : -ENOMEM;
	if (!err)
		kbr_file_close(file);
	else if (err == -ENOENT && (known || !kbr_log_find_gap(log, &gap)))
		log->may_gap = false;
	else if (err == -ENOENT)
		kbr_checkpoint_replace(log->env->dir, path, text, strlen(text));
	kfree(path);
}
