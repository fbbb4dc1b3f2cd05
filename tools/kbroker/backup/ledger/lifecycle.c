// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A bucket's lifecycle rule can delete the history. The bucket announces that only for the objects
 * that a command touches, so a backup that sees it leaves a mark. The following backups check all
 * objects, until one finds that the rule is gone. Only then does the hold move again.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/ledger/steps.h"

#define MARK	KB_KEY_LOSSES "lifecycle-rule"

static bool expires_early(const struct kb_ledger *ledger)
{
	const struct kb_expiry *expiry = ledger->place->expiry;

	return expiry && expiry->history_ms && expiry->history_ms < ledger->span_ms;
}

/* The response has the object's expiry, even if its body is not read. */
static int probe(struct kb_store *store, const char *key)
{
	char start[KB_KEY_SIZE];
	size_t len;
	int err = store->ops->get(store, key, start, sizeof(start), &len);

	return err == -EFBIG || err == -EBADMSG || kb_run_is_archived(store, err) ? 0 : err;
}

/* A rule can have a prefix and a minimum size, so the largest object stands for the extent. */
static int survey_extent(struct kb_losses *losses, const struct kb_extent *extent,
			 const struct kb_inventory *inventory)
{
	struct kb_run run = { .end = extent->part.start }, largest = { 0 };
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	const struct kb_stored *stored;
	char key[KB_KEY_SIZE];
	struct kb_loss loss;
	int err = 0;

	while (!err) {
		err = kb_cursor_find(&cursor, run.end, &run);
		if (err || !run.bytes)
			break;
		loss = kb_loss_of(extent, run.first, run.end);
		kb_run_key(&extent->saved, extent->index, &run, key);
		stored = kb_inventory_find(inventory, key);
		if (stored && !stored->archived && run.bytes > largest.bytes)
			largest = run;
		if (!stored && !kb_losses_state(losses, loss))
			err = kb_losses_add(losses, loss);
	}
	kb_cursor_release(&cursor);
	if (err || !largest.bytes || expires_early(losses->ledger))
		return err;
	return probe(extent->store, kb_run_key(&extent->saved, extent->index, &largest, key));
}

int kb_ledger_survey(struct kb_losses *losses)
{
	const struct kb_ledger *ledger = losses->ledger;
	struct kb_inventory inventory = { 0 };
	struct kb_store *store = ledger->store;
	size_t i;
	int err;

	if (!ledger->place->expiry)
		return KB_OK;
	err = expires_early(ledger) ? store->ops->put(store, MARK, MARK, strlen(MARK)) :
	      probe(store, MARK);
	if (err == -ENOENT)
		return KB_OK;
	err = err ?: kb_inventory_load(store, &inventory);
	for (i = 0; i < ledger->extents.count && !err; i++)
		err = survey_extent(losses, ledger->extents.list[i], &inventory);
	free(inventory.list);
	/* If all objects had expired, only their replacements show the rule. */
	err = err ?: kb_losses_review(losses, KB_REVIEW_HEAL);
	if (!err && !expires_early(ledger))
		err = store->ops->remove(store, MARK);
	return err ? kb_archive_refuse(err) : KB_OK;
}

int kb_ledger_check_expiry(const struct kb_ledger *ledger)
{
	char lifetime[24], span[24];

	if (!expires_early(ledger))
		return KB_OK;
	return kb_fail(ETIME,
		       "remove the rule; until then, backups are saved but do not advance the hold",
		       "a lifecycle rule expires the history after %s, but it must be kept for %s",
		       kb_human_span(ledger->place->expiry->history_ms, lifetime),
		       kb_human_span(ledger->span_ms, span));
}
