// SPDX-License-Identifier: GPL-2.0-only
/*
 * Delivers a share group's records ("jobs"): whole stored batches to Kafka clients, and copies of single records to
 * workers, which are processes that read a queue's /dev file.
 *
 * The log is read without the queue's lock. The reader then retakes the lock, and acquires those of the records read
 * that are still available. So no offset is acquired without being delivered.
 */
#include <linux/kbroker.h>
#include <linux/oom.h>
#include <linux/siphash.h>
#include <linux/slab.h>

#include "broker/partition_life.h"
#include "broker/partition_read.h"
#include "broker/partition_txn.h"
#include "codec/dead_letter.h"
#include "codec/due.h"
#include "share/queue.h"
#include "storage/segment.h"
#include "storage/txn_skip.h"

/* The maximum number of log batches that one request for jobs examines */
#define KBR_SHARE_STEPS_MAX	2048

/* The offset up to which @sp may deliver */
static s64 kbr_share_part_end(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	if (sp->paused || sp->unpinned || queue->config.paused || !kbr_share_part_live(queue, sp) ||
	    sp->stalled || kbr_share_draining(sp->part, queue->now))
		return 0;
	return queue->config.committed ? kbr_partition_stable(sp->part) : kbr_partition_hw(sp->part);
}

/* Can the record at @offset be delivered, as far as the log is concerned? */
static bool kbr_share_part_has(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset)
{
	return offset < kbr_share_part_end(queue, sp) &&
	       (likely(!kbr_log_is_remote(&sp->part->log, offset)) ||
		!kbr_tier_is_busy(sp->part, KBROKER_TIER_RECORDS, offset));
}

/* The next offset that can be delivered or has to be examined, or KBR_SHARE_NEVER */
static s64 kbr_share_part_peek(struct kbr_queue *queue, struct kbr_share_part *sp, u16 *deliveries)
{
	s64 offset = kbr_share_table_peek(&sp->table, 0, deliveries);

	if (offset == KBR_SHARE_NEVER)
		offset = kbr_share_table_unexamined(&sp->table);
	return kbr_share_part_has(queue, sp, offset) ? offset : KBR_SHARE_NEVER;
}

bool kbr_share_part_ready(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u16 deliveries;

	return kbr_share_part_peek(queue, sp, &deliveries) != KBR_SHARE_NEVER;
}

bool kbr_queue_ready(struct kbr_queue *queue)
{
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each(&queue->parts, i, sp)
		if (kbr_share_part_ready(queue, sp))
			return true;
	return false;
}

void kbr_share_part_trim(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	u64 lost = kbr_share_table_trim(&sp->table, kbr_log_floor(&sp->part->log));

	if (likely(!lost))
		return;
	pr_warn_ratelimited("%s: %s-%u: %llu jobs were deleted before share group %*pE had finished them\n",
			    queue->topic->broker->name, queue->topic->name, sp->part->index, lost,
			    queue->group.len, queue->group.at);
	kbr_share_part_changed(queue, sp, false);
}

static void kbr_share_part_skip(struct kbr_queue *queue, struct kbr_share_part *sp, s64 first, s64 end)
{
	if (first >= end)
		return;
	kbr_share_table_pass(&sp->table, first, end, false);
	kbr_share_part_changed(queue, sp, true);
}

/* Retake the queue's lock after a read. Returns false if the job table was replaced or became unusable meanwhile. */
static bool kbr_share_part_relock(struct kbr_queue *queue, struct kbr_share_part *sp, u64 token)
{
	kbr_queue_lock(queue);
	return sp->token == token && kbr_share_part_live(queue, sp) && !kbr_queue_gone(queue);
}

static void kbr_share_part_suspect(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset, int err)
{
	sp->suspect = offset;
	sp->suspect_err = err;
	kbr_queue_arm(queue, 0);
}

/* Is @err a worker's own lack of memory? A fatal signal makes allocations fail too, so then only an OOM kill counts. */
static bool kbr_share_reader_starved(int err)
{
	return fatal_signal_pending(current) ? tsk_is_oom_victim(current) :
					       err == -ENOMEM && !(current->flags & PF_KTHREAD);
}

/*
 * After a failed read, pause the partition until the queue's next periodic check (KBR_QUEUE_TICK_MS), unless the read
 * failed because retention or compaction removed the records.
 */
static void kbr_share_part_unreadable(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset, int err)
{
	/* The arrival of remote records wakes the queue. */
	if (err == -EINPROGRESS) {
		if (!kbr_queue_ready(queue))
			kbr_tier_urge(sp->part, offset);
		return;
	}
	if (err == -ERANGE || err == -ESTALE) {
		kbr_share_part_trim(queue, sp);
		return;
	}
	/* Without compaction, only a wrong batch header can hide a record below the high watermark. */
	if (err == -ENODATA)
		err = READ_ONCE(queue->topic->config.log.compact) || kbr_log_cleaned(&sp->part->log) > offset ?
		      0 : -EBADMSG;
	if (err && err != sp->read_err)
		pr_warn_ratelimited("%s: %s-%u: share group %*pE cannot read offset %lld (%d); trying again\n",
				    queue->topic->broker->name, queue->topic->name, sp->part->index,
				    queue->group.len, queue->group.at, offset, err);
	sp->paused = true;
	sp->read_err = err;
	if (err == -EBADMSG)
		kbr_share_part_suspect(queue, sp, offset, err);
}

