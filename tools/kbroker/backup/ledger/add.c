// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Taking the records of a backup into the history. An object counts only when it was read back
 * under its key there. A partition continues the extent whose last batch it has, or begins another.
 */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/format/batches.h"
#include "backup/ledger/losses.h"
#include "kbroker.h"

/* A result beside 0 and the errors of the store: the backup's object is missing or damaged. */
#define LOST	1

/**
 * struct adding - state shared by the threads
 * @ledger: the history; each thread changes only the extents of its partition
 * @manifest: the backup
 * @added: the result
 * @mutex: guards @begun and standard error
 * @begun: the new extents
 */
struct adding {
	struct kb_ledger *ledger;
	const struct kb_manifest *manifest;
	struct kb_added *added;
	pthread_mutex_t mutex;
	struct kb_extents begun;
};

/**
 * struct source - a partition of the backup
 * @all: the shared state
 * @cursor: its objects
 * @buffer: one object
 * @grown: it had offsets that the history lacked
 */
struct source {
	struct adding *all;
	struct kb_cursor cursor;
	struct kb_buffer buffer;
	bool grown;
};

/* ---- one object ---- */

static bool is_unreadable(const struct kb_store *store, int err)
{
	return kb_run_is_lost(store, err) || kb_run_is_archived(store, err);
}

static int read_original(const struct kb_ledger *ledger, const char *key, const struct kb_run *run,
			 struct kb_buffer *buffer)
{
	int err = kb_run_read(ledger->place, key, run, buffer);

	return kb_run_is_lost(ledger->place, err) ? LOST : err;
}

static int put_object(struct kb_store *store, const char *key, const struct kb_run *run,
		      struct kb_buffer *buffer)
{
	return store->ops->put(store, key, buffer->data, run->bytes) ?:
	       kb_run_read(store, key, run, buffer);
}

/* A good object in the history is never replaced, because the backup's may be damaged. */
static int keep_object(const struct kb_ledger *ledger, const char *key, const struct kb_run *run,
		       struct kb_buffer *buffer)
{
	struct kb_store *place = ledger->place, *store = ledger->store;
	char to[sizeof(KB_KEY_HISTORY) + KB_KEY_SIZE];
	int err = kb_run_read(store, key, run, buffer);

	snprintf(to, sizeof(to), KB_KEY_HISTORY "%s", key);
	if (err == -ENOENT && !place->ops->copy(place, key, to))
		err = kb_run_read(store, key, run, buffer);
	if (!is_unreadable(store, err))
		return err;
	return read_original(ledger, key, run, buffer) ?: put_object(store, key, run, buffer);
}

/* Cuts @run, which is in @buffer, to its batches from @offset on. Its times stay, as bounds. */
static int keep_rest(const struct kb_extent *extent, int64_t offset, struct kb_run *run,
		     struct kb_buffer *buffer)
{
	size_t at = kb_object_seek(run, buffer->data, offset);
	struct kbr_batch batch;
	char key[KB_KEY_SIZE];

	run->bytes -= at;
	run->records = 0;
	memmove(buffer->data, buffer->data + at, run->bytes);
	for (at = 0; at < run->bytes; at += batch.size) {
		if (kbr_batch_decode(&batch, buffer->data + at, run->bytes - at) ||
		    batch.base_offset < offset)
			return kb_store_fail(-EBADMSG, "the batches of topic %s overlap",
					     extent->saved.topic.name);
		run->first = at ? run->first : batch.base_offset;
		run->records += kb_batch_has_records(&batch) ? batch.records_count : 0;
	}
	kb_digest(buffer->data, run->bytes, run->digest);
	kb_store_blind(extent->store, run->digest);
	kb_run_key(&extent->saved, extent->index, run, key);
	return put_object(extent->store, key, run, buffer);
}

