// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker log check": check the files of a partition directory, and that they
 * agree with each other.
 *
 * Damage that the broker repairs at its next start is a warning: an incomplete end
 * above the recovery point after an unclean stop, or an index that will be rebuilt.
 * All other damage is an error.
 */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/hidden_files.h"
#include "codec/crc32c.h"
#include "kbroker.h"
#include "log/dir.h"
#include "log/txns.h"

#define PROBLEMS_SHOWN_MAX 100

/**
 * struct place - one batch, to be compared with the indexes
 * @pos: position of its first byte
 * @first: its first offset
 * @last: its last offset
 * @time: its max timestamp
 */
struct place {
	int64_t pos;
	int64_t first;
	int64_t last;
	int64_t time;
};

/**
 * struct epoch - a line of leader-epoch-checkpoint
 * @epoch: epoch
 * @start: its first offset
 */
struct epoch {
	int64_t epoch;
	int64_t start;
};

/**
 * struct gap - offsets that no batch has
 * @segment: base offset of the segment
 * @pos: position of the batch after it; -1 before the segment
 * @first: first missing offset
 * @last: last missing offset
 */
struct gap {
	int64_t segment;
	int64_t pos;
	int64_t first;
	int64_t last;
};

/**
 * struct check - the check of one partition
 * @js: document, with --json
 * @dir: its directory
 * @recovery_point: offset below which all records were synced; 0 if unknown
 * @log_start: offset below which records were deleted; 0 if unknown
 * @errors: errors found
 * @warnings: warnings found
 * @batches: batches seen
 * @records: records seen
 * @bytes: bytes of batches seen
 * @journal_bytes: bytes that the journal has and the segments lack
 * @start: first offset, -1 if the log is empty
 * @next: next offset expected, -1 at the beginning
 * @epoch: leader epoch of the last batch
 * @stopped: the check stopped at damage
 * @places: batches of the current segment
 * @places_count: how many
 * @places_room: allocated entries
 * @epochs: leader-epoch-checkpoint
 * @epochs_count: lines
 * @compacted: offsets below this one may be missing, because the log was compacted
 * @gaps: the first missing offsets from there on
 * @gaps_count: how many there are; only PROBLEMS_SHOWN_MAX are kept
 * @txns: its transactions, with the aborted ones of the current segment
 * @walk: record walker with its buffers
 */
struct check {
	struct kb_json *js;
	struct kb_logdir dir;
	int64_t recovery_point;
	int64_t log_start;
	unsigned int errors;
	unsigned int warnings;
	uint64_t batches;
	uint64_t records;
	uint64_t bytes;
	uint64_t journal_bytes;
	int64_t start;
	int64_t next;
	int32_t epoch;
	bool stopped;
	struct place *places;
	size_t places_count;
	size_t places_room;
	struct epoch *epochs;
	size_t epochs_count;
	int64_t compacted;
	struct gap gaps[PROBLEMS_SHOWN_MAX];
	unsigned int gaps_count;
	struct kb_txns txns;
	struct kb_batch_walk walk;
};

#define TXN_INDEX_REPAIR \
	"stop the broker and remove this file and the segment's .index, so that the next start rebuilds them"
#define TXN_INDEX_REBUILT "; the next start rebuilds it"
#define TRUNCATED "; the next start ends the log here, and sets aside the whole batches that follow"
#define JOURNAL_UNREAD "A start that cannot read it leaves the log offline"
#define JOURNAL_REPAIR \
	"A start leaves the log offline, and a cluster copies it from another replica. On a standalone broker, " \
	"restore a backup; or, to do without these records, stop the broker after that start, remove this file " \
	"and start again"