/**
 * struct kbr_share_extent - how much of the log to map
 * @least: the bytes to begin with
 * @most: the limit for the bytes, which only the first batch may exceed
 * @end: the bytes are doubled until the batches reach this offset
 */
struct kbr_share_extent {
	size_t least;
	size_t most;
	s64 end;
};

/* Mapping reads and checks every header, so the slice grows only as far as it is needed. */
static int kbr_share_map_extent(struct kbr_partition *part, struct kbr_log_pos *pos,
				struct kbr_share_extent want, bool committed,
				struct kbr_log_slice *slice)
{
	/* For remote records, the size is also that of the download. */
	size_t max = kbr_log_is_remote(&part->log, pos->offset) ? want.most : want.least;
	struct kbr_partition_bounds bounds;
	int ret;

	for (;;) {
		max = min(max, want.most);
		ret = committed ? kbr_partition_map_committed(part, pos, max, slice, &bounds) :
				  kbr_partition_map(part, pos, max, slice, &bounds);
		if (ret <= 0 || max == want.most || slice->next >= min(want.end, slice->end.offset))
			return ret;
		max = 2 * max_t(size_t, max, slice->len);
		kbr_log_unmap(slice);
	}
}

/* Map batches and, if @committed, list their aborted transactions. -ENODATA means the end. */
static int kbr_share_map(struct kbr_partition *part, struct kbr_log_pos *pos,
			 struct kbr_share_extent want, bool committed,
			 struct kbr_log_slice *slice, struct kbr_aborted_list *aborted)
{
	int ret;

	do {
		ret = kbr_share_map_extent(part, pos, want, committed, slice);
		if (ret <= 0)
			return ret ?: -ENODATA;
		ret = committed ? kbr_partition_aborted(part, pos->offset, slice, aborted) : 0;
		if (ret)
			kbr_log_unmap(slice);
		want.most /= 2;
	} while (ret == -E2BIG && want.most);
	if (!ret && aborted->count)
		kbr_aborted_list_sort(aborted);
	return ret;
}

static bool kbr_share_has_jobs(const struct kbr_batch *header, const struct kbr_aborted_list *aborted)
{
	return header->records_count && !(header->attributes & KBR_BATCH_CONTROL) &&
	       !(aborted->count && kbr_aborted_list_find(aborted, header));
}

/* ---- single batches ---- */

void kbr_share_batch_free(struct kbr_share_batch *batch)
{
	if (IS_ERR_OR_NULL(batch))
		return;
	kbr_unpacked_release(&batch->records);
	kvfree(batch);
}

static int kbr_share_batch_unpack(struct kbr_share_batch *batch, size_t len, const struct kbr_aborted_list *aborted)
{
	int err;

	if (kbr_batch_decode(&batch->header, batch->data, len) || batch->header.size != len ||
	    kbr_batch_last_offset(&batch->header) < batch->from || kbr_batch_check_crc(batch->data, len))
		return -EBADMSG;
	batch->jobs = kbr_share_has_jobs(&batch->header, aborted);
	if (!batch->jobs)
		return 0;
	err = kbr_unpack(&batch->header, batch->data, KBR_UNPACKED_BYTES_MAX, &batch->records);
	if (!err && batch->records.owned) {
		err = kbr_unpacked_keep(&batch->records);
		batch->bytes += batch->records.len;
	}
	batch->from = min(batch->from, batch->header.base_offset);
	return err;
}

struct kbr_share_batch *kbr_share_batch_read(struct kbr_partition *part, struct kbr_log_pos *pos, bool committed)
{
	const struct kbr_share_extent one_batch = { .least = 1, .most = 1 };
	struct kbr_broker *broker = part->topic->broker;
	struct kbr_share_batch *batch = NULL;
	struct kbr_aborted_list aborted = {};
	int idx = srcu_read_lock(&broker->io);
	struct kbr_log_slice slice;
	s64 from = pos->offset;
	int err;

