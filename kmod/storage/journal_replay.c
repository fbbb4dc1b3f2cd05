// SPDX-License-Identifier: GPL-2.0-only
/*
 * Writes the journal's entries back into segments: for all logs at startup, and for one log after a
 * failed sync.
 *
 * A record can be acknowledged as soon as the journal has it on disk, while its segment has it only
 * in the page cache. After a power cut, the segment may end at offset 100 although offsets up to
 * 119 were acknowledged. Recovery alone would take 100 for the end of the log. The replay runs
 * first and writes the missing bytes to their positions. It also notes that this log must reach
 * 120, so that recovery stops the log if it is shorter; see kbr_journal_judge().
 *
 * The opposite mistake is to replay too much. If the log was truncated to 100 and has other records
 * there now, the old entries would overwrite them. So each entry carries a token, and is written
 * only into a directory that has the marker file of that token. A log removes its marker file
 * before it is truncated, and a token is never used again.
 *
 * The replay keeps these invariants:
 *
 * - Writing an entry is idempotent, so a replay may be interrupted at any point and repeated. The
 *   entries of a torn last round are different: they go after the end of the segment, where
 *   recovery sets them aside.
 * - Nothing is written for a stale marker file, which belongs to another topic or another journal.
 * - A marker file is removed only after the segments and their names are on disk. If the journal is
 *   corrupt, the file stays until recovery has found the log complete.
 * - The journal's files stay while any partition has a marker file, or a failed log needs them.
 */
#include <linux/ctype.h>
#include <linux/rbtree.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/xarray.h>

#include "base/limits.h"
#include "storage/checkpoint.h"
#include "storage/dir_scan.h"
#include "storage/log_internal.h"

/* Segments that are synced with one call, and so are their directories */
#define KBR_RESTORE_SYNCS	32

/*
 * A replay must not make records younger by the time that the broker was down. A busy log's segment
 * is flushed often, and an idle log loses its marker. So an entry is at most this much newer than
 * the later of these two files.
 */
#define KBR_RESTORE_LAG_MS	(3600 * MSEC_PER_SEC)

/**
 * struct kbr_restore_log - a directory with a marker
 * @node: in kbr_restore.logs
 * @twin: another directory whose token has the same counter, such as a copy of this one; or NULL
 * @token: the name of its marker
 * @file: the segment that was written last and is not synced yet, or NULL
 * @base: the first offset of the segment in @file
 * @first: the first segment that has entries, or S64_MAX
 * @newest: the directory's last segment
 * @end: the highest offset in the token's entries and receipts
 * @joined_ms: the mtime of the marker file, or 0
 * @written_ms: the latest mtime that the entries can give @file
 * @gaps: kbr_journal_reader.gaps at the last of these
 * @content: of the marker file; zeros if it has none
 * @stale: the marker file is of another time, so the entries are not written
 * @unmarked: the marker file has been removed
 * @err: the first error; the directory's further entries are skipped
 * @name: of the directory
 */
struct kbr_restore_log {
	struct list_head node;
	struct kbr_restore_log *twin;
	u64 token;
	struct kbr_file *file;
	s64 base;
	s64 first;
	s64 newest;
	s64 end;
	s64 joined_ms;
	s64 written_ms;
	u32 gaps;
	u8 content[KBR_JOURNAL_MARKER_LEN];
	bool stale;
	bool unmarked;
	int err;
	char name[];
};

/* The highest receipt of a log that was its partition's only replica */
struct kbr_restore_owner {
	struct rb_node node;
	u64 owner;
	s64 end;
};

/**
 * struct kbr_restore - the state of a replay
 * @reader: calls back with the entries
 * @dir: the broker's directory
 * @start: the journal that the broker expects, and whether the last stop was clean
 * @report: gets the results, during kbr_journal_replay()
 * @owners: a tree of struct kbr_restore_owner, sorted by owner
 * @unlisted: the error of the search for marker files
 * @absent: neither of the journal's files exists
 * @blind: any log may lack records, since its marker may be missing, too
 * @needed: a log has failed that the journal knows of (READ_ONCE)
 * @keeps_id: the marker files do not tell which logs need the journal (READ_ONCE)
 * @file: the journal's files; NULL: missing
 * @logs: a struct kbr_restore_log for each marker file, or for the one log that is repaired
 * @tokens: the directories with a marker, indexed by the lower half of their tokens
 * @listing: the directory that is being searched for markers
 * @old: KBR_JOURNAL_ROUND_MAX bytes for comparing an entry with the segment; NULL: write without comparing
 * @bytes: written to segments
 * @from: for a repair: the position from which the log needs its entries
 */
