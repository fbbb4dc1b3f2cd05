// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reads a log: finds whole batches by offset or by time, and checks the log
 * for damage in the background. It never takes a lock that an append holds.
 *
 * A read needs two positions: where the batch with the wanted offset begins,
 * and the last batch border that is neither beyond the limit nor too many
 * bytes away. Both are usually known without reading: from the reader's hint,
 * the ends of the last appends, the synced end or the end of a sealed segment.
 * Otherwise the offset index is used, and reading batch headers is the last
 * resort. The headers in between are then checked, because a client cannot
 * verify their offsets.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/limits.h"
#include "codec/compress/unpack.h"
#include "codec/record.h"
#include "kbr_compat.h"
#include "storage/log_host.h"
#include "storage/log_internal.h"

/* The most headers to read for one slice when no border or index entry helps */
#define KBR_LOG_WALK_MAX	128
/* The most lookups when retention keeps removing the segment that was found */
#define KBR_LOG_MAP_TRIES	8
/* The most attempts to map records together with their aborted transactions */
#define KBR_LOG_LIST_TRIES	20
/* Bytes read at once by a search by time and by the scrub */
#define KBR_LOG_SCAN_CHUNK	(64U << 10)
/* Bytes that one step of a lookup by time reads */
#define KBR_LOG_SEARCH_BYTES	(1U << 20)

struct kbr_segment *kbr_log_segment_get(struct kbr_log *log, s64 offset, s64 *next)
{
	const struct kbr_segment_list *list;
	struct kbr_segment *seg = NULL;
	unsigned int lo, hi;

	rcu_read_lock();
	list = rcu_dereference(log->segments);
	if (!list)
		goto unlock;
	lo = 0;
	hi = list->count;
	/* the tail is asked for most */
	if (list->seg[hi - 1]->base <= offset)
		lo = hi;
	while (lo < hi) {
		unsigned int mid = lo + (hi - lo) / 2;

		if (list->seg[mid]->base <= offset)
			lo = mid + 1;
		else
			hi = mid;
	}
	if (!lo)
		goto unlock;
	seg = list->seg[lo - 1];
	*next = lo < list->count ? list->seg[lo]->base : S64_MAX;
	if (!kref_get_unless_zero(&seg->ref))
		seg = NULL;
unlock:
	rcu_read_unlock();
	return seg;
}

struct kbr_log_reading {
	struct kbr_log *log;
	struct kbr_segment *seg;
	struct kbr_files *files;
	s64 next_base;		/* of the segment after it, S64_MAX none */
	u32 size;		/* of the segment */
	u32 from;		/* position of the first batch */
	u32 to;			/* border behind the last batch */
	s64 next;		/* offset at @to */
};

/* Returns the position of a remembered border exactly at @offset, or -1. */
static s64 kbr_read_border_at(struct kbr_log_reading *r, s64 offset)
{
	const struct kbr_log *log = r->log;
	unsigned int seq, i;
	s64 pos;

	do {
		pos = -1;
		seq = read_seqbegin(&log->tail);
		if (log->tail_base == r->seg->base)
			for (i = 0; i < min_t(u32, log->borders_at, KBR_LOG_BORDERS); i++)
				if (log->borders[i].offset == offset)
					pos = log->borders[i].pos;
		if (log->synced_base == r->seg->base && log->synced == offset)
			pos = log->synced_pos;
	} while (read_seqretry(&log->tail, seq));
	return pos;
}

