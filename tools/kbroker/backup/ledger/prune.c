// SPDX-License-Identifier: GPL-2.0-or-later
/* A prune's part in the history. Backups let records expire, and it removes their objects. */
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "backup/freshness.h"
#include "backup/ledger/original.h"
#include "backup/ledger/steps.h"

/**
 * struct sweeping - the search for garbage
 * @ledger: the history
 * @ends: the whole history is removed
 * @inventory: its objects; those that stay are marked
 * @unread: lists that are lost; all objects in their ranges stay
 * @strays: the objects that the ledger lacked
 * @garbage: the result
 * @bytes: its size
 */
struct sweeping {
	const struct kb_ledger *ledger;
	bool ends;
	struct kb_inventory inventory;
	struct kb_keys unread;
	struct kb_strays strays;
	struct kb_keys *garbage;
	uint64_t *bytes;
};

static bool is_ending(void)
{
	return !strcasecmp(kb_opt_get("keep-history") ?: "", "none");
}

int kb_ledger_check_prune(void)
{
	int64_t span_ms;

	return is_ending() ? KB_OK : kb_ledger_read_span(&span_ms);
}

/* A backup that was named with --backup has no origin, and can go if its manifest is lost. */
static int spare(const struct kb_archive *archive, size_t index, struct kb_head *head)
{
	struct kb_manifest manifest;
	int err;

	if (head->origin) {
		kb_remark("backup %s is kept until it is in the history", archive->ids[index]);
		head->doomed = false;
		return KB_OK;
	}
	err = kb_archive_read(archive, index, true, &manifest);
	kb_manifest_free(&manifest);
	if (err)
		return kb_run_is_lost(archive->store, err) ? KB_OK : kb_archive_refuse(err);
	return kb_fail(EBUSY, "the next 'kbroker backup' adds it",
		       "nothing was removed: backup %s is not in the history", archive->ids[index]);
}

int kb_ledger_spare(const struct kb_archive *archive, struct kb_head *heads)
{
	struct kb_ledger ledger;
	size_t i;
	int ret;

	if (is_ending())
		return KB_OK;
	ret = kb_ledger_load(archive, &ledger);
	for (i = 0; i < archive->count && ret == KB_OK && ledger.span_ms; i++)
		if (heads[i].doomed && !kb_ledger_has_backup(&ledger, archive->ids[i]))
			ret = spare(archive, i, &heads[i]);
	kb_ledger_free(&ledger);
	return ret;
}

static void mark_key(struct sweeping *s, const char *key)
{
	struct kb_stored *stored = kb_inventory_find(&s->inventory, key);

	if (stored)
		stored->mark = 1;
}

static int mark_runs(struct sweeping *s, const struct kb_tree *tree,
		     const struct kb_saved_partition *part)
{
	struct kb_saved_partition inner;
	char key[KB_KEY_SIZE];
	int err = 0;
	size_t i;

	for (i = 0; i < part->count && !err; i++) {
		mark_key(s, kb_run_key(tree->saved, tree->index, &part->runs[i], key));
		if (!part->runs[i].level)
			continue;
		err = kb_tree_read(tree, &part->runs[i], &inner);
		if (!err) {
			err = kb_interrupted() ? -EINTR : mark_runs(s, tree, &inner);
		} else if (kb_run_is_lost(tree->store, err)) {
			kb_keys_add(&s->unread, key);
			err = 0;
		}
		free(inner.runs);
	}
	return err;
}

static int take_garbage(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct sweeping *s = arg;
	const struct kb_stored *stored = kb_inventory_find(&s->inventory, key);
	char *whole;

	if (stored ? stored->mark || kb_keys_overlap(&s->unread, key) :
	    !s->ends && fnmatch("*.????????????????.part", key, 0) &&
	    !kb_original_is_unused(s->ledger, key, about.modified_ms))
		return 0;
	whole = kb_asprintf(KB_KEY_HISTORY "%s", key);
	kb_keys_add(s->garbage, whole);
	*s->bytes += size;
	free(whole);
	return 0;
}

