// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the journal's entries back into segments: for all logs at startup, and for one log after a failed
 * sync. Writing an entry is idempotent, so a replay may be interrupted at any point and repeated.
 */
#include <linux/ctype.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/xarray.h>

#include "storage/log_internal.h"

/* Segments that are synced with one call, and so are their directories */
#define KBR_RESTORE_SYNCS	32

/**
 * struct kbr_restore_log - a directory with a marker
 * @node: in kbr_restore.logs
 * @twin: another directory whose token has the same counter, such as a copy of this one; or NULL
 * @token: the name of its marker
 * @file: the segment that was written last and is not synced yet, or NULL
 * @base: its first offset
 * @err: the first error; the directory's further entries are skipped
 * @name: of the directory
 */
struct kbr_restore_log {
	struct list_head node;
	struct kbr_restore_log *twin;
	u64 token;
	struct kbr_file *file;
	s64 base;
	int err;
	char name[];
};

/**
 * struct kbr_restore - the state of a replay
 * @reader: calls back with the entries
 * @dir: the broker's directory
 * @file: the journal's files; NULL: missing
 * @logs: the directories
 * @tokens: the directories with a marker, indexed by the lower half of their tokens
 * @listing: name of the directory that is being searched for markers
 * @old: KBR_JOURNAL_ROUND_MAX bytes for comparing an entry with the segment; NULL: write without comparing
 * @bytes: written to segments
 * @from: for a repair: the position from which the log needs its entries
 */
struct kbr_restore {
	struct kbr_journal_reader reader;
	struct kbr_dir *dir;
	struct kbr_file *file[2];
	struct list_head logs;
	struct xarray tokens;
	const char *listing;
	void *old;
	u64 bytes;
	const struct kbr_journal_entry *from;
};

static ssize_t kbr_restore_read(struct kbr_journal_reader *reader, unsigned int file, void *buf, size_t len, u32 pos)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);

	cond_resched();
	return restore->file[file] ? kbr_file_read(restore->file[file], buf, len, pos) : 0;
}

static int kbr_restore_close(struct kbr_restore_log *log)
{
	int err = log->file ? kbr_file_sync(log->file) : 0;

	kbr_file_close(log->file);
	log->file = NULL;
	return err;
}

/*
 * A sync that failed in this boot has left pages that are clean and not on disk, and an error that this
 * sync collects. Without these pages, reads show the disk, and writes find their blocks again.
 */
static int kbr_restore_open(struct kbr_restore *restore, struct kbr_restore_log *log,
			    const struct kbr_journal_entry *entry)
{
	char *path = kasprintf(GFP_KERNEL, "%s/%020lld" KBR_SUFFIX_LOG, log->name, entry->base);
	int err = path ? kbr_file_open(restore->dir, path, KBR_FILE_CREATE, &log->file) : -ENOMEM;

	kfree(path);
	if (err)
		return err;
	log->base = entry->base;
	kbr_file_sync(log->file);
	return kbr_file_invalidate(log->file, entry->pos);
}

static int kbr_restore_write(struct kbr_restore *restore, struct kbr_restore_log *log,
			     const struct kbr_journal_entry *entry)
{
	int err;

	if (!log->file || log->base != entry->base) {
		err = kbr_restore_close(log) ?: kbr_restore_open(restore, log, entry);
		if (err)
			return err;
	}
	/* Most entries are on disk already, and on btrfs it takes space to write them again. */
	if (restore->old && kbr_file_read(log->file, restore->old, entry->len, entry->pos) == entry->len &&
	    !memcmp(restore->old, entry->bytes, entry->len))
		return 0;
	restore->bytes += entry->len;
	return kbr_file_write(log->file, entry->bytes, entry->len, entry->pos);
}

static int kbr_restore_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);
	struct kbr_restore_log *log;

	for (log = xa_load(&restore->tokens, (u32)entry->token); log; log = log->twin)
		if (log->token == entry->token && !log->err)
			log->err = kbr_restore_write(restore, log, entry);
	return 0;
}

