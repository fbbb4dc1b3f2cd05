// SPDX-License-Identifier: GPL-2.0-only
/*
 * Opens a log: finds its files, decides how much of them to trust, and determines where the log
 * ends.
 *
 * A crash can leave a torn batch at the end of a log, which must be removed. A failing disk can
 * leave the same bytes among acknowledged records, and truncating there would lose them silently.
 * Recovery tells the two apart by the recovery point, an offset below which the segments are known
 * to have been synced, and by the end that the journal requires (journal_replay.c).
 *
 * Suppose that the recovery point is 1000. If the first torn, corrupt or misplaced batch is at
 * offset 1200, the log is truncated to 1200. If recovery finds such a batch at 900, the disk has
 * lost synced records: the log is stopped, ends before that batch, and is not truncated. The same
 * happens at 1200 if the journal shows that the log had reached 1300.
 *
 * After a crash, every batch from the recovery point on is read and checked. After a clean stop,
 * file sizes and the last index entries are trusted, and only the headers after the last entry are
 * read. Corruption further back is usually left for readers and the scrub to find.
 *
 * Recovery keeps these invariants:
 *
 * - A truncation never removes a batch below the recovery point or the journal's required end.
 * - A stopped log keeps its old recovery point, so the next start finds the corruption again.
 * - The disk may also have corrupted acknowledged records above the recovery point, which looks
 *   like a torn write. So the intact batches after the bad one are set aside before the truncation,
 *   and a cluster compares its logs (H9).
 * - A truncation is durable before new records reuse its offsets. Leader epochs, producer snapshots
 *   and aborted transactions beyond the new end are discarded with it.
 * - Names, sizes, index entries and snapshots are checked before use, and loops continue only while
 *   positions rise.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/limits.h"
#include "codec/txn_marker.h"
#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_gaps.h"
#include "storage/log_internal.h"

/* Bytes read at once: whole batches, and headers only */
#define KBR_RECOVERY_CHUNK	(256U << 10)
#define KBR_RECOVERY_HEADERS	(16U << 10)
#define KBR_EPOCH_FILE_MAX	(1U << 20)
#define KBR_SNAPSHOT_FILE_MAX	(16 + 2 * KBR_PRODUCERS_MAX * 46UL)

struct kbr_recovery {
	struct kbr_log *log;
	struct kbr_log_report *report;
	struct kbr_found_all found;
	const u8 *topic_id;
	bool replica;		/* KBR_LOG_REPLICA */
	s64 recovery_point;
	s64 start;		/* log start as checkpointed */
	s64 offset;		/* end of what was found good so far */
	s64 spare;		/* a log that waits for space may lose its segments below this */
	bool epochs_lost;	/* the epoch history must be rebuilt from the batches */
	bool stale_aborts;	/* some files of aborted transactions must be written */
	bool aside;		/* this start has set the rest of the log aside */
	bool markers;		/* transaction markers lie above the recovery point */
};

/* Initialise @seg from its file size, and mark its index state as unknown. */
static int kbr_recovery_add_segment(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	loff_t size;

	if (IS_ERR(files))
		return PTR_ERR(files);
	size = kbr_file_size(files->log);
	kbr_files_put(files);
	if (size < 0 || size > KBR_SEGMENT_BYTES_MAX)
		return -EFBIG;
	seg->size = size;
	seg->synced = size;
	seg->flushed = size;
	seg->index_count = KBR_COUNT_UNKNOWN;
	seg->time_count = KBR_COUNT_UNKNOWN;
	seg->max_timestamp = KBR_TIME_UNKNOWN;
	return 0;
}

/*
 * A segment gets a successor only once it holds a batch. So an empty segment in front of another one is the
 * leftover of a failed roll, or has lost all its data. It must not limit the offsets of its predecessor, which
 * may have grown past it. An empty last segment below the recovery point is not part of the log either. The
 * files of these segments are removed once the log is known to be intact.
 *
 * An empty first segment of a replica stays in the list; otherwise its lost records, which the leader still
 * has, would appear deleted. It also stays in any log if none of it was known to be synced: then no later
 * record was acknowledged, and producers send the records again.
 */
static void kbr_recovery_skip_empty(struct kbr_recovery *rec, bool clean)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	bool unsynced = !clean && list->seg[0]->base >= rec->recovery_point;
	unsigned int kept = 0, begin = 0, first = 0, i;
	bool empty = true;

	for (i = 0; i < list->count; i++) {
		empty &= !list->seg[i]->size;
		first += empty;
		if (list->seg[i]->base <= rec->recovery_point)
			begin = i;
	}
	if ((rec->replica || unsynced) && first && first < list->count && list->seg[first]->base > rec->start) {
		begin = min(begin, first - 1);
		empty = true;
	}
	for (i = 0; i < list->count; i++) {
		struct kbr_segment *seg = list->seg[i];
		bool last = i == list->count - 1;

		/* If all data is lost, keep the segment at the recovery point; a follower fetches from there. */
		if (empty && i < first ? i == begin :
		    seg->size || (last && (!kept || seg->base >= rec->recovery_point))) {
			list->seg[kept++] = seg;
		} else {
			/* A failed roll leaves no time index. */
			if (!last && list->seg[i + 1]->base > rec->start &&
			    seg->base < rec->recovery_point &&
			    kbr_found_has(&rec->found, seg->base, KBR_FOUND_TIME))
				rec->report->missing_segment = seg->base;
			kbr_files_detach(rec->log, seg);
			kbr_segment_put(seg);
		}
	}
	list->count = kept;
}

/* Unlink the skipped segments. If that fails, the next start skips them again. */
static void kbr_recovery_unlink_skipped(struct kbr_recovery *rec)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	unsigned int at = 0;
	size_t i;

	for (i = 0; i < rec->found.count; i++) {
		const struct kbr_found *f = &rec->found.file[i];

		if (f->kind != KBR_FOUND_LOG)
			continue;
		/* Both lists are sorted by base offset. */
		while (at < list->count && list->seg[at]->base < f->base)
			at++;
		if (at == list->count || list->seg[at]->base != f->base)
			kbr_log_unlink_empty(rec->log, f->base);
	}
}

/* Build the list of segments from the files found. */
static int kbr_recovery_segments(struct kbr_recovery *rec, bool clean)
{
	struct kbr_log *log = rec->log;
	struct kbr_segment_list *list;
	unsigned int count = 0;
	size_t i;
	int err;

	for (i = 0; i < rec->found.count; i++)
		count += rec->found.file[i].kind == KBR_FOUND_LOG;
	if (!count) {
		log->end = rec->start;
		return kbr_log_roll_locked(log);
	}
	list = kbr_log_list_alloc(count);
	if (!list)
		return -ENOMEM;
	list->count = 0;
	kbr_log_set_list_locked(log, list);
	for (i = 0; i < rec->found.count; i++) {
		struct kbr_segment *seg;

		if (rec->found.file[i].kind != KBR_FOUND_LOG)
			continue;
		seg = kbr_segment_alloc(rec->found.file[i].base);
		if (!seg)
			return -ENOMEM;
		seg->aborted = kbr_found_has(&rec->found, seg->base, KBR_FOUND_TXN) ||
			       kbr_found_has(&rec->found, seg->base, KBR_FOUND_SUM);
		log->aborted |= seg->aborted;
		log->transactional |= seg->aborted ||
				      kbr_found_has(&rec->found, seg->base, KBR_FOUND_COMMITTED);
		/* freed with the log from here on */
		list->seg[list->count++] = seg;
		err = kbr_recovery_add_segment(log, seg);
		if (err)
			return err;
	}
	kbr_recovery_skip_empty(rec, clean);
	return 0;
}

