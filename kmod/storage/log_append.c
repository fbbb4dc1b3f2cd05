// SPDX-License-Identifier: GPL-2.0-only
/*
 * Appends batches to a log: checks their producers, assigns offsets, writes them, and publishes the
 * new end. log.c explains the barriers (B) and (D).
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/sched.h>
#include <linux/sched/mm.h>

#include "base/limits.h"
#include "codec/txn_marker.h"
#include "storage/clean.h"
#include "storage/log_internal.h"

/* The state that the steps of one append share */
struct kbr_log_appending {
	struct kbr_append *append;
	unsigned int first;		/* earlier batches are duplicates */
	unsigned int markers;		/* control batches of transactions */
	bool producers;			/* sequences are to be checked */
	bool txns;			/* some batches belong to transactions */
	u8 *buf;			/* start of batch @first */
	size_t len;
	s64 end;			/* log end afterwards */
	s64 max_timestamp;
};

/*
 * Set the fields that the CRC covers before taking the lock, because the CRC is the most expensive step. From
 * here on, the verdicts' headers match what the log will contain.
 */
static int kbr_append_seal(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_append *append = a->append;
	bool append_time = READ_ONCE(log->config->append_time) && !append->as_follower && !append->mirror;
	size_t at = 0;
	unsigned int i;

	if (!append->batches || append->len > KBR_BATCH_BYTES_MAX)
		return -EFBIG;
	for (i = 0; i < append->batches; i++) {
		struct kbr_batch_verdict *v = &append->verdicts[i];
		struct kbr_batch *batch = &v->batch;
		void *buf = append->buf + at;

		if (WARN_ON_ONCE(batch->size > append->len - at))
			return -EINVAL;
		at += batch->size;
		if (unlikely(batch->attributes & (KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL)) &&
		    batch->producer_id >= 0) {
			a->txns = true;
			a->markers += !!(batch->attributes & KBR_BATCH_CONTROL);
		}
		if (append->as_follower)
			continue;
		if (append_time) {
			kbr_batch_set_append_time(buf, batch->size, append->now_ms);
			batch->attributes |= KBR_BATCH_APPEND_TIME;
			batch->max_timestamp = append->now_ms;
		} else if (batch->max_timestamp != v->max_timestamp) {
			kbr_batch_set_max_timestamp(buf, batch->size, v->max_timestamp);
			batch->max_timestamp = v->max_timestamp;
		}
		/* Only the leader checks sequences. */
		a->producers |= batch->producer_id >= 0;
	}
	append->log_append_time = append_time ? append->now_ms : -1;
	return WARN_ON_ONCE(at != append->len) ? -EINVAL : 0;
}

static int kbr_append_need_producers(struct kbr_log *log)
{
	if (!log->producers)
		log->producers = kbr_producer_table_create(&log->txns);
	return log->producers ? 0 : -ENOMEM;
}

/*
 * Reserve the memory for transaction state before anything is written, because that state must not be lost for
 * lack of memory. The leader has already checked a follower's batches.
 */
static noinline int kbr_append_expect_txns(struct kbr_log *log, struct kbr_log_appending *a)
{
	const struct kbr_append *append = a->append;
	unsigned int i;
	int err;

	err = kbr_append_need_producers(log);
	if (err)
		return err;
	kbr_producer_begin(log->producers);
	if (append->marker)
		err = kbr_producer_check_marker(log->producers, append->marker);
	for (i = 0; i < append->batches && !err && append->as_follower; i++) {
		const struct kbr_batch *batch = &append->verdicts[i].batch;

		if (batch->producer_id >= 0 &&
		    batch->attributes & (KBR_BATCH_TRANSACTIONAL | KBR_BATCH_CONTROL))
			err = kbr_producer_expect(log->producers, batch);
	}
	if (err)
		kbr_producer_abort(log->producers);
	return err;
}

