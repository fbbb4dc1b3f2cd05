// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker log dump": print the files of a partition directory, batch by batch.
 * Damaged parts are marked and do not stop the rest from being printed; check.c
 * explains what is wrong with them.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "backup/browse.h"
#include "base/base64.h"
#include "cli/bulk_output.h"
#include "codec/proto/group_record.h"
#include "codec/share_state.h"
#include "kbroker.h"
#include "log/committed.h"
#include "log/dir.h"

/**
 * struct dump - options and state of the command
 * @js: the document, with --json
 * @format: --format, or NULL
 * @records: --records
 * @indexes: --indexes
 * @offset: --offset
 * @start: in a backup, the records before this offset were deleted
 * @left: batches still to be shown (--count)
 * @walk: walker, with its buffers
 * @committed: with --format: the transactions of the log
 * @is_active: the current segment is one whose last batch need not be complete
 * @incomplete: a warning has said that records may be wrong or missing
 */
struct dump {
	struct kb_json js;
	struct kb_format *format;
	bool records;
	bool indexes;
	int64_t offset;
	int64_t start;
	int64_t left;
	struct kb_batch_walk walk;
	struct kb_committed committed;
	bool is_active;
	bool incomplete;
};

static void flags_text(const struct kbr_batch *b, bool crc_ok, char *buf, size_t size)
{
	char time[40], horizon[60] = "";

	if (b->attributes & KBR_BATCH_DELETE_HORIZON)
		snprintf(horizon, sizeof(horizon), "delete-horizon=%s ",
			 kb_human_time(b->base_timestamp, time));
	snprintf(buf, size, "%s%s%s%s%s", b->attributes & KBR_BATCH_APPEND_TIME ? "append-time " : "",
		 b->attributes & KBR_BATCH_TRANSACTIONAL ? "transactional " : "",
		 b->attributes & KBR_BATCH_CONTROL ? "control " : "", horizon, crc_ok ? "" : "BAD-CRC ");
	if (buf[0])
		buf[strlen(buf) - 1] = '\0';
	else
		snprintf(buf, size, "-");
}

static void batch_head(void)
{
	if (kb.out_tty)
		printf("%s%10s %10s %7s %9s %10s %5s %-6s %-24s %8s %6s %8s %-8s %s%s\n",
		       kb_color(KB_BOLD), "FIRST", "LAST", "RECORDS", "BYTES", "POSITION", "EPOCH",
		       "CODEC", "MAX-TIME", "PRODUCER", "PEPOCH", "SEQUENCE", "CRC", "FLAGS",
		       kb_color(KB_RESET));
	else
		printf("%s\n", "FIRST\tLAST\tRECORDS\tBYTES\tPOSITION\tEPOCH\tCODEC\tMAX-TIME\tPRODUCER\t"
		       "PEPOCH\tSEQUENCE\tCRC\tFLAGS");
}

static void batch_line(const struct kb_seg *seg, bool crc_ok)
{
	const struct kbr_batch *b = &seg->batch;
	char time[40], flags[120];

	flags_text(b, crc_ok, flags, sizeof(flags));
	if (!crc_ok)
		fputs(kb_color(KB_RED), stdout);
	printf(kb.out_tty ?
	       "%10" PRId64 " %10" PRId64 " %7d %9u %10lld %5d %-6s %-24s %8" PRId64 " %6d %8d %08x %s" :
	       "%" PRId64 "\t%" PRId64 "\t%d\t%u\t%lld\t%d\t%s\t%s\t%" PRId64 "\t%d\t%d\t%08x\t%s",
	       (int64_t)b->base_offset, (int64_t)kbr_batch_last_offset(b), b->records_count, b->size,
	       (long long)seg->pos, b->leader_epoch, kb_codec_name(kbr_batch_codec(b)),
	       kb_human_time(b->max_timestamp, time), (int64_t)b->producer_id, b->producer_epoch,
	       b->base_sequence, b->crc, flags);
	if (!crc_ok)
		fputs(kb_color(KB_RESET), stdout);
	putchar('\n');
}

