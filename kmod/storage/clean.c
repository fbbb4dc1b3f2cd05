// SPDX-License-Identifier: GPL-2.0-only
/*
 * Log compaction, which keeps the newest record of each key. codec/clean.c filters single batches;
 * this file runs the pass over a log, and replaces the old segments by the new ones.
 *
 * Compaction rewrites acknowledged records, so a crash must leave either the old segments or the
 * new one. Suppose that the segments at offsets 0 and 100 are merged into a new segment 0 that ends
 * at 200. If the old files were removed first, a crash could lose all these records. If the new
 * file simply took its name first, a crash could leave it overlapping the old segment 100.
 *
 * So a new segment's files have the suffix ".cleaned" until they are complete and synced. The
 * segment then replaces the old ones in memory, with its files still open, and afterwards on disk:
 *
 * 1. The files are renamed to ".swap", the log last. After that rename, the next start finishes the
 *    replacement (dir_scan.c). Before it, the start removes them, and the old segments are all
 *    there.
 * 2. The old files are removed, and the new ones get their names, the log first.
 *
 * A pass first reads the records that were not compacted yet and notes the newest offset of each
 * key, as far as there is memory. Then it rewrites all segments up to that offset, beginning with
 * the first, and merges small ones. It keeps these invariants:
 *
 * - Offsets never change, so gaps remain where records were. The last batch of each new segment
 *   stays, without records if need be, so that a segment always ends where the next one begins. A
 *   gap between two segments means corruption.
 * - A pass touches neither the active segment nor anything from the last stable offset on, and it
 *   does not note the keys of aborted transactions. So a record is never replaced by one that
 *   read_committed consumers cannot see.
 * - The last batch of each known producer stays, so that its sequence can be found in the log.
 * - The journal has no valid entries for the segments of a pass, since a replay would write old
 *   batches into the new files.
 * - If the two steps above fail, they are retried before anything else is removed from the log.
 *   Otherwise a crash could restore records that were truncated or deleted. See
 *   kbr_clean_begin_cut() and kbr_clean_settle().
 *
 * Readers that hold an old segment keep reading its files. A reader that finds the segment just
 * before it is replaced cannot open the files, and repeats its lookup.
 */
#include <linux/err.h>
#include <linux/kernel.h>
#include <linux/math64.h>
#include <linux/mm.h>
#include <linux/rcupdate.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/wait_bit.h>

#include "base/clock.h"
#include "base/limits.h"
#include "codec/clean.h"
#include "storage/clean.h"
#include "storage/dir_scan.h"
#include "storage/keymap.h"
#include "storage/syncer.h"
#include "storage/txn_skip.h"

/* Bytes read at once */
#define KBR_CLEANING_CHUNK	(512U << 10)
/* The most segments that are merged into one */
#define KBR_CLEANING_SOURCES	256
/* Each new segment costs this much of a step's budget, however small it is, for its files and syncs. */
#define KBR_CLEANING_SWAP_BYTES	(64U << 10)

/**
 * struct kbr_cleaning - the state of a compaction pass, which is kept between its steps
 * @rules: for the filter; mapped_end is where the pass ends
 * @map: the newest offset of each key from @dirty on
 * @txns: transactions of the log
 * @buffer: the filter's output for one batch
 * @keep_epochs: as in struct kbr_log_clean_limits
 * @pace: as in struct kbr_log_clean_limits
 * @mapping: the pass is still building @map
 * @dirty: first offset that was never compacted
 * @end: first offset that the pass does not touch; a segment begins there
 * @at: the current offset; in the write phase, a segment begins there
 * @seg: segment that is read, with a reference; NULL none
 * @files: the open files of @seg, with a reference; valid only while @seg is set
 * @scan: the read position in @seg
 * @next: base of the segment behind @seg, or behind the last of @source
 * @source: the segments that are being merged, each with a reference
 * @sources: entries in @source
 * @reading: index of @seg in @source
 * @out: the merged segment, or NULL
 * @changed: @out differs from its sources
 * @finished: new segments that this step has finished
 */
struct kbr_cleaning {
	struct kbr_clean_rules rules;
	struct kbr_keymap *map;
	struct kbr_clean_txns txns;
	struct kbr_clean_buffer buffer;
	bool keep_epochs;
	struct kbr_clean_pace *pace;
	bool mapping;
	s64 dirty;
	s64 end;
	s64 at;
	struct kbr_segment *seg;
	struct kbr_files *files;
	struct kbr_scan scan;
	s64 next;
	struct kbr_segment *source[KBR_CLEANING_SOURCES];
	unsigned int sources;
	unsigned int reading;
	struct kbr_cleaned *out;
	bool changed;
	unsigned int finished;
};

