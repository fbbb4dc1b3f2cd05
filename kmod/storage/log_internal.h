/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Shared by log.c, the files log_*.c, clean.c and recovery.c.
 * "_locked": the caller holds log->lock (opening a log counts as holding it).
 */
#ifndef _KBR_STORAGE_LOG_INTERNAL_H
#define _KBR_STORAGE_LOG_INTERNAL_H

#include "storage/epoch.h"
#include "storage/log.h"
#include "storage/producer.h"
#include "storage/segment.h"
#include "storage/txn_abort.h"

struct kbr_replacement;

#define KBR_LOG_EPOCH_FILE	"leader-epoch-checkpoint"

/** kbr_log_list_locked() - the published segments; NULL while opening */
static inline struct kbr_segment_list *kbr_log_list_locked(const struct kbr_log *log)
{
	return rcu_dereference_protected(log->segments, lockdep_is_held(&log->lock));
}

/** kbr_log_active_locked() - the segment that is appended to */
static inline struct kbr_segment *kbr_log_active_locked(const struct kbr_log *log)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);

	return list->seg[list->count - 1];
}

/** kbr_aborts_of_locked() - the aborted transactions of @seg; NULL if it has none */
static inline struct kbr_aborts *kbr_aborts_of_locked(const struct kbr_log *log, struct kbr_segment *seg)
{
	return rcu_dereference_protected(seg->aborts, lockdep_is_held(&log->lock));
}

/**
 * kbr_log_made_room() - after an attempt failed with @err, was space freed for a retry?
 * @room: env->room from before the attempt
 */
static inline bool kbr_log_made_room(struct kbr_log_env *env, int err, unsigned int room)
{
	return unlikely(err == -ENOSPC) && env->make_room && env->make_room(env, room);
}

/* log.c */
/** kbr_log_path() - "<log>/<file>", to be kfree()d; NULL on -ENOMEM */
char *kbr_log_path(const struct kbr_log *log, const char *file);
/** kbr_log_init() - initialise a log without segments; after an error, only kbr_log_free() may be called */
int kbr_log_init(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const struct kbr_log_config *config);
/** kbr_log_free() - release everything in memory; no reader may be left */
void kbr_log_free(struct kbr_log *log);
/** kbr_log_list_alloc() - a list with room for @count; NULL on -ENOMEM */
struct kbr_segment_list *kbr_log_list_alloc(unsigned int count);
/** kbr_log_set_list_locked() - publish @list, free the old one (not its segments' references) */
void kbr_log_set_list_locked(struct kbr_log *log, struct kbr_segment_list *list);
/** kbr_log_publish_start() - raise the log start */
void kbr_log_publish_start(struct kbr_log *log, s64 start);
/** kbr_log_reset_tail() - reset the tail state to a log that ends at @end, the end of @seg; under log->tail */
void kbr_log_reset_tail(struct kbr_log *log, const struct kbr_segment *seg, s64 end);
/** kbr_log_set_end_locked() - set the log end after a truncation or recovery; forget cached append positions */
void kbr_log_set_end_locked(struct kbr_log *log, s64 end);
/** kbr_log_roll_locked() - start a new, empty active segment at the log end */
int kbr_log_roll_locked(struct kbr_log *log);
/** kbr_log_note_epoch_locked() - record that @epoch begins at @start, unless the epoch is already known */
int kbr_log_note_epoch_locked(struct kbr_log *log, s32 epoch, s64 start);
/** kbr_log_set_epochs_locked() - replace the log's leader epoch history by @cache, which was derived from it */
int kbr_log_set_epochs_locked(struct kbr_log *log, struct kbr_epoch_cache *cache);

/* log_metadata.c */
/** kbr_log_put_metadata() - write partition.metadata in directory @name */
int kbr_log_put_metadata(struct kbr_dir *dir, const char *name, const u8 topic_id[16], bool sync);
/** kbr_log_check_metadata() - check that partition.metadata names @topic_id, else -EBADMSG; writes a missing file */
int kbr_log_check_metadata(struct kbr_log *log, const u8 topic_id[16]);

/* log_append.c */
/**
 * kbr_log_note_cut_back_locked() - note that the file of @seg was truncated, which needs a sync
 *
 * A crash must not undo the truncation once the log relies on it, so no later record counts as synced until the
 * truncation is durable. Consumes the reference to @files.
 */
void kbr_log_note_cut_back_locked(struct kbr_log *log, struct kbr_segment *seg,
				  struct kbr_files *files);

