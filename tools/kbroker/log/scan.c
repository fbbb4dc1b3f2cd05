// SPDX-License-Identifier: GPL-2.0-or-later
/* Reads a log beyond its damage; see scan.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "log/array.h"
#include "log/meta.h"
#include "log/salvage.h"
#include "log/scan.h"

/**
 * struct reading - the segment that is being read
 * @scan: its log
 * @seg: its batches
 * @limit: first offset of the next segment, or INT64_MAX
 * @whole: no junk was found in it
 */
struct reading {
	struct kb_scan *scan;
	struct kb_seg seg;
	int64_t limit;
	bool whole;
};

int kb_scan_open_segment(const struct kb_scan *scan, int64_t base, struct kb_seg *seg)
{
	char *path = kb_logdir_file(&scan->dir, base, ".log");
	int ret = kb_seg_open(&scan->dir, path, seg);

	seg->overlay.tolerant = true;
	free(path);
	return ret;
}

/* ---- flaws ---- */

static struct kb_flaw *add_flaw(struct kb_scan *scan, enum kb_flaw_kind kind, off_t pos)
{
	struct kb_flaw *flaw = kb_push(scan->flaws, scan->count);

	*flaw = (struct kb_flaw){
		.kind = kind, .segment = pos < 0 ? -1 : scan->base, .pos = pos, .first = scan->next,
		.end = scan->next, .epoch = scan->epoch, .time = scan->time, .home = -1,
	};
	return flaw;
}

static void add_junk(struct reading *r, enum kb_flaw_kind kind, off_t pos, off_t end, char *why)
{
	struct kb_flaw *flaw = add_flaw(r->scan, kind, pos);

	flaw->len = end - pos;
	flaw->last = end == r->seg.size;
	flaw->why = why;
	r->whole &= kind == KB_FLAW_ZEROS;
}

static bool follows_junk(const struct kb_scan *scan)
{
	return scan->count > scan->settled && scan->flaws[scan->count - 1].len;
}

static void pass_batch(struct kb_scan *scan, const struct kb_seg *seg)
{
	/* Offsets that are lost before the first batch get its epoch and its time. */
	for (; scan->settled < scan->count; scan->settled++) {
		struct kb_flaw *flaw = &scan->flaws[scan->settled];

		if (flaw->epoch < 0) {
			flaw->epoch = seg->batch.leader_epoch;
			flaw->time = seg->batch.max_timestamp;
		}
	}
	scan->batch(scan, seg);
	scan->next = kbr_batch_last_offset(&seg->batch) + 1;
	scan->epoch = seg->batch.leader_epoch;
	scan->time = seg->batch.max_timestamp;
	scan->remains.size = 0;
}

static void add_lost(struct kb_scan *scan, off_t pos, int64_t end)
{
	const struct kbr_batch *remains = &scan->remains;
	struct kb_flaw *flaw;

	if (end <= scan->next)
		return;
	flaw = add_flaw(scan, KB_FLAW_LOST, pos);
	flaw->end = end;
	flaw->home = flaw->segment;
	if (remains->size && remains->base_offset == scan->next &&
	    kbr_batch_last_offset(remains) + 1 == end) {
		flaw->only_data = kb_salvage_is_data(remains);
		flaw->home = scan->base;
	}
	scan->next = end;
}

static void add_spare(struct kb_scan *scan, off_t pos, const struct kb_spare *spare)
{
	const struct kb_seg seg = {
		.path = scan->dir.path, .fd = -1, .pos = -1, .batch = spare->batch,
		.data = spare->data,
	};
	struct kb_flaw *flaw;

	add_lost(scan, pos, spare->batch.base_offset);
	flaw = add_flaw(scan, KB_FLAW_SPARE, pos);
	flaw->end = kbr_batch_last_offset(&spare->batch) + 1;
	flaw->epoch = spare->batch.leader_epoch;
	flaw->data = spare->data;
	pass_batch(scan, &seg);
}

/* Take from the journal what it has of the offsets before @end. */
static void add_spares(struct kb_scan *scan, off_t pos, int64_t end)
{
	struct kb_spares spares;
	int64_t aside = 0;
	size_t i;

	kb_spares_find(&scan->dir.markers, scan->next, end, &spares);
	for (i = 0; i < spares.count; i++) {
		struct kb_spare *spare = &spares.list[i];

		if (spare->batch.base_offset < MAX(scan->next, spare->usable ? 0 : aside))
			continue;
		if (spare->usable && spare->batch.leader_epoch >= scan->epoch) {
			add_spare(scan, pos, spare);
		} else {
			*kb_push(scan->doubtful.list, scan->doubtful.count) = *spare;
			aside = kbr_batch_last_offset(&spare->batch) + 1;
		}
		spare->data = NULL;
	}
	kb_spares_release(&spares);
}

