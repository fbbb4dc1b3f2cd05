// SPDX-License-Identifier: GPL-2.0-only
/*
 * Checkpoints: flush logs, and make their indexes, epochs and snapshots durable, so that their
 * recovery points rise.
 *
 * Each sync of a file takes a commit of the file system, unless many files are synced with
 * one call. So the indexes of many logs are collected first, and synced together, and then
 * their epochs.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_gaps.h"
#include "storage/log_internal.h"

/* Bytes appended after which a checkpoint takes a producer snapshot */
#define KBR_LOG_SNAPSHOT_BYTES	(16U << 20)
/* Segments whose indexes are synced with one call: most logs have one that has changed */
#define KBR_CHECKPOINT_SEGMENTS	(KBR_CHECKPOINT_LOGS_MAX + 1)

/**
 * struct kbr_checkpoint_log - a log whose checkpoint is in progress
 * @log: the log
 * @cuts: kbr_log.cuts when the checkpoint began
 * @target: the log's flushed end when the checkpoint began
 * @err: the first error, or 0
 * @ends: the log stopped at damage, and keeps its recovery point
 */
struct kbr_checkpoint_log {
	struct kbr_log *log;
	u16 cuts;
	s64 target;
	int err;
	bool ends;
};

/**
 * struct kbr_checkpoint_segment - a segment whose indexes or snapshot are to be synced
 * @of: its log
 * @seg: a reference
 * @files: its files; NULL: its indexes are as they are on the disk
 * @snapshot: its snapshot is newer than on the disk
 */
struct kbr_checkpoint_segment {
	struct kbr_checkpoint_log *of;
	struct kbr_segment *seg;
	struct kbr_files *files;
	bool snapshot;
};

/**
 * struct kbr_checkpoint_round - the index files that are synced with one call
 * @room: segments that fit
 * @count: segments
 * @segment: the segments
 * @files: offset and time index of each one with @files
 * @errs: results for these
 * @n: entries of @files
 */
struct kbr_checkpoint_round {
	unsigned int room;
	unsigned int count;
	struct kbr_checkpoint_segment *segment;
	struct kbr_file **files;
	int *errs;
	unsigned int n;
};

static bool kbr_log_mark_meta(struct kbr_segment *seg, bool *meta, bool *snapshot)
{
	*meta = seg->meta_dirty;
	*snapshot = seg->snapshot_dirty;
	seg->meta_dirty = false;
	seg->snapshot_dirty = false;
	return *meta || *snapshot;
}

/* Take a segment whose indexes or snapshot need a sync, and mark it clean. Returns NULL if there is none. */
static struct kbr_segment *kbr_log_take_meta(struct kbr_log *log, bool *meta, bool *snapshot)
{
	const struct kbr_segment_list *list;
	struct kbr_segment *seg;
	unsigned int i;

	mutex_lock(&log->lock);
	/* Include removed segments that are not renamed yet, since a crash would make them part of the log again. */
	list_for_each_entry(seg, &log->doomed, doomed)
		if (!seg->renamed && kbr_log_mark_meta(seg, meta, snapshot))
			goto found;
	list = kbr_log_list_locked(log);
	for (i = 0; i < list->count; i++) {
		seg = list->seg[i];
		if (kbr_log_mark_meta(seg, meta, snapshot))
			goto found;
	}
	seg = NULL;
found:
	if (seg)
		kref_get(&seg->ref);
	mutex_unlock(&log->lock);
	return seg;
}

/*
 * Recovery reads batch headers from the newest snapshot on, so snapshots are also taken between rolls. A
 * failure only makes recovery read more.
 */
static void kbr_log_renew_snapshot(struct kbr_log *log)
{
	s64 new;
	int err;

	mutex_lock(&log->lock);
	/* After a failed truncation, the producer state may describe records that are gone. */
	err = READ_ONCE(log->stopped) || log->snapshot_behind < KBR_LOG_SNAPSHOT_BYTES ? -EAGAIN :
	      kbr_log_write_snapshot_locked(log);
	new = log->snapshot;
	mutex_unlock(&log->lock);
	if (!err)
		kbr_log_sync_snapshot(log, new);
}