static void kbr_restore_init(struct kbr_restore *restore, struct kbr_dir *dir)
{
	*restore = (struct kbr_restore) {
		.reader = { .read = kbr_restore_read, .entry = kbr_restore_entry },
		.dir = dir,
	};
	INIT_LIST_HEAD(&restore->logs);
	xa_init(&restore->tokens);
}

static void kbr_restore_exit(struct kbr_restore *restore)
{
	struct kbr_restore_log *log, *next;

	list_for_each_entry_safe(log, next, &restore->logs, node) {
		kbr_file_close(log->file);
		kfree(log);
	}
	xa_destroy(&restore->tokens);
	kvfree(restore->reader.buf);
	kvfree(restore->old);
}

static struct kbr_restore_log *kbr_restore_log_alloc(const char *name, struct list_head *list)
{
	size_t size = strlen(name) + 1;
	struct kbr_restore_log *log = kzalloc(struct_size(log, name, size), GFP_KERNEL);

	if (log) {
		memcpy(log->name, name, size);
		list_add_tail(&log->node, list);
	}
	return log;
}

static int kbr_restore_add(struct kbr_restore *restore, const char *name, u64 token)
{
	struct kbr_restore_log *log = kbr_restore_log_alloc(name, &restore->logs);

	if (!log)
		return -ENOMEM;
	log->token = token;
	log->twin = xa_load(&restore->tokens, (u32)token);
	return xa_err(xa_store(&restore->tokens, (u32)token, log, GFP_KERNEL));
}

static int kbr_restore_repair_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);
	const struct kbr_journal_entry *from = restore->from;

	if (entry->token != from->token || entry->base != from->base || entry->pos + entry->len <= from->pos)
		return 0;
	return kbr_restore_write(restore, list_first_entry(&restore->logs, struct kbr_restore_log, node), entry);
}

int kbr_journal_rewrite(struct kbr_journal *journal, struct kbr_journal_member *member, const char *name,
			const struct kbr_journal_entry *from)
{
	struct kbr_journal_header header[2];
	struct kbr_restore_log *log;
	struct kbr_restore restore;
	unsigned int first, i;
	u32 end[2] = { 0, 0 };
	int err;

	kbr_restore_init(&restore, journal->env->dir);
	restore.reader.entry = kbr_restore_repair_entry;
	restore.from = from;
	/* A lap is not reused while the log is one of its members. */
	spin_lock(&journal->lock);
	first = !journal->active;
	for (i = 0; i < 2; i++) {
		if (list_empty(&member->node[i]))
			continue;
		restore.file[i] = journal->lap[i].file;
		header[i] = journal->lap[i].header;
		end[i] = journal->lap[i].end;
	}
	spin_unlock(&journal->lock);
	mutex_lock(&journal->rewrite_lock);
	restore.reader.buf = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	log = kbr_restore_log_alloc(name, &restore.logs);
	err = restore.reader.buf && log ? 0 : -ENOMEM;
	for (i = first; i < first + 2 && !err; i++)
		if (end[i % 2])
			err = kbr_journal_read_lap(&restore.reader, &header[i % 2], end[i % 2]);
	err = err ?: kbr_restore_close(log);
	kbr_restore_exit(&restore);
	mutex_unlock(&journal->rewrite_lock);
	return err;
}

/* ---- at a start ---- */

/* A log's directory name has a dash followed by a digit, even after it was set aside. */
static int kbr_restore_note_dir(void *arg, const struct kbr_dirent *ent)
{
	const char *dash = ent->is_dir ? strchr(ent->name, '-') : NULL;

	while (dash && !isdigit(dash[1]))
		dash = strchr(dash + 1, '-');
	return !dash || kbr_restore_log_alloc(ent->name, arg) ? 0 : -ENOMEM;
}

static int kbr_restore_note_marker(void *arg, const struct kbr_dirent *ent)
{
	struct kbr_restore *restore = arg;
	u64 token = kbr_journal_marker_parse(ent->name);

	return token ? kbr_restore_add(restore, restore->listing, token) : 0;
}