/* The offset at which the batches before r->from end; S64_MAX if one of them should have @offset */
static s64 kbr_read_follows(const struct kbr_log_reading *r, s64 offset)
{
	struct kbr_log_border at = { r->seg->base }, end = { S64_MAX, r->size };
	struct kbr_batch batch;

	if (r->from)
		kbr_segment_floor(r->log, r->seg, r->files, offset - 1, r->from, &at.pos);
	/* The index has confirmed the offset of this batch. */
	if (at.pos)
		at.offset = kbr_segment_offset_at(r->files->log, at.pos, end);
	for (; at.pos < r->from; at.pos += batch.size) {
		if (kbr_segment_header(r->files->log, at.pos, r->from, &batch))
			break;
		if (!kbr_segment_misplaces(r->files->log, &batch, at, end))
			at.offset = batch.base_offset;
		if (batch.last_offset_delta >= offset - at.offset)
			return S64_MAX;
		at.offset += batch.last_offset_delta + 1LL;
		cond_resched();
	}
	return at.offset;
}

/* Set r->from to the batch that holds @pos->offset, or the next. Returns 1, 0 if not in this segment, or an error. */
static int kbr_read_find_start(struct kbr_log_reading *r, const struct kbr_log_pos *pos)
{
	struct kbr_batch batch __uninitialized;
	s64 border;
	int ret;

	r->from = 0;
	if (pos->offset <= r->seg->base)
		return r->size > 0;
	/* Pairs with the one in kbr_clean_publish(): a new segment is seen with a new generation. */
	smp_rmb();
	if (pos->hint && pos->base == r->seg->base && pos->batch <= pos->offset &&
	    pos->generation == READ_ONCE(r->log->generation) && pos->file_pos < r->size) {
		r->from = pos->file_pos;
		if (pos->batch == pos->offset)
			return 1;
		/* The offset is usually inside the hinted batch; otherwise the reader has seeked. */
		if (!kbr_segment_header(r->files->log, r->from, r->size, &batch) &&
		    batch.base_offset <= pos->offset &&
		    kbr_batch_last_offset(&batch) >= pos->offset)
			return 1;
		r->from = 0;
	}
	border = kbr_read_border_at(r, pos->offset);
	if (border > 0 && border < r->size) {
		r->from = border;
		return 1;
	}
	ret = kbr_segment_locate(r->log, r->seg, r->files, pos->offset, r->size, &r->from, &batch);
	if (!ret && kbr_read_follows(r, pos->offset) == S64_MAX)
		return -EBADMSG;
	return ret;
}

/* End the slice at the newest remembered border within @limit and @target. Returns false if there is none. */
static bool kbr_read_end_by_border(struct kbr_log_reading *r, s64 limit, u32 target)
{
	const struct kbr_log *log = r->log;
	unsigned int seq, i, n;
	bool found;

	do {
		found = false;
		seq = read_seqbegin(&log->tail);
		n = log->tail_base == r->seg->base ? min_t(u32, log->borders_at, KBR_LOG_BORDERS) : 0;
		/* A reader that is far behind does not reach even the oldest border. */
		if (n && log->borders[(log->borders_at - n) % KBR_LOG_BORDERS].pos > target)
			n = 0;
		for (i = 1; i <= n && !found; i++) {
			const struct kbr_log_border *b =
				&log->borders[(log->borders_at - i) % KBR_LOG_BORDERS];

			if (b->offset > limit || b->pos > target || b->pos <= r->from)
				continue;
			r->to = b->pos;
			r->next = b->offset;
			found = true;
		}
		if (!found && log->synced_base == r->seg->base && log->synced == limit &&
		    log->synced_pos <= target && log->synced_pos > r->from) {
			r->to = log->synced_pos;
			r->next = limit;
			found = true;
		}
	} while (read_seqretry(&log->tail, seq));
	/* If r->size was read before the border was added, fall back to the index or the headers. */
	return found && r->to <= r->size;
}