/* Remove the snapshots below @newest, except those at which a segment begins. */
static int kbr_log_unlink_snapshots(struct kbr_log *log, s64 newest)
{
	struct kbr_found_all all = { .file = NULL };
	s64 segment = -1;
	size_t i;
	int err;

	err = kbr_found_list(log, &all);
	/* sorted: a segment's log comes before its snapshot */
	for (i = 0; i < all.count && !err; i++) {
		const struct kbr_found *f = &all.file[i];

		if (f->state != KBR_FOUND_LIVE || f->base >= newest)
			continue;
		if (f->kind == KBR_FOUND_LOG)
			segment = f->base;
		else if (f->kind == KBR_FOUND_SNAPSHOT && f->base != segment)
			err = kbr_found_unlink(log, f);
	}
	kvfree(all.file);
	return err;
}

static void kbr_log_drop_stale_snapshots(struct kbr_log *log)
{
	u16 cuts;
	bool stale;
	s64 newest;

	mutex_lock(&log->lock);
	cuts = log->cuts;
	newest = log->snapshot;
	stale = log->snapshots_stale;
	WRITE_ONCE(log->snapshots_stale, false);
	mutex_unlock(&log->lock);
	if (!stale)
		return;
	/* A snapshot above the synced end may be useless after a crash, so the older ones are kept until then. */
	if (newest <= kbr_log_synced(log) && !kbr_log_sync_snapshot(log, newest) &&
	    cuts == READ_ONCE(log->cuts) && !kbr_log_unlink_snapshots(log, newest))
		return;
	mutex_lock(&log->lock);
	WRITE_ONCE(log->snapshots_stale, true);
	mutex_unlock(&log->lock);
}

/* Limit the recovery point to the first segment with a failed index sync, so that recovery rebuilds the index. */
static s64 kbr_log_vouch_locked(struct kbr_log *log, s64 target)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);
	unsigned int i;

	for (i = 0; i < list->count; i++)
		if (READ_ONCE(list->seg[i]->index_lost))
			return clamp(list->seg[i]->base, log->checkpoint, target);
	return target;
}

/* ---- indexes of many logs ---- */

/* A segment was not synced: the next checkpoint tries it again. */
static void kbr_checkpoint_fail(struct kbr_checkpoint_segment *item, bool meta, int err)
{
	struct kbr_log *log = item->of->log;

	/* A segment that was removed meanwhile needs no sync. */
	if (READ_ONCE(item->seg->removed))
		return;
	mutex_lock(&log->lock);
	item->seg->meta_dirty |= meta;
	item->seg->snapshot_dirty |= item->snapshot;
	WRITE_ONCE(log->meta_dirty, true);
	mutex_unlock(&log->lock);
	item->of->err = item->of->err ?: err;
}

/* Sync all that was collected. */
static void kbr_checkpoint_sync(struct kbr_checkpoint_round *round)
{
	struct kbr_checkpoint_segment *item;
	unsigned int i, at = 0;
	bool meta;
	int err;

	if (round->n)
		kbr_file_sync_many(round->segment[0].of->log->env->dir, round->files, round->errs,
				   round->n);
	for (i = 0; i < round->count; i++) {
		item = &round->segment[i];
		meta = item->files;
		err = 0;
		if (meta) {
			err = round->errs[at] ?: round->errs[at + 1];
			at += 2;
			/* Pages that failed to be written are marked clean, so no later sync writes them. */
			if (err)
				WRITE_ONCE(item->seg->index_lost, true);
			kbr_files_put(item->files);
		}
		if (!err && item->snapshot) {
			err = kbr_log_sync_snapshot(item->of->log, item->seg->base);
			if (err == -ENOENT)
				err = 0;
		}
		if (err)
			kbr_checkpoint_fail(item, meta, err);
		kbr_segment_put(item->seg);
	}
	round->count = 0;
	round->n = 0;
}

/* Add the index files of @item to @round. Returns 0 or an error. */
static int kbr_checkpoint_add_files(struct kbr_checkpoint_round *round,
				    struct kbr_checkpoint_segment *item)
{
	struct kbr_log *log = item->of->log;
	struct kbr_file *index, *time;
	struct kbr_files *files;
	int err;

