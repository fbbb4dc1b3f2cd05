/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Deleted topics and replicas, whose files stay for a time.
 *
 * A directory "<topic>-<n>" is renamed to "<topic>-<n>.deleted-<key>-stray", which neither
 * kbroker nor Kafka takes for a partition. What else is needed to bring a topic back is in the
 * file "deleted-<key>"; a replica has none. Records that a follower or a start cuts off although they
 * may have been committed are kept like a replica. The files are removed when their time is over, and
 * earlier, oldest first, when the disk is full.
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

/* Room for a name of a directory entry */
#define KBR_KEPT_NAME_SIZE	256

/**
 * struct kbr_trash - what a broker keeps of deleted topics and replicas
 * @lock: @kept, @count and @turn; never held over a disk
 * @emptying: held while something is removed to make room: others who need room wait for it
 * @kept: struct kbr_kept, oldest first
 * @count: how many
 * @turn: counts deletions, for their keys
 * @now_ms: the time by which they expire, at the last upkeep (READ_ONCE)
 * @work: removes what is due and measures what is new
 */
struct kbr_trash {
	struct mutex lock;
	struct mutex emptying;
	struct rb_root kept;
	unsigned int count;
	u16 turn;
	s64 now_ms;
	struct work_struct work;
};

/**
 * struct kbr_kept - a deleted topic or replica
 * @node: in kbr_trash.kept
 * @key: time of the deletion in ms since the epoch, << 16, and a number that makes it unique
 * @partition: of a replica; -1: a topic
 * @partitions: of the topic; 0: a replica
 * @logs: directories that are kept
 * @bytes: of their segments
 * @measured: @bytes is known
 * @diverged: it is not a whole replica, but records that its leader lacked or that were behind damage
 * @marked: coordinators keep the markers of its transactions; otherwise those that are open are aborted
 *	when it comes back
 * @max_ms: kept no longer than this, whatever the broker's config is
 * @id: of the topic; zero: not known
 * @name: of the topic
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
	bool marked;
	s64 max_ms;
	u8 id[16];
	char name[KBR_TOPIC_NAME_MAX + 1];
};

static inline s64 kbr_kept_since_ms(const struct kbr_kept *kept)
{
	return kept->key >> 16;
}

/** kbr_kept_until_ms() - when its time is over; S64_MAX: only the need for room ends it */
s64 kbr_kept_until_ms(const struct kbr_broker *broker, const struct kbr_kept *kept);
/** kbr_kept_dir() - the name of the directory with the log of partition @index */
void kbr_kept_dir(const struct kbr_kept *kept, u32 index, char name[KBR_KEPT_NAME_SIZE]);

void kbr_trash_init(struct kbr_broker *broker);
/** kbr_trash_free() - forget all, without touching the disk */
void kbr_trash_free(struct kbr_broker *broker);
/** kbr_trash_stop() - wait for its work; the broker is dead */
void kbr_trash_stop(struct kbr_broker *broker);
/** kbr_trash_tidy() - remove what is due at @now_ms, soon; any context */
void kbr_trash_tidy(struct kbr_broker *broker, s64 now_ms);

/**
 * kbr_trash_begin() - before @topic is deleted: store what is needed to bring it back
 * @marked: see &struct kbr_kept
 *
 * Return: for kbr_trash_take(), and then kbr_trash_end() or kbr_trash_cancel(); NULL: it is not
 * to be kept, or cannot be.
 */
struct kbr_kept *kbr_trash_begin(struct kbr_topic *topic, bool marked);
/** kbr_trash_cancel() - the topic stays; @kept may be NULL */
void kbr_trash_cancel(struct kbr_broker *broker, struct kbr_kept *kept);
/**
 * kbr_trash_take() - move the files of @part, which is no longer in use, to @kept
 * @kept: NULL: they are removed, as are those of a log that never had a record
 * @open: its log is open, and is closed; otherwise it could not be opened
 *
 * The caller syncs the broker directory. Return: 0; an error: the next start tries again.
 */
