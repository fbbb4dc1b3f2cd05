/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the records that a store has and the logs of this broker or cluster lack. */
#ifndef KBROKER_TOOL_TIER_FOREIGN_H
#define KBROKER_TOOL_TIER_FOREIGN_H

#include "tier/overview.h"

/**
 * struct kb_tier_foreign - the result; zero it to start
 * @found: the number of partitions whose newest records only the store has
 * @unknown: a partition cannot be compared
 */
struct kb_tier_foreign {
	size_t found;
	bool unknown;
};

/** kb_tiers_find_foreign() - warn of each such partition; KB_OK or KB_REFUSED (reported) */
int kb_tiers_find_foreign(struct kb_tiers *tiers, struct kb_tier_foreign *result);

#endif /* KBROKER_TOOL_TIER_FOREIGN_H */