/*
 * Take segments from number @from on out of the list. @remove: their files go
 * as well, newest first. Only while opening: no reader knows them.
 */
static int kbr_recovery_drop(struct kbr_recovery *rec, unsigned int from, bool remove)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	int err = 0;

	while (list->count > from && !err) {
		struct kbr_segment *seg = list->seg[list->count - 1];

		if (remove) {
			rec->report->removed_segments++;
			rec->report->cut_bytes += seg->size;
			err = kbr_log_unlink_segment(rec->log, seg->base, "");
		}
		list->count--;
		kbr_files_detach(rec->log, seg);
		kbr_segment_put(seg);
	}
	return err;
}

/* Rebuild the indexes of @seg from its batch headers, up to the first bad header. */
static int kbr_recovery_rebuild_index(struct kbr_recovery *rec, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(rec->log, seg);
	struct kbr_batch batch;
	struct kbr_scan scan;
	u32 pos;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	err = kbr_segment_cut_index(rec->log, seg, files, seg->base, 0, &pos);
	if (!err)
		err = kbr_scan_start(&scan, files->log, 0, seg->size, KBR_RECOVERY_HEADERS);
	if (!err) {
		while ((err = kbr_scan_header(&scan, &batch)) == 1) {
			kbr_segment_note_batch(rec->log, seg, &batch, scan.pos);
			kbr_scan_next(&scan, &batch);
		}
		rec->report->scanned_bytes += scan.bytes;
		kbr_scan_stop(&scan);
	}
	kbr_segment_seal_index(rec->log, seg);
	if (seg->size)
		rec->report->rebuilt_indexes++;
	kbr_files_put(files);
	return err == -EBADMSG ? 0 : err;
}

/* Make truncations, rebuilt indexes and directory entries durable, before anything depends on them. */
static int kbr_recovery_sync(struct kbr_recovery *rec, unsigned int from, unsigned int to)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	int err = 0;

	for (; from < to && !err; from++) {
		struct kbr_files *files = kbr_files_get(rec->log, list->seg[from]);
		struct kbr_file *file[3];
		int errs[3];

		if (IS_ERR(files))
			return PTR_ERR(files);
		file[0] = files->log;
		file[1] = kbr_files_index(rec->log, list->seg[from], files);
		file[2] = kbr_files_time(rec->log, list->seg[from], files);
		err = PTR_ERR_OR_ZERO(file[1]) ?: PTR_ERR_OR_ZERO(file[2]);
		if (!err)
			err = kbr_file_sync_many(rec->log->env->dir, file, errs, 3);
		kbr_files_put(files);
	}
	return err ?: kbr_dir_sync(rec->log->env->dir, rec->log->name);
}

/* Rebuild the missing indexes of the segments below index @to. Sync them, since the next start trusts them. */
static int kbr_recovery_missing_indexes(struct kbr_recovery *rec, unsigned int to)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	unsigned int i;
	int err;

	for (i = 0; i < to; i++) {
		s64 base = list->seg[i]->base;

		if (kbr_found_has(&rec->found, base, KBR_FOUND_INDEX) &&
		    kbr_found_has(&rec->found, base, KBR_FOUND_TIME))
			continue;
		err = kbr_recovery_rebuild_index(rec, list->seg[i]) ?: kbr_recovery_sync(rec, i, i + 1);
		if (err)
			return err;
	}
	return 0;
}

static void kbr_recovery_pass(struct kbr_recovery *rec, const struct kbr_batch *batch)
{
	rec->offset = kbr_batch_last_offset(batch) + 1;
	if (batch->attributes & KBR_BATCH_TRANSACTIONAL)
		rec->log->transactional = true;
}

/*
 * Is the base offset of the current batch of @scan corrupt? The batch before it ends at
 * rec->offset.
 *
 * The CRC of a batch does not cover its base offset, and compaction leaves legitimate gaps. A
 * flipped bit that turns offset 100 into 4196 therefore looks like a gap, unless the batch then
 * overlaps its successor. For the log's last batch, this function supplies the offset at which a
 * successor would begin, if there is evidence for one.
 */
static bool kbr_recovery_misplaces(struct kbr_recovery *rec, const struct kbr_segment *seg,
				   const struct kbr_scan *scan, const struct kbr_batch *batch)
{
	struct kbr_log_border at = { rec->offset, scan->pos }, end = { S64_MAX, scan->end };
	bool dense = !rec->replica && (!rec->log->may_gap || rec->recovery_point);

	/* The last batch has no successor. It is wrong if it belongs at the end that is known. */
	if (batch->base_offset > at.offset && seg == kbr_log_active_locked(rec->log) &&
	    kbr_batch_last_offset(batch) >= rec->recovery_point) {
		s64 right = at.offset + batch->last_offset_delta + 1;

		/* Compaction spares a leader's last segment, so one wrong bit suffices there. */
		if (right == rec->recovery_point ||
		    (dense && hweight64(batch->base_offset ^ at.offset) == 1))
			end.offset = right;
	}
	return kbr_segment_misplaces(scan->file, batch, at, end);
}

/*
 * Check the active segment after a clean stop: its last index entries, and the batches after them. Returns 1 if
 * they are consistent, 0 if not, or an error.
 */
static int kbr_recovery_clean_tail(struct kbr_recovery *rec, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(rec->log, seg);
	struct kbr_index_entry e = { .pos = 0 };
	struct kbr_time_entry t = { .timestamp = -1 };
	struct kbr_file *index, *time;
	struct kbr_batch batch;
	struct kbr_scan scan;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	index = kbr_files_index(rec->log, seg, files);
	time = kbr_files_time(rec->log, seg, files);
	err = PTR_ERR_OR_ZERO(index) ?: PTR_ERR_OR_ZERO(time);
	if (err)
		goto put;
	seg->index_count = KBR_COUNT_UNKNOWN;
	seg->time_count = KBR_COUNT_UNKNOWN;
	if (kbr_segment_index_count(seg, index))
		err = kbr_index_floor(index, seg->index_count, U32_MAX, U32_MAX, seg->index_count,
				      &e);
	if (err >= 0 && kbr_segment_time_count(seg, time))
		err = kbr_time_index_read(time, seg->time_count - 1, &t);
	if (err == -EBADMSG || (err >= 0 && e.pos && e.pos >= seg->size)) {
		err = 0;
		goto put;
	}
	if (err < 0)
		goto put;
	seg->indexed_pos = e.pos;
	seg->time_last = t.timestamp;
	seg->max_timestamp = t.timestamp;
	seg->max_timestamp_offset = seg->base + t.offset;
	rec->offset = seg->base;
	err = kbr_scan_start(&scan, files->log, e.pos, seg->size, KBR_RECOVERY_HEADERS);
	if (err)
		goto put;
	while ((err = kbr_scan_header(&scan, &batch)) == 1) {
		if (e.pos && scan.pos == e.pos ?
		    kbr_batch_last_offset(&batch) != seg->base + e.offset :
		    kbr_recovery_misplaces(rec, seg, &scan, &batch)) {
			err = -EBADMSG;
			break;
		}
		kbr_segment_note_batch(rec->log, seg, &batch, scan.pos);
		kbr_recovery_pass(rec, &batch);
		kbr_scan_next(&scan, &batch);
	}
	kbr_scan_stop(&scan);
	if (!err)
		err = 1;
	else if (err == -EBADMSG)
		err = 0;
put:
	kbr_files_put(files);
	return err;
}

