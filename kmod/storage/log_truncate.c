// SPDX-License-Identifier: GPL-2.0-only
/*
 * Truncates and deletes logs.
 *
 * Truncation removes files newest first, so that the segments that are left after a
 * crash have no gap.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "kbr_hex.h"
#include "storage/log_internal.h"

/* The directory of a deleted log is renamed to "<log>.<32 hex digits>-delete". */
#define KBR_LOG_DELETE_SUFFIX	"-delete"
#define KBR_LOG_DELETE_EXTRA	(1 + 32 + sizeof(KBR_LOG_DELETE_SUFFIX) - 1)
#define KBR_LOG_DIR_NAME_MAX	255

/*
 * Remove the segments from index @from on, and their files, newest first. @list receives the remaining
 * segments; if it is NULL, the caller updates the segment list.
 */
static int kbr_log_remove_tail_locked(struct kbr_log *log, unsigned int from,
				      struct kbr_segment_list *list)
{
	struct kbr_segment_list *old = kbr_log_list_locked(log);
	unsigned int i;
	int err = 0;

	if (from == old->count)
		return 0;
	for (i = old->count; i-- > from;) {
		struct kbr_segment *seg = old->seg[i];

		kbr_log_forget_unsynced_locked(log, seg);
		kbr_files_detach(log, seg);
		WRITE_ONCE(log->size, log->size - seg->size);
		if (!err)
			err = kbr_log_unlink_segment(log, seg->base, "");
	}
	/* If a file could not be unlinked, the repair that follows removes it. */
	if (list) {
		for (i = from; i < old->count; i++)
			kbr_segment_put(old->seg[i]);
		memcpy(list->seg, old->seg, from * sizeof(*list->seg));
		kbr_log_set_list_locked(log, list);
	}
	return err ?: kbr_dir_sync(log->env->dir, log->name);
}

int kbr_log_restart_locked(struct kbr_log *log, s64 offset)
{
	struct kbr_segment_list *old, *list;
	struct kbr_segment *seg;
	unsigned int i;
	int err;

	seg = kbr_segment_alloc(offset);
	list = kbr_log_list_alloc(1);
	if (!seg || !list) {
		err = -ENOMEM;
		goto free;
	}
	list->seg[0] = seg;
	if (log->index_tail) {
		log->index_tail->offsets = 0;
		log->index_tail->times = 0;
	}
	kbr_prealloc_forget(log);
	/* Remove the old files first, because an old segment may have the new segment's name. */
	err = kbr_log_remove_tail_locked(log, 0, NULL);
	if (!err)
		err = kbr_files_create(log, seg);
	old = kbr_log_list_locked(log);
	for (i = 0; i < old->count; i++)
		kbr_segment_put(old->seg[i]);
	kbr_log_set_list_locked(log, list);
	if (err)
		WRITE_ONCE(log->stopped, -EIO);
	kbr_log_clamp_synced_locked(log, seg, offset, 0);
	kbr_log_skip_synced_locked(log, offset);
	kbr_log_publish_start(log, offset);
	kbr_log_set_end_locked(log, offset);
	return err;
free:
	kvfree(list);
	if (seg)
		kbr_segment_put(seg);
	return err;
}

/* Lower *@offset to the end of the last batch before @pos. All those batches are below *@offset. */
static int kbr_log_end_before(struct kbr_log *log, struct kbr_segment *seg, struct kbr_files *files,
			      u32 pos, s64 *offset)
{
	struct kbr_batch batch;
	u32 at = 0;
	int err;

	if (!pos) {
		*offset = seg->base;
		return 0;
	}
	/* The search finds no match, and leaves the last header before @pos in @batch. */
	err = kbr_segment_locate(log, seg, files, *offset, pos, &at, &batch);
	if (err)
		return err < 0 ? err : -EBADMSG;
	*offset = kbr_batch_last_offset(&batch) + 1;
	return 0;
}

/*
 * Find the truncation point for @offset: position @pos in segment @keep - 1. @offset is lowered to the end of
 * the preceding batch, even across a gap from compaction. Otherwise recovery would find records missing between
 * that batch and the log end.
 */
static int kbr_log_find_cut_locked(struct kbr_log *log, unsigned int *keep, s64 *offset, u32 *pos)
{
	const struct kbr_segment_list *list = kbr_log_list_locked(log);
	struct kbr_segment *seg;
	struct kbr_files *files;
	struct kbr_batch batch;
	int err;

	for (*keep = list->count; *keep && list->seg[*keep - 1]->base >= *offset; --*keep)
		;
	*pos = 0;
	if (!*keep)
		return 0;
	seg = list->seg[*keep - 1];
	files = kbr_files_get(log, seg);
	if (IS_ERR(files))
		return PTR_ERR(files);
	err = kbr_segment_locate(log, seg, files, *offset, seg->size, pos, &batch);
	if (err >= 0)
		err = kbr_log_end_before(log, seg, files, *pos, offset);
	kbr_files_put(files);
	/*
	 * A segment that begins at the cut is emptied, not removed, so that it keeps its snapshot. An older
	 * snapshot and a compacted segment do not show which transactions have ended.
	 */
	if (!err && *keep < list->count && list->seg[*keep]->base == *offset && *pos == seg->size) {
		++*keep;
		*pos = 0;
	}
	return err;
}