/**
 * struct kbr_cleaner - the compaction state of a log
 * @lock: a step of compaction, or retention, truncation, a repair. Held over disk syncs;
 *	appends and reads never take it
 * @pass: the running pass, or NULL
 * @swapped: the files of a new segment whose replacement of the old ones is not durable yet; or NULL
 * @swap_from: first offset of that segment
 * @swap_to: end offset of that segment
 * @swap_txn: that segment has a .txnindex
 * @cleaned: where the next pass begins to look for keys: below, only the newest record of
 *	each key is left (READ_ONCE)
 * @noted: the value of @cleaned in the checkpoint file (kbr_broker.checkpoint_lock)
 * @saved: a lower bound on the recovery point in the checkpoint file on disk; 0 unknown (READ_ONCE)
 * @total: bytes that @pass will read and write, estimated; 0 none (READ_ONCE)
 * @done: bytes that @pass has read and written so far (READ_ONCE)
 * @rcu: readers of @cleaned do not have to keep the log open
 */
struct kbr_cleaner {
	struct mutex lock;
	struct kbr_cleaning *pass;
	struct kbr_files *swapped;
	s64 swap_from;
	s64 swap_to;
	bool swap_txn;
	s64 cleaned;
	s64 noted;
	s64 saved;
	u64 total;
	u64 done;
	struct rcu_head rcu;
};

static struct kbr_cleaner *kbr_clean_find(const struct kbr_log *log)
{
	/* pairs with the release in kbr_clean_prepare() */
	return smp_load_acquire(&log->cleaner);
}

/* Allocate log->cleaner if it is missing. Returns 0 or -ENOMEM. */
static int kbr_clean_prepare(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner;

	if (kbr_clean_find(log))
		return 0;
	cleaner = kzalloc(sizeof(*cleaner), GFP_KERNEL_ACCOUNT);
	if (!cleaner)
		return -ENOMEM;
	mutex_init(&cleaner->lock);
	mutex_lock(&log->lock);
	/* Wait for running retention, which has not taken the new cleaner's lock. */
	while (log->retaining) {
		mutex_unlock(&log->lock);
		wait_var_event(&log->retaining, !READ_ONCE(log->retaining));
		mutex_lock(&log->lock);
	}
	if (!log->cleaner) {
		/* pairs with the acquire in kbr_clean_find() */
		smp_store_release(&log->cleaner, cleaner);
		cleaner = NULL;
	}
	mutex_unlock(&log->lock);
	kfree(cleaner);
	return 0;
}

struct kbr_cleaner *kbr_clean_lock(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner = kbr_clean_find(log);

	if (cleaner)
		mutex_lock(&cleaner->lock);
	return cleaner;
}

void kbr_clean_unlock(struct kbr_cleaner *cleaner)
{
	if (cleaner)
		mutex_unlock(&cleaner->lock);
}

void kbr_log_get_cleaned(const struct kbr_log *log, s64 *cleaned, int *percent)
{
	const struct kbr_cleaner *cleaner;
	u64 total = 0, done = 0;

	rcu_read_lock();
	cleaner = kbr_clean_find(log);
	*cleaned = cleaner ? READ_ONCE(cleaner->cleaned) : 0;
	if (cleaner) {
		total = READ_ONCE(cleaner->total);
		done = READ_ONCE(cleaner->done);
	}
	rcu_read_unlock();
	*percent = total ? min_t(u64, div64_u64(done * 100, total), 99) : -1;
}

s64 kbr_log_cleaned(const struct kbr_log *log)
{
	s64 cleaned;
	int percent;

	kbr_log_get_cleaned(log, &cleaned, &percent);
	return cleaned;
}

s64 kbr_log_note_cleaned(struct kbr_log *log)
{
	/* Read the limit first: once it is lifted, the truncation has already lowered cleaner->cleaned. */
	s64 most = smp_load_acquire(&log->checkpoint_max);	/* pairs with kbr_log_limit_checkpoint() */
	struct kbr_cleaner *cleaner;
	s64 cleaned = 0;

	rcu_read_lock();
	cleaner = kbr_clean_find(log);
	if (cleaner) {
		cleaned = min(READ_ONCE(cleaner->cleaned), most);
		cleaner->noted = cleaned;
	}
	rcu_read_unlock();
	return cleaned;
}

s64 kbr_log_noted_cleaned(const struct kbr_log *log)
{
	const struct kbr_cleaner *cleaner;
	s64 noted;

	rcu_read_lock();
	cleaner = kbr_clean_find(log);
	noted = cleaner ? cleaner->noted : 0;
	rcu_read_unlock();
	return noted;
}

