// SPDX-License-Identifier: GPL-2.0-only
/*
 * Makes a log's segments durable, and its snapshots and epochs; repairs it after a failed sync.
 * log_journal.c has the other way to sync a log, and log_checkpoint.c the checkpoints.
 *
 * A round notes the log's end and the size of each segment with bytes that are not flushed, has
 * the files synced, and then moves the synced and the flushed end. These segments are in
 * log->dirty and keep their files open: a file that was closed before its sync could have lost
 * an error. Of two syncs of an open file only one reports its error, so a log is in one round
 * at a time. A syncer that finds it in another one is requested again when that has ended.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_internal.h"

/* Files synced with one call when no syncer does it */
#define KBR_LOG_SYNC_FILES	16

/**
 * enum kbr_flushing - the thread that syncs a log's segments
 * @KBR_FLUSHING_SYNCER: kbr_log_env.syncer
 * @KBR_FLUSHING_FLUSHER: kbr_log_env.flusher
 * @KBR_FLUSHING_CALLER: a caller of kbr_log_sync_now() or kbr_log_flush_now()
 */
enum kbr_flushing {
	KBR_FLUSHING_SYNCER = BIT(0),
	KBR_FLUSHING_FLUSHER = BIT(1),
	KBR_FLUSHING_CALLER = BIT(2),
};

void kbr_log_request_sync(struct kbr_log *log, unsigned int waiters)
{
	struct kbr_log_journal *lj = kbr_log_journal(log);
	struct kbr_log_env *env = log->env;

	if (!env->syncer)
		return;
	/* This is a guess, which the journal's round checks. */
	if (lj && READ_ONCE(log->journalling) == KBR_JOURNALLING_ON && READ_ONCE(env->journal.open) &&
	    kbr_log_journal_is_cheaper(log, READ_ONCE(log->unsynced_bytes)))
		kbr_syncer_request(env->journal_syncer, &lj->sync, waiters);
	else
		kbr_syncer_request(env->syncer, &log->sync, waiters);
}

void kbr_log_request_flush(struct kbr_log *log)
{
	if (log->env->syncer)
		kbr_syncer_request(log->env->flusher, &log->flush, 0);
}

/* Apply @fn to the log's target at each syncer. env->syncer comes twice, since the others hand logs over to it. */
static void kbr_log_each_syncer(struct kbr_log *log, void (*fn)(struct kbr_syncer *, struct kbr_sync_target *))
{
	struct kbr_log_env *env = log->env;

	if (!env->syncer)
		return;
	fn(env->syncer, &log->sync);
	if (kbr_log_journal(log))
		fn(env->journal_syncer, &log->journal->sync);
	fn(env->flusher, &log->flush);
	fn(env->syncer, &log->sync);
}

void kbr_log_wait_syncs(struct kbr_log *log)
{
	kbr_log_each_syncer(log, kbr_syncer_flush);
}

void kbr_log_close_syncs(struct kbr_log *log)
{
	kbr_log_each_syncer(log, kbr_syncer_close);
}

/* Begin a round for @who. Returns false if another round is running; its end then triggers @who again. */
static bool kbr_log_begin_round(struct kbr_log *log, enum kbr_flushing who)
{
	struct kbr_segment *seg;
	bool begun;

	write_seqlock(&log->tail);
	begun = !log->flushing;
	if (!begun) {
		log->flush_again |= who;
		goto unlock;
	}
	WRITE_ONCE(log->flushing, who);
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
unlock:
	write_sequnlock(&log->tail);
	return begun;
}

static int kbr_log_collect_files(struct kbr_log *log, struct kbr_file **files, unsigned int max)
{
	struct kbr_segment *seg;
	int n = 0, skip;

	read_seqlock_excl(&log->tail);
	skip = log->round;
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (n == max)
			break;
		/* pinned while it is on the list, and kept there until the round ends */
		if (seg->collecting && skip-- <= 0)
			files[n++] = seg->pin->log;
	}
	log->round += n;
	read_sequnlock_excl(&log->tail);
	return n;
}

static int kbr_log_collect(struct kbr_log *log, enum kbr_flushing who, struct kbr_file **files, unsigned int max)
{
	bool first = READ_ONCE(log->flushing) != who;
	struct kbr_file *marker = NULL;
	int err;

	if (first && !READ_ONCE(log->stopped) && !kbr_log_begin_round(log, who))
		return 0;
	/* Check again: the previous round may have just failed, and a second sync would wrongly succeed. */
	err = READ_ONCE(log->stopped);
	if (err || READ_ONCE(log->flushing) != who)
		return err;
	if (first && who == KBR_FLUSHING_SYNCER)
		marker = kbr_log_begin_joining(log);
	if (marker)
		*files++ = marker;
	return !!marker + kbr_log_collect_files(log, files, max - !!marker);
}

