/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The log of one partition: ordered segments in a directory in Kafka's format.
 *
 * Records are appended with kbr_log_append() and read with kbr_log_map(), or
 * copied with kbr_log_read(). Offsets are published with release and
 * read with acquire, so readers never take the append lock. Files are opened
 * when they are used and kept in an LRU list of the broker (struct
 * kbr_log_env); an idle log has no open file, no timer and no thread.
 *
 * A log is synced as far as its segments or the journal have it on disk, and
 * flushed as far as the segments alone have it.
 *
 * Invariant: start <= end and flushed <= synced <= end (all offsets). The start
 * can pass the synced end, when records are deleted before they are synced. The
 * high watermark belongs to the broker layer and lies between start and end.
 */
#ifndef _KBR_STORAGE_LOG_H
#define _KBR_STORAGE_LOG_H

#include <linux/atomic.h>
#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/percpu_counter.h>
#include <linux/seqlock.h>
#include <linux/types.h>
#include <linux/uio.h>

#include "base/clock_jumps.h"
#include "codec/batch.h"
#include "storage/file.h"
#include "storage/journal.h"
#include "storage/log_tier.h"
#include "storage/prealloc.h"
#include "storage/syncer.h"
#include "storage/txn_abort.h"
#include "storage/txn_open.h"

struct kbr_log_journal;
struct kbr_log_rest;
struct kbr_log_slice;
struct kbr_segment;
struct kbr_segment_list;
struct kbr_producer_table;
struct kbr_txn_marker;
struct kbr_epoch_cache;
struct kbr_file_cache;
struct kbr_files;
struct kbr_index_tail;
struct kbr_log;
struct kbr_cleaner;

/* The fixed-point value of 1.0 in configs that are ratios */
#define KBR_RATIO_UNIT	1000000000

#define KBR_RETENTION_UNSET	(-2)

/**
 * struct kbr_log_config - the topic configs that storage obeys (Kafka's names)
 * @segment_bytes: segment.bytes
 * @index_bytes_max: segment.index.bytes
 * @index_interval_bytes: index.interval.bytes
 * @segment_ms: segment.ms
 * @segment_jitter_ms: segment.jitter.ms
 * @retention_ms: retention.ms, -1 unlimited
 * @chosen_ms: the same if somebody has set it, or else KBR_RETENTION_UNSET. Unlike a flag, this
 *	cannot be mistaken for another value's while the configs change
 * @retention_bytes: retention.bytes, -1 unlimited
 * @local_retention_ms: local.retention.ms, -1 unlimited, -2 as @retention_ms
 * @local_retention_bytes: local.retention.bytes, -1 unlimited, -2 as @retention_bytes
 * @hold_ms: retention.hold.max.ms, -1 unlimited
 * @file_delete_delay_ms: file.delete.delay.ms
 * @batch_bytes_max: max.message.bytes
 * @timestamp_before_max_ms: message.timestamp.before.max.ms
 * @timestamp_after_max_ms: message.timestamp.after.max.ms
 * @delete_retention_ms: delete.retention.ms
 * @compaction_lag_ms_min: min.compaction.lag.ms
 * @compaction_lag_ms_max: max.compaction.lag.ms
 * @dirty_ratio_min: min.cleanable.dirty.ratio, in KBR_RATIO_UNIT
 * @append_time: message.timestamp.type=LogAppendTime
 * @compact: cleanup.policy contains compact (null keys are refused)
 * @retain: cleanup.policy contains delete
 * @hold: retention.hold.groups is not empty
 * @tiered: remote.storage.enable
 * @copy_disabled: remote.log.copy.disable
 * @privileged: the metadata log: it may use the space that the file system keeps for root, and never
 *	uses the journal; never changes
 */
struct kbr_log_config {
	u32 segment_bytes;
	u32 index_bytes_max;
	u32 index_interval_bytes;
	s64 segment_ms;
	s64 segment_jitter_ms;
	s64 retention_ms;
	s64 chosen_ms;
	s64 retention_bytes;
	s64 local_retention_ms;
	s64 local_retention_bytes;
	s64 hold_ms;
	s64 file_delete_delay_ms;
	u32 batch_bytes_max;
	s64 timestamp_before_max_ms;
	s64 timestamp_after_max_ms;
	s64 delete_retention_ms;
	s64 compaction_lag_ms_min;
	s64 compaction_lag_ms_max;
	u32 dirty_ratio_min;
	bool append_time;
	bool compact;
	bool retain;
	bool hold;
	bool tiered;
	bool copy_disabled;
	bool privileged;
};

extern const struct kbr_log_config kbr_log_config_default;

/**
 * struct kbr_log_env - the state that the logs of one broker share
 * @dir: the broker directory
 * @syncer: the worker that syncs segments for waiting writers; NULL in tests that run the syncs themselves
 * @journal_syncer: the worker that writes and syncs the journal for waiting writers
 * @flusher: syncs segments that no writer waits for
 * @journal: the journal
 * @files: LRU of open segment files (opaque; kbr_log_env_init() makes it)
 * @producer_expiration_ms: producer.id.expiration.ms
 * @unsynced_bytes: appended and not known to be durable, all logs; kept by storage
 * @preallocated: bytes of zeros preallocated at the ends of logs, including zeros that appends have since overwritten
 * @prealloc_appends: small appends that turn on preallocation: KBR_PREALLOC_APPENDS; UINT_MAX never (tests change it)
 * @synced: called by the syncers' workers, concurrently and without locks, after the synced end moved (err
 *	0) or a sync failed (err < 0; the log is then stopped until kbr_log_repair()); may be NULL
 * @room: counts the removals by @make_room, so that concurrent failed attempts can detect one (READ_ONCE)
 * @make_room: called without any log lock to delete data when the disk is full. It gets the value of @room from
 *	before the failed write, and returns true if data was removed since, so that the write is retried. May be NULL
 * @bad_aborts: called, perhaps under the log's lock, when the .txnindex of the segment at @base is damaged or
 *	missing, and is rebuilt. May be NULL
 * @set_aside: called without a lock while a log is being opened, before intact batches after damage are
 *	truncated. After an error nothing is truncated; the log stops at the damage if the disk is
 *	full, and is otherwise not opened. May be NULL
 * @announce_journal: durably records whether marker files may exist, and the journal's id or 0.
 *	May be NULL, like the next four
 * @bad_journal: called when another program has removed or changed a file of the journal
 * @topic_id: returns the id of a log's topic; NULL for the metadata log, which has no journal
 * @find_topic_id: gets the id of the topic whose log is in directory @name; false if there is none
 * @is_sole: is such a log the only replica of its partition? Called without locks
 * @presynced: a start is opening the logs between two calls of kbr_dir_sync_all()
 * @jumps: wall-clock jumps, which must not age records; the broker records them
 */