/* Check the sequences of idempotent producers. Returns 0, 1 if all batches are duplicates, or an error. */
static noinline int kbr_append_check_producers(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_append *append = a->append;
	struct kbr_producer_hit hit = {};
	bool begun = false;
	unsigned int i;
	int err;

	for (i = 0; i < append->batches; i++) {
		const struct kbr_batch *batch = &append->verdicts[i].batch;

		if (batch->producer_id < 0)
			continue;
		err = kbr_append_need_producers(log);
		if (err)
			return err;
		if (!begun)
			kbr_producer_begin(log->producers);
		begun = true;
		err = kbr_producer_check(log->producers, batch, &hit);
		if (unlikely(err == KBR_PRODUCER_EARLIER))
			err = kbr_log_find_original_locked(log, batch, &hit);
		if (!err && batch->attributes & KBR_BATCH_TRANSACTIONAL) {
			if (append->from_zero)
				err = kbr_producer_check_first(log->producers, batch);
			err = err ?: kbr_producer_check_txn(log->producers, batch,
							    append->txn_owner, &append->txn_guard);
		}
		if (!err && unlikely(append->known_only) && kbr_producer_check_first(log->producers, batch))
			err = -ESRCH;
		if (err == 1 && i == a->first && !append->follows) {
			if (!i) {
				append->base_offset = hit.base_offset;
				if (append->log_append_time >= 0)
					append->log_append_time = hit.timestamp;
			}
			append->last_offset = hit.last_offset;
			a->first++;
			a->buf += batch->size;
			a->len -= batch->size;
		} else if (err) {
			kbr_producer_abort(log->producers);
			/* A duplicate that follows a new batch is out of order. */
			return err == 1 ? -EILSEQ : err;
		}
	}
	append->duplicate = a->first == append->batches;
	return append->duplicate;
}

/*
 * Returns 1 if the log has the batch at its origin, 0 if not, or an error. A leader uses each
 * offset only once in an epoch, so these two numbers identify the batch.
 */
static noinline int kbr_append_find_origin(struct kbr_log *log, struct kbr_append *append)
{
	struct kbr_origin *origin = append->origin;
	s64 last = origin->end - 1;
	s32 epoch = kbr_log_epoch_at(log, last);

	if (log->epoch < origin->epoch)
		return -EREMOTE;
	if (last >= log->end)
		return 0;
	if (last < kbr_log_start(log) || epoch < 0)
		return -ERANGE;
	if (epoch != origin->epoch)
		return 0;
	append->base_offset = last - append->verdicts->batch.last_offset_delta;
	append->last_offset = last;
	origin->found = true;
	return 1;
}

/* Assign offsets and the epoch on a leader; on a follower, check the offsets in the batches. */
static int kbr_append_stamp(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_append *append = a->append;
	u8 *buf = a->buf;
	unsigned int i;

	if (unlikely(log->epoch < 0) && !append->as_follower)
		return -EREMOTE;
	/* A repair may have truncated the log since the follower checked its end, which would leave a hole. */
	if ((append->as_follower || append->follows) && append->follows != log->end)
		return -ERANGE;
	if (append->cuts && READ_ONCE(*append->cuts) != append->cuts_seen)
		return -EIO;
	a->end = log->end;
	a->max_timestamp = -1;
	for (i = a->first; i < append->batches; i++) {
		struct kbr_batch *batch = &append->verdicts[i].batch;

		if (append->as_follower) {
			if (batch->base_offset < a->end)
				return -ERANGE;
		} else {
			if (unlikely(append->mirror) && batch->base_offset != a->end)
				return -ERANGE;
			batch->base_offset = a->end;
			batch->leader_epoch = log->epoch;
			kbr_batch_stamp(buf, a->end, log->epoch);
		}
		if (batch->base_offset > S64_MAX - 1 - batch->last_offset_delta)
			return -EFBIG;
		a->end = kbr_batch_last_offset(batch) + 1;
		a->max_timestamp = max(a->max_timestamp, batch->max_timestamp);
		buf += batch->size;
	}
	if (!a->first)
		append->base_offset = append->verdicts[0].batch.base_offset;
	append->last_offset = a->end - 1;
	return 0;
}

/*
 * A failed roll may have left a segment file behind. Remove it before another segment holds its offsets,
 * because Kafka would look for them in that file.
 */
static int kbr_append_clear_way(struct kbr_log *log)
{
	int err = 0;

	if (likely(log->half_made < 0))
		return 0;
	/* Keep the file if a later roll has created that segment. */
	if (kbr_log_active_locked(log)->base != log->half_made)
		err = kbr_log_unlink_empty(log, log->half_made);
	if (!err)
		log->half_made = -1;
	return err;
}

static noinline int kbr_log_load_first_timestamp(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_batch first;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	err = kbr_segment_header(files->log, 0, seg->size, &first);
	kbr_files_put(files);
	WRITE_ONCE(seg->first_timestamp, err ? -1 : first.max_timestamp);
	return 0;
}

/* Returns the active segment's age for segment.ms, relative to a record's @timestamp; -1 if it is empty. */
static s64 kbr_log_age_ms_locked(struct kbr_log *log, s64 timestamp, s64 now_ms)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);

	if (!seg->size)
		return -1;
	if (unlikely(seg->first_timestamp == KBR_TIME_UNKNOWN) &&
	    kbr_log_load_first_timestamp(log, seg))
		return -1;
	if (seg->first_timestamp < 0)
		return max_t(s64, now_ms - seg->created_ms, 0);
	return timestamp < seg->first_timestamp ? 0 : timestamp - seg->first_timestamp;
}