	mutex_lock(&log->lock);
	err = kbr_segment_mend_index(log, item->seg);
	mutex_unlock(&log->lock);
	if (!err)
		err = kbr_aborts_save(log, item->seg);
	if (err)
		return err;
	files = kbr_files_get(log, item->seg);
	if (IS_ERR(files))
		return PTR_ERR(files);
	index = kbr_files_index(log, item->seg, files);
	time = kbr_files_time(log, item->seg, files);
	err = PTR_ERR_OR_ZERO(index) ?: PTR_ERR_OR_ZERO(time);
	if (err) {
		kbr_files_put(files);
		return err;
	}
	item->files = files;
	round->files[round->n++] = index;
	round->files[round->n++] = time;
	return 0;
}

/* Add the log's segments with unsynced indexes or snapshots to @round. */
static void kbr_checkpoint_collect(struct kbr_checkpoint_round *round,
				   struct kbr_checkpoint_log *of)
{
	struct kbr_checkpoint_segment *item;
	struct kbr_log_damage gap;
	struct kbr_segment *seg;
	bool meta, snapshot;
	int err;

	/* Stop at the first error: a failed segment is marked dirty again, and would be found for ever. */
	while (!of->err && (seg = kbr_log_take_meta(of->log, &meta, &snapshot))) {
		if (round->count == round->room)
			kbr_checkpoint_sync(round);
		item = &round->segment[round->count];
		*item = (struct kbr_checkpoint_segment) { .of = of, .seg = seg, .snapshot = snapshot };
		err = meta ? kbr_checkpoint_add_files(round, item) : 0;
		if (!err) {
			round->count++;
			continue;
		}
		/* The recovery point must pass a lost segment, so that a start misses it. */
		if (err != -ENOENT || !kbr_log_lacks_segment(of->log, seg->base, &gap))
			kbr_checkpoint_fail(item, meta, err);
		kbr_segment_put(seg);
	}
}

/*
 * A log that a start found damaged keeps its recovery point, so that the damage stays known. One
 * that failed later has unflushed records or lacks its last segment. Its recovery point must rise,
 * or the next start would reuse the offsets of the lost records.
 */
static bool kbr_checkpoint_keeps_point(struct kbr_log *log, s64 target)
{
	struct kbr_log_damage gap;

	if (READ_ONCE(log->stopped) != -EBADMSG)
		return false;
	return target <= kbr_log_recovery_point(log) ||
	       (target == kbr_log_end(log) && !kbr_log_lacks_segment(log, target, &gap));
}

static void kbr_checkpoint_begin(struct kbr_checkpoint_round *round, struct kbr_checkpoint_log *of)
{
	struct kbr_log *log = of->log;
	bool dirty;

	/* Serialise checkpoints, or the second would treat as durable what the first has yet to sync. */
	mutex_lock(&log->lock);
	while (log->checkpointing) {
		mutex_unlock(&log->lock);
		wait_var_event(&log->checkpointing, !READ_ONCE(log->checkpointing));
		mutex_lock(&log->lock);
	}
	WRITE_ONCE(log->checkpointing, true);
	/* Read both under the lock: a truncation raises the count first, and lowers the flushed end later. */
	of->cuts = log->cuts;
	of->target = READ_ONCE(log->flushed);
	mutex_unlock(&log->lock);
	kbr_log_save_gaps(log);
	of->ends = kbr_checkpoint_keeps_point(log, of->target);
	if (of->ends)
		return;
	/* Drop stale snapshots first: the current snapshot is synced by now, but the next one may not be. */
	kbr_log_drop_stale_snapshots(log);
	kbr_log_renew_snapshot(log);
	mutex_lock(&log->lock);
	kbr_prealloc_review(log);
	kbr_segment_flush_index(log, kbr_log_active_locked(log));
	kfree(log->index_tail);
	log->index_tail = NULL;
	dirty = log->meta_dirty;
	WRITE_ONCE(log->meta_dirty, false);
	mutex_unlock(&log->lock);
	if (dirty)
		kbr_checkpoint_collect(round, of);
}