static kb_printf(5, 6) void problem(struct check *c, bool error, const char *file, int64_t pos,
				    const char *fmt, ...)
{
	unsigned int *count = error ? &c->errors : &c->warnings;
	va_list ap;
	char *text;

	if (++*count > PROBLEMS_SHOWN_MAX)
		return;
	va_start(ap, fmt);
	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	va_end(ap);
	if (kb.json) {
		kb_json_object(c->js, NULL);
		kb_json_string(c->js, "severity", error ? "error" : "warning");
		kb_json_string(c->js, "file", file);
		if (pos >= 0)
			kb_json_s64(c->js, "position", pos);
		kb_json_string(c->js, "problem", text);
		kb_json_object_end(c->js);
	} else {
		printf("%s%s%s: %s", kb_color(error ? KB_RED : KB_YELLOW), error ? "error" : "warning",
		       kb_color(KB_RESET), file);
		if (pos >= 0)
			printf(" at %" PRId64, pos);
		printf(": %s\n", text);
	}
	free(text);
}

static void add_place(struct check *c, const struct kb_seg *seg)
{
	if (c->places_count == c->places_room) {
		c->places_room = c->places_room ? c->places_room * 2 : 1024;
		c->places = kb_realloc(c->places, c->places_room * sizeof(*c->places));
	}
	c->places[c->places_count++] = (struct place){
		.pos = seg->pos, .first = seg->batch.base_offset,
		.last = kbr_batch_last_offset(&seg->batch), .time = seg->batch.max_timestamp,
	};
}

/* the epoch that the checkpoint names for @offset, -1 if it names none */
static int64_t epoch_at(const struct check *c, int64_t offset)
{
	int64_t epoch = -1;
	size_t i;

	for (i = 0; i < c->epochs_count && c->epochs[i].start <= offset; i++)
		epoch = c->epochs[i].epoch;
	return epoch;
}

static void check_records(struct check *c, const struct kb_seg *seg)
{
	const struct kbr_batch *b = &seg->batch;
	struct kb_rec rec = { 0 };
	int64_t max = -1;
	int64_t count = 0;
	int ret;

	ret = kb_walk_start(&c->walk, b, seg->data);
	while (!ret && (ret = kb_walk_next(&c->walk, &rec)) > 0) {
		ret = 0;
		count++;
		if (rec.timestamp > max)
			max = rec.timestamp;
		if (rec.offset < b->base_offset || rec.offset > kbr_batch_last_offset(b))
			problem(c, true, seg->path, seg->pos, "record with offset %" PRId64
				" is outside the offsets of its batch", rec.offset);
	}
	kb_walk_end(&c->walk);
	c->records += (uint64_t)count;
	if (ret < 0)
		problem(c, true, seg->path, seg->pos,
			"cannot read record %" PRId64 " of the batch at offset %" PRId64 ": %s", count,
			(int64_t)b->base_offset, strerror(-ret));
	else if (count != b->records_count)
		problem(c, true, seg->path, seg->pos,
			"batch at offset %" PRId64 " claims %d records but has %" PRId64,
			(int64_t)b->base_offset, b->records_count, count);
	else if (!(b->attributes & (KBR_BATCH_APPEND_TIME | KBR_BATCH_DELETE_HORIZON)) && count &&
		 max != b->max_timestamp)
		problem(c, true, seg->path, seg->pos,
			"batch at offset %" PRId64 " claims max timestamp %" PRId64 " but its records have %" PRId64,
			(int64_t)b->base_offset, (int64_t)b->max_timestamp, max);
}

/*
 * Compaction removes whole batches, and nothing tells their gap from damage but what it
 * wrote further on. So gaps are kept until a batch shows that it came that far.
 */
static void note_gap(struct check *c, int64_t segment, int64_t pos, int64_t next)
{
	if (next <= c->compacted)
		return;
	if (c->gaps_count < PROBLEMS_SHOWN_MAX)
		c->gaps[c->gaps_count] = (struct gap){ segment, pos, c->next, next - 1 };
	c->gaps_count++;
}

static void note_compaction(struct check *c, const struct kbr_batch *b)
{
	if (b->records_count > b->last_offset_delta && !(b->attributes & KBR_BATCH_DELETE_HORIZON))
		return;
	if (b->base_offset > c->compacted)
		c->compacted = b->base_offset;
	c->gaps_count = 0;
}

static void report_gaps(struct check *c)
{
	unsigned int i;

	for (i = 0; i < c->gaps_count && i < PROBLEMS_SHOWN_MAX; i++) {
		const struct gap *gap = &c->gaps[i];
		char *path = kb_logdir_file(&c->dir, gap->segment, ".log");

		problem(c, false, path, gap->pos, "offsets %" PRId64 " to %" PRId64 "%s are missing",
			gap->first, gap->last, gap->pos < 0 ? " before this segment" : "");
		free(path);
	}
	c->warnings += c->gaps_count - i;
}