	err = kbr_share_map(part, pos, one_batch, committed, &slice, &aborted);
	if (!err) {
		batch = kvmalloc(struct_size(batch, data, slice.len), GFP_KERNEL_ACCOUNT);
		if (batch) {
			memset(batch, 0, sizeof(*batch));
			batch->from = pos->offset;
			batch->bytes = struct_size(batch, data, slice.len);
			batch->wanted = KBR_SHARE_NEVER;
			*pos = slice.next_pos;
		}
		err = !batch ? -ENOMEM :
		      kbr_file_read(slice.file, batch->data, slice.len, slice.pos) == slice.len ? 0 : -EIO;
		kbr_log_unmap(&slice);
	}
	srcu_read_unlock(&broker->io, idx);
	err = err ?: kbr_share_batch_unpack(batch, slice.len, &aborted);
	kvfree(aborted.txn);
	if (!err)
		return batch;
	/* A batch has @jobs only if its checksum is right. Two fields of a damaged header have to agree on its end. */
	pos->offset = from + (err == -EBADMSG && !(batch && batch->jobs));
	if (pos->offset > from && batch && batch->header.base_offset <= from &&
	    batch->header.records_count - 1 == batch->header.last_offset_delta)
		pos->offset = max(pos->offset, kbr_batch_last_offset(&batch->header) + 1);
	kbr_share_batch_free(batch);
	return ERR_PTR(err);
}

int kbr_share_batch_seek(struct kbr_share_batch *batch, s64 offset)
{
	int ret;

	if (!batch || offset < batch->from || offset > kbr_batch_last_offset(&batch->header))
		return -ERANGE;
	if (offset < batch->wanted) {
		if (batch->jobs)
			kbr_record_iter_init(&batch->it, &batch->header, batch->records.data, batch->records.len);
		batch->rec.offset = -1;
	}
	batch->wanted = KBR_SHARE_NEVER;
	while (batch->rec.offset < offset) {
		ret = batch->jobs ? kbr_record_next(&batch->it, &batch->rec) : 0;
		if (ret < 0)
			return ret;
		if (!ret)
			batch->rec.offset = kbr_batch_last_offset(&batch->header) + 1;
	}
	batch->wanted = offset;
	return 0;
}

/* Cache @batch, which may be NULL, in @slot for the next worker. Returns false if the memory limit forbids it. */
static bool kbr_share_batch_keep(struct kbr_queue *queue, struct kbr_share_batch **slot, struct kbr_share_batch *batch)
{
	ssize_t more = (batch ? batch->bytes : 0) - (*slot ? (*slot)->bytes : 0);
	struct kbr_broker *broker = queue->topic->broker;

	/* Cache only up to half of group.memory.max.bytes: unlike job state, a batch can be read again. */
	if (more > 0 && atomic64_read(&broker->shares->bytes) + more > READ_ONCE(broker->config.group_memory_max) / 2)
		return false;
	if (more && !kbr_shares_charge(broker, queue->payer, more))
		return false;
	kbr_share_batch_free(*slot);
	*slot = batch;
	return true;
}

void kbr_share_part_drop_batches(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	kbr_share_batch_keep(queue, &sp->batches[0], NULL);
	kbr_share_batch_keep(queue, &sp->batches[1], NULL);
}

/*
 * Read the batch at @offset into the partition's cache, or into @own if the batch has a single record or exceeds
 * the memory limit. Drops the queue's lock meanwhile. Returns 0, -ENOLCK if the job table has become unusable, or an
 * error of the log.
 */
static int kbr_share_part_read(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
			       struct kbr_share_batch **own)
{
	bool committed = queue->config.committed, retry = offset < sp->table.next;
	struct kbr_log_pos *hint = retry ? &sp->old_pos : &sp->pos, pos = *hint;
	struct kbr_share_batch *batch;
	u64 token = sp->token;

	kbr_queue_unlock(queue);
	kbr_share_batch_free(*own);
	pos.offset = offset;
	batch = kbr_share_batch_read(sp->part, &pos, committed);
	*own = IS_ERR(batch) ? NULL : batch;
	if (!kbr_share_part_relock(queue, sp, token))
		return -ENOLCK;
	if (IS_ERR(batch))
		return PTR_ERR(batch);
	sp->read_err = 0;
	*hint = pos;
	if (batch->header.records_count > 1 && kbr_share_batch_keep(queue, &sp->batches[retry], batch))
		*own = NULL;
	return 0;
}

/*
 * Return the batch at hand that has @offset, moved to that offset. If there is none, read it and return NULL: the
 * queue's lock was dropped, so the caller has to look at the table again. Errors are those of kbr_share_part_read().
 */
static struct kbr_share_batch *kbr_share_part_seek(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
						   struct kbr_share_batch **own)
{
	struct kbr_share_batch *batch = *own ?: sp->batches[offset < sp->table.next];
	int err = kbr_share_batch_seek(batch, offset);
	u16 deliveries;

	if (!err)
		return batch;
	if (err == -ERANGE)
		err = kbr_share_part_read(queue, sp, offset, own);
	/* A fatal signal can make a read fail, and the failure of a read ahead must not hold up the jobs before it. */
	if (err && err != -ENOLCK && !fatal_signal_pending(current) && !kbr_share_reader_starved(err) &&
	    (err == -EINPROGRESS || offset == kbr_share_part_peek(queue, sp, &deliveries)))
		kbr_share_part_unreadable(queue, sp, offset, err);
	return ERR_PTR(err);
}

