/* SPDX-License-Identifier: GPL-2.0-only */
/* Which backup a command means if it names none. */
#ifndef KBROKER_TOOL_BACKUP_HISTORY_H
#define KBROKER_TOOL_BACKUP_HISTORY_H

#include "backup/archive.h"
#include "backup/choice.h"

#define KB_UNTIL_NONE	INT64_MAX

/**
 * struct kb_history - the backups of a place, with their topics but without runs, configs and settings
 * @archive: the place
 * @list: in its order; one that cannot be read has no id
 */
struct kb_history {
	const struct kb_archive *archive;
	struct kb_manifest *list;
};

/* These return KB_OK or KB_REFUSED (reported). */

/** kb_history_load() - free @history also after a failure */
int kb_history_load(const struct kb_archive *archive, struct kb_history *history);
void kb_history_free(struct kb_history *history);

/**
 * kb_history_choose() - find the newest backup that has the topics of @choice
 * @until: prefer the last one that began before this time; without any, take the oldest
 * @index: result. It can be a backup that cannot be read, since that may be the right one.
 *
 * Without patterns, the backups that have all topics count if the newest has. It refuses to choose between
 * brokers or clusters, and between choices of topics.
 */
int kb_history_choose(const struct kb_history *history, const struct kb_choice *choice, int64_t until, size_t *index);

/** kb_history_is_alternative() - could backup @other serve for @choice in place of backup @index? */
bool kb_history_is_alternative(const struct kb_history *history, const struct kb_choice *choice, size_t index,
			       size_t other);
/** kb_choice_unmatched() - the first pattern that matches no topic of @manifest, or NULL */
const char *kb_choice_unmatched(const struct kb_choice *choice, const struct kb_manifest *manifest);

#endif /* KBROKER_TOOL_BACKUP_HISTORY_H */