struct kbr_log_env {
	struct kbr_dir *dir;
	struct kbr_syncer *syncer;
	struct kbr_syncer *journal_syncer;
	struct kbr_syncer *flusher;
	struct kbr_file_cache *files;
	s64 producer_expiration_ms;
	struct percpu_counter unsynced_bytes;
	atomic64_t preallocated;
	unsigned int prealloc_appends;
	void (*synced)(struct kbr_log *log, int err);
	unsigned int room;
	bool (*make_room)(struct kbr_log_env *env, unsigned int room);
	void (*bad_aborts)(struct kbr_log *log, s64 base);
	int (*set_aside)(struct kbr_log *log, struct kbr_log_rest *rest);
	int (*announce_journal)(struct kbr_log_env *env, bool exists, u32 id);
	void (*bad_journal)(struct kbr_log_env *env);
	const u8 *(*topic_id)(struct kbr_log *log);
	bool (*find_topic_id)(struct kbr_log_env *env, const char *name, u8 id[16]);
	bool (*is_sole)(struct kbr_log *log);
	bool presynced;
	struct kbr_clock_jumps jumps;
	struct kbr_journal journal;
};

int kbr_log_env_init(struct kbr_log_env *env, struct kbr_dir *dir, unsigned int files_max);
/** kbr_log_env_start() - create the workers that sync logs, for the broker called @name; returns 0 or -ENOMEM */
int kbr_log_env_start(struct kbr_log_env *env, const char *name);
/** kbr_log_env_stop() - release the syncers and all files, once no log is open; may be called repeatedly */
void kbr_log_env_stop(struct kbr_log_env *env);
/** kbr_log_env_exit() - stop, and release the counters. A zeroed @env is left alone */
void kbr_log_env_exit(struct kbr_log_env *env);
/** kbr_log_env_get_stats() - the counters of all syncers together */
void kbr_log_env_get_stats(struct kbr_log_env *env, struct kbr_syncer_stats *stats);

/* The per-CPU batch size of kbr_log_env.unsynced_bytes */
#define KBR_LOG_UNSYNCED_BATCH	(256 << 10)

/** kbr_log_env_exceeds() - are more than @bytes unsynced? Cheap unless the counter is close to @bytes. */
static inline bool kbr_log_env_exceeds(struct kbr_log_env *env, u64 bytes)
{
	return __percpu_counter_compare(&env->unsynced_bytes, min_t(u64, bytes, S64_MAX / 2),
					KBR_LOG_UNSYNCED_BATCH) > 0;
}

/** kbr_log_env_set_files_max() - change the number of segments that keep their files open */
void kbr_log_env_set_files_max(struct kbr_log_env *env, unsigned int files_max);
/**
 * kbr_log_env_trim() - close cached files not used for @idle_ms and with nothing unsynced
 *
 * Periodic upkeep calls it.
 */
void kbr_log_env_trim(struct kbr_log_env *env, unsigned int idle_ms);

/* The log remembers the end offset and file position of this many recent appends, for readers near its end. */
#define KBR_LOG_BORDERS		4

/**
 * struct kbr_log_border - a place between two batches
 * @offset: offset of the record after it
 * @pos: file position
 */
struct kbr_log_border {
	s64 offset;
	u32 pos;
};

/**
 * struct kbr_log - the log of one partition: its segments, offsets and sync state
 *
 * Fields are storage's own except where an accessor below reads them; the
 * struct is public so that it can be embedded in a partition.
 *
 * Lock order: kbr_cleaner.lock, @lock, @tail, then the journal's lock or the file cache's.
 *
 * @lock: append, roll, truncate, delete segments ("append lock"; held over
 *	page-cache writes, over syncs only for a cut, and never over a fault of
 *	user memory)
 * @tail: briefly held; protects the fields that appends publish to readers and to the syncer
 * @start: log start offset (release/acquire; written under @lock)
 * @end: log end offset (release/acquire; written under @lock and @tail)
 * @synced: first offset not known to be durable (release/acquire; written
 *	under @tail)
 * @flushed: first offset not known to be durable in a segment (READ_ONCE; written under @tail)
 * @token: id of the log's journal entries, which names its journal marker file (perhaps on disk); 0 if there is none
 *	(READ_ONCE; written under @tail)
 * @journalling: enum kbr_journalling (READ_ONCE; written under @tail)
 * @had_large: an append since the last sync of its segments exceeded KBR_JOURNAL_SMALL (READ_ONCE)
 * @small_syncs: small syncs of its segments since the last checkpoint (READ_ONCE)
 * @flushing: the thread that is syncing the segments, an enum kbr_flushing; 0 none (@tail)
 * @flush_again: mask of the syncers that found @flushing set and must run again (@tail)
 * @checkpointing: kbr_log_checkpoint() runs (@lock)
 * @checkpoint: recovery point: data and indexes below are durable (READ_ONCE)
 * @checkpoint_max: upper limit of the recovery point while the log is being truncated
 * @checkpoint_noted: recovery point in the checkpoint file that was last written
 *	(kbr_broker.checkpoint_lock)
 * @start_noted: log start in that file (kbr_broker.checkpoint_lock)
 * @start_min: the offset at which the log is about to restart, which is checkpointed first; else 0
 * @size: bytes of all segments (READ_ONCE; written under @lock, and by appends
 *	with release after @end, see kbr_log_size())
 * @stopped: 0, or the errno that stopped appends (-EIO on a sync, damage;
 *	READ_ONCE)
 * @prealloc_end: size of the active segment's file, if there are zeros behind its last batch;
 *	else 0 (READ_ONCE; written under @lock)
 * @epoch: leader epoch that appends carry (@lock)
 * @generation: counts truncations and segment replacements by compaction, which invalidate readers' hints
 *	(written under @lock)
 * @borders_at: index of the next entry to write in @borders (@tail)
 * @borders: ends of the last appends, all in segment @tail_base (@tail)
 * @tail_base: base offset of the active segment (@tail)
 * @synced_base: segment of @synced_pos, S64_MIN unknown (@tail)
 * @synced_pos: file position of @synced (@tail)
 * @noted_base: segment of @noted_pos (@tail)
 * @noted: the log end offset that the running sync will make durable; -1 if no sync is running (@tail)
 * @noted_pos: its file position (@tail)
 * @round: number of segment files that the running sync has collected (@tail)
 * @retaining: kbr_log_retain() is running (@lock)
 * @meta_dirty: indexes, epochs or snapshots may be newer than on disk (@lock)
 * @epochs_dirty: leader-epoch-checkpoint is older than @epochs (@lock)
 * @snapshot: offset of the newest producer snapshot, -1 none (@lock)
 * @snapshot_wanted: the snapshot that must be durable before segments are removed, -1 not chosen yet (@lock)
 * @snapshot_durable: the newest snapshot that was synced, -1 none (@lock)
 * @snapshot_behind: bytes appended since the newest snapshot (@lock)
 * @snapshots_stale: obsolete snapshot files exist (@lock)
 * @may_gap: a gap between two segments, or at the recovery point, is not damage (log_gaps.c)
 * @gaps_due: the file that says so is still to be written (READ_ONCE)
 * @cuts: counts truncations (READ_ONCE; written under @lock)
 * @roll_failed: the last append that needed a new segment could not make one (@lock)
 * @half_made: base of a segment whose creation failed and whose file could not be removed, -1 none (@lock)
 * @cleaner: compaction state; NULL until compaction first examines the log (written once, under @lock)
 * @env: the state that the broker's logs share
 * @config: the topic's configs; they may change concurrently, so each field is read once
 * @name: "<topic>-<n>", owned
 * @segments: all segments by base offset (RCU; written under @lock)
 * @producers: idempotent producers, NULL until an id is seen (@lock)
 * @epochs: leader epochs, immutable once published (RCU; written under @lock)
 * @txns: transactions that hold up readers of committed records
 * @aborted: the log may contain aborted transactions (READ_ONCE; written under @lock)
 * @transactional: the log is known to have had transactions (READ_ONCE; written under @lock)
 * @index_tail: index entries not yet written, NULL if none (@lock)
 * @sync: handle for kbr_log_env.syncer
 * @flush: handle for kbr_log_env.flusher
 * @journal: journal state; NULL until the log first uses the journal (release/acquire; written once)
 * @dirty: segments with bytes that are not flushed, oldest first (@tail)
 * @doomed: removed segments whose files are still there (@lock)
 * @unsynced_bytes: appended and not known to be durable (@tail)
 * @prealloc: preallocation state; see @prealloc_end
 * @tier: the part in remote storage
 */