void kbr_log_note_saved(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner;

	rcu_read_lock();
	cleaner = kbr_clean_find(log);
	if (cleaner)
		WRITE_ONCE(cleaner->saved, log->checkpoint_noted);
	rcu_read_unlock();
}

s64 kbr_log_saved_point(struct kbr_log *log)
{
	if (kbr_clean_prepare(log))
		return 0;
	return min(READ_ONCE(log->cleaner->saved), READ_ONCE(log->checkpoint));
}

/* ---- what there is to do ---- */

/* Lower *@since to the timestamp of the first batch in @seg, if that batch has one. */
static int kbr_clean_since(struct kbr_log *log, struct kbr_segment *seg, s64 *since)
{
	struct kbr_files *files = kbr_files_get(log, seg);
	struct kbr_batch batch;
	int err;

	if (IS_ERR(files))
		return PTR_ERR(files);
	err = kbr_segment_header(files->log, 0, kbr_segment_size(seg), &batch);
	kbr_files_put(files);
	if (!err && batch.max_timestamp >= 0)
		*since = min(*since, batch.max_timestamp);
	return err;
}

/* Add @seg to @dirt. Returns 1 if it can be or was compacted, 0 if it is too recent, or an error. */
static int kbr_clean_look(struct kbr_log *log, const struct kbr_log_clean_limits *limits,
			  struct kbr_segment *seg, s64 next, struct kbr_log_dirt *dirt)
{
	s64 lag = READ_ONCE(log->config->compaction_lag_ms_min);
	int err;

	if (next <= dirt->from) {
		dirt->clean_bytes += kbr_segment_size(seg);
		return 1;
	}
	if (lag && kbr_log_largest_timestamp(log, seg) > limits->now_ms - min(lag, limits->now_ms))
		return 0;
	if (READ_ONCE(log->config->compaction_lag_ms_max) < S64_MAX) {
		err = kbr_clean_since(log, seg, &dirt->since_ms);
		if (err)
			return err;
	}
	dirt->dirty_bytes += kbr_segment_size(seg);
	return 1;
}

static s64 kbr_clean_first(struct kbr_log *log)
{
	s64 base;

	mutex_lock(&log->lock);
	base = kbr_log_list_locked(log)->seg[0]->base;
	mutex_unlock(&log->lock);
	return base;
}

int kbr_log_get_dirt(struct kbr_log *log, const struct kbr_log_clean_limits *limits,
		     struct kbr_log_dirt *dirt)
{
	struct kbr_segment *seg;
	s64 end = kbr_log_stable(log, limits->end);
	s64 at = kbr_clean_first(log), next;
	int ret = 1;

	*dirt = (struct kbr_log_dirt) { .from = kbr_log_cleaned(log), .since_ms = S64_MAX };
	if (dirt->from < at || dirt->from > kbr_log_end(log))
		dirt->from = at;
	dirt->to = dirt->from;
	while (ret > 0) {
		seg = kbr_log_segment_get(log, at, &next);
		if (!seg)
			break;
		/* The active segment is never compacted. */
		ret = next == S64_MAX || next > end ? 0 : kbr_clean_look(log, limits, seg, next, dirt);
		if (ret == -ENOENT && READ_ONCE(seg->removed))
			ret = 0;
		kbr_segment_put(seg);
		if (ret > 0) {
			at = next;
			dirt->to = max(dirt->to, next);
		}
		cond_resched();
	}
	return min(ret, 0);
}

int kbr_log_set_cleaned(struct kbr_log *log, s64 offset)
{
	int err = kbr_clean_prepare(log);

	if (!err) {
		log->cleaner->noted = offset;
		/* If records were lost, new ones will reuse their offsets, and must not count as compacted. */
		WRITE_ONCE(log->cleaner->cleaned, offset <= kbr_log_end(log) ? offset : 0);
	}
	return err;
}

/* ---- a pass begins and ends ---- */

static bool kbr_clean_newest(void *context, const u8 *key, u32 len, s64 offset)
{
	return kbr_keymap_find(context, key, len) <= offset;
}

/*
 * Charge the time of a step's reads to the throttle. Between steps, when other threads may end the pass, no
 * read time is pending.
 */
static void kbr_clean_note_reads(struct kbr_cleaning *c)
{
	if (!c->seg || !c->pace || !c->scan.read_ns)
		return;
	c->pace->used_ns += c->scan.read_ns;
	c->scan.read_ns = 0;
}

static void kbr_clean_close(struct kbr_cleaning *c)
{
	if (!c->seg)
		return;
	kbr_clean_note_reads(c);
	kbr_scan_stop(&c->scan);
	kbr_files_put(c->files);
	kbr_segment_put(c->seg);
	c->seg = NULL;
}