/* The arrivals that a leader reports for one of its segments can differ by this much. */
#define KBR_APPEND_AGE_ERROR_MS	60000

/* When the batches of @append reached the leader */
static s64 kbr_append_arrived_ms(const struct kbr_append *append)
{
	return max(append->now_ms - append->age_ms, 0LL);
}

/* Kafka's conditions for a new segment */
static bool kbr_append_must_roll(struct kbr_log *log, const struct kbr_log_appending *a)
{
	const struct kbr_log_config *config = log->config;
	struct kbr_segment *seg = kbr_log_active_locked(log);
	s64 arrived_ms = kbr_append_arrived_ms(a->append);
	s64 age = kbr_log_age_ms_locked(log, a->max_timestamp, arrived_ms);
	s64 segment_ms = kbr_log_segment_ms(config);
	u32 bytes_max = min_t(u32, READ_ONCE(config->segment_bytes), KBR_SEGMENT_BYTES_MAX);

	/* A copy must not put records into one segment that have arrived far apart. */
	if (unlikely(a->append->age_ms) && arrived_ms - seg->created_ms > KBR_APPEND_AGE_ERROR_MS) {
		if (!kbr_clean_may_merge(log, seg->created_ms, arrived_ms))
			return seg->size;
		age = max(age, arrived_ms - seg->created_ms);
	}
	return seg->size &&
	       (seg->size + a->len > bytes_max ||
		age > segment_ms - min_t(s64, seg->jitter_ms, segment_ms) ||
		kbr_segment_index_full(log, seg) ||
		(a->markers && kbr_aborts_full_locked(log, seg, a->markers)) ||
		a->end - 1 - seg->base > S32_MAX);
}

static int kbr_append_make_room(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);
	int err;

	if (kbr_append_must_roll(log, a)) {
		err = kbr_log_roll_locked(log);
		log->roll_failed = err;
		if (err)
			return err;
		seg = kbr_log_active_locked(log);
	}
	return a->end - 1 - seg->base > S32_MAX ? -EFBIG : 0;
}

/* Update the transaction state for the control batch at @buf in @seg. @given is kbr_append.marker. */
static void kbr_append_note_marker(struct kbr_log *log, struct kbr_segment *seg,
				   const struct kbr_batch *batch, const void *buf,
				   const struct kbr_txn_marker *given)
{
	struct kbr_txn_marker marker;
	bool known = kbr_txn_marker_parse(batch, buf, &marker) > 0;
	s64 first;

	marker.raised = given && given->raised;
	if (kbr_producer_end(log->producers, batch, known ? &marker : NULL, &first) || first < 0 ||
	    !known || marker.commit)
		return;
	kbr_aborts_add_locked(log, seg, &(struct kbr_txn_aborted) {
		.producer = batch->producer_id,
		.first = first,
		.last = kbr_batch_last_offset(batch),
		.stable = min(kbr_txn_open_first(&log->txns), kbr_batch_last_offset(batch) + 1),
	});
}

/* Update indexes, producers and epochs for the written batches. Nothing here can fail the append. */
static void kbr_append_note(struct kbr_log *log, struct kbr_segment *seg,
			    struct kbr_log_appending *a)
{
	const struct kbr_append *append = a->append;
	const u8 *buf = a->buf;
	/* If the log begins with a gap from compaction, the first epoch includes that gap. */
	s64 begin = log->start == log->end ? log->start : S64_MAX;
	u32 pos = seg->size;
	unsigned int i;

	for (i = a->first; i < append->batches; i++, begin = S64_MAX) {
		const struct kbr_batch *batch = &append->verdicts[i].batch;

		kbr_segment_note_batch(log, seg, batch, pos);
		/* without memory an epoch or a producer is forgotten until the next start */
		kbr_log_note_epoch_locked(log, batch->leader_epoch, min(batch->base_offset, begin));
		if (batch->producer_id >= 0 && !kbr_append_need_producers(log)) {
			if (unlikely(batch->attributes & KBR_BATCH_CONTROL))
				kbr_append_note_marker(log, seg, batch, buf, a->append->marker);
			else
				kbr_producer_update(log->producers, batch);
		}
		pos += batch->size;
		buf += batch->size;
	}
}

