/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Preallocation: the active segment of a busy log gets zeros behind its last batch.
 *
 * An append that makes a file longer changes the file's metadata, so that its sync takes a
 * commit of the file system: two flushes of the disk. One that replaces zeros, which were synced
 * earlier, takes one flush. The price is that each byte is written twice, so only logs get
 * zeros that are synced often, for writers who wait, and with few bytes each time.
 *
 * On ext4, a small batch that replaces zeros also takes a fraction of the time of one that makes
 * the file longer (kbr_file_write_cached()). So a log that gets many small batches has zeros, too,
 * even if nobody waits for a sync.
 *
 * The zeros are cut off when the next segment begins, when the log is closed, and when it is not
 * busy any more. A crash leaves them: recovery takes them for an end that was never written.
 */
#ifndef _KBR_STORAGE_PREALLOC_H
#define _KBR_STORAGE_PREALLOC_H

#include <linux/types.h>

struct kbr_file;
struct kbr_log;
struct kbr_segment;

/* Syncs with a waiting writer between two checkpoints that make a log busy */
#define KBR_PREALLOC_SYNCS	32
/* Small appends in this time that do so, too, and how small they are, bytes */
#define KBR_PREALLOC_APPENDS	200
#define KBR_PREALLOC_SMALL	1024

/**
 * struct kbr_prealloc - the zeros behind a log, which end at kbr_log.prealloc_end
 * @kib: KiB of kbr_log_env.preallocated that are this log's (kbr_log.lock)
 * @sync_bytes: moving average of what such a sync covers, at most U16_MAX (kbr_log.tail)
 * @syncs: such syncs since the last checkpoint, at most U8_MAX (kbr_log.tail)
 * @appends: small appends since then, at most U8_MAX (kbr_log.lock)
 * @awaited: somebody waits for the next sync (READ_ONCE)
 * @wanted: the log is busy (READ_ONCE; written under kbr_log.tail)
 */
struct kbr_prealloc {
	u16 kib;
	u16 sync_bytes;
	u8 appends;
	u8 syncs;
	bool awaited;
	bool wanted;
};

/** kbr_prealloc_note_sync() - a sync has covered @bytes. Context: kbr_log.tail */
void kbr_prealloc_note_sync(struct kbr_log *log, u64 bytes);
/** kbr_prealloc_note_appends() - as many small appends as make a log busy. Context: kbr_log.lock */
void kbr_prealloc_note_appends(struct kbr_log *log);
/**
 * kbr_prealloc_extend() - write zeros behind position @from, if there is space to spare
 * @file: of the active segment, which ends at @from
 *
 * A failure has no consequence.
 * Context: kbr_log.lock, which is held while a few MiB go to the page cache.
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
