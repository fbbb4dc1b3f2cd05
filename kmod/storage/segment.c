// SPDX-License-Identifier: GPL-2.0-only
/*
 * A segment: adds its index entries, finds a batch and walks through its
 * batches. Appending, rolling and removing segments is in log.c and
 * log_retention.c, checking them after a crash in recovery.c.
 */
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/clock.h"
#include "base/limits.h"
#include "kbr_compat.h"
#include "storage/log_internal.h"

struct kbr_segment *kbr_segment_alloc(s64 base)
{
	struct kbr_segment *seg = kzalloc(sizeof(*seg), GFP_KERNEL_ACCOUNT);

	if (!seg)
		return NULL;
	kref_init(&seg->ref);
	INIT_LIST_HEAD(&seg->dirty);
	INIT_LIST_HEAD(&seg->doomed);
	seg->base = base;
	seg->time_last = -1;
	seg->first_timestamp = KBR_TIME_UNKNOWN;
	seg->max_timestamp = -1;
	seg->max_timestamp_offset = base;
	seg->created_ms = kbr_clock_now_ms();
	return seg;
}

static void kbr_segment_release(struct kref *ref)
{
	struct kbr_segment *seg = container_of(ref, struct kbr_segment, ref);

	/* seg->aborts is only read with a reference to the segment, so it needs no grace period. */
	kvfree(rcu_access_pointer(seg->aborts));
	kfree_rcu(seg, rcu);
}

void kbr_segment_put(struct kbr_segment *seg)
{
	kref_put(&seg->ref, kbr_segment_release);
}

char *kbr_segment_path(const struct kbr_log *log, s64 base, const char *suffix)
{
	return kasprintf(GFP_KERNEL, "%s/%020lld%s", log->name, base, suffix);
}

bool kbr_segment_can_note(const struct kbr_log *log)
{
	const struct kbr_index_tail *tail = log->index_tail;

	return tail && tail->offsets < KBR_INDEX_TAIL && tail->times < KBR_INDEX_TAIL;
}

static struct kbr_index_tail *kbr_segment_index_tail(struct kbr_log *log, struct kbr_segment *seg)
{
	if (!log->index_tail)
		log->index_tail = kzalloc(sizeof(*log->index_tail), GFP_KERNEL_ACCOUNT);
	else if (!kbr_segment_can_note(log))
		kbr_segment_flush_index(log, seg);
	return log->index_tail;
}

void kbr_segment_add_time(struct kbr_segment *seg, struct kbr_index_tail *tail)
{
	struct kbr_time_disk *d = &tail->time[tail->times];

	if (seg->max_timestamp <= seg->time_last)
		return;
	d->timestamp = cpu_to_be64(seg->max_timestamp);
	d->offset = cpu_to_be32(seg->max_timestamp_offset - seg->base);
	tail->times++;
	seg->time_last = seg->max_timestamp;
}

bool kbr_segment_track(const struct kbr_log *log, struct kbr_segment *seg,
		       const struct kbr_batch *batch, u32 pos)
{
	if (!pos)
		WRITE_ONCE(seg->first_timestamp, batch->max_timestamp);
	/* A batch that compaction has emptied has no record, so its timestamp does not count. */
	if (batch->max_timestamp > seg->max_timestamp && batch->records_count) {
		WRITE_ONCE(seg->max_timestamp, batch->max_timestamp);
		WRITE_ONCE(seg->max_timestamp_offset, kbr_batch_last_offset(batch));
	}
	return pos - seg->indexed_pos > READ_ONCE(log->config->index_interval_bytes);
}

void kbr_segment_add_entry(struct kbr_segment *seg, struct kbr_index_tail *tail,
			   const struct kbr_batch *batch, u32 pos)
{
	struct kbr_index_disk *d = &tail->offset[tail->offsets++];

	d->offset = cpu_to_be32(kbr_batch_last_offset(batch) - seg->base);
	d->pos = cpu_to_be32(pos);
	seg->indexed_pos = pos;
	kbr_segment_add_time(seg, tail);
}