/* Walk headers from @pos up to the recovery point. 1 got there; 0 a header is wrong; or an error. */
static int kbr_recovery_walk_known(struct kbr_recovery *rec, struct kbr_segment *seg,
				   struct kbr_file *file, u32 *pos)
{
	struct kbr_batch batch;
	struct kbr_scan scan;
	int err;

	rec->offset = seg->base;
	err = kbr_scan_start(&scan, file, *pos, seg->size, KBR_RECOVERY_HEADERS);
	if (err)
		return err;
	while (rec->offset < rec->recovery_point) {
		err = kbr_scan_header(&scan, &batch);
		if (err <= 0)
			break;
		if (kbr_recovery_misplaces(rec, seg, &scan, &batch)) {
			err = -EBADMSG;
			break;
		}
		/* The recovery point lies in a gap, so this batch is not known to be synced. */
		if (batch.base_offset >= rec->recovery_point)
			break;
		kbr_segment_note_batch(rec->log, seg, &batch, scan.pos);
		kbr_recovery_pass(rec, &batch);
		kbr_scan_next(&scan, &batch);
	}
	*pos = scan.pos;
	kbr_scan_stop(&scan);
	if (err < 0 && err != -EBADMSG)
		return err;
	return err != -EBADMSG && (rec->offset >= rec->recovery_point || *pos < seg->size);
}

/* Find the position of the recovery point in @seg, trusting its index as far as it matches the log. */
static int kbr_recovery_find_point(struct kbr_recovery *rec, struct kbr_segment *seg,
				   struct kbr_files *files, u32 *pos)
{
	struct kbr_batch batch;
	int err;

	err = kbr_segment_cut_index(rec->log, seg, files, rec->recovery_point, seg->size, pos);
	if (err)
		return err;
	if (*pos) {
		err = kbr_segment_header(files->log, *pos, seg->size, &batch);
		if (!err && batch.base_offset > seg->base &&
		    kbr_batch_last_offset(&batch) < rec->recovery_point)
			err = kbr_recovery_walk_known(rec, seg, files->log, pos);
		else if (err == -EBADMSG)
			err = 0;
		if (err)
			return min(err, 0);
		/* Either the index or the log is damaged. Only a scan from the segment's start shows which. */
		rec->report->rebuilt_indexes++;
		err = kbr_segment_cut_index(rec->log, seg, files, seg->base, 0, pos);
		if (err)
			return err;
	}
	return min(kbr_recovery_walk_known(rec, seg, files->log, pos), 0);
}

/* Check all batches from @pos on; rec->offset and @pos end where the first bad one begins. */
static int kbr_recovery_check(struct kbr_recovery *rec, struct kbr_segment *seg,
			      struct kbr_file *file, s64 offset_end, u32 *pos)
{
	struct kbr_batch batch;
	struct kbr_scan scan;
	const void *body;
	s64 begin;
	int err;

	err = kbr_scan_start(&scan, file, *pos, seg->size, KBR_RECOVERY_CHUNK);
	if (err)
		return err;
	while ((err = kbr_scan_header(&scan, &batch)) == 1) {
		if (kbr_recovery_misplaces(rec, seg, &scan, &batch) ||
		    kbr_batch_last_offset(&batch) >= offset_end ||
		    kbr_batch_last_offset(&batch) - seg->base > S32_MAX)
			break;
		err = kbr_scan_body(&scan, &batch, &body);
		if (err || kbr_batch_check_crc(body, batch.size))
			break;
		kbr_segment_note_batch(rec->log, seg, &batch, scan.pos);
		/* as in kbr_append_note(): the first epoch has the gap that the log begins with */
		begin = max(rec->start, kbr_log_list_locked(rec->log)->seg[0]->base);
		if (rec->offset > begin || batch.base_offset < begin)
			begin = batch.base_offset;
		err = kbr_log_note_epoch_locked(rec->log, batch.leader_epoch, begin);
		if (err)
			break;
		kbr_recovery_pass(rec, &batch);
		rec->markers |= batch.attributes & KBR_BATCH_CONTROL && batch.producer_id >= 0;
		kbr_scan_next(&scan, &batch);
	}
	*pos = scan.pos;
	rec->report->scanned_bytes += scan.bytes;
	kbr_scan_stop(&scan);
	return err == -EBADMSG ? 0 : min(err, 0);
}

/* The log is known to have been on disk up to this offset. */
static s64 kbr_recovery_required(const struct kbr_recovery *rec)
{
	return max(rec->recovery_point, rec->report->journal.end);
}

/* The log lacks synced records from rec->offset on. End the log there, but remove no files. */
static int kbr_recovery_damaged(struct kbr_recovery *rec, unsigned int at, u32 pos)
{
	struct kbr_segment *seg = kbr_log_list_locked(rec->log)->seg[at];

	rec->report->damaged_offset = rec->offset;
	WRITE_ONCE(rec->log->stopped, -EBADMSG);
	seg->size = pos;
	seg->synced = pos;
	seg->flushed = pos;
	return kbr_recovery_drop(rec, at + 1, false);
}

/* Are there only zeros from @pos on, which were never written to? See prealloc.h. */
static bool kbr_recovery_only_zeros(struct kbr_file *file, u32 pos, u32 end)
{
	void *buf = kvmalloc(KBR_RECOVERY_HEADERS, GFP_KERNEL);
	bool only = buf;
	ssize_t len;

	while (only && pos < end) {
		len = kbr_file_read(file, buf, min(end - pos, KBR_RECOVERY_HEADERS), pos);
		only = len > 0 && !memchr_inv(buf, 0, len);
		pos += len;
		cond_resched();
	}
	kvfree(buf);
	return only;
}

/*
 * Make a durable copy of the intact batches that the truncation will remove. An empty ".aside" file records
 * that until the truncation is durable, so that a start that finds it half done does not add a newer copy with
 * fewer records.
 */
