// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker tier verify": reads the objects that count, and names the offsets that are missing or
 * damaged. The service may upload and delete meanwhile, so a partition that seems to have a fault
 * is listed again before that is reported.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/workers.h"
#include "cli/json.h"
#include "tier/commands.h"
#include "tier/lineage.h"
#include "tier/overview.h"

#define HINT_LOST \
	"restore the objects from a copy of the store, or discard their records with " \
	"'kbroker partition delete-records'"

/**
 * struct range - the offsets that a partition must have in the store
 * @kept: the first one that a backup may need
 * @start: the log start
 * @end: the offset after the last one
 */
struct range {
	int64_t kept;
	int64_t start;
	int64_t end;
};

/**
 * struct verifying - state of the command
 * @tiers: the place
 * @jobs: --jobs
 * @js: the document of --json
 * @workers: the threads
 * @tier: the tier that is being checked
 * @objects: the number of its objects that were checked
 * @faults: the number of its faults
 * @folder: the partition that is being checked
 * @index: its objects
 * @wanted: the places in @index of those to read
 * @count: number of @wanted
 * @next: the first of @wanted that no thread has taken
 * @causes: for each object of @index, why it cannot be read, or NULL
 * @unreadable: one of @causes is set
 */
struct verifying {
	struct kb_tiers tiers;
	int jobs;
	struct kb_json js;
	struct kb_workers workers;
	const struct kb_tier_entry *tier;
	size_t objects;
	size_t faults;
	struct kb_tier_folder folder;
	struct kb_tier_index index;
	size_t *wanted;
	size_t count;
	atomic_size_t next;
	char **causes;
	atomic_bool unreadable;
};

/* Only a broker knows of a loss at the end, and whose objects count. */
static int ask_broker(struct verifying *v, struct kb_tier_replica *replica)
{
	*replica = (struct kb_tier_replica) { .local_start = -1, .remote_end = -1, .start = -1 };
	if (v->tier->use != KB_TIER_IN_USE || v->folder.partition >= v->tier->user->partitions)
		return KB_OK;
	return kb_tier_replica_load(&v->tiers.nl, v->tier->name, v->folder.partition, replica);
}

/* Objects appear before the broker's end moves, and vanish after its start has moved. */
static int load(struct verifying *v, struct kb_tier_index *index, struct range *range)
{
	const struct kb_tier_marker *marker;
	struct kb_tier_replica before, after;
	int err;

	if (ask_broker(v, &before))
		return KB_REFUSED;
	kb_tier_history_free(&before.history);
	err = kb_tier_index_load(&v->folder, index);
	if (err)
		return kb_tiers_refuse(err);
	if (ask_broker(v, &after))
		return KB_REFUSED;
	marker = kb_tier_index_marker(index);
	range->end = before.local_start >= 0 ? MAX(before.local_start, before.remote_end) :
		     kb_tier_index_end(index);
	index->history = after.history;
	index->history_end = range->end;
	kb_tier_index_follow(index);
	range->start = after.start >= 0 ? after.start : marker ? marker->start :
		       index->piece_count ? index->pieces[0].first : range->end;
	range->kept = marker && marker->kept < range->start ? marker->kept : range->start;
	return KB_OK;
}

static void work(void *arg)
{
	struct kb_buffer buffer = { 0 };
	struct verifying *v = arg;
	size_t i;

	while (kb_workers_go_on(&v->workers) && (i = v->next++) < v->count) {
		const struct kb_tier_object *object = &v->index.objects[v->wanted[i]];
		int err = kb_tier_object_read(&v->folder, object, &buffer);

		v->workers.done += object->bytes;
		v->workers.bytes += object->bytes;
		if (kb_run_is_lost(v->folder.store, err) ||
		    kb_run_is_archived(v->folder.store, err)) {
			v->causes[v->wanted[i]] = kb_strdup(kb_store_error());
			v->unreadable = true;
		} else if (err) {
			kb_workers_stop(&v->workers, kb_tiers_refuse(err));
		}
	}
	free(buffer.data);
}