void kbr_segment_note_batch(struct kbr_log *log, struct kbr_segment *seg,
			    const struct kbr_batch *batch, u32 pos)
{
	struct kbr_index_tail *tail;

	lockdep_assert_held(&log->lock);
	if (!kbr_segment_track(log, seg, batch, pos))
		return;
	tail = kbr_segment_index_tail(log, seg);
	/* without memory the index is sparser here, as after a failed flush */
	if (tail)
		kbr_segment_add_entry(seg, tail, batch, pos);
}

static int kbr_segment_write_times(struct kbr_log *log, struct kbr_segment *seg,
				   struct kbr_files *files, const struct kbr_time_disk *times,
				   unsigned int count)
{
	struct kbr_file *file = kbr_files_time(log, seg, files);
	int err = PTR_ERR_OR_ZERO(file);

	if (!err)
		err = kbr_file_write(file, times, count * sizeof(*times),
				     (loff_t)seg->time_count * sizeof(*times));
	if (err)
		return err;
	seg->time_last = be64_to_cpu(times[count - 1].timestamp);
	/* pairs with the acquire in kbr_segment_time_count() */
	smp_store_release(&seg->time_count, seg->time_count + count);
	return 0;
}

static int kbr_segment_write_index(struct kbr_log *log, struct kbr_segment *seg,
				   struct kbr_index_tail *tail)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_file *file;
	int err = 0;

	if (IS_ERR(files))
		return PTR_ERR(files);
	if (tail->offsets) {
		file = kbr_files_index(log, seg, files);
		err = PTR_ERR_OR_ZERO(file);
		if (!err)
			err = kbr_file_write(file, tail->offset,
					     tail->offsets * sizeof(*tail->offset),
					     (loff_t)seg->index_count * sizeof(*tail->offset));
		if (!err)
			/* pairs with the acquire in kbr_segment_index_count() */
			smp_store_release(&seg->index_count, seg->index_count + tail->offsets);
	}
	if (tail->times && !err)
		err = kbr_segment_write_times(log, seg, files, tail->time, tail->times);
	kbr_files_put(files);
	return err;
}

/* Truncate an index to *@count entries of @size bytes. Give up its last page if that is bad. */
static int kbr_segment_trim_to(struct kbr_file *file, u32 *count, size_t size)
{
	loff_t len = (loff_t)*count * size;
	int err = kbr_file_truncate(file, len);

	if (err != -EIO)
		return err;
	len = rounddown(round_down(len, PAGE_SIZE), size);
	err = kbr_file_truncate(file, len);
	if (!err)
		WRITE_ONCE(*count, len / size);
	return err;
}

/* After a failed write, truncate the index files to their last good entries. A failure is retried later. */
static int kbr_segment_trim_index(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_time_entry last = { .timestamp = -1 };
	struct kbr_file *index, *time;
	int err;

	seg->index_due = true;
	if (IS_ERR(files))
		return PTR_ERR(files);
	index = kbr_files_index(log, seg, files);
	time = kbr_files_time(log, seg, files);
	err = PTR_ERR_OR_ZERO(index) ?: PTR_ERR_OR_ZERO(time);
	if (!err)
		err = kbr_segment_trim_to(index, &seg->index_count, sizeof(struct kbr_index_disk));
	if (!err)
		err = kbr_segment_trim_to(time, &seg->time_count, sizeof(struct kbr_time_disk));
	if (!err && seg->time_count)
		err = kbr_time_index_read(time, seg->time_count - 1, &last);
	if (!err) {
		/* The dropped entries may include the largest timestamp, which is then due again. */
		seg->time_last = last.timestamp;
		seg->index_due = false;
	}
	kbr_files_put(files);
	return err;
}