static int kbr_recovery_set_aside(struct kbr_recovery *rec, unsigned int at, u32 pos)
{
	const struct kbr_found mark = { .base = rec->offset, .kind = KBR_FOUND_ASIDE };
	struct kbr_log_rest rest = { .segment = at, .from = { rec->offset, pos } };
	struct kbr_log *log = rec->log;
	struct kbr_file *file;
	char *path;
	int err;

	if (!log->env->set_aside || kbr_found_has(&rec->found, mark.base, mark.kind))
		return 0;
	err = kbr_log_copy_rest(log, &rest, NULL, NULL);
	if (err || (!rest.bytes && (!rest.damaged || log->config->privileged)))
		return err;
	/* The broker's locks rank before this one, and nobody else knows the log yet. */
	mutex_unlock(&log->lock);
	err = log->env->set_aside(log, &rest);
	mutex_lock(&log->lock);
	if (err)
		return err;
	rec->aside = true;
	path = kbr_found_path(log, &mark, KBR_FOUND_LIVE);
	err = path ? kbr_file_open(log->env->dir, path, KBR_FILE_CREATE, &file) : -ENOMEM;
	kfree(path);
	if (err)
		return err == -ENOSPC || err == -EDQUOT ? 0 : err;
	kbr_file_close(file);
	return kbr_dir_sync(log->env->dir, log->name);
}

/* The truncation is durable. Durably remove the ".aside" mark before new records reuse these offsets. */
static int kbr_recovery_unmark(struct kbr_recovery *rec)
{
	const struct kbr_found own = { .base = rec->report->cut_offset, .kind = KBR_FOUND_ASIDE };
	int err = rec->aside ? kbr_found_unlink(rec->log, &own) : 0;
	bool any = rec->aside;
	size_t i;

	for (i = 0; i < rec->found.count && !err; i++) {
		if (rec->found.file[i].kind != KBR_FOUND_ASIDE)
			continue;
		err = kbr_found_unlink(rec->log, &rec->found.file[i]);
		any = true;
	}
	return err || !any ? err : kbr_dir_sync(rec->log->env->dir, rec->log->name);
}

/* Truncate the log at position @pos of segment number @at. */
static int kbr_recovery_cut(struct kbr_recovery *rec, unsigned int at, u32 pos)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	struct kbr_segment *seg = list->seg[at];
	bool last = at == list->count - 1, zeros;
	struct kbr_files *files;
	int err;

	if (rec->offset < kbr_recovery_required(rec))
		return kbr_recovery_damaged(rec, at, pos);
	if (pos == seg->size && last)
		return 0;
	rec->report->cut_offset = rec->offset;
	files = kbr_files_get(rec->log, seg);
	if (IS_ERR(files))
		return PTR_ERR(files);
	zeros = kbr_recovery_only_zeros(files->log, pos, seg->size);
	err = zeros && last ? 0 : kbr_recovery_set_aside(rec, at, pos);
	if ((err == -ENOSPC || err == -EDQUOT) && !rec->log->config->privileged) {
		kbr_files_put(files);
		/* Retention may make room, but not in the segments that a replay writes to. */
		rec->spare = rec->found.marker ? rec->recovery_point : rec->offset;
		return kbr_recovery_damaged(rec, at, pos);
	}
	err = err ?: kbr_recovery_drop(rec, at + 1, true) ?: kbr_dir_sync(rec->log->env->dir, rec->log->name);
	if (!err && pos < seg->size) {
		if (!zeros)
			rec->report->cut_bytes += seg->size - pos;
		/* the walk made index entries for good batches only */
		err = kbr_file_shorten(files->log, pos, kbr_file_mtime_ms(files->log));
		seg->size = pos;
		seg->synced = pos;
		seg->flushed = pos;
	}
	kbr_files_put(files);
	return err;
}

/* Sync a file that recovery has not changed, unless the start has synced it with all others. */
static int kbr_recovery_sync_found(struct kbr_log *log, struct kbr_file *file)
{
	return log->env->presynced && kbr_file_is_clean(file) ? 0 : kbr_file_sync(file);
}

/*
 * A sync that failed earlier in this boot has left clean pages that are not on disk, and no later sync reports
 * that. Write the dirty pages and drop the cache, so that reads show the disk.
 */
static int kbr_recovery_disbelieve_cache(struct kbr_log *log, struct kbr_file *file, u32 pos)
{
	return kbr_recovery_sync_found(log, file) ?: kbr_file_invalidate(file, pos);
}

/* One segment after a crash. 1: it is good to its end; 0: the log ends in it; or an error. */
static int kbr_recovery_check_segment(struct kbr_recovery *rec, unsigned int at)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	struct kbr_segment *next = at + 1 < list->count ? list->seg[at + 1] : NULL;
	s64 offset_end = next && next->size ? next->base : S64_MAX;
	struct kbr_segment *seg = list->seg[at];
	struct kbr_files *files = kbr_files_get(rec->log, seg);
	bool damaged = false;
	u32 pos = 0;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	rec->offset = seg->base;
	if (rec->recovery_point > seg->base) {
		err = kbr_recovery_find_point(rec, seg, files, &pos);
		damaged = !err && rec->offset < rec->recovery_point && pos < seg->size;
		/* a compacted log may have no record at the recovery point */
		if (rec->log->may_gap)
			damaged = false;
	} else {
		err = kbr_segment_cut_index(rec->log, seg, files, seg->base, 0, &pos);
		if (seg->size)
			rec->report->rebuilt_indexes++;
	}
	if (!err && !damaged && pos < seg->size)
		err = kbr_recovery_disbelieve_cache(rec->log, files->log, pos);
	if (!err && !damaged)
		err = kbr_recovery_check(rec, seg, files->log, offset_end, &pos);
	kbr_files_put(files);
	if (err)
		return err;
	/* An empty next segment that this segment has grown past is the leftover of a failed roll. */
	if (next && !next->size && rec->offset > next->base) {
		next = NULL;
		err = kbr_recovery_drop(rec, at + 1, false);
		if (err)
			return err;
	}
	if (rec->offset < rec->recovery_point &&
	    (damaged || pos < seg->size || !next || !rec->log->may_gap))
		return kbr_recovery_damaged(rec, at, pos);
	/*
	 * A hole before the next segment means that the missing records, and all later ones, were never
	 * acknowledged. Compaction leaves holes too, but only below the recovery point, if known.
	 */
	if (pos < seg->size || !next ||
	    (rec->offset != next->base &&
	     (!rec->log->may_gap || next->base > rec->recovery_point) &&
	     (rec->recovery_point || !kbr_log_has_gaps(rec->log))))
		return kbr_recovery_cut(rec, at, pos);
	/* Write this segment's buffered index entries before the next segment uses the buffer. */
	kbr_segment_seal_index(rec->log, seg);
	return 1;
}

/* Is the first segment empty and others are not? See kbr_recovery_skip_empty(). */
static bool kbr_recovery_lacks_first(const struct kbr_recovery *rec)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(rec->log);

	return list->count > 1 && !list->seg[0]->size;
}

