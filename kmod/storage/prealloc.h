/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Preallocation: the active segment of a log with many small appends is extended with zeros.
 *
 * On ext4, overwriting zeros with a small batch takes a fraction of the time of extending the file
 * (kbr_file_write_cached()). A flush writes the remaining zeros to disk in vain, so each broker has a small
 * budget of zeros, which goes to the logs that become busy first.
 *
 * The zeros are truncated when the log rolls, is closed, or is no longer busy. After a crash, recovery treats
 * them as an unwritten tail.
 */
#ifndef _KBR_STORAGE_PREALLOC_H
#define _KBR_STORAGE_PREALLOC_H

#include <linux/limits.h>
#include <linux/types.h>

struct kbr_file;
struct kbr_log;

/* A log is busy after this many small appends between two checkpoints. A small append has at most this size. */
#define KBR_PREALLOC_APPENDS	200
#define KBR_PREALLOC_SMALL	1024
/* Bytes that a log preallocates at a time, and the budget for all logs of a broker */
#define KBR_PREALLOC_BYTES	(256U << 10)
#define KBR_PREALLOC_BYTES_ALL	(8U << 20)

/**
 * struct kbr_prealloc - the zeros preallocated after a log's last batch, up to kbr_log.prealloc_end; under kbr_log.lock
 * @kib: this log's share, in KiB, of the broker's total in kbr_log_env.preallocated
 * @appends: small appends since the last checkpoint, at most U8_MAX
 * @busy: the log had enough small appends before the last checkpoint
 */
struct kbr_prealloc {
	u16 kib;
	u8 appends;
	bool busy;
};

/** kbr_prealloc_count() - count an append of @len bytes if it is small; many small appends turn on preallocation */
static inline void kbr_prealloc_count(struct kbr_prealloc *pre, size_t len)
{
	if (len <= KBR_PREALLOC_SMALL && pre->appends < U8_MAX)
		pre->appends++;
}

/** kbr_prealloc_is_wanted() - should the segment be extended with zeros? @appends: small appends that justify this */
static inline bool kbr_prealloc_is_wanted(const struct kbr_prealloc *pre, unsigned int appends)
{
	return pre->busy || pre->appends >= appends;
}

/**
 * kbr_prealloc_extend() - write zeros behind position @from, if there is space to spare
 * @file: of the active segment, which ends at @from
 *
 * Failures are harmless.
 * Context: kbr_log.lock, which is held while the zeros go to the page cache.
 */
void kbr_prealloc_extend(struct kbr_log *log, struct kbr_file *file, u32 from);
/**
 * kbr_prealloc_trim() - truncate the preallocated zeros of the active segment
 *
 * Requests a sync, because no later log end counts as synced until the truncation is durable.
 * Context: kbr_log.lock.
 * Return: 0 or a negative errno; then the zeros are still there.
 */
int kbr_prealloc_trim(struct kbr_log *log);
/** kbr_prealloc_review() - at a checkpoint, drop the preallocation if small appends are now rare. Under kbr_log.lock */
void kbr_prealloc_review(struct kbr_log *log);
/** kbr_prealloc_forget() - after a truncation or close, refund the preallocation budget. Context: kbr_log.lock */
void kbr_prealloc_forget(struct kbr_log *log);

#endif /* _KBR_STORAGE_PREALLOC_H */
