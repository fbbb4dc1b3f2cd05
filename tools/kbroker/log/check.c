// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks the files of a partition directory, and that they agree with each other; see check.h.
 *
 * Damage that the broker repairs at its next start is a warning: an incomplete end
 * above the recovery point after an unclean stop, or an index that will be rebuilt.
 * All other damage is an error.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "codec/crc32c.h"
#include "log/array.h"
#include "log/check.h"
#include "log/meta.h"
#include "log/txns.h"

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
 * @result: gets the findings
 * @dir: its directory
 * @recovery_point: offset below which all records were synced; 0 if unknown
 * @log_start: offset below which records were deleted; 0 if unknown
 * @next: offset behind the last batch, -1 at the beginning
 * @flaws: number of the log's flaws before that batch
 * @places: batches of the current segment
 * @places_count: how many
 * @places_room: allocated entries
 * @epochs: leader-epoch-checkpoint
 * @epochs_count: lines
 * @compacted: offsets below this one may be missing, because the log was compacted
 * @gaps: the first missing offsets from there on
 * @gaps_count: how many there are; only KB_PROBLEMS_MAX are kept
 * @txns: its transactions, with the aborted ones of the current segment
 * @walk: record walker with its buffers
 */
struct check {
	struct kb_checked *result;
	const struct kb_logdir *dir;
	int64_t recovery_point;
	int64_t log_start;
	int64_t next;
	size_t flaws;
	struct place *places;
	size_t places_count;
	size_t places_room;
	struct epoch *epochs;
	size_t epochs_count;
	int64_t compacted;
	struct gap gaps[KB_PROBLEMS_MAX];
	unsigned int gaps_count;
	struct kb_txns txns;
	struct kb_batch_walk walk;
};

#define TXN_INDEX_REPAIR "after 'kbroker repair', the broker rebuilds it at startup"
#define TXN_INDEX_REBUILT "; the broker rebuilds it at startup"
#define TRUNCATED "; the broker truncates the log here at startup"
#define OFFSETS "offsets %" PRId64 " to %" PRId64

static kb_printf(5, 6) void problem(struct check *c, bool error, const char *file, int64_t pos,
				    const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	kb_problems_add(&c->result->problems, error, file, pos, fmt, ap);
	va_end(ap);
}

static unsigned int errors(const struct check *c)
{
	return c->result->problems.errors;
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
	c->result->records += (uint64_t)count;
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
	if (c->gaps_count < KB_PROBLEMS_MAX)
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

	for (i = 0; i < c->gaps_count && i < KB_PROBLEMS_MAX; i++) {
		const struct gap *gap = &c->gaps[i];
		char *path = kb_logdir_file(c->dir, gap->segment, ".log");

		problem(c, false, path, gap->pos, "offsets %" PRId64 " to %" PRId64 "%s are missing",
			gap->first, gap->last, gap->pos < 0 ? " before this segment" : "");
		free(path);
	}
	c->result->problems.warnings += c->gaps_count - i;
}

/* After a crash, a start rebuilds the leader epochs and the producers' state from the recovery point on. */
static bool is_recovered(const struct check *c, int64_t offset)
{
	return !c->dir->clean && offset >= c->recovery_point;
}

/* No epochs are kept for deleted records, which may share a batch with others. */
static void check_epoch(struct check *c, const struct kb_seg *seg)
{
	const struct kbr_batch *b = &seg->batch;
	int64_t kept = MAX(b->base_offset, c->log_start), epoch = epoch_at(c, kept);

	if (!c->epochs_count || kept > kbr_batch_last_offset(b) || epoch == b->leader_epoch ||
	    is_recovered(c, kept) || seg->pos < 0)
		return;
	problem(c, true, seg->path, seg->pos,
		"batch at offset %" PRId64 " has leader epoch %d, but %s has %" PRId64,
		(int64_t)b->base_offset, b->leader_epoch, KB_EPOCH_FILE, epoch);
	c->result->bad_epochs = true;
	c->epochs_count = 0;
}