static int kbr_recovery_unclean(struct kbr_recovery *rec)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	unsigned int first = list->count - 1, at;
	int err;

	/*
	 * A segment that ends at the recovery point may have been closed after the checkpoint, so its last
	 * index entries may not be durable.
	 */
	while (first && list->seg[first]->base >= rec->recovery_point)
		first--;
	if (kbr_recovery_lacks_first(rec))
		first = 0;
	err = kbr_recovery_missing_indexes(rec, first);
	if (err)
		return err;
	for (at = first; at < list->count; at++) {
		err = kbr_recovery_check_segment(rec, at);
		if (err <= 0)
			break;
	}
	if (err < 0)
		return err;
	if (rec->log->stopped)
		return 0;
	WARN_ON_ONCE(rec->offset < kbr_recovery_required(rec));
	/* Without a cut, only indexes have changed. A checkpoint syncs them before they count. */
	if (rec->report->cut_offset < 0 &&
	    (rec->log->env->presynced || !rec->report->scanned_bytes))
		return 0;
	return kbr_recovery_sync(rec, first, list->count);
}

static int kbr_recovery_clean(struct kbr_recovery *rec)
{
	struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	int err;

	if (kbr_recovery_lacks_first(rec))
		return kbr_recovery_unclean(rec);
	err = kbr_recovery_missing_indexes(rec, list->count - 1);
	if (!err)
		err = kbr_recovery_clean_tail(rec, list->seg[list->count - 1]);
	if (err < 0)
		return err;
	if (err && rec->offset >= kbr_recovery_required(rec)) {
		rec->report->clean = !rec->report->rebuilt_indexes;
		return 0;
	}
	/* A clean stop cannot leave this state, so check everything above the recovery point. */
	return kbr_recovery_unclean(rec);
}

/* Load leader-epoch-checkpoint up to the recovery point. The check of the batches adds later epochs. */
static int kbr_recovery_load_epochs(struct kbr_recovery *rec, bool clean)
{
	char *path = kbr_log_path(rec->log, KBR_LOG_EPOCH_FILE), *buf;
	struct kbr_epoch_cache *cache, *cut;
	size_t len;
	int err;

	if (!path)
		return -ENOMEM;
	err = kbr_checkpoint_read(rec->log->env->dir, path, KBR_EPOCH_FILE_MAX, &buf, &len);
	kfree(path);
	if (!err) {
		err = kbr_epoch_decode(buf, len, &cache);
		kvfree(buf);
	}
	if (err == -ENOENT || err == -EBADMSG || err == -EFBIG || err == -EPROTONOSUPPORT) {
		rec->epochs_lost = true;
		return 0;
	}
	if (err || !cache)
		return err;
	cut = clean ? cache : kbr_epoch_cut_end(cache, rec->recovery_point);
	if (cut != cache)
		kvfree(cache);
	err = kbr_log_set_epochs_locked(rec->log, cut);
	/* The history matches the file. */
	if (cut == cache)
		rec->log->epochs_dirty = false;
	return err;
}

/**
 * struct kbr_replay - reads a log once more, from an offset on
 * @log: the log whose batches are passed to @note
 * @note: called for each batch; kbr_scan_body() gives all of it
 * @producers: the producer state that @note builds; NULL at first
 * @open: the open transactions of these producers
 * @markers_from: only aborted transactions with markers at or after this offset are recorded
 * @until: segments from this offset on are not read; 0: all are
 * @list: gets the aborted transactions; NULL: their segments do, and the caller holds log->lock
 * @base: the segment that is being read
 * @strict: damage in that segment is an error
 * @good: end of the valid batches in that segment
 */
struct kbr_replay {
	struct kbr_log *log;
	int (*note)(struct kbr_replay *replay, struct kbr_scan *scan, const struct kbr_batch *batch);
	struct kbr_producer_table *producers;
	struct kbr_txn_open *open;
	s64 markers_from;
	s64 until;
	struct kbr_aborted_list *list;
	s64 base;
	bool strict;
	struct kbr_log_border good;
};

/* Verify the CRC, because a single flipped bit turns an abort into a commit, or a marker into data. */
static int kbr_recovery_replay_check(struct kbr_scan *scan, const struct kbr_batch *batch)
{
	const void *body;

	return kbr_scan_body(scan, batch, &body) ?: kbr_batch_check_crc(body, batch->size);
}

/* Note the batches of @seg from @from on; -EBADMSG there is damage at @replay->good */
static int kbr_recovery_replay_batches(struct kbr_replay *replay, struct kbr_segment *seg, s64 from)
{
	struct kbr_log *log = replay->log;
	struct kbr_files *files = kbr_files_get(log, seg);
	u32 size = kbr_segment_size(seg), pos = 0;
	struct kbr_batch batch;
	struct kbr_scan scan;
	int err;

	if (IS_ERR(files))
		return READ_ONCE(seg->removed) ? -ESTALE : PTR_ERR(files);
	err = kbr_segment_locate(log, seg, files, from, size, &pos, &batch);
	replay->good = (struct kbr_log_border) { from, pos };
	if (err == 1)
		err = kbr_scan_start(&scan, files->log, pos, size, KBR_RECOVERY_HEADERS);
	if (!err && pos < size) {
		while ((err = kbr_scan_header(&scan, &batch)) == 1) {
			err = replay->strict ? kbr_recovery_replay_check(&scan, &batch) : 0;
			err = err ?: replay->note(replay, &scan, &batch);
			if (err)
				break;
			kbr_scan_next(&scan, &batch);
			replay->good = (struct kbr_log_border) { kbr_batch_last_offset(&batch) + 1, scan.pos };
		}
		kbr_scan_stop(&scan);
	}
	kbr_files_put(files);
	/* The damage may hide a commit, so forget the open transactions; a later abort must not claim their records. */
	if (err == -EBADMSG && replay->until) {
		kbr_producer_table_destroy(replay->producers);
		replay->producers = NULL;
		kbr_txn_open_clear(replay->open);
	}
	return err;
}

/* Replay @seg, which ends at offset @next, and report only damage that affects the result. */
static int kbr_recovery_replay_segment(struct kbr_replay *replay, struct kbr_segment *seg, s64 from, s64 next)
{
	s64 start = kbr_log_start(replay->log);
	int err;

	/* Without all its markers, an index that is rebuilt would show aborted records as committed. */
	replay->strict = replay->until && seg->base >= replay->markers_from && READ_ONCE(seg->aborted);
	replay->base = seg->base;
	err = kbr_recovery_replay_batches(replay, seg, from);
	/* Deleted records stay in the file, and so does damage among them. */
	if (err == -EBADMSG && replay->until && replay->good.offset < start)
		err = start < min(next, kbr_log_end(replay->log)) ? kbr_recovery_replay_batches(replay, seg, start) : 0;
	/* damage below the recovery point is found by readers and by the scrub */
	return err == -EBADMSG && !replay->strict ? 0 : err;
}