/*
 * Drop the output segment and its sources; with @unlink, also remove the output's files. If that fails, the
 * pass must end: with these files present, recovery would treat later results as incomplete.
 */
static int kbr_clean_drop_out(struct kbr_log *log, struct kbr_cleaning *c, bool unlink)
{
	struct kbr_cleaned *out = c->out;
	s64 base;

	kbr_clean_close(c);
	while (c->sources)
		kbr_segment_put(c->source[--c->sources]);
	if (!out)
		return 0;
	c->out = NULL;
	base = out->seg->base;
	kbr_cleaned_destroy(out);
	/* The next pass or start removes any files that remain. */
	return unlink ? kbr_log_unlink_segment(log, base, KBR_SUFFIX_CLEANED) : 0;
}

static void kbr_clean_free(struct kbr_log *log, bool unlink)
{
	struct kbr_cleaning *c = log->cleaner->pass;

	if (!c)
		return;
	log->cleaner->pass = NULL;
	WRITE_ONCE(log->cleaner->total, 0);
	kbr_clean_drop_out(log, c, unlink);
	kbr_clean_buffer_release(&c->buffer);
	kbr_clean_txns_release(&c->txns);
	kbr_keymap_destroy(c->map);
	kvfree(c);
}

/* Load the log's aborted transactions, and remove the leftovers of a failed pass. */
static int kbr_clean_load_txns(struct kbr_log *log, struct kbr_cleaning *c)
{
	struct kbr_found_all all = { .file = NULL };
	size_t i;
	int err;

	err = kbr_found_list(log, &all);
	for (i = 0; i < all.count && !err; i++) {
		/* With this file present, recovery would treat later results as incomplete. */
		if (all.file[i].state == KBR_FOUND_CLEANED)
			err = kbr_found_unlink(log, &all.file[i]);
	}
	kvfree(all.file);
	return err ?: kbr_clean_txns_load(&c->txns, log);
}

/* Returns how long after @limits->now_ms the tombstones of this pass may be removed. */
static s64 kbr_clean_retention(const struct kbr_log *log, const struct kbr_log_clean_limits *limits)
{
	s64 doubt = max(limits->latest_ms, limits->now_ms) - limits->now_ms;

	return min(READ_ONCE(log->config->delete_retention_ms), S64_MAX - doubt) + doubt;
}

/* Returns 1 if a pass has begun, 0 if there is nothing to do, or an error. */
static int kbr_clean_begin(struct kbr_log *log, const struct kbr_log_clean_limits *limits)
{
	struct kbr_log_dirt dirt;
	struct kbr_cleaning *c;
	int err;

	err = kbr_log_get_dirt(log, limits, &dirt);
	if (err || dirt.from == dirt.to)
		return err;
	/* A replay would write the old batches into the new segments. */
	err = kbr_log_has_entries_below(log, dirt.to) ? kbr_log_leave_journal(log) : 0;
	if (err)
		return err;
	c = kvzalloc(sizeof(*c), GFP_KERNEL_ACCOUNT);
	if (!c)
		return -ENOMEM;
	kbr_clean_txns_init(&c->txns);
	log->cleaner->pass = c;
	/* Each byte is read and written, and dirty bytes are read once more to build the key map. */
	WRITE_ONCE(log->cleaner->done, 0);
	WRITE_ONCE(log->cleaner->total, 2 * dirt.clean_bytes + 3 * dirt.dirty_bytes);
	c->keep_epochs = limits->keep_epochs;
	c->pace = limits->pace;
	c->mapping = true;
	c->dirty = dirt.from;
	c->at = dirt.from;
	c->end = dirt.to;
	c->map = kbr_keymap_create(dirt.to - dirt.from, limits->map_bytes);
	if (!c->map)
		return -ENOMEM;
	c->rules = (struct kbr_clean_rules) {
		.newest = kbr_clean_newest,
		.context = c->map,
		.mapped_end = dirt.to,
		.now = limits->now_ms,
		.delete_retention = kbr_clean_retention(log, limits),
		.tombstones_below = limits->tombstones_below,
	};
	return kbr_clean_load_txns(log, c) ?: 1;
}

/* ---- reading ---- */

/* Read @seg, whose reference is taken over, from the batch with @offset on. */
static int kbr_clean_open(struct kbr_log *log, struct kbr_cleaning *c, struct kbr_segment *seg,
			  s64 offset)
{
	u32 size = kbr_segment_size(seg), pos = 0;
	struct kbr_batch batch;
	int err;

	c->files = kbr_files_get(log, seg);
	if (IS_ERR(c->files)) {
		err = PTR_ERR(c->files);
		/* Retention has removed the segment meanwhile. */
		if (err == -ENOENT && READ_ONCE(seg->removed))
			err = -ESTALE;
		goto put;
	}
	err = kbr_segment_locate(log, seg, c->files, offset, size, &pos, &batch);
	if (err >= 0)
		err = kbr_scan_start(&c->scan, c->files->log, pos, size, KBR_CLEANING_CHUNK);
	if (err) {
		kbr_files_put(c->files);
		goto put;
	}
	c->seg = seg;
	return 0;
put:
	kbr_segment_put(seg);
	return err;
}

