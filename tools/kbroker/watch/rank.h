/* SPDX-License-Identifier: GPL-2.0-only */
/* Choosing what is shown of a long list: the entries that matter most. */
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

/** kb_rank_sort() - the heaviest first; those with equal weights stay in the order of the list */
void kb_rank_sort(struct kb_rank *ranks, size_t count);
/** kb_rank_choose() - the heaviest @max of them, in the order of the list; returns how many there are */
size_t kb_rank_choose(struct kb_rank *ranks, size_t count, size_t max);

#endif /* KBROKER_TOOL_RANK_H */