struct kbr_log {
	struct mutex lock;
	seqlock_t tail;
	int stopped;
	u32 prealloc_end;
	s64 start;
	s64 end;
	s64 synced;
	s64 flushed;
	u64 token;
	s64 checkpoint;
	s64 checkpoint_max;
	s64 checkpoint_noted;
	s64 start_noted;
	s64 start_min;
	u64 size;
	s32 epoch;
	u32 generation;
	u32 borders_at;
	u32 synced_pos;
	struct kbr_log_border borders[KBR_LOG_BORDERS];
	s64 tail_base;
	s64 synced_base;
	s64 noted_base;
	s64 noted;
	u32 noted_pos;
	int round;
	bool retaining;
	bool checkpointing;
	bool meta_dirty;
	bool epochs_dirty;
	bool snapshots_stale;
	bool aborted;
	bool transactional;
	bool may_gap;
	bool gaps_due;
	bool roll_failed;
	u16 cuts;
	u8 journalling;
	u8 small_syncs;
	u8 flushing;
	u8 flush_again;
	s64 snapshot;
	s64 snapshot_wanted;
	s64 snapshot_durable;
	u64 snapshot_behind;
	s64 half_made;
	struct kbr_cleaner *cleaner;
	struct kbr_log_env *env;
	const struct kbr_log_config *config;
	char *name;
	struct kbr_segment_list __rcu *segments;
	struct kbr_producer_table *producers;
	struct kbr_txn_open txns;
	struct kbr_prealloc prealloc;
	bool had_large;
	struct kbr_epoch_cache __rcu *epochs;
	struct kbr_index_tail *index_tail;
	struct kbr_sync_target sync;
	struct kbr_sync_target flush;
	struct kbr_log_journal *journal;
	struct list_head dirty;
	struct list_head doomed;
	u64 unsynced_bytes;
	struct kbr_log_tier tier;
};

/**
 * struct kbr_log_report - the result of opening and recovering a log
 * @clean: opening the log needed no recovery scan and rebuilt no index
 * @journal: the journal's requirements for the log, also if that could not be opened
 * @scanned_bytes: bytes read to check what was not known to be synced
 * @cut_bytes: bytes of a torn tail that were cut; not preallocated zeros
 * @cut_offset: first offset that was cut
 * @removed_segments: segments after the cut that were removed
 * @rebuilt_indexes: indexes that were rebuilt
 * @missing_segment: base of a segment whose index is there without its records, -1 if none
 * @damaged_offset: offset of damage below the recovery point, -1 if none:
 *	acknowledged data is lost from there on and the log stops at it
 */
struct kbr_log_report {
	bool clean;
	struct kbr_journal_verdict journal;
	u64 scanned_bytes;
	u64 cut_bytes;
	s64 cut_offset;
	unsigned int removed_segments;
	unsigned int rebuilt_indexes;
	s64 missing_segment;
	s64 damaged_offset;
};

/**
 * kbr_log_create() - make the directory and the first segment, and open it
 * @name: "<topic>-<n>"
 * @topic_id: for partition.metadata
 * @start: first offset
 */
int kbr_log_create(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		   const u8 topic_id[16], const struct kbr_log_config *config, s64 start);

/**
 * kbr_log_make() - like kbr_log_create(), but without syncs, so that many logs can be created quickly
 *
 * The caller syncs the broker directory once for all logs, before it allows appends. A crash may leave a
 * directory without segments, which kbr_log_open() turns into an empty log, or no directory, for which it
 * returns -ENOENT. The first synced append makes the log's own files durable.
 */
int kbr_log_make(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const u8 topic_id[16], const struct kbr_log_config *config, s64 start);

/* The broker's clean-shutdown marker was present. */
#define KBR_LOG_CLEAN		0x1
/*
 * Other brokers have the same records, so lost records can be fetched again. The segments of a replica are
 * contiguous even after compaction, so a gap between two segments is damage.
 */
#define KBR_LOG_REPLICA		0x2

/**
 * kbr_log_open() - open an existing log, recovering it
 * @flags: KBR_LOG_CLEAN, KBR_LOG_REPLICA
 * @recovery_point: everything below was synced, as checkpointed (0: unknown)
 * @start_checkpoint: log start offset as checkpointed (0: unknown)
 * @report: out: the result of recovery
 *
 * After an unclean stop the leader epoch must be raised by the caller
 * (kbr_log_set_epoch()) before appends. After an error kbr_log_recovery_point()
 * and kbr_log_start() give what was checkpointed, so that it is not forgotten.
 * Context: may read a lot; runs on a worker.
 */
