/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The journal of a broker: one write and one sync make the small appends of all logs durable.
 * Documentation/disk-format.rst has its format and its rules.
 *
 * journal.c writes the two files and reuses them, journal_replay.c writes their entries back into
 * segments, and log_journal.c decides when a log uses the journal. One thread at a time builds
 * and commits rounds: the worker of kbr_log_env.journal_syncer.
 */
#ifndef _KBR_STORAGE_JOURNAL_H
#define _KBR_STORAGE_JOURNAL_H

#include <linux/list.h>
#include <linux/mutex.h>
#include <linux/spinlock.h>
#include <linux/workqueue.h>

#include "codec/journal.h"

struct kbr_file;
struct kbr_log_env;
struct kbr_sync_target;

/* Small syncs of all logs after which the journal is created, and of one log after which it gets a marker */
#define KBR_JOURNAL_CREATE_SYNCS	32
#define KBR_JOURNAL_JOIN_SYNCS		1
/* More unsynced bytes of a log cost more to write twice than a sync of its segment does. */
#define KBR_JOURNAL_ENTRY_MAX		(64U << 10)

/**
 * struct kbr_journal_member - the entries of a log that its segments do not have on disk yet
 * @flush: the log's target at kbr_log_env.flusher
 * @node: for each file: in its lap's members, or empty (kbr_journal.lock)
 * @end: for each file: the log's end after its last entry there (kbr_journal.lock)
 */
struct kbr_journal_member {
	struct kbr_sync_target *flush;
	struct list_head node[2];
	s64 end[2];
};

/**
 * struct kbr_journal_lap - a file and its present use
 * @file: the file, NULL while there is no journal
 * @header: as it is on disk
 * @members: the logs that need its entries
 * @end: position behind the last synced round
 * @size: size of the file
 * @limit: no round of this lap ends behind it
 * @failed: a write or a sync has failed, so the file system may lose what overwrites these blocks
 */
struct kbr_journal_lap {
	struct kbr_file *file;
	struct kbr_journal_header header;
	struct list_head members;
	u32 end;
	u32 size;
	u32 limit;
	bool failed;
};

/**
 * struct kbr_journal - see the head of this file
 * @env: the broker's
 * @lock: guards the laps' members and ends, and what follows up to @counter. The rest of a lap
 *	belongs to the committing thread if it is active, and else to @work
 * @lap: by the number of the file
 * @active: the lap that takes rounds, or took the last one
 * @previous: position at which the lap before it ended
 * @len: bytes of the round in @buf, 0 none is being built
 * @open: the active lap takes rounds (READ_ONCE)
 * @spare: the other file is ready for the next lap
 * @pinned: a log was freed whose records are only in the journal, so no file is reused
 * @stopped: @work is not queued any more
 * @markers: the logs that have a marker
 * @counter: lower half of the last token
 * @small_syncs: counts towards the creation; used by the worker of kbr_log_env.syncer
 * @create_syncs: KBR_JOURNAL_CREATE_SYNCS (constant; tests change it)
 * @join_syncs: KBR_JOURNAL_JOIN_SYNCS (likewise)
 * @file_max: KBR_JOURNAL_FILE_MAX (likewise)
 * @announced: kbr_log_env.announce_journal may have been told of a journal
 * @kept: the start could not replay all of the journal, which stays on disk and is not used
 * @foreign: the start found markers that no journal can restore any more
 * @buf: KBR_JOURNAL_ROUND_MAX bytes, once there is a journal
 * @work: creates the journal, and prepares a file for the next lap
 * @rewrite_lock: one repair at a time reads the journal, so that their buffers do not add up
 */
struct kbr_journal {
	struct kbr_log_env *env;
	spinlock_t lock;
	struct kbr_journal_lap lap[2];
	unsigned int active;
	u32 previous;
	u32 len;
	bool open;
	bool spare;
	bool pinned;
	bool stopped;
	unsigned int markers;
	u32 counter;
	unsigned int small_syncs;
	unsigned int create_syncs;
	unsigned int join_syncs;
	u32 file_max;
	bool announced;
	bool kept;
	bool foreign;
	void *buf;
	struct work_struct work;
	struct mutex rewrite_lock;
};

