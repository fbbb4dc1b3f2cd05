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
#define KBR_LOG_METADATA_FILE	"partition.metadata"
#define KBR_LOG_METADATA_ID	"topic_id: "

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

/** kbr_aborts_of_locked() - the aborted transactions of @seg; NULL it has none */
static inline struct kbr_aborts *kbr_aborts_of_locked(const struct kbr_log *log, struct kbr_segment *seg)
{
	return rcu_dereference_protected(seg->aborts, lockdep_is_held(&log->lock));
}

/* log.c */
/** kbr_log_path() - "<log>/<file>", to be kfree()d; NULL on -ENOMEM */
char *kbr_log_path(const struct kbr_log *log, const char *file);
/** kbr_log_init() - an empty structure without segments; only kbr_log_free() is left to do after an error */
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
/** kbr_log_reset_tail() - the log ends at @end, where @seg does; under log->tail */
void kbr_log_reset_tail(struct kbr_log *log, const struct kbr_segment *seg, s64 end);
/** kbr_log_set_end_locked() - the end moved backwards, or is known at last; borders start anew */
void kbr_log_set_end_locked(struct kbr_log *log, s64 end);
/**
 * kbr_log_roll_locked() - a new, empty segment that begins at the end of the log becomes the
 * active one
 */
int kbr_log_roll_locked(struct kbr_log *log);
/** kbr_log_note_epoch_locked() - @epoch begins at @start unless it is known */
int kbr_log_note_epoch_locked(struct kbr_log *log, s32 epoch, s64 start);
/** kbr_log_set_epochs_locked() - publish a history made from the present one */
int kbr_log_set_epochs_locked(struct kbr_log *log, struct kbr_epoch_cache *cache);
/** kbr_log_write_metadata() - partition.metadata, not synced */
int kbr_log_write_metadata(struct kbr_log *log, const u8 topic_id[16]);
/** kbr_log_put_metadata() - the same in directory @name */
int kbr_log_put_metadata(struct kbr_dir *dir, const char *name, const u8 topic_id[16], bool sync);
/** kbr_log_check_metadata() - it names @topic_id: 0; -EBADMSG another one; written if missing */
int kbr_log_check_metadata(struct kbr_log *log, const u8 topic_id[16]);

/**
 * kbr_log_note_cut_back_locked() - the file of @seg became shorter
 *
 * A crash must not undo this once the segment is believed to end there: nothing after it counts as
 * synced before the cut does. Consumes the reference to @files.
 */
void kbr_log_note_cut_back_locked(struct kbr_log *log, struct kbr_segment *seg,
				  struct kbr_files *files);

/* log_sync.c */
extern const struct kbr_sync_ops kbr_log_sync_ops;
extern const struct kbr_sync_ops kbr_log_flush_ops;

/** kbr_log_env_add_unsynced() - @bytes were appended, or are synced or gone if negative */
static inline void kbr_log_env_add_unsynced(struct kbr_log_env *env, s64 bytes)
{
	percpu_counter_add_batch(&env->unsynced_bytes, bytes, KBR_LOG_UNSYNCED_BATCH);
}

/** kbr_segment_raise_synced() - @seg is durable up to @pos; returns by how many bytes that has risen. log->tail */
u32 kbr_segment_raise_synced(struct kbr_log *log, struct kbr_segment *seg, u32 pos);
/** kbr_log_publish_synced() - raise the synced end, which lies in segment @base at @pos; under log->tail */
void kbr_log_publish_synced(struct kbr_log *log, s64 synced, s64 base, u32 pos);
/** kbr_log_close_syncs() - the syncers are done with the log, for good */
void kbr_log_close_syncs(struct kbr_log *log);
/**
 * kbr_log_sync_now() - sync the segments in this thread, also those of a stopped log
 *
 * It waits for a syncer that has them. env->synced is not called.
 */
int kbr_log_sync_now(struct kbr_log *log);
/** kbr_log_flush_now() - the same for a log that is in use: fails if it is stopped, and env->synced follows */
int kbr_log_flush_now(struct kbr_log *log);
/** kbr_log_flush_many() - flush logs as far as they are synced now, except those that are stopped or fail */
void kbr_log_flush_many(struct kbr_log **logs, unsigned int count);
/**
 * kbr_log_forget_unsynced_locked() - @seg leaves the log
 *
 * What is unsynced in it needs no sync any more.
 */
void kbr_log_forget_unsynced_locked(struct kbr_log *log, struct kbr_segment *seg);
/**
 * kbr_log_clamp_synced_locked() - the log was cut at @offset, in @seg at @pos
 *
 * It ends there at the latest, and nothing beyond is synced.
 */