struct kbr_restore {
	struct kbr_journal_reader reader;
	struct kbr_dir *dir;
	struct kbr_journal_start start;
	struct kbr_journal_report *report;
	struct rb_root owners;
	int unlisted;
	bool absent;
	bool blind;
	bool needed;
	bool keeps_id;
	struct kbr_file *file[2];
	struct list_head logs;
	struct xarray tokens;
	struct kbr_restore_log *listing;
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

	WARN_ON_ONCE(log->stale);
	kfree(path);
	if (err)
		return err;
	log->base = entry->base;
	log->written_ms = max(kbr_file_mtime_ms(log->file), log->joined_ms) + KBR_RESTORE_LAG_MS;
	kbr_file_sync(log->file);
	return kbr_file_invalidate(log->file, entry->pos);
}

static int kbr_restore_put(struct kbr_restore_log *log, const struct kbr_journal_entry *entry,
			   loff_t pos)
{
	int err = kbr_file_write(log->file, entry->bytes, entry->len, pos);

	if (kbr_file_mtime_ms(log->file) > log->written_ms)
		kbr_file_set_mtime(log->file, log->written_ms);
	return err;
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
	return kbr_restore_put(log, entry, entry->pos);
}

/* The next directory after @log (NULL: the first one) that has the marker file of @token */
static struct kbr_restore_log *kbr_restore_next(struct kbr_restore *restore,
						struct kbr_restore_log *log, u64 token)
{
	log = log ? log->twin : xa_load(&restore->tokens, (u32)token);
	while (log && log->token != token)
		log = log->twin;
	return log;
}

static int kbr_restore_entry(struct kbr_journal_reader *reader, const struct kbr_journal_entry *entry)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);
	struct kbr_restore_log *log = NULL;

	while ((log = kbr_restore_next(restore, log, entry->token))) {
		log->first = min(log->first, entry->base);
		/* Nobody writes the batches of a stale marker, so the log must have these, too. */
		log->end = max(log->end, kbr_journal_entry_offset(entry) + log->stale);
		log->gaps = reader->gaps;
		if (!log->err && !log->stale)
			log->err = kbr_restore_write(restore, log, entry);
	}
	return 0;
}

static int kbr_restore_owner_order(const void *key, const struct rb_node *node)
{
	u64 a = *(const u64 *)key, b = rb_entry(node, struct kbr_restore_owner, node)->owner;

	return a < b ? -1 : a > b;
}

static bool kbr_restore_owner_less(struct rb_node *a, const struct rb_node *b)
{
	return kbr_restore_owner_order(&rb_entry(a, struct kbr_restore_owner, node)->owner, b) < 0;
}

static struct kbr_restore_owner *kbr_restore_find_owner(struct kbr_restore *restore, u64 owner)
{
	struct rb_node *node = rb_find(&owner, &restore->owners, kbr_restore_owner_order);

	return rb_entry_safe(node, struct kbr_restore_owner, node);
}

static int kbr_restore_receipt(struct kbr_journal_reader *reader,
			       const struct kbr_journal_receipt *receipt)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);
	struct kbr_restore_owner *of = kbr_restore_find_owner(restore, receipt->owner);
	struct kbr_restore_log *log = NULL;

	while ((log = kbr_restore_next(restore, log, receipt->token))) {
		log->end = max(log->end, receipt->end);
		log->gaps = reader->gaps;
	}
	if (!of && receipt->owner) {
		of = kzalloc(sizeof(*of), GFP_KERNEL);
		if (!of)
			return -ENOMEM;
		of->owner = receipt->owner;
		rb_add(&of->node, &restore->owners, kbr_restore_owner_less);
	}
	if (of)
		of->end = max(of->end, receipt->end);
	return 0;
}

/*
 * Put an entry of the torn last round behind its log, with zeros in between. The recovery ends the
 * log at these, and sets aside the whole batches that the log lacks.
 */
