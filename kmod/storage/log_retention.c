// SPDX-License-Identifier: GPL-2.0-only
/*
 * Removes the oldest records of a log: retention, local retention and delete-records.
 *
 * Old segments leave the list at once, under the append lock. Their files are
 * renamed and unlinked later, without the lock, one after the other; each
 * rename is synced before the next, so that the segments that are left after a
 * crash have no gap.
 *
 * The mtime of a segment's file is the time at which its last record reached the leader. Whatever
 * copies or shortens the file keeps that time; see kbr_log_is_aged().
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "base/clock.h"
#include "storage/log_internal.h"

/* The snapshot is last, because it describes the records before the segment; see kbr_log_unlink_empty(). */
static const char * const kbr_log_suffixes[] = {
	KBR_SUFFIX_LOG, KBR_SUFFIX_INDEX, KBR_SUFFIX_TIME, KBR_SUFFIX_TXN, KBR_SUFFIX_SUM,
	KBR_SUFFIX_COMMITTED, KBR_SUFFIX_SNAPSHOT,
};

/* Move segments @from..@to - 1 from the segment list to @log->doomed. */
static int kbr_log_drop_locked(struct kbr_log *log, unsigned int from, unsigned int to, s64 now_ms)
{
	struct kbr_segment_list *old = kbr_log_list_locked(log), *list;
	unsigned int i;

	lockdep_assert_held(&log->lock);
	list = kbr_log_list_alloc(old->count - (to - from));
	if (!list)
		return -ENOMEM;
	memcpy(list->seg, old->seg, from * sizeof(*list->seg));
	memcpy(&list->seg[from], &old->seg[to], (old->count - to) * sizeof(*list->seg));
	for (i = from; i < to; i++) {
		struct kbr_segment *seg = old->seg[i];

		kbr_log_forget_unsynced_locked(log, seg);
		kbr_files_detach(log, seg);
		seg->created_ms = now_ms;
		list_add_tail(&seg->doomed, &log->doomed);
		WRITE_ONCE(log->size, log->size - seg->size);
	}
	kbr_log_set_list_locked(log, list);
	return 0;
}

static int kbr_log_unlink_files(struct kbr_log *log, s64 base, const char *suffix,
				unsigned int count)
{
	unsigned int i;
	int err = 0;

	for (i = 0; i < count; i++) {
		char *path = kasprintf(GFP_KERNEL, "%s/%020lld%s%s", log->name, base,
				       kbr_log_suffixes[i], suffix);
		int e = path ? kbr_dir_unlink(log->env->dir, path) : -ENOMEM;

		kfree(path);
		if (e && e != -ENOENT)
			err = err ?: e;
	}
	return err;
}

int kbr_log_unlink_segment(struct kbr_log *log, s64 base, const char *suffix)
{
	return kbr_log_unlink_files(log, base, suffix, ARRAY_SIZE(kbr_log_suffixes));
}

int kbr_log_unlink_empty(struct kbr_log *log, s64 base)
{
	return kbr_log_unlink_files(log, base, "", ARRAY_SIZE(kbr_log_suffixes) - 1);
}

/* Durably add the suffix ".deleted" to all files of a removed segment. */
static int kbr_log_rename_segment(struct kbr_log *log, s64 base)
{
	unsigned int i;
	int err = 0;

	for (i = 0; i < ARRAY_SIZE(kbr_log_suffixes) && !err; i++) {
		char *from = kbr_segment_path(log, base, kbr_log_suffixes[i]);
		char *to = from ? kasprintf(GFP_KERNEL, "%s" KBR_SUFFIX_DELETED, from) : NULL;

		err = to ? kbr_dir_rename(log->env->dir, from, to) : -ENOMEM;
		if (err == -ENOENT)
			err = 0;
		kfree(from);
		kfree(to);
	}
	return err ?: kbr_dir_sync(log->env->dir, log->name);
}

/* Returns a removed segment that still needs renaming, or else one whose delete delay has passed. */
static struct kbr_segment *kbr_log_next_doomed(struct kbr_log *log, s64 now_ms)
{
	s64 delay = READ_ONCE(log->config->file_delete_delay_ms);
	struct kbr_segment *seg, *found = NULL;

	mutex_lock(&log->lock);
	list_for_each_entry(seg, &log->doomed, doomed) {
		if (!seg->renamed) {
			found = seg;
			break;
		}
		if (!found && now_ms - seg->created_ms >= delay)
			found = seg;
	}
	mutex_unlock(&log->lock);
	return found;
}