/* ---- keys and times ---- */

/* Return the time in the last header KBROKER_HEADER_DELIVER_AT of @rec; 0 if there is none. */
static s64 kbr_share_record_time(const struct kbr_record *rec)
{
	const u8 *at = rec->headers;
	struct kbr_header header;
	s64 time = 0;

	while (rec->headers_count && kbr_header_next(&at, rec->headers + rec->headers_len, &header) > 0) {
		if (kbr_str_equal(&(struct kbr_str) { (const char *)header.key, header.key_len },
				  KBROKER_HEADER_DELIVER_AT))
			time = kbr_due_parse(header.value, header.value_len);
	}
	return time;
}

/* Tell the table the key and time of @offset, to which @batch was moved. Returns as kbr_share_table_examine(). */
static bool kbr_share_part_examine(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
				   const struct kbr_share_batch *batch)
{
	const struct kbr_record *rec = batch->rec.offset == offset ? &batch->rec : NULL;
	s64 time = rec ? kbr_share_record_time(rec) : 0, due = KBR_SHARE_NEVER, delay = 0;
	struct kbr_share_table *t = &sp->table;
	struct kbr_share_job *job = kbr_share_table_job(t, offset);
	const struct kbr_share_actor by = kbr_queue_actor(queue, 0, 0);
	u64 key = KBR_JOB_KEYLESS;
	bool unread;

	if (rec && rec->key && t->ordered)
		key = siphash(rec->key, rec->key_len, &(siphash_key_t) { { sp->token } }) | KBR_JOB_KEYED;
	if (time && queue->config.delay_max_ms) {
		kbr_share_part_follow_clock(queue, sp);
		delay = time - kbr_clock_now_ms();
	}
	/* Both clocks are rounded down to ms, so one more keeps the job from being early. */
	if (delay > 0)
		due = kbr_clock_mono_ms() + delay + 1;
	unread = job && job->state == KBR_JOB_UNREAD;
	if (!job && !key && delay <= 0) {
		/* Offsets without a record are plain as well, and are skipped at their turn. */
		t->plain = max(offset + 1, batch->rec.offset);
		return true;
	}
	if (!job)
		kbr_share_part_reserve(queue, sp, min_t(s64, offset - t->next, t->limit) + 1);
	if (!kbr_share_table_examine(t, offset, key, due))
		return false;
	if (delay > queue->config.delay_max_ms && (unread || !job))
		kbr_share_table_reject(t, offset, &by);
	if (unread || t->urgent ||
	    (!job && (delay > 0 || kbr_share_table_job(t, offset)->state != KBR_JOB_AVAILABLE)))
		kbr_share_part_changed(queue, sp, true);
	return true;
}

/* ---- jobs that cannot be delivered ---- */

/* Count a failed delivery of @offset, to which @batch was moved, unless the job has to wait or is held. */
static void kbr_share_part_give_up(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
				   const struct kbr_share_batch *batch, u8 type, const char *reason)
{
	const struct kbr_share_ack ack = { offset, offset, NULL, type, 0, { reason, strlen(reason) } };
	const struct kbr_share_actor by = kbr_queue_actor(queue, 0, 0);
	u16 deliveries;

	if (offset == kbr_share_table_unexamined(&sp->table))
		kbr_share_part_examine(queue, sp, offset, batch);
	if (offset != kbr_share_table_peek(&sp->table, offset, &deliveries))
		return;
	kbr_share_part_reserve(queue, sp, 1);
	kbr_share_table_acquire(&sp->table, offset, &by);
	kbr_share_table_ack(&sp->table, &ack, 1, 0, &by);
	kbr_share_part_explain(queue, sp, offset, &ack.reason);
	kbr_share_part_changed(queue, sp, false);
}

void kbr_share_part_recover(struct kbr_queue *queue, struct kbr_share_part *sp)
{
	static const struct kbr_share_batch unknown = { .rec.offset = -1 };
	bool starved = sp->suspect_err == -ENOMEM, committed = starved && queue->config.committed, lost;
	struct kbr_log_pos pos = { .offset = sp->suspect };
	struct kbr_share_batch *batch;
	s64 offset = sp->suspect;
	u64 token = sp->token;

	sp->suspect_err = 0;
	kbr_queue_unlock(queue);
	batch = kbr_share_batch_read(sp->part, &pos, committed);
	lost = !starved && IS_ERR(batch) && kbr_partition_beyond_repair(sp->part, offset, pos.offset);
	if (!kbr_share_part_relock(queue, sp, token))
		goto out;
	if (lost) {
		pr_err_ratelimited("%s: %s-%u: no replica can read offsets %lld to %lld; share group %*pE abandons these jobs\n",
				   queue->topic->broker->name, queue->topic->name, sp->part->index, offset,
				   pos.offset - 1, queue->group.len, queue->group.at);
		sp->paused = false;
		sp->read_err = 0;
		for (pos.offset = min(pos.offset, offset + KBR_SHARE_STEPS_MAX); offset < pos.offset; offset++)
			kbr_share_part_give_up(queue, sp, offset, &unknown, KBR_SHARE_REJECT, KBR_DEAD_LETTER_DAMAGED);
		kbr_queue_wake(queue);
	} else if (starved && !IS_ERR(batch) && !kbr_share_batch_seek(batch, offset)) {
		if (batch->rec.offset > offset)
			kbr_share_part_skip(queue, sp, offset, batch->rec.offset);
		else
			kbr_share_part_give_up(queue, sp, offset, batch, KBR_SHARE_RELEASE, "worker out of memory");
	}
out:
	kbr_share_batch_free(batch);
}