int kbr_log_open(struct kbr_log *log, struct kbr_log_env *env, const char *name,
		 const u8 topic_id[16], const struct kbr_log_config *config, unsigned int flags,
		 s64 recovery_point, s64 start_checkpoint, struct kbr_log_report *report);

/**
 * kbr_log_close() - clean stop: sync, producer snapshot, indexes, close files
 *
 * No user may remain, but kbr_log_recovery_point() may be called afterwards. Returns the first error. Memory
 * and files are released even then, but the stop does not count as clean.
 */
int kbr_log_close(struct kbr_log *log);
/**
 * kbr_log_close_many() - kbr_log_close() for logs of one broker
 * @errs: out: a result for each
 * @count: 1 to KBR_CHECKPOINT_LOGS_MAX
 *
 * The logs share a few file system commits, instead of needing a few each.
 */
void kbr_log_close_many(struct kbr_log **logs, int *errs, unsigned int count);
/**
 * kbr_log_abandon() - release memory and files without touching the disk (failed start,
 * crash tests)
 */
void kbr_log_abandon(struct kbr_log *log);
/** kbr_log_delete() - close and remove: renamed to "<name>.<hex>-delete", then unlinked */
int kbr_log_delete(struct kbr_log *log);
/**
 * kbr_log_discard() - like kbr_log_delete(), but the caller must sync the broker directory, once for many logs
 *
 * A crash may leave any subset of the log's files.
 */
int kbr_log_discard(struct kbr_log *log);
/** kbr_log_discard_unopened() - like kbr_log_discard(), for a log that could not be opened; 0 if it is missing */
int kbr_log_discard_unopened(struct kbr_dir *dir, const char *name);
/**
 * kbr_log_set_aside() - close the log with its synced records, and rename its directory to @to
 *
 * A later kbr_log_open() recovers it. Records that retention or delete-records has removed are
 * gone. The broker directory is synced by the caller.
 */
int kbr_log_set_aside(struct kbr_log *log, const char *to);
/**
 * kbr_log_copy_tail() - copy the batches from offset @from on into segments in the new directory @to
 * @stop: give up, with -ECANCELED, once this is true
 *
 * The copy has no indexes, and ends where the log is damaged. The caller syncs the directories, or
 * removes @to after an error.
 */
int kbr_log_copy_tail(struct kbr_log *log, s64 from, const char *to, const u8 topic_id[16], const bool *stop);

/**
 * struct kbr_log_rest - the part of a log that recovery is about to truncate
 * @segment: index of the segment in which that part begins
 * @from: offset and position in that segment
 * @bytes: out: size of the intact batches in that part
 * @first: out: their first offset
 * @last: out: their last offset
 * @damaged: out: size of the batch at @from if it has its whole length and a wrong CRC, or 0
 */
struct kbr_log_rest {
	unsigned int segment;
	struct kbr_log_border from;
	u64 bytes;
	s64 first;
	s64 last;
	u32 damaged;
};

/**
 * kbr_log_copy_rest() - as kbr_log_copy_tail(), for the whole batches in @rest
 * @to: the target directory; NULL only counts the batches
 *
 * Context: the log is being opened. The work is linear in the size of @rest.
 */
int kbr_log_copy_rest(struct kbr_log *log, struct kbr_log_rest *rest, const char *to, const u8 topic_id[16]);
#define KBR_LOG_METADATA_FILE	"partition.metadata"
/** kbr_log_read_topic_id() - the topic of directory @name, whose log is not open; -ENOENT, -EBADMSG, ... */
int kbr_log_read_topic_id(struct kbr_dir *dir, const char *name, u8 topic_id[16]);
/** kbr_log_dir_bytes() - size of the segments in directory @name, whose log is not open */
u64 kbr_log_dir_bytes(struct kbr_dir *dir, const char *name);
/**
 * kbr_log_delete_leftovers() - remove "*-delete" directories that a crash left in the broker
 * directory
 */
int kbr_log_delete_leftovers(struct kbr_dir *dir);

/**
 * kbr_log_checkpoint() - flush the log as far as it is synced, and make indexes, epochs and snapshots durable
 *
 * Advances the recovery point for recovery-point-offset-checkpoint. Cheap if nothing changed since the last
 * call. A second caller waits for the first.
 * Context: may sync files; takes @log->lock, but not over a sync.
 * Return: the recovery point (also when syncing failed: then it did not move).
 */
s64 kbr_log_checkpoint(struct kbr_log *log);

/* Most logs of one kbr_log_checkpoint_many() */
#define KBR_CHECKPOINT_LOGS_MAX	64

/**
 * kbr_log_checkpoint_many() - kbr_log_checkpoint() for many logs of a broker
 *
 * Syncs their indexes together, in one file system commit. Concurrent callers must pass logs in the same order.
 */
void kbr_log_checkpoint_many(struct kbr_log **logs, unsigned int count);

/** kbr_log_needs_checkpoint() - is there work for a checkpoint? The test is cheap, because most logs are idle. */
static inline bool kbr_log_needs_checkpoint(const struct kbr_log *log)
{
	return READ_ONCE(log->meta_dirty) || READ_ONCE(log->snapshots_stale) ||
	       READ_ONCE(log->checkpoint) < READ_ONCE(log->synced) ||
	       READ_ONCE(log->prealloc_end) || READ_ONCE(log->token) || READ_ONCE(log->gaps_due);
}

/** kbr_log_recovery_point() - the recovery point that kbr_log_checkpoint() or kbr_log_close() last reached */
static inline s64 kbr_log_recovery_point(const struct kbr_log *log)
{
	return READ_ONCE(log->checkpoint);
}

/**
 * kbr_log_set_epoch() - appends from now on carry @epoch
 *
 * leader-epoch-checkpoint is written by the next kbr_log_checkpoint() or
 * kbr_log_close(), before the recovery point passes a record of that epoch;
 * until then recovery finds the epoch in the batches.
 *
 * Return: 0; -ESTALE @epoch is older than the last; -ENOMEM.
 */
int kbr_log_set_epoch(struct kbr_log *log, s32 epoch);
/**
 * kbr_log_stop_leading() - refuse all appends but a follower's, with -EREMOTE
 *
 * This lasts until the next kbr_log_set_epoch(). No leader append is in progress on return. Epochs without a
 * record are dropped, because another leader may have records of older epochs at those offsets.
 */
