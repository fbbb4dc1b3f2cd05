// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker backup verify": reads each object once, however many backups have it, and marks those that are lost. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "backup/commands.h"
#include "backup/format/damage.h"
#include "backup/format/lock.h"
#include "backup/format/tree.h"
#include "backup/ledger/steps.h"
#include "backup/tiered.h"
#include "backup/workers.h"

/* struct kb_stored.mark. A list is WHOLE once all objects below it are. */
enum { UNREAD, WHOLE, DAMAGED };

/**
 * struct object - an object, or a list that was opened
 * @tree: its partition
 * @run: its description
 * @stored: it in the inventory, or NULL
 * @opened: it is a list, and could be read
 */
struct object {
	struct kb_tree tree;
	struct kb_run run;
	struct kb_stored *stored;
	bool opened;
};

/**
 * struct verifying - state of the command
 * @archive: the store
 * @inventory: its objects; empty with --share
 * @listings: the tiers that the backups refer to
 * @damaged: the objects marked as damaged; the workers' mutex guards it
 * @jobs: --jobs
 * @quick: --quick
 * @share: --share as a fraction, or 0
 * @workers: the threads
 * @manifest: the backup that is being checked
 * @list: the objects to check
 * @count: entries in @list
 * @next: the first that no thread has taken
 * @objects: the backup's objects in the share
 * @faults: how many of @objects are missing, damaged or archived
 * @archived: an archived object was found
 * @tier_faulty: an object of a tier is missing or damaged
 */
struct verifying {
	struct kb_archive archive;
	struct kb_inventory inventory;
	struct kb_listings listings;
	struct kb_keys damaged;
	int jobs;
	bool quick;
	double share;
	struct kb_workers workers;
	struct kb_manifest manifest;
	struct object *list;
	size_t count;
	atomic_size_t next;
	size_t objects;
	atomic_size_t faults;
	atomic_bool archived;
	atomic_bool tier_faulty;
};

static void add_object(struct verifying *v, const struct object *object)
{
	if (v->count % 4096 == 0)
		v->list = kb_realloc(v->list, (v->count + 4096) * sizeof(*v->list));
	v->list[v->count++] = *object;
	if (object->opened)
		return;
	v->objects += kb_run_objects(&object->run);
	if (!object->stored || object->stored->mark == UNREAD)
		v->workers.total += object->run.bytes;
}

/* Returns 0 or an error of the store. */
static int collect(struct verifying *v, const struct kb_tree *tree,
		   const struct kb_saved_partition *part, uint64_t shares)
{
	struct kb_saved_partition inner;
	char key[KB_KEY_SIZE];
	int err = 0;
	size_t i;

	for (i = 0; i < part->count && !err; i++) {
		struct object object = { *tree, part->runs[i] };

		if (!kb_run_is_due(&object.run, shares, atoll(v->manifest.id)))
			continue;
		object.stored = kb_inventory_find(&v->inventory,
						  kb_run_key(tree->saved, tree->index, &object.run, key));
		if (object.run.tier && object.run.tier->object)
			object.stored = &object.run.tier->stored;
		if (!object.run.level) {
			add_object(v, &object);
		} else if (object.stored && object.stored->mark == WHOLE) {
			v->objects += object.run.objects;
		} else {
			err = kb_tree_read(tree, &object.run, &inner);
			object.opened = !err;
			add_object(v, &object);
			err = kb_interrupted() ? -EINTR :
			      !err ? collect(v, tree, &inner, object.run.level > 1 ? shares : 1) :
			      kb_run_is_lost(tree->store, err) ? 0 : err;
			free(inner.runs);
		}
	}
	return err;
}

/* Returns 0, or an errno with kb_store_error(). */
static int check(struct verifying *v, const struct object *object, const char *key, struct kb_buffer *buffer)
{
	struct kb_store *store = v->archive.store;
	struct kb_stored *stored = object->stored;
	int err;

	if (object->opened)
		return 0;
	if (stored && stored->mark == DAMAGED)
		return kb_store_fail(-EBADMSG, "%s/%s is corrupt", store->location, key);
	if (!object->run.level && stored && stored->bytes == object->run.bytes &&
	    (stored->mark == WHOLE || (v->quick && !stored->archived)))
		return 0;
	err = kb_run_read(store, key, &object->run, buffer);
	v->workers.done += object->run.bytes;
	v->workers.bytes += object->run.bytes;
	if (stored && err != -ENOENT && !kb_run_is_archived(store, err))
		stored->mark = err ? DAMAGED : WHOLE;
	return err;
}