/* Take a segment that is fully flushed or was removed off the dirty list. Returns NULL if there is none. */
static struct kbr_segment *kbr_log_take_clean(struct kbr_log *log, struct kbr_files **pin)
{
	struct kbr_segment *seg;

	lockdep_assert_held(&log->tail.lock);
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (seg->collecting || (!READ_ONCE(seg->removed) &&
					(seg->cut_back || seg->flushed < seg->size)))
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

u32 kbr_segment_raise_synced(struct kbr_log *log, struct kbr_segment *seg, u32 pos)
{
	u32 bytes = pos > seg->synced ? pos - seg->synced : 0;

	lockdep_assert_held(&log->tail.lock);
	seg->synced += bytes;
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	return bytes;
}

void kbr_log_publish_synced(struct kbr_log *log, s64 synced, s64 base, u32 pos)
{
	lockdep_assert_held(&log->tail.lock);
	if (synced <= log->synced)
		return;
	log->synced_base = base;
	log->synced_pos = pos;
	smp_store_release(&log->synced, synced);	/* (C) */
}

/*
 * Raise log->flushed before log->synced. In the other order, a lockless reader could find flushed
 * below synced, and conclude that some records are durable only in the journal.
 */
static void kbr_log_publish_flushed(struct kbr_log *log, s64 flushed, s64 base, u32 pos)
{
	WRITE_ONCE(log->flushed, max(log->flushed, flushed));
	kbr_log_publish_synced(log, flushed, base, pos);
	if (log->token)
		kbr_journal_release(&log->env->journal, &log->journal->member, log->flushed);
}

/* Check that the round's sync has reached files that a start would find, without holes. */
static int kbr_log_verify_round(struct kbr_log *log)
{
	struct kbr_segment *seg;
	struct kbr_file *file;
	u32 from, to;
	int err = 0;

	read_seqlock_excl(&log->tail);
	/* A segment stays on the list while it is being collected. */
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (!seg->collecting || err)
			continue;
		file = seg->pin->log;
		from = seg->flushed;
		to = seg->collected;
		read_sequnlock_excl(&log->tail);
		err = kbr_file_verify(file, from, to);
		read_seqlock_excl(&log->tail);
		/* The broker notes its own removals and cuts before it touches the file. */
		if (READ_ONCE(seg->removed) || seg->collected < to)
			err = 0;
	}
	read_sequnlock_excl(&log->tail);
	return err;
}

/* Return: the bytes that the round has synced */
static u64 kbr_log_end_round(struct kbr_log *log, int err)
{
	struct kbr_segment *seg;
	u64 bytes = 0;
	u8 again;

	write_seqlock(&log->tail);
	list_for_each_entry(seg, &log->dirty, dirty) {
		if (!seg->collecting)
			continue;
		seg->collecting = false;
		if (err)
			seg->cut_back |= seg->cut_collected;
		seg->cut_collected = false;
		if (err || READ_ONCE(seg->removed))
			continue;
		bytes += kbr_segment_raise_synced(log, seg, seg->collected);
		seg->flushed = max(seg->flushed, seg->collected);
	}
	/* No repair brings back a file that has been removed. */
	if (err && !READ_ONCE(log->stopped))
		WRITE_ONCE(log->stopped, err == -ESTALE ? -EBADMSG : -EIO);
	if (!err && log->round)
		kbr_log_publish_flushed(log, log->noted, log->noted_base, log->noted_pos);
	log->noted = -1;
	again = log->flush_again;
	log->flush_again = 0;
	WRITE_ONCE(log->flushing, 0);
	write_sequnlock(&log->tail);
	kbr_log_env_add_unsynced(log->env, -(s64)bytes);
	kbr_log_release_clean(log);
	if (again & KBR_FLUSHING_SYNCER)
		kbr_log_request_sync(log, 1);
	if (again & KBR_FLUSHING_FLUSHER)
		kbr_log_request_flush(log);
	if (again & KBR_FLUSHING_CALLER) {
		smp_mb();	/* pairs with the barrier of wait_var_event() in kbr_log_run_round() */
		wake_up_var(&log->flushing);
	}
	return bytes;
}