/* ---- delivery to Kafka clients ---- */

/**
 * struct kbr_share_fetching - a fetch in progress
 * @fetch: the request and its result
 * @holder: the share consumer that fetches, as the owner of the record locks
 * @sp: the partition
 * @acquired: number of offsets acquired so far
 * @most: limit for @acquired
 * @suspect: the fetched jobs have failed so often that they are delivered separately from other jobs
 */
struct kbr_share_fetching {
	struct kbr_share_fetch *fetch;
	struct kbr_share_holder *holder;
	struct kbr_share_part *sp;
	u32 acquired;
	u32 most;
	bool suspect;
};

/*
 * May the fetch include a record that was already delivered @deliveries times? As in Kafka, a record that keeps failing
 * is delivered in ever smaller sets and finally alone, so that it does not make good records fail.
 */
static bool kbr_share_fetch_admits(struct kbr_share_fetching *f, u16 deliveries)
{
	u32 limit = f->holder->queue->config.rules.delivery_limit, often = max(2u, DIV_ROUND_UP(limit, 2));

	if (f->acquired && f->suspect)
		return deliveries + 1 == f->fetch->ranges[0].deliveries && f->acquired < f->most;
	if (f->acquired)
		return deliveries < often && (f->acquired < f->most || f->fetch->whole);
	f->suspect = deliveries >= often;
	if (f->suspect && deliveries + 1 >= limit)
		f->most = 1;
	else if (f->suspect)
		f->most = min(f->most, f->sp->table.in[KBR_JOB_AVAILABLE]) >> min(deliveries - often + 1, 31u);
	return true;
}

/* Acquire the available offsets from @offset up to @end; false if the fetch is complete. */
static bool kbr_share_fetch_acquire(struct kbr_share_fetching *f, s64 offset, s64 end)
{
	struct kbr_queue *queue = f->holder->queue;
	const struct kbr_share_actor by = kbr_queue_actor(queue, f->holder->id, queue->config.lock_ms);
	struct kbr_share_fetch *fetch = f->fetch;
	struct kbr_share_range *range;
	u16 deliveries;

	if (kbr_share_draining(f->sp->part, queue->now))
		return false;
	for (; (offset = kbr_share_table_peek(&f->sp->table, offset, &deliveries)) < end; offset++) {
		if (!kbr_share_fetch_admits(f, deliveries))
			return false;
		deliveries += deliveries < KBR_SHARE_DELIVERIES_MAX;
		range = fetch->count ? &fetch->ranges[fetch->count - 1] : NULL;
		if (range && range->last + 1 == offset && range->deliveries == deliveries)
			range->last++;
		else if (fetch->count < fetch->room)
			fetch->ranges[fetch->count++] = (struct kbr_share_range) { offset, offset, deliveries };
		else
			return false;
		kbr_share_part_reserve(queue, f->sp, 1);
		kbr_share_table_acquire(&f->sp->table, offset, &by);
		f->acquired++;
	}
	return f->acquired < f->most && offset < fetch->slice.next;
}

/* Acquire jobs from the mapped batches at @pos, and trim the slice to them. Takes the lock. */
static int kbr_share_fetch_walk(struct kbr_share_fetching *f, struct kbr_log_pos *pos, u64 token,
				const struct kbr_aborted_list *aborted)
{
	struct kbr_log_slice *slice = &f->fetch->slice;
	u32 at = slice->pos, end = at + slice->len, steps = 0, before;
	struct kbr_queue *queue = f->holder->queue;
	struct kbr_batch header;
	bool more = true;
	s64 next;
	int err;

	for (;; kbr_queue_unlock(queue)) {
		err = kbr_segment_header(slice->file, at, end, &header);
		if (!kbr_share_part_relock(queue, f->sp, token))
			return 0;
		if (err)
			return f->acquired ?: err;
		before = f->acquired;
		next = kbr_batch_last_offset(&header) + 1;
		if (kbr_share_has_jobs(&header, aborted)) {
			kbr_share_part_skip(queue, f->sp, pos->offset, header.base_offset);
			more = kbr_share_fetch_acquire(f, max(pos->offset, header.base_offset), next);
		} else {
			kbr_share_part_skip(queue, f->sp, pos->offset, next);
		}
		at += header.size;
		if (!f->acquired)
			slice->pos = at;
		else if (f->acquired > before)
			slice->len = at - slice->pos;
		pos->offset = next;
		pos->batch = next;
		pos->file_pos = at;
		if (!more || at == end || ++steps == KBR_SHARE_STEPS_MAX)
			break;
	}
	f->sp->pos = *pos;
	f->sp->read_err = 0;
	kbr_queue_arm(queue, f->sp->table.due);
	return f->acquired;
}