static int kbr_log_reap(struct kbr_log *log, s64 now_ms)
{
	struct kbr_segment *seg;
	int err = 0;

	/* No other thread takes segments off the doomed list, so @seg stays valid. */
	while (!err && (seg = kbr_log_next_doomed(log, now_ms))) {
		if (!seg->renamed) {
			err = kbr_log_rename_segment(log, seg->base);
			if (err)
				break;
			mutex_lock(&log->lock);
			seg->renamed = true;
			mutex_unlock(&log->lock);
			continue;
		}
		err = kbr_log_unlink_segment(log, seg->base, KBR_SUFFIX_DELETED);
		if (err)
			break;
		mutex_lock(&log->lock);
		list_del_init(&seg->doomed);
		mutex_unlock(&log->lock);
		kbr_segment_put(seg);
	}
	return err;
}

int kbr_log_unlink_doomed(struct kbr_log *log)
{
	if (list_empty(&log->doomed))
		return 0;
	/* S64_MAX makes every delete delay count as passed. */
	return kbr_log_reap(log, S64_MAX);
}

s64 kbr_log_written_ms(struct kbr_log *log, struct kbr_segment *seg)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	s64 timestamp;

	if (IS_ERR(files))
		return S64_MAX;
	timestamp = kbr_file_mtime_ms(files->log);
	kbr_files_put(files);
	return timestamp;
}

/* Like kbr_log_written_ms(), but cached, so that checks do not open files while appends wait. */
static s64 kbr_log_successor_ms(struct kbr_log *log, const struct kbr_segment_list *list,
				unsigned int i)
{
	struct kbr_segment *seg = list->seg[i];
	s64 ms = (s64)seg->written_s * MSEC_PER_SEC ?: kbr_log_written_ms(log, seg);

	if (i + 1 < list->count && ms > 0 && ms < (s64)U32_MAX * MSEC_PER_SEC)
		seg->written_s = DIV_ROUND_UP_ULL(ms, MSEC_PER_SEC);
	return ms;
}

s64 kbr_log_largest_timestamp(struct kbr_log *log, struct kbr_segment *seg)
{
	if (!kbr_segment_load_times(log, seg) && seg->max_timestamp >= 0)
		return seg->max_timestamp;
	/* If no record has a timestamp, use the file's mtime, as Kafka does. */
	return kbr_log_written_ms(log, seg);
}

static bool kbr_log_is_older(s64 ms, s64 now_ms, s64 retention_ms)
{
	return ms < now_ms && now_ms - ms > retention_ms;
}

/* Is @ms, a time of segment @i, older than @retention_ms, however the clock has jumped since? */
static bool kbr_log_has_aged(struct kbr_log *log, const struct kbr_segment_list *list,
			     unsigned int i, s64 ms, s64 now_ms, s64 retention_ms)
{
	while (kbr_log_is_older(ms, now_ms, retention_ms)) {
		if (kbr_log_is_older(kbr_clock_jumps_correct(&log->env->jumps, ms), now_ms, retention_ms))
			return true;
		/*
		 * A machine that always boots in 1970 repeats the same times, so any timestamp may be from the
		 * last boot. But a segment is at least as old as its successors, so check their mtimes.
		 */
		if (++i == list->count)
			break;
		ms = kbr_log_successor_ms(log, list, i);
	}
	return false;
}

/* Are both the newest timestamp of segment @i and its last arrival older than @limit_ms? */
static bool kbr_log_is_aged(struct kbr_log *log, const struct kbr_segment_list *list,
			    unsigned int i, s64 now_ms, s64 limit_ms)
{
	s64 ms = kbr_log_largest_timestamp(log, list->seg[i]);

	if (!kbr_log_has_aged(log, list, i, ms, now_ms, limit_ms))
		return false;
	if (kbr_log_has_aged(log, list, i, kbr_log_written_ms(log, list->seg[i]), now_ms, limit_ms))
		return true;
	/*
	 * A crash or a clock that was ahead can leave a file with too late a time. Its records
	 * arrived before those of the next segment that is not from the future.
	 */
	while (++i < list->count) {
		ms = kbr_log_successor_ms(log, list, i);
		if (ms <= now_ms)
			return kbr_log_has_aged(log, list, i, ms, now_ms, limit_ms);
	}
	return false;
}