static int kbr_clean_put_key(void *context, const u8 *key, u32 len, s64 offset)
{
	struct kbr_cleaning *c = context;

	/* Skip offsets below c->dirty: the previous pass may have ended within this batch, with a full map. */
	if (offset < c->dirty || !kbr_keymap_put(c->map, key, len, offset))
		return 0;
	c->rules.mapped_end = offset;
	return 1;
}

/* Open the segment that contains offset c->at, to map its keys. */
static int kbr_clean_map_next(struct kbr_log *log, struct kbr_cleaning *c)
{
	struct kbr_segment *seg = kbr_log_segment_get(log, c->at, &c->next);
	int err;

	if (!seg) {
		c->at = kbr_clean_first(log);
		return 1;
	}
	err = kbr_clean_open(log, c, seg, c->at);
	return err == -ESTALE ? 1 : err ?: 1;
}

/* Note the keys of the next batch. */
static int kbr_clean_map(struct kbr_log *log, struct kbr_cleaning *c, size_t *bytes)
{
	struct kbr_batch batch;
	const void *body;
	int err;

	if (!c->seg && c->at < c->end)
		return kbr_clean_map_next(log, c);
	err = c->seg ? kbr_scan_header(&c->scan, &batch) : 0;
	if (err > 0) {
		err = kbr_scan_body(&c->scan, &batch, &body);
		if (!err && !kbr_aborted_list_find(&c->txns.aborted, &batch))
			err = kbr_clean_keys(&batch, body, kbr_clean_put_key, c, &c->buffer.expanded);
		kbr_scan_next(&c->scan, &batch);
		*bytes += batch.size;
		if (!err)
			return 1;
	} else if (!err && c->seg) {
		kbr_clean_close(c);
		c->at = c->next;
		return 1;
	}
	if (err < 0)
		return err;
	/* All keys are mapped, or the map is full. Start writing, from the first segment on. */
	kbr_clean_close(c);
	c->mapping = false;
	c->at = 0;
	return 1;
}

/* ---- writing ---- */

#define KBR_CLEAN_PERIODS	8

/*
 * A merged segment is as young as its last source, so repeated merges would keep records from
 * expiring. Each stays within one of the fixed periods into which the retention time is divided.
 */
bool kbr_clean_may_merge(const struct kbr_log *log, s64 a_ms, s64 b_ms)
{
	s64 ms = READ_ONCE(log->config->retention_ms);

	if (ms < 0 || !READ_ONCE(log->config->retain))
		return true;
	ms = div_s64(ms, KBR_CLEAN_PERIODS) + 1;
	return div64_s64(a_ms, ms) == div64_s64(b_ms, ms);
}

/*
 * Add the next segment to the sources if it fits after the @written bytes of output. Returns false if the new
 * segment ends here or, if there are no sources yet, if the pass is complete.
 */
static bool kbr_clean_gather(struct kbr_log *log, struct kbr_cleaning *c, u64 written)
{
	u64 bytes_max = min_t(u64, READ_ONCE(log->config->segment_bytes), KBR_SEGMENT_BYTES_MAX);
	struct kbr_segment *seg;
	s64 at = c->next, next;

	if (c->sources == KBR_CLEANING_SOURCES)
		return false;
	mutex_lock(&log->lock);
	/* Retention may have removed the segment at c->at meanwhile. */
	if (!c->sources)
		at = max(c->at, kbr_log_list_locked(log)->seg[0]->base);
	seg = at < c->rules.mapped_end ? kbr_log_segment_get(log, at, &next) : NULL;
	mutex_unlock(&log->lock);
	if (!seg)
		return false;
	if (next > c->end ||
	    (c->sources && (written + seg->size > bytes_max ||
			    next - 1 - c->source[0]->base > S32_MAX ||
			    !kbr_clean_may_merge(log, kbr_log_written_ms(log, c->source[0]),
						 kbr_log_written_ms(log, seg))))) {
		kbr_segment_put(seg);
		return false;
	}
	c->source[c->sources++] = seg;
	c->next = next;
	return true;
}

