/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Choosing the most important entries of a long list for display. */
#ifndef KBROKER_TOOL_RANK_H
#define KBROKER_TOOL_RANK_H

#include <stddef.h>

/**
 * struct kb_rank - an entry of a list
 * @index: its place there
 * @weight: how much it matters
 */
struct kb_rank {
	size_t index;
	double weight;
};

/** kb_rank_sort() - sort by descending weight; entries with equal weights keep their order */
void kb_rank_sort(struct kb_rank *ranks, size_t count);
/** kb_rank_choose() - select the @max heaviest entries, in list order; returns their number */
size_t kb_rank_choose(struct kb_rank *ranks, size_t count, size_t max);

#endif /* KBROKER_TOOL_RANK_H */
