// SPDX-License-Identifier: GPL-2.0-or-later
/* A verify's part in the history: it reads the objects, and marks those that are lost. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "backup/freshness.h"
#include "backup/ledger/steps.h"
#include "backup/workers.h"

/**
 * struct verifying - state shared by the threads
 * @workers: the threads
 * @ledger: the history
 * @losses: its known losses; the workers' mutex guards them
 * @inventory: its objects with --quick, else empty
 * @shares: the objects are divided into this many shares
 * @next: the first extent that no thread has taken
 * @objects: how many were checked
 * @faults: how many of them are missing or damaged
 * @archived: how many of them are archived
 */
struct verifying {
	struct kb_workers workers;
	struct kb_ledger ledger;
	struct kb_losses losses;
	struct kb_inventory inventory;
	int64_t shares;
	atomic_size_t next;
	atomic_size_t objects;
	atomic_size_t faults;
	atomic_size_t archived;
};

/* A hard link shares its damage, so the backups' object is marked too, if it has some. */
static void mark(struct verifying *v, const char *key, const struct kb_run *run,
		 bool is_new, struct kb_buffer *buffer)
{
	struct kb_store *place = v->ledger.place;
	int err = kb_run_read(place, key, run, buffer);

	if (err != -ENOENT && kb_run_is_lost(place, err))
		kb_damage_mark(place, key);
	if (is_new)
		kb_damage_mark(v->ledger.store, key);
}

/* Returns the earlier state. A verify needs no right to write, so that failure does not count. */
static enum kb_loss_state report(struct verifying *v, const struct kb_extent *extent,
				 const struct kb_run *run, int err)
{
	struct kb_loss loss = kb_loss_of(extent, run->first, run->end);
	enum kb_loss_state state;

	kb_workers_hush(&v->workers);
	state = kb_losses_state(&v->losses, loss);
	if (state != KB_LOSS_ACKNOWLEDGED)
		kb_fail(err, NULL, "the history lacks offsets %" PRId64 " to %" PRId64
			" of %s partition %" PRId32 ": %s", run->first, run->end - 1,
			extent->saved.topic.name, extent->index, kb_store_error());
	kb_losses_add(&v->losses, loss);
	pthread_mutex_unlock(&v->workers.mutex);
	return state;
}

static int check_object(struct verifying *v, const struct kb_extent *extent,
			const struct kb_run *run, struct kb_buffer *buffer)
{
	const struct kb_stored *stored;
	enum kb_loss_state state;
	char key[KB_KEY_SIZE];
	int err;

	v->objects++;
	kb_run_key(&extent->saved, extent->index, run, key);
	stored = kb_inventory_find(&v->inventory, key);
	if (stored && stored->bytes == run->bytes && !run->level && !stored->archived)
		return 0;
	err = kb_run_read(extent->store, key, run, buffer);
	v->workers.bytes += run->bytes;
	if (kb_run_is_archived(extent->store, err)) {
		v->archived++;
		kb_workers_say(&v->workers,
			       kb_fail(err, NULL, "the history of %s partition %" PRId32 ": %s",
				       extent->saved.topic.name, extent->index, kb_store_error()));
		return 0;
	}
	if (!kb_run_is_lost(extent->store, err))
		return err;
	state = report(v, extent, run, err);
	if (state != KB_LOSS_ACKNOWLEDGED && v->faults++ < KB_DAMAGE_MAX && !run->level)
		mark(v, key, run, state == KB_LOSS_NONE, buffer);
	return 0;
}

/* Each backup raises the serial, and so chooses the next share. */
static int check_extent(struct verifying *v, const struct kb_extent *extent,
			struct kb_buffer *buffer)
{
	struct kb_run run = { .end = extent->part.start }, unit;
	struct kb_cursor cursor = KB_CURSOR_OF(extent);
	int err = 0;

	while (!err && kb_workers_go_on(&v->workers)) {
		err = kb_cursor_find_list(&cursor, run.end, &unit);
		if (err || !unit.bytes)
			break;
		if (kb_run_is_due(&unit, v->shares, v->ledger.serial))
			err = kb_cursor_find(&cursor, run.end, &run) ?:
			      check_object(v, extent, &run, buffer);
		else
			run = unit;
	}
	if (cursor.rebuilt)
		kb_workers_say(&v->workers,
			       kb_warn_hint("check the destination's storage",
					    "the history of %s partition %" PRId32
					    " has lost an object list, but none of its objects",
					    extent->saved.topic.name, extent->index));
	kb_cursor_release(&cursor);
	return err;
}

static void work(void *arg)
{
	struct kb_buffer buffer = { 0 };
	struct verifying *v = arg;
	size_t i;
	int err;

	while (kb_workers_go_on(&v->workers) && (i = v->next++) < v->ledger.extents.count) {
		err = check_extent(v, v->ledger.extents.list[i], &buffer);
		if (err)
			kb_workers_stop(&v->workers, kb_archive_refuse(err));
		v->workers.done++;
	}
	free(buffer.data);
}

static int verify(struct verifying *v, int jobs)
{
	bool quick = kb_opt_has("quick");
	int err, ret;

	err = kb_losses_load(&v->losses, &v->ledger) ?:
	      kb_losses_review(&v->losses, quick || v->shares > 1 ? KB_REVIEW_OPEN : KB_REVIEW_ALL);
	if (!err && quick)
		err = kb_inventory_load(v->ledger.store, &v->inventory);
	if (err)
		return kb_archive_refuse(err);
	kb_losses_warn(&v->losses);
	v->workers.total = v->ledger.extents.count;
	ret = kb_workers_run(&v->workers, jobs, "history", work, v) ?:
	      kb_ledger_check_copies(&v->ledger) ?: kb_ledger_check_expiry(&v->ledger);
	kb_losses_publish(&v->losses);
	if (v->archived)
		ret = kb_fail(ENOMEDIUM, "remove the lifecycle rule that archives them",
			      "archived objects of the history: %zu of %zu", (size_t)v->archived,
			      (size_t)v->objects);
	if (v->faults)
		ret = kb_fail(EBADMSG, "the next backup replaces those whose records it has",
			      "missing or corrupt objects of the history: %zu of %zu",
			      (size_t)v->faults, (size_t)v->objects);
	if (kb_losses_count(&v->losses, KB_LOSS_OPEN))
		ret = kb_fail(ENODATA, KB_HINT_LOSSES, "the history has unacknowledged losses");
	if (ret == KB_OK && !kb.json && !kb.quiet)
		printf("history: %s%s, %zu object%s\n", v->shares > 1 ? "the share is " : "",
		       kb_losses_count(&v->losses, KB_LOSS_ACKNOWLEDGED) ?
		       "intact except for acknowledged losses" : "whole",
		       (size_t)v->objects, v->objects == 1 ? "" : "s");
	return ret;
}

int kb_ledger_verify(const struct kb_archive *archive, int jobs, double share)
{
	struct verifying v = { KB_WORKERS_INIT, .shares = share ? 1 / share + 0.5 : 1 };
	int ret = kb_ledger_load(archive, &v.ledger);

	if (ret == KB_OK && v.ledger.span_ms)
		ret = verify(&v, jobs);
	if (kb_fresh_warn_gone(archive->store->location))
		ret = kb_fail(ENODATA, KB_HINT_LOSSES, "the loss of a history is not acknowledged");
	kb_losses_free(&v.losses);
	free(v.inventory.list);
	kb_ledger_free(&v.ledger);
	return ret;
}
