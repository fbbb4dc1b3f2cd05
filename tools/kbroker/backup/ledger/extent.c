// SPDX-License-Identifier: GPL-2.0-or-later
/* Extents, and finding their objects; see extent.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/ledger/extent.h"
#include "base/limits.h"
#include "codec/batch.h"
#include "kbroker.h"

#define ORDER(a, b)	(((a) > (b)) - ((a) < (b)))

struct kb_extent *kb_extent_alloc(const struct kb_tree *tree, int64_t start)
{
	struct kb_extent *extent = kb_alloc(sizeof(*extent));

	extent->store = tree->store;
	extent->saved.topic.name = kb_strdup(tree->saved->topic.name);
	memcpy(extent->saved.topic.id, tree->saved->topic.id, sizeof(extent->saved.topic.id));
	extent->index = tree->index;
	extent->part = (struct kb_saved_partition) { .start = start, .end = start };
	extent->base = start;
	extent->lowest = start;
	return extent;
}

void kb_extent_free(struct kb_extent *extent)
{
	free(extent->saved.topic.name);
	free(extent->part.runs);
	free(extent->stamps);
	free(extent);
}

bool kb_extent_has_id(const struct kb_extent *extent, const void *topic_id)
{
	return !memcmp(extent->saved.topic.id, topic_id, sizeof(extent->saved.topic.id));
}

/* ---- lists of extents ---- */

void kb_extents_add(struct kb_extents *all, struct kb_extent *extent)
{
	if (all->count % 256 == 0)
		all->list = kb_realloc(all->list, (all->count + 256) * sizeof(*all->list));
	all->list[all->count++] = extent;
}

static int compare_partition(const struct kb_extent *extent, const char *topic, int32_t index)
{
	return strcmp(extent->saved.topic.name, topic) ?: ORDER(extent->index, index);
}

static int compare_extents(const void *left, const void *right)
{
	struct kb_extent *const *a = left, *const *b = right;

	return compare_partition(*a, (*b)->saved.topic.name, (*b)->index) ?:
	       ORDER((*b)->serial, (*a)->serial) ?: ORDER((*b)->part.end, (*a)->part.end);
}

void kb_extents_sort(struct kb_extents *all)
{
	if (all->count)
		qsort(all->list, all->count, sizeof(*all->list), compare_extents);
}

struct kb_extents kb_extents_find(const struct kb_extents *all, const char *topic, int32_t index)
{
	size_t low = 0, high = all->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_partition(all->list[middle], topic, index) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	while (high < all->count && !compare_partition(all->list[high], topic, index))
		high++;
	return (struct kb_extents) { high > low ? all->list + low : NULL, high - low };
}

const struct kb_extent *kb_extents_find_id(const struct kb_extents *all, const void *id)
{
	size_t i;

	for (i = 0; i < all->count; i++)
		if (kb_extent_has_id(all->list[i], id))
			return all->list[i];
	return NULL;
}

void kb_extents_free(struct kb_extents *all)
{
	while (all->count)
		kb_extent_free(all->list[--all->count]);
	free(all->list);
	all->list = NULL;
}

/* ---- objects ---- */

int kb_tree_read_object(const struct kb_tree *tree, const struct kb_run *run,
			struct kb_buffer *buffer)
{
	char key[KB_KEY_SIZE];

	kb_run_key(tree->saved, tree->index, run, key);
	return kb_run_read(tree->store, key, run, buffer);
}

void kb_key_parse_run(const char *key, struct kb_run *run)
{
	char *at;
	size_t i;

	run->first = strtoll(strrchr(key, '/') + 1, &at, 10);
	run->end = strtoll(at + 1, &at, 10);
	for (i = 0, at++; i < KB_DIGEST_LEN; i++, at += 2)
		run->digest[i] = strtol((char []) { at[0], at[1], '\0' }, NULL, 16);
}

bool kb_key_parse_object(const char *key, uint64_t size, struct kb_run *run)
{
	if (!kb_key_is_run(key) || strcmp(strrchr(key, '.'), ".log") ||
	    size < KBR_BATCH_HEADER_LEN || size > KBR_BATCH_BYTES_MAX + KBR_BATCH_PREFIX_LEN)
		return false;
	*run = (struct kb_run) { .oldest = -1, .newest = -1, .bytes = size };
	kb_key_parse_run(key, run);
	return run->first < run->end;
}

static int compare_runs(const void *left, const void *right)
{
	const struct kb_run *a = left, *b = right;

	return ORDER(a->first, b->first) ?: ORDER(b->end, a->end);
}

void kb_runs_sort(struct kb_saved_partition *part)
{
	qsort(part->runs, part->count, sizeof(*part->runs), compare_runs);
}