static s64 kbr_recovery_first_base(struct kbr_log *log)
{
	s64 base;

	rcu_read_lock();
	base = rcu_dereference(log->segments)->seg[0]->base;
	rcu_read_unlock();
	return base;
}

/* Call @replay->note for every batch from @from to the end of the log. */
static int kbr_recovery_replay(struct kbr_replay *replay, s64 from)
{
	s64 at = max(from, kbr_recovery_first_base(replay->log)), next;
	struct kbr_segment *seg;
	int err = 0;

	for (; at < (replay->until ?: S64_MAX) && !err; at = next) {
		seg = kbr_log_segment_get(replay->log, at, &next);
		if (!seg)
			return -ESTALE;
		if (kbr_segment_size(seg) && kbr_log_end(replay->log) > from)
			err = kbr_recovery_replay_segment(replay, seg, at, next);
		kbr_segment_put(seg);
	}
	return err;
}

static int kbr_recovery_note_epoch(struct kbr_replay *replay, struct kbr_scan *scan,
				   const struct kbr_batch *batch)
{
	return kbr_log_note_epoch_locked(replay->log, batch->leader_epoch, batch->base_offset);
}

/* Handle the marker @batch, which ends a transaction. */
static int kbr_recovery_note_marker(struct kbr_replay *replay, struct kbr_scan *scan,
				    const struct kbr_batch *batch)
{
	struct kbr_txn_aborted txn = { .producer = batch->producer_id };
	struct kbr_log *log = replay->log;
	struct kbr_txn_marker marker;
	struct kbr_segment *seg;
	const void *body;
	s64 next;
	int ret;

	ret = kbr_scan_body(scan, batch, &body);
	if (ret)
		return ret;
	/* An unparsable marker ends the transaction, too. */
	ret = max(kbr_txn_marker_parse(batch, body, &marker), 0);
	txn.last = kbr_batch_last_offset(batch);
	ret = kbr_producer_end(replay->producers, batch, ret ? &marker : NULL, &txn.first) ?: ret;
	/* This frees ended transactions, so it runs for every marker. A log's own state keeps them for its readers. */
	if (replay->markers_from != S64_MAX)
		txn.stable = kbr_txn_open_stable(replay->open, txn.last + 1);
	if (ret <= 0 || marker.commit || txn.first < 0 || txn.last < replay->markers_from)
		return min(ret, 0);
	if (replay->list)
		return kbr_aborted_list_add(replay->list, &txn);
	seg = kbr_log_segment_get(log, txn.last, &next);
	if (!seg)
		return 0;
	ret = kbr_aborts_reserve_locked(log, seg, 1);
	if (!ret)
		kbr_aborts_add_locked(log, seg, &txn);
	kbr_segment_put(seg);
	return ret;
}

static int kbr_recovery_note_producer(struct kbr_replay *replay, struct kbr_scan *scan,
				      const struct kbr_batch *batch)
{
	if (batch->producer_id < 0)
		return 0;
	if (!replay->producers)
		replay->producers = kbr_producer_table_create(replay->open);
	if (!replay->producers)
		return -ENOMEM;
	if (batch->attributes & KBR_BATCH_CONTROL)
		return kbr_recovery_note_marker(replay, scan, batch);
	return kbr_producer_update(replay->producers, batch);
}

/* Like kbr_recovery_disbelieve_cache(), but a failed sync is ignored: the snapshot's CRC reveals any loss. */
static int kbr_recovery_disbelieve_snapshot(struct kbr_log *log, const char *path)
{
	struct kbr_file *file;
	int err;

	err = kbr_file_open(log->env->dir, path, 0, &file);
	if (err)
		return err;
	kbr_recovery_sync_found(log, file);
	err = kbr_file_invalidate(file, 0);
	kbr_file_close(file);
	return err;
}

static int kbr_recovery_read_snapshot(struct kbr_replay *replay, const struct kbr_found *f,
				      bool clean)
{
	struct kbr_producer_table *table;
	struct kbr_log *log = replay->log;
	char *path, *buf;
	size_t len;
	int err = 0;

	path = kbr_found_path(log, f, KBR_FOUND_LIVE);
	if (!path)
		return -ENOMEM;
	if (!clean)
		err = kbr_recovery_disbelieve_snapshot(log, path);
	if (!err)
		err = kbr_checkpoint_read(log->env->dir, path, KBR_SNAPSHOT_FILE_MAX, &buf, &len);
	kfree(path);
	if (err)
		return err;
	table = kbr_producer_table_create(replay->open);
	err = table ? kbr_producer_decode(table, buf, len) : -ENOMEM;
	kvfree(buf);
	if (!err && kbr_producer_table_count(table)) {
		replay->producers = table;
		return 0;
	}
	/* Half of a snapshot may have opened transactions. */
	kbr_txn_open_clear(replay->open);
	kbr_producer_table_destroy(table);
	return err;
}

/*
 * Find the transactions that were aborted from @replay->markers_from on. Their first offsets come from a
 * snapshot, or from the log before that offset. The caller also sets @replay->log, and optionally @until and
 * @list.
 */
static int kbr_recovery_find_aborts(struct kbr_replay *replay)
{
	s64 begin = kbr_recovery_first_base(replay->log);
	struct kbr_found_all all = { .file = NULL };
	struct kbr_txn_open open;
	size_t i;
	int err;

	kbr_txn_open_init(&open);
	replay->note = kbr_recovery_note_producer;
	replay->open = &open;
	err = kbr_found_list(replay->log, &all);
	for (i = all.count; i-- > 0 && !err && !replay->producers;) {
		const struct kbr_found *f = &all.file[i];

		if (f->kind != KBR_FOUND_SNAPSHOT || f->state != KBR_FOUND_LIVE ||
		    f->base > replay->markers_from || f->base < begin)
			continue;
		err = kbr_recovery_read_snapshot(replay, f, !!replay->list);
		if (err == -EBADMSG || err == -EFBIG || err == -ENOENT)
			err = 0;
		else if (!err)
			begin = f->base;
	}
	kvfree(all.file);
	if (!err)
		err = kbr_recovery_replay(replay, begin);
	kbr_producer_table_destroy(replay->producers);
	kbr_txn_open_clear(&open);
	replay->open = NULL;
	return err;
}

int kbr_log_find_aborts(struct kbr_log *log, s64 base, struct kbr_aborted_list *list)
{
	struct kbr_replay replay = { .log = log, .markers_from = base, .until = base + 1, .list = list };

	return kbr_recovery_find_aborts(&replay);
}