/* End the slice at the last indexed batch that fits. Returns 1 if found, or else 0. */
static int kbr_read_end_by_index(struct kbr_log_reading *r, s64 limit, u32 target)
{
	struct kbr_file *index = kbr_files_index(r->log, r->seg, r->files);
	struct kbr_index_entry e;
	struct kbr_batch batch;
	u32 count;
	int err;

	if (IS_ERR(index))
		return 0;
	count = kbr_segment_index_count(r->seg, index);
	err = kbr_index_floor(index, count, min_t(u64, limit - 1 - r->seg->base, U32_MAX), target,
			      div_u64((u64)count * target, r->size), &e);
	/* a damaged index only costs time */
	if (err <= 0 || e.pos <= r->from ||
	    kbr_segment_header(r->files->log, e.pos, r->size, &batch) ||
	    kbr_batch_last_offset(&batch) != r->seg->base + e.offset)
		return 0;
	r->to = e.pos;
	r->next = batch.base_offset;
	if (batch.size <= target - e.pos) {
		r->to += batch.size;
		r->next = kbr_batch_last_offset(&batch) + 1;
	}
	return 1;
}

/* Find the slice's end by reading headers. Returns 1, 0 if no batch is below @limit, or an error. */
static int kbr_read_end_by_walk(struct kbr_log_reading *r, s64 limit, u32 target)
{
	struct kbr_batch batch __uninitialized;
	unsigned int i;
	int err;

	r->to = r->from;
	for (i = 0; i < KBR_LOG_WALK_MAX && r->to < r->size; i++) {
		/* Do not read the next header if its batch cannot fit. */
		if (r->to > r->from &&
		    (r->to >= target || target - r->to < KBR_BATCH_HEADER_LEN || r->next >= limit))
			break;
		err = kbr_segment_header(r->files->log, r->to, r->size, &batch);
		if (err)
			return r->to > r->from ? 1 : err;
		if (r->to == r->from && kbr_batch_last_offset(&batch) >= kbr_log_end(r->log))
			return -EBADMSG;
		if (kbr_batch_last_offset(&batch) >= limit)
			break;
		if (r->to > r->from && batch.size > target - r->to)
			break;
		r->to += batch.size;
		r->next = kbr_batch_last_offset(&batch) + 1;
	}
	return r->to > r->from;
}

/*
 * Is asking the index cheaper than reading headers? There is an entry a batch
 * or one every index.interval.bytes, whichever is rarer; the index costs two
 * small reads, a header one.
 */
static bool kbr_read_index_pays(const struct kbr_log_reading *r, u32 target)
{
	u32 interval = READ_ONCE(r->log->config->index_interval_bytes);
	u32 count = READ_ONCE(r->seg->index_count);

	if (target - r->from <= interval)
		return false;
	return count == KBR_COUNT_UNKNOWN || (u64)(target - r->from) * count > (u64)r->size * 2;
}

static int kbr_read_find_end(struct kbr_log_reading *r, s64 limit, size_t max)
{
	u32 target = r->from + min_t(size_t, max, r->size - r->from);
	int err;

	if (r->next_base <= limit && target == r->size) {
		r->to = r->size;
		r->next = r->next_base;
		return 1;
	}
	if (r->next_base == S64_MAX && kbr_read_end_by_border(r, limit, target))
		return 1;
	if (kbr_read_index_pays(r, target)) {
		err = kbr_read_end_by_index(r, limit, target);
		if (err)
			return err;
	}
	return kbr_read_end_by_walk(r, limit, target);
}

static void kbr_read_fill_slice(const struct kbr_log_reading *r, u32 generation,
				struct kbr_log_slice *slice)
{
	slice->file = r->files->log;
	slice->files = r->files;
	slice->seg = r->seg;
	slice->pos = r->from;
	slice->len = r->to - r->from;
	slice->next = r->next;
	slice->end = (struct kbr_log_border) { min(r->next_base, kbr_log_end(r->log)), r->size };
	slice->next_pos = (struct kbr_log_pos) {
		.offset = r->next,
		.base = r->seg->base,
		.batch = r->next,
		.file_pos = r->to,
		.generation = generation,
		.hint = true,
	};
}

/*
 * After a failed write-back, the cache may drop pages that only the journal has on disk. Lower @limit
 * to what is safe to read, and have the error reported, which begins the repair.
 */
