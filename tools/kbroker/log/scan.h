/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a log beyond its damage. The result is the list of flaws that "kbroker log check" reports
 * and "kbroker repair" removes, and the caller sees the batches as a repair leaves them.
 */
#ifndef KBROKER_TOOL_LOG_SCAN_H
#define KBROKER_TOOL_LOG_SCAN_H

#include "log/dir.h"
#include "log/offsets.h"
#include "log/spares.h"

#define KB_EPOCH_FILE	"leader-epoch-checkpoint"

enum kb_log_kind {
	KB_LOG_LIVE,
	KB_LOG_STRAY,		/* a start has renamed it, since it knew no such topic */
	KB_LOG_DELETED,		/* its topic can be undeleted */
	KB_LOG_ASIDE,		/* a replica that was moved away, or records that were set aside */
};

/**
 * struct kb_log - a log, as the broker's other files describe it
 * @top: the real path of the broker's directory
 * @path: the log's directory
 * @topic: its topic
 * @partition: its number, or -1
 * @kind: its role
 * @id: the topic's id
 * @has_id: @id is known
 * @anonymous: neither its directory nor the metadata log has its id, so @id may be a new one
 * @offset: its offset in each checkpoint, or 0
 * @assigned: it is the log of a partition that exists
 * @tiered: it is @assigned, and has a remote storage; @offset then has its local start
 * @own: kbroker has written it, so its last segment has no gaps unless it is a @replica
 * @replica: the broker is in a cluster
 * @exact: after a clean stop, the log begins at its checkpointed start
 * @may_gap: compaction by Kafka may have left gaps between its segments
 * @absent: the directory is missing, or @foreign
 * @foreign: the directory has the log of another topic with this name
 * @linked: the directory is a symbolic link
 */
struct kb_log {
	const char *top;
	char *path;
	char *topic;
	int32_t partition;
	enum kb_log_kind kind;
	uint8_t id[16];
	bool has_id;
	bool anonymous;
	int64_t offset[KB_CHECKPOINTS];
	bool assigned;
	bool tiered;
	bool own;
	bool replica;
	bool exact;
	bool may_gap;
	bool absent;
	bool foreign;
	bool linked;
};

enum kb_flaw_kind {
	KB_FLAW_JUNK,		/* bytes that are no batch of the log */
	KB_FLAW_ZEROS,		/* zeros up to the end of a segment */
	KB_FLAW_HEADER,		/* an intact batch with a wrong field outside its checksum */
	KB_FLAW_LOST,		/* offsets whose batches are gone */
	KB_FLAW_SPARE,		/* a batch that is in the journal, where a start does not find it */
};

/**
 * struct kb_flaw - a place where a log must change
 * @kind: its kind
 * @segment: first offset of its segment; -1: it lies between segments, or behind the last one
 * @pos: its position in the segment
 * @len: the bytes that it takes there
 * @first: the first offset that belongs there
 * @end: the offset behind the last one; @first for junk and zeros
 * @epoch: the leader epoch of these offsets
 * @time: a timestamp for lost offsets
 * @why: describes the bytes, or NULL
 * @data: the right header of KB_FLAW_HEADER, or the batch of KB_FLAW_SPARE
 * @last: its junk or zeros reach the end of the segment
 * @unsynced: a crash explains it, and a start cuts it off without losing a whole batch
 * @only_data: the lost offsets are those of one damaged batch, which was no transaction marker
 * @home: the segment that is known to have had all the lost offsets, or -1
 */
struct kb_flaw {
	enum kb_flaw_kind kind;
	int64_t segment;
	off_t pos;
	off_t len;
	int64_t first;
	int64_t end;
	int32_t epoch;
	int64_t time;
	char *why;
	void *data;
	bool last;
	bool unsynced;
	bool only_data;
	int64_t home;
};

/** kb_flaw_size() - the size of the batch of a KB_FLAW_SPARE */
static inline size_t kb_flaw_size(const struct kb_flaw *flaw)
{
	return KBR_BATCH_PREFIX_LEN + (size_t)kb_be((const char *)flaw->data + 8, 4);
}

/**
 * struct kb_scan - the reading of a log
 * @log: the log
 * @batch: called for each batch. @seg->fd is -1 and @seg->pos negative for a KB_FLAW_SPARE
 * @segment: called behind each segment, or NULL; @whole: it has no junk
 * @arg: for the callbacks
 * @dir: the log's files
 * @base: first offset of the segment that is being read
 * @next: the offset behind the last batch or flaw; finally the log's end
 * @epoch: leader epoch of the last batch, or -1
 * @time: its timestamp, or -1
 * @required: the log is known to have reached this offset
 * @open_end: an unknown number of records may be lost behind @next
 * @tangled: a segment that overlaps the one before it and has other offsets, too; or -1
 * @flaws: in the order of the log
 * @count: number of @flaws
 * @settled: the first this many lie before the last batch
 * @unreadable: segments with blocks that the disk cannot read
 * @unreadable_count: number of @unreadable
 * @doubtful: batches of the journal that the log lacks, and that must not go into it
 * @journal_bytes: bytes that a start writes from the journal to the segments
 * @remains: the header of the last damaged batch; its size is 0 if that was unusable
 */
struct kb_scan {
	const struct kb_log *log;
	void (*batch)(struct kb_scan *scan, const struct kb_seg *seg);
	void (*segment)(struct kb_scan *scan, bool whole);
	void *arg;
	struct kb_logdir dir;
	int64_t base;
	int64_t next;
	int32_t epoch;
	int64_t time;
	int64_t required;
	bool open_end;
	int64_t tangled;
	struct kb_flaw *flaws;
	size_t count;
	size_t settled;
	int64_t *unreadable;
	size_t unreadable_count;
	struct kb_spares doubtful;
	uint64_t journal_bytes;
	struct kbr_batch remains;
};

/* These return KB_OK or KB_REFUSED (reported). The caller sets the first four fields of @scan. */
int kb_scan_open(struct kb_scan *scan);
int kb_scan_run(struct kb_scan *scan);
/** kb_scan_open_segment() - kb_seg_open(), with zeros in the place of unreadable blocks */
int kb_scan_open_segment(const struct kb_scan *scan, int64_t base, struct kb_seg *seg);

/** kb_scan_extend() - note that the offsets behind the log's end and before @end are lost */
void kb_scan_extend(struct kb_scan *scan, int64_t end);
/** kb_scan_is_loss() - has @flaw cost offsets that were not deleted anyway? */
bool kb_scan_is_loss(const struct kb_scan *scan, const struct kb_flaw *flaw);
/** kb_scan_has_loss() - may the log have lost acknowledged records? */
bool kb_scan_has_loss(const struct kb_scan *scan);
void kb_scan_release(struct kb_scan *scan);

#endif /* KBROKER_TOOL_LOG_SCAN_H */