static void kbr_log_done(struct kbr_log *log, enum kbr_flushing who, int err)
{
	if (!err && READ_ONCE(log->flushing) == who)
		err = kbr_log_verify_round(log);
	if (READ_ONCE(log->flushing) != who) {
		/* A repair may have ended since the log was found stopped. */
		err = err ? READ_ONCE(log->stopped) : 0;
	} else if (who == KBR_FLUSHING_SYNCER) {
		kbr_log_end_joining(log, err);
		kbr_log_note_direct_sync(log, kbr_log_end_round(log, err));
	} else {
		kbr_log_end_round(log, err);
	}
	if (log->env->synced)
		log->env->synced(log, err);
}

static int kbr_log_sync_collect(struct kbr_sync_target *target, struct kbr_file **files, unsigned int max)
{
	return kbr_log_collect(container_of(target, struct kbr_log, sync), KBR_FLUSHING_SYNCER, files, max);
}

static void kbr_log_sync_done(struct kbr_sync_target *target, int err)
{
	kbr_log_done(container_of(target, struct kbr_log, sync), KBR_FLUSHING_SYNCER, err);
}

static int kbr_log_flush_collect(struct kbr_sync_target *target, struct kbr_file **files, unsigned int max)
{
	return kbr_log_collect(container_of(target, struct kbr_log, flush), KBR_FLUSHING_FLUSHER, files, max);
}

static void kbr_log_flush_done(struct kbr_sync_target *target, int err)
{
	kbr_log_done(container_of(target, struct kbr_log, flush), KBR_FLUSHING_FLUSHER, err);
}

const struct kbr_sync_ops kbr_log_sync_ops = { .collect = kbr_log_sync_collect, .done = kbr_log_sync_done };
const struct kbr_sync_ops kbr_log_flush_ops = { .collect = kbr_log_flush_collect, .done = kbr_log_flush_done };

/* A round in the caller's thread. @repairing: it also syncs a log that is stopped. */
static int kbr_log_run_round(struct kbr_log *log, bool repairing)
{
	struct kbr_file *files[KBR_LOG_SYNC_FILES];
	int errs[KBR_LOG_SYNC_FILES];
	int n = ARRAY_SIZE(files), err;

	/* Without syncers, the other round is this thread's own. */
	if (!log->env->syncer && READ_ONCE(log->flushing))
		return -EAGAIN;
	wait_var_event(&log->flushing, kbr_log_begin_round(log, KBR_FLUSHING_CALLER));
	err = repairing ? 0 : READ_ONCE(log->stopped);
	while (!err && n == ARRAY_SIZE(files)) {
		n = kbr_log_collect_files(log, files, ARRAY_SIZE(files));
		err = kbr_file_sync_many(log->env->dir, files, errs, n);
	}
	err = err ?: kbr_log_verify_round(log);
	kbr_log_end_round(log, err);
	return err;
}

int kbr_log_sync_now(struct kbr_log *log)
{
	return kbr_log_run_round(log, true);
}

int kbr_log_flush_now(struct kbr_log *log)
{
	int err = kbr_log_run_round(log, false);

	/* The flusher's round reports the new end, or the error, to the broker. */
	kbr_log_request_flush(log);
	return err;
}

void kbr_log_flush_many(struct kbr_log **logs, unsigned int count)
{
	s64 synced[KBR_CHECKPOINT_LOGS_MAX];
	unsigned int i;

	for (i = 0; i < count; i++) {
		synced[i] = kbr_log_synced(logs[i]);
		if (count > 1 && READ_ONCE(logs[i]->flushed) < synced[i])
			kbr_log_request_flush(logs[i]);
	}
	for (i = 0; i < count; i++) {
		if (count > 1 && READ_ONCE(logs[i]->flushed) < synced[i] && logs[i]->env->syncer)
			kbr_syncer_flush(logs[i]->env->flusher, &logs[i]->flush);
		if (READ_ONCE(logs[i]->flushed) < synced[i] && !READ_ONCE(logs[i]->stopped))
			kbr_log_flush_now(logs[i]);
	}
}

