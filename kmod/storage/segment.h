/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A segment of a log: a .log file with its two indexes, named after its first
 * offset. Private to kmod/storage.
 */
#ifndef _KBR_STORAGE_SEGMENT_H
#define _KBR_STORAGE_SEGMENT_H

#include <linux/kref.h>
#include <linux/list.h>
#include <linux/rcupdate.h>
#include <linux/types.h>

#include "codec/batch.h"
#include "storage/file_cache.h"
#include "storage/index.h"
#include "storage/log.h"
#include "storage/txn_abort.h"

#define KBR_SUFFIX_LOG		".log"
#define KBR_SUFFIX_INDEX	".index"
#define KBR_SUFFIX_TIME		".timeindex"
#define KBR_SUFFIX_TXN		".txnindex"
#define KBR_SUFFIX_SUM		".abortsum"
#define KBR_SUFFIX_COMMITTED	".committed"
#define KBR_SUFFIX_SNAPSHOT	".snapshot"
#define KBR_SUFFIX_DELETED	".deleted"
#define KBR_SUFFIX_CLEANED	".cleaned"

#define KBR_TIME_UNKNOWN	S64_MIN
#define KBR_COUNT_UNKNOWN	U32_MAX

/**
 * struct kbr_segment - one segment
 * @ref: references, held by the log's segment list, by readers' slices and by log->dirty
 * @size: bytes of whole batches in the file (release/acquire; written under
 *	log->lock); never falls but by truncation
 * @base: first offset
 * @files: its open files (RCU; written under the cache's lock)
 * @rcu: freed after a grace period, since the list is walked without a lock
 * @dirty: in log->dirty, with a reference to the segment (log->tail)
 * @doomed: in log->doomed (log->lock)
 * @pin: reference to the open files while in log->dirty (log->tail)
 * @synced: bytes known to be durable, in the file or in the journal (log->tail)
 * @flushed: bytes known to be durable in the file (log->tail)
 * @collected: bytes that the running sync will make durable (log->tail)
 * @index_count: entries in .index, KBR_COUNT_UNKNOWN until first needed (release/acquire; written under
 *	log->lock, or once by the first reader)
 * @time_count: entries in .timeindex, under the same rules as @index_count
 * @indexed_pos: position of the last offset index entry (log->lock)
 * @jitter_ms: subtracted from segment.ms for this segment (constant)
 * @start_version: the sum of the log's start and generation for @start_timestamp (kbr_log.tail)
 * @start_timestamp: the time that kbr_log_start_time() has read, or 0 (kbr_log.tail)
 * @time_last: timestamp of the last time index entry (log->lock)
 * @first_timestamp: max timestamp of the first batch, or KBR_TIME_UNKNOWN (log->lock)
 * @max_timestamp: largest timestamp, -1 none, KBR_TIME_UNKNOWN not loaded (READ_ONCE; written under
 *	log->lock, or once by the thread that loads it)
 * @max_timestamp_offset: last offset of the batch with @max_timestamp; accessed like @max_timestamp
 * @created_ms: creation time, or the arrival of a follower's first batch at the leader; for a
 *	doomed segment, the time of its removal (log->lock)
 * @written_s: mtime of the closed segment in seconds, cached by retention; else 0 (log->lock)
 * @collecting: the running sync includes this segment (log->tail)
 * @cut_back: the file was truncated, and the truncation is not durable yet (log->tail)
 * @cut_collected: the running sync will make that truncation durable (log->tail)
 * @removed: no longer part of the log (cache lock, READ_ONCE)
 * @replaced: removed by compaction, so its file names belong, or will belong, to another segment (set
 *	before @removed, READ_ONCE)
 * @renamed: its files are ".deleted" (log->lock)
 * @meta_dirty: its indexes are newer than on disk (log->lock)
 * @index_due: its index files end with the remains of a failed write, or lack the closing entry (log->lock)
 * @index_lost: a sync of the index files failed, so their content on disk cannot be trusted (READ_ONCE; never cleared)
 * @snapshot_dirty: the producer snapshot named for @base is newer than on disk (log->lock)
 * @aborted: it has markers of aborted transactions (READ_ONCE; written under log->lock)
 * @aborts: the aborted transactions, or only their checksums if all are in .txnindex (RCU; written under log->lock)
 */
