/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the records that a store has and the logs of this broker or cluster lack. */
#ifndef KBROKER_TOOL_TIER_FOREIGN_H
#define KBROKER_TOOL_TIER_FOREIGN_H

#include "tier/overview.h"

/**
 * kb_tiers_find_foreign() - warn of each partition whose newest records only the store has
 * @found: set if there is one, or if one cannot be compared
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_tiers_find_foreign(struct kb_tiers *tiers, bool *found);

#endif /* KBROKER_TOOL_TIER_FOREIGN_H */
