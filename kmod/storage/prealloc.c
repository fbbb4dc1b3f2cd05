// SPDX-License-Identifier: GPL-2.0-only
/* Zeros behind the logs with many small appends; see prealloc.h. */
#include <linux/slab.h>

#include "base/limits.h"
#include "storage/log_internal.h"

/* All logs of a broker together take at most this part of the free space */
#define KBR_PREALLOC_SHARE	16
#define KBR_PREALLOC_CHUNK	(64U << 10)

void kbr_prealloc_forget(struct kbr_log *log)
{
	lockdep_assert_held(&log->lock);
	atomic64_sub((s64)log->prealloc.kib << 10, &log->env->preallocated);
	log->prealloc.kib = 0;
	WRITE_ONCE(log->prealloc_end, 0);
}

/* Returns the number of zeros to write at @from, which may be 0. */
static u32 kbr_prealloc_size(struct kbr_log *log, u32 from)
{
	u32 max = min_t(u32, READ_ONCE(log->config->segment_bytes), KBR_SEGMENT_BYTES_MAX);
	u32 size = from < max ? round_down(min(KBR_PREALLOC_BYTES, max - from), 1024) : 0;
	u64 all = atomic64_read(&log->env->preallocated) + size;
	u64 total, avail;

	if (!size || all > KBR_PREALLOC_BYTES_ALL || kbr_dir_stat_space(log->env->dir, &total, &avail))
		return 0;
	return all > div_u64(avail, KBR_PREALLOC_SHARE) ? 0 : size;
}

/* Preallocation is not possible now. Retry once enough appends have shown again that the log is busy. */
static void kbr_prealloc_unwant(struct kbr_log *log)
{
	log->prealloc.appends = 0;
	log->prealloc.busy = false;
}

void kbr_prealloc_extend(struct kbr_log *log, struct kbr_file *file, u32 from)
{
	u32 size, part, done;
	void *zeros;
	int err = 0;

	lockdep_assert_held(&log->lock);
	/* The appends have used up the previous zeros. */
	kbr_prealloc_forget(log);
	size = kbr_prealloc_size(log, from);
	zeros = size ? kvzalloc(KBR_PREALLOC_CHUNK, GFP_KERNEL | __GFP_NOWARN) : NULL;
	if (!zeros) {
		kbr_prealloc_unwant(log);
		return;
	}
	for (done = 0; done < size && !err; done += part) {
		part = min(size - done, KBR_PREALLOC_CHUNK);
		err = kbr_file_write(file, zeros, part, from + done);
	}
	kvfree(zeros);
	/* This segment is flushed, with this truncation, before the next segment's appends count as synced. */
	if (err && !kbr_file_truncate(file, from)) {
		kbr_prealloc_unwant(log);
		return;
	}
	WRITE_ONCE(log->prealloc_end, from + size);
	log->prealloc.kib = size >> 10;
	atomic64_add(size, &log->env->preallocated);
}

int kbr_prealloc_trim(struct kbr_log *log)
{
	struct kbr_segment *seg;
	struct kbr_files *files;
	int err;

	lockdep_assert_held(&log->lock);
	if (!log->prealloc_end)
		return 0;
	seg = kbr_log_active_locked(log);
	files = kbr_files_get(log, seg);
	if (IS_ERR(files))
		return PTR_ERR(files);
	err = kbr_file_shorten(files->log, seg->size, kbr_file_mtime_ms(files->log));
	if (err) {
		kbr_files_put(files);
		return err;
	}
	kbr_prealloc_forget(log);
	kbr_log_note_cut_back_locked(log, seg, files);
	return 0;
}

void kbr_prealloc_review(struct kbr_log *log)
{
	struct kbr_prealloc *pre = &log->prealloc;

	lockdep_assert_held(&log->lock);
	pre->busy = pre->appends >= log->env->prealloc_appends;
	pre->appends = 0;
	/* a failure is tried again with the next checkpoint */
	if (!pre->busy && !READ_ONCE(log->stopped))
		kbr_prealloc_trim(log);
}