int kbr_log_find_cut(struct kbr_log *log, s64 *offset)
{
	s64 at = *offset;
	unsigned int keep;
	u32 pos;
	int err;

	err = kbr_clean_begin_cut(log) ?: READ_ONCE(log->stopped);
	if (!err && at < log->end)
		err = kbr_log_find_cut_locked(log, &keep, &at, &pos);
	kbr_clean_end_cut(log);
	if (!err)
		*offset = at;
	return err;
}

int kbr_log_cut_locked(struct kbr_log *log, unsigned int keep, s64 offset, u32 pos)
{
	struct kbr_segment_list *list = NULL;
	struct kbr_epoch_cache *epochs;
	struct kbr_segment *seg;
	int err;

	lockdep_assert_held(&log->lock);
	/* A replay must not bring back what is cut, nor write over what takes its place. */
	err = kbr_log_leave_journal(log);
	if (err)
		return err;
	if (keep && keep < kbr_log_list_locked(log)->count) {
		/* Allocate before anything is changed. */
		list = kbr_log_list_alloc(keep);
		if (!list)
			return -ENOMEM;
	}
	WRITE_ONCE(log->cuts, log->cuts + 1);
	kbr_clean_note_cut_locked(log, offset);
	WRITE_ONCE(log->generation, log->generation + 1);
	if (!keep) {
		err = kbr_log_restart_locked(log, offset);
	} else {
		seg = kbr_log_list_locked(log)->seg[keep - 1];
		/* Hide the removed records from readers before touching the files. */
		WRITE_ONCE(log->size, log->size - (seg->size - pos));
		kbr_log_clamp_synced_locked(log, seg, offset, pos);
		err = kbr_log_remove_tail_locked(log, keep, list);
		if (!err)
			err = kbr_segment_cut(log, seg, offset, pos);
		kbr_log_set_end_locked(log, offset);
		if (offset < log->start)
			kbr_log_publish_start(log, offset);
		/* After a partial truncation, the disk holds data that is not part of the log. */
		if (err)
			WRITE_ONCE(log->stopped, -EIO);
	}
	epochs = rcu_dereference_protected(log->epochs, lockdep_is_held(&log->lock));
	kbr_log_set_epochs_locked(log, kbr_epoch_cut_end(epochs, offset));
	if (err)
		return err;
	/*
	 * Reopened transactions must hold up readers before they are dropped from the aborted lists. The new
	 * generation makes readers that mapped records since the cut repeat their lookup.
	 */
	err = kbr_log_load_producers_locked(log, false);
	WRITE_ONCE(log->generation, log->generation + 1);
	err = err ?: kbr_aborts_cut_locked(log, offset);
	/* The repair reloads the producers and the aborted transactions. */
	if (err)
		WRITE_ONCE(log->stopped, -EIO);
	return err;
}

int kbr_log_truncate(struct kbr_log *log, s64 offset)
{
	unsigned int keep;
	u32 pos;
	int err;

	err = kbr_clean_begin_cut(log);
	err = READ_ONCE(log->stopped) ?: err;
	if (!err && offset < log->end) {
		err = kbr_log_find_cut_locked(log, &keep, &offset, &pos);
		if (!err)
			err = kbr_log_cut_locked(log, keep, offset, pos);
	}
	kbr_clean_end_cut(log);
	return err;
}

int kbr_log_restart(struct kbr_log *log, s64 offset)
{
	int err;

	err = kbr_clean_begin_cut(log);
	err = READ_ONCE(log->stopped) ?: err;
	/* Remove the snapshots first; after a crash they would otherwise be applied to the new log. */
	if (!err)
		err = kbr_log_drop_snapshots_locked(log);
	if (!err)
		err = kbr_log_cut_locked(log, 0, offset, 0);
	/* The disk still has the old log's epochs, so no recovery point may cover them. */
	if (!err)
		WRITE_ONCE(log->checkpoint, 0);
	/* New records may have older epochs than the removed ones. A failed cut may have kept the old records. */
	if (log->start == log->end)
		kbr_log_set_epochs_locked(log, NULL);
	kbr_clean_end_cut(log);
	return err;
}

/* The matching names of a directory, collected before any entry is removed */
struct kbr_log_names {
	struct list_head names;
	const char *suffix;
	bool dirs;
};

struct kbr_log_name {
	struct list_head node;
	char name[];
};

static int kbr_log_gather(void *arg, const struct kbr_dirent *ent)
{
	size_t len = strlen(ent->name), tail;
	struct kbr_log_names *all = arg;
	struct kbr_log_name *one;

	tail = strlen(all->suffix);
	if (ent->is_dir != all->dirs || len < tail ||
	    strcmp(ent->name + len - tail, all->suffix))
		return 0;
	one = kmalloc(struct_size(one, name, len + 1), GFP_KERNEL);
	if (!one)
		return -ENOMEM;
	strscpy(one->name, ent->name, len + 1);
	list_add_tail(&one->node, &all->names);
	return 0;
}

