// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Restoring tiered topics. If its tier is in the place, a topic is attached to it: it gets the tier
 * id, and the leaders' services let the empty logs begin where the tier ends. The restore then
 * writes only what the tier lacks. Any other topic is written whole, and begins a tier of its own.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/restore/restoring.h"
#include "backup/source.h"
#include "cli/served.h"
#include "tier/topic_file.h"

/* How long no further partition may be attached */
#define PATIENCE_MS	90000
/* A shorter wait is not worth a remark. */
#define QUIET_MS	5000
#define PAUSE_MS	50

static struct kb_tier_folder folder_of(const struct kb_restoring *r, const char *id, int32_t p)
{
	return kb_tier_folder_at(r->archive.store, id, p);
}

static bool is_tiered(const struct kb_restore_target *target)
{
	const struct kb_config *enable;

	enable = kb_config_list_find(&target->configs, KB_CONFIG_TIER_ENABLE);
	return enable && enable->value && !strcasecmp(enable->value, "true");
}

/* Does the command line have @option for the config @name? */
static bool is_given(const char *option, const char *name)
{
	const char *text;
	size_t i;

	for (i = 0; (text = kb_opt_nth(option, i)); i++)
		if (strcspn(text, "=") == strlen(name) && !strncmp(text, name, strlen(name)))
			return true;
	return false;
}

int kb_restore_check_tier_options(void)
{
	if (is_given("config", KB_CONFIG_TIER_ID))
		return kb_usage("--config: the command sets " KB_CONFIG_TIER_ID " automatically");
	return KB_OK;
}

const struct kb_topic *kb_restore_tier_user(const struct kb_restoring *r, const char *id)
{
	char own[KB_TIER_ID_SIZE];
	size_t i;

	for (i = 0; i < r->catalog.count; i++)
		if (!strcmp(kb_tier_id_of(&r->catalog.list[i], own), id))
			return &r->catalog.list[i];
	return NULL;
}

/* ---- the choice between attaching and writing ---- */

/* A partition that the backup could not read has no id. Returns NULL without one, or with two. */
static const char *saved_id(const struct kb_saved_topic *saved)
{
	const char *id = NULL;
	int32_t p;

	for (p = 0; p < saved->topic.partitions; p++) {
		const char *own = saved->parts[p].tier.id;

		if (*own && id && strcmp(id, own))
			return NULL;
		id = *own ? own : id;
	}
	return id;
}

/* The service does not fill a hole in the tier, and lets no log begin below what is kept. */
static bool has_enough(const struct kb_tier_index *index, const struct kb_saved_partition *part)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);
	int64_t needed = MAX(part->end, marker ? marker->start : 0);
	struct kb_tier_piece hole;

	return (!marker || marker->kept <= part->start) &&
	       !kb_tier_index_hole(index, MAX(part->start, part->tier.end),
				   MIN(needed, kb_tier_index_end(index)), &hole);
}

/* The log can have been cut and written again since the backup. */
static int compare_ends(struct kb_restoring *r, const struct kb_saved_topic *saved,
			const struct kb_tier_folder *folder, const struct kb_tier_index *index,
			bool *same)
{
	const struct kb_saved_partition *part = &saved->parts[folder->partition];
	struct kb_saved_partition tier = { .end = MIN(part->end, kb_tier_index_end(index)) };
	size_t i = kb_tier_index_seek(index, tier.end - 1);
	int ret;

	if (tier.end <= part->start || i == index->piece_count)
		return KB_OK;
	if (tier.end <= part->tier.end &&
	    index->objects[index->pieces[i].object].writer.generation <= part->tier.generation)
		return KB_OK;
	tier.start = MAX(part->start, index->pieces[i].first);
	ret = kb_listings_runs(&r->listings, folder, &tier);
	ret = ret ? kb_archive_refuse(ret) :
	      kb_restore_same_end(r, saved, folder->partition, &tier, same);
	free(tier.runs);
	return ret;
}

/* Sets *@why to a reason against attaching any topic to the tier @id, or to NULL. */
static int check_tier(struct kb_restoring *r, const char *id, int32_t *partitions, const char **why)
{
	struct kb_store *store = r->archive.store;
	struct kb_tombstone stone = { 0 };
	struct kb_topic_file file;
	int err = kb_topic_file_read(store, id, &file);

	*partitions = err ? 0 : MIN(file.topic.partitions, KBROKER_TOPIC_PARTITIONS_MAX);
	kb_topic_file_free(&file);
	if (!err || kb_run_is_lost(store, err))
		err = kb_tombstone_read(store, id, &stone);
	*why = err == -ENOKEY || err == -EKEYREJECTED ? "its tier has a different key" :
	       kb_restore_tier_user(r, id) ? "another topic uses its tier" :
	       !err && stone.freeing ? "its tier is being deleted" : NULL;
	return err && !*why && !kb_run_is_lost(store, err) ? kb_archive_refuse(err) : KB_OK;
}