static int kbr_restore_torn_entry(struct kbr_journal_reader *reader,
				  const struct kbr_journal_entry *entry)
{
	struct kbr_restore *restore = container_of(reader, struct kbr_restore, reader);
	struct kbr_restore_log *log = kbr_restore_next(restore, NULL, entry->token);
	loff_t pos;

	if (!log || log->err || log->stale || entry->base != log->newest)
		return 0;
	restore->report->torn++;
	log->err = kbr_restore_close(log) ?: kbr_restore_open(restore, log, entry);
	pos = log->err ? 0 : kbr_file_size(log->file);
	if (pos && pos + KBR_BATCH_HEADER_LEN + entry->len <= KBR_SEGMENT_BYTES_MAX)
		kbr_restore_put(log, entry, pos + KBR_BATCH_HEADER_LEN);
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
	struct kbr_restore_owner *of, *after;
	struct kbr_restore_log *log, *next;

	rbtree_postorder_for_each_entry_safe(of, after, &restore->owners, node)
		kfree(of);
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
	log->first = S64_MAX;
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
	struct kbr_found file;

	if (kbr_found_parse(ent->name, &file) && file.kind == KBR_FOUND_LOG)
		restore->listing->newest = max(restore->listing->newest, file.base);
	return token ? kbr_restore_add(restore, restore->listing->name, token) : 0;
}

static bool kbr_restore_is_foreign(const struct kbr_restore_log *log, const u8 topic_id[16])
{
	return kbr_journal_marker_is_foreign(kbr_journal_owner(topic_id, log->name), log->content,
					     sizeof(log->content));
}

static void kbr_restore_read_marker(struct kbr_restore *restore, struct kbr_log_env *env,
				    struct kbr_restore_log *log)
{
	char *path = kbr_log_marker_path(log->name, log->token), *text;
	const struct kbr_journal_start *start = &restore->start;
	size_t len;
	u8 id[16];

	if (path && !kbr_checkpoint_read(restore->dir, path, sizeof(log->content), &text, &len)) {
		memcpy(log->content, text, len);
		kvfree(text);
	}
	log->joined_ms = path ? kbr_dir_mtime_ms(restore->dir, path) : 0;
	kfree(path);
	log->newest = restore->listing->newest;
	log->stale = !start->announced || (start->id && log->token >> 32 != start->id);
	if (kbr_log_read_topic_id(restore->dir, log->name, id) || !kbr_restore_is_foreign(log, id))
		return;
	/* If the marker names the broker's topic, it is partition.metadata that is damaged. */
	log->stale |= !env->find_topic_id || !env->find_topic_id(env, log->name, id) ||
		      kbr_restore_is_foreign(log, id);
}