/* Is @batch its producer's last batch? Then it is kept, if necessary without records. */
static bool kbr_clean_ends_producer(struct kbr_log *log, const struct kbr_batch *batch)
{
	bool ends;

	if (batch->producer_id < 0)
		return false;
	mutex_lock(&log->lock);
	ends = kbr_producer_ends(log->producers, batch);
	mutex_unlock(&log->lock);
	return ends;
}

static bool kbr_clean_begins_epoch(const struct kbr_log *log, const struct kbr_batch *batch)
{
	bool begins;

	rcu_read_lock();
	begins = kbr_epoch_begins(rcu_dereference(log->epochs), batch->base_offset,
				  kbr_batch_last_offset(batch));
	rcu_read_unlock();
	return begins;
}

static int kbr_clean_filter(struct kbr_log *log, struct kbr_cleaning *c,
			    const struct kbr_batch *batch, const void *body)
{
	enum kbr_clean_result result;
	struct kbr_txn_aborted *txn;
	unsigned int flags = 0;
	int err;

	/*
	 * The last batch of the new segment must stay, but which one that is depends on how much
	 * the sources have shrunk. So at the last batch of the last source, try to add another
	 * source. If none fits, this batch ends the new segment.
	 */
	if (c->reading == c->sources - 1 && c->scan.pos + batch->size == c->scan.end &&
	    !kbr_clean_gather(log, c, (u64)c->out->seg->size + batch->size))
		flags = KBR_CLEAN_MUST_STAY;
	err = kbr_clean_txns_judge(&c->txns, batch, body, &txn);
	if (err < 0)
		return err;
	if (err)
		flags |= KBR_CLEAN_UNNEEDED;
	err = kbr_clean_batch(&c->rules, batch, body, flags, &c->buffer, &result);
	if (!err && result == KBR_CLEAN_GONE &&
	    (kbr_clean_ends_producer(log, batch) ||
	     (c->keep_epochs && kbr_clean_begins_epoch(log, batch))))
		err = kbr_clean_batch(&c->rules, batch, body, flags | KBR_CLEAN_MUST_STAY,
				      &c->buffer, &result);
	if (err)
		return err;
	c->changed |= result != KBR_CLEAN_SAME;
	if (result == KBR_CLEAN_SAME)
		err = kbr_cleaned_add(c->out, batch, body);
	else if (result != KBR_CLEAN_GONE)
		err = kbr_cleaned_add(c->out, &c->buffer.batch, c->buffer.data);
	if (!err && txn)
		err = kbr_cleaned_add_txn(c->out, txn);
	return err;
}

/* ---- the new segment takes the place of the old ones ---- */

/* Returns the index of the first source segment in @list, or -1 if a source was removed meanwhile. */
static int kbr_clean_find_sources(const struct kbr_segment_list *list, const struct kbr_cleaning *c)
{
	unsigned int i, j;

	for (i = 0; i + c->sources < list->count; i++) {
		for (j = 0; j < c->sources && list->seg[i + j] == c->source[j]; j++)
			;
		if (j == c->sources)
			return i;
	}
	return -1;
}

static int kbr_clean_publish_locked(struct kbr_log *log, struct kbr_cleaning *c,
				    struct kbr_segment *seg)
{
	struct kbr_segment_list *old = kbr_log_list_locked(log), *list;
	int at = kbr_clean_find_sources(old, c);
	unsigned int i;

	lockdep_assert_held(&log->lock);
	if (at < 0)
		return -ESTALE;
	list = kbr_log_list_alloc(old->count - c->sources + 1);
	if (!list)
		return -ENOMEM;
	memcpy(list->seg, old->seg, at * sizeof(*list->seg));
	list->seg[at] = seg;
	memcpy(&list->seg[at + 1], &old->seg[at + c->sources],
	       (old->count - at - c->sources) * sizeof(*list->seg));
	kref_get(&seg->ref);
	/*
	 * A position in an old file means nothing in the new one. A reader that finds the new
	 * list also finds another generation. So does a reader that continues from a position
	 * in the old list, or that looks while both are being changed.
	 */
	WRITE_ONCE(log->generation, log->generation + 1);
	/* pairs with the smp_rmb() in kbr_read_find_start() and kbr_log_scrub() */
	smp_wmb();
	kbr_log_set_list_locked(log, list);
	/* pairs with the acquire in kbr_log_try_map() and kbr_log_scrub() */
	smp_store_release(&log->generation, log->generation + 1);
	for (i = 0; i < c->sources; i++) {
		kbr_log_forget_unsynced_locked(log, c->source[i]);
		kbr_files_replace(log, c->source[i]);
		WRITE_ONCE(log->size, log->size - c->source[i]->size);
		kbr_segment_put(c->source[i]);
	}
	WRITE_ONCE(log->size, log->size + seg->size);
	/* The snapshots of the replaced segments are obsolete. */
	WRITE_ONCE(log->snapshots_stale, true);
	write_seqlock(&log->tail);
	if (log->synced_base >= seg->base && log->synced_base < c->next)
		log->synced_base = S64_MIN;
	write_sequnlock(&log->tail);
	return 0;
}