void kbr_segment_flush_index(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_index_tail *tail = log->index_tail;
	int err = 0;

	lockdep_assert_held(&log->lock);
	if (!tail || (!tail->offsets && !tail->times))
		return;
	if (seg->index_due)
		err = kbr_segment_trim_index(log, seg);
	if (!err && kbr_segment_write_index(log, seg, tail))
		kbr_segment_trim_index(log, seg);
	seg->meta_dirty = true;
	WRITE_ONCE(log->meta_dirty, true);
	tail->offsets = 0;
	tail->times = 0;
}

static bool kbr_segment_time_due(const struct kbr_segment *seg)
{
	return seg->max_timestamp != KBR_TIME_UNKNOWN && seg->max_timestamp > seg->time_last;
}

void kbr_segment_seal_index(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_index_tail *tail;

	lockdep_assert_held(&log->lock);
	if (kbr_segment_time_due(seg)) {
		tail = kbr_segment_index_tail(log, seg);
		if (tail)
			kbr_segment_add_time(seg, tail);
	}
	kbr_segment_flush_index(log, seg);
	if (kbr_segment_time_due(seg)) {
		seg->index_due = true;
		seg->meta_dirty = true;
		WRITE_ONCE(log->meta_dirty, true);
	}
}

int kbr_segment_mend_index(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_time_disk closing;
	struct kbr_files *files;
	int err;

	lockdep_assert_held(&log->lock);
	if (!seg->index_due)
		return 0;
	/* Buffered entries must precede the closing entry. */
	if (seg == kbr_log_active_locked(log))
		kbr_segment_flush_index(log, seg);
	err = kbr_segment_trim_index(log, seg);
	if (err || !kbr_segment_time_due(seg))
		return err;
	files = kbr_files_get(log, seg);
	if (IS_ERR(files)) {
		err = PTR_ERR(files);
	} else {
		closing.timestamp = cpu_to_be64(seg->max_timestamp);
		closing.offset = cpu_to_be32(seg->max_timestamp_offset - seg->base);
		err = kbr_segment_write_times(log, seg, files, &closing, 1);
		kbr_files_put(files);
	}
	seg->index_due = err;
	return err;
}

bool kbr_segment_index_full(const struct kbr_log *log, const struct kbr_segment *seg)
{
	u32 max = READ_ONCE(log->config->index_bytes_max);
	u32 offsets = seg->index_count, times = seg->time_count;

	lockdep_assert_held(&log->lock);
	if (log->index_tail) {
		offsets += log->index_tail->offsets;
		times += log->index_tail->times;
	}
	/* one time entry is kept free for closing the segment */
	return offsets >= max / sizeof(struct kbr_index_disk) ||
	       times + 1 >= max / sizeof(struct kbr_time_disk);
}

u32 kbr_segment_index_count(struct kbr_segment *seg, struct kbr_file *index)
{
	/* pairs with the release in kbr_segment_write_index() */
	u32 count = smp_load_acquire(&seg->index_count);

	if (count == KBR_COUNT_UNKNOWN) {
		count = min_t(loff_t, kbr_file_size(index), KBR_SEGMENT_BYTES_MAX) /
			sizeof(struct kbr_index_disk);
		/* The segment is sealed, so concurrent readers all store the same value. */
		WRITE_ONCE(seg->index_count, count);
	}
	return count;
}

u32 kbr_segment_time_count(struct kbr_segment *seg, struct kbr_file *time)
{
	/* pairs with the release in kbr_segment_write_index() */
	u32 count = smp_load_acquire(&seg->time_count);

	if (count == KBR_COUNT_UNKNOWN) {
		count = min_t(loff_t, kbr_file_size(time), KBR_SEGMENT_BYTES_MAX) /
			sizeof(struct kbr_time_disk);
		WRITE_ONCE(seg->time_count, count);
	}
	return count;
}

int kbr_segment_header(struct kbr_file *file, u32 pos, u32 end, struct kbr_batch *batch)
{
	u8 hdr[KBR_BATCH_HEADER_LEN] __uninitialized;
	ssize_t got = kbr_file_read(file, hdr, sizeof(hdr), pos);
	int err;

	if (got < 0)
		return got;
	err = kbr_batch_decode(batch, hdr, got);
	if (err || batch->size > end - pos)
		return -EBADMSG;
	return 0;
}