void kbr_log_forget_unsynced_locked(struct kbr_log *log, struct kbr_segment *seg)
{
	u64 bytes;

	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	bytes = seg->size - seg->synced;
	seg->synced = seg->size;
	seg->flushed = seg->size;
	seg->cut_back = false;
	seg->cut_collected = false;
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	write_sequnlock(&log->tail);
	kbr_log_env_add_unsynced(log->env, -(s64)bytes);
	/* If a running round uses the segment, that round releases it when it ends. */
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
	seg->flushed = min(seg->flushed, pos);
	bytes -= (s64)seg->size - seg->synced;
	/* A running round must not cover bytes after the cut, which new appends may replace. */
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
	WRITE_ONCE(log->flushed, min(log->flushed, offset));
	/* Lower the end in the same critical section, or a new round would report the old end as synced. */
	if (log->end > offset)
		kbr_log_reset_tail(log, seg, offset);
	WRITE_ONCE(log->unsynced_bytes, log->unsynced_bytes - bytes);
	write_sequnlock(&log->tail);
	kbr_log_env_add_unsynced(log->env, -bytes);
	if (log->checkpoint > offset)
		WRITE_ONCE(log->checkpoint, offset);
}

void kbr_log_skip_synced_locked(struct kbr_log *log, s64 base)
{
	lockdep_assert_held(&log->lock);
	write_seqlock(&log->tail);
	kbr_log_publish_flushed(log, base, S64_MIN, 0);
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

int kbr_log_put_snapshot_locked(struct kbr_log *log, const void *buf, size_t len, bool sync)
{
	char *path = kbr_segment_path(log, log->end, KBR_SUFFIX_SNAPSHOT);
	struct kbr_file *file;
	int err;

	lockdep_assert_held(&log->lock);
	err = path ? kbr_file_open(log->env->dir, path, KBR_FILE_CREATE | KBR_FILE_TRUNC, &file)
		   : -ENOMEM;
	kfree(path);
	if (err)
		return err;
	err = kbr_file_write(file, buf, len, 0);
	if (!err && sync)
		err = kbr_file_sync(file) ?: kbr_dir_sync(log->env->dir, log->name);
	kbr_file_close(file);
	if (!err)
		kbr_log_note_snapshot_locked(log);
	return err;
}

int kbr_log_write_snapshot_locked(struct kbr_log *log)
{
	size_t len;
	void *buf;
	int err;

	lockdep_assert_held(&log->lock);
	/* Do not rewrite a snapshot: a crash could tear it, and removed segments may depend on it. */
	if (log->snapshot == log->end)
		return 0;
	err = kbr_producer_encode(log->producers, &buf, &len);
	if (err)
		return err;
	err = kbr_log_put_snapshot_locked(log, buf, len, false);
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
		/* The log was truncated, so another snapshot may have that name by now. */
	} else if (!err) {
		log->snapshot_durable = max(log->snapshot_durable, offset);
	} else {
		/* No later sync writes the pages that failed, so a new snapshot is needed. */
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
		/* Use a snapshot that was written or read since the log was opened; others may be torn. */
		if (log->snapshot < first)
			err = READ_ONCE(log->stopped) ?: kbr_log_write_snapshot_locked(log);
		if (!err && log->snapshot_wanted < first)
			log->snapshot_wanted = log->snapshot;
		wanted = log->snapshot_wanted;
	}
	mutex_unlock(&log->lock);
	if (err || wanted < 0)
		return err;
	/* A crash makes a snapshot useless if it lies above the synced end. */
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

/* Remove the files and bytes that a failed truncation left after the log end; recovery would adopt them. */
static int kbr_log_finish_cut_locked(struct kbr_log *log)
{
	struct kbr_segment *seg = kbr_log_active_locked(log);
	struct kbr_found_all all = { .file = NULL };
	int err;
	size_t i;

	/* The truncation may also have left index entries behind. */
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
 * Neither the page cache nor a later sync shows which unsynced bytes reached the disk, so all of them are
 * removed. Rereading them from the disk would mean dropping a page that also has synced records.
 */
static int kbr_log_repair_locked(struct kbr_log *log, s64 *lost)
{
	struct kbr_segment_list *list = kbr_log_list_locked(log);
	s64 end = log->end, offset;
	unsigned int i = 0;
	int err;

	err = kbr_log_restore_locked(log);
	if (err) {
		WRITE_ONCE(log->stopped, err == -EBADMSG ? err : -EIO);
		return err;
	}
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
	/* A failed truncation did not get as far as reloading the producer state. */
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
	kbr_log_each_syncer(log, kbr_syncer_remove);
	err = kbr_clean_begin_cut(log);
	/* A repair cannot fix damage that recovery has found. */
	if (READ_ONCE(log->stopped) && READ_ONCE(log->stopped) != -EIO)
		err = READ_ONCE(log->stopped);
	else if (!err)
		err = kbr_log_repair_locked(log, lost);
	kbr_clean_end_cut(log);
	return err;
}