static void batch_json(struct kb_json *js, const struct kb_seg *seg, bool crc_ok)
{
	const struct kbr_batch *b = &seg->batch;
	char crc[12];

	kb_json_object(js, NULL);
	kb_json_s64(js, "base_offset", b->base_offset);
	kb_json_s64(js, "last_offset", kbr_batch_last_offset(b));
	kb_json_s64(js, "records_count", b->records_count);
	kb_json_s64(js, "position", seg->pos);
	kb_json_s64(js, "bytes", b->size);
	kb_json_s64(js, "leader_epoch", b->leader_epoch);
	kb_json_string(js, "codec", kb_codec_name(kbr_batch_codec(b)));
	kb_json_string(js, "timestamp_type",
		       b->attributes & KBR_BATCH_APPEND_TIME ? "logappend" : "create");
	kb_json_s64(js, "base_timestamp", b->base_timestamp);
	kb_json_s64(js, "max_timestamp", b->max_timestamp);
	if (b->attributes & KBR_BATCH_DELETE_HORIZON)
		kb_json_s64(js, "delete_horizon", b->base_timestamp);
	kb_json_big(js, "producer_id", b->producer_id);
	kb_json_s64(js, "producer_epoch", b->producer_epoch);
	kb_json_s64(js, "base_sequence", b->base_sequence);
	kb_json_bool(js, "transactional", b->attributes & KBR_BATCH_TRANSACTIONAL);
	kb_json_bool(js, "control", b->attributes & KBR_BATCH_CONTROL);
	snprintf(crc, sizeof(crc), "%08x", b->crc);
	kb_json_string(js, "crc", crc);
	kb_json_bool(js, "crc_ok", crc_ok);
}

/* a byte string on one line: control characters as \xHH, long ones shortened */
static void print_quoted(const struct kb_bytes *b)
{
	const unsigned char *p = b->data;
	size_t i, show = b->len > 120 ? 100 : b->len;

	if (!p) {
		fputs("null", stdout);
		return;
	}
	putchar('"');
	for (i = 0; i < show; i++) {
		if (p[i] < 0x20 || p[i] == 0x7f || p[i] == '"' || p[i] == '\\')
			printf("\\x%02x", p[i]);
		else
			putchar(p[i]);
	}
	putchar('"');
	if (show < b->len)
		printf("... (%zu bytes)", b->len);
}

static void print_share_state(const struct kbr_share_value *value)
{
	struct kbr_share_summary sum;
	int err = kbr_share_state_check(&value->state, &sum);
	char time[40];

	printf(" leader_epoch=%d token=%llx sequence=%llu", value->leader_epoch,
	       (unsigned long long)value->token, (unsigned long long)value->seq);
	if (value->deleted_ms >= 0)
		printf(" topic_deleted=%s", kb_human_time(value->deleted_ms, time));
	if (value->joined.ms)
		printf(" joined=%s joined_offset=%lld joined_epoch=%d", kb_human_time(value->joined.ms, time),
		       (long long)value->joined.offset, value->joined.epoch);
	if (err)
		fputs(err == -ENODATA ? " (no start yet)" : " (malformed state)", stdout);
	else
		printf(" start=%lld next=%lld unfinished=%u accepted=%llu dead=%llu",
		       (long long)sum.start, (long long)sum.next, sum.count,
		       (unsigned long long)sum.totals.accepted, (unsigned long long)sum.totals.dead);
	if (!err && sum.boundary)
		printf(" pages_below=%lld", (long long)sum.boundary);
}

static void print_share_page(const struct kbr_share_value *value, s64 first)
{
	int jobs = kbr_share_page_check(&value->state, first);

	if (jobs < 0)
		fputs(" (malformed page)", stdout);
	else
		printf(" unfinished=%d", jobs);
}