void kbr_log_stop_leading(struct kbr_log *log);
/** kbr_log_producers() - encode the log's idempotent producers; see kbr_producer_encode() */
int kbr_log_producers(struct kbr_log *log, void **buf, size_t *len);
/** kbr_log_adopt_producers() - load the snapshot @buf, unless @log has records or producers */
int kbr_log_adopt_producers(struct kbr_log *log, const void *buf, size_t len);
/** kbr_log_note_prior_epoch() - tell an empty log the epoch of the record before it, or -1 */
void kbr_log_note_prior_epoch(struct kbr_log *log, s32 epoch);
/** kbr_log_last_epoch() - the last leader epoch that the log knows, -1 none */
s32 kbr_log_last_epoch(struct kbr_log *log);
/**
 * kbr_log_epoch_end() - Kafka's endOffsetFor(@epoch)
 *
 * Fills the epoch found and its end offset (-1/-1 unknown).
 */
void kbr_log_epoch_end(struct kbr_log *log, s32 epoch, s32 *found, s64 *end);
/** kbr_log_epoch_at() - epoch of the record at @offset, -1 unknown */
s32 kbr_log_epoch_at(struct kbr_log *log, s64 offset);

static inline s64 kbr_log_start(const struct kbr_log *log)
{
	return smp_load_acquire(&log->start);	/* pairs with (A) in kbr_log_publish_start() */
}

/** kbr_log_floor() - the first offset on the disk or in remote storage; see log_tier.h */
static inline s64 kbr_log_floor(const struct kbr_log *log)
{
	/* Read the start first: if local retention has raised it, the tier is seen to be active. */
	s64 start = kbr_log_start(log);

	if (likely(!smp_load_acquire(&log->tier.active)))	/* pairs with log_tier.c */
		return start;
	return max(min(READ_ONCE(log->tier.floor), start), 0LL);
}

/** kbr_log_start_mark() - the start, plus a number that rises with each change of a remote part */
static inline s64 kbr_log_start_mark(const struct kbr_log *log)
{
	u64 mark = kbr_log_start(log);

	if (unlikely(READ_ONCE(log->tier.active)))
		mark += (u64)kbr_log_floor(log) + READ_ONCE(log->tier.version);
	return mark;
}

/** kbr_log_epoch_before() - epoch of the record before @offset, even if it is remote; -1 unknown */
static inline s32 kbr_log_epoch_before(struct kbr_log *log, s64 offset)
{
	return offset > kbr_log_floor(log) ? kbr_log_epoch_at(log, offset - 1) : -1;
}

/** kbr_log_has_remote() - are any records only in remote storage? */
static inline bool kbr_log_has_remote(const struct kbr_log *log)
{
	return unlikely(READ_ONCE(log->tier.active)) && kbr_log_floor(log) < kbr_log_start(log);
}

/** kbr_log_is_remote() - is the record at @offset only in remote storage? */
static inline bool kbr_log_is_remote(const struct kbr_log *log, s64 offset)
{
	return unlikely(offset < kbr_log_start(log)) && offset >= kbr_log_floor(log);
}

static inline s64 kbr_log_end(const struct kbr_log *log)
{
	return smp_load_acquire(&log->end);	/* pairs with (B) in kbr_log_publish_end() */
}

static inline s64 kbr_log_synced(const struct kbr_log *log)
{
	return smp_load_acquire(&log->synced);	/* pairs with (C) in kbr_log_publish_synced() */
}

/** kbr_log_is_flushed() - are all synced records durable in the segments, not only in the journal? */
static inline bool kbr_log_is_flushed(const struct kbr_log *log)
{
	s64 synced = kbr_log_synced(log);

	return READ_ONCE(log->flushed) >= synced;
}

/** kbr_log_awaits_replay() - has the log failed because the disk was too full for its recovery? */
bool kbr_log_awaits_replay(const struct kbr_log *log);

/** kbr_log_held_from() - after a failed sync, the offset from which reads wait for a journal repair; or S64_MAX */
static inline s64 kbr_log_held_from(const struct kbr_log *log)
{
	return unlikely(READ_ONCE(log->stopped) == -EIO) && READ_ONCE(log->token) ? READ_ONCE(log->flushed) : S64_MAX;
}

/** kbr_log_size() - bytes of all segments; a subsequent kbr_log_end() covers all of these bytes */
static inline u64 kbr_log_size(const struct kbr_log *log)
{
	return smp_load_acquire(&log->size);	/* pairs with (E) in kbr_log_publish_end() */
}

/**
 * struct kbr_origin - the place at which an earlier leader has appended a batch
 * @end: the offset after its last record; 0 if the batch is new
 * @epoch: the leader epoch of that append
 * @found: out: the log has the batch at this place, so nothing was appended
 */
struct kbr_origin {
	s64 end;
	s32 epoch;
	bool found;
};

/**
 * struct kbr_append - one append: in and out
 * @buf: one or more whole batches back to back, in kernel memory; they were
 *	validated (kbr_batch_validate()) and are stamped in place: offset,
 *	epoch, append time, and maxTimestamp if validation found another value
 * @len: bytes, all batches together at most KBR_BATCH_BYTES_MAX
 * @verdicts: the validation result of each batch (for a follower, the decoded headers); their headers are
 *	stamped like the batches
 * @batches: number of batches
 * @as_follower: keep the offsets and epochs that are in the batches
 * @mirror: keep the batches' timestamps; each batch must begin at the log end, else -ERANGE
 * @from_zero: a transactional batch that begins a producer epoch must have sequence 0 (kbr_producer_check_first())
 * @known_only: every batch that begins a producer epoch must have sequence 0; otherwise the append fails with -ESRCH
 * @atomic: the caller cannot sleep; -EAGAIN unless the lock is free, and the append is a copy into the cache
 * @syncs: the caller is going to request a sync, so a large append starts its write-back at once
 * @privileged: the broker's reserve pays for this append, so it may use the blocks that the file system keeps for root
 * @follows: the log must end at this offset, else -ERANGE; a leader gives 0 for any
 * @origin: NULL, or where the one batch may already be; -ERANGE if that place has been deleted
 * @cuts: NULL, or a counter that the caller raises before each truncation of the log
 * @cuts_seen: the append fails with -EIO unless *@cuts still has this value
 * @txn_owner: see kbr_producer_check_txn()
 * @txn_guard: in/out: see kbr_producer_check_txn()
 * @marker: a leader appends this transaction marker, which is the one batch; or NULL
 * @now_ms: append time
 * @age_ms: for a follower that is behind: how long ago the batches reached the leader; or 0
 * @base_offset: out: offset of the first record
 * @last_offset: out: offset of the last record
 * @log_append_time: out: ms or -1
 * @duplicate: out: the append was an idempotent producer's retry. Nothing was appended, and the offsets
 *	and @log_append_time are those of the original. If only the first of several batches are duplicates, the
 *	others are appended and this is false.
 */