/* Even after an error, the markers that were found can be replayed. */
static int kbr_restore_find_markers(struct kbr_restore *restore)
{
	struct kbr_restore_log *dir, *next;
	LIST_HEAD(dirs);
	int err, ret;

	err = kbr_dir_list(restore->dir, "", kbr_restore_note_dir, &dirs);
	list_for_each_entry_safe(dir, next, &dirs, node) {
		restore->listing = dir->name;
		ret = kbr_dir_list(restore->dir, dir->name, kbr_restore_note_marker, restore);
		err = err ?: ret;
		kfree(dir);
		cond_resched();
	}
	return err;
}

/* Sync the segments of @logs, and then remove their markers unless the journal is damaged. */
static void kbr_restore_finish(struct kbr_restore *restore, struct kbr_restore_log **logs, unsigned int count)
{
	struct kbr_file *files[KBR_RESTORE_SYNCS];
	const char *names[KBR_RESTORE_SYNCS];
	int errs[KBR_RESTORE_SYNCS], err;
	unsigned int i, n = 0;

	for (i = 0; i < count; i++)
		if (logs[i]->file)
			files[n++] = logs[i]->file;
	kbr_file_sync_many(restore->dir, files, errs, n);
	for (i = 0, n = 0; i < count; i++) {
		if (logs[i]->file)
			logs[i]->err = errs[n++];
		names[i] = logs[i]->name;
	}
	/* The names of new segments are on disk before the markers go. */
	err = kbr_dir_sync_many(restore->dir, names, count);
	for (i = 0; i < count && !err && !restore->reader.damaged; i++)
		logs[i]->err = logs[i]->err ?: kbr_log_unlink_marker(restore->dir, names[i], logs[i]->token);
	err = err ?: kbr_dir_sync_many(restore->dir, names, count);
	for (i = 0; i < count; i++)
		logs[i]->err = logs[i]->err ?: err;
}

static int kbr_restore_all(struct kbr_restore *restore)
{
	struct kbr_restore_log *log, *some[KBR_RESTORE_SYNCS];
	unsigned int count = 0;
	int err;

	restore->reader.buf = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	restore->old = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	err = restore->reader.buf && restore->old ? kbr_journal_read(&restore->reader) : -ENOMEM;
	if (err)
		return err;
	list_for_each_entry(log, &restore->logs, node) {
		if (log->err || log->token >> 32 != restore->reader.id)
			continue;
		some[count++] = log;
		if (count < ARRAY_SIZE(some))
			continue;
		kbr_restore_finish(restore, some, count);
		count = 0;
	}
	kbr_restore_finish(restore, some, count);
	return 0;
}

void kbr_journal_replay(struct kbr_journal *journal, bool announced, struct kbr_journal_report *report)
{
	struct kbr_restore_log *log;
	struct kbr_restore restore;
	bool in_use = false;
	unsigned int i;
	int err = 0, ret;

	memset(report, 0, sizeof(*report));
	kbr_restore_init(&restore, journal->env->dir);
	for (i = 0; i < 2; i++) {
		ret = kbr_file_open(restore.dir, kbr_journal_name(i), KBR_FILE_RDONLY, &restore.file[i]);
		announced |= ret != -ENOENT;
		if (ret != -ENOENT)
			err = err ?: ret;
	}
	if (!announced)
		return;
	report->err = kbr_restore_find_markers(&restore);
	if (!err && !list_empty(&restore.logs))
		err = kbr_restore_all(&restore);
	report->err = report->err ?: err;
	list_for_each_entry(log, &restore.logs, node) {
		report->logs++;
		if (err || log->err)
			report->failed++;
		else if (restore.reader.damaged || log->token >> 32 != restore.reader.id)
			report->lost++;
		report->err = report->err ?: log->err;
		/* Only the name of a partition's own directory ends with its number. */
		in_use |= isdigit(log->name[strlen(log->name) - 1]);
	}
	report->bytes = restore.bytes;
	/* Keep a damaged journal for manual recovery, unless its logs were deleted or replaced. */
	journal->kept = report->err || (restore.reader.damaged && in_use && (restore.file[0] || restore.file[1]));
	kbr_file_close(restore.file[0]);
	kbr_file_close(restore.file[1]);
	kbr_restore_exit(&restore);
	journal->announced = true;
	journal->foreign = report->lost;
	/* Without markers the files are harmless. If this fails, the stop or a new journal replaces them. */
	if (!journal->kept)
		kbr_journal_unlink(journal);
}