struct kbr_segment {
	struct kref ref;
	u32 size;
	s64 base;
	struct kbr_files __rcu *files;
	struct rcu_head rcu;
	struct list_head dirty;
	struct list_head doomed;
	struct kbr_files *pin;
	u32 synced;
	u32 flushed;
	u32 collected;
	u32 index_count;
	u32 time_count;
	u32 indexed_pos;
	u32 jitter_ms;
	u32 start_version;
	s64 start_timestamp;
	s64 time_last;
	s64 first_timestamp;
	s64 max_timestamp;
	s64 max_timestamp_offset;
	s64 created_ms;
	bool collecting;
	bool cut_back;
	bool cut_collected;
	bool removed;
	bool replaced;
	bool renamed;
	bool meta_dirty;
	bool index_due;
	bool index_lost;
	bool snapshot_dirty;
	bool aborted;
	u32 written_s;
	struct kbr_aborts __rcu *aborts;
};

/**
 * struct kbr_segment_list - the segments of a log, immutable once published
 * @rcu: freed after a grace period
 * @count: entries, at least 1
 * @seg: by base offset; the list holds one reference to each as long as it is
 *	the published one (a new list takes them over)
 */
struct kbr_segment_list {
	struct rcu_head rcu;
	unsigned int count;
	struct kbr_segment *seg[];
};

/** kbr_segment_alloc() - a segment with no bytes; NULL on -ENOMEM */
struct kbr_segment *kbr_segment_alloc(s64 base);
void kbr_segment_put(struct kbr_segment *seg);

/** kbr_segment_path() - "<log>/<20 digits><suffix>", to be kfree()d; NULL on -ENOMEM */
char *kbr_segment_path(const struct kbr_log *log, s64 base, const char *suffix);

/** kbr_segment_size() - bytes of whole batches, published */
static inline u32 kbr_segment_size(const struct kbr_segment *seg)
{
	return smp_load_acquire(&seg->size);	/* pairs with (D) in kbr_log_publish_end() */
}

/**
 * kbr_segment_note_batch() - update the timestamps for a batch at @pos, and add index entries if they are due
 *
 * Entries go to log->index_tail, which is flushed when full.
 * Context: log->lock.
 */
void kbr_segment_note_batch(struct kbr_log *log, struct kbr_segment *seg,
			    const struct kbr_batch *batch, u32 pos);
/** kbr_segment_can_note() - is there room to buffer an index entry? If so, kbr_segment_note_batch() does not sleep. */
bool kbr_segment_can_note(const struct kbr_log *log);

/** kbr_segment_is_replaced() - has compaction replaced @seg by another segment? */
static inline bool kbr_segment_is_replaced(const struct kbr_segment *seg)
{
	/* pairs with the release in kbr_files_remove() */
	return smp_load_acquire(&seg->removed) && READ_ONCE(seg->replaced);
}

/**
 * kbr_segment_track() - update the timestamps for a batch at @pos; returns true if an index entry is due
 *
 * This and kbr_segment_add_entry() replace kbr_segment_note_batch() for a segment that is not part of the log yet.
 */
bool kbr_segment_track(const struct kbr_log *log, struct kbr_segment *seg,
		       const struct kbr_batch *batch, u32 pos);
/** kbr_segment_add_entry() - add the index entries for a batch to @tail, which must have room */
void kbr_segment_add_entry(struct kbr_segment *seg, struct kbr_index_tail *tail,
			   const struct kbr_batch *batch, u32 pos);
/** kbr_segment_add_time() - add a time index entry for the largest timestamp to @tail, unless one exists */
void kbr_segment_add_time(struct kbr_segment *seg, struct kbr_index_tail *tail);

/**
 * kbr_segment_flush_index() - write the index entries that are buffered in log->index_tail to @seg's index files
 *
 * A failure drops the entries, which only makes the index sparser. A partial write is removed now or by
 * kbr_segment_mend_index().
 * Context: log->lock.
 */
void kbr_segment_flush_index(struct kbr_log *log, struct kbr_segment *seg);

/**
 * kbr_segment_seal_index() - add the closing time index entry, and write all buffered entries
 *
 * Context: log->lock.
 */
void kbr_segment_seal_index(struct kbr_log *log, struct kbr_segment *seg);

/**
 * kbr_segment_mend_index() - repair the index files after a failed write
 *
 * Until that succeeds, the log's recovery point must not cover these files.
 * Context: log->lock.
 * Return: 0, also if there was nothing to do, or a negative errno.
 */
int kbr_segment_mend_index(struct kbr_log *log, struct kbr_segment *seg);

/** kbr_segment_index_full() - is an index of @seg full, so that the log must roll, as in Kafka? Context: log->lock. */
bool kbr_segment_index_full(const struct kbr_log *log, const struct kbr_segment *seg);

/** kbr_segment_index_count() - the number of entries in @seg's .index; derived from the file size if unknown */
u32 kbr_segment_index_count(struct kbr_segment *seg, struct kbr_file *index);
/** kbr_segment_time_count() - the number of entries in @seg's .timeindex; derived from the file size if unknown */
u32 kbr_segment_time_count(struct kbr_segment *seg, struct kbr_file *time);