/* The offset from which @holds keep records at any age, if the topic has @retention_ms */
static s64 kbr_log_unlimited(const struct kbr_log *log, const struct kbr_log_holds *holds,
			     s64 retention_ms)
{
	return retention_ms == READ_ONCE(log->config->chosen_ms) ? S64_MAX : holds->unlimited;
}

/* Has segment @i of @list, which ends at @next, expired in spite of @holds? */
static bool kbr_log_is_expired(struct kbr_log *log, const struct kbr_segment_list *list,
			       unsigned int i, s64 next, struct kbr_log_holds *holds, s64 now_ms)
{
	s64 hold_ms = next > holds->limited ? READ_ONCE(log->config->hold_ms) : 0;
	s64 retention_ms = READ_ONCE(log->config->retention_ms);

	if (retention_ms < 0 || !kbr_log_is_aged(log, list, i, now_ms, retention_ms))
		return false;
	if (next <= kbr_log_unlimited(log, holds, retention_ms) && hold_ms >= 0 &&
	    (hold_ms <= retention_ms || kbr_log_is_aged(log, list, i, now_ms, hold_ms)))
		return true;
	holds->overdue = holds->overdue ?: next;
	return false;
}

/* May local retention remove segment @i of @list, which ends at @next? @total is the log's size. */
static bool kbr_log_is_evictable(struct kbr_log *log, const struct kbr_segment_list *list,
				 unsigned int i, s64 next, u64 total, s64 now_ms)
{
	s64 bytes = READ_ONCE(log->config->local_retention_bytes);
	s64 ms = READ_ONCE(log->config->local_retention_ms);
	struct kbr_segment *seg = list->seg[i];
	s64 newest;

	if (next > kbr_log_evictable(log))
		return false;
	if (bytes == -2)
		bytes = READ_ONCE(log->config->retention_bytes);
	if (ms == -2)
		ms = READ_ONCE(log->config->retention_ms);
	if (bytes >= 0 && total - seg->size >= (u64)bytes)
		return true;
	if (ms < 0)
		return false;
	/* One record from the future must not keep the whole log on the disk. */
	newest = kbr_log_largest_timestamp(log, seg);
	if (newest > now_ms)
		newest = kbr_log_written_ms(log, seg);
	else if (READ_ONCE(log->config->local_retention_ms) == -2)
		return kbr_log_is_aged(log, list, i, now_ms, ms);
	return kbr_log_has_aged(log, list, i, newest, now_ms, ms);
}

/* The end of the records of @age if they are older than @retention_ms by this clock, or else -1 */
static s64 kbr_log_aged_end(struct kbr_log *log, const struct kbroker_tier_age *age, s64 now_ms,
			    s64 retention_ms)
{
	s64 ms = kbr_clock_jumps_correct(&log->env->jumps, age->newest_ms);

	return age->end > 0 && kbr_log_is_older(ms, now_ms, retention_ms) ? age->end : -1;
}

/* Apply retention.ms to the remote records. The service removes them once the floor has passed. */
static void kbr_log_expire_remote_locked(struct kbr_log *log, struct kbr_log_holds *holds,
					 s64 now_ms)
{
	s64 retention_ms = READ_ONCE(log->config->retention_ms);
	s64 hold_ms = READ_ONCE(log->config->hold_ms), expired, end;
	const struct kbr_log_remote *remote = log->tier.remote;

	if (!remote || !kbr_log_tier_is_current(log) || !READ_ONCE(log->config->retain) ||
	    retention_ms < 0)
		return;
	expired = min(kbr_log_aged_end(log, &remote->expired, now_ms, retention_ms), log->start);
	end = min(expired, holds->limited);
	if (hold_ms >= 0 && end < expired)
		end = max(end, kbr_log_aged_end(log, &remote->overdue, now_ms,
						max(retention_ms, hold_ms)));
	end = min3(end, expired, kbr_log_unlimited(log, holds, retention_ms));
	if (max(end, log->tier.floor) < expired)
		holds->overdue = expired;
	kbr_log_raise_floor_locked(log, end ?: -1);
}

/*
 * Have the remote records before segment @i expired, although the service cannot list them? They
 * were appended before its last write, and their timestamps were at most so far ahead of that.
 */