/* Examine records until enough jobs for @fetch are known to be available. Returns false if the table was replaced. */
static bool kbr_share_fetch_prepare(struct kbr_queue *queue, struct kbr_share_part *sp,
				    const struct kbr_share_fetch *fetch)
{
	struct kbr_share_batch *own = NULL, *batch = NULL;
	struct kbr_share_table *t = &sp->table;
	s64 offset, ahead, last = -1;
	size_t bytes = 0;
	u32 steps;

	for (steps = 0; steps < KBR_SHARE_STEPS_MAX + t->limit; steps++) {
		offset = kbr_share_table_unexamined(t);
		if (offset >= kbr_share_part_end(queue, sp))
			break;
		ahead = offset - t->next + t->in[KBR_JOB_AVAILABLE];
		/* The limit of bytes ends a fetch only between batches. With whole batches, so does that of records. */
		if (offset >= t->next && ahead &&
		    (ahead >= t->limit || (offset > last && bytes >= fetch->bytes_max) ||
		     (ahead >= fetch->records_max && (!fetch->whole || offset > last))))
			break;
		batch = kbr_share_part_seek(queue, sp, offset, &own);
		if (!batch)
			continue;
		if (IS_ERR(batch) || !kbr_share_part_examine(queue, sp, offset, batch))
			break;
		bytes += offset > last ? batch->header.size : 0;
		last = kbr_batch_last_offset(&batch->header);
	}
	kbr_share_batch_free(own);
	return batch != ERR_PTR(-ENOLCK);
}

/* The offset after the last of @jobs jobs, of which the first is at @offset */
static s64 kbr_share_fetch_end(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset,
			       u32 jobs)
{
	u16 deliveries;
	s64 next;

	for (jobs = min(jobs, sp->table.limit); jobs > 1 && offset < sp->table.next; jobs--) {
		next = kbr_share_table_peek(&sp->table, offset + 1, &deliveries);
		if (next == KBR_SHARE_NEVER)
			return offset + 1;
		offset = next;
	}
	return min(offset + jobs, kbr_share_part_end(queue, sp));
}

/* Try one fetch, with the queue's lock. Returns as kbr_share_holder_fetch(), or -EAGAIN if the caller should retry. */
static int kbr_share_part_fetch(struct kbr_share_holder *holder, struct kbr_share_part *sp,
				struct kbr_share_fetch *fetch, struct kbr_share_extent *want)
{
	struct kbr_share_fetching f = { .fetch = fetch, .holder = holder, .sp = sp, .most = fetch->records_max };
	struct kbr_queue *queue = holder->queue;
	bool committed = queue->config.committed;
	struct kbr_aborted_list aborted = {};
	struct kbr_log_pos pos = sp->pos;
	u64 token = sp->token;
	u16 deliveries;
	int ret;

	fetch->count = 0;
	if (!kbr_share_fetch_prepare(queue, sp, fetch))
		return -EAGAIN;
	pos.offset = kbr_share_table_peek(&sp->table, 0, &deliveries);
	if (!kbr_share_part_has(queue, sp, pos.offset))
		return sp->paused ? sp->read_err : kbr_share_part_ready(queue, sp) ? -EAGAIN : 0;
	want->end = kbr_share_fetch_end(queue, sp, pos.offset, fetch->records_max);
	kbr_queue_unlock(queue);
	ret = kbr_share_map(sp->part, &pos, *want, committed, &fetch->slice, &aborted);
	if (!ret) {
		u32 from = fetch->slice.pos;

		if (fetch->first || fetch->slice.len <= fetch->bytes_max) {
			ret = kbr_share_fetch_walk(&f, &pos, token, &aborted) ?: -EAGAIN;
			kbr_queue_unlock(queue);
			/* A retry passes a run of batches without jobs in longer steps. */
			want->least = max(want->least, size_mul(4, fetch->slice.pos - from));
		}
		if (ret <= 0)
			kbr_log_unmap(&fetch->slice);
	}
	kvfree(aborted.txn);
	if (kbr_share_part_relock(queue, sp, token) && ret < 0 && ret != -EAGAIN)
		kbr_share_part_unreadable(queue, sp, pos.offset, ret);
	return ret < 0 ? -EAGAIN : ret;
}

