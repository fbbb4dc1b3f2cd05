// SPDX-License-Identifier: GPL-2.0-or-later
/* The history of a tiered log; see history.h. */
#include <endian.h>
#include <linux/kbroker_tier.h>
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "tier/history.h"

#define BRANCHES_MAX	(KBROKER_TIER_HISTORY_MAX / KB_TIER_BRANCH_LEN)

uint64_t kb_tier_history_at(const struct kb_tier_history *history, int64_t offset, int64_t *end)
{
	size_t low = 0, high = history->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (history->branches[middle].first > offset)
			high = middle;
		else
			low = middle + 1;
	}
	*end = low < history->count ? history->branches[low].first : INT64_MAX;
	return low ? history->branches[low - 1].id : 0;
}

void kb_tier_history_set(struct kb_tier_history *history, int64_t first, uint64_t id)
{
	size_t count = history->count;

	while (count && history->branches[count - 1].first >= first)
		count--;
	if (id != (count ? history->branches[count - 1].id : 0)) {
		history->branches = kb_realloc(history->branches,
					       (count + 1) * sizeof(*history->branches));
		history->branches[count++] = (struct kb_tier_branch) { id, first };
	}
	history->count = count;
}

bool kb_tier_history_agrees(const struct kb_tier_history *a, const struct kb_tier_history *b,
			    int64_t first, int64_t end)
{
	int64_t a_end, b_end;

	for (; first < end; first = a_end < b_end ? a_end : b_end)
		if (kb_tier_history_at(a, first, &a_end) != kb_tier_history_at(b, first, &b_end))
			return false;
	return true;
}

void kb_tier_history_limit(struct kb_tier_history *history)
{
	if (history->count <= BRANCHES_MAX)
		return;
	memmove(history->branches, history->branches + history->count - BRANCHES_MAX,
		BRANCHES_MAX * sizeof(*history->branches));
	history->count = BRANCHES_MAX;
}

void kb_tier_history_free(struct kb_tier_history *history)
{
	free(history->branches);
	*history = (struct kb_tier_history) { 0 };
}

void *kb_tier_history_encode(const struct kb_tier_history *history, size_t *len)
{
	uint64_t *words;

	*len = history->count * KB_TIER_BRANCH_LEN;
	words = kb_alloc(*len + 1);
	for (size_t i = 0; i < history->count; i++) {
		words[2 * i] = htobe64(history->branches[i].first);
		words[2 * i + 1] = htobe64(history->branches[i].id);
	}
	return words;
}

void kb_tier_history_decode(struct kb_tier_history *history, const void *data, size_t len)
{
	uint64_t words[2];

	history->count = 0;
	for (size_t at = 0; at + sizeof(words) <= len; at += sizeof(words)) {
		memcpy(words, (const char *)data + at, sizeof(words));
		kb_tier_history_set(history, be64toh(words[0]) & INT64_MAX, be64toh(words[1]));
	}
}
