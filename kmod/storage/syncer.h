/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Group commit: one slow sync of the disk serves every writer that waits, across the partitions of
 * a broker. If a sync takes 5 ms and 100 writers took turns, the last of them would wait half a
 * second.
 *
 * A log registers when somebody waits for its unsynced bytes. The syncer's worker waits a moment
 * for the writers of the previous round to join, if there was more than one. It then takes all
 * registered logs, notes each log's end, syncs the files together (kbr_file_sync_many()) and
 * reports the result to each log. A broker has three syncers, whose rounds overlap; see struct
 * kbr_log_env.
 *
 * The danger in sharing a sync is to acknowledge a record that it did not cover. Suppose that a
 * round notes the end 100, and offsets 100 to 109 are appended while the disk works. That round
 * makes the log durable only up to 100, and the new records need the next one.
 *
 * The syncer keeps these invariants:
 *
 * - A target's end is noted before its files are synced, and its result is reported afterwards,
 *   once in each round.
 * - No request is lost. A target that is requested during its round is queued again when that round
 *   ends. Only kbr_syncer_remove() and kbr_syncer_close() drop requests.
 * - The error of a file is reported to the target that owns the file.
 * - A target is in at most one round at a time, and kbr_syncer_remove() waits for that round, so
 *   the worker never uses a target that was freed.
 */
#ifndef _KBR_STORAGE_SYNCER_H
#define _KBR_STORAGE_SYNCER_H

#include <linux/list.h>
#include <linux/types.h>
#include "storage/file.h"

struct kbr_syncer;

/**
 * struct kbr_sync_target - a log's handle for a syncer, the worker that syncs many logs together in rounds
 *
 * Belongs to the syncer from kbr_sync_target_init() to kbr_syncer_remove().
 *
 * @node: on the syncer's queue or in its round (syncer's lock)
 * @waiters: writers that joined since the last round (syncer's lock)
 * @begun: number of rounds that have included the target (syncer's lock)
 * @ended: number of those rounds that have finished (syncer's lock)
 * @err: result of the current round; only the worker uses it
 * @queued: to be in the next round (syncer's lock)
 * @busy: a round that includes it is running (syncer's lock)
 * @closed: requests are ignored (syncer's lock)
 * @ops: the target's callbacks
 */
struct kbr_sync_target {
	struct list_head node;
	unsigned int waiters;
	u32 begun;
	u32 ended;
	int err;
	bool queued;
	bool busy;
	bool closed;
	const struct kbr_sync_ops *ops;
};

/**
 * struct kbr_sync_ops - the callbacks of a target, which the syncer's worker calls
 * @collect: record the target's current end, and store in @files up to @max files, each with a reference, that must
 *	be synced for that end. Returns their number (0: nothing to do) or a negative errno; files from earlier calls
 *	in the round are synced even after an error. The worker repeats the call until it returns fewer than @max.
 *	After -ENOBUFS, the worker syncs the files of other targets and calls again. Must not take a lock that is held
 *	during long I/O.
 * @sync: replaces kbr_file_sync_many() for the @n files collected from all targets, so all targets of a syncer must
 *	have the same @sync if they have files. Each then has at most one, and @done follows before
 *	the next @collect. May be NULL.
 * @done: the noted end is durable (@err 0) or the sync failed; drops the
 *	references of the files given by @collect. Once a round. May request
 *	another round of the target, but neither flush nor remove it.
 */
struct kbr_sync_ops {
	int (*collect)(struct kbr_sync_target *target, struct kbr_file **files, unsigned int max);
	void (*sync)(struct kbr_sync_target *target, int *errs, unsigned int n);
	void (*done)(struct kbr_sync_target *target, int err);
};

/**
 * struct kbr_syncer_stats - for "broker describe" and the benchmarks
 * @rounds: rounds that had files to sync
 * @files: files synced
 * @waiters: writers served
 * @errors: targets whose sync failed
 * @usecs: time spent in syncing
 * @age_ns: age of the oldest running round that writers wait for, or 0
 */
struct kbr_syncer_stats {
	u64 rounds;
	u64 files;
	u64 waiters;
	u64 errors;
	u64 usecs;
	s64 age_ns;
};

/**
 * struct kbr_sync_habit - the syncer's statistics about its writers, which decide how long it waits for them
 * @patient: the writers tend to send their next appends at the same time, so the syncer waits longer for them
 * @rounds: sync rounds since @patient was last decided
 * @served: writers that those rounds served
 * @late: writers that arrived during those rounds
 * @pause: backoff before the longer wait is tried again, after it did not help
 * @paused: the elapsed part of @pause
 */
struct kbr_sync_habit {
	bool patient;
	unsigned int rounds;
	unsigned int served;
	unsigned int late;
	unsigned int pause;
	unsigned int paused;
};

void kbr_sync_habit_note(struct kbr_sync_habit *habit, unsigned int served, unsigned int late);
unsigned int kbr_sync_expect(unsigned int served, unsigned int late, u64 bytes, u64 flush_ns);

/**
 * kbr_syncer_create() - create a group-commit worker for the logs in @dir; NULL if out of memory
 * @dir: must live longer
 * @name: of the broker, shown in the worker's name
 * @background: no writer will wait for this syncer
 */
struct kbr_syncer *kbr_syncer_create(struct kbr_dir *dir, const char *name, bool background);
/**
 * kbr_syncer_destroy() - wait for the current round and free the syncer; may sleep
 * @syncer: may be NULL; all targets have been removed, and none may be registered afterwards
 */
void kbr_syncer_destroy(struct kbr_syncer *syncer);

void kbr_sync_target_init(struct kbr_sync_target *target, const struct kbr_sync_ops *ops);
/**
 * kbr_syncer_request() - have @target synced soon
 * @waiters: number of additional writers that will wait for the sync; 0 if it is not urgent
 *
 * Data that the target had before this call is collected by a round that begins after the call.
 *
 * Context: any that may take a spinlock.
 */
void kbr_syncer_request(struct kbr_syncer *syncer, struct kbr_sync_target *target, unsigned int waiters);
/** kbr_syncer_note_bytes() - count @bytes for the running round; only from its callbacks */
void kbr_syncer_note_bytes(struct kbr_syncer *syncer, u32 bytes);
/**
 * kbr_syncer_flush() - wait until all that was requested for @target is done
 *
 * A queued target is synced at once. Requests made meanwhile are not waited for.
 *
 * Context: process, not the target's own callbacks; waits for the disk.
 */
void kbr_syncer_flush(struct kbr_syncer *syncer, struct kbr_sync_target *target);
/**
 * kbr_syncer_remove() - drop a queued request of @target, and wait for a round that includes it
 * @target: may be freed when this returns, if nobody requests it any more
 *
 * Context: process, not the target's own callbacks; may wait for the disk.
 */
void kbr_syncer_remove(struct kbr_syncer *syncer, struct kbr_sync_target *target);
/** kbr_syncer_close() - like kbr_syncer_remove(), and ignore later requests for @target */
void kbr_syncer_close(struct kbr_syncer *syncer, struct kbr_sync_target *target);
void kbr_syncer_add_stats(struct kbr_syncer *syncer, struct kbr_syncer_stats *stats);
/** kbr_syncer_served_ns() - return the total duration of the syncs that writers have waited for */
s64 kbr_syncer_served_ns(struct kbr_syncer *syncer);

#endif /* _KBR_STORAGE_SYNCER_H */