s64 kbr_segment_offset_at(struct kbr_file *file, u32 pos, struct kbr_log_border end)
{
	struct kbr_batch batch __uninitialized;

	if (pos >= end.pos || kbr_segment_header(file, pos, end.pos, &batch))
		return end.offset;
	return batch.base_offset;
}

bool kbr_segment_misplaces(struct kbr_file *file, const struct kbr_batch *batch,
			   struct kbr_log_border at, struct kbr_log_border end)
{
	s64 after;

	if (likely(batch->base_offset <= at.offset))
		return batch->base_offset < at.offset;
	after = kbr_segment_offset_at(file, at.pos + batch->size, end);
	/* A successor that leaves no room for this batch is the damaged one. */
	return kbr_batch_last_offset(batch) >= after &&
	       after - at.offset > batch->last_offset_delta;
}

int kbr_segment_floor(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
		      s64 offset, u32 end, u32 *pos)
{
	u32 rel = min_t(u64, offset - seg->base, U32_MAX), count;
	struct kbr_file *index = kbr_files_index(log, seg, files);
	struct kbr_index_entry e;
	struct kbr_batch batch;
	int err;

	*pos = 0;
	if (IS_ERR(index))
		return PTR_ERR(index) == -ENOMEM ? -ENOMEM : 0;
	count = kbr_segment_index_count(seg, index);
	err = kbr_index_floor(index, count, rel, end, count, &e);
	if (err <= 0)
		return err == -EBADMSG || err == -EIO ? 0 : err;
	if (e.pos >= end || kbr_segment_header(files->log, e.pos, end, &batch))
		return 0;
	if (kbr_batch_last_offset(&batch) == seg->base + e.offset)
		*pos = e.pos;
	return 0;
}

int kbr_segment_locate(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
		       s64 offset, u32 end, u32 *pos, struct kbr_batch *batch)
{
	int err = 0;

	if (!*pos && offset > seg->base)
		err = kbr_segment_floor(log, seg, files, offset, end, pos);
	if (err)
		return err;
	while (*pos < end) {
		err = kbr_segment_header(files->log, *pos, end, batch);
		if (err)
			return err;
		if (kbr_batch_last_offset(batch) >= offset)
			return 1;
		*pos += batch->size;
		cond_resched();
	}
	return 0;
}

bool kbr_segment_confirms_time(struct kbr_log *log, struct kbr_segment *seg,
			       struct kbr_files *files, const struct kbr_time_entry *e)
{
	struct kbr_batch batch;
	u32 pos = 0;

	return kbr_segment_locate(log, seg, files, seg->base + e->offset, kbr_segment_size(seg),
				  &pos, &batch) == 1 && batch.max_timestamp == e->timestamp;
}

/* Raise @e to the largest timestamp of the batches from @pos on. Returns 1 if that changed it. */
static int kbr_segment_scan_times(struct kbr_segment *seg, struct kbr_file *file, u32 pos,
				  struct kbr_time_entry *e)
{
	u32 size = kbr_segment_size(seg);
	s64 before = e->timestamp;
	struct kbr_batch batch;
	int err = 0;

	while (pos < size && !(err = kbr_segment_header(file, pos, size, &batch))) {
		if (batch.max_timestamp > e->timestamp && batch.records_count) {
			e->timestamp = batch.max_timestamp;
			e->offset = kbr_batch_last_offset(&batch) - seg->base;
		}
		pos += batch.size;
		cond_resched();
	}
	return err ?: e->timestamp != before;
}

/*
 * Retention goes by the last entry @e of the time index. Unless its batch confirms it, and the last
 * batches are no newer, take it from the whole segment. A damaged segment keeps the larger time.
 */