/* Write the epochs of those logs that have new ones; @epochs has room for @count. */
static void kbr_checkpoint_epochs(struct kbr_checkpoint_log *logs, struct kbr_replacement *epochs,
				  unsigned int count)
{
	bool some = false;
	unsigned int i;

	for (i = 0; i < count; i++) {
		struct kbr_checkpoint_log *of = &logs[i];

		epochs[i].buf = NULL;
		/* A log that never had a record needs no epoch file. */
		if (of->ends || of->err || !READ_ONCE(of->log->epochs_dirty) || !kbr_log_end(of->log))
			continue;
		of->err = kbr_log_encode_epochs(of->log, &epochs[i]);
		some = true;
	}
	if (!some)
		return;
	kbr_checkpoint_replace_many(logs->log->env->dir, epochs, count);
	for (i = 0; i < count; i++) {
		if (!epochs[i].buf)
			continue;
		logs[i].err = epochs[i].err;
		if (logs[i].err)
			kbr_log_epochs_failed(logs[i].log);
		kvfree(epochs[i].buf);
	}
}

static void kbr_checkpoint_end(struct kbr_checkpoint_log *of)
{
	struct kbr_log *log = of->log;
	int err = of->err;

	if (of->ends)
		goto out;
	mutex_lock(&log->lock);
	/* The log was truncated meanwhile, so the synced indexes no longer describe the offsets below the target. */
	if (of->cuts != log->cuts)
		err = -EAGAIN;
	if (err)
		WRITE_ONCE(log->meta_dirty, true);
	else
		WRITE_ONCE(log->checkpoint,
			   min(kbr_log_vouch_locked(log, of->target), log->checkpoint_max));
	mutex_unlock(&log->lock);
out:
	WRITE_ONCE(log->checkpointing, false);
	/* Pairs with the barrier of wait_var_event(). */
	smp_mb();
	wake_up_var(&log->checkpointing);
}

/* An idle log gives up its marker, so that damage to the journal does not concern it. */
static void kbr_checkpoint_flush(struct kbr_log **logs, unsigned int count)
{
	kbr_log_flush_many(logs, count);
	kbr_log_leave_journal_many(logs, count, true);
}

void kbr_log_checkpoint_many(struct kbr_log **logs, unsigned int count)
{
	struct {
		struct kbr_checkpoint_log log[KBR_CHECKPOINT_LOGS_MAX];
		struct kbr_checkpoint_segment segment[KBR_CHECKPOINT_SEGMENTS];
		struct kbr_file *files[2 * KBR_CHECKPOINT_SEGMENTS];
		int errs[2 * KBR_CHECKPOINT_SEGMENTS];
		struct kbr_replacement epochs[KBR_CHECKPOINT_LOGS_MAX];
	} *all = count > 1 ? kvmalloc(sizeof(*all), GFP_KERNEL) : NULL;
	struct kbr_checkpoint_round round;
	unsigned int i;

	if (!all) {
		for (i = 0; i < count; i++)
			kbr_log_checkpoint(logs[i]);
		return;
	}
	kbr_checkpoint_flush(logs, count);
	round = (struct kbr_checkpoint_round) {
		.room = KBR_CHECKPOINT_SEGMENTS,
		.segment = all->segment,
		.files = all->files,
		.errs = all->errs,
	};
	for (i = 0; i < count; i++) {
		all->log[i] = (struct kbr_checkpoint_log) { .log = logs[i] };
		kbr_checkpoint_begin(&round, &all->log[i]);
	}
	kbr_checkpoint_sync(&round);
	kbr_checkpoint_epochs(all->log, all->epochs, count);
	for (i = 0; i < count; i++)
		kbr_checkpoint_end(&all->log[i]);
	kvfree(all);
}

s64 kbr_log_checkpoint(struct kbr_log *log)
{
	struct kbr_checkpoint_segment segment;
	struct kbr_file *files[2];
	int errs[2];
	struct kbr_checkpoint_round round = {
		.room = 1,
		.segment = &segment,
		.files = files,
		.errs = errs,
	};
	struct kbr_checkpoint_log of = { .log = log };
	struct kbr_replacement epochs;

	kbr_checkpoint_flush(&log, 1);
	kbr_checkpoint_begin(&round, &of);
	kbr_checkpoint_sync(&round);
	kbr_checkpoint_epochs(&of, &epochs, 1);
	kbr_checkpoint_end(&of);
	return min(READ_ONCE(log->checkpoint), READ_ONCE(log->checkpoint_max));
}

void kbr_log_limit_checkpoint(struct kbr_log *log, s64 offset)
{
	mutex_lock(&log->lock);
	/* Pairs with the acquire in kbr_log_note_checkpoint(). */
	smp_store_release(&log->checkpoint_max, offset);
	mutex_unlock(&log->lock);
}