/* The segments lack the offsets before @end. @pos: their place in this segment, or -1 */
static void add_gap(struct kb_scan *scan, off_t pos, int64_t end)
{
	add_spares(scan, pos, end);
	add_lost(scan, pos, end);
}

/* ---- the fields outside the checksum ---- */

/* Get up to two headers that follow the current batch directly. Return: their number. */
static int peek(struct reading *r, struct kbr_batch after[2])
{
	off_t pos = r->seg.next;
	struct kb_seg seg;
	int count = 0;

	while (count < 2 && kb_salvage_header(&r->seg, pos, &after[count]))
		pos += after[count++].size;
	if (count == 2 || pos != r->seg.size || r->limit == INT64_MAX ||
	    kb_scan_open_segment(r->scan, r->limit, &seg))
		return count;
	for (pos = 0; count < 2 && kb_salvage_header(&seg, pos, &after[count]); count++)
		pos += after[count].size;
	kb_seg_close(&seg);
	return count;
}

static bool one_bit_apart(int64_t a, int64_t b)
{
	return __builtin_popcountll((uint64_t)(a ^ b)) == 1;
}

/* The first offset of the current batch, as its neighbours bear out; -1 if it has no place. */
static int64_t judge_offset(struct reading *r)
{
	const struct kb_scan *scan = r->scan;
	const struct kbr_batch *batch = &r->seg.batch;
	int64_t last = kbr_batch_last_offset(batch), end;
	struct kbr_batch after[2];
	bool fits;
	int count;

	if (batch->base_offset == scan->next)
		return scan->next;
	if (__builtin_add_overflow(scan->next, batch->last_offset_delta + 1LL, &end))
		return -1;
	count = peek(r, after);
	if (count)
		fits = after[0].base_offset == end &&
		       (count == 1 || after[1].base_offset == kbr_batch_last_offset(after) + 1);
	else if (r->limit < INT64_MAX)
		fits = r->limit == end;
	else
		fits = scan->required == end ||
		       (scan->required < end && !scan->log->may_gap && !scan->log->replica &&
			one_bit_apart(batch->base_offset, scan->next));
	if (fits && !follows_junk(scan))
		return scan->next;
	if (batch->base_offset < scan->next || last - scan->base > INT32_MAX ||
	    (count == 2 && after[0].base_offset <= last && after[1].base_offset <= last &&
	     after[0].base_offset > scan->next))
		return -1;
	return batch->base_offset;
}

/* Leader epochs never fall. */
static int32_t judge_epoch(struct reading *r)
{
	int32_t epoch = r->seg.batch.leader_epoch, before = r->scan->epoch, behind;
	struct kbr_batch after[2];
	int count;

	if (epoch == before)
		return epoch;
	count = peek(r, after);
	behind = count ? after[0].leader_epoch : INT32_MIN;
	if (behind < before)
		return MAX(epoch, before);
	if (epoch > before && (epoch <= behind || epoch <= after[count - 1].leader_epoch))
		return epoch;
	return before < 0 || one_bit_apart(epoch, behind) ? behind : before;
}

static char *describe_header(const struct kb_scan *scan, const struct kbr_batch *batch,
			     int64_t offset, int32_t epoch)
{
	if (offset != batch->base_offset)
		return kb_asprintf("a batch has offset %" PRId64 " where %" PRId64 " was expected",
				   (int64_t)batch->base_offset, scan->next);
	if (epoch != batch->leader_epoch)
		return kb_asprintf("batch at offset %" PRId64 " has leader epoch %d instead of %d",
				   offset, batch->leader_epoch, epoch);
	return kb_asprintf("malformed batch at offset %" PRId64, offset);
}

/* The current batch has a right checksum. @rebuilt: its header differs from that in the file */
static void take_batch(struct reading *r, bool rebuilt)
{
	struct kb_scan *scan = r->scan;
	struct kb_seg *seg = &r->seg;
	struct kbr_batch *batch = &seg->batch;
	int64_t offset = judge_offset(r);
	struct kb_flaw *flaw;
	int32_t epoch;

	if (offset < 0 ||
	    (follows_junk(scan) && kb_spares_is_copy(&scan->dir.markers, batch, seg->pos))) {
		add_junk(r, KB_FLAW_JUNK, seg->pos, seg->next,
			 offset < 0 ? describe_header(scan, batch, offset, 0) :
				      kb_strdup("batch from a torn round of the journal"));
		return;
	}
	/* Without junk, a gap within a segment comes from compaction. */
	if (offset > scan->next && follows_junk(scan))
		add_gap(scan, seg->pos, offset);
	epoch = judge_epoch(r);
	if (rebuilt || offset != batch->base_offset || epoch != batch->leader_epoch) {
		flaw = add_flaw(scan, KB_FLAW_HEADER, seg->pos);
		flaw->why = describe_header(scan, batch, offset, epoch);
		batch->base_offset = offset;
		batch->leader_epoch = epoch;
		flaw->len = KBR_BATCH_HEADER_LEN;
		flaw->data = kb_alloc(KBR_BATCH_HEADER_LEN);
		kbr_batch_encode_header(batch, flaw->data);
	}
	pass_batch(scan, seg);
}