static void check_batch(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct check *c = scan->arg;
	struct kb_checked *result = c->result;
	const struct kbr_batch *b = &seg->batch;
	unsigned int before;

	/* The scan has a flaw for each gap that compaction cannot explain. */
	if (c->next < 0 || c->flaws < scan->count)
		c->next = scan->next;
	if (c->next < scan->base)
		note_gap(c, scan->base, -1, scan->base);
	c->next = MAX(c->next, scan->base);
	if (c->next < b->base_offset)
		note_gap(c, scan->base, seg->pos, b->base_offset);
	note_compaction(c, b);
	check_epoch(c, seg);
	c->next = kbr_batch_last_offset(b) + 1;
	c->flaws = scan->count;
	if (result->start < 0)
		result->start = b->base_offset;
	result->batches++;
	result->bytes += b->size;
	result->transactional |= !!(b->attributes & KBR_BATCH_TRANSACTIONAL);
	before = errors(c);
	check_records(c, seg);
	result->malformed |= errors(c) > before;
	if (seg->pos >= 0)
		add_place(c, seg);
	if (kbr_batch_last_offset(b) >= c->log_start)
		kb_txns_note(&c->txns, b, seg->data);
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
			errno == ENOENT ? "; the broker rebuilds it at startup" : "");
		return NULL;
	}
	if (*len % width)
		problem(c, !repaired, path, -1, "the size of %zu bytes is not a multiple of the entry size", *len);
	return buf;
}

static void check_offset_index(struct check *c, int64_t base, bool repaired)
{
	char *path = kb_logdir_file(c->dir, base, ".index"), *buf;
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
	char *path = kb_logdir_file(c->dir, base, ".timeindex"), *buf;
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
	return c->dir->clean || offset < c->recovery_point;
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

/* Does the segment have a checksum that its .txnindex, @len bytes at @buf or NULL, does not match? */
static bool fails_checksum(const struct check *c, int64_t base, const char *buf, size_t len)
{
	char *path = kb_logdir_file(c->dir, base, ".abortsum");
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
	char *path = kb_logdir_file(c->dir, base, ".txnindex"), *buf;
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
	if (buf ? !len : !kb_logdir_has(c->dir, base, ".index"))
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
	free(buf);
	free(path);
}

/* Does the log seem to break off in the segment that was read last? */
static bool is_cut_short(const struct kb_scan *scan)
{
	const struct kb_logdir *dir = &scan->dir;

	if (scan->base == dir->segments[dir->segments_count - 1])
		return scan->next < scan->required;
	return !scan->log->may_gap &&
	       (scan->next == scan->base || !kb_logdir_has(dir, scan->next, ".log"));
}

/* The indexes of a damaged segment would only repeat its damage, and a repair replaces them. */
static void check_indexes(struct kb_scan *scan, bool whole)
{
	struct check *c = scan->arg;
	struct kb_checked *result = c->result;
	int64_t base = scan->base;
	bool repaired = base == c->dir->segments[c->dir->segments_count - 1] && !c->dir->clean;
	unsigned int before = errors(c);

	if (whole && !is_cut_short(scan)) {
		check_offset_index(c, base, repaired);
		check_time_index(c, base, repaired);
		check_txn_index(c, base, repaired);
	}
	if (errors(c) > before)
		*kb_push(result->bad_indexes, result->bad_indexes_count) = base;
	c->places_count = 0;
	c->txns.count = 0;
}

/*
 * A loss of power can tear one snapshot and keep the next. The broker starts from the @newest;
 * it reads an older one only after a truncation, and deletes it then if it is damaged.
 */
static void check_snapshot(struct check *c, int64_t offset, bool newest)
{
	char *path = kb_logdir_file(c->dir, offset, ".snapshot"), *buf;
	bool needed = newest && !is_recovered(c, offset);
	const char *note = needed ? "" : newest ? " (the broker starts without it)" :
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
		else if (offset > c->result->scan.next)
			problem(c, false, path, -1,
				"the snapshot is past the end of the log, %" PRId64,
				c->result->scan.next);
	}
	free(buf);
	free(path);
}

