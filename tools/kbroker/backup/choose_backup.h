/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Choosing the backup for a command that names none. */
#ifndef KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H
#define KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H

#include "backup/choice.h"
#include "backup/format/archive.h"

#define KB_UNTIL_NONE	INT64_MAX

/**
 * struct kb_backups - a store's manifests, with topics but without objects, configs and settings
 * @archive: the open backup store
 * @list: in the archive's order; an unreadable backup has no id
 */
struct kb_backups {
	const struct kb_archive *archive;
	struct kb_manifest *list;
};

/* These return KB_OK or KB_REFUSED (reported). */

/** kb_backups_load() - read the manifests of @archive; free @backups also after a failure */
int kb_backups_load(const struct kb_archive *archive, struct kb_backups *backups);
void kb_backups_free(struct kb_backups *backups);

/**
 * kb_choose_backup() - find the newest backup that has the topics of @choice
 * @until: prefer the last backup that began before this time; if there is none, take the oldest
 * @index: result. It can be a backup that cannot be read, since that may be the right one.
 *
 * If @choice has no patterns and the newest backup covers all topics, only backups of all topics are considered.
 * The function refuses to choose
 * between backups of different brokers or clusters, or of different topic selections.
 */
int kb_choose_backup(const struct kb_backups *backups, const struct kb_choice *choice,
		     int64_t until, size_t *index);

/**
 * kb_is_alternative() - could backup @other replace backup @index for the topics of @choice?
 */
bool kb_is_alternative(const struct kb_backups *backups, const struct kb_choice *choice,
		       size_t index, size_t other);
/** kb_choice_unmatched() - the first pattern that matches no topic of @manifest, or NULL */
const char *kb_choice_unmatched(const struct kb_choice *choice, const struct kb_manifest *manifest);

#endif /* KBROKER_TOOL_BACKUP_CHOOSE_BACKUP_H */