static void kbr_log_names_free(struct kbr_log_names *all)
{
	struct kbr_log_name *one, *next;

	list_for_each_entry_safe(one, next, &all->names, node)
		kfree(one);
}

/* Remove a directory and all files in it. */
static int kbr_log_remove_dir(struct kbr_dir *dir, const char *name)
{
	struct kbr_log_names all = { .names = LIST_HEAD_INIT(all.names), .suffix = "" };
	struct kbr_log_name *one;
	int err, e;

	err = kbr_dir_list(dir, name, kbr_log_gather, &all);
	list_for_each_entry(one, &all.names, node) {
		char *path = kasprintf(GFP_KERNEL, "%s/%s", name, one->name);

		e = path ? kbr_dir_unlink(dir, path) : -ENOMEM;
		kfree(path);
		err = err ?: e;
	}
	kbr_log_names_free(&all);
	return err ?: kbr_dir_rmdir(dir, name);
}

/* Rename directory @name to "*-delete", so that the next start removes it if the caller cannot. */
static int kbr_log_doom(struct kbr_dir *dir, const char *name, char **doomed)
{
	char hex[33];
	u8 id[16];

	get_random_bytes(id, sizeof(id));
	bin2hex(hex, id, sizeof(id));
	hex[32] = '\0';
	/* A long name is truncated, since only the suffix matters. */
	*doomed = kasprintf(GFP_KERNEL, "%.*s.%s" KBR_LOG_DELETE_SUFFIX,
			    (int)(KBR_LOG_DIR_NAME_MAX - KBR_LOG_DELETE_EXTRA), name, hex);
	return *doomed ? kbr_dir_rename(dir, name, *doomed) : -ENOMEM;
}

static int kbr_log_remove(struct kbr_log *log, bool sync)
{
	struct kbr_dir *dir = log->env->dir;
	char *doomed;
	int err;

	kbr_log_close_syncs(log);
	/* If the marker stays, it goes with the directory. */
	if (kbr_log_leave_journal(log))
		sync = true;
	err = kbr_log_doom(dir, log->name, &doomed);
	if (!err && sync)
		err = kbr_dir_sync(dir, "");
	kbr_log_free_journal(log, !err);
	kbr_log_free(log);
	if (!err)
		err = kbr_log_remove_dir(dir, doomed);
	kfree(doomed);
	return err;
}

int kbr_log_discard_unopened(struct kbr_dir *dir, const char *name)
{
	char *doomed;
	int err;

	err = kbr_log_doom(dir, name, &doomed);
	if (!err)
		err = kbr_log_remove_dir(dir, doomed);
	kfree(doomed);
	return err == -ENOENT ? 0 : err;
}

int kbr_log_delete(struct kbr_log *log)
{
	return kbr_log_remove(log, true);
}

int kbr_log_discard(struct kbr_log *log)
{
	return kbr_log_remove(log, false);
}

int kbr_log_set_aside(struct kbr_log *log, const char *to)
{
	int err;

	mutex_lock(&log->lock);
	/* If this fails, the next start removes the zeros. */
	kbr_prealloc_trim(log);
	mutex_unlock(&log->lock);
	kbr_log_close_syncs(log);
	/* If the marker stays, so does the journal, and the next start restores the directory under any name. */
	kbr_log_leave_journal(log);
	kbr_log_clean_stop(log);
	kbr_log_unlink_doomed(log);
	err = kbr_dir_rename(log->env->dir, log->name, to);
	kbr_log_free(log);
	return err;
}

u64 kbr_log_dir_bytes(struct kbr_dir *dir, const char *name)
{
	struct kbr_log_names all = {
		.names = LIST_HEAD_INIT(all.names),
		.suffix = KBR_SUFFIX_LOG,
	};
	struct kbr_log_name *one;
	struct kbr_file *file;
	u64 bytes = 0;

	kbr_dir_list(dir, name, kbr_log_gather, &all);
	list_for_each_entry(one, &all.names, node) {
		char *path = kasprintf(GFP_KERNEL, "%s/%s", name, one->name);

		if (path && !kbr_file_open(dir, path, KBR_FILE_RDONLY, &file)) {
			bytes += kbr_file_size(file);
			kbr_file_close(file);
		}
		kfree(path);
	}
	kbr_log_names_free(&all);
	return bytes;
}

int kbr_log_delete_leftovers(struct kbr_dir *dir)
{
	struct kbr_log_names all = {
		.names = LIST_HEAD_INIT(all.names),
		.suffix = KBR_LOG_DELETE_SUFFIX,
		.dirs = true,
	};
	struct kbr_log_name *one;
	int err, e;

	err = kbr_dir_list(dir, "", kbr_log_gather, &all);
	list_for_each_entry(one, &all.names, node) {
		e = kbr_log_remove_dir(dir, one->name);
		err = err ?: e;
	}
	kbr_log_names_free(&all);
	return err;
}