/* ---- segments ---- */

/* No intact batch is at @pos. Return: the position at which to go on. */
static off_t pass_damage(struct reading *r, off_t pos)
{
	struct kb_scan *scan = r->scan;
	struct kb_seg *seg = &r->seg;
	enum kb_seg_end end = seg->end;
	struct kbr_batch batch, after;
	bool known = kb_salvage_header(seg, pos, &batch) && batch.base_offset >= scan->next;
	off_t until = seg->size, claimed = known ? pos + batch.size : pos;
	char *why;

	if (known && kb_salvage_header(seg, claimed, &after) &&
	    after.base_offset == kbr_batch_last_offset(&batch) + 1)
		until = claimed;
	else if (end != KB_SEG_ZEROS)
		until = kb_salvage_search(seg, pos + 1, scan->next, r->limit);
	/* A running broker may have written the batch meanwhile. */
	if (kb_salvage_load(seg, pos))
		return pos;
	if (end != KB_SEG_ZEROS && kb_salvage_rebuild(seg, pos, until, scan->next)) {
		take_batch(r, true);
		return seg->next;
	}
	/* A batch within the damaged one is part of a record, unless it has the next offset. */
	if (until < claimed && kb_salvage_header(seg, until, &after) &&
	    after.base_offset != kbr_batch_last_offset(&batch) + 1)
		until = kb_salvage_search(seg, claimed, scan->next, r->limit);
	scan->remains = known ? batch : (struct kbr_batch){ 0 };
	if (end == KB_SEG_COMPLETE)
		why = kb_asprintf("batch at offset %" PRId64 " has a wrong checksum",
				  known ? (int64_t)batch.base_offset : scan->next);
	else
		why = kb_asprintf("%s (%lld bytes)", kb_seg_end_text(end), (long long)until - pos);
	add_junk(r, end == KB_SEG_ZEROS ? KB_FLAW_ZEROS : KB_FLAW_JUNK, pos, until, why);
	return until;
}

/* A failed roll leaves an empty segment, which the one before it may have passed. */
static bool is_empty(const struct kb_scan *scan, int64_t base)
{
	char *path = kb_logdir_file(&scan->dir, base, ".log");
	struct stat st;
	bool empty = !stat(path, &st) && !st.st_size;

	free(path);
	return empty && kb_markers_next_segment(&scan->dir.markers, base - 1) != base;
}

/* Go on to the segment @base, which begins behind the offsets so far. */
static void cross_gap(struct kb_scan *scan, int64_t base)
{
	const struct kb_log *log = scan->log;
	bool compacted = log->may_gap &&
			 (!log->own || base <= log->offset[KB_CLEANED] || !is_empty(scan, base));

	if (follows_junk(scan) ||
	    (base > log->offset[KB_LOG_STARTS] && !compacted && !scan->dir.swapping))
		add_gap(scan, -1, base);
}

static int read_segment(struct kb_scan *scan, int64_t base, int64_t limit)
{
	struct reading r = { .scan = scan, .limit = limit, .whole = true };
	struct kb_seg *seg = &r.seg;
	off_t pos = 0;
	int ret;

	if (kb_scan_open_segment(scan, base, seg))
		return KB_REFUSED;
	if (base > scan->next)
		cross_gap(scan, base);
	scan->base = base;
	scan->journal_bytes += seg->overlay.bytes;
	if (base < scan->next && seg->size) {
		add_junk(&r, KB_FLAW_JUNK, 0, seg->size,
			 kb_asprintf("the base offset %" PRId64 " is below %" PRId64
				     ", the end of the previous segment", base, scan->next));
		if (limit > scan->next && (limit < INT64_MAX || scan->required != scan->next))
			scan->tangled = base;
		pos = seg->size;
	}
	scan->next = MAX(scan->next, base);
	while (pos < seg->size && !seg->error) {
		if (kb_salvage_load(seg, pos)) {
			take_batch(&r, false);
			pos = seg->next;
		} else {
			pos = pass_damage(&r, pos);
		}
	}
	if (seg->overlay.unreadable)
		*kb_push(scan->unreadable, scan->unreadable_count) = base;
	ret = seg->error ? kb_fail_errno(seg->error, "cannot read %s", seg->path) : KB_OK;
	kb_seg_close(seg);
	if (scan->segment && ret == KB_OK)
		scan->segment(scan, r.whole);
	return ret;
}

