/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The history of a log says, for each offset, which branch of objects has the log's own record.
 *
 * A store can have two records for one offset. Suppose that a broker uploads the offsets 0 to 1999,
 * is rolled back to 1000, and uploads other records as 1000 to 1499. The folder alone cannot tell a
 * reader which version belongs to its log, so the log remembers it. The broker stores the history
 * and replicates it; see KBROKER_TIER_IOC_HISTORY. Nothing here does I/O.
 */
#ifndef KBROKER_TOOL_TIER_HISTORY_H
#define KBROKER_TOOL_TIER_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * struct kb_tier_branch - consecutive objects that one session has taken from one log
 * @id: random, with KB_TIER_BRANCH_BIT; 0 in an object of the first format
 * @first: the offset from which the session has uploaded
 */
struct kb_tier_branch {
	uint64_t id;
	int64_t first;
};

#define KB_TIER_BRANCH_BIT	(1ull << 63)
/* The bytes of a branch in a stored history: its first offset and its id, both big-endian */
#define KB_TIER_BRANCH_LEN	16

/**
 * struct kb_tier_history - a history; zero it to start
 * @branches: each counts from its first offset up to that of the next. Before the first one, and
 *	where the id is 0, the history is unknown
 * @count: number of @branches
 */
struct kb_tier_history {
	struct kb_tier_branch *branches;
	size_t count;
};

/** kb_tier_history_at() - the id at @offset, or 0; it holds up to *@end */
uint64_t kb_tier_history_at(const struct kb_tier_history *history, int64_t offset, int64_t *end);
/** kb_tier_history_set() - let @id count for all offsets from @first on */
void kb_tier_history_set(struct kb_tier_history *history, int64_t first, uint64_t id);
/** kb_tier_history_agrees() - do @a and @b have the same ids from @first up to @end? */
bool kb_tier_history_agrees(const struct kb_tier_history *a, const struct kb_tier_history *b,
			    int64_t first, int64_t end);
/** kb_tier_history_limit() - forget the oldest branches, if there are more than a broker stores */
void kb_tier_history_limit(struct kb_tier_history *history);
void kb_tier_history_free(struct kb_tier_history *history);

/** kb_tier_history_encode() - the stored form, which is to be freed; sets *@len */
void *kb_tier_history_encode(const struct kb_tier_history *history, size_t *len);
/** kb_tier_history_decode() - replace @history; any bytes give a valid one */
void kb_tier_history_decode(struct kb_tier_history *history, const void *data, size_t len);

#endif /* KBROKER_TOOL_TIER_HISTORY_H */