/* Decode a record of a share group in __consumer_offsets, which no tool of Kafka's knows. */
static void share_record_line(const struct kb_rec *rec)
{
	struct kbr_share_value value;
	struct kbr_group_key key;
	char id[KBR_UUID_TEXT_LEN + 1];

	if (!rec->topic || strcmp(rec->topic, "__consumer_offsets") || !rec->key.data ||
	    kbr_group_key_decode(&key, rec->key.data, rec->key.len))
		return;
	kbr_uuid_print(key.topic_id, id);
	if (key.kind == KBR_GROUP_RECORD_SHARE_STATE)
		printf("      share state: topic_id=%s partition=%d", id, key.partition);
	else if (key.kind == KBR_GROUP_RECORD_SHARE_PAGE)
		printf("      share page: topic_id=%s partition=%d first=%lld", id, key.partition, (long long)key.page);
	else if (key.kind == KBR_GROUP_RECORD_SHARE)
		fputs("      share group:", stdout);
	else
		return;
	if (!rec->value.data) {
		fputs(" (deleted)", stdout);
	} else if (kbr_share_value_decode(&value, key.kind, rec->value.data, rec->value.len)) {
		fputs(" (malformed, or of a newer version)", stdout);
	} else if (key.kind == KBR_GROUP_RECORD_SHARE_PAGE) {
		print_share_page(&value, key.page);
	} else {
		printf(" flags=%u", value.flags);
		if (value.payer)
			printf(" payer=%016llx", (unsigned long long)value.payer);
		if (key.kind == KBR_GROUP_RECORD_SHARE_STATE)
			print_share_state(&value);
	}
	putchar('\n');
}

static void record_line(const struct kb_rec *rec)
{
	char time[40];
	size_t i;

	printf("    %" PRId64 " %s key=", rec->offset, kb_human_time(rec->timestamp, time));
	print_quoted(&rec->key);
	fputs(" value=", stdout);
	print_quoted(&rec->value);
	for (i = 0; i < rec->headers_count; i++) {
		printf(" header ");
		print_quoted(&rec->headers[2 * i]);
		putchar('=');
		print_quoted(&rec->headers[2 * i + 1]);
	}
	putchar('\n');
	share_record_line(rec);
}

/* The output of --format has no room for remarks. */
static void warn_damage(struct dump *d, const struct kb_seg *seg, const char *what)
{
	d->incomplete = true;
	kb_warn_hint("run 'kbroker log check', or use another replica",
		     "%s has %s at position %lld: records may be wrong or missing", seg->path, what,
		     (long long)seg->pos);
}

/* Are the records of the current batch printed? --format exports them, so it has those that were committed. */
static bool is_shown(struct dump *d, const struct kb_seg *seg)
{
	if (!d->format || kb.json)
		return d->records;
	if (seg->batch.attributes & KBR_BATCH_CONTROL)
		return false;
	/* A segment in memory is from a backup, which has committed records only. */
	return seg->memory || kb_opt_has("uncommitted") || kb_committed_has(&d->committed, seg);
}

static void dump_records(struct dump *d, const struct kb_seg *seg, const char *topic, int32_t partition)
{
	struct kb_rec rec = { .topic = topic, .partition = partition };
	int ret;

	/* "produce --input json" leaves out the records of other transactions. */
	if (kb.json && seg->batch.attributes & KBR_BATCH_TRANSACTIONAL && !(seg->batch.attributes & KBR_BATCH_CONTROL))
		kb_json_bool(&d->js, "committed", seg->memory || kb_committed_has(&d->committed, seg));
	if (kb.json)
		kb_json_array(&d->js, "records");
	ret = kb_walk_start(&d->walk, &seg->batch, seg->data);
	while (!ret && (ret = kb_walk_next(&d->walk, &rec)) > 0) {
		ret = 0;
		if (rec.offset < d->start)
			continue;
		if (kb.json)
			kb_rec_json(&d->js, &rec);
		else if (d->format)
			kb_format_print(d->format, &rec, stdout);
		else
			record_line(&rec);
	}
	kb_walk_end(&d->walk);
	if (kb.json)
		kb_json_array_end(&d->js);
	if (ret < 0) {
		if (kb.json)
			kb_json_string(&d->js, "records_error", strerror(-ret));
		else if (d->format)
			warn_damage(d, seg, "records that cannot be read");
		else
			printf("    (cannot read the records: %s)\n", strerror(-ret));
	}
}

