// SPDX-License-Identifier: GPL-2.0-or-later
/* The choice of a backup; see choose_backup.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/choose_backup.h"
#include "backup/format/branch.h"
#include "kbroker.h"

static void shrink(struct kb_manifest *manifest)
{
	size_t i;

	for (i = 0; i < manifest->count; i++)
		kb_config_list_free(&manifest->topics[i].topic.configs);
	for (i = 0; i < KB_SETTING_KINDS; i++)
		json_array_clear(manifest->settings[i]);
}

int kb_backups_load(const struct kb_archive *archive, struct kb_backups *backups)
{
	size_t i;
	int err;

	backups->archive = archive;
	backups->list = kb_alloc(archive->count * sizeof(*backups->list));
	for (i = archive->count; i--;) {
		err = kb_interrupted() ? -EINTR :
		      kb_archive_read(archive, i, false, &backups->list[i]);
		if (!err)
			shrink(&backups->list[i]);
		else if (err != -EPROTONOSUPPORT && !kb_run_is_lost(archive->store, err))
			return kb_archive_refuse(err);
	}
	return KB_OK;
}

void kb_backups_free(struct kb_backups *backups)
{
	size_t i;

	for (i = 0; backups->list && i < backups->archive->count; i++)
		kb_manifest_free(&backups->list[i]);
	free(backups->list);
}

const char *kb_choice_unmatched(const struct kb_choice *choice, const struct kb_manifest *manifest)
{
	size_t p, t;

	for (p = 0; p < choice->count; p++) {
		for (t = 0; t < manifest->count; t++)
			if (kb_name_matches(choice->patterns[p], manifest->topics[t].topic.name))
				break;
		if (t == manifest->count)
			return choice->patterns[p];
	}
	return NULL;
}

static bool fits(const struct kb_manifest *manifest, const struct kb_choice *choice)
{
	return manifest->id[0] && !kb_choice_unmatched(choice, manifest);
}

bool kb_is_alternative(const struct kb_backups *backups, const struct kb_choice *choice,
		       size_t index, size_t other)
{
	const struct kb_manifest *a = &backups->list[index], *b = &backups->list[other];

	return a->id[0] && fits(b, choice) &&
	       (choice->count ? !strcmp(a->origin, b->origin) : kb_manifests_alike(a, b));
}

/* Only the operator knows which of two copies of a broker is the right one. */
static int check_branches(const struct kb_backups *backups, const struct kb_choice *choice,
			  size_t index)
{
	const struct kb_manifest *newest = &backups->list[index], *cut = NULL;
	size_t i = index;

	while (i--) {
		const struct kb_manifest *other = &backups->list[i];

		if (!kb_is_alternative(backups, choice, index, i))
			continue;
		if (kb_are_rivals(kb_lineage_of(other), kb_lineage_of(newest)))
			return kb_fail(EINVAL, "choose one with --backup",
				       "%s has backups of diverged copies of a broker: %s at %s, %s at %s",
				       backups->archive->store->location,
				       newest->id, newest->host, other->id, other->host);
		if (!cut && other->branch != newest->branch && kb_manifests_alike(other, newest))
			cut = other;
	}
	if (cut)
		kb_warn("backup %s has records that the later ones lack; --backup chooses it",
			cut->id);
	return KB_OK;
}

int kb_choose_backup(const struct kb_backups *backups, const struct kb_choice *choice,
		     int64_t until, size_t *index)
{
	const struct kb_manifest *list = backups->list, *newest;
	const struct kb_archive *archive = backups->archive;
	size_t i;

	for (i = archive->count; i && list[i - 1].id[0] && !fits(&list[i - 1], choice); i--)
		;
	if (!i)
		return kb_fail(ENOENT, "'kbroker backup list --backup ID' shows the topics of a backup",
			       choice->count == 1 ? "no backup has a topic that matches '%s'" :
			       "no backup has '%s' and all the other topics", choice->patterns[0]);
	*index = --i;
	newest = &list[i];
	while (newest->id[0] && i--) {
		if (fits(&list[i], choice) &&
		    !kb_is_alternative(backups, choice, newest - list, i) &&
		    (*newest->selection || strcmp(newest->origin, list[i].origin)))
			return kb_fail(EINVAL,
				       "choose one with --backup; 'kbroker backup list' shows them",
				       "%s has backups of several brokers or topic selections, such as %s and %s",
				       archive->store->location, newest->id,
				       list[i].id);
		if (list[*index].id[0] && list[*index].started >= until &&
		    (!list[i].id[0] || kb_is_alternative(backups, choice, newest - list, i)))
			*index = i;
	}
	return check_branches(backups, choice, newest - list);
}