static int read_objects(struct verifying *v, const struct range *range)
{
	const struct kb_tier_index *index = &v->index;
	bool *taken = kb_alloc(index->count + 1);

	v->workers = (struct kb_workers)KB_WORKERS_INIT;
	v->wanted = kb_alloc((index->count + 1) * sizeof(*v->wanted));
	v->causes = kb_alloc((index->count + 1) * sizeof(*v->causes));
	v->count = 0;
	v->next = 0;
	v->unreadable = false;
	for (size_t i = kb_tier_index_seek(index, range->kept);
	     i < index->piece_count && index->pieces[i].first < range->end; i++) {
		size_t object = index->pieces[i].object;

		if (taken[object])
			continue;
		taken[object] = true;
		v->wanted[v->count++] = object;
		v->workers.total += index->objects[object].bytes;
	}
	free(taken);
	v->objects += v->count;
	if (!v->count || kb_opt_has("quick"))
		return KB_OK;
	return kb_workers_run(&v->workers, v->jobs, "verify", work, v);
}

static void report(struct verifying *v, int64_t first, int64_t end, const char *cause)
{
	v->faults++;
	kb_fail(EBADMSG, NULL, "offsets %" PRId64 " to %" PRId64 " of %s partition %" PRId32
		" are %s%s", first, end - 1, v->tier->name ?: v->folder.id, v->folder.partition,
		cause ? "unreadable: " : "missing", cause ?: "");
	if (!kb.json)
		return;
	kb_json_object(&v->js, NULL);
	kb_json_s64(&v->js, "partition", v->folder.partition);
	kb_json_s64(&v->js, "first", first);
	kb_json_s64(&v->js, "end", end);
	kb_json_string(&v->js, "fault", cause ? "unreadable" : "missing");
	kb_json_object_end(&v->js);
}

/* Has the piece that was read kept its object in the second listing @now? */
static bool still_counts(const struct verifying *v, const struct kb_tier_piece *piece,
			 const struct kb_tier_index *now)
{
	const struct kb_tier_object *object = &v->index.objects[piece->object];

	for (size_t i = kb_tier_index_seek(now, piece->first);
	     i < now->piece_count && now->pieces[i].first < piece->end; i++) {
		const struct kb_tier_object *other = &now->objects[now->pieces[i].object];

		if (!kb_tier_writer_compare(object->writer, other->writer) &&
		    !memcmp(object->digest, other->digest, sizeof(object->digest)))
			return true;
	}
	return false;
}

static int report_faults(struct verifying *v, int64_t end)
{
	struct kb_tier_index now = { 0 };
	struct kb_tier_piece hole;
	struct range range;
	int ret = load(v, &now, &range);

	if (ret == KB_OK) {
		end = range.end < end ? range.end : end;
		for (int64_t at = range.start; kb_tier_index_hole(&now, at, end, &hole);
		     at = hole.end)
			report(v, hole.first, hole.end, NULL);
		for (size_t i = kb_tier_index_seek(&v->index, range.kept);
		     i < v->index.piece_count && v->index.pieces[i].first < end; i++) {
			const struct kb_tier_piece *piece = &v->index.pieces[i];

			if (v->causes[piece->object] && still_counts(v, piece, &now))
				report(v, piece->first, piece->end, v->causes[piece->object]);
		}
	}
	kb_tier_index_free(&now);
	return ret;
}

static int check_partition(struct verifying *v)
{
	struct kb_tier_piece hole;
	struct range range;
	int ret;

	v->index = (struct kb_tier_index) { 0 };
	ret = load(v, &v->index, &range);
	if (ret == KB_OK) {
		ret = read_objects(v, &range);
		if (ret == KB_OK &&
		    (v->unreadable || kb_tier_index_hole(&v->index, range.start, range.end, &hole)))
			ret = report_faults(v, range.end);
		for (size_t i = 0; i < v->index.count; i++)
			free(v->causes[i]);
		free(v->causes);
		free(v->wanted);
	}
	kb_tier_index_free(&v->index);
	return ret ?: kb_interrupted() ? kb_fail(EINTR, NULL, "interrupted") : KB_OK;
}