/* @seg needs a sync: keep its files open until then. True: the reference to @files was taken over. */
static bool kbr_log_pin(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files)
{
	lockdep_assert_held(&log->tail.lock);
	if (seg->pin)
		return false;
	kref_get(&seg->ref);
	seg->pin = files;
	list_add_tail(&seg->dirty, &log->dirty);
	return true;
}

/* Publish an append to readers and to the syncer. Consumes the reference to @files. */
static void kbr_log_publish_end(struct kbr_log *log, struct kbr_segment *seg,
				struct kbr_files *files, s64 end, u32 len)
{
	struct kbr_log_border *border;
	bool pinned;

	lockdep_assert_held(&log->lock);
	log->snapshot_behind += len;
	kbr_log_env_add_unsynced(log->env, len);
	write_seqlock(&log->tail);
	smp_store_release(&seg->size, seg->size + len);	/* (D) */
	border = &log->borders[log->borders_at++ % KBR_LOG_BORDERS];
	border->offset = end;
	border->pos = seg->size;
	smp_store_release(&log->end, end);		/* (B) */
	smp_store_release(&log->size, log->size + len);	/* (E), after the end */
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes + len);
	pinned = kbr_log_pin(log, seg, files);
	write_sequnlock(&log->tail);
	if (!pinned)
		kbr_files_put(files);
}

void kbr_log_note_cut_back_locked(struct kbr_log *log, struct kbr_segment *seg,
				  struct kbr_files *files)
{
	bool pinned;

	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	seg->cut_back = true;
	pinned = kbr_log_pin(log, seg, files);
	write_sequnlock(&log->tail);
	if (!pinned)
		kbr_files_put(files);
	kbr_log_request_sync(log, 0);
}

/* Truncate the remains of a failed write, which recovery would otherwise find. Consumes the reference to @files. */
static void kbr_append_cut_back(struct kbr_log *log, struct kbr_segment *seg,
				struct kbr_files *files, s64 written_ms)
{
	if (kbr_file_shorten(files->log, seg->size, written_ms))
		WRITE_ONCE(log->stopped, -EIO);
	else
		kbr_prealloc_forget(log);
	kbr_log_note_cut_back_locked(log, seg, files);
}

/* Give @seg, whose @file had the time @written_ms, the age of the batches that were just copied. */
static noinline void kbr_append_backdate(struct kbr_segment *seg, struct kbr_file *file,
					 const struct kbr_append *append, s64 written_ms)
{
	s64 ms = kbr_append_arrived_ms(append);

	if (!seg->size)
		seg->created_ms = ms;
	kbr_file_set_mtime(file, seg->size ? max(ms, written_ms) : ms);
}

static int kbr_append_write(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);
	struct kbr_files *files = kbr_files_get(log, seg);
	s64 written_ms;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	if (unlikely(a->markers)) {
		err = kbr_aborts_reserve_locked(log, seg, a->markers);
		if (err) {
			kbr_files_put(files);
			return err;
		}
	}
	written_ms = kbr_file_mtime_ms(files->log);
	files->log->privileged = a->append->privileged;
	err = kbr_file_write(files->log, a->buf, a->len, seg->size);
	files->log->privileged = false;
	if (err) {
		kbr_append_cut_back(log, seg, files, written_ms);
		return err;
	}
	kbr_append_note(log, seg, a);
	kbr_prealloc_count(&log->prealloc, a->len);
	if (unlikely(a->append->age_ms))
		kbr_append_backdate(seg, files->log, a->append, written_ms);
	else if (unlikely(kbr_prealloc_is_wanted(&log->prealloc, log->env->prealloc_appends)) &&
		 seg->size + a->len > log->prealloc_end)
		kbr_prealloc_extend(log, files->log, seg->size + a->len);
	/* Start writeback before publishing, so that its error is recorded before a round covers these bytes. */
	if (unlikely(a->len > KBR_JOURNAL_SMALL) && a->append->syncs)
		kbr_file_start_sync(files->log, seg->size, a->len);
	if (unlikely(a->len > KBR_JOURNAL_SMALL))
		WRITE_ONCE(log->had_large, true);
	kbr_log_publish_end(log, seg, files, a->end, a->len);
	return 0;
}

/* Can the batch overwrite preallocated zeros without opening a file or allocating memory? */
static bool kbr_append_is_simple(struct kbr_log *log, const struct kbr_log_appending *a)
{
	const struct kbr_segment *seg = kbr_log_active_locked(log);

	return seg->size && seg->size + a->len <= log->prealloc_end && log->half_made < 0 &&
	       seg->first_timestamp != KBR_TIME_UNKNOWN && !kbr_append_must_roll(log, a) &&
	       kbr_segment_can_note(log) && log->epoch <= kbr_log_last_epoch(log);
}

