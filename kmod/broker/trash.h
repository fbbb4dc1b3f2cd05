/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Deleted topics and replicas, whose files stay for a time.
 *
 * A directory "<topic>-<n>" is renamed to "<topic>-<n>.deleted-<key>-stray", which neither kbroker nor Kafka takes for
 * a partition. For a whole topic, the file "deleted-<key>" has the other data that undelete needs. Records that a
 * follower or log recovery truncates although they may have been committed are kept like a deleted replica. The files
 * are removed when they expire, and earlier, oldest first, when the disk is full.
 *
 * Entries that may be the last copy of acknowledged records are pinned: only a request removes
 * them. These are the truncated records, and the stray directories "<topic>-<n>[.*]-stray", which
 * keep their names so that a repair can give them back to their topics.
 */
#ifndef _KBR_BROKER_TRASH_H
#define _KBR_BROKER_TRASH_H

#include <linux/mutex.h>
#include <linux/rbtree.h>
#include <linux/types.h>
#include <linux/workqueue.h>

#include "base/limits.h"

struct kbr_broker;
struct kbr_log_rest;
struct kbr_partition;
struct kbr_topic;

/* Buffer size for a file name, including the NUL */
#define KBR_KEPT_NAME_SIZE	256

/**
 * struct kbr_kept - a deleted topic or replica
 * @node: in kbr_trash.kept
 * @key: time of the deletion in ms since the epoch, << 16, and a number that makes it unique
 * @partition: partition index of a deleted replica; -1: the entry is a whole topic
 * @partitions: partition count of a deleted topic; 0: the entry is a single replica
 * @logs: number of log directories that are kept
 * @bytes: size of their segments
 * @measured: @bytes is known
 * @diverged: the entry is not a whole replica, but records that the leader lacked or that followed damage
 * @pinned: the entry does not expire, and a full disk does not remove it
 * @marked: coordinators keep its transactions' markers; otherwise undelete aborts the open transactions
 * @max_ms: upper limit of the time to keep it, regardless of the broker's config
 * @id: UUID of the topic; zero: not known
 * @name: of the topic
 * @stray: the end of a stray directory's name, after "<topic>-<n>"; empty for other entries
 */
struct kbr_kept {
	struct rb_node node;
	u64 key;
	s32 partition;
	u32 partitions;
	unsigned int logs;
	u64 bytes;
	bool measured;
	bool diverged;
	bool pinned;
	bool marked;
	s64 max_ms;
	u8 id[16];
	char name[KBR_TOPIC_NAME_MAX + 1];
	char stray[40];
};

/**
 * struct kbr_trash - the deleted topics and replicas whose files a broker still keeps
 * @lock: protects @kept, @count, @transit and @turn; never held across disk I/O
 * @emptying: held while an entry is removed to free space, so that others who need space wait
 * @kept: struct kbr_kept, oldest first
 * @count: entries of @kept
 * @transit: a copy of the entry of the topic that is being deleted or undeleted; without a name if
 *	there is none. The operation owns the entry itself, and operations run one at a time.
 * @turn: counts deletions; it provides the low 16 bits of kbr_kept.key
 * @now_ms: the current time for expiring entries, as of the last periodic upkeep (READ_ONCE)
 * @work: removes expired entries and measures the size of new ones
 */
struct kbr_trash {
	struct mutex lock;
	struct mutex emptying;
	struct rb_root kept;
	unsigned int count;
	struct kbr_kept transit;
	u16 turn;
	s64 now_ms;
	struct work_struct work;
};

static inline s64 kbr_kept_since_ms(const struct kbr_kept *kept)
{
	return kept->key >> 16;
}

/** kbr_kept_until_ms() - return when @kept expires; S64_MAX if it never does */
s64 kbr_kept_until_ms(const struct kbr_broker *broker, const struct kbr_kept *kept);
/** kbr_kept_dir() - the name of the directory with the log of partition @index */
void kbr_kept_dir(const struct kbr_kept *kept, u32 index, char name[KBR_KEPT_NAME_SIZE]);

void kbr_trash_init(struct kbr_broker *broker);
/** kbr_trash_free() - free all entries, without touching the disk */
void kbr_trash_free(struct kbr_broker *broker);
/** kbr_trash_stop() - cancel the trash's work item and wait for it; the broker must be dead */
void kbr_trash_stop(struct kbr_broker *broker);
/** kbr_trash_tidy() - schedule the removal of the entries that have expired at @now_ms; any context */
void kbr_trash_tidy(struct kbr_broker *broker, s64 now_ms);

/**
 * kbr_trash_sync_ids() - make the topic id in each log of @topic durable, before @topic is deleted
 *
 * A new log's id is not synced. If a crash interrupts the deletion, only the id proves that a log
 * belonged to the deleted topic. After an error, such a log becomes a stray directory.
 */
void kbr_trash_sync_ids(struct kbr_topic *topic);
/**
 * kbr_trash_begin() - store the data that undelete needs, before @topic is deleted
 *
 * Return: an entry for kbr_trash_take(), and then kbr_trash_end() or kbr_trash_cancel(); NULL if the topic is not to be
 * kept, or cannot be.
 */
struct kbr_kept *kbr_trash_begin(struct kbr_topic *topic);
/** kbr_trash_cancel() - undo kbr_trash_begin() if the topic is not deleted after all; @kept may be NULL */
void kbr_trash_cancel(struct kbr_broker *broker, struct kbr_kept *kept);
/**
 * kbr_trash_set_transit() - list the topic of @kept as deleted, although its entry is in use
 * @kept: NULL ends that, and so does kbr_trash_end()
 *
 * A topic is always either live or listed. Requests that find it here queue behind the operation.
 */