/* the batches of @seg, which is closed afterwards */
static int dump_batches(struct dump *d, struct kb_seg *seg, const char *topic, int32_t partition)
{
	const char *path = seg->path;
	char size[16], more[48] = "";
	int ret;

	if (kb.json) {
		kb_json_string(&d->js, "file", path);
		kb_json_s64(&d->js, "bytes", seg->size);
		kb_json_u64(&d->js, "journal_bytes", seg->overlay.bytes);
		kb_json_array(&d->js, "batches");
	} else if (!d->format) {
		if (seg->overlay.bytes)
			snprintf(more, sizeof(more), ", %s only in the journal",
				 kb_human_bytes(seg->overlay.bytes, size));
		kb_section("%s  %s%s", path, kb_human_bytes((uint64_t)seg->size, size), more);
		batch_head();
	}
	while ((ret = kb_seg_next(seg)) > 0) {
		bool crc_ok;

		if (kbr_batch_last_offset(&seg->batch) < d->offset || kbr_batch_last_offset(&seg->batch) < d->start)
			continue;
		if (!d->left) {
			ret = 0;
			break;
		}
		d->left--;
		crc_ok = !kbr_batch_check_crc(seg->data, seg->batch.size);
		if (kb.json)
			batch_json(&d->js, seg, crc_ok);
		else if (!d->format)
			batch_line(seg, crc_ok);
		else if (!crc_ok)
			warn_damage(d, seg, "a wrong checksum");
		if (is_shown(d, seg))
			dump_records(d, seg, topic, partition);
		if (kb.json)
			kb_json_object_end(&d->js);
		if (ferror(stdout))
			break;
	}
	if (kb.json) {
		kb_json_array_end(&d->js);
		kb_json_string(&d->js, "end", kb_seg_end_json(seg->end));
		kb_json_s64(&d->js, "end_position", seg->pos);
	} else if (!ret && seg->end != KB_SEG_COMPLETE && !d->format) {
		printf("  from position %lld on: %s (%lld bytes)\n", (long long)seg->pos,
		       kb_seg_end_text(seg->end), (long long)(seg->size - seg->pos));
	} else if (!ret && seg->end == KB_SEG_CUT && d->is_active) {
		kb_warn("%s ends with an incomplete batch at position %lld, which is left out",
			path, (long long)seg->pos);
	} else if (!ret && (seg->end == KB_SEG_CUT || seg->end == KB_SEG_BAD)) {
		warn_damage(d, seg, seg->end == KB_SEG_CUT ? "an incomplete batch" :
			    "a malformed batch");
	}
	if (ret < 0)
		ret = kb_fail(seg->error, NULL, "cannot read %s: %s", path, strerror(seg->error));
	else
		ret = KB_OK;
	kb_seg_close(seg);
	return ret;
}

static int dump_lone_segment(struct dump *d, const char *path)
{
	struct kb_logdir dir;
	struct kb_seg seg;
	int ret;

	kb_logdir_open_around(path, &dir);
	d->incomplete |= kb_logdir_warn(&dir);
	d->is_active = kb_logdir_is_active(&dir, path);
	ret = kb_seg_open(&dir, path, &seg) ?: dump_batches(d, &seg, "", -1);
	kb_logdir_release(&dir);
	return ret;
}