int kbr_log_load_producers_locked(struct kbr_log *log, bool clean)
{
	struct kbr_found_all all = { .file = NULL };
	/* Include batches below the log start, because their producers may still retry them. */
	s64 from = kbr_log_list_locked(log)->seg[0]->base;
	struct kbr_txn_open open;
	struct kbr_replay replay = {
		.log = log,
		.note = kbr_recovery_note_producer,
		.open = &open,
		.markers_from = S64_MAX,
	};
	bool cut = false;
	size_t i;
	int err;

	lockdep_assert_held(&log->lock);
	kbr_txn_open_init(&open);
	/* Invalidate all guards, so that transactions are verified with their coordinators again. */
	open.changes = ++log->txns.changes;
	kbr_producer_table_retire(log->producers);
	log->snapshot = -1;
	log->snapshot_wanted = -1;
	log->snapshot_durable = -1;
	err = kbr_found_list(log, &all);
	for (i = all.count; i-- > 0 && !err;) {
		struct kbr_found *f = &all.file[i];

		if (f->kind != KBR_FOUND_SNAPSHOT || f->state != KBR_FOUND_LIVE)
			continue;
		/* Remove snapshots beyond the log end, and older snapshots at which no segment begins. */
		if (f->base > log->end ||
		    (log->snapshot >= 0 && !kbr_found_has(&all, f->base, KBR_FOUND_LOG))) {
			cut |= f->base > log->end;
			err = kbr_found_unlink(log, f);
			continue;
		}
		if (log->snapshot >= 0)
			continue;
		err = kbr_recovery_read_snapshot(&replay, f, clean);
		if (!err) {
			log->snapshot = f->base;
			from = max(from, f->base);
		} else if (err == -EBADMSG || err == -EFBIG) {
			err = kbr_found_unlink(log, f);
		}
	}
	kvfree(all.file);
	/* If a power loss brought back a removed snapshot, it would be applied to the new records at its offset. */
	if (!err && cut)
		err = kbr_dir_sync(log->env->dir, log->name);
	if (!err)
		err = kbr_recovery_replay(&replay, from);
	if (err) {
		/* Readers keep the old state. The log is stopped, and a repair loads the producers again. */
		kbr_producer_table_destroy(replay.producers);
		kbr_txn_open_clear(&open);
		return err;
	}
	kbr_producer_table_destroy(log->producers);
	log->producers = replay.producers;
	log->txns.changes = open.changes;
	kbr_txn_open_replace(&log->txns, &open);
	if (log->producers)
		kbr_producer_table_move(log->producers, &log->txns);
	return 0;
}

int kbr_log_drop_snapshots_locked(struct kbr_log *log)
{
	struct kbr_found_all all = { .file = NULL };
	size_t i;
	int err;

	lockdep_assert_held(&log->lock);
	log->snapshot = -1;
	log->snapshot_wanted = -1;
	log->snapshot_durable = -1;
	err = kbr_found_list(log, &all);
	for (i = 0; i < all.count && !err; i++)
		if (all.file[i].kind == KBR_FOUND_SNAPSHOT)
			err = kbr_found_unlink(log, &all.file[i]);
	kvfree(all.file);
	return err ?: kbr_dir_sync(log->env->dir, log->name);
}

/* The files of aborted transactions are believed up to the recovery point only. */
static int kbr_recovery_aborts(struct kbr_recovery *rec)
{
	struct kbr_replay replay = { .log = rec->log, .markers_from = min(rec->recovery_point, rec->log->end) };
	int err;

	/* Nothing is removed from a damaged log, unless the next start finds it again. */
	if (rec->log->stopped && rec->log->end <= rec->recovery_point)
		return 0;
	err = kbr_aborts_cut_locked(rec->log, replay.markers_from);
	return err || !rec->markers ? err : kbr_recovery_find_aborts(&replay);
}

/*
 * Check the .txnindex files. A segment below @end that has lost its indexes may have lost a .txnindex, too.
 * Record that on disk before the segment gets a new .index.
 */
static int kbr_recovery_check_aborts(struct kbr_recovery *rec, s64 end)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	const struct kbr_aborts *aborts;
	bool bare = false;
	unsigned int i;
	int err = 0;

	for (i = 0; i < list->count && !err; i++) {
		struct kbr_segment *seg = list->seg[i];

		if (seg->aborted) {
			err = kbr_aborts_check_locked(rec->log, seg);
		} else if (seg->size && seg->base < end && !kbr_found_has(&rec->found, seg->base, KBR_FOUND_INDEX)) {
			err = kbr_aborts_distrust_locked(rec->log, seg);
			bare = true;
		}
		aborts = kbr_aborts_of_locked(rec->log, seg);
		rec->stale_aborts |= aborts && aborts->stale;
	}
	return err || !bare ? err : kbr_dir_sync(rec->log->env->dir, rec->log->name);
}

/* Rebuild the lists that kbr_recovery_check_aborts() has emptied, for the segments below @end. */
static int kbr_recovery_rebuild_aborts(struct kbr_recovery *rec, s64 end)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	const struct kbr_aborts *aborts;
	struct kbr_replay replay;
	unsigned int first, i;
	int err = 0;

	rec->log->start = rec->start;
	rec->log->end = rec->offset;
	/* Each run of such segments is replayed from the snapshot before it, so older segments do not matter. */
	for (first = 0; first < list->count && !err; first = i + 1) {
		for (i = first; i < list->count && list->seg[i]->base < end && list->seg[i]->size; i++) {
			aborts = kbr_aborts_of_locked(rec->log, list->seg[i]);
			if (!aborts || !aborts->rebuilt)
				break;
		}
		if (i == first)
			continue;
		replay = (struct kbr_replay) {
			.log = rec->log, .markers_from = list->seg[first]->base, .until = list->seg[i - 1]->base + 1,
		};
		err = kbr_recovery_find_aborts(&replay);
		if (err != -EBADMSG)
			continue;
		while (first + 1 < i && list->seg[first]->base != replay.base)
			first++;
		rec->offset = replay.good.offset;
		return kbr_recovery_damaged(rec, first, replay.good.pos);
	}
	return err;
}

/* Has @seg no file about its aborted transactions? Without an .index it was rebuilt already. */
static bool kbr_recovery_lacks_aborts(const struct kbr_recovery *rec, const struct kbr_segment *seg)
{
	return seg->size && kbr_found_has(&rec->found, seg->base, KBR_FOUND_INDEX) &&
	       !kbr_found_has(&rec->found, seg->base, KBR_FOUND_TXN) &&
	       !kbr_found_has(&rec->found, seg->base, KBR_FOUND_SUM) &&
	       !kbr_found_has(&rec->found, seg->base, KBR_FOUND_COMMITTED);
}

/* In a log with transactions, read the headers of each run of such segments below @end. */
static int kbr_recovery_lost_aborts(struct kbr_recovery *rec, s64 end)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(rec->log);
	struct kbr_log *log = rec->log;
	unsigned int i;
	int err = 0;

	log->transactional |= kbr_producer_any_txn(log->producers);
	for (i = 0; i < list->count && log->transactional && !err; i++) {
		struct kbr_replay replay = { .log = log, .markers_from = list->seg[i]->base };

		for (; i < list->count && list->seg[i]->base < end && !err &&
		     kbr_recovery_lacks_aborts(rec, list->seg[i]); i++) {
			err = kbr_aborts_empty_locked(log, list->seg[i]);
			list->seg[i]->aborted = false;
			replay.until = list->seg[i]->base + 1;
			rec->stale_aborts = true;
		}
		if (!err && replay.until)
			err = kbr_recovery_find_aborts(&replay);
	}
	return err;
}