struct kbr_append {
	void *buf;
	size_t len;
	struct kbr_batch_verdict *verdicts;
	unsigned int batches;
	bool as_follower;
	bool mirror;
	bool from_zero;
	bool known_only;
	bool atomic;
	bool syncs;
	bool privileged;
	s64 follows;
	struct kbr_origin *origin;
	const u32 *cuts;
	u32 cuts_seen;
	u64 txn_owner;
	u64 txn_guard;
	const struct kbr_txn_marker *marker;
	s64 now_ms;
	s64 age_ms;
	s64 base_offset;
	s64 last_offset;
	s64 log_append_time;
	bool duplicate;
};

/**
 * kbr_log_append() - append batches; all appends go through this function
 *
 * Stamps offsets, epoch and append time, checks idempotent sequences, rolls if needed, writes to the page
 * cache, indexes, and publishes the new end. After an error nothing is visible, the file is truncated again,
 * and a sync is requested; until that sync, a crash may bring back batches that were written completely. A
 * successful append does not sync: the caller requests a sync if a writer waits for one.
 *
 * Context: process; takes @log->lock. Callers must not hold user pages.
 * Return: 0; -ENOSPC; -EIO and @log->stopped; -EILSEQ out of order sequence;
 * -EKEYEXPIRED stale producer epoch; -EUNATCH a batch is outside its producer's open transaction;
 * -ENOTCONN it would open a transaction: see kbr_producer_check_txn(); -EKEYREVOKED the marker of a
 * former coordinator; -EFBIG offsets beyond what a segment can
 * hold; -ERANGE a follower's batch below the end; -EREMOTE a leader's append
 * after kbr_log_stop_leading(); -ENOMEM; -EINTR if
 * @interruptible and a signal came before the lock was acquired.
 */
int kbr_log_append(struct kbr_log *log, struct kbr_append *append, bool interruptible);

/** kbr_log_stable() - the last stable offset, where @hw is the high watermark; any context but interrupts */
static inline s64 kbr_log_stable(struct kbr_log *log, s64 hw)
{
	s64 stable = kbr_txn_open_stable(&log->txns, hw);

	/* The log start may lie inside an open transaction, and the stable offset must not be below the start. */
	return likely(stable == hw) ? hw : max(stable, min(kbr_log_start(log), hw));
}

/**
 * kbr_log_list_aborted() - aborted transactions that have records among those in a slice
 * @from: first offset that the reader wants
 * @slice: all of it is below the last stable offset
 *
 * Return: 0; -ESTALE the log's segments have changed, so map the slice again; or as kbr_aborts_list().
 */
int kbr_log_list_aborted(struct kbr_log *log, s64 from, const struct kbr_log_slice *slice,
			 struct kbr_aborted_list *list);

/**
 * kbr_log_check_room() - would the file system take @len bytes more?
 * @buf: arbitrary bytes, which are written after the log's end and then truncated
 *
 * If an append has failed to create a new segment, this function retries that first.
 *
 * Context: as kbr_log_append(). Return: 0; -ENOSPC; -EIO; -ENOMEM.
 */
int kbr_log_check_room(struct kbr_log *log, const void *buf, size_t len);

/**
 * kbr_log_request_sync() - have everything appended so far synced soon
 *
 * @waiters is the number of additional writers that will wait for the sync; 0 if it is not urgent.
 */
void kbr_log_request_sync(struct kbr_log *log, unsigned int waiters);
/** kbr_log_request_flush() - like kbr_log_request_sync(), for bytes that no writer or reader waits for */
void kbr_log_request_flush(struct kbr_log *log);
/** kbr_log_wait_syncs() - run the syncs that were requested for @log without further delay, and wait for them */
void kbr_log_wait_syncs(struct kbr_log *log);

/**
 * kbr_log_leave_journal_many() - flush logs, and invalidate their journal entries
 * @idle: only handle logs that have added no entry since the last such call
 *
 * The logs share the syncs. A log that fails keeps its marker. Context: waits for the disk.
 * Return: 0 or the first error.
 */
int kbr_log_leave_journal_many(struct kbr_log **logs, unsigned int count, bool idle);

/**
 * struct kbr_log_pos - a reader's position; belongs to one reader, and starts zeroed
 * @offset: next offset wanted; the reader may set it to anything
 * @base: base offset of the segment of @file_pos
 * @batch: the offset for which @file_pos is valid: it lies in the batch at @file_pos, or that batch is the
 *	next after it
 * @file_pos: file position of a batch
 * @generation: kbr_log.generation when the hint was set
 * @hint: @base, @batch, @file_pos and @generation are set
 * @by_host: the reader has the host send its slices (log_host.h); it sets this itself
 *
 * The hint lets a sequential reader go on without the index. It is checked
 * against @offset and the log, and not used when stale.
 */
struct kbr_log_pos {
	s64 offset;
	s64 base;
	s64 batch;
	u32 file_pos;
	u32 generation;
	bool hint;
	bool by_host;
};

/**
 * struct kbr_log_slice - whole batches, contiguous in one segment file
 * @file: the file; open until kbr_log_unmap()
 * @files: the reference that keeps @file open
 * @seg: its segment, with a reference; NULL for remote records, whose slice holds @file itself
 * @pos: file position of the first batch
 * @len: bytes, whole batches only
 * @next: offset after the last batch
 * @next_pos: a reader's place after it
 * @end: the end of its segment
 * @cuts: kbr_files.cuts when it was mapped
 */
struct kbr_log_slice {
	struct kbr_file *file;
	struct kbr_files *files;
	struct kbr_segment *seg;
	loff_t pos;
	size_t len;
	s64 next;
	struct kbr_log_pos next_pos;
	struct kbr_log_border end;
	u32 cuts;
};

/** kbr_log_slice_is_cut() - may the bytes that were just read from @slice be newer than it is? */
bool kbr_log_slice_is_cut(const struct kbr_log_slice *slice);

