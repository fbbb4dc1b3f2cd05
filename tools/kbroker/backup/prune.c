// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker backup prune". Nothing is removed before all backups that stay were read. Manifests go before
 * objects, so that an interruption leaves no backup with holes.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "backup/archive.h"
#include "backup/commands.h"
#include "backup/lock.h"
#include "kbroker.h"

/**
 * struct series - the backups of one broker or cluster with the same choice of topics
 * @like: only its origin and its selection are set
 * @kept: how many stay so far
 */
struct series {
	struct kb_manifest like;
	int64_t kept;
};

/**
 * struct pruning - state of the command
 * @archive: the store
 * @lock: NULL with --dry-run
 * @inventory: its objects; those that stay are marked
 * @keep: --keep, or 0
 * @keep_ms: --keep-for, or -1
 * @doomed: for each backup: it is to be removed
 * @series: those that were met
 * @series_count: how many
 * @garbage: the keys that no backup needs
 * @garbage_count: how many
 * @bytes: their size
 */
struct pruning {
	struct kb_archive archive;
	struct kb_lock *lock;
	struct kb_inventory inventory;
	int64_t keep;
	int64_t keep_ms;
	bool *doomed;
	struct series *series;
	size_t series_count;
	char **garbage;
	size_t garbage_count;
	uint64_t bytes;
};

static struct series *series_of(struct pruning *p, const struct kb_manifest *manifest)
{
	size_t i;

	for (i = 0; i < p->series_count; i++)
		if (kb_manifests_alike(&p->series[i].like, manifest))
			return &p->series[i];
	p->series = kb_realloc(p->series, ++p->series_count * sizeof(*p->series));
	p->series[i] = (struct series) {
		.like.origin = kb_strdup(manifest->origin), .like.selection = kb_strdup(manifest->selection),
	};
	return &p->series[i];
}

/* Called for the newest backup first */
static bool stays(struct pruning *p, const struct kb_manifest *manifest)
{
	struct series *series = series_of(p, manifest);
	bool young = p->keep_ms >= 0 && manifest->started >= kb_now_ms() - p->keep_ms;
	bool keep = (!p->keep && p->keep_ms < 0) || !series->kept || series->kept < p->keep || young;

	series->kept += keep;
	return keep;
}

static void mark_objects(struct pruning *p, const struct kb_saved_topic *saved)
{
	char key[KB_KEY_SIZE];
	int32_t index;
	size_t i;

	for (index = 0; index < saved->topic.partitions; index++) {
		for (i = 0; i < saved->parts[index].count; i++) {
			struct kb_stored *stored;

			stored = kb_inventory_find(&p->inventory,
						   kb_run_key(saved, index, &saved->parts[index].runs[i], key));
			if (stored)
				stored->mark = 1;
		}
	}
}

static int choose_backups(struct pruning *p)
{
	struct kb_manifest manifest;
	const char *id;
	size_t i, t;
	int err;

	p->doomed = kb_alloc(p->archive.count * sizeof(*p->doomed));
	for (i = 0; (id = kb_opt_nth("backup", i)); i++) {
		if (kb_archive_find(&p->archive, id, &t))
			return KB_REFUSED;
		p->doomed[t] = true;
	}
	for (i = p->archive.count; i--;) {
		if (p->doomed[i])
			continue;
		err = kb_interrupted() ? -EINTR : kb_archive_read(&p->archive, i, true, &manifest);
		if (err == -EINTR)
			return kb_archive_refuse(err);
		if (err)
			return kb_fail(err, "if that backup is lost, remove it with 'kbroker backup prune --backup ID'",
				       "nothing was removed: %s", kb_store_error());
		p->doomed[i] = !stays(p, &manifest);
		for (t = 0; !p->doomed[i] && t < manifest.count; t++)
			mark_objects(p, &manifest.topics[t]);
		kb_manifest_free(&manifest);
	}
	return KB_OK;
}

static int take_garbage(void *arg, const char *key, uint64_t size, int64_t modified_ms)
{
	struct pruning *p = arg;
	const struct kb_stored *stored = kb_inventory_find(&p->inventory, key);

	(void)modified_ms;
	if (stored ? stored->mark : !kb_key_is_unfinished(key))
		return 0;
	if (p->garbage_count % 1024 == 0)
		p->garbage = kb_realloc(p->garbage, (p->garbage_count + 1024) * sizeof(*p->garbage));
	p->garbage[p->garbage_count++] = kb_strdup(key);
	p->bytes += size;
	return 0;
}