/* Returns 1 if @run lacks records of the runs from @count on, as after a repair; 0, or an error. */
static int is_poorer(struct source *src, const struct kb_saved_partition *part, size_t count,
		     const struct kb_run *run)
{
	int err = kb_tree_read_object(&src->cursor.tree, run, &src->buffer);
	const uint8_t *data = src->buffer.data;
	struct kb_run common = { 0 };
	struct kbr_batch batch;
	size_t at, end;

	if (err)
		return is_unreadable(src->cursor.tree.store, err) ? 1 : err;
	at = kb_object_seek(run, data, part->runs[count].first);
	end = kb_object_seek(run, data, part->runs[part->count - 1].end);
	for (; at < end && !kbr_batch_decode(&batch, data + at, end - at); at += batch.size)
		kb_run_count_batch(&common, &batch);
	while (count < part->count)
		common.records -= part->runs[count++].records;
	return common.records < 0;
}

/* A tier's object goes when the last backup does, so the history gets an object of its own. */
static int keep_tiered(const struct kb_extent *extent, int64_t offset, struct kb_run *run,
		       struct kb_buffer *buffer)
{
	int err = kb_run_read(extent->store, NULL, run, buffer);
	struct kb_run own = { .bytes = run->bytes, .oldest = -1, .newest = -1 };
	struct kbr_batch batch;
	size_t at;

	if (err)
		return kb_run_is_lost(extent->store, err) ? LOST : err;
	for (at = 0; at < own.bytes; at += batch.size) {
		kbr_batch_decode(&batch, buffer->data + at, own.bytes - at);
		kb_run_count_batch(&own, &batch);
		own.end = kbr_batch_last_offset(&batch) + 1;
	}
	/* Only an empty batch for aborted records can reach over the end of the last object. */
	at = kb_object_seek(&own, buffer->data, offset);
	if (at < own.bytes && !kbr_batch_decode(&batch, buffer->data + at, own.bytes - at) &&
	    batch.base_offset < offset && !kb_batch_has_records(&batch))
		offset = kbr_batch_last_offset(&batch) + 1;
	own.bytes = own.end > offset ? own.bytes : 0;
	*run = own;
	return own.bytes ? keep_rest(extent, offset, run, buffer) : 0;
}

static bool was_added(const struct kb_ledger *ledger, const struct kb_extent *extent,
		      const struct kb_run *run)
{
	const struct kb_topic *topic = &extent->saved.topic;
	struct kb_extents all = kb_extents_find(&ledger->extents, topic->name, extent->index);
	size_t i;

	for (i = 0; i < all.count; i++)
		if (kb_extent_has_id(all.list[i], topic->id) && all.list[i]->lowest <= run->first &&
		    run->end <= all.list[i]->part.end)
			return true;
	return false;
}

/* A merged object replaces its parts. One of a full backup can begin in the middle of another. */
static int append_object(struct source *src, struct kb_extent *extent, struct kb_run run)
{
	const struct kb_ledger *ledger = src->all->ledger;
	struct kb_saved_partition *part = &extent->part;
	size_t count = part->count;
	char key[KB_KEY_SIZE];
	int ret;

	while (count && part->runs[count - 1].first >= run.first)
		count--;
	ret = count < part->count ? is_poorer(src, part, count, &run) : 0;
	if (ret < 0)
		return ret;
	if (ret)
		count = part->count;
	kb_run_key(&extent->saved, extent->index, &run, key);
	if (run.tier)
		ret = keep_tiered(extent, count ? part->runs[count - 1].end : 0, &run,
				  &src->buffer);
	else if (count && part->runs[count - 1].end > run.first)
		ret = read_original(ledger, key, &run, &src->buffer) ?:
		      keep_rest(extent, part->runs[count - 1].end, &run, &src->buffer);
	else
		ret = keep_object(ledger, key, &run, &src->buffer);
	/* The history waits for an archived object only if it has never had these offsets. */
	if (kb_run_is_archived(ledger->place, ret) && was_added(ledger, extent, &run))
		return LOST;
	if (ret || !run.bytes)
		return ret;
	part->count = count;
	kb_partition_add_run(part, &run);
	extent->lowest = MIN(extent->lowest, run.first);
	return 0;
}

