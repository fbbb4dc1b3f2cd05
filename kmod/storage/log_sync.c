// SPDX-License-Identifier: GPL-2.0-only
/*
 * Makes a log durable: the log's part in the rounds of the syncer, its snapshots and
 * epochs, and repair after a failed sync. log_checkpoint.c has the checkpoints.
 *
 * A round notes the log's end and the size of each segment with unsynced
 * bytes, has the files synced, and then moves the synced end. Segments with
 * unsynced bytes are in log->dirty and keep their files open: a file that was
 * closed before its sync could have lost an error.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/sched.h>
#include <linux/slab.h>

#include "base/kunit.h"
#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_internal.h"

/* Files synced with one call when no syncer does it */
#define KBR_LOG_SYNC_FILES	16

static struct kbr_log *kbr_log_of_target(struct kbr_sync_target *target)
{
	return container_of(target, struct kbr_log, sync);
}

void kbr_log_request_sync(struct kbr_log *log, unsigned int waiters)
{
	if (waiters && !READ_ONCE(log->prealloc.awaited))
		WRITE_ONCE(log->prealloc.awaited, true);
	if (log->env->syncer)
		kbr_syncer_request(log->env->syncer, &log->sync, waiters);
}
KBR_EXPORT_IF_KUNIT(kbr_log_request_sync);

static void kbr_log_begin_round(struct kbr_log *log)
{
	struct kbr_segment *seg;

	lockdep_assert_held(&log->tail.lock);
	log->round = 0;
	log->noted = log->end;
	log->noted_base = log->tail_base;
	log->noted_pos = log->borders[(log->borders_at - 1) % KBR_LOG_BORDERS].pos;
	list_for_each_entry(seg, &log->dirty, dirty) {
		seg->collecting = true;
		seg->collected = seg->size;
		seg->cut_collected = seg->cut_back;
		seg->cut_back = false;
	}
}

static int kbr_log_collect_files(struct kbr_log *log, struct kbr_file **files, unsigned int max)
{
	struct kbr_segment *seg;
	int n = 0, skip;

	write_seqlock(&log->tail);
	if (log->round < 0)
		kbr_log_begin_round(log);
	skip = log->round;
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (n == max)
			break;
		/* pinned while it is on the list, and kept there until the round ends */
		if (seg->collecting && skip-- <= 0)
			files[n++] = seg->pin->log;
	}
	log->round += n;
	if (!log->round)
		log->round = -1;	/* nothing to do: there is no round to end */
	write_sequnlock(&log->tail);
	return n;
}

static int kbr_log_collect(struct kbr_sync_target *target, struct kbr_file **files,
			   unsigned int max)
{
	struct kbr_log *log = kbr_log_of_target(target);

	/* also while a repair syncs: its round is none of the syncer's */
	return READ_ONCE(log->stopped) ?: kbr_log_collect_files(log, files, max);
}

/* one segment whose bytes are all durable now, or that has left the log; NULL when there is none */
static struct kbr_segment *kbr_log_take_clean(struct kbr_log *log, struct kbr_files **pin)
{
	struct kbr_segment *seg;

	lockdep_assert_held(&log->tail.lock);
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (seg->collecting || (!READ_ONCE(seg->removed) &&
					(seg->cut_back || seg->synced < seg->size)))
			continue;
		list_del_init(&seg->dirty);
		*pin = seg->pin;
		seg->pin = NULL;
		return seg;
	}
	return NULL;
}

static void kbr_log_release_clean(struct kbr_log *log)
{
	struct kbr_segment *seg;
	struct kbr_files *pin;

	do {
		write_seqlock(&log->tail);
		seg = kbr_log_take_clean(log, &pin);
		write_sequnlock(&log->tail);
		if (seg) {
			kbr_files_put(pin);
			kbr_segment_put(seg);
		}
	} while (seg);
}

static void kbr_log_publish_synced(struct kbr_log *log, s64 synced, s64 base, u32 pos)
{
	lockdep_assert_held(&log->tail.lock);
	if (synced <= log->synced)
		return;
	log->synced_base = base;
	log->synced_pos = pos;
	smp_store_release(&log->synced, synced);	/* (C) */
}

static void kbr_log_end_round(struct kbr_log *log, int err)
{
	struct kbr_segment *seg;
	u64 bytes = 0;

	write_seqlock(&log->tail);
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (!seg->collecting)
			continue;
		seg->collecting = false;
		if (err)
			seg->cut_back |= seg->cut_collected;
		if (err || seg->collected <= seg->synced || READ_ONCE(seg->removed))
			continue;
		bytes += seg->collected - seg->synced;
		seg->synced = seg->collected;
	}
	if (err && !READ_ONCE(log->stopped))
		WRITE_ONCE(log->stopped, -EIO);
	if (!err && log->round >= 0) {
		kbr_log_publish_synced(log, log->noted, log->noted_base, log->noted_pos);
		kbr_prealloc_note_sync(log, bytes);
	}
	log->round = -1;
	log->noted = -1;
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	write_sequnlock(&log->tail);
	atomic64_sub(bytes, &log->env->unsynced_bytes);
	kbr_log_release_clean(log);
}

