// SPDX-License-Identifier: GPL-2.0-only
/*
 * backup_history PARTITIONS HOURS RETENTION-HOURS BYTES: hourly backups without records, in a store in memory
 *
 * Each partition gets BYTES an hour, at most an object's worth. A retention of 0 keeps all. This runs the command's own
 * code for merges, lists and manifests, and prints the mean work of a backup on the last day. It fails if the
 * last backup does not have each offset of the first partition once.
 */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "backup/saving.h"

#define DAY	24

struct kb_state kb;

struct object {
	char *key;
	void *data;
	size_t len;
};

static struct {
	int64_t requests;
	int64_t bytes;
	int64_t records_bytes;
} work;

static const struct kb_saving saving;
static void *objects;
static int64_t retention;

static int compare_keys(const void *a, const void *b)
{
	return strcmp(((const struct object *)a)->key, ((const struct object *)b)->key);
}

static int put(struct kb_store *store, const char *key, const void *data, size_t len)
{
	struct object *object;

	(void)store;
	work.requests++;
	work.bytes += len;
	/* Nothing reads the others, which would take gigabytes. */
	if (!retention && !strstr(key, "/0/"))
		return 0;
	object = kb_alloc(sizeof(*object));
	*object = (struct object) { kb_strdup(key), memcpy(kb_alloc(len), data, len), len };
	return tsearch(object, &objects, compare_keys) ? 0 : -ENOMEM;
}

static int get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	struct object **found = tfind(&(struct object) { (char *)key }, &objects, compare_keys);

	(void)store;
	if (!found || (*found)->len > room)
		abort();
	*len = (*found)->len;
	memcpy(buf, (*found)->data, *len);
	work.requests++;
	work.bytes += *len;
	return 0;
}

static struct kb_store store = { &(const struct kb_store_ops) { .put = put, .get = get }, "memory" };

/* Hour N has offset N. */
static void back_up(const struct kb_tree *tree, int64_t hour, int64_t bytes)
{
	struct kb_saved_partition *part = &tree->saved->parts[tree->index], old = *part;
	struct kb_heir heir = { &saving, *tree, part };
	struct kb_run run = { .end = hour + 1 };

	*part = (struct kb_saved_partition) { retention && hour >= retention ? hour + 1 - retention : 0, hour + 1 };
	if (kb_saving_inherit(&heir, &old))
		abort();
	free(old.runs);
	part->count -= kb_tree_mergeable(part);
	for (run.first = part->count ? part->runs[part->count - 1].end : part->start; run.first <= hour;) {
		run.records = hour + 1 - run.first < KB_OBJECT_BYTES / bytes ? hour + 1 - run.first :
			      KB_OBJECT_BYTES / bytes;
		run.end = run.first + run.records;
		run.bytes = run.records * bytes;
		work.records_bytes += run.bytes;
		kb_partition_add_run(part, &run);
		run.first = run.end;
	}
	if (kb_tree_fold(tree, NULL))
		abort();
}

/* A backup reads the last manifest, and writes its own. */
static void copy_manifest(const struct kb_manifest *manifest)
{
	struct kb_manifest again;
	char why[128], *text;
	size_t len;

	text = kb_manifest_print(manifest, &len);
	if (kb_manifest_parse(text, len, true, &again, why))
		abort();
	work.requests += 2;
	work.bytes += 2 * len;
	kb_manifest_free(&again);
	free(text);
}

static bool is_whole(const struct kb_saved_partition *part)
{
	size_t i;

	for (i = 0; i < part->count; i++)
		if (part->runs[i].level ||
		    (i ? part->runs[i].first != part->runs[i - 1].end : part->runs[i].first > part->start))
			return false;
	return part->count && part->runs[0].end > part->start && part->runs[part->count - 1].end == part->end;
}

int main(int argc, char **argv)
{
	struct kb_tree tree = { &store };
	struct kb_manifest manifest;
	struct kb_saved_topic *saved;
	int64_t hours, bytes, hour, began = 0;

	if (argc != 5)
		return 2;
	hours = atoll(argv[2]);
	retention = atoll(argv[3]);
	bytes = atoll(argv[4]);
	kb_manifest_init(&manifest);
	strcpy(manifest.id, "1-20260101T000000Z-000000");
	manifest.origin = kb_strdup("");
	manifest.host = kb_strdup("");
	manifest.selection = kb_strdup("");
	saved = kb_manifest_add_topic(&manifest);
	saved->topic = (struct kb_topic) { .name = kb_strdup("t"), .partitions = atoi(argv[1]) };
	saved->owner = kb_value_from_id(0, false);
	saved->group = kb_value_from_id(0, true);
	saved->parts = kb_alloc(saved->topic.partitions * sizeof(*saved->parts));
	tree.saved = saved;
	for (hour = 0; hour < hours; hour++) {
		if (hour == hours - DAY) {
			memset(&work, 0, sizeof(work));
			began = kb_mono_ms();
		}
		for (tree.index = 0; tree.index < saved->topic.partitions; tree.index++)
			back_up(&tree, hour, bytes);
		if (hour >= hours - DAY)
			copy_manifest(&manifest);
	}
	printf("requests %" PRId64 " bytes %" PRId64 " ms %" PRId64 " rewritten %.1f", work.requests / DAY,
	       work.bytes / DAY,
	       (kb_mono_ms() - began) / DAY, (double)work.records_bytes / DAY / bytes / saved->topic.partitions);
	tree.index = 0;
	if (kb_tree_unfold(&tree, NULL) || !is_whole(saved->parts))
		return 1;
	printf(" objects %zu\n", saved->parts->count);
	return 0;
}
