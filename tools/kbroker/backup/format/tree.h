/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A backed-up partition is a tree of runs. A run is a stored object: either consecutive batches, or a list (an
 * index object) that names KB_LIST_RUNS other runs.
 * Backups share the lists, so a manifest has only a few runs of each partition, however long its history is.
 */
#ifndef KBROKER_TOOL_BACKUP_TREE_H
#define KBROKER_TOOL_BACKUP_TREE_H

#include "backup/format/archive.h"

#define KB_LIST_RUNS	16

/**
 * struct kb_tree - identifies a backed-up partition, whose objects are indexed by a tree of lists
 * @store: where its lists are
 * @saved: its topic
 * @index: its number
 */
struct kb_tree {
	struct kb_store *store;
	const struct kb_saved_topic *saved;
	int32_t index;
};

/* These return 0 or a negative errno, and leave the cause in kb_store_error(). */

/** kb_tree_read() - read the entries of the index object @list into @runs; always free @runs->runs */
int kb_tree_read(const struct kb_tree *tree, const struct kb_run *list, struct kb_saved_partition *runs);
/**
 * kb_tree_fold() - shorten the manifest by moving a partition's older entries into index objects of KB_LIST_RUNS each
 */
int kb_tree_fold(const struct kb_tree *tree, void *unused);
/**
 * kb_tree_unfold() - replace each index object in a partition's entries by the data objects that it lists
 *
 * A missing or damaged index object keeps its entry, and kb_run_read() reports it later.
 */
int kb_tree_unfold(const struct kb_tree *tree, void *unused);
/**
 * kb_tree_expire() - drop the entries before the log start of @part; a missing or damaged index object keeps its entry
 */
int kb_tree_expire(const struct kb_tree *tree, struct kb_saved_partition *part);

/** kb_tree_mergeable() - how many of the last objects are small enough to be written again as one; can be 0 */
size_t kb_tree_mergeable(const struct kb_saved_partition *part);

/**
 * kb_trees_visit() - call @visit for each partition of @count topics, in @jobs threads
 *
 * Return: KB_OK, or KB_REFUSED (reported) if a call has returned an error of the store.
 */
int kb_trees_visit(struct kb_store *store, const struct kb_saved_topic *topics, size_t count, int jobs,
		   int (*visit)(const struct kb_tree *tree, void *arg), void *arg);
/** kb_topic_unfold() - kb_tree_unfold() for each partition; KB_OK or KB_REFUSED (reported) */
int kb_topic_unfold(struct kb_store *store, const struct kb_saved_topic *saved, int jobs);

/**
 * kb_run_is_due() - does the verify with the number @turn check @run, if it takes one of @shares?
 *
 * The checksum decides, so that a run keeps its turn while others come and go. A list of objects
 * has one turn for all of them, and higher lists are always opened.
 */
static inline bool kb_run_is_due(const struct kb_run *run, uint64_t shares, uint64_t turn)
{
	uint32_t hash = run->digest[0] << 16 | run->digest[1] << 8 | run->digest[2];

	/* Offsets that a tier lacks have no checksum. */
	return run->level > 1 || (run->tier && !hash) || hash % shares == turn % shares;
}

#endif /* KBROKER_TOOL_BACKUP_TREE_H */
