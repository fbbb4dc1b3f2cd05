// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Carries out the plan for a log. A segment with a flaw in its middle is replaced by a copy, and
 * one with junk at its end is cut. Offsets between or behind the segments get new ones.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "repair/repair.h"
#include "repair/witness.h"

/* Space for a small file or a directory */
#define SMALL_FILE	8192

/* A start rebuilds the aborted transactions only of a segment without .index, so that is first. */
static const char *const derived[] = {
	".index", ".timeindex", ".txnindex", ".abortsum", ".committed", ".snapshot",
};

static off_t size_of(const struct kb_logdir *dir, int64_t base)
{
	char *path = kb_logdir_file(dir, base, ".log");
	struct stat st;
	off_t size = stat(path, &st) ? -1 : st.st_size;

	free(path);
	return size;
}

/* ---- files that follow from the log ---- */

static void retire(struct kb_disk *disk, const struct kb_logdir *dir, int64_t base,
		   const char *suffix)
{
	char *path = kb_logdir_file(dir, base, suffix), *to = kb_asprintf("%s" KB_RETIRED, path);

	if (!disk->failed)
		kb_disk_check(disk, !rename(path, to) || errno == ENOENT, "rename", path);
	free(path);
	free(to);
}

/* The first segment that changes, or stops being the last one */
static int64_t first_changed(const struct kb_scan *scan)
{
	int64_t offset = scan->count ? scan->flaws[0].first : scan->next;
	size_t i = scan->dir.segments_count;

	while (i--)
		if (scan->dir.segments[i] < offset && size_of(&scan->dir, scan->dir.segments[i]))
			return scan->dir.segments[i];
	return 0;
}

static bool has_bad_index(const struct kb_checked *found, int64_t base)
{
	size_t i;

	for (i = 0; i < found->bad_indexes_count; i++)
		if (found->bad_indexes[i] == base)
			return true;
	return false;
}

/* The indexes of later segments go, too, since they depend on the transactions before them. */
static void retire_derived(struct kb_disk *disk, const struct kb_log_plan *plan)
{
	const struct kb_checked *found = &plan->found;
	const struct kb_scan *scan = &found->scan;
	int64_t changed = plan->edits ? first_changed(scan) : INT64_MAX, lost = INT64_MAX;
	size_t count, kind, i;
	int64_t *bases = kb_witness_bases(scan->dir.path, &count);

	kb_disk_check(disk, count || !scan->dir.indexes_count, "list", scan->dir.path);
	for (i = 0; plan->edits && i < scan->count; i++)
		if (scan->flaws[i].kind == KB_FLAW_LOST)
			lost = MIN(lost, scan->flaws[i].first);
	for (kind = 0; kind < ARRAY_SIZE(derived); kind++) {
		for (i = 0; i < count; i++)
			if (kind == ARRAY_SIZE(derived) - 1 ?
			    bases[i] > lost || bases[i] >= found->bad_snapshot :
			    bases[i] >= changed || has_bad_index(found, bases[i]))
				retire(disk, &scan->dir, bases[i], derived[kind]);
		kb_disk_sync(disk, scan->dir.path);
	}
	if (plan->edits || found->bad_epochs)
		kb_disk_remove(disk, scan->dir.path, KB_EPOCH_FILE);
	free(bases);
}

/* A start would do the same, so this need not succeed or be durable. */
static void tidy(const struct kb_log_plan *plan)
{
	const struct kb_scan *scan = &plan->found.scan;
	size_t count, kind, i;
	int64_t *bases = kb_witness_bases(scan->dir.path, &count);
	char suffix[32], *path;

	for (i = 0; i < count; i++) {
		for (kind = 0; kind < ARRAY_SIZE(derived); kind++) {
			snprintf(suffix, sizeof(suffix), "%s" KB_RETIRED, derived[kind]);
			path = kb_logdir_file(&scan->dir, bases[i], suffix);
			unlink(path);
			free(path);
		}
		path = kb_logdir_file(&scan->dir, bases[i], ".log");
		if (plan->edits && bases[i] < scan->next && !size_of(&scan->dir, bases[i]))
			unlink(path);
		free(path);
	}
	free(bases);
}

