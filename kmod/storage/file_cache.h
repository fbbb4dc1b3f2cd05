/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The open segment files of a broker. A file is opened when it is first used,
 * and closed when too many are open or after it was idle for a while. It stays
 * open while it is in use and while it has unsynced bytes: its owner then
 * holds a reference.
 */
#ifndef _KBR_STORAGE_FILE_CACHE_H
#define _KBR_STORAGE_FILE_CACHE_H

#include <linux/list.h>
#include <linux/rcupdate.h>
#include <linux/refcount.h>
#include <linux/types.h>

#include "storage/file.h"

struct kbr_log;
struct kbr_segment;

/**
 * struct kbr_files - the open files of one segment
 * @ref: one for each user, and one while the entry is in the cache
 * @rcu: freed after a grace period, since lookups take no lock
 * @lru: in the cache's list (cache lock); empty when not in it
 * @seg: its segment while in the cache (cache lock)
 * @log: the .log file
 * @index: the .index file, NULL until used (set once, by cmpxchg)
 * @time: the .timeindex file, opened and set like @index
 * @used: jiffies of the last use (READ_ONCE, WRITE_ONCE)
 * @cuts: counts the truncations of @log (release/acquire; written under log->lock)
 * @cut_pos: the lowest position of any of them (READ_ONCE; written before @cuts)
 */
struct kbr_files {
	refcount_t ref;
	struct rcu_head rcu;
	struct list_head lru;
	struct kbr_segment *seg;
	struct kbr_file *log;
	struct kbr_file *index;
	struct kbr_file *time;
	unsigned long used;
	u32 cuts;
	u32 cut_pos;
};

struct kbr_file_cache *kbr_file_cache_create(unsigned int max);
/** kbr_file_cache_set_max() - change the limit; excess files are closed as others are opened */
void kbr_file_cache_set_max(struct kbr_file_cache *cache, unsigned int max);
/** kbr_file_cache_destroy() - free the cache of open segment files; the caller must have closed all logs */
void kbr_file_cache_destroy(struct kbr_file_cache *cache);
/** kbr_file_cache_trim() - close the unreferenced files that have been idle for @idle_ms */
void kbr_file_cache_trim(struct kbr_file_cache *cache, unsigned int idle_ms);
/** kbr_file_cache_count() - segments with open files, for tests and statistics */
unsigned int kbr_file_cache_count(struct kbr_file_cache *cache);

/**
 * kbr_files_get() - the open files of @seg, opened if need be
 * @log: the segment's log (for paths)
 *
 * Context: takes no lock when they are open; otherwise may sleep.
 * Return: a reference; -ENOENT if the segment was removed meanwhile (@seg->removed);
 * other errors of opening.
 */
struct kbr_files *kbr_files_get(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_files_lookup() - like kbr_files_get(), but does not sleep; returns NULL if the files are not open */
struct kbr_files *kbr_files_lookup(struct kbr_segment *seg);
/** kbr_files_put() - drop a reference; may sleep if the segment has left the cache */
void kbr_files_put(struct kbr_files *files);
/**
 * kbr_files_create() - create the empty .log, .index and .timeindex files of a new segment
 *
 * They stay open in the cache.
 */
int kbr_files_create(struct kbr_log *log, struct kbr_segment *seg);
/**
 * kbr_files_adopt() - cache the open files of a new segment, while they still have temporary names
 *
 * They stay open until the caller puts its reference, and are then opened by name again.
 * Return: a reference, which owns the files; or -ENOMEM, and the caller still owns them.
 */
struct kbr_files *kbr_files_adopt(struct kbr_log *log, struct kbr_segment *seg,
				  struct kbr_file *file, struct kbr_file *index,
				  struct kbr_file *time);
/** kbr_files_index() - the .index file, created if missing; valid as long as @files */
struct kbr_file *kbr_files_index(struct kbr_log *log, struct kbr_segment *seg,
				 struct kbr_files *files);
/** kbr_files_time() - like kbr_files_index(), for the .timeindex file */
struct kbr_file *kbr_files_time(struct kbr_log *log, struct kbr_segment *seg,
				struct kbr_files *files);
/**
 * kbr_files_detach() - stop opening the files of @seg, which leaves its log; existing users can continue
 *
 * Sets @seg->removed. Must come before the log's reference to @seg is dropped.
 */
void kbr_files_detach(struct kbr_log *log, struct kbr_segment *seg);
/** kbr_files_replace() - like kbr_files_detach(), for a segment whose files another segment will replace */
void kbr_files_replace(struct kbr_log *log, struct kbr_segment *seg);

#endif /* _KBR_STORAGE_FILE_CACHE_H */