static noinline s64 kbr_read_limit_to_safe(struct kbr_log_reading *r, s64 limit)
{
	if (!READ_ONCE(r->log->stopped) &&
	    (!kbr_file_has_failed(r->files->log) || r->next_base <= READ_ONCE(r->log->flushed)))
		return limit;
	kbr_log_request_flush(r->log);
	return min(limit, READ_ONCE(r->log->flushed));
}

/* One attempt of kbr_log_find(). Returns -EAGAIN if the segment was removed meanwhile. */
static int kbr_log_try_map(struct kbr_log *log, const struct kbr_log_pos *pos, s64 limit, size_t max,
			   struct kbr_log_slice *slice)
{
	/*
	 * Before the end and the segments, so that a truncation or a compaction in between makes
	 * the hint stale. Pairs with the release in kbr_clean_publish().
	 */
	u32 generation = smp_load_acquire(&log->generation);
	struct kbr_log_reading r = { .log = log };
	s64 end = kbr_log_end(log), at = pos->offset;
	int err;

	if (at < kbr_log_start(log) || at > end)
		return -ERANGE;
	limit = min(limit, end);
	do {
		if (at >= limit)
			return 0;
		r.seg = kbr_log_segment_get(log, at, &r.next_base);
		if (!r.seg)
			return -EAGAIN;
		r.files = kbr_files_get(log, r.seg);
		if (IS_ERR(r.files)) {
			err = PTR_ERR(r.files);
			if (err == -ENOENT && READ_ONCE(r.seg->removed))
				err = -EAGAIN;
			kbr_segment_put(r.seg);
			return err;
		}
		/* Pairs with the release in kbr_segment_cut(). */
		slice->cuts = smp_load_acquire(&r.files->cuts);
		r.size = kbr_segment_size(r.seg);
		if (READ_ONCE(log->token))
			limit = kbr_read_limit_to_safe(&r, limit);
		err = unlikely(at >= limit) ? -ETXTBSY : kbr_read_find_start(&r, pos);
		if (err == 1)
			err = kbr_read_find_end(&r, limit, max);
		else if (!err && r.next_base != S64_MAX)
			err = 2;	/* the segment ends with a gap: continue with the next one */
		if (err == 1) {
			kbr_read_fill_slice(&r, generation, slice);
			return 1;
		}
		kbr_files_put(r.files);
		kbr_segment_put(r.seg);
		at = r.next_base;
	} while (err == 2);
	return err;
}

/* Like kbr_log_map(), but the caller checks the slice. */
static int kbr_log_find(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit, size_t max,
			struct kbr_log_slice *slice)
{
	unsigned int tries = KBR_LOG_MAP_TRIES;
	int err;

	do {
		err = kbr_log_try_map(log, pos, limit, max, slice);
	} while (err == -EAGAIN && --tries);
	if (err == -EAGAIN)
		return -EIO;
	if (err == 1) {
		/* Set the hint, because the reader may retry at the same offset, for instance with a larger buffer. */
		pos->base = slice->seg->base;
		pos->batch = pos->offset;
		pos->file_pos = slice->pos;
		pos->generation = slice->next_pos.generation;
		pos->hint = true;
	}
	return err;
}

/* Shorten @slice to its whole batches with right headers within @len bytes. Fails without any. */
static int kbr_slice_check(struct kbr_log *log, s64 offset, struct kbr_log_slice *slice, size_t len,
			   struct kbr_host_window *window)
{
	struct kbr_batch batch __uninitialized;
	struct kbr_log_border at = { .pos = slice->pos };
	u32 end = slice->pos + len;
	int err;