/* Sets *@why to a reason against attaching @saved, unless there is one already. */
static int check_partitions(struct kb_restoring *r, const struct kb_saved_topic *saved,
			    const char *id, const char **why)
{
	const struct kb_tier_index *index;
	bool same = true;
	int32_t p;
	int err;

	for (p = 0; p < saved->topic.partitions && !*why; p++) {
		struct kb_tier_folder folder = folder_of(r, id, p);

		err = kb_interrupted() ? -EINTR : kb_listings_get(&r->listings, &folder, &index);
		if (err)
			return kb_archive_refuse(err);
		if (!has_enough(index, &saved->parts[p]))
			*why = "its tier lacks records that the backup has";
		else if (compare_ends(r, saved, &folder, index, &same))
			return KB_REFUSED;
		else if (!same)
			*why = "its tier's records differ from the backup";
	}
	return KB_OK;
}

/* Another server can have a bucket of the same name. Sets *@why unless a partition has objects. */
static int check_objects(struct kb_restoring *r, const struct kb_saved_topic *saved, const char *id,
			 const char **why)
{
	const struct kb_tier_index *index;

	for (int32_t p = 0; p < saved->topic.partitions; p++) {
		struct kb_tier_folder folder = folder_of(r, id, p);
		int err = kb_listings_get(&r->listings, &folder, &index);

		if (err || index->count)
			return err ? kb_archive_refuse(err) : KB_OK;
	}
	*why = "its tier is not in this destination";
	return KB_OK;
}

/* Partitions that were added after the backup come back from the tier alone. */
static int add_partitions(struct kb_restoring *r, struct kb_restore_target *target, const char *id,
			  int32_t count)
{
	struct kb_saved_topic *saved = &r->manifest.topics[target->saved - r->manifest.topics];
	const struct kb_tier_marker *marker;
	const struct kb_tier_index *index;

	if (count <= saved->topic.partitions)
		return KB_OK;
	saved->parts = kb_realloc(saved->parts, count * sizeof(*saved->parts));
	target->ends = kb_realloc(target->ends, count * sizeof(*target->ends));
	while (saved->topic.partitions < count) {
		struct kb_tier_folder folder = folder_of(r, id, saved->topic.partitions);
		int err = kb_listings_get(&r->listings, &folder, &index);
		int64_t start;

		if (err)
			return kb_archive_refuse(err);
		marker = kb_tier_index_marker(index);
		start = marker ? marker->start : 0;
		target->ends[folder.partition] = start;
		saved->parts[saved->topic.partitions++] =
			(struct kb_saved_partition) { .start = start, .end = start };
	}
	return KB_OK;
}

int kb_restore_take_tier(struct kb_restoring *r, struct kb_restore_target *target, const char *id)
{
	int32_t count = target->saved->topic.partitions, p;
	const struct kb_tier_index *index;
	struct kb_tier_piece hole;

	kb_config_list_put(&target->configs, KB_CONFIG_TIER_ID, id, false);
	target->attaches = kb_alloc(count * sizeof(*target->attaches));
	for (p = 0; p < count; p++) {
		struct kb_tier_folder folder = folder_of(r, id, p);
		int err = kb_listings_get(&r->listings, &folder, &index);
		int64_t end = err ? 0 : kb_tier_index_end(index);

		if (err)
			return kb_archive_refuse(err);
		target->attaches[p] = index->piece_count;
		if (kb_tier_index_hole(index, target->saved->parts[p].start, end, &hole))
			kb_restore_lacks(r, "offsets %" PRId64 " to %" PRId64 " of %s partition %"
					 PRId32 ": they are missing in its tier", hole.first,
					 hole.end - 1, target->name, p);
	}
	return KB_OK;
}

/* An earlier run has made the choice, and the topic shows it. */
static int plan_begun(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_topic *there = kb_catalog_find(&r->catalog, target->name);
	const char *known = saved_id(target->saved);
	char id[KB_TIER_ID_SIZE];

	if (!known || strcmp(kb_tier_id_of(there, id), known))
		return KB_OK;
	return add_partitions(r, target, id, there->partitions) ?:
	       kb_restore_take_tier(r, target, id);
}

