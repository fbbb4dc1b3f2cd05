// SPDX-License-Identifier: GPL-2.0-only
/*
 * How far an offset is from the end of its log, for showing the lag of readers. The bytes are
 * estimated from what is in memory. A timestamp is read from a batch's header as a consumer would
 * read it, while no lock is held that an append needs.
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

/**
 * kbr_log_bytes_from() - estimate the bytes from @offset to the end; exact at a segment's start
 * @log: an open log
 * @offset: an offset; below the log start counts as the log start
 *
 * Context: any that may read under RCU.
 */
u64 kbr_log_bytes_from(struct kbr_log *log, s64 offset)
{
	const struct kbr_segment_list *list;
	s64 end = kbr_log_end(log);
	unsigned int i;
	u64 bytes = 0;

	offset = max(offset, kbr_log_start(log));
	if (offset >= end)
		return 0;
	rcu_read_lock();
	list = rcu_dereference(log->segments);
	for (i = list ? list->count : 0; i > 0; i--) {
		const struct kbr_segment *seg = list->seg[i - 1];
		s64 next = i < list->count ? list->seg[i]->base : end;
		u64 size = kbr_segment_size(seg);
		s64 from = max(offset, seg->base);

		if (next <= seg->base)
			continue;
		bytes += kbr_lag_share(size, next - min(from, next), next - seg->base);
		if (seg->base <= offset)
			break;
	}
	rcu_read_unlock();
	return bytes;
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
 * @timestamp: out: largest timestamp of the batch at the returned offset; -1 if there is none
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
	for (i = 0; skip && pos.offset < stable; i++) {
		if (kbr_log_map(log, &pos, stable, 1, &slice) <= 0)
			break;
		skip = !kbr_segment_header(slice.file, slice.pos, slice.pos + slice.len, &batch);
		if (skip && (i == KBR_LAG_BATCHES_MAX || !kbr_lag_unreadable(log, &slice, &batch))) {
			*timestamp = batch.max_timestamp;
			skip = false;
		}
		if (skip)
			pos = slice.next_pos;
		kbr_log_unmap(&slice);
	}
	return min(pos.offset, stable);
}

/**
 * kbr_log_start_time() - the timestamp of the first readable batch on the disk, or -1
 * @log: an open log
 * @may_read: read it if it is not in memory; otherwise the first segment's newest time may stand in
 *
 * Each scrape asks for this, so what was read is remembered, and idle logs keep their files closed.
 * Context: process.
 */
s64 kbr_log_start_time(struct kbr_log *log, bool may_read)
{
	/* Read the generation first, as in kbr_log_try_map(). */
	u32 generation = smp_load_acquire(&log->generation);
	s64 start = kbr_log_start(log), end = kbr_log_end(log), timestamp, next;
	/* Both only rise while the start stays in a segment. */
	u32 version = start + generation;
	struct kbr_segment *seg;
	unsigned int seq;
	bool exact;

	seg = start < end ? kbr_log_segment_get(log, start, &next) : NULL;
	if (!seg)
		return -1;
	do {
		seq = read_seqbegin(&log->tail);
		timestamp = seg->start_version == version ? seg->start_timestamp : 0;
	} while (read_seqretry(&log->tail, seq));
	if (timestamp)
		goto out;
	timestamp = READ_ONCE(seg->first_timestamp);
	exact = timestamp >= 0 && seg->base == start;
	if (!exact)
		timestamp = max(READ_ONCE(seg->max_timestamp), -1LL);
	if (!may_read || (exact && !READ_ONCE(log->transactional)))
		goto out;
	kbr_log_next_readable(log, start, end, &timestamp);
	if (timestamp > 0) {
		write_seqlock(&log->tail);
		seg->start_version = version;
		seg->start_timestamp = timestamp;
		write_sequnlock(&log->tail);
	}
out:
	kbr_segment_put(seg);
	return timestamp;
}