/**
 * kbr_segment_load_times() - load @seg->max_timestamp for a segment that was opened without scanning its batches
 *
 * The value comes from the last time index entry, which is written when a segment is closed.
 * Return: 0 or a negative errno (then it stays unknown).
 */
int kbr_segment_load_times(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_segment_confirms_time() - has the batch that the time index entry @e names its timestamp? */
bool kbr_segment_confirms_time(struct kbr_log *log, struct kbr_segment *seg,
			       struct kbr_files *files, const struct kbr_time_entry *e);

/**
 * kbr_segment_cut_index() - drop index entries of batches at or beyond @pos and @offset
 * @rewalk: out: the position from which the caller must index the batches before @pos again
 *
 * For truncation and recovery. Afterwards @seg's index fields describe what
 * is left; timestamps are those of the last time index entry until the caller
 * has noted the batches from @rewalk on.
 * Context: log->lock.
 * Return: 0 or a negative errno.
 */
int kbr_segment_cut_index(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
			  s64 offset, u32 pos, u32 *rewalk);

/**
 * kbr_segment_cut() - cut the file to @pos and the indexes with it
 * @offset: offset of the record that would be at @pos
 *
 * Reads the batches behind the last index entry that stays, to know the
 * largest timestamp. Does not publish a size: the caller does.
 * Context: log->lock.
 */
int kbr_segment_cut(struct kbr_log *log, struct kbr_segment *seg, s64 offset, u32 pos);

/** kbr_segment_header() - decode the batch header at @pos; -EBADMSG also if it is cut by @end */
int kbr_segment_header(struct kbr_file *file, u32 pos, u32 end, struct kbr_batch *batch);

/**
 * kbr_segment_misplaces() - is the base offset of @batch, which no checksum covers, damaged?
 * @at: the batch's position, and the offset at which the batch before it ends
 * @end: the segment's size, and an offset that none of its batches reaches
 *
 * Compaction leaves gaps, so a batch behind one is wrong only if it overlaps its successor.
 */
bool kbr_segment_misplaces(struct kbr_file *file, const struct kbr_batch *batch,
			   struct kbr_log_border at, struct kbr_log_border end);
/** kbr_segment_offset_at() - the base offset of the batch at @pos, or else @end.offset */
s64 kbr_segment_offset_at(struct kbr_file *file, u32 pos, struct kbr_log_border end);
/** kbr_segment_floor() - set *@pos to the indexed position from which to scan for @offset, or 0 */
int kbr_segment_floor(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
		      s64 offset, u32 end, u32 *pos);

/**
 * kbr_segment_locate() - find the batch that holds @offset, or the first after it
 * @files: its open files
 * @end: position where to stop
 * @pos: in: a position at or before the batch (0: use the index); out: position of the batch
 * @batch: out: its header
 *
 * Return: 1 found; 0 everything before @end is below @offset (*@pos is @end);
 * -EBADMSG a header on the way is damaged (*@pos says where); other errors.
 */
int kbr_segment_locate(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
		       s64 offset, u32 end, u32 *pos, struct kbr_batch *batch);

/**
 * struct kbr_scan - walks the batches of one file through a buffer of its own
 * @file: the file to read
 * @pos: position of the next batch
 * @end: where to stop
 * @buf: buffer
 * @size: its size
 * @at: file position of its first byte
 * @len: bytes in it
 * @bytes: read from the file so far
 * @read_ns: how long that took
 */
struct kbr_scan {
	struct kbr_file *file;
	u32 pos;
	u32 end;
	u8 *buf;
	size_t size;
	u32 at;
	size_t len;
	u64 bytes;
	s64 read_ns;
};

/**
 * kbr_scan_start() - start a scan that reads @size bytes at a time
 *
 * Use a small @size for headers only, and a large one for whole batches. Return: 0 or -ENOMEM.
 */
int kbr_scan_start(struct kbr_scan *scan, struct kbr_file *file, u32 pos, u32 end, size_t size);
/**
 * kbr_scan_header() - read the batch header at @scan->pos
 *
 * Return: 1; 0 at the end; -EBADMSG the batch is invalid or truncated; an I/O error.
 */
int kbr_scan_header(struct kbr_scan *scan, struct kbr_batch *batch);
/** kbr_scan_body() - read the whole batch whose header was just read; on success *@body is never NULL */
int kbr_scan_body(struct kbr_scan *scan, const struct kbr_batch *batch, const void **body);
static inline void kbr_scan_next(struct kbr_scan *scan, const struct kbr_batch *batch)
{
	scan->pos += batch->size;
}

void kbr_scan_stop(struct kbr_scan *scan);

#endif /* _KBR_STORAGE_SEGMENT_H */