/* After a crash, a start rebuilds the leader epochs and the producers' state from the recovery point on. */
static bool is_recovered(const struct check *c, int64_t offset)
{
	return !c->dir.clean && offset >= c->recovery_point;
}

static void check_batch(struct check *c, const struct kb_seg *seg, int64_t base)
{
	const struct kbr_batch *b = &seg->batch;
	int64_t epoch, kept = b->base_offset > c->log_start ? b->base_offset : c->log_start;

	if (b->base_offset < base)
		problem(c, true, seg->path, seg->pos, "offset %" PRId64 " is below the base offset of the segment",
			(int64_t)b->base_offset);
	if (c->next >= 0 && b->base_offset < c->next)
		problem(c, true, seg->path, seg->pos,
			"offset %" PRId64 " appears again where %" PRId64 " was expected",
			(int64_t)b->base_offset, c->next);
	else if (c->next >= 0 && b->base_offset > c->next)
		note_gap(c, base, seg->pos, b->base_offset);
	note_compaction(c, b);
	if (b->leader_epoch < c->epoch)
		problem(c, true, seg->path, seg->pos, "leader epoch decreases from %d to %d", c->epoch,
			b->leader_epoch);
	/* no epochs are kept for deleted records, which may share a batch with others */
	epoch = epoch_at(c, kept);
	if (c->epochs_count && kept <= kbr_batch_last_offset(b) && epoch != b->leader_epoch && !is_recovered(c, kept))
		problem(c, true, seg->path, seg->pos,
			"batch at offset %" PRId64 " has leader epoch %d, but leader-epoch-checkpoint has %" PRId64,
			(int64_t)b->base_offset, b->leader_epoch, epoch);
	c->epoch = b->leader_epoch;
	if (c->start < 0)
		c->start = b->base_offset;
	c->next = kbr_batch_last_offset(b) + 1;
	c->batches++;
	c->bytes += b->size;
	check_records(c, seg);
	add_place(c, seg);
	if (kbr_batch_last_offset(b) >= c->log_start)
		kb_txns_note(&c->txns, b, seg->data);
}

/* whether the broker truncates damage in segment @i at its next start */
static bool repaired_by_start(const struct check *c, size_t i)
{
	int64_t offset = c->next >= 0 ? c->next : c->dir.segments[i];

	return i + 1 == c->dir.segments_count && !c->dir.clean && offset >= c->recovery_point;
}

static void check_end(struct check *c, const struct kb_seg *seg, size_t i)
{
	if (seg->end == KB_SEG_COMPLETE)
		return;
	/* A broker that runs, or has crashed, has preallocated them. */
	if (seg->end == KB_SEG_ZEROS && repaired_by_start(c, i))
		return;
	problem(c, !repaired_by_start(c, i), seg->path, seg->pos,
		"%s (%lld bytes)%s", kb_seg_end_text(seg->end), (long long)(seg->size - seg->pos),
		repaired_by_start(c, i) ? TRUNCATED : "");
	c->stopped = true;
}

static const struct place *find_pos(const struct check *c, int64_t pos)
{
	size_t lo = 0, hi = c->places_count;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (c->places[mid].pos < pos)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < c->places_count && c->places[lo].pos == pos ? &c->places[lo] : NULL;
}