int kbr_share_holder_fetch(struct kbr_share_holder *holder, s32 partition, struct kbr_share_fetch *fetch)
{
	struct kbr_share_extent want = { .least = PAGE_SIZE, .most = fetch->bytes_max };
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_part *sp;
	int ret, tries = 8;

	kbr_queue_lock(queue);
	do {
		sp = kbr_share_part_find(queue, partition);
		ret = IS_ERR(sp) ? PTR_ERR(sp) : kbr_share_part_fetch(holder, sp, fetch, &want);
	} while (ret == -EAGAIN && --tries);
	if (ret == -EAGAIN)
		kbr_queue_wake(queue);
	kbr_queue_unlock(queue);
	if (ret <= 0)
		fetch->count = 0;
	return ret == -EAGAIN || ret == -EINPROGRESS ? 0 : ret;
}

/* ---- delivery to workers ---- */

/* In the attempt of an encoded job: it has to run alone. */
#define KBR_JOB_ALONE	(KBR_SHARE_DELIVERIES_MAX + 1)

/* The fixed part of an encoded job. The record's headers, key and value follow, each with a length prefix. */
struct kbr_job_head {
	__be32 partition;
	__be32 leader_epoch;
	__be16 attempt;
	__be64 offset;
	__be64 timestamp;
	__be32 headers_count;
} __packed;

static int kbr_job_put(struct kbr_wire_writer *w, u32 partition, const struct kbr_share_batch *batch, u16 attempt)
{
	const struct kbr_record *rec = &batch->rec;
	const struct kbr_job_head head = {
		cpu_to_be32(partition), cpu_to_be32(batch->header.leader_epoch), cpu_to_be16(attempt),
		cpu_to_be64(rec->offset), cpu_to_be64(rec->timestamp), cpu_to_be32(rec->headers_count),
	};
	size_t len = w->len;
	int err;

	kbr_put_raw(w, &head, sizeof(head));
	kbr_put_bytes(w, rec->headers, rec->headers_len);
	kbr_put_bytes(w, rec->key, rec->key_len);
	kbr_put_bytes(w, rec->value, rec->value_len);
	if (likely(!w->err))
		return 0;
	err = w->err == -EMSGSIZE ? -EFBIG : w->err;
	w->err = 0;
	w->len = len;
	return err;
}

static const u8 *kbr_job_get_bytes(struct kbr_wire_reader *r, u32 *len)
{
	const struct kbr_str bytes = kbr_get_nullable_bytes(r);

	*len = max(bytes.len, 0);
	return bytes.len < 0 ? NULL : (const u8 *)bytes.at;
}

bool kbr_job_get(struct kbr_wire_reader *r, struct kbr_job *job)
{
	const struct kbr_job_head *head = (const void *)r->at;
	struct kbr_record *rec = &job->rec;

	if (kbr_wire_reader_left(r) < sizeof(*head))
		return false;
	r->at += sizeof(*head);
	job->partition = be32_to_cpu(head->partition);
	job->leader_epoch = be32_to_cpu(head->leader_epoch);
	job->attempt = be16_to_cpu(head->attempt) & ~KBR_JOB_ALONE;
	job->alone = be16_to_cpu(head->attempt) & KBR_JOB_ALONE;
	rec->offset = be64_to_cpu(head->offset);
	rec->timestamp = be64_to_cpu(head->timestamp);
	rec->headers_count = be32_to_cpu(head->headers_count);
	rec->headers = kbr_job_get_bytes(r, &rec->headers_len);
	rec->key = kbr_job_get_bytes(r, &rec->key_len);
	rec->value = kbr_job_get_bytes(r, &rec->value_len);
	return !r->bad;
}

/* Return an upper bound for the size of @rec in the devices' record format. */
static size_t kbr_job_bytes(const struct kbr_record *rec)
{
	return ALIGN(sizeof(struct kbroker_record) + rec->key_len + rec->value_len + rec->headers_len +
		     rec->headers_count * sizeof(struct kbroker_header), KBROKER_JOB_ALIGN);
}

/* J11a: the job at @offset may kill its workers, or may have died with a job that does. */
static bool kbr_share_part_isolates(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset)
{
	const struct kbr_share_job *job = kbr_share_table_job(&sp->table, offset);

	return !job->answered && job->deliveries + 2 >= queue->config.rules.delivery_limit;
}

