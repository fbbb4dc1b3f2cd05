// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker tier attach": a restore without a backup. The files in the tier make up a manifest, and
 * the steps of a restore do the rest, so an interrupted run continues in the same way.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/restore/restoring.h"
#include "cli/json.h"
#include "kernel/device.h"
#include "kernel/objects.h"
#include "tier/commands.h"
#include "tier/topic_file.h"

#define HINT_LIST	"'kbroker tier list' shows the topics and their tier ids"

/**
 * struct candidate - a folder of the tier
 * @id: its tier id
 * @file: its description
 * @gone: it has a tombstone
 * @chosen: it is to be attached
 */
struct candidate {
	char id[KB_TIER_ID_SIZE];
	struct kb_topic_file file;
	bool gone;
	bool chosen;
};

struct candidates {
	struct candidate *list;
	size_t count;
};

/* ---- the choice ---- */

static int load_candidate(struct kb_restoring *r, const char *id, struct candidates *all)
{
	struct candidate *candidate = &all->list[all->count];
	struct kb_store *store = r->archive.store;
	struct kb_tombstone stone;
	int err = kb_tombstone_read(store, id, &stone);

	if (err && !kb_run_is_lost(store, err))
		return kb_archive_refuse(err);
	if ((!err && stone.freeing) || strlen(id) >= sizeof(candidate->id))
		return KB_OK;
	*candidate = (struct candidate) { .gone = err != -ENOENT };
	strcpy(candidate->id, id);
	err = kb_topic_file_read(store, id, &candidate->file);
	if (!err && (candidate->file.topic.partitions > KBROKER_TOPIC_PARTITIONS_MAX ||
		     kb_topic_name_problem(candidate->file.topic.name)))
		err = kb_store_fail(-EBADMSG, "its description is not valid");
	if (!err) {
		all->count++;
		return KB_OK;
	}
	kb_topic_file_free(&candidate->file);
	if (!kb_run_is_lost(store, err))
		return kb_archive_refuse(err);
	if (!r->choice.count && !candidate->gone && !kb_restore_tier_user(r, id))
		kb_restore_lacks(r, "the topic with the tier id %s: %s", id, kb_store_error());
	return KB_OK;
}

static int load_candidates(struct kb_restoring *r, struct candidates *all)
{
	struct kb_topic_folders folders = { 0 };
	int err = kb_topic_folders_list(r->archive.store, &folders);
	int ret = err ? kb_archive_refuse(err) : KB_OK;
	size_t i;

	all->list = kb_alloc(folders.count * sizeof(*all->list));
	for (i = 0; i < folders.count && ret == KB_OK; i++)
		ret = load_candidate(r, folders.list[i].id, all);
	kb_topic_folders_free(&folders);
	return ret;
}

/* The folder of a deleted topic counts only if it is named, and the name stands for no other. */
static size_t choose_by(struct candidates *all, const char *pattern, bool gone)
{
	size_t found = 0, i;

	for (i = 0; i < all->count; i++) {
		struct candidate *candidate = &all->list[i];
		const char *name = candidate->file.topic.name;

		if (candidate->gone != gone ||
		    (strcmp(pattern, candidate->id) &&
		     (gone ? strcmp(pattern, name) : !kb_name_matches(pattern, name))))
			continue;
		candidate->chosen = true;
		found++;
	}
	return found;
}

static int choose(const struct kb_restoring *r, struct candidates *all)
{
	const char *location = r->archive.store->location;
	size_t i;

	if (!r->choice.count && !choose_by(all, "*", false))
		return kb_fail(ENOENT, HINT_LIST, "%s has no topic to attach", location);
	for (i = 0; i < r->choice.count; i++) {
		const char *pattern = r->choice.patterns[i];

		if (!choose_by(all, pattern, false) && !choose_by(all, pattern, true))
			return kb_fail(ENOENT, HINT_LIST, "%s has no topic that matches '%s'",
				       location, pattern);
	}
	return KB_OK;
}

/* ---- the plan ---- */

/* If a description lacks its broker's defaults, this broker's apply. */
static void add_defaults(const struct kb_restoring *r, struct kb_config_list *configs)
{
	static const char *const names[][2] = {
		{ "retention.ms", "log.retention.ms" },
		{ "retention.bytes", "log.retention.bytes" },
	};
	const struct kb_config *here;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++) {
		here = kb_config_list_find(&r->broker_info.configs, names[i][1]);
		if (here && !kb_config_list_find(configs, names[i][0]))
			kb_config_list_put(configs, names[i][0], here->value, true);
	}
}

static int describe_partition(struct kb_restoring *r, const struct kb_tier_folder *folder,
			      struct kb_saved_partition *part)
{
	const struct kb_tier_marker *marker;
	const struct kb_tier_index *index;
	int err = kb_interrupted() ? -EINTR : kb_listings_get(&r->listings, folder, &index);