static bool kbr_log_unlisted_expired(struct kbr_log *log, const struct kbr_segment_list *list,
				     unsigned int i, s64 now_ms)
{
	u64 ms = (u64)READ_ONCE(log->config->retention_ms) +
		 READ_ONCE(log->config->timestamp_after_max_ms);

	return kbr_log_tier_is_current(log) && log->tier.state == KBROKER_REMOTE_STATE_FAILING &&
	       !log->tier.oldest_ms && ms <= S64_MAX &&
	       kbr_log_has_aged(log, list, i, kbr_log_written_ms(log, list->seg[i]), now_ms, ms);
}

/*
 * Returns the number of segments at the log's start that are due for deletion. The floor passes
 * those that have expired, and stays below those that only move to remote storage.
 */
static unsigned int kbr_log_count_due_locked(struct kbr_log *log, s64 hw,
					     struct kbr_log_holds *holds, s64 now_ms)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);
	s64 retention_bytes = READ_ONCE(log->config->retention_bytes);
	u64 total = log->size;
	unsigned int i;

	for (i = 0; i < list->count; i++) {
		struct kbr_segment *seg = list->seg[i];
		bool active = i == list->count - 1, due;
		s64 next = active ? log->end : list->seg[i + 1]->base;

		if (next > hw || (active && !seg->size))
			break;
		due = next <= log->start;
		if (!due && READ_ONCE(log->config->retain)) {
			if (retention_bytes >= 0 && total >= (u64)retention_bytes)
				due = total - retention_bytes >= seg->size;
			/* Remote records that have not expired keep those after them. */
			if (!due && (!log->tier.active ||
				     kbr_log_unlisted_expired(log, list, i, now_ms) ||
				     max(log->tier.floor, 0LL) >= max(seg->base, log->start)))
				due = kbr_log_is_expired(log, list, i, next, holds, now_ms);
			if (due)
				kbr_log_raise_floor_locked(log, next);
		}
		if (!due && !kbr_log_is_evictable(log, list, i, next, total, now_ms))
			break;
		total -= seg->size;
	}
	return i;
}

/* Count the segments to delete. Rolls the log if all are due, or if the active segment is too old. */
static int kbr_log_plan_locked(struct kbr_log *log, s64 hw, struct kbr_log_holds *holds,
			       s64 now_ms, s64 *first)
{
	s64 segment_ms = kbr_log_segment_ms(log->config);
	struct kbr_segment *seg = kbr_log_active_locked(log);
	unsigned int due;
	int err;

	if (log->producers) {
		kbr_producer_expire(log->producers, kbr_clock_mono_ms(), log->env->producer_expiration_ms);
		if (!kbr_producer_table_count(log->producers)) {
			kbr_producer_table_destroy(log->producers);
			log->producers = NULL;
		}
	}
	/*
	 * Roll an old segment that no append has rolled, so that it is scrubbed and compacted like the others.
	 * Its creation time decides, because record timestamps are arbitrary. The next call retries a failure.
	 */
	if (now_ms - seg->created_ms > segment_ms - min_t(s64, seg->jitter_ms, segment_ms))
		kbr_log_roll_locked(log);
	kbr_log_expire_remote_locked(log, holds, now_ms);
	due = kbr_log_count_due_locked(log, min(hw, log->end), holds, now_ms);
	if (due == kbr_log_list_locked(log)->count) {
		err = kbr_log_roll_locked(log);
		if (err)
			return err;
	}
	*first = kbr_log_list_locked(log)->seg[due]->base;
	return due;
}

/* A failed log loses segments only to make room for its replay, and none that this writes to. */
static int kbr_log_plan_failed_locked(struct kbr_log *log, s64 hw, struct kbr_log_holds *holds,
				      s64 now_ms, s64 *first)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);
	unsigned int due;

	if (!kbr_log_awaits_replay(log))
		return 0;
	due = kbr_log_count_due_locked(log, min(hw, log->journal->fixed), holds, now_ms);
	due = min(due, list->count - 1);
	*first = list->seg[due]->base;
	return due;
}

/* The log starts at @start now. */
static void kbr_log_raise_start_locked(struct kbr_log *log, s64 start)
{
	kbr_log_publish_start(log, start);
	/* If this fails, the epoch history is merely longer than necessary. */
	kbr_log_trim_epochs_locked(log);
}