static int kbr_share_part_take(struct kbr_queue *queue, struct kbr_share_part *sp, u32 id,
			       const struct kbr_share_take *take, struct kbr_wire_writer *w)
{
	struct kbr_share_batch *own = NULL, *batch;
	size_t bytes = 0, begin = w->len;
	s64 offset = KBR_SHARE_NEVER;
	struct kbr_share_actor by;
	u32 taken = 0, steps = 0;
	u16 deliveries, attempt;
	int err = -EAGAIN;

	kbr_share_part_trim(queue, sp);
	while (taken < take->jobs_max && steps++ < KBR_SHARE_STEPS_MAX && !fatal_signal_pending(current)) {
		offset = kbr_share_part_peek(queue, sp, &deliveries);
		if (offset == KBR_SHARE_NEVER || (taken && deliveries))
			break;
		batch = kbr_share_part_seek(queue, sp, offset, &own);
		err = batch == ERR_PTR(-ENOMEM) && kbr_share_reader_starved(-ENOMEM) ? -ENOMEM : -EAGAIN;
		if (err == -ENOMEM)
			break;
		if (IS_ERR_OR_NULL(batch)) {
			if (batch != ERR_PTR(-ENOLCK) && xa_load(&queue->holders, id))
				continue;
			w->len = begin;
			taken = 0;
			goto out;
		}
		if (offset == kbr_share_table_unexamined(&sp->table)) {
			kbr_share_part_examine(queue, sp, offset, batch);
			if (kbr_share_table_peek(&sp->table, 0, &deliveries) != offset || (taken && deliveries))
				continue;
		}
		if (batch->rec.offset > offset) {
			kbr_share_part_skip(queue, sp, offset, batch->rec.offset);
			continue;
		}
		bytes += kbr_job_bytes(&batch->rec);
		if (taken && bytes > take->bytes_max)
			break;
		attempt = deliveries + (deliveries < KBR_SHARE_DELIVERIES_MAX);
		if (deliveries && take->company && kbr_share_part_isolates(queue, sp, offset)) {
			attempt |= KBR_JOB_ALONE;
			err = -EBUSY;
			if (take->company == KBR_TAKE_BUSY)
				break;
		}
		err = kbr_job_put(w, sp->part->index, batch, attempt);
		if (err == -EFBIG && !taken) {
			kbr_share_part_give_up(queue, sp, offset, batch, KBR_SHARE_RELEASE, "too large to forward");
			err = -EAGAIN;
		}
		if (err || (!taken && fatal_signal_pending(current)))
			break;
		by = kbr_queue_actor(queue, id, take->lock_ms);
		kbr_share_part_reserve(queue, sp, 1);
		kbr_share_table_acquire(&sp->table, offset, &by);
		taken++;
		if (deliveries)
			break;
	}
	if (!taken && offset != KBR_SHARE_NEVER && kbr_share_reader_starved(err))
		kbr_share_part_suspect(queue, sp, offset, -ENOMEM);
	kbr_queue_arm(queue, sp->table.due);
out:
	kbr_share_batch_free(own);
	return taken ?: err ?: -EAGAIN;
}

int kbr_queue_take(struct kbr_queue *queue, u32 id, const struct kbr_share_take *take, struct kbr_wire_writer *w)
{
	struct kbr_share_part *sp;
	unsigned long i;

	xa_for_each_start(&queue->parts, i, sp, queue->turn + 1)
		if (kbr_share_part_ready(queue, sp))
			goto found;
	xa_for_each_range(&queue->parts, i, sp, 0, queue->turn)
		if (kbr_share_part_ready(queue, sp))
			goto found;
	return 0;
found:
	queue->turn = i;
	return kbr_share_part_take(queue, sp, id, take, w);
}

/* Enter and examine the records up to @offset. Returns false if that job cannot be acquired. */
static bool kbr_share_part_reach(struct kbr_queue *queue, struct kbr_share_part *sp, s64 offset)
{
	struct kbr_share_batch *own = NULL, *batch = NULL;
	struct kbr_share_table *t = &sp->table;
	s64 at, gap = offset + 1 - t->next;
	u16 deliveries;

	/* Cancelling the empty range behind the job enters all offsets before that range. */
	if (gap > 0 && gap <= t->waiting_max + t->limit && kbr_share_part_reserve(queue, sp, gap))
		kbr_share_table_cancel(t, offset + 1, offset + 1, false);
	while (!IS_ERR(batch) && offset < t->next &&
	       (at = kbr_share_table_unexamined(t)) <= offset) {
		batch = kbr_share_part_seek(queue, sp, at, &own);
		if (!IS_ERR_OR_NULL(batch) && !kbr_share_part_examine(queue, sp, at, batch))
			break;
		cond_resched();
	}
	kbr_share_batch_free(own);
	return !IS_ERR(batch) && kbr_share_table_peek(t, offset, &deliveries) == offset;
}

bool kbr_share_holder_reclaim(struct kbr_share_holder *holder, s32 partition, s64 offset,
			      u16 attempt, u32 lock_ms)
{
	struct kbr_queue *queue = holder->queue;
	struct kbr_share_actor by;
	struct kbr_share_part *sp;
	bool available;

	kbr_queue_lock(queue);
	sp = kbr_share_part_find(queue, partition);
	available = !IS_ERR(sp) && kbr_share_part_reach(queue, sp, offset);
	if (available) {
		by = kbr_queue_actor(queue, holder->id, lock_ms);
		kbr_share_table_acquire(&sp->table, offset, &by);
		kbr_share_table_job(&sp->table, offset)->deliveries = attempt;
		kbr_queue_arm(queue, sp->table.due);
	}
	kbr_queue_unlock(queue);
	return available;
}
