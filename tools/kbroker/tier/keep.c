// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The records of tiers that the backups in their place keep; see keep.h.
 *
 * A backup takes its lock before it reads the log starts, and gives it up after it has written its
 * manifest. The locks are listed before the manifests here. So a backup is seen in one of the two,
 * or it begins later and does not refer to records that had left the log by then.
 */
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "backup/format/archive.h"
#include "backup/format/lock.h"
#include "kbroker.h"
#include "tier/keep.h"

#define REFRESH_MS	(30 * 60 * 1000)
#define RETRY_MS	2000
/* A tier id, a slash and a partition */
#define NAME_SIZE	48

/**
 * struct kb_tier_keep - the last look at the place
 * @mutex: guards the rest
 * @place: the store
 * @backups: for the id of each backup that was read, the lowest offsets by "TIER-ID/PARTITION"
 * @locks: the locks of backups
 * @looked: there was a look
 * @looked_ms: when it began
 * @ended_ms: when it ended
 * @err: its result
 * @cause: the text of @err
 */
struct kb_tier_keep {
	pthread_mutex_t mutex;
	struct kb_store *place;
	json_t *backups;
	struct kb_lock_watch locks;
	bool looked;
	int64_t looked_ms;
	int64_t ended_ms;
	int err;
	char *cause;
};

struct kb_tier_keep *kb_tier_keep_new(struct kb_store *place)
{
	struct kb_tier_keep *keep = kb_alloc(sizeof(*keep));

	*keep = (struct kb_tier_keep) { PTHREAD_MUTEX_INITIALIZER, place, json_object() };
	return keep;
}

void kb_tier_keep_free(struct kb_tier_keep *keep)
{
	if (!keep)
		return;
	json_decref(keep->backups);
	free(keep->cause);
	free(keep);
}

static char *name_of(const char *tier_id, int32_t partition, char name[NAME_SIZE])
{
	snprintf(name, NAME_SIZE, "%s/%" PRId32, tier_id, partition);
	return name;
}

static void lower(json_t *starts, const struct kb_tier_range *range, int32_t partition)
{
	char name[NAME_SIZE];
	json_t *known = json_object_get(starts, name_of(range->id, partition, name));

	if (!known || range->start < json_integer_value(known))
		json_object_set_new(starts, name, json_integer(range->start));
}

static json_t *starts_of(const struct kb_manifest *manifest)
{
	json_t *starts = json_object();
	int32_t p;
	size_t t;

	for (t = 0; t < manifest->count; t++) {
		for (p = 0; p < manifest->topics[t].topic.partitions; p++) {
			const struct kb_tier_range *range = &manifest->topics[t].parts[p].tier;

			if (!range->id[0])
				continue;
			lower(starts, range, p);
			lower(starts, range, KB_TIER_KEEP_ANY);
		}
	}
	return starts;
}

/* A manifest never changes, so it is read once. One that is gone keeps nothing. */
static int read_backups(struct kb_tier_keep *keep, const struct kb_archive *archive)
{
	json_t *present = json_object(), *known;
	struct kb_manifest manifest;
	int failure = 0, err;
	size_t i;

	for (i = 0; i < archive->count; i++) {
		known = json_object_get(keep->backups, archive->ids[i]);
		if (known)
			json_object_set(present, archive->ids[i], known);
		if (known || failure)
			continue;
		err = kb_archive_read(archive, i, false, &manifest);
		if (!err)
			json_object_set_new(present, archive->ids[i], starts_of(&manifest));
		else if (err != -ENOENT)
			failure = kb_store_fail(err, "backup %s may need the tier's records: %s",
						archive->ids[i], kb_store_error());
		kb_manifest_free(&manifest);
	}
	json_decref(keep->backups);
	keep->backups = present;
	return failure;
}

static void look(struct kb_tier_keep *keep)
{
	struct kb_archive archive = { keep->place };

	keep->looked = true;
	keep->looked_ms = kb_mono_ms();
	keep->err = kb_lock_watch_backups(keep->place, &keep->locks) ?: kb_archive_list(&archive) ?:
		    read_backups(keep, &archive);
	keep->ended_ms = kb_mono_ms();
	free(keep->cause);
	keep->cause = keep->err ? kb_strdup(kb_store_error()) : NULL;
	kb_archive_forget(&archive);
}

static bool is_outdated(const struct kb_tier_keep *keep, int64_t seen_ms)
{
	if (keep->err)
		return kb_mono_ms() - keep->ended_ms >= RETRY_MS;
	return !keep->looked || keep->looked_ms < seen_ms ||
	       kb_mono_ms() - keep->looked_ms >= REFRESH_MS;
}

int kb_tier_keep_lowest(struct kb_tier_keep *keep, const char *tier_id, int32_t partition,
			int64_t seen_ms, int64_t *lowest)
{
	json_t *starts, *start;
	char name[NAME_SIZE];
	const char *id;
	int err;

	name_of(tier_id, partition, name);
	pthread_mutex_lock(&keep->mutex);
	if (is_outdated(keep, seen_ms))
		look(keep);
	err = keep->err ? kb_store_fail(keep->err, "%s", keep->cause) : 0;
	*lowest = err ? 0 : KB_TIER_KEEP_NOTHING;
	json_object_foreach(keep->backups, id, starts) {
		start = json_object_get(starts, name);
		if (start && json_integer_value(start) < *lowest)
			*lowest = json_integer_value(start);
	}
	pthread_mutex_unlock(&keep->mutex);
	return err;
}