/* The mark makes the next backup write the object again. */
static int report_lost(struct source *src, const struct kb_run *run)
{
	const struct kb_tree *tree = &src->cursor.tree;
	char key[KB_KEY_SIZE];

	src->all->added->lost++;
	pthread_mutex_lock(&src->all->mutex);
	kb_warn_hint("check the destination's storage; "
		     "the next backup writes these records again if the log still has them",
		     "cannot read back offsets %" PRId64 " to %" PRId64
		     " of %s partition %" PRId32 ": %s", run->first, run->end - 1, tree->saved->topic.name,
		     tree->index, kb_store_error());
	pthread_mutex_unlock(&src->all->mutex);
	if (run->tier)
		return 0;
	return kb_damage_mark(tree->store, kb_run_key(tree->saved, tree->index, run, key));
}

/* ---- the choice of the extent ---- */

static int64_t end_of_runs(const struct kb_saved_partition *part)
{
	return part->count ? part->runs[part->count - 1].end : part->start;
}

/* @header stays as it is if @run has no batch from @offset up to @end. */
static int read_header(const struct kb_tree *tree, const struct kb_run *run, int64_t offset,
		       int64_t end, struct kb_buffer *buffer, uint8_t *header)
{
	struct kbr_batch batch;
	size_t at;
	int err;

	if (!run->bytes || run->first >= end)
		return 0;
	err = kb_tree_read_object(tree, run, buffer);
	if (err)
		return err;
	at = kb_object_seek(run, buffer->data, offset);
	if (!kbr_batch_decode(&batch, buffer->data + at, run->bytes - at) &&
	    batch.base_offset < end)
		memcpy(header, buffer->data + at, KBR_BATCH_HEADER_LEN);
	return 0;
}

/* Compares the last batch that both should have. Returns 1 for the same log, 0, or an error. */
static int is_same_log(struct source *src, const struct kb_extent *extent)
{
	const struct kb_saved_partition *part = src->cursor.part, *old = &extent->part;
	int64_t first = part->count ? MIN(part->runs[0].first, part->start) : part->start;
	int64_t start = MAX(first, old->start), end = MIN(part->end, old->end);
	int64_t last = MAX(MIN(end, end_of_runs(old)) - 1, start);
	uint8_t here[KBR_BATCH_HEADER_LEN] = { 0 }, there[KBR_BATCH_HEADER_LEN] = { 0 };
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	struct kb_run a, b;
	int err;

	if (start >= end)
		return part->end >= old->end;
	err = kb_cursor_find(&src->cursor, last, &a) ?: kb_cursor_find(&cursor, last, &b);
	if (!err && !kb_runs_equal(&a, &b))
		err = read_header(&src->cursor.tree, &a, last, end, &src->buffer, here) ?:
		      read_header(&cursor.tree, &b, last, end, &src->buffer, there);
	kb_cursor_release(&cursor);
	if (err)
		return is_unreadable(extent->store, err) ? 0 : err;
	return kb_headers_equal(here, there);
}

/* Finds or begins the extent for the offsets from @start on. */
static int choose_extent(struct source *src, int64_t start, struct kb_extent **result)
{
	struct adding *all = src->all;
	struct kb_tree tree = src->cursor.tree;
	const struct kb_topic *topic = &tree.saved->topic;
	struct kb_extents known = kb_extents_find(&all->ledger->extents, topic->name, tree.index);
	bool newest = true;
	size_t i;
	int same;

	for (i = 0; i < known.count; i++) {
		struct kb_extent *extent = known.list[i];

		if (!kb_extent_has_id(extent, topic->id) || extent->base > start)
			continue;
		/* An older extent that merely ends here can have records that the log lost. */
		same = start < extent->part.end + newest ? is_same_log(src, extent) : 0;
		newest = false;
		*result = extent;
		if (same)
			return MIN(same, 0);
	}
	tree.store = all->ledger->store;
	*result = kb_extent_alloc(&tree, start);
	(*result)->first_backup = atoll(all->manifest->id);
	pthread_mutex_lock(&all->mutex);
	kb_extents_add(&all->begun, *result);
	pthread_mutex_unlock(&all->mutex);
	return 0;
}