/* See kbr_append.atomic. Errors are left to the append that follows an -EAGAIN. */
static int kbr_append_atomic(struct kbr_log *log, struct kbr_log_appending *a)
{
	struct kbr_files *files = NULL;
	struct kbr_segment *seg;
	int err = -EAGAIN;

	if (a->append->batches != 1 || a->append->verdicts->batch.producer_id >= 0 || !mutex_trylock(&log->lock))
		return err;
	seg = kbr_log_active_locked(log);
	if (!READ_ONCE(log->stopped) && !kbr_append_stamp(log, a) && kbr_append_is_simple(log, a))
		files = kbr_files_lookup(seg);
	/* The cache keeps a reference of its own while the lock is held, so no put closes a file. */
	if (files && kbr_file_write_cached(files->log, a->buf, a->len, seg->size)) {
		kbr_append_note(log, seg, a);
		kbr_prealloc_count(&log->prealloc, a->len);
		kbr_log_publish_end(log, seg, files, a->end, a->len);
		err = 0;
	} else if (files) {
		kbr_files_put(files);
	}
	mutex_unlock(&log->lock);
	return err;
}

static int kbr_log_try_append(struct kbr_log *log, struct kbr_append *append, bool interruptible)
{
	struct kbr_log_appending a = {
		.append = append,
		.buf = append->buf,
		.len = append->len,
	};
	int err;

	append->duplicate = false;
	err = kbr_append_seal(log, &a);
	if (err)
		return err;
	if (append->atomic)
		return kbr_append_atomic(log, &a);
	if (interruptible) {
		if (mutex_lock_interruptible(&log->lock))
			return -EINTR;
	} else {
		mutex_lock(&log->lock);
	}
	err = READ_ONCE(log->stopped);
	if (!err && unlikely(append->origin))
		err = kbr_append_find_origin(log, append);
	if (!err && unlikely(a.txns) && (append->as_follower || append->marker))
		err = kbr_append_expect_txns(log, &a);
	else if (!err && a.producers)
		err = kbr_append_check_producers(log, &a);
	if (err) {
		/* 1 means that all batches are duplicates, which is a success. */
		mutex_unlock(&log->lock);
		return min(err, 0);
	}
	if (unlikely(a.txns))
		WRITE_ONCE(log->transactional, true);
	err = kbr_append_stamp(log, &a);
	if (!err)
		err = kbr_append_clear_way(log);
	if (!err)
		err = kbr_append_make_room(log, &a);
	if (!err)
		err = kbr_append_write(log, &a);
	if (err && log->producers)
		kbr_producer_abort(log->producers);
	else if (unlikely(a.txns) && log->producers)
		kbr_producer_begin(log->producers);	/* a follower's next append may check nothing */
	mutex_unlock(&log->lock);
	return err;
}

int kbr_log_append(struct kbr_log *log, struct kbr_append *append, bool interruptible)
{
	/* An append's allocations outlive the writer's cgroup, so they are charged to the root cgroup. */
	struct mem_cgroup *old_memcg = set_active_memcg(log->env->dir->memcg);
	unsigned int room;
	int err;

	do {
		room = READ_ONCE(log->env->room);
		err = kbr_log_try_append(log, append, interruptible);
	} while (kbr_log_made_room(log->env, err, room));
	set_active_memcg(old_memcg);
	return err;
}

static int kbr_log_try_room(struct kbr_log *log, const void *buf, size_t len)
{
	struct kbr_segment *seg;
	struct kbr_files *files;
	s64 written_ms;
	int err;

	mutex_lock(&log->lock);
	err = READ_ONCE(log->stopped);
	if (!err && log->roll_failed) {
		err = kbr_log_roll_locked(log);
		log->roll_failed = err;
	}
	if (err)
		goto out;
	seg = kbr_log_active_locked(log);
	files = kbr_files_get(log, seg);
	if (IS_ERR(files)) {
		err = PTR_ERR(files);
		goto out;
	}
	written_ms = kbr_file_mtime_ms(files->log);
	err = kbr_file_write(files->log, buf, len, seg->size);
	kbr_append_cut_back(log, seg, files, written_ms);
out:
	mutex_unlock(&log->lock);
	return err;
}

int kbr_log_check_room(struct kbr_log *log, const void *buf, size_t len)
{
	unsigned int room;
	int err;

	do {
		room = READ_ONCE(log->env->room);
		err = kbr_log_try_room(log, buf, len);
	} while (kbr_log_made_room(log->env, err, room));
	return err;
}