	err = kbr_segment_header(slice->file, at.pos, end, &batch);
	if (err)
		return err;
	at.offset = batch.base_offset;
	/* Without a gap on either side, the first batch needs no look at those before it. */
	if (at.offset > offset || kbr_batch_last_offset(&batch) + 1 !=
	    kbr_segment_offset_at(slice->file, at.pos + batch.size, slice->end)) {
		const struct kbr_log_reading r = {
			.log = log, .seg = slice->seg, .files = slice->files,
			.size = slice->end.pos, .from = at.pos,
		};

		at.offset = kbr_read_follows(&r, offset);
	}
	while (!kbr_segment_misplaces(slice->file, &batch, at, slice->end)) {
		at.offset = kbr_batch_last_offset(&batch) + 1;
		at.pos += batch.size;
		if (at.pos == slice->pos + slice->len)
			return 0;
		if (window ? kbr_host_next_header(window, slice->file, at.pos, end, &batch) :
			     kbr_segment_header(slice->file, at.pos, end, &batch))
			break;
		cond_resched();
	}
	slice->len = at.pos - slice->pos;
	slice->next = at.offset;
	slice->next_pos.offset = at.offset;
	slice->next_pos.batch = at.offset;
	slice->next_pos.file_pos = at.pos;
	return slice->len ? 0 : -EBADMSG;
}

int kbr_log_map(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit, size_t max,
		struct kbr_log_slice *slice)
{
	int ret = kbr_log_find(log, pos, limit, max, slice);
	struct kbr_host_window window = { };
	bool on_host;

	if (ret <= 0)
		return ret;
	on_host = pos->by_host && kbr_host_window_open(&window, slice);
	/* Otherwise the check would wait for the disk at each header. */
	if (!on_host && min(max, slice->len) > PAGE_SIZE)
		kbr_file_read_ahead(slice->file, slice->pos, slice->len);
	ret = kbr_slice_check(log, pos->offset, slice, slice->len, on_host ? &window : NULL);
	if (on_host)
		kfree(window.buf);
	if (ret)
		kbr_log_unmap(slice);
	return ret ?: 1;
}

bool kbr_log_slice_is_cut(const struct kbr_log_slice *slice)
{
	/* The file is truncated after the count has changed, in kbr_segment_cut(). */
	smp_rmb();
	/* Pairs with the release there. */
	return slice->seg && smp_load_acquire(&slice->files->cuts) != slice->cuts &&
	       slice->pos + slice->len > READ_ONCE(slice->files->cut_pos);
}

void kbr_log_unmap(struct kbr_log_slice *slice)
{
	if (unlikely(!slice->seg)) {
		kbr_file_close(slice->file);
		return;
	}
	kbr_files_put(slice->files);
	kbr_segment_put(slice->seg);
}

int kbr_log_list_aborted(struct kbr_log *log, s64 from, const struct kbr_log_slice *slice,
			 struct kbr_aborted_list *list)
{
	int err = kbr_aborts_list(log, from, slice->next, list);

	if (err || likely(!READ_ONCE(log->aborted)))
		return err;
	/*
	 * A .txnindex that was opened by name may belong to a segment that has replaced the intended one. Pairs
	 * with the release in kbr_clean_publish_locked(), which precedes the renames.
	 */
	smp_rmb();
	return slice->next_pos.generation == READ_ONCE(log->generation) ? 0 : -ESTALE;
}

static ssize_t kbr_log_copy(struct kbr_log *log, s64 offset, struct kbr_log_slice *slice,
			    struct iov_iter *to)
{
	size_t rest = iov_iter_count(to) - slice->len, got = 0;
	ssize_t ret = 0;
	int err;

	iov_iter_truncate(to, slice->len);
	while (got < slice->len) {
		ret = kbr_file_read_iter(slice->file, to, slice->pos + got);
		if (ret <= 0)
			break;
		got += ret;
	}
	iov_iter_reexpand(to, iov_iter_count(to) + rest);
	/* The check follows the copy, so that it does not disturb the file's readahead. */
	err = got ? kbr_slice_check(log, offset, slice, got, NULL) : -EBADMSG;
	iov_iter_revert(to, err ? got : got - slice->len);
	if (err)
		return ret < 0 ? ret : err;
	return slice->len;
}

/* Like kbr_log_find(), and also list the aborted transactions in the slice. */
static int kbr_log_map_committed(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit,
				 size_t max, struct kbr_log_slice *slice,
				 struct kbr_aborted_list *aborted)
{
	unsigned int tries = KBR_LOG_LIST_TRIES;
	int ret, err;