	if (err)
		return kb_archive_refuse(err);
	marker = kb_tier_index_marker(index);
	part->start = marker ? marker->start : index->piece_count ? index->pieces[0].first : 0;
	part->end = MAX(kb_tier_index_end(index), part->start);
	err = kb_listings_runs(&r->listings, folder, part);
	return err ? kb_archive_refuse(err) : KB_OK;
}

/* Takes over the topic of @candidate. */
static int describe_topic(struct kb_restoring *r, struct candidate *candidate)
{
	struct kb_saved_topic *saved = kb_manifest_add_topic(&r->manifest);
	struct kb_config_list *configs = &saved->topic.configs;
	struct kb_store *store = r->archive.store;
	const char *source;
	int32_t p;

	saved->topic = candidate->file.topic;
	candidate->file.topic = (struct kb_topic) { 0 };
	saved->owner = json_incref(candidate->file.user);
	saved->group = json_incref(candidate->file.group);
	saved->parts = kb_alloc(saved->topic.partitions * sizeof(*saved->parts));
	source = kb_topic_mirror_source(&saved->topic);
	if (source && !strncmp(source, KB_RESTORE_SOURCE, strlen(KB_RESTORE_SOURCE)))
		kb_config_list_put(configs, KB_CONFIG_MIRROR, "", true);
	kb_config_list_put(configs, KB_CONFIG_TIER_ENABLE, "true", false);
	add_defaults(r, configs);
	for (p = 0; p < saved->topic.partitions; p++) {
		struct kb_tier_folder folder = kb_tier_folder_at(store, candidate->id, p);

		strcpy(saved->parts[p].tier.id, candidate->id);
		if (describe_partition(r, &folder, &saved->parts[p]))
			return KB_REFUSED;
		saved->parts[p].tier.start = saved->parts[p].start;
	}
	kb_saved_topic_count(saved);
	return KB_OK;
}

static const char *tier_id(const struct kb_restore_target *target)
{
	return target->saved->parts[0].tier.id;
}

static int find_state(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_topic *user = kb_restore_tier_user(r, tier_id(target));
	const char *source = user ? kb_topic_mirror_source(user) : NULL;
	const struct kb_restore_target *other;

	for (other = r->targets; other < target; other++)
		if (!strcmp(other->name, target->name))
			return kb_fail(EINVAL, "specify one by its tier id; " HINT_LIST,
				       "the tiers %s and %s both have a topic %s", tier_id(other),
				       tier_id(target), target->name);
	if (!user && kb_catalog_find(&r->catalog, target->name))
		return kb_fail(EEXIST,
			       "choose another name with --as, or specify only other topics",
			       "topic %s exists, and does not use the tier %s", target->name,
			       tier_id(target));
	if (!user)
		return KB_OK;
	if (strcmp(user->name, target->name) || !kb_tier_is_enabled(user) ||
	    (source && strcmp(source, target->source) &&
	     !strncmp(source, KB_RESTORE_SOURCE, strlen(KB_RESTORE_SOURCE))))
		return kb_fail(EEXIST, "delete that topic first, or finish its restore",
			       "the tier %s belongs to topic %s", tier_id(target), user->name);
	target->state = source && !strcmp(source, target->source) ? KB_TARGET_BEGUN :
			KB_TARGET_THERE;
	target->replicas = user->replication_factor;
	return KB_OK;
}

static int plan_target(struct kb_restoring *r, struct kb_restore_target *target)
{
	const struct kb_topic *topic = &target->saved->topic;
	struct kb_topic planned = { 0 };
	int ret;

	target->name = kb_strdup(kb_opt_get("as") ?: topic->name);
	target->source = kb_asprintf(KB_RESTORE_SOURCE "tier:%s", tier_id(target));
	/* A topic with one replica is taken for that of a standalone broker. */
	r->manifest.clustered = topic->replication_factor > 1;
	ret = kb_restore_choose_configs(r, target) ?: kb_restore_find_ends(r, target) ?:
	      find_state(r, target);
	if (ret != KB_OK || !kb_target_unfinished(target))
		return ret;
	planned.configs = target->configs;
	if (!kb_tier_is_enabled(&planned))
		return kb_usage("an attached topic needs " KB_CONFIG_TIER_ENABLE "=true");
	return kb_restore_take_tier(r, target, tier_id(target)) ?:
	       kb_restore_check_retention(r, target);
}

static int plan(struct kb_restoring *r)
{
	struct candidates all = { 0 };
	int ret = kb_restore_load_catalog(r) ?: load_candidates(r, &all) ?: choose(r, &all);
	size_t i;

	for (i = 0; i < all.count; i++) {
		if (ret == KB_OK && all.list[i].chosen)
			ret = describe_topic(r, &all.list[i]);
		kb_topic_file_free(&all.list[i].file);
	}
	free(all.list);
	if (ret == KB_OK && kb_opt_has("as") && r->manifest.count != 1)
		return kb_usage("--as needs exactly one topic, but %zu are chosen",
				r->manifest.count);
	r->targets = kb_alloc(r->manifest.count * sizeof(*r->targets));
	while (ret == KB_OK && r->count < r->manifest.count) {
		r->targets[r->count].saved = &r->manifest.topics[r->count];
		ret = plan_target(r, &r->targets[r->count++]);
	}
	return ret ?: kb_restore_check_owners(r);
}