static void begin_tier(struct verifying *v)
{
	const struct kb_tier_entry *tier = v->tier;

	v->objects = 0;
	v->faults = 0;
	v->folder = (struct kb_tier_folder) { .store = v->tiers.store };
	snprintf(v->folder.id, sizeof(v->folder.id), "%s", tier->folder->id);
	if (tier->file_error && tier->folder->objects) {
		v->faults++;
		kb_fail(EBADMSG, tier->use == KB_TIER_IN_USE ?
			"the service writes it again when it starts" : NULL,
			"the file 'topic' of the tier %s is %s", v->folder.id,
			tier->file_error == -ENOENT ? "missing" : "corrupt");
	}
	if (!kb.json)
		return;
	kb_json_object(&v->js, NULL);
	if (tier->name)
		kb_json_name(&v->js, "topic", tier->name);
	else
		kb_json_null(&v->js, "topic");
	kb_json_string(&v->js, "id", v->folder.id);
	kb_json_array(&v->js, "lost");
}

static int check_tier(struct verifying *v)
{
	const char *name = v->tier->name ?: "-";
	int ret = KB_OK;

	begin_tier(v);
	for (; ret == KB_OK && v->folder.partition < v->tier->partitions; v->folder.partition++)
		ret = check_partition(v);
	if (kb.json) {
		kb_json_array_end(&v->js);
		kb_json_u64(&v->js, "objects", v->objects);
		kb_json_bool(&v->js, "whole", ret == KB_OK && !v->faults);
		kb_json_object_end(&v->js);
	} else if (v->faults) {
		printf("%s (tier %s): %zu fault%s\n", name, v->folder.id, v->faults,
		       v->faults == 1 ? "" : "s");
	} else if (ret == KB_OK && !kb.quiet) {
		printf("%s (tier %s): %s, %zu object%s\n", name, v->folder.id,
		       kb_opt_has("quick") ? "no offset is missing" : "whole", v->objects,
		       v->objects == 1 ? "" : "s");
	}
	return ret;
}

static int refuse(const struct kb_tier_entry *former, size_t faulty, size_t checked)
{
	char *hint = !former ? NULL :
		kb_asprintf("%s may have lost its %s; 'kbroker tier attach --as NAME -- %s' %s",
			    former->name, KB_CONFIG_TIER_ID, former->folder->id,
			    "makes its former tier readable as another topic");
	int ret = kb_fail(EBADMSG, hint ?: HINT_LOST, "tiers that failed verification: %zu of %zu",
			  faulty, checked);

	free(hint);
	return ret;
}

static int verify(struct verifying *v)
{
	const struct kb_tiers *tiers = &v->tiers;
	const struct kb_tier_entry *former = NULL;
	size_t checked = 0, faulty = 0;
	bool has_objects = false;
	int ret = KB_OK;

	kb_json_init(&v->js, stdout, true);
	if (kb.json)
		kb_json_array(&v->js, NULL);
	for (size_t i = 0; ret == KB_OK && i < tiers->count; i++) {
		v->tier = &tiers->list[i];
		has_objects |= v->tier->folder->objects > 0;
		if (v->tier->freeing || !kb_tiers_is_chosen(v->tier))
			continue;
		ret = check_tier(v);
		checked++;
		faulty += v->faults > 0;
		if (v->faults && !former)
			former = kb_tiers_find_former(tiers, v->tier);
	}
	if (kb.json) {
		kb_json_array_end(&v->js);
		kb_json_finish(&v->js);
	}
	kb_store_warn_expiry(tiers->store);
	if (ret == KB_OK && tiers->owner_error && has_objects)
		ret = kb_fail(EBADMSG, "'kbroker tier own' writes it again",
			      "%s/" KB_TIER_OWNER_KEY " is %s", tiers->store->location,
			      tiers->owner_error == -ENOENT ? "missing" : "corrupt");
	if (faulty)
		return refuse(former, faulty, checked);
	if (ret == KB_OK && !checked)
		kb_remark("%s has no tier to check", tiers->store->location);
	return ret;
}

/** kb_tier_verify() - "kbroker tier verify [PLACE]" */
int kb_tier_verify(int argc, char **argv)
{
	struct verifying v = { 0 };
	int ret;

	kb_signals_catch();
	ret = kb_workers_jobs(&v.jobs) ?: kb_tiers_open(&v.tiers, argc ? argv[0] : NULL, false) ?:
	      kb_tiers_load(&v.tiers) ?: kb_tiers_check_choice(&v.tiers) ?: verify(&v);
	kb_tiers_close(&v.tiers);
	return ret;
}