static void kbr_log_sync_done(struct kbr_sync_target *target, int err)
{
	struct kbr_log *log = kbr_log_of_target(target);

	kbr_log_end_round(log, err);
	if (log->env->synced)
		log->env->synced(log, err);
}

const struct kbr_sync_ops kbr_log_sync_ops = {
	.collect = kbr_log_collect,
	.done = kbr_log_sync_done,
};

int kbr_log_sync_now(struct kbr_log *log)
{
	struct kbr_file *files[KBR_LOG_SYNC_FILES];
	int errs[KBR_LOG_SYNC_FILES];
	int n, err = 0, ret;

	do {
		n = kbr_log_collect_files(log, files, ARRAY_SIZE(files));
		ret = n ? kbr_file_sync_many(log->env->dir, files, errs, n) : 0;
		err = err ?: ret;
	} while (n == ARRAY_SIZE(files));
	kbr_log_end_round(log, err);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_log_sync_now);

void kbr_log_forget_unsynced_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	u64 bytes;

	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	bytes = seg->size - seg->synced;
	seg->synced = seg->size;
	seg->cut_back = false;
	seg->cut_collected = false;
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	write_sequnlock(&log->tail);
	atomic64_sub(bytes, &log->env->unsynced_bytes);
	/* a running round lets go of it when it ends */
	kbr_log_release_clean(log);
}

void kbr_log_clamp_synced_locked(struct kbr_log *log, struct kbr_segment *seg, s64 offset, u32 pos)
{
	s64 bytes;

	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	bytes = (s64)seg->size - seg->synced;
	smp_store_release(&seg->size, pos);		/* (D) */
	seg->synced = min(seg->synced, pos);
	bytes -= (s64)seg->size - seg->synced;
	/* what a running round covers behind the cut may be other bytes by its end */
	if (seg->collecting)
		seg->collected = min(seg->collected, pos);
	if (log->noted > offset) {
		log->noted = offset;
		log->noted_base = seg->base;
		log->noted_pos = pos;
	}
	if (log->synced > offset) {
		log->synced_base = seg->base;
		log->synced_pos = pos;
		smp_store_release(&log->synced, offset);	/* (C) */
	}
	/* At once, or a round that begins now would vouch for the old end. */
	if (log->end > offset)
		kbr_log_reset_tail(log, seg, offset);
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	write_sequnlock(&log->tail);
	atomic64_sub(bytes, &log->env->unsynced_bytes);
	if (log->checkpoint > offset)
		WRITE_ONCE(log->checkpoint, offset);
}

void kbr_log_skip_synced_locked(struct kbr_log *log, s64 base)
{
	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	kbr_log_publish_synced(log, base, S64_MIN, 0);
	write_sequnlock(&log->tail);
}

static bool kbr_log_segment_begins(struct kbr_log *log, s64 offset)
{
	struct kbr_segment *seg;
	bool begins;
	s64 next;

	seg = kbr_log_segment_get(log, offset, &next);
	begins = seg && seg->base == offset;
	if (seg)
		kbr_segment_put(seg);
	return begins;
}

void kbr_log_note_snapshot_locked(struct kbr_log *log)
{
	lockdep_assert_held(&log->lock);
	if (log->snapshot >= 0 && !kbr_log_segment_begins(log, log->snapshot))
		WRITE_ONCE(log->snapshots_stale, true);
	log->snapshot = log->end;
	log->snapshot_behind = 0;
}

int kbr_log_write_snapshot_locked(struct kbr_log *log)
{
	struct kbr_file *file;
	size_t len;
	void *buf;
	char *path;
	int err;

	lockdep_assert_held(&log->lock);
	/* written again it could be torn, and removed segments may rest on it */
	if (log->snapshot == log->end)
		return 0;
	err = kbr_producer_encode(log->producers, &buf, &len);
	if (err)
		return err;
	path = kbr_segment_path(log, log->end, KBR_SUFFIX_SNAPSHOT);
	err = path ? kbr_file_open(log->env->dir, path, KBR_FILE_CREATE | KBR_FILE_TRUNC, &file)
		   : -ENOMEM;
	kfree(path);
	if (!err) {
		err = kbr_file_write(file, buf, len, 0);
		kbr_file_close(file);
	}
	if (!err)
		kbr_log_note_snapshot_locked(log);
	kvfree(buf);
	return err;
}

static int kbr_log_sync_snapshot_file(struct kbr_log *log, s64 offset)
{
	struct kbr_file *file;
	char *path;
	int err;

	path = kbr_segment_path(log, offset, KBR_SUFFIX_SNAPSHOT);
	if (!path)
		return -ENOMEM;
	err = kbr_file_open(log->env->dir, path, 0, &file);
	kfree(path);
	if (err)
		return err;
	err = kbr_file_sync(file);
	kbr_file_close(file);
	return err ?: kbr_dir_sync(log->env->dir, log->name);
}

