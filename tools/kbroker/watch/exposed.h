/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the dead-letter topics that are easier to read than their jobs. */
#ifndef KBROKER_TOOL_EXPOSED_H
#define KBROKER_TOOL_EXPOSED_H

#include "groups/configured.h"
#include "watch/snapshot.h"

/**
 * struct kb_exposed - such a topic
 * @letters: the dead-letter topic
 * @jobs: the topic of its jobs
 * @cause: the rights that are wider, in words
 */
struct kb_exposed {
	const struct kb_snap_topic *letters;
	const struct kb_snap_topic *jobs;
	char cause[160];
};

/**
 * kb_exposed_find() - put up to @max of them into @found, and return how many
 *
 * ACLs are compared only if the caller may read them.
 */
size_t kb_exposed_find(struct kb_nl *nl, const struct kb_snap *snap,
		       const struct kb_configured *configured, struct kb_exposed *found,
		       size_t max);

#endif /* KBROKER_TOOL_EXPOSED_H */