/* A verify works without the right to write, so these failures do not count. */
static void update_mark(struct verifying *v, const char *key, bool lost)
{
	bool marked;

	pthread_mutex_lock(&v->workers.mutex);
	marked = kb_keys_have(&v->damaged, key);
	if (lost && !marked && v->damaged.count < KB_DAMAGE_MAX && !kb_damage_mark(v->archive.store, key))
		kb_keys_add(&v->damaged, key);
	pthread_mutex_unlock(&v->workers.mutex);
	if (!lost && marked && !v->quick)
		kb_damage_clear(v->archive.store, key);
}

static void work(void *arg)
{
	struct kb_buffer buffer = { 0 };
	struct verifying *v = arg;
	char key[KB_KEY_SIZE];
	size_t i;
	int err;

	while (kb_workers_go_on(&v->workers) && (i = v->next++) < v->count) {
		const struct object *object = &v->list[i];
		const struct kb_tree *tree = &object->tree;

		err = check(v, object, kb_run_key(tree->saved, tree->index, &object->run, key), &buffer);
		if (kb_run_is_archived(v->archive.store, err)) {
			v->faults++;
			v->archived = true;
			kb_workers_say(&v->workers,
				       kb_fail(err, NULL, "backup %s, %s partition %" PRId32 ": %s",
					       v->manifest.id, tree->saved->topic.name, tree->index,
					       kb_store_error()));
			continue;
		}
		if (kb_run_is_lost(v->archive.store, err)) {
			v->faults++;
			kb_workers_say(&v->workers, kb_fail(err, NULL, "backup %s lacks offsets %" PRId64 " to %" PRId64
							    " of %s partition %" PRId32 ": %s", v->manifest.id,
							    object->run.first, object->run.end - 1,
							    tree->saved->topic.name, tree->index, kb_store_error()));
		} else if (err) {
			kb_workers_stop(&v->workers, kb_archive_refuse(err));
			break;
		}
		/* No backup writes a tier's object again. */
		if (!object->run.tier)
			update_mark(v, key, err);
		else if (err)
			v->tier_faulty = true;
	}
	free(buffer.data);
}

static int check_objects(struct verifying *v)
{
	struct kb_tree tree = { v->archive.store, v->manifest.topics };
	uint64_t shares = v->share ? 1 / v->share + 0.5 : 1;
	int err = 0, ret;
	size_t i;

	v->workers = (struct kb_workers)KB_WORKERS_INIT;
	v->count = 0;
	v->next = 0;
	for (i = 0; i < v->manifest.count; i++)
		if (kb_topic_add_tier(&v->listings, tree.store, &v->manifest.topics[i], v->jobs))
			return KB_REFUSED;
	for (i = 0; i < v->manifest.count; i++, tree.saved++)
		for (tree.index = 0; tree.index < tree.saved->topic.partitions && !err; tree.index++)
			err = collect(v, &tree, &tree.saved->parts[tree.index], shares);
	ret = err ? kb_archive_refuse(err) : kb_workers_run(&v->workers, v->jobs, "verify", work, v);
	for (i = 0; i < v->count && !v->faults; i++)
		if (v->list[i].opened && v->list[i].stored)
			v->list[i].stored->mark = WHOLE;
	return ret;
}