static void read_epochs(struct check *c)
{
	char *path = kb_asprintf("%s/leader-epoch-checkpoint", c->dir->path);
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

static bool has_right_id(const struct kb_log *log)
{
	uint8_t id[16];

	return !log->assigned ||
	       (kb_topic_id_read(log->path, id) && !memcmp(id, log->id, sizeof(id)));
}

static bool has_right_form(const struct kb_log *log, const char *text)
{
	char right[KB_TOPIC_ID_SIZE];

	return !log->assigned || !strncmp(text, kb_topic_id_print(log->id, right), strlen(text));
}

/*
 * A crash soon after a log's creation leaves a prefix of the file's text, and perhaps zeros.
 * No start repairs the file of a log that belongs to no topic, so it outlasts a clean stop.
 */
static bool is_torn(const struct check *c, const char *text)
{
	const struct kb_log *log = c->result->scan.log;
	char right[KB_TOPIC_ID_SIZE];
	size_t len = strlen(text);
	bool unowned = !log->assigned && log->kind != KB_LOG_LIVE;

	kb_topic_id_print(log->id, right);
	if (len >= strlen(right) || (c->dir->clean && !unowned))
		return false;
	return !strncmp(text, right,
			log->has_id ? len : MIN(len, strlen("version: 0\ntopic_id: ")));
}

static void check_metadata(struct check *c)
{
	char *path = kb_asprintf("%s/partition.metadata", c->dir->path), *buf, *id;
	size_t len;

	buf = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	if (!buf) {
		problem(c, errno != ENOENT, path, -1, "%s", strerror(errno));
	} else if (is_torn(c, buf)) {
		problem(c, false, path, -1,
			"%s after an unclean stop; the broker writes it when it opens the log",
			len ? "incomplete" : "empty");
	} else {
		id = strstr(buf, "topic_id:");
		if (!strstr(buf, "version: 0") || !id)
			problem(c, true, path, -1, "version 0 or topic_id is missing");
		else if (strspn(id + 9, " ") + 22 != strcspn(id + 9, "\n\r"))
			problem(c, true, path, -1, "the topic_id does not have 22 characters");
		else if (!has_right_id(c->result->scan.log))
			problem(c, true, path, -1, "the file differs from its topic's topic_id");
		else if (!has_right_form(c->result->scan.log, buf))
			problem(c, true, path, -1,
				"the file has additional characters, perhaps from an editor");
	}
	free(buf);
	free(path);
}

static void check_strays(struct check *c)
{
	size_t i, j;

	for (i = 0; i < c->dir->indexes_count; i++) {
		int64_t base = c->dir->indexes[i];

		for (j = 0; j < c->dir->segments_count; j++)
			if (c->dir->segments[j] == base)
				break;
		if (j == c->dir->segments_count && (!i || c->dir->indexes[i - 1] != base))
			problem(c, false, c->dir->path, -1,
				"the index files of segment %" PRId64 " have no .log file", base);
	}
	if (c->dir->leftovers)
		problem(c, false, c->dir->path, -1,
			"%zu files are left over from a deletion or replacement",
			c->dir->leftovers);
}

/* Report the flaw @at. Return: the last flaw that this has covered. */
static size_t report_flaw(struct check *c, size_t at)
{
	const struct kb_scan *scan = &c->result->scan;
	const struct kb_flaw *flaws = scan->flaws, *flaw = &flaws[at];
	char *path = flaw->segment < 0 ? kb_strdup(c->dir->path) :
					 kb_logdir_file(c->dir, flaw->segment, ".log");

	if (flaw->kind == KB_FLAW_SPARE) {
		while (at + 1 < scan->count && flaws[at + 1].kind == KB_FLAW_SPARE &&
		       flaws[at + 1].first == flaws[at].end)
			at++;
		problem(c, true, c->dir->path, -1,
			OFFSETS
			" are only in the journal, and the broker does not restore them at startup",
			flaw->first,
			flaws[at].end - 1);
	} else if (flaw->kind == KB_FLAW_LOST && flaw->end > c->log_start) {
		problem(c, !flaw->unsynced, c->dir->path, -1, OFFSETS " are %s",
			MAX(flaw->first, c->log_start), flaw->end - 1,
			flaw->unsynced ? "missing" TRUNCATED : "lost");
	} else if (flaw->kind == KB_FLAW_HEADER) {
		problem(c, true, path, flaw->pos, "%s; its records are intact", flaw->why);
	} else if (flaw->why && (flaw->kind != KB_FLAW_ZEROS || !flaw->unsynced)) {
		/* A broker that runs, or has crashed, has preallocated the zeros at the end. */
		problem(c, !flaw->unsynced, path, flaw->pos, "%s%s", flaw->why,
			flaw->unsynced ? TRUNCATED : "");
	}
	free(path);
	return at;
}

static void report_scan(struct check *c)
{
	const struct kb_scan *scan = &c->result->scan;
	const struct kb_markers *markers = &c->dir->markers;
	const struct kb_spares *doubtful = &scan->doubtful;
	char *path;
	size_t i;

	if (scan->log->linked)
		problem(c, true, c->dir->path, -1, "the broker does not follow this symbolic link");
	else if (scan->log->absent)
		problem(c, true, c->dir->path, -1, "the directory %s",
			scan->log->foreign ? "has the log of another topic" : "is missing");
	for (i = 0; i < scan->unreadable_count; i++) {
		path = kb_logdir_file(c->dir, scan->unreadable[i], ".log");
		problem(c, true, path, -1, "the disk cannot read all of the file");
		free(path);
	}
	if (markers->count && markers->journal->reader.damaged && kb_scan_has_loss(scan))
		problem(c, false, c->dir->path, -1,
			"the journal is corrupt; "
			"the segments are checked as they would be after a replay");
	for (i = 0; i < scan->count; i++)
		i = report_flaw(c, i);
	if (scan->open_end)
		problem(c, true, markers->unrestored ?: c->dir->path, -1,
			"the log may lack acknowledged records from offset %" PRId64 " on: %s",
			scan->next, markers->problem ?: "no file records its end offset");
	if (doubtful->count)
		problem(c, false, c->dir->path, -1,
			"%zu batches from offset %" PRId64 " on can only be set aside: %s",
			doubtful->count, (int64_t)doubtful->list->batch.base_offset,
			doubtful->list->torn ? "their round of the journal has a wrong checksum" :
					       "no receipt in the journal names this log");
	else if (kb_markers_is_torn(markers, scan->next))
		problem(c, false, c->dir->path, -1,
			"the last round of the journal, with offset %" PRId64 ", is torn",
			scan->next);
}

static void check_small_files(struct check *c)
{
	struct kb_checked *result = c->result;
	unsigned int before = errors(c);
	size_t i;

	for (i = 0; i < c->dir->snapshots_count; i++) {
		check_snapshot(c, c->dir->snapshots[i], i + 1 == c->dir->snapshots_count);
		if (errors(c) > before)
			result->bad_snapshot = MIN(result->bad_snapshot, c->dir->snapshots[i]);
	}
	before = errors(c);
	check_metadata(c);
	result->bad_id = errors(c) > before || result->scan.log->anonymous;
	check_strays(c);
}

int kb_check_log(const struct kb_log *log, struct kb_checked *result)
{
	struct check c = {
		.result = result, .dir = &result->scan.dir, .next = -1,
		.recovery_point = log->offset[KB_RECOVERY_POINTS],
		.log_start = log->offset[KB_LOG_STARTS], .compacted = log->offset[KB_CLEANED],
	};
	int ret;

	*result = (struct kb_checked){
		.scan = { .log = log, .batch = check_batch, .segment = check_indexes, .arg = &c },
		.start = -1, .bad_snapshot = INT64_MAX,
	};
	kb_txns_init(&c.txns);
	ret = kb_scan_open(&result->scan);
	if (ret == KB_OK && !log->absent)
		read_epochs(&c);
	result->bad_epochs = errors(&c);
	ret = ret ?: kb_scan_run(&result->scan);
	if (ret == KB_OK) {
		report_scan(&c);
		report_gaps(&c);
	}
	if (ret == KB_OK && !log->absent)
		check_small_files(&c);
	result->scan.arg = NULL;
	kb_txns_release(&c.txns);
	free(c.places);
	free(c.epochs);
	free(c.walk.headers);
	return ret;
}

void kb_checked_release(struct kb_checked *result)
{
	kb_scan_release(&result->scan);
	kb_problems_release(&result->problems);
	free(result->bad_indexes);
}