/* ---- the ends of the log ---- */

/* Is only the time index left of a segment that was not being deleted? A failed roll has none. */
static bool is_orphan(const struct kb_logdir *dir, int64_t base)
{
	return !kb_logdir_has(dir, base, ".log") && !kb_logdir_has(dir, base, ".log.deleted") &&
	       kb_markers_next_segment(&dir->markers, base - 1) != base &&
	       kb_logdir_has(dir, base, ".timeindex");
}

/*
 * After a crash, retention may have been ahead of the checkpoint. But only a job that deletes old
 * files also takes partition.metadata.
 */
static int64_t first_offset(const struct kb_scan *scan)
{
	const struct kb_logdir *dir = &scan->dir;
	int64_t start = scan->log->offset[KB_LOG_STARTS];

	if (!dir->segments_count)
		return start;
	if (scan->log->exact && (dir->clean || !kb_file_exists(dir->path, KB_TOPIC_ID_FILE)))
		return MIN(start, dir->segments[0]);
	if (dir->indexes_count && is_orphan(dir, dir->indexes[0]))
		return MIN(MAX(start, dir->indexes[0]), dir->segments[0]);
	return dir->segments[0];
}

static void judge_end(struct kb_scan *scan)
{
	const struct kb_logdir *dir = &scan->dir;
	int64_t orphan = dir->indexes_count ? dir->indexes[dir->indexes_count - 1] : -1;
	bool short_of;
	size_t i;

	add_spares(scan, -1, dir->markers.settled ? scan->required : INT64_MAX);
	short_of = scan->required > MAX(scan->next, scan->log->offset[KB_LOG_STARTS]);
	if (short_of)
		add_lost(scan, -1, scan->required);
	if (orphan >= scan->next && scan->log->own && is_orphan(dir, orphan)) {
		add_lost(scan, -1, orphan);
		short_of = true;
	}
	/* After a clean stop, the recovery point is the log's end. */
	scan->open_end = dir->markers.problem ||
			 ((short_of || scan->log->absent) && !(dir->clean && scan->required));
	for (i = scan->settled; i < scan->count && !dir->clean && !scan->open_end; i++)
		scan->flaws[i].unsynced = scan->flaws[scan->settled].first >= scan->required;
}

int kb_scan_open(struct kb_scan *scan)
{
	const struct kb_log *log = scan->log;
	char *name = kb_asprintf("%s-%d", log->topic, log->partition);
	bool owns = log->has_id && !log->anonymous && log->kind != KB_LOG_ASIDE;
	int ret = kb_logdir_open_as(log->path, log->top,
				    owns ? kbr_journal_owner(log->id, name) : 0, log->absent,
				    &scan->dir);

	free(name);
	scan->dir.clean &= log->kind == KB_LOG_LIVE;
	scan->required = MAX(log->offset[KB_RECOVERY_POINTS], scan->dir.markers.required);
	scan->epoch = -1;
	scan->time = -1;
	scan->tangled = -1;
	return ret;
}

int kb_scan_run(struct kb_scan *scan)
{
	const int64_t *segments = scan->dir.segments;
	size_t count = scan->dir.segments_count, i, next;

	scan->next = first_offset(scan);
	for (i = 0; i < count; i = next) {
		next = i + 1;
		while (next + 1 < count && is_empty(scan, segments[next]))
			next++;
		if (read_segment(scan, segments[i], next < count ? segments[next] : INT64_MAX))
			return KB_REFUSED;
	}
	judge_end(scan);
	return KB_OK;
}

void kb_scan_extend(struct kb_scan *scan, int64_t end)
{
	struct kb_flaw *last = scan->count > scan->settled ? &scan->flaws[scan->count - 1] : NULL;

	if (end > scan->next && last && last->kind == KB_FLAW_LOST && last->first > scan->base) {
		scan->next = last->first;
		scan->count--;
	}
	add_lost(scan, -1, end);
}

bool kb_scan_is_loss(const struct kb_scan *scan, const struct kb_flaw *flaw)
{
	return flaw->kind == KB_FLAW_LOST && !flaw->unsynced &&
	       flaw->end > scan->log->offset[KB_LOG_STARTS];
}

bool kb_scan_has_loss(const struct kb_scan *scan)
{
	size_t i;

	for (i = 0; i < scan->count; i++)
		if (kb_scan_is_loss(scan, &scan->flaws[i]))
			return true;
	return scan->open_end;
}

void kb_scan_release(struct kb_scan *scan)
{
	while (scan->count--) {
		free(scan->flaws[scan->count].why);
		free(scan->flaws[scan->count].data);
	}
	free(scan->flaws);
	free(scan->unreadable);
	kb_spares_release(&scan->doubtful);
	kb_logdir_release(&scan->dir);
}