/* The new segment's files stay open, whatever their names are, until cleaner->swapped is put. */
static int kbr_clean_publish(struct kbr_log *log, struct kbr_cleaning *c)
{
	struct kbr_cleaned *out = c->out;
	struct kbr_files *files;
	int err;

	files = kbr_files_adopt(log, out->seg, out->file, out->index, out->time);
	if (IS_ERR(files))
		return PTR_ERR(files);
	out->file = NULL;
	out->index = NULL;
	out->time = NULL;
	mutex_lock(&log->lock);
	err = kbr_clean_publish_locked(log, c, out->seg);
	mutex_unlock(&log->lock);
	if (err) {
		kbr_files_detach(log, out->seg);
		kbr_files_put(files);
		return err;
	}
	WARN_ON_ONCE(log->cleaner->swapped);
	log->cleaner->swapped = files;
	log->cleaner->swap_from = out->seg->base;
	log->cleaner->swap_to = c->next;
	log->cleaner->swap_txn = out->txn;
	return 0;
}

static int kbr_clean_rename(struct kbr_log *log, enum kbr_found_kind kind)
{
	const struct kbr_found f = { .base = log->cleaner->swap_from, .kind = kind };
	int err = kbr_found_rename(log, &f, KBR_FOUND_CLEANED, KBR_FOUND_SWAP);

	/* There is no such file, or an earlier attempt has renamed it. */
	return err == -ENOENT ? 0 : err;
}

int kbr_clean_settle(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner = log->cleaner;
	struct kbr_found_all all = { .file = NULL };
	struct kbr_found old_txn = { .kind = KBR_FOUND_TXN };
	int err;

	if (!cleaner || !cleaner->swapped)
		return 0;
	lockdep_assert_held(&cleaner->lock);
	old_txn.base = cleaner->swap_from;
	err = kbr_clean_rename(log, KBR_FOUND_INDEX) ?: kbr_clean_rename(log, KBR_FOUND_TIME) ?:
	      kbr_clean_rename(log, KBR_FOUND_TXN) ?: kbr_clean_rename(log, KBR_FOUND_LOG) ?:
	      kbr_dir_sync(log->env->dir, log->name);
	if (!err)
		err = kbr_found_list(log, &all);
	/* The renames replace an old .txnindex only if the new segment has one. */
	if (!err && !cleaner->swap_txn)
		err = kbr_found_unlink(log, &old_txn);
	if (!err)
		err = kbr_found_unlink(log, &(struct kbr_found) { .base = old_txn.base, .kind = KBR_FOUND_SUM });
	/* The renames overwrite the old files at swap_from, now or in an earlier attempt. */
	if (!err)
		err = kbr_found_replace(log, &all, cleaner->swap_from + 1, cleaner->swap_to);
	kvfree(all.file);
	if (err)
		return err;
	kbr_aborts_settle(log, cleaner->swap_from);
	kbr_files_put(cleaner->swapped);
	cleaner->swapped = NULL;
	return 0;
}

/* Finish the output segment after all its sources were read. */
static int kbr_clean_finish(struct kbr_log *log, struct kbr_cleaning *c)
{
	s64 next = c->next, start;
	int err;

	c->finished++;
	if (!c->changed && c->sources == 1) {
		c->at = next;
		return kbr_clean_drop_out(log, c, true) ?: 1;
	}
	err = kbr_cleaned_finish(c->out, kbr_log_written_ms(log, c->source[c->sources - 1]));
	if (!err)
		err = kbr_clean_publish(log, c);
	/* Retention has removed a source meanwhile. Start again with the remaining segments. */
	if (err == -ESTALE)
		return kbr_clean_drop_out(log, c, true) ?: 1;
	if (err)
		return err;
	kbr_clean_drop_out(log, c, false);
	c->at = next;
	start = kbr_clock_mono_ns();
	err = kbr_clean_settle(log);
	kbr_clean_pace_used(c->pace, start);
	return err ?: 1;
}