void kbr_log_clamp_synced_locked(struct kbr_log *log, struct kbr_segment *seg, s64 offset, u32 pos);
/** kbr_log_write_snapshot_locked() - producer snapshot at the end of the log, if there is none; not synced */
int kbr_log_write_snapshot_locked(struct kbr_log *log);
/** kbr_log_note_snapshot_locked() - a producer snapshot was written at the end of the log */
void kbr_log_note_snapshot_locked(struct kbr_log *log);
/**
 * kbr_log_sync_snapshot() - make the snapshot named for @offset durable
 *
 * Not under log->lock. After an error it is not believed any more.
 * Return: 0; -ENOENT there is none; an error.
 */
int kbr_log_sync_snapshot(struct kbr_log *log, s64 offset);
/**
 * kbr_log_secure_producers() - before the segments below @first are removed
 *
 * What they tell of producers must be in a durable snapshot that a crash
 * leaves usable. Not under log->lock.
 * Return: 0; -EAGAIN not before more is synced; an error.
 */
int kbr_log_secure_producers(struct kbr_log *log, s64 first);
/** kbr_log_encode_epochs() - @new is to be leader-epoch-checkpoint; kvfree() its content. 0, -ENOMEM */
int kbr_log_encode_epochs(struct kbr_log *log, struct kbr_replacement *new);
/** kbr_log_epochs_failed() - that file was not replaced: the next checkpoint tries again */
void kbr_log_epochs_failed(struct kbr_log *log);

/** kbr_log_skip_synced_locked() - no segment holds anything below @base any more: nothing needs a sync there */
void kbr_log_skip_synced_locked(struct kbr_log *log, s64 base);

/* log_journal.c */
/**
 * enum kbr_journalling - may the journal take a log's appends?
 * @KBR_JOURNALLING_OFF: no
 * @KBR_JOURNALLING_SOON: not yet: the sync that is under way has the log's new marker
 * @KBR_JOURNALLING_ON: yes
 */
enum kbr_journalling {
	KBR_JOURNALLING_OFF,
	KBR_JOURNALLING_SOON,
	KBR_JOURNALLING_ON,
};

/**
 * struct kbr_log_journal - what a log needs to use the journal
 * @log: the log
 * @sync: handle for kbr_log_env.journal_syncer, whose worker owns the next four fields
 * @entry: the log's entry in the round under way
 * @end: the log's end behind it
 * @added: the round has that entry
 * @handed_over: the round leaves the log to kbr_log_env.syncer
 * @used: an entry was added since the last checkpoint (log->tail)
 * @first: base of the oldest segment with entries under this token, S64_MAX none (log->tail)
 * @member: the entries that are still needed
 * @marker: the new marker while it is being synced; belongs to the worker of kbr_log_env.syncer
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
	struct kbr_journal_member member;
	struct kbr_file *marker;
};

/** kbr_log_journal() - NULL if the log has never had a marker */
static inline struct kbr_log_journal *kbr_log_journal(const struct kbr_log *log)
{
	return smp_load_acquire(&log->journal);	/* pairs with the release in kbr_log_begin_joining() */
}

/** kbr_log_note_direct_sync() - the syncer has synced @bytes of the log's segments */
void kbr_log_note_direct_sync(struct kbr_log *log, u64 bytes);
/** kbr_log_begin_joining() - the syncer has the log's segments: a new marker to sync with them, or NULL */
struct kbr_file *kbr_log_begin_joining(struct kbr_log *log);
/** kbr_log_end_joining() - that sync has ended with @err; the syncer still has the segments */
void kbr_log_end_joining(struct kbr_log *log, int err);

/** kbr_log_leave_journal() - kbr_log_leave_journal_many() for one log, whose lock may be held */
static inline int kbr_log_leave_journal(struct kbr_log *log)
{
	return kbr_log_leave_journal_many(&log, 1, false);
}

/** kbr_log_has_entries_below() - may a replay write to a segment below the one at @base? */
bool kbr_log_has_entries_below(struct kbr_log *log, s64 base);
/** kbr_log_restore_locked() - a stopped log gets its synced bytes back from the journal, and leaves it */
int kbr_log_restore_locked(struct kbr_log *log);
/** kbr_log_free_journal() - the log is being freed. Unless it is @deleted, the journal keeps what it needs */
void kbr_log_free_journal(struct kbr_log *log, bool deleted);
/** kbr_log_unlink_marker() - remove the marker of @token from directory @name; a missing one is no error */
int kbr_log_unlink_marker(struct kbr_dir *dir, const char *name, u64 token);