/** kbr_journal_name() - the name of file 0 or 1 */
static inline const char *kbr_journal_name(unsigned int file)
{
	return file ? KBR_JOURNAL_PREFIX "1" : KBR_JOURNAL_PREFIX "0";
}

void kbr_journal_init(struct kbr_journal *journal, struct kbr_log_env *env);
/** kbr_journal_stop() - close the files and leave them on disk; no log is open any more */
void kbr_journal_stop(struct kbr_journal *journal);
/**
 * kbr_journal_remove() - stop, and leave a directory in Kafka's format
 *
 * Return: 0; -EBUSY a log still needs the journal; an error of the disk.
 */
int kbr_journal_remove(struct kbr_journal *journal);
/** kbr_journal_unlink() - remove the files durably, and then the announcement unless there are foreign markers */
int kbr_journal_unlink(struct kbr_journal *journal);

/** kbr_journal_note_small_sync() - a log has synced few bytes itself; enough of these create the journal */
void kbr_journal_note_small_sync(struct kbr_journal *journal);
/** kbr_journal_tend() - the body of @journal->work; without syncers the caller must run it */
void kbr_journal_tend(struct kbr_journal *journal);
/** kbr_journal_checkpoint() - end the lap, and retry what has failed. True: logs have markers */
bool kbr_journal_checkpoint(struct kbr_journal *journal);

/** kbr_journal_join() - a token for a new marker; 0: the journal takes no entries now */
u64 kbr_journal_join(struct kbr_journal *journal);
/** kbr_journal_leave() - a marker is gone for good */
void kbr_journal_leave(struct kbr_journal *journal);
/** kbr_journal_release() - the segments of @member are on disk up to offset @flushed */
void kbr_journal_release(struct kbr_journal *journal, struct kbr_journal_member *member, s64 flushed);
/** kbr_journal_pin() - @member is about to be freed; keep the entries that it needs for the next start */
void kbr_journal_pin(struct kbr_journal *journal, struct kbr_journal_member *member);

/** kbr_journal_space() - where the @len bytes of the next entry are to be copied; NULL: commit the round first */
void *kbr_journal_space(struct kbr_journal *journal, u32 len);
/**
 * kbr_journal_add() - add an entry, whose bytes were copied, to the round
 * @end: the log's end after it
 *
 * Return: the file that the round goes to; -ENOBUFS commit the round first; -ENOSPC no lap has room.
 */
struct kbr_file *kbr_journal_add(struct kbr_journal *journal, struct kbr_journal_member *member,
				 const struct kbr_journal_entry *entry, s64 end);
/** kbr_journal_commit() - write and sync the round. After an error the lap has ended without it. */
int kbr_journal_commit(struct kbr_journal *journal);

/**
 * struct kbr_journal_report - what a replay has done
 * @logs: directories that had a marker
 * @lost: of them, those whose journal is damaged or missing
 * @failed: of them, those that the next start tries again
 * @err: the first error, if the journal was kept
 * @bytes: written to segments
 */
struct kbr_journal_report {
	unsigned int logs;
	unsigned int lost;
	unsigned int failed;
	int err;
	u64 bytes;
};

/**
 * kbr_journal_replay() - at a start, before any log is opened: restore the segments, and remove the journal
 * @announced: meta.properties says that there is a journal
 *
 * A log that could not be restored keeps its marker, and kbr_log_open() refuses it.
 */
void kbr_journal_replay(struct kbr_journal *journal, bool announced, struct kbr_journal_report *report);
/**
 * kbr_journal_rewrite() - write the entries of one stopped log to a segment again, and sync that
 * @name: the log's directory
 * @from: its token, the segment, and the position up to which that is flushed
 *
 * Return: 0; -EBADMSG the journal is damaged; another error.
 */
int kbr_journal_rewrite(struct kbr_journal *journal, struct kbr_journal_member *member, const char *name,
			const struct kbr_journal_entry *from);

#endif /* _KBR_STORAGE_JOURNAL_H */
