/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Preallocation: the active segment of a log with many small appends gets zeros behind its last batch.
 *
 * On ext4, a small batch that replaces zeros takes a fraction of the time of one that makes the
 * file longer (kbr_file_write_cached()). Zeros that a flush finds are written to disk in vain, so a
 * broker has few of them, and the logs that become busy first get them.
 *
 * The zeros are cut off when the next segment begins, when the log is closed, and when it is not
 * busy any more. A crash leaves them: recovery takes them for an end that was never written.
 */
#ifndef _KBR_STORAGE_PREALLOC_H
#define _KBR_STORAGE_PREALLOC_H

#include <linux/limits.h>
#include <linux/types.h>

struct kbr_file;
struct kbr_log;

/* Small appends between two checkpoints that make a log busy, and how small they are, bytes */
#define KBR_PREALLOC_APPENDS	200
#define KBR_PREALLOC_SMALL	1024
/* Zeros that a log gets at a time, and that all logs of a broker have at most */
#define KBR_PREALLOC_BYTES	(256U << 10)
#define KBR_PREALLOC_BYTES_ALL	(8U << 20)

/**
 * struct kbr_prealloc - the zeros behind a log, which end at kbr_log.prealloc_end; under kbr_log.lock
 * @kib: KiB of kbr_log_env.preallocated that are this log's
 * @appends: small appends since the last checkpoint, at most U8_MAX
 * @busy: there were enough of them before that checkpoint
 */
struct kbr_prealloc {
	u16 kib;
	u8 appends;
	bool busy;
};

/** kbr_prealloc_count() - @len bytes were appended */
static inline void kbr_prealloc_count(struct kbr_prealloc *pre, size_t len)
{
	if (len <= KBR_PREALLOC_SMALL && pre->appends < U8_MAX)
		pre->appends++;
}

/** kbr_prealloc_is_wanted() - should the log have zeros? @appends: kbr_log_env.prealloc_appends */
static inline bool kbr_prealloc_is_wanted(const struct kbr_prealloc *pre, unsigned int appends)
{
	return pre->busy || pre->appends >= appends;
}

/**
 * kbr_prealloc_extend() - write zeros behind position @from, if there is space to spare
 * @file: of the active segment, which ends at @from
 *
 * A failure has no consequence.
 * Context: kbr_log.lock, which is held while the zeros go to the page cache.
 */
void kbr_prealloc_extend(struct kbr_log *log, struct kbr_file *file, u32 from);
/**
 * kbr_prealloc_trim() - the file of the active segment ends with its last batch again
 *
 * No end counts as synced before this is on the disk, too: requests a sync.
 * Context: kbr_log.lock.
 * Return: 0 or a negative errno; then the zeros are still there.
 */
int kbr_prealloc_trim(struct kbr_log *log);
/** kbr_prealloc_review() - a checkpoint: trim if the log is not busy any more. Context: kbr_log.lock */
void kbr_prealloc_review(struct kbr_log *log);
/** kbr_prealloc_forget() - the file was cut, or the log is closed. Context: kbr_log.lock */
void kbr_prealloc_forget(struct kbr_log *log);

#endif /* _KBR_STORAGE_PREALLOC_H */