void kbr_trash_set_transit(struct kbr_broker *broker, const struct kbr_kept *kept);
/**
 * kbr_trash_take() - move the files of @part, which is no longer in use, to @kept
 * @kept: if NULL, the files are removed; so are those of a log that never had a record
 * @open: the log is open, and this function closes it; false if the log failed to open
 *
 * The caller syncs the broker directory. Return: 0; an error: the next start tries again.
 */
int kbr_trash_take(struct kbr_kept *kept, struct kbr_partition *part, bool open);
/** kbr_trash_end() - hand @kept, which may be NULL, over to the trash after the last kbr_trash_take() */
void kbr_trash_end(struct kbr_broker *broker, struct kbr_kept *kept);
/** kbr_trash_drop() - kbr_trash_take() for a single replica that is removed from this broker */
int kbr_trash_drop(struct kbr_partition *part, bool open);
/**
 * kbr_trash_copy() - keep a durable copy of @part's records from @from on, which are about to be cut off
 *
 * Context: an SRCU read section of kbr_broker.io, with no concurrent append or truncation.
 * Return: 1; 0: the configs say that nothing is to be kept; -ENOSPC the disk is too full to keep the copy; -errno.
 */
int kbr_trash_copy(struct kbr_partition *part, s64 from);
/**
 * kbr_trash_copy_rest() - kbr_trash_copy() for the whole batches after damage, while @part's log is being opened
 *
 * Return: 0: the log may be cut, and the kernel log says what became of the records; -errno.
 */
int kbr_trash_copy_rest(struct kbr_partition *part, struct kbr_log_rest *rest);
/**
 * kbr_trash_clear_way() - move away a leftover directory that has the name of @part's new log
 *
 * Return: 0 if the name is free now; the old directory is kept in the trash if possible.
 */
int kbr_trash_clear_way(struct kbr_partition *part);

/**
 * kbr_trash_make_room() - remove the oldest entry, because the disk is full
 * @room: kbr_log_env.room before the failed write; if an entry was removed since then, none is removed now
 *
 * Context: may take as long as removing a topic. Return: false if the trash has nothing left to remove.
 */
bool kbr_trash_make_room(struct kbr_broker *broker, unsigned int room);
/** kbr_trash_spare_bytes() - the size of the entries that a full disk would remove */
u64 kbr_trash_spare_bytes(struct kbr_broker *broker);

/**
 * kbr_trash_next() - overwrite @kept with a copy of the next entry; returns false at the end
 * @kept: all zero before the first call; only @kept->key and @kept->partition are read
 */
bool kbr_trash_next(struct kbr_broker *broker, struct kbr_kept *kept);
/** kbr_trash_has() - would kbr_trash_pull() find an entry, or is such a topic in transit? */
bool kbr_trash_has(struct kbr_broker *broker, const char *name, const u8 *id, bool replicas);
/**
 * kbr_trash_pull() - take the most recently deleted matching topic out of the trash
 * @name: its name; NULL: any
 * @id: it must have this id; NULL: any
 * @replicas: entries of single replicas match, too, but stray directories never do
 *
 * Return: the entry, or NULL. The caller puts it back with kbr_trash_end() or deletes it with kbr_trash_remove().
 */
struct kbr_kept *kbr_trash_pull(struct kbr_broker *broker, const char *name, const u8 *id,
				bool replicas);
/** kbr_trash_pull_back() - kbr_trash_pull() for an undelete; the topic is then in transit */
struct kbr_kept *kbr_trash_pull_back(struct kbr_broker *broker, const char *name, const u8 *id);
/** kbr_trash_pull_dir() - take out the single replica of topic @name in @directory, or NULL */
struct kbr_kept *kbr_trash_pull_dir(struct kbr_broker *broker, const char *name,
				    const char *directory);
/** kbr_trash_purge_journal() - after the files of @topic were removed, have the journal erased */
void kbr_trash_purge_journal(struct kbr_broker *broker, const char *topic);
/** kbr_trash_remove() - remove the files of @kept, which is in no trash; free it; 0 or -errno */
int kbr_trash_remove(struct kbr_broker *broker, struct kbr_kept *kept);

/* For the broker's start, which rebuilds the trash from the directory */

/** kbr_trash_is_record() - is @name the file, perhaps temporary, that describes a deleted topic? */
bool kbr_trash_is_record(const char *name);
/** kbr_trash_found_record() - add the deleted topic that the file @name describes */
void kbr_trash_found_record(struct kbr_broker *broker, const char *name);
bool kbr_trash_is_log(const char *name);
/** kbr_trash_found_log() - add the log directory @name; at a start, after all records */
void kbr_trash_found_log(struct kbr_broker *broker, const char *name);
/**
 * kbr_trash_adopt() - move an orphaned partition directory to the trash entry of the deleted topic @id
 *
 * Return: false: there is no such topic, or the directory cannot be renamed.
 */
bool kbr_trash_adopt(struct kbr_broker *broker, const char *name, u32 partition, const u8 id[16]);
/** kbr_trash_found_all() - finish the scan: a standalone broker drops the entries that have no log */
void kbr_trash_found_all(struct kbr_broker *broker);

#endif /* _KBR_BROKER_TRASH_H */
