// SPDX-License-Identifier: GPL-2.0-only
/*
 * Lists a log's directory; see dir_scan.h. This file parses names and removes
 * leftovers; recovery.c reads the files.
 */
#include <linux/bsearch.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/overflow.h>
#include <linux/slab.h>
#include <linux/sort.h>
#include <linux/string.h>

#include "base/limits.h"
#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_internal.h"

/* Bytes read at once to walk headers */
#define KBR_FOUND_CHUNK		(16U << 10)
/* Larger indexes and snapshots are not tested for read errors. */
#define KBR_FOUND_TEST_MAX	(16U << 20)

static const char * const kbr_found_kinds[] = {
	[KBR_FOUND_LOG] = KBR_SUFFIX_LOG,
	[KBR_FOUND_INDEX] = KBR_SUFFIX_INDEX,
	[KBR_FOUND_TIME] = KBR_SUFFIX_TIME,
	[KBR_FOUND_TXN] = KBR_SUFFIX_TXN,
	[KBR_FOUND_SUM] = KBR_SUFFIX_SUM,
	[KBR_FOUND_COMMITTED] = KBR_SUFFIX_COMMITTED,
	[KBR_FOUND_SNAPSHOT] = KBR_SUFFIX_SNAPSHOT,
	[KBR_FOUND_ASIDE] = ".aside",
};

static const char * const kbr_found_states[] = {
	[KBR_FOUND_LIVE] = "",
	[KBR_FOUND_DELETED] = KBR_SUFFIX_DELETED,
	[KBR_FOUND_CLEANED] = KBR_SUFFIX_CLEANED,
	[KBR_FOUND_SWAP] = ".swap",
};

bool kbr_found_parse(const char *name, struct kbr_found *f)
{
	unsigned int i, j;

	f->base = 0;
	for (i = 0; i < 20; i++) {
		if (name[i] < '0' || name[i] > '9' ||
		    check_mul_overflow(f->base, (s64)10, &f->base) ||
		    check_add_overflow(f->base, (s64)(name[i] - '0'), &f->base))
			return false;
	}
	name += i;
	for (i = 0; i < KBR_FOUND_KINDS; i++) {
		size_t len = strlen(kbr_found_kinds[i]);

		if (strncmp(name, kbr_found_kinds[i], len))
			continue;
		for (j = 0; j < KBR_FOUND_STATES; j++) {
			if (strcmp(name + len, kbr_found_states[j]))
				continue;
			f->kind = i;
			f->state = j;
			return true;
		}
	}
	return false;
}

static int kbr_found_add(void *arg, const struct kbr_dirent *ent)
{
	struct kbr_found_all *all = arg;
	struct kbr_found f;

	all->marker |= !!kbr_journal_marker_parse(ent->name);
	if (ent->is_dir || !kbr_found_parse(ent->name, &f))
		return 0;
	if (all->count == all->room) {
		size_t room = all->room ? 2 * all->room : 16;
		struct kbr_found *file = kvmalloc_array(room, sizeof(*file), GFP_KERNEL_ACCOUNT);

		if (!file)
			return -ENOMEM;
		if (all->count)
			memcpy(file, all->file, all->count * sizeof(*file));
		kvfree(all->file);
		all->file = file;
		all->room = room;
	}
	all->file[all->count++] = f;
	return 0;
}

static int kbr_found_compare(const void *pa, const void *pb)
{
	const struct kbr_found *a = pa, *b = pb;

	if (a->base != b->base)
		return a->base < b->base ? -1 : 1;
	if (a->kind != b->kind)
		return a->kind - b->kind;
	return a->state - b->state;
}

int kbr_found_list(struct kbr_log *log, struct kbr_found_all *all)
{
	int err;

	kvfree(all->file);
	memset(all, 0, sizeof(*all));
	err = kbr_dir_list(log->env->dir, log->name, kbr_found_add, all);
	if (!err)
		sort(all->file, all->count, sizeof(*all->file), kbr_found_compare, NULL);
	return err;
}

char *kbr_found_path(struct kbr_log *log, const struct kbr_found *f, unsigned int state)
{
	return kasprintf(GFP_KERNEL, "%s/%020lld%s%s", log->name, f->base,
			 kbr_found_kinds[f->kind], kbr_found_states[state]);
}