/* After a failure, as on a full disk, readers use the lists in memory, and each checkpoint tries again. */
static void kbr_recovery_save_aborts(struct kbr_log *log)
{
	/* No other thread knows the log yet. */
	const struct kbr_segment_list *list = rcu_dereference_protected(log->segments, true);
	unsigned int i;

	for (i = 0; i < list->count; i++)
		kbr_aborts_save(log, list->seg[i]);
}

/* Set the log's start, end, size and epochs from the results of recovery, and load its producers. */
static int kbr_recovery_finish(struct kbr_recovery *rec, bool clean)
{
	struct kbr_log *log = rec->log;
	struct kbr_segment_list *list = kbr_log_list_locked(log);
	struct kbr_epoch_cache *epochs;
	unsigned int i;
	int err;

	log->start = max(rec->start, list->seg[0]->base);
	log->end = rec->offset;
	log->synced = log->end;
	log->flushed = log->end;
	/* A damaged log keeps its old recovery point, so that the next start detects the damage again. */
	if (log->stopped)
		log->checkpoint = rec->recovery_point;
	else
		log->checkpoint = clean ? log->end : min(rec->recovery_point, log->end);
	for (i = 0; i < list->count; i++)
		log->size += list->seg[i]->size;
	if (log->start > log->end && !log->stopped) {
		/* DeleteRecords had moved the start beyond the records that are left. */
		err = kbr_log_restart_locked(log, log->start);
		if (err)
			return err;
	}
	log->start = min(log->start, log->end);
	kbr_log_set_end_locked(log, log->end);
	if (rec->epochs_lost && log->end > log->start) {
		struct kbr_replay replay = { .log = log, .note = kbr_recovery_note_epoch };

		/* The epochs from above the recovery point would hide the earlier ones. */
		kbr_log_set_epochs_locked(log, NULL);
		err = kbr_recovery_replay(&replay, log->start);
		if (err)
			return err;
	}
	epochs = rcu_dereference_protected(log->epochs, lockdep_is_held(&log->lock));
	/* After a clean stop, keep an epoch that has no record yet. */
	err = kbr_log_set_epochs_locked(log, kbr_epoch_cut_end(epochs, log->end + clean));
	err = err ?: kbr_log_trim_epochs_locked(log);
	log->epoch = kbr_log_last_epoch(log);
	if (!err && (!clean || rec->report->cut_offset >= 0))
		err = kbr_recovery_aborts(rec);
	return err ?: kbr_log_load_producers_locked(log, clean);
}

static int kbr_log_recover(struct kbr_recovery *rec, bool clean)
{
	/* After a crash, the aborted transactions behind the recovery point are found again anyway. */
	s64 trusted = clean ? S64_MAX : rec->recovery_point;
	struct kbr_log *log = rec->log;
	int err;

	err = kbr_found_list(log, &rec->found);
	if (rec->found.marker) {
		err = kbr_journal_judge(&log->env->journal, log->name, rec->topic_id, true,
					&rec->report->journal) ?: err;
		clean = false;
		trusted = rec->recovery_point;
	}
	if (!err)
		rec->report->missing_segment = kbr_found_missing(&rec->found);
	err = err ?: kbr_found_tidy(log, &rec->found) ?:
	      kbr_recovery_segments(rec, clean) ?: kbr_recovery_check_aborts(rec, trusted);
	if (!err)
		err = kbr_recovery_load_epochs(rec, clean);
	if (!err)
		err = clean ? kbr_recovery_clean(rec) : kbr_recovery_unclean(rec);
	if (!err)
		err = kbr_recovery_rebuild_aborts(rec, trusted);
	if (!err && rec->found.marker && !log->stopped)
		err = kbr_journal_unmark(&log->env->journal, log->name);
	if (!err && rec->report->journal.fixed)
		kbr_log_await_replay(log, min(rec->report->journal.fixed, rec->recovery_point));
	else if (!err && rec->spare)
		kbr_log_await_replay(log, rec->spare);
	if (!err)
		err = kbr_recovery_finish(rec, clean) ?: kbr_recovery_lost_aborts(rec, trusted) ?:
		      kbr_recovery_unmark(rec);
	if (!err && !log->stopped)
		kbr_recovery_unlink_skipped(rec);
	return err;
}

/* After a failed open, keep the checkpointed offsets, so that the next checkpoint writes them again. */
static void kbr_log_keep_checkpoints(struct kbr_log *log, s64 recovery_point, s64 start)
{
	WRITE_ONCE(log->checkpoint, recovery_point);
	WRITE_ONCE(log->start, start);
	WRITE_ONCE(log->synced, start);
	WRITE_ONCE(log->flushed, start);
	WRITE_ONCE(log->end, start);
}

/* Returns -EAGAIN after it has removed an unreadable file that the next attempt can rebuild. */
static int kbr_log_try_open(struct kbr_log *log, struct kbr_log_env *env, const char *name,
			    const u8 topic_id[16], const struct kbr_log_config *config,
			    unsigned int flags, s64 recovery_point, s64 start_checkpoint,
			    struct kbr_log_report *report)
{
	struct kbr_recovery rec = {
		.log = log,
		.report = report,
		.topic_id = topic_id,
		.replica = flags & KBR_LOG_REPLICA,
		.recovery_point = max_t(s64, recovery_point, 0),
		.start = max_t(s64, start_checkpoint, 0),
	};
	int err;

	memset(report, 0, sizeof(*report));
	report->cut_offset = -1;
	report->missing_segment = -1;
	report->damaged_offset = -1;
	kbr_journal_judge(&env->journal, name, topic_id, false, &report->journal);
	err = kbr_log_init(log, env, name, config);
	if (err)
		return err;
	log->may_gap = READ_ONCE(config->compact) && !rec.replica;
	err = kbr_log_check_metadata(log, topic_id);
	if (!err) {
		mutex_lock(&log->lock);
		err = kbr_log_recover(&rec, flags & KBR_LOG_CLEAN);
		mutex_unlock(&log->lock);
	}
	if (!err && rec.stale_aborts && !log->stopped)
		kbr_recovery_save_aborts(log);
	if (err == -EIO && kbr_found_drop_unreadable(log, &rec.found))
		err = -EAGAIN;
	kvfree(rec.found.file);
	if (err) {
		kbr_log_free(log);
		kbr_log_keep_checkpoints(log, rec.recovery_point, rec.start);
	}
	log->checkpoint_noted = rec.recovery_point;
	log->start_noted = rec.start;
	return err;
}

int kbr_log_open(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const u8 topic_id[16], const struct kbr_log_config *config, unsigned int flags,
		 s64 recovery_point, s64 start_checkpoint, struct kbr_log_report *report)
{
	int err, tries = 2;

	do {
		err = kbr_log_try_open(log, env, name, topic_id, config, flags, recovery_point,
				       start_checkpoint, report);
	} while (err == -EAGAIN && --tries);
	return err == -EAGAIN ? -EIO : err;
}
