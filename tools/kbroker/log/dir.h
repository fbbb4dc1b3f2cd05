/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading the files of a partition directory without the broker: segments, batches,
 * indexes and small files. It uses the module's codec and never writes. Segments
 * include the records that only the broker's journal has.
 */
#ifndef KBROKER_TOOL_LOG_DIR_H
#define KBROKER_TOOL_LOG_DIR_H

#include <stdint.h>
#include <sys/types.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "log/overlay.h"
#include "records/walk.h"

/**
 * struct kb_logdir - the files of a partition directory
 * @path: the directory
 * @topic: name of the topic, from the directory's name
 * @partition: its number; -1 if the directory's name has none
 * @segments: base offsets of the .log files and of the log's entries in the journal, rising
 * @segments_count: number of @segments
 * @snapshots: offsets of the .snapshot files, rising
 * @snapshots_count: number of @snapshots
 * @indexes: base offsets of the .index, .timeindex and .txnindex files (all kinds)
 * @indexes_count: number of @indexes
 * @leftovers: .deleted, .cleaned, .swap and .tmp files
 * @swapping: a start has to complete a compaction, which may have removed segments already
 * @markers: the marker files that link this log to its entries in the broker's journal
 * @clean: the broker directory above has the mark of a clean stop
 */
struct kb_logdir {
	char *path;
	char *topic;
	int32_t partition;
	int64_t *segments;
	size_t segments_count;
	int64_t *snapshots;
	size_t snapshots_count;
	int64_t *indexes;
	size_t indexes_count;
	size_t leftovers;
	bool swapping;
	struct kb_markers markers;
	bool clean;
};

int kb_logdir_open(const char *path, struct kb_logdir *dir);
int kb_logdir_open_as(const char *path, const char *top, uint64_t owner, bool absent,
		      struct kb_logdir *dir);
void kb_logdir_open_around(const char *path, struct kb_logdir *dir);
bool kb_logdir_has_segment(const struct kb_logdir *dir, const char *path);
bool kb_logdir_is_active(const struct kb_logdir *dir, const char *path);
bool kb_logdir_warn(const struct kb_logdir *dir);
void kb_logdir_release(struct kb_logdir *dir);
char *kb_logdir_file(const struct kb_logdir *dir, int64_t base, const char *suffix);
bool kb_logdir_has(const struct kb_logdir *dir, int64_t base, const char *suffix);

/** enum kb_seg_end - how a segment ends */
enum kb_seg_end {
	KB_SEG_COMPLETE,	/* with its last batch */
	KB_SEG_ZEROS,		/* with zeros: preallocated space */
	KB_SEG_CUT,		/* with an incomplete batch */
	KB_SEG_BAD,		/* with bytes that are no batch */
};

/**
 * struct kb_seg - walks the batches of one .log file
 * @path: file
 * @fd: open file; -1 if it is in memory, or only in the journal
 * @memory: its bytes if it is in memory
 * @overlay: the bytes that only the journal has
 * @size: its size at the time of opening, with these bytes
 * @pos: position of the current batch
 * @next: position of the batch after it
 * @batch: header of the current batch
 * @data: the whole current batch
 * @room: bytes allocated at @data
 * @end: why the walk ended
 * @error: errno of a failed read, 0 otherwise
 */
struct kb_seg {
	char *path;
	int fd;
	const char *memory;
	struct kb_overlay overlay;
	off_t size;
	off_t pos;
	off_t next;
	struct kbr_batch batch;
	void *data;
	size_t room;
	enum kb_seg_end end;
	int error;
};

int kb_seg_open(const struct kb_logdir *dir, const char *path, struct kb_seg *seg);
void kb_seg_open_memory(const char *path, const void *data, size_t len, struct kb_seg *seg);
ssize_t kb_seg_read(struct kb_seg *seg, void *buf, size_t len, off_t pos);
int kb_seg_next(struct kb_seg *seg);
void kb_seg_close(struct kb_seg *seg);
const char *kb_seg_end_text(enum kb_seg_end end);
const char *kb_seg_end_json(enum kb_seg_end end);

ssize_t kb_read_at(int fd, void *buf, size_t len, off_t pos);
/* Returns the contents of a small file, NUL-terminated; or NULL with errno set. */
char *kb_file_read(const char *path, size_t max, size_t *len);
char *kb_file_read_in(const char *dir, const char *name, size_t *len);
bool kb_file_exists(const char *dir, const char *name);

int64_t kb_be(const void *p, unsigned int bytes);
const char *kb_codec_name(enum kbr_codec codec);

#define KB_INDEX_ENTRY 8
#define KB_TIMEINDEX_ENTRY 12
#define KB_TXNINDEX_ENTRY 34
#define KB_SNAPSHOT_HEADER 10
#define KB_SNAPSHOT_ENTRY 46
#define KB_SMALL_FILE_MAX (64u << 20)

/* dump.c, cmd_check.c, compare.c */
int kb_log_dump(int argc, char **argv);
int kb_log_check(int argc, char **argv);
int kb_log_compare(int argc, char **argv);

#endif /* KBROKER_TOOL_LOG_DIR_H */