/* ---- one partition ---- */

/* No backup merges the objects below @log_start any more, so they can all go into lists. */
static int fold(struct kb_extent *extent, int64_t log_start)
{
	struct kb_saved_topic saved = extent->saved;
	struct kb_saved_partition *part;
	int err;

	if (extent->part.count < KB_LIST_RUNS)
		return 0;
	saved.parts = kb_alloc((extent->index + 1) * sizeof(*part));
	part = &saved.parts[extent->index];
	*part = extent->part;
	part->start = log_start;
	err = kb_tree_fold(&(struct kb_tree) { extent->store, &saved, extent->index }, NULL);
	extent->part.count = part->count;
	free(saved.parts);
	return err;
}

/* Appends the objects from *@next on. After a lost one it stops, and *@next is behind that. */
static int extend(struct source *src, struct kb_extent *extent, int64_t *next)
{
	const struct kb_saved_partition *part = src->cursor.part;
	struct kb_run run = { .end = MAX(*next, end_of_runs(&extent->part)) };
	int64_t end;
	int ret;

	do {
		ret = kb_cursor_find(&src->cursor, run.end, &run);
		if (!ret && run.bytes)
			ret = append_object(src, extent, run);
	} while (!ret && run.bytes);
	if (ret < 0)
		return ret;
	end = ret == LOST ? run.first : part->end;
	*next = ret == LOST ? run.end : part->end;
	src->grown |= end > extent->part.end;
	extent->part.end = MAX(extent->part.end, end);
	extent->last_backup = atoll(src->all->manifest->id);
	extent->first_backup = MIN(extent->first_backup, extent->last_backup);
	extent->serial = src->all->ledger->serial;
	kb_ledger_stamp(src->all->ledger, extent);
	return (ret == LOST ? report_lost(src, &run) : 0) ?: fold(extent, part->start);
}

static int add_partition(const struct kb_tree *tree, void *arg)
{
	const struct kb_saved_partition *part = &tree->saved->parts[tree->index];
	struct source src = { arg, { *tree, part } };
	int64_t *end = &src.all->added->ends[tree->saved - src.all->manifest->topics][tree->index];
	int64_t next = part->start;
	struct kb_extent *extent;
	int err;

	*end = -1;
	if (kb_saved_topic_compacted(tree->saved) || (tree->saved->lacks && !part->end))
		return 0;
	do {
		err = choose_extent(&src, next, &extent) ?: extend(&src, extent, &next);
		if (!err && *end < 0)
			*end = MIN(extent->part.end, part->end);
	} while (!err && next < part->end);
	/* A partition that could not be read is as in the last backup, whatever its log has now. */
	if (tree->saved->lacks && !src.grown)
		*end = -1;
	kb_cursor_release(&src.cursor);
	free(src.buffer.data);
	return err;
}

int kb_ledger_add(struct kb_ledger *ledger, const struct kb_manifest *manifest, int jobs,
		  struct kb_added *added)
{
	struct adding all = { ledger, manifest, added, PTHREAD_MUTEX_INITIALIZER };
	size_t count = manifest->count, i;
	int ret;

	*added = (struct kb_added) { kb_alloc((count + 1) * sizeof(*added->ends)), count };
	for (i = 0; i < count; i++)
		added->ends[i] = kb_alloc(manifest->topics[i].topic.partitions * sizeof(int64_t));
	ledger->serial++;
	ret = kb_trees_visit(ledger->place, manifest->topics, count, jobs, add_partition, &all);
	for (i = 0; i < all.begun.count; i++)
		kb_extents_add(&ledger->extents, all.begun.list[i]);
	free(all.begun.list);
	kb_extents_sort(&ledger->extents);
	json_object_set_new(ledger->backups, manifest->id, json_true());
	return ret;
}

void kb_added_free(struct kb_added *added)
{
	while (added->count)
		free(added->ends[--added->count]);
	free(added->ends);
	added->ends = NULL;
}

/* ---- damage ---- */