/**
 * kbr_log_map() - find whole batches to read, up to the first with a damaged header
 * @pos: reader's place; its hint may be refreshed
 * @limit: only batches that end below this offset (the high watermark)
 * @max: byte limit, but at least one batch is always returned
 * @slice: result
 *
 * The first batch may begin before @pos->offset. Takes no lock; may sleep to
 * open a file or read its headers.
 *
 * Return: 1 with a slice; 0 nothing below @limit; -ERANGE @pos->offset is
 * below the log start or above the end; -EBADMSG damage, at @pos->offset;
 * -ETXTBSY after a failed sync, kbr_log_repair() must first restore these batches from the journal;
 * -EIO, -ENOMEM.
 */
int kbr_log_map(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit, size_t max,
		struct kbr_log_slice *slice);
void kbr_log_unmap(struct kbr_log_slice *slice);
/** kbr_log_is_damaged_at() - does a read at @offset fail at damage, and not at a truncation? */
bool kbr_log_is_damaged_at(struct kbr_log *log, s64 offset);

/**
 * struct kbr_log_committed - additional state for a read_committed reader; starts zeroed
 * @direct: the destination cannot be filtered afterwards, so copy nothing if any record was aborted
 * @aborted: out: the aborted transactions with records among those read; kvfree() its @txn
 */
struct kbr_log_committed {
	bool direct;
	struct kbr_aborted_list aborted;
};

/**
 * kbr_log_read() - copy whole batches from @pos on to @to, and advance @pos
 * @room: out if -EMSGSIZE: bytes that the first batch needs
 * @committed: for a reader that filters out aborted records, in which case @limit is at most the last
 *	stable offset; NULL to read everything
 *
 * Return: bytes (whole batches); 0 nothing below @limit; -EMSGSIZE the first
 * batch does not fit (nothing copied); -EUCLEAN see @committed->direct; -EFAULT; else as
 * kbr_log_map().
 */
ssize_t kbr_log_read(struct kbr_log *log, struct kbr_log_pos *pos, s64 limit,
		     struct iov_iter *to, size_t *room, struct kbr_log_committed *committed);

/**
 * struct kbr_log_time_search - the state of an offset lookup by timestamp
 * @timestamp: the first record with this or a later one is looked for
 * @limit: look below this offset only
 * @at: resume position; 0 at first
 * @offset: out: exact record offset; the caller sets it to -1
 * @found: out: that record's timestamp; the caller sets it to -1
 */
struct kbr_log_time_search {
	s64 timestamp;
	s64 limit;
	s64 at;
	s64 offset;
	s64 found;
};

/**
 * kbr_log_search_time() - one step of a lookup by time
 *
 * Each step reads at most a piece of one segment, so that a thread that waits for the log's users to leave need
 * not wait for the whole lookup.
 * Return: 1 call again; 0 done, with the result, if any, in @s->offset; or a negative errno.
 */
int kbr_log_search_time(struct kbr_log *log, struct kbr_log_time_search *s);

/**
 * kbr_log_search_max_timestamp() - one step of looking for the largest timestamp
 * @at: resume position; 0 at first
 * @max: in/out: the largest so far; -1 at first
 *
 * Context: may open the time index of a segment.
 * Return: 1 call again; 0 done; or a negative errno.
 */
int kbr_log_search_max_timestamp(struct kbr_log *log, s64 *at, s64 *max);

/**
 * kbr_log_set_start() - raise the log start to @offset, for DeleteRecords
 *
 * The next kbr_log_retain() removes the segments below it. Returns -ERANGE if @offset is above the log end.
 */
int kbr_log_set_start(struct kbr_log *log, s64 offset);

/**
 * kbr_log_retain() - upkeep: retention.ms and .bytes, segment.ms, expired producers
 * @hw: nothing at or above is removed
 *
 * Files of removed segments are renamed to "*.deleted" and unlinked by a call
 * after file.delete.delay.ms.
 * Context: may sync the directory, not under @log->lock.
 * Return: segments removed, or a negative errno.
 */
int kbr_log_retain(struct kbr_log *log, s64 hw, s64 now_ms);

/**
 * struct kbr_log_holds - the records that groups still need; S64_MAX is the offset of no hold
 * @limited: records from this offset on expire only after retention.hold.max.ms, too
 * @unlimited: records from this offset on do not expire, unless somebody has set retention.ms
 * @overdue: out: the end of the first records that only these holds keep; 0 if there are none
 */
struct kbr_log_holds {
	s64 limited;
	s64 unlimited;
	s64 overdue;
};

#define KBR_LOG_NO_HOLDS	((struct kbr_log_holds) { S64_MAX, S64_MAX })

/**
 * kbr_log_release() - like kbr_log_retain(), but with the @holds of groups
 * @at_once: unlink the removed files at once
 */
int kbr_log_release(struct kbr_log *log, s64 hw, struct kbr_log_holds *holds, s64 now_ms,
		    bool at_once);

/**
 * kbr_log_limit_checkpoint() - cap the checkpointed recovery point at @offset; S64_MAX lifts the cap
 *
 * Call it before truncating durable records, because the next start treats a checkpointed recovery point above
 * the log end as damage.
 */
void kbr_log_limit_checkpoint(struct kbr_log *log, s64 offset);

/** kbr_log_note_checkpoint() - sample the recovery point for a checkpoint file; needs kbr_broker.checkpoint_lock */
static inline void kbr_log_note_checkpoint(struct kbr_log *log)
{
	/* Pairs with the release that lifts @checkpoint_max, after a truncation has lowered the recovery point. */
	s64 max = smp_load_acquire(&log->checkpoint_max);
	/* The acquire ensures that the log start, which the caller reads next, is at least as new. */
	s64 point = smp_load_acquire(&log->checkpoint);

	log->checkpoint_noted = min(point, max);
}

/** kbr_log_note_saved() - note that the sampled recovery point is on disk; needs kbr_broker.checkpoint_lock */
void kbr_log_note_saved(struct kbr_log *log);
/**
 * kbr_log_saved_point() - a lower bound on the recovery point that is stored on disk, where recovery would start
 *
 * Return: the offset. The first call starts the tracking, so the result is 0 until the next checkpoint is written.
 */
s64 kbr_log_saved_point(struct kbr_log *log);

/**
 * kbr_log_start_checkpoint() - return the log start offset to write to the checkpoint file
 *
 * If the log is about to restart at a new offset, this is that offset. A crash during the restart may leave no
 * segment, and a log that began at 0 again would reuse its offsets.
 */
static inline s64 kbr_log_start_checkpoint(const struct kbr_log *log)
{
	return max(kbr_log_start(log), READ_ONCE(log->start_min));
}

/**
 * kbr_log_find_cut() - find the offset at which kbr_log_truncate(@offset) will cut: the end of a batch, even in a gap
 *
 * The caller must first call kbr_log_limit_checkpoint(), which also stops compaction from removing that batch.
 * Return: 0, with *@offset unchanged or lowered; or a negative errno.
 */
