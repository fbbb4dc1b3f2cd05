// SPDX-License-Identifier: GPL-2.0-only
/*
 * Makes up for batches that a log's producer table has not seen.
 *
 * Suppose that a producer has sent the sequences 0, 1 and 2, and the broker restarts before it
 * responds. The snapshot has only batch 2, so the retry of 0 would be out of order, which is fatal
 * to clients. Batches that were in flight together lie close together. So such a retry searches the
 * log backwards from batch 2, and a start does not have to read the log. Only the original proves
 * that a retry was stored: an unknown producer may begin at any sequence, so batch 2 may also have
 * overtaken the others.
 *
 * A retry can also follow any number of later batches. While Kafka's Java producer waits for a
 * silent former leader, it sends new batches to the successor. The original is then one of the last
 * that the former leader has appended, so the search also tries the ends of earlier leader epochs.
 *
 * A new replica copies only what is on its leader's disk. It would not know a producer whose
 * batches were all deleted or moved to remote storage, and would append a retry again. So it adopts
 * those producers from its leader.
 */
#include <linux/minmax.h>
#include <linux/sched.h>

#include "storage/log_internal.h"
#include "storage/producer.h"

/* One search passes over this many bytes, since it blocks appends. */
#define KBR_ORIGINAL_BYTES	(32 << 20)
/* A late retry gets this many searches, each in an earlier leader epoch. */
#define KBR_ORIGINAL_SEARCHES	3
/* A smaller batch counts as this many bytes, which limits the number of headers. */
#define KBR_ORIGINAL_BATCH_MIN	4096U

struct kbr_original_search {
	const struct kbr_batch *retry;
	struct kbr_batch batch;	/* the last header that was read */
	s64 end;		/* the offsets from here on were searched */
	s64 left;		/* bytes */
	bool late;
};

/* A producer that wrongly uses an old sequence again must get an error, or its records are lost. */
static bool kbr_log_is_original(const struct kbr_original_search *search)
{
	const struct kbr_batch *batch = &search->batch, *retry = search->retry;

	return (!search->late || batch->base_timestamp == retry->base_timestamp) &&
	       batch->producer_id == retry->producer_id &&
	       batch->producer_epoch == retry->producer_epoch &&
	       batch->base_sequence == retry->base_sequence &&
	       batch->last_offset_delta == retry->last_offset_delta;
}

/* Search @seg from @from to @search->end. Return 1 if @search->batch is the original. */
static int kbr_log_search_original(struct kbr_log *log, struct kbr_segment *seg, s64 from,
				   struct kbr_original_search *search)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_batch *batch = &search->batch;
	s64 next = from, end = search->end;
	u32 pos = 0;
	int ret = 0;

	if (IS_ERR(files))
		return PTR_ERR(files);
	search->end = from;
	while (next < end && search->left > 0) {
		ret = kbr_segment_locate(log, seg, files, next, seg->size, &pos, batch);
		if (ret <= 0 || kbr_log_is_original(search))
			break;
		ret = 0;
		search->end = min(search->end, batch->base_offset);
		search->left -= max_t(u32, batch->size, KBR_ORIGINAL_BATCH_MIN);
		next = kbr_batch_last_offset(batch) + 1;
		pos += batch->size;
		cond_resched();
	}
	kbr_files_put(files);
	return ret == -EBADMSG ? 0 : ret;
}

/* Segments can only be read forwards, so search ever larger ranges, the nearest first. */
static int kbr_log_search_back(struct kbr_log *log, s64 first, struct kbr_original_search *search)
{
	struct kbr_segment *seg;
	s64 span = 1, from, next;
	int ret = 0;

	while (!ret && search->end > first && search->left > 0) {
		seg = kbr_log_segment_get(log, search->end - 1, &next);
		if (!seg)
			break;
		from = max3(search->end - span, seg->base, first);
		ret = kbr_log_search_original(log, seg, from, search);
		kbr_segment_put(seg);
		search->left -= KBR_ORIGINAL_BATCH_MIN;
		span = min_t(s64, 2 * span, S32_MAX);
	}
	return ret;
}

int kbr_log_find_original_locked(struct kbr_log *log, const struct kbr_batch *retry,
				 struct kbr_producer_hit *hit)
{
	struct kbr_original_search search = { .retry = retry, .late = hit->late };
	s64 end = hit->last_offset + 1;
	int i, ret = 0;
	s32 epoch;

	lockdep_assert_held(&log->lock);
	for (i = 0; !ret && i < KBR_ORIGINAL_SEARCHES; i++) {
		/* An append with many retries begins no search beyond the budget of one. */
		if (hit->searched >= KBR_ORIGINAL_SEARCHES * KBR_ORIGINAL_BYTES)
			break;
		search.end = end;
		search.left = KBR_ORIGINAL_BYTES;
		ret = kbr_log_search_back(log, hit->base_offset, &search);
		hit->searched += KBR_ORIGINAL_BYTES - max(search.left, 0LL);
		epoch = kbr_log_epoch_at(log, end - 1);
		if (!hit->late || epoch <= 0)
			break;
		kbr_log_epoch_end(log, epoch - 1, &epoch, &end);
	}
	if (ret <= 0)
		return ret ?: -EILSEQ;
	hit->base_offset = search.batch.base_offset;
	hit->last_offset = kbr_batch_last_offset(&search.batch);
	hit->timestamp = search.batch.max_timestamp;
	return 1;
}

int kbr_log_adopt_producers(struct kbr_log *log, const void *buf, size_t len)
{
	int err;

	mutex_lock(&log->lock);
	err = READ_ONCE(log->stopped);
	if (err || log->start != log->end || kbr_producer_table_count(log->producers))
		goto out;
	/* The records that follow cannot restore this snapshot, so make it durable first. */
	err = kbr_log_put_snapshot_locked(log, buf, len, true);
	if (err)
		goto out;
	err = kbr_log_load_producers_locked(log, true);
	/* The repair loads the producers again. */
	if (err)
		WRITE_ONCE(log->stopped, -EIO);
out:
	mutex_unlock(&log->lock);
	return err;
}