static bool dump_object(void *arg, const struct kb_browsed *object)
{
	struct dump *d = arg;
	struct kb_seg seg;

	if (kb.json) {
		kb_json_object(&d->js, NULL);
		kb_json_string(&d->js, "topic", object->topic);
		kb_json_s64(&d->js, "partition", object->partition);
	} else if (!d->format) {
		kb_section("topic %s partition %" PRId32, object->topic, object->partition);
	}
	d->start = object->start;
	kb_seg_open_memory(object->path, object->data, object->len, &seg);
	d->is_active = false;
	dump_batches(d, &seg, object->topic, object->partition);
	d->start = 0;
	if (kb.json)
		kb_json_object_end(&d->js);
	return d->left && !ferror(stdout);
}

static int dump_backup(struct dump *d, const char *place)
{
	int ret;

	if (kb.json) {
		kb_json_object(&d->js, NULL);
		kb_json_array(&d->js, "segments");
	}
	ret = kb_backup_browse(place, d->offset, dump_object, d);
	if (kb.json) {
		kb_json_array_end(&d->js);
		kb_json_object_end(&d->js);
	}
	return ret;
}

/* the bytes of a small file, to be freed; NULL and KB_OK if it is missing and need not exist */
static int read_file(const char *path, bool must, char **buf, size_t *len)
{
	int err;

	*buf = kb_file_read(path, KB_SMALL_FILE_MAX, len);
	if (*buf || (errno == ENOENT && !must))
		return KB_OK;
	err = errno;
	return kb_fail(err, NULL, "cannot read %s: %s", path, strerror(err));
}

/* @width: 8 for .index, 12 for .timeindex */
static int dump_index(struct dump *d, const char *path, int64_t base, size_t width)
{
	size_t len, pos;
	char time[40];
	char *buf;
	int ret;

	ret = read_file(path, false, &buf, &len);
	if (!buf)
		return ret;
	if (kb.json)
		kb_json_array(&d->js, width == KB_INDEX_ENTRY ? "index" : "time_index");
	else
		kb_section("%s  %zu entries%s", path, len / width, len % width ? " and an incomplete one" : "");
	for (pos = 0; pos + width <= len; pos += width) {
		const char *p = buf + pos;
		int64_t time_ms = width == KB_INDEX_ENTRY ? -1 : kb_be(p, 8);
		int64_t off = kb_be(width == KB_INDEX_ENTRY ? p : p + 8, 4);

		if (kb.json) {
			kb_json_object(&d->js, NULL);
			kb_json_s64(&d->js, "offset", base + off);
			if (width == KB_INDEX_ENTRY)
				kb_json_s64(&d->js, "position", kb_be(p + 4, 4));
			else
				kb_json_s64(&d->js, "timestamp", time_ms);
			kb_json_object_end(&d->js);
		} else if (width == KB_INDEX_ENTRY) {
			printf("  offset %" PRId64 "\tposition %" PRId64 "\n", base + off, kb_be(p + 4, 4));
		} else {
			printf("  time %s\toffset %" PRId64 "\n", kb_human_time(time_ms, time), base + off);
		}
	}
	if (kb.json)
		kb_json_array_end(&d->js);
	free(buf);
	return KB_OK;
}

/**
 * struct field - a number in an entry of a binary file
 * @name: its name
 * @at: its position
 * @bytes: its size
 */
struct field {
	const char *name;
	unsigned int at;
	unsigned int bytes;
};

static const struct field snapshot_fields[] = {
	{ "producer_id", 0, 8 }, { "producer_epoch", 8, 2 }, { "last_sequence", 10, 4 },
	{ "last_offset", 14, 8 }, { "offset_delta", 22, 4 }, { "timestamp", 26, 8 },
	{ "coordinator_epoch", 34, 4 }, { "current_txn_first_offset", 38, 8 }, { 0 }
};