/* ---- batches ---- */

/* The base timestamp tells lost records from other empty offsets; see kb_batch_is_hole(). */
static void put_empty(struct kb_disk *disk, FILE *out, const struct kb_flaw *gap, int64_t first,
		      int64_t end)
{
	char buf[KBR_BATCH_HEADER_LEN];
	const struct kbr_batch batch = {
		.base_offset = first, .last_offset_delta = (int32_t)(end - first - 1),
		.size = sizeof(buf), .leader_epoch = MAX(gap->epoch, 0), .base_timestamp = 0,
		.max_timestamp = gap->time, .producer_id = -1, .producer_epoch = -1,
		.base_sequence = -1,
	};

	kbr_batch_encode_header(&batch, buf);
	kbr_batch_seal(buf, sizeof(buf));
	kb_disk_put(disk, out, buf, first < end ? sizeof(buf) : 0);
}

/* Write what belongs in the place of @flaw; of lost offsets only those from @first to @end. */
static void put_flaw(struct kb_disk *disk, FILE *out, const struct kb_log_plan *plan,
		     const struct kb_flaw *flaw, int64_t first, int64_t end)
{
	const struct kb_ending *ending;
	char buf[KBR_TXN_MARKER_BYTES];
	struct kbr_batch batch;
	size_t i;

	if (flaw->kind == KB_FLAW_HEADER)
		kb_disk_put(disk, out, flaw->data, flaw->len);
	if (flaw->kind == KB_FLAW_SPARE)
		kb_disk_put(disk, out, flaw->data, kb_flaw_size(flaw));
	if (flaw->kind != KB_FLAW_LOST)
		return;
	for (i = 0; i < plan->endings_count; i++) {
		ending = &plan->endings[i];
		if (ending->offset < first || ending->offset >= end)
			continue;
		put_empty(disk, out, flaw, first, ending->offset);
		/* It has no time, by which a later repair would look for the next transaction. */
		kbr_txn_marker_build(buf, &ending->marker, -1, &batch);
		kbr_batch_stamp(buf, ending->offset, MAX(flaw->epoch, 0));
		kb_disk_put(disk, out, buf, batch.size);
		first = ending->offset + 1;
	}
	put_empty(disk, out, flaw, first, end);
}

/* ---- segments ---- */

/* The flaws from @from on that are in the same segment, or in a row between two. Return: its end */
static const struct kb_flaw *group_end(const struct kb_scan *scan, const struct kb_flaw *from)
{
	const struct kb_flaw *to = from + 1;

	while (to < scan->flaws + scan->count && to->segment == from->segment &&
	       (from->segment >= 0 || to->first == to[-1].end))
		to++;
	return to;
}

/* Is this group nothing but junk up to the end of its segment? */
static bool is_tail(const struct kb_scan *scan, const struct kb_flaw *from)
{
	const struct kb_flaw *to = group_end(scan, from);
	off_t pos = from->pos;

	for (; from < to; pos += from++->len)
		if (from->kind > KB_FLAW_ZEROS || from->pos != pos)
			return false;
	return to[-1].last;
}

static void copy_around(struct kb_disk *disk, const struct kb_log_plan *plan,
			const struct kb_flaw *flaw)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_flaw *to = group_end(scan, flaw);
	char name[KB_SEGMENT_NAME_SIZE];
	struct kb_seg seg;
	off_t pos = 0;
	FILE *out;

	disk->failed = disk->failed || kb_scan_open_segment(scan, flaw->segment, &seg);
	if (disk->failed)
		return;
	/* A block that has become unreadable since the check must not turn into zeros. */
	seg.overlay.tolerant = false;
	kb_segment_name(flaw->segment, name);
	out = kb_disk_begin(disk, scan->dir.path, KB_FILE_MODE);
	for (; flaw < to; flaw++) {
		kb_disk_copy(disk, out, &seg, pos, flaw->pos);
		put_flaw(disk, out, plan, flaw, flaw->first, flaw->end);
		pos = flaw->pos + flaw->len;
	}
	kb_disk_copy(disk, out, &seg, pos, seg.size);
	kb_disk_end_copy(disk, out, scan->dir.path, name, &seg);
	kb_seg_close(&seg);
}