/* log_read.c */
/**
 * kbr_log_segment_get() - the segment in which @offset would be
 * @next: out: base offset of the one after it, S64_MAX if it is the last
 * Return: a reference, or NULL if all begin above @offset.
 */
struct kbr_segment *kbr_log_segment_get(struct kbr_log *log, s64 offset, s64 *next);

/* log_retention.c */
/** kbr_log_drop_locked() - take segments @from..@to - 1 out of the list; they go to @log->doomed */
int kbr_log_drop_locked(struct kbr_log *log, unsigned int from, unsigned int to, s64 now_ms);
/**
 * kbr_log_unlink_segment() - remove a segment's files, with @suffix appended to their names
 *
 * A missing one is no error.
 */
int kbr_log_unlink_segment(struct kbr_log *log, s64 base, const char *suffix);
/**
 * kbr_log_unlink_empty() - remove the files of a segment that never held a byte
 *
 * Not the producer snapshot named for its base, which is the log's.
 */
int kbr_log_unlink_empty(struct kbr_log *log, s64 base);
/** kbr_log_unlink_doomed() - unlink the files of all removed segments now */
int kbr_log_unlink_doomed(struct kbr_log *log);

/** kbr_log_segment_ms() - age at which a new segment begins: the last one is never compacted */
static inline s64 kbr_log_segment_ms(const struct kbr_log_config *config)
{
	s64 age = READ_ONCE(config->segment_ms);

	return READ_ONCE(config->compact) ?
	       min(age, READ_ONCE(config->compaction_lag_ms_max)) : age;
}

/** kbr_log_largest_timestamp() - of @seg; its file's time if no record has one; S64_MAX not known */
s64 kbr_log_largest_timestamp(struct kbr_log *log, struct kbr_segment *seg);

/* clean.c */
struct kbr_cleaner;
/**
 * kbr_clean_lock() - no step of compaction runs from now on; NULL there was never any
 *
 * For retention, with log->retaining set: no log begins to be compacted then. kbr_clean_settle()
 * comes before segments are removed.
 */
struct kbr_cleaner *kbr_clean_lock(struct kbr_log *log);
void kbr_clean_unlock(struct kbr_cleaner *cleaner);
/** kbr_clean_settle() - the disk has what compaction has made of the log; needs kbr_clean_lock() */
int kbr_clean_settle(struct kbr_log *log);
/**
 * kbr_clean_begin_cut() - take log->lock to cut the log, with no compaction under way
 *
 * Return: 0, or why the disk does not have what compaction has made of the log: a crash could
 * bring back what is cut. The lock is taken in any case.
 */
int kbr_clean_begin_cut(struct kbr_log *log);
/** kbr_clean_end_cut() - gives log->lock back */
void kbr_clean_end_cut(struct kbr_log *log);
/** kbr_clean_note_cut_locked() - the log ends at @offset now */
void kbr_clean_note_cut_locked(struct kbr_log *log, s64 offset);
/** kbr_clean_forget() - release everything in memory; the next start sees to the disk */
void kbr_clean_forget(struct kbr_log *log);

/* log_truncate.c */
/**
 * kbr_log_cut_locked() - cut the log's tail off
 * @keep: segments that stay, 0: all go and the log is empty
 * @offset: its end afterwards
 * @pos: where in the last of the segments that stay
 *
 * The files of later segments are gone when it returns. After an error the
 * log is stopped if the disk may hold more than the log.
 */
int kbr_log_cut_locked(struct kbr_log *log, unsigned int keep, s64 offset, u32 pos);

/** kbr_log_restart_locked() - everything goes: the log is empty and begins at @offset */
int kbr_log_restart_locked(struct kbr_log *log, s64 offset);

/* recovery.c */
/**
 * kbr_log_load_producers_locked() - newest usable snapshot and the batches after it
 * @clean: what the page cache holds is on the disk, too
 */
int kbr_log_load_producers_locked(struct kbr_log *log, bool clean);
/**
 * kbr_log_find_aborts() - read the aborted transactions of the segment at @base from the log
 *
 * Needs no lock. Return: 0; -ESTALE a segment was removed; -EBADMSG this one is damaged; an error.
 */
int kbr_log_find_aborts(struct kbr_log *log, s64 base, struct kbr_aborted_list *list);
/** kbr_log_drop_snapshots_locked() - none is left, after a loss of power neither */
int kbr_log_drop_snapshots_locked(struct kbr_log *log);

#endif /* _KBR_STORAGE_LOG_INTERNAL_H */
