/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Choosing the backup for a command that names none. */
#ifndef KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H
#define KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H

#include "backup/choice.h"
#include "backup/format/archive.h"

#define KB_UNTIL_NONE	INT64_MAX

/**
 * struct kb_history - the manifests of a store's backups, with topics but without object lists, configs and settings
 * @archive: the open backup store
 * @list: in the archive's order; an unreadable backup has no id
 */
struct kb_history {
	const struct kb_archive *archive;
	struct kb_manifest *list;
};

/* These return KB_OK or KB_REFUSED (reported). */

/** kb_history_load() - read the manifests of @archive; free @history also after a failure */
int kb_history_load(const struct kb_archive *archive, struct kb_history *history);
void kb_history_free(struct kb_history *history);

/**
 * kb_history_choose() - find the newest backup that has the topics of @choice
 * @until: prefer the last backup that began before this time; if there is none, take the oldest
 * @index: result. It can be a backup that cannot be read, since that may be the right one.
 *
 * If @choice has no patterns and the newest backup covers all topics, only backups of all topics are considered.
 * The function refuses to choose
 * between backups of different brokers or clusters, or of different topic selections.
 */
int kb_history_choose(const struct kb_history *history, const struct kb_choice *choice, int64_t until, size_t *index);

/**
 * kb_history_is_alternative() - could the backup at index @other replace the one at @index for the topics of @choice?
 */
bool kb_history_is_alternative(const struct kb_history *history, const struct kb_choice *choice, size_t index,
			       size_t other);
/** kb_choice_unmatched() - the first pattern that matches no topic of @manifest, or NULL */
const char *kb_choice_unmatched(const struct kb_choice *choice, const struct kb_manifest *manifest);

#endif /* KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H */
