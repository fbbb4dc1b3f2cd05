// SPDX-License-Identifier: GPL-2.0-or-later
/* The runs of a partition as a tree; see tree.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/format/tree.h"
#include "backup/workers.h"

/* Fewer objects are not worth a merge. */
#define MERGE_MIN	8

static struct kb_saved_partition *part_of(const struct kb_tree *tree)
{
	return &tree->saved->parts[tree->index];
}

int kb_tree_read(const struct kb_tree *tree, const struct kb_run *list, struct kb_saved_partition *runs)
{
	char key[KB_KEY_SIZE], *text = kb_alloc(list->bytes);
	int err = kb_object_read(tree->store, kb_run_key(tree->saved, tree->index, list, key), list, text);

	*runs = (struct kb_saved_partition) { 0 };
	if (!err && !kb_runs_parse(text, list, runs))
		err = kb_store_fail(-EBADMSG, "%s/%s is corrupt: the list does not match its name",
				    tree->store->location, key);
	free(text);
	return err;
}

/* ---- folding ---- */

static int write_list(const struct kb_tree *tree, const struct kb_run *runs, struct kb_run *list)
{
	char key[KB_KEY_SIZE], *text;
	size_t len, i;
	int err;

	*list = (struct kb_run) {
		.first = runs[0].first, .end = runs[KB_LIST_RUNS - 1].end, .oldest = -1, .newest = -1,
		.level = runs[0].level + 1,
	};
	for (i = 0; i < KB_LIST_RUNS; i++) {
		if (runs[i].records && (!list->records || runs[i].oldest < list->oldest))
			list->oldest = runs[i].oldest;
		if (runs[i].newest > list->newest)
			list->newest = runs[i].newest;
		list->records += runs[i].records;
		list->objects += kb_run_objects(&runs[i]);
		list->size += kb_run_size(&runs[i]);
	}
	text = kb_runs_print(runs, KB_LIST_RUNS, &len);
	list->bytes = len;
	kb_digest(text, len, list->digest);
	kb_store_blind(tree->store, list->digest);
	err = tree->store->ops->put(tree->store, kb_run_key(tree->saved, tree->index, list, key), text, len);
	free(text);
	return err;
}

/* The first of the last objects that together fit into one */
static size_t small_tail(const struct kb_saved_partition *part)
{
	size_t first = part->count, bytes = 0;

	while (first && !part->runs[first - 1].level && part->runs[first - 1].first >= part->start) {
		bytes += part->runs[first - 1].bytes;
		if (bytes > KB_OBJECT_BYTES)
			break;
		first--;
	}
	return first;
}

/* A merge at least doubles its first object, so a record is written again only a few times. */
size_t kb_tree_mergeable(const struct kb_saved_partition *part)
{
	size_t first = small_tail(part), bytes = 0, best = 0, i;

	for (i = part->count; i-- > first;) {
		if (part->count - i >= MERGE_MIN && part->runs[i].bytes <= bytes)
			best = part->count - i;
		bytes += part->runs[i].bytes;
	}
	return best;
}

static bool fill_a_list(const struct kb_run *runs)
{
	size_t i;

	for (i = 1; i < KB_LIST_RUNS && runs[i].level == runs[0].level; i++)
		;
	return i == KB_LIST_RUNS && runs[0].level < KB_LIST_LEVEL_MAX;
}

int kb_tree_fold(const struct kb_tree *tree, void *unused)
{
	struct kb_saved_partition *part = part_of(tree);
	/* These may yet be merged. */
	size_t tail = part->count - small_tail(part), from, to;
	struct kb_run list;
	int err = 0;

	(void)unused;
	do {
		for (from = 0, to = 0; from < part->count && !err; part->runs[to++] = list) {
			list = part->runs[from++];
			if (from + KB_LIST_RUNS - 1 + tail > part->count || !fill_a_list(&part->runs[from - 1]))
				continue;
			err = kb_interrupted() ? -EINTR : write_list(tree, &part->runs[from - 1], &list);
			from += KB_LIST_RUNS - 1;
		}
		part->count = to;
	} while (to < from && !err);
	return err;
}

/* ---- unfolding ---- */

/* Append @from to @to, without what ends before its start. The lists that begin before @offset are unfolded. */
static int append(const struct kb_tree *tree, const struct kb_saved_partition *from, int64_t offset,
		  struct kb_saved_partition *to)
{
	struct kb_saved_partition inner;
	int err = 0;
	size_t i;

	for (i = kb_partition_find_run(from, to->start); i < from->count && !err; i++) {
		const struct kb_run *run = &from->runs[i];

		if (!run->level || run->first >= offset) {
			kb_partition_add_run(to, run);
			continue;
		}
		if (kb_interrupted())
			return -EINTR;
		err = kb_tree_read(tree, run, &inner);
		if (!err) {
			err = append(tree, &inner, offset, to);
		} else if (kb_run_is_lost(tree->store, err)) {
			kb_partition_add_run(to, run);
			err = 0;
		}
		free(inner.runs);
	}
	return err;
}

static int unfold_before(const struct kb_tree *tree, struct kb_saved_partition *part, int64_t offset)
{
	struct kb_saved_partition folded = *part;
	int err;

	part->runs = NULL;
	part->count = 0;
	err = append(tree, &folded, offset, part);
	free(folded.runs);
	return err;
}

int kb_tree_unfold(const struct kb_tree *tree, void *unused)
{
	(void)unused;
	return unfold_before(tree, part_of(tree), INT64_MAX);
}

int kb_tree_expire(const struct kb_tree *tree, struct kb_saved_partition *part)
{
	return unfold_before(tree, part, part->start);
}

/* ---- all partitions ---- */

/**
 * struct visiting - state shared by the threads
 * @workers: the threads
 * @next: the partition that is visited next
 * @end: the topic after the last one
 * @visit: the caller's function
 * @arg: its argument
 */
struct visiting {
	struct kb_workers workers;
	struct kb_tree next;
	const struct kb_saved_topic *end;
	int (*visit)(const struct kb_tree *tree, void *arg);
	void *arg;
};

static void work(void *arg)
{
	struct visiting *v = arg;
	struct kb_tree tree;
	int err;

	while (kb_workers_go_on(&v->workers)) {
		pthread_mutex_lock(&v->workers.mutex);
		tree = v->next;
		if (tree.saved < v->end && ++v->next.index == tree.saved->topic.partitions)
			v->next = (struct kb_tree) { tree.store, tree.saved + 1 };
		pthread_mutex_unlock(&v->workers.mutex);
		if (tree.saved == v->end)
			break;
		err = v->visit(&tree, v->arg);
		if (err)
			kb_workers_stop(&v->workers, kb_archive_refuse(err));
		v->workers.done++;
	}
}

int kb_trees_visit(struct kb_store *store, const struct kb_saved_topic *topics, size_t count, int jobs,
		   int (*visit)(const struct kb_tree *tree, void *arg), void *arg)
{
	struct visiting v = { KB_WORKERS_INIT, { store, topics }, topics + count, visit, arg };
	size_t i;

	for (i = 0; i < count; i++)
		v.workers.total += topics[i].topic.partitions;
	return count ? kb_workers_run(&v.workers, jobs, "lists", work, &v) : KB_OK;
}

int kb_topic_unfold(struct kb_store *store, const struct kb_saved_topic *saved, int jobs)
{
	return kb_saved_topic_has_lists(saved) ? kb_trees_visit(store, saved, 1, jobs, kb_tree_unfold, NULL) : KB_OK;
}