/* after a version */
static const struct field txnindex_fields[] = {
	{ "producer_id", 2, 8 }, { "first_offset", 10, 8 }, { "last_offset", 18, 8 },
	{ "last_stable_offset", 26, 8 }, { 0 }
};

static void dump_entry(struct dump *d, const struct field *fields, const char *p)
{
	const struct field *f;

	if (kb.json)
		kb_json_object(&d->js, NULL);
	for (f = fields; f->name; f++) {
		if (kb.json && !strcmp(f->name, "producer_id"))
			kb_json_big(&d->js, f->name, kb_be(p + f->at, f->bytes));
		else if (kb.json)
			kb_json_s64(&d->js, f->name, kb_be(p + f->at, f->bytes));
		else
			printf("%s%s %" PRId64, f == fields ? "  " : "\t", f->name,
			       kb_be(p + f->at, f->bytes));
	}
	if (kb.json)
		kb_json_object_end(&d->js);
	else
		putchar('\n');
}

/* the aborted transactions of a segment; most segments have none and no such file */
static int dump_txnindex(struct dump *d, const char *path)
{
	size_t len, pos;
	char *buf;
	int ret;

	ret = read_file(path, false, &buf, &len);
	if (!buf)
		return ret;
	if (kb.json)
		kb_json_array(&d->js, "aborted_transactions");
	else
		kb_section("%s  %zu aborted transactions%s", path, len / KB_TXNINDEX_ENTRY,
			   len % KB_TXNINDEX_ENTRY ? " and an incomplete one" : "");
	for (pos = 0; pos + KB_TXNINDEX_ENTRY <= len; pos += KB_TXNINDEX_ENTRY)
		dump_entry(d, txnindex_fields, buf + pos);
	if (kb.json)
		kb_json_array_end(&d->js);
	free(buf);
	return KB_OK;
}

static int dump_snapshot(struct dump *d, const char *path)
{
	size_t len, pos;
	int ret;
	char *buf;

	ret = read_file(path, true, &buf, &len);
	if (!buf)
		return ret;
	if (kb.json) {
		kb_json_object(&d->js, NULL);
		kb_json_string(&d->js, "file", path);
		kb_json_s64(&d->js, "version", len >= 2 ? kb_be(buf, 2) : -1);
		kb_json_array(&d->js, "producers");
	} else {
		kb_section("%s  %zu producers", path,
			   len < KB_SNAPSHOT_HEADER ? 0 : (len - KB_SNAPSHOT_HEADER) / KB_SNAPSHOT_ENTRY);
	}
	for (pos = KB_SNAPSHOT_HEADER; pos + KB_SNAPSHOT_ENTRY <= len; pos += KB_SNAPSHOT_ENTRY)
		dump_entry(d, snapshot_fields, buf + pos);
	if (kb.json) {
		kb_json_array_end(&d->js);
		kb_json_object_end(&d->js);
	}
	free(buf);
	return KB_OK;
}