static void print_verdict(const struct verifying *v, const char *id, bool readable, struct kb_json *js)
{
	if (kb.json) {
		kb_json_object(js, NULL);
		kb_json_string(js, "id", id);
		kb_json_bool(js, "whole", readable && !v->faults);
		kb_json_bool(js, "partial", kb_manifest_is_partial(&v->manifest));
		kb_json_bool(js, "manifest_readable", readable);
		kb_json_u64(js, "objects", v->objects);
		kb_json_u64(js, "faulty_objects", v->faults);
		kb_json_object_end(js);
	} else if (!readable) {
		printf("backup %s: its manifest cannot be read\n", id);
	} else if (v->faults) {
		printf("backup %s: %s objects: %zu of %zu\n", id,
		       v->archived ? "unreadable" : "missing or corrupt", (size_t)v->faults,
		       v->objects);
	} else if (!kb.quiet) {
		printf("backup %s: %s, %zu object%s\n", id, v->share ? "the share is whole" :
		       kb_manifest_is_partial(&v->manifest) ? "partial but intact" : "whole",
		       v->objects, v->objects == 1 ? "" : "s");
	}
}

/* The newest comes first, since it matters most. */
static int check_backups(struct verifying *v, size_t first, size_t end)
{
	size_t faulty = 0, i;
	struct kb_json js;
	int ret = KB_OK;

	kb_json_init(&js, stdout, true);
	if (kb.json)
		kb_json_array(&js, NULL);
	for (i = end; i-- > first && ret == KB_OK;) {
		bool readable = kb_archive_load(&v->archive, i, true, &v->manifest) == KB_OK;

		v->objects = 0;
		v->faults = 0;
		ret = readable ? check_objects(v) : kb_interrupted() ? KB_REFUSED : KB_OK;
		if (ret == KB_OK)
			print_verdict(v, v->archive.ids[i], readable, &js);
		faulty += !readable || v->faults;
		kb_manifest_free(&v->manifest);
	}
	if (kb.json) {
		kb_json_array_end(&js);
		kb_json_finish(&js);
	}
	if (ret == KB_OK && faulty)
		return kb_fail(EBADMSG, v->tier_faulty ?
			       "restore the tier's objects from a copy of the destination" :
			       v->damaged.count && v->damaged.count < KB_DAMAGE_MAX ?
			       "the next backup writes the records again, if the broker still has them" :
			       "'kbroker backup --full' makes one that does not rely on them",
			       "backups that failed verification: %zu of %zu", faulty, end - first);
	return ret;
}

static int verify(struct verifying *v)
{
	const char *id = kb_opt_get("backup");
	size_t index = v->archive.count - 1;
	int err;

	if (!v->archive.count && !id && kb_store_has_history(v->archive.store)) {
		kb_remark("the destination has no backup, only a history");
		return check_backups(v, 0, 0);
	}
	if (!v->archive.count)
		return kb_fail(ENOENT, NULL, "there is no backup in %s",
			       v->archive.store->location);
	if (id && kb_archive_find(&v->archive, id, &index))
		return KB_REFUSED;
	if (!id)
		kb_archive_warn_missing(&v->archive);
	err = kb_damage_load(v->archive.store, &v->damaged);
	if (!err && !v->share)
		err = kb_inventory_load(v->archive.store, &v->inventory);
	return err ? kb_archive_refuse(err) : check_backups(v, id || v->share ? index : 0, index + 1);
}

/** kb_backup_verify() - "kbroker backup verify PLACE" */
int kb_backup_verify(int argc, char **argv)
{
	struct verifying v = { .listings = KB_LISTINGS_INIT, .quick = kb_opt_has("quick") };
	struct kb_lock *lock = NULL;
	int ret;

	(void)argc;
	kb_signals_catch();
	ret = kb_workers_jobs(&v.jobs) ?: kb_opt_percent("share", &v.share) ?:
	      kb_archive_open(argv[0], KB_NEEDS_OBJECT, &v.archive);
	if (ret != KB_OK)
		return ret;
	ret = kb_lock_take(v.archive.store, KB_LOCK_READ, &lock) ?: kb_archive_refresh(&v.archive);
	if (ret == KB_OK) {
		ret = verify(&v);
		if (!kb_opt_has("backup") && !kb_interrupted())
			ret = kb_ledger_verify(&v.archive, v.jobs, v.share) ?: ret;
		kb_store_warn_expiry(v.archive.store);
	}
	kb_lock_release(lock);
	kb_listings_clear(&v.listings);
	kb_keys_free(&v.damaged);
	free(v.list);
	free(v.inventory.list);
	kb_archive_close(&v.archive);
	return ret;
}