static void kbr_segment_check_times(struct kbr_log *log, struct kbr_segment *seg,
				    struct kbr_files *files, struct kbr_time_entry *e)
{
	struct kbr_time_entry all = { .timestamp = -1 };
	u32 pos;

	kbr_segment_floor(log, seg, files, S64_MAX, kbr_segment_size(seg), &pos);
	if (kbr_segment_scan_times(seg, files->log, pos, e) <= 0 &&
	    (e->timestamp == -1 || kbr_segment_confirms_time(log, seg, files, e)))
		return;
	if (kbr_segment_scan_times(seg, files->log, 0, &all) >= 0 || all.timestamp > e->timestamp)
		*e = all;
}

int kbr_segment_load_times(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_time_entry e = { .timestamp = -1 };
	struct kbr_files *files;
	struct kbr_file *file;
	u32 count;
	int err;

	if (READ_ONCE(seg->max_timestamp) != KBR_TIME_UNKNOWN)
		return 0;
	files = kbr_files_get(log, seg);
	if (IS_ERR(files))
		return PTR_ERR(files);
	file = kbr_files_time(log, seg, files);
	err = PTR_ERR_OR_ZERO(file);
	if (!err) {
		count = kbr_segment_time_count(seg, file);
		if (count)
			err = kbr_time_index_read(file, count - 1, &e);
	}
	if (err == -EIO || err == -EBADMSG)
		err = 0;
	if (!err)
		kbr_segment_check_times(log, seg, files, &e);
	kbr_files_put(files);
	if (err)
		return err;
	WRITE_ONCE(seg->max_timestamp_offset, seg->base + e.offset);
	WRITE_ONCE(seg->time_last, e.timestamp);
	WRITE_ONCE(seg->max_timestamp, e.timestamp);
	return 0;
}

int kbr_segment_cut_index(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
			  s64 offset, u32 pos, u32 *rewalk)
{
	u64 offset_end = offset - seg->base;
	struct kbr_file *index, *time;
	struct kbr_index_entry last;
	struct kbr_time_entry tlast;
	s64 count, tcount;
	int err;

	lockdep_assert_held(&log->lock);
	if (log->index_tail) {
		log->index_tail->offsets = 0;
		log->index_tail->times = 0;
	}
	index = kbr_files_index(log, seg, files);
	if (IS_ERR(index))
		return PTR_ERR(index);
	time = kbr_files_time(log, seg, files);
	if (IS_ERR(time))
		return PTR_ERR(time);
	count = kbr_index_check(index, offset_end, pos, &last);
	if (count < 0)
		return count;
	tcount = kbr_time_index_check(time, offset_end, &tlast);
	if (tcount < 0)
		return tcount;
	/*
	 * Time entries beyond the last offset entry (the closing one, or entries
	 * whose partner was lost) are made again by the walk.
	 */
	while (tcount && tlast.offset > last.offset) {
		tcount--;
		tlast.timestamp = -1;
		tlast.offset = 0;
		if (tcount) {
			err = kbr_time_index_read(time, tcount - 1, &tlast);
			if (err)
				return err;
		}
	}
	err = kbr_file_truncate(index, count * sizeof(struct kbr_index_disk));
	if (!err)
		err = kbr_file_truncate(time, tcount * sizeof(struct kbr_time_disk));
	if (err)
		return err;
	/* pairs with the acquires in kbr_segment_index_count() and _time_count() */
	smp_store_release(&seg->index_count, (u32)count);
	/* pairs with the same acquires */
	smp_store_release(&seg->time_count, (u32)tcount);
	seg->index_due = false;
	seg->indexed_pos = last.pos;
	seg->time_last = tlast.timestamp;
	WRITE_ONCE(seg->max_timestamp_offset, seg->base + tlast.offset);
	WRITE_ONCE(seg->max_timestamp, tlast.timestamp);
	seg->meta_dirty = true;
	WRITE_ONCE(log->meta_dirty, true);
	*rewalk = last.pos;
	return 0;
}