/* ---- the work ---- */

/* The services decide where the logs end. A partition without objects only gets its start. */
static void leave_to_services(struct kb_restore_target *target)
{
	int32_t p;

	target->records = 0;
	for (p = 0; p < target->saved->topic.partitions; p++) {
		target->saved->parts[p].count = 0;
		target->ends[p] = target->saved->parts[p].start;
	}
}

static int attach(struct kb_restoring *r)
{
	int ret;
	size_t i;

	for (i = 0; i < r->count; i++)
		if (kb_target_unfinished(&r->targets[i]))
			leave_to_services(&r->targets[i]);
	ret = kb_restore_create_topics(r) ?: kb_restore_await_tiers(r) ?: kb_restore_records(r);
	for (i = 0; i < r->count && ret == KB_OK; i++)
		if (kb_target_unfinished(&r->targets[i]))
			ret = kb_restore_trim(r, &r->targets[i]) ?:
			      kb_restore_finish(r, &r->targets[i]);
	return ret;
}

static const char *state_word(const struct kb_restore_target *target)
{
	return target->state == KB_TARGET_RESTORED ? "attached" : kb_target_state_word(target);
}

static int print_json(const struct kb_restoring *r)
{
	const struct kb_restore_target *target;
	struct kb_json js;

	kb_json_init(&js, stdout, true);
	kb_json_array(&js, NULL);
	for (target = r->targets; target < r->targets + r->count; target++) {
		kb_json_object(&js, NULL);
		kb_json_string(&js, "name", target->name);
		kb_json_string(&js, "tier_id", tier_id(target));
		kb_json_s64(&js, "partitions", target->saved->topic.partitions);
		kb_json_s64(&js, "offsets", target->records);
		kb_json_string(&js, "state", state_word(target));
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	kb_json_finish(&js);
	return kb_out_check();
}

static int print_table(const struct kb_restoring *r)
{
	static const char *const heads[] = { "TOPIC", "TIER-ID", "PARTITIONS", "OFFSETS", "STATE" };
	struct kb_table *tab = kb_table_new(heads, ARRAY_SIZE(heads));
	const struct kb_restore_target *target;

	for (target = r->targets; target < r->targets + r->count; target++) {
		kb_table_cell(tab, "%s", target->name);
		kb_table_cell(tab, "%s", tier_id(target));
		kb_table_cell(tab, "%" PRId32, target->saved->topic.partitions);
		kb_table_cell(tab, "%" PRId64, target->records);
		kb_table_cell(tab, "%s", state_word(target));
	}
	return kb_table_print(tab);
}

static int read_options(struct kb_restoring *r, int argc, char **argv)
{
	int i;

	for (i = 0; i < argc; i++)
		if (kb_choice_add(&r->choice, argv[i]))
			return KB_USAGE;
	if (kb_opt_has("as") && kb_check_topic(kb_opt_get("as")))
		return KB_USAGE;
	return kb_check_configs() ?: kb_restore_check_tier_options() ?:
	       kb_opt_s64("replication-factor", 1, KBROKER_REPLICAS_MAX, &r->replicas);
}

static int open_place(struct kb_restoring *r)
{
	const char *location = kb_tier_location(&r->broker_info.configs);

	if (!location)
		return kb_fail(ENOENT, "set it with 'kbroker broker alter'",
			       "the broker has no " KB_CONFIG_TIER_LOCATION);
	return kb_tier_open(location, false, &r->archive.store);
}

/** kb_tier_attach() - "kbroker tier attach [TOPIC...]" */
int kb_tier_attach(int argc, char **argv)
{
	struct kb_restoring r = { .listings = KB_LISTINGS_INIT, .until = KB_UNTIL_NONE, .jobs = 1 };
	int ret;

	kb_signals_catch();
	kb_manifest_init(&r.manifest);
	ret = read_options(&r, argc, argv) ?: kb_restore_open_broker(&r) ?: open_place(&r) ?:
	      plan(&r);
	if (ret == KB_OK && !kb_opt_has("dry-run"))
		ret = attach(&r);
	if (ret == KB_OK && (kb.json || !kb.quiet))
		ret = kb.json ? print_json(&r) : print_table(&r);
	if (ret == KB_OK && r.partial)
		ret = kb_fail(ENODATA, "restore the missing objects from a copy of the store",
			      "the tier is incomplete: the topics have everything except the offsets listed above");
	if (r.archive.store)
		kb_archive_close(&r.archive);
	kb_restore_release(&r);
	return ret;
}