/* A segment has less than 2^31 offsets. */
static void add_segments(struct kb_disk *disk, const struct kb_log_plan *plan,
			 const struct kb_flaw *flaw)
{
	const struct kb_flaw *to = group_end(&plan->found.scan, flaw);
	int64_t next = flaw->first, base, end;
	char name[KB_SEGMENT_NAME_SIZE];
	FILE *out;

	while (flaw < to) {
		base = next;
		out = kb_disk_begin(disk, plan->log->path, KB_FILE_MODE);
		do {
			end = flaw->end;
			if (flaw->kind == KB_FLAW_LOST && end - base > INT32_MAX)
				end = base + INT32_MAX;
			put_flaw(disk, out, plan, flaw, next, end);
			next = end;
			flaw += end == flaw->end;
		} while (flaw < to && flaw->end - base <= INT32_MAX);
		kb_disk_end(disk, out, plan->log->path, kb_segment_name(base, name));
	}
}

static void cut(struct kb_disk *disk, const struct kb_log_plan *plan, const struct kb_flaw *flaw)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_flaw *to = group_end(scan, flaw);
	bool replaced = to < scan->flaws + scan->count ?
			to->segment < 0 && to->first == flaw->segment :
			plan->appendix && scan->next == flaw->segment;
	struct stat st;
	char *path;
	int fd;

	if (replaced || disk->failed)
		return;
	path = kb_logdir_file(&scan->dir, flaw->segment, ".log");
	fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	if (kb_disk_check(disk, fd >= 0 && !fstat(fd, &st) && !ftruncate(fd, flaw->pos) &&
			  !fsync(fd), "shorten", path))
		kb_disk_set_time(fd, st.st_mtim);
	if (fd >= 0)
		close(fd);
	free(path);
}

/* Junk at a segment's end goes last, because it tells what the gap behind it had. */
static void remove_flaws(struct kb_disk *disk, const struct kb_log_plan *plan)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_flaw *flaw, *end = scan->flaws + scan->count;

	for (flaw = scan->flaws; flaw < end; flaw = group_end(scan, flaw)) {
		if (flaw->segment < 0)
			add_segments(disk, plan, flaw);
		else if (!is_tail(scan, flaw))
			copy_around(disk, plan, flaw);
	}
	for (flaw = scan->flaws; flaw < end; flaw = group_end(scan, flaw))
		if (is_tail(scan, flaw))
			cut(disk, plan, flaw);
}

/* The name of a new last segment preserves the log's end, which the journal may have told. */
static void fix_end(struct kb_disk *disk, const struct kb_log_plan *plan)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_flaw *last = scan->count ? &scan->flaws[scan->count - 1] : NULL;
	bool grows = !scan->dir.segments_count ||
		     (last && last->segment < 0 && last->end == scan->next);
	char name[KB_SEGMENT_NAME_SIZE];
	FILE *out;

	if (!plan->appendix && (!grows || kb_logdir_has(&scan->dir, scan->next, ".log")))
		return;
	out = kb_disk_begin(disk, scan->dir.path, KB_FILE_MODE);
	kb_disk_put(disk, out, plan->appendix, plan->appendix_len);
	kb_disk_end(disk, out, scan->dir.path, kb_segment_name(scan->next, name));
}

/* ---- the directory ---- */

