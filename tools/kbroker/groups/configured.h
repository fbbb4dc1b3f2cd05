/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The groups that have configs. Their number is limited, and configs outlast their group: an orphan
 * is a name that has configs, but no group.
 */
#ifndef KBROKER_TOOL_CONFIGURED_H
#define KBROKER_TOOL_CONFIGURED_H

#include "base/limits.h"
#include "groups/groups.h"

#define KB_CONFIGURED_MANY	(KBR_CONFIGURED_GROUPS_MAX / 10 * 9)

/**
 * struct kb_configured_group - a group that has configs
 * @name: its name
 * @dead_topic: its errors.deadletterqueue.topic.name, or NULL
 */
struct kb_configured_group {
	char *name;
	char *dead_topic;
};

/** struct kb_configured - all groups that have configs, by name */
struct kb_configured {
	struct kb_configured_group *list;
	size_t count;
};

/** kb_configured_load() - read them; returns 0, or a negative errno with an empty list */
int kb_configured_load(struct kb_nl *nl, struct kb_configured *all);
void kb_configured_free(struct kb_configured *all);
/** kb_group_is_gone() - ask the coordinator of group @name; returns 1, 0 or a negative errno */
int kb_group_is_gone(struct kb_nl *nl, const char *name);
/**
 * kb_configured_orphans() - words that name the first orphans and their remedy, to be freed
 * @existing: the groups that are known to exist; the others are looked up
 */
char *kb_configured_orphans(struct kb_nl *nl, const struct kb_configured *all,
			    const struct kb_groups *existing);
/** kb_configured_warn() - name the orphans if the limit is near or reached */
void kb_configured_warn(struct kb_nl *nl);

#endif /* KBROKER_TOOL_CONFIGURED_H */
