// SPDX-License-Identifier: GPL-2.0-only
/* "kbroker backup verify": reads each object once, however many backups have it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "backup/archive.h"
#include "backup/commands.h"
#include "backup/crew.h"

/* struct kb_stored.mark */
enum { UNREAD, WHOLE, DAMAGED };

/**
 * struct verifying - state of the command
 * @archive: the store
 * @inventory: its objects
 * @jobs: --jobs
 * @quick: --quick
 * @crew: the threads
 * @manifest: the backup that is being checked
 * @topic: with @partition and @run: its next object
 * @partition: see @topic
 * @run: see @topic
 * @objects: its objects so far
 * @faults: those of them that are missing or damaged
 */
struct verifying {
	struct kb_archive archive;
	struct kb_inventory inventory;
	int jobs;
	bool quick;
	struct kb_crew crew;
	struct kb_manifest manifest;
	size_t topic;
	int32_t partition;
	size_t run;
	size_t objects;
	atomic_size_t faults;
};

struct object {
	const struct kb_saved_topic *saved;
	int32_t partition;
	const struct kb_run *run;
	char key[KB_KEY_SIZE];
	struct kb_stored *stored;
};

static bool next_object(struct verifying *v, struct object *object)
{
	for (; v->topic < v->manifest.count; v->topic++, v->partition = 0) {
		const struct kb_saved_topic *saved = &v->manifest.topics[v->topic];

		for (; v->partition < saved->topic.partitions; v->partition++, v->run = 0) {
			if (v->run == saved->parts[v->partition].count)
				continue;
			*object = (struct object) { saved, v->partition, &saved->parts[v->partition].runs[v->run++] };
			kb_run_key(saved, v->partition, object->run, object->key);
			object->stored = kb_inventory_find(&v->inventory, object->key);
			return true;
		}
	}
	v->run = 0;
	return false;
}

/* Returns 0, or an errno with kb_store_error(). */
static int check(struct verifying *v, const struct object *object, struct kb_buffer *buffer)
{
	struct kb_store *store = v->archive.store;
	struct kb_stored *stored = object->stored;
	int err;

	if (stored && stored->mark == DAMAGED)
		return kb_store_fail(-EBADMSG, "%s/%s is damaged", store->location, object->key);
	if (stored && stored->bytes == object->run->bytes && (stored->mark == WHOLE || v->quick))
		return 0;
	err = kb_run_read(store, object->key, object->run, buffer);
	v->crew.done += object->run->bytes;
	v->crew.bytes += object->run->bytes;
	if (stored && err != -ENOENT)
		stored->mark = err ? DAMAGED : WHOLE;
	return err;
}

static void work(void *arg)
{
	struct kb_buffer buffer = { 0 };
	struct verifying *v = arg;
	struct object object;
	bool found;
	int err;

	while (kb_crew_goes_on(&v->crew)) {
		pthread_mutex_lock(&v->crew.mutex);
		found = next_object(v, &object);
		v->objects += found;
		pthread_mutex_unlock(&v->crew.mutex);
		if (!found)
			break;
		err = check(v, &object, &buffer);
		if (kb_run_is_lost(v->archive.store, err)) {
			v->faults++;
			kb_crew_say(&v->crew, kb_fail(err, NULL, "backup %s lacks offsets %" PRId64 " to %" PRId64
						      " of %s partition %" PRId32 ": %s", v->manifest.id,
						      object.run->first, object.run->end - 1, object.saved->topic.name,
						      object.partition, kb_store_error()));
		} else if (err) {
			kb_crew_stop(&v->crew, kb_archive_refuse(err));
		}
	}
	free(buffer.data);
}

static int check_objects(struct verifying *v)
{
	struct object object;

	v->crew = (struct kb_crew)KB_CREW_INIT;
	for (v->topic = 0; next_object(v, &object);)
		if (!object.stored || object.stored->mark == UNREAD)
			v->crew.total += object.run->bytes;
	v->topic = 0;
	return kb_crew_run(&v->crew, v->jobs, "verify", work, v);
}

static void print_verdict(const struct verifying *v, const char *id, bool readable, struct kb_json *js)
{
	if (kb.json) {
		kb_json_object(js, NULL);
		kb_json_string(js, "id", id);
		kb_json_bool(js, "whole", readable && !v->faults);
		kb_json_bool(js, "manifest_readable", readable);
		kb_json_u64(js, "objects", v->objects);
		kb_json_u64(js, "faulty_objects", v->faults);
		kb_json_object_end(js);
	} else if (!readable) {
		printf("backup %s: its manifest cannot be read\n", id);
	} else if (v->faults) {
		printf("backup %s: missing or damaged objects: %zu of %zu\n", id, (size_t)v->faults, v->objects);
	} else if (!kb.quiet) {
		printf("backup %s: whole, %zu object%s\n", id, v->objects, v->objects == 1 ? "" : "s");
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
		return kb_fail(EBADMSG, "'kbroker backup --full' makes one that does not rely on them",
			       "backups that are not whole: %zu of %zu", faulty, end - first);
	return ret;
}

/** kb_backup_verify() - "kbroker backup verify PLACE" */
int kb_backup_verify(int argc, char **argv)
{
	struct verifying v = { .quick = kb_opt_has("quick") };
	const char *id = kb_opt_get("backup");
	size_t index = 0;
	int ret, err;

	(void)argc;
	ret = kb_crew_jobs(&v.jobs) ?: kb_archive_open(argv[0], false, &v.archive);
	if (ret != KB_OK)
		return ret;
	if (id)
		ret = kb_archive_find(&v.archive, id, &index);
	if (ret == KB_OK) {
		err = kb_inventory_load(v.archive.store, &v.inventory);
		ret = err ? kb_archive_refuse(err) : check_backups(&v, index, id ? index + 1 : v.archive.count);
	}
	free(v.inventory.list);
	kb_archive_close(&v.archive);
	return ret;
}
