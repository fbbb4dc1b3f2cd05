// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker tier delete": frees a tier that the janitor leaves alone. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "tier/commands.h"
#include "tier/keep.h"
#include "tier/overview.h"
#include "tier/sweep.h"

#define HINT_LIST	"'kbroker tier list' shows the tiers and their ids"

static int find(const struct kb_tiers *tiers, const char *word, const struct kb_tier_entry **found)
{
	size_t named = 0;

	for (size_t i = 0; i < tiers->count; i++) {
		const struct kb_tier_entry *tier = &tiers->list[i];

		if (!strcmp(tier->folder->id, word)) {
			*found = tier;
			return KB_OK;
		}
		if (tier->name && !strcmp(tier->name, word)) {
			*found = tier;
			named++;
		}
	}
	if (named > 1)
		return kb_fail(EINVAL, HINT_LIST, "%zu tiers have the name %s, so specify an id",
			       named, word);
	if (!named)
		return kb_fail(ENOENT, HINT_LIST, "there is no tier %s in %s", word,
			       tiers->store->location);
	return KB_OK;
}

static int check_backups(const struct kb_sweep *sweep)
{
	struct kb_tier_keep *keep = kb_tier_keep_new(sweep->store);
	int64_t lowest;
	int err;

	err = kb_tier_keep_lowest(keep, sweep->tier_id, KB_TIER_KEEP_ANY, kb_mono_ms(), &lowest);
	kb_tier_keep_free(keep);
	if (!err && lowest != KB_TIER_KEEP_NOTHING)
		return kb_store_fail(-EBUSY, "a backup in %s refers to its records; %s",
				     sweep->store->location, "see 'kbroker backup prune'");
	return err;
}

static int check(const struct kb_sweep *sweep)
{
	int err = kb_sweep_check(sweep);

	if (err == KB_TIER_WATCHING)
		kb_remark("%s", kb_store_error());
	for (; err == KB_TIER_WATCHING; err = kb_sweep_check(sweep))
		sleep(1);
	return err ?: check_backups(sweep);
}

static bool is_confirmed(const struct kb_tier_entry *tier)
{
	char size[16], *question;
	bool yes;

	question = kb_asprintf("Permanently delete %s of records of %s?",
			       kb_human_bytes(tier->folder->bytes, size),
			       tier->name ?: tier->folder->id);
	yes = kb_confirm(question);
	free(question);
	return yes;
}

static int delete(struct kb_tiers *tiers, const struct kb_tier_entry *tier)
{
	struct kb_sweep sweep = {
		.store = tiers->store, .owner = kb_tier_owner_new_passive(tiers->store),
		.nl = &tiers->nl, .tier_id = tier->folder->id,
		.topic_id = tier->file_error ? NULL : tier->file.topic.id,
	};
	bool yes = kb_opt_has("yes");
	int err = check(&sweep);

	/* The answer can take any time. */
	if (!err && !yes) {
		yes = is_confirmed(tier);
		err = yes ? check(&sweep) : 0;
	}
	if (!err && yes) {
		kb_signals_catch();
		err = kb_sweep_records(&sweep) ?: kb_sweep_finish(&sweep);
	}
	kb_tier_owner_free(sweep.owner);
	if (err)
		return kb_fail(-err, err == -EPERM ? "'kbroker tier own' makes it the owner" : NULL,
			       "cannot delete the tier %s: %s", sweep.tier_id, kb_store_error());
	if (!yes)
		return kb_fail(ECANCELED, "add --yes to delete its records permanently",
			       "the tier %s was not deleted", sweep.tier_id);
	kb_note("deleted %" PRIu64 " objects", tier->folder->objects);
	return KB_OK;
}

/** kb_tier_delete() - "kbroker tier delete TIER" */
int kb_tier_delete(int argc, char **argv)
{
	const struct kb_tier_entry *tier = NULL;
	struct kb_tiers tiers = { 0 };
	int ret;

	(void)argc;
	ret = kb_tiers_open(&tiers, NULL, false) ?: kb_tiers_load(&tiers) ?:
	      find(&tiers, argv[0], &tier) ?: delete(&tiers, tier);
	kb_tiers_close(&tiers);
	return ret;
}
