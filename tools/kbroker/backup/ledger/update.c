// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A backup's last step: it adds itself to the history, and all other backups that are not in it.
 *
 * Two backups that run at a time can write the same generation, of which only one counts. So each
 * reads the ledger again after writing it, and repeats its work until no backup is left out.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "backup/freshness.h"
#include "backup/ledger/steps.h"
#include "backup/tiered.h"
#include "kernel/device.h"
#include "kernel/hold.h"

#define ROUNDS_MAX	16

/**
 * struct updating - state of the step
 * @nl: the broker
 * @saving: the backup
 * @lock: its lock
 * @span_ms: --keep-history, or 0
 * @ledger: the history
 * @losses: its known losses
 * @added: the result for this backup
 * @listings: the tiers that the added backups refer to
 * @changed: this round has changed @ledger
 * @gone: this backup has found that the whole history is gone
 */
struct updating {
	struct kb_nl *nl;
	struct kb_saving *saving;
	struct kb_lock *lock;
	int64_t span_ms;
	struct kb_ledger ledger;
	struct kb_losses losses;
	struct kb_added added;
	struct kb_listings listings;
	bool changed;
	bool gone;
};

int kb_ledger_read_span(int64_t *span_ms)
{
	const char *text = kb_opt_get("keep-history");

	*span_ms = 0;
	if (text && !text[strspn(text, "0123456789 ")])
		return kb_usage("--keep-history: '%s' needs a unit, as in 365d", text);
	return kb_arg_span("--keep-history", text, KB_SPAN_MS_MIN, KB_SPAN_MS_MAX, span_ms);
}

int kb_ledger_check_options(void)
{
	const char *hold = kb_opt_get("hold");
	int64_t span_ms;

	if (hold && !strncmp(hold, KB_HOLD_BACKUP, strlen(KB_HOLD_BACKUP)))
		return kb_usage("--hold: give the name without '" KB_HOLD_BACKUP "'");
	if (hold && (strlen(hold) > KB_HOLD_NAME_MAX || kb_topic_name_problem(hold)))
		return kb_usage("--hold: a name has up to %d letters, digits, '.', '_' and '-'",
				KB_HOLD_NAME_MAX);
	if (hold && !kb_opt_has("keep-history"))
		return kb_usage("--hold needs --keep-history, or a prune could remove the records");
	return kb_ledger_read_span(&span_ms);
}

static int save(struct updating *u)
{
	int err = kb_lock_check(u->lock) ?: kb_ledger_save(&u->ledger);

	return err ? kb_archive_refuse(err) : KB_OK;
}

static int64_t home_of(const struct kb_store *place)
{
	char *path = realpath(place->location, NULL) ?: kb_strdup(place->location);
	uint8_t digest[KB_DIGEST_LEN];
	size_t len = strlen(path), i;
	int64_t home = 0;

	kb_digest(path, len - (path[len - 1] == '/'), digest);
	for (i = 0; i < 6; i++)
		home = home << 8 | digest[i];
	free(path);
	return home;
}

static int apply_options(struct updating *u)
{
	const char *hold = kb_opt_get("hold");
	struct kb_ledger *ledger = &u->ledger;

	if (hold && (!ledger->hold || strcmp(hold, ledger->hold))) {
		if (kb_ledger_check_hold(u->nl, hold, false) ||
		    (ledger->hold && kb_ledger_check_hold(u->nl, ledger->hold, true)))
			return KB_REFUSED;
		free(ledger->hold);
		ledger->hold = kb_strdup(hold);
		u->changed = true;
	}
	if (hold)
		ledger->home = home_of(ledger->place);
	if (u->span_ms > ledger->span_ms) {
		ledger->span_ms = u->span_ms;
		u->changed = true;
	}
	kb_ledger_tick(ledger, kb_now_ms());
	return ledger->generation ? KB_OK : save(u);
}

/* A backup from before the history can have left records in the tier. */
static int add_backup(struct updating *u, struct kb_manifest *backup, struct kb_added *added)
{
	size_t i;

	u->changed = true;
	*added = (struct kb_added) { 0 };
	for (i = 0; i < backup->count; i++)
		if (kb_topic_add_tier(&u->listings, u->saving->archive.store, &backup->topics[i],
				      u->saving->jobs))
			return KB_REFUSED;
	return kb_ledger_add(&u->ledger, backup, u->saving->jobs, added) ?:
	       kb_ledger_find_gaps(&u->losses, &u->saving->archive, backup);
}

/* A manifest that is lost stays out, in case it comes back. A verify reports it. */
static int add_other(struct updating *u, size_t index)
{
	const struct kb_archive *archive = &u->saving->archive;
	struct kb_manifest manifest;
	struct kb_added added;
	int ret = kb_archive_read(archive, index, true, &manifest);

	if (ret)
		return kb_run_is_lost(archive->store, ret) ? KB_OK : kb_archive_refuse(ret);
	ret = add_backup(u, &manifest, &added);
	kb_added_free(&added);
	kb_manifest_free(&manifest);
	return ret;
}