	do {
		/* A cut may have removed the marker of a transaction, which is open again. */
		limit = kbr_txn_open_stable_at(&log->txns, limit);
		ret = kbr_log_find(log, pos, limit, max, slice);
		if (ret <= 0)
			return ret;
		err = kbr_log_list_aborted(log, pos->offset, slice, aborted);
		if (!err)
			return 1;
		kbr_log_unmap(slice);
		/* Fewer records have shorter lists. */
		if (err == -E2BIG)
			max = slice->len / 2;
	} while ((err == -ESTALE || err == -E2BIG) && --tries);
	return err == -ESTALE ? -EIO : err;
}

ssize_t kbr_log_read(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit,
		     struct iov_iter *to, size_t *room, struct kbr_log_committed *committed)
{
	struct kbr_log_slice slice __uninitialized;
	size_t max = iov_iter_count(to);
	ssize_t ret;

	if (unlikely(committed && READ_ONCE(log->aborted)))
		ret = kbr_log_map_committed(log, pos, limit, max, &slice, &committed->aborted);
	else
		ret = kbr_log_find(log, pos, limit, max, &slice);
	if (ret <= 0)
		return ret;
	if (unlikely(committed && committed->aborted.count && committed->direct)) {
		ret = -EUCLEAN;
	} else if (slice.len > max) {
		if (room)
			*room = slice.len;
		ret = -EMSGSIZE;
	} else {
		ret = kbr_log_copy(log, pos->offset, &slice, to);
		if (ret > 0)
			*pos = slice.next_pos;
	}
	kbr_log_unmap(&slice);
	return ret;
}

/* Find the batch's first record at or after s->timestamp. Returns 1 if found, 0 if not, or an error. */
static int kbr_log_search_batch(struct kbr_log_time_search *s, const struct kbr_batch *batch,
				const void *body)
{
	struct kbr_unpacked records;
	struct kbr_record_iter it;
	struct kbr_record rec;
	int err;

	err = kbr_unpack(batch, body, KBR_UNPACKED_BYTES_MAX, &records);
	if (err)
		return err;
	kbr_record_iter_init(&it, batch, records.data, records.len);
	while ((err = kbr_record_next(&it, &rec)) == 1) {
		if (rec.timestamp < s->timestamp || rec.offset < s->at)
			continue;
		if (rec.offset < s->limit) {
			s->offset = rec.offset;
			s->found = rec.timestamp;
		}
		break;
	}
	kbr_unpacked_release(&records);
	return err;
}

/*
 * Search a piece of the segment that ends at @next. Returns 1 if the record or the limit was reached, 0 to
 * continue at @s->at, or an error.
 */
static int kbr_log_search_segment(struct kbr_log *log, struct kbr_segment *seg, s64 next,
				  struct kbr_log_time_search *s)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_time_entry e = { .offset = 0 };
	u32 size = kbr_segment_size(seg), pos = 0;
	struct kbr_log_border at = { seg->base }, end = { next, size };
	struct kbr_batch batch;
	struct kbr_file *time;
	struct kbr_scan scan;
	const void *body;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	time = kbr_files_time(log, seg, files);
	if (!IS_ERR(time))
		kbr_time_index_floor(time, kbr_segment_time_count(seg, time), s->timestamp, &e);
	if (e.offset && !kbr_segment_confirms_time(log, seg, files, &e))
		e.offset = 0;
	err = kbr_segment_locate(log, seg, files, max(seg->base + e.offset, s->at), size, &pos,
				 &batch);
	if (err == 1)
		err = kbr_scan_start(&scan, files->log, pos, size, KBR_LOG_SCAN_CHUNK);
	else if (!err)
		s->at = next;
	if (err || s->at == next)
		goto put;
	while ((err = kbr_scan_header(&scan, &batch)) == 1) {
		at.pos = scan.pos;
		if (kbr_segment_misplaces(files->log, &batch, at, end))
			err = -EBADMSG;
		if (err < 0 || batch.base_offset >= s->limit)
			break;
		at.offset = kbr_batch_last_offset(&batch) + 1;
		if (batch.max_timestamp >= s->timestamp) {
			err = kbr_scan_body(&scan, &batch, &body);
			if (!err)
				err = kbr_log_search_batch(s, &batch, body);
			if (err)
				break;
		}
		kbr_scan_next(&scan, &batch);
		if (scan.bytes >= KBR_LOG_SEARCH_BYTES) {
			next = kbr_batch_last_offset(&batch) + 1;
			err = 0;
			break;
		}
	}
	kbr_scan_stop(&scan);
	if (!err)
		s->at = next;
