// SPDX-License-Identifier: GPL-2.0-only
/*
 * Estimates how far an offset is from the end of its log, in bytes and in
 * time. The estimate uses only what is in memory, without a lock, so it is
 * inexact within the segment of the offset. Only for showing the lag of
 * readers.
 */
#include <linux/math64.h>
#include <linux/mm.h>
#include <linux/rcupdate.h>

#include "base/limits.h"
#include "storage/log_internal.h"
#include "storage/txn_skip.h"

/* Returns @whole * @n / @of, which cannot overflow because @n <= @of. */
static u64 kbr_lag_share(u64 whole, u64 n, u64 of)
{
	return of ? mul_u64_u64_div_u64(whole, n, of) : 0;
}

/* Interpolate the timestamp of record @n of the @count records in @seg. */
static s64 kbr_lag_time(const struct kbr_segment *before, const struct kbr_segment *seg, u64 n, u64 count)
{
	s64 last = READ_ONCE(seg->max_timestamp);
	s64 first = READ_ONCE(seg->first_timestamp);

	if (last < 0)
		return -1;
	if (first < 0 && before)
		first = READ_ONCE(before->max_timestamp);
	if (first < 0 || first > last)
		return last;
	return first + (s64)kbr_lag_share(last - first, n, count);
}

/**
 * kbr_log_get_lag() - how far @offset is from the end
 * @log: an open log
 * @offset: an offset; below the log start counts as the log start
 * @lag: out
 *
 * Context: any that may read under RCU.
 */
void kbr_log_get_lag(struct kbr_log *log, s64 offset, struct kbr_log_lag *lag)
{
	const struct kbr_segment_list *list;
	s64 end = kbr_log_end(log);
	unsigned int i;

	lag->bytes = 0;
	lag->timestamp = -1;
	offset = max(offset, kbr_log_start(log));
	if (offset >= end)
		return;
	rcu_read_lock();
	list = rcu_dereference(log->segments);
	for (i = list ? list->count : 0; i > 0; i--) {
		const struct kbr_segment *seg = list->seg[i - 1];
		s64 next = i < list->count ? list->seg[i]->base : end;
		u64 size = kbr_segment_size(seg);
		s64 from = max(offset, seg->base);

		if (next <= seg->base)
			continue;
		lag->bytes += kbr_lag_share(size, next - min(from, next), next - seg->base);
		if (seg->base <= offset) {
			lag->timestamp = kbr_lag_time(i > 1 ? list->seg[i - 2] : NULL, seg,
						      offset - seg->base, next - seg->base);
			break;
		}
	}
	rcu_read_unlock();
}

/* Does @batch, the first of @slice, have nothing for read_committed readers? Returns false in doubt. */
static bool kbr_lag_unreadable(struct kbr_log *log, const struct kbr_log_slice *slice,
			       const struct kbr_batch *batch)
{
	struct kbr_aborted_list list = {};
	bool aborted = false;

	if (batch->attributes & KBR_BATCH_CONTROL || !batch->records_count)
		return true;
	if (batch->attributes & KBR_BATCH_TRANSACTIONAL &&
	    !kbr_log_list_aborted(log, batch->base_offset, slice, &list)) {
		kbr_aborted_list_sort(&list);
		aborted = kbr_aborted_list_find(&list, batch);
	}
	kvfree(list.txn);
	return aborted;
}

/**
 * kbr_log_next_readable() - move past markers and aborted records, KBR_LAG_BATCHES_MAX batches at most
 * @log: an open log
 * @offset: from where
 * @stable: the last stable offset
 * @timestamp: out: largest timestamp of the first readable batch; -1 if none was found
 *
 * Context: process; reads the headers of batches.
 * Return: an offset from @offset to @stable; nothing between @offset and it can be read.
 */
s64 kbr_log_next_readable(struct kbr_log *log, s64 offset, s64 stable, s64 *timestamp)
{
	struct kbr_log_pos pos = { .offset = offset };
	struct kbr_log_slice slice;
	struct kbr_batch batch;
	bool skip = true;
	unsigned int i;

	*timestamp = -1;
	for (i = 0; skip && i < KBR_LAG_BATCHES_MAX && pos.offset < stable; i++) {
		if (kbr_log_map(log, &pos, stable, 1, &slice) <= 0)
			break;
		skip = !kbr_segment_header(slice.file, slice.pos, slice.pos + slice.len, &batch);
		if (skip && !kbr_lag_unreadable(log, &slice, &batch)) {
			*timestamp = batch.max_timestamp;
			skip = false;
		}
		if (skip)
			pos = slice.next_pos;
		kbr_log_unmap(&slice);
	}
	return min(pos.offset, stable);
}