int kbr_log_sync_snapshot(struct kbr_log *log, s64 offset)
{
	u16 cuts;
	bool durable;
	int err;

	mutex_lock(&log->lock);
	cuts = log->cuts;
	durable = offset == log->snapshot_durable;
	mutex_unlock(&log->lock);
	if (durable)
		return 0;
	err = kbr_log_sync_snapshot_file(log, offset);
	mutex_lock(&log->lock);
	if (cuts != log->cuts) {
		/* the log was cut: another one may have that name by now */
	} else if (!err) {
		log->snapshot_durable = max(log->snapshot_durable, offset);
	} else {
		/* What it failed to write no later sync writes: another one must be taken. */
		if (log->snapshot == offset) {
			log->snapshot = -1;
			WRITE_ONCE(log->snapshots_stale, true);
		}
		if (log->snapshot_wanted == offset)
			log->snapshot_wanted = -1;
	}
	mutex_unlock(&log->lock);
	return err;
}

int kbr_log_secure_producers(struct kbr_log *log, s64 first)
{
	s64 wanted = -1;
	int err = 0;

	mutex_lock(&log->lock);
	if (kbr_producer_table_count(log->producers)) {
		/* one that this run has written or read: others may be torn */
		if (log->snapshot < first)
			err = READ_ONCE(log->stopped) ?: kbr_log_write_snapshot_locked(log);
		if (!err && log->snapshot_wanted < first)
			log->snapshot_wanted = log->snapshot;
		wanted = log->snapshot_wanted;
	}
	mutex_unlock(&log->lock);
	if (err || wanted < 0)
		return err;
	/* a crash makes one useless that is ahead of the log's end then */
	if (wanted > kbr_log_synced(log)) {
		kbr_log_request_sync(log, 0);
		return -EAGAIN;
	}
	return kbr_log_sync_snapshot(log, wanted);
}

int kbr_log_encode_epochs(struct kbr_log *log, struct kbr_replacement *new)
{
	char *text;
	int err;

	*new = (struct kbr_replacement) { .dir = log->name, .name = KBR_LOG_EPOCH_FILE };
	mutex_lock(&log->lock);
	err = kbr_epoch_encode(rcu_dereference_protected(log->epochs,
							 lockdep_is_held(&log->lock)),
			       &text, &new->len);
	if (!err) {
		new->buf = text;
		WRITE_ONCE(log->epochs_dirty, false);
	}
	mutex_unlock(&log->lock);
	return err;
}

void kbr_log_epochs_failed(struct kbr_log *log)
{
	mutex_lock(&log->lock);
	WRITE_ONCE(log->epochs_dirty, true);
	WRITE_ONCE(log->meta_dirty, true);
	mutex_unlock(&log->lock);
}

/* A cut that failed left files or bytes behind the log's end: the next open would take them for a part of it. */
static int kbr_log_finish_cut_locked(struct kbr_log *log)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);
	struct kbr_found_all all = { .file = NULL };
	int err;
	size_t i;

	/* its indexes, too, may have been left behind */
	err = kbr_segment_cut(log, seg, log->end, seg->size);
	if (!err)
		err = kbr_found_list(log, &all);
	/* newest first, so that no crash leaves a hole */
	for (i = all.count; i-- > 0 && !err && all.file[i].base > seg->base;)
		if (all.file[i].kind != KBR_FOUND_SNAPSHOT)
			err = kbr_found_unlink(log, &all.file[i]);
	kvfree(all.file);
	return err;
}

/*
 * Neither the page cache nor a later sync shows what the disk has of the unsynced bytes, so all of them
 * go. Reading them from the disk would mean dropping a page that has synced records, too.
 */
static int kbr_log_repair_locked(struct kbr_log *log, s64 *lost)
{
	struct kbr_segment_list *list = kbr_log_list_locked(log);
	s64 end = log->end, offset;
	unsigned int i = 0;
	int err;

	while (i < list->count - 1 && list->seg[i]->synced == list->seg[i]->size)
		i++;
	offset = max(log->synced, list->seg[i]->base);
	if (offset < end) {
		*lost = offset;
		err = kbr_log_cut_locked(log, i + 1, offset, list->seg[i]->synced);
		if (err)
			return err;
	}
	err = kbr_log_finish_cut_locked(log);
	/* the cut that failed did not come to what it knew of producers */
	if (!err && offset >= end)
		err = kbr_log_load_producers_locked(log, false) ?:
		      kbr_aborts_cut_locked(log, log->end);
	if (!err)
		err = kbr_log_sync_now(log);
	if (!err)
		err = kbr_log_roll_locked(log);
	if (!err)
		err = kbr_dir_sync(log->env->dir, log->name);
	WRITE_ONCE(log->stopped, err ? -EIO : 0);
	return err;
}

int kbr_log_repair(struct kbr_log *log, s64 *lost)
{
	int err;

	*lost = -1;
	if (log->env->syncer)
		kbr_syncer_remove(log->env->syncer, &log->sync);
	err = kbr_clean_begin_cut(log);
	/* damage that recovery found is not repaired by reading it again */
	if (READ_ONCE(log->stopped) && READ_ONCE(log->stopped) != -EIO)
		err = READ_ONCE(log->stopped);
	else if (!err)
		err = kbr_log_repair_locked(log, lost);
	kbr_clean_end_cut(log);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_log_repair);