static int may_remove(struct pruning *p)
{
	return kb_interrupted() ? -EINTR : kb_lock_check(p->lock);
}

static int remove_all(struct pruning *p)
{
	struct kb_store *store = p->archive.store;
	struct kb_progress progress;
	int err = 0;
	size_t i;

	for (i = 0; i < p->archive.count && !err; i++)
		if (p->doomed[i])
			err = may_remove(p) ?: kb_archive_remove(&p->archive, p->archive.ids[i]);
	kb_progress_start(&progress, "prune");
	for (i = 0; i < p->garbage_count && !err; i++) {
		int64_t left_ms = i ? (int64_t)((kb_mono_ms() - progress.started_ms) * (p->garbage_count - i) / i) : -1;
		char left[24];

		kb_progress_update(&progress, i, p->garbage_count, "%s left", kb_human_span(left_ms, left));
		err = may_remove(p) ?: store->ops->remove(store, p->garbage[i]);
	}
	kb_progress_end(&progress);
	return err;
}

static void print_json(const struct pruning *p)
{
	struct kb_json js;
	int removed;
	size_t i;

	kb_json_init(&js, stdout, true);
	kb_json_object(&js, NULL);
	kb_json_bool(&js, "dry_run", !p->lock);
	for (removed = 0; removed < 2; removed++) {
		kb_json_array(&js, removed ? "removed" : "kept");
		for (i = 0; i < p->archive.count; i++)
			if (p->doomed[i] == removed)
				kb_json_string(&js, NULL, p->archive.ids[i]);
		kb_json_array_end(&js);
	}
	kb_json_u64(&js, "removed_objects", p->garbage_count);
	kb_json_u64(&js, "removed_bytes", p->bytes);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

static void print_text(const struct pruning *p)
{
	const char *verb = p->lock ? "removed" : "would remove";
	size_t kept = 0, i;
	char size[16];

	for (i = 0; i < p->archive.count; i++) {
		if (p->doomed[i])
			printf("%s backup %s\n", verb, p->archive.ids[i]);
		kept += !p->doomed[i];
	}
	printf("%s %zu object%s, %s; %zu backup%s\n", verb, p->garbage_count, p->garbage_count == 1 ? "" : "s",
	       kb_human_bytes(p->bytes, size), kept, kept == 1 ? " stays" : "s stay");
}

static int prune(struct pruning *p)
{
	struct kb_store *store = p->archive.store;
	int err;

	if (!kb_opt_has("dry-run") && (kb_lock_take(store, true, &p->lock) || kb_archive_refresh(&p->archive)))
		return KB_REFUSED;
	err = kb_inventory_load(store, &p->inventory);
	if (!err && choose_backups(p))
		return KB_REFUSED;
	err = err ?: store->ops->list(store, KB_KEY_RECORDS, take_garbage, p) ?:
	      store->ops->list(store, KB_KEY_MANIFESTS, take_garbage, p);
	if (!err && p->lock)
		err = remove_all(p);
	if (err)
		return kb_archive_refuse(err);
	if (kb.json)
		print_json(p);
	else if (!kb.quiet)
		print_text(p);
	return KB_OK;
}

/** kb_backup_prune() - "kbroker backup prune PLACE" */
int kb_backup_prune(int argc, char **argv)
{
	const char *span = kb_opt_get("keep-for");
	struct pruning p = { .keep_ms = -1 };
	int ret;

	(void)argc;
	kb_signals_catch();
	/* A bare number means milliseconds, and "6m" minutes, which would remove nearly all backups. */
	if (span && !span[strspn(span, "0123456789 ")])
		return kb_usage("--keep-for: '%s' needs a unit, as in 12h or 30d", span);
	ret = kb_opt_s64("keep", 1, INT32_MAX, &p.keep) ?: kb_opt_ms("keep-for", 0, INT64_MAX / 2, &p.keep_ms);
	if (ret == KB_OK && span && p.keep_ms < 3600 * 1000)
		return kb_usage("--keep-for: '%s' is less than an hour; give hours or days, as in 12h or 180d", span);
	ret = ret ?: kb_archive_open(argv[0], false, &p.archive);
	if (ret != KB_OK)
		return ret;
	ret = prune(&p);
	kb_lock_release(p.lock);
	while (p.series_count)
		kb_manifest_free(&p.series[--p.series_count].like);
	while (p.garbage_count)
		free(p.garbage[--p.garbage_count]);
	free(p.series);
	free(p.garbage);
	free(p.doomed);
	free(p.inventory.list);
	kb_archive_close(&p.archive);
	return ret;
}