/* log_sync.c */
extern const struct kbr_sync_ops kbr_log_sync_ops;
extern const struct kbr_sync_ops kbr_log_flush_ops;

/** kbr_log_env_add_unsynced() - adjust the unsynced bytes: positive for an append, negative for a sync or removal */
static inline void kbr_log_env_add_unsynced(struct kbr_log_env *env, s64 bytes)
{
	percpu_counter_add_batch(&env->unsynced_bytes, bytes, KBR_LOG_UNSYNCED_BATCH);
}

/** kbr_segment_raise_synced() - mark @seg as durable up to @pos; returns the increase in bytes. Under log->tail. */
u32 kbr_segment_raise_synced(struct kbr_log *log, struct kbr_segment *seg, u32 pos);
/** kbr_log_publish_synced() - raise the synced end, which lies in segment @base at @pos; under log->tail */
void kbr_log_publish_synced(struct kbr_log *log, s64 synced, s64 base, u32 pos);
/** kbr_log_close_syncs() - permanently unregister @log from the workers that sync logs */
void kbr_log_close_syncs(struct kbr_log *log);
/**
 * kbr_log_sync_now() - sync the segments in this thread, also those of a stopped log
 *
 * Waits for a syncer that is syncing the segments. env->synced is not called.
 */
int kbr_log_sync_now(struct kbr_log *log);
/** kbr_log_flush_now() - kbr_log_sync_now() for a log in use: fails if the log is stopped, and calls env->synced */
int kbr_log_flush_now(struct kbr_log *log);
/**
 * kbr_log_flush_many() - make the synced records of @logs durable in their segments, not only in the journal
 *
 * Logs that are stopped, or whose sync fails, are skipped.
 */
void kbr_log_flush_many(struct kbr_log **logs, unsigned int count);
/**
 * kbr_log_forget_unsynced_locked() - stop tracking the unsynced bytes of @seg, which leaves the log
 *
 * Those bytes no longer need a sync.
 */
void kbr_log_forget_unsynced_locked(struct kbr_log *log, struct kbr_segment *seg);
/**
 * kbr_log_clamp_synced_locked() - lower the synced end after a truncation at @offset, which is position @pos of @seg
 *
 * The log ends at @offset at the latest, and nothing beyond it counts as synced.
 */
void kbr_log_clamp_synced_locked(struct kbr_log *log, struct kbr_segment *seg, s64 offset, u32 pos);
/** kbr_log_write_snapshot_locked() - producer snapshot at the end of the log, if there is none; not synced */
int kbr_log_write_snapshot_locked(struct kbr_log *log);
/** kbr_log_put_snapshot_locked() - store @buf as the producer snapshot at the log end */
int kbr_log_put_snapshot_locked(struct kbr_log *log, const void *buf, size_t len, bool sync);
/** kbr_log_note_snapshot_locked() - a producer snapshot was written at the end of the log */
void kbr_log_note_snapshot_locked(struct kbr_log *log);
/**
 * kbr_log_sync_snapshot() - make the snapshot named for @offset durable
 *
 * The caller must not hold log->lock. After an error the snapshot is no longer trusted.
 * Return: 0; -ENOENT there is none; an error.
 */
int kbr_log_sync_snapshot(struct kbr_log *log, s64 offset);
/**
 * kbr_log_secure_producers() - preserve the producer state before the segments below @first are removed
 *
 * The producer state from those segments must be in a durable snapshot that is usable after a crash. The caller
 * must not hold log->lock.
 * Return: 0; -EAGAIN more of the log must be synced first; another error.
 */
int kbr_log_secure_producers(struct kbr_log *log, s64 first);
/** kbr_log_trim_epochs_locked() - forget the epochs of the records that have left the disk */
int kbr_log_trim_epochs_locked(struct kbr_log *log);
/** kbr_log_encode_epochs() - fill @new with leader-epoch-checkpoint; kvfree() its content. 0 or -ENOMEM. */
int kbr_log_encode_epochs(struct kbr_log *log, struct kbr_replacement *new);
/** kbr_log_epochs_failed() - note that leader-epoch-checkpoint was not replaced, so the next checkpoint retries */
void kbr_log_epochs_failed(struct kbr_log *log);

/** kbr_log_skip_synced_locked() - treat the offsets below @base as synced, because no segment holds them any more */
void kbr_log_skip_synced_locked(struct kbr_log *log, s64 base);

/* log_journal.c */
/**
 * enum kbr_journalling - may the journal take a log's appends?
 * @KBR_JOURNALLING_OFF: no
 * @KBR_JOURNALLING_SOON: not yet: the marker file, which shows that the log uses the journal, is being synced
 * @KBR_JOURNALLING_ON: yes
 */