static int add_backups(struct updating *u)
{
	const struct kb_archive *archive = &u->saving->archive;
	struct kb_manifest *own = &u->saving->manifest;
	struct kb_ledger *ledger = &u->ledger;
	json_t *present = json_object();
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < archive->count && ret == KB_OK; i++) {
		const char *id = archive->ids[i];
		bool known = kb_ledger_has_backup(ledger, id);

		if (!strcmp(id, own->id) && (!known || !u->added.ends)) {
			kb_added_free(&u->added);
			ret = add_backup(u, own, &u->added);
		} else if (!known) {
			ret = add_other(u, i);
		}
		if (kb_ledger_has_backup(ledger, id))
			json_object_set_new(present, id, json_true());
	}
	json_decref(ledger->backups);
	ledger->backups = present;
	return ret;
}

static int load_losses(struct updating *u)
{
	int err = kb_losses_load(&u->losses, &u->ledger);

	return err ? kb_archive_refuse(err) : KB_OK;
}

/* This precedes the saving of the ledger, so that an interruption hides nothing. */
static int find_losses(struct updating *u)
{
	int err = kb_losses_review(&u->losses, KB_REVIEW_HEAL);

	if (err)
		return kb_archive_refuse(err);
	return kb_ledger_survey(&u->losses);
}

static int run_round(struct updating *u)
{
	struct kb_archive *archive = &u->saving->archive;
	/* This is read before the ledger, since another backup may just be beginning a history. */
	bool expected = kb_fresh_has_history(archive->store->location);
	int ret;

	u->changed = false;
	kb_ledger_free(&u->ledger);
	ret = kb_ledger_load(archive, &u->ledger);
	if (ret == KB_OK && expected && !u->ledger.span_ms) {
		kb_fresh_set_gone(archive->store->location);
		u->gone = true;
	}
	if (ret != KB_OK || (!u->ledger.span_ms && !u->span_ms))
		return ret;
	ret = apply_options(u) ?: kb_archive_refresh(archive) ?: load_losses(u) ?:
	      kb_ledger_heal(&u->losses) ?: add_backups(u);
	if (ret != KB_OK || !u->changed)
		return ret;
	return kb_ledger_expire(&u->ledger) ?: find_losses(u) ?: save(u);
}

static int finish(struct updating *u)
{
	const struct kb_manifest *own = &u->saving->manifest;
	int err = kb_lock_check(u->lock);
	char span[24];

	kb_fresh_set_history(u->ledger.place->location, u->ledger.span_ms,
			     u->ledger.home == home_of(u->ledger.place) ? u->ledger.hold : NULL);
	kb_losses_warn(&u->losses);
	kb_losses_publish(&u->losses);
	if (err)
		return kb_archive_refuse(err);
	if (u->changed || !u->added.ends)
		return kb_fail(EAGAIN, "run the same command again",
			       "backup %s is not in the history, which keeps changing", own->id);
	if (u->span_ms && u->span_ms < u->ledger.span_ms)
		kb_warn("the destination keeps its history for %s; "
			"only 'kbroker backup prune --keep-history' shortens that",
			kb_human_span(u->ledger.span_ms, span));
	if (kb_ledger_check_expiry(&u->ledger))
		return KB_REFUSED;
	if (u->ledger.hold && u->ledger.home != home_of(u->ledger.place))
		kb_warn_hint("if it replaces the original destination, pass --keep-history and --hold again",
			     "the destination was moved or copied, so it does not advance the hold without '--hold %s'",
			     u->ledger.hold);
	else if (u->ledger.hold && kb_ledger_release(u->nl, &u->losses, u->saving, &u->added))
		return KB_REFUSED;
	if (u->added.lost)
		return kb_fail(EBADMSG, "the next backup writes these records again",
			       "the history lacks records of backup %s", own->id);
	if (kb_losses_count(&u->losses, KB_LOSS_NEW))
		return kb_fail(ENODATA, KB_HINT_LOSSES,
			       "backup %s was saved, but the history has a new gap", own->id);
	return KB_OK;
}

int kb_ledger_update(struct kb_nl *nl, struct kb_saving *saving, struct kb_lock *lock)
{
	struct updating u = { nl, saving, lock, .listings = KB_LISTINGS_INIT, .changed = true };
	int ret = kb_ledger_read_span(&u.span_ms), round;
	const char *place = saving->archive.store->location;

	if (kb_opt_has("new-place"))
		kb_fresh_accept_gone(place, true);
	u.losses.backup = &saving->manifest;
	for (round = 0; round < ROUNDS_MAX && u.changed && ret == KB_OK; round++)
		ret = run_round(&u);
	if (ret != KB_OK)
		kb_remark("backup %s was made, but is not in the history", saving->manifest.id);
	else if (u.ledger.span_ms)
		ret = finish(&u);
	kb_fresh_warn_gone(place);
	if (ret == KB_OK && u.gone)
		ret = kb_fail(ENODATA, KB_HINT_LOSSES,
			      "backup %s was saved, but the earlier history is lost",
			      saving->manifest.id);
	kb_losses_free(&u.losses);
	kb_added_free(&u.added);
	kb_listings_clear(&u.listings);
	kb_ledger_free(&u.ledger);
	return ret;
}