int kbr_log_find_cut(struct kbr_log *log, s64 *offset);

/** kbr_log_truncate() - cut everything from @offset on (followers; repair) */
int kbr_log_truncate(struct kbr_log *log, s64 offset);

/** kbr_log_restart() - drop everything: the log is empty and begins at @offset (followers) */
int kbr_log_restart(struct kbr_log *log, s64 offset);

/**
 * kbr_log_repair() - after a failed sync: restore what only the journal has, cut the log at its synced end,
 * roll to a new segment and allow appends again
 * @lost: out: offset from which records are gone, -1 if none
 */
int kbr_log_repair(struct kbr_log *log, s64 *lost);

/**
 * struct kbr_log_damage - records that can't be read
 * @offset: first unreadable offset, -1 if there is no damage
 * @end: first readable offset after the damage, as far as it can be determined
 */
struct kbr_log_damage {
	s64 offset;
	s64 end;
};

/**
 * kbr_log_scrub() - verify the checksums of a log, a piece at a time
 * @pos: in/out: resume position, zeroed at first; its offset is S64_MAX when the scrub is complete
 * @budget: bytes to read at most (one batch at least)
 * @active: also verify the flushed part of the active segment
 * @damage: out: the damage found; the next call then continues with the next segment
 *
 * Return: 0, or a negative errno if nothing could be read.
 */
int kbr_log_scrub(struct kbr_log *log, struct kbr_log_pos *pos, size_t budget, bool active,
		  struct kbr_log_damage *damage);

/**
 * struct kbr_log_clean_limits - the bounds and resources of a compaction pass
 * @end: offsets from here on are left alone: the high watermark, or a checkpointed recovery point
 * @now_ms: the time by which records and tombstones expire. While the wall clock is not trusted, this is the earliest
 *	time that may be correct, so it may jump ahead later
 * @latest_ms: the latest time that may be right; delete horizons count from it, or from @now_ms if
 *	that is later
 * @tombstones_below: tombstones and transaction markers from here on stay however old they are
 * @map_bytes: memory for keys
 * @keep_epochs: the first batch of each leader epoch stays, without records if need be, so that
 *	copies of the log know where the epochs began
 * @pace: throttles compaction in favour of writers, and outlives the log; NULL: no throttling
 */
struct kbr_log_clean_limits {
	s64 end;
	s64 now_ms;
	s64 latest_ms;
	s64 tombstones_below;
	u64 map_bytes;
	bool keep_epochs;
	struct kbr_clean_pace *pace;
};

/**
 * struct kbr_log_dirt - the part of a log that needs compaction
 * @from: first offset that was never compacted
 * @to: end of the range that can be compacted now
 * @clean_bytes: size of the segments below @from
 * @dirty_bytes: size of the segments from @from to @to
 * @since_ms: oldest timestamp of those segments, S64_MAX unknown
 */
struct kbr_log_dirt {
	s64 from;
	s64 to;
	u64 clean_bytes;
	u64 dirty_bytes;
	s64 since_ms;
};

/** kbr_log_get_dirt() - fill @dirt; may read the indexes of some segments. Returns 0 or a negative errno. */
int kbr_log_get_dirt(struct kbr_log *log, const struct kbr_log_clean_limits *limits,
		     struct kbr_log_dirt *dirt);

/**
 * kbr_log_clean() - a step of compaction
 * @limits: the limits of the first step apply to the whole pass
 * @budget: read, unpack and write about this many bytes, but at least one batch
 * @bytes: out: how many bytes were read and written
 *
 * A pass looks for the newest record of each key among those that were not compacted yet,
 * then rewrites all segments up to there without the records that newer ones supersede. Appends and reads
 * go on meanwhile. kbr_log_retain(), a truncation or a repair wait for one step.
 *
 * Return: 1 there is more to do; 0 the pass is complete; a negative errno: the pass was abandoned.
 */
int kbr_log_clean(struct kbr_log *log, const struct kbr_log_clean_limits *limits, size_t budget,
		  size_t *bytes);

/** kbr_log_roll() - begin a new segment if the last one has more than @bytes, so that it can be compacted */
int kbr_log_roll(struct kbr_log *log, u64 bytes);

/** kbr_log_clean_stop() - abandon the running pass, if any, and remove its files */
void kbr_log_clean_stop(struct kbr_log *log);

/** kbr_log_set_cleaned() - set a newly opened log's offset from cleaner-offset-checkpoint; 0 or -ENOMEM */
int kbr_log_set_cleaned(struct kbr_log *log, s64 offset);
/** kbr_log_cleaned() - the offset below which the log is compacted; 0 if it never was */
s64 kbr_log_cleaned(const struct kbr_log *log);
/**
 * kbr_log_note_cleaned() - sample kbr_log_cleaned() for cleaner-offset-checkpoint; needs the lock of the
 * checkpoint files
 *
 * While the log is being truncated, it returns no offset above the log's new end: records that
 * are appended later are not compacted.
 */
s64 kbr_log_note_cleaned(struct kbr_log *log);
/** kbr_log_noted_cleaned() - the last result of kbr_log_note_cleaned(); needs the lock of the checkpoint files */
s64 kbr_log_noted_cleaned(const struct kbr_log *log);
/** kbr_log_get_cleaned() - get kbr_log_cleaned(), and the running pass's progress in per cent, or -1 */
void kbr_log_get_cleaned(const struct kbr_log *log, s64 *cleaned, int *percent);

/**
 * struct kbr_log_stats - a log's statistics, which are reported over netlink
 * @segments: how many there are
 * @bytes: their size
 * @unsynced_bytes: appended and not known to be durable
 * @max_timestamp: approximately the largest timestamp, -1 none
 * @cleaned: the log was compacted below this offset
 * @cleaning: progress of the running compaction pass in per cent; -1 if none is running
 */
struct kbr_log_stats {
	unsigned int segments;
	u64 bytes;
	u64 unsynced_bytes;
	s64 max_timestamp;
	s64 cleaned;
	int cleaning;
};

/** kbr_log_get_stats() - fill @stats without the append lock, which an append may hold while it waits for the disk */
void kbr_log_get_stats(struct kbr_log *log, struct kbr_log_stats *stats);

u64 kbr_log_bytes_from(struct kbr_log *log, s64 offset);
s64 kbr_log_start_time(struct kbr_log *log, bool may_read);
s64 kbr_log_next_readable(struct kbr_log *log, s64 offset, s64 stable, s64 *timestamp);

#endif /* _KBR_STORAGE_LOG_H */