/* Even after an error, the markers that were found can be replayed. */
static int kbr_restore_find_markers(struct kbr_restore *restore, struct kbr_log_env *env)
{
	struct kbr_restore_log *dir, *next, *log;
	LIST_HEAD(dirs);
	int err, ret;

	err = kbr_dir_list(restore->dir, "", kbr_restore_note_dir, &dirs);
	list_for_each_entry_safe(dir, next, &dirs, node) {
		restore->listing = dir;
		ret = kbr_dir_list(restore->dir, dir->name, kbr_restore_note_marker, restore);
		list_for_each_entry_reverse(log, &restore->logs, node) {
			if (strcmp(log->name, dir->name))
				break;
			kbr_restore_read_marker(restore, env, log);
		}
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
	for (i = 0; i < count; i++) {
		logs[i]->err = logs[i]->err ?: err;
		logs[i]->unmarked = !logs[i]->err && !restore->reader.damaged;
	}
}

static int kbr_restore_all(struct kbr_restore *restore)
{
	struct kbr_restore_log *log, *some[KBR_RESTORE_SYNCS];
	struct kbr_journal_reader *reader = &restore->reader;
	unsigned int count = 0, i;
	int err;

	reader->receipt = kbr_restore_receipt;
	restore->reader.buf = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	restore->old = kvmalloc(KBR_JOURNAL_ROUND_MAX, GFP_KERNEL);
	err = restore->reader.buf && restore->old ? kbr_journal_read(&restore->reader) : -ENOMEM;
	reader->entry = kbr_restore_torn_entry;
	for (i = 0; i < 2 && !err; i++)
		if (reader->torn[i] && !reader->gaps)
			err = kbr_journal_read_damaged(reader, i, reader->torn[i]);
	if (err)
		return err;
	list_for_each_entry(log, &restore->logs, node) {
		if (log->err || log->stale || !(u32)log->token || log->token >> 32 != reader->id)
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

/* Only the name of a partition's own directory ends with its number. */
static bool kbr_restore_is_partition(const struct kbr_restore_log *log)
{
	return isdigit(log->name[strlen(log->name) - 1]);
}

/* Close all files, and sum up. @err: the journal could not be read. */
static void kbr_restore_end(struct kbr_restore *restore, int err)
{
	struct kbr_journal_report *report = restore->report;
	struct kbr_restore_log *log;

	report->err = report->err ?: err;
	list_for_each_entry(log, &restore->logs, node) {
		kbr_file_close(log->file);
		log->file = NULL;
		log->err = log->err ?: err;
		report->err = report->err ?: log->err;
		if (log->token >> 32 == restore->start.id)
			restore->blind = false;
		if (!kbr_restore_is_partition(log))
			continue;
		report->logs += !log->stale;
		report->stale += log->stale;
	}
	report->damaged = restore->blind || (restore->reader.damaged && report->logs);
	report->bytes = restore->bytes;
	restore->keeps_id = report->stale || !restore->start.id;
	restore->blind &= restore->start.standalone;
	kbr_file_close(restore->file[0]);
	kbr_file_close(restore->file[1]);
}

int kbr_journal_replay(struct kbr_journal *journal, const struct kbr_journal_start *start,
		       struct kbr_journal_report *report)
{
	struct kbr_restore *restore = kmalloc(sizeof(*restore), GFP_KERNEL);
	unsigned int i;
	int err = 0, ret;

	kbr_journal_end_replay(journal);
	memset(report, 0, sizeof(*report));
	if (!restore)
		return -ENOMEM;
	kbr_restore_init(restore, journal->env->dir);
	restore->start = *start;
	restore->report = report;
	restore->absent = true;
	journal->replay = restore;
	for (i = 0; i < 2; i++) {
		ret = kbr_file_open(restore->dir, kbr_journal_name(i), KBR_FILE_RDONLY,
				    &restore->file[i]);
		restore->absent &= ret == -ENOENT;
		if (ret != -ENOENT)
			err = err ?: ret;
	}
	journal->announced = start->announced || !restore->absent;
	journal->kept = journal->announced;
	if (!journal->announced)
		return 0;
	restore->blind = restore->absent && start->id && !start->clean;
	restore->unlisted = kbr_restore_find_markers(restore, journal->env);
	report->err = restore->unlisted;
	kbr_restore_end(restore, err ?: kbr_restore_all(restore));
	journal->unwritten = report->err;
	return 0;
}

/* ---- the verdict on each log ---- */

/* The tokens of a directory's marker files. A log has one; a copy over another may add some. */
struct kbr_restore_tokens {
	u64 token[16];
	unsigned int count;
};

static int kbr_restore_note_token(void *arg, const struct kbr_dirent *ent)
{
	u64 token = kbr_journal_marker_parse(ent->name);
	struct kbr_restore_tokens *all = arg;

	if (token && all->count == ARRAY_SIZE(all->token))
		return -E2BIG;
	if (token)
		all->token[all->count++] = token;
	return 0;
}

static struct kbr_restore_log *kbr_restore_find(struct kbr_restore *restore, const char *name,
						u64 token)
{
	struct kbr_restore_log *log = NULL;

	while ((log = kbr_restore_next(restore, log, token)) && strcmp(log->name, name))
		;
	return log;
}

/*
 * Two sources say how far a log must reach. The receipts of a log that was its partition's only
 * replica name their owner, so they count even if the marker file is lost. All other receipts, and
 * the entries, count through the tokens of the directory's marker files.
 *
 * The end is S64_MAX, which no log reaches, if the journal cannot vouch for the log: the replay
 * into it has failed, its marker file belongs to another journal, or the journal has a gap after
 * the log's last entry and receipt, in which more of its records may have been.
 */
int kbr_journal_judge(struct kbr_journal *journal, const char *name, const u8 topic_id[16],
		      bool marked, struct kbr_journal_verdict *verdict)
{
	struct kbr_restore *restore = journal->replay;
	struct kbr_restore_tokens all = { };
	struct kbr_restore_owner *of;
	struct kbr_restore_log *log;
	bool withdrawn;
	int err;

	*verdict = (struct kbr_journal_verdict) { .marked = marked };
	if (!restore) {
		verdict->end = marked ? S64_MAX : 0;
		return 0;
	}
	/* A clean stop that has withdrawn the journal has left all its records in the segments. */
	withdrawn = restore->start.clean && !restore->start.announced;
	of = kbr_restore_find_owner(restore, kbr_journal_owner(topic_id, name));
	/* Once the id is gone, a log without a marker has been found whole, or replaced. */
	if (of && !withdrawn && (marked || restore->start.id || !restore->start.announced))
		verdict->end = of->end;
	if (restore->blind)
		verdict->end = S64_MAX;
	err = marked ? kbr_dir_list(restore->dir, name, kbr_restore_note_token, &all) : 0;
	if (err)
		verdict->end = S64_MAX;
	while (all.count) {
		log = kbr_restore_find(restore, name, all.token[--all.count]);
		if (log && (kbr_restore_is_foreign(log, topic_id) ||
			    (withdrawn && log->token >> 32 == restore->reader.id)))
			continue;
		if (!log || log->err || log->token >> 32 != restore->reader.id ||
		    log->gaps != restore->reader.gaps)
			verdict->end = S64_MAX;
		else
			verdict->end = max(verdict->end, log->end);
		if (log && log->err == -ENOSPC)
			verdict->fixed = log->first;
		err = err ?: log ? log->err : restore->unlisted;
	}
	return err == -ENOMEM ? err : 0;
}

int kbr_journal_unmark(struct kbr_journal *journal, const char *name)
{
	struct kbr_dir *dir = journal->env->dir;
	struct kbr_restore_tokens all = { };
	struct kbr_restore_log *log;
	int err = kbr_dir_list(dir, name, kbr_restore_note_token, &all);

	while (all.count-- && !err) {
		err = kbr_log_unlink_marker(dir, name, all.token[all.count]) ?:
		      kbr_dir_sync(dir, name);
		log = kbr_restore_find(journal->replay, name, all.token[all.count]);
		if (log)
			log->unmarked = !err;
	}
	return err;
}

/* No entry has the counter 0, so nothing is replayed for such a marker. */
void kbr_journal_keep_for(struct kbr_journal *journal, const char *name, const u8 topic_id[16],
			  const struct kbr_journal_verdict *verdict)
{
	struct kbr_restore *restore = journal->replay;
	u32 id = restore->reader.id ?: restore->start.id;
	u8 content[KBR_JOURNAL_MARKER_LEN];
	char *path;

	if (verdict->end)
		WRITE_ONCE(restore->needed, true);
	if (!verdict->end || verdict->marked)
		return;
	path = kbr_log_marker_path(name, (u64)id << 32);
	kbr_journal_marker_encode(kbr_journal_owner(topic_id, name), content);
	if (!path || kbr_checkpoint_replace(restore->dir, path, content, sizeof(content)))
		WRITE_ONCE(restore->keeps_id, true);
	kfree(path);
}

void kbr_journal_settle(struct kbr_journal *journal)
{
	struct kbr_restore *restore = journal->replay;
	struct kbr_restore_log *log;

	if (!journal->kept)
		goto end;
	journal->foreign = restore->needed;
	list_for_each_entry(log, &restore->logs, node) {
		journal->foreign |= !log->unmarked;
		restore->needed |= !log->unmarked && kbr_restore_is_partition(log);
	}
	/* Without markers the files are harmless. If they stay, a new journal replaces them. */
	if (!restore->needed && !journal->unwritten) {
		kbr_journal_unlink(journal);
		WRITE_ONCE(journal->kept, false);
	} else if (!restore->keeps_id && !journal->unwritten) {
		journal->env->announce_journal(journal->env, true, 0);
	}
end:
	kbr_journal_end_replay(journal);
}

void kbr_journal_end_replay(struct kbr_journal *journal)
{
	struct kbr_restore *restore = journal->replay;

	if (!restore)
		return;
	spin_lock(&journal->lock);
	journal->replay = NULL;
	spin_unlock(&journal->lock);
	kbr_restore_exit(restore);
	kfree(restore);
}