bool kb_runs_equal(const struct kb_run *a, const struct kb_run *b)
{
	return a->first == b->first && a->end == b->end &&
	       !memcmp(a->digest, b->digest, KB_DIGEST_LEN);
}

size_t kb_object_seek(const struct kb_run *run, const uint8_t *data, int64_t offset)
{
	struct kbr_batch batch;
	size_t at = 0;

	while (at < run->bytes && !kbr_batch_decode(&batch, data + at, run->bytes - at) &&
	       kbr_batch_last_offset(&batch) < offset)
		at += batch.size;
	return at;
}

/* ---- lost lists ---- */

struct rebuilding {
	const struct kb_run *list;
	struct kb_saved_partition *runs;
};

/* A name has neither times nor a count of records, so the run gets their bounds. */
static int take_name(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct rebuilding *r = arg;
	struct kb_run run;

	(void)about;
	if (!kb_key_parse_object(key, size, &run))
		return 0;
	run.oldest = r->list->oldest;
	run.newest = r->list->newest;
	run.records = run.end - run.first;
	if (run.first >= r->list->first && run.end <= r->list->end)
		kb_partition_add_run(r->runs, &run);
	return 0;
}

/* Drops the objects that were merged into others. Returns whether the rest are those of @list. */
static bool match_list(const struct kb_run *list, struct kb_saved_partition *found)
{
	size_t count = 0, i;
	int64_t size = 0;

	if (!found->count)
		return false;
	kb_runs_sort(found);
	for (i = 0; i < found->count; i++) {
		const struct kb_run *run = &found->runs[i];
		const struct kb_run *last = count ? &found->runs[count - 1] : NULL;

		if (!last || run->first >= last->end) {
			size += run->bytes;
			found->runs[count++] = *run;
		} else if (run->end > last->end || !compare_runs(run, last)) {
			return false;
		}
	}
	found->count = count;
	return (int64_t)count == list->objects && size == list->size;
}

/* One lost list must not hide its objects. @runs stays empty if their names leave a doubt. */
static int rebuild_list(const struct kb_tree *tree, const struct kb_run *list,
			struct kb_saved_partition *runs)
{
	struct rebuilding rebuilding = { list, runs };
	char folder[KB_KEY_SIZE];
	int err;

	strrchr(kb_run_key(tree->saved, tree->index, list, folder), '/')[1] = '\0';
	runs->count = 0;
	err = tree->store->ops->list(tree->store, folder, take_name, &rebuilding);
	if (err || !match_list(list, runs))
		runs->count = 0;
	return err;
}

/* ---- the cursor ---- */

static int open_list(struct kb_cursor *cursor, const struct kb_run *list)
{
	struct kb_saved_partition *runs = &cursor->runs[list->level - 1];
	struct kb_run *known = &cursor->lists[list->level - 1];
	int err;

	if (kb_runs_equal(known, list))
		return 0;
	free(runs->runs);
	err = kb_tree_read(&cursor->tree, list, runs);
	if (kb_run_is_lost(cursor->tree.store, err)) {
		err = rebuild_list(&cursor->tree, list, runs);
		cursor->rebuilt += !!runs->count;
	}
	*known = err ? (struct kb_run) { 0 } : *list;
	return err;
}

static int descend(struct kb_cursor *cursor, int64_t offset, int64_t ms, uint8_t level,
		   struct kb_run *run)
{
	const struct kb_saved_partition *part = cursor->part;
	int err = kb_interrupted() ? -EINTR : 0;
	size_t i;

	*run = (struct kb_run) { 0 };
	while (!err && (i = kb_partition_find_run(part, offset)) < part->count) {
		*run = part->runs[i];
		if (run->level <= level || run->newest < ms)
			break;
		err = open_list(cursor, run);
		part = &cursor->runs[run->level - 1];
	}
	return err;
}

int kb_cursor_find_time(struct kb_cursor *cursor, int64_t offset, int64_t ms, struct kb_run *run)
{
	return descend(cursor, offset, ms, 0, run);
}

int kb_cursor_find_list(struct kb_cursor *cursor, int64_t offset, struct kb_run *run)
{
	return descend(cursor, offset, INT64_MIN, 1, run);
}

int kb_cursor_find(struct kb_cursor *cursor, int64_t offset, struct kb_run *run)
{
	return kb_cursor_find_time(cursor, offset, INT64_MIN, run);
}

void kb_cursor_release(struct kb_cursor *cursor)
{
	size_t i;

	for (i = 0; i < KB_LIST_LEVEL_MAX; i++)
		free(cursor->runs[i].runs);
	*cursor = (struct kb_cursor) { 0 };
}