/* Write the next batch. Returns 1 if there is more to do, 0 if the pass is complete, or an error. */
static int kbr_clean_write(struct kbr_log *log, struct kbr_cleaning *c, size_t *bytes)
{
	struct kbr_segment *seg;
	struct kbr_batch batch;
	const void *body;
	int err;

	if (!c->out) {
		if (!kbr_clean_gather(log, c, 0)) {
			WRITE_ONCE(log->cleaner->cleaned, c->rules.mapped_end);
			return 0;
		}
		c->changed = false;
		c->reading = 0;
		c->out = kbr_cleaned_create(log, c->source[0]->base, c->pace);
		if (IS_ERR(c->out)) {
			err = PTR_ERR(c->out);
			c->out = NULL;
			return err;
		}
	}
	if (!c->seg) {
		if (c->reading == c->sources)
			return kbr_clean_finish(log, c);
		seg = c->source[c->reading];
		kref_get(&seg->ref);
		err = kbr_clean_open(log, c, seg, seg->base);
		if (err == -ESTALE)
			return kbr_clean_drop_out(log, c, true) ?: 1;
		if (err)
			return err;
	}
	err = kbr_scan_header(&c->scan, &batch);
	if (!err) {
		kbr_clean_close(c);
		c->reading++;
	}
	if (err <= 0)
		return err ?: 1;
	err = kbr_scan_body(&c->scan, &batch, &body);
	if (!err)
		err = kbr_clean_filter(log, c, &batch, body);
	kbr_scan_next(&c->scan, &batch);
	*bytes += 2 * (size_t)batch.size;
	return err ?: 1;
}

/* ---- steps ---- */

/* Decompressed bytes and finished segments count against @budget too, since small input can cost much. */
static int kbr_clean_step(struct kbr_log *log, struct kbr_cleaning *c, size_t budget, size_t *bytes)
{
	int ret = 1;

	c->buffer.expanded = 0;
	c->finished = 0;
	while (ret > 0 && *bytes + c->buffer.expanded + c->finished * KBR_CLEANING_SWAP_BYTES < budget) {
		ret = c->mapping ? kbr_clean_map(log, c, bytes) : kbr_clean_write(log, c, bytes);
		cond_resched();
	}
	return ret;
}

int kbr_log_clean(struct kbr_log *log, const struct kbr_log_clean_limits *limits, size_t budget,
		  size_t *bytes)
{
	struct kbr_cleaner *cleaner;
	int ret = kbr_clean_prepare(log);

	*bytes = 0;
	if (ret)
		return ret;
	cleaner = kbr_clean_lock(log);
	ret = READ_ONCE(log->stopped) ?: kbr_clean_settle(log);
	/* Pause during a truncation, so that the batch that kbr_log_find_cut() has found stays. */
	if (!ret && READ_ONCE(log->checkpoint_max) == S64_MAX)
		ret = cleaner->pass ? 1 : kbr_clean_begin(log, limits);
	if (ret > 0)
		ret = kbr_clean_step(log, cleaner->pass, budget, bytes);
	WRITE_ONCE(cleaner->done, cleaner->done + *bytes);
	if (cleaner->pass)
		kbr_clean_note_reads(cleaner->pass);
	if (ret <= 0)
		kbr_clean_free(log, true);
	kbr_clean_unlock(cleaner);
	if (limits->pace && log->env->syncer)
		kbr_clean_pace_note(limits->pace, kbr_clock_mono_ns(),
				    kbr_syncer_served_ns(log->env->syncer) +
				    kbr_syncer_served_ns(log->env->journal_syncer));
	return ret;
}

int kbr_clean_begin_cut(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner;
	int err = 0;

	mutex_lock(&log->lock);
	cleaner = log->cleaner;
	/* Without a cleaner, no compaction can begin while log->lock is held. */
	if (!cleaner)
		return 0;
	mutex_unlock(&log->lock);
	mutex_lock(&cleaner->lock);
	kbr_clean_free(log, true);
	err = kbr_clean_settle(log);
	mutex_lock(&log->lock);
	return err;
}

void kbr_clean_end_cut(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner = log->cleaner;

	mutex_unlock(&log->lock);
	kbr_clean_unlock(cleaner);
}

void kbr_clean_note_cut_locked(struct kbr_log *log, s64 offset)
{
	lockdep_assert_held(&log->lock);
	if (log->cleaner)
		WRITE_ONCE(log->cleaner->cleaned, min(log->cleaner->cleaned, offset));
}

void kbr_log_clean_stop(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner = kbr_clean_lock(log);

	if (!cleaner)
		return;
	kbr_clean_free(log, true);
	kbr_clean_settle(log);
	kbr_clean_unlock(cleaner);
}

void kbr_clean_forget(struct kbr_log *log)
{
	struct kbr_cleaner *cleaner = kbr_clean_find(log);

	if (!cleaner)
		return;
	kbr_clean_free(log, false);
	if (cleaner->swapped)
		kbr_files_put(cleaner->swapped);
	WRITE_ONCE(log->cleaner, NULL);
	kfree_rcu(cleaner, rcu);
}