/* The ledger goes first, so that no backup releases records for a history that is half removed. */
static int find_garbage(struct sweeping *s, const struct kb_ledger *ledger)
{
	struct kb_store *store = ledger->store;
	int err = kb_inventory_load(store, &s->inventory);
	size_t i;

	s->ledger = ledger;
	for (i = 0; i < s->strays.waiting.count; i++)
		mark_key(s, s->strays.waiting.list[i]);
	for (i = 0; i < ledger->extents.count && !err; i++) {
		struct kb_tree tree = kb_extent_tree(ledger->extents.list[i]);

		err = mark_runs(s, &tree, &ledger->extents.list[i]->part);
	}
	err = err ?: store->ops->list(store, KB_KEY_STATE, take_garbage, s) ?:
	      store->ops->list(store, KB_KEY_RECORDS, take_garbage, s) ?:
	      store->ops->list(store, KB_KEY_LOSSES, take_garbage, s) ?:
	      store->ops->list(store, KB_KEY_RESTORES, take_garbage, s);
	return err ? kb_archive_refuse(err) : KB_OK;
}

static bool is_full(int err)
{
	return err == -ENOSPC || err == -EDQUOT;
}

/* The lists stay, because the stored ledger needs them if this prune is interrupted. */
static int make_room(const struct sweeping *s, struct kb_store *place, struct kb_lock *lock)
{
	int err = 0;
	size_t i;

	for (i = 0; i < s->garbage->count && !err; i++)
		if (!fnmatch(KB_KEY_HISTORY "*.log", s->garbage->list[i], 0))
			err = kb_interrupted() ? -EINTR :
			      kb_lock_check(lock) ?: place->ops->remove(place, s->garbage->list[i]);
	return err;
}

/* On a full place only a new span must be saved. The next prune finds the rest again. */
static int save(const struct sweeping *s, struct kb_ledger *ledger, struct kb_lock *lock,
		bool new_span)
{
	int err = kb_lock_check(lock) ?: kb_ledger_save(ledger);

	if (is_full(err))
		err = make_room(s, ledger->place, lock) ?: kb_ledger_save(ledger);
	if (!is_full(err))
		return err ? kb_archive_refuse(err) : KB_OK;
	if (!new_span)
		return KB_OK;
	return kb_fail(err, "prune backups without --keep-history first, and then repeat this",
		       "the new time span does not free enough space to save the ledger: %s",
		       kb_store_error());
}

static int sweep(struct sweeping *s, const struct kb_archive *archive, struct kb_ledger *ledger,
		 int64_t span_ms, struct kb_lock *lock)
{
	bool new_span = span_ms && span_ms != ledger->span_ms;
	char text[24];

	if (!ledger->span_ms && span_ms)
		return kb_fail(ENOENT, "'kbroker backup --keep-history' creates one",
			       "nothing was removed: %s keeps no history", ledger->place->location);
	if (!ledger->span_ms)
		return KB_OK;
	ledger->span_ms = span_ms ?: ledger->span_ms;
	if (kb_ledger_take_strays(ledger, archive, &s->strays) ||
	    (new_span && kb_ledger_expire(ledger)) || find_garbage(s, ledger))
		return KB_REFUSED;
	if (s->strays.taken || s->strays.waiting.count)
		kb_warn_hint("this is normal after an interrupted backup or a restored ledger; "
			     "if it recurs after a backup, these objects are corrupt",
			     "the history keeps objects that its ledger did not list: %zu",
			     s->strays.taken + s->strays.waiting.count);
	if (!lock || !(new_span || s->strays.taken || s->strays.forgotten))
		return KB_OK;
	if (save(s, ledger, lock, new_span))
		return KB_REFUSED;
	if (new_span)
		kb_remark("the history is now kept for %s", kb_human_span(span_ms, text));
	return KB_OK;
}

int kb_ledger_sweep(const struct kb_archive *archive, struct kb_lock *lock, struct kb_keys *garbage,
		    uint64_t *bytes)
{
	struct sweeping s = { .ends = is_ending(), .garbage = garbage, .bytes = bytes };
	struct kb_ledger ledger = { 0 };
	int64_t span_ms;
	int ret;

	if (s.ends) {
		kb_keys_add(garbage, KB_KEY_HAS_HISTORY);
		ledger.store = kb_store_open_history(archive->store);
		ret = find_garbage(&s, &ledger);
		if (ret == KB_OK && lock) {
			kb_fresh_set_lossy(archive->store->location, false);
			kb_fresh_accept_gone(archive->store->location, true);
		}
	} else {
		ret = kb_ledger_read_span(&span_ms) ?: kb_ledger_load(archive, &ledger) ?:
		      sweep(&s, archive, &ledger, span_ms, lock);
	}
	kb_keys_free(&s.strays.waiting);
	kb_keys_free(&s.unread);
	free(s.inventory.list);
	kb_ledger_free(&ledger);
	return ret;
}