int kbr_found_unlink(struct kbr_log *log, const struct kbr_found *f)
{
	char *path = kbr_found_path(log, f, f->state);
	int err = path ? kbr_dir_unlink(log->env->dir, path) : -ENOMEM;

	kfree(path);
	return err == -ENOENT ? 0 : err;
}

/* Get the end offset of the compacted segment @f, or its base if it has no batch. */
static int kbr_found_next_offset(struct kbr_log *log, const struct kbr_found *f, s64 *next)
{
	struct kbr_file *file;
	struct kbr_batch batch;
	struct kbr_scan scan;
	char *path;
	int err;

	*next = f->base;
	path = kbr_found_path(log, f, f->state);
	err = path ? kbr_file_open(log->env->dir, path, KBR_FILE_RDONLY, &file) : -ENOMEM;
	kfree(path);
	if (err)
		return err;
	err = kbr_scan_start(&scan, file, 0,
			     min_t(loff_t, kbr_file_size(file), KBR_SEGMENT_BYTES_MAX),
			     KBR_FOUND_CHUNK);
	if (!err) {
		while ((err = kbr_scan_header(&scan, &batch)) == 1) {
			*next = kbr_batch_last_offset(&batch) + 1;
			kbr_scan_next(&scan, &batch);
		}
		kbr_scan_stop(&scan);
	}
	kbr_file_close(file);
	return err == -EBADMSG ? 0 : err;
}

int kbr_found_rename(struct kbr_log *log, const struct kbr_found *f, unsigned int from,
		     unsigned int to)
{
	char *old = kbr_found_path(log, f, from);
	char *new = kbr_found_path(log, f, to);
	int err = old && new ? kbr_dir_rename(log->env->dir, old, new) : -ENOMEM;

	kfree(old);
	kfree(new);
	return err;
}

/* Must the live file @i be unlinked for a compacted segment? Not if a ".swap" file will overwrite it. */
static bool kbr_found_replaced(const struct kbr_found_all *all, size_t i, s64 from, s64 to)
{
	const struct kbr_found *f = &all->file[i];

	if (f->state != KBR_FOUND_LIVE || f->kind == KBR_FOUND_SNAPSHOT || f->base < from ||
	    f->base >= to)
		return false;
	/* The list is sorted, so a ".swap" file of the same name follows directly. */
	for (i++; i < all->count && all->file[i].base == f->base && all->file[i].kind == f->kind; i++)
		if (all->file[i].state == KBR_FOUND_SWAP)
			return false;
	return true;
}

/* Durably rename the ".swap" files to their final names: the logs if @logs, and otherwise the indexes. */
static int kbr_found_name_swaps(struct kbr_log *log, const struct kbr_found_all *all, bool logs)
{
	int err = 0;
	size_t i;

	for (i = 0; i < all->count && !err; i++) {
		bool is_log = all->file[i].kind == KBR_FOUND_LOG;

		if (all->file[i].state == KBR_FOUND_SWAP && is_log == logs)
			err = kbr_found_rename(log, &all->file[i], KBR_FOUND_SWAP, KBR_FOUND_LIVE);
	}
	return err ?: kbr_dir_sync(log->env->dir, log->name);
}

int kbr_found_replace(struct kbr_log *log, const struct kbr_found_all *all, s64 from, s64 to)
{
	int err = 0;
	size_t i;

	for (i = 0; i < all->count && !err; i++)
		if (kbr_found_replaced(all, i, from, to))
			err = kbr_found_unlink(log, &all->file[i]);
	/*
	 * A .log.swap file marks the live files in its offset range as obsolete. They must therefore be removed
	 * before it is renamed, and the new indexes are renamed after it.
	 */
	return err ?: kbr_dir_sync(log->env->dir, log->name) ?: kbr_found_name_swaps(log, all, true) ?:
	       kbr_found_name_swaps(log, all, false);
}

/*
 * ".swap" files at or above the oldest ".cleaned" file belong to an incomplete compaction. Remove them durably
 * before the ".cleaned" files, which are the only evidence of that.
 */
static int kbr_found_drop_incomplete(struct kbr_log *log, struct kbr_found_all *all)
{
	s64 unfinished = S64_MAX;
	bool dropped = false;
	int err = 0;
	size_t i;

	for (i = 0; i < all->count; i++)
		if (all->file[i].state == KBR_FOUND_CLEANED)
			unfinished = min(unfinished, all->file[i].base);
	for (i = 0; i < all->count && !err; i++) {
		if (all->file[i].state != KBR_FOUND_SWAP || all->file[i].base < unfinished)
			continue;
		err = kbr_found_unlink(log, &all->file[i]);
		dropped = true;
	}
	if (err || !dropped)
		return err;
	return kbr_dir_sync(log->env->dir, log->name) ?: kbr_found_list(log, all);
}