put:
	kbr_files_put(files);
	return err;
}

int kbr_log_search_time(struct kbr_log *log, struct kbr_log_time_search *s)
{
	s64 limit = min(s->limit, kbr_log_end(log)), next;
	struct kbr_segment *seg;
	int err;

	if (limit > kbr_log_held_from(log))
		return -EIO;
	s->at = max(s->at, kbr_log_start(log));
	seg = s->at < limit ? kbr_log_segment_get(log, s->at, &next) : NULL;
	if (!seg)
		return 0;
	err = kbr_segment_load_times(log, seg);
	if (!err && READ_ONCE(seg->max_timestamp) >= s->timestamp)
		err = kbr_log_search_segment(log, seg, next, s);
	else if (!err)
		s->at = next;
	/* Skip a segment that retention has removed meanwhile, but search the replacement of a compacted one. */
	if (err == -ENOENT && READ_ONCE(seg->removed)) {
		if (!kbr_segment_is_replaced(seg))
			s->at = next;
		err = 0;
	}
	kbr_segment_put(seg);
	return err ? min(err, 0) : 1;
}

int kbr_log_search_max_timestamp(struct kbr_log *log, s64 *at, s64 *max)
{
	struct kbr_segment *seg;
	s64 next;
	int err;

	*at = max(*at, kbr_log_start(log));
	seg = *at < kbr_log_end(log) ? kbr_log_segment_get(log, *at, &next) : NULL;
	if (!seg)
		return 0;
	err = kbr_segment_load_times(log, seg);
	*max = max(*max, READ_ONCE(seg->max_timestamp));
	if (err == -ENOENT && READ_ONCE(seg->removed)) {
		if (kbr_segment_is_replaced(seg))
			next = *at;
		err = 0;
	}
	kbr_segment_put(seg);
	*at = next;
	return err ?: 1;
}

/* Check one piece of a segment from pos->file_pos on; file_pos is moved, to the end at damage or at @until. */
static int kbr_log_scrub_piece(struct kbr_files *files, struct kbr_log_pos *pos, u32 size, s64 until,
			       size_t budget, struct kbr_log_damage *damage)
{
	const struct kbr_log_border end = { damage->end, size };
	struct kbr_batch batch = { }, after;
	struct kbr_scan scan;
	const void *body;
	size_t done = 0;
	int err;

	err = kbr_scan_start(&scan, files->log, pos->file_pos, size, KBR_LOG_SCAN_CHUNK);
	if (err)
		return err;
	do {
		const struct kbr_log_border at = { pos->offset, scan.pos };

		err = kbr_scan_header(&scan, &batch);
		if (err == 1)
			err = kbr_segment_misplaces(files->log, &batch, at, end) ? -EBADMSG :
			      kbr_scan_body(&scan, &batch, &body);
		else if (!err)
			break;
		if (!err)
			err = kbr_batch_check_crc(body, batch.size);
		if (err)
			break;
		pos->offset = kbr_batch_last_offset(&batch) + 1;
		kbr_scan_next(&scan, &batch);
		done += batch.size;
	} while (done < budget && pos->offset < until);
	kbr_scan_stop(&scan);
	pos->file_pos = pos->offset < until ? scan.pos : size;
	if (err == -EBADMSG || err == -EIO) {
		damage->offset = pos->offset;
		/* The damage ends at the next batch if its header is plausible, and otherwise at the next segment. */
		if (scan.pos + batch.size < size &&
		    !kbr_segment_header(files->log, scan.pos + batch.size, size, &after) &&
		    after.base_offset > pos->offset && after.base_offset < damage->end)
			damage->end = after.base_offset;
		pos->file_pos = size;
		err = 0;
	}
	return err;
}