enum kbr_journalling {
	KBR_JOURNALLING_OFF,
	KBR_JOURNALLING_SOON,
	KBR_JOURNALLING_ON,
};

/**
 * struct kbr_log_journal - a log's journal state
 * @log: the log
 * @sync: handle for kbr_log_env.journal_syncer, whose worker owns the next four fields
 * @entry: the log's entry in the current round, which is one write and sync of the journal
 * @end: the log end offset after that entry
 * @added: @entry was added to the current round
 * @handed_over: this round skips the log, and kbr_log_env.syncer syncs its segments instead
 * @used: an entry was added since the last checkpoint (log->tail)
 * @first: base offset of the oldest segment with entries under the current kbr_log.token; S64_MAX none (log->tail)
 * @owner: kbr_journal_owner() of the log; 0 if that is not known
 * @fixed: see kbr_log_await_replay(); otherwise 0
 * @member: tracks the log's journal entries that are not yet durable in its segments
 * @marker: the log's new marker file while it is being synced; belongs to the worker of kbr_log_env.syncer
 */
struct kbr_log_journal {
	struct kbr_log *log;
	struct kbr_sync_target sync;
	struct kbr_journal_entry entry;
	s64 end;
	bool added;
	bool handed_over;
	bool used;
	s64 first;
	u64 owner;
	s64 fixed;
	struct kbr_journal_member member;
	struct kbr_file *marker;
};

/** kbr_log_journal() - return the log's journal state, or NULL if the log has never used the broker's journal */
static inline struct kbr_log_journal *kbr_log_journal(const struct kbr_log *log)
{
	return smp_load_acquire(&log->journal);	/* pairs with the release in kbr_log_begin_joining() */
}

/** kbr_log_note_direct_sync() - note a sync of @bytes in the segments; small syncs switch the log to the journal */
void kbr_log_note_direct_sync(struct kbr_log *log, u64 bytes);
/** kbr_log_journal_is_cheaper() - should @bytes of a log that has joined go to the journal? */
bool kbr_log_journal_is_cheaper(struct kbr_log *log, u64 bytes);
/** kbr_log_begin_joining() - start using the journal: returns a marker file to sync, or NULL. Context: the syncer */
struct kbr_file *kbr_log_begin_joining(struct kbr_log *log);
/** kbr_log_end_joining() - finish the switch to the journal; @err: the marker file's sync. Context: the syncer */
void kbr_log_end_joining(struct kbr_log *log, int err);

/** kbr_log_leave_journal() - kbr_log_leave_journal_many() for one log, whose lock may be held */
static inline int kbr_log_leave_journal(struct kbr_log *log)
{
	return kbr_log_leave_journal_many(&log, 1, false);
}

/** kbr_log_has_entries_below() - may a journal replay write to a segment before the one with base offset @base? */
bool kbr_log_has_entries_below(struct kbr_log *log, s64 base);
/** kbr_log_restore_locked() - restore a stopped log's synced bytes from the journal, and leave the journal */
int kbr_log_restore_locked(struct kbr_log *log);
/** kbr_log_free_journal() - free the log's journal state. Unless the log is @deleted, its entries are kept. */
void kbr_log_free_journal(struct kbr_log *log, bool deleted);
/** kbr_log_await_replay() - let retention remove the segments of a failed log below @fixed */
void kbr_log_await_replay(struct kbr_log *log, s64 fixed);
/** kbr_log_marker_path() - the marker file of @token in directory @name, or NULL; kfree() it */
char *kbr_log_marker_path(const char *name, u64 token);
/** kbr_log_unlink_marker() - remove the journal marker file for @token from directory @name, if it exists */
int kbr_log_unlink_marker(struct kbr_dir *dir, const char *name, u64 token);

/* log_producers.c */
/**
 * kbr_log_find_original_locked() - look for the batch that @retry repeats
 * @hit: in: the offsets to search; out: the original
 *
 * Return: 1 @retry is a duplicate; -EILSEQ no original was found; -ENOMEM; a disk's error.
 */
int kbr_log_find_original_locked(struct kbr_log *log, const struct kbr_batch *retry,
				 struct kbr_producer_hit *hit);

/* log_read.c */
/**
 * kbr_log_segment_get() - the segment in which @offset would be
 * @next: out: base offset of the one after it, S64_MAX if it is the last
 * Return: a reference, or NULL if all begin above @offset.
 */
struct kbr_segment *kbr_log_segment_get(struct kbr_log *log, s64 offset, s64 *next);