/* Replace the old segments by the complete ".swap" segments, from the first base to the last end. */
static int kbr_found_swap(struct kbr_log *log, const struct kbr_found_all *all)
{
	s64 from = S64_MAX, to = S64_MIN, next;
	size_t i;
	int err;

	for (i = 0; i < all->count; i++) {
		const struct kbr_found *f = &all->file[i];

		if (f->state != KBR_FOUND_SWAP || f->kind != KBR_FOUND_LOG)
			continue;
		err = kbr_found_next_offset(log, f, &next);
		if (err)
			return err;
		from = min(from, f->base);
		to = max(to, next);
	}
	return kbr_found_replace(log, all, from, to);
}

int kbr_found_tidy(struct kbr_log *log, struct kbr_found_all *all)
{
	bool changed = false, swap = false, live = false;
	int err = kbr_found_drop_incomplete(log, all);
	size_t i;

	for (i = 0; i < all->count && !err; i++) {
		struct kbr_found *f = &all->file[i];

		if (f->state == KBR_FOUND_SWAP)
			swap = true;
		if (f->state != KBR_FOUND_DELETED && f->state != KBR_FOUND_CLEANED)
			continue;
		err = kbr_found_unlink(log, f);
		changed = true;
	}
	if (!err && swap)
		err = kbr_found_swap(log, all);
	if (!err && (changed || swap))
		err = kbr_found_list(log, all);
	for (i = 0; i < all->count && !err; i++) {
		struct kbr_found *f = &all->file[i];

		/* The list is sorted, so a segment's .log comes before its other files. */
		if (!i || f->base != f[-1].base)
			live = false;
		if (f->kind == KBR_FOUND_LOG)
			live = true;
		else if (!live && f->kind != KBR_FOUND_SNAPSHOT && f->kind != KBR_FOUND_ASIDE)
			err = kbr_found_unlink(log, f);
	}
	return err;
}

bool kbr_found_has(const struct kbr_found_all *all, s64 base, u8 kind)
{
	const struct kbr_found key = { .base = base, .kind = kind, .state = KBR_FOUND_LIVE };

	return bsearch(&key, all->file, all->count, sizeof(key), kbr_found_compare);
}

s64 kbr_found_missing(const struct kbr_found_all *all)
{
	s64 base = -1;
	size_t i;

	for (i = all->count; i-- > 0;) {
		const struct kbr_found *f = &all->file[i];

		/* A crash during a deletion or a compaction leaves such indexes, too. */
		if (f->state == KBR_FOUND_SWAP || (f->state != KBR_FOUND_LIVE && f->base == base))
			return -1;
		if (f->kind == KBR_FOUND_INDEX && f->state == KBR_FOUND_LIVE &&
		    !kbr_found_has(all, f->base, KBR_FOUND_LOG))
			base = f->base;
	}
	return base;
}

/* Remove the file @path if reading it fails, and free @path. */
static bool kbr_found_drop_if_unreadable(struct kbr_log *log, char *path)
{
	struct kbr_dir *dir = log->env->dir;
	char *buf = NULL;
	bool dropped;

	dropped = path && kbr_checkpoint_read(dir, path, KBR_FOUND_TEST_MAX, &buf, NULL) == -EIO &&
		  !kbr_dir_unlink(dir, path);
	kvfree(buf);
	kfree(path);
	return dropped;
}

bool kbr_found_drop_unreadable(struct kbr_log *log, struct kbr_found_all *all)
{
	size_t i;

	if (kbr_found_drop_if_unreadable(log, kbr_log_path(log, KBR_LOG_METADATA_FILE)) ||
	    kbr_found_drop_if_unreadable(log, kbr_log_path(log, KBR_LOG_EPOCH_FILE)))
		return true;
	for (i = all->count; i-- > 0;) {
		const struct kbr_found *f = &all->file[i];

		if ((f->kind == KBR_FOUND_INDEX || f->kind == KBR_FOUND_TIME ||
		     f->kind == KBR_FOUND_SNAPSHOT) &&
		    kbr_found_drop_if_unreadable(log, kbr_found_path(log, f, KBR_FOUND_LIVE)))
			return true;
	}
	return false;
}