/* Take the segments below @first out of the log. */
static int kbr_log_drop_below_locked(struct kbr_log *log, s64 first, s64 now_ms)
{
	struct kbr_segment_list *list = kbr_log_list_locked(log);
	unsigned int due = 0;
	int err;

	/* A truncation may have removed segments meanwhile. */
	while (due + 1 < list->count && list->seg[due + 1]->base <= first)
		due++;
	if (!due || kbr_log_has_entries_below(log, first))
		return 0;
	first = list->seg[due]->base;
	kbr_log_raise_start_locked(log, max(log->start, first));
	err = kbr_log_drop_locked(log, 0, due, now_ms);
	if (err)
		return err;
	kbr_log_skip_synced_locked(log, first);
	return due;
}

/*
 * After a crash, a start takes removed segments for damage if partition.metadata is missing, too.
 * So restore that file, unless the segment at @first, which is to stay, is really lost.
 */
static void kbr_log_restore_metadata(struct kbr_log *log, s64 first)
{
	const u8 *id = log->env->topic_id ? log->env->topic_id(log) : NULL;
	char *path;

	if (!id || !kbr_dir_is_exposed(log->env->dir))
		return;
	path = kbr_segment_path(log, first, KBR_SUFFIX_LOG);
	/* An error must not stop retention, which may have to free the disk. */
	if (path && kbr_dir_file_size(log->env->dir, path) >= 0)
		kbr_log_check_metadata(log, id);
	kfree(path);
}

static int kbr_log_remove_due(struct kbr_log *log, s64 hw, struct kbr_log_holds *holds, s64 now_ms)
{
	s64 first;
	int ret;

	mutex_lock(&log->lock);
	ret = READ_ONCE(log->stopped) ? kbr_log_plan_failed_locked(log, hw, holds, now_ms, &first) :
					kbr_log_plan_locked(log, hw, holds, now_ms, &first);
	mutex_unlock(&log->lock);
	if (ret <= 0)
		return ret;
	/* A replay would create the segments again. */
	ret = kbr_log_has_entries_below(log, first) ? kbr_log_leave_journal(log) : 0;
	ret = ret ?: kbr_log_secure_producers(log, first);
	if (ret)
		return ret == -EAGAIN ? 0 : ret;
	kbr_log_restore_metadata(log, first);
	mutex_lock(&log->lock);
	ret = kbr_log_drop_below_locked(log, first, now_ms);
	mutex_unlock(&log->lock);
	return ret;
}

static bool kbr_log_begin_retaining(struct kbr_log *log)
{
	bool begun;

	mutex_lock(&log->lock);
	begun = !log->retaining;
	WRITE_ONCE(log->retaining, true);
	mutex_unlock(&log->lock);
	return begun;
}

int kbr_log_release(struct kbr_log *log, s64 hw, struct kbr_log_holds *holds, s64 now_ms,
		    bool at_once)
{
	struct kbr_cleaner *cleaner;
	int removed, err;

	while (!kbr_log_begin_retaining(log))
		wait_var_event(&log->retaining, !READ_ONCE(log->retaining));
	cleaner = kbr_clean_lock(log);
	removed = kbr_clean_settle(log) ?: kbr_log_remove_due(log, hw, holds, now_ms);
	/* S64_MAX makes every delete delay count as passed. */
	err = kbr_log_reap(log, at_once ? S64_MAX : now_ms);
	kbr_clean_unlock(cleaner);

	mutex_lock(&log->lock);
	WRITE_ONCE(log->retaining, false);
	mutex_unlock(&log->lock);
	smp_mb();	/* pairs with the one in prepare_to_wait() above */
	wake_up_var(&log->retaining);
	return removed < 0 ? removed : err ?: removed;
}

int kbr_log_retain(struct kbr_log *log, s64 hw, s64 now_ms)
{
	return kbr_log_release(log, hw, &KBR_LOG_NO_HOLDS, now_ms, false);
}

int kbr_log_begin_at_locked(struct kbr_log *log, s64 offset)
{
	int err = READ_ONCE(log->stopped) ?: kbr_log_cut_locked(log, 0, offset, 0);

	if (!err)
		kbr_log_raise_start_locked(log, offset);
	return err;
}

int kbr_log_set_start(struct kbr_log *log, s64 offset)
{
	int err = 0;

	mutex_lock(&log->lock);
	/* The synced end does not change, because records below the start are still in their file. */
	if (offset > log->end)
		err = -ERANGE;
	else if (offset > log->start)
		kbr_log_raise_start_locked(log, offset);
	mutex_unlock(&log->lock);
	return err;
}