/* log_retention.c */
/**
 * kbr_log_unlink_segment() - remove a segment's files, with @suffix appended to their names
 *
 * A missing file is not an error.
 */
int kbr_log_unlink_segment(struct kbr_log *log, s64 base, const char *suffix);
/**
 * kbr_log_unlink_empty() - remove the files of a segment that never held a byte
 *
 * The producer snapshot with the same base is kept, because it belongs to the log.
 */
int kbr_log_unlink_empty(struct kbr_log *log, s64 base);
/** kbr_log_unlink_doomed() - unlink the files of all removed segments now */
int kbr_log_unlink_doomed(struct kbr_log *log);

/** kbr_log_segment_ms() - segment.ms, capped by max.compaction.lag.ms because the active segment is never compacted */
static inline s64 kbr_log_segment_ms(const struct kbr_log_config *config)
{
	s64 age = READ_ONCE(config->segment_ms);

	return READ_ONCE(config->compact) ?
	       min(age, READ_ONCE(config->compaction_lag_ms_max)) : age;
}

/** kbr_log_written_ms() - when the last record of @seg reached the leader; S64_MAX unknown */
s64 kbr_log_written_ms(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_log_largest_timestamp() - @seg's largest timestamp, or its mtime if no record has one; S64_MAX unknown */
s64 kbr_log_largest_timestamp(struct kbr_log *log, struct kbr_segment *seg);

/* clean.c */
struct kbr_cleaner;
/**
 * kbr_clean_lock() - block compaction steps; returns NULL if the log has no compaction state
 *
 * Retention calls it with log->retaining set, which keeps a log from starting its first compaction. Call
 * kbr_clean_settle() before removing segments.
 */
struct kbr_cleaner *kbr_clean_lock(struct kbr_log *log);
void kbr_clean_unlock(struct kbr_cleaner *cleaner);
/** kbr_clean_settle() - make the results of compaction durable; needs kbr_clean_lock() */
int kbr_clean_settle(struct kbr_log *log);
/**
 * kbr_clean_begin_cut() - take log->lock for a truncation, with no compaction running
 *
 * Return: 0, or an error if the results of compaction could not be made durable, in which case a crash could
 * bring back truncated records. The lock is taken in any case.
 */
int kbr_clean_begin_cut(struct kbr_log *log);
/** kbr_clean_end_cut() - release log->lock after kbr_clean_begin_cut() */
void kbr_clean_end_cut(struct kbr_log *log);
/** kbr_clean_note_cut_locked() - update the compaction state after the log was truncated at @offset */
void kbr_clean_note_cut_locked(struct kbr_log *log, s64 offset);
/** kbr_clean_forget() - free the compaction state; the next start cleans up the files */
void kbr_clean_forget(struct kbr_log *log);

/* log_truncate.c */
/**
 * kbr_log_cut_locked() - cut the log's tail off
 * @keep: number of segments to keep; 0 empties the log
 * @offset: the new log end offset
 * @pos: the new size of the last remaining segment
 *
 * The files of later segments are gone when it returns. After an error the
 * log is stopped if the disk may hold more than the log.
 */
int kbr_log_cut_locked(struct kbr_log *log, unsigned int keep, s64 offset, u32 pos);

/** kbr_log_raise_floor_locked() - raise the floor, which counts only up to the start */
void kbr_log_raise_floor_locked(struct kbr_log *log, s64 offset);
/** kbr_log_begin_at_locked() - let a leader's unused log begin at @offset */
int kbr_log_begin_at_locked(struct kbr_log *log, s64 offset);
/** kbr_log_restart_locked() - remove all records, so that the log is empty and begins at @offset */
int kbr_log_restart_locked(struct kbr_log *log, s64 offset);

/* recovery.c */
/**
 * kbr_log_load_producers_locked() - rebuild the producer state from the newest usable snapshot and later batches
 * @clean: the page cache holds nothing that is not on disk
 */
int kbr_log_load_producers_locked(struct kbr_log *log, bool clean);
/**
 * kbr_log_find_aborts() - read the aborted transactions of the segment at @base from the log
 *
 * Needs no lock. Return: 0; -ESTALE a segment was removed; -EBADMSG the segment at @base is damaged; another error.
 */
int kbr_log_find_aborts(struct kbr_log *log, s64 base, struct kbr_aborted_list *list);
/** kbr_log_drop_snapshots_locked() - durably remove all producer snapshots */
int kbr_log_drop_snapshots_locked(struct kbr_log *log);

#endif /* _KBR_STORAGE_LOG_INTERNAL_H */