static int plan_new(struct kb_restoring *r, struct kb_restore_target *target, const char *location)
{
	const char *known = saved_id(target->saved), *why;
	char id[KB_TIER_ID_SIZE];
	int32_t count = 0;

	if (!known || r->until != KB_UNTIL_NONE ||
	    strcmp(target->name, target->saved->topic.name) ||
	    is_given("delete-config", KB_CONFIG_TIER_ID))
		return KB_OK;
	strcpy(id, known);
	if (!kb_is_tier_place(r->archive.store, location))
		why = "the broker's remote storage is in another location";
	else if (check_tier(r, id, &count, &why) || check_partitions(r, target->saved, id, &why) ||
		 (!why && !count && check_objects(r, target->saved, id, &why)))
		return KB_REFUSED;
	if (why) {
		kb_remark("all records of topic %s are downloaded, because %s", target->name, why);
		return KB_OK;
	}
	kb_remark("topic %s is attached to its tier, which may have newer records than the backup",
		  target->name);
	return add_partitions(r, target, id, count) ?: kb_restore_take_tier(r, target, id);
}

static void plan_untiered(struct kb_restore_target *target)
{
	kb_warn_hint("set that config, and then the topic's remote.storage.enable",
		     "topic %s keeps all its records on the disk, because the broker has no %s",
		     target->name, KB_CONFIG_TIER_LOCATION);
	kb_config_list_put(&target->configs, KB_CONFIG_TIER_ENABLE, "false", true);
}

int kb_restore_plan_tiers(struct kb_restoring *r)
{
	const char *then = kb_tier_location(&r->manifest.broker_configs), *location;
	bool any = false;
	int ret = KB_OK;
	size_t i;

	location = kb_tier_location(&r->configs) ?: kb_tier_location(&r->broker_info.configs);
	for (i = 0; i < r->count && ret == KB_OK; i++) {
		struct kb_restore_target *target = &r->targets[i];
		const struct kb_topic *there = kb_catalog_find(&r->catalog, target->name);

		if (target->state == KB_TARGET_BEGUN && kb_tier_is_enabled(there))
			ret = plan_begun(r, target);
		else if (!kb_target_unfinished(target) || !is_tiered(target))
			continue;
		else if (!location && !is_given("config", KB_CONFIG_TIER_ENABLE))
			plan_untiered(target);
		else if (target->state == KB_TARGET_NEW)
			ret = plan_new(r, target, location);
		any |= is_tiered(target);
	}
	if (ret == KB_OK && any && location && then && !strcmp(location, then) &&
	    strcmp(r->manifest.origin, r->broker_info.origin))
		kb_remark("only the owner uploads and deletes records in %s; %s", location,
			  "once the old broker is gone, run 'kbroker tier own'");
	return ret;
}

/* ---- waiting for the services ---- */

/* Returns 0 until the partition has its device and its end. */
static int64_t end_of(const struct kb_restoring *r, const struct kb_topic *topic, int32_t p)
{
	int fd = kb_source_open(r->root, topic, p), err;
	struct kbroker_position at;

	if (fd < 0)
		return 0;
	err = kb_source_position(fd, &at);
	close(fd);
	return err ? 0 : at.high_watermark;
}

static int await_partition(struct kb_restoring *r, struct kb_restore_target *target,
			   const struct kb_topic *topic, int32_t p)
{
	int64_t began = kb_mono_ms(), end;
	bool remarked = false;

	while (!(end = end_of(r, topic, p))) {
		if (kb_poll(NULL, 0, PAUSE_MS) && kb_interrupted())
			return kb_archive_refuse(-EINTR);
		if (kb_mono_ms() - began > PATIENCE_MS)
			return kb_fail(ETIMEDOUT, kb_is_served() ?
				       "start each broker with --remote-storage, then try again" :
				       "start kbroker-tier.service on each broker, then try again",
				       "%s partition %" PRId32 " was not attached to its tier",
				       target->name, p);
		if (!remarked && kb_mono_ms() - began > QUIET_MS) {
			kb_remark("waiting for 'kbroker tier run' to attach %s partition %" PRId32,
				  target->name, p);
			remarked = true;
		}
	}
	if (end > target->ends[p]) {
		target->records += end - target->ends[p];
		target->ends[p] = end;
	}
	return KB_OK;
}

static int await_topic(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_topic *topic;
	struct kb_catalog catalog;
	int ret = kb_catalog_load(&r->nl, &catalog);
	int32_t p;

	topic = kb_catalog_find(&catalog, target->name);
	if (ret == KB_OK && !topic)
		ret = kb_fail(ENOENT, "run the same command again to continue",
			      "topic %s is not known to this broker", target->name);
	for (p = 0; p < target->saved->topic.partitions && ret == KB_OK; p++)
		if (target->attaches[p])
			ret = await_partition(r, target, topic, p);
	kb_catalog_free(&catalog);
	return ret;
}

int kb_restore_await_tiers(struct kb_restoring *r)
{
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < r->count && ret == KB_OK; i++)
		if (r->targets[i].attaches)
			ret = await_topic(r, &r->targets[i]);
	return ret;
}