/* The other topic's log may depend on the journal, too. */
static void move_foreign(struct kb_disk *disk, const struct kb_log *log)
{
	char *to = kb_disk_aside_path(disk, log->topic, log->partition);
	struct kb_scan scan = { .log = log };

	disk->failed = disk->failed || kb_logdir_open(log->path, &scan.dir);
	kb_replay_log(disk, &scan);
	kb_replay_unmark(disk, &scan);
	kb_scan_release(&scan);
	kb_disk_write(disk, log->path, KB_DIVERGED_FILE, "");
	kb_disk_rename(disk, log->path, to);
	free(to);
}

static void fix_dir(struct kb_disk *disk, const struct kb_log_plan *plan)
{
	const struct kb_log *log = plan->log;

	if (log->foreign)
		move_foreign(disk, log);
	if (log->absent)
		kb_disk_mkdir(disk, log->path);
	if (log->has_id && (log->absent || plan->found.bad_id))
		kb_disk_write_id(disk, log->path, log->id);
	else if (plan->found.bad_id)
		kb_disk_remove(disk, log->path, KB_TOPIC_ID_FILE);
}

void kb_rewrite_log(struct kb_repair *r, const struct kb_log_plan *plan)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_log *log = plan->log;
	struct kb_disk *disk = &r->disk;
	char *proper;

	if (!log->anonymous)
		fix_dir(disk, plan);
	kb_aside_batches(r, scan);
	kb_replay_log(disk, scan);
	if (plan->edits) {
		kb_aside_junk(disk, scan);
		fix_end(disk, plan);
	}
	if (plan->edits || plan->found.problems.errors)
		retire_derived(disk, plan);
	/* From here on bytes change their places, so no entry may be replayed again. */
	kb_replay_unmark(disk, scan);
	/* A new id would have made the marker file look like that of another topic. */
	if (log->anonymous)
		fix_dir(disk, plan);
	if (plan->edits)
		remove_flaws(disk, plan);
	if (!disk->failed)
		tidy(plan);
	if (log->assigned && log->kind == KB_LOG_STRAY) {
		proper = kb_asprintf("%s/%s-%d", disk->top, log->topic, log->partition);
		kb_disk_rename(disk, log->path, proper);
		free(proper);
	}
}

/* Return: the space that stays in use. @copy is raised to that of the largest temporary file. */
static uint64_t space_of(const struct kb_log_plan *plan, uint64_t *copy)
{
	const struct kb_scan *scan = &plan->found.scan;
	const struct kb_flaw *flaw, *end = scan->flaws + (plan->edits ? scan->count : 0);
	uint64_t bytes = SMALL_FILE + scan->journal_bytes + plan->appendix_len, size;
	size_t i;

	for (i = 0; i < scan->unreadable_count; i++)
		bytes += MAX(size_of(&scan->dir, scan->unreadable[i]), 0);
	for (i = 0; i < scan->doubtful.count; i++)
		bytes += scan->doubtful.list[i].batch.size + (i ? 0 : 3 * SMALL_FILE);
	for (flaw = scan->flaws; flaw < end; flaw++)
		if (flaw->kind == KB_FLAW_SPARE)
			bytes += kb_flaw_size(flaw);
		else if (flaw->kind != KB_FLAW_ZEROS)
			bytes += flaw->len + SMALL_FILE;
	for (flaw = scan->flaws; flaw < end; flaw = group_end(scan, flaw)) {
		if (flaw->segment < 0 || is_tail(scan, flaw))
			continue;
		size = MAX(size_of(&scan->dir, flaw->segment), 0) + scan->journal_bytes;
		*copy = MAX(*copy, size);
	}
	return bytes;
}

/** kb_rewrite_space() - the free space that the repair needs */
uint64_t kb_rewrite_space(const struct kb_repair *r)
{
	uint64_t bytes = 2 * SMALL_FILE, copy = 0;
	size_t i;

	for (i = 0; i < r->count; i++)
		if (!r->plans[i].left)
			bytes += space_of(&r->plans[i], &copy);
	return bytes + copy;
}