int kbr_segment_cut(struct kbr_log *log, struct kbr_segment *seg, s64 offset, u32 pos)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_batch batch;
	u32 at;
	int err;

	lockdep_assert_held(&log->lock);
	if (IS_ERR(files))
		return PTR_ERR(files);
	WRITE_ONCE(files->cut_pos, files->cuts ? min(files->cut_pos, pos) : pos);
	/* Pairs with the acquires in log_read.c. The segment has its new size already. */
	smp_store_release(&files->cuts, files->cuts + 1);
	kbr_file_unshare(files->log, pos);
	/* Truncate the log first: an index that points beyond the log's end is detected, but excess records are not. */
	err = kbr_file_shorten(files->log, pos, kbr_file_mtime_ms(files->log));
	seg->written_s = 0;
	if (!err)
		kbr_prealloc_forget(log);
	/* A sealed segment's size is taken from its file, so a crash must not undo the truncation. */
	if (!err)
		err = kbr_file_sync(files->log);
	if (!err)
		err = kbr_segment_cut_index(log, seg, files, offset, pos, &at);
	while (!err && at < pos) {
		err = kbr_segment_header(files->log, at, pos, &batch);
		if (!err) {
			kbr_segment_note_batch(log, seg, &batch, at);
			at += batch.size;
		}
	}
	kbr_files_put(files);
	return err;
}

int kbr_scan_start(struct kbr_scan *scan, struct kbr_file *file, u32 pos, u32 end, size_t size)
{
	scan->file = file;
	scan->pos = pos;
	scan->end = end;
	scan->size = size;
	scan->at = pos;
	scan->len = 0;
	scan->bytes = 0;
	scan->read_ns = 0;
	scan->buf = kvmalloc(size, GFP_KERNEL_ACCOUNT);
	return scan->buf ? 0 : -ENOMEM;
}

/*
 * Make the buffer hold @want bytes at @scan->pos. A short read within the file is an I/O error, so that it is
 * not mistaken for a torn tail.
 */
static int kbr_scan_fill(struct kbr_scan *scan, size_t want)
{
	size_t room = min_t(size_t, scan->size, scan->end - scan->pos);
	ssize_t got;
	s64 start;

	if (scan->pos >= scan->at && scan->pos + want <= scan->at + scan->len)
		return 0;
	if (want > scan->size) {
		void *buf = kvmalloc(want, GFP_KERNEL_ACCOUNT);

		if (!buf)
			return -ENOMEM;
		kvfree(scan->buf);
		scan->buf = buf;
		scan->size = want;
		room = want;
	}
	start = kbr_clock_mono_ns();
	got = kbr_file_read(scan->file, scan->buf, room, scan->pos);
	scan->read_ns += kbr_clock_mono_ns() - start;
	scan->at = scan->pos;
	scan->len = max_t(ssize_t, got, 0);
	if (got < 0)
		return got;
	scan->bytes += got;
	cond_resched();
	return got < (ssize_t)want ? -EIO : 0;
}

int kbr_scan_header(struct kbr_scan *scan, struct kbr_batch *batch)
{
	size_t have;
	int err;

	if (scan->pos >= scan->end)
		return 0;
	if (scan->end - scan->pos < KBR_BATCH_HEADER_LEN)
		return -EBADMSG;
	err = kbr_scan_fill(scan, KBR_BATCH_HEADER_LEN);
	if (err)
		return err;
	have = scan->at + scan->len - scan->pos;
	if (kbr_batch_decode(batch, scan->buf + (scan->pos - scan->at), have) ||
	    batch->size > scan->end - scan->pos)
		return -EBADMSG;
	return 1;
}

int kbr_scan_body(struct kbr_scan *scan, const struct kbr_batch *batch, const void **body)
{
	int err = kbr_scan_fill(scan, batch->size);

	if (err)
		return err;
	*body = scan->buf + (scan->pos - scan->at);
	return 0;
}

void kbr_scan_stop(struct kbr_scan *scan)
{
	kvfree(scan->buf);
	scan->buf = NULL;
}