static const struct place *find_offset(const struct check *c, int64_t offset)
{
	size_t lo = 0, hi = c->places_count;

	while (lo < hi) {
		size_t mid = (lo + hi) / 2;

		if (c->places[mid].last < offset)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < c->places_count && c->places[lo].first <= offset ? &c->places[lo] : NULL;
}

static bool all_zero(const char *p, size_t len)
{
	size_t i;

	for (i = 0; i < len; i++)
		if (p[i])
			return false;
	return true;
}

static char *read_index(struct check *c, const char *path, size_t width, bool repaired, size_t *len)
{
	char *buf = kb_file_read(path, KB_SMALL_FILE_MAX, len);

	if (!buf) {
		problem(c, errno != ENOENT, path, -1, "%s%s", strerror(errno),
			errno == ENOENT ? "; the broker rebuilds it at its next start" : "");
		return NULL;
	}
	if (*len % width)
		problem(c, !repaired, path, -1, "the size of %zu bytes is not a multiple of the entry size", *len);
	return buf;
}

static void check_offset_index(struct check *c, int64_t base, bool repaired)
{
	char *path = kb_logdir_file(&c->dir, base, ".index"), *buf;
	int64_t last = -1;
	size_t len, at;

	buf = read_index(c, path, KB_INDEX_ENTRY, repaired, &len);
	for (at = 0; buf && at + KB_INDEX_ENTRY <= len; at += KB_INDEX_ENTRY) {
		int64_t off = base + kb_be(buf + at, 4), pos = kb_be(buf + at + 4, 4);
		const struct place *place = find_pos(c, pos), *end = find_offset(c, off);

		/* Kafka preallocates entries and may leave zeros at the end */
		if (all_zero(buf + at, len - at))
			break;
		if (off <= last)
			problem(c, !repaired, path, (int64_t)at, "offset %" PRId64 " does not increase", off);
		else if (!place)
			problem(c, !repaired, path, (int64_t)at, "no batch starts at position %" PRId64, pos);
		/* older versions of Kafka have one entry for several batches that were written at once */
		else if (off < place->last || !end || end->last != off)
			problem(c, !repaired, path, (int64_t)at,
				"the entry has offset %" PRId64 " for a batch that ends with %" PRId64, off,
				place->last);
		last = off;
	}
	free(buf);
	free(path);
}

static void check_time_index(struct check *c, int64_t base, bool repaired)
{
	char *path = kb_logdir_file(&c->dir, base, ".timeindex"), *buf;
	int64_t last = INT64_MIN;
	size_t len, at;

	buf = read_index(c, path, KB_TIMEINDEX_ENTRY, repaired, &len);
	for (at = 0; buf && at + KB_TIMEINDEX_ENTRY <= len; at += KB_TIMEINDEX_ENTRY) {
		int64_t time = kb_be(buf + at, 8), off = base + kb_be(buf + at + 8, 4);
		const struct place *place = find_offset(c, off);

		if (all_zero(buf + at, len - at))
			break;
		if (time <= last)
			problem(c, !repaired, path, (int64_t)at, "time %" PRId64 " does not increase", time);
		else if (!place)
			problem(c, !repaired, path, (int64_t)at, "no batch has offset %" PRId64, off);
		else if (place->time != time)
			problem(c, !repaired, path, (int64_t)at,
				"the entry has time %" PRId64 " for offset %" PRId64 ", but the batch has %" PRId64,
				time, off, place->time);
		last = time;
	}
	free(buf);
	free(path);
}

/* Is the entry at @entry, for the marker @marker, what the log allows? */
static bool txn_entry_agrees(const char *entry, const struct kb_abort *marker)
{
	int64_t first = kb_be(entry + 10, 8);

	return kb_be(entry + 2, 8) == marker->producer && first > marker->after &&
	       first <= marker->first && kb_be(entry + 26, 8) <= marker->stable;
}

/* Does the next start believe the .txnindex about the marker at @offset, or read the log? */
static bool is_believed(const struct check *c, int64_t offset)
{
	return c->dir.clean || offset < c->recovery_point;
}

/* Go past the markers from number *@at on that are below @offset: they have no entry. */
static void pass_aborts(struct check *c, const char *path, size_t *at, int64_t offset)
{
	for (; *at < c->txns.count && c->txns.aborts[*at].last < offset; ++*at) {
		const struct kb_abort *marker = &c->txns.aborts[*at];

		if (marker->first < marker->last && is_believed(c, marker->last))
			problem(c, true, path, -1, "the transaction that was aborted at offset %" PRId64
				" has no entry; " TXN_INDEX_REPAIR, marker->last);
	}
}

static bool has_offset_index(const struct check *c, int64_t base)
{
	char *path = kb_logdir_file(&c->dir, base, ".index");
	bool has = access(path, F_OK) == 0;

	free(path);
	return has;
}

/* Does the segment have a checksum that its .txnindex, @len bytes at @buf or NULL, does not match? */
static bool fails_checksum(const struct check *c, int64_t base, const char *buf, size_t len)
{
	char *path = kb_logdir_file(&c->dir, base, ".abortsum");
	size_t size;
	char *sum = kb_file_read(path, KB_SMALL_FILE_MAX, &size);
	bool fails = sum && (!buf || !len || size != 8 || (uint64_t)kb_be(sum, 4) * KB_TXNINDEX_ENTRY != len ||
			     (uint32_t)kb_be(sum + 4, 4) != kbr_crc32c(0, buf, len));

	free(sum);
	free(path);
	return fails;
}

/* The broker believes a file that matches its checksum, or has none and is well-formed. */
static void check_txn_index(struct check *c, int64_t base, bool repaired)
{
	char *path = kb_logdir_file(&c->dir, base, ".txnindex"), *buf;
	int64_t previous = base > 0 ? base - 1 : 0;
	size_t len, at, next = 0;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	if (!buf && errno != ENOENT)
		problem(c, true, path, -1, "%s", strerror(errno));
	if (fails_checksum(c, base, buf, len)) {
		problem(c, false, path, -1, "%s" TXN_INDEX_REBUILT, buf ? "wrong checksum" : "missing");
		goto out;
	}
	/* The next start rebuilds it. */
	if (buf ? !len : !has_offset_index(c, base))
		goto out;
	if (buf && len % KB_TXNINDEX_ENTRY) {
		problem(c, false, path, -1,
			"the size of %zu bytes is not a multiple of the entry size" TXN_INDEX_REBUILT, len);
		goto out;
	}
	for (at = 0; buf && at + KB_TXNINDEX_ENTRY <= len; at += KB_TXNINDEX_ENTRY) {
		int64_t version = kb_be(buf + at, 2), first = kb_be(buf + at + 10, 8);
		int64_t last = kb_be(buf + at + 18, 8);

		if (version) {
			problem(c, false, path, (int64_t)at, "unknown version %" PRId64 TXN_INDEX_REBUILT, version);
			goto out;
		}
		if (first > last || last <= previous) {
			problem(c, false, path, (int64_t)at, "offset %" PRId64 " does not increase" TXN_INDEX_REBUILT,
				last);
			goto out;
		}
		if (!find_offset(c, last)) {
			problem(c, !repaired, path, (int64_t)at, "no batch has offset %" PRId64 "%s", last,
				repaired ? "" : "; " TXN_INDEX_REPAIR);
		} else if (last >= c->log_start) {
			bool believed = is_believed(c, last);

			pass_aborts(c, path, &next, last);
			if (next == c->txns.count || c->txns.aborts[next].last != last ||
			    !txn_entry_agrees(buf + at, &c->txns.aborts[next++]))
				problem(c, believed, path, (int64_t)at,
					"the log has no such aborted transaction at offset %" PRId64 "%s", last,
					believed ? "; " TXN_INDEX_REPAIR : "");
		}
		previous = last;
	}
	pass_aborts(c, path, &next, INT64_MAX);
out:
	c->txns.count = 0;
	free(buf);
	free(path);
}

static int check_segment(struct check *c, size_t i)
{
	int64_t base = c->dir.segments[i];
	char *path = kb_logdir_file(&c->dir, base, ".log");
	bool repaired = i + 1 == c->dir.segments_count && !c->dir.clean;
	struct kb_seg seg;
	int ret;

	ret = kb_seg_open(&c->dir, path, &seg);
	free(path);
	if (ret != KB_OK)
		return ret;
	c->places_count = 0;
	c->journal_bytes += seg.overlay.bytes;
	if (c->next >= 0 && base < c->next)
		problem(c, true, seg.path, -1, "the base offset %" PRId64 " is below %" PRId64
			", the end of the previous segment", base, c->next);
	else if (c->next >= 0 && base > c->next)
		note_gap(c, base, -1, base);
	if (c->next < base)
		c->next = base;
	while ((ret = kb_seg_next(&seg)) > 0) {
		if (kbr_batch_check_crc(seg.data, seg.batch.size)) {
			seg.end = KB_SEG_BAD;
			problem(c, !repaired_by_start(c, i), seg.path, seg.pos,
				"batch at offset %" PRId64 " has a wrong checksum%s",
				(int64_t)seg.batch.base_offset,
				repaired_by_start(c, i) ? TRUNCATED : "");
			c->stopped = true;
			break;
		}
		check_batch(c, &seg, base);
	}
	if (!ret)
		check_end(c, &seg, i);
	if (ret < 0)
		ret = kb_fail(seg.error, NULL, "cannot read %s: %s", seg.path, strerror(seg.error));
	else
		ret = KB_OK;
	kb_seg_close(&seg);
	if (ret == KB_OK) {
		check_offset_index(c, base, repaired || c->stopped);
		check_time_index(c, base, repaired || c->stopped);
		check_txn_index(c, base, repaired || c->stopped);
	}
	return ret;
}

/*
 * A loss of power can tear one snapshot and keep the next. The broker starts from the @newest;
 * it reads an older one only after a truncation, and deletes it then if it is damaged.
 */
static void check_snapshot(struct check *c, int64_t offset, bool newest)
{
	char *path = kb_logdir_file(&c->dir, offset, ".snapshot"), *buf;
	bool needed = newest && !is_recovered(c, offset);
	const char *note = needed ? "" : newest ? " (the next start does without it)" :
			   " (the broker starts from a newer snapshot)";
	size_t len;
	int64_t count;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	if (!buf) {
		problem(c, true, path, -1, "%s", strerror(errno));
	} else if (len < KB_SNAPSHOT_HEADER || kb_be(buf, 2) != 1) {
		problem(c, needed, path, 0, "not a producer snapshot of version 1%s", note);
	} else if (kbr_crc32c(0, buf + 6, len - 6) != (uint32_t)kb_be(buf + 2, 4)) {
		problem(c, needed, path, 2, "wrong checksum%s", note);
	} else {
		count = kb_be(buf + 6, 4);
		if (count < 0 || (uint64_t)count != (len - KB_SNAPSHOT_HEADER) / KB_SNAPSHOT_ENTRY ||
		    (len - KB_SNAPSHOT_HEADER) % KB_SNAPSHOT_ENTRY)
			problem(c, true, path, 6, "the header claims %" PRId64 " producers in %zu bytes", count, len);
		else if (!c->stopped && c->next >= 0 && offset > c->next)
			problem(c, false, path, -1, "the snapshot is past the end of the log, %" PRId64, c->next);
	}
	free(buf);
	free(path);
}

static void read_epochs(struct check *c)
{
	char *path = kb_asprintf("%s/leader-epoch-checkpoint", c->dir.path);
	char *buf, *line, *save = NULL;
	long long version = -1, count = -1, epoch, start;
	size_t len, n = 0;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	if (!buf) {
		if (errno != ENOENT)
			problem(c, true, path, -1, "%s", strerror(errno));
		free(path);
		return;
	}
	for (line = strtok_r(buf, "\n", &save); line; line = strtok_r(NULL, "\n", &save), n++) {
		if (n == 0) {
			version = strtoll(line, NULL, 10);
			continue;
		}
		if (n == 1) {
			count = strtoll(line, NULL, 10);
			continue;
		}
		if (sscanf(line, "%lld %lld", &epoch, &start) != 2) {
			problem(c, true, path, -1, "line '%s' is not an epoch and an offset", line);
			break;
		}
		if (c->epochs_count && (c->epochs[c->epochs_count - 1].epoch >= epoch ||
					c->epochs[c->epochs_count - 1].start > start))
			problem(c, true, path, -1, "epochs or offsets do not increase at line '%s'", line);
		c->epochs = kb_realloc(c->epochs, (c->epochs_count + 1) * sizeof(*c->epochs));
		c->epochs[c->epochs_count++] = (struct epoch){ epoch, start };
	}
	if (version != 0)
		problem(c, true, path, -1, "unknown version %lld", version);
	else if (count != (long long)c->epochs_count)
		problem(c, true, path, -1, "the file claims %lld epochs but has %zu", count, c->epochs_count);
	free(buf);
	free(path);
}

static void check_metadata(struct check *c)
{
	char *path = kb_asprintf("%s/partition.metadata", c->dir.path), *buf, *id;
	size_t len;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	if (!buf) {
		problem(c, errno != ENOENT, path, -1, "%s", strerror(errno));
	} else if (!len && !c->dir.clean) {
		problem(c, false, path, -1, "empty after an unclean stop; the broker writes it at its next start");
	} else {
		id = strstr(buf, "topic_id:");
		if (!strstr(buf, "version: 0") || !id)
			problem(c, true, path, -1, "version 0 or topic_id is missing");
		else if (strspn(id + 9, " ") + 22 != strcspn(id + 9, "\n\r"))
			problem(c, true, path, -1, "the topic_id does not have 22 characters");
	}
	free(buf);
	free(path);
}

/* this partition's line of a checkpoint of the broker; 0 if there is none */
static int64_t checkpoint_offset(const struct kb_logdir *dir, const char *name)
{
	char *path = kb_asprintf("%s/../%s", dir->path, name);
	char *buf, *line, *save = NULL, topic[256];
	int64_t found = 0;
	long long offset;
	int partition;
	size_t len;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	for (line = buf ? strtok_r(buf, "\n", &save) : NULL; line; line = strtok_r(NULL, "\n", &save))
		if (sscanf(line, "%255s %d %lld", topic, &partition, &offset) == 3 &&
		    partition == dir->partition && !strcmp(topic, dir->topic))
			found = offset;
	free(buf);
	free(path);
	return found;
}

static void check_strays(struct check *c)
{
	size_t i, j;

	for (i = 0; i < c->dir.indexes_count; i++) {
		for (j = 0; j < c->dir.segments_count; j++)
			if (c->dir.segments[j] == c->dir.indexes[i])
				break;
		if (j == c->dir.segments_count)
			problem(c, false, c->dir.path, -1,
				"the index files of segment %" PRId64 " have no .log file", c->dir.indexes[i]);
	}
	if (c->dir.leftovers)
		problem(c, false, c->dir.path, -1, "%zu files are left over from a deletion or replacement",
			c->dir.leftovers);
}

static void check_journal(struct check *c)
{
	const struct kb_markers *markers = &c->dir.markers;

	if (markers->problem)
		problem(c, true, markers->unrestored, -1, "the log may lack acknowledged records: %s. %s",
			markers->problem, markers->journal->error ? JOURNAL_UNREAD : JOURNAL_REPAIR);
}

static void print_summary(const struct check *c)
{
	char size[16];

	if (kb.json) {
		kb_json_s64(c->js, "segments", (int64_t)c->dir.segments_count);
		kb_json_u64(c->js, "batches", c->batches);
		kb_json_u64(c->js, "records", c->records);
		kb_json_u64(c->js, "bytes", c->bytes);
		kb_json_u64(c->js, "journal_bytes", c->journal_bytes);
		kb_json_s64(c->js, "start_offset", c->start);
		kb_json_s64(c->js, "end_offset", c->next);
		kb_json_s64(c->js, "recovery_point", c->recovery_point);
		kb_json_bool(c->js, "clean", c->dir.clean);
		kb_json_u64(c->js, "errors", c->errors);
		kb_json_u64(c->js, "warnings", c->warnings);
		return;
	}
	if (c->errors > PROBLEMS_SHOWN_MAX || c->warnings > PROBLEMS_SHOWN_MAX)
		printf("(only the first %d of each kind are shown)\n", PROBLEMS_SHOWN_MAX);
	printf("%s%s%s: %s: %zu segments, %" PRIu64 " batches, %" PRIu64 " records, %s",
	       kb_color(c->errors ? KB_RED : KB_GREEN), c->errors ? "BAD" : "good",
	       kb_color(KB_RESET), c->dir.path, c->dir.segments_count, c->batches, c->records,
	       kb_human_bytes(c->bytes, size));
	if (c->journal_bytes)
		printf(" (%s only in the journal)", kb_human_bytes(c->journal_bytes, size));
	if (c->start >= 0)
		printf(", offsets %" PRId64 " to %" PRId64, c->start, c->next - 1);
	if (c->errors || c->warnings)
		printf(", %u errors, %u warnings", c->errors, c->warnings);
	putchar('\n');
}

/* returns KB_OK if the partition is good */
static int check_partition(const char *path, struct kb_json *js)
{
	struct check c = { .js = js, .start = -1, .next = -1, .epoch = -1 };
	size_t i;
	int ret;

	ret = kb_logdir_open(path, &c.dir);
	if (ret != KB_OK)
		return ret;
	if (!c.dir.segments_count) {
		kb_logdir_release(&c.dir);
		return kb_fail(ENOENT, "a partition directory is BROKER-DIRECTORY/TOPIC-PARTITION",
			       "%s is not a partition directory: it has no .log file", path);
	}
	if (kb.json) {
		kb_json_object(js, NULL);
		kb_json_string(js, "directory", path);
		kb_json_string(js, "topic", c.dir.topic);
		kb_json_s64(js, "partition", c.dir.partition);
		kb_json_array(js, "problems");
	}
	c.recovery_point = checkpoint_offset(&c.dir, "recovery-point-offset-checkpoint");
	c.log_start = checkpoint_offset(&c.dir, "log-start-offset-checkpoint");
	c.compacted = checkpoint_offset(&c.dir, "cleaner-offset-checkpoint");
	check_journal(&c);
	read_epochs(&c);
	kb_txns_init(&c.txns);
	for (i = 0; i < c.dir.segments_count && ret == KB_OK && !c.stopped; i++)
		ret = check_segment(&c, i);
	report_gaps(&c);
	if (c.stopped && i < c.dir.segments_count)
		problem(&c, true, c.dir.path, -1, "%zu segments after the damage were not checked",
			c.dir.segments_count - i);
	for (i = 0; i < c.dir.snapshots_count; i++)
		check_snapshot(&c, c.dir.snapshots[i], i + 1 == c.dir.snapshots_count);
	check_metadata(&c);
	check_strays(&c);
	if (kb.json)
		kb_json_array_end(js);
	print_summary(&c);
	if (kb.json)
		kb_json_object_end(js);
	if (c.errors || (c.warnings && kb_opt_has("strict")))
		ret = KB_REFUSED;
	kb_txns_release(&c.txns);
	free(c.places);
	free(c.epochs);
	free(c.walk.headers);
	kb_logdir_release(&c.dir);
	return ret;
}

static bool is_broker_dir(const char *path)
{
	char *meta = kb_asprintf("%s/meta.properties", path);
	bool is = access(meta, F_OK) == 0;

	free(meta);
	return is;
}

static int only_partitions(const struct dirent *ent)
{
	const char *dash = strrchr(ent->d_name, '-');

	return dash && dash != ent->d_name && dash[1] && !dash[1 + strspn(dash + 1, "0123456789")];
}

static int check_broker(const char *path, struct kb_json *js)
{
	struct dirent **list;
	int n = scandir(path, &list, only_partitions, versionsort);
	int ret = KB_OK, i;

	if (n < 0)
		return kb_fail(errno, NULL, "cannot read directory %s: %s", path, strerror(errno));
	for (i = 0; i < n; i++) {
		char *part = kb_asprintf("%s/%s", path, list[i]->d_name);

		ret |= check_partition(part, js);
		free(part);
		free(list[i]);
	}
	free(list);
	if (kb_hidden_warn(path) && kb_opt_has("strict"))
		ret = KB_REFUSED;
	return ret | kb_hidden_check(path);
}

static int check_path(const char *path, void *js)
{
	return is_broker_dir(path) ? check_broker(path, js) : check_partition(path, js);
}

/** kb_log_check() - "kbroker log check DIR..." */
int kb_log_check(int argc, char **argv)
{
	struct kb_json js;
	int ret;

	kb_json_init(&js, stdout, true);
	if (kb.json)
		kb_json_array(&js, NULL);
	ret = kb_each_arg(argc, argv, check_path, &js);
	if (kb.json) {
		kb_json_array_end(&js);
		kb_json_finish(&js);
	}
	return ret;
}
