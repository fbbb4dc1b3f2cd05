// SPDX-License-Identifier: GPL-2.0-or-later
/* Choosing what is shown of a long list; see rank.h. */
#include <stdlib.h>

#include "watch/rank.h"

static int by_weight(const void *a, const void *b)
{
	const struct kb_rank *left = a, *right = b;

	if (left->weight != right->weight)
		return left->weight < right->weight ? 1 : -1;
	return left->index < right->index ? -1 : 1;
}

static int by_index(const void *a, const void *b)
{
	const struct kb_rank *left = a, *right = b;

	return left->index < right->index ? -1 : 1;
}

void kb_rank_sort(struct kb_rank *ranks, size_t count)
{
	if (count)
		qsort(ranks, count, sizeof(*ranks), by_weight);
}

size_t kb_rank_choose(struct kb_rank *ranks, size_t count, size_t max)
{
	if (count <= max)
		return count;
	kb_rank_sort(ranks, count);
	qsort(ranks, max, sizeof(*ranks), by_index);
	return max;
}