/* Fills @data with the batches that @cursor has at the offsets of @run, if the sizes agree. */
static int gather(struct kb_cursor *cursor, const struct kb_run *run, uint8_t *data)
{
	struct kb_run from = { .end = run->first };
	struct kb_buffer piece = { 0 };
	size_t done = 0, at, len;
	int err = 0;

	while (from.end < run->end) {
		err = kb_cursor_find(cursor, from.end, &from);
		if (err || !from.bytes || from.first >= run->end)
			break;
		err = kb_tree_read_object(&cursor->tree, &from, &piece);
		if (err)
			break;
		at = kb_object_seek(&from, piece.data, run->first);
		len = kb_object_seek(&from, piece.data, run->end) - at;
		if (len > run->bytes - done)
			break;
		memcpy(data + done, piece.data + at, len);
		done += len;
	}
	free(piece.data);
	if (err && !is_unreadable(cursor->tree.store, err))
		return err;
	return done == run->bytes ? 0 : LOST;
}

/* A backup can have the same batches in other objects. The checksum shows whether it does. */
int kb_ledger_mend_object(const struct kb_losses *losses, const struct kb_extent *extent,
			  const struct kb_run *run, struct kb_buffer *buffer)
{
	const struct kb_ledger *ledger = losses->ledger;
	const struct kb_saved_topic *saved =
		kb_manifest_find(losses->backup, extent->saved.topic.name);
	struct kb_cursor cursor = { { ledger->place, saved, extent->index } };
	struct kb_run found = *run;
	char key[KB_KEY_SIZE];
	int ret;

	ret = keep_object(ledger, kb_run_key(&extent->saved, extent->index, run, key), run, buffer);
	if (ret != LOST && !kb_run_is_archived(ledger->place, ret))
		return ret;
	if (run->level || !saved || extent->index >= saved->topic.partitions)
		return LOST;
	cursor.part = &saved->parts[extent->index];
	kb_buffer_reserve(buffer, run->bytes);
	ret = gather(&cursor, run, buffer->data);
	kb_cursor_release(&cursor);
	if (ret)
		return ret;
	kb_digest(buffer->data, run->bytes, found.digest);
	kb_store_blind(ledger->store, found.digest);
	return kb_runs_equal(&found, run) ? put_object(ledger->store, key, run, buffer) : LOST;
}

static int heal_object(struct kb_losses *losses, const char *key, struct kb_buffer *buffer)
{
	const struct kb_ledger *ledger = losses->ledger;
	struct kb_run named = { 0 }, run = { 0 };
	char own[KB_KEY_SIZE];
	int ret = 0;
	size_t i;

	kb_key_parse_run(key, &named);
	for (i = 0; i < ledger->extents.count && !ret && !kb_runs_equal(&run, &named); i++) {
		const struct kb_extent *extent = ledger->extents.list[i];
		struct kb_cursor cursor = KB_CURSOR_OF(extent);

		if (!strcmp(key, kb_run_key(&extent->saved, extent->index, &named, own)))
			ret = kb_cursor_find(&cursor, named.first, &run);
		kb_cursor_release(&cursor);
	}
	if (!ret && kb_runs_equal(&run, &named))
		ret = kb_ledger_mend_object(losses, ledger->extents.list[i - 1], &run, buffer);
	if (kb_runs_equal(&run, &named) && (ret == LOST || kb_run_is_archived(ledger->store, ret)))
		ret = kb_losses_add(losses,
				    kb_loss_of(ledger->extents.list[i - 1], run.first, run.end));
	return ret < 0 ? ret : kb_damage_clear(ledger->store, key);
}

int kb_ledger_heal(struct kb_losses *losses)
{
	struct kb_buffer buffer = { 0 };
	struct kb_keys damaged = { 0 };
	int err = kb_damage_load(losses->ledger->store, &damaged);
	size_t i;

	for (i = 0; i < damaged.count && !err; i++)
		err = heal_object(losses, damaged.list[i], &buffer);
	kb_keys_free(&damaged);
	free(buffer.data);
	return err ? kb_archive_refuse(err) : KB_OK;
}