/* text files, line by line */
static int dump_text(struct dump *d, const char *path, const char *key, bool must)
{
	char *buf, *line, *save = NULL;
	size_t len;
	int ret;

	ret = read_file(path, must, &buf, &len);
	if (!buf)
		return ret;
	if (kb.json)
		kb_json_array(&d->js, key);
	else
		kb_section("%s", path);
	for (line = strtok_r(buf, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
		if (kb.json)
			kb_json_string(&d->js, NULL, line);
		else
			printf("  %s\n", line);
	}
	if (kb.json)
		kb_json_array_end(&d->js);
	free(buf);
	return KB_OK;
}

static int dump_one_segment(struct dump *d, const struct kb_logdir *dir, size_t i)
{
	int64_t base = dir->segments[i];
	char *path = kb_logdir_file(dir, base, ".log");
	struct kb_seg seg;
	int ret;

	if (kb.json) {
		kb_json_object(&d->js, NULL);
		kb_json_s64(&d->js, "base_offset", base);
	}
	d->is_active = kb_logdir_is_active(dir, path);
	ret = kb_seg_open(dir, path, &seg) ?: dump_batches(d, &seg, dir->topic, dir->partition);
	free(path);
	if (d->indexes) {
		path = kb_logdir_file(dir, base, ".index");
		ret |= dump_index(d, path, base, KB_INDEX_ENTRY);
		free(path);
		path = kb_logdir_file(dir, base, ".timeindex");
		ret |= dump_index(d, path, base, KB_TIMEINDEX_ENTRY);
		free(path);
		path = kb_logdir_file(dir, base, ".txnindex");
		ret |= dump_txnindex(d, path);
		free(path);
	}
	if (kb.json)
		kb_json_object_end(&d->js);
	return ret;
}

/* the files of a partition directory other than its segments */
static int dump_others(struct dump *d, const struct kb_logdir *dir)
{
	int ret = KB_OK;
	char *file;
	size_t i;

	if (kb.json)
		kb_json_array(&d->js, "snapshots");
	for (i = 0; i < dir->snapshots_count; i++) {
		file = kb_logdir_file(dir, dir->snapshots[i], ".snapshot");
		ret |= dump_snapshot(d, file);
		free(file);
	}
	if (kb.json)
		kb_json_array_end(&d->js);
	file = kb_asprintf("%s/leader-epoch-checkpoint", dir->path);
	ret |= dump_text(d, file, "leader_epoch_checkpoint", false);
	free(file);
	file = kb_asprintf("%s/partition.metadata", dir->path);
	ret |= dump_text(d, file, "partition_metadata", false);
	free(file);
	return ret;
}

static int dump_dir(struct dump *d, const char *path)
{
	struct kb_logdir dir;
	size_t i;
	int ret;

	ret = kb_logdir_open(path, &dir);
	if (ret != KB_OK)
		return ret;
	d->incomplete |= kb_logdir_warn(&dir);
	if (!dir.segments_count) {
		kb_logdir_release(&dir);
		return kb_fail(ENOENT, "a partition directory is BROKER-DIRECTORY/TOPIC-PARTITION",
			       "%s is not a partition directory: it has no .log file", path);
	}
	if (kb.json) {
		kb_json_string(&d->js, "directory", path);
		kb_json_string(&d->js, "topic", dir.topic);
		kb_json_s64(&d->js, "partition", dir.partition);
		kb_json_array(&d->js, "segments");
	}
	for (i = 0; i < dir.segments_count; i++) {
		if (i + 1 < dir.segments_count && dir.segments[i + 1] <= d->offset)
			continue;
		if (!d->left)
			break;
		ret |= dump_one_segment(d, &dir, i);
	}
	if (kb.json)
		kb_json_array_end(&d->js);
	if (!d->format || kb.json)
		ret |= dump_others(d, &dir);
	kb_logdir_release(&dir);
	return ret ? KB_REFUSED : KB_OK;
}

static int dump_file(struct dump *d, const char *path)
{
	const char *name = strrchr(path, '/'), *dot = strrchr(path, '.');
	int64_t base;

	name = name ? name + 1 : path;
	base = strtoll(name, NULL, 10);
	if (dot && !strcmp(dot, ".log"))
		return dump_lone_segment(d, path);
	if (!strcmp(name, KBR_JOURNAL_PREFIX "0") || !strcmp(name, KBR_JOURNAL_PREFIX "1"))
		return kb_journal_dump(path, dot[1] == '1', &d->js);
	if (dot && !strcmp(dot, ".index"))
		return dump_index(d, path, base, KB_INDEX_ENTRY);
	if (dot && !strcmp(dot, ".timeindex"))
		return dump_index(d, path, base, KB_TIMEINDEX_ENTRY);
	if (dot && !strcmp(dot, ".txnindex"))
		return dump_txnindex(d, path);
	if (dot && !strcmp(dot, ".snapshot")) {
		int ret;

		if (kb.json)
			kb_json_array(&d->js, "snapshots");
		ret = dump_snapshot(d, path);
		if (kb.json)
			kb_json_array_end(&d->js);
		return ret;
	}
	if (strstr(name, "checkpoint") || !strcmp(name, "partition.metadata") ||
	    !strcmp(name, "meta.properties"))
		return dump_text(d, path, "lines", true);
	return kb_fail(EINVAL,
		       "specify a partition directory, one of its files, journal.0, journal.1, a checkpoint file or meta.properties",
		       "%s is not a file of a log", path);
}

static bool is_only_in_journal(const char *path)
{
	struct kb_logdir dir;
	bool is;

	kb_logdir_open_around(path, &dir);
	is = kb_logdir_has_segment(&dir, path);
	kb_logdir_release(&dir);
	return is;
}

static int dump_path(const char *path, void *context)
{
	struct dump *d = context;
	struct stat st = { 0 };
	int ret, err;

	if (kb_is_backup_place(path))
		return dump_backup(d, path);
	err = stat(path, &st) ? errno : 0;
	if (err && (err != ENOENT || !is_only_in_journal(path)))
		return kb_fail(err, NULL, "cannot read %s: %s", path, strerror(err));
	if (kb_browse_opts_given())
		return kb_usage("%s has no backups, so --backup, --topic and --partition do not apply", path);
	if (kb.json)
		kb_json_object(&d->js, NULL);
	ret = S_ISDIR(st.st_mode) ? dump_dir(d, path) : dump_file(d, path);
	if (kb.json)
		kb_json_object_end(&d->js);
	return ret;
}

/* a file says neither where its log ends nor how many records are before a time */
static int read_offset(struct dump *d)
{
	const char *text = kb_opt_get("offset");
	struct kb_start start = { 0 };
	int ret = text ? kb_parse_start("offset", text, &start) : KB_OK;

	if (ret == KB_OK && (start.kind == KB_START_BACK || start.kind == KB_START_TIME))
		return kb_usage("--offset: '%s' is not earliest, latest or N", text);
	d->offset = start.kind == KB_START_END ? INT64_MAX : start.value;
	return ret;
}

/** kb_log_dump() - "kbroker log dump FILE..." */
int kb_log_dump(int argc, char **argv)
{
	struct dump d = { .left = INT64_MAX };
	int ret;

	d.records = kb_opt_has("records");
	d.indexes = kb_opt_has("indexes");
	ret = read_offset(&d);
	if (ret == KB_OK)
		ret = kb_opt_s64("count", 1, INT64_MAX, &d.left);
	if (ret == KB_OK && kb_opt_get("format"))
		ret = kb_format_compile(kb_opt_get("format"), "", &d.format);
	if (ret != KB_OK)
		return ret;
	d.records = d.records || d.format;
	kb_bulk_output_begin();
	kb_json_init(&d.js, stdout, true);
	if (kb.json)
		kb_json_array(&d.js, NULL);
	ret = kb_each_arg(argc, argv, dump_path, &d);
	if (kb.json) {
		kb_json_array_end(&d.js);
		kb_json_finish(&d.js);
	}
	if (d.committed.open && !kb.json)
		kb_warn_hint("they may have been committed later, so use the partition's longest replica",
			     "skipped %llu record%s of transactions that have not ended in the log; "
			     "--uncommitted prints them",
			     (unsigned long long)d.committed.open,
			     d.committed.open == 1 ? "" : "s");
	if (ret == KB_OK && d.incomplete && d.format && !kb.json)
		ret = kb_fail(EBADMSG, NULL, "the printed records may be wrong or incomplete");
	kb_committed_release(&d.committed);
	free(d.walk.headers);
	kb_format_free(d.format);
	return ret;
}