/* A truncation changes files under a reader. It holds the lock, and raises the generation before and after. */
static bool kbr_log_was_cut(struct kbr_log *log, u32 generation)
{
	bool cut;

	mutex_lock(&log->lock);
	cut = generation != log->generation;
	mutex_unlock(&log->lock);
	return cut;
}

bool kbr_log_is_damaged_at(struct kbr_log *log, s64 offset)
{
	/* Read the generation first, as in kbr_log_try_map(). */
	u32 generation = smp_load_acquire(&log->generation);
	struct kbr_log_pos pos = { .offset = offset };
	struct kbr_log_slice slice;
	int ret = kbr_log_map(log, &pos, S64_MAX, 1, &slice);

	if (ret > 0)
		kbr_log_unmap(&slice);
	return ret == -EBADMSG && !kbr_log_was_cut(log, generation);
}

int kbr_log_scrub(struct kbr_log *log, struct kbr_log_pos *pos, size_t budget, bool active,
		  struct kbr_log_damage *damage)
{
	/* Read the generation first, as in kbr_log_try_map(). */
	u32 generation = smp_load_acquire(&log->generation);
	struct kbr_segment *seg;
	struct kbr_files *files;
	s64 next, start, until;
	int err;

	damage->offset = -1;
	start = kbr_log_start(log);
	if (pos->generation != generation)
		pos->hint = false;
	/* A segment is read from its beginning, also if the log starts later. */
	seg = kbr_log_segment_get(log, pos->hint && pos->offset >= start ? pos->base : max(pos->offset, start), &next);
	if (!seg)
		return 0;
	/* The scrub skips batches that are not flushed, because a repair removes or rewrites them. */
	until = next == S64_MAX ? READ_ONCE(log->flushed) : S64_MAX;
	if (next == S64_MAX ? !active || max(pos->offset, start) >= until :
	    READ_ONCE(log->token) && next > READ_ONCE(log->flushed)) {
		kbr_segment_put(seg);
		pos->offset = S64_MAX;
		return 0;
	}
	/* Pairs with the one in kbr_clean_publish(): another segment may have come under this name. */
	smp_rmb();
	if (!pos->hint || pos->base != seg->base || generation != READ_ONCE(log->generation)) {
		pos->base = seg->base;
		pos->offset = seg->base;
		pos->file_pos = 0;
		pos->generation = generation;
		pos->hint = true;
	}
	files = kbr_files_get(log, seg);
	err = PTR_ERR_OR_ZERO(files);
	if (!err) {
		u32 size = kbr_segment_size(seg);

		damage->end = min(next, until);
		err = kbr_log_scrub_piece(files, pos, size, until, budget, damage);
		kbr_files_put(files);
		if (!err && pos->file_pos >= size) {
			/* A gap before the next segment means that a segment is missing or was truncated. */
			if (damage->offset < 0 && pos->offset < next && next != S64_MAX && !log->may_gap)
				damage->offset = pos->offset;
			pos->offset = next;
			pos->hint = false;
		}
	}
	if (err == -ENOENT && READ_ONCE(seg->removed))
		err = 0;
	/* Damage among the deleted records of the active segment would otherwise reach to each new end. */
	if (damage->offset >= 0 && ((next == S64_MAX && damage->offset < start) || kbr_log_was_cut(log, generation)))
		damage->offset = -1;
	kbr_segment_put(seg);
	return err;
}