int kbr_trash_take(struct kbr_kept *kept, struct kbr_partition *part, bool open);
/** kbr_trash_end() - all is taken: @kept, which may be NULL, is the trash's */
void kbr_trash_end(struct kbr_broker *broker, struct kbr_kept *kept);
/** kbr_trash_drop() - kbr_trash_take() for one replica that this broker loses */
int kbr_trash_drop(struct kbr_partition *part, bool open);
/**
 * kbr_trash_copy() - keep a durable copy of @part's records from @from on, which are about to be cut off
 *
 * Context: an I/O section in which nobody else appends or cuts.
 * Return: 1; 0: the configs say that nothing is to be kept; -ENOSPC it would have to be removed at once; -errno.
 */
int kbr_trash_copy(struct kbr_partition *part, s64 from);
/**
 * kbr_trash_copy_rest() - the same for the whole batches behind damage, while @part's log is being opened
 *
 * Return: 0: the log may be cut, and the kernel log says what became of the records; -errno.
 */
int kbr_trash_copy_rest(struct kbr_partition *part, struct kbr_log_rest *rest);
/**
 * kbr_trash_clear_way() - the directory of a log that was to be removed is in the way of @part's new one
 *
 * Return: 0: it is gone, and kept if possible.
 */
int kbr_trash_clear_way(struct kbr_partition *part);

/**
 * kbr_trash_make_room() - remove the oldest, since the disk is full
 * @room: kbr_log_env.room before the disk turned out to be full. If something was removed
 *	since, that is enough for now
 *
 * Context: may take as long as removing a topic. Return: false: there is nothing left.
 */
bool kbr_trash_make_room(struct kbr_broker *broker, unsigned int room);

/**
 * kbr_trash_next() - copy the first one after @kept into it; false: there is none
 * @kept: all zero before the first call; only @kept->key and @kept->partition are read
 */
bool kbr_trash_next(struct kbr_broker *broker, struct kbr_kept *kept);
/** kbr_trash_has() - is there anything that kbr_trash_pull() would find? */
bool kbr_trash_has(struct kbr_broker *broker, const char *name, const u8 *id, bool replicas);
/**
 * kbr_trash_pull() - take the topic out that was deleted last
 * @name: its name; NULL: any
 * @id: it must have this id; NULL: any
 * @replicas: replicas will do, too
 *
 * Return: for kbr_trash_end(), which puts it back, or kbr_trash_remove(); NULL: there is none.
 */
struct kbr_kept *kbr_trash_pull(struct kbr_broker *broker, const char *name, const u8 *id,
				bool replicas);
/** kbr_trash_remove() - remove the files of @kept, which is in no trash, and free it */
void kbr_trash_remove(struct kbr_broker *broker, struct kbr_kept *kept);

/* For a start, which finds the files */

/** kbr_trash_is_record() - is this the name of a file with a deleted topic, perhaps unfinished? */
bool kbr_trash_is_record(const char *name);
/** kbr_trash_found_record() - such a file */
void kbr_trash_found_record(struct kbr_broker *broker, const char *name);
/** kbr_trash_is_log() - is this the name of a directory that is kept? */
bool kbr_trash_is_log(const char *name);
/** kbr_trash_found_log() - such a directory; after all kbr_trash_found_record() */
void kbr_trash_found_log(struct kbr_broker *broker, const char *name);
/**
 * kbr_trash_adopt() - a partition's directory without a topic: put it to the deleted topic @id
 *
 * Return: false: there is no such topic, or the directory cannot be renamed.
 */
bool kbr_trash_adopt(struct kbr_broker *broker, const char *name, u32 partition, const u8 id[16]);
/** kbr_trash_found_all() - what has no log is forgotten, unless the broker is in a cluster */
void kbr_trash_found_all(struct kbr_broker *broker);

#endif /* _KBR_BROKER_TRASH_H */
